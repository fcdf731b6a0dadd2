//! Where items were moved to.

use alloc::collections::BTreeMap;

use crate::ReplicaId;
use crate::clock::dot::Dot;
use crate::collections::slab::SlotId;
use crate::types::sequence::Point;

/// The moves that no later one has replaced. An item has several if replicas moved it at the same time; the one with the
/// greatest dot counts.
///
/// No two items can be at one place. A place is taken if it is the name of an item. That happens only if two replicas write
/// under one id. Then a move to this place does not count.
#[derive(Clone, Default)]
pub(super) struct Moves {
    /// By the slot of the item, whether the place is free, and the dot of the move. So the one that counts is the last.
    places: BTreeMap<(SlotId, bool, Dot), Point>,
    /// The slot of the item that was moved to a place.
    items: BTreeMap<Point, SlotId>,
}

impl Moves {
    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Records a move. Returns false if it replaces another move of that item with the same dot.
    pub(super) fn insert(&mut self, item: SlotId, place: Point, dot: Dot, is_free: bool) -> bool {
        self.items.insert(place, item);
        self.places.insert((item, is_free, dot), place).is_none()
    }

    pub(super) fn remove(&mut self, place: Point, dot: Dot) {
        if let Some(item) = self.items.remove(&place) {
            self.places.remove(&(item, true, dot));
            self.places.remove(&(item, false, dot));
        }
    }

    /// Notes whether a place is free. Returns the slot of the item that was moved there, if any.
    pub(super) fn set_free(&mut self, place: Point, dot: Dot, is_free: bool) -> Option<SlotId> {
        let item = *self.items.get(&place)?;
        self.places.remove(&(item, !is_free, dot));
        self.places.insert((item, is_free, dot), place);
        Some(item)
    }

    /// The slot of the item that was moved to a place.
    pub(super) fn item_at(&self, place: Point) -> Option<SlotId> {
        self.items.get(&place).copied()
    }

    /// Where an item was moved to, if a move counts.
    pub(super) fn place_of(&self, item: SlotId) -> Option<Point> {
        let ((_, is_free, _), place) = self.places.range(all_of(item)).next_back()?;
        is_free.then_some(*place)
    }

    /// All moves of an item.
    pub(super) fn of(&self, item: SlotId) -> impl Iterator<Item = (Dot, Point)> {
        self.places.range(all_of(item)).map(|((.., dot), place)| (*dot, *place))
    }

    /// All moves, each with the slot of its item.
    pub(super) fn iter(&self) -> impl Iterator<Item = (SlotId, Dot, Point)> {
        self.places.iter().map(|((item, _, dot), place)| (*item, *dot, *place))
    }

    pub(super) fn heap_bytes(&self) -> usize {
        // Nodes of the trees are two thirds full.
        self.items.len() * (size_of::<((SlotId, bool, Dot), Point)>() + size_of::<(Point, SlotId)>()) * 3 / 2
    }
}

fn all_of(item: SlotId) -> core::ops::Range<(SlotId, bool, Dot)> {
    let first = Dot::known(ReplicaId::from_u128(0), 1);
    (item, false, first)..(item.wrapping_add(1), false, first)
}
