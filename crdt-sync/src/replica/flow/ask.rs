//! Handles consistency levels, acknowledgements and tokens: the calls of the application, and the questions of peers.
//!
//! A peer's [`Ask`] wants a confirmation that some dots are on disk here (`need`), or the newest dots of this replica
//! (`tell`). Where those are too many for a message or a token, a [fold](Replica::fold) covers them with one dot.

use crdt_core::clocks::{Dot, DotSet};

use crate::model::{Model, StateOps as _};
use crate::primitives::{
    Achieved, Ack, Call, DECIDES, EditError, FrameError, Guarantees, Level, LevelError, Mode, Now, PeerId, Steady,
    Ticket, Token, TokenError,
};
use crate::replica::Replica;
use crate::replica::calls::Calls;
use crate::wire::{Answer, Ask, Message, Payload, Verdict};

impl<S: Model> Replica<S> {
    /// Waits until this replica has received these dots. [`Event::Answered`](crate::Event::Answered) says so: at once if they are here, and at
    /// `by` at the latest. Meanwhile the replica asks its peers for them.
    ///
    /// A waiting call takes some 200 bytes, and adds nothing to the cost of edits that it does not wait for.
    pub fn wait_for(&mut self, need: &DotSet, by: Steady, now: Now) -> Call {
        self.begin_read(need.clone(), (Level::eventual(), None), false, by, now)
    }

    /// Begins a call that is answered once the dots of `need` are here and the level of `aim` is met. Missing dots are
    /// requested from peers. `counts_for_quorum` says whether this replica counts towards a quorum for that level.
    fn begin_read(
        &mut self,
        need: DotSet,
        aim: (Level, Option<Token>),
        counts_for_quorum: bool,
        by: Steady,
        now: Now,
    ) -> Call {
        let need = self.with_reissued(need);
        let lacking = (!need.is_subset(self.journal.received())).then(|| need.clone());
        let call = self.with_calls(|calls, cx| calls.begin_read(cx, need, aim, counts_for_quorum, by, now));
        if let Some(lacking) = lacking
            && self.calls.is_waiting(call)
        {
            // No peer may have announced these dots yet, so note them as missing, which gets them requested.
            self.delivery.gaps.hear(&lacking);
            self.notice_gaps(now);
        }
        call
    }

    /// Replaces the old dots of reissued edits by their new ones. The old ones may never arrive, so all dots that a
    /// reader names pass through here.
    pub(crate) fn with_reissued(&self, dots: DotSet) -> DotSet {
        self.rescue.with_reissued_and_taken(self.journal.received(), dots)
    }

    /// Replaces the old dots of reissued edits in a token by their new ones.
    fn current_token(&self, token: Token) -> Token {
        if self.rescue.has_moved_edits() { token.map(&|dots| self.with_reissued(dots)) } else { token }
    }

    /// Ends a call for which nobody waits any more. There is no [`Event::Answered`](crate::Event::Answered) for it, unless that was out already.
    pub fn cancel(&mut self, call: Call) {
        self.calls.cancel(call);
        self.order.cancel_proposal(call);
        self.rights.cancel(call);
    }

    /// Lets each part do the work that the last input has made possible, and answers the calls that are complete.
    ///
    /// It runs at the end of each input, so that an answer is about the state that its reader finds.
    pub(super) fn process_pending(&mut self, now: Now) {
        #[cfg(feature = "drive")]
        self.advance_group(now);
        self.update_voters(now);
        self.advance_order(now);
        if DECIDES {
            self.advance_voter_change(now);
        }

        // Serve the calls that gather rights to spend from a bounded counter. Then retry the clients whose edits had to
        // wait for a server's dot, or for room in the quota.
        self.with_rights(|rights, cx| rights.serve_callers(cx, now));
        self.retry_withheld(now);
        self.retry_held_writers(now);

        // Without a disk, no report of a completed write will come to trigger this.
        if !self.journal.has_disk() {
            self.acknowledge_durable(now);
        }

        #[cfg(feature = "drive")]
        self.with_calls(|calls, cx| calls.advance_probes(cx, now));
        self.with_calls(|calls, cx| calls.resolve_woken(cx, now));

        // The replica also begins calls of its own: to free its window of unconfirmed edits, and to confirm committed
        // data.
        let begun = self.with_calls(|calls, cx| [calls.move_window(cx, now), calls.begin_confirmation(cx, now)]);
        for call in begun.into_iter().flatten() {
            self.acknowledge_durable(now);
            self.with_calls(|calls, cx| calls.ask_others(cx, call, now));
        }
    }

    /// Requests a consistency level. [`Event::Answered`](crate::Event::Answered) reports when a read here meets the
    /// level. The event arrives no later than `by`. Read at that moment, before the next input. The token is that of
    /// the client for whom you read, if there is one.
    ///
    /// If the level is [committed](Level::committed) or [stable](Level::stable), what was read must be confirmed before it
    /// is shown: [`acknowledge`](Self::acknowledge) the [`newest`](Self::newest) dots after the read.
    ///
    /// Costs nothing if the level is met already. Otherwise one round trip to each voter, some 70 bytes.
    ///
    /// # Errors
    /// If this replica can never answer at that level.
    pub fn ask(&mut self, level: &Level, token: Option<&Token>, by: Steady, now: Now) -> Result<Call, LevelError> {
        if level.needs_voters() {
            self.seek_voters(now);
            self.fence(now);
        }

        self.check_level(level)?;
        let mut need = DotSet::new();
        let Guarantees { read_your_writes, monotonic_reads, monotonic_writes, writes_follow_reads } =
            level.guarantees();
        if let Some(token) = token {
            // An edit may follow the read.
            if read_your_writes || monotonic_writes {
                need.union_with(token.writes());
            }
            if monotonic_reads || writes_follow_reads {
                need.union_with(token.reads());
            }
        }

        let knows = if level.is_linearizable() {
            self.order.knows_order(&self.view())
        } else {
            self.order.knows_edits(&self.view())
        };
        if knows && level.is_linearizable() {
            need.extend(self.order.open_slot(&self.view()));
        }
        let token = token.map(|token| self.current_token(token.clone()));
        Ok(self.begin_read(need, (*level, token), knows, by, now))
    }

    /// Asks others to confirm that they have these dots on disk, and so everything that the edits were based on.
    /// [`Event::Answered`](crate::Event::Answered) brings the [`Receipt`](crate::consistency::Receipt), by `by` at the latest. Right
    /// after an edit, [`newest`](Self::newest) is the dot to ask for.
    ///
    /// The replica first closes the open record. The call then takes one round trip, a flush at the other replicas, and
    /// about 60 bytes for each replica that is asked. Where very many replicas have written at the same time, the
    /// receipt names the dot of an empty edit, which covers them all.
    ///
    /// # Errors
    /// If it needs voters, and there are none.
    pub fn acknowledge(&mut self, dots: &DotSet, ack: Ack, by: Steady, now: Now) -> Result<Call, LevelError> {
        if matches!(ack, Ack::Majority | Ack::All) && !self.seek_voters(now) {
            return Err(LevelError::NoVoters);
        }
        self.commit(now);
        let dots = &self.rescue.with_reissued(self.journal.received(), dots.clone());
        let is_long = dots.run_count() > self.config.limits.ask_dots_max;
        let need = if is_long { self.in_few_dots(dots.clone(), now) } else { dots.clone() };
        let call = self.with_calls(|calls, cx| calls.begin_ack(cx, need, ack, by, now));
        self.acknowledge_durable(now);
        self.with_calls(|calls, cx| calls.ask_others(cx, call, now));
        Ok(call)
    }

    /// Handles a peer's answer to a lag probe, to the handover between voters, or to a call. An answer to a call that
    /// has ended is ignored. Fails if it names an implausible counter.
    pub(super) fn take_answer(&mut self, from: PeerId, answer: Answer, now: Now) -> Result<(), FrameError> {
        self.view().check_jump(&answer.frontier)?;
        #[cfg(feature = "drive")]
        if self.calls.take_probe(&view!(self), from, answer.call) {
            // The probe measures how far this replica is behind, and completes only after a repair, which shows what
            // the peer had before the link came up. The first repair may have failed, so open one, unless that is the
            // peer's turn.
            if self.links.get(from).is_some_and(|peer| !peer.is_repaired) && !self.awaits_first_repair(from) {
                self.repair_with(from, now);
            }
            return Ok(());
        }

        // Both return true if they have counted an answer that names the peer's frontier.
        if DECIDES && self.order.take_handover(&view!(self), from, &answer)
            || self.with_calls(|calls, cx| calls.count_answer(cx, from, &answer, now))
        {
            // The answer names the peer's newest edits, which may be missing here or reveal another user of this id.
            self.check_identity(&answer.frontier, now);

            // An answer that is forwarded for a voter (`of`) says nothing about what this peer has.
            if answer.of.is_none() {
                self.note_peer_has(from, &answer.frontier, now);
            }
            self.notice_gaps(now);
        }
        Ok(())
    }

    /// Handles a peer's question: passes it on, refuses it, answers it, or keeps it until its dots are on disk here.
    pub(super) fn take_ask(&mut self, from: PeerId, ask: Ask, now: Now) -> Result<(), FrameError> {
        // Refuse implausibly high counters. `pass_to` lists voters that the peer can reach only through this replica,
        // which forwards the question and also answers it for itself.
        self.view().check_jump(&ask.need)?;
        if !ask.pass_to.is_empty() {
            self.with_calls(|calls, cx| calls.ask_for_peer(cx, from, &ask, now));
        }

        // The answer for all active replicas includes this one.
        if ask.pass_to == [Ask::ALL_ACTIVE] {
            return Ok(());
        }

        // `ask.voters` is a hash of the list of voters, if only a voter may answer. This replica then refuses unless it
        // has the same list, votes, and can't have forgotten the edits that it has acknowledged (`knows_edits`). For a
        // linearizable read (`ask.slot`), it must not have forgotten its votes on commits either (`knows_order`).
        let refusal = match ask.voters {
            stamp if self.view().is_for_others(stamp) => Some(Verdict::OtherVoters),
            // These two arms concern a replica that is about to get a vote, which only a handover asks. It answers,
            // unless it would be the only voter with a store that may be an older copy.
            Some(_) if self.order.would_stay_in_doubt(&self.view()) => Some(Verdict::NoVote),
            Some(_) if self.view().is_successor() => None,
            Some(_) if !self.order.knows_edits(&self.view()) || ask.slot && !self.order.knows_order(&self.view()) => {
                Some(Verdict::NoVote)
            }

            // A replica without a disk can't confirm that it has stored anything.
            None if !self.journal.has_disk() && !ask.need.is_empty() => Some(Verdict::NoVote),
            _ => None,
        };

        if let Some(verdict) = refusal {
            // A question that was passed on needs no refusal, as the voters may still say yes. But if this replica is a
            // voter, it must say no: it is asked again only after that, and its vote may be needed.
            if ask.pass_to.is_empty() || verdict == Verdict::NoVote && self.view().votes() {
                self.send(from, Message::Answer(Answer::bare(ask.call, verdict)));
            }
            return Ok(());
        }

        let mut asked = ask.clone();

        // A linearizable read also waits for a commit that is not decided here yet. Nobody can send that one, so it is
        // added only to this copy, and is not requested below.
        if ask.slot {
            asked.need.extend(self.order.open_slot(&self.view()));
        }
        if Calls::has_on_disk(&self.view(), &asked.need) {
            self.answer_peer(from, &asked, now);
            return Ok(());
        }

        // Request the missing dots, as far as this peer is believed about them. They may also reveal another user of
        // this replica's id.
        let named = self.view().credible(from, &ask.need);
        self.check_identity(&named, now);
        self.delivery.gaps.hear(&named);
        self.notice_gaps(now);
        self.with_calls(|calls, cx| calls.keep_question(cx, from, asked, now));
        Ok(())
    }

    /// Answers a question whose dots are on disk here, with the frontier if the peer has asked for that. If the
    /// frontier is too long for an answer even after a fold, the verdict is `Busy`.
    fn answer_peer(&mut self, to: PeerId, asked: &Ask, now: Now) {
        let call = asked.call;
        let mut frontier = DotSet::new();
        // The voters may have changed while the question waited.
        if self.view().is_for_others(asked.voters) {
            return self.send(to, Message::Answer(Answer { call, of: None, verdict: Verdict::OtherVoters, frontier }));
        }

        // In a large group, ordinary announcements come late, so tell the peer first what is here.
        #[cfg(feature = "drive")]
        self.announce_ahead_of(to, asked, now);
        if asked.tell {
            // Name only closed records. Own edits that are still being gathered were acknowledged to nobody, so no read
            // needs them.
            self.journal.move_frontier();
            frontier = self.in_few_dots(self.journal.frontier().clone(), now);

            // Where another replica can take this store over, the answer waits for a write that proves it has not.
            self.fence(now);
        }

        let fits = frontier.run_count() <= self.config.limits.ask_dots_max;
        let (verdict, frontier) = if fits { (Verdict::Yes, frontier) } else { (Verdict::Busy, DotSet::new()) };
        self.send(to, Message::Answer(Answer { call, of: None, verdict, frontier }));
    }

    /// Answers the questions of peers that waited for the disk, and counts this voter for its own calls.
    pub(super) fn acknowledge_durable(&mut self, now: Now) {
        for (from, ask) in self.calls.take_answerable(&view!(self)) {
            self.answer_peer(from, &ask, now);
        }
        self.with_calls(|calls, cx| calls.acknowledge_here(cx, now));
    }

    /// What a read gets at this moment, for the client with this token. Waits for nobody.
    ///
    /// Only answers of the voters make data [`committed`](Achieved::committed). If these are all that is missing, the replica
    /// asks for them at its next input or [timeout](Self::poll_timeout), at most once in [`ask_again`](crate::Timing::ask_again).
    #[must_use]
    #[cfg_attr(not(crdt_small), inline(always))]
    pub fn achieved(&self, token: Option<&Token>, now: Now) -> Achieved {
        match token {
            Some(token) if self.rescue.has_moved_edits() => self.achieved_after_move(token, now),
            _ => self.calls.achieved(&self.view(), token, now),
        }
    }

    /// Computes [`achieved`](Self::achieved) for a token that may name the old dots of reissued edits. It is kept out
    /// of the hot path, as it copies the token.
    #[cold]
    fn achieved_after_move(&self, token: &Token, now: Now) -> Achieved {
        self.calls.achieved(&self.view(), Some(&self.current_token(token.clone())), now)
    }

    /// The [`age`](Achieved::age) of the data. Unlike [`achieved`](Self::achieved), this never causes a question to the voters.
    #[doc(hidden)]
    #[must_use]
    pub fn age(&self, now: Now) -> Option<core::time::Duration> {
        self.calls.age(&self.view(), now)
    }

    #[inline]
    pub(crate) fn check_level(&self, level: &Level) -> Result<(), LevelError> {
        let of_voters = if self.is_sequenced() { level.beside_order(false) } else { *level };
        if of_voters.needs_voters() && !self.view().may_have_voters() {
            return Err(LevelError::NoVoters);
        }
        let is_ordered = self.config.mode == Mode::Causal || *level == Level::eventual();
        if is_ordered { Ok(()) } else { Err(LevelError::NeedsCausal) }
    }

    /// Whether this replica has a vote. One whose identity is in doubt may have forgotten what it acknowledged.
    #[doc(hidden)]
    #[must_use]
    pub fn votes(&self) -> bool {
        self.view().votes()
    }

    /// Refuses an edit where [`window`](crate::Config::window) others wait for their acknowledgement.
    pub(crate) fn check_window(&self) -> Result<(), EditError> {
        self.calls.check_window(&self.view())
    }

    /// The fewest dots that cover everything that is here: every received edit is one of them, or a cause of one. Right
    /// after an edit it is the last dot of that edit.
    ///
    /// In other modes than [`Causal`](crate::Mode::Causal) a dot covers nothing but itself.
    pub fn newest(&mut self) -> DotSet {
        if faulty!(self.config, VersionBeforeValue) {
            return self.journal.frontier().clone();
        }
        self.journal.newest()
    }

    /// A token for somebody who has read everything that is here. Hand it out once the ticket is
    /// [durable](crate::Event::Durable): a crash must not take back what the token says.
    ///
    /// If more replicas than [`token_dots_max`](crate::Limits::token_dots_max) have written at the same time, it makes an
    /// edit that changes nothing, whose one dot covers them all.
    ///
    /// # Errors
    /// In other modes than [`Causal`](crate::Mode::Causal), where a few dots do not say what is here.
    pub fn token(&mut self, now: Now) -> Result<(Token, Ticket), LevelError> {
        self.check_level(&Level::session())?;
        let token = Token::of(self.config.scope, &self.newest(), &DotSet::new());
        Ok((self.shorten(token, now), self.shown_with()))
    }

    /// Shortens a token with many dots by a fold, whose one dot replaces all those that are here.
    ///
    /// A fold is an edit, so it is rate-limited, except where the token would be longer than any replica accepts. If
    /// the fold fails, the token stays long.
    pub(crate) fn shorten(&mut self, token: Token, now: Now) -> Token {
        let token = self.current_token(token);
        let runs_here = |dots: &DotSet| dots.intersection(self.journal.received()).run_count();
        let runs_max = runs_here(token.reads()).max(runs_here(token.writes()));
        let is_due = runs_max > self.config.limits.token_dots_max && self.journal.may_fold(now);

        // Fold if the token has too many runs and the rate limit allows it, or in any case if it is too long to be
        // accepted. Only dots that are here are replaced, so a fold gains nothing with fewer than two runs of them.
        if runs_max < 2 || !is_due && token.encode().len() <= Token::BYTES_MAX {
            return token;
        }

        let Ok((dot, _)) = self.fold(now) else { return token };
        self.journal.note_folded(&self.config, now);
        let replace_received = |dots: &DotSet| {
            let mut short = dots.difference(self.journal.received());

            // A set that had no received dot does not need the fold's either.
            if short != *dots {
                short.insert(dot);
            }
            short
        };
        Token::of(token.scope(), &replace_received(token.reads()), &replace_received(token.writes()))
    }

    /// The ticket that has to be durable before anything of the present state is shown outside of this process. It is
    /// that of all edits so far, made here or elsewhere.
    #[must_use]
    pub fn shown_with(&self) -> Ticket {
        if faulty!(self.config, TokenBeforeDisk) { self.journal.durable_ticket() } else { self.journal.ticket_so_far() }
    }

    /// Whether a token may be used here.
    ///
    /// # Errors
    /// If it is about another scope, or names what cannot exist.
    pub fn check_token(&self, token: &Token) -> Result<(), TokenError> {
        let expected = self.config.scope;
        let found = token.scope();
        if expected != found {
            return Err(TokenError::OtherScope { expected, found });
        }
        self.view().check_jump(&token.dots()).map_err(|_| TokenError::Corrupt)
    }

    /// Replaces these dots by the one of a fold, so that they fit a question or an answer. They stay as they are if
    /// they are few, some are not here, or no fold can be made now.
    pub(crate) fn in_few_dots(&mut self, dots: DotSet, now: Now) -> DotSet {
        let count = dots.run_count();
        let limits = &self.config.limits;

        // Folds are rate-limited: if many replicas fold at once, their folds are as many dots again. Only a set that is
        // too long for any question or answer is folded regardless.
        let may_fold = self.journal.may_fold(now) || count > limits.ask_dots_max;
        if count <= limits.token_dots_max || !may_fold || !dots.is_subset(self.journal.received()) {
            return dots;
        }
        let Ok((dot, _)) = self.fold(now) else { return dots };
        self.journal.note_folded(&self.config, now);
        [dot].into_iter().collect()
    }

    /// Makes an edit that changes nothing. Its dot covers everything that is here: whoever has that dot has all the rest.
    /// It is written and sent like any other edit, in some 20 bytes.
    ///
    /// # Errors
    /// As [`edit`](Self::edit).
    #[doc(hidden)]
    pub fn fold(&mut self, now: Now) -> Result<(Dot, Ticket), EditError> {
        self.check_editable()?;
        let own = self.take_empty_dot(now);
        let delta = self.data_type().retiring(own.to_dot_set(), DotSet::new());
        self.write_record(own, Payload::Edit(delta), now);
        self.commit(now);
        Ok((own.last_dot(), self.journal.last_ticket()))
    }
}
