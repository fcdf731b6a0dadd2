//! The snapshots that the two sides of a repair compare, and their conversion to and from summaries.
//!
//! A snapshot has dots and hashes, but no data. A summary is the form in which it is sent. To stay short, it may leave
//! out a *base*, the dots that both sides had after an earlier repair, which it names by their hash. It may also leave
//! out the dots of retired replicas, if the reader has the same table of them.

use std::sync::Arc;

use crdt_core::clocks::DotSet;

use super::{View, join_frontiers};
use crate::model::{Model, StateOps as _};
use crate::primitives::Plan;
use crate::wire::prefix::from_the_first;
use crate::wire::{CancelReason, RepairId, SummaryOf};

/// Returns whether a counter in `theirs` is more than `jump_max` above the highest one of its replica in `mine`. Such a
/// counter is not believed; see [`Limits`](crate::Limits).
fn has_counter_jump(mine: &DotSet, theirs: &DotSet, jump_max: u64) -> bool {
    // The runs of a replica are adjacent, so its highest counter is looked up only once.
    let mut cached = None;
    theirs.runs().any(|(replica, _, run_end)| {
        let highest_here = match cached {
            Some((id, highest_here)) if id == replica => highest_here,
            _ => mine.last(replica),
        };
        cached = Some((replica, highest_here));
        run_end > highest_here.saturating_add(jump_max)
    })
}

/// This side at the moment that it describes to the peer. Later edits do not change it.
#[derive(Clone, Debug)]
pub(super) struct Snapshot {
    /// The dots whose records were applied.
    pub(super) received: DotSet,
    /// Those, and the dots that are known only because another record retired them.
    pub(super) seen: DotSet,
    /// The sum of the hashes of the live dots, so that the sum of a changed set follows from the change alone.
    pub(super) sum: u64,
    pub(super) live_count: u64,
    pub(super) received_hash: u64,
    /// The size and the hash of the table of retired replicas.
    pub(super) retired: (u64, u64),
    /// All dots of those replicas.
    retired_dots: Arc<DotSet>,
}

impl Snapshot {
    /// Takes a snapshot of the replica.
    pub(super) fn now<S: Model>(view: &View<'_, S>) -> Self {
        // Links keep copies of this set, so it is made cheap to clone.
        let received = received_of(view).clone().share();
        let received_hash = view.sketch.key().set(&received);
        let retired = view.retired;
        let retired_dots = view.retired_dots.clone();
        let seen = view.state.seen().clone();
        let sum = view.sketch.sum();
        Self { received, seen, sum, live_count: view.state.live_len() as u64, received_hash, retired, retired_dots }
    }

    /// Returns the received dots that a summary has to list, without those of the `base`.
    ///
    /// The dots of retired replicas are left out too, if the reader knows them and that is shorter. The second set is
    /// then present, and has those of them that are missing here.
    pub(super) fn listed<S: Model>(
        &self,
        base: Option<&DotSet>,
        reader_knows_retired: bool,
        view: &View<'_, S>,
    ) -> (DotSet, Option<DotSet>) {
        let all = match base {
            Some(base) => self.received.difference(base),
            None => self.received.clone(),
        };
        if !reader_knows_retired || self.retired_dots.is_empty() {
            return (all, None);
        }

        let listed = all.difference(&self.retired_dots);
        let missing = self.retired_dots.difference(&self.received);
        let is_shorter = listed.run_count() + missing.run_count() < all.run_count();
        let missing = if omits_missing_retired(view) { DotSet::new() } else { missing };
        if is_shorter { (listed, Some(missing)) } else { (all, None) }
    }

    /// Builds the summary of this snapshot. It leaves out the base, and the retired replicas if the reader knows them.
    pub(super) fn summary<S: Model>(
        &self,
        repair: RepairId,
        plan: Plan,
        base: Option<(u64, &DotSet)>,
        reader_knows_retired: bool,
        staged: DotSet,
        view: &View<'_, S>,
    ) -> SummaryOf {
        let (received, left_out) = self.listed(base.map(|(_, base)| base), reader_knows_retired, view);

        // Where a writer's received dots have no gap, list them from its first one on, even if the base has some of
        // them: 1 to 9 encodes shorter than 7 to 9, and the reader joins them with the base anyway.
        let received = from_the_first(&received, &self.received);
        SummaryOf {
            repair,
            plan,
            base: base.map(|(hash, _)| hash),
            received,
            ahead: self.seen.difference(&self.received),
            frontier: view.frontier.clone(),
            live_count: view.state.live_len() as u64,
            staged,
            retired: self.retired,
            left_out,
            sketch_key: 0,
        }
    }
}

/// Returns whether a test has injected the fault that a summary hides which dots of retired replicas are missing.
fn omits_missing_retired<S: Model>(view: &View<'_, S>) -> bool {
    faulty!(view.config, RetiredLeftOut)
}

/// Returns the received dots of the replica, or all seen ones if a test has injected that fault.
pub(super) fn received_of<'v, S: Model>(view: &View<'v, S>) -> &'v DotSet {
    #[cfg(any(test, feature = "sim"))]
    if view.config.faults.has(crate::primitives::Fault::ReceivedIsSeen) {
        return view.state.seen();
    }
    view.received
}

/// The peer's snapshot, from a summary that was validated and completed with what it leaves out.
#[derive(Clone, Debug)]
pub(super) struct PeerSnapshot {
    pub(super) plan: Plan,
    pub(super) received: DotSet,
    pub(super) seen: DotSet,
    pub(super) frontier: DotSet,
    pub(super) live_count: u64,
    pub(super) staged: DotSet,
    pub(super) sketch_key: u64,
    pub(super) retired: (u64, u64),
}

impl PeerSnapshot {
    /// Returns whether this side can restore what a summary leaves out of the retired replicas. That takes the same
    /// table of them as its sender has.
    pub(super) fn is_readable(summary: &SummaryOf, snapshot: &Snapshot) -> bool {
        summary.left_out.is_none() || summary.retired == snapshot.retired
    }

    /// Validates a summary and restores the dots that it leaves out: those of `base`, and those of the retired replicas
    /// in this side's `snapshot`. Fails if it contradicts itself or has implausible counters.
    pub(super) fn read<S: Model>(
        summary: SummaryOf,
        base: Option<&DotSet>,
        snapshot: &Snapshot,
        view: &View<'_, S>,
    ) -> Result<Self, CancelReason> {
        if !Self::is_readable(&summary, snapshot) {
            return Err(CancelReason::OutOfTurn);
        }

        let SummaryOf {
            plan, mut received, ahead, frontier, live_count, staged, retired, left_out, sketch_key, ..
        } = summary;
        if let Some(missing) = &left_out {
            received.union_with(&snapshot.retired_dots.difference(missing));
        }

        if let Some(base) = base {
            received.union_with(base);
        }

        // `ahead` has the dots that were seen but not received, so the two can't overlap. Each live dot was received.
        let mut seen = received.clone();
        seen.union_with(&ahead);
        let is_consistent = is_frontier(&frontier, &received, view)
            && ahead.intersection(&received).is_empty()
            && live_count <= received.len()
            && !has_counter_jump(view.state.seen(), &seen, view.config.limits.counter_jump_max);
        if !is_consistent {
            return Err(CancelReason::OutOfTurn);
        }
        Ok(Self { plan, received, seen, frontier, live_count, staged, sketch_key, retired })
    }

    /// Returns the dots that the peer and this side have received together, and the frontier of those.
    pub(super) fn joined_with(&self, received: &DotSet, frontier: &DotSet) -> (DotSet, DotSet) {
        let mut joined = self.received.clone();
        joined.union_with(received);
        (joined, join_frontiers((frontier, received), (&self.frontier, &self.received)))
    }
}

/// Returns whether a peer's `frontier` can be the maximal dots of `received`. Its size is limited because every edit
/// goes through these dots one by one, so a run of billions would stall the replica.
pub(super) fn is_frontier<S: Model>(frontier: &DotSet, received: &DotSet, view: &View<'_, S>) -> bool {
    frontier.len() <= view.config.limits.set_runs_max.saturating_mul(crate::wire::frame::long::FACTOR) as u64
        && frontier.is_subset(received)
}

/// Returns whether no counter in a set from the peer is too far above those that are known here.
pub(super) fn has_plausible_counters<S: Model>(dots: &DotSet, view: &View<'_, S>) -> bool {
    !has_counter_jump(view.state.seen(), dots, view.config.limits.counter_jump_max)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crdt_core::ReplicaId;

    #[test]
    fn a_counter_far_above_what_is_known_is_not_believed() {
        let (a, b) = (ReplicaId::from_u128(1), ReplicaId::from_u128(2));
        let set = |runs: &[(ReplicaId, u64, u64)]| {
            let mut set = DotSet::new();
            runs.iter().for_each(|(id, first, last)| {
                set.insert_run(*id, *first, *last);
            });
            set
        };
        let mine = set(&[(a, 1, 50)]);
        assert!(!has_counter_jump(&mine, &set(&[(a, 1, 150)]), 100));
        assert!(has_counter_jump(&mine, &set(&[(a, 1, 20), (a, 151, 151)]), 100));
        assert!(!has_counter_jump(&mine, &set(&[(b, 7, 100)]), 100));
        assert!(has_counter_jump(&mine, &set(&[(a, 1, 20), (b, 7, 101)]), 100));
    }
}
