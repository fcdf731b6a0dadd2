//! What a replica does only at a relay: it announces voters, stands for the relay's id, and accounts for its memory.

mod guest;

use crdt_core::ReplicaId;

use crate::model::Model;
use crate::primitives::{Now, PeerId};
use crate::replica::Replica;
use crate::replica::voting::{Alone, Mandate};

impl<S: Model> Replica<S> {
    /// Makes this the replica of a relay, which tells its clients who votes. If it has no voters, `alone` lets its
    /// store be the only one. `former` are the ids of the stores from whose backups that store was restored.
    pub(crate) fn announce_voters(&mut self, alone: Option<Alone>, former: &[ReplicaId], now: Now) {
        self.voting.serve(alone, former);
        self.update_voters(now);
    }

    /// Explains why this relay offers no voter although a call needs one: returns the mandate of its store, which does
    /// not cover this scope. Returns `None` if there are voters or a sequencer, none were needed, or the store does not
    /// vote alone. The relay warns its operator of that.
    pub(crate) fn abstention(&self) -> Option<Mandate> {
        let has_none = self.voting.seeks() && self.config.voters.is_none() && !self.voting.is_sequenced();
        if has_none { Some(self.voting.alone()?.mandate) } else { None }
    }

    /// Makes this voter's word on what is newest count only once a batch is durable that began after the question. That
    /// is for a store which another replica can take over, and which refuses the batches of this one then.
    pub(crate) fn fence_answers(&mut self) {
        self.voting.fence_answers();
    }

    /// Wants to write under this id, which somebody else has kept for it: a relay has one for all its documents. Whether
    /// this store had used it before and was lost, only others can tell. So it is treated like an id from before a start of
    /// the machine: it is taken, with its vote, once enough voters have brought what they have.
    pub(crate) fn stand_as(&mut self, id: ReplicaId) {
        let was_used = self.journal.received().last(id) > 0 || self.roster.retired().contains_key(&id);
        if self.identity.stand_as(&self.config, id, was_used) {
            self.journal.save_meta();
        }
    }

    /// Stands for an id like [`stand_as`](Self::stand_as), in the place of a store that is lost and may have written
    /// under it.
    pub(crate) fn inherit(&mut self, id: ReplicaId) {
        self.identity.note_heir();
        if self.identity.stand_as(&self.config, id, self.roster.retired().contains_key(&id)) {
            self.journal.save_meta();
        }
    }

    /// Returns whether it is one of the voters, perhaps one that has no vote yet.
    pub(crate) fn stands(&self) -> bool {
        self.identity.stands(&self.config)
    }

    /// Returns whether it has accepted a commit, and does not know yet what came of it.
    pub(crate) fn awaits_decision(&self) -> bool {
        self.order.open_slot(&self.view()).is_some()
    }

    /// Makes `owners` check the ids of the peer on this link. Call this before you pass in the first frame.
    pub(crate) fn set_owners(&mut self, peer: PeerId, owners: std::sync::Arc<dyn crate::replica::Owners>) {
        self.links.set_owners(peer, owners);
    }

    /// Makes this replica form no group on the links that come up from now on. A relay calls this: its cluster is
    /// small, and a group's heartbeats would wake its sleeping documents.
    pub(crate) fn stay_out_of_groups(&mut self) {
        self.group.exclude();
    }

    /// Makes the quota also limit the memory that the data takes. `seed` is a random number for hash tables.
    pub(crate) fn limit_memory(&mut self, bytes_max: u64, seed: u64) {
        self.quota.limit_memory(bytes_max, seed);
    }

    /// Changes the limit that [`limit_memory`](Self::limit_memory) has set.
    pub(crate) fn set_memory_quota(&mut self, bytes_max: u64) {
        self.quota.set_memory(bytes_max);
    }

    /// Returns the amount of entries that unfinished repairs hold in memory. A relay charges it to its memory budget.
    pub(crate) fn unmerged(&self) -> crate::repair::Amount {
        self.delivery.repairs.unmerged()
    }

    /// Returns the bytes that are buffered for long messages which have arrived only in part. A relay charges them to
    /// its memory budget.
    pub(crate) fn unfinished_bytes(&self) -> usize {
        self.links.unfinished_bytes()
    }
}

#[cfg(test)]
mod tests;
