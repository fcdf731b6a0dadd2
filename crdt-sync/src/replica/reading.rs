//! Links on which one end only reads.
//!
//! ```text
//! reader ── Open ───────────►                                  server
//!        ◄── Open, Refuse (read only): the reader is told at once
//!        ── Hello ──────────►
//!        ◄── what the reader lacks, as in any repair
//!        ── Done ───────────►   and its own edits stay where they are
//! ```
//! The server takes nothing that a reader says about the data. A reader with edits of its own differs from the server
//! for as long as it has them. Both know that, so neither opens repairs for the sake of those edits.

use crdt_core::DotStore;

use super::Replica;
use crate::peer::{Peer, Rank};
use crate::{Event, Now, PeerId, RefuseReason};

impl<S: DotStore> Replica<S> {
    /// Makes the peer on this link read-only: it receives all edits, and this replica accepts none of its own. The peer
    /// is told and reports [`Event::ReadOnly`]. Call this after [`peer_up`](Self::peer_up) and before the peer's first
    /// frame.
    pub fn limit_to_reading(&mut self, peer: PeerId, now: Now) {
        let Some(link) = self.peers.get_mut(&peer) else { return };
        link.rank = Rank::Reader;
        self.repairs.make_one_way(peer, now.steady);
        self.say_refused(peer, 0, RefuseReason::ReadOnly);
    }

    /// Whether this replica may only read at all replicas that could take its commits to the voters.
    pub(super) fn may_not_commit(&self) -> bool {
        let mut members = self.peers.values().filter(|peer| peer.is_open() && peer.member().is_some()).peekable();
        !self.votes() && !self.is_sequenced() && members.peek().is_some() && members.all(|peer| peer.takes_nothing)
    }

    /// The other end takes none of this replica's edits.
    pub(super) fn told_to_read(&mut self, from: PeerId, now: Now) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        if core::mem::replace(&mut peer.takes_nothing, true) {
            return;
        }
        self.repairs.make_one_way(from, now.steady);
        self.events.push_back(Event::ReadOnly { peer: from });
        self.take_back_proposals(from, now);
        // The other end never opens a repair with a reader.
        self.repair_with(from, now);
    }

    /// Whether a repair that this side opens without need could change anything.
    pub(super) fn is_worth_a_repair(&self, peer: &Peer) -> bool {
        let lacks_nothing = || peer.acked.is_subset(&self.received);
        let has_unsent = || !self.received.is_subset(&peer.acked);
        !(peer.only_reads() || peer.takes_nothing && has_unsent() && lacks_nothing())
    }
}
