//! Holds the proposals that wait for a slot: those of this replica, and those that peers have asked it to get decided.
//!
//! ```text
//!   propose ──► a record for the slot that is open ──► the voter that leads, by way of others if need be
//!                                                          │
//!   Outcome::Committed or Passed ◄── the record of that slot, whosever it is
//! ```
//! To propose a record again does no harm: a slot has one record, whoever offers it. So a commit whose time is over is
//! proposed on until its slot is decided, and whoever made it can still find out what became of it.
//!
//! A proposal and its caller are *passed* if another record has won the slot. A proposal is *out* if a voter may have
//! accepted it, so that it cannot be taken back.

mod fate;
mod held;
mod route;
#[cfg(feature = "drive")]
mod sequenced;

use core::time::Duration;
use std::sync::Arc;

use crdt_core::internal::small::Nested as _;

use super::turns::Turns;
use super::{Action, Context, Order};
use crate::model::Model;
use crate::primitives::few::Few;
use crate::primitives::{Call, DECIDES, EditError, Event, Now, Outcome, Own, PeerId, Steady};
use crate::wire::{Extension, Fate, Message, Record, SlotMessage};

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
const WITHIN_MAX: Duration = Duration::from_mins(1);

/// A record that somebody wants in a slot.
struct Proposal<S: Model> {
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
    past: crdt_core::clocks::DotSet,
}

impl<S: Model> Proposal<S> {
    /// Returns who has made it: the upper half of its mark, which all commits of a running replica share. The link
    /// would not do, as a relay passes on the commits of many.
    fn caller(&self) -> u32 {
        let mark = self.record.extensions.iter().find(|extension| extension.tag == MARK);
        mark.and_then(|mark| mark.bytes.last_chunk()).map_or(0, |half| u32::from_le_bytes(*half))
    }

    /// Returns when another one is asked, or the same again.
    fn asked_again_at(&self) -> Option<Steady> {
        let wait = PATIENCE * (1 << self.asked.saturating_sub(1).min(4));
        self.last_told.map(|(_, since)| since + wait)
    }

    /// Returns whether a voter may have accepted it, as far as anybody here knows.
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

pub(super) struct Proposals<S: Model> {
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
    /// The records that got a slot here since this was last asked.
    #[cfg(feature = "sim")]
    taken: Vec<(Own, u64)>,
}

impl<S: Model> Default for Proposals<S> {
    fn default() -> Self {
        Self {
            waiting: Vec::new(),
            decided: Few::new(),
            fates: Few::new(),
            unanswered: Few::new(),
            turns: Turns::default(),
            fastest: None,
            #[cfg(feature = "sim")]
            taken: Vec::new(),
        }
    }
}

impl<S: Model> Proposals<S> {
    fn is_silent(&self, link: PeerId, now: Now) -> bool {
        self.unanswered.get(&link).is_some_and(|since| *since + PATIENCE <= now.steady)
    }

    /// Forgets a link that is down. Its peer waits no more, and may have passed on what it was asked.
    pub(super) fn forget(&mut self, peer: PeerId) {
        self.unanswered.remove(&peer);
        self.waiting.retain(|proposal| !matches!(proposal.origin, Origin::Peer(link, _) if link == peer));
        for proposal in &mut self.waiting {
            proposal.last_told.take_if(|(link, _)| *link == peer);
            proposal.is_out |= proposal.told.remove(&peer).is_some();
        }
    }
}

impl<S: Model> Order<S> {
    /// Returns whether somebody waits for a proposal.
    pub(crate) fn is_awaited(&self) -> bool {
        self.proposals.waiting.iter().any(|one| !matches!(one.origin, Origin::Here { waiting: None, .. }))
    }

    /// Forgets the decided slots and the turns, as commits are written under another group from now on.
    pub(crate) fn forget_slots(&mut self) {
        self.proposals.decided.clear();
        self.proposals.turns = Turns::default();
    }

    pub(crate) fn count_from(&self, link: PeerId) -> usize {
        self.proposals.waiting.iter().filter(|one| matches!(one.origin, Origin::Peer(from, _) if from == link)).count()
    }

    /// Marks an own record as unique, validates it, and queues it as a proposal. Returns its call, which gets no answer
    /// unless it `is_awaited`.
    ///
    /// `may_hold` says that no peer has said yet what it has. The proposal then waits if it builds on own edits that
    /// may still need new dots.
    pub(crate) fn propose_own(
        &mut self,
        cx: &mut Context<'_, S>,
        mut record: Record<S>,
        is_awaited: bool,
        may_hold: bool,
        by: Steady,
        now: Now,
    ) -> Result<Call, EditError> {
        let call = (cx.next_call)();
        // The mark tells apart two callers that make the same edit at the same moment. Only one of them wins the slot.
        // It is unique, as `instance` is a random number of this run.
        let mark = cx.view.identity.instance().wrapping_add(call.0).to_le_bytes().to_vec();
        record.extensions.push(Extension { tag: MARK, bytes: mark });

        let encoded = record.encode();
        let bytes = encoded.len();
        let limits = &cx.view.config.limits;
        // A record that the others refuse to read would block its slot, and so all later commits.
        if bytes > limits.record_bytes_max || Record::decode_as(cx.data, &encoded, limits).is_err() {
            return Err(EditError::TooLarge);
        }

        let origin = Origin::Here { name: call, waiting: is_awaited.then_some(call) };
        let own = self.proposals.waiting.iter().filter(|one| matches!(one.origin, Origin::Here { .. }));
        if is_awaited && own.count() >= limits.calls_max {
            cx.actions.push(Action::Answer(call, Outcome::Busy));
        } else {
            self.add_proposal(cx, (Arc::new(record), bytes), origin, by, 0, now);
            if may_hold {
                self.hold_new_proposal(cx);
            }
        }
        Ok(call)
    }

    /// Makes `call` wait for the outcome of the earlier proposal `commit`, whose first call ended undecided. Returns
    /// false if `call` is answered at once, as the fate is known or the proposal is forgotten. Otherwise the proposal
    /// is retried now.
    pub(crate) fn wait_again(
        &mut self,
        cx: &mut Context<'_, S>,
        commit: Call,
        call: Call,
        by: Steady,
        now: Now,
    ) -> bool {
        if let Some((fate, own)) = self.proposals.fates.get(&commit).copied() {
            cx.actions.push(fate::answer(call, fate, own));
            return false;
        }

        let is_it = |one: &&mut Proposal<S>| matches!(one.origin, Origin::Here { name, .. } if name == commit);
        let Some(proposal) = self.proposals.waiting.iter_mut().find(is_it) else {
            cx.actions.push(Action::Answer(call, Outcome::Undecided));
            return false;
        };

        // Only one call waits for a proposal, so an earlier one ends.
        if let Origin::Here { waiting: Some(before), .. } = proposal.origin {
            cx.actions.push(Action::Answer(before, Outcome::Undecided));
        }

        proposal.origin = Origin::Here { name: commit, waiting: Some(call) };
        proposal.by = by;
        proposal.rests_until = now.steady;
        true
    }

    /// Queues a peer's proposal for at most `within_ms`, or answers `Busy` if too many wait. `call` is the peer's
    /// number for it, and `hops` counts the replicas that have passed it on. A repetition only renews the deadline.
    pub(crate) fn keep_proposal(
        &mut self,
        cx: &mut Context<'_, S>,
        (from, call): (PeerId, u64),
        hops: u8,
        within_ms: u32,
        record: Arc<Record<S>>,
        now: Now,
    ) {
        let within = Duration::from_millis(within_ms.into()).min(WITHIN_MAX);
        let by = now.steady + within;
        let origin = Origin::Peer(from, call);
        if let Some(repeated) = self.proposals.waiting.iter_mut().find(|proposal| proposal.origin == origin) {
            repeated.by = by;
            return;
        }

        let bytes = record.encode().len();
        let others = self.proposals.waiting.iter().filter(|one| matches!(one.origin, Origin::Peer(..)));
        let (count, total_bytes) =
            others.fold((0, bytes), |(count, total_bytes), other| (count + 1, total_bytes + other.bytes));
        if count >= OTHERS_MAX || total_bytes > OTHERS_BYTES_MAX {
            return cx
                .actions
                .push(Action::Send(from, Message::Slot(SlotMessage::Proposed { call, fate: Fate::Busy })));
        }
        self.add_proposal(cx, (record, bytes), origin, by, hops.saturating_add(1), now);
    }

    fn add_proposal(
        &mut self,
        cx: &mut Context<'_, S>,
        (record, bytes): (Arc<Record<S>>, usize),
        origin: Origin,
        by: Steady,
        hops: u8,
        now: Now,
    ) {
        let proposals = &mut self.proposals;
        proposals.waiting.push(Proposal {
            number: (cx.next_call)().0,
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
            past: cx.view.voting.sequencer().map_or_default(|_| cx.view.received.clone()),
        });
    }

    /// Stops waiting for this call. Its proposal is dropped unless a voter may have it.
    pub(crate) fn cancel_proposal(&mut self, call: Call) {
        self.proposals.waiting.retain_mut(|proposal| {
            let Origin::Here { waiting, .. } = &mut proposal.origin else { return true };
            if waiting.take_if(|waiting| *waiting == call).is_none() {
                return true;
            }
            proposal.may_be_out()
        });
    }

    /// Takes the proposals back from a link on which this replica may only read, so that none got through. If it has no
    /// other link, the callers are passed, and hear the reason when they propose again.
    pub(crate) fn take_back_proposals(&mut self, cx: &mut Context<'_, S>, link: PeerId, now: Now) {
        let is_forbidden = cx.view.may_not_commit();
        for mut proposal in core::mem::take(&mut self.proposals.waiting) {
            proposal.told.remove(&link);
            proposal.last_told.take_if(|(last, _)| *last == link);
            if is_forbidden && !proposal.may_be_out() && matches!(proposal.origin, Origin::Here { .. }) {
                self.conclude(cx, &proposal, Fate::Passed, now);
            } else {
                self.proposals.waiting.push(proposal);
            }
        }
    }

    /// Drops all proposals, as the store has failed. Returns the events that end the calls which waited for them.
    pub(crate) fn close_proposals(&mut self) -> Vec<Event> {
        let calls = self.proposals.waiting.drain(..).filter_map(|proposal| match proposal.origin {
            Origin::Here { waiting, .. } => waiting,
            Origin::Peer(..) => None,
        });
        calls.map(|call| Event::Answered { call, outcome: Outcome::Closed }).collect()
    }

    /// Returns the dots, the hash and the delta of the waiting proposal of this call, for the simulator's checks.
    #[cfg(feature = "sim")]
    pub(crate) fn proposal(&self, commit: Call) -> Option<(Own, u64, S::Delta)> {
        let is_it = |one: &&Proposal<S>| matches!(one.origin, Origin::Here { name, .. } if name == commit);
        let proposal = self.proposals.waiting.iter().find(is_it)?;
        let crate::wire::Payload::Edit(delta) = &proposal.record.payload else { return None };
        Some((proposal.record.own, proposal.hash, delta.clone()))
    }

    /// Returns the records that got a slot here since this was last asked.
    #[cfg(feature = "sim")]
    pub(crate) fn slots_taken(&mut self) -> Vec<(Own, u64)> {
        core::mem::take(&mut self.proposals.taken)
    }

    /// Returns the times at which something is to be done about proposals.
    pub(super) fn proposals_due(&self, now: Steady) -> impl Iterator<Item = Steady> {
        let proposals = &self.proposals;
        let each = proposals.waiting.iter().through(|proposal| {
            let own = [Some(proposal.by), proposal.asked_again_at(), Some(proposal.rests_until)];
            own.into_iter().flatten().chain(proposal.told.values().copied())
        });
        each.chain((DECIDES && !proposals.waiting.is_empty()).then(|| proposals.turns.due(now)).flatten())
    }
}
