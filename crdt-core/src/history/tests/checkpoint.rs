//! Edits that are issued again under another id. They are here for the struct of all data types, and for undos.

use std::format;
use std::prelude::rust_2024::*;

use crdt_test_cases::{env_or, few_or_full};

use super::random::{edit, together};
use super::{All, Person, people};
use crate::history::History;
use crate::state::edit::checkpoint::Checkpoint;
use crate::types::sequence::tests::Chance;
use crate::{Causal, Delta, Merge, ReplicaId, Writer};

/// Runs `edits` after a checkpoint, and moves them to `fresh`. Returns the state from before the move, and the new delta.
fn reissued(person: &mut Person, fresh: u128, edits: impl FnOnce(&mut Person)) -> (Causal<All>, Delta<All>) {
    // It goes through a restart first.
    let mut totals = Causal::<All>::new();
    totals.merge(Delta::decode(&Checkpoint::new(&person.state, &person.writer).totals().encode()).unwrap());
    let mut checkpoint = Checkpoint::new(&totals, &person.writer);
    edits(person);
    checkpoint.followed_by(person.writer.id());
    let before = person.state.clone();
    let again = checkpoint.reissue(&person.state, ReplicaId::from_u128(fresh)).unwrap();
    let totals = checkpoint.roll_back(&mut person.state);
    person.state.merge(totals);
    person.state.merge(&again);
    person.state.validate().unwrap();
    (before, Delta::decode(&again.encode()).unwrap())
}

fn twin(person: &Person) -> Person {
    let writer = Writer::resume(person.writer.id(), person.writer.last());
    Person { state: person.state.clone(), writer, history: History::new(100) }
}

fn random_edits(person: &mut Person, seed: u64, chance: &mut Chance) -> Vec<Delta<All>> {
    let one = |_| match chance.below(4) {
        0 => person.invert(false),
        _ => person.record(false, &mut |all| edit(all, seed, chance)),
    };
    (0..12).map(one).collect()
}

#[test]
fn a_reader_sees_the_same_data_and_a_peer_gets_it_beside_the_lost_edits() {
    let seeds = env_or("LAWS_HISTORIES", few_or_full(20, 300));
    for seed in 0..seeds {
        let chance = &mut Chance::new(seed);
        let [_, mut person, _] = together(seed, chance);
        let mut old = person.state.clone();
        let mut peer = twin(&person);
        // The new id is smaller or greater than those of the others.
        let fresh = u128::from(seed % 2) * 9;
        let (before, again) = reissued(&mut person, fresh, |person| {
            random_edits(person, seed, chance);
            // Another writer goes on, with a smaller or a greater id.
            if seed % 3 > 0 {
                let id = ReplicaId::from_u128(if fresh > 0 && seed % 3 == 1 { 0 } else { 8 });
                person.writer = Writer::new(id);
                person.history = History::new(100);
                random_edits(person, seed, chance);
            }
        });
        assert_eq!(format!("{:?}", *person.state), format!("{:?}", *before), "seed {seed}");
        let base = old.total().value();
        old.merge(&again);
        assert_eq!(old.encode(), person.state.encode(), "seed {seed}");

        let lost = random_edits(&mut peer, seed, chance);
        let total = peer.state.total().value() + before.total().value() - base;
        peer.state.merge(&again);
        lost.iter().for_each(|delta| _ = person.state.merge(delta));
        assert_eq!((person.state.encode(), person.state.total().value()), (peer.state.encode(), total), "seed {seed}");
    }
}

#[test]
fn text_that_both_typed_on_in_one_branch_stays_whole() {
    let [mut person] = people();
    person.edit(|all| all.text().push("Buy "));
    let mut peer = twin(&person);
    peer.edit(|all| all.text().push("milk"));
    let _ = reissued(&mut person, 9, |person| _ = person.record(false, &mut |all| all.text().push("oat ")));
    person.meet(&mut peer);
    assert_eq!(person.state.text().to_string(), "Buy oat milk");
}

#[test]
fn rights_that_the_edits_have_used_leave_the_old_id() {
    let [mut person, other] = people();
    let old = person.writer.id();
    let other = other.writer.id();
    person.edit(|all| all.seats().mint(10));
    person.edit(|all| all.seats().grant(other, 1));
    person.edit(|all| all.visits().increment(4));

    let _ = reissued(&mut person, 9, |person| {
        let _ = person.record(false, &mut |all| {
            all.seats().spend(3).unwrap();
            all.seats().grant(other, 2).unwrap();
            all.visits().increment(1).unwrap();
            all.seen().insert(1u64);
        });
    });

    assert_eq!((person.state.seats().value(), person.state.visits().value()), (7, 5));
    assert_eq!(person.state.seats().holders().collect::<Vec<_>>(), [(old, 4), (other, 3)]);
}
