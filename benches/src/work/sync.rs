//! Two replicas that drifted apart become equal again.

use super::curve::SIZES;
use crate::contestant::sync::{Automerge, Crdts, Dson, Linked, Loro, Ours, Two, Yrs};
use crate::row::Row;
use crate::workload::names;
use crate::{Job, Who};
use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use crdt_sync::internal::messages::sketch::{Alphabet, LiveSketch, SketchKey, cells_of, peel};
use std::cell::RefCell;

const SHARED: usize = 100_000;

static TEN: Row =
    Row::ratio("sync/ten-new", "10⁵ strings of 16 B, 10 new on each side, first contact: bytes ÷ payload");
static THOUSAND: Row = Row::ratio("sync/thousand-new", "the same, 1 000 new on each side");
static KNOWN: Row = Row::ratio(
    "sync/ten-new-ids-known",
    "the same, 10 new, on a link that is up and knows all ids: what was pushed is lost, a repair brings it",
);
static DELETED: Row = Row::ratio("sync/ten-new-after-deletions", "the same, 10 new, after a tenth was deleted");
static EQUAL: Row = Row::bytes("sync/equal", "finding out that both are equal, on a link that is up");
static CPU: Row = Row::time("sync/cpu", "10⁵ strings, 10 new on each side: both sides' work");
static CPU_SMALL: Row = Row::time("sync/cpu-small", "10³ strings, 10 new on each side: both sides' work");
static PASS_ON: Row =
    Row::time("sync/pass-on", "10⁵ strings on a link that is up, one more: both sides' work until the peer has it");
static UPKEEP: Row = Row::time("sync/sketch-upkeep", "one dot into or out of the sketch that is kept");
static DECODE: Row = Row::time("sync/sketch-decode", "1 000 differences out of 1 500 cells");

/// Bytes of meeting after each side added `alone`, over the bytes of those.
fn ratio<T: Two>(alone: usize, deleted: usize) -> f64 {
    ratio_among::<T>(SHARED, alone, deleted)
}

fn ratio_among<T: Two>(count: usize, alone: usize, deleted: usize) -> f64 {
    let shared = names(1, count);
    let mut two = T::sharing(&shared);
    if let Some(step) = count.checked_div(deleted) {
        // Here and there, as people do: one range of dots would be cheap to name.
        let gone: Vec<String> = shared.iter().step_by(step).cloned().collect();
        two.remove(0, &gone);
        two.meet();
    }
    two.insert(0, &names(2, alone));
    two.insert(1, &names(3, alone));
    two.meet() as f64 / (2 * 16 * alone) as f64
}

/// The same where nobody has to say who it is.
fn ratio_where_ids_are_known(alone: usize) -> f64 {
    let mut two = Ours::sharing(&names(1, SHARED));
    // Each side has told something of its own over this link.
    two.insert(0, &names(4, 1));
    two.insert(1, &names(5, 1));
    two.meet();
    two.repair();
    two.insert_and_lose(0, &names(2, alone));
    two.insert_and_lose(1, &names(3, alone));
    two.repair() as f64 / (2 * 16 * alone) as f64
}

/// What a fixed difference costs in states of 10³ and 10⁶.
fn curves() -> Vec<Job> {
    let bytes = Row::ratio("curve/sync-bytes", "first contact of two sets with 10 new strings each, bytes ÷ payload");
    let bytes =
        bytes.at_sizes(SIZES).map(|(row, size)| Job::count(row, Who::Ours, move || ratio_among::<Ours>(size, 10, 0)));
    let work = Row::time("curve/sync-cpu", "the same, both sides' work").at_sizes(SIZES);
    bytes.into_iter().chain(work.map(|(row, size)| cpu::<Ours>(row, Who::Ours, size))).collect()
}

/// The work of both sides from meeting to being equal.
fn cpu<T: Two + 'static>(row: &'static Row, who: Who, count: usize) -> Job {
    let prepare = move || RefCell::new((T::sharing(&names(1, count)), 10));
    let apart = |two: &RefCell<(T, u64)>| {
        let (two, seed) = &mut *two.borrow_mut();
        *seed += 2;
        two.insert(0, &names(*seed, 10));
        two.insert(1, &names(*seed + 1, 10));
    };
    Job::time(row, who, 1, prepare, apart, |two, ()| two.borrow_mut().0.meet())
}

/// The work of both sides for one change, on a link that is up.
fn pass_on<T: Linked + 'static>(who: Who) -> Job {
    const TIMES: usize = 100;
    let prepare = || {
        let mut two = T::sharing(&names(1, SHARED));
        two.meet();
        RefCell::new((two, 10))
    };
    let fresh = |two: &RefCell<(T, u64)>| {
        let seed = &mut two.borrow_mut().1;
        *seed += 1;
        names(*seed, TIMES)
    };
    Job::time(&PASS_ON, who, TIMES, prepare, fresh, |two, names: &mut Vec<String>| {
        let two = &mut two.borrow_mut().0;
        names.iter().for_each(|name| two.pass_on(name));
    })
}

fn dots(count: u64) -> DotSet {
    let id = ReplicaId::from_u128(7 << 64 | 9);
    (1..=count).filter_map(|n| Dot::new(id, n * 37)).collect()
}

fn upkeep() -> Job {
    let singles = || dots(11_000).iter().skip(1_000).map(|dot| DotSet::from_iter([dot])).collect();
    let prepare = move || (LiveSketch::of(SketchKey::new(1), &dots(100_000)), singles());
    let input = |(sketch, _): &(LiveSketch, Vec<DotSet>)| sketch.clone();
    Job::time(&UPKEEP, Who::Ours, 20_000, prepare, input, |(_, dots), sketch: &mut LiveSketch| {
        let none = DotSet::new();
        dots.iter().for_each(|dot| sketch.change(&none, dot));
        dots.iter().for_each(|dot| sketch.change(dot, &none));
    })
}

fn decode() -> Job {
    let prepare = || {
        let gone = dots(1_000);
        let alphabet = Alphabet::of(&gone).expect("one id");
        let cells = cells_of(&gone, &alphabet, SketchKey::new(1), 0..1_500);
        (cells, alphabet)
    };
    Job::time(
        &DECODE,
        Who::Ours,
        1,
        prepare,
        |_| (),
        |(cells, alphabet), ()| peel(cells, alphabet, SketchKey::new(1)).expect("enough cells"),
    )
}

pub fn jobs() -> Vec<Job> {
    let mut jobs = vec![
        Job::count(&TEN, Who::Ours, || ratio::<Ours>(10, 0)),
        Job::count(&TEN, Who::Dson, || ratio::<Dson>(10, 0)),
        Job::count(&TEN, Who::Crdts, || ratio::<Crdts>(10, 0)),
        Job::count(&TEN, Who::Yrs, || ratio::<Yrs>(10, 0)),
        Job::count(&TEN, Who::Loro, || ratio::<Loro>(10, 0)),
        Job::count(&TEN, Who::Automerge, || ratio::<Automerge>(10, 0)),
        Job::count(&KNOWN, Who::Ours, || ratio_where_ids_are_known(10)),
        Job::count(&THOUSAND, Who::Ours, || ratio::<Ours>(1_000, 0)),
        Job::count(&THOUSAND, Who::Dson, || ratio::<Dson>(1_000, 0)),
        Job::count(&THOUSAND, Who::Yrs, || ratio::<Yrs>(1_000, 0)),
        Job::count(&THOUSAND, Who::Loro, || ratio::<Loro>(1_000, 0)),
        Job::count(&THOUSAND, Who::Automerge, || ratio::<Automerge>(1_000, 0)),
        Job::count(&DELETED, Who::Ours, || ratio::<Ours>(10, SHARED / 10)),
        Job::count(&DELETED, Who::Yrs, || ratio::<Yrs>(10, SHARED / 10)),
        Job::count(&DELETED, Who::Loro, || ratio::<Loro>(10, SHARED / 10)),
        Job::count(&DELETED, Who::Automerge, || ratio::<Automerge>(10, SHARED / 10)),
        Job::count(&EQUAL, Who::Ours, || Ours::sharing(&names(1, SHARED)).repair() as f64),
        cpu::<Ours>(&CPU, Who::Ours, SHARED),
        cpu::<Dson>(&CPU, Who::Dson, SHARED),
        cpu::<Yrs>(&CPU, Who::Yrs, SHARED),
        cpu::<Loro>(&CPU, Who::Loro, SHARED),
        cpu::<Automerge>(&CPU, Who::Automerge, SHARED),
        cpu::<Ours>(&CPU_SMALL, Who::Ours, 1_000),
        cpu::<Yrs>(&CPU_SMALL, Who::Yrs, 1_000),
        cpu::<Loro>(&CPU_SMALL, Who::Loro, 1_000),
        pass_on::<Ours>(Who::Ours),
        pass_on::<Yrs>(Who::Yrs),
        pass_on::<Loro>(Who::Loro),
        pass_on::<Automerge>(Who::Automerge),
        upkeep(),
        decode(),
    ];
    jobs.extend(curves());
    jobs
}
