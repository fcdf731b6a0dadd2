//! This replica as a voter: what it has promised and accepted, and whether it may have forgotten some of that.
//!
//! This is the acceptor of Paxos. A vote is *doubted* while its store may be an older copy, and accepts nothing until
//! it has been recovered from other voters.

use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::Dot;

use super::{Action, Context, Order};
use crate::model::Model;
use crate::primitives::{Ballot, DECIDES, Mode, PeerId, Ticket};
use crate::replica::delivery::inbox::missing_cause;
use crate::replica::view::View;
use crate::wire::{Message, Record, Reply, SlotMessage};

/// A ballot of a round that is higher by more than this is made up: it would leave no rounds to anybody else.
const JUMP_MAX: u64 = 1 << 32;

impl<S: Model> Order<S> {
    pub(super) fn write_vote(&mut self, cx: &mut Context<'_, S>) {
        cx.actions.push(Action::WriteVote(DECIDES.then(|| self.seat.vote.encode())));
    }

    pub(crate) fn note_written(&mut self, ticket: Ticket) {
        self.written = ticket;
    }

    /// Drops what was accepted for a slot that is decided. It is in the log now, and must not outlast it in the vote:
    /// somebody may remove the data.
    pub(super) fn forget_accepted(&mut self, cx: &mut Context<'_, S>) {
        let slot = cx.view.slot();
        let is_decided = |at: u64| at < slot && !faulty!(cx.view.config, OlderSlotsRecord);
        if DECIDES && self.seat.vote.accepted.take_if(|accepted| is_decided(accepted.at)).is_some() {
            // In the batch of the record.
            cx.actions.push(Action::SaveVote(self.seat.vote.encode()));
        }
    }

    /// Sets whether the vote is doubted, and stores a change. Clearing it also clears the doubt that was to return with
    /// the next voters (`is_doubted_next`). This applies where there are no voters yet, too, as this replica may become
    /// one.
    pub(crate) fn doubt_vote(&mut self, cx: &mut Context<'_, S>, is_doubted: bool) {
        let vote = &mut self.seat.vote;
        if vote.is_doubted == is_doubted && (is_doubted || !vote.is_doubted_next) {
            return;
        }
        if is_doubted {
            vote.doubt();
        } else {
            vote.is_doubted = false;
            vote.is_doubted_next = false;
        }
        self.write_vote(cx);
    }

    /// Returns the store under whose id this copy of the scope last made a claim. It lies in the vote, so backups have
    /// it and peers do not.
    pub(crate) fn claimed_as(&self) -> ReplicaId {
        self.seat.vote.promised.by
    }

    pub(crate) fn note_claim(&mut self, cx: &mut Context<'_, S>, store: ReplicaId) {
        self.seat.vote.promised = self.seat.vote.promised.next(store);
        cx.actions.push(Action::SaveVote(self.seat.vote.encode()));
    }

    pub(super) fn is_doubted(&self) -> bool {
        self.seat.vote.is_doubted
    }

    pub(crate) fn is_doubted_after_change(&self) -> bool {
        self.is_doubted() || self.seat.vote.is_doubted_next
    }

    /// Gives up the lead, as other voters decide from now on. The promises of the old ones make no majority of them.
    pub(crate) fn reseat(&mut self, cx: &mut Context<'_, S>) {
        let seat = &mut self.seat;
        seat.give_up();
        if core::mem::take(&mut seat.vote.is_doubted_next) {
            seat.vote.doubt();
            // In the batch of the commit that names them.
            cx.actions.push(Action::SaveVote(seat.vote.encode()));
        }
    }

    /// Returns whether this replica can say what the newest commit is: it votes, and has forgotten nothing.
    pub(crate) fn knows_order(&self, view: &View<'_>) -> bool {
        if view.voting.alone().is_some() {
            return view.votes();
        }
        view.votes() && !self.seat.vote.is_doubted && !view.voting.is_sequenced()
    }

    /// Returns whether this replica votes, and has all edits that it has acknowledged.
    pub(crate) fn knows_edits(&self, view: &View<'_>) -> bool {
        view.votes() && !self.may_lack_edits(view)
    }

    /// Returns whether this voter may lack edits that it has acknowledged. An older copy of a store names older voters.
    /// So the repairs that gave this replica its id back may have been with the wrong ones. It makes up for that while
    /// it recovers its vote on slots, or [by repairs](Self::end_doubt_by_repairs).
    pub(crate) fn may_lack_edits(&self, view: &View<'_>) -> bool {
        DECIDES && self.is_doubted() && view.voting.electorate().is_some_and(|electorate| electorate.revision > 0)
    }

    /// Returns the dot of the slot that has to be decided here before somebody is told what the newest commit is.
    pub(crate) fn open_slot(&self, view: &View<'_>) -> Option<Dot> {
        let settled = self.seat.vote.settled_at(&view.here());
        if settled > view.slot() && view.voting.alone().is_none() {
            Dot::new(view.voting.group(), settled)
        } else {
            None
        }
    }

    /// Returns whether the message has a ballot that is made up.
    pub(crate) fn is_absurd(&self, message: &SlotMessage<Arc<Record<S>>>) -> bool {
        message.newest_ballot().round > self.seat.newest().round.saturating_add(JUMP_MAX)
    }

    pub(crate) fn take_prepare(&mut self, cx: &mut Context<'_, S>, from: PeerId, ballot: Ballot) {
        let before = self.seat.vote.promised;
        let answer = self.seat.prepare(ballot, &cx.view.here());
        if self.seat.vote.promised != before {
            self.write_vote(cx);
        }
        cx.actions.push(Action::Send(from, Message::Slot(answer)));
    }

    /// Handles a leader's offer of a record for a slot: accepts or rejects it, and replies. A new acceptance is stored
    /// before the reply leaves.
    ///
    /// If the record's causes are missing, the offer with the highest ballot waits for them. So a voter that has
    /// accepted a record can also hand on all that it depends on.
    pub(crate) fn take_offer(&mut self, cx: &mut Context<'_, S>, from: PeerId, ballot: Ballot, record: Arc<Record<S>>) {
        // Both numbers are counters of commits: `at` of the one that the offered record follows, and `slot` of the last
        // one here. If `at` is lower, the offered slot is decided already, and the reply needs no causes.
        let at = record.own.first - 1;
        let slot = cx.view.slot();
        let lacks = missing_cause(&record, cx.view.received, Mode::Causal).is_some();
        if at >= slot && lacks {
            if self.early.as_ref().is_none_or(|(_, other, _)| *other <= ballot) {
                self.early = Some((from, ballot, record));
            }
            return;
        }

        // A repeated offer is answered again, but not stored again. There is no reply if the vote is doubted, or an
        // earlier slot is still open here.
        let is_known = self.seat.vote.open(slot).is_some_and(|accepted| accepted.ballot == ballot);
        let Some(reply) = self.seat.accept(ballot, at, record, &cx.view.here()) else { return };
        if matches!(reply, Reply::Accepted { .. }) && !is_known {
            self.write_vote(cx);
        }
        cx.actions.push(Action::Send(from, Message::Slot(SlotMessage::Accepted { ballot, reply })));
    }

    pub(crate) fn take_early_offer(&mut self, cx: &mut Context<'_, S>) {
        if let Some((from, ballot, record)) = self.early.take() {
            self.take_offer(cx, from, ballot, record);
        }
    }
}
