//! Computes the index of each insertion and move while a list, or the children of a node, are put in a new order.
//!
//! The planner goes through the new order from left to right, and puts each item behind the previous one. An edit
//! needs the index that its item has after all earlier edits, and those shift the original indexes:
//!
//! ```text
//! stored a b c, wanted c x a (c stays)     list afterwards
//! keep(2)                                  a b c
//! take_out(1)                              a c
//! put_next() returns 2                     a c x
//! take_out(0), put_next() returns 2        c x a
//! ```

use alloc::vec;
use alloc::vec::Vec;

/// A cursor in a sequence that is being rearranged. Its methods take original indexes, and logarithmic time.
pub(super) struct Positions {
    /// A Fenwick tree of the net number of items that were added. It counts from 1: slot 1 is for the start of the
    /// sequence, and slot `i + 2` for the original item `i` and the gap behind it. Negative sums wrap around.
    changes: Vec<usize>,
    /// The number of original items before the cursor, including those that were taken out.
    cursor: usize,
}

impl Positions {
    /// Puts the cursor at the start of a sequence of `len` items.
    pub(super) fn new(len: usize) -> Self {
        Self { changes: vec![0; len + 2], cursor: 0 }
    }

    /// Leaves an item where it is, and puts the cursor behind it.
    pub(super) fn keep(&mut self, original_index: usize) {
        self.cursor = original_index + 1;
    }

    /// Records that an item has left its original position, by a removal or a move.
    pub(super) fn take_out(&mut self, original_index: usize) {
        self.add(original_index + 2, -1);
    }

    /// Records that a new or moved item is put at the cursor, and returns the index that it gets.
    pub(super) fn put_next(&mut self) -> usize {
        // Adds up all changes before the cursor.
        let mut index = self.cursor;
        let mut slot = self.cursor + 1;
        while slot > 0 {
            index = index.wrapping_add(self.changes[slot]);
            slot &= slot - 1;
        }

        self.add(self.cursor + 1, 1);
        index
    }

    /// Adds a number of items to a slot, and to each sum of the Fenwick tree that covers it.
    fn add(&mut self, mut slot: usize, items: isize) {
        while let Some(sum) = self.changes.get_mut(slot) {
            *sum = sum.wrapping_add_signed(items);
            slot += slot.isolate_lowest_one();
        }
    }
}
