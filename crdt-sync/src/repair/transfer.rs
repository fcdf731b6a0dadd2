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
//!
//! The *window* is the most bytes that may be unconfirmed.

use std::collections::VecDeque;

use crdt_core::clocks::DotSet;

use super::Context;
use super::chunks::Chunker;
use super::exchange::Step;
use super::send::Sender;
use super::stage::Amount;
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::Plan;
use crate::wire::{CancelReason, Message, RepairId, TransferMessage};

/// The window is sent in so many portions, so that the line stays busy while the first ones are stored.
const PORTIONS: usize = 8;

/// The sending end.
#[derive(Clone, Debug)]
pub(super) struct Upload {
    /// The dots of all entries to transfer.
    dots: DotSet,
    /// Those of them that the receiver had before.
    kept: DotSet,
    /// How many more runs of these are remembered. Entries beyond them are sent again.
    runs_left: usize,
    /// `None` until the receiver has said what it has.
    chunker: Option<Chunker>,
    /// The index of the next message with entries.
    index: u32,
    /// The value of `done` in each offer that the receiver has not answered yet.
    offered: VecDeque<u64>,
    /// The number of entries that the receiver has confirmed, or had before.
    pub(super) done: u64,
    pub(super) total: u64,
}

impl Upload {
    /// Begins a transfer of the entries under these dots, and sends the first offer.
    pub(super) fn begin<S: Model>(repair: RepairId, dots: DotSet, cx: &mut Context<'_, '_, S>) -> Self {
        let total = dots.len();

        // Bound the memory that the receiver's lists of kept entries can take here.
        let runs_left = dots.run_count().saturating_add(cx.view.config.limits.set_runs_max);
        cx.send(Message::Transfer(repair, TransferMessage::Offer { done: 0, total }));
        Self { dots, kept: DotSet::new(), runs_left, chunker: None, index: 0, offered: VecDeque::new(), done: 0, total }
    }

    /// Handles a message of the receiver: notes the entries that it has already, or sends more after a Pull.
    pub(super) fn handle<S: Model>(&mut self, message: Message<S>, cx: &mut Context<'_, '_, S>) -> Step {
        match message {
            // The receiver lists its entries before its first Pull, which creates the chunker. A list that exceeds
            // `runs_left` is ignored, so those entries are sent again.
            Message::Transfer(_, TransferMessage::Kept(dots)) if self.chunker.is_none() => {
                let kept = dots.intersection(&self.dots);
                if let Some(left) = self.runs_left.checked_sub(kept.run_count()) {
                    self.runs_left = left;
                    self.kept.union_with(&kept);
                }
                Step::Continue
            }
            Message::Transfer(repair, TransferMessage::Pull) => self.fill_window(repair, cx),
            _ => Step::Cancel(CancelReason::OutOfTurn),
        }
    }

    /// Answers a Pull: counts the oldest offer as confirmed, and sends portions until `PORTIONS` are unconfirmed. Once
    /// all are confirmed, it cancels the repair as partial, so that the receiver opens the one that merges them.
    fn fill_window<S: Model>(&mut self, repair: RepairId, cx: &mut Context<'_, '_, S>) -> Step {
        let chunker = self.chunker.get_or_insert_with(|| Chunker::new(&self.dots.difference(&self.kept)));

        // The first Pull confirms no portion. Only the entries that the receiver had are done then.
        self.done = self.offered.pop_front().unwrap_or(self.total - chunker.left());

        let portion = cx.view.config.limits.window_bytes().div_ceil(PORTIONS).max(1);
        while self.offered.len() < PORTIONS && chunker.left() > 0 {
            let mut sent = 0;
            while sent < portion
                && let Some((entries, bytes)) = chunker.next(cx.view.room().min(portion), cx.view)
            {
                cx.send(Message::Entries { repair, index: self.index, entries });
                self.index = self.index.wrapping_add(1);
                sent += bytes;
            }
            let done = self.total - chunker.left();
            self.offered.push_back(done);
            cx.send(Message::Transfer(repair, TransferMessage::Offer { done, total: self.total }));
        }

        if !self.offered.is_empty() {
            return Step::Continue;
        }

        // The next repair names these entries instead of sending them. Each transfer also doubles how much that repair
        // may send directly, so that transfers end even while edits go on.
        cx.link.given = core::mem::take(&mut self.dots);
        cx.link.transfers = cx.link.transfers.saturating_add(1);
        Step::Cancel(CancelReason::Partial)
    }
}

/// The receiving end.
#[derive(Clone, Debug)]
pub(super) struct Download {
    /// What this transfer has brought.
    pub(super) came: Amount,
    pub(super) done: u64,
    pub(super) total: u64,
}

impl Download {
    /// Answers the first offer: names the entries that are staged already, and pulls the rest.
    pub(super) fn begin<S: Model>(repair: RepairId, total: u64, cx: &mut Context<'_, '_, S>) -> Self {
        // `Plan::Whole` means that an earlier repair has failed a checksum, or found the states to differ. Staged
        // entries are unverified, so the sender is not told of them then, and sends all again.
        if cx.link.min_plan != Plan::Whole {
            Sender { peer: cx.peer, repair, out: &mut *cx.out }.kept(cx.staged.dots(), cx.view);
        }

        // Keep the stage until a repair on this link has merged it.
        cx.link.needs_stage = true;
        cx.send(Message::Transfer(repair, TransferMessage::Pull));
        Self { came: Amount::default(), done: 0, total }
    }

    /// Handles a message of the sender, whose frame had `bytes` bytes: stages entries, or saves them and answers an
    /// offer. `seen_in_summary` is the dots that the sender knows this side to have seen.
    pub(super) fn handle<S: Model>(
        &mut self,
        message: Message<S>,
        bytes: usize,
        seen_in_summary: &DotSet,
        cx: &mut Context<'_, '_, S>,
    ) -> Step {
        match message {
            Message::Entries { entries, .. } => {
                if entries.own().is_subset(cx.view.state.seen()) && entries.own().is_disjoint(seen_in_summary) {
                    // These entries have arrived by another link meanwhile, and so may all the rest. A new repair finds
                    // out what is still missing.
                    return Step::Restart;
                }
                if cx.staged.amount().bytes.saturating_add(bytes)
                    > cx.view.config.limits.transfer_bytes_max(cx.link.is_bounded)
                {
                    return Step::Cancel(CancelReason::TooLarge);
                }
                self.came.bytes = self.came.bytes.saturating_add(bytes);
                self.came.entries = self.came.entries.saturating_add(entries.entry_count());
                cx.staged.add(entries, bytes, cx.view);
            }
            Message::Transfer(repair, TransferMessage::Offer { done, total }) => {
                self.done = done;
                self.total = total;
                // The answer waits for the disk, so a slow one slows the sender down.
                cx.staged.save(cx.out);
                cx.send(Message::Transfer(repair, TransferMessage::Pull));
            }
            _ => return Step::Cancel(CancelReason::OutOfTurn),
        }
        Step::Continue
    }
}
