//! What a reader sees of a tree.

use core::fmt;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::entry::Edge;
use super::graph::Graph;
use super::shape::{LazyShape, Shape, slot_of};
use crate::clock::dot::Dot;
use crate::collections::hash;
use crate::collections::nested::Nested as _;
use crate::collections::ordered::Ordered;
use crate::collections::slab::SlotId;
use crate::data::change::Observed;
use crate::data::parent::Parent;
use crate::state::store::{DotStore as _, Removable};

/// The nodes of a [`Tree`](crate::Tree) or a [`DocumentTree`](crate::types::tree::DocumentTree).
///
/// The id of a node is the dot of its creation. Its data is kept as a map of one key, `()`, as in [`Items`](crate::types::list::Items).
#[derive(Clone)]
pub struct Forest<M: Removable> {
    pub(super) graph: Graph,
    pub(super) shape: LazyShape,
    /// By the slots of the nodes.
    pub(super) data: Vec<M>,
    /// How many nodes exist.
    pub(super) len: usize,
    /// The nodes that have entries, and do not exist.
    pub(super) lone: BTreeSet<SlotId>,
}

impl<M: Removable> Forest<M> {
    /// Returns the number of nodes, with those in the bin and the strays.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether there are no nodes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns whether a node exists. It may be in the bin.
    #[must_use]
    pub fn contains(&self, node: Dot) -> bool {
        self.graph.find(node).is_some()
    }

    /// Returns the data of a node.
    #[must_use]
    pub fn data(&self, node: Dot) -> Option<&M> {
        self.graph.find(node).map(|node| &self.data[node.index()])
    }

    /// Returns the data of the node in a slot, so that a register in it can be overwritten in place. The caller must
    /// keep the number of its entries, as the tree does not check again whether the node is empty.
    pub(crate) fn data_in_slot(&mut self, slot: SlotId) -> &mut M {
        &mut self.data[slot.index()]
    }

    /// Returns what a node is a child of.
    #[must_use]
    pub fn parent(&self, node: Dot) -> Option<Parent> {
        Some(self.edge_of(self.graph.find(node)?).map_or(Parent::Strays, |edge| edge.parent))
    }

    /// Returns where the ancestors of a node end: at the root, in the bin, or among the strays.
    #[must_use]
    pub fn top(&self, node: Dot) -> Option<Parent> {
        self.parent(self.graph.id(self.shape().way_up(self.graph.find(node)?).last()?))
    }

    /// Returns the index of a node among its siblings.
    #[must_use]
    pub fn position(&self, node: Dot) -> Option<usize> {
        self.graph.find(node).map(|node| self.shape().index_of(&self.graph, node))
    }

    /// Returns the number of children. A node that does not exist has none.
    #[must_use]
    pub fn child_count(&self, parent: Parent) -> usize {
        self.row(parent).map_or(0, Ordered::len)
    }

    /// Returns the child at an index.
    #[must_use]
    pub fn child(&self, parent: Parent, index: usize) -> Option<Dot> {
        self.child_slot(parent, index).map(|node| self.graph.id(node))
    }

    /// Iterates over the children, in order.
    pub fn children(&self, parent: Parent) -> impl Iterator<Item = Dot> {
        self.row(parent).into_iter().through(Ordered::iter).map(|node| self.graph.id(*node))
    }

    /// Iterates over all nodes below a parent, as an outline lists them. Each comes with its depth, which is 0 for the children.
    pub fn descendants(&self, parent: Parent) -> impl Iterator<Item = (Dot, usize)> {
        let mut rows: Vec<_> = self.row(parent).into_iter().map(Ordered::iter).collect();
        core::iter::from_fn(move || {
            loop {
                if let Some(&node) = rows.last_mut()?.next() {
                    let depth = rows.len() - 1;
                    rows.extend(self.shape().children(node).map(Ordered::iter));
                    return Some((self.graph.id(node), depth));
                }
                rows.pop();
            }
        })
    }

    /// Iterates over all nodes: the descendants of the root, of the bin, and of the strays.
    pub fn ids(&self) -> impl Iterator<Item = Dot> {
        TOPS.into_iter().through(|top| self.descendants(top)).map(|(node, _)| node)
    }

    /// Returns where a node is, as a [`Change`](crate::changes::Change) tells it.
    #[must_use]
    pub fn observed(&self, node: Dot) -> Observed {
        let stray = Observed::Node { parent: Parent::Strays, place: 0 };
        self.graph.find(node).map_or(Observed::Absent, |node| self.edge_of(node).map_or(stray, Edge::observed))
    }

    /// Returns the data of up to `count` nodes, as samples for checking it against a schema. It takes the last slots,
    /// and so need not work out the parents of the nodes. Some may belong to no visible node.
    pub(crate) fn samples(&self, count: usize) -> Vec<&M> {
        self.data.iter().rev().take(count).collect()
    }

    pub(super) fn shape(&self) -> &Shape {
        self.shape.get(&self.graph)
    }

    /// The edge in force.
    pub(super) fn edge_of(&self, node: SlotId) -> Option<&Edge> {
        self.shape().edge_of(node).map(|edge| self.graph.edge(edge))
    }

    pub(super) fn row(&self, parent: Parent) -> Option<&Ordered<SlotId>> {
        self.shape().children(slot_of(&self.graph, parent)?)
    }

    pub(super) fn child_slot(&self, parent: Parent, mut index: usize) -> Option<SlotId> {
        for chunk in self.row(parent)?.chunks() {
            match chunk.get(index) {
                Some(node) => return Some(*node),
                None => index -= chunk.len(),
            }
        }
        None
    }

    fn outline(&self) -> impl Iterator<Item = (Parent, usize, Option<&M>)> {
        TOPS.into_iter().through(move |top| self.descendants(top).map(move |(id, depth)| (top, depth, self.data(id))))
    }
}

impl Edge {
    pub(super) fn observed(&self) -> Observed {
        Observed::Node { parent: self.parent, place: hash::of(0, &self.position) }
    }
}

impl<M: Removable> Default for Forest<M> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

/// Trees are equal if they have the same shape, and equal data in it.
impl<M: Removable + PartialEq> PartialEq for Forest<M> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.outline().eq(other.outline())
    }
}

impl<M: Removable + Eq> Eq for Forest<M> {}

impl<M: Removable + fmt::Debug> fmt::Debug for Forest<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.outline()).finish()
    }
}

const TOPS: [Parent; 3] = [Parent::Root, Parent::Bin, Parent::Strays];
