//! What is written of an item.

use crate::clock::dot::Dot;
use crate::collections::slab::SlotId;
use crate::state::store::Place;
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

/// The place of an entry in an item of a list.
#[derive(Clone, PartialEq)]
pub enum ItemPlace<P> {
    /// The item was inserted.
    Inserted,
    /// The item stays, though its insertion was removed.
    Kept(SlotId),
    /// The item was moved, into the branch with this handle.
    Moved(u32),
    /// A place in the item's data.
    Data(P),
}

impl<P: Place> Place for ItemPlace<P> {
    const AXES: u8 = P::AXES;

    fn along(&self, axis: u8, steps: u32) -> Self {
        match self {
            ItemPlace::Data(place) => ItemPlace::Data(place.along(axis, steps)),
            place => place.clone(),
        }
    }

    fn is_move(&self) -> bool {
        match self {
            ItemPlace::Data(place) => place.is_move(),
            place => matches!(place, ItemPlace::Moved(_)),
        }
    }
}
