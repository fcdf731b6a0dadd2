//! Links that come and go, and the frames on them.

use super::link::Outgoing;
use super::{Driver, Machine};
use crate::terms::{FrameError, LinkKind, PeerId};

impl Driver {
    /// A link came up, whose other end has proved to be that of the certificate, if there is one; none where too many
    /// are, or nothing more comes of the node.
    pub(in crate::drive) fn link_up(&self, kind: LinkKind, certificate: Option<Vec<u8>>) -> Option<(PeerId, Outgoing)> {
        self.input(|machine, now| {
            let (peer, link) = self.add_link(machine)?;
            machine.replica.peer_up(peer, kind, now);
            if let Some(certificate) = certificate {
                machine.replica.set_certificate(peer, certificate);
            }
            Some((peer, link))
        })
    }

    pub(super) fn add_link(&self, machine: &mut Machine) -> Option<(PeerId, Outgoing)> {
        if machine.closed || self.has_failed() || machine.links.len() >= self.limits.links_max {
            return None;
        }
        machine.next_peer += 1;
        let (peer, link) = (PeerId(machine.next_peer), Outgoing::new());
        machine.links.insert(peer, link.clone());
        Some((peer, link))
    }

    pub(in crate::drive) fn link_down(&self, peer: PeerId) {
        self.input(|machine, now| {
            let Some(link) = machine.links.remove(&peer) else { return };
            link.cut();
            machine.replica.peer_down(peer, now);
            let end = machine.ends.remove(&peer);
            let is_linked = |replica| machine.ends.values().any(|end| *end == replica);
            let is_lost = |replica| machine.ends.is_empty() || end == Some(replica) && !is_linked(replica);
            machine.observers.iter_mut().for_each(|observer| observer.link_down(peer, &is_lost));
        });
    }

    /// A frame came in.
    pub(in crate::drive) fn receive(&self, peer: PeerId, frame: &[u8]) -> Result<(), FrameError> {
        let take = || {
            self.input(|machine, now| {
                if !machine.links.contains_key(&peer) {
                    return Err(FrameError::Closed);
                }
                machine.replica.handle_message(peer, frame, now)
            })
        };
        #[cfg(feature = "relay")]
        let take = || super::aside::run(take);
        take()
    }

    /// Frames to there are kept this short, as far as single entries are.
    pub(in crate::drive) fn limit_frames(&self, peer: PeerId, bytes_max: usize) {
        self.lock().replica.limit_frames(peer, bytes_max);
    }

    /// The peer asks voters for this node.
    #[cfg(feature = "websocket")]
    pub(in crate::drive) fn set_home(&self, peer: PeerId) {
        self.lock().replica.set_home(peer);
    }

    /// A frame was written: as much less waits on that link.
    pub(in crate::drive) fn sent(&self, peer: PeerId) {
        let mut machine = self.lock();
        if let Some(waits) = machine.links.get(&peer).map(Outgoing::bytes) {
            machine.replica.set_backlog(peer, waits);
        }
    }

    /// Sends bytes of the membership protocol.
    #[cfg(feature = "foca")]
    pub(in crate::drive) fn gossip(&self, peer: PeerId, bytes: Vec<u8>) {
        self.input(|machine, _| machine.replica.gossip(peer, bytes));
    }

    /// Whether a link is up.
    #[cfg(feature = "foca")]
    pub(in crate::drive) fn has_link(&self, peer: PeerId) -> bool {
        self.lock().links.contains_key(&peer)
    }
}
