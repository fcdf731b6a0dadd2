//! Handles commits: edits on whose order the voters agree. That covers proposals, the votes on them, and changes of the
//! voters.
//!
//! Commits are written under a shared id, so the counter of a dot names a slot in their total order. A proposal is
//! drafted on the state for the *open slot*, the first one after the commits that are here, and is rolled back. It
//! takes effect only if it wins that slot. The voters run a consensus like Paxos, unless an external sequencer decides
//! the slots.
//!
//! A store that is the only voter begins with a [`Claim`] on the scope. A change of the voters takes two commits: a
//! seal, and then its end.

use std::sync::Arc;

use crdt_core::dot_store::DotStore;
use crdt_core::internal::Draft;
use crdt_core::{Causal, Delta, Writer};

use super::receive::News;
use crate::model::{DeltaOps, Edited, Editor, Effect, Model, StateOps as _};
use crate::primitives::{
    Call, DECIDES, EditError, Event, FrameError, Mode, Now, Outcome, Own, PeerId, SealError, Steady, Voters, group_of,
};
use crate::replica::Replica;
use crate::replica::links::peer::Peer;
use crate::replica::order::Order;
use crate::strong::{Claim, Electorate};
use crate::wire::{Fate, Message, Payload, Promise, Record, Reply, SlotMessage};

impl<S: Model> Replica<S> {
    /// Runs the editor for the open slot, rolls its edit back, and proposes the delta. Returns the call that brings the
    /// outcome, if the edit changed anything. This is the body of [`propose`](Self::propose) for any model.
    pub(crate) fn propose_edit(&mut self, editor: &mut Editor<'_, S>, by: Steady, now: Now) -> Edited<Option<Call>> {
        let mut writer = self.writer_for_open_slot(now)?;
        let effect = Effect::RollBack { bytes_max: self.entry_bytes_max() };
        editor(&mut self.state, &mut writer, effect)?.map(|delta| self.propose_delta(delta, by, now)).transpose()
    }

    /// Returns a writer whose first dot names the open slot. Fails if this replica cannot propose a commit now.
    fn writer_for_open_slot(&mut self, now: Now) -> Result<Writer, EditError> {
        self.check_editable()?;

        // A client without configured voters asks its server for them.
        self.seek_voters(now);
        if self.config.voters.is_none() && !self.is_sequenced() || self.config.mode != Mode::Causal {
            return Err(EditError::NoOrder);
        }

        // Commits have stopped, as two different ones were seen in one slot.
        if self.order.is_contradicted() {
            return Err(EditError::Contradicted);
        }

        // A commit is here without an earlier one, which has to arrive first.
        if self.view().lacks_a_slot() {
            return Err(EditError::Busy);
        }

        // The proposal names the newest dots here as its causes, which voters must have before they accept it. If they
        // are too many for a message, an empty edit (a fold) covers them with one dot.
        self.commit(now);
        let limits = &self.config.limits;
        if self.journal.frontier().run_count() > limits.token_dots_max.min(limits.ask_dots_max) {
            self.fold(now)?;
        }

        // `slot()` is the last counter of the group that is here, so the writer begins right after it.
        Ok(Writer::in_order(self.voting.group(), self.view().slot()))
    }

    /// Proposes a delta that was drafted with [`writer_for_open_slot`](Self::writer_for_open_slot), for a caller who
    /// awaits the outcome.
    fn propose_delta(&mut self, delta: S::Delta, by: Steady, now: Now) -> Result<Option<Call>, EditError> {
        self.propose_record(delta, true, by, now)
    }

    /// Wraps a drafted delta in a record whose causes are all edits here, and proposes it. Returns its call, or `None`
    /// for an empty delta. A call that is not awaited gets no answer.
    fn propose_record(
        &mut self,
        delta: S::Delta,
        is_awaited: bool,
        by: Steady,
        now: Now,
    ) -> Result<Option<Call>, EditError> {
        let Some((replica, first, last)) = delta.own().only_run() else { return Ok(None) };

        // This replica has no vote, and may only read at each peer that could pass the proposal on.
        if self.view().may_not_commit() {
            return Err(EditError::Forbidden);
        }

        let own = Own { replica, first, last };

        // Earlier commits of the group are implied by the slot, and need not be named.
        let after = self.journal.frontier().iter().filter(|dot| dot.replica() != replica).collect();
        let record =
            Record { own, after, time: self.stamp(now), payload: Payload::Edit(delta), extensions: Vec::new() };

        // Unsent own edits among the causes may still need new dots, if this store is an older copy. So the proposal
        // may be held until a peer that stores the data and may write has said what it has. `tries_left` is 0 once it
        // has, or once a few repairs with it have failed.
        let is_done_waiting = |(link, peer): (&PeerId, &Peer)| {
            peer.member().is_some() && !peer.only_reads() && self.rescue.tries_left(*link) == 0
        };
        let may_hold = !self.links.peers().iter().any(is_done_waiting);
        let call = self.with_order(now, |order, cx| order.propose_own(cx, record, is_awaited, may_hold, by, now))?;
        self.advance_order(now);
        Ok(Some(call))
    }

    /// Waits again for a commit that was [`Undecided`](crate::sans_io::Outcome::Undecided), by the call that [`propose`](Self::propose) gave
    /// it. This call has an answer of its own, by `by`. If it is undecided again though voters are linked, nobody remembers
    /// what became of the commit: look into the data.
    ///
    /// A replica that was opened again has forgotten its calls, and answers that they are undecided.
    pub fn follow(&mut self, commit: Call, by: Steady, now: Now) -> Call {
        let call = self.calls.next_call();
        if self.with_order(now, |order, cx| order.wait_again(cx, commit, call, by, now)) {
            self.advance_order(now);
        }
        call
    }

    /// Queues a peer's proposal, unless it is meant for other voters or has to be retried later. `call` is the peer's
    /// number for it, `hops` counts the replicas that have passed it on, and the peer waits for `within_ms`.
    fn take_proposal(&mut self, from: PeerId, call: u64, hops: u8, within_ms: u32, record: Arc<Record<S>>, now: Now) {
        // A proposal under another group is meant for other voters. A relay that announces its own voters (`serves`)
        // still takes one for an earlier group of a store. It does not take one for the scope's default group
        // (`group_of`), which is that of configured voters.
        let is_for_others = record.own.replica != self.voting.group()
            && (!self.voting.serves() || record.own.replica == group_of(self.config.scope));
        if self.config.voters.is_none() || self.is_sequenced() || is_for_others {
            return self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Dropped }));
        }

        if hops == 0 && record.own.replica == self.voting.group() {
            // The peer has made the proposal itself, so it has its causes and all earlier commits.
            let mut has = record.after.clone();
            has.union_with(&self.voting.slots_to(record.own.first - 1));
            self.note_peer_has(from, &has, now);
            self.notice_gaps(now);
        }

        // The proposal names dots of own edits that were never sent. Either it came from here, or this store is an
        // older copy and those dots name lost edits. The first repair shows which, so the peer has to retry.
        if self.rescue.names_unshown(&self.view(), &record) {
            return self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Busy }));
        }
        self.with_order(now, |order, cx| order.keep_proposal(cx, (from, call), hops, within_ms, record, now));
    }

    /// Runs the consensus until no further record is chosen, and sets its timer. It runs after each input, before calls
    /// are answered, so that they see the new commits. It does nothing while there are no voters to be had.
    pub(super) fn advance_order(&mut self, now: Now) {
        if !self.voting.has_order() && !self.voting.seeks() || self.journal.has_failed() {
            return;
        }
        while self.step_order(now) {}
        self.order.plan_next(&view!(self), now);
    }

    /// Takes one step of the consensus on the open slot. Returns whether a record was chosen, so that there may be more
    /// to do.
    fn step_order(&mut self, now: Now) -> bool {
        // Answer the proposals that are decided or have expired. A replica without a vote only passes the others on.
        self.with_order(now, |order, cx| order.settle(cx, now));
        if !self.view().decides() {
            self.order.stop_leading();
            self.with_order(now, |order, cx| order.pass_on(cx, now));
            return false;
        }

        // No commit of this group is here yet.
        if self.view().slot() == 0 {
            self.begin_group(now);
        }
        if self.voting.alone().is_some() {
            // The only voter needs no round of votes. Storing the record decides the slot, as nobody hears of it before
            // that is durable.
            let Some(record) = self.order.next_in_turn(&self.view(), now) else { return false };
            self.with_order(now, |order, cx| order.offered(cx, &record));
            self.voting.note_decided(record.own.last);
            self.take_chosen(record, now);
            self.update_voters(now);
            return true;
        }

        // As a voter: retry an offer that came before its causes, and count the own vote once it is durable. That may
        // also end the doubt about the vote.
        self.with_order(now, Order::take_early_offer);

        // `knows_order` is false while the vote is in doubt.
        let durable = self.journal.durable_ticket();
        let was_doubted = !self.order.knows_order(&self.view());
        self.with_order(now, |order, cx| order.count_own_vote(cx, durable, now));
        if was_doubted && self.order.knows_order(&self.view()) && !self.calls.is_empty() {
            // Reads that began without this vote count it now.
            self.ask_present_voters(now);
        }

        if let Some(record) = self.order.take_chosen(&view!(self)) {
            self.take_chosen(record, now);
            return true;
        }

        // Pass proposals on to the leader, or try to lead and offer the next one.
        self.with_order(now, |order, cx| order.pass_on(cx, now));

        // `campaign` begins an attempt to lead if something is to be decided, and returns whether one is under way.
        if self.with_order(now, |order, cx| order.campaign(cx, now)) {
            self.with_order(now, |order, cx| order.offer_next(cx, now));
        }

        // Send the voters the requests of this round that are due.
        self.with_order(now, |order, cx| order.ask_voters(cx, now));
        false
    }

    /// Applies a record that has won its slot like one from a peer, and stores it at once, which also sends it to
    /// peers.
    fn take_chosen(&mut self, record: Arc<Record<S>>, now: Now) {
        let mut news = News::default();
        self.deliver_or_park(record, None, &mut news, now);
        self.report_news(news);
        self.commit(now);
    }

    /// Proposes the first commit under the group's id, if other proposals wait for that. It comes after all commits of
    /// earlier groups, and holds the claim of a store that votes alone.
    fn begin_group(&mut self, now: Now) {
        self.voting.read_claim(self.state.untyped(), &self.config, self.order.claimed_as());
        if !self.order.needs_first_commit(&self.view()) {
            return;
        }
        let Ok(mut writer) = self.writer_for_open_slot(now) else { return };

        // `Claim::read` finds the greatest claim in the data, which a store that takes the scope over has to outbid.
        // Other voters write a first commit without a claim.
        let greatest = || Claim::read(self.state.untyped()?, self.config.scope);
        let claim = self.voting.alone().map(|alone| alone.next_claim(&self.view(), greatest()));
        let Ok(delta) = self.data_type().decode(&Claim::write(claim, &mut writer)) else { return };
        if let Some(claim) = claim {
            self.with_order(now, |order, cx| order.note_claim(cx, claim.store));
        }
        // After a refusal, the next input tries again.
        let _ = self.propose_record(delta, false, Steady(u64::MAX), now);
    }

    /// Handles a message about slots: a proposal, its outcome, or a vote.
    pub(super) fn take_slot(
        &mut self,
        from: PeerId,
        message: SlotMessage<Arc<Record<S>>>,
        now: Now,
    ) -> Result<(), FrameError> {
        match message {
            SlotMessage::Propose { call, hops, within_ms, value } => {
                // Whoever commits covers what is there by a few dots. While it waits, they are looked at with each input.
                let most = self.config.limits.ask_dots_max;
                if value.after.run_count() > most {
                    return Err(FrameError::too_large("ask_dots_max", most as u64));
                }
                self.view().check_record(&value)?;
                // A peer can pass a proposal on without having the edits that it names, so it proves no clash.
                self.check_unmade(&value, now);
                self.take_proposal(from, call, hops, within_ms, value, now);
                Ok(())
            }
            SlotMessage::Proposed { call, fate } => {
                self.order.take_fate(&view!(self), from, call, fate, now);
                if let (Fate::Dropped, Some(over)) = (fate, self.quota.refusal_on(from))
                    && let Some(call) = self.order.take_refused(call)
                {
                    self.events.push_back(Event::Answered { call, outcome: Outcome::OverQuota(over) });
                }
                Ok(())
            }
            _ if !DECIDES || self.is_sequenced() => Ok(()),
            vote => self.take_vote(from, vote, now),
        }
    }

    /// Handles a message of the consensus protocol. It is ignored unless both ends are voters.
    fn take_vote(&mut self, from: PeerId, message: SlotMessage<Arc<Record<S>>>, now: Now) -> Result<(), FrameError> {
        let member = self.links.get(from).and_then(Peer::member);
        let Some(voters) = &self.config.voters else { return Ok(()) };
        if !self.view().decides() {
            return Ok(());
        }
        let Some(voter) = member.filter(|id| voters.contains(*id)) else { return Ok(()) };

        // Requests name the sender's list of voters by its hash. `slots_to(n)` is the dots of all commits up to the
        // counter `n`, and `at` in a message is the last such counter that its sender has.
        let hash = voters.hash();

        // A message with an implausibly high ballot is ignored. The link stays up, so that ordinary edits go on.
        if self.order.is_absurd(&message) {
            return Ok(());
        }

        match message {
            // Records of another group are ignored.
            SlotMessage::Accept { value, .. }
            | SlotMessage::Promise { promise: Promise { accepted: Some((_, value)), .. }, .. }
                if value.own.replica != self.voting.group() => {}
            SlotMessage::Prepare { ballot, voters } if voters == hash => {
                self.with_order(now, |order, cx| order.take_prepare(cx, from, ballot))
            }
            SlotMessage::Accept { ballot, voters, value } if voters == hash => {
                self.view().check_record(&value)?;
                self.check_named(&value, now);
                // A leader offers a record only if it has its causes and all earlier commits.
                let mut has = value.after.clone();
                has.union_with(&self.voting.slots_to(value.own.first - 1));
                self.note_peer_has(from, &has, now);
                self.with_order(now, |order, cx| order.take_offer(cx, from, ballot, value));
            }
            // This voter may lack edits that it has acknowledged. So it counts a promise only after a repair with that
            // voter, and asks for the promise again.
            SlotMessage::Promise { .. }
                if self.order.may_lack_edits(&self.view())
                    && self.links.get(from).is_some_and(|peer| !peer.is_repaired) =>
            {
                self.repair_with(from, now);
            }
            SlotMessage::Promise { ballot, promise } => {
                let Promise { at, accepted, .. } = &promise;
                let mut has = self.voting.slots_to(*at);
                self.view().check_jump(&has)?;
                if let Some((_, record)) = accepted {
                    self.view().check_record(record)?;
                    has.union_with(&record.after);
                }
                self.note_peer_has(from, &has, now);
                self.order.take_promise(voter, ballot, promise);
            }
            SlotMessage::Accepted { ballot, reply } => {
                if let Reply::Decided { at } | Reply::Accepted { at } = reply {
                    let has = self.voting.slots_to(at);
                    self.view().check_jump(&has)?;
                    self.note_peer_has(from, &has, now);
                }
                self.with_order(now, |order, cx| order.take_reply(cx, voter, ballot, reply, now));
            }
            // The sender has another list of voters, or the message is no vote.
            _ => {}
        }

        self.notice_gaps(now);
        Ok(())
    }

    /// The present voters, as far as this replica knows. `None` if none are [configured](crate::Config::voters) or announced.
    #[must_use]
    pub fn electorate(&self) -> Option<&Electorate> {
        self.voting.electorate()
    }

    /// Adopts a change of the voters, if the commits that have just arrived hold one. Call this before the replica
    /// votes or answers again.
    pub(super) fn follow_voters(&mut self, now: Now) {
        // `follow` returns `None` if the data holds no new step of a change.
        let Some(have_same_voters) = self.voting.follow(self.state.untyped(), &mut self.config) else { return };

        // The promises of the old voters make no majority of the new ones, so `reseat` gives up the lead. `DECIDES` is
        // false in the small build for browsers, which never votes.
        if DECIDES && !have_same_voters {
            self.with_order(now, Order::reseat);
        }

        // A linked client may be using the id of a new voter.
        self.refuse_impostors();
        #[cfg(feature = "drive")]
        self.group.plan_review(now.steady);
        self.ask_present_voters(now);
    }

    /// Makes the waiting reads and acknowledgements ask the voters anew, after the voters have changed or the doubt
    /// about the own vote has ended. This replica counts towards their quorum only if it votes and has forgotten
    /// nothing.
    pub(super) fn ask_present_voters(&mut self, now: Now) {
        // `knows_order` needs both the acknowledged edits and the votes on slots. With a sequencer there are no such
        // votes, so the edits are enough.
        let counts = DECIDES
            && (self.order.knows_order(&self.view()) || self.is_sequenced() && self.order.knows_edits(&self.view()));

        // A record that this voter has accepted for the open slot may have won, so linearizable reads wait for that
        // slot.
        let open = self.order.open_slot(&self.view());
        let is_doubted = self.order.may_lack_edits(&self.view());
        self.calls.ask_anew(&view!(self), counts, open, is_doubted, now);
    }

    /// Proposes the commit that begins a change of the voters. The call is answered like that of
    /// [`propose`](Self::propose). `drive::Node::change_voters` does the whole change in one call.
    ///
    /// Once it is committed, the replicas end the change by themselves. They activate `next` if all of these answer within
    /// 20 times [`ask_again`](crate::Timing::ask_again), and otherwise keep the old voters. Questions to the voters wait
    /// until then, and [`electorate`](Self::electorate) shows the result. Keep the old voters running until a majority of
    /// the new ones has [acknowledged](Self::acknowledge) it.
    ///
    /// # Errors
    /// See [`SealError`]. Nothing was proposed.
    pub fn propose_voters(&mut self, next: &Voters, by: Steady, now: Now) -> Result<Call, SealError> {
        let present = match self.voting.electorate() {
            Some(present) if !self.voting.is_of_store(&self.config) => present,
            _ => return Err(SealError::Refused(EditError::NoOrder)),
        };
        if self.state.untyped().is_none() {
            return Err(SealError::NotARecord);
        }
        let seal = self.order.seal(&view!(self), present, next)?;
        self.propose_step(&seal, true, by, now)
    }

    /// Proposes a commit that writes this step of a change of the voters into the data.
    fn propose_step(&mut self, step: &Electorate, is_awaited: bool, by: Steady, now: Now) -> Result<Call, SealError> {
        let mut writer = self.writer_for_open_slot(now).map_err(SealError::Refused)?;
        let delta = self.data_type().decode(&step.write(&mut writer)).map_err(|_| SealError::NotARecord)?;
        self.propose_record(delta, is_awaited, by, now).map_err(SealError::Refused)?.ok_or(SealError::NotARecord)
    }

    /// Drives a change of the voters to its end, after each input. Once the seal is committed, it asks the old and the
    /// new voters what they have. It then proposes the commit that activates the new ones, or keeps the old ones if
    /// time has run out.
    pub(super) fn advance_voter_change(&mut self, now: Now) {
        // This replica's vote may be in doubt, now or under the next voters. With a sequencer, or as the only future
        // voter, no round of votes could end that doubt, so repairs have to.
        if self.order.is_doubted_after_change() && !self.journal.has_failed() {
            self.with_order(now, Order::end_doubt_by_repairs);
            if !self.order.is_doubted_after_change() {
                self.ask_present_voters(now);
            }
        }

        // Go on only if a seal is committed, and this replica has proposed it or votes.
        let Some(sealed) = self.with_order(now, |order, cx| order.follow_change(cx, now)) else { return };
        if let Some((ask, links)) = self.order.take_question(&view!(self), &sealed, now) {
            // Making the batch pushes the seal to the voters, ahead of the question.
            self.commit(now);
            for link in links {
                self.send(link, Message::Ask(ask.clone()));
            }
        }

        let slot = self.view().slot();
        if let Some((end, by)) = self.order.end_of_change(&self.view(), &sealed, now)
            && self.propose_step(&end, false, by, now).is_ok()
        {
            self.order.note_end_proposed(slot);
        }
    }
}

// Commits that are made in several calls, for bindings to other languages.
//
// Hidden, because no type keeps a caller from using the replica while its state is away. A guard that borrows the replica
// could not be kept between two calls from JavaScript, and a copy of the state would cost its size for each commit.
impl<S: DotStore> Replica<S> {
    /// Lends the state to the draft of a commit. Give the replica no input until the draft is back.
    ///
    /// # Errors
    /// As [`propose`](Self::propose).
    #[doc(hidden)]
    pub fn draft(&mut self, now: Now) -> Result<Draft<S>, EditError> {
        let writer = self.writer_for_open_slot(now)?;
        Ok(Draft::new(core::mem::replace(&mut *self.state, Causal::new()), writer))
    }

    /// Takes the state back as it was, and returns what the draft did.
    ///
    /// # Errors
    /// If a step of the draft was refused. The state is back all the same.
    #[doc(hidden)]
    pub fn end_draft(&mut self, draft: Draft<S>) -> Result<Delta<S>, EditError> {
        let delta;
        (*self.state, delta) = draft.end();
        Ok(delta?)
    }

    /// Ends the draft and proposes what it did.
    ///
    /// # Errors
    /// As [`propose`](Self::propose).
    #[doc(hidden)]
    pub fn propose_draft(&mut self, draft: Draft<S>, by: Steady, now: Now) -> Result<Option<Call>, EditError> {
        let delta = self.end_draft(draft)?;
        if !DeltaOps::<S>::fits(&delta, self.entry_bytes_max()) {
            return Err(EditError::TooLarge);
        }
        self.propose_delta(delta, by, now)
    }
}
