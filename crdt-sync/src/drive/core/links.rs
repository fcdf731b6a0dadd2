//! Links that come and go, and the frames on them.

use super::any::AnyReplica;
use super::link::Outgoing;
use super::{Driver, Machine};
use crate::types::{FrameError, LinkKind, Now, PeerId};

impl Driver {
    /// A stream came up, and `prepare` tells the replica more about it. Returns `None` if there are too many links, or
    /// nothing more comes of the node.
    pub(crate) fn link_up(&self, prepare: impl FnOnce(&mut AnyReplica, PeerId, Now)) -> Option<(PeerId, Outgoing)> {
        self.input(|machine, now| {
            let (peer, link) = self.add_link(machine)?;
            machine.replica.peer_up(peer, LinkKind::Stream, now);
            prepare(&mut machine.replica, peer, now);
            Some((peer, link))
        })
    }

    pub(super) fn add_link(&self, machine: &mut Machine) -> Option<(PeerId, Outgoing)> {
        if self.is_closed() || machine.links.len() >= self.limits.links_max {
            return None;
        }
        machine.next_peer += 1;
        let peer = PeerId(machine.next_peer);
        let link = Outgoing::new();
        machine.links.insert(peer, link.clone());
        Some((peer, link))
    }

    pub(crate) fn link_down(&self, peer: PeerId) {
        self.input_as_it_is(|machine, now| {
            let Some(link) = machine.links.remove(&peer) else { return };
            link.cut();
            machine.replica.peer_down(peer, now);
            let end = machine.ends.remove(&peer);
            let is_linked = |replica| machine.ends.values().any(|end| *end == replica);
            let is_lost = |replica| machine.ends.is_empty() || end == Some(replica) && !is_linked(replica);
            machine.observers.iter_mut().for_each(|observer| observer.link_down(peer, &is_lost));
            machine.send_addressed();
        });
    }

    /// A frame came in.
    pub(crate) fn receive(&self, peer: PeerId, frame: &[u8]) -> Result<(), FrameError> {
        self.input_as_it_is(|machine, now| {
            if !machine.links.contains_key(&peer) {
                return Err(FrameError::Closed);
            }
            machine.replica.handle_message(peer, frame, now)
        })
    }

    /// How many new records have come on a link.
    #[cfg(feature = "tcp")]
    pub(crate) fn records_from(&self, peer: PeerId) -> u64 {
        self.lock_as_it_is().replica.records_from(peer)
    }

    /// Frames to there are kept this short, as far as single entries are.
    pub(crate) fn limit_frames(&self, peer: PeerId, bytes_max: usize) {
        self.lock().replica.limit_frames(peer, bytes_max);
    }

    /// A frame was written: as much less waits on that link.
    pub(crate) fn sent(&self, peer: PeerId) {
        let note = move |core: &Self, machine: &mut Machine| {
            if let Some(waits) = machine.links.get(&peer).map(Outgoing::bytes) {
                machine.replica.set_backlog(peer, core.backlog(waits));
            }
        };
        // This is too little work to wake a worker for.
        if let Ok(mut machine) = self.machine.try_lock() {
            note(self, &mut machine);
        } else if let Some(core) = self.this.upgrade() {
            core.post(move |core| note(core, &mut core.lock_as_it_is()));
        }
    }

    /// Sends bytes of the membership protocol.
    #[cfg(feature = "foca")]
    pub(crate) fn gossip(&self, peer: PeerId, bytes: Vec<u8>) {
        self.input(|machine, _| machine.replica.gossip(peer, bytes));
    }

    /// The open links, each with the replica at its other end.
    #[cfg(feature = "foca")]
    pub(crate) fn ends(&self) -> Vec<(PeerId, crdt_core::ReplicaId)> {
        self.lock().ends.iter().map(|(peer, replica)| (*peer, *replica)).collect()
    }
}
