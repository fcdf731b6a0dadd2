//! What is written of a node.

use super::position::Position;
use crate::clock::dot::Dot;
use crate::data::parent::Parent;

/// An entry of a tree: the birth of a node, a move, or an entry of its data.
#[derive(Clone, PartialEq, Debug)]
pub struct TreeEntry<E> {
    /// The dot of the node's first birth.
    pub(super) node: Dot,
    pub(super) what: What<E>,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum What<E> {
    Edge(Edge),
    Data(E),
}

#[cfg(not(crdt_small))]
impl<E> TreeEntry<E> {
    pub(crate) fn data(&self) -> Option<&E> {
        if let What::Data(data) = &self.what { Some(data) } else { None }
    }

    pub(crate) fn data_mut(&mut self) -> Option<&mut E> {
        if let What::Data(data) = &mut self.what { Some(data) } else { None }
    }
}

impl<E> TreeEntry<E> {
    pub(super) fn inside(node: &Dot, data: E) -> Self {
        Self { node: *node, what: What::Data(data) }
    }
}

/// What gives a node a parent and a position among its siblings. The first edge of a node is its *birth*, which has the
/// rank 0, and each move is an edge of a higher rank.
///
/// A node exists while it has a birth. Undos can give it several.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Edge {
    /// Never the strays.
    pub(super) parent: Parent,
    pub(super) position: Position,
    /// 0 for a birth.
    pub(super) rank: u64,
}

impl Edge {
    pub(super) fn is_birth(&self) -> bool {
        self.rank == 0
    }
}
