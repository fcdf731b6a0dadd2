//! Own proposals that build on edits which can still be issued again.
//!
//! Once a voter may have such a proposal, those edits must keep their dots. So it waits until a peer has said what it has.

use crdt_core::DotStore;

use super::{Origin, Proposals};
use crate::peer::Peer;
use crate::strong::Fate;
use crate::{Now, Record, Replica, Steady};

impl<S: DotStore> Proposals<S> {
    /// Nothing is left to wait for.
    pub(in crate::replica) fn release(&mut self) {
        for proposal in self.waiting.iter_mut().filter(|one| one.rests_until == HELD) {
            proposal.rests_until = Steady(0);
        }
    }
}

const HELD: Steady = Steady(u64::MAX);

impl<S: DotStore> Replica<S> {
    /// The only voter has nobody to wait for. A sequencer is read before it is written to. On some links no repair succeeds.
    pub(super) fn hold_new_proposal(&mut self) {
        let is_alone = self.votes() && self.majority() == 1;
        let is_hopeless = |peer: &Peer| peer.member().is_some() && !peer.only_reads() && peer.tries_left == 0;
        let has_waited = self.peers.values().any(is_hopeless);
        if !is_alone && !has_waited && !self.is_sequenced() && !self.reissuable().is_empty() {
            self.order.proposals.waiting.last_mut().into_iter().for_each(|proposal| proposal.rests_until = HELD);
        }
    }

    /// A proposal leaves. It could never take effect if one of its causes were withdrawn.
    pub(in crate::replica) fn keep_causes_of(&mut self, record: &Record<S>) {
        if self.reissuable().runs().any(|(id, first, _)| record.after.last(id) >= first) {
            self.keep_dots();
        }
    }

    /// The edits were issued again. Whoever has built on them has to propose anew.
    pub(in crate::replica) fn pass_own_proposals(&mut self, now: Now) {
        let is_here = |one: &mut super::Proposal<S>| matches!(one.origin, Origin::Here { .. }) && !one.may_be_out();
        let passed: Vec<_> = self.order.proposals.waiting.extract_if(.., is_here).collect();
        passed.iter().for_each(|proposal| self.conclude(proposal, Fate::Passed, now));
    }
}
