//! A repair with more entries than may be queued at once sends them ahead, at the pace of the receiver.
//!
//! ```text
//! sender   Offer                   ──────►
//!                                  ◄──────   Kept*, Pull     what is staged already, from whichever peer
//!          (Entries*, Offer) × 8   ──────►                   stages them
//!                                  ◄──────   Pull            for each Offer; it lets the next portion go
//!          Cancel (partial)        ──────►
//!                                  ◄──────   Hello           an ordinary repair, which names the staged entries
//! ```
//! A transfer only fills the stage, and nothing is concluded from it. So the sender needs no snapshot, and edits go on at both
//! ends. The repair that follows brings what has changed, proves that all is there, and merges it in one step.

use std::collections::VecDeque;

use crdt_core::DotSet;

use super::Work;
use super::chunks::Cutter;
use super::exchange::Step;
use super::send::Sender;
use super::stage::Amount;
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::types::Plan;
use crate::wire::{CancelReason, Message, RepairId, TransferMessage};

/// The window is sent in so many portions, so that the line stays busy while the first ones are stored.
const PORTIONS: usize = 8;

/// The sending end.
#[derive(Clone, Debug)]
pub(super) struct Giving {
    dots: DotSet,
    /// Those of them that the receiver had before.
    kept: DotSet,
    /// How many more runs of these are remembered. Entries beyond them are sent again.
    runs_left: usize,
    /// `None` until the receiver has said what it has.
    cutter: Option<Cutter>,
    index: u32,
    /// What each unanswered offer has called done.
    offered: VecDeque<u64>,
    pub(super) done: u64,
    pub(super) total: u64,
}

impl Giving {
    /// Offers the entries under these dots.
    pub(super) fn begin<S: Model>(repair: RepairId, dots: DotSet, work: &mut Work<'_, '_, S>) -> Self {
        let total = dots.len();
        let runs_left = dots.run_count().saturating_add(work.view.config.limits.set_runs_max);
        work.send(Message::Transfer(repair, TransferMessage::Offer { done: 0, total }));
        Self { dots, kept: DotSet::new(), runs_left, cutter: None, index: 0, offered: VecDeque::new(), done: 0, total }
    }

    pub(super) fn handle<S: Model>(&mut self, message: Message<S>, work: &mut Work<'_, '_, S>) -> Step {
        match message {
            Message::Transfer(_, TransferMessage::Kept(dots)) if self.cutter.is_none() => {
                let kept = dots.intersection(&self.dots);
                if let Some(left) = self.runs_left.checked_sub(kept.run_count()) {
                    self.runs_left = left;
                    self.kept.union_with(&kept);
                }
                Step::Goes
            }
            Message::Transfer(repair, TransferMessage::Pull) => self.fill_window(repair, work),
            _ => Step::Cancels(CancelReason::OutOfTurn),
        }
    }

    fn fill_window<S: Model>(&mut self, repair: RepairId, work: &mut Work<'_, '_, S>) -> Step {
        let cutter = self.cutter.get_or_insert_with(|| Cutter::new(&self.dots.difference(&self.kept)));
        self.done = self.offered.pop_front().unwrap_or(self.total - cutter.left());
        let portion = work.view.config.limits.window_bytes().div_ceil(PORTIONS).max(1);
        while self.offered.len() < PORTIONS && cutter.left() > 0 {
            let mut sent = 0;
            while sent < portion
                && let Some((entries, bytes)) = cutter.next(work.view.room().min(portion), work.view)
            {
                work.send(Message::Entries { repair, index: self.index, entries });
                self.index = self.index.wrapping_add(1);
                sent = sent + bytes;
            }
            let done = self.total - cutter.left();
            self.offered.push_back(done);
            work.send(Message::Transfer(repair, TransferMessage::Offer { done, total: self.total }));
        }

        if !self.offered.is_empty() {
            return Step::Goes;
        }

        work.link.given = core::mem::take(&mut self.dots);
        work.link.transfers = work.link.transfers.saturating_add(1);
        Step::Cancels(CancelReason::Partial)
    }
}

/// The receiving end.
#[derive(Clone, Debug)]
pub(super) struct Taking {
    /// What this transfer has brought.
    pub(super) came: Amount,
    pub(super) done: u64,
    pub(super) total: u64,
}

impl Taking {
    /// Answers the first offer.
    pub(super) fn begin<S: Model>(repair: RepairId, total: u64, work: &mut Work<'_, '_, S>) -> Self {
        // What is staged was not proven to be right, so it is not offered where something was wrong.
        if work.link.least != Plan::Whole {
            Sender { peer: work.peer, repair, out: &mut *work.out }.kept(work.staged.dots(), work.view);
        }
        work.link.needs_stage = true;
        work.send(Message::Transfer(repair, TransferMessage::Pull));
        Self { came: Amount::default(), done: 0, total }
    }

    /// `told` is what the sender knows this side to have seen.
    pub(super) fn handle<S: Model>(
        &mut self,
        message: Message<S>,
        bytes: usize,
        told: &DotSet,
        work: &mut Work<'_, '_, S>,
    ) -> Step {
        match message {
            Message::Entries { entries, .. } => {
                if entries.own().is_subset(work.view.state.seen()) && entries.own().is_disjoint(told) {
                    // They have come by another way meanwhile, and so may all the rest.
                    return Step::Restarts;
                }
                if work.staged.amount().bytes.saturating_add(bytes)
                    > work.view.config.limits.transfer_bytes_max(work.link.is_bounded)
                {
                    return Step::Cancels(CancelReason::TooLarge);
                }
                self.came.bytes = self.came.bytes.saturating_add(bytes);
                self.came.entries = self.came.entries.saturating_add(entries.entry_count());
                work.staged.add(entries, bytes, work.view);
            }
            Message::Transfer(repair, TransferMessage::Offer { done, total }) => {
                self.done = done;
                self.total = total;
                // The answer waits for the disk, so a slow one slows the sender down.
                work.staged.save(work.out);
                work.send(Message::Transfer(repair, TransferMessage::Pull));
            }
            _ => return Step::Cancels(CancelReason::OutOfTurn),
        }
        Step::Goes
    }
}
