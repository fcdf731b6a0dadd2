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
//! loses no proof.
//!
//! A datagram does not name its opening, and an introduction may outlive its sender. So on a datagram link the peer first has the
//! present opening confirmed in the same way, with the counter 0. It can still credit the wrong opening: if it keeps the link
//! over a restart, misses the new introduction, and happens to send its own just then. That costs an id, and no edit.

use crdt_core::{Dot, DotSet, DotStore, ReplicaId};

use super::Replica;
use crate::peer::Peer;
use crate::schedule::Allowance;
use crate::{LinkKind, Message, Meta, Now, Opening, PeerId, Steady};

/// How many own openings a store keeps; one with a former id counts twice. It does not notice a roll-back that lies further back.
const OWN_MAX: usize = 16;

pub(super) struct Openings {
    /// The openings of this store, oldest first, each with the last counter of its id when it began.
    pub(super) own: Vec<Opening>,
    /// One opening for each peer, with the last counter that it was heard to have. The one that was heard last comes last.
    heard: Vec<Opening>,
    /// How often a batch may take `heard` along. It is stored with all that is known of the members, which can be large.
    saves: Allowance<8, 5_000>,
}

impl Openings {
    /// Adds a new opening under these ids, each with its last counter.
    pub(super) fn open(meta: Option<&Meta>, nonce: u64, ids: impl Iterator<Item = (ReplicaId, u64)>) -> Self {
        let (own, heard) = meta.map(|meta| (meta.openings.clone(), meta.heard.clone())).unwrap_or_default();
        let mut openings = Self { own, heard, saves: Allowance::new(Steady(0)) };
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

/// The opening that has introduced itself at a link, with the counter 0.
fn present(peer: &Peer) -> Option<Opening> {
    peer.open.as_ref().map(|open| Opening { replica: open.replica, nonce: open.instance, last: 0 })
}

/// Notes how far the replica at a link has got, among at most `count_max` others. Returns whether that is new.
fn note(heard: &mut Vec<Opening>, peer: &Peer, received: &DotSet, count_max: usize) -> bool {
    let is_trusted = peer.member().is_some() && !peer.only_reads && !peer.may_be_stale;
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

    /// A batch is made. If it has edits of others, it should also say which openings made them, as a crash ends links unseen.
    pub(super) fn remember_openings_in_batch(&mut self, now: Now) {
        let has_foreign = self.has_disk() && self.pending.batch.received.runs().any(|(id, ..)| id != self.writer.id());
        if has_foreign && self.openings.saves.admits(now.steady) {
            self.remember_openings();
        }
    }

    /// Notes how far the replicas at all links have got.
    pub(super) fn remember_openings(&mut self) {
        for peer in self.peers.values().filter(|_| self.unshown.is_on) {
            self.pending.meta |= note(&mut self.openings.heard, peer, &self.received, self.config.limits.links_max);
        }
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
        if let Some(peer) = self.peers.get_mut(&from) {
            (peer.confirmed_opening, peer.may_be_stale) = (None, peer.kind == LinkKind::Datagram);
        }
    }

    /// A repair ends. A datagram may have been lost, and the last edits of the earlier opening may have only just arrived.
    pub(super) fn tell_opening_again(&mut self, to: PeerId) {
        // A browser never confirms, so a stream is told once more at most, unless its peer is known to answer.
        let is_due =
            |peer: &Peer| peer.kind == LinkKind::Datagram || !peer.is_repaired || peer.confirmed_opening.is_some();
        if self.peers.get(&to).is_some_and(is_due) {
            self.tell_opening(to);
        }
    }

    /// Tells the replica at a link what was heard of its id before its present opening, unless it has confirmed that.
    pub(super) fn tell_opening(&mut self, to: PeerId) {
        let Some(peer) = self.peers.get(&to).filter(|peer| peer.member().is_some() && !peer.only_reads) else { return };
        let Some(present) = present(peer).filter(|_| self.unshown.is_on) else { return };
        let is_earlier = |heard: &&Opening| heard.replica == present.replica && heard.nonce != present.nonce;
        let earlier = self.openings.heard.iter().find(is_earlier).copied();
        let earlier = earlier.filter(|earlier| peer.confirmed_opening != Some(*earlier));
        for opening in earlier.into_iter().chain(peer.may_be_stale.then_some(present)) {
            self.send(to, Message::Heard(opening));
        }
    }

    /// A peer says how far it has heard an earlier opening of this store to be, or confirms what it was told of its own.
    pub(super) fn check_opening(&mut self, from: PeerId, heard: Opening, now: Now) {
        if heard.replica != self.writer.id() {
            let Some(peer) = self.peers.get_mut(&from).filter(|peer| peer.is(heard.replica)) else { return };
            if heard.last > 0 {
                peer.confirmed_opening = Some(heard);
            }
            peer.may_be_stale &= present(peer) != Some(heard);
        } else if self.unshown.is_on && self.openings.is_behind(heard) {
            self.identity_lost(Dot::new(heard.replica, heard.last), now);
        } else if self.has_room(from) {
            let is_stale = heard.last == 0 && heard.nonce != self.instance;
            self.send(from, if is_stale { Message::Open(self.greeting()) } else { Message::Heard(heard) });
        }
    }
}
