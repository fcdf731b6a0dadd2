//! What a tree hides: the entries of nodes that are gone, and moves that are not in force.

use super::entry::Edge;
use super::forest::Forest;
use super::position::{DIGITS_MAX, Position};
use super::shape::slot_of;
use crate::Parent;
use crate::data::parent::TOPS;
use crate::data::snapshot::spell_id;
use crate::state::query::{Hidden, Visibility};
use crate::{Dot, Fields, Removable, Value};

impl<M: Removable> Forest<M> {
    /// A birth at the end of the root, for a node whose own is gone.
    pub(super) fn new_birth(tree: Option<&Self>, node: Dot) -> Option<Edge> {
        let last = tree.and_then(|tree| {
            tree.edge_of(tree.child_slot(Parent::Root, tree.child_count(Parent::Root).checked_sub(1)?)?)
        });
        let position = Position::between(last.map(|edge| &edge.position), None, node, DIGITS_MAX)?;
        Some(Edge { parent: Parent::Root, position, rank: 0 })
    }

    /// A move keeps up to two earlier ones of its node. So only the ranks tell which of those its writer had seen.
    pub(super) fn judge(&self, node: u32, own: &Edge, visibility: &mut Visibility) {
        let graph = &self.graph;
        let shown = self.edge_of(node);
        let weight = |edge: &Edge| (edge.rank, edge.position.origin());
        let writer = |edge: &Edge| edge.position.origin().replica();
        let others = || graph.edges_of(node).map(|edge| graph.edge(edge)).filter(|edge| *edge != own);
        let is_tied = others().any(|edge| edge.rank == own.rank);
        let has_seen = |later: &Edge| {
            let mut above = slot_of(graph, later.parent).into_iter().flat_map(|parent| self.shape().way_up(parent));
            writer(later) == writer(own)
                || later.rank - 1 == own.rank
                    && !is_tied
                    && !above.any(|it| self.edge_of(it).is_some_and(|edge| edge.rank >= own.rank))
        };

        let is_same =
            shown.is_some_and(|shown| shown == own || (shown.parent, own.parent) == (Parent::Bin, Parent::Bin));
        if own.rank <= super::edit::RANK_OF_SHIFT
            || is_same
            || others().any(|edge| edge.rank > own.rank && has_seen(edge))
        {
            return;
        }

        let in_force = self.shape().edge_of(node).filter(|edge| weight(graph.edge(*edge)) > weight(own));
        in_force.into_iter().for_each(|edge| visibility.overrule(graph.dot(edge)));
        visibility.hidden = Some(if in_force.is_none() || is_tied { Hidden::Overruled } else { Hidden::Outranked });
        visibility.origin = if let Parent::Node(parent) = own.parent { Some(parent) } else { None };
        visibility.values = Some([Some(own), shown].map(|edge| self.described(node, edge)));
    }

    fn described(&self, node: u32, edge: Option<&Edge>) -> Value {
        let parent = edge.map_or(Parent::Strays, |edge| edge.parent);
        let index = edge.map_or(0, |edge| {
            let is_before = self.edge_of(node).is_some_and(|own| own.parent == parent && own.position < edge.position);
            self.count_before(parent, &edge.position) - usize::from(is_before)
        });
        let top = TOPS.iter().find(|(_, top)| *top == parent).map_or("", |(name, _)| name);
        let parent = if let Parent::Node(id) = parent { spell_id(id).into() } else { top.into() };
        Fields::of(&[("index", &index.into()), ("parent", &parent)])
    }

    pub(super) fn count_before(&self, parent: Parent, position: &Position) -> usize {
        let is_before = |other: &u32| self.edge_of(*other).is_some_and(|edge| edge.position < *position);
        self.row(parent).map_or(0, |row| row.chunks().map(|chunk| chunk.partition_point(is_before)).sum())
    }
}
