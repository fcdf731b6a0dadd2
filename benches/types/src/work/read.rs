//! Iteration over sets and maps.
//!
//! crdt-core and crdt-kit give the elements in ascending order, and crdts those of a set in none. Its `iter` clones two
//! clocks for each element, so it reads a whole set with `read`, which is faster.

use super::set::{Crdts, Kit, Ours, set};
use super::{MESSAGES, SIZE, map};
use crate::measure::{change, each, reading};
use crate::replica::{Replica, SetEdit};
use crate::workload::{inserts, numbers};
use crate::{Job, Row};
use std::borrow::Borrow;
use std::hint::black_box;

static SMALL: Row = Row::time("read/small", "set of 10 `u64`: iterate");
static LARGE: Row = Row::time("read/large", "set of 10⁵ `u64`: iterate");
static FIRST: Row = Row::time("read/first", "set of 10⁵ `u64`: the first element");
static CHANGED: Row = Row::time("read/changed", "set of 10³ `u64`: insert, then iterate");
static MAP: Row = Row::time("read/map", "map of 10³ registers: iterate");

/// Reads in one run, where each takes microseconds.
const READS: usize = 16;

trait Iterated: Replica<Edit = SetEdit<u64>> {
    fn sum(&self) -> u64;
}

impl Iterated for Ours {
    fn sum(&self) -> u64 {
        sum(self.0.iter())
    }
}

impl Iterated for Crdts {
    fn sum(&self) -> u64 {
        sum(self.0.read().val)
    }
}

impl Iterated for Kit {
    fn sum(&self) -> u64 {
        sum(self.0.iter())
    }
}

fn sum(numbers: impl IntoIterator<Item: Borrow<u64>>) -> u64 {
    numbers.into_iter().fold(0, |sum, number| sum.wrapping_add(*number.borrow()))
}

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    for (row, size, count) in [(&SMALL, 10, MESSAGES), (&LARGE, SIZE, 1)] {
        each!(jobs, R in [Ours, Crdts, Kit] => reading(row, count, move || set::<R>(size), R::sum));
    }
    each!(jobs, R in [Ours, Crdts, Kit] => {
        reading(&FIRST, MESSAGES, || set::<R>(SIZE), |set| u64::from(black_box(set.0.iter().next()).is_some()))
    });
    each!(jobs, R in [Ours, Crdts, Kit] => changed::<R>());

    jobs.extend([
        reading(&MAP, READS, map::registers::<map::Ours>, |map| {
            sum(map.0.iter().filter_map(|(_, register)| register.get()))
        }),
        reading(&MAP, READS, map::registers::<map::Crdts>, |map| {
            sum(map.0.values().flat_map(|entry| entry.val.read().val))
        }),
        reading(&MAP, READS, map::registers::<map::Kit>, |map| sum(map.0.values())),
    ]);
    jobs
}

/// A library that keeps the order of an unchanged set has to find it again here.
fn changed<R: Iterated>() -> Job {
    let prepare = || (set::<R>(1_000), inserts(numbers(3, READS)));
    change(&CHANGED, READS, prepare, |set, edits| {
        for edit in edits {
            set.edit(edit);
            black_box(set.sum());
        }
    })
}
