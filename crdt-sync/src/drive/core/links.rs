//! Links that come and go, and the frames on them.

#[cfg(any(feature = "foca", feature = "relay"))]
use super::Machine;
use super::link::Outgoing;
use super::{Core, Data};
use crate::{FrameError, LinkKind, PeerId};

impl<S: Data> Core<S> {
    /// A link came up, whose other end has proved to be that of the certificate, if there is one; none where too many
    /// are, or nothing more comes of the node.
    pub(in crate::drive) fn link_up(&self, kind: LinkKind, certificate: Option<Vec<u8>>) -> Option<(PeerId, Outgoing)> {
        self.link_up_by(|replica, peer, now| {
            replica.peer_up(peer, kind, now);
            if let Some(certificate) = certificate {
                replica.set_certificate(peer, certificate);
            }
        })
    }

    /// Makes a link, and has `up` report it to the replica.
    pub(in crate::drive) fn link_up_by(
        &self,
        up: impl FnOnce(&mut crate::Replica<S>, PeerId, crate::Now),
    ) -> Option<(PeerId, Outgoing)> {
        self.input(|machine, now| {
            if machine.closed || self.has_failed() || machine.links.len() >= self.limits.links_max {
                return None;
            }
            machine.next_peer += 1;
            let (peer, link) = (PeerId(machine.next_peer), Outgoing::new());
            machine.links.insert(peer, link.clone());
            up(&mut machine.replica, peer, now);
            Some((peer, link))
        })
    }

    pub(in crate::drive) fn link_down(&self, peer: PeerId) {
        self.input(|machine, now| {
            let end = machine.ends.remove(&peer);
            let is_alone = machine.ends.is_empty();
            let is_linked = |replica| machine.ends.values().any(|end| *end == replica);
            machine.in_room(|room| room.lose(|replica| is_alone || end == Some(replica) && !is_linked(replica)));
            if let Some(link) = machine.links.remove(&peer) {
                link.cut();
                machine.replica.peer_down(peer, now);
                #[cfg(feature = "relay")]
                if let Some(presence) = &mut machine.presence {
                    presence.link_down(peer);
                }
                #[cfg(feature = "foca")]
                machine.note(crate::drive::net::tcp::Note::Closed(peer));
            }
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

    /// What peers say in gossip is passed on to the other links from now on.
    #[cfg(feature = "relay")]
    pub(in crate::drive) fn pass_on_presence(&self) {
        self.lock().presence = Some(crate::drive::relay::Presence::default());
    }

    /// The membership hears of links from now on.
    #[cfg(feature = "foca")]
    pub(in crate::drive) fn note_members(&self, notes: tokio::sync::mpsc::Sender<crate::drive::net::tcp::Note>) {
        self.lock().members = Some(notes);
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

#[cfg(feature = "foca")]
impl<S: Data> Machine<S> {
    /// Tells the membership, if there is one. Too much at once is left out: it is a protocol for messages that are lost.
    pub(super) fn note(&self, note: crate::drive::net::tcp::Note) {
        if let Some(members) = &self.members {
            let _ = members.try_send(note);
        }
    }
}

#[cfg(feature = "relay")]
impl<S: Data> Machine<S> {
    /// Tells the other links what one of them said, if this is a relay's.
    pub(super) fn pass_on(&mut self, from: PeerId, bytes: &[u8], now: crate::Now) {
        let Some(presence) = &mut self.presence else { return };
        if presence.takes(from, bytes, now.steady) {
            self.tell_links(bytes, Some(from));
        }
    }
}
