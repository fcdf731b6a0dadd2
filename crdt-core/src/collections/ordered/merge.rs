//! Builds a list of many items at once, and merges two lists by walking them side by side.

use alloc::vec::Vec;

use super::{At, Chunk, Ordered, SCANNED_MAX};
use crate::collections::small::SmallVec;

/// Inserting one item takes about as long as copying so many.
const COPIES_PER_INSERT: usize = 32;

/// The items of another list whose keys are new, in order.
pub(crate) type Unmatched<'o, T> = SmallVec<&'o T, 4>;

impl<T> Ordered<T> {
    /// Makes a list of items that ascend already. If they fit into one chunk, they stay where they are.
    #[inline]
    pub(crate) fn from_sorted(items: Chunk<T>) -> Self {
        let mut ordered = Self::default();
        if items.len() <= Self::FULL {
            ordered.last = items;
        } else {
            ordered.fill_chunks(items);
        }
        ordered
    }

    fn fill_chunks(&mut self, items: Chunk<T>) {
        let Chunk::More(items) = items else { unreachable!("one item fits into a chunk") };
        let mut items = items.into_iter();
        loop {
            self.last = Chunk::More(items.by_ref().take(Self::FULL).collect());
            if items.len() == 0 {
                return;
            }
            self.begin_chunk();
        }
    }

    /// Calls `join` for each item of `other` whose key is here, too, and returns the others. Both lists must ascend by
    /// `key`. Where a key repeats, only some of its items may be joined.
    ///
    /// It takes one pass over both, or, if `other` is much shorter, a search for each of its items.
    #[inline]
    pub(crate) fn join_matching<'o, K: Ord>(
        &mut self,
        other: &'o Self,
        key: impl Fn(&T) -> K,
        mut join: impl FnMut(&mut T, &T),
    ) -> Unmatched<'o, T> {
        let mut unmatched = Unmatched::new();
        let mut at = At::default();
        for mut theirs in other.chunks() {
            loop {
                // Walk until one of the two chunks ends, or this list has a long stretch of its own.
                let mine = self.chunk_mut(at.chunk).as_mut_slice();
                let mut skipped = 0;
                while let Some(item) = mine.get_mut(at.item)
                    && let [next, rest @ ..] = theirs
                {
                    // Equal keys are the commonest case, and the cheapest to test for.
                    if key(item) == key(next) {
                        join(item, next);
                        at.item += 1;
                    } else if key(item) > key(next) {
                        unmatched.push(next);
                    } else if skipped < SCANNED_MAX {
                        skipped += 1;
                        at.item += 1;
                        continue;
                    } else {
                        break;
                    }
                    skipped = 0;
                    theirs = rest;
                }

                let Some(next) = theirs.first() else { break };
                if at == self.end() {
                    unmatched.extend(theirs);
                    break;
                }
                at = self.find(|item| key(item) < key(next));
            }
        }
        unmatched
    }

    /// Inserts copies of the items that [`join_matching`](Self::join_matching) has returned.
    pub(crate) fn insert_unmatched<K: Ord>(&mut self, new: &[&T], key: impl Fn(&T) -> K)
    where
        T: Clone,
    {
        // The build for browsers saves the code of the second way.
        if cfg!(crdt_small) || new.len() <= self.len() / COPIES_PER_INSERT {
            for item in new {
                self.insert(self.find(|other| key(other) < key(item)), T::clone(item));
            }
            return;
        }

        let mut all = Vec::with_capacity(self.len() + new.len());
        let mut new = new.iter().copied().peekable();
        for item in self.iter() {
            while let Some(earlier) = new.next_if(|other| key(other) < key(item)) {
                all.push(earlier.clone());
            }
            all.push(item.clone());
        }
        all.extend(new.cloned());
        *self = Self::from_sorted(Chunk::More(all));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_sorted_list_fills_whole_chunks() {
        let full = Ordered::<usize>::FULL;
        for len in [0, 1, full, full + 1, 3 * full] {
            let row = Ordered::from_sorted((0..len).collect());
            assert!(row.iter().copied().eq(0..len));
            assert_eq!(row.chunks().count(), len.div_ceil(full).max(1));
        }
    }
}
