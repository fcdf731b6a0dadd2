//! All edges of a tree, also those that are not in force. Nodes and edges are named by their slots.

use core::iter::successors;

use super::entry::Edge;
use crate::clock::dot::Dot;
use crate::collections::keyed::Keyed;
use crate::collections::ordered::{At, Ordered};
use crate::collections::slab::{Slab, SlotId};

#[derive(Clone)]
pub(super) struct Graph {
    /// The edges of each node that has any entry, by ascending [weight](Self::weight).
    pub(super) nodes: Keyed<Dot, Ordered<SlotId>>,
    edges: Slab<(Dot, Edge)>,
}

impl Graph {
    pub(super) fn with_seed(seed: u64) -> Self {
        Self { nodes: Keyed::with_seed(seed), edges: Slab::default() }
    }

    pub(super) fn id(&self, node: SlotId) -> Dot {
        *self.nodes.at(node).0
    }

    pub(super) fn exists(&self, node: SlotId) -> bool {
        self.edges_of(node).next().is_some_and(|edge| self.edge(edge).is_birth())
    }

    /// The slot of a node, if it exists.
    pub(super) fn find(&self, id: Dot) -> Option<SlotId> {
        self.nodes.slot(&id).filter(|node| self.exists(*node))
    }

    pub(super) fn edge(&self, edge: SlotId) -> &Edge {
        &self.edges.get(edge).1
    }

    pub(super) fn dot(&self, edge: SlotId) -> Dot {
        self.edges.get(edge).0
    }

    /// Orders all edges. The origin comes before the dot, so that a copy wins and loses as its original did.
    pub(super) fn weight(&self, edge: SlotId) -> (u64, Dot, Dot) {
        let (dot, edge) = self.edges.get(edge);
        (edge.rank, edge.position.origin(), *dot)
    }

    /// Ascending.
    pub(super) fn edges_of(&self, node: SlotId) -> impl DoubleEndedIterator<Item = SlotId> {
        self.nodes.at(node).1.iter().copied()
    }

    /// The edges of a node below one of them, or all. Descending.
    pub(super) fn edges_below(&self, node: SlotId, edge: Option<SlotId>) -> impl Iterator<Item = SlotId> {
        let edges = self.nodes.at(node).1;
        let end = edge.map_or(edges.end(), |edge| self.locate(node, edge));
        successors(edges.previous(end), |at| edges.previous(*at)).filter_map(|at| edges.get(at).copied())
    }

    fn locate(&self, node: SlotId, edge: SlotId) -> At {
        let weight = self.weight(edge);
        self.nodes.at(node).1.find(|other| self.weight(*other) < weight)
    }

    pub(super) fn insert(&mut self, node: SlotId, dot: Dot, edge: Edge) -> SlotId {
        let edge = self.edges.insert((dot, edge));
        let at = self.locate(node, edge);
        self.nodes.at_mut(node).insert(at, edge);
        edge
    }

    pub(super) fn remove(&mut self, node: SlotId, edge: SlotId) {
        let at = self.locate(node, edge);
        let removed = self.nodes.at_mut(node).remove(at);
        debug_assert_eq!(removed, edge, "no two edges of a node have one weight");
        self.edges.remove(edge);
    }

    pub(super) fn heap_bytes(&self) -> usize {
        let rows: usize = self.nodes.slots().map(|(_, (_, edges))| edges.heap_bytes()).sum();
        let digits: usize = self.edges.iter().map(|(_, (_, edge))| size_of_val(&*edge.position.0)).sum();
        self.nodes.heap_bytes() + self.edges.heap_bytes() + rows + digits
    }
}
