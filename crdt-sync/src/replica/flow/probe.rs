//! Shows the simulator the internals of a replica that its checks need.

use crdt_core::clocks::Dot;

use crate::model::Model;
use crate::primitives::{Call, Own};
use crate::replica::Replica;

/// What is held on behalf of others.
pub(crate) struct Load {
    pub(crate) links: usize,
    /// Bytes of messages that wait for the disk, to all peers.
    pub(crate) all_links_bytes: usize,
    /// The same, to the one with the most.
    pub(crate) heaviest_link_bytes: usize,
    pub(crate) repairs: usize,
    /// Bytes of entries that came in one unfinished repair.
    pub(crate) heaviest_repair_bytes: usize,
    /// Bytes of entries that came in cut ones.
    pub(crate) staged_bytes: usize,
    pub(crate) roster: usize,
}

impl<S: Model> Replica<S> {
    /// Returns whether its store failed: it takes nothing in any more.
    pub(crate) fn has_failed(&self) -> bool {
        self.journal.has_failed()
    }

    /// Returns what is buffered on behalf of peers, for the checks that it is bounded.
    pub(crate) fn load(&self) -> Load {
        let (repairs, heaviest_repair, staged) = self.delivery.repairs.load();
        Load {
            links: self.links.peers().len(),
            all_links_bytes: self.links.peers().values().map(|peer| peer.held_bytes).sum(),
            heaviest_link_bytes: self.links.peers().values().map(|peer| peer.held_bytes).max().unwrap_or(0),
            repairs,
            heaviest_repair_bytes: heaviest_repair,
            staged_bytes: staged,
            roster: self.roster.active().count(),
        }
    }

    pub(crate) fn slots_taken(&mut self) -> Vec<(Own, u64)> {
        self.order.slots_taken()
    }

    /// Returns the dots, the hash and the delta of the commit that was proposed by this call, while it waits for its
    /// slot.
    pub(crate) fn proposal(&self, commit: Call) -> Option<(Own, u64, S::Delta)> {
        self.order.proposal(commit)
    }

    pub(crate) fn checkpoint_firsts(&self) -> Vec<Dot> {
        self.rescue.checkpoint_firsts(&self.state)
    }

    /// Returns whether edits have taken effect here whose batch is still to be made.
    pub(crate) fn has_batch_put_off(&self) -> bool {
        self.journal.is_put_off()
    }

    /// Returns whether this dot was received, but the log has no record that begins with it. No proof can be given for
    /// it then.
    pub(crate) fn lacks_record_of(&self, dot: Dot) -> bool {
        self.journal.received().contains(dot) && self.journal.log().hash_of(dot).is_none()
    }

    /// Makes a replica that was just opened behave as that of a page does. It goes on writing rows for the simulated disk.
    pub(crate) fn act_as_page(&mut self, is_shared: bool) {
        self.rescue.keep_hashes(&self.state, self.journal.log());
        self.journal.deny_rows();
        self.guard_edits(self.unsent(), is_shared);
    }
}
