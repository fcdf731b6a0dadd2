//! Add-wins sets of a million: edits, merges and bytes.
//!
//! crdt-kit and dson look at the whole state for each delta, and dson for each edit too: there they get a smaller state.
//! Our bytes are canonical, carry their version and types, and are checked while decoding. The peers' come from postcard.
//! yrs, Loro and automerge have no set; a map to 1 stands in, with 10⁵ strings.

use super::{REDUCED, SIZE};
use crate::contestant::{automerge, crdt_kit, crdts, dson, loro, ours, table, yrs};
use crate::measure::{apart, bytes, decoding, deltas, each, edits, encoding, memory, states};
use crate::replica::{NumberSet, Replica, SetEdit, Write};
use crate::workload::{inserts, names, numbers, removals, shuffled};
use crate::{Job, Row};

static INSERT: Row = Row::time("set/insert", "set of 10⁶ `u64`: insert");
static REMOVE: Row = Row::time("set/remove", "set: remove");
static CONTAINS: Row = Row::time("set/contains", "set: contains, half absent");
static INSERT_DELTA: Row = Row::time("set/merge_insert", "set: merge an insert");
static REMOVE_DELTA: Row = Row::time("set/merge_remove", "set: merge a removal");
static IDENTICAL: Row = Row::time("set/merge_identical", "set: merge an equal state");
static ADDED: Row = Row::time("set/merge_added", "set: merge a state, 1 % added on each side");
static REMOVED: Row = Row::time("set/merge_removed", "set: merge a state, 1 % removed on each side");
static DISJOINT: Row = Row::time("set/merge_disjoint", "set: merge a disjoint state");
static ENCODE: Row = Row::time("set/encode", "set: encode");
static DECODE: Row = Row::time("set/decode", "set: decode");
static BYTES: Row = Row::bytes("set/bytes", "set: encoded, per element");
static BYTES_HALF: Row = Row::bytes("set/bytes_half", "set: encoded after removing half, per element");
static SENT: Row = Row::bytes("set/sent", "set: an encoded insert");
static SENT_BATCH: Row = Row::bytes("set/sent_batch", "set: 100 encoded inserts, each");
static GROW: Row = Row::time("set/grow", "grow-only set of 10⁶: insert");
static STRING_BYTES: Row = Row::bytes("string/bytes", "set of 10⁶ strings of 16 bytes: encoded, per element");
static STRING_HALF: Row = Row::bytes("string/bytes_half", "set of strings: encoded after removing half, per element");
static STRING_MEMORY: Row = Row::bytes("string/memory", "set of strings: memory per element");

pub type Ours = ours::Set<u64>;
pub type Table = table::Set;
pub type Crdts = crdts::Set<u64>;
pub type Kit = crdt_kit::Set<u64>;
pub type Dson = dson::Set<u64>;

/// Deltas in one run.
pub const DELTAS: usize = 256;
/// Edits or deltas in one run of a contestant that walks the whole state for each.
const FEW: usize = 16;
/// Strings in a document.
const FEWER: usize = 100_000;

/// Makes so many edits for a set of some size.
pub type Edits = fn(usize, usize) -> Vec<SetEdit<u64>>;

pub fn fresh(_size: usize, count: usize) -> Vec<SetEdit<u64>> {
    inserts(numbers(3, count))
}

pub fn gone(size: usize, count: usize) -> Vec<SetEdit<u64>> {
    removals(shuffled(2, &numbers(1, size)).split_off(size - count))
}

pub fn set<R: Replica<Edit = SetEdit<u64>>>(size: usize) -> R {
    R::of(&inserts(numbers(1, size)))
}

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    for (row, size, made) in [(&INSERT, 0, fresh as Edits), (&REMOVE, SIZE, gone as Edits)] {
        each!(jobs, R in [Ours, Table, Crdts, Kit] => edits(row, SIZE, move || (set::<R>(size), made(size, SIZE))));
        jobs.push(edits(row, FEW, move || (set::<Dson>(REDUCED), made(REDUCED, FEW))).reduced_to(REDUCED));
    }
    each!(jobs, R in [Ours, Crdts, Kit, Dson] => contains(R::contains));
    jobs.push(contains(|table: &Table, element| table.0.contains(&element)));
    for (row, made) in [(&INSERT_DELTA, fresh as Edits), (&REMOVE_DELTA, gone as Edits)] {
        each!(jobs, R in [Ours, Table, Crdts] => deltas(row, DELTAS, move || (set::<R>(SIZE), made(SIZE, DELTAS))));
        each!(jobs, R in [Kit, Dson] => {
            deltas(row, FEW, move || (set::<R>(REDUCED), made(REDUCED, FEW))).reduced_to(REDUCED)
        });
    }
    for (row, alone) in [(&IDENTICAL, 0), (&ADDED, SIZE / 100), (&DISJOINT, SIZE)] {
        let part = |seed, count| inserts(numbers(seed, count));
        each!(jobs, R in [Ours, Table, Crdts, Kit, Dson] => {
            states::<R>(row, 1, move || apart(&part(1, SIZE - alone), &part(3, alone), &part(4, alone)))
        });
    }
    // For each tombstone of the other side crdt-kit walks all elements, which takes minutes.
    each!(jobs, R in [Ours, Crdts, Dson] => states::<R>(&REMOVED, 1, || {
        let gone = gone(SIZE, SIZE / 50);
        apart(&inserts(numbers(1, SIZE)), &gone[..SIZE / 100], &gone[SIZE / 100..])
    }));
    each!(jobs, R in [Ours, Crdts, Kit, Dson] => encoding(&ENCODE, || set::<R>(SIZE)));
    each!(jobs, R in [Ours, Crdts, Kit, Dson] => decoding(&DECODE, || set::<R>(SIZE)));
    for (row, left) in [(&BYTES, SIZE), (&BYTES_HALF, SIZE / 2)] {
        each!(jobs, R in [Ours, Crdts, Kit, Dson] => bytes(row, left, move || set::<R>(SIZE).after(5, &gone(SIZE, SIZE - left))));
    }
    for (row, count) in [(&SENT, 1), (&SENT_BATCH, 100)] {
        each!(jobs, R in [Ours, Crdts, Kit, Dson] => Job::count(row, R::WHO, move || {
            set::<R>(REDUCED).fork(6).send(&fresh(REDUCED, count)).len() as f64 / count as f64
        }));
    }
    each!(jobs, R in [ours::Alone<crdt_core::GSet<u64>>, crdts::Crdts<::crdts::GSet<u64>>, crdt_kit::Kit<::crdt_kit::GSet<u64>>] => {
        edits(&GROW, SIZE, || (R::new(1), numbers(1, SIZE)))
    });
    jobs.extend(strings());
    jobs
}

fn contains<R: Replica<Edit = SetEdit<u64>>>(has: impl Fn(&R, u64) -> bool + Copy + 'static) -> Job {
    let questions = || shuffled(4, &[&shuffled(2, &numbers(1, SIZE))[..SIZE / 2], &numbers(3, SIZE / 2)].concat());
    let ask = move |(set, questions): &(R, Vec<u64>), (): &mut ()| {
        assert_eq!(questions.iter().filter(|element| has(set, **element)).count(), SIZE / 2);
    };
    Job::time(&CONTAINS, R::WHO, SIZE, move || (set(SIZE), questions()), |_| (), ask)
}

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

fn strings() -> Vec<Job> {
    type Ours = ours::Set<String>;
    type Crdts = crdts::Set<String>;
    type Kit = crdt_kit::Set<String>;
    type Dson = dson::Set<String>;
    let mut jobs = Vec::new();
    for (row, part) in [(&STRING_BYTES, 1), (&STRING_HALF, 2)] {
        each!(jobs, R in [Ours, Crdts, Kit, Dson] => bytes(row, SIZE / part, move || R::of(&string_edits(SIZE, SIZE / part))));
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
