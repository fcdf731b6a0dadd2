//! Adds new nodes from [rows](crate::state::rows). Siblings follow each other as single creations would put them.
//!
//! In rows, a label before each node names its parent, and null stands for the parent of the node before.

use alloc::vec::Vec;

use super::entry::{Edge, TreeEntry, What};
use super::forest::Forest;
use super::position::{DIGITS_MAX, Position};
use crate::clock::dot::{Dot, DotRun};
use crate::collections::slab::SlotId;
use crate::data::parent::Parent;
use crate::state::patch::Written;
use crate::state::rows::{RowReader, Rows, Times, label};
use crate::state::store::{DotStore, Removable};
use crate::types::item_place::ItemPlace;
use crate::{Edit, Value};

impl<M: Removable> Edit<'_, Forest<M>> {
    /// Creates nodes from rows before the child at `index`, which may be their number. Returns the id of the first one.
    ///
    /// Returns `None`, and writes nothing, if their positions would differ in more than their dots, or if others would
    /// have to move. `times` gives the timestamps of the writes in the rows.
    pub(crate) fn create_rows(&mut self, parent: Parent, index: usize, rows: &Rows, times: Times) -> Written {
        self.check_place(parent, index, 0)?;
        let Some(fill) = self.reserve_for(rows, times) else { return Ok(None) };
        let node = fill.dots.first();
        // The position is made for the writer's next free dot, which has to be the first dot of the rows.
        let position = self.position(parent, index..index, DIGITS_MAX).filter(|position| position.origin() == node);
        let Some(position) = position else { return Ok(None) };

        // Each further node gets the position of the first with another dot. That must be what a single creation would
        // choose, which is checked for the last dot.
        let next_sibling = self.view().and_then(|tree| tree.edge_of(tree.child_slot(parent, index)?));
        let last = fill.dots.last();
        let behind = Position::between(Some(&position), next_sibling.map(|edge| &edge.position), last, DIGITS_MAX);
        if rows.count() > 1 && behind != Some(position.followed_by(last)) {
            return Ok(None);
        }

        // Like every edit of the tree, first remove the entries of removed nodes, and the moves that are not in force.
        self.sweep(Forest::add_remains);
        self.add_fill(&fill, TreeEntry { node, what: What::Edge(Edge { parent, position, rank: 0 }) })?;
        Ok(Some(node))
    }
}

impl<M: Removable> Forest<M> {
    /// Reads the body of a tree, and adds its nodes with their data. If the `first` entry is given, the nodes are
    /// siblings, and the first has that birth. Calls `visit` with the dots and the place of each entry. Returns `None`
    /// if the rows do not fit.
    pub(super) fn add_rows(
        &mut self,
        row: &mut RowReader<'_>,
        first: Option<&TreeEntry<M::Entry>>,
        visit: &mut dyn FnMut(DotRun, <Self as DotStore>::Place),
    ) -> Option<()> {
        let mut given = match first {
            Some(TreeEntry { what: What::Edge(birth), .. }) => Some(birth.clone()),
            _ => None,
        };
        let mut ids = Vec::new();
        let mut last_birth = None;

        while row.has_more() {
            let id = row.next_dot();
            // Read the label of the node, which a given birth overrides.
            let birth = match (row.element()?, given.take()) {
                (_, Some(birth)) => birth,
                (Value::Null, _) => self.birth_behind(last_birth?, id),
                (label, _) => first_birth(&label, &ids, id)?,
            };
            ids.push(id);

            let node = self.enter(id);
            let edge = self.add_edge(node, id, birth);
            last_birth = Some(edge);
            visit(row.take_dots(1), (node, ItemPlace::Kept(edge)));

            // Settling records whether the node exists. That is done even if its data does not fit, so that the tree
            // stays valid.
            row.enter_item();
            let visit_data = &mut |dots, place| visit(dots, (node, ItemPlace::Data(place)));
            let done = self.data[node.index()].add_row(row, None, visit_data);
            self.settle(node);
            done?;
        }
        Some(())
    }

    /// Returns the birth of a node right behind the one that has this edge.
    fn birth_behind(&self, edge: SlotId, id: Dot) -> Edge {
        let Edge { parent, position, .. } = self.graph.edge(edge);
        Edge { parent: *parent, position: position.followed_by(id), rank: 0 }
    }
}

/// Returns the birth of the first child of the parent that a label names. `ids` are the nodes before it.
fn first_birth(label: &Value, ids: &[Dot], id: Dot) -> Option<Edge> {
    let Value::Int(number) = label else { return None };
    let parent = match usize::try_from(*number).ok()? {
        label::ROOT => Parent::Root,
        label::BIN => Parent::Bin,
        number => Parent::Node(*ids.get(number - label::FIRST_NODE)?),
    };
    Some(Edge { parent, position: Position::between(None, None, id, DIGITS_MAX)?, rank: 0 })
}
