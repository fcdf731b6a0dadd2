//! A map of 10⁴ keys of nine bytes to random `u64`, written again and again. And a map of sets, with 100 elements under each key.
//!
//! yrs, Loro and automerge order concurrent writes by id, not by time. yrs and Loro merge bytes: decoding counts, encoding does
//! not. Only crdts has a map of sets.

use super::SIZE;
use super::set::DELTAS;
use crate::contestant::{automerge, crdt_kit, crdts, dson, loro, ours, table, yrs};
use crate::measure::{apart, bytes, deltas, each, edits, states};
use crate::replica::{InsertUnder, Replica, Write};
use crate::workload::{Random, keys, numbers, shuffled, wall_ms};
use crate::{Job, Row};

static OVERWRITE: Row = Row::time("map/overwrite", "map of 10⁴ registers: overwrite");
static MERGE: Row = Row::time("map/merge_overwritten", "map: merge a state that overwrote all ten times");
static BYTES_ONCE: Row = Row::bytes("map/bytes_once", "map: encoded, per key");
static BYTES_RANDOM: Row = Row::bytes("map/bytes_random", "map: encoded after 10⁵ random overwrites, per key");
static NESTED_DELTA: Row = Row::time("nested/merge_insert", "map of 10⁴ sets of 100: merge an insert");
static NESTED_ADDED: Row = Row::time("nested/merge_added", "map of sets: merge a state, 1 % added on each side");

const KEYS: usize = 10_000;
const OVERWRITES: usize = 10 * KEYS;

type Ours = ours::Registers;
type Table = table::Registers;
type Crdts = crdts::Registers;
type Kit = crdt_kit::Registers;
type Yrs = yrs::Document;
type Loro = loro::Document;
type Automerge = automerge::Document;

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    each!(jobs, R in [Ours, Table, Crdts, Kit, Yrs, Loro] => edits(&OVERWRITE, OVERWRITES, || (R::of(&first()), later())));
    each!(jobs, R in [Ours, Table, Crdts, Kit, dson::Registers, Yrs, Loro, Automerge] => {
        states::<R>(&MERGE, 1, || apart(&first(), &[], &later()))
    });
    each!(jobs, R in [Ours, Crdts, Kit, Yrs, Loro, Automerge] => bytes(&BYTES_ONCE, KEYS, || R::of(&first())));
    each!(jobs, R in [Ours, Crdts, Kit, Yrs, Loro, Automerge] => {
        bytes(&BYTES_RANDOM, KEYS, || R::of(&writes(0, [keys(KEYS), shuffled(9, &in_turn())].concat())))
    });
    each!(jobs, R in [ours::Sets, table::Sets, crdts::Sets] => deltas(&NESTED_DELTA, DELTAS, || nested::<R>(SIZE, DELTAS)));
    each!(jobs, R in [ours::Sets, table::Sets, crdts::Sets] => states::<R>(&NESTED_ADDED, 1, || {
        apart(&placed(1, SIZE, SIZE), &placed(5, SIZE, SIZE / 100), &placed(6, SIZE, SIZE / 100))
    }));
    jobs
}

/// A write to each key, after so many earlier ones.
fn writes(earlier: usize, keys: Vec<String>) -> Vec<Write> {
    let values = numbers(8 + earlier as u64, keys.len());
    let write = |((key, value), number)| Write { wall_ms: wall_ms(number), key, value: Some(value) };
    keys.into_iter().zip(values).zip(earlier..).map(write).collect()
}

fn in_turn() -> Vec<String> {
    keys(KEYS).into_iter().cycle().take(OVERWRITES).collect()
}

fn first() -> Vec<Write> {
    writes(0, keys(KEYS))
}

fn later() -> Vec<Write> {
    writes(KEYS, in_turn())
}

/// So many inserts under random keys of a map with `size` elements in all.
fn placed(seed: u64, size: usize, count: usize) -> Vec<InsertUnder> {
    let (mut random, keys) = (Random::new(!seed), keys(size / 100));
    let place = |element| InsertUnder(keys[random.below(keys.len())].clone(), element);
    numbers(seed, count).into_iter().map(place).collect()
}

/// A map of sets with `size` elements in all, and so many more inserts.
pub fn nested<R: Replica<Edit = InsertUnder>>(size: usize, count: usize) -> (R, Vec<InsertUnder>) {
    (R::of(&placed(1, size, size)), placed(3, size, count))
}
