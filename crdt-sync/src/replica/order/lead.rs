//! This replica as the leader: it collects promises, and offers one record after the other.
//!
//! This is the proposer of Paxos. `seat` holds its campaign, which is one attempt to lead under one ballot, and this
//! replica's own vote. A record is *overdue* if this voter has accepted it long ago, and has heard of no decision.

use core::time::Duration;
use std::sync::Arc;

use crdt_core::ReplicaId;

use super::{Action, Context, Order};
use crate::model::Model;
use crate::primitives::{Ballot, DECIDES, Mode, Now, PeerId, Ticket};
use crate::replica::delivery::inbox::missing_cause;
use crate::replica::links::peer::Peer;
use crate::replica::view::View;
use crate::wire::{Message, Promise, Record, Reply};

/// So often the same is asked before a new attempt is made.
const TRIES_MAX: u32 = 4;
/// Whoever was outbid waits for a time between these. The longer one doubles with each time.
const REST: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(100)];

impl<S: Model> Order<S> {
    pub(crate) fn stop_leading(&mut self) {
        self.seat.give_up();
    }

    /// Counts the own vote once it is on disk, and recovers a vote that is in doubt.
    pub(crate) fn count_own_vote(&mut self, cx: &mut Context<'_, S>, durable: Ticket, now: Now) {
        if self.written <= durable || faulty!(cx.view.config, VoteBeforeDisk) {
            let was_campaigning = self.seat.is_campaigning();
            self.seat.count_own(&cx.view.here());
            // It was outbid by a Prepare, so no voter tells it. Two that both try again at once could do so for ever.
            if was_campaigning && !self.seat.is_campaigning() && self.has_to_lead(cx.view, now) {
                self.rest(cx, now);
            }
        }
        let is_ready = |record: &Arc<Record<S>>| missing_cause(record, cx.view.received, Mode::Causal).is_none();
        if self.seat.recover(&cx.view.here(), is_ready) {
            self.seat.vote.is_doubted_next = cx.view.voting.is_sealed();
            self.write_vote(cx);
        }
    }

    pub(crate) fn take_chosen(&mut self, view: &View<'_>) -> Option<Arc<Record<S>>> {
        self.seat.take_chosen(&view.here()).inspect(|_| self.outbid = 0)
    }

    /// Returns whether something has to be decided, and this voter is the one to see to it.
    pub(super) fn has_to_lead(&self, view: &View<'_>, now: Now) -> bool {
        self.seat.vote.is_doubted || self.is_overdue(now) || self.has_proposal(view, now)
    }

    /// Returns whether this voter has accepted a record for the open slot, and has waited long enough for the decision.
    fn is_overdue(&self, now: Now) -> bool {
        self.overdue.is_some_and(|(_, at)| at <= now.steady)
    }

    /// Starts a campaign if this voter has something to get decided: a proposal, an overdue record, or its own vote
    /// that is in doubt after a restore. Returns whether a campaign is under way, so that a record may be offered now.
    pub(crate) fn campaign(&mut self, cx: &mut Context<'_, S>, now: Now) -> bool {
        let here = cx.view.here();

        // Start the timer after which a record that was accepted for the open slot is overdue. `here.at` is the counter
        // of the last commit here, and so identifies the open slot, which follows it.
        if self.seat.vote.open(here.at).is_none() {
            self.overdue = None;
        } else if self.overdue.is_none_or(|(timed_slot, _)| timed_slot != here.at) {
            // The wait is random, so that the voters that have accepted it do not all campaign at once.
            let wait = cx.draw.between(2 * cx.view.config.timing.ask_again, 4 * cx.view.config.timing.ask_again);
            self.overdue = Some((here.at, now.steady + wait));
        }

        // If another voter has the decision already, its record is awaited, but only until the slot is overdue: that
        // voter may fall silent while its link stays up. Each majority has a voter that has accepted the record, and
        // that one has it chosen once more.
        let awaits_record = || Self::is_behind(cx.view) && !self.is_overdue(now);
        // Without a majority nothing is offered, so that the proposals can still be taken back.
        if !self.has_to_lead(cx.view, now) || awaits_record() || !self.reaches_majority(cx.view) {
            return false;
        }

        if !self.seat.is_campaigning() {
            if now.steady < self.rests_until {
                return false;
            }
            self.seat.campaign(&cx.view.here());
            self.asked.clear();
            self.again = None;
            self.tries = 0;
            self.write_vote(cx);
        }
        true
    }

    /// Offers a record for the open slot, once a majority has promised: one that may have been chosen already, or else
    /// the next proposal in turn. This voter accepts it itself, and asks the others to.
    pub(crate) fn offer_next(&mut self, cx: &mut Context<'_, S>, now: Now) {
        // `offer` prefers a record that the promises have named to the waiting proposal. It offers nothing while a
        // cause of the record is missing here, as the other voters could not fetch that cause from this one.
        let waiting = self.next_in_turn(cx.view, now);
        let is_ready = |record: &Arc<Record<S>>| missing_cause(record, cx.view.received, Mode::Causal).is_none();
        let Some(record) = self.seat.offer(&cx.view.here(), waiting, is_ready) else { return };
        self.offered(cx, &record);
        self.asked.clear();
        self.again = None;
        self.tries = 0;
        // The others need not wait until this voter has it on disk.
        self.ask_voters(cx, now);
        self.write_vote(cx);
    }

    /// Returns whether a linked voter has a commit that is missing here. The slot that is open here is then decided
    /// already. A campaign would only depose the present leader, and the missing record is fetched like any other.
    fn is_behind(view: &View<'_>) -> bool {
        let group = view.voting.group();
        let slot = view.slot();
        let is_ahead = |peer: &Peer| peer.acked.last(group) > slot && peer.is_open() && view.is_voter(peer);
        view.peers.values().any(is_ahead) && !faulty!(view.config, AheadCounted)
    }

    /// Returns whether so many voters are linked that something can come of an attempt.
    pub(super) fn reaches_majority(&self, view: &View<'_>) -> bool {
        let Some(voters) = &view.config.voters else { return false };
        let others = view.linked_voters().len();
        others >= if self.seat.vote.is_doubted { view.here().others_to_recover() } else { voters.majority() - 1 }
    }

    /// Returns the link to the voter that leads, as far as known here.
    pub(super) fn leader_link(&self, view: &View<'_>) -> Option<PeerId> {
        let by = DECIDES.then(|| self.seat.newest().by)?;
        view.partners(|_, peer| view.is_voter(peer) && peer.is(by)).first().copied()
    }

    /// Sends each voter the request of the campaign that it has not answered: for its promise, or to accept the offered
    /// record. Requests are repeated with a doubling wait, and after `TRIES_MAX` repetitions the campaign is given up
    /// for a while.
    pub(crate) fn ask_voters(&mut self, cx: &mut Context<'_, S>, now: Now) {
        if !self.seat.is_campaigning() {
            self.again = None;
            return;
        }

        // When the retry timer `again` fires, forget which links were asked, so that they are asked once more.
        if self.again.is_some_and(|again| again <= now.steady) {
            self.again = None;
            self.asked.clear();
            self.tries += 1;
            if self.tries > TRIES_MAX {
                // The record to be finished may have causes that nobody has any more.
                self.seat.give_up();
                self.rest(cx, now);
                return;
            }
        }

        let here = cx.view.here();
        let others = here.voters().iter().filter(|voter| **voter != here.me);
        let has_requests = others.into_iter().any(|voter| self.seat.question(*voter, &here).is_some());
        // A leader with nothing to ask saves the pass over all links.
        let links = if has_requests { cx.view.voter_links() } else { Vec::new() };
        for link in links {
            if let Some(voter) = cx.view.peers.get(&link).and_then(Peer::member)
                && !self.asked.contains_key(&link)
                && let Some(question) = self.seat.question(voter, &cx.view.here())
            {
                self.asked.insert(link, ());
                cx.actions.push(Action::Send(link, Message::Slot(question)));
            }
        }

        // The timer also runs if there is work but nothing could be offered, so that such a campaign ends, too.
        let is_stuck = !self.seat.has_offered(&cx.view.here()) && self.has_to_lead(cx.view, now);
        if !has_requests && !is_stuck {
            self.again = None;
        } else if self.again.is_none() {
            self.again = Some(now.steady + cx.view.config.timing.ask_again * (1 << self.tries));
        }
    }

    /// Leaves the lead to others for a while.
    fn rest(&mut self, cx: &mut Context<'_, S>, now: Now) {
        let [min, max] = REST;
        self.outbid = (self.outbid + 1).min(4);
        self.rests_until = now.steady + cx.draw.between(min, max * (1 << self.outbid));
    }

    pub(crate) fn take_promise(&mut self, voter: ReplicaId, ballot: Ballot, promise: Promise<Arc<Record<S>>>) {
        self.seat.promised(voter, ballot, promise);
    }

    pub(crate) fn take_reply(
        &mut self,
        cx: &mut Context<'_, S>,
        voter: ReplicaId,
        ballot: Ballot,
        reply: Reply,
        now: Now,
    ) {
        if matches!(reply, Reply::Outbid(_)) && self.seat.is_campaigning() {
            self.rest(cx, now);
        }
        self.seat.replied(voter, ballot, reply);
    }
}
