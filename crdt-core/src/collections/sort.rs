//! Sorting, fast or small.
//!
//! The standard library's sort is several algorithms in one, and takes 5 kB of WebAssembly for each type of item. With
//! `--cfg crdt_small`, as `cargo xtask wasm` has it, a plain merge sort stands in. What comes out is the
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
            crdt_small => merge_sort(self, &mut |left, right| left < right),
            _ => self.sort_unstable(),
        }
    }

    #[inline]
    fn order_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        cfg_select! {
            crdt_small => {
                let mut key = key;
                merge_sort(self, &mut |left, right| key(left) < key(right));
            }
            _ => self.sort_unstable_by_key(key),
        }
    }

    #[inline]
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering) {
        cfg_select! {
            crdt_small => {
                let mut compare = compare;
                merge_sort(self, &mut |left, right| compare(left, right) == Ordering::Less);
            }
            _ => self.sort_unstable_by(compare),
        }
    }
}

/// Sorts in ascending order. Comparisons cost most here, and a merge sort makes half as many as a heap sort.
#[cfg(any(crdt_small, test))]
fn merge_sort<T>(items: &mut [T], is_less: &mut dyn FnMut(&T, &T) -> bool) {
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

/// Runs on positions, so that it is compiled once for all types. `step` says whether the first of two items is less, or
/// swaps them if its last argument is true.
#[cfg(any(crdt_small, test))]
#[inline(never)]
fn sort_positions(len: usize, step: &mut dyn FnMut(usize, usize, bool) -> bool) {
    // Most of what is sorted here is in order.
    if !(1..len).any(|next| step(next, next - 1, false)) {
        return;
    }

    // Each round merges neighbouring runs of positions from one half of the room into the other.
    let mut room = alloc::vec![0; 2 * len];
    let (mut sources, mut merged) = room.split_at_mut(len);
    for (at, source) in sources.iter_mut().enumerate() {
        *source = at;
    }
    let mut width = 1;
    while width < len {
        let mut start = 0;
        while start < len {
            let middle = len.min(start + width);
            let end = len.min(middle + width);
            let (mut left, mut right) = (start, middle);
            for target in &mut merged[start..end] {
                let takes_right = left == middle || (right < end && step(sources[right], sources[left], false));
                let next = if takes_right { &mut right } else { &mut left };
                *target = sources[*next];
                *next += 1;
            }
            start = end;
        }
        (sources, merged) = (merged, sources);
        width *= 2;
    }

    // Move the items along each cycle. A position that has its item becomes its own source.
    for first in 0..len {
        let mut at = first;
        loop {
            let source = core::mem::replace(&mut sources[at], at);
            if source == first {
                break;
            }
            step(at, source, true);
            at = source;
        }
    }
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
            merge_sort(&mut items, &mut |left, right| left < right);
            assert_eq!(items, fast);
        }
    }
}
