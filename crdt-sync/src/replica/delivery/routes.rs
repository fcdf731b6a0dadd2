//! Remembers by which link each writer's records come.
//!
//! At first a record is pushed along every link, and reaches most replicas several times. Each replica keeps the link
//! that was first as this writer's *route*, and asks the others not to push records of that writer any more. So the
//! routes of each writer become a tree (Leitão, Pereira, Rodrigues 2007). One tree for all writers would not do: where
//! several of them write at once, what one asks for cuts the routes of another, and a record that is only announced
//! takes a tenth of a second more. In a large group, a link that is first with a later record takes over; see
//! `flow/drive/group.rs`.

use crdt_core::ReplicaId;

use crate::primitives::few::Few;
use crate::primitives::{LinkKind, PeerId};
use crate::replica::links::peer::ROUTES_MAX;
use crate::replica::view::View;

#[derive(Default)]
pub(crate) struct Routes {
    routes: Few<ReplicaId, PeerId>,
}

impl Routes {
    pub(crate) fn get(&self, writer: ReplicaId) -> Option<PeerId> {
        self.routes.get(&writer).copied()
    }

    /// Returns whether this writer's route is another link than `from`, which has just brought one of its records and
    /// can be asked to stop. `from` becomes the route if there is none yet, or if it leads to the writer itself.
    pub(crate) fn has_another_route(&mut self, view: &View<'_>, writer: ReplicaId, from: PeerId) -> bool {
        let Some(peer) = view.peers.get(&from) else { return false };
        // A hint link is a shared message system, where nobody could stop pushing. `voting.group()` is the shared id of
        // commits, the edits that voters put in order. They come from whichever voter leads, so no one route fits them.
        if peer.kind == LinkKind::Hint || writer == view.voting.group() {
            return false;
        }

        // In a large group, some links carry no routine pushes of this writer. Such a link cannot be its route, and
        // need not be asked to stop.
        #[cfg(feature = "drive")]
        if !peer.delivers_edits_of(writer) {
            return false;
        }

        let leads_there = |route: PeerId| view.peers.get(&route).is_some_and(|peer| peer.is(writer));
        let is_better = match self.routes.get(&writer) {
            None => true,
            // No route is shorter than a link to the writer itself.
            Some(route) => peer.is(writer) && !leads_there(*route),
        };
        if is_better {
            self.set_route(writer, from);
        }
        self.routes.get(&writer) != Some(&from)
    }

    /// Makes the link `by` this writer's route. A full table is cleared first, which bounds its memory. The routes are
    /// then found anew.
    pub(crate) fn set_route(&mut self, writer: ReplicaId, by: PeerId) {
        if self.routes.len() >= ROUTES_MAX && !self.routes.contains_key(&writer) {
            self.routes.clear();
        }
        self.routes.insert(writer, by);
    }

    /// Forgets the route of a writer if it is this link. Returns whether it was.
    #[cfg(feature = "drive")]
    pub(crate) fn forget(&mut self, writer: ReplicaId, link: PeerId) -> bool {
        self.get(writer) == Some(link) && self.routes.remove(&writer).is_some()
    }

    /// Forgets all routes over the link `by`, and returns the writers that need another one. `end` is the replica at
    /// the other end of that link. It is not returned, as its own records are not requested from other peers.
    pub(crate) fn lose(&mut self, by: PeerId, end: Option<ReplicaId>) -> Vec<ReplicaId> {
        let lost = self.routes.iter().filter(|(writer, route)| **route == by && end != Some(**writer));
        let lost: Vec<_> = lost.map(|(writer, _)| *writer).collect();
        self.routes.retain(|_, route| *route != by);
        lost
    }
}
