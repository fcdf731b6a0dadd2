//! What is written of an item.

use crate::clock::dot::Dot;
use crate::types::sequence::{Branch, Name};

/// An entry of a list: that an item was inserted, that it stays, that it was moved, or an entry of its data.
#[derive(Clone, PartialEq, Debug)]
pub struct ItemEntry<E> {
    /// Where the item was inserted. This names it, wherever it stands.
    pub(super) item: Name,
    pub(super) what: What<E>,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum What<E> {
    Inserted,
    /// The item is there, though its insertion was removed.
    Kept,
    /// Into this branch, where the entry's dot says.
    Moved(Branch),
    Data(E),
}

#[cfg(not(crdt_small))]
impl<E> ItemEntry<E> {
    pub(crate) fn data(&self) -> Option<&E> {
        if let What::Data(data) = &self.what { Some(data) } else { None }
    }

    pub(crate) fn data_mut(&mut self) -> Option<&mut E> {
        if let What::Data(data) = &mut self.what { Some(data) } else { None }
    }
}

impl<E> ItemEntry<E> {
    pub(crate) fn item_id(&self) -> Dot {
        self.item.id()
    }

    /// Returns whether it only says that its item stays.
    pub(crate) fn is_kept(&self) -> bool {
        matches!(self.what, What::Kept)
    }

    pub(crate) fn kept(item: Name) -> Self {
        Self { item, what: What::Kept }
    }

    pub(crate) fn inside(item: &Name, data: E) -> Self {
        Self { item: item.clone(), what: What::Data(data) }
    }
}
