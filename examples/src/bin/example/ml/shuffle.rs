//! Shuffling: each sample is used once in an epoch.
//!
//! The workers agree on one seed. Each derives the same order from it and takes its own share, with no further message.

use std::assert_matches;

use crdt_examples::random::Random;
use crdt_examples::trio::{PATIENCE, SOON, Trio};
use crdt_sync::drive::CommitError;

use super::lab::{Lab, Outcome, decide};

const SAMPLES: usize = 300;

pub(crate) fn run(workers: &mut Trio<Lab>) -> Outcome<String> {
    // Each offers a seed of its own, and the first one counts.
    for (worker, seed) in [(1, 11), (2, 22), (3, 33)] {
        match decide(&workers[worker], "seed of epoch 1", None, seed, PATIENCE) {
            Ok(()) | Err(CommitError::Refused(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }

    workers.cut(3);
    let mut used = 0;
    for worker in 1..=3 {
        let seed =
            workers[worker].read(|lab| lab.decided().get("seed of epoch 1").copied()).ok_or("there is no seed")?;
        let mut order: Vec<u64> = (0..).take(SAMPLES).collect();
        Random::new(seed).shuffle(&mut order);
        let share = order.into_iter().skip(worker - 1).step_by(3);
        used += share.len();
        workers[worker].edit(|lab| share.for_each(|sample| _ = lab.seen().insert(sample))).wait()?;
    }
    let next = decide(&workers[3], "seed of epoch 2", None, 44, SOON);
    assert_matches!(next, Err(CommitError::NoMajority), "nobody begins an epoch alone: {next:?}");

    workers.join(3)?;
    workers.settle()?;
    assert_eq!((used, workers[1].read(|lab| lab.seen().len())), (SAMPLES, SAMPLES));
    Ok(format!("{used} samples, each used once"))
}
