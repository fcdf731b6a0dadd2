//! Counters of running totals. All hold a total for each replica, and merge by the greater.

use super::{MESSAGES, QUICK};
use crate::contestant::{crdt_kit::Kit, crdts::Crdts, ours::Alone};
use crate::measure::{each, edits, gathered, passing_on, receiving_states, states, through_json};
use crate::replica::Replica;
use crate::workload::numbers;
use crate::{Job, Row};
use crdt_core::{GCounter, PnCounter};

static INCREMENT: Row = Row::time("counter/increment", "grow-only counter: increment");
static AMONG: Row = Row::time("counter/increment_among", "grow-only counter: increment among 100 replicas");
static UP_DOWN: Row = Row::time("counter/up_down", "counter: count up or down");
static MERGE_1000: Row = Row::time("counter/merge_1000", "grow-only counter: merge 10³ known replicas");
static MERGE_100000: Row = Row::time("counter/merge_100000", "grow-only counter: merge 10⁵ known replicas");
static PASS_ON: Row = Row::time("counter/pass_on", "counter: count, encode, decode, merge");
static STATE: Row = Row::time("counter/receive_state", "counter: decode and merge a state with 10 new replicas");
static JSON: Row = Row::time("counter/json", "counter of 10 replicas: to JSON and back");

type Ours = Alone<GCounter>;
type Operations = Crdts<crdts::GCounter<u64>>;
type States = Kit<crdt_kit::GCounter>;
type OursPn = Alone<PnCounter>;
type OperationsPn = Crdts<crdts::PNCounter<u64>>;
type StatesPn = Kit<crdt_kit::PNCounter>;

/// Each shift gives other totals for the same replicas.
fn counter<R: Replica<Edit = u64>>(replicas: usize, shift: u32) -> R {
    gathered(&Vec::from_iter(numbers(1, replicas).into_iter().map(|id| (id, 1 + (id >> shift) % 100))))
}

/// A counter that so many replicas have counted up or down. Each seed gives other replicas.
fn votes<R: Replica<Edit = bool>>(seed: u64, replicas: usize) -> R {
    gathered(&Vec::from_iter(numbers(seed, replicas).into_iter().map(|id| (id, !id.is_multiple_of(3)))))
}

/// An empty counter, which is counted up twice as often as down.
fn ups_and_downs<R: Replica<Edit = bool>>(count: usize) -> (R, Vec<bool>) {
    (R::new(1), (0..count).map(|number| number % 3 > 0).collect())
}

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    for (row, others) in [(&INCREMENT, 0), (&AMONG, 100)] {
        each!(jobs, R in [Ours, Operations, States] => {
            edits(row, QUICK, move || (counter::<R>(others, 8), vec![1; QUICK]))
        });
    }
    for (row, size, count) in [(&MERGE_1000, 1_000, 16), (&MERGE_100000, 100_000, 1)] {
        each!(jobs, R in [Ours, Operations, States] => {
            states::<R>(row, count, move || (counter(size, 8), counter(size, 16)))
        });
    }

    each!(jobs, R in [OursPn, OperationsPn, StatesPn] => edits(&UP_DOWN, QUICK, || ups_and_downs::<R>(QUICK)));
    each!(jobs, R in [OursPn, OperationsPn, StatesPn] => {
        passing_on(&PASS_ON, MESSAGES, || ups_and_downs::<R>(MESSAGES))
    });
    for (size, count) in [(3, MESSAGES), (1_000, 16)] {
        let row = Row::kept_time(format!("counter/merge_new_{size}"), format!("counter: merge {size} new replicas"));
        each!(jobs, R in [OursPn, OperationsPn, StatesPn] => {
            states::<R>(row, count, move || (votes(1, size), votes(2, size)))
        });
    }
    each!(jobs, R in [OursPn, OperationsPn, StatesPn] => {
        receiving_states::<R>(&STATE, MESSAGES, || (votes(1, 10), votes(2, 10)))
    });
    each!(jobs, R in [OursPn, OperationsPn, StatesPn] => through_json(&JSON, MESSAGES, || votes::<R>(1, 10)));
    jobs
}
