//! Items grouped by their branches, in linear time (a counting sort).

use alloc::vec::Vec;

/// Items by the handles of their branches. Those of one handle keep their order.
pub(super) struct Grouped<T> {
    items: Vec<T>,
    /// Where the items of each handle begin, and where those of the last one end.
    starts: Vec<u32>,
}

impl<T: Copy> Grouped<T> {
    /// Groups the `given` items by `handle_of`, which returns the number of an item's branch. That must be below
    /// `handles`.
    pub(super) fn new(given: &[T], handles: usize, handle_of: impl Fn(&T) -> u32) -> Self {
        let mut items = given.to_vec();
        // Count the items of each handle, and sum the counts. Each entry is then the end of its group.
        let mut starts = alloc::vec![0; handles + 1];
        for item in given.iter() {
            starts[handle_of(item) as usize] += 1;
        }
        for handle in 0..handles {
            starts[handle + 1] += starts[handle];
        }
        // Fill each group from its end, which moves its entry back to its start.
        for item in given.iter().rev() {
            let start = &mut starts[handle_of(item) as usize];
            *start -= 1;
            items[*start as usize] = *item;
        }
        Self { items, starts }
    }

    pub(super) fn of(&mut self, handle: u32) -> &mut [T] {
        &mut self.items[self.starts[handle as usize] as usize..self.starts[handle as usize + 1] as usize]
    }

    pub(super) fn into_items(self) -> Vec<T> {
        self.items
    }
}
