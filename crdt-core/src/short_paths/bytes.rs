//! Deltas of one entry are written and read as all others are, also where their bytes are damaged.

use std::prelude::rust_2024::*;

use super::ShortPath;
use super::histories::{Board, board, play, schema_of};
use crate::codec::{Decoder, Encoder, Ids, Memo};
use crate::state::store::DotStore;
use crate::types::sequence::tests::{Chance, seeds};
use crate::{Causal, Delta, Document, ReplicaId, Writer};

/// Returns a table of replica ids like that of a connection: not ascending, and without the writer 2, whom the tests
/// add later.
fn table() -> Ids {
    let mut ids = Ids::with_seed(7);
    [9, 3, 1].into_iter().for_each(|id| _ = ids.insert(ReplicaId::from_u128(id)));
    ids
}

/// Asserts that the short paths and the general code write the same bytes for a delta, and read them alike. That
/// includes damaged bytes: each byte is dropped, changed or lengthened in turn, and the input is cut off there.
fn assert_alike<S: DotStore>(delta: &Delta<S>, seed: u64) {
    let mut ids = table();
    delta.own().runs().chain(delta.retired().runs()).for_each(|(id, ..)| _ = ids.insert(id));
    let write = || {
        let mut to = Encoder::new(&ids);
        delta.write_to(&mut to);
        (to.into_bytes(), delta.encode())
    };
    // `part` is the delta as a connection sends it, with a shared table of ids. `whole` is its encoding by itself.
    let (part, whole) = write();
    assert_eq!((part.clone(), whole.clone()), ShortPath::Write.without(write), "seed {seed}");

    let read_part = |bytes: &[u8]| {
        let mut from = Decoder::new(bytes, &ids);
        Delta::<S>::read_from(delta.own().clone(), &mut from).map(|read| (read.encode(), from.remaining()))
    };
    assert_eq!(read_part(&part), Ok((whole.clone(), 0)), "seed {seed}");
    assert_eq!(Delta::<S>::decode(&whole).map(|read| read.encode()).as_ref(), Ok(&whole), "seed {seed}");

    for at in 0..part.len() {
        let with = |new: &[u8]| [&part[..at], new, &part[at + 1..]].concat();
        let byte = part[at];
        // The last replacement turns a varint that ends with this byte into a longer spelling of the same number.
        let changed =
            [&[][..], &[0], &[byte ^ 1], &[byte ^ 2], &[byte.wrapping_add(1)], &[byte, 0], &[byte | 0x80, 0]].map(with);
        for bytes in changed.iter().map(Vec::as_slice).chain([&part[..at]]) {
            let general = ShortPath::Read.without(|| read_part(bytes));
            assert_eq!(read_part(bytes), general, "seed {seed}: {part:?} as {bytes:?}");
        }
    }
}

#[test]
fn a_single_entry_has_the_bytes_and_the_refusals_of_the_general_codec() {
    let seeds = seeds(12);
    for seed in seeds.clone() {
        let edits = play::<Document>(&schema_of(seed), seed, 3);
        edits.iter().filter(|it| it.delta.entry_count() == 1).for_each(|it| assert_alike(&it.delta, seed));
        let edits = if seed % 8 == 0 { play::<Board>(&board(), seed, 3) } else { Vec::new() };
        edits.iter().filter(|it| it.delta.entry_count() == 1).for_each(|it| assert_alike(&it.delta, seed));
    }
    let taken = [ShortPath::Write, ShortPath::Read].map(ShortPath::taken);
    let floor = 20 * seeds.count() as u64;
    assert!(taken.iter().all(|taken| *taken > floor), "{taken:?} written and read");
}

/// Returns the deltas of random keystrokes. Two writers type into a text and into the items of a list, and mostly go on
/// where they were.
fn keystrokes(seed: u64) -> Vec<Delta<Document>> {
    let chance = &mut Chance::new(seed);
    let mut writers = [1, 2].map(|id| Writer::new(ReplicaId::from_u128(id)));
    let mut state = Causal::<Document>::new();
    let mut typed = Vec::new();
    let _ = state.edit(&mut writers[0], |root| (0..2).for_each(|_| _ = root.list("lines").push()));
    for _ in 0..12 {
        let writer = &mut writers[chance.below(2)];
        // Choose one of the two items, or with `None` the text.
        let line = chance.below(3).checked_sub(1);
        let place = chance.below(100);
        let mut cursor = None;
        for _ in 0..=chance.below(4) {
            let mut press = |text: &mut crate::Edit<'_, crate::Text>| {
                let at = cursor.get_or_insert(place % (text.view().map_or(0, crate::Text::len) + 1));
                text.insert(*at, "k");
                *at += 1;
            };
            let (delta, ()) = state.edit(writer, |root| match line {
                Some(line) => press(&mut root.list("lines").at(line).text(())),
                None => press(&mut root.text("body")),
            });
            typed.push(delta);
        }
    }
    typed
}

#[test]
fn a_memo_changes_no_byte_and_no_refusal() {
    let mut ids = table();
    ids.insert(ReplicaId::from_u128(2));
    let seeds = seeds(10);
    for seed in seeds.clone() {
        let of_writer = Memo::default();
        let of_reader = Memo::default();
        for delta in keystrokes(seed) {
            let write = |memo: Option<&Memo>| {
                let mut to = Encoder::new(&ids);
                to.memo = memo;
                delta.write_to(&mut to);
                (to.has_sequence(), to.into_bytes())
            };
            let read = |memo: Option<&Memo>, bytes: &[u8]| {
                let mut from = Decoder::new(bytes, &ids);
                from.memo = memo;
                Delta::<Document>::read_from(delta.own().clone(), &mut from)
                    .map(|read| (read.encode(), from.remaining()))
            };
            assert_eq!(write(Some(&of_writer)), write(None), "seed {seed}");

            let (_, bytes) = write(None);
            for at in 0..bytes.len() {
                let flipped = [&bytes[..at], &[bytes[at] ^ 1], &bytes[at + 1..]].concat();
                let raised = [&bytes[..at], &[bytes[at].wrapping_add(2)], &bytes[at + 1..]].concat();
                for damaged in [&flipped[..], &raised[..], &bytes[..at]] {
                    // Each damaged frame meets the memo of the whole one.
                    assert_eq!(read(Some(&of_reader), &bytes), Ok((delta.encode(), 0)), "seed {seed}");
                    assert_eq!(read(Some(&of_reader), damaged), read(None, damaged), "seed {seed}: {damaged:?}");
                }
            }
        }
    }
    assert!(ShortPath::LastWay.taken() > 100 * seeds.count() as u64);
}
