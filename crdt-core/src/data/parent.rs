//! The parent of a node in a tree.

use crate::clock::dot::Dot;

/// The parent of a node in a [`Tree`](crate::Tree): another node, the root, the trash, or the list of orphans.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum Parent {
    /// The top of the tree.
    Root,
    /// The trash. Its nodes can be read, edited and moved like all others.
    Bin,
    /// The orphans: nodes whose parent was removed concurrently, or has not arrived yet. They are ordered by their ids.
    /// Nodes can be moved out of here, but not in.
    Strays,
    /// The node with this id.
    Node(Dot),
}

/// The three parents that are not nodes, with their names.
pub const TOPS: [(&str, Parent); 3] = [("root", Parent::Root), ("bin", Parent::Bin), ("strays", Parent::Strays)];
