//! Specifies trees. A node has the number of the event that created it, and an edge that of the event that wrote it.
//!
//! An edge gives a node a parent. The node's creation is an edge of rank 0, and each move is an edge of a higher rank.
//! The greatest edge of a node whose parent exists and that closes no cycle is *in force*. A move that ranks above that
//! one is *passed over*. A *scene* is the tree that some events give, and a *deed* is what one event did in the scene
//! that its writer saw.

use super::Specification;
use crate::laws::execution::{EventId, View};
use crate::laws::op::TreeOp;
use std::collections::BTreeMap;
use std::iter::successors;
use std::marker::PhantomData;
use std::prelude::rust_2024::*;

/// The nodes that no visible removal took out, by writer and age. Each has its parent, counted as in a [`TreeOp`] or none for a
/// stray, and follows the specification of its type. The order of siblings is not specified here.
#[derive(Debug)]
pub struct MovableNodes<V>(PhantomData<V>);

const ROOT: EventId = EventId::MAX;
const BIN: EventId = EventId::MAX - 1;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Edge {
    rank: u64,
    writer: usize,
    id: EventId,
    node: EventId,
    parent: EventId,
}

/// What an event did.
#[derive(Default)]
struct Deed {
    edited: Option<EventId>,
    wrote: Option<Edge>,
    dropped: Vec<Edge>,
}

struct Scene {
    edges: Vec<Edge>,
    nodes: Vec<EventId>,
    /// The edges whose parent exists, and that are not overruled.
    usable: Vec<Edge>,
}

impl Scene {
    fn of<Op>(view: &View<'_, Op>, deeds: &BTreeMap<EventId, Deed>) -> Self {
        let deeds = || view.iter().map(|event| &deeds[&event.id]);
        let mut edges: Vec<Edge> = deeds().filter_map(|deed| deed.wrote).collect();
        edges.retain(|edge| !deeds().any(|deed| deed.dropped.contains(edge)));
        edges.sort();
        let nodes: Vec<EventId> = edges.iter().filter(|edge| edge.rank == 0).map(|edge| edge.node).collect();
        let usable = edges.iter().copied().filter(|edge| edge.parent >= BIN || nodes.contains(&edge.parent)).collect();
        let mut scene = Self { edges, nodes, usable };
        while let Some(node) = scene.nodes.iter().find(|node| scene.is_below(**node, **node)) {
            let greatest = scene.way_up(*node).max();
            scene.usable.retain(|edge| Some(*edge) != greatest);
        }
        scene
    }

    fn in_force(&self, node: EventId) -> Option<Edge> {
        self.usable.iter().copied().filter(|edge| edge.node == node).max()
    }

    fn way_up(&self, node: EventId) -> impl Iterator<Item = Edge> {
        successors(self.in_force(node), |edge| self.in_force(edge.parent)).take(self.nodes.len())
    }

    fn is_below(&self, node: EventId, above: EventId) -> bool {
        self.way_up(node).any(|edge| edge.parent == above)
    }

    fn parents(&self) -> Vec<EventId> {
        [&self.nodes[..], &[ROOT, BIN]].concat()
    }

    /// The edges that an edit of the shape drops: these, and all moves that are passed over.
    fn dropped(&self, is_meant: impl Fn(&Edge) -> bool) -> Vec<Edge> {
        let is_passed_over = |edge: &Edge| edge.rank > 0 && Some(*edge) > self.in_force(edge.node);
        self.edges.iter().copied().filter(|edge| is_meant(edge) || is_passed_over(edge)).collect()
    }

    /// Works out what the event `id` does in this scene: which node it edits, which edge it writes, and which edges it
    /// drops. Returns `None` if it does nothing, as it finds no node, would make a cycle, or keeps the parent.
    fn deed<Inner>(&self, op: &TreeOp<Inner>, writer: usize, id: EventId) -> Option<Deed> {
        // An operation names nodes by number, modulo how many there are.
        let pick = |all: &[EventId], nth: &u8| all.get(usize::from(*nth) % all.len().max(1)).copied();
        Some(match op {
            TreeOp::Create(parent, ..) => {
                let birth = Edge { rank: 0, writer, id, node: id, parent: pick(&self.parents(), parent)? };
                Deed { edited: Some(id), wrote: Some(birth), dropped: self.dropped(|_| false) }
            }
            TreeOp::At(node, _) => Deed { edited: pick(&self.nodes, node), ..Deed::default() },
            TreeOp::Remove(node) => {
                let node = pick(&self.nodes, node)?;
                let dropped = self.dropped(|edge| edge.node == node || self.is_below(edge.node, node));
                Deed { dropped, ..Deed::default() }
            }
            TreeOp::Move(node, parent, _) => {
                let node = pick(&self.nodes, node)?;
                let parent = pick(&self.parents(), parent)?;
                let before = self.in_force(node);
                if parent == node || self.is_below(parent, node) || before.is_some_and(|edge| edge.parent == parent) {
                    return None;
                }
                // A move outranks the edges of its node, and those above its new parent. Its rank is at least 2: the
                // real tree keeps rank 1 for moves that only make room among siblings.
                let own = self.edges.iter().copied().filter(|edge| edge.node == node);
                let rank = own.chain(self.way_up(parent)).fold(1, |rank, edge| edge.rank.max(rank)) + 1;
                // The birth stays, and so does the edge in force, as a fallback.
                let dropped = self.dropped(|edge| edge.node == node && edge.rank > 0 && Some(*edge) != before);
                Deed { edited: None, wrote: Some(Edge { rank, writer, id, node, parent }), dropped }
            }
        })
    }
}

impl<V: Specification> Specification for MovableNodes<V> {
    type Op = TreeOp<V::Op>;
    type Value = Vec<(Option<usize>, V::Value)>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let mut deeds = BTreeMap::new();
        for event in view.iter() {
            let deed = Scene::of(&view.as_seen_by(&event), &deeds).deed(event.op, event.writer, event.id);
            deeds.insert(event.id, deed.unwrap_or_default());
        }

        let edits = view.project(|op| match op {
            TreeOp::Create(.., inner) | TreeOp::At(_, inner) => Some(inner),
            TreeOp::Remove(_) | TreeOp::Move(..) => None,
        });
        let scene = Scene::of(view, &deeds);
        let parent =
            |node| scene.in_force(node).and_then(|edge| scene.parents().iter().position(|it| *it == edge.parent));
        let data = |node| V::value(&edits.filter(|edit| deeds[&edit.id].edited == Some(node)));
        scene.nodes.iter().map(|node| (parent(*node), data(*node))).collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        Self::value(view).is_empty()
    }
}
