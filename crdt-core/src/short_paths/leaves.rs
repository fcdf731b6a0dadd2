//! Tests that a long text behaves the same whether it is loaded into large leaves of its rope or into small ones. Two
//! writers load it, edit it, undo and merge.

use std::prelude::rust_2024::*;

use super::ShortPath;
use crate::data::change::Change;
use crate::history::History;
use crate::state::bytes::decode;
use crate::types::Side;
use crate::types::sequence::tests::{Chance, seeds};
use crate::{Causal, Delta, Merge, ReplicaId, Text, Writer};

/// What a replica showed after a step: its text, the changes, the bytes of the delta, and three answers about one place.
type Seen = (String, Vec<Change>, Vec<u8>, [usize; 3]);

/// Draws a text of three long stretches. Each is ASCII without line breaks, ASCII with them, or not ASCII.
fn long_text(chance: &mut Chance) -> String {
    let words = ["plain words ", "a short line\n", "plain words ", "wörter 😀 "];
    (0..3).map(|_| words[chance.below(words.len())].repeat(1_000 + chance.below(1_500))).collect()
}

/// Rebuilds a state as a sync does: from decoded parts, which may come in any order.
fn synced(state: &Causal<Text>, chance: &mut Chance) -> Causal<Text> {
    let dots = Vec::from_iter(state.live().iter());
    let mut stage = Delta::<Text>::new();
    let mut parts = Vec::from_iter(dots.chunks(9_000 + chance.below(20_000)));
    while !parts.is_empty() {
        let part = state.restrict(&parts.swap_remove(chance.below(parts.len())).iter().copied().collect());
        stage.merge(Delta::<Text>::decode(&part.encode()).unwrap());
    }
    let mut copy = Causal::<Text>::new();
    copy.merge(&stage);
    // The parts have only the live dots. This adds the dots of what was removed.
    copy.merge(state);
    copy.validate().unwrap();
    assert!(copy.encode() == state.encode());
    copy
}

/// Plays 16 random edits, undos and merges of two writers on a long text, which they also reload and sync in between.
/// Returns what each step showed, and the final bytes of the first writer.
fn play(seed: u64) -> (Vec<Seen>, Vec<u8>) {
    let chance = &mut Chance::new(seed);
    let mut first = Causal::<Text>::new();
    let mut seen = Vec::new();
    let _ = first.edit(&mut Writer::new(ReplicaId::from_u128(9)), |text| text.push(&long_text(chance)));
    let loaded = |bytes: &[u8]| decode::<Causal<Text>>(bytes).unwrap();

    // Each person is a state, its writer and its undo history.
    let mut people =
        [1, 2].map(|id| (loaded(&first.encode()), Writer::new(ReplicaId::from_u128(id)), History::<Text>::new(9)));
    for _ in 0..16 {
        let actor = chance.below(2);
        let from_other = people[1 - actor].0.diff_to(&people[actor].0);
        let (state, writer, history) = &mut people[actor];
        let mut before_step = state.clone();
        let start = chance.below(state.len() + 1);
        let anchor = state.anchor(start, Side::Before);
        let end = state.len().min(start + [0, 1, 40, 9_000][chance.below(4)]);

        // Merge the edits of the other person, undo, or splice.
        let delta = match chance.below(6) {
            0 => {
                state.merge(&from_other);
                from_other
            }
            1 => state.edit(writer, |text| _ = history.undo(text).keep()).0,
            kind => {
                let insert = ["", "x", "é\n", "😀"][kind - 2];
                state.edit(writer, |text| history.record(text, |text| text.splice(start..end, insert)).keep()).0
            }
        };

        // Note where the anchor stands now, and convert positions to and from UTF-16. Merging the delta into the
        // earlier copy gives the changes of the step.
        let index = state.resolve(&anchor);
        let answers = [index, state.utf16_at(index), state.index_at_utf16(state.len_utf16() / 2)];
        seen.push((state.to_string(), before_step.merge_changes(&delta), delta.encode(), answers));

        // Sometimes load the text anew, from its bytes or as a sync does, which builds its leaves again.
        match chance.below(4) {
            0 => *state = loaded(&state.encode()),
            1 => *state = synced(state, chance),
            _ => {}
        }
    }
    (seen, people[0].0.encode())
}

#[test]
fn a_text_in_large_leaves_gives_the_bytes_values_changes_and_undo_of_one_in_small_leaves() {
    let seeds = seeds(6);
    for seed in seeds.clone() {
        assert!(play(seed) == ShortPath::LargeLeaf.without(|| play(seed)), "seed {seed}");
    }
    assert!(ShortPath::LargeLeaf.taken() > 3 * seeds.clone().count() as u64, "{} leaves", ShortPath::LargeLeaf.taken());
    assert!(ShortPath::SharedLeaf.taken() > 3 * seeds.count() as u64, "{} shared", ShortPath::SharedLeaf.taken());
}
