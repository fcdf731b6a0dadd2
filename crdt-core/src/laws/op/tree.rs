//! The edits of a tree.

use super::{Operation, Removal, below, one_of};
use quickcheck::{Arbitrary, Gen};
use std::prelude::rust_2024::*;
use std::vec;

/// An edit of a tree.
///
/// Nodes are counted as the items of a [`ListOp`](super::ListOp) are, and places are the same. A parent is counted among the
/// nodes, followed by the root and the bin.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TreeOp<Inner> {
    /// Create a node under a parent at a place, and edit it.
    Create(u8, u8, Inner),
    /// Edit a node.
    At(u8, Inner),
    /// Remove a node with all below it.
    Remove(u8),
    /// Move a node under another parent, to a place. Nothing happens if that would make a cycle.
    Move(u8, u8, u8),
}

impl<Inner: Operation> Arbitrary for TreeOp<Inner> {
    fn arbitrary(g: &mut Gen) -> Self {
        let node = below(g, 4) as u8;
        let parent = below(g, 6) as u8;
        let place = one_of(g, &[0, 128, 255]);
        match below(g, 20) {
            0..7 => Self::Create(parent, place, Inner::arbitrary(g)),
            7..9 => Self::At(node, Inner::arbitrary(g)),
            9..12 => Self::Remove(node),
            _ => Self::Move(node, parent, place),
        }
    }
}

impl<Inner: Operation> Operation for TreeOp<Inner> {
    fn alphabet() -> Vec<Self> {
        let plain = Inner::alphabet().swap_remove(0);
        vec![Self::Create(0, 0, plain.clone()), Self::Remove(0), Self::Move(0, 2, 0), Self::At(0, plain)]
    }

    fn removal(&self) -> Removal {
        match self {
            Self::Create(..) | Self::Move(..) => Removal::None,
            Self::At(_, inner) => inner.removal(),
            Self::Remove(_) => Removal::Nested,
        }
    }
}
