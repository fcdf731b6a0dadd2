//! Finds what an undo has to keep, because a moved node has no place to go back to.
//!
//! ```text
//! Ann drags a shape out of a frame. Bob removes the empty frame. Ann undoes her move.
//!
//! without the move, the shape would be a stray, so the move stays
//! if she had dragged it into a new frame, the undo of that creation keeps the new frame, too
//! ```

use super::entry::Edge;
use super::forest::Forest;
use super::shape::slot_of;
use crate::clock::dot_set::DotSet;
use crate::collections::slab::SlotId;
use crate::data::parent::Parent;
use crate::state::query::Removal;
use crate::state::store::Removable;

impl<M: Removable> Forest<M> {
    /// Answers a [`Removal`] query about an edge of a node that exists. A move stays if its node cannot go back, and a
    /// birth stays if a child cannot.
    pub(super) fn add_staying(&self, node: SlotId, edge: &Edge, removal: &mut Removal) {
        let Removal { dots, going, staying, .. } = removal;
        let shape = self.shape();

        let lowest = if edge.is_birth() {
            let has_child_to_keep =
                shape.children(node).is_some_and(|children| children.iter().any(|it| self.lacks_way_back(*it, going)));
            if !has_child_to_keep {
                return;
            }
            node
        } else {
            let is_in_force = shape.edge_of(node).is_some_and(|it| self.graph.dot(it) == dots.first());
            if !is_in_force || !self.lacks_way_back(node, going) {
                return;
            }
            staying.insert(dots.first());
            let Some(parent) = slot_of(&self.graph, edge.parent) else { return };
            parent
        };

        // The new nodes around it stay with their data.
        for above in shape.way_up(lowest).take_while(|above| self.is_going(*above, going)) {
            self.visit_node(above, &mut |dots, _| _ = staying.insert_dots(dots));
        }
    }

    /// Returns whether a node outlasts the removal of the dots `going`, and would then go back to a parent that was
    /// removed before.
    fn lacks_way_back(&self, node: SlotId, going: &DotSet) -> bool {
        if self.is_going(node, going) {
            return false;
        }

        let graph = &self.graph;
        for edge in graph.edges_of(node).rev().filter(|edge| !going.contains(graph.dot(*edge))) {
            let Parent::Node(parent) = graph.edge(edge).parent else { return false };
            match graph.find(parent) {
                None => return true,
                Some(parent) if self.is_going(parent, going) => {}
                Some(_) => return false,
            }
        }
        false
    }

    /// Returns whether a birth of a node is among the dots `going`, which takes the whole node along.
    fn is_going(&self, node: SlotId, going: &DotSet) -> bool {
        let graph = &self.graph;
        let mut births = graph.edges_of(node).take_while(|edge| graph.edge(*edge).is_birth());
        births.any(|birth| going.contains(graph.dot(birth)))
    }
}
