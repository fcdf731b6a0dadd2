//! The links of a node in a group, and the address behind each.
//!
//! The address is proven only for a link that was dialled. A peer that has dialled states its own address, and is believed
//! unless somebody else was reached there.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use crdt_core::ReplicaId;

use crate::primitives::{PeerId, Steady};

#[derive(Debug, Default)]
pub(super) struct Links(BTreeMap<PeerId, Link>);

#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    /// `None` for a peer that has sent no gossip. It may not be in the group at all.
    pub(super) addr: Option<SocketAddr>,
    /// `None` until the peer has introduced itself.
    pub(super) replica: Option<ReplicaId>,
    pub(super) was_dialled: bool,
    /// Whether any gossip has come on it. None ever comes from a seed that only listens.
    pub(super) has_gossiped: bool,
    /// When it came up, last brought gossip, or was last checked for lack of any.
    pub(super) heard: Steady,
    /// When this node last announced itself on the link.
    pub(super) announced: Option<Steady>,
}

impl Links {
    /// Returns the state of a link, which it adds as heard `now` if it is new.
    pub(super) fn entry(&mut self, link: PeerId, now: Steady) -> &mut Link {
        self.0.entry(link).or_insert(Link {
            addr: None,
            replica: None,
            was_dialled: false,
            has_gossiped: false,
            heard: now,
            announced: None,
        })
    }

    pub(super) fn get(&self, link: PeerId) -> Option<&Link> {
        self.0.get(&link)
    }

    pub(super) fn get_mut(&mut self, link: PeerId) -> Option<&mut Link> {
        self.0.get_mut(&link)
    }

    pub(super) fn remove(&mut self, link: PeerId) {
        self.0.remove(&link);
    }

    /// Returns the links that fit a condition.
    pub(super) fn select(&self, fits: impl Fn(&Link) -> bool) -> Vec<PeerId> {
        self.0.iter().filter(|(_, link)| fits(link)).map(|(id, _)| *id).collect()
    }

    /// Chooses the link for each address: a dialled one, or else the newest. An older one is mostly dead, as its peer
    /// has come back.
    pub(super) fn routes(&self) -> BTreeMap<SocketAddr, (PeerId, Link)> {
        let with = |was_dialled| self.0.iter().filter(move |(_, link)| link.was_dialled == was_dialled);

        // Later entries replace earlier ones, and newer links have higher ids.
        let mut routes = BTreeMap::new();
        routes.extend(with(false).chain(with(true)).filter_map(|(id, link)| Some((link.addr?, (*id, *link)))));
        routes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dialled_link_is_preferred_to_all_claims_and_a_new_claim_to_an_old_one() {
        let mut links = Links::default();
        let addr = ([127, 0, 0, 1], 1).into();
        for (number, was_dialled) in [(1, false), (2, true), (3, false)] {
            let link = links.entry(PeerId(number), Steady(0));
            link.addr = Some(addr);
            link.was_dialled = was_dialled;
        }
        for best in [2, 3, 1].map(PeerId) {
            assert_eq!(links.routes()[&addr].0, best);
            links.remove(best);
        }
        assert!(links.routes().is_empty());
    }
}
