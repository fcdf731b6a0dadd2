//! What a fixed change costs in states of 10³ and 10⁶.
//!
//! Each delta finds the caches full of other work ([`Job::time_cold`]). In a tight loop a small state would lie in the caches and a
//! large one would not: that shows the processor, and there a bare table grows tenfold.

use super::SIZE;
use crate::contestant::{ours, table};
use crate::measure::{Script, each};
use crate::replica::Deltas;
use crate::{Job, Row};
use crdt_types_bench::work::map::nested;
use crdt_types_bench::work::set::{Edits, Ours, Table, fresh, gone, set};

pub const SIZES: [usize; 2] = [1_000, SIZE];

/// Deltas merged in one run. The state is as good as unchanged after them, even the smallest.
const STEPS: usize = 16;

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    let insert = Row::time("curve/insert", "merge an insert into a set, cold caches");
    let remove = Row::time("curve/remove", "merge a removal into a set, cold caches");
    for (row, made) in [(insert, fresh as Edits), (remove, gone as Edits)] {
        for (row, size) in row.at_sizes(SIZES) {
            each!(jobs, R in [Ours, Table] => cold(row, move || (set::<R>(size), made(size, STEPS))));
        }
    }
    for (row, size) in Row::time("curve/nested", "merge an insert into a map of sets, cold caches").at_sizes(SIZES) {
        each!(jobs, R in [ours::Sets, table::Sets] => cold(row, move || nested::<R>(size, STEPS)));
    }
    jobs
}

/// The replica of a script, and the deltas of its edits.
fn deltas_of<R: Deltas>((base, edits): (R, Vec<R::Edit>)) -> (R, Vec<Option<R::Delta>>) {
    let mut writer = base.fork(6);
    (base, edits.iter().map(|edit| Some(writer.delta(edit))).collect())
}

fn cold<R: Deltas>(row: &'static Row, script: impl Script<R>) -> Job {
    Job::time_cold(
        row,
        R::WHO,
        STEPS,
        move || deltas_of(script()),
        |(base, deltas)| (base.fork(5), deltas.clone()),
        |_, (replica, deltas), step| replica.apply(&mut deltas[step]),
    )
}
