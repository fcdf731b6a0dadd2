//! Registers: written by one writer, and by many whose writes all meet.

use super::QUICK;
use crate::contestant::{crdt_kit::Kit, crdts, dson::Dson, ours};
use crate::measure::{deltas, each, edits};
use crate::replica::{Deltas, Replica};
use crate::workload::{numbers, wall_ms};
use crate::{Job, Row};
use crdt_core::{LwwRegister, MvRegister};

static LAST_WRITER: Row = Row::time("register/last_writer", "last-writer register alone: write");
static WRITE: Row = Row::time("register/write", "multi-value register: write");
static DELTA: Row = Row::time("register/delta", "multi-value register: merge a write");
static TWO: Row = Row::time("register/2", "multi-value register: merge 2 concurrent writes, each");
static HUNDRED: Row = Row::time("register/100", "multi-value register: merge 100 concurrent writes, each");

const WRITES: usize = 10_000;

type Ours = ours::Ours<MvRegister<u64>>;
type Operations = crdts::Crdts<::crdts::MVReg<u64, u64>>;
type States = Kit<crdt_kit::MVRegister<u64>>;
type Dots = Dson<dson::MvReg>;

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    each!(jobs, R in [ours::Alone<LwwRegister<u64>>, crdts::LastWriter, Kit<crdt_kit::LWWRegister<u64>>] => {
        edits(&LAST_WRITER, QUICK, || (R::new(1), (0..).map(wall_ms).zip(numbers(1, QUICK)).collect()))
    });
    each!(jobs, R in [Ours, Operations, States, Dots] => edits(&WRITE, WRITES, || (R::of(&[0]), numbers(1, WRITES))));
    each!(jobs, R in [Ours, Operations, States, Dots] => deltas(&DELTA, WRITES, || (R::of(&[0]), numbers(1, WRITES))));
    for (row, writers) in [(&TWO, 2), (&HUNDRED, 100)] {
        each!(jobs, R in [Ours, Operations, States, Dots] => concurrent::<R>(row, writers));
    }
    jobs
}

/// A few writers make a merge too short to time alone, so many registers do it in one run.
fn concurrent<R: Deltas<Edit = u64>>(row: &'static Row, writers: u64) -> Job {
    const MERGES: u64 = 2_000;
    Job::time(
        row,
        R::WHO,
        MERGES as usize,
        move || Vec::from_iter((1..=writers).map(|id| Some(R::new(id).delta(&id)))),
        move |deltas| Vec::from_iter((0..MERGES / writers).map(|_| (R::new(999), deltas.clone()))),
        |_, registers| {
            for (register, deltas) in registers {
                deltas.iter_mut().for_each(|delta| register.apply(delta));
            }
        },
    )
}
