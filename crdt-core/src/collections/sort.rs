//! Sorting, fast or small.
//!
//! The standard library's sort is several algorithms in one, and takes 5 kB of WebAssembly for each type of item. With
//! `--cfg crdt_small`, as `cargo xtask wasm` has it, a plain heap sort (Williams 1964) stands in. What comes out is the
//! same, as no two items that are sorted here can be equal and yet differ.

use core::cmp::Ordering;

/// Sorting where equal items are alike.
pub trait Sort {
    /// What is sorted.
    type Item;

    /// Ascending.
    fn order(&mut self)
    where
        Self::Item: Ord;

    /// Ascending by a key.
    fn order_by_key<K: Ord>(&mut self, key: impl FnMut(&Self::Item) -> K);

    /// Ascending as this says.
    fn order_by(&mut self, compare: impl FnMut(&Self::Item, &Self::Item) -> Ordering);
}

impl<T> Sort for [T] {
    type Item = T;

    #[inline]
    fn order(&mut self)
    where
        T: Ord,
    {
        cfg_select! {
            crdt_small => heap_sort(self, &mut |left, right| left < right),
            _ => self.sort_unstable(),
        }
    }

    #[inline]
    fn order_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        cfg_select! {
            crdt_small => {
                let mut key = key;
                heap_sort(self, &mut |left, right| key(left) < key(right));
            }
            _ => self.sort_unstable_by_key(key),
        }
    }

    #[inline]
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering) {
        cfg_select! {
            crdt_small => {
                let mut compare = compare;
                heap_sort(self, &mut |left, right| compare(left, right) == Ordering::Less);
            }
            _ => self.sort_unstable_by(compare),
        }
    }
}

/// Sorts in ascending order, in place and not stably.
#[cfg(any(crdt_small, test))]
fn heap_sort<T>(items: &mut [T], is_less: &mut dyn FnMut(&T, &T) -> bool) {
    /// Runs on positions, so that it is compiled once for all types. `step` says whether the first of two items is
    /// less, or swaps them if its last argument is true.
    #[inline(never)]
    fn sort_positions(len: usize, step: &mut dyn FnMut(usize, usize, bool) -> bool) {
        // Most of what is sorted here is in order.
        if !(1..len).any(|next| step(next, next - 1, false)) {
            return;
        }

        // Both phases share one loop that sifts an item down. The first `len / 2` rounds build the heap. Each later
        // round swaps the greatest item to the end of the heap, which shrinks by one.
        for round in (0..len + len / 2).rev() {
            let (mut at, end) = if round >= len {
                (round - len, len)
            } else {
                step(0, round, true);
                (0, round)
            };
            while 2 * at + 1 < end {
                let left = 2 * at + 1;
                let child = if left + 1 < end && step(left, left + 1, false) { left + 1 } else { left };
                if !step(at, child, false) {
                    break;
                }
                step(at, child, true);
                at = child;
            }
        }
    }

    if items.len() < 2 {
        return;
    }
    sort_positions(items.len(), &mut |one, other, swaps| {
        if swaps {
            items.swap(one, other);
        }
        !swaps && is_less(&items[one], &items[other])
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;

    #[test]
    fn small_and_fast_agree() {
        let mut chance = 1u64;
        for len in 0..300 {
            let mut items: Vec<u64> = (0..len)
                .map(|_| {
                    chance = chance.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                    chance >> 20
                })
                .collect();
            let mut fast = items.clone();
            fast.sort_unstable();
            heap_sort(&mut items, &mut |left, right| left < right);
            assert_eq!(items, fast);
        }
    }
}
