//! Answers who votes, which voters are linked, and which slot is open.

use crdt_core::ReplicaId;
use crdt_core::internal::small::Sort as _;

use super::View;
use crate::primitives::{DECIDES, Own, PeerId, Voters};
use crate::replica::links::peer::Peer;
use crate::replica::voting::may_vote;
use crate::strong::{Electorate, Here};

impl View<'_> {
    pub(crate) fn votes(&self) -> bool {
        let is_voter = self.config.voters.as_ref().is_some_and(|voters| voters.contains(self.id()));
        is_voter && may_vote(self.config) && !self.identity.is_frozen() && !self.has_failed
    }

    /// Returns whether this is the replica that speaks, and has its vote.
    pub(crate) fn is_me(&self, voter: ReplicaId) -> bool {
        voter == self.id() && self.votes()
    }

    pub(crate) fn majority(&self) -> usize {
        self.config.voters.as_ref().map_or(usize::MAX, Voters::majority)
    }

    /// Returns the last dot of the group that is here. The slot after it is open.
    pub(crate) fn slot(&self) -> u64 {
        self.received.last(self.voting.group())
    }

    /// Returns whether a commit is here without an earlier one. A rescued store, here or at a peer, can cause that.
    /// Others would take its vote as proof that it has all commits, so it neither proposes nor votes until the gap is
    /// filled.
    pub(crate) fn lacks_a_slot(&self) -> bool {
        let last = self.slot();
        last > 0 && !Own { replica: self.voting.group(), first: 1, last }.is_within(self.received)
    }

    /// Returns whether the open slot is kept for a commit that comes after those of all earlier groups; see
    /// `voting/alone.rs`.
    pub(crate) fn awaits_first_commit(&self) -> bool {
        self.slot() == 0 && (self.voting.alone().is_some() || self.voting.claim().is_some())
    }

    /// Returns whether this replica has a vote on slots.
    #[inline(always)]
    pub(crate) fn decides(&self) -> bool {
        DECIDES && self.votes() && !self.voting.is_sequenced() && !self.lacks_a_slot()
    }

    /// Returns whether this replica is about to get a vote, and can keep its id and its word.
    pub(crate) fn is_successor(&self) -> bool {
        let me = self.id();
        let joins = |all: &Electorate| !all.voters.contains(me) && all.everybody().any(|id| id == me);
        let keeps_id = || {
            self.identity.former().is_none() && !self.identity.is_frozen() && !self.roster.retired().contains_key(&me)
        };
        DECIDES && self.voting.electorate().is_some_and(joins) && may_vote(self.config) && keeps_id()
    }

    /// Returns whether a question is meant for other voters, or for another revision.
    pub(crate) fn is_for_others(&self, stamp: Option<u32>) -> bool {
        self.voting.electorate().zip(stamp).is_some_and(|(electorate, stamp)| !electorate.answers(stamp, self.config))
    }

    pub(crate) fn is_voter(&self, peer: &Peer) -> bool {
        let voters = self.config.voters.as_ref();
        peer.takes_part() && peer.member().is_some_and(|id| voters.is_some_and(|voters| voters.contains(id)))
    }

    /// Returns the links to voters.
    pub(crate) fn voter_links(&self) -> Vec<PeerId> {
        self.partners(|_, peer| self.is_voter(peer))
    }

    /// Returns the other voters that are linked, each once, although two relays have two links to each other.
    pub(crate) fn linked_voters(&self) -> Vec<ReplicaId> {
        let Some(voters) = &self.config.voters else { return Vec::new() };
        let mut linked: Vec<ReplicaId> = self.linked_replicas().filter(|id| voters.contains(*id)).collect();

        // Sort them, so that duplicates are adjacent.
        linked.order();
        linked.dedup();
        linked
    }

    /// Returns the voters that are not linked here, and so can only be reached through a home server. This replica is
    /// left out if it votes.
    pub(crate) fn far_voters(&self, voters: &Voters) -> Vec<ReplicaId> {
        let is_reached = |voter| self.is_me(voter) || self.linked_replicas().any(|linked| linked == voter);
        voters.ids().iter().copied().filter(|voter| !is_reached(*voter)).collect()
    }

    /// Returns whether this replica may only read at all replicas that could take its commits to the voters.
    pub(crate) fn may_not_commit(&self) -> bool {
        let mut members = self.peers.values().filter(|peer| peer.is_open() && peer.member().is_some()).peekable();
        !self.votes()
            && !self.voting.is_sequenced()
            && members.peek().is_some()
            && members.all(|peer| peer.takes_nothing)
    }

    /// Returns what this voter knows when it votes.
    pub(crate) fn here(&self) -> Here<'_> {
        Here { config: self.config, me: self.id(), at: self.slot() }
    }
}
