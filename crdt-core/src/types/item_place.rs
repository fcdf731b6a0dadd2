//! Where an entry lies in an item of a list, or in a node of a tree.

use crate::collections::slab::SlotId;
use crate::state::store::Place;

/// The place of an entry in an item or a node.
#[derive(Clone, PartialEq)]
pub enum ItemPlace<P> {
    /// The item was inserted. A node has births instead.
    Inserted,
    /// The slot of an entry that keeps it there: a birth of a node, or what stands for an item's removed insertion.
    Kept(SlotId),
    /// It was moved. An item has the handle of its new branch here, and a node the number of the move's slot.
    Moved(u32),
    /// A place in its data.
    Data(P),
}

impl<P> ItemPlace<P> {
    /// Returns the place in the data, or `None` for an entry of the item itself.
    pub(crate) fn in_data(&self) -> Option<&P> {
        if let Self::Data(place) = self { Some(place) } else { None }
    }
}

impl<P: Place> Place for ItemPlace<P> {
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
            place => matches!(place, Self::Moved(_)),
        }
    }
}
