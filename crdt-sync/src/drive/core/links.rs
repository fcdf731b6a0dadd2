//! Adds and removes the links of a node, and passes their frames to the replica.

use super::any::AnyReplica;
use super::link::Outgoing;
use super::{Driver, Machine};
use crate::primitives::{FrameError, LinkKind, Now, PeerId};

impl Driver {
    /// Adds a link over a stream, and lets `prepare` configure it in the replica. Returns its id and its outgoing
    /// queue, or `None` if there are too many links or the node has ended.
    pub(crate) fn link_up(&self, prepare: impl FnOnce(&mut AnyReplica, PeerId, Now)) -> Option<(PeerId, Outgoing)> {
        self.input(|machine, now| {
            let (peer, link) = self.add_link(machine)?;
            machine.replica.peer_up(peer, LinkKind::Stream, now);
            prepare(&mut machine.replica, peer, now);
            Some((peer, link))
        })
    }

    /// Registers an outgoing queue under a new peer id. Returns `None` if the node has ended or has too many links.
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

    /// Removes a link and drops its queue. Reports that to the replica and the observers.
    pub(crate) fn link_down(&self, peer: PeerId) {
        self.input_without_waking(|machine, now| {
            let Some(link) = machine.links.remove(&peer) else { return };
            link.cut();
            machine.replica.peer_down(peer, now);

            // Tell the observers which replicas are cut off. A replica is cut off if this was the last direct link to
            // it, or the last link of all.
            let remote_id = machine.remote_ids.remove(&peer);
            let is_linked = |replica| machine.remote_ids.values().any(|other| *other == replica);
            let is_lost = |replica| machine.remote_ids.is_empty() || remote_id == Some(replica) && !is_linked(replica);
            for observer in &mut machine.observers {
                observer.link_down(peer, &is_lost);
            }
            // The observers may have messages about that for the other links.
            machine.send_addressed();
        });
    }

    /// Hands a frame that has arrived on a link to the replica. Fails if the link is gone, or the replica refuses the
    /// frame.
    pub(crate) fn receive(&self, peer: PeerId, frame: &[u8]) -> Result<(), FrameError> {
        self.input_without_waking(|machine, now| {
            if !machine.links.contains_key(&peer) {
                return Err(FrameError::Closed);
            }
            machine.replica.handle_message(peer, frame, now)
        })
    }

    /// Counts the new records that have come on a link so far. The link's rate limit is charged by that count.
    #[cfg(feature = "tcp")]
    pub(crate) fn records_from(&self, peer: PeerId) -> u64 {
        self.lock_without_waking().replica.records_from(peer)
    }

    /// Limits the length of the frames on a link. A single entry may still be longer.
    pub(crate) fn limit_frames(&self, peer: PeerId, bytes_max: usize) {
        self.lock().replica.limit_frames(peer, bytes_max);
    }

    /// Reports a link's smaller backlog to the replica, after its writer has sent a frame. It does not wait for the
    /// lock: if that is taken, the update is posted to the node.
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
            core.post(move |core| note(core, &mut core.lock_without_waking()));
        }
    }

    /// Notes that a frame is still arriving on a link.
    pub(crate) fn receiving(&self, peer: PeerId) {
        self.input_without_waking(|machine, now| machine.replica.note_receiving(peer, now));
    }

    /// Sends bytes of the membership protocol.
    #[cfg(feature = "foca")]
    pub(crate) fn gossip(&self, peer: PeerId, bytes: Vec<u8>) {
        self.input(|machine, _| machine.replica.gossip(peer, bytes));
    }

    /// Lists the open links, each with the replica at its other end. The membership protocol starts from those.
    #[cfg(feature = "foca")]
    pub(crate) fn ends(&self) -> Vec<(PeerId, crdt_core::ReplicaId)> {
        self.lock().remote_ids.iter().map(|(peer, replica)| (*peer, *replica)).collect()
    }
}
