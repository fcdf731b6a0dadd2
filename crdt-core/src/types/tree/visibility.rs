//! Decides which moves of a tree have lost. `store.rs` hides the entries of nodes that are gone.
//!
//! A move has a higher rank than the edges that its writer saw of the node and of the new ancestors. One edge of each
//! node is in force; see `shape.rs`.
//!
//! A move keeps up to two earlier ones of its node. So a move that is not in force need not have lost, and only the
//! ranks tell.
//!
//! ```text
//! Ann moves n (rank 2), then Bob moves n (rank 3)    Bob had seen her move: no conflict
//! Ann moves n (rank 2)  ∥  Bob moves n (rank 2)      the tie shows that they were concurrent: one is overruled
//! Ann moves n (rank 2), and Bob's move has rank 7    nothing tells whether he had seen hers: it is outranked
//! Ann moves n (rank 2), and Bob's have 3 and 4       the same: his last move may have retired one of rank 2
//! ```

use super::edit::RANK_OF_SHIFT;
use super::entry::Edge;
use super::forest::Forest;
use super::position::{DIGITS_MAX, Position};
use super::shape::slot_of;
use crate::Value;
use crate::clock::dot::Dot;
use crate::collections::slab::SlotId;
use crate::data::parent::{Parent, TOPS};
use crate::data::snapshot::spell_id;
use crate::state::query::{Detail, Hidden, Visibility};
use crate::state::store::Removable;
use crate::value::Fields;

impl<M: Removable> Forest<M> {
    /// Makes a birth that puts a node behind the last child of the root. It brings a removed node back if its own birth
    /// is not known. Returns `None` if no position is left there.
    pub(super) fn new_birth(tree: Option<&Self>, node: Dot) -> Option<Edge> {
        let last = tree.and_then(|tree| {
            tree.edge_of(tree.child_slot(Parent::Root, tree.child_count(Parent::Root).checked_sub(1)?)?)
        });
        let position = Position::between(last.map(|edge| &edge.position), None, node, DIGITS_MAX)?;
        Some(Edge { parent: Parent::Root, position, rank: 0 })
    }

    /// Answers a [`Visibility`] query about an edge of the node in the slot `node`. It marks the edge as hidden if it
    /// is a move that is not in force, and that no later move is known to have replaced knowingly.
    pub(super) fn judge(&self, node: SlotId, queried: &Edge, visibility: &mut Visibility) {
        let graph = &self.graph;
        let shown = self.edge_of(node);
        let others = || graph.edges_of(node).map(|edge| graph.edge(edge)).filter(|edge| *edge != queried);
        let is_tied = others().any(|edge| edge.rank == queried.rank);

        // Whoever has made or copied the queried move has seen it. Another writer has if nothing else explains a rank
        // that is one higher: neither a tied move, nor the edge of a new ancestor. Only the newest move can show that,
        // as a further one may have retired the tied move.
        let writer = |edge: &Edge| edge.position.origin().replica();
        let rank_max = others().next_back().map(|edge| edge.rank);
        let has_seen_queried = |later: &Edge| {
            let mut ancestors = slot_of(graph, later.parent).into_iter().flat_map(|parent| self.shape().way_up(parent));
            [writer(queried), visibility.dot.replica()].contains(&writer(later))
                || (later.rank - 1 == queried.rank
                    && Some(later.rank) == rank_max
                    && !is_tied
                    && !ancestors.any(|above| self.edge_of(above).is_some_and(|edge| edge.rank >= queried.rank)))
        };

        // A birth, or a shift that only made room, is no move of a user. And two moves into the bin have the same
        // effect.
        let is_user_move = queried.rank > RANK_OF_SHIFT;
        let has_its_effect =
            shown.is_some_and(|shown| shown == queried || (shown.parent, queried.parent) == (Parent::Bin, Parent::Bin));

        // A move that was replaced knowingly needs no report. To write it again, all that outranks it still has to go.
        let is_written_again = visibility.detail == Detail::All && !visibility.is_for_report;
        let is_replaced = !is_written_again && others().any(|edge| edge.rank > queried.rank && has_seen_queried(edge));
        if !is_user_move || has_its_effect || is_replaced {
            return;
        }

        // If no greater edge is in force, the move was passed over: it would close a cycle, or its parent is gone.
        let weight = |edge: &Edge| (edge.rank, edge.position.origin());
        let winner = self.shape().edge_of(node).filter(|edge| weight(graph.edge(*edge)) > weight(queried));
        if let Some(winner) = winner {
            visibility.overrule(graph.dot(winner));

            // The earlier moves of other writers go with it, or they would look lost in its place.
            if is_written_again {
                let is_rival = |edge: &Edge| edge.rank > RANK_OF_SHIFT && writer(edge) != writer(queried);
                let rivals = graph.edges_of(node).filter(|edge| is_rival(graph.edge(*edge)));
                visibility.blockers.extend(rivals.map(|edge| graph.dot(edge)));
            }
        }

        // For the report, `origin` names the parent, which may only be still to come. `values` has the place that the
        // move asked for, and the place that shows.
        visibility.hidden = Some(if winner.is_none() || is_tied { Hidden::Overruled } else { Hidden::Outranked });
        visibility.origin = if let Parent::Node(parent) = queried.parent { Some(parent) } else { None };
        visibility.values = Some([Some(queried), shown].map(|edge| self.describe_place(node, edge)));
    }

    /// Returns the place that an edge gives a node as `{ index, parent }`, for a report. A node without an edge is a
    /// stray.
    fn describe_place(&self, node: SlotId, edge: Option<&Edge>) -> Value {
        let parent = edge.map_or(Parent::Strays, |edge| edge.parent);
        let index = edge.map_or(0, |edge| {
            // The node would leave its present place, so it does not count among the siblings before the new one.
            let is_before = self.edge_of(node).is_some_and(|now| now.parent == parent && now.position < edge.position);
            self.count_before(parent, &edge.position) - usize::from(is_before)
        });

        let top_name = TOPS.iter().find(|(_, top)| *top == parent).map_or("", |(name, _)| name);
        let parent = if let Parent::Node(id) = parent { spell_id(id).into() } else { top_name.into() };
        Fields::of(&[("index", &index.into()), ("parent", &parent)])
    }

    /// Counts the children of a parent that stand before a position.
    pub(super) fn count_before(&self, parent: Parent, position: &Position) -> usize {
        let is_before = |other: &SlotId| self.edge_of(*other).is_some_and(|edge| edge.position < *position);
        self.row(parent).map_or(0, |row| row.chunks().map(|chunk| chunk.partition_point(is_before)).sum())
    }
}
