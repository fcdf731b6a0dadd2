//! Parameter sync with bounded staleness: workers do not wait for each other, until one is too far ahead.
//!
//! Each worker publishes its updates, and trains on the sum of those that have reached it (Ho et al., *More Effective
//! Distributed ML via a Stale Synchronous Parallel Parameter Server*, 2013).

use std::time::Duration;

use crdt_examples::trio::{PATIENCE, SOON, Trio};

use super::lab::{Lab, Outcome, gradient, mean, publish};

/// A worker may lack the updates of so many earlier rounds.
const SLACK: u64 = 2;
const ROUNDS: u64 = 25;

pub(crate) fn run(workers: &mut Trio<Lab>) -> Outcome<String> {
    workers.cut(3);
    let mut alone = 0;
    while alone < ROUNDS && train(workers, alone, SOON)? {
        alone += 1;
    }
    assert_eq!(alone, SLACK + 1, "nobody trains on parameters that are too old");

    workers.join(3)?;
    for round in alone..ROUNDS {
        assert!(train(workers, round, PATIENCE)?);
    }
    workers.settle()?;
    let weight = workers[3].read(weight);
    assert!((weight - 3.0).abs() < 0.05, "{weight}");
    Ok(format!("{alone} rounds in the cut, then all wait; the weight ends at {weight:.1}"))
}

/// One round at each worker. Returns false if one of them had to wait for too long.
fn train(workers: &Trio<Lab>, round: u64, within: Duration) -> Outcome<bool> {
    for worker in 1..=3 {
        let is_fresh = |lab: &Lab| round <= SLACK || mean(lab, round - SLACK - 1).is_some();
        let found = workers[worker].until(within, |lab| is_fresh(lab).then(|| weight(lab))).wait()?;
        let Some(weight) = found else { return Ok(false) };
        publish(&workers[worker], round, worker, -0.03 * gradient(weight, worker))?;
    }
    Ok(true)
}

fn weight(lab: &Lab) -> f64 {
    lab.results().iter().map(|(_, update)| update.get()).sum()
}
