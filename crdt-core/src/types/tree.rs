//! Trees whose nodes can be moved.
//!
//! ```text
//! position.rs  the order of siblings
//! entry.rs     what is written of a node
//! graph.rs     all edges, also those that are not in force
//! shape.rs     which edge of each node is in force
//! forest.rs    what a reader sees
//! visibility.rs     what a reader does not see
//! edit.rs      the cursor
//! store.rs     adds and removes entries
//! undo.rs      what an undo has to keep
//! bytes.rs     the bytes
//! ```

use crate::Edit;
use crate::clock::dot::Dot;
use crate::state::store::Removable;
use crate::types::map::BareMap;
use crate::types::record::DocumentItem;

mod bytes;
mod edit;
mod entry;
mod forest;
mod graph;
mod position;
mod rows;
mod shape;
mod store;
mod undo;
mod visibility;

pub use crate::data::parent::Parent;
pub(crate) use entry::TreeEntry;
pub use forest::Forest;

/// An ordered tree with movable nodes, for outlines or folders. Each node holds a data type, and keeps its id and its
/// data when it is moved.
///
/// Each node is in exactly one place, and there is never a cycle. To delete a node with all below it, either `remove` it, or
/// `trash` it into the [bin](Parent::Bin). Prefer `trash` for a delete button: it loses nothing until the bin is emptied.
///
/// | concurrent | with `remove` | with `trash` |
/// |---|---|---|
/// | move a into b ∥ move b into a | one of them holds | the same |
/// | move a node ∥ move it elsewhere | it is in one of the two places | the same |
/// | move a node ∥ edit it | both | the same |
/// | delete a node ∥ edit it | it is gone | it is in the bin, edited |
/// | delete a node ∥ move it | it is gone | one of them holds |
/// | delete a node ∥ move x into it | x stays where it was | x is in the bin |
/// | delete a node ∥ move x out of it | x is gone | x is at its new place |
/// | delete a node ∥ create a child in it | the child is a [stray](Parent::Strays) | the child is in the bin |
///
/// ```
/// use crdt_core::types::tree::Parent;
/// use crdt_core::{Causal, EditError, Merge, ReplicaId, Text, Tree, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<Tree<Text>>::new();
/// let (_, plans) = a.try_edit(&mut alice, |pages| pages.create(Parent::Root, 0))?;
/// let (_, notes) = a.try_edit(&mut alice, |pages| pages.create(Parent::Root, 1))?;
/// let _ = a.edit(&mut alice, |pages| pages.at(plans).unwrap().push("Plans"));
/// let mut b = a.clone();
///
/// let (one, ()) = a.try_edit(&mut alice, |pages| pages.move_to(plans, Parent::Node(notes), 0))?;
/// let (other, ()) = b.try_edit(&mut bob, |pages| pages.move_to(notes, Parent::Node(plans), 0))?;
/// a.merge(other);
/// b.merge(one);
/// assert_eq!(a.descendants(Parent::Root).collect::<Vec<_>>(), [(notes, 0), (plans, 1)]);
/// assert_eq!(a, b);
/// # Ok::<(), EditError>(())
/// ```
///
/// **Cost.** Finding a node takes O(1), and its index O(log n). A move also looks at each ancestor of the new parent. The first
/// read after loading, or after a very large merge, takes O(n log n).
/// There are no tombstones and no log. A node stores its creation and up to three moves, and keeps concurrent moves
/// until it moves again.
///
/// **Limits.** The limit of [`List`](crate::List) applies. If concurrent moves close more than 256 cycles
/// through one node, a node of the last cycle is a stray (an orphan) until the tree's structure is next edited.
/// Releases without this type ask for an update when they meet it.
///
/// **Source.** The problem is that of Kleppmann, Mulligan, Gomes, Beresford, *A Highly-Available Move Operation for Replicated
/// Trees*, 2021. They replay a log of moves. Here a reader chooses among the live edges of each node, so no log is needed.
///
/// **Choose** [`List`](crate::List) if items never leave their list.
pub type Tree<V> = Forest<BareMap<(), V>>;

/// A [`Tree`] whose nodes have types that are known only at run time. A node holds what an item of a
/// [`DocumentList`](crate::types::record::DocumentList) does.
pub type DocumentTree = Forest<DocumentItem>;

impl<V: Removable> Tree<V> {
    /// Returns the data of a node. It is None if there is no such node, and `Some(None)` if nothing is in it.
    #[must_use]
    pub fn get(&self, node: Dot) -> Option<Option<&V>> {
        self.data(node).map(|data| data.get(&()))
    }
}

impl<V: Removable> Edit<'_, Tree<V>> {
    /// Returns a cursor to edit the data of a node, or `None` if there is no such node.
    pub fn at(&mut self, node: Dot) -> Option<V::Cursor<'_>> {
        self.view()?.data(node)?;
        let lift = |node: &Dot, entry| TreeEntry::inside(node, ((), entry));
        Some(V::Cursor::from(self.inside(node, |tree, node| tree.get(*node)?, lift)))
    }
}

impl Edit<'_, DocumentTree> {
    /// Returns a cursor to edit the data of a node, or `None` if there is no such node.
    pub fn at(&mut self, node: Dot) -> Option<Edit<'_, DocumentItem>> {
        self.data(node)
    }
}

impl<M: Removable> Edit<'_, Forest<M>> {
    pub(crate) fn data(&mut self, node: Dot) -> Option<Edit<'_, M>> {
        self.view()?.data(node)?;
        Some(self.inside(node, |tree, node| tree.data(*node), TreeEntry::inside))
    }
}
