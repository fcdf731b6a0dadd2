//! Add-wins sets of 10⁵ numbers: edits, merges and bytes.
//!
//! crdt-kit looks at the whole state for each delta, and dson for each edit: there they get a smaller state.
//! postcard cannot read dson's deltas back.
//! Our bytes are canonical, carry their version and types, and are checked while decoding. The peers' come from postcard.

use super::{MESSAGES, REDUCED, SIZE};
use crate::contestant::{crdt_kit, crdts, dson, ours, table};
use crate::measure::{apart, bytes, change, decoding, each, edits, encoding, receiving, receiving_states, states};
use crate::replica::{NumberSet, Replica, SetEdit};
use crate::workload::{inserts, numbers, removals, shuffled};
use crate::{Job, Row};
use ::crdts::CmRDT;
use std::hint::black_box;

static INSERT: Row = Row::time("set/insert", "set of 10⁵ `u64`: insert");
static FILL: Row = Row::time("set/fill", "set: fill it in one edit, per element");
static REMOVE: Row = Row::time("set/remove", "set: remove");
static CONTAINS: Row = Row::time("set/contains", "set: contains, half absent");
static INSERT_DELTA: Row = Row::time("set/receive_insert", "set: decode and merge an insert");
static REMOVE_DELTA: Row = Row::time("set/receive_remove", "set: decode and merge a removal");
static IDENTICAL: Row = Row::time("set/merge_identical", "set: merge an equal state");
static ADDED: Row = Row::time("set/merge_added", "set: merge a state, 1 % added on each side");
static REMOVED: Row = Row::time("set/merge_removed", "set: merge a state, 1 % removed on each side");
static DISJOINT: Row = Row::time("set/merge_disjoint", "set: merge a disjoint state");
static STATE: Row = Row::time("set/receive_state", "set of 10⁵ `u64`: decode and merge a state with 1 % new");
static ENCODE: Row = Row::time("set/encode", "set: encode");
static DECODE: Row = Row::time("set/decode", "set: decode");
static BYTES: Row = Row::bytes("set/bytes", "set: encoded, per element");
static BYTES_HALF: Row = Row::bytes("set/bytes_half", "set: encoded after removing half, per element");
static SENT: Row = Row::bytes("set/sent", "set: an encoded insert");
static SENT_BATCH: Row = Row::bytes("set/sent_batch", "set: 100 encoded inserts, each");
static GROW: Row = Row::time("set/grow", "grow-only set of 10⁵: insert");

pub type Ours = ours::Set<u64>;
pub type Table = table::Set;
pub type Crdts = crdts::Set<u64>;
pub type Kit = crdt_kit::Set<u64>;
pub type Dson = dson::Set<u64>;

/// Edits or deltas in one run of a contestant that walks the whole state for each.
const FEW: usize = 16;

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
    jobs.extend(fill());
    each!(jobs, R in [Ours, Crdts, Kit, Dson] => contains(R::contains));
    jobs.push(contains(|table: &Table, element| table.0.contains(&element)));
    for (row, made) in [(&INSERT_DELTA, fresh as Edits), (&REMOVE_DELTA, gone as Edits)] {
        each!(jobs, R in [Ours, Crdts] => receiving(row, MESSAGES, move || (set::<R>(SIZE), made(SIZE, MESSAGES))));
        jobs.push(receiving(row, FEW, move || (set::<Kit>(REDUCED), made(REDUCED, FEW))).reduced_to(REDUCED));
    }
    for (row, alone) in [(&IDENTICAL, 0), (&ADDED, SIZE / 100), (&DISJOINT, SIZE)] {
        each!(jobs, R in [Ours, Table, Crdts, Kit, Dson] => states::<R>(row, 1, move || added(alone)));
    }
    // For each tombstone of the other side crdt-kit walks all elements, which takes a second.
    each!(jobs, R in [Ours, Crdts, Dson] => states::<R>(&REMOVED, 1, || {
        let gone = gone(SIZE, SIZE / 50);
        apart(&inserts(numbers(1, SIZE)), &gone[..SIZE / 100], &gone[SIZE / 100..])
    }));
    each!(jobs, R in [Ours, Crdts, Kit] => receiving_states::<R>(&STATE, 1, || added(SIZE / 100)));
    each!(jobs, R in [Ours, Crdts, Kit, Dson] => encoding(&ENCODE, 1, || set::<R>(SIZE)));
    each!(jobs, R in [Ours, Crdts, Kit, Dson] => decoding(&DECODE, 1, || set::<R>(SIZE)));
    for (row, left) in [(&BYTES, SIZE), (&BYTES_HALF, SIZE / 2)] {
        each!(jobs, R in [Ours, Crdts, Kit, Dson] => {
            bytes(row, left, move || set::<R>(SIZE).after(5, &gone(SIZE, SIZE - left)))
        });
    }
    for (row, count) in [(&SENT, 1), (&SENT_BATCH, 100)] {
        each!(jobs, R in [Ours, Crdts, Kit, Dson] => Job::count(row, R::WHO, move || {
            set::<R>(REDUCED).fork(6).send_all(&fresh(REDUCED, count)).len() as f64 / count as f64
        }));
    }
    each!(jobs, R in [ours::Alone<crdt_core::GSet<u64>>, crdts::Crdts<::crdts::GSet<u64>>, crdt_kit::Kit<::crdt_kit::GSet<u64>>] => {
        edits(&GROW, SIZE, || (R::new(1), numbers(1, SIZE)))
    });
    jobs
}

/// Two sets, each of which has added so many of its elements alone.
fn added<R: Replica<Edit = SetEdit<u64>>>(alone: usize) -> (R, R) {
    let part = |seed, count| inserts(numbers(seed, count));
    apart(&part(1, SIZE - alone), &part(3, alone), &part(4, alone))
}

/// One delta has all elements. crdts gives them one dot together, and crdt-kit can only insert them one by one.
fn fill() -> [Job; 3] {
    fn empty<R: Replica>() -> (R, Vec<u64>) {
        (R::new(1), numbers(1, SIZE))
    }

    [
        change(&FILL, SIZE, empty::<Ours>, |ours::Ours(set, me), elements| {
            black_box(&set.edit(me, |set| {
                for element in elements {
                    set.insert(*element);
                }
            }));
        }),
        change(&FILL, SIZE, empty::<Crdts>, |crdts::Crdts(set, actor), elements| {
            let op = set.add_all(elements.iter().copied(), set.read_ctx().derive_add_ctx(*actor));
            set.apply(black_box(op));
        }),
        change(&FILL, SIZE, empty::<Kit>, |crdt_kit::Kit(set), elements| {
            for element in elements {
                set.insert(*element);
            }
        })
        .doing_less(),
    ]
}

fn contains<R: Replica<Edit = SetEdit<u64>>>(has: impl Fn(&R, u64) -> bool + Copy + 'static) -> Job {
    let questions = || shuffled(4, &[&shuffled(2, &numbers(1, SIZE))[..SIZE / 2], &numbers(3, SIZE / 2)].concat());
    let ask = move |(set, questions): &(R, Vec<u64>), (): &mut ()| {
        assert_eq!(questions.iter().filter(|element| has(set, **element)).count(), SIZE / 2);
    };
    Job::time(&CONTAINS, R::WHO, SIZE, move || (set(SIZE), questions()), |_| (), ask)
}
