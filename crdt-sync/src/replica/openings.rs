//! A proof that a store was put back, which needs no file system and no log.
//!
//! Each opening of a store draws a nonce, [`Open::instance`](crate::Open::instance). The store keeps the nonces of its last
//! openings, each with the counter at which it began. A peer keeps the last nonce that it has heard under an id, and how far
//! that id was then. When the id comes back with another nonce, the peer tells it both. If the store does not know that the
//! opening got so far, it is an older copy, and gives up the id.
//!
//! This also works after the store has used the lost dots again. By then no set of dots shows that anything is wrong.
//!
//! Peers only remember what they hear on streams. A datagram does not say which opening has sent it.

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
    let is_trusted = peer.member().is_some() && peer.kind == LinkKind::Stream && !peer.only_reads;
    let Some(open) = peer.open.as_ref().filter(|_| is_trusted) else { return false };
    // Only edits that are here count: a mere claim must not cost another replica its id.
    let last = peer.acked.last(open.replica).min(received.last(open.replica));
    let new = Opening { replica: open.replica, nonce: open.instance, last };
    // An opening without new edits loses none. An older opening stays until the peer was told of it, which a repair shows.
    let stays = |old: &Opening| old.last >= new.last || old.nonce != new.nonce && !peer.is_repaired;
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

    /// A replica has introduced itself. It is told what was heard of its id before this opening.
    pub(super) fn tell_opening(&mut self, to: PeerId) {
        let peer = self.peers.get(&to).filter(|peer| peer.member().is_some());
        let Some((id, nonce)) = peer.and_then(|peer| peer.open.as_ref()).map(|open| (open.replica, open.instance))
        else {
            return;
        };
        // The link of the earlier opening may not be known to be down yet.
        let same_id: Vec<PeerId> = self.peers.iter().filter(|(_, peer)| peer.is(id)).map(|(link, _)| *link).collect();
        same_id.into_iter().for_each(|link| self.remember_opening(link));
        if let Some(heard) = self.openings.heard.iter().find(|heard| heard.replica == id && heard.nonce != nonce) {
            self.send(to, Message::Heard(*heard));
        }
    }

    /// A peer says how far it has heard an earlier opening of this store to be.
    pub(super) fn check_opening(&mut self, heard: Opening, now: Now) {
        if self.unshown.is_on && heard.replica == self.writer.id() && self.openings.is_behind(heard) {
            self.identity_lost(Dot::new(heard.replica, heard.last), now);
        }
    }
}
