//! Overwrites a register of a [`Document`] where it lies.

use super::document::{Name, Nodes};
use super::{Document, Node, NodePlace};
use crate::clock::dot::Dot;
use crate::collections::slab::SlotId;
use crate::state::edit::overwrite::{Overwrite, Write};
use crate::types::item_place::ItemPlace;
use crate::{Edit, Timestamp, Value};

/// Replaces one write of a register by `write` with the new `dot`, and returns the old write. The place of that write
/// has the slot at each level, so no key is looked up on the way down. See
/// [`Swap`](crate::state::edit::overwrite::Swap).
pub(crate) fn swap<K: Name>(
    nodes: &mut Nodes<K>,
    (slot, place): &(SlotId, NodePlace),
    dot: Dot,
    write: Write,
) -> Write {
    match (nodes.node_in_slot(*slot), place) {
        (Node::LwwRegister(register), NodePlace::LwwRegister(slot)) => register.swap(*slot, dot, write),
        // A write is a time and a value. This register keeps no time, so the given one is returned.
        (Node::MvRegister(register), NodePlace::MvRegister(slot)) => (write.0, register.swap(*slot, dot, write.1)),
        (Node::Record(fields), NodePlace::Record(place)) => swap(fields, place, dot, write),
        (Node::OrMap(map), NodePlace::OrMap(place)) => swap(map, place, dot, write),
        (Node::GMap(map), NodePlace::GMap(place)) => swap(&mut map.nodes, place, dot, write),
        (Node::List(list), NodePlace::List(place)) => {
            let (slot, ItemPlace::Data(place)) = &**place else { unreachable!("a register is data of its item") };
            swap(list.data_in_slot(*slot), place, dot, write)
        }
        (Node::Tree(tree), NodePlace::Tree(place)) => {
            let (slot, ItemPlace::Data(place)) = &**place else { unreachable!("a register is data of its node") };
            swap(tree.data_in_slot(*slot), place, dot, write)
        }
        _ => unreachable!("only the write of a register is overwritten"),
    }
}

impl Node {
    /// Returns the dot and the value of a register's write, if [`Edit::overwrite`] can replace it.
    ///
    /// Concurrent writes have no single place. The caller has to know that the value is no tag of JSON with a container beside it.
    #[doc(hidden)]
    #[must_use]
    pub fn overwritable(&self) -> Option<(Dot, &Value)> {
        match self {
            Self::LwwRegister(register) => register.only_write(),
            Self::MvRegister(register) => register.only_write(),
            _ => None,
        }
    }
}

impl Edit<'_, Document> {
    /// Does what writing to a register does, given the dot that [`Node::overwritable`] has found. The value is not weighed, so
    /// the caller has to know that its entry is small and shallow.
    ///
    /// Returns `None`, and writes nothing, if this edit has written that dot, is reported or recorded, or has no dot left.
    /// A history takes the result in with [`join_overwrite`](crate::undo::History::join_overwrite).
    #[doc(hidden)]
    pub fn overwrite(&mut self, old: Dot, stamp: Timestamp, value: Value) -> Option<Overwrite> {
        self.scope_mut().overwrite(old, (stamp, value), swap)
    }
}
