//! Buffers the peer's half of a repair until it is complete, verifies it, and computes the delta to merge.
//!
//! A half consists of a summary of the peer's snapshot, the entries that this side lacks, evidence of which common dots
//! are live at the peer, and a Finish with counts and checksums. The evidence is the cells of a sketch or the set of
//! those dots. The opener's reply has neither summary nor evidence, and names the retired dots instead. Entries that
//! are in this side's stage from an earlier attempt are only named, as `kept`.
//!
//! A dot that the peer has seen and does not show as live counts as retired. A lost frame would therefore delete data,
//! so nothing is concluded until the Finish proves that everything has arrived.

use crdt_core::clocks::DotSet;

use super::plan::{later_edges, later_window};
use super::snapshot::{PeerSnapshot, Snapshot};
use super::stage::Staged;
use super::{View, snapshot};
use crate::model::{DataType, DeltaOps as _, Model, StateOps as _, take_delta};
use crate::primitives::few::Few;
use crate::primitives::{Limits, Plan};
use crate::sketch::{Alphabet, edges, peel, subtract};
use crate::wire::{CancelReason, Cell, Finish};

/// No repair sends more cells: above this, it sends the set of live dots.
pub(super) const CELLS_MAX: usize = 1 << 17;
/// The most parts of a sketch that may arrive out of order. A sketch that is sent in datagrams has fewer.
const EARLY_PARTS_MAX: usize = 2_048;
/// The bytes that a run of dots takes in memory.
const RUN_BYTES: usize = 16;

/// The messages of the peer's half of a repair that have arrived so far.
#[derive(Clone, Debug)]
pub(super) struct Incoming<S: Model> {
    /// The peer's snapshot, once its summary has arrived.
    pub(super) theirs: Option<PeerSnapshot>,
    pub(super) entries: S::Delta,
    /// The size of the frames that brought `entries`.
    pub(super) bytes: usize,
    pub(super) finish: Option<Finish>,
    /// The cells of the peer's sketch, from the first one up to the first gap.
    cells: Vec<Cell>,
    /// Cells that arrived after a gap, by the index of the first of each part.
    early_parts: Few<usize, Vec<Cell>>,
    /// The number of cells in `early_parts`.
    early_cell_count: usize,
    /// The index up to which more cells were requested.
    cells_requested: usize,
    /// The common dots that are live at the peer, if it sends them as a set.
    live: Option<DotSet>,
    arrived: ArrivedBounds,
    /// The number of kept entries in the Finish. It is `None` until the first check for completeness.
    kept_count: Option<u64>,
    /// The kept entries that were named ahead of the finish.
    kept_ahead: DotSet,
}

/// Running totals of the dots of entries, the live dots, and the runs of those that have arrived.
///
/// They are upper bounds, as a duplicate part counts twice. Exact figures would cost a pass over everything that has
/// arrived, after each part.
#[derive(Clone, Copy, Debug, Default)]
struct ArrivedBounds {
    entries: u64,
    live: u64,
    live_runs: usize,
}

/// The result of an attempt to read the peer's half.
#[allow(clippy::large_enum_variant, reason = "it is made and taken apart once for each message")]
pub(super) enum Outcome<S: Model> {
    /// Something is still on its way.
    Wait,
    /// The sketch does not decode yet, and these cells must be requested.
    More { from: usize, count: usize },
    /// The messages contradict each other, or rely on staged entries that are gone.
    Broken(CancelReason),
    /// A checksum is wrong: the sketch decoded wrongly, or a replica is at fault.
    Mismatch,
    /// The half is complete and verified.
    Ready(Conclusion<S>),
}

/// The conclusions from a complete half.
pub(super) struct Conclusion<S: Model> {
    /// The entries and retirements to merge here, in one step.
    pub(super) delta: S::Delta,
    /// The dots of all entries.
    pub(super) dots: DotSet,
    /// Dots that both have seen, live there and not here.
    pub(super) only_theirs: DotSet,
}

impl<S: Model> Incoming<S> {
    pub(super) fn new(data: DataType<S>) -> Self {
        Self {
            theirs: None,
            entries: data.new_delta(),
            bytes: 0,
            finish: None,
            cells: Vec::new(),
            early_parts: Few::new(),
            early_cell_count: 0,
            cells_requested: 0,
            live: None,
            arrived: ArrivedBounds::default(),
            kept_count: None,
            kept_ahead: DotSet::new(),
        }
    }

    /// Notes staged entries that the peer counts as sent. Fails if the stage no longer has all of them.
    pub(super) fn add_kept(&mut self, dots: &DotSet, stage: &Staged<S>) -> Result<(), CancelReason> {
        if !dots.is_subset(stage.dots()) {
            return Err(CancelReason::Incomplete);
        }
        self.kept_ahead.union_with(dots);
        Ok(())
    }

    /// Buffers the Finish, with the kept entries that were named ahead of it. A duplicate is ignored.
    pub(super) fn add_finish(&mut self, mut finish: Finish) {
        finish.kept.union_with(&core::mem::take(&mut self.kept_ahead));
        self.finish.get_or_insert(finish);
    }

    /// Buffers entries that came in a frame of `bytes` bytes. Fails if the delta is more than plain entries, or if the
    /// buffer would exceed its limit.
    pub(super) fn add_entries(
        &mut self,
        entries: S::Delta,
        bytes: usize,
        view: &View<'_, S>,
    ) -> Result<(), CancelReason> {
        // The count in the Finish proves completeness only if each dot has exactly one entry.
        if !entries.retired().is_empty() || entries.own().len() != entries.entry_count() as u64 {
            return Err(CancelReason::OutOfTurn);
        }

        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes > view.config.limits.staged_bytes_max {
            return Err(CancelReason::TooLarge);
        }

        self.arrived.entries = self.arrived.entries.saturating_add(entries.own().len());
        self.entries.join(entries);
        Ok(())
    }

    /// Buffers the cells from index `from` on, which may arrive in any order. Fails if they exceed a limit.
    pub(super) fn add_cells(&mut self, from: usize, cells: Vec<Cell>) -> Result<(), CancelReason> {
        if from.saturating_add(cells.len()) > CELLS_MAX {
            return Err(CancelReason::TooLarge);
        }

        // Parts may overlap, so the check above does not bound those that wait behind a gap.
        if self.early_cell_count + cells.len() > CELLS_MAX || self.early_parts.len() >= EARLY_PARTS_MAX {
            return Err(CancelReason::TooLarge);
        }
        if cells.is_empty() || self.early_parts.contains_key(&from) {
            return Ok(());
        }

        self.early_cell_count += cells.len();
        self.early_parts.insert(from, cells);

        // Move the parts that no longer follow a gap to `cells`, and drop duplicate cells.
        while let Some(from) = self.early_parts.first_key().copied().filter(|from| *from <= self.cells.len()) {
            let Some(cells) = self.early_parts.remove(&from) else { break };
            self.early_cell_count -= cells.len();
            let fresh = cells.get(self.cells.len() - from..).unwrap_or_default();
            self.cells.extend_from_slice(fresh);
        }
        Ok(())
    }

    /// Buffers a part of the peer's set of live dots. Its frame bounds each part, and this bounds their union.
    pub(super) fn add_live(&mut self, live: &DotSet, limits: &Limits) -> Result<(), CancelReason> {
        let all = self.live.get_or_insert_default();
        all.union_with(live);
        self.arrived.live = self.arrived.live.saturating_add(live.len());
        self.arrived.live_runs += live.run_count();

        // The running total may be too high, so count exactly before refusing.
        let runs_max = limits.live_set_bytes_max / RUN_BYTES;
        if self.arrived.live_runs > runs_max {
            self.arrived.live_runs = all.run_count();
        }
        if self.arrived.live_runs > runs_max {
            self.live = None;
            return Err(CancelReason::TooLarge);
        }
        Ok(())
    }

    /// Returns false if something that the Finish announces is certainly missing.
    ///
    /// This is called after each message. The exact check costs a pass over everything that has arrived, so it is worth
    /// making only after what may be the last one.
    pub(super) fn may_be_complete(&mut self) -> bool {
        let Some(finish) = &self.finish else { return false };

        // Always check once, to find out early if the Finish cannot be used at all.
        let Some(kept) = self.kept_count else {
            self.kept_count = Some(finish.kept.len());
            return true;
        };
        if self.arrived.entries.saturating_add(kept) < finish.entry_count {
            return false;
        }

        let Some(theirs) = &self.theirs else { return true };

        // The peer's live dots that bring no entry are common ones, and the evidence has to cover them: a set must have
        // as many dots, and a sketch must have all cells that were requested.
        let live_common = theirs.live_count.saturating_sub(finish.entry_count);
        match theirs.plan {
            _ if self.live.is_some() => self.arrived.live >= live_common,
            Plan::LiveSet => false,
            _ => self.cells.len() >= self.cells_requested,
        }
    }

    /// Returns the dots of all entries, sent or kept, if their count and hash match the Finish, and `None` while they
    /// do not. Fails if there are too many, or if kept entries are gone.
    fn verified_entry_dots(
        &self,
        finish: &Finish,
        stage: &Staged<S>,
        view: &View<'_, S>,
    ) -> Result<Option<DotSet>, CancelReason> {
        // Staged entries may have expired since they were offered.
        if !finish.kept.is_subset(stage.dots()) {
            return Err(CancelReason::Incomplete);
        }

        let mut dots = self.entries.own().clone();
        dots.union_with(&finish.kept);
        if trusts_finish_blindly(view) {
            return Ok(Some(dots));
        }

        // Nothing is taken for removed before count and hash prove that all entries are here. Each has one dot.
        let count = dots.len();
        if count > finish.entry_count {
            return Err(CancelReason::OutOfTurn);
        }

        let complete = count == finish.entry_count && view.sketch.key().sum(&dots) == finish.entry_hash;
        Ok(complete.then_some(dots))
    }

    /// Verifies a half that has a summary, and computes the delta to merge. `snapshot` is this side as the peer knows
    /// it. If the result is ready, the entries are moved into it.
    pub(super) fn read(&mut self, snapshot: &Snapshot, stage: &mut Staged<S>, view: &View<'_, S>) -> Outcome<S> {
        if self.theirs.is_none() || !self.may_be_complete() {
            return Outcome::Wait;
        }

        let (Some(theirs), Some(finish)) = (&self.theirs, &self.finish) else { return Outcome::Wait };
        let dots = match self.verified_entry_dots(finish, stage, view) {
            Ok(Some(dots)) => dots,
            Ok(None) => return Outcome::Wait,
            Err(reason) => return Outcome::Broken(reason),
        };

        // The entries must be ones that the peer has seen and this side has not. A whole state is sent as if this side
        // had seen nothing. The peer's other live dots are common ones.
        let nothing = DotSet::new();
        let assumed_seen = if theirs.plan == Plan::Whole { &nothing } else { &snapshot.seen };
        let is_consistent = dots.is_subset(&theirs.seen) && dots.intersection(assumed_seen).is_empty();
        if !is_consistent {
            return Outcome::Broken(CancelReason::OutOfTurn);
        }
        let Some(live_common) = theirs.live_count.checked_sub(finish.entry_count) else {
            return Outcome::Broken(CancelReason::OutOfTurn);
        };

        let common = assumed_seen.intersection(&theirs.seen);
        let difference = match self.compare_live(theirs, &common, live_common, snapshot, view) {
            Ok(difference) => difference,
            Err(outcome) => return outcome,
        };

        // Rebuild the sum over the peer's live dots from the difference. It must match the one that the peer sent.
        let key = view.sketch.key();
        let their_sum = || {
            (difference.sum_here)
                .wrapping_sub(key.sum(&difference.only_mine))
                .wrapping_add(key.sum(&difference.only_theirs))
                .wrapping_add(key.sum(&dots))
        };

        if their_sum() != finish.check && !skips_checksum(view) {
            return Outcome::Mismatch;
        }

        // Two kinds of dots are retired: those that only the peer has seen and that came without an entry, and common
        // ones that are live only here.
        let mut retired = theirs.seen.difference(assumed_seen).difference(&dots);
        retired.union_with(&difference.only_mine);
        let kept = stage.take(&finish.kept, &retired, view);
        let entries = take_delta::<S>(&mut self.entries);
        Outcome::Ready(Conclusion {
            delta: assemble_delta::<S>(entries, kept, retired),
            dots,
            only_theirs: difference.only_theirs,
        })
    }

    /// Finds the `common` dots that are live on one side only, from the peer's set or sketch. `live_common` is how many
    /// of them are live at the peer. If the evidence is not enough or not valid, the error says how to go on.
    #[allow(clippy::result_large_err, reason = "no error but the other way to go on, taken once for each message")]
    fn compare_live(
        &self,
        theirs: &PeerSnapshot,
        common: &DotSet,
        live_common: u64,
        snapshot: &Snapshot,
        view: &View<'_, S>,
    ) -> Result<LiveDifference, Outcome<S>> {
        // A whole state brings an entry for each live dot, so there is nothing to compare.
        if theirs.plan == Plan::Whole {
            return match live_common {
                0 => Ok(LiveDifference { only_mine: DotSet::new(), only_theirs: DotSet::new(), sum_here: 0 }),
                _ => Err(Outcome::Broken(CancelReason::OutOfTurn)),
            };
        }

        let key = view.sketch.key();
        let live_not_common = view.state.live_outside(common);
        let sum_here = view.sketch.sum().wrapping_sub(key.sum(&live_not_common));

        // The peer sends the set if that was its plan, and also after a sketch that did not decode.
        if let Some(live) = &self.live {
            if live.len() < live_common {
                return Err(Outcome::Wait);
            }
            if live.len() > live_common || !live.is_subset(common) {
                return Err(Outcome::Broken(CancelReason::OutOfTurn));
            }
            let live_here = view.state.live().difference(&live_not_common);
            return Ok(LiveDifference::of(&live_here, live, sum_here));
        }

        if theirs.plan == Plan::LiveSet {
            return Err(Outcome::Wait);
        }

        let live_here_count = view.state.live_len() as u64 - live_not_common.len();
        let cell_count = self.cells.len();
        let alphabet = Alphabet::of(common).ok_or(Outcome::Broken(CancelReason::OutOfTurn))?;
        let salted_key = key.salted(theirs.sketch_key);
        let request_more = |target: usize| Outcome::More {
            from: cell_count,
            count: (target - cell_count).min(view.config.limits.window_cells_max),
        };

        // A sketch of edges holds the ends of runs of live dots instead of each dot. `edges::read` decodes the peer's
        // live dots from it. If that fails, wait for the requested cells, or else request more.
        if theirs.plan == Plan::Edges {
            let live_here = view.state.live().difference(&live_not_common);
            return match edges::read(&self.cells, &live_here, &alphabet.with_edges(), salted_key) {
                Some(live) if live.is_subset(common) && live.len() == live_common => {
                    Ok(LiveDifference::of(&live_here, &live, sum_here))
                }
                _ if cell_count < self.cells_requested => Err(Outcome::Wait),
                _ => Err(request_more(later_edges(cell_count, &live_here, live_common))),
            };
        }

        // Subtract the peer's cells from as many cells of the same sketch here. Equal dots cancel out, and `peel`
        // decodes the rest if the cells are enough. The result must agree with the peer's count.
        let mut cells = view.sketch.first(cell_count, &live_not_common, &alphabet, salted_key, || {
            view.state.live().difference(&live_not_common)
        });
        subtract(&mut cells, &self.cells);
        if let Some((mine_alone, theirs_alone)) = peel(&cells, &alphabet, salted_key) {
            let only_mine: DotSet = mine_alone.into_iter().collect();
            let only_theirs: DotSet = theirs_alone.into_iter().collect();
            if (live_here_count + only_theirs.len()).checked_sub(only_mine.len()) == Some(live_common) {
                return Ok(LiveDifference { only_mine, only_theirs, sum_here });
            }
        }

        if cell_count < self.cells_requested {
            return Err(Outcome::Wait);
        }

        // The cells were too few. Estimate how many are needed from the numbers of dots that only one side has seen.
        let unseen = (snapshot.seen.difference(&theirs.seen).len(), theirs.seen.difference(&snapshot.seen).len());
        Err(request_more(later_window(cell_count, unseen, (live_here_count, live_common))))
    }

    /// Notes that the cells before index `end` were requested, so that no more are requested until they are here.
    pub(super) fn note_requested_up_to(&mut self, end: usize) {
        self.cells_requested = end;
    }

    /// Verifies the opener's reply, which names the dots that it has retired, and computes the delta to merge.
    ///
    /// `snapshot` is this side as the opener knows it, and `seen` is all that the opener had seen. `received_hash` is
    /// the hash of the dots that both have received together. `whole` says that the opener was sent the whole state.
    pub(super) fn read_reply(
        &mut self,
        snapshot: &Snapshot,
        seen: &DotSet,
        received_hash: u64,
        whole: bool,
        stage: &mut Staged<S>,
        view: &View<'_, S>,
    ) -> Outcome<S> {
        let Some(finish) = &self.finish else { return Outcome::Wait };
        let dots = match self.verified_entry_dots(finish, stage, view) {
            Ok(Some(dots)) => dots,
            Ok(None) => return Outcome::Wait,
            Err(reason) => return Outcome::Broken(reason),
        };
        let fresh = dots.difference(&snapshot.seen);

        // The entries must be ones that the opener has seen, and new here. Only after a whole state may a known one
        // come back, if the opener has another value under its dot. A dot that is named as retired must be known here,
        // and can't have an entry too.
        let is_consistent = dots.is_subset(seen)
            && (whole || fresh == dots)
            && finish.retired.is_subset(&snapshot.seen)
            && finish.retired.intersection(&dots).is_empty()
            && snapshot::has_plausible_counters(seen, view);
        if !is_consistent {
            return Outcome::Broken(CancelReason::OutOfTurn);
        }

        // The checksum covers the live dots of both snapshots joined, and the dots that both have received.
        let key = view.sketch.key();
        let joined_sum = || snapshot.sum.wrapping_sub(key.sum(&finish.retired)).wrapping_add(key.sum(&fresh));

        // The opener can name only dots that were live here.
        let retires_too_many = finish.retired.len() > snapshot.live_count;
        if (retires_too_many || joined_sum().wrapping_add(received_hash) != finish.check) && !skips_checksum(view) {
            return Outcome::Mismatch;
        }

        // Beside the named dots, those are retired that only the opener has seen and that came without an entry.
        let mut retired = seen.difference(&snapshot.seen).difference(&dots);
        retired.union_with(&finish.retired);
        let delta =
            assemble_delta::<S>(take_delta::<S>(&mut self.entries), stage.take(&finish.kept, &retired, view), retired);
        Outcome::Ready(Conclusion { delta, dots, only_theirs: DotSet::new() })
    }
}

/// Joins the entries that arrived, those from the stage, and the retired dots into one delta. The smaller set of
/// entries is joined into the larger.
fn assemble_delta<S: Model>(arrived: S::Delta, kept: S::Delta, retired: DotSet) -> S::Delta {
    let (mut entries, fewer) =
        if arrived.entry_count() < kept.entry_count() { (kept, arrived) } else { (arrived, kept) };
    entries.join(fewer);
    entries.join(entries.data_type().retiring(DotSet::new(), retired));
    entries
}

/// Returns whether a test has injected the fault that a Finish is believed without proof.
fn trusts_finish_blindly<S: Model>(view: &View<'_, S>) -> bool {
    #[cfg(any(test, feature = "sim"))]
    return view.config.faults.has(crate::primitives::Fault::FinishWithoutProof);
    #[cfg(not(any(test, feature = "sim")))]
    {
        let _ = view;
        false
    }
}

/// Returns whether a test has injected a fault that ignores the checksum of a Finish.
fn skips_checksum<S: Model>(view: &View<'_, S>) -> bool {
    faulty!(view.config, SumUnread) || trusts_finish_blindly(view)
}

/// The common dots that are live on one side only.
struct LiveDifference {
    only_mine: DotSet,
    only_theirs: DotSet,
    /// The sum over the common dots that are live here.
    sum_here: u64,
}

impl LiveDifference {
    fn of(mine: &DotSet, theirs: &DotSet, sum_here: u64) -> Self {
        Self { only_mine: mine.difference(theirs), only_theirs: theirs.difference(mine), sum_here }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crdt_core::OrSet;

    #[test]
    fn cells_that_come_out_of_order_are_kept_within_a_bound() {
        let mut incoming = Incoming::new(crate::model::data_type::<OrSet<u64>, OrSet<u64>>());
        let add = |from| incoming.add_cells(from, vec![Cell::default(); 50_000]);
        let outcomes: Vec<_> = (1..=4).map(add).collect();
        assert_eq!(outcomes[..2], [Ok(()), Ok(())]);
        assert_eq!(outcomes[2..], [Err(CancelReason::TooLarge), Err(CancelReason::TooLarge)]);
    }
}
