//! A map of 10³ keys of nine bytes to random `u64`, and a map of sets with 100 elements under each key. Only crdts has
//! a map of sets.

use super::{MESSAGES, SIZE};
use crate::contestant::{crdt_kit, crdts, ours, table};
use crate::measure::{apart, decoding, each, encoding, receiving, states};
use crate::replica::{InsertUnder, Replica, Write};
use crate::workload::{Random, keys, numbers, shuffled, wall_ms};
use crate::{Job, Row};

static RECEIVE: Row = Row::time("map/receive", "map of 10³ registers: decode and merge a write");
static ENCODE: Row = Row::time("map/encode", "map of 10³ registers: encode");
static DECODE: Row = Row::time("map/decode", "map of 10³ registers: decode");
static NESTED_RECEIVE: Row = Row::time("nested/receive", "map of 10³ sets of 100: decode and merge an insert");
static NESTED_ADDED: Row = Row::time("nested/merge_added", "map of sets: merge a state, 1 % added on each side");

const KEYS: usize = 1_000;

pub type Ours = ours::Registers;
pub type Crdts = crdts::Registers;
pub type Kit = crdt_kit::Registers;

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    each!(jobs, R in [Ours, Crdts, Kit] => {
        receiving(&RECEIVE, MESSAGES, || (registers::<R>(), writes(KEYS, MESSAGES)))
    });
    each!(jobs, R in [Ours, Crdts, Kit] => encoding(&ENCODE, 1, registers::<R>));
    each!(jobs, R in [Ours, Crdts, Kit] => decoding(&DECODE, 1, registers::<R>));

    each!(jobs, R in [ours::Sets, crdts::Sets] => receiving(&NESTED_RECEIVE, MESSAGES, || nested::<R>(SIZE, MESSAGES)));
    each!(jobs, R in [ours::Sets, table::Sets, crdts::Sets] => states::<R>(&NESTED_ADDED, 1, || {
        apart(&placed(1, SIZE, SIZE), &placed(5, SIZE, SIZE / 100), &placed(6, SIZE, SIZE / 100))
    }));
    jobs
}

pub fn registers<R: Replica<Edit = Write>>() -> R {
    R::of(&writes(0, KEYS))
}

/// Writes to `count` different keys in random order, after so many `earlier` writes.
fn writes(earlier: usize, count: usize) -> Vec<Write> {
    let seed = earlier as u64;
    let write = |((key, value), number)| Write { wall_ms: wall_ms(number), key, value: Some(value) };
    shuffled(seed, &keys(KEYS)).into_iter().zip(numbers(seed, count)).zip(earlier..).map(write).collect()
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
