//! Organises servers into a *group*, so that an edit costs each of them the same, however many they are.
//!
//! ```text
//!   members.rs      tells the neighbours of each replica that counts, ahead of any acknowledgement
//!   tree.rs         elects a spanning tree of the near links
//!   stability.rs    sends up that tree what each subtree has, and down what all have
//!   neighbours.rs   keeps a few links near, and releases those whose peers the tree reaches anyway
//! ```
//! Only the first is needed for safety: a replica waits for each one that it has heard of, until it is told that this one has the
//! edit. Each result of the tree names its members, so it stays true while the tree changes.
//!
//! An election chooses the tree, and has a rising term. A *report* goes up the tree with what a subtree has, and the
//! *result* comes down. A *review* checks all links, and updates the tree, the neighbours and each link's [`Lane`].

mod aggregate;
pub(super) mod loading;
mod members;
mod neighbours;
pub(super) mod patience;
mod stability;
mod tree;

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use self::loading::Loading;
pub(super) use self::members::Introduction;
use self::neighbours::Usage;
use self::patience::Patience;
use self::stability::Stability;
use self::tree::{Candidacy, Tree};
use super::links::lanes::Lane;
use super::links::peer::Peer;
use super::view::View;
use crate::primitives::few::Few;
use crate::primitives::{Now, PeerId, Steady};
use crate::wire::group::Body;

/// A review looks at all links. It may look at this many in a millisecond.
const REVIEWED_PER_MS: usize = 8;

/// New members are passed on together. One frame for each would make a large group slow to form.
const GATHER_MEMBERS_FOR: Duration = Duration::from_millis(5);

/// An election whose term is further ahead than this is ignored.
const TERM_JUMP_MAX: u64 = 1 << 32;

#[derive(Default)]
pub(super) struct Group {
    /// This replica forms no group, as its driver has its own topology of servers.
    is_excluded: bool,
    /// Links that are not near carry no edits at all, not even own ones.
    is_bounded: bool,
    /// The links to other members.
    links: Few<PeerId, Link>,
    tree: Tree,
    stability: Stability,
    pub(super) loading: Loading,
    pub(super) patience: Patience,
    /// The last version of the roster that has caused a review.
    roster_version: u64,
    /// When the next review runs, if one is planned.
    review_due: Option<Steady>,
    /// The rate limit: each review is followed by a pause that grows with the number of links.
    review_not_before: Steady,
}

/// The group's state of one link to another member.
#[derive(Default)]
struct Link {
    usage: Usage,
    candidacy: Candidacy,
    /// The version of the roster up to which the peer knows who counts.
    members_sent: Option<u64>,
    /// The same for a peer that was never told of all, as it has other neighbours.
    news_sent: Option<u64>,
}

/// What this part reads, and where its actions go.
pub(super) struct Context<'a> {
    pub(super) view: &'a View<'a>,
    pub(super) now: Steady,
    pub(super) actions: Vec<Action>,
}

pub(super) enum Action {
    Send(PeerId, Body),
    Introduce(PeerId, Introduction),
    /// Count these dormant replicas again.
    Revive(Vec<ReplicaId>),
    SetLane(PeerId, Lane),
    /// Each of these replicas has these dots on disk.
    Learn(Vec<ReplicaId>, DotSet),
}

impl Context<'_> {
    fn peer(&self, link: PeerId) -> Option<&Peer> {
        self.view.peers.get(&link)
    }

    /// Returns the member at this link, if a repair with it has succeeded and it counts.
    fn counted_member(&self, link: PeerId) -> Option<ReplicaId> {
        let peer = self.peer(link).filter(|peer| peer.is_repaired)?;
        peer.group_member().filter(|member| self.view.roster.counts(*member))
    }
}

impl Group {
    /// Keeps this replica out of groups on the links that come up from now on.
    #[cfg(feature = "relay")]
    pub(super) fn exclude(&mut self) {
        self.is_excluded = true;
    }

    pub(super) fn is_excluded(&self) -> bool {
        self.is_excluded
    }

    /// Makes the links that are not near go without any edits, and plans a review at once to apply that.
    pub(super) fn bound(&mut self) {
        self.is_bounded = true;
        self.plan_review(Steady(0));
    }

    pub(super) fn is_bounded(&self) -> bool {
        self.is_bounded
    }

    pub(super) fn has_links(&self) -> bool {
        self.links.len() > 0
    }

    /// Returns whether this link leads to another member of the group.
    pub(super) fn has_link(&self, link: PeerId) -> bool {
        self.links.contains_key(&link)
    }

    /// Returns the earliest timer. Without links to members, only repairs that wait for their turn have one.
    pub(super) fn due(&self) -> Option<Steady> {
        if !self.has_links() {
            return self.loading.due();
        }
        [self.review_due, self.stability.due(), self.loading.due()].into_iter().flatten().min()
    }

    /// Plans a review for this time, or as soon after it as the rate limit allows. An earlier plan stays.
    pub(super) fn plan_review(&mut self, at: Steady) {
        plan(&mut self.review_due, at.max(self.review_not_before));
    }

    /// Adds a link to the group if its peer is a member. Call this when a peer has introduced itself, for the first
    /// time or under another id.
    pub(super) fn note_opened(&mut self, cx: &mut Context<'_>, link: PeerId) {
        if cx.peer(link).and_then(Peer::group_member).is_some() {
            self.links.get_or_insert_with(link, Link::default);
            // With few links, all are near, so the peer is told at once which members count. Among many, this link may
            // never become near, so the list is sent only if a review makes it so.
            if self.links.len() <= neighbours::NEIGHBOURS {
                self.introduce_members(cx, link);
            }
        }
        self.plan_review(cx.now);
    }

    /// Drops all state of a link that is down, and plans a review to replace it.
    pub(super) fn forget_link(&mut self, link: PeerId, now: Now) {
        self.links.remove(&link);
        self.stability.forget_child(link);
        self.loading.forget(link);
        self.patience.forget(link);
        self.plan_review(now.steady);
    }

    /// Handles a member's message: its use of the link, an election, a report or result of the tree, or returned
    /// members.
    pub(super) fn handle(&mut self, cx: &mut Context<'_>, from: PeerId, body: Body) {
        let Some(link) = self.links.get_mut(&from) else { return };
        match body {
            // The peer says what it needs this link for, from which the next review sets the lane.
            Body::Use(link_use) => {
                link.usage.hear(link_use);
                self.plan_review(cx.now);
            }
            // Ignore an absurdly high term. No group gets this far ahead by itself, and no later election could outbid
            // the greatest possible term.
            Body::Elect(election) if election.term > self.tree.term().saturating_add(TERM_JUMP_MAX) => {}
            Body::Elect(election) => {
                link.candidacy.hear(election, cx.now);

                // The peer has entered another tree, so its last report is void.
                self.stability.forget_child(from);
                self.plan_review(cx.now);
            }

            // A report counts only from a peer in this replica's tree, and a result only from the parent.
            Body::Report(update) if link.candidacy.is_in(&self.tree) => self.take_report(cx, from, update),
            Body::Result(update) if self.tree.parent() == Some(from) => self.take_result(cx, update),
            // It belongs to a tree that this replica has left.
            Body::Report(_) | Body::Result(_) => {}

            // These members had been silent for so long that they did not count, and are back.
            Body::Returned(members) => cx.actions.push(Action::Revive(members)),
        }
    }

    /// Runs the review and the reports that are due. It is called at the end of each input, and so passes over all
    /// links only if a member or a link has changed.
    pub(super) fn advance(&mut self, cx: &mut Context<'_>) {
        // The version changes whenever a member begins or ceases to count.
        if self.roster_version != cx.view.roster.version() {
            self.roster_version = cx.view.roster.version();
            self.plan_review(cx.now + GATHER_MEMBERS_FOR);
        }

        if self.review_due.take_if(|due| *due <= cx.now).is_some() {
            self.review_not_before = cx.now + Duration::from_millis((self.links.len() / REVIEWED_PER_MS) as u64);
            self.announce_new_members(cx);
            self.review_tree(cx);
            self.review_neighbours(cx);
            self.announce_election(cx);
            self.review_subtree(cx);
        }

        // Send the report of this subtree, and hand the result to the roster, if either is due.
        self.aggregate(cx);
    }
}

/// Sets a timer to this time, unless it is due earlier.
fn plan(due: &mut Option<Steady>, at: Steady) {
    *due = Some(due.map_or(at, |due| due.min(at)));
}
