//! What only a relay asks of a sleeping replica.

use super::Sleeping;
use crate::model::Model;
use crate::primitives::PeerId;
use crate::replica::Replica;
use crate::replica::links::peer::Peer;
use crate::wire::Message;

impl<S: Model> Sleeping<S> {
    /// Turns this into a failed replica, as the store could not be loaded. That takes no input, and panics if its data
    /// is read.
    pub(crate) fn give_up(self) -> Replica<S> {
        let state = self.data.state_with_seed(0);
        let (mut replica, _) = self.into_replica(state);
        replica.persist_failed(replica.journal.last_ticket());
        replica
    }

    /// Estimates the memory that the sleeping replica takes, with its links.
    pub(crate) fn memory_bytes(&self) -> usize {
        /// A run of dots in a set.
        const RUN_BYTES: usize = 40;
        /// The version, the received and the durable dots, the stable ones, and the newest of a repair.
        const SETS: usize = 5;
        let of_link = |peer: &Peer| size_of::<Peer>() + peer.reader.past_bytes() + RUN_BYTES * peer.acked.run_count();
        let links: usize = self.links.peers().values().map(of_link).sum();
        size_of::<Self>() + SETS * RUN_BYTES * self.state.seen.run_count() + links
    }

    pub(crate) fn gossip(&mut self, peer: PeerId, bytes: Vec<u8>) {
        self.send(peer, Message::Gossip(bytes));
    }

    /// Changes the limits on the encoded size and on the memory of the data, without waking the replica.
    pub(crate) fn set_quota(&mut self, bytes_max: u64, memory_max: u64) {
        self.quota.set(bytes_max);
        self.quota.set_memory(memory_max);
    }

    pub(crate) fn set_backlog(&mut self, peer: PeerId, bytes: usize) {
        self.links.set_backlog(peer, bytes);
    }

    /// Returns how many records this link has brought that were new here.
    pub(crate) fn records_from(&self, peer: PeerId) -> u64 {
        self.links.get(peer).map_or(0, |peer| peer.records_fresh)
    }

    pub(crate) fn stats(&self) -> crate::wire::Stats {
        self.stats.clone()
    }
}
