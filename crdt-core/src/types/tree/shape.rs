//! Which edge of each node is in force. These rules are part of the format:
//!
//! 1. A node takes its greatest edge whose parent exists. Without one, it is a stray.
//! 2. In a cycle, the greatest edge is *overruled*, and its node takes the next one. This is repeated until no cycle is left.
//! 3. If a node of the cycle was in [`CYCLES_MAX`] others before, the node with that edge becomes a stray instead.
//!
//! Cycles share no nodes, so the order in which they are broken does not matter.
//!
//! A node is *seated* by choosing its edge and listing it among the children of that parent. It is *loose* while that
//! remains to be done.

use core::panic::AssertUnwindSafe;
use core::sync::atomic::AtomicUsize;
use core::sync::atomic::Ordering::Relaxed;

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use spin::Once;

use super::graph::Graph;
use crate::clock::dot::Dot;
use crate::collections::ordered::Ordered;
use crate::collections::slab::SlotId;
use crate::data::parent::Parent;

/// Without a limit, many edges that close one long cycle again and again would cost their product.
const CYCLES_MAX: u16 = 256;

/// A shape that is worked out when it is first read. Deltas and relays never pay for it, whatever cycles a peer sends.
#[derive(Default)]
pub(super) struct LazyShape {
    /// Working it out calls no code of the user, so no panic leaves it half done.
    shape: AssertUnwindSafe<Once<Box<Shape>>>,
    /// The steps spent on keeping it since it was last read.
    upkeep: AtomicUsize,
}

impl LazyShape {
    /// Returns the shape, which has the parent and the children of each node. Computes it if this is the first read
    /// since it was dropped. A read resets `upkeep`, so a shape that is in use is kept up to date.
    pub(super) fn get(&self, graph: &Graph) -> &Shape {
        if self.upkeep.load(Relaxed) > 0 {
            self.upkeep.store(0, Relaxed);
        }
        self.shape.0.call_once(|| {
            let mut shape = Box::<Shape>::default();
            shape.seat_all(graph, graph.nodes.slots().map(|(node, _)| node).collect());
            shape.steps = 0;
            shape
        })
    }

    /// Runs `change`, which adds or removes one edge of `node` with this `rank`, and updates the shape if one is
    /// cached. It drops the shape once the updates since the last read have cost more than computing it anew.
    pub(super) fn follow(&mut self, graph: &mut Graph, node: SlotId, rank: u64, change: &mut dyn FnMut(&mut Graph)) {
        let Some(shape) = self.shape.0.get_mut() else { return change(graph) };
        // A move below the edge in force changes nothing.
        if rank > 0 && shape.edge_of(node).is_some_and(|edge| graph.edge(edge).rank > rank) {
            return change(graph);
        }

        // Any change may break a cycle, so nodes with an overruled edge are seated anew. A birth also decides whether
        // the node exists as a parent.
        let mut loose = Vec::from([node]);
        loose.extend(shape.overruled.iter());
        if rank == 0 {
            loose.extend(shape.dependents(graph, graph.id(node)));
        }

        for node in loose.iter() {
            shape.lift(graph, *node);
        }
        change(graph);
        shape.seat_all(graph, loose);
        *self.upkeep.get_mut() += core::mem::take(&mut shape.steps);

        // By now it is cheaper to begin anew. So a merge never costs its edges times the depth of the tree.
        if *self.upkeep.get_mut() > 16 * graph.nodes.len() {
            *self = Self::default();
        }
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.shape.0.get().map_or(0, |shape| {
            let children: usize = shape.seats.iter().map(|seat| seat.children.heap_bytes()).sum();
            size_of::<Shape>() + shape.seats.capacity() * size_of::<Seat>() + children
        })
    }
}

impl Clone for LazyShape {
    fn clone(&self) -> Self {
        let shape = self.shape.0.get().cloned().map_or_else(Once::new, Once::initialized);
        Self { shape: AssertUnwindSafe(shape), upkeep: AtomicUsize::new(0) }
    }
}

#[derive(Clone, Default)]
pub(super) struct Shape {
    /// By [`row`].
    seats: Vec<Seat>,
    /// Nodes with an overruled edge. Any change may break the cycle, so each one seats them anew.
    pub(super) overruled: BTreeSet<SlotId>,
    /// Nodes whose greatest move is not in force.
    pub(super) unswept: BTreeSet<SlotId>,
    /// Parents that do not exist, each with a node that would be its child, in ascending order.
    waiting: Ordered<(Dot, SlotId)>,
    /// Counts the walks towards the root.
    walks: u64,
    steps: usize,
}

#[derive(Clone, Default)]
struct Seat {
    /// The edge in force. None for a stray.
    edge: Option<SlotId>,
    parent: SlotId,
    /// Whether it is among the children of that parent.
    is_listed: bool,
    /// The last walk that came by.
    walk: u64,
    /// How many cycles it was in. Each change counts anew, as it breaks all of them again.
    cycles: u16,
    children: Ordered<SlotId>,
}

// The slots of the parents that are no nodes.
const STRAYS: SlotId = SlotId::new(u32::MAX - 2);
const BIN: SlotId = SlotId::new(u32::MAX - 1);
const ROOT: SlotId = SlotId::LAST;

/// Those three come first.
fn row(slot: SlotId) -> usize {
    slot.number().wrapping_sub(STRAYS.number()) as usize
}

/// The slot of a parent, if it exists.
pub(super) fn slot_of(graph: &Graph, parent: Parent) -> Option<SlotId> {
    match parent {
        Parent::Root => Some(ROOT),
        Parent::Bin => Some(BIN),
        Parent::Strays => Some(STRAYS),
        Parent::Node(id) => graph.find(id),
    }
}

impl Shape {
    pub(super) fn edge_of(&self, node: SlotId) -> Option<SlotId> {
        self.seats.get(row(node))?.edge
    }

    pub(super) fn children(&self, parent: SlotId) -> Option<&Ordered<SlotId>> {
        self.seats.get(row(parent)).map(|seat| &seat.children)
    }

    /// A parent and its ancestors, as far as they are nodes.
    pub(super) fn way_up(&self, parent: SlotId) -> impl Iterator<Item = SlotId> {
        let node = |slot: SlotId| (slot < STRAYS).then_some(slot);
        core::iter::successors(node(parent), move |below| node(self.seats[row(*below)].parent))
    }

    pub(super) fn index_of(&self, graph: &Graph, node: SlotId) -> usize {
        let is_before = self.is_before(graph, node);
        let count = |chunk: &[SlotId]| {
            if chunk.last().is_some_and(&is_before) { chunk.len() } else { chunk.partition_point(&is_before) }
        };
        self.seats[row(self.seats[row(node)].parent)].children.chunks().map(count).take_while(|count| *count > 0).sum()
    }

    /// Returns the nodes that may take another edge when the node with this id comes or goes: those that wait for it as
    /// their parent, and its children.
    pub(super) fn dependents(&self, graph: &Graph, id: Dot) -> Vec<SlotId> {
        let waiting = self.waiting.iter_from(self.waiting.find(|(parent, _)| *parent < id));
        let mut nodes: Vec<_> = waiting.map_while(|(parent, node)| (*parent == id).then_some(*node)).collect();
        if let Some(children) = graph.find(id).and_then(|node| self.children(node)) {
            nodes.extend(children.iter());
        }
        nodes
    }

    /// Tells whether a sibling stands before this node.
    fn is_before(&self, graph: &Graph, node: SlotId) -> impl Fn(&SlotId) -> bool {
        let position = move |node| self.edge_of(node).map(|edge| &graph.edge(edge).position);
        let own = position(node);
        move |other| position(*other).cmp(&own).then_with(|| graph.id(*other).cmp(&graph.id(node))).is_lt()
    }

    /// Puts a node among the children of its parent, or takes it out.
    fn set_listed(&mut self, graph: &Graph, node: SlotId, is_listed: bool) {
        let seat = &mut self.seats[row(node)];
        if core::mem::replace(&mut seat.is_listed, is_listed) == is_listed {
            return;
        }
        let parent = row(seat.parent);
        let at = self.seats[parent].children.find(self.is_before(graph, node));
        if is_listed {
            self.seats[parent].children.insert(at, node);
        } else {
            self.seats[parent].children.remove(at);
        }
    }

    /// Forgets where a node stands. Its children stay with it.
    fn lift(&mut self, graph: &Graph, node: SlotId) {
        if !self.seats.get(row(node)).is_some_and(|seat| seat.is_listed) {
            return;
        }
        self.set_listed(graph, node, false);
        let in_force = self.seats[row(node)].edge.take();
        for edge in graph.edges_of(node).rev().take_while(|edge| Some(*edge) != in_force) {
            if let Parent::Node(parent) = graph.edge(edge).parent
                && let Ok(at) = self.waiting.search((parent, node))
            {
                self.waiting.remove(at);
            }
        }
        self.overruled.remove(&node);
        self.unswept.remove(&node);
    }

    /// Finds out where these nodes stand. All others have their seats, and none of those has an overruled edge.
    fn seat_all(&mut self, graph: &Graph, mut loose: Vec<SlotId>) {
        loose.retain(|node| graph.exists(*node));
        let rows = loose.iter().fold(self.seats.len(), |rows, node| rows.max(row(*node) + 1));
        self.seats.resize_with(rows, Seat::default);
        for node in loose.iter() {
            self.choose(graph, *node, None);
        }
        let is_leaf = |node: SlotId| self.seats[row(node)].children.is_empty() && self.seats[row(node)].parent != node;
        if !matches!(loose[..], [only] if is_leaf(only)) {
            self.walks += 1;
            let start = self.walks;
            for at in 0..loose.len() {
                self.break_cycles(graph, loose[at], start, &mut loose);
            }
        }
        for node in loose {
            self.set_listed(graph, node, true);
        }
    }

    /// Gives a node its greatest edge whose parent exists, or makes it a stray (rule 1). With `overruled`, only the
    /// edges below that one count. Each missing parent on the way is noted in `waiting`, so that the node is seated
    /// anew when that arrives.
    fn choose(&mut self, graph: &Graph, node: SlotId, overruled: Option<SlotId>) {
        let seat = &mut self.seats[row(node)];
        seat.edge = None;
        seat.parent = STRAYS;
        for edge in graph.edges_below(node, overruled) {
            self.steps += 1;
            let parent = graph.edge(edge).parent;
            if let Some(parent) = slot_of(graph, parent) {
                seat.edge = Some(edge);
                seat.parent = parent;
                break;
            } else if let Parent::Node(parent) = parent
                && let Err(at) = self.waiting.search((parent, node))
            {
                self.waiting.insert(at, (parent, node));
            }
        }

        // Note a greatest move that is not in force, so that the next local edit can remove it.
        if graph.edges_of(node).next_back().is_some_and(|top| Some(top) != seat.edge && !graph.edge(top).is_birth()) {
            self.unswept.insert(node);
        }
    }

    /// Walks from a node towards the root, and breaks each cycle on the way by rules 2 and 3. It adds each node whose
    /// edge it overrules to `loose`.
    ///
    /// Each walk has a number, and stamps the nodes that it passes. The walks after `start` belong to the current
    /// change, and have left no cycle above their nodes. No walk has the number `start` itself: it marks the nodes that
    /// have to be passed again.
    fn break_cycles(&mut self, graph: &Graph, mut node: SlotId, start: u64, loose: &mut Vec<SlotId>) {
        self.walks += 1;
        let mut path = Vec::new();
        while node < STRAYS {
            self.steps += 1;
            let seat = &mut self.seats[row(node)];

            // A node that no walk of this change has cleared is stamped and passed. On a first visit, its count
            // restarts.
            if seat.walk < start {
                seat.cycles = 0;
            }
            if seat.walk <= start {
                seat.walk = self.walks;
                path.push(core::mem::replace(&mut node, seat.parent));
                continue;
            }

            // An earlier walk has reached the top from here.
            if seat.walk < self.walks {
                return;
            }

            // This walk has come back to one of its own nodes, so the rest of its path is a cycle.
            let cycle = path.iter().rposition(|passed| *passed == node).expect("this walk came by")..path.len();
            self.steps += cycle.len();
            let mut exceeds_limit = false;
            for passed in &path[cycle.clone()] {
                let cycles = &mut self.seats[row(*passed)].cycles;
                *cycles += 1;
                exceeds_limit |= *cycles > CYCLES_MAX;
            }

            // The node with the greatest edge leaves the cycle, and the walk goes on from it.
            let weight = |at: &usize| self.edge_of(path[*at]).map(|edge| graph.weight(edge));
            let loser = cycle.max_by_key(weight).expect("a cycle has a node");
            node = path[loser];
            for passed in path.drain(loser..) {
                self.seats[row(passed)].walk = start;
            }
            self.set_listed(graph, node, false);

            // No edge is below the least one, so overruling that makes the node a stray.
            let overruled = if exceeds_limit { graph.edges_of(node).next() } else { self.edge_of(node) };
            self.choose(graph, node, overruled);
            self.overruled.insert(node);
            loose.push(node);
        }
    }
}
