//! Items grouped by their branches, in linear time (a counting sort).

use alloc::vec::Vec;

/// Items by the slots of their branches. Those of one slot keep their order.
pub(super) struct Grouped<T> {
    items: Vec<T>,
    /// Where the items of each slot begin, and where those of the last one end.
    starts: Vec<u32>,
}

impl<T: Copy> Grouped<T> {
    /// Groups the `given` items by `slot_of`, which returns the number of an item's branch. That must be below `slots`.
    pub(super) fn new(given: &[T], slots: usize, slot_of: impl Fn(&T) -> u32) -> Self {
        let mut items = given.to_vec();
        // Count the items of each slot, and sum the counts. Each entry is then the end of its group.
        let mut starts = alloc::vec![0; slots + 1];
        for item in given.iter() {
            starts[slot_of(item) as usize] += 1;
        }
        for slot in 0..slots {
            starts[slot + 1] += starts[slot];
        }
        // Fill each group from its end, which moves its entry back to its start.
        for item in given.iter().rev() {
            let start = &mut starts[slot_of(item) as usize];
            *start -= 1;
            items[*start as usize] = *item;
        }
        Self { items, starts }
    }

    pub(super) fn of(&mut self, slot: u32) -> &mut [T] {
        &mut self.items[self.starts[slot as usize] as usize..self.starts[slot as usize + 1] as usize]
    }

    pub(super) fn into_items(self) -> Vec<T> {
        self.items
    }
}
