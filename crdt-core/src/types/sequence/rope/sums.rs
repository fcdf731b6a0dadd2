//! How much stands before each block of a rope.

use alloc::vec::Vec;

use super::Block;
use crate::data::change::Extent;

/// A Fenwick tree over the lengths of all blocks but the last. So a short rope needs none, and appending costs nothing here.
///
/// Entry `at` sums the blocks from `at & (at + 1)` to `at`. It is made anew when a block comes or goes, which takes hundreds
/// of edits.
#[derive(Clone, Default)]
pub(super) struct Sums(Vec<Extent>);

impl Sums {
    pub(super) fn of(blocks: &[Block]) -> Self {
        let mut sums: Vec<Extent> = blocks[..blocks.len().saturating_sub(1)].iter().map(|block| block.len).collect();
        for at in 0..sums.len() {
            let sum = sums[at];
            if let Some(above) = sums.get_mut(at | (at + 1)) {
                *above += sum;
            }
        }
        Self(sums)
    }

    /// Changes each sum that includes a block.
    #[inline]
    pub(super) fn change(&mut self, mut block: usize, change: impl Fn(&mut Extent)) {
        while let Some(sum) = self.0.get_mut(block) {
            change(sum);
            block |= block + 1;
        }
    }

    pub(super) fn before(&self, mut block: usize) -> Extent {
        let mut sum = Extent::default();
        while block > 0 {
            sum += self.0[block - 1];
            block &= block - 1;
        }
        sum
    }

    /// Returns the index of the last block whose start satisfies `is_before`, and that start, which is the total length
    /// of the blocks before it. `is_before` must be true up to some length and false from there on. This descends the
    /// Fenwick tree in logarithmic time.
    pub(super) fn find(&self, is_before: impl Fn(Extent) -> bool) -> (usize, Extent) {
        let mut block = 0;
        let mut start = Extent::default();
        let mut step = self.0.len().next_power_of_two();
        while step > 0 {
            if let Some(sum) = self.0.get(block + step - 1).filter(|sum| is_before(start + **sum)) {
                block += step;
                start += *sum;
            }
            step /= 2;
        }
        (block, start)
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.0.capacity() * size_of::<Extent>()
    }
}
