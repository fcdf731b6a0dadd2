//! The replica of a node, awake or asleep.
//!
//! A relay lets an idle replica sleep: it drops its data from memory, and keeps its links. The methods here are the
//! inputs that work in both states. Each forwards to the method of the same name.

use std::ops::{Deref, DerefMut};

use crdt_core::ReplicaId;

use crate::drive::core::any::AnyReplica;
use crate::model::Erased;
use crate::primitives::{FrameError, Now, PeerId};
use crate::replica::Sleeping;

/// The replica in either state. `Driver::lock` wakes it, so its callers can treat it as a replica. After
/// `Driver::lock_without_waking`, only the methods here may be called.
pub(in crate::drive::core) enum Resident {
    Awake(Box<AnyReplica>),
    Asleep(Box<Sleeping<Erased>>),
    /// For the moment in which its parts move from one to the other.
    Moving,
}

const NOT_AWAKE: &str = "whoever needs the data takes the lock that wakes it";

pub(in crate::drive::core) fn resident(replica: AnyReplica) -> Resident {
    Resident::Awake(Box::new(replica))
}

impl Deref for Resident {
    type Target = AnyReplica;

    #[inline]
    fn deref(&self) -> &AnyReplica {
        let Self::Awake(replica) = self else { unreachable!("{NOT_AWAKE}") };
        replica
    }
}

impl DerefMut for Resident {
    #[inline]
    fn deref_mut(&mut self) -> &mut AnyReplica {
        let Self::Awake(replica) = self else { unreachable!("{NOT_AWAKE}") };
        replica
    }
}

impl Resident {
    #[inline]
    pub(in crate::drive::core) fn is_asleep(&self) -> bool {
        matches!(self, Self::Asleep(_))
    }

    pub(in crate::drive::core) fn id(&self) -> ReplicaId {
        match self {
            Self::Asleep(sleeping) => sleeping.id(),
            awake => AnyReplica::id(awake),
        }
    }

    /// Counts the new records that have come from a peer.
    pub(in crate::drive::core) fn records_from(&self, peer: PeerId) -> u64 {
        match self {
            Self::Asleep(sleeping) => sleeping.records_from(peer),
            awake => AnyReplica::records_from(awake, peer),
        }
    }

    /// Handles a frame from a peer. A sleeping replica defers one that needs its data, and so returns no error.
    pub(in crate::drive::core) fn handle_message(
        &mut self,
        from: PeerId,
        frame: &[u8],
        now: Now,
    ) -> Result<(), FrameError> {
        let Self::Asleep(sleeping) = self else { return AnyReplica::handle_message(self, from, frame, now) };
        sleeping.handle_message(from, frame, now);
        Ok(())
    }

    /// Notes that a frame is still arriving. A sleeping replica runs no repair that could time out.
    pub(in crate::drive::core) fn note_receiving(&mut self, from: PeerId, now: Now) {
        if !self.is_asleep() {
            AnyReplica::note_receiving(self, from, now);
        }
    }

    /// Returns whether a link was closed on a stranger. A sleeping replica is in no group.
    #[cfg(feature = "foca")]
    pub(in crate::drive::core) fn has_turned_away(&self, link: PeerId) -> bool {
        !self.is_asleep() && AnyReplica::has_turned_away(self, link)
    }

    pub(in crate::drive::core) fn handle_timeout(&mut self, now: Now) {
        match self {
            Self::Asleep(sleeping) => sleeping.handle_timeout(now),
            awake => AnyReplica::handle_timeout(awake, now),
        }
    }

    pub(in crate::drive::core) fn peer_down(&mut self, peer: PeerId, now: Now) {
        match self {
            Self::Asleep(sleeping) => sleeping.peer_down(peer),
            awake => AnyReplica::peer_down(awake, peer, now),
        }
    }

    /// Returns whether gossip from one link goes on by another. A replica that can sleep is in no group.
    pub(in crate::drive::core) fn forwards_gossip(&self, from: PeerId, to: PeerId) -> bool {
        self.is_asleep() || AnyReplica::forwards_gossip(self, from, to)
    }

    pub(in crate::drive::core) fn gossip(&mut self, peer: PeerId, bytes: Vec<u8>) {
        match self {
            Self::Asleep(sleeping) => sleeping.gossip(peer, bytes),
            awake => AnyReplica::gossip(awake, peer, bytes),
        }
    }

    /// Sets the limits on the document's stored bytes and on its memory.
    pub(in crate::drive::core) fn set_quota(&mut self, bytes_max: u64, memory_max: u64) {
        match self {
            Self::Asleep(sleeping) => sleeping.set_quota(bytes_max, memory_max),
            awake => {
                AnyReplica::set_quota(awake, bytes_max);
                awake.set_memory_quota(memory_max);
            }
        }
    }

    /// Reports how many bytes wait to be sent to a peer.
    pub(in crate::drive::core) fn set_backlog(&mut self, peer: PeerId, bytes: usize) {
        match self {
            Self::Asleep(sleeping) => sleeping.set_backlog(peer, bytes),
            awake => AnyReplica::set_backlog(awake, peer, bytes),
        }
    }
}
