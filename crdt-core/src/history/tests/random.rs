//! Random edits of all data types, undone and redone.

use std::prelude::rust_2024::*;
use std::{format, vec};

use crdt_test_cases::few_or_full;

use super::origins::{Origins, is_twin_of_any};
use super::{All, Cursor, Person, people};
use crate::state::store::Removable;
use crate::types::sequence::tests::Chance;
use crate::{Causal, Delta, Edit, List, Merge, Text, Timestamp};

fn type_in(text: &mut Edit<'_, Text>, chance: &mut Chance) {
    let start = chance.below(text.len() + 1);
    let end = start + chance.below(2) * chance.below(text.len() - start + 1);
    let new: String = (0..chance.below(5)).filter_map(|_| char::from_u32(0x3b1 + chance.below(24) as u32)).collect();
    text.splice(start..end, &new);
}

fn arrange<V: Removable>(list: &mut Edit<'_, List<V>>, chance: &mut Chance, fill: fn(&mut V::Cursor<'_>, &mut Chance)) {
    let len = list.len();
    let at = chance.below(list.len().max(1));
    match chance.below(8) {
        0 if len > 0 => list.remove(at..=at),
        1 | 2 if len > 0 => list.move_to(at, chance.below(len)),
        3..6 if len > 0 => fill(&mut list.at(at), chance),
        // The undo of a whole item's insertion also removes what others wrote in it, which `together` would refuse.
        _ => {
            let index = chance.below(len + 1);
            list.insert_edit_wins(index);
            fill(&mut list.at(index), chance);
        }
    }
}

/// The seed says whether a history has only text, only lists, or everything.
pub(super) fn edit(all: &mut Cursor<'_>, seed: u64, chance: &mut Chance) {
    for _ in 0..=chance.below(2) {
        let key = chance.below(2) as u64;
        let value = chance.below(9) as u64;
        let stamp = Timestamp::new(chance.below(3) as u64, 0);
        match if seed % 3 < 2 { seed as usize % 3 } else { chance.below(19) } {
            0 => type_in(&mut all.text(), chance),
            1 => arrange(&mut all.board(), chance, |cards, chance| arrange::<Text>(cards, chance, type_in)),
            2 => all.counts().entry(key as u8).add(value as i64),
            3 => _ = all.counts().remove(&(key as u8)),
            4 => all.total().increment(value).unwrap(),
            5 => all.total().decrement(value).unwrap(),
            6 => all.many().write(value),
            7 => _ = all.many().clear(),
            8 => all.last().write(stamp, value),
            9 => all.names().insert(stamp, key, value),
            10 => all.names().remove(stamp, key),
            11 => _ = all.tags().insert(key),
            12 => _ = all.tags().remove(&key),
            13 => all.bans().insert(key),
            14 => all.bans().remove(key),
            15 => all.on().enable(),
            16 => all.on().disable(),
            17 => all.off().enable(),
            _ => all.off().disable(),
        }
    }
}

fn read(all: &All) -> String {
    format!("{all:?} {:?}", all.board().ids().collect::<Vec<_>>())
}

/// Lets three people edit, undo and redo at random, and returns them. They merge each other's deltas in any order, and
/// in the end all of them. It checks that an undo removes an entry of somebody else only if that is a copy of what the
/// undone step wrote.
pub(super) fn together(seed: u64, chance: &mut Chance) -> [Person; 3] {
    let mut people = people::<3>();
    let mut deltas = Vec::<Delta<All>>::new();
    let mut origins = Origins::default();
    for _ in 0..40 {
        let person = &mut people[chance.below(3)];
        for delta in deltas.iter().rev().take(8).filter(|_| chance.below(2) == 0) {
            person.state.merge(delta);
        }

        let delta = if chance.below(3) == 0 {
            let (delta, undone) = origins.invert(person, chance.below(3) == 0);
            for dot in delta.retired().iter().filter(|dot| dot.replica() != person.writer.id()) {
                let is_copy = origins.is_copy_of_any(dot, &undone) || is_twin_of_any(dot, &undone, &deltas);
                assert!(is_copy, "{dot:?} is no copy of {undone:?}; seed {seed}");
            }
            delta
        } else {
            person.record(chance.below(4) == 0, &mut |all| edit(all, seed, chance))
        };

        origins.note_kept_items(&person.state, delta.own());
        deltas.push(Delta::decode(&delta.encode()).unwrap());
    }

    for person in &mut people {
        deltas.iter().for_each(|delta| _ = person.state.merge(delta));
    }
    people
}

#[test]
fn replicas_agree_whatever_they_undo() {
    for seed in 0..few_or_full(8, SEEDS) {
        let people = together(seed, &mut Chance::new(seed));
        let bytes = people[0].state.encode();
        let decoded = Causal::<All>::decode(&bytes).unwrap();
        for Person { state, history, .. } in &people {
            state.validate().unwrap();
            assert_eq!((state, read(state), &state.encode()), (&decoded, read(&decoded), &bytes), "seed {seed}");
            let named: u64 = history.stacks.iter().flatten().flatten().map(|record| record.removed.len()).sum();
            assert_eq!(history.removed.len() as u64, named, "a history holds only what its steps need; seed {seed}");
        }
    }
}

const SEEDS: u64 = 30;

/// The specification is a row of values, and a position in it.
#[test]
fn a_writer_alone_gets_back_every_earlier_value() {
    for seed in 0..few_or_full(5, SEEDS) {
        let chance = &mut Chance::new(seed + 1_000_000);
        // So there are concurrent values and items that came back.
        let [_, mut person, _] = together(seed, chance);
        if seed % 4 == 0 {
            // Copies follow another rule where names are long.
            for at in 0..70 {
                person.edit(|all| {
                    all.text().insert(at, "()");
                    (0..2).for_each(|more| all.board().insert_edit_wins(at + more));
                });
            }
            person.edit(|all| {
                all.text().remove(72..);
                all.text().remove(..68);
                all.board().remove(72..);
                all.board().remove(..68);
            });
        }

        person.history = crate::history::History::new(1_000);
        let mut values = vec![read(&person.state)];
        let mut at = 0;
        for turn in 0..120 {
            let choice = match turn {
                0..50 => chance.below(7),
                50..85 => 0,
                _ => 2,
            };
            if choice < 3 {
                let _ = person.invert(choice == 2);
                at = if choice == 2 { (at + 1).min(values.len() - 1) } else { at.saturating_sub(1) };
            } else {
                // No step is without effect.
                person.edit(|all| all.total().increment(1));
                (0..=chance.below(3)).for_each(|_| drop(person.record(true, &mut |all| edit(all, seed, chance))));
                at += 1;
                values.truncate(at);
                values.push(read(&person.state));
            }

            assert_eq!(read(&person.state), values[at], "seed {seed}, turn {turn}");
            assert_eq!((person.history.can_undo(), person.history.can_redo()), (at > 0, at + 1 < values.len()));
        }
    }
}
