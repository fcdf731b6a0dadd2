//! Tracks the [`Lane`] of each link in a large group of servers. The near links are cached, so that an edit costs
//! nothing for the others.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::Links;
use super::peer::{Peer, Rank};
use crate::model::Model;
use crate::primitives::{LinkKind, Open, PeerId};

/// Which new edits a link carries. Only a large group of servers has links that are not near.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Lane {
    /// All of them, pushed or announced.
    Near,
    /// Those that its two ends make.
    Direct,
    /// None.
    Far,
}

/// A cache of the links' lanes.
#[derive(Default)]
pub(super) struct Lanes {
    /// The near links, if there are others.
    near: Option<Vec<PeerId>>,
    has_direct: bool,
}

impl Peer {
    /// Returns whether new edits of this writer come by this link: it is near, or a direct link to that writer.
    pub(crate) fn delivers_edits_of(&self, writer: ReplicaId) -> bool {
        self.lane == Lane::Near || self.lane == Lane::Direct && self.is(writer)
    }

    /// Returns whether this side may form a group with the peer: that is a trusted server, this side is not its client,
    /// and the link loses nothing.
    pub(crate) fn may_form_group(&self) -> bool {
        // Only a client opens its first repair without waiting for the peer's introduction. `offers_group` is this
        // side's offer.
        let is_client = self.is_home || self.is_repaired_at_once;
        self.offers_group && self.kind == LinkKind::Stream && self.rank == Rank::Server && !is_client
    }

    /// Returns the peer's id, if the link is open and both ends have offered to form a group.
    pub(crate) fn group_member(&self) -> Option<ReplicaId> {
        let has_offered = self.open.as_ref().is_some_and(|open| open.features & Open::GROUPS != 0);
        if has_offered && self.may_form_group() && !self.closed { self.member() } else { None }
    }
}

impl<S: Model> Links<S> {
    /// Returns the near links, or `None` if all links are near.
    pub(crate) fn near(&self) -> Option<&[PeerId]> {
        self.lanes.near.as_deref()
    }

    /// Returns whether any link is direct.
    pub(crate) fn has_direct(&self) -> bool {
        self.lanes.has_direct
    }

    /// Notes that this side offers to form a group on this link. Its introduction says so.
    pub(crate) fn offer_group(&mut self, link: PeerId) {
        self.change(link, |peer| peer.offers_group = true);
    }

    /// Sets the lane of a link, and forgets which writers its peer has asked not to be pushed.
    pub(crate) fn set_lane(&mut self, link: PeerId, lane: Lane) {
        self.change(link, |peer| {
            peer.lane = lane;
            // The peer's request to resume pushing a writer (`Graft`) goes only to its near links. If `spared` were
            // kept, this link would go on leaving out a writer that no other link brings any more.
            peer.spared.clear();
        });
        self.list_near();
    }

    /// Rebuilds the cached list of near links, and `has_direct`.
    pub(super) fn list_near(&mut self) {
        let near: Vec<PeerId> = self.peers.iter().filter(|(_, peer)| peer.is_near()).map(|(link, _)| *link).collect();
        self.lanes.near = (near.len() < self.peers.len()).then_some(near);
        self.lanes.has_direct = self.peers.values().any(|peer| peer.lane == Lane::Direct);
    }

    /// Takes the dots that wait to be announced on one link, before they are due. That lets an announcement go ahead of
    /// the answer to a question.
    pub(crate) fn take_announcement(&mut self, link: PeerId) -> DotSet {
        self.change(link, |peer| core::mem::take(&mut peer.announce))
    }
}
