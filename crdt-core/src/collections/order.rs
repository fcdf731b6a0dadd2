//! The order of the keys in a hash table, which is kept from one read to the next.

use core::panic::AssertUnwindSafe;
use core::{array, slice};

use alloc::sync::Arc;
use alloc::vec::Vec;
use spin::Once;

use crate::collections::slab::SlotId;

/// The slots of a table in the order of their keys. The first read sorts them, and they stay until a key comes or goes.
///
/// Estimates of memory leave these 4 bytes per key out, so that no read changes what a quota sees.
#[derive(Default)]
pub(crate) struct Order(AssertUnwindSafe<Once<Arc<[SlotId]>>>);

impl Order {
    /// Returns the slots, from `sort` unless they are known.
    #[inline]
    pub(crate) fn get_or(&self, sort: impl FnOnce() -> Vec<SlotId>) -> &[SlotId] {
        // Sorting inside the cell would poison it if a user's `Ord` panics, and would make other threads spin.
        self.0.get().map_or_else(|| self.keep(sort()), |slots| slots)
    }

    #[cold]
    fn keep(&self, slots: Vec<SlotId>) -> &[SlotId] {
        let slots = Arc::from(slots);
        self.0.0.call_once(|| slots)
    }

    /// Call it when a key comes or goes.
    #[inline]
    pub(crate) fn forget(&mut self) {
        if self.0.is_completed() {
            *self = Self::default();
        }
    }
}

impl Clone for Order {
    fn clone(&self) -> Self {
        Self(AssertUnwindSafe(self.0.get().cloned().map_or_else(Once::new, Once::initialized)))
    }
}

/// Up to so many slots are sorted on the stack, so that a small table needs no memory for its order.
pub(crate) const FEW_SLOTS: usize = 4;

/// Iterates over slots in the order of their keys. One of its two parts is empty.
#[derive(Clone)]
pub(crate) struct SortedSlots<'a> {
    kept: slice::Iter<'a, SlotId>,
    few: array::IntoIter<SlotId, FEW_SLOTS>,
}

impl<'a> SortedSlots<'a> {
    #[inline]
    pub(crate) fn kept(slots: &'a [SlotId]) -> Self {
        Self { kept: slots.iter(), ..Self::few([SlotId::FIRST; FEW_SLOTS], 0) }
    }

    /// Iterates over the first `len` of these slots.
    #[inline]
    pub(crate) fn few(slots: [SlotId; FEW_SLOTS], len: usize) -> Self {
        let mut few = slots.into_iter();
        while few.len() > len {
            few.next_back();
        }
        Self { kept: [].iter(), few }
    }
}

impl Iterator for SortedSlots<'_> {
    type Item = SlotId;

    #[inline]
    fn next(&mut self) -> Option<SlotId> {
        // Tests of costs count each slot that is visited.
        #[cfg(test)]
        crate::collections::steps::count();
        self.kept.next().copied().or_else(|| self.few.next())
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        let len = self.kept.len() + self.few.len();
        (len, Some(len))
    }
}

impl DoubleEndedIterator for SortedSlots<'_> {
    #[inline]
    fn next_back(&mut self) -> Option<SlotId> {
        self.kept.next_back().copied().or_else(|| self.few.next_back())
    }
}
