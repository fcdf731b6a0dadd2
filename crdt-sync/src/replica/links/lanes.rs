//! The few links of a large group that carry all edits.

use crdt_core::DotSet;

use super::Links;
use super::peer::Lane;
use crate::model::Model;
use crate::types::PeerId;

impl<S: Model> Links<S> {
    /// The near links, if there are others.
    pub(crate) fn near(&self) -> Option<&[PeerId]> {
        self.near.as_deref()
    }

    pub(crate) fn has_direct(&self) -> bool {
        self.has_direct
    }

    pub(crate) fn offer_group(&mut self, link: PeerId) {
        self.change(link, |peer| peer.offers_group = true);
    }

    pub(crate) fn set_lane(&mut self, link: PeerId, lane: Lane) {
        self.change(link, |peer| {
            peer.lane = lane;
            // Only near links hear a Graft, so the others would keep sparing writers that have lost their way.
            peer.spared.clear();
        });
        self.list_near();
    }

    pub(super) fn list_near(&mut self) {
        let near: Vec<PeerId> = self.peers.iter().filter(|(_, peer)| peer.is_near()).map(|(link, _)| *link).collect();
        self.near = (near.len() < self.peers.len()).then_some(near);
        self.has_direct = self.peers.values().any(|peer| peer.lane == Lane::Direct);
    }

    /// The announcement that has gathered for one link, before it is due.
    pub(crate) fn take_announcement(&mut self, link: PeerId) -> DotSet {
        self.change(link, |peer| core::mem::take(&mut peer.announce))
    }
}
