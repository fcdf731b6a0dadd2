//! The parent of a node in a tree.

use crate::Dot;

/// What a node of a [`Tree`](crate::Tree) is a child of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum Parent {
    /// The top of the tree.
    Root,
    /// The nodes that were trashed. They can be read, edited and moved like all others.
    Bin,
    /// The nodes whose parents were removed by somebody who did not know of them, or have not arrived yet. They are ordered by
    /// their ids. Nodes can be moved out of here, but not in.
    Strays,
    /// The node with this id.
    Node(Dot),
}

/// The parents in a tree that are no nodes.
pub const TOPS: [(&str, Parent); 3] = [("root", Parent::Root), ("bin", Parent::Bin), ("strays", Parent::Strays)];
