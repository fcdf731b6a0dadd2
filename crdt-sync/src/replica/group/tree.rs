//! Elects a spanning tree of the near links.
//!
//! A replica that has lost its parent calls an election with the next term, and is its root. The greatest election floods the group,
//! and each replica takes as its parent a peer that had it earlier. So there is no cycle, and no timeout for a root that has died.

use core::time::Duration;

use super::{Action, Context, Group};
use crate::primitives::{PeerId, Steady};
use crate::wire::group::{Body, Election};

/// An election that came over a bridge waits this long for a path of neighbours. Else a new mesh would keep its root as a hub.
const BRIDGE_DELAY: Duration = Duration::from_millis(500);
/// A tree that works is replaced by a better one at most this often.
const REBUILD_EVERY: Duration = Duration::from_secs(1);

/// This replica's place in the tree. It is the root if it has an election and no parent.
#[derive(Default)]
pub(super) struct Tree {
    election: Election,
    elected_at: Steady,
    parent: Option<Parent>,
}

#[derive(Clone, Copy)]
struct Parent {
    link: PeerId,
    /// The link was a neighbour when it became the parent.
    was_neighbour: bool,
}

/// The elections that the two ends of a link have told each other.
#[derive(Default)]
pub(super) struct Candidacy {
    sent: Election,
    heard: Election,
    heard_at: Steady,
}

impl Tree {
    pub(super) fn parent(&self) -> Option<PeerId> {
        self.parent.map(|parent| parent.link)
    }

    pub(super) fn term(&self) -> u64 {
        self.election.term
    }

    /// Returns whether this replica has entered any election.
    pub(super) fn exists(&self) -> bool {
        self.election != Election::default()
    }
}

impl Candidacy {
    /// Stores the election that the peer has announced, and when.
    pub(super) fn hear(&mut self, election: Election, now: Steady) {
        self.heard = election;
        self.heard_at = now;
    }

    /// Returns whether the peer's last announced election is that of this tree.
    pub(super) fn is_in(&self, tree: &Tree) -> bool {
        self.heard == tree.election
    }
}

impl Group {
    /// Joins the greatest election that a peer has announced. Otherwise it calls a new one if there is no tree yet, the
    /// parent is gone, or the parent has ceased to be a neighbour.
    pub(super) fn review_tree(&mut self, cx: &mut Context<'_>) {
        if let Some((election, parent)) = self.best_candidate(cx) {
            return self.enter(cx, election, Some(parent));
        }

        let Some(parent) = self.tree.parent else {
            // Two replicas alone tell each other all there is to know, so the first election needs at least two peers.
            let has_partner = || self.links.iter().any(|(link, _)| cx.counted_member(*link).is_some());
            if !self.tree.exists() && cx.view.linked_replicas().nth(1).is_some() && has_partner() {
                self.call_election(cx);
            }
            return;
        };

        // The tree should run along neighbours. A lost parent is replaced at once. One that has only ceased to be a
        // neighbour still works, so that election is rate-limited.
        let is_neighbour = self.links.get(&parent.link).is_some_and(|link| link.usage.is_neighbour());
        let rebuild_at = self.tree.elected_at + REBUILD_EVERY;
        let is_outdated = parent.was_neighbour && !is_neighbour;
        if cx.counted_member(parent.link).is_none() || is_outdated && rebuild_at <= cx.now {
            self.call_election(cx);
        } else if is_outdated {
            self.plan_review(rebuild_at);
        }
    }

    /// Returns the greatest election above the present one that this replica may enter now, with the peer that would be
    /// its parent. Neighbours are preferred. For an election that came over a bridge and has to wait, it plans a
    /// review.
    fn best_candidate(&mut self, cx: &Context<'_>) -> Option<(Election, Parent)> {
        let mut ready = Vec::new();
        let mut review_at = None;
        for (id, link) in self.links.iter() {
            let Candidacy { heard, heard_at, .. } = link.candidacy;
            if heard <= self.tree.election || cx.counted_member(*id).is_none() {
                continue;
            }
            let was_neighbour = link.usage.is_neighbour();
            if was_neighbour || heard_at + BRIDGE_DELAY <= cx.now {
                ready.push((heard, Parent { link: *id, was_neighbour }));
            } else {
                super::plan(&mut review_at, heard_at + BRIDGE_DELAY);
            }
        }

        if let Some(at) = review_at {
            self.plan_review(at);
        }
        ready.into_iter().max_by_key(|(election, parent)| (*election, parent.was_neighbour))
    }

    /// Starts an election with the next term, and makes this replica its root. The random number of this run breaks
    /// ties with other elections of that term.
    pub(super) fn call_election(&mut self, cx: &mut Context<'_>) {
        let term = self.tree.election.term.saturating_add(1);
        self.enter(cx, Election { term, draw: cx.view.identity.instance() }, None);
    }

    /// Joins the tree of an election under this parent, and restarts the aggregation.
    fn enter(&mut self, cx: &mut Context<'_>, election: Election, parent: Option<Parent>) {
        self.tree = Tree { election, elected_at: cx.now, parent };
        self.stability.start_anew(cx);
    }

    /// Sends the present election to the near links of counted members that have not been sent it, so that it floods
    /// the group.
    ///
    /// Call this after `review_tree`, and before the next report: a parent ignores the reports of a peer that has not
    /// announced its election.
    pub(super) fn announce_election(&mut self, cx: &mut Context<'_>) {
        let Tree { election, .. } = self.tree;
        for (id, link) in self.links.iter_mut() {
            let is_near = link.usage.is_near() && cx.counted_member(*id).is_some();
            if is_near && link.candidacy.sent != election {
                link.candidacy.sent = election;
                cx.actions.push(Action::Send(*id, Body::Elect(election)));
            }
        }
    }
}
