//! The data and the model that all stories share.

use std::time::Duration;

use crdt_core::types::Red;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::map::{LwwMap, SlotMap};
use crdt_core::values::Float;
use crdt_sync::drive::CommitError;
use crdt_sync::service::*;

pub(crate) type Outcome<T> = Result<T, Box<dyn std::error::Error>>;

fields! {
    pub(crate) struct Lab {
        /// What each worker has computed, by round and worker.
        results: SlotMap<(u64, usize), Float>,
        /// What all must agree on, such as the version in use. Only commits write it.
        decided: Red<LwwMap<String, u64>>,
        /// Ids of samples or users.
        seen: OrSet<u64>,
        /// The users who bought something.
        bought: OrSet<u64>,
        /// How many more requests a new model may get.
        budget: BoundedCounter,
    }
}

/// The gradient of the squared error of `y = weight · x` on a worker's data. The right weight is 3.
pub(crate) fn gradient(weight: f64, worker: usize) -> f64 {
    let x = 0.8 + 0.1 * worker as f64;
    2.0 * x * (weight * x - 3.0 * x)
}

/// Writes a result into the worker's own slot.
pub(crate) fn publish(server: &Node<Lab>, round: u64, worker: usize, result: f64) -> Outcome<()> {
    let (stamp, result) = (server.stamp(), Float::new(result).ok_or("the result is not finite")?);
    Ok(server.edit(|lab| lab.results().insert(stamp, (round, worker), result)).wait()?)
}

/// The mean of a round, once all three workers have delivered. It adds in the order of the workers.
pub(crate) fn mean(lab: &Lab, round: u64) -> Option<f64> {
    (1..=3).map(|worker| Some(lab.results().get(&(round, worker))?.get() / 3.0)).sum()
}

/// Compare and set: decides on a value, unless somebody has replaced the expected one.
pub(crate) fn decide(
    server: &Node<Lab>,
    name: &str,
    expected: Option<u64>,
    value: u64,
    within: Duration,
) -> Result<(), CommitError<&'static str>> {
    let stamp = server.stamp();
    let commit = server.commit(within, |lab| {
        if lab.decided().view().and_then(|decided| decided.get(name)) != expected.as_ref() {
            return Err("somebody else was first");
        }
        lab.decided().insert(stamp, name, value);
        Ok(())
    });
    commit.wait()
}
