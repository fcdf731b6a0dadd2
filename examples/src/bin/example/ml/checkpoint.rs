//! Checkpoints: the newest one is always complete.
//!
//! Workers save their shards by plain edits. A commit then names the checkpoint. Whoever has a commit has all edits that its
//! server had, so the shards outlast the loss of their worker.

use std::time::Duration;

use crdt_examples::trio::{PATIENCE, SOON, Trio};
use crdt_sync::service::*;

use super::lab::{Lab, Outcome, decide, mean, publish};

pub(crate) fn run(workers: &mut Trio<Lab>) -> Outcome<String> {
    save(workers, 100)?;
    assert!(complete(&workers[1], None, 100, PATIENCE)?);

    workers.cut(3);
    save(workers, 200)?;
    assert!(!complete(&workers[1], Some(100), 200, SOON)?, "the shard of worker 3 is missing");
    let in_the_cut = restore(&workers[2])?;

    workers.restart(3)?;
    assert!(complete(&workers[1], Some(100), 200, PATIENCE)?);
    Ok(format!("a restore takes step {in_the_cut} in the cut, and step {} after it", restore(&workers[3])?))
}

/// Each shard holds its step, so that a mix of steps would show.
fn save(workers: &Trio<Lab>, step: u64) -> Outcome<()> {
    (1..=3).try_for_each(|worker| publish(&workers[worker], step, worker, step as f64))
}

fn complete(coordinator: &Node<Lab>, last: Option<u64>, step: u64, within: Duration) -> Outcome<bool> {
    let has_all = coordinator.until(within, |lab| mean(lab, step)).wait()?.is_some();
    if has_all {
        decide(coordinator, "checkpoint", last, step, PATIENCE)?;
    }
    Ok(has_all)
}

/// One read is one snapshot: it sees the name and the shards together.
fn restore(worker: &Node<Lab>) -> Outcome<u64> {
    let read = worker.read_at(Level::linearizable(), PATIENCE, |lab| {
        lab.decided().get("checkpoint").map(|step| (*step, mean(lab, *step)))
    });
    let (step, shards) = read.wait()?.value.ok_or("there is no checkpoint")?;
    assert_eq!(shards.map(f64::round), Some(step as f64), "all shards are there, and of this step");
    Ok(step)
}
