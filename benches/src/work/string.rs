//! The bytes and the memory of a set of a million strings.
//!
//! yrs, Loro and automerge have no set; a map to 1 stands in, with 10⁵ strings.

use super::SIZE;
use crate::contestant::{automerge, crdt_kit, crdts, dson, loro, ours, yrs};
use crate::measure::{bytes, each, memory};
use crate::replica::{Replica, SetEdit, Write};
use crate::workload::{inserts, names, removals, shuffled};
use crate::{Job, Row};

static STRING_BYTES: Row = Row::bytes("string/bytes", "set of 10⁶ strings of 16 bytes: encoded, per element");
static STRING_HALF: Row = Row::bytes("string/bytes_half", "set of strings: encoded after removing half, per element");
static STRING_MEMORY: Row = Row::bytes("string/memory", "set of strings: memory per element");

/// Strings in a document.
const FEWER: usize = 100_000;

/// Inserts so many strings, then removes all but some.
fn string_edits(size: usize, left: usize) -> Vec<SetEdit<String>> {
    let mut edits = inserts(names(1, size));
    if left < size {
        edits.extend(removals(shuffled(2, &names(1, size)).split_off(left)));
    }
    edits
}

fn string_writes(left: usize) -> Vec<Write> {
    let write = |edit| match edit {
        SetEdit::Insert(key) => Write { wall_ms: 0, key, value: Some(1) },
        SetEdit::Remove(key) => Write { wall_ms: 0, key, value: None },
    };
    string_edits(FEWER, left).into_iter().map(write).collect()
}

pub fn jobs() -> Vec<Job> {
    type Ours = ours::Set<String>;
    type Crdts = crdts::Set<String>;
    type Kit = crdt_kit::Set<String>;
    type Dson = dson::Set<String>;
    let mut jobs = Vec::new();
    for (row, part) in [(&STRING_BYTES, 1), (&STRING_HALF, 2)] {
        each!(jobs, R in [Ours, Crdts, Kit, Dson] => {
            bytes(row, SIZE / part, move || R::of(&string_edits(SIZE, SIZE / part)))
        });
        each!(jobs, R in [yrs::Document, loro::Document, automerge::Document] => {
            bytes(row, FEWER / part, move || R::of(&string_writes(FEWER / part))).reduced_to(FEWER)
        });
    }
    each!(jobs, R in [Ours, Crdts, Kit, Dson] => memory(&STRING_MEMORY, SIZE, || R::of(&string_edits(SIZE, SIZE))));
    each!(jobs, R in [yrs::Document, loro::Document, automerge::Document] => {
        memory(&STRING_MEMORY, FEWER, || R::of(&string_writes(FEWER))).reduced_to(FEWER)
    });
    jobs
}
