//! Anchors against the names of all characters, written out.

use std::prelude::rust_2024::*;

use super::*;
use crate::clock::dot::Dot;
use crate::types::sequence::tests::{Chance, Step, written_out};
use crate::{Causal, Delta, Merge, ReplicaId, Text, Writer};

/// Where an anchor belongs, from the names alone. `written` has those of all characters that there ever were.
fn expected(anchor: &Anchor, state: &Causal<Text>, written: &[(Dot, Vec<Step>)]) -> usize {
    let Some(beside) = &anchor.beside else { return anchor.end(state.len()) };
    let place = written_out(&beside.branch, beside.index);
    let is_before = |name: &Vec<Step>| *name < place || *name == place && anchor.side == Side::Before;
    written.iter().filter(|(dot, name)| state.is_live(*dot) && is_before(name)).count()
}

fn history(seed: u64) {
    let mut chance = Chance::new(seed * 31 + 5);
    let mut states = [(); 2].map(|()| Causal::<Text>::with_seed(seed));
    let mut writers = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let mut deltas = Vec::<Delta<Text>>::new();
    let mut anchors = Vec::new();
    let mut written = Vec::new();
    for _ in 0..10 + chance.below(40) {
        let at = chance.below(2);
        let len = states[at].len();
        let state = &mut states[at];
        let start = chance.below(len + 1);
        match chance.below(8) {
            0..4 => {
                let word = ["a", "bc", "def"][chance.below(3)];
                let (delta, ()) = state.edit(&mut writers[at], |text| text.insert(start, word));
                delta.own().iter().zip(start..).for_each(|(dot, index)| {
                    let beside = state.anchor(index + 1, Side::Before).beside.expect("a character stands there");
                    written.push((dot, written_out(&beside.branch, beside.index)));
                });
                deltas.push(delta);
            }
            4 | 5 => {
                let end = start + chance.below(6).min(len - start);
                deltas.push(state.edit(&mut writers[at], |text| text.remove(start..end)).0);
            }
            // It may hear of a removal before the insertion, and forget where removed characters were.
            6 if !deltas.is_empty() => {
                state.merge(&deltas[chance.below(deltas.len())]);
            }
            _ => *state = Causal::decode(&state.encode()).unwrap(),
        }

        let side = [Side::Before, Side::After][chance.below(2)];
        let index = chance.below(states[at].len() + 1);
        let anchor = states[at].anchor(index, side);
        assert_eq!(states[at].resolve(&anchor), index, "seed {seed}");
        anchors.push(Anchor::decode(&anchor.encode()).unwrap());
        assert_eq!(anchors.last(), Some(&anchor));

        for state in states.iter().filter(|_| anchors.len() % 8 == 0) {
            let found = anchors.iter().map(|anchor| state.resolve(anchor));
            assert!(found.eq(anchors.iter().map(|anchor| expected(anchor, state, &written))), "seed {seed}");
        }
    }

    let [mut one, mut other] = states;
    one.merge(&other);
    other.merge(&one);
    assert!(anchors.iter().all(|anchor| one.resolve(anchor) == other.resolve(anchor)), "seed {seed}");
}

#[test]
fn anchors_stay_where_their_character_is_or_was() {
    (0..100).for_each(history);
}
