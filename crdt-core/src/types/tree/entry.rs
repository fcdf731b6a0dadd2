//! What is written of a node.

use super::position::Position;
use crate::clock::dot::Dot;
use crate::collections::slab::SlotId;
use crate::data::parent::Parent;
use crate::state::store::Place;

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

/// The place of an entry in a node of a tree.
#[derive(Clone, PartialEq)]
#[non_exhaustive]
pub enum TreePlace<P> {
    /// The slot of a birth.
    Birth(SlotId),
    /// The slot of a move.
    Move(SlotId),
    /// A place in the node's data.
    Data(P),
}

impl<P: Place> Place for TreePlace<P> {
    const AXES: u8 = P::AXES;

    fn along(&self, axis: u8, steps: u32) -> Self {
        match self {
            Self::Data(place) => Self::Data(place.along(axis, steps)),
            place => place.clone(),
        }
    }

    fn is_move(&self) -> bool {
        match self {
            Self::Data(place) => place.is_move(),
            place => matches!(place, Self::Move(_)),
        }
    }
}
