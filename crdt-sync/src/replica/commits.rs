//! Commits of this replica, and those that others have asked it to see to.
//!
//! ```text
//!   propose ──► a record for the slot that is open ──► the voter that leads, by way of others if need be
//!                                                          │
//!   Outcome::Committed or Passed ◄── the record of that slot, whosever it is
//! ```
//! To propose a record again does no harm: a slot has one record, whoever offers it. So a commit whose time is over is
//! proposed on until its slot is decided, and whoever made it can still find out what became of it.

mod held;
mod route;
#[cfg(feature = "drive")]
mod sequenced;

use std::sync::Arc;
use std::time::Duration;

use crdt_core::small::Nested as _;
use crdt_core::{Delta, Dot, DotStore, Writer};

use super::Replica;
use super::edit::fits;
use super::turns::Turns;
use crate::few::Few;
use crate::strong::{DECIDES, Fate, SlotMessage};
use crate::{Call, EditError, Event, Extension, Message, Mode, Now, Outcome, Own, Payload, PeerId, Record, Steady};

/// The extension of a record that no other commit has alike.
const MARK: u64 = 2;
/// Records of others that wait here, and their bytes.
const OTHERS_MAX: usize = 256;
const OTHERS_BYTES_MAX: usize = 4 << 20;
/// Commits of this replica whose time is over, and fates that nobody has asked for.
const KEPT_MAX: usize = 256;
/// How many replicas may pass a proposal on.
const HOPS_MAX: u8 = 2;
/// Whoever was asked is given so long to have the slot decided, and twice as long each time.
const PATIENCE: Duration = Duration::from_millis(500);
/// A record whose time is over is proposed again after this.
const LATER: Duration = Duration::from_secs(5);
/// A proposal of somebody else waits no longer than this.
const WITHIN_MAX: Duration = Duration::from_secs(60);

/// A record that somebody wants in a slot.
struct Proposal<S: DotStore> {
    /// Its name in questions to others.
    number: u64,
    record: Arc<Record<S>>,
    hash: u64,
    bytes: usize,
    origin: Origin,
    /// When it was made here, or arrived.
    came: Steady,
    by: Steady,
    hops: u8,
    /// Who was asked to see to it and has not answered, each with the end of the time that it was given.
    told: Few<PeerId, Steady>,
    /// Which of them was asked last, and when.
    last_told: Option<(PeerId, Steady)>,
    /// How often somebody was asked.
    asked: u32,
    /// Nobody is asked before this.
    rests_until: Steady,
    /// The voter that leads was silent, so this one does it.
    is_own_affair: bool,
    /// A voter may have accepted it: nobody can take it back.
    is_out: bool,
    /// What others say that became of it. It is believed once the slot is here.
    told_fate: Option<Fate>,
    /// The links to those who know that its slot is decided, and no more. Others may remember.
    forgotten_by: Vec<PeerId>,
    /// With a sequencer: all that was here when the record was made.
    #[cfg(feature = "drive")]
    past: crdt_core::DotSet,
}

impl<S: DotStore> Proposal<S> {
    /// Who has made it: the upper half of its mark, which all commits of a running replica share. The link would not do, as a
    /// relay passes on the commits of many.
    fn caller(&self) -> u32 {
        let mark = self.record.extensions.iter().find(|extension| extension.tag == MARK);
        mark.and_then(|mark| mark.bytes.last_chunk()).map_or(0, |half| u32::from_le_bytes(*half))
    }

    /// When another one is asked, or the same again.
    fn asked_again_at(&self) -> Option<Steady> {
        let wait = PATIENCE * (1 << self.asked.saturating_sub(1).min(4));
        self.last_told.map(|(_, since)| since + wait)
    }

    /// Whether a voter may have accepted it, as far as anybody here knows.
    fn may_be_out(&self) -> bool {
        self.is_out || self.told.len() > 0
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Origin {
    /// This replica: how the commit is called, and who waits for it.
    Here { name: Call, waiting: Option<Call> },
    /// Somebody else, with the name it has there.
    Peer(PeerId, u64),
}

pub(super) struct Proposals<S: DotStore> {
    waiting: Vec<Proposal<S>>,
    /// The records of the newest slots, by their first dots.
    decided: Few<u64, u64>,
    /// What became of commits for which nobody waited any more.
    fates: Few<Call, (Fate, Own)>,
    /// Since when a link has answered no proposal. This outlasts the proposals: where others commit often, each one is passed
    /// before its own patience is over.
    unanswered: Few<PeerId, Steady>,
    turns: Turns,
    /// The link that brought the newest commit first. The leader is probably at its end.
    fastest: Option<PeerId>,
    /// If a sequencer decides the slots: how the last exchange with it went.
    #[cfg(feature = "drive")]
    sequencer: Option<Result<(), crate::drive::sequencer::SequencerError>>,
    /// The records that got a slot here since this was last asked.
    #[cfg(feature = "sim")]
    taken: Vec<(Own, u64)>,
}

impl<S: DotStore> Default for Proposals<S> {
    fn default() -> Self {
        Self {
            waiting: Vec::new(),
            decided: Few::new(),
            fates: Few::new(),
            unanswered: Few::new(),
            turns: Turns::default(),
            fastest: None,
            #[cfg(feature = "drive")]
            sequencer: None,
            #[cfg(feature = "sim")]
            taken: Vec::new(),
        }
    }
}

impl<S: DotStore> Proposals<S> {
    /// Whether somebody waits for one of them.
    pub(super) fn is_awaited(&self) -> bool {
        self.waiting.iter().any(|one| !matches!(one.origin, Origin::Here { waiting: None, .. }))
    }

    pub(super) fn count_from(&self, link: PeerId) -> usize {
        self.waiting.iter().filter(|one| matches!(one.origin, Origin::Peer(from, _) if from == link)).count()
    }

    fn is_silent(&self, link: PeerId, now: Now) -> bool {
        self.unanswered.get(&link).is_some_and(|since| *since + PATIENCE <= now.steady)
    }

    /// A link is down. Who was at its end waits no more, and may have passed on what it was asked.
    pub(super) fn forget(&mut self, peer: PeerId) {
        self.unanswered.remove(&peer);
        self.waiting.retain(|proposal| !matches!(proposal.origin, Origin::Peer(link, _) if link == peer));
        for proposal in &mut self.waiting {
            proposal.last_told.take_if(|(link, _)| *link == peer);
            proposal.is_out |= proposal.told.remove(&peer).is_some();
        }
    }
}

/// Why a closure's changes were undone.
enum Undone<E> {
    Closure(E),
    Limit(EditError),
    /// They are to be committed.
    Kept,
}

impl<E> From<crdt_core::EditError> for Undone<E> {
    fn from(error: crdt_core::EditError) -> Self {
        Self::Limit(error.into())
    }
}

impl<S: DotStore> Replica<S> {
    /// Proposes a commit: an edit that takes effect only if no other commit has come before it. The closure sees the
    /// present state, and the state stays as it is until the commit is decided.
    ///
    /// [`Event::Answered`] tells by `by`, at the latest, what became of it:
    ///
    /// * [`Committed`](Outcome::Committed): it has taken effect here, and a majority of the voters has it;
    /// * [`Passed`](Outcome::Passed): another commit came first, or the edits that this one builds on were issued again.
    ///   Nothing of it ever takes effect. Propose again: the closure then sees the new state;
    /// * [`Undecided`](Outcome::Undecided): the time is over, and it may still take effect: [`follow`](Self::follow) it;
    /// * [`NoMajority`](Outcome::NoMajority): too few voters could be reached. Nothing of it ever takes effect.
    ///
    /// The method returns no call if the closure changed nothing. In that case, or if the closure fails, it may have
    /// seen outdated data. To rule that out, [`ask`](Self::ask) for [`Level::linearizable`](crate::Level::linearizable)
    /// before you run the closure again.
    ///
    /// The edit is written in the name of the scope, not of this replica. So it must not spend from a
    /// [`BoundedCounter`](crdt_core::BoundedCounter), whose rights belong to replicas.
    ///
    /// Costs two flushes and one round trip at the voter that leads, and another round trip elsewhere. Each voter is sent
    /// the record twice, and some 60 bytes.
    ///
    /// # Errors
    /// As [`edit`](Self::edit), [`EditError::NoOrder`] without voters, [`EditError::Forbidden`] and
    /// [`EditError::Contradicted`]. The inner error is the closure's. Nothing has changed then.
    pub fn propose<R, E>(
        &mut self,
        now: Now,
        by: Steady,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<(R, Option<Call>), E>, EditError> {
        let mut writer = self.writer_in_order(now)?;
        let bytes_max = self.entry_bytes_max();
        let (mut answer, mut kept) = (None, None);
        let undone = self.state.try_edit_if(
            &mut writer,
            |cursor| {
                answer = Some(f(cursor).map_err(Undone::Closure)?);
                Ok(())
            },
            |delta: &Delta<S>| {
                if !fits(delta, bytes_max) {
                    return Err(Undone::Limit(EditError::TooLarge));
                }
                kept = Some(delta.clone());
                Err(Undone::Kept)
            },
        );
        match undone {
            Err(Undone::Closure(error)) => return Ok(Err(error)),
            Err(Undone::Limit(error)) => return Err(error),
            Err(Undone::Kept) | Ok(_) => {}
        }
        let (Some(answer), Some(delta)) = (answer, kept) else { return Err(EditError::Frozen) };
        Ok(Ok((answer, self.propose_delta(delta, by, now)?)))
    }

    /// Whether a sequencer decides the slots, and not the voters.
    #[inline(always)]
    pub(crate) fn is_sequenced(&self) -> bool {
        #[cfg(feature = "drive")]
        return self.sequencer().is_some();
        #[cfg(not(feature = "drive"))]
        false
    }

    /// The writer of a commit for the slot that is open.
    pub(super) fn writer_in_order(&mut self, now: Now) -> Result<Writer, EditError> {
        self.check_editable()?;
        if self.config.voters.is_none() && !self.is_sequenced() || self.config.mode != Mode::Causal {
            return Err(EditError::NoOrder);
        }
        if self.is_contradicted() {
            return Err(EditError::Contradicted);
        }
        if self.lacks_a_slot() {
            return Err(EditError::Busy);
        }
        // It comes after all that is here, which others have to have before they accept it.
        self.commit(now);
        let limits = &self.config.limits;
        if self.frontier.run_count() > limits.token_dots_max.min(limits.ask_dots_max) {
            self.fold(now)?;
        }
        Ok(Writer::in_order(self.order.group, self.slot()))
    }

    /// Proposes what that writer has made of the present state.
    pub(super) fn propose_delta(&mut self, delta: Delta<S>, by: Steady, now: Now) -> Result<Option<Call>, EditError> {
        self.propose_record(delta, true, by, now)
    }

    /// The same. A call that is not awaited gets no answer.
    pub(super) fn propose_record(
        &mut self,
        delta: Delta<S>,
        is_awaited: bool,
        by: Steady,
        now: Now,
    ) -> Result<Option<Call>, EditError> {
        let Some((replica, first, last)) = delta.own().only_run() else { return Ok(None) };
        if self.may_not_commit() {
            return Err(EditError::Forbidden);
        }
        let own = Own { replica, first, last };
        let after = self.frontier.iter().filter(|dot| dot.replica() != replica).collect();
        let time = self.clock.tick(now.wall.0);
        let call = self.calls.next_call();
        // Two that do the same at the same moment are two: one of them is passed.
        let mark = self.instance.wrapping_add(call.0).to_le_bytes().to_vec();
        let extensions = vec![Extension { tag: MARK, bytes: mark }];
        let record = Record { own, after, time, payload: Payload::Edit(delta), extensions };
        let encoded = record.encode();
        let (bytes, limits) = (encoded.len(), &self.config.limits);
        // A record that the others refuse to read would block its slot, and so all later commits.
        if bytes > limits.record_bytes_max || Record::<S>::decode_within(&encoded, limits).is_err() {
            return Err(EditError::TooLarge);
        }
        let origin = Origin::Here { name: call, waiting: is_awaited.then_some(call) };
        let own = self.order.proposals.waiting.iter().filter(|one| matches!(one.origin, Origin::Here { .. }));
        if is_awaited && own.count() >= self.config.limits.calls_max {
            self.events.push_back(Event::Answered { call, outcome: Outcome::Busy });
        } else {
            self.add_proposal(Arc::new(record), bytes, origin, by, 0, now);
            self.hold_new_proposal();
        }
        self.look_at_order(now);
        Ok(Some(call))
    }

    /// Waits again for a commit that was [`Undecided`](Outcome::Undecided), by the call that [`propose`](Self::propose) gave
    /// it. This call has an answer of its own, by `by`. If it is undecided again though voters are linked, nobody remembers
    /// what became of the commit: look into the data.
    ///
    /// A replica that was opened again has forgotten its calls, and answers that they are undecided.
    pub fn follow(&mut self, commit: Call, by: Steady, now: Now) -> Call {
        let call = self.calls.next_call();
        if let Some((fate, own)) = self.order.proposals.fates.get(&commit).copied() {
            self.answer_commit(call, fate, own, now);
            return call;
        }
        let is_it = |one: &&mut Proposal<S>| matches!(one.origin, Origin::Here { name, .. } if name == commit);
        match self.order.proposals.waiting.iter_mut().find(is_it) {
            Some(proposal) => {
                let before = match proposal.origin {
                    Origin::Here { waiting, .. } => waiting,
                    Origin::Peer(..) => None,
                };
                proposal.origin = Origin::Here { name: commit, waiting: Some(call) };
                (proposal.by, proposal.rests_until) = (by, now.steady);
                let undecided = before.map(|call| Event::Answered { call, outcome: Outcome::Undecided });
                self.events.extend(undecided);
                self.look_at_order(now);
            }
            None => self.events.push_back(Event::Answered { call, outcome: Outcome::Undecided }),
        }
        call
    }

    fn add_proposal(&mut self, record: Arc<Record<S>>, bytes: usize, origin: Origin, by: Steady, hops: u8, now: Now) {
        let proposals = &mut self.order.proposals;
        proposals.waiting.push(Proposal {
            number: self.calls.next_call().0,
            hash: record.hash64(),
            record,
            bytes,
            origin,
            came: now.steady,
            by,
            hops,
            told: Few::new(),
            last_told: None,
            asked: 0,
            rests_until: now.steady,
            is_own_affair: false,
            is_out: false,
            told_fate: None,
            forgotten_by: Vec::new(),
            #[cfg(feature = "drive")]
            past: proposals.sequencer.as_ref().map(|_| self.received.clone()).unwrap_or_default(),
        });
    }

    /// Nobody waits for this call any more. What no voter can have is forgotten.
    pub(super) fn cancel_proposal(&mut self, call: Call) {
        self.order.proposals.waiting.retain_mut(|proposal| {
            let Origin::Here { waiting, .. } = &mut proposal.origin else { return true };
            if waiting.take_if(|waiting| *waiting == call).is_none() {
                return true;
            }
            proposal.may_be_out()
        });
    }

    /// This replica may only read on a link, so no proposal got through there. If it has no other way, the callers are
    /// passed, and hear the reason when they propose again.
    pub(super) fn take_back_proposals(&mut self, link: PeerId, now: Now) {
        let is_forbidden = self.may_not_commit();
        for mut proposal in core::mem::take(&mut self.order.proposals.waiting) {
            proposal.told.remove(&link);
            proposal.last_told.take_if(|(last, _)| *last == link);
            if is_forbidden && !proposal.may_be_out() && matches!(proposal.origin, Origin::Here { .. }) {
                self.conclude(&proposal, Fate::Passed, now);
            } else {
                self.order.proposals.waiting.push(proposal);
            }
        }
    }

    /// The store has failed.
    pub(super) fn close_proposals(&mut self) {
        for proposal in core::mem::take(&mut self.order.proposals.waiting) {
            if let Origin::Here { waiting: Some(call), .. } = proposal.origin {
                self.events.push_back(Event::Answered { call, outcome: Outcome::Closed });
            }
        }
    }

    /// A record of the group has taken effect here: it has its slot.
    pub(super) fn note_slot(&mut self, record: &Record<S>, from: Option<PeerId>) {
        if record.own.replica != self.order.group {
            return;
        }
        self.order.proposals.fastest = from;
        self.forget_accepted();
        let hash = record.hash64();
        let decided = &mut self.order.proposals.decided;
        decided.insert(record.own.first, hash);
        if decided.len() > KEPT_MAX
            && let Some(oldest) = decided.first_key().copied()
        {
            decided.remove(&oldest);
        }
        #[cfg(feature = "sim")]
        self.order.proposals.taken.push((record.own, hash));
    }

    /// A repair may have brought a slot before its record came: only that says whose it is.
    pub(super) fn note_repeated_slot(&mut self, record: &Record<S>) {
        let is_asked = |one: &Proposal<S>| one.record.own.first == record.own.first;
        let proposals = &mut self.order.proposals;
        if record.own.replica == self.order.group && proposals.waiting.iter().any(is_asked) {
            proposals.decided.get_or_insert_with(record.own.first, || record.hash64());
        }
    }

    /// Somebody wants a record in a slot.
    pub(super) fn take_proposal(
        &mut self,
        from: PeerId,
        call: u64,
        hops: u8,
        within_ms: u32,
        record: Arc<Record<S>>,
        now: Now,
    ) {
        if self.config.voters.is_none() || self.is_sequenced() {
            return self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Dropped }));
        }
        if hops == 0 {
            // Whoever made it has all that it was made on.
            let mut has = record.after.clone();
            has.union_with(&self.slots_to(record.own.first - 1));
            self.note_peer_has(from, &has, now);
            self.notice_gaps(now);
        }
        // Either this replica made the proposal, or it names lost edits with the same dots. The first repair shows which.
        if self.names_unshown(&record) {
            return self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Busy }));
        }
        let within = Duration::from_millis(within_ms.into()).min(WITHIN_MAX);
        let (by, origin) = (now.steady + within, Origin::Peer(from, call));
        if let Some(known) = self.order.proposals.waiting.iter_mut().find(|proposal| proposal.origin == origin) {
            known.by = by;
            return;
        }
        let bytes = record.encode().len();
        let others = self.order.proposals.waiting.iter().filter(|one| matches!(one.origin, Origin::Peer(..)));
        let (count, all) = others.fold((0, bytes), |(count, all), other| (count + 1, all + other.bytes));
        if count >= OTHERS_MAX || all > OTHERS_BYTES_MAX {
            return self.send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Busy }));
        }
        self.add_proposal(record, bytes, origin, by, hops.saturating_add(1), now);
    }

    /// Whoever was asked says what became of a proposal.
    pub(super) fn take_fate(&mut self, from: PeerId, call: u64, fate: Fate, now: Now) {
        self.order.proposals.unanswered.remove(&from);
        let voters = self.voter_links();
        let asked = |one: &&mut Proposal<S>| one.number == call && one.told.contains_key(&from);
        let Some(proposal) = self.order.proposals.waiting.iter_mut().find(asked) else { return };
        proposal.told.remove(&from);
        proposal.last_told.take_if(|(link, _)| *link == from);
        match fate {
            Fate::Busy => proposal.rests_until = now.steady + PATIENCE,
            Fate::Dropped if proposal.is_own_affair => {}
            // It took all the time that there was.
            Fate::Dropped => proposal.rests_until = proposal.by.min(now.steady + LATER),
            known => {
                if known == Fate::Forgotten {
                    proposal.forgotten_by.push(from);
                }
                if known != Fate::Forgotten || voters.iter().all(|link| proposal.forgotten_by.contains(link)) {
                    proposal.told_fate = Some(known);
                }
                proposal.is_out = true;
                proposal.rests_until = now.steady + PATIENCE;
            }
        }
    }

    /// What became of a proposal whose slot is decided, if that is known here.
    fn fate_of(&self, proposal: &Proposal<S>) -> Option<Fate> {
        let own = proposal.record.own;
        let logged = || Dot::new(own.replica, own.first).and_then(|first| self.log.hash_of(first));
        let hash = self.order.proposals.decided.get(&own.first).copied().or_else(logged);
        match hash {
            _ if faulty!(self.config, PassedIsCommitted) => Some(Fate::Chosen),
            Some(hash) if hash == proposal.hash => Some(Fate::Chosen),
            Some(_) => Some(Fate::Passed),
            None => proposal.told_fate,
        }
    }

    /// Answers whoever waits for a slot that is decided, or for longer than it wanted to.
    pub(super) fn settle(&mut self, now: Now) {
        let slot = self.slot();
        for mut proposal in core::mem::take(&mut self.order.proposals.waiting) {
            let is_decided = proposal.record.own.first <= slot;
            let fate = if is_decided { self.fate_of(&proposal) } else { None };
            let is_over = proposal.by <= now.steady;
            let can_be_dropped = !is_decided && !proposal.may_be_out();
            match (&mut proposal.origin, fate) {
                (_, Some(fate)) => self.conclude(&proposal, fate, now),
                // Who asks may ask others.
                (Origin::Peer(..), None) if is_decided => self.conclude(&proposal, Fate::Forgotten, now),
                (Origin::Peer(..), None) if is_over && !can_be_dropped => {}
                (_, None) if is_over && can_be_dropped => self.conclude(&proposal, Fate::Dropped, now),
                (Origin::Here { waiting, .. }, None) if is_over => {
                    if let Some(call) = waiting.take() {
                        self.events.push_back(Event::Answered { call, outcome: Outcome::Undecided });
                    }
                    (proposal.by, proposal.rests_until) = (Steady(u64::MAX), now.steady + LATER);
                    self.order.proposals.waiting.push(proposal);
                }
                _ => self.order.proposals.waiting.push(proposal),
            }
        }
        let is_kept = |one: &Proposal<S>| matches!(one.origin, Origin::Here { waiting: None, .. });
        let kept = self.order.proposals.waiting.iter().filter(|one| is_kept(one)).count();
        if kept > KEPT_MAX
            && let Some(oldest) = self.order.proposals.waiting.iter().position(is_kept)
        {
            self.order.proposals.waiting.remove(oldest);
        }
    }

    fn conclude(&mut self, proposal: &Proposal<S>, fate: Fate, now: Now) {
        match fate {
            _ if !DECIDES => {}
            Fate::Passed => self.line_up(proposal, now),
            _ => self.order.proposals.turns.end(proposal.caller()),
        }
        let proposals = &mut self.order.proposals;
        // Whoever was asked last has done its work, although its answer may be lost.
        if let (Fate::Chosen, Some((link, _))) = (fate, proposal.last_told) {
            proposals.unanswered.remove(&link);
        }
        match proposal.origin {
            Origin::Here { waiting: Some(call), .. } => self.answer_commit(call, fate, proposal.record.own, now),
            Origin::Here { name, waiting: None } => {
                proposals.fates.insert(name, (fate, proposal.record.own));
                if proposals.fates.len() > KEPT_MAX
                    && let Some(oldest) = proposals.fates.first_key().copied()
                {
                    proposals.fates.remove(&oldest);
                }
            }
            Origin::Peer(link, call) => {
                self.send(link, Message::Slot(SlotMessage::Proposed { call, fate }));
            }
        }
    }

    fn answer_commit(&mut self, call: Call, fate: Fate, own: Own, now: Now) {
        let outcome = match fate {
            Fate::Chosen => Outcome::Committed(own),
            Fate::Passed => Outcome::Passed,
            Fate::Busy => Outcome::Busy,
            Fate::Forgotten => Outcome::Undecided,
            Fate::Dropped => {
                let mut heard = self.linked_voters();
                heard.extend(Some(self.id()).filter(|_| self.votes()));
                Outcome::NoMajority { heard, of: self.majority(), best: self.achieved(None, now) }
            }
        };
        self.events.push_back(Event::Answered { call, outcome });
    }

    /// The record that is proposed under this name, for those who check what becomes of it.
    #[cfg(feature = "sim")]
    pub(crate) fn proposal(&self, commit: Call) -> Option<(Own, u64, Delta<S>)> {
        let is_it = |one: &&Proposal<S>| matches!(one.origin, Origin::Here { name, .. } if name == commit);
        let proposal = self.order.proposals.waiting.iter().find(is_it)?;
        Some((proposal.record.own, proposal.hash, proposal.record.delta()))
    }

    /// The records that got a slot here since this was last asked.
    #[cfg(feature = "sim")]
    pub(crate) fn slots_taken(&mut self) -> Vec<(Own, u64)> {
        core::mem::take(&mut self.order.proposals.taken)
    }

    /// When something is to be done about proposals.
    pub(super) fn proposals_due(&self, now: Steady) -> impl Iterator<Item = Steady> {
        let proposals = &self.order.proposals;
        let each = proposals.waiting.iter().through(|proposal| {
            let own = [Some(proposal.by), proposal.asked_again_at(), Some(proposal.rests_until)];
            own.into_iter().flatten().chain(proposal.told.values().copied())
        });
        each.chain((DECIDES && !proposals.waiting.is_empty()).then(|| proposals.turns.due(now)).flatten())
    }
}
