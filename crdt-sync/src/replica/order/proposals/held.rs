//! Own proposals that build on edits which can still be issued again.
//!
//! Once a voter may have such a proposal, those edits must keep their dots. So it waits until a peer has said what it has.

use super::{Origin, Proposal};
use crate::model::Model;
use crate::primitives::{Now, Steady};
use crate::replica::order::{Action, Context, Order};
use crate::wire::{Fate, Record};

const HELD: Steady = Steady(u64::MAX);

impl<S: Model> Order<S> {
    /// Holds the newest proposal back if own edits can still be issued again. The only voter has nobody to wait for,
    /// and a sequencer is read before it is written to.
    pub(super) fn hold_new_proposal(&mut self, cx: &mut Context<'_, S>) {
        let is_alone = cx.view.votes() && cx.view.majority() == 1;
        if !is_alone
            && !cx.view.voting.is_sequenced()
            && !(cx.reissuable)().is_empty()
            && let Some(proposal) = self.proposals.waiting.last_mut()
        {
            proposal.rests_until = HELD;
        }
    }

    /// Lets the held proposals go on, as nothing is left to wait for.
    pub(crate) fn release_proposals(&mut self) {
        for proposal in self.proposals.waiting.iter_mut().filter(|one| one.rests_until == HELD) {
            proposal.rests_until = Steady(0);
        }
    }

    /// Fixes the dots of the own edits on which a leaving proposal builds. It could never take effect if one of its
    /// causes were withdrawn.
    pub(super) fn keep_causes_of(&mut self, cx: &mut Context<'_, S>, record: &Record<S>) {
        let are_kept = || cx.actions.iter().any(|action| matches!(action, Action::KeepDots));
        if (cx.reissuable)().runs().any(|(id, first, _)| record.after.last(id) >= first) && !are_kept() {
            // At once, so that the others leave together with this one.
            self.release_proposals();
            cx.actions.push(Action::KeepDots);
        }
    }

    /// Ends the own proposals that no voter can have with [`Fate::Passed`]. Call this when own edits were reissued
    /// under new dots: the proposals name the old ones as causes, so their callers have to propose anew.
    pub(crate) fn pass_own_proposals(&mut self, cx: &mut Context<'_, S>, now: Now) {
        let is_here = |one: &mut Proposal<S>| matches!(one.origin, Origin::Here { .. }) && !one.may_be_out();
        let passed: Vec<_> = self.proposals.waiting.extract_if(.., is_here).collect();
        for proposal in &passed {
            self.conclude(cx, proposal, Fate::Passed, now);
        }
    }
}
