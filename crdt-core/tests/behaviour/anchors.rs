//! Positions that people show each other while they edit.

use crate::codec::frame::{accepted, assert_explained};
use crate::replica::{Replica, done};
use crdt_core::codec::{Canonical as _, DecodeErrorKind};
use crdt_core::types::{Anchor, Side};
use crdt_core::{Causal, Counter, List, Text};

fn text(words: &str) -> Replica<Text> {
    let mut replica = Replica::<Text>::new(1);
    let _ = replica.edit(|text| text.push(words));
    replica
}

#[test]
fn s30_what_is_inserted_exactly_there_stands_on_the_side_that_was_asked_for() {
    let mut a = text("ab");
    let anchors = [0, 1, 2].map(|index| [Side::Before, Side::After].map(|side| a.state.anchor(index, side)));
    let mut b = a.fork(2);
    let typed = b.edit(|text| [2, 1, 0].into_iter().for_each(|at| text.insert(at, "--")));
    a.merge(&typed);
    assert_eq!(*a.state, "--a--b--");
    assert_eq!(anchors.map(|pair| pair.map(|anchor| a.state.resolve(&anchor))), [[0, 2], [3, 5], [6, 8]]);
}

#[test]
fn s30_an_anchor_of_a_removed_character_leads_to_where_that_was() {
    let mut a = text("one two six");
    let anchors = [Side::Before, Side::After].map(|side| a.state.anchor(5, side));
    let mut b = a.fork(2);
    let removal = b.edit(|text| text.remove(3..8));
    // After a restart nothing is left of what was removed.
    b.state = Causal::decode(&b.state.encode()).unwrap();
    assert_eq!(anchors.each_ref().map(|anchor| b.state.resolve(anchor)), [3, 3]);
    a.merge(&removal);
    assert_eq!(anchors.each_ref().map(|anchor| a.state.resolve(anchor)), [3, 3]);
    let all = a.edit(|text| done(text.clear()));
    b.merge(&all);
    assert_eq!(anchors.each_ref().map(|anchor| (a.state.resolve(anchor), b.state.resolve(anchor))), [(0, 0), (0, 0)]);
}

#[test]
fn s30_an_anchor_in_what_has_not_arrived_yet() {
    let mut a = text("<>");
    let b = a.fork(2);
    let _ = a.edit(|text| text.insert(1, "new"));
    let anchor = a.state.anchor(3, Side::After);
    assert_eq!((a.state.resolve(&anchor), b.state.resolve(&anchor)), (3, 1));
    assert_eq!(Causal::<Text>::new().resolve(&anchor), 0);
}

#[test]
fn a_list_has_anchors_and_items_that_move_leave_them() {
    let mut a = Replica::<List<Counter>>::new(1);
    let _ = a.edit(|list| (0..4).for_each(|n| list.push().add(n)));
    let anchor = a.state.anchor(2, Side::After);
    let _ = a.edit(|list| list.move_to(2, 0));
    assert_eq!(a.state.resolve(&anchor), 3);
    let _ = a.edit(|list| list.remove(0..2));
    assert_eq!(a.state.resolve(&anchor), 1);
}

#[test]
fn the_bytes_of_anchors_are_short_and_hostile_ones_are_refused() {
    let mut replicas = [1, 2].map(Replica::<Text>::new);
    for turn in 0..400 {
        let typed = replicas[turn % 2].edit(|text| text.insert(text.len() / 2, "word"));
        replicas[1 - turn % 2].merge(&typed);
    }
    let state = &replicas[0].state;
    let most = (0..state.len()).map(|index| state.anchor(index, Side::Before).encode().len()).max();
    assert!(most < Some(2_100), "{most:?}");
    for index in [0, 700, state.len()] {
        for side in [Side::Before, Side::After] {
            let bytes = state.anchor(index, side).encode();
            accepted::<Anchor>(&bytes);
            for length in 0..bytes.len() {
                let error = Anchor::decode(&bytes[..length]).unwrap_err();
                assert_explained(&error, &bytes[..length]);
                let mut flipped = bytes.clone();
                flipped[length] ^= 1 << (length % 8);
                if let Ok(anchor) = Anchor::decode(&flipped) {
                    assert_eq!(anchor.encode(), flipped);
                    assert!(state.resolve(&anchor) <= state.len());
                }
            }
        }
    }
    let wrong_side = [0xC1, 7 << 5, 0, 2];
    assert_eq!(Anchor::decode(&wrong_side).unwrap_err().kind, DecodeErrorKind::Unknown(2));
    assert_eq!(Anchor::decode(&state.encode()).unwrap_err().kind, DecodeErrorKind::OtherForm);
}
