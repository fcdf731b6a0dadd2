//! The ways to measure a [`Replica`]. Each is written once, and [`each`] makes its job for every contestant of a row.

use crate::allocation::bytes_kept;
use crate::replica::{Deltas, Replica, Stored};
use crate::{Job, Row};
use std::hint::black_box;

/// Adds the job of each contestant: `each!(jobs, R in [A, B] => job::<R>())`.
macro_rules! each {
    ($jobs:ident, $R:ident in [$($contestant:ty),+] => $job:expr) => {
        $({
            type $R = $contestant;
            $jobs.push($job);
        })+
    };
}
pub(crate) use each;

/// A replica, and so many edits that another writer makes on it.
pub trait Script<R: Replica>: Fn() -> (R, Vec<R::Edit>) + 'static {}

impl<R: Replica, F: Fn() -> (R, Vec<R::Edit>) + 'static> Script<R> for F {}

/// The time of one edit.
pub fn edits<R: Replica>(row: &'static Row, count: usize, script: impl Script<R>) -> Job {
    let run = |(_, edits): &(R, Vec<R::Edit>), replica: &mut R| {
        edits.iter().for_each(|edit| black_box(&mut *replica).edit(edit));
    };
    let job = Job::time(row, R::WHO, count, script, |(base, _)| base.fork(5), run);
    if R::MAKES_DELTAS { job } else { job.doing_less() }
}

/// The replica of a script, and the deltas of its edits.
pub fn deltas_of<R: Deltas>((base, edits): (R, Vec<R::Edit>)) -> (R, Vec<Option<R::Delta>>) {
    let mut writer = base.fork(6);
    (base, edits.iter().map(|edit| Some(writer.delta(edit))).collect())
}

/// The time to merge the delta of one edit.
pub fn deltas<R: Deltas>(row: &'static Row, count: usize, script: impl Script<R>) -> Job {
    Job::time(
        row,
        R::WHO,
        count,
        move || deltas_of(script()),
        |(base, deltas)| (base.fork(5), deltas.clone()),
        |_, (replica, deltas)| deltas.iter_mut().for_each(|delta| black_box(&mut *replica).apply(delta)),
    )
}

/// The time to merge the second state into the first, over `units`.
pub fn states<R: Replica>(row: &'static Row, units: usize, both: impl Fn() -> (R, R) + 'static) -> Job {
    let input = |(one, other): &(R, R)| (one.fork(7), Some(other.state()));
    Job::time(row, R::WHO, units, both, input, |_, (one, other)| one.merge(other))
}

/// Two replicas that began alike, and made these edits apart.
pub fn apart<R: Replica>(shared: &[R::Edit], left: &[R::Edit], right: &[R::Edit]) -> (R, R) {
    let base = R::of(shared);
    (base.after(5, left), base.after(6, right))
}

/// A replica that has merged one edit from each of many writers.
pub fn gathered<R: Replica>(edits: impl IntoIterator<Item = (u64, R::Edit)>) -> R {
    let mut all = R::new(1);
    for (id, edit) in edits {
        let mut writer = R::new(id);
        writer.edit(&edit);
        all.merge(&mut Some(writer.state()));
    }
    all
}

pub fn encoding<R: Stored>(row: &'static Row, replica: impl Fn() -> R + 'static) -> Job {
    Job::time(row, R::WHO, 1, replica, |_| (), |replica, ()| replica.encode())
}

pub fn decoding<R: Stored>(row: &'static Row, replica: impl Fn() -> R + 'static) -> Job {
    Job::time(row, R::WHO, 1, move || replica().encode(), |_| (), |bytes, ()| R::decode(bytes))
}

/// The encoded bytes, over `units`.
pub fn bytes<R: Stored>(row: &'static Row, units: usize, replica: impl Fn() -> R + 'static) -> Job {
    Job::count(row, R::WHO, move || replica().encode().len() as f64 / units as f64)
}

/// The bytes that stay allocated, over `units`.
pub fn memory<R: Replica>(row: &'static Row, units: usize, replica: impl Fn() -> R + 'static) -> Job {
    Job::count(row, R::WHO, move || bytes_kept(&replica) as f64 / units as f64)
}
