//! By which link each writer's records come.
//!
//! A record spreads along every link at first, and reaches most replicas several times. Each replica keeps the link that
//! was first as this writer's *way*, and asks the others not to push records of that writer any more. So the ways of each
//! writer become a tree (Leitão, Pereira, Rodrigues 2007). One tree for all writers would not do: where several of them
//! write at once, what one asks for cuts the ways of another, and a record that is only announced takes a tenth of a
//! second more.

use crdt_core::small::Nested as _;
use crdt_core::{DotSet, DotStore, ReplicaId};

use super::Replica;
use crate::{LinkKind, Message, PeerId};

/// Writers whose ways are known. Those of more are found anew.
const WAYS_MAX: usize = 4_096;

impl<S: DotStore> Replica<S> {
    /// Whether the records of this writer come by another link than this one, which just brought one.
    pub(super) fn has_another_way(&mut self, writer: ReplicaId, from: PeerId) -> bool {
        let Some(peer) = self.peers.get(&from) else { return false };
        // Nobody is at the end of a hint who could stop, and what a repair brings says nothing of who is quick.
        // Commits have no writer to whom a way could lead: they come from whoever leads.
        if peer.kind == LinkKind::Hint || self.repairs.is_open(from) || writer == self.order.group {
            return false;
        }
        let leads_there = |way: PeerId| self.peers.get(&way).is_some_and(|peer| peer.is(writer));
        let is_better = match self.ways.get(&writer) {
            None => true,
            // No way is shorter than a link to the writer itself.
            Some(way) => peer.is(writer) && !leads_there(*way),
        };
        if is_better {
            self.take_way(writer, from);
        }
        self.ways.get(&writer) != Some(&from)
    }

    fn take_way(&mut self, writer: ReplicaId, by: PeerId) {
        if self.ways.len() >= WAYS_MAX && !self.ways.contains_key(&writer) {
            self.ways.clear();
        }
        self.ways.insert(writer, by);
    }

    /// Has a peer push records of these writers again, or asks it not to.
    pub(super) fn set_pushed(&mut self, to: PeerId, writers: &[ReplicaId], pushed: bool) {
        let Some(peer) = self.peers.get_mut(&to) else { return };
        for writer in writers {
            if pushed {
                peer.spared.remove(writer);
            } else if peer.spared.len() < WAYS_MAX {
                peer.spared.insert(*writer, ());
            }
        }
    }

    /// Asks a peer for dots that should have come and did not, and for the records of their writers from now on.
    pub(super) fn want_from(&mut self, holder: PeerId, dots: DotSet) {
        let mut writers: Vec<ReplicaId> = dots.runs().map(|(writer, ..)| writer).into_vec();
        writers.dedup();
        writers.iter().for_each(|writer| self.take_way(*writer, holder));
        self.send(holder, Message::Graft(writers));
        self.send(holder, Message::Want(dots));
    }

    /// A link is down: what came by it may come by any other one now, until the first has been found again. One that led
    /// to the writer itself has no substitute.
    pub(super) fn lose_ways(&mut self, by: PeerId, end: Option<ReplicaId>) {
        let mut lost: Vec<ReplicaId> = Vec::new();
        self.ways.retain(|writer, way| {
            let stays = *way != by;
            if !stays && end != Some(*writer) {
                lost.push(*writer);
            }
            stays
        });
        if lost.is_empty() {
            return;
        }
        for other in self.partners(|_, _| true) {
            for part in lost.chunks(self.ids_per_frame(other)) {
                self.send(other, Message::Graft(part.to_vec()));
            }
        }
    }
}
