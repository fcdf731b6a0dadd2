//! Registers: written by one writer, and by many whose writes all meet. postcard cannot write those of dson.

use super::{MESSAGES, QUICK};
use crate::contestant::{crdt_kit::Kit, crdts, dson::Dson, ours};
use crate::measure::{each, edits, passing_on, reading, receiving};
use crate::replica::{Replica, Sent};
use crate::workload::{numbers, wall_ms};
use crate::{Job, Row};
use crdt_core::{LwwRegister, MvRegister};
use std::hint::black_box;

static LAST_WRITE: Row = Row::time("register/last_write", "last-writer register: write");
static LAST_READ: Row = Row::time("register/last_read", "last-writer register: read");
static LAST_PASS_ON: Row = Row::time("register/last_pass_on", "last-writer register: write, encode, decode, merge");
static WRITE: Row = Row::time("register/write", "multi-value register: write");
static READ: Row = Row::time("register/read", "multi-value register: read");
static PASS_ON: Row = Row::time("register/pass_on", "multi-value register: write, encode, decode, merge");
static RECEIVE: Row = Row::time("register/receive", "multi-value register: decode and merge a write");
static TWO: Row = Row::time("register/2", "multi-value register: decode and merge 2 concurrent writes, each");
static HUNDRED: Row = Row::time("register/100", "multi-value register: decode and merge 100 concurrent writes, each");

type OursLast = ours::Alone<LwwRegister<u64>>;
type OperationsLast = crdts::LastWriter;
type StatesLast = Kit<crdt_kit::LWWRegister<u64>>;
type Ours = ours::Ours<MvRegister<u64>>;
type Operations = crdts::Crdts<::crdts::MVReg<u64, u64>>;
type States = Kit<crdt_kit::MVRegister<u64>>;
type Dots = Dson<dson::MvReg>;

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    each!(jobs, R in [OursLast, OperationsLast, StatesLast] => edits(&LAST_WRITE, QUICK, || timed_writes::<R>(QUICK)));
    jobs.extend([
        reading(&LAST_READ, QUICK, || OursLast::of(&[(1, 7)]), |register| register.0.get().map_or(0, |value| *value)),
        reading(&LAST_READ, QUICK, || OperationsLast::of(&[(1, 7)]), |register| register.0.val),
        reading(&LAST_READ, QUICK, || StatesLast::of(&[(1, 7)]), |register| *register.0.value()),
    ]);
    each!(jobs, R in [OursLast, OperationsLast, StatesLast] => {
        passing_on(&LAST_PASS_ON, MESSAGES, || timed_writes::<R>(MESSAGES))
    });

    each!(jobs, R in [Ours, Operations, States, Dots] => edits(&WRITE, QUICK, || writes::<R>(QUICK)));
    jobs.extend([
        reading(&READ, QUICK, || Ours::of(&[7]), |register| *black_box(register.0.values())[0]),
        reading(&READ, QUICK, || Operations::of(&[7]), |register| black_box(register.0.read().val)[0]),
        reading(&READ, QUICK, || States::of(&[7]), |register| *black_box(register.0.values())[0]),
    ]);
    each!(jobs, R in [Ours, Operations, States] => passing_on(&PASS_ON, MESSAGES, || writes::<R>(MESSAGES)));
    each!(jobs, R in [Ours, Operations, States] => receiving(&RECEIVE, MESSAGES, || writes::<R>(MESSAGES)));
    for (row, writers) in [(&TWO, 2), (&HUNDRED, 100)] {
        each!(jobs, R in [Ours, Operations, States] => concurrent::<R>(row, writers));
    }
    jobs
}

fn timed_writes<R: Replica<Edit = (u64, u64)>>(count: usize) -> (R, Vec<(u64, u64)>) {
    (R::new(1), (0..).map(wall_ms).zip(numbers(1, count)).collect())
}

fn writes<R: Replica<Edit = u64>>(count: usize) -> (R, Vec<u64>) {
    (R::of(&[0]), numbers(1, count))
}

/// A few writers make a merge too short to time alone, so many registers do it in one run.
fn concurrent<R: Sent<Edit = u64>>(row: &'static Row, writers: u64) -> Job {
    const MERGES: u64 = 500;
    Job::time_checked(
        row,
        R::WHO,
        MERGES as usize,
        move || Vec::from_iter((1..=writers).map(|id| R::new(id).send(&id))),
        move |_| Vec::from_iter((0..MERGES / writers).map(|_| R::new(999))),
        |messages, registers| {
            for register in registers {
                for bytes in messages {
                    register.receive(bytes);
                }
            }
        },
        |registers, ()| registers[0].digest(),
    )
}
