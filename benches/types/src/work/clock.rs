//! Hybrid logical clocks and version vectors.
//!
//! Both hybrid clocks get the time from the same function, which asks no system. Ours also refuses a time too far ahead.

use super::{MESSAGES, QUICK};
use crate::contestant::{crdts::Crdts, ours::Alone};
use crate::measure::{decoding, each, edits, encoding, gathered, passing_on, repeated, states};
use crate::replica::{Replica, digest};
use crate::workload::{numbers, wall_ms};
use crate::{Job, Row, Who};
use crdt_core::{HybridClock, Timestamp, VersionVector};
use crdt_kit::clock::{HybridClock as KitClock, HybridTimestamp};
use std::cell::Cell;
use std::cmp::Ordering;
use std::hint::black_box;

static TICK: Row = Row::time("clock/tick", "hybrid clock: a timestamp");
static RECEIVE: Row = Row::time("clock/receive", "hybrid clock: a timestamp after one from elsewhere");
static RAISE: Row = Row::time("clock/raise", "version vector of 100: count an event");
static COMPARE: Row = Row::time("clock/compare", "version vector of 100: compare with a later one");
static CONCURRENT: Row = Row::time("clock/concurrent", "version vector of 100: compare with a concurrent one");
static MERGE: Row = Row::time("clock/merge", "version vector of 1000: merge");
static PASS_ON: Row = Row::time("clock/pass_on", "version vector of 100: count an event, encode, decode, merge");

type Ours = Alone<VersionVector>;
type Peer = Crdts<crdts::VClock<u64>>;

thread_local!(static CALLS: Cell<usize> = const { Cell::new(0) });

/// Four calls fall into each millisecond.
fn now() -> u64 {
    wall_ms(CALLS.replace(CALLS.get() + 1) / 4)
}

/// The time of one call on a value.
fn calls<T: 'static, O: 'static>(
    row: &'static Row,
    who: Who,
    new: fn() -> T,
    call: impl Fn(&mut T) -> O + Copy + 'static,
) -> Job {
    Job::time(
        row,
        who,
        QUICK,
        || (),
        move |()| new(),
        move |(), value| (0..QUICK).for_each(|_| _ = black_box(call(black_box(&mut *value)))),
    )
}

/// A version of so many replicas, in which the replica at each position has so many events.
fn version<R: Replica<Edit = u64>>(replicas: usize, events: fn(usize) -> u64) -> R {
    gathered(&Vec::from_iter(numbers(1, replicas).into_iter().zip((0..).map(events))))
}

/// Two versions. The second is ahead at every tenth replica, and if they are concurrent, behind at one.
fn versions<R: Replica<Edit = u64>, const APART: bool>() -> (R, R) {
    (version(100, |at| 1 + u64::from(APART && at == 55)), version(100, |at| 1 + u64::from(at % 10 == 0)))
}

fn comparing<R: Replica>(
    row: &'static Row,
    both: fn() -> (R, R),
    compare: impl Fn(&(R, R)) -> Option<Ordering> + Copy + 'static,
) -> Job {
    repeated::<R, _, _>(row, 1_000, both, compare, |order| Some(digest([order])))
}

pub fn jobs() -> Vec<Job> {
    let (ours, kit) = (|| HybridClock::new(500), || KitClock::with_time_source(1, now));
    let mut jobs = vec![
        calls(&TICK, Who::Ours, ours, |clock| clock.tick(now())),
        calls(&TICK, Who::CrdtKit, kit, KitClock::now),
        calls(&RECEIVE, Who::Ours, ours, |clock| {
            let now = now();
            clock.observe(now, black_box(Timestamp::new(wall_ms(0), 1))).map(|()| clock.tick(now))
        }),
        calls(&RECEIVE, Who::CrdtKit, kit, |clock| {
            clock.receive(black_box(&HybridTimestamp { physical: wall_ms(0), logical: 1, node_id: 2 }))
        }),
    ];
    each!(jobs, R in [Ours, Peer] => edits(&RAISE, QUICK, || (version::<R>(100, |_| 1), vec![1; QUICK])));
    each!(jobs, R in [Ours, Peer] => {
        comparing(&COMPARE, versions::<R, false>, |(one, other)| one.0.partial_cmp(&other.0))
    });
    each!(jobs, R in [Ours, Peer] => {
        comparing(&CONCURRENT, versions::<R, true>, |(one, other)| one.0.partial_cmp(&other.0))
    });
    each!(jobs, R in [Ours, Peer] => {
        states::<R>(&MERGE, 16, || (version(1_000, |at| 1 + at as u64 % 2), version(1_000, |at| 2 - at as u64 % 2)))
    });
    each!(jobs, R in [Ours, Peer] => passing_on(&PASS_ON, MESSAGES, || (version::<R>(100, |_| 1), vec![1; MESSAGES])));

    for size in [3, 100] {
        let row = |verb| Row::kept_time(format!("clock/{verb}_{size}"), format!("version vector of {size}: {verb}"));
        let (encode, decode) = (row("encode"), row("decode"));
        let events = |at: usize| 1 + at as u64 * 7;
        each!(jobs, R in [Ours, Peer] => encoding(encode, MESSAGES, move || version::<R>(size, events)));
        each!(jobs, R in [Ours, Peer] => decoding(decode, MESSAGES, move || version::<R>(size, events)));
    }
    jobs
}
