//! The ways to measure a [`Replica`]. Each is written once, and [`each`] makes its job for every contestant of a row.
//!
//! Work that takes nanoseconds is done `count` times in a run, as reading the clock takes longer than that.

use crate::allocation::bytes_kept;
use crate::replica::{Replica, Sent, Stored};
use crate::{Job, Row};
use serde::{Serialize, de::DeserializeOwned};
use std::hint::black_box;

/// Adds the job of each contestant: `each!(jobs, R in [A, B] => job::<R>())`.
#[macro_export]
macro_rules! each {
    ($jobs:ident, $R:ident in [$($contestant:ty),+] => $job:expr) => {
        $({
            type $R = $contestant;
            $jobs.push($job);
        })+
    };
}
pub use each;

/// A replica, and so many edits that another writer makes on it.
pub trait Script<R: Replica>: Fn() -> (R, Vec<R::Edit>) + 'static {}

impl<R: Replica, F: Fn() -> (R, Vec<R::Edit>) + 'static> Script<R> for F {}

/// The time of one edit.
pub fn edits<R: Replica>(row: &'static Row, count: usize, script: impl Script<R>) -> Job {
    let run = |(_, edits): &(R, Vec<R::Edit>), replica: &mut R| {
        edits.iter().for_each(|edit| black_box(&mut *replica).edit(edit));
    };
    let job =
        Job::time_checked(row, R::WHO, count, script, |(base, _)| base.fork(5), run, |replica, ()| replica.digest());
    if R::MAKES_DELTAS { job } else { job.doing_less() }
}

/// The time of a change that no [`Replica::Edit`] spells, over `units`.
pub fn change<R: Replica, P: 'static>(
    row: &'static Row,
    units: usize,
    prepare: impl Fn() -> (R, P) + 'static,
    change: impl Fn(&mut R, &P) + Copy + 'static,
) -> Job {
    let run = move |(_, given): &(R, P), replica: &mut R| change(replica, given);
    Job::time_checked(row, R::WHO, units, prepare, |(base, _)| base.fork(5), run, |replica, ()| replica.digest())
}

/// The time of an edit on its whole way: it is made, and its delta is encoded, decoded and merged elsewhere.
pub fn passing_on<R: Sent>(row: &'static Row, count: usize, script: impl Script<R>) -> Job {
    let run = |(_, edits): &(R, Vec<R::Edit>), (writer, reader): &mut (R, R)| {
        for edit in edits {
            reader.receive(black_box(&writer.send(edit)));
        }
    };
    let input = |(base, _): &(R, Vec<R::Edit>)| (base.fork(5), base.fork(6));
    Job::time_checked(row, R::WHO, count, script, input, run, |(_, reader), ()| reader.digest())
}

/// The time to decode and merge the delta of one edit.
pub fn receiving<R: Sent>(row: &'static Row, count: usize, script: impl Script<R>) -> Job {
    let prepare = move || {
        let (base, edits) = script();
        let mut writer = base.fork(6);
        (base, Vec::from_iter(edits.iter().map(|edit| writer.send(edit))))
    };
    let run = |(_, messages): &(R, Vec<Vec<u8>>), reader: &mut R| {
        for bytes in messages {
            reader.receive(bytes);
        }
    };
    Job::time_checked(row, R::WHO, count, prepare, |(base, _)| base.fork(5), run, |reader, ()| reader.digest())
}

/// The time to merge the second state into the first, in memory.
pub fn states<R: Replica>(row: &'static Row, count: usize, both: impl Fn() -> (R, R) + 'static) -> Job {
    let input = move |(one, other): &(R, R)| Vec::from_iter((0..count).map(|_| (one.fork(7), Some(other.state()))));
    let run = |_: &(R, R), pairs: &mut Vec<(R, Option<R::State>)>| {
        for (one, other) in pairs {
            one.merge(other);
        }
    };
    Job::time_checked(row, R::WHO, count, both, input, run, |pairs, ()| pairs[0].0.digest())
}

/// The time to decode the second state, and to merge it into the first.
pub fn receiving_states<R: Sent>(row: &'static Row, count: usize, both: impl Fn() -> (R, R) + 'static) -> Job {
    let prepare = move || {
        let (one, other) = both();
        (one, other.encode())
    };
    let input = move |(one, _): &(R, Vec<u8>)| Vec::from_iter((0..count).map(|_| one.fork(7)));
    let run = |(_, bytes): &(R, Vec<u8>), readers: &mut Vec<R>| {
        for reader in readers {
            reader.receive_state(bytes);
        }
    };
    Job::time_checked(row, R::WHO, count, prepare, input, run, |readers, ()| readers[0].digest())
}

/// Two replicas that began alike, and made these edits apart.
pub fn apart<R: Replica>(shared: &[R::Edit], left: &[R::Edit], right: &[R::Edit]) -> (R, R) {
    let base = R::of(shared);
    (base.after(5, left), base.after(6, right))
}

/// A replica that has merged one edit from each of many writers, which are given by their ids.
pub fn gathered<R: Replica>(edits: &[(u64, R::Edit)]) -> R {
    match edits {
        [] => R::new(1),
        [(id, edit)] => {
            let mut writer = R::new(*id);
            writer.edit(edit);
            writer
        }
        _ => {
            let (left, right) = edits.split_at(edits.len() / 2);
            let mut all = gathered::<R>(left);
            all.merge(&mut Some(gathered::<R>(right).state()));
            all
        }
    }
}

/// The time of one call that changes nothing. Only the last output of a run is dropped outside of the measurement.
pub fn repeated<R: Replica, P: 'static, O: 'static>(
    row: &'static Row,
    count: usize,
    prepare: impl Fn() -> P + 'static,
    call: impl Fn(&P) -> O + Copy + 'static,
    digest: fn(O) -> Option<u64>,
) -> Job {
    let run = move |prepared: &P, (): &mut ()| {
        for _ in 1..count {
            black_box(&call(black_box(prepared)));
        }
        call(prepared)
    };
    Job::time_checked(row, R::WHO, count, prepare, |_| (), run, move |(), output| digest(output))
}

/// The time of a read, which gives the same number in each library.
pub fn reading<R: Replica>(
    row: &'static Row,
    count: usize,
    replica: impl Fn() -> R + 'static,
    read: impl Fn(&R) -> u64 + Copy + 'static,
) -> Job {
    repeated::<R, _, _>(row, count, replica, read, Some)
}

pub fn encoding<R: Stored>(row: &'static Row, count: usize, replica: impl Fn() -> R + 'static) -> Job {
    repeated::<R, _, _>(row, count, replica, R::encode, |bytes| R::decode(&bytes).digest())
}

pub fn decoding<R: Stored>(row: &'static Row, count: usize, replica: impl Fn() -> R + 'static) -> Job {
    repeated::<R, _, _>(row, count, move || replica().encode(), |bytes| R::decode(bytes), |replica| replica.digest())
}

/// The time to write a state as JSON with serde, and to read it back.
pub fn through_json<R>(row: &'static Row, count: usize, replica: impl Fn() -> R + 'static) -> Job
where
    R: Replica<State: Serialize + DeserializeOwned>,
{
    let there_and_back = |state: &R::State| -> R::State {
        let json = serde_json::to_string(state).expect("serde_json writes it");
        serde_json::from_str(black_box(&json)).expect("its own JSON")
    };
    let digest = |state: R::State| {
        let mut reader = R::new(9);
        reader.merge(&mut Some(state));
        reader.digest()
    };
    repeated::<R, _, _>(row, count, move || replica().state(), there_and_back, digest)
}

/// The encoded bytes, over `units`.
pub fn bytes<R: Stored>(row: &'static Row, units: usize, replica: impl Fn() -> R + 'static) -> Job {
    Job::count(row, R::WHO, move || replica().encode().len() as f64 / units as f64)
}

/// The bytes that stay allocated, over `units`.
pub fn memory<R: Replica>(row: &'static Row, units: usize, replica: impl Fn() -> R + 'static) -> Job {
    Job::count(row, R::WHO, move || bytes_kept(&replica) as f64 / units as f64)
}
