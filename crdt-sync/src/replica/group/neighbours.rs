//! Chooses which links of a group are near.
//!
//! The members lie on two rings, in the order of two hashes of their ids. Each replica takes the linked member before and after it on
//! each. In a full mesh both ends choose alike, and the result is a random graph with a diameter of about log n.
//!
//! In other topologies those links may not connect the group. So a link is released only while the tree reaches its peer without it.
//!
//! Links on a ring are *neighbours*, and those that stay near only to connect the group are *bridges*. Each end sends
//! the other its [`LinkUse`], and the greater need of the two sets the link's [`Lane`]. A released link is direct, or
//! in a bounded group far.

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::internal::small::xxh3_64;

use super::{Action, Context, Group};
use crate::primitives::{PeerId, Steady};
use crate::replica::links::lanes::Lane;
use crate::replica::links::peer::Peer;
use crate::wire::group::{Body, LinkUse};

const RINGS: u8 = 2;
pub(super) const NEIGHBOURS: usize = 2 * RINGS as usize;

/// The time that a new tree has to form. Meanwhile, links stay as the old one has left them.
const SETTLES_WITHIN: Duration = Duration::from_secs(2);

/// The uses that the two ends have declared for a link.
#[derive(Default)]
pub(super) struct Usage {
    sent: LinkUse,
    heard: LinkUse,
    reach: Reach,
    /// Since when the tree shows another reach, which counts only once the tree has settled.
    in_doubt_since: Option<Steady>,
}

/// How the tree reaches the peer of a link.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Reach {
    #[default]
    Not,
    ByThisLink,
    ByOtherLinks,
}

impl Usage {
    /// Stores the use that the peer has declared.
    pub(super) fn hear(&mut self, link_use: LinkUse) {
        self.heard = link_use;
    }

    /// Returns whether either end has chosen the other as a neighbour. [`LinkUse`] sorts the greatest need first.
    pub(super) fn is_neighbour(&self) -> bool {
        self.sent.min(self.heard) == LinkUse::Neighbour
    }

    pub(super) fn is_near(&self) -> bool {
        self.lane() == Lane::Near
    }

    /// Returns the lane that satisfies the end which needs more of the link.
    fn lane(&self) -> Lane {
        match self.sent.min(self.heard) {
            LinkUse::Neighbour | LinkUse::Bridge => Lane::Near,
            LinkUse::OwnEdits => Lane::Direct,
            LinkUse::Calls => Lane::Far,
        }
    }

    /// Adopts how the tree reaches the peer now. A change that may be due to an election under way is delayed, and the
    /// time to check again is returned.
    fn follow(&mut self, reach: Reach, now: Steady) -> Option<Steady> {
        // The change applies at once if the tree did not reach the peer before, or uses this link now. Any other change
        // must last for `SETTLES_WITHIN`, as a tree that is still forming lacks members and links.
        let is_certain = reach == self.reach || self.reach == Reach::Not || reach == Reach::ByThisLink;
        let settles_at = *self.in_doubt_since.get_or_insert(now) + SETTLES_WITHIN;
        if !is_certain && now < settles_at {
            return Some(settles_at);
        }
        self.reach = reach;
        self.in_doubt_since = None;
        None
    }
}

impl Group {
    /// Iterates over the links to members that are no neighbours: the bridges, and the released ones.
    pub(crate) fn links_off_the_rings(&self) -> impl Iterator<Item = PeerId> {
        self.links.iter().filter(|(_, link)| !link.usage.is_neighbour()).map(|(id, _)| *id)
    }

    /// Decides anew what each link is needed for, informs the peers of changes, and switches the lanes.
    pub(super) fn review_neighbours(&mut self, cx: &mut Context<'_>) {
        self.follow_tree(cx);
        let neighbours = self.choose_neighbours(cx);
        let bridges = self.choose_bridges(cx);
        let released = if self.is_bounded { LinkUse::Calls } else { LinkUse::OwnEdits };
        let was_parent_neighbour = self.is_parent_neighbour();

        let mut near = Vec::new();
        for (id, link) in self.links.iter_mut() {
            let link_use = if neighbours.contains(id) {
                LinkUse::Neighbour
            } else if bridges.contains(id) {
                LinkUse::Bridge
            } else {
                released
            };
            if core::mem::replace(&mut link.usage.sent, link_use) != link_use {
                cx.actions.push(Action::Send(*id, Body::Use(link_use)));
            }
            if link.usage.is_near() && cx.counted_member(*id).is_some() {
                near.push(*id);
            }
        }

        // Send each near peer the counted members before it gets acknowledgements. Otherwise it could take an edit for
        // stable that one of those members lacks.
        for link in near {
            self.introduce_members(cx, link);
        }
        self.change_lanes(cx);

        // The tree should follow the neighbours, so it may have to be elected anew.
        if was_parent_neighbour && !self.is_parent_neighbour() {
            self.plan_review(cx.now);
        }
    }

    /// Notes for each link how the tree reaches its peer, and plans a review for the changes that have to settle first.
    fn follow_tree(&mut self, cx: &Context<'_>) {
        let mut review_at = None;
        for (id, link) in self.links.iter_mut() {
            // `lists` says whether the tree's last list of members has this one.
            let reach = if self.tree.parent() == Some(*id) || self.stability.has_child(*id) {
                Reach::ByThisLink
            } else if cx.counted_member(*id).is_some_and(|member| self.stability.lists(member)) {
                Reach::ByOtherLinks
            } else {
                Reach::Not
            };
            if let Some(at) = link.usage.follow(reach, cx.now) {
                super::plan(&mut review_at, at);
            }
        }
        if let Some(at) = review_at {
            self.plan_review(at);
        }
    }

    /// Returns the links that must stay near to connect the group: those of the tree, and those to members that it does
    /// not reach. A bounded group takes only one of the latter at a time.
    fn choose_bridges(&mut self, cx: &Context<'_>) -> Vec<PeerId> {
        let with_reach = |reach| {
            let links =
                self.links.iter().filter(|(id, link)| link.usage.reach == reach && cx.counted_member(**id).is_some());
            links.map(|(id, _)| *id).collect::<Vec<_>>()
        };
        let mut bridges = with_reach(Reach::ByThisLink);
        let unreached = with_reach(Reach::Not);
        if !self.is_bounded || unreached.len() <= 1 {
            bridges.extend(unreached);
            return bridges;
        }

        // An overloaded group is slow to form its tree, and more near links would make it slower. So the unreached
        // links take turns: in each period, the one with the least hash of the period and its id is the bridge.
        let turn_ms = SETTLES_WITHIN.as_millis() as u64;
        let turn = cx.now.0 / turn_ms;
        bridges.extend(
            unreached.into_iter().min_by_key(|link| xxh3_64([turn, link.0].map(u64::to_le_bytes).as_flattened())),
        );
        self.plan_review(Steady((turn + 1) * turn_ms));
        bridges
    }

    /// Returns whether the link to the parent in the tree is a neighbour.
    fn is_parent_neighbour(&self) -> bool {
        self.tree.parent().and_then(|parent| self.links.get(&parent)).is_some_and(|link| link.usage.is_neighbour())
    }

    /// Lists an action for each link whose lane has to change. New near links come first, so that they are asked to
    /// push what the old ones did.
    fn change_lanes(&self, cx: &mut Context<'_>) {
        let lanes = self.links.iter().map(|(id, link)| (*id, link.usage.lane()));
        let mut changes: Vec<_> =
            lanes.filter(|(id, lane)| cx.peer(*id).is_some_and(|peer| peer.lane != *lane)).collect();
        changes.sort_by_key(|(_, lane)| *lane != Lane::Near);
        cx.actions.extend(changes.into_iter().map(|(id, lane)| Action::SetLane(id, lane)));
    }

    /// Returns the links that this replica wants as neighbours: all if they are few, and otherwise its predecessor and
    /// successor on each ring. A voter also takes all other voters.
    fn choose_neighbours(&self, cx: &Context<'_>) -> Vec<PeerId> {
        let links: Vec<PeerId> = self.links.iter().map(|(id, _)| *id).collect();
        if links.len() <= NEIGHBOURS {
            return links;
        }

        // Voters are the servers that agree on the order of commits, and wait for each other's records and
        // acknowledgements at each one. `everybody` includes the future voters during a change.
        let is_voter = |id| cx.view.voting.electorate().is_some_and(|all| all.everybody().any(|voter| voter == id));
        let leads_to_voter = |link: &PeerId| cx.peer(*link).and_then(Peer::member).is_some_and(is_voter);
        let mut chosen: Vec<PeerId> =
            if is_voter(cx.view.id()) { links.iter().copied().filter(leads_to_voter).collect() } else { Vec::new() };

        let members: Vec<_> = links.into_iter().filter_map(|link| Some((cx.counted_member(link)?, link))).collect();

        // Going round the ring from here, the nearest member is the successor and the farthest the predecessor.
        for ring in 0..RINGS {
            let own_place = place(ring, cx.view.id());
            let distances = members.iter().map(|(member, link)| (place(ring, *member).wrapping_sub(own_place), *link));
            chosen.extend([distances.clone().min(), distances.max()].into_iter().flatten().map(|(_, link)| link));
        }
        chosen
    }
}

/// Returns a member's position on a ring: the hash of the ring's number and the member's id.
fn place(ring: u8, member: ReplicaId) -> u64 {
    let mut bytes = [ring; 17];
    bytes[1..].copy_from_slice(&member.to_bytes());
    xxh3_64(&bytes)
}
