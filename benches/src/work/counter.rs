//! Counters of running totals. All hold a total for each replica, and merge by the greater.

use super::QUICK;
use crate::contestant::{crdt_kit::Kit, crdts::Crdts, ours::Alone};
use crate::measure::{each, edits, gathered, states};
use crate::replica::Replica;
use crate::workload::numbers;
use crate::{Job, Row};
use crdt_core::{GCounter, PnCounter};

static INCREMENT: Row = Row::time("counter/increment", "grow-only counter: increment");
static AMONG: Row = Row::time("counter/increment_among", "grow-only counter: increment among 100 replicas");
static UP_DOWN: Row = Row::time("counter/up_down", "counter: count up or down");
static MERGE_1000: Row = Row::time("counter/merge_1000", "grow-only counter: merge 10³ replicas, per entry");
static MERGE_100000: Row = Row::time("counter/merge_100000", "grow-only counter: merge 10⁵ replicas, per entry");

type Ours = Alone<GCounter>;
type Operations = Crdts<crdts::GCounter<u64>>;
type States = Kit<crdt_kit::GCounter>;

/// Each shift gives other totals for the same replicas.
fn counter<R: Replica<Edit = u64>>(replicas: usize, shift: u32) -> R {
    gathered(numbers(1, replicas).into_iter().map(|id| (id, 1 + (id >> shift) % 100)))
}

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    for (row, others) in [(&INCREMENT, 0), (&AMONG, 100)] {
        each!(jobs, R in [Ours, Operations, States] => edits(row, QUICK, move || (counter::<R>(others, 8), vec![1; QUICK])));
    }
    each!(jobs, R in [Alone<PnCounter>, Crdts<crdts::PNCounter<u64>>, Kit<crdt_kit::PNCounter>] => {
        edits(&UP_DOWN, QUICK, || (R::new(1), (0..QUICK).map(|number| number % 3 > 0).collect()))
    });
    for (row, size) in [(&MERGE_1000, 1_000), (&MERGE_100000, 100_000)] {
        each!(jobs, R in [Ours, Operations, States] => states::<R>(row, size, move || (counter(size, 8), counter(size, 16))));
    }
    jobs
}
