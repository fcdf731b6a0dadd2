//! Determines the [`Fate`] of a proposal, and reports it.
//!
//! A caller that was passed gets a place in line (`turns.rs`), so that it does not starve.

use crdt_core::clocks::Dot;

use super::{KEPT_MAX, LATER, Origin, PATIENCE, Proposal};
use crate::model::Model;
use crate::primitives::{Call, DECIDES, Now, Outcome, Own, PeerId, Steady, group_of};
use crate::replica::journal::log::Log;
use crate::replica::order::{Action, Context, Order};
use crate::replica::view::View;
use crate::wire::{Fate, Message, Record, SlotMessage};

impl<S: Model> Proposal<S> {
    pub(super) fn is_decided(&self, view: &View<'_>) -> bool {
        self.record.own.first <= view.received.last(self.record.own.replica)
    }

    /// Returns whether its slot stays open for good, as another group has followed. The first commit of that one comes
    /// after all earlier commits, and the first slot of a store's group is the store's own.
    fn is_void(&self, view: &View<'_>) -> bool {
        let own = self.record.own;
        let is_unsent = matches!(self.origin, Origin::Here { .. }) && !self.may_be_out();
        let is_followed = view.config.voters.is_some() && view.slot() > 0;
        own.replica != view.voting.group()
            && (is_unsent || own.replica != group_of(view.config.scope) && (is_followed || own.first == 1))
    }
}

impl<S: Model> Order<S> {
    /// Notes that a record of the group has taken effect here, and so has won its slot.
    pub(crate) fn note_slot(&mut self, cx: &mut Context<'_, S>, record: &Record<S>, from: Option<PeerId>) {
        self.proposals.fastest = from;
        self.forget_accepted(cx);
        let hash = record.hash64();
        let decided = &mut self.proposals.decided;
        decided.insert(record.own.first, hash);
        if decided.len() > KEPT_MAX
            && let Some(oldest) = decided.first_key().copied()
        {
            decided.remove(&oldest);
        }
        #[cfg(feature = "sim")]
        self.proposals.taken.push((record.own, hash));
    }

    /// Notes who has won a slot that a repair has brought before its record came. Only the record says that.
    pub(crate) fn note_repeated_slot(&mut self, view: &View<'_>, record: &Record<S>) {
        let is_asked = |one: &Proposal<S>| one.record.own.first == record.own.first;
        let proposals = &mut self.proposals;
        if record.own.replica == view.voting.group() && proposals.waiting.iter().any(is_asked) {
            proposals.decided.get_or_insert_with(record.own.first, || record.hash64());
        }
    }

    /// Handles the answer of a peer that was asked to get the proposal with the number `call` decided. If the peer was
    /// busy or has dropped it, the proposal rests and is retried. Any other fate is noted, and is believed once the
    /// slot has arrived here.
    pub(crate) fn take_fate(&mut self, view: &View<'_>, from: PeerId, call: u64, fate: Fate, now: Now) {
        self.proposals.unanswered.remove(&from);
        let voters = view.voter_links();
        let asked = |one: &&mut Proposal<S>| one.number == call && one.told.contains_key(&from);
        let Some(proposal) = self.proposals.waiting.iter_mut().find(asked) else { return };
        proposal.told.remove(&from);
        proposal.last_told.take_if(|(link, _)| *link == from);

        match fate {
            Fate::Busy => proposal.rests_until = now.steady + PATIENCE,
            // This voter has taken the proposal over meanwhile, and offers it to the voters itself.
            Fate::Dropped if proposal.is_own_affair => {}
            // The peer has used up the time that it was given.
            Fate::Dropped => proposal.rests_until = proposal.by.min(now.steady + LATER),
            known => {
                // Another voter may still remember, so `Forgotten` counts only once all linked voters have said it.
                if known == Fate::Forgotten {
                    proposal.forgotten_by.push(from);
                }
                if known != Fate::Forgotten || voters.iter().all(|link| proposal.forgotten_by.contains(link)) {
                    proposal.told_fate = Some(known);
                }

                // The record may have reached the voters, so it can no longer be taken back and reported as dropped.
                proposal.is_out = true;
                proposal.rests_until = now.steady + PATIENCE;
            }
        }
    }

    /// Gives up an own proposal that a server has refused, unless somebody else may have it. Returns who waits for it.
    pub(crate) fn take_refused(&mut self, number: u64) -> Option<Call> {
        let waiting = &mut self.proposals.waiting;
        let at = waiting.iter().position(|one| one.number == number && !one.may_be_out())?;
        let Origin::Here { waiting: Some(call), .. } = waiting[at].origin else { return None };
        waiting.remove(at);
        Some(call)
    }

    /// Returns the fate of a proposal whose slot is decided, by comparing its hash with that of the winning record. If
    /// neither the cache nor the log has that record, only a peer's word can tell.
    fn fate_of(&self, view: &View<'_>, log: &Log<S>, proposal: &Proposal<S>) -> Option<Fate> {
        let own = proposal.record.own;

        // The first dot of the record names its slot: `own.replica` is the shared id under which commits are written,
        // and `own.first` the counter. The cache `decided` holds only slots of the present such id.
        let hash = match self.proposals.decided.get(&own.first) {
            Some(hash) if own.replica == view.voting.group() => Some(*hash),
            _ => Dot::new(own.replica, own.first).and_then(|first| log.hash_of(first)),
        };

        match hash {
            _ if faulty!(view.config, PassedIsCommitted) => Some(Fate::Chosen),
            Some(hash) if hash == proposal.hash => Some(Fate::Chosen),
            Some(_) => Some(Fate::Passed),
            None => proposal.told_fate,
        }
    }

    /// Ends the proposals whose fate is known or whose deadline has passed, and answers those who wait for them.
    pub(crate) fn settle(&mut self, cx: &mut Context<'_, S>, now: Now) {
        for mut proposal in core::mem::take(&mut self.proposals.waiting) {
            let is_decided = proposal.is_decided(cx.view);
            let fate = if is_decided {
                self.fate_of(cx.view, cx.log, &proposal)
            } else {
                proposal.is_void(cx.view).then_some(Fate::Passed)
            };

            // `by` is the deadline. `Origin::Here` is a proposal of this replica, with the call that is `waiting` for
            // it.
            let is_over = proposal.by <= now.steady;
            let can_be_dropped = !is_decided && !proposal.may_be_out();
            match (&mut proposal.origin, fate) {
                (_, Some(fate)) => self.conclude(cx, &proposal, fate, now),
                // The slot is decided, but the winner is unknown here. The peer may ask others.
                (Origin::Peer(..), None) if is_decided => self.conclude(cx, &proposal, Fate::Forgotten, now),
                // It may still win, so no fate is certain. It is removed without an answer.
                (Origin::Peer(..), None) if is_over && !can_be_dropped => {}
                (_, None) if is_over && can_be_dropped => self.conclude(cx, &proposal, Fate::Dropped, now),
                // An own one that may still win is kept and retried, so that the caller can learn its fate later.
                (Origin::Here { waiting, .. }, None) if is_over => {
                    if let Some(call) = waiting.take() {
                        cx.actions.push(Action::Answer(call, Outcome::Undecided));
                    }
                    proposal.by = Steady(u64::MAX);
                    proposal.rests_until = now.steady + LATER;
                    self.proposals.waiting.push(proposal);
                }
                _ => self.proposals.waiting.push(proposal),
            }
        }

        // Bound the number of own proposals that nobody waits for.
        let is_kept = |one: &Proposal<S>| matches!(one.origin, Origin::Here { waiting: None, .. });
        let kept = self.proposals.waiting.iter().filter(|one| is_kept(one)).count();
        if kept > KEPT_MAX
            && let Some(oldest) = self.proposals.waiting.iter().position(is_kept)
        {
            self.proposals.waiting.remove(oldest);
        }
    }

    /// Reports the fate of a proposal to its caller or peer. If nobody waits, the fate is kept for a later
    /// `Replica::follow`. A caller that was passed gets a place in the turns, and any other loses its place.
    pub(super) fn conclude(&mut self, cx: &mut Context<'_, S>, proposal: &Proposal<S>, fate: Fate, now: Now) {
        match fate {
            _ if !DECIDES => {}
            Fate::Passed => self.line_up(cx, proposal, now),
            _ => self.proposals.turns.end(proposal.caller()),
        }

        let proposals = &mut self.proposals;
        // Whoever was asked last has done its work, although its answer may be lost.
        if let (Fate::Chosen, Some((link, _))) = (fate, proposal.last_told) {
            proposals.unanswered.remove(&link);
        }

        match proposal.origin {
            Origin::Here { waiting: Some(call), .. } => cx.actions.push(answer(call, fate, proposal.record.own)),
            Origin::Here { name, waiting: None } => {
                proposals.fates.insert(name, (fate, proposal.record.own));
                if proposals.fates.len() > KEPT_MAX
                    && let Some(oldest) = proposals.fates.first_key().copied()
                {
                    proposals.fates.remove(&oldest);
                }
            }
            Origin::Peer(link, call) => {
                cx.actions.push(Action::Send(link, Message::Slot(SlotMessage::Proposed { call, fate })));
            }
        }
    }
}

/// Returns the action that reports a fate to the application's call. `own` are the dots of the proposed record.
pub(super) fn answer<S: Model>(call: Call, fate: Fate, own: Own) -> Action<S> {
    match fate {
        Fate::Chosen => Action::Answer(call, Outcome::Committed(own)),
        Fate::Passed => Action::Answer(call, Outcome::Passed),
        Fate::Busy => Action::Answer(call, Outcome::Busy),
        Fate::Forgotten => Action::Answer(call, Outcome::Undecided),
        Fate::Dropped => Action::NoMajority(call),
    }
}
