//! The cursor of a tree: everything but what is inside the nodes.
//!
//! Of the edges of a node, the greatest that has a parent and makes no cycle is in force; see `shape.rs`. Entries that
//! no reader sees are removed by the next writer.

use core::ops::Range;

use alloc::vec::Vec;

use super::entry::{Edge, TreeEntry, What};
use super::forest::Forest;
use super::position::{DIGITS_MAX, Position};
use super::shape::slot_of;
use crate::clock::dot::Dot;
use crate::collections::slab::SlotId;
use crate::data::parent::Parent;
use crate::state::store::Removable;
use crate::types::list::Remains;
use crate::{Edit, EditError};

/// Others may have removed or moved a node since the caller looked. So these return errors, and then have written nothing.
impl<M: Removable> Edit<'_, Forest<M>> {
    /// Creates an empty node before the child at `index`, or as the last one if `index` is their number. Returns its id.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`] or [`EditError::OutOfBounds`].
    pub fn create(&mut self, parent: Parent, index: usize) -> Result<Dot, EditError> {
        self.check_place(parent, index, 0)?;
        self.sweep(Forest::add_remains);
        let position = self.make_room(parent, index)?;
        let node = position.origin();
        self.put(TreeEntry { node, what: What::Edge(Edge { parent, position, rank: 0 }) });
        Ok(node)
    }

    /// Creates an empty node whose parent is gone, for plain data that lists one.
    #[doc(hidden)]
    pub fn create_stray(&mut self) -> Result<Dot, EditError> {
        let parent = self.create(Parent::Bin, 0)?;
        let node = self.create(Parent::Node(parent), 0)?;
        self.retire_here(parent);
        Ok(node)
    }

    /// Moves a node with all below it. Afterwards it is the child at `index`.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`], [`EditError::OutOfBounds`] or [`EditError::Cycle`].
    pub fn move_to(&mut self, node: Dot, parent: Parent, index: usize) -> Result<(), EditError> {
        let (tree, slot) = self.find(node)?;
        let from = if tree.parent(node) == Some(parent) { tree.position(node) } else { None };
        self.check_place(parent, index, usize::from(from.is_some()))?;
        let rank = tree.rank_of_move(slot, parent)?;
        if from == Some(index) {
            return Ok(());
        }
        self.sweep(Forest::add_remains);
        let position = self.make_room(parent, index + usize::from(from.is_some_and(|from| from < index)))?;
        self.put_at(node, Edge { parent, position, rank })
    }

    fn put_at(&mut self, node: Dot, new: Edge) -> Result<(), EditError> {
        // The node goes back to the edge in force if this move is overruled, and to the last one elsewhere if the parent is
        // removed. They differ only after a move among siblings.
        let (tree, slot) = self.find(node)?;
        let in_force = tree.shape().edge_of(slot);
        let is_elsewhere = |edge: &SlotId| tree.graph.edge(*edge).parent != new.parent;
        let elsewhere = in_force.into_iter().chain(tree.graph.edges_below(slot, in_force)).find(is_elsewhere);
        let mut kept = [in_force, in_force.and(elsewhere)];

        // Ranks cannot show that a move so far back was seen; see `visibility.rs`. So one of another writer is kept as
        // an own copy.
        let is_foreign = |edge: &mut SlotId| {
            Some(*edge) != in_force
                && tree.graph.edge(*edge).rank > RANK_OF_SHIFT
                && tree.graph.dot(*edge).replica() != new.position.origin().replica()
        };
        let copy = kept[1].take_if(is_foreign).map(|edge| tree.graph.edge(edge).clone());

        self.put_move(node, new, &|edge| kept.contains(&Some(edge)))?;
        if let Some(copy) = copy {
            self.put_copy(TreeEntry { node, what: What::Edge(copy) });
        }
        Ok(())
    }

    /// Moves a node with all below it to the end of the bin, unless it is a child of the bin already.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`].
    pub fn trash(&mut self, node: Dot) -> Result<(), EditError> {
        let (tree, _) = self.find(node)?;
        if tree.parent(node) == Some(Parent::Bin) {
            return Ok(());
        }
        self.move_to(node, Parent::Bin, tree.child_count(Parent::Bin))
    }

    /// Brings a node back from the bin or the strays. It goes where it was trashed, if that is below the root. Otherwise it
    /// becomes the last child of the root. A node that is below the root stays where it is.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`].
    pub fn restore(&mut self, node: Dot) -> Result<(), EditError> {
        let (tree, slot) = self.find(node)?;
        if tree.top(node) == Some(Parent::Root) {
            return Ok(());
        }

        let Some(Edge { parent, position, .. }) = tree.edge_before_bin(slot).cloned() else {
            return self.move_to(node, Parent::Root, tree.child_count(Parent::Root));
        };

        let rank = tree.rank_of_move(slot, parent)?;
        let index = tree.count_before(parent, &position);
        self.sweep(Forest::add_remains);

        // An index would forget its order to the siblings that are still in the bin.
        match position.renewed(self.next_dot(1).ok_or(EditError::Exhausted)?) {
            Some(position) => self.put_at(node, Edge { parent, position, rank }),
            None => self.move_to(node, parent, index),
        }
    }

    /// Removes a node and all that this replica sees below it. Returns whether it was there.
    pub fn remove(&mut self, node: Dot) -> bool {
        let Ok((tree, _)) = self.find(node) else { return false };
        let mut nodes = Vec::from([node]);
        for (node, _) in tree.descendants(Parent::Node(node)) {
            nodes.push(node);
        }
        self.remove_nodes(nodes);
        true
    }

    /// Removes all nodes that this replica sees in the bin.
    pub fn empty_bin(&mut self) {
        let nodes = self.view().map(|tree| tree.descendants(Parent::Bin).map(|(node, _)| node).collect());
        self.remove_nodes(nodes.unwrap_or_default());
    }

    /// Removes all nodes that this replica sees, also those in the bin.
    pub fn clear(&mut self) {
        self.remove_nodes(self.view().map_or_default(|tree| tree.ids().collect()));
    }

    /// Removes all entries of these nodes, which are listed with parents before their children.
    fn remove_nodes(&mut self, outline: Vec<Dot>) {
        self.sweep(Forest::add_remains);
        // Children go first, so that none of them looks for another parent.
        for node in outline.into_iter().rev() {
            let mut dots = Vec::new();
            if let Ok((tree, slot)) = self.find(node) {
                tree.visit_node(slot, &mut |run, _| dots.push(run));
            }
            self.retire_runs(&dots);
            // Also remove what other programs wrote into the node, and this program's types cannot hold.
            self.retire_unfit(|| Some(crate::types::view::item(node)), false);
        }
    }

    fn find(&self, node: Dot) -> Result<(&Forest<M>, SlotId), EditError> {
        self.view().and_then(|tree| Some((tree, tree.graph.find(node)?))).ok_or(EditError::NoSuchNode)
    }

    /// Validates that a node can be put at the index `at` below `parent`. `leaving` is 1 if the node is a child of that
    /// parent already, and so does not count, and else 0.
    pub(super) fn check_place(&self, parent: Parent, at: usize, leaving: usize) -> Result<(), EditError> {
        match parent {
            // Strays are the nodes without a usable parent. No edge can name that group.
            Parent::Strays => return Err(EditError::NoSuchNode),
            Parent::Node(parent) => _ = self.find(parent)?,
            Parent::Root | Parent::Bin => {}
        }
        let len = self.view().map_or(0, |tree| tree.child_count(parent)) - leaving;
        if at > len { Err(EditError::OutOfBounds { at, len }) } else { Ok(()) }
    }

    /// Writes a move, and retires the node's other moves. A move for whose slot `stays` returns true is kept as a
    /// fallback, if its rank is below the new one. The birth always stays.
    fn put_move(&mut self, node: Dot, new: Edge, stays: &dyn Fn(SlotId) -> bool) -> Result<(), EditError> {
        let (Forest { graph, .. }, slot) = self.find(node)?;
        let stays = |edge: SlotId| graph.edge(edge).is_birth() || stays(edge) && graph.edge(edge).rank < new.rank;
        let old: Vec<_> = graph.edges_of(slot).filter(|edge| !stays(*edge)).map(|edge| graph.dot(edge)).collect();
        self.put(TreeEntry { node, what: What::Edge(new) });
        for dot in old {
            self.retire_here(dot);
        }
        Ok(())
    }

    /// Returns a position for the edge that this edit writes next. It lies behind the children before `start`, and
    /// before those from `end` on. Returns `None` if that would take more than `digits_max` digits, or if the writer
    /// has no dot left.
    pub(super) fn position(
        &mut self,
        parent: Parent,
        Range { start, end }: Range<usize>,
        digits_max: usize,
    ) -> Option<Position> {
        let dot = self.next_dot(1)?;
        let tree = self.view();
        let at = |index| Some(&tree?.edge_of(tree?.child_slot(parent, index)?)?.position);
        Position::between(start.checked_sub(1).and_then(at), at(end), dot, digits_max)
    }

    /// Returns a position for the next dot, before the child at `index`. If the neighbours leave no room there, it
    /// first moves some children around that index to new positions, in the same order.
    fn make_room(&mut self, parent: Parent, index: usize) -> Result<Position, EditError> {
        if let Some(position) = self.position(parent, index..index, DIGITS_MAX) {
            return Ok(position);
        }

        // The range of children doubles until a short position fits in its place. There is always room in place of all.
        let len = self.view().map_or(0, |tree| tree.child_count(parent));
        let around = |bit: u32| index.saturating_sub(1usize << bit)..len.min(index + (1usize << bit));
        let room = (0..31).find_map(|bit| Some((around(bit), self.position(parent, around(bit), DIGITS_MAX / 4)?)));
        let ((crowded, stem), tree) = room.zip(self.view()).ok_or(EditError::Exhausted)?;

        // Each child in the range gets that position, `stem`, with one more digit. Its move has the rank of its edge in
        // force, or `RANK_OF_SHIFT` in place of a birth's, so that any concurrent move of it wins.
        let rank = |node| tree.edge_of(node).map_or(0, |edge| edge.rank).max(RANK_OF_SHIFT);
        let children = crowded.filter_map(|index| tree.child_slot(parent, index));
        for (nth, (node, rank)) in
            children.map(|it| (tree.graph.id(it), rank(it))).collect::<Vec<_>>().into_iter().enumerate()
        {
            let position = stem.extended(nth, self.next_dot(1).ok_or(EditError::Exhausted)?);
            self.put_move(node, Edge { parent, position, rank }, &|_| true)?;
        }
        self.position(parent, index..index, DIGITS_MAX).ok_or(EditError::Exhausted)
    }
}

impl<M: Removable> Forest<M> {
    /// A move outranks the node's edges, and those above its new parent. So a cycle is broken at one of the concurrent moves
    /// that closed it, and not at an older one.
    fn rank_of_move(&self, node: SlotId, parent: Parent) -> Result<u64, EditError> {
        let mut rank = self.graph.edges_of(node).next_back().map_or(0, |edge| self.graph.edge(edge).rank);
        for above in self.shape().way_up(slot_of(&self.graph, parent).ok_or(EditError::NoSuchNode)?) {
            if above == node {
                return Err(EditError::Cycle);
            }
            rank = rank.max(self.edge_of(above).map_or(0, |edge| edge.rank));
        }
        Ok(rank.max(RANK_OF_SHIFT).saturating_add(1))
    }

    /// Where a child of the bin was before, if that is below the root.
    fn edge_before_bin(&self, node: SlotId) -> Option<&Edge> {
        self.edge_of(node).filter(|edge| edge.parent == Parent::Bin)?;
        let mut earlier = self.graph.edges_below(node, self.shape().edge_of(node)).map(|edge| self.graph.edge(edge));
        let is_away =
            |edge: &&Edge| matches!(edge.parent, Parent::Node(parent) if self.top(parent) != Some(Parent::Root));
        earlier.find(|edge| edge.parent != Parent::Bin).filter(|edge| !is_away(edge))
    }

    /// Adds the entries that the next edit should remove, each with the id of a node that the writer must have seen.
    ///
    /// Those are the entries of removed nodes, and the moves that rank above the edge in force. Such a move would come
    /// into force when the shape changes, and make a node jump that the writer has not touched.
    pub(super) fn add_remains(&self, remains: &mut Remains) {
        let graph = &self.graph;
        let shape = self.shape();
        // A lone node has entries but no birth. An unswept node has a greatest move that is not in force.
        for node in self.lone.iter() {
            self.visit_node(*node, &mut |dots, _| remains.push((graph.id(*node), dots)));
        }
        for node in shape.unswept.iter() {
            for edge in graph.edges_of(*node).rev().take_while(|edge| Some(*edge) != shape.edge_of(*node)) {
                // Births stay. The writer must have seen the parent of a move, as one that has not arrived only looks
                // removed.
                if let Edge { parent: Parent::Node(parent), rank: 1.., .. } = graph.edge(edge) {
                    remains.push((*parent, graph.dot(edge).into()));
                }
            }
        }
    }
}

/// The rank of a move that only makes room beside a node which was never moved.
pub(super) const RANK_OF_SHIFT: u64 = 1;
