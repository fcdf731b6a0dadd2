//! A read-only view of a replica's links, members and dots, for the parts that decide what to send. It does not name
//! the data type, so code on it is compiled once.

mod alone;
mod homes;
mod rank;
mod voters;

pub(super) use homes::Told;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::identity::Identity;
use super::links::peer::Peer;
use super::roster::{Roster, Standing};
use super::voting::Voting;
use crate::model::{DeltaOps as _, Model};
use crate::primitives::few::Few;
use crate::primitives::{Config, Durability, FrameError, LinkKind, Open, PeerId};
use crate::wire::{Payload, Record};

pub(super) struct View<'a> {
    pub(super) config: &'a Config,
    /// The near links, if there are others.
    #[cfg(feature = "drive")]
    pub(super) near: Option<&'a [PeerId]>,
    pub(super) roster: &'a Roster,
    pub(super) identity: &'a Identity,
    pub(super) voting: &'a Voting,
    pub(super) peers: &'a Few<PeerId, Peer>,
    pub(super) seen: &'a DotSet,
    pub(super) received: &'a DotSet,
    /// What is durable of that.
    pub(super) on_disk: &'a DotSet,
    pub(super) frontier: &'a DotSet,
    /// The frontier covers all edits.
    pub(super) is_closed: bool,
    /// False for a store that keeps the state in its own form.
    pub(super) has_rows: bool,
    pub(super) has_failed: bool,
    /// A link has led to a home since the replica was opened.
    pub(super) had_home: bool,
    /// Some links are not near.
    #[cfg(feature = "drive")]
    pub(super) has_far_links: bool,
}

impl View<'_> {
    #[inline]
    pub(super) fn id(&self) -> ReplicaId {
        self.identity.id()
    }

    #[inline]
    pub(super) fn has_disk(&self) -> bool {
        self.config.durability != Durability::Memory
    }

    /// Returns whether this replica is in a group so large that some of its links are not near.
    #[inline]
    pub(super) fn has_far_links(&self) -> bool {
        cfg_select! {
            feature = "drive" => self.has_far_links,
            _ => false,
        }
    }

    /// Returns the dots of the edits that were made with this store.
    pub(super) fn written(&self) -> DotSet {
        let mut dots = DotSet::new();
        for (id, last) in self.identity.names(self.received) {
            dots.insert_run(id, 1, last);
        }
        // In this order it costs this replica's runs, and not a look at every writer.
        dots.intersection(self.received)
    }

    /// Returns the replicas at the other ends of open links.
    pub(super) fn linked_replicas(&self) -> impl Iterator<Item = ReplicaId> {
        self.peers.values().filter(|peer| peer.is_open()).filter_map(Peer::member)
    }

    /// Returns the open links, other than hint links, for which `fits` is true.
    pub(super) fn partners(&self, mut fits: impl FnMut(PeerId, &Peer) -> bool) -> Vec<PeerId> {
        let open = self.peers.iter().filter(|(_, peer)| peer.is_open() && peer.kind != LinkKind::Hint);
        open.filter(|(id, peer)| fits(**id, peer)).map(|(id, _)| *id).collect()
    }

    /// Calls `visit` with each open near link. A large group keeps a list of those, so its other links are not scanned.
    pub(super) fn visit_near_peers(&self, mut visit: impl FnMut(PeerId, &Peer)) {
        #[cfg(feature = "drive")]
        if let Some(near) = self.near {
            for link in near {
                if let Some(peer) = self.peers.get(link)
                    && peer.is_open()
                {
                    visit(*link, peer);
                }
            }
            return;
        }

        for (link, peer) in self.peers.iter() {
            if peer.is_open() {
                visit(*link, peer);
            }
        }
    }

    /// Returns whether this is a client whose only link leads to its home. It passes nothing on, and after a crash its
    /// home sends again what it had not stored.
    pub(super) fn is_leaf(&self) -> bool {
        !self.has_rows && self.peers.len() == 1 && self.peers.values().all(|peer| peer.is_home)
    }

    /// Returns whether the link is up, and the bytes that are queued for it here and in the driver are within their
    /// limit. Callers drop optional messages otherwise, so that a slow peer can't fill the memory.
    pub(super) fn has_room(&self, link: PeerId) -> bool {
        self.peers.get(&link).is_some_and(|peer| peer.held_bytes + peer.backlog <= self.config.limits.link_bytes_max)
    }

    /// Returns the largest frame that reaches a peer in one piece.
    pub(super) fn frame_bytes_max(&self, to: PeerId) -> usize {
        let limits = &self.config.limits;
        let Some(peer) = self.peers.get(&to) else { return limits.frame_bytes_max };
        if peer.kind == LinkKind::Datagram {
            return limits.datagram_bytes_max;
        }
        let theirs = peer.open.as_ref().map_or(usize::MAX, |open| open.frame_bytes_max as usize);
        limits.frame_bytes_max.min(theirs).min(peer.path_bytes_max)
    }

    /// Returns how many ids fit a frame, each with its place in the dictionary and a counter.
    pub(super) fn ids_per_frame(&self, peer: PeerId) -> usize {
        (self.frame_bytes_max(peer) / 2 / 32).min(self.config.limits.dictionary_ids_max).max(1)
    }

    /// Returns whether a repair that this side opens without need could change anything.
    pub(super) fn is_worth_a_repair(&self, peer: &Peer) -> bool {
        let lacks_nothing = || peer.acked.is_subset(self.received);
        let has_unsent = || !self.received.is_subset(&peer.acked);
        !(peer.only_reads() || peer.takes_nothing && has_unsent() && lacks_nothing())
    }

    /// Returns whether another run than this one writes under that id: this replica itself, or who is linked with it.
    pub(super) fn is_linked_with_another(&self, id: ReplicaId, instance: u64) -> bool {
        let is_other = |open: &Open| open.replica == id && open.instance != instance;
        id == self.id() || self.peers.iter().any(|(_, peer)| peer.open.as_ref().is_some_and(is_other))
    }

    /// Returns whether other replicas keep the data, and all of them have these dots on disk. A linked replica that has
    /// not caught up yet is taken to lack some. For a relay that knows itself to be the only store, its own disk is
    /// enough.
    pub(super) fn all_have(&self, dots: &DotSet) -> bool {
        let is_behind = |replica| matches!(self.roster.standing(replica), Some(Standing::Joining | Standing::Dormant));

        // Being stable does not show that joiners have the dots, as they may have come later.
        #[cfg(feature = "drive")]
        if self.has_rows && !self.roster.joiners_have(dots) {
            return false;
        }
        // A lone relay knows that nobody else has a store.
        let is_lone = || self.voting.alone().is_some_and(super::voting::Alone::is_lone) && !self.voting.is_sequenced();
        let has_others = self.roster.active().next().is_some();
        (has_others && dots.is_subset(self.roster.stable()) || !has_others && is_lone() && dots.is_subset(self.on_disk))
            && !self.linked_replicas().any(is_behind)
    }

    /// Returns whether this replica syncs through a home. It then hears of the replicas behind that only over minutes, so
    /// it cannot tell by itself what all of them have.
    #[inline]
    pub(super) fn is_client(&self) -> bool {
        self.had_home || self.voting.homes() > 0
    }

    /// Refuses counters absurdly far above all that is known of their replicas: one forged dot must not end an id's
    /// life.
    pub(super) fn check_jump(&self, dots: &DotSet) -> Result<(), FrameError> {
        if dots.highest() <= self.config.limits.counter_jump_max {
            return Ok(());
        }
        dots.runs().try_for_each(|(replica, _, last)| self.check_last(replica, last))
    }

    fn check_last(&self, replica: ReplicaId, last: u64) -> Result<(), FrameError> {
        let last_max = self.seen.last(replica).saturating_add(self.config.limits.counter_jump_max);
        if last > last_max { Err(FrameError::CounterJump) } else { Ok(()) }
    }

    /// Validates that no dot which a record names, as its own, as a cause or as removed, has an implausibly high
    /// counter. One forged dot could otherwise use up the counters of an id.
    pub(super) fn check_record<S: Model>(&self, record: &Record<S>) -> Result<(), FrameError> {
        self.check_last(record.own.replica, record.own.last)?;
        self.check_jump(&record.after)?;
        match &record.payload {
            Payload::Edit(delta) => self.check_jump(delta.retired()),
            Payload::Retire { .. } => Ok(()),
        }
    }
}
