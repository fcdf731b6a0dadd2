//! A proof that a store was put back, which needs no file system and no log.
//!
//! Each opening of a store draws a nonce, [`Open::instance`](crate::Open::instance). The store keeps the nonces of its last
//! openings, each with the counter at which it began. A peer keeps the last nonce that it has heard under an id, and how far
//! that id was then. When the id comes back with another nonce, the peer tells it both. If the store does not know that the
//! opening got so far, it is an older copy, and gives up the id.
//!
//! This also works after the store has used the lost dots again. By then no set of dots shows that anything is wrong.
//!
//! A store that does know it sends the message back. Only then does the peer forget the earlier opening, so a lost datagram
//! loses no proof. A datagram does not name its opening. If a peer misses an introduction, or gets an old one late, it credits the
//! wrong opening. That costs an id at worst, and no edit.

use crdt_core::{Dot, DotSet, DotStore, ReplicaId};

use super::Replica;
use crate::peer::Peer;
use crate::{LinkKind, Message, Meta, Now, Opening, PeerId};

/// How many own openings a store keeps; one with a former id counts twice. It does not notice a roll-back that lies further back.
const OWN_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Openings {
    /// The openings of this store, oldest first, each with the last counter of its id when it began.
    pub(super) own: Vec<Opening>,
    /// One opening for each peer, with the last counter that it was heard to have. The one that was heard last comes last.
    heard: Vec<Opening>,
}

impl Openings {
    /// Adds a new opening under these ids, each with its last counter.
    pub(super) fn open(meta: Option<&Meta>, nonce: u64, ids: impl Iterator<Item = (ReplicaId, u64)>) -> Self {
        let (own, heard) = meta.map(|meta| (meta.openings.clone(), meta.heard.clone())).unwrap_or_default();
        let mut openings = Self { own, heard };
        ids.for_each(|(replica, last)| openings.begin(Opening { replica, nonce, last }));
        openings
    }

    /// This opening may write under an id from now on.
    pub(super) fn begin(&mut self, opening: Opening) {
        if !self.own.contains(&opening) {
            self.own.push(opening);
            self.own.drain(..self.own.len().saturating_sub(OWN_MAX));
        }
    }

    /// Whether this store has never been as far as a peer has heard.
    pub(super) fn is_behind(&self, heard: Opening) -> bool {
        let own: Vec<&Opening> = self.own.iter().filter(|own| own.replica == heard.replica).collect();
        // An opening ended where the next one began. One that is not known has to be older than all that are.
        let next = own.iter().rposition(|own| own.nonce == heard.nonce).map_or(0, |at| at + 1);
        own.get(next).is_some_and(|next| heard.last > next.last)
    }
}

/// Notes how far the replica at a link has got, among at most `count_max` others. Returns whether that is new.
fn note(heard: &mut Vec<Opening>, peer: &Peer, received: &DotSet, count_max: usize) -> bool {
    let is_trusted = peer.member().is_some() && !peer.only_reads;
    let Some(open) = peer.open.as_ref().filter(|_| is_trusted) else { return false };
    // Only edits that are here count: a mere claim must not cost another replica its id.
    let last = peer.acked.last(open.replica).min(received.last(open.replica));
    let new = Opening { replica: open.replica, nonce: open.instance, last };
    // An opening without new edits loses none. An older opening stays until the peer has confirmed it.
    let stays = |old: &Opening| old.last >= new.last || old.nonce != new.nonce && peer.confirmed_opening != Some(*old);
    if new.last == 0 || heard.iter().any(|old| old.replica == new.replica && stays(old)) {
        return false;
    }
    heard.retain(|old| old.replica != new.replica);
    heard.push(new);
    heard.drain(..heard.len().saturating_sub(count_max));
    true
}

impl<S: DotStore> Replica<S> {
    /// What the store keeps of the openings of others, including those that are linked now.
    pub(super) fn heard_openings(&self) -> Vec<Opening> {
        let mut heard = self.openings.heard.clone();
        for peer in self.peers.values().filter(|_| self.unshown.is_on) {
            note(&mut heard, peer, &self.received, self.config.limits.links_max);
        }
        heard
    }

    /// The replica at this link leaves.
    pub(super) fn remember_opening(&mut self, link: PeerId) {
        if let Some(peer) = self.peers.get(&link).filter(|_| self.unshown.is_on) {
            self.pending.meta |= note(&mut self.openings.heard, peer, &self.received, self.config.limits.links_max);
        }
    }

    /// Another opening, or another id, has introduced itself at a link.
    pub(super) fn meet_opening(&mut self, from: PeerId, id: ReplicaId) {
        // The link of the earlier opening may not be known to be down yet.
        let is_earlier = |(link, peer): &(&PeerId, &Peer)| **link != from && peer.is(id);
        let earlier: Vec<PeerId> = self.peers.iter().filter(is_earlier).map(|(link, _)| *link).collect();
        earlier.into_iter().for_each(|link| self.remember_opening(link));
        self.peers.get_mut(&from).into_iter().for_each(|peer| peer.confirmed_opening = None);
    }

    /// A repair ends. A datagram may have been lost, and the last edits of the earlier opening may have only just arrived.
    pub(super) fn tell_opening_again(&mut self, to: PeerId) {
        if self.peers.get(&to).is_some_and(|peer| peer.kind == LinkKind::Datagram || !peer.is_repaired) {
            self.tell_opening(to);
        }
    }

    /// Tells the replica at a link what was heard of its id before its present opening, unless it has confirmed that.
    pub(super) fn tell_opening(&mut self, to: PeerId) {
        let Some(peer) = self.peers.get(&to).filter(|peer| peer.member().is_some()) else { return };
        let is_earlier = |heard: &&Opening| {
            peer.open.as_ref().is_some_and(|open| heard.replica == open.replica && heard.nonce != open.instance)
        };
        let earlier = self.openings.heard.iter().find(is_earlier).copied();
        if let Some(earlier) = earlier.filter(|earlier| peer.confirmed_opening != Some(*earlier)) {
            self.send(to, Message::Heard(earlier));
        }
    }

    /// A peer says how far it has heard an earlier opening of this store to be, or confirms what it was told of its own.
    pub(super) fn check_opening(&mut self, from: PeerId, heard: Opening, now: Now) {
        if heard.replica != self.writer.id() {
            self.peers.get_mut(&from).into_iter().for_each(|peer| peer.confirmed_opening = Some(heard));
        } else if self.unshown.is_on && self.openings.is_behind(heard) {
            self.identity_lost(Dot::new(heard.replica, heard.last), now);
        } else if self.has_room(from) {
            self.send(from, Message::Heard(heard));
        }
    }
}
