//! The links, and what is known of the peer at each. Others may read a [`Peer`], but only this part changes one.
//!
//! Each end begins with its introduction, an [`Open`]. A client may open the first repair at once, without waiting for
//! that of the server.
//!
//! A *home* is a server through which a client syncs and reaches the voters. A *hint link* leads to a shared message
//! system: it has many senders, and no repair runs on it.

mod frames;
#[cfg(feature = "drive")]
pub(super) mod lanes;
pub(super) mod peer;
mod progress;
mod queue;
#[cfg(feature = "relay")]
mod relay;
#[cfg(any(feature = "relay", feature = "sim"))]
mod sleep;

use std::collections::VecDeque;

use self::peer::{GREET_EVERY, Peer, Rank};
use self::queue::Held;
use crate::model::Model;
use crate::primitives::few::Few;
use crate::primitives::{Config, Event, LinkKind, Now, Open, PeerId, RefuseReason, Steady};
use crate::wire::Message;

pub(super) struct Links<S: Model> {
    peers: Few<PeerId, Peer>,
    #[cfg(feature = "drive")]
    lanes: lanes::Lanes,
    /// A link was up at some time.
    linked: bool,
    /// One of them was no hint link.
    had_peer: bool,
    /// One of them led to a home.
    had_home: bool,
    /// The last link with a repair right behind its introduction has ended before any repair succeeded.
    has_lost_first_repair: bool,
    /// One of them was a datagram link. Only those repeat their introduction.
    had_datagrams: bool,
    /// Keys the hash tables of what is read: ids and keys may be chosen to collide.
    seed: u64,
    /// The memo of the last hint link that went down. An application may open one such link for each frame.
    memo: crdt_core::internal::Memo,
    announce_due: Option<Steady>,
    held: VecDeque<Held<S>>,
    held_bytes: usize,
    ready: VecDeque<(PeerId, Message<S>)>,
    /// The pushes in `ready` that were encoded already, for another link.
    #[cfg(not(crdt_small))]
    broadcast: crate::wire::frame::broadcast::Broadcast<S>,
    /// The pieces of a frame that are still to be sent, the last one first.
    pieces: Vec<Transmit>,
    /// The dictionary of a link that is gone, for a fault.
    #[cfg(any(test, feature = "sim"))]
    kept_writer: Option<crate::wire::FrameWriter>,
}

/// A frame to send.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transmit {
    /// The link to send it on.
    pub peer: PeerId,
    /// The bytes of one frame, or of one datagram.
    pub frame: Vec<u8>,
}

impl<S: Model> Links<S> {
    /// Creates the part without any links. `seed` keys the hash tables of decoded data.
    pub(super) fn new(seed: u64) -> Self {
        Self {
            peers: Few::new(),
            #[cfg(feature = "drive")]
            lanes: lanes::Lanes::default(),
            linked: false,
            had_peer: false,
            had_home: false,
            has_lost_first_repair: false,
            had_datagrams: false,
            seed,
            memo: Default::default(),
            announce_due: None,
            held: VecDeque::new(),
            held_bytes: 0,
            ready: VecDeque::new(),
            #[cfg(not(crdt_small))]
            broadcast: crate::wire::frame::broadcast::Broadcast::new(),
            pieces: Vec::new(),
            #[cfg(any(test, feature = "sim"))]
            kept_writer: None,
        }
    }

    pub(super) fn peers(&self) -> &Few<PeerId, Peer> {
        &self.peers
    }

    pub(super) fn get(&self, link: PeerId) -> Option<&Peer> {
        self.peers.get(&link)
    }

    pub(super) fn was_linked(&self) -> bool {
        self.linked
    }

    /// Returns whether there ever was a link other than a hint link. Without one and without a disk, no log is kept, as
    /// nobody could request a record.
    pub(super) fn had_peer(&self) -> bool {
        self.had_peer
    }

    /// Returns whether there ever was a link to a home, so that this replica is a client.
    pub(super) fn had_home(&self) -> bool {
        self.had_home
    }

    /// Returns whether the last link that was repaired at once has ended before any repair succeeded. The next link
    /// then begins with a smaller message.
    pub(super) fn has_lost_first_repair(&self) -> bool {
        self.has_lost_first_repair
    }

    pub(super) fn seed(&self) -> u64 {
        self.seed
    }

    /// Returns when announcements are due, or an introduction has to be repeated on a datagram link.
    pub(super) fn due(&self) -> Option<Steady> {
        if !self.had_datagrams {
            return self.announce_due;
        }
        self.peers.values().filter_map(Peer::greet_again).chain(self.announce_due).min()
    }

    /// Changes a peer. Returns the default if its link is down.
    fn change<R: Default>(&mut self, link: PeerId, f: impl FnOnce(&mut Peer) -> R) -> R {
        self.peers.get_mut(&link).map_or_default(f)
    }

    /// Adds a link that has come up, and notes which kinds of links there have been.
    pub(super) fn add(&mut self, config: &Config, link: PeerId, kind: LinkKind, now: Now) {
        let mut peer = Peer::new(kind, config, self.seed, now.steady);

        // A new hint link goes on with the decoding cache of the last one.
        if kind == LinkKind::Hint {
            peer.reader.memo = core::mem::take(&mut self.memo);
        }

        self.peers.insert(link, peer);
        #[cfg(feature = "drive")]
        if self.near().is_some() {
            self.list_near();
        }

        self.linked = true;
        self.had_peer |= kind != LinkKind::Hint;
        self.had_datagrams |= kind == LinkKind::Datagram;
        #[cfg(any(test, feature = "sim"))]
        if faulty!(config, DictionaryKept)
            && let Some(writer) = self.kept_writer.take()
        {
            self.change(link, |peer| peer.writer = writer);
        }
    }

    /// Removes a link that is down, and drops its messages that wait for the disk.
    pub(super) fn remove(&mut self, link: PeerId) {
        let Some(gone) = self.peers.remove(&link) else { return };
        #[cfg(feature = "drive")]
        if self.near().is_some() {
            self.list_near();
        }

        self.held_bytes -= gone.held_bytes;
        self.held.retain(|held| held.peer != link);

        // A repair that is opened at once begins with a large message, which may be why the link has ended. If no
        // repair has succeeded, the next link begins with a smaller one.
        if gone.is_repaired_at_once {
            self.has_lost_first_repair = !gone.is_repaired;
        }

        // Keep the decoding cache for the next hint link.
        if gone.kind == LinkKind::Hint {
            self.memo = gone.reader.memo;
        }

        #[cfg(any(test, feature = "sim"))]
        if gone.kind == LinkKind::Stream {
            self.kept_writer = Some(gone.writer);
        }
    }

    /// Closes a link: nothing more is accepted from the peer or queued for it. If messages still wait for the disk, the
    /// driver is told to close it only after they are sent, as the last one is usually the refusal that says why.
    pub(super) fn end_link(&mut self, events: &mut VecDeque<Event>, peer: PeerId) {
        if let Some(link) = self.peers.get_mut(&peer) {
            link.closed = true;
            if link.held_bytes > 0 {
                return;
            }
        }
        events.push_back(Event::Close { peer });
    }

    pub(super) fn close_link(&mut self, events: &mut VecDeque<Event>, peer: PeerId, reason: RefuseReason) {
        events.push_back(Event::Incompatible { peer, reason });
        self.end_link(events, peer);
    }

    pub(super) fn set_backlog(&mut self, link: PeerId, bytes: usize) {
        self.change(link, |peer| peer.backlog = bytes);
    }

    pub(super) fn let_rest(&mut self, link: PeerId) {
        self.change(link, |peer| peer.may_rest = true);
    }

    pub(super) fn limit_frames(&mut self, link: PeerId, bytes_max: usize) {
        self.change(link, |peer| peer.path_bytes_max = bytes_max);
    }

    /// Lowers the rank of a peer. It never rises.
    pub(super) fn limit_rank(&mut self, link: PeerId, rank: Rank) {
        self.change(link, |peer| peer.rank = peer.rank.min(rank));
    }

    #[cfg(feature = "foca")]
    pub(super) fn refuse_strangers(&mut self, link: PeerId) {
        self.change(link, |peer| peer.must_be_known = true);
    }

    pub(super) fn set_certificate(&mut self, link: PeerId, certificate: Vec<u8>) {
        self.change(link, |peer| peer.certificate = Some(certificate));
    }

    /// Marks the peer on this link as a home.
    pub(super) fn set_home(&mut self, link: PeerId) {
        self.had_home = true;
        self.change(link, |peer| peer.is_home = true);
    }

    /// Notes that this side has opened the first repair right behind its introduction.
    pub(super) fn note_repaired_at_once(&mut self, link: PeerId) {
        self.change(link, |peer| peer.is_repaired_at_once = true);
    }

    /// Stores a peer's introduction, and returns its previous one.
    pub(super) fn note_open(&mut self, link: PeerId, open: Open) -> Option<Open> {
        let peer = self.peers.get_mut(&link)?;
        if !peer.is(open.replica) {
            // What was known of another replica at this end says nothing of this one.
            peer.forget();
        }
        peer.writer.meet(&open);
        peer.open.replace(open)
    }

    /// Handles a repeated introduction: the peer may not have heard this side's. Returns whether to repeat that.
    pub(super) fn note_repeated_open(&mut self, link: PeerId, now: Now) -> bool {
        let Some(peer) = self.peers.get_mut(&link) else { return false };
        // After other frames, one greeting may be a copy. More in a row come from a new run, which has heard nothing.
        let was_heard = core::mem::take(&mut peer.confirmed);
        let is_due = peer.kind == LinkKind::Datagram && !was_heard && now.steady - peer.greeted >= GREET_EVERY;
        if is_due {
            peer.greeted = now.steady;
        }
        is_due
    }

    /// Returns the links on which this side has to introduce itself again, as nothing was heard yet.
    pub(super) fn take_unheard(&mut self, now: Now) -> Vec<PeerId> {
        let mut unheard = Vec::new();
        for (link, peer) in self.peers.iter_mut() {
            if peer.greet_again().is_some_and(|due| due <= now.steady) {
                peer.greeted = now.steady;
                unheard.push(*link);
            }
        }
        unheard
    }

    pub(super) fn note_knows_another(&mut self, link: PeerId) {
        self.change(link, |peer| peer.knows_another = true);
    }

    /// Returns whether that is news.
    pub(super) fn note_takes_nothing(&mut self, link: PeerId) -> bool {
        self.change(link, |peer| !core::mem::replace(&mut peer.takes_nothing, true))
    }

    /// Sets whether the peer was asked for an id, and returns whether it was before.
    pub(super) fn set_borrowing(&mut self, link: PeerId, is_borrowing: bool) -> bool {
        self.change(link, |peer| core::mem::replace(&mut peer.borrowing, is_borrowing))
    }

    pub(super) fn admits_borrowing(&mut self, link: PeerId, now: Now) -> bool {
        self.change(link, |peer| peer.borrows.admits(now.steady))
    }

    pub(super) fn admits_ask_for_rights(&mut self, link: PeerId, now: Now) -> bool {
        self.change(link, |peer| peer.rights.admits(now.steady))
    }
}
