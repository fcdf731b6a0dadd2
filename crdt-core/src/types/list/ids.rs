//! Finds the items of a list by their ids.
//!
//! The items are stored by the place where they were inserted, while the id of an item is the dot of its insertion.
//! Short lists are scanned. Longer ones have a hash table from ids to slots.

use core::cell::Cell;

use hashbrown::HashTable;

use super::items::Items;
use crate::clock::by_id;
use crate::clock::dot::Dot;
use crate::collections::hash;
use crate::collections::keyed::Found;
use crate::collections::slab::SlotId;
use crate::state::store::Removable;
use crate::types::sequence::Point;

/// Up to so many items are compared one by one. Each value of a whole map is such a list.
const SCANNED_MAX: usize = 4;

/// The slot of each item, by the hash of its id. It is empty as long as the items are scanned.
#[derive(Clone, Default)]
pub(super) struct SlotsById(HashTable<Found>);

/// Returns the entry of the table for an item: its slot, and the low half of the hash of its id.
fn table_entry(id: Dot, slot: SlotId, seed: u64) -> Found {
    Found { half: hash::of(by_id::hash(id.replica(), seed), &id.counter()) as u32, slot }
}

impl SlotsById {
    fn insert(&mut self, id: Dot, slot: SlotId, seed: u64) {
        let entry = table_entry(id, slot, seed);
        self.0.insert_unique(entry.hash(), entry, Found::hash);
    }

    /// Removes the entry of an item, if there is one, and frees the table once it is empty.
    pub(super) fn remove(&mut self, id: Dot, slot: SlotId, seed: u64) {
        if let Ok(entry) = self.0.find_entry(table_entry(id, slot, seed).hash(), |other| other.slot == slot) {
            entry.remove();
        }
        if self.0.is_empty() {
            *self = Self::default();
        }
    }

    /// Returns true if the table has one entry for each of so many items, or none for a list that is short enough to be
    /// scanned. Tests check that as an invariant.
    #[cfg(test)]
    pub(super) fn is_index_of(&self, items: usize) -> bool {
        self.0.len() == items || self.0.is_empty() && items <= SCANNED_MAX
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.0.allocation_size()
    }
}

impl<M: Removable> Items<M> {
    /// Returns the slot of the item with this id, or `None` if the list does not show such an item.
    pub(super) fn slot_by_id(&self, id: Dot) -> Option<SlotId> {
        // Two items have one id only if two replicas write under one id. Then the first in the list counts.
        let first = Cell::new(None::<(SlotId, Point)>);
        let consider = |slot: SlotId| {
            if let Some(place) = self.items.at(slot).1.place
                && self.id_of(slot) == id
                && first.get().is_none_or(|(_, other)| self.order().compare(place, other).is_lt())
            {
                first.set(Some((slot, place)));
            }
        };

        let table = &self.slots_by_id.0;
        if table.is_empty() {
            for (slot, _) in self.items.slots() {
                consider(slot);
            }
        } else {
            // The predicate always returns false, so that the search visits every item with this hash.
            let wanted = table_entry(id, SlotId::FIRST, self.items.seed());
            table.find(wanted.hash(), |other| {
                if other.half == wanted.half {
                    consider(other.slot);
                }
                false
            });
        }
        first.get().map(|(slot, _)| slot)
    }

    /// Indexes the item that was put into a slot just now. A list without an index gets one for all its items, once it
    /// is too long to be scanned.
    pub(super) fn note_id(&mut self, slot: SlotId) {
        if self.slots_by_id.0.is_empty() {
            self.index_all();
        } else {
            self.slots_by_id.insert(self.id_of(slot), slot, self.items.seed());
        }
    }

    /// Indexes all items of a list that has no index, if they are too many to be scanned.
    pub(super) fn index_all(&mut self) {
        if self.items.len() > SCANNED_MAX {
            let mut all = SlotsById(HashTable::with_capacity(self.items.len()));
            for (slot, _) in self.items.slots() {
                all.insert(self.id_of(slot), slot, self.items.seed());
            }
            self.slots_by_id = all;
        }
    }
}
