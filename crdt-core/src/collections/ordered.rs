//! Items in order, for rows that grow with the data.

mod merge;

use crate::collections::small::vec::OneOrMore;
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::mem::ManuallyDrop;
use core::{fmt, slice};

/// How many bytes a chunk takes at most, but for a few large items: moving half of it takes about 100 ns.
const CHUNK_BYTES: usize = 16 * 1024;

/// Looking at so many items in turn is faster than a binary search.
pub(crate) const SCANNED_MAX: usize = 8;

/// Items in ascending order. Their owner compares them; this type keeps them where they were put.
///
/// One item needs no allocation. Many lie in chunks of bounded size, so an item in the middle is put in or taken out at
/// the cost of one chunk. In a plain vector it would move all that follow, and n of them in an unlucky order would cost
/// n².
#[derive(Clone)]
pub(crate) struct Ordered<T> {
    /// The full chunks before the last one, if there are any.
    #[expect(clippy::box_collection, reason = "most rows have one chunk, and are moved more often than searched")]
    before: ManuallyDrop<Option<Box<Vec<Chunk<T>>>>>,
    /// Empty only if there is no item. Apart from the others, as most of what happens, happens here.
    last: Chunk<T>,
}

/// Items in one piece. A single one needs no allocation.
pub(crate) type Chunk<T> = OneOrMore<T, 1>;

/// Where an item lies, or would be put in. It holds until the next change.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct At {
    chunk: usize,
    item: usize,
}

impl<T> Ordered<T> {
    /// How many items a chunk may hold.
    const FULL: usize = {
        let fit = CHUNK_BYTES / size_of::<T>();
        if fit < 8 { 8 } else { fit }
    };

    #[inline]
    pub(crate) fn of(item: T) -> Self {
        Self { before: ManuallyDrop::new(None), last: OneOrMore::inline([item]) }
    }

    // Every step through a set of dots calls this, `last_mut` or `only`, and the build for size would not inline them.
    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.last.is_empty()
    }

    /// Costs a look at each chunk.
    #[cfg_attr(not(crdt_small), inline)]
    pub(crate) fn len(&self) -> usize {
        self.before().iter().map(|chunk| chunk.len()).sum::<usize>() + self.last.len()
    }

    #[inline]
    pub(crate) fn last(&self) -> Option<&T> {
        self.last.last()
    }

    #[inline(always)]
    pub(crate) fn last_mut(&mut self) -> Option<&mut T> {
        self.last.last_mut()
    }

    /// The item, if there is just one.
    #[inline(always)]
    pub(crate) fn only(&self) -> Option<&T> {
        match self.last.as_slice() {
            [only] if self.before.is_none() => Some(only),
            _ => None,
        }
    }

    #[cfg_attr(not(crdt_small), inline)]
    pub(crate) fn iter(&self) -> Items<'_, T> {
        Items { front: [].iter(), chunks: self.before().iter(), back: self.last.iter() }
    }

    /// All items, if they lie in one chunk.
    #[inline]
    pub(crate) fn as_slice(&self) -> Option<&[T]> {
        self.before.is_none().then(|| self.last.as_slice())
    }

    /// The items, a chunk at a time: a loop over a slice is faster than one over [`Items`].
    pub(crate) fn chunks(&self) -> impl Iterator<Item = &[T]> {
        self.before().iter().chain([&self.last]).map(Chunk::as_slice)
    }

    /// The items from this one on.
    pub(crate) fn iter_from(&self, at: At) -> Items<'_, T> {
        let (begun, rest, last) = match self.before().get(at.chunk..) {
            Some([chunk, rest @ ..]) => (&chunk[at.item..], rest, self.last.as_slice()),
            _ => (&self.last[at.item..], &[][..], &[][..]),
        };
        Items { front: begun.iter(), chunks: rest.iter(), back: last.iter() }
    }

    #[inline]
    fn before(&self) -> &[Chunk<T>] {
        self.before.as_ref().map_or(&[], |before| before)
    }

    #[inline]
    fn chunk(&self, at: usize) -> &Chunk<T> {
        self.before().get(at).unwrap_or(&self.last)
    }

    #[inline]
    fn chunk_mut(&mut self, at: usize) -> &mut Chunk<T> {
        self.before.as_mut().and_then(|before| before.get_mut(at)).unwrap_or(&mut self.last)
    }

    #[inline]
    pub(crate) fn get(&self, at: At) -> Option<&T> {
        self.chunk(at.chunk).get(at.item)
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, at: At) -> Option<&mut T> {
        self.chunk_mut(at.chunk).get_mut(at.item)
    }

    /// The place behind all items.
    #[inline]
    pub(crate) fn end(&self) -> At {
        At { chunk: self.before().len(), item: self.last.len() }
    }

    /// The place after that of an item.
    pub(crate) fn next(&self, at: At) -> At {
        self.place(at.chunk, at.item + 1)
    }

    /// The end of a chunk is the start of the next one, so that each place has one name.
    fn place(&self, chunk: usize, item: usize) -> At {
        if self.before().get(chunk).is_some_and(|items| item == items.len()) {
            return At { chunk: chunk + 1, item: 0 };
        }
        At { chunk, item }
    }

    /// The place before this one.
    pub(crate) fn previous(&self, at: At) -> Option<At> {
        if let Some(item) = at.item.checked_sub(1) {
            return Some(At { item, ..at });
        }
        let chunk = at.chunk.checked_sub(1)?;
        Some(At { chunk, item: self.chunk(chunk).len() - 1 })
    }

    /// The first item for which `is_before` does not hold. It must hold for all items before that one and for none after.
    #[inline]
    pub(crate) fn find(&self, is_before: impl Fn(&T) -> bool) -> At {
        let chunk = self.before().partition_point(|chunk| chunk.last().is_some_and(&is_before));
        At { chunk, item: self.chunk(chunk).partition_point(is_before) }
    }

    /// The place of an equal item, or where this one would go.
    pub(crate) fn search(&self, wanted: T) -> Result<At, At>
    where
        T: Ord,
    {
        let at = self.find(|item| *item < wanted);
        if self.get(at) == Some(&wanted) { Ok(at) } else { Err(at) }
    }

    /// An item with this key, or where it would go. In a long list, the place `recent` is tried first. It need not be valid.
    #[inline]
    pub(crate) fn find_key<K: Ord>(&self, wanted: K, recent: At, key: impl Fn(&T) -> K) -> At {
        match self.as_slice() {
            // Counting takes no branch that depends on the keys.
            Some(items) if items.len() <= SCANNED_MAX => {
                At { chunk: 0, item: items.iter().filter(|item| key(item) < wanted).count() }
            }
            _ if self.get(recent).is_some_and(|item| key(item) == wanted) => recent,
            _ => self.find(|item| key(item) < wanted),
        }
    }

    /// The item with this number, or where it would go. The last one is found at once, and so is any in a chunk of which
    /// no number is missing.
    #[inline]
    pub(crate) fn find_number(&self, number: u64, number_of: impl Fn(&T) -> u64) -> Result<At, At> {
        let end = self.end();
        match self.last().map(&number_of) {
            Some(last) if last == number => Ok(At { item: end.item - 1, ..end }),
            Some(last) if last > number => {
                // Where no number is missing, all chunks are full.
                let steps = self.chunk(0).first().map_or(0, |first| number.wrapping_sub(number_of(first))) as usize;
                let at = At { chunk: (steps / Self::FULL).min(end.chunk), item: steps % Self::FULL };
                if self.get(at).is_some_and(|item| number_of(item) == number) {
                    return Ok(at);
                }
                self.search_number(number, number_of)
            }
            _ => Err(end),
        }
    }

    /// Does the work of `find_number` where its direct guesses have missed: finds the chunk by binary search, and then
    /// the item in it. The numbers of the items must ascend strictly.
    #[inline(never)]
    fn search_number(&self, number: u64, number_of: impl Fn(&T) -> u64) -> Result<At, At> {
        // Take the last chunk that begins at or before the number, or else the first chunk.
        let begins_later = |chunk: &Chunk<T>| chunk.first().is_some_and(|first| number_of(first) > number);
        let chunk = match self.before() {
            before if !before.is_empty() && begins_later(&self.last) => {
                before.partition_point(|chunk| !begins_later(chunk)).saturating_sub(1)
            }
            before => before.len(),
        };

        let items = self.chunk(chunk).as_slice();
        let Some(steps) = items.first().and_then(|first| number.checked_sub(number_of(first))) else {
            return Err(At { chunk, item: 0 });
        };

        // `steps` is the index that the item would have if no number in the chunk were missing. So it lies there or
        // before.
        let guess = steps.min(items.len() as u64 - 1) as usize;
        if number_of(&items[guess]) == number {
            return Ok(At { chunk, item: guess });
        }

        // The item lies at most as many places before the guess as their numbers differ.
        let from = (guess as u64).saturating_sub(number_of(&items[guess]).saturating_sub(number)) as usize;
        match items[from..=guess].binary_search_by_key(&number, number_of) {
            Ok(item) => Ok(At { chunk, item: from + item }),
            Err(item) => Err(self.place(chunk, from + item)),
        }
    }

    /// Puts an item after all others.
    #[inline]
    pub(crate) fn push(&mut self, item: T) {
        if self.last.len() == Self::FULL {
            self.begin_chunk();
        }
        self.last.push(item);
    }

    #[cold]
    #[inline(never)]
    fn begin_chunk(&mut self) {
        let full = core::mem::take(&mut self.last);
        self.before.get_or_insert_default().push(full);
    }

    /// Puts an item before the one that lies there now.
    #[inline]
    pub(crate) fn insert(&mut self, at: At, item: T) {
        if self.is_empty() {
            self.last = OneOrMore::inline([item]);
        } else {
            self.insert_among_others(at, item);
        }
    }

    /// Does the work of `insert` if there are items already.
    #[inline(never)]
    fn insert_among_others(&mut self, mut at: At, item: T) {
        let mut chunk = self.chunk_mut(at.chunk);
        if chunk.len() == Self::FULL {
            at = self.make_room(at);
            chunk = self.chunk_mut(at.chunk);
        }
        chunk.insert(at.item, item);
    }

    /// Makes room at a place in a full chunk, and returns where the new item has to go.
    ///
    /// The chunk is split in half, unless the place is one of its ends. So a series of items fills whole chunks, whether
    /// it ascends or descends.
    #[cold]
    #[inline(never)]
    fn make_room(&mut self, at: At) -> At {
        if let Some(last) = self.previous(at).filter(|last| at.item == 0 && last.item + 1 < Self::FULL) {
            return At { item: last.item + 1, ..last };
        }

        let cut = if at.item == 0 || at.item == Self::FULL { at.item } else { Self::FULL / 2 };
        let chunk = self.chunk_mut(at.chunk);
        let later = chunk.split_off(cut);
        let earlier = core::mem::replace(chunk, later);
        self.before.get_or_insert_default().insert(at.chunk, earlier);
        if at.item <= cut && cut < Self::FULL { at } else { At { chunk: at.chunk + 1, item: at.item - cut } }
    }

    /// Takes out the item at a place.
    #[inline]
    pub(crate) fn remove(&mut self, at: At) -> T {
        let chunk = self.chunk_mut(at.chunk);
        let item = chunk.remove(at.item);
        let len = chunk.len();
        // What was full once and is nearly empty now gives its room back.
        if chunk.spilled() && len * 4 <= chunk.capacity() {
            chunk.shrink_to_fit();
        }
        if len < Self::FULL / 4 && self.before.is_some() {
            self.join(at.chunk);
        }
        item
    }

    /// Joins a thin chunk with a thin neighbour, so that there are never many more chunks than the items need, and an empty
    /// one with any.
    fn join(&mut self, thin: usize) {
        let Some(before) = &mut *self.before else { return };
        for left in [thin, thin.wrapping_sub(1)] {
            let Some(earlier) = before.get(left).map(|chunk| chunk.len()) else { continue };
            let later = before.get(left + 1).unwrap_or(&self.last).len();
            if earlier + later <= Self::FULL / 2 || earlier == 0 || later == 0 {
                let mut joined = before.remove(left);
                let later = before.get_mut(left).unwrap_or(&mut self.last);
                joined.append(later);
                *later = joined;
                break;
            }
        }
        if before.is_empty() {
            *self.before = None;
        } else if before.len() * 4 <= before.capacity() {
            before.shrink_to_fit();
        }
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        let rows = self
            .before
            .as_ref()
            .map_or(0, |before| size_of::<Vec<Chunk<T>>>() + before.capacity() * size_of::<Chunk<T>>());
        let items = |chunk: &Chunk<T>| if chunk.spilled() { chunk.capacity() * size_of::<T>() } else { 0 };
        rows + self.before().iter().map(items).sum::<usize>() + items(&self.last)
    }
}

/// Most rows have one chunk. With the code that frees the others out of line, to drop such a row takes two comparisons.
impl<T> Drop for Ordered<T> {
    #[inline]
    fn drop(&mut self) {
        #[cold]
        #[inline(never)]
        fn free<B>(before: &mut Option<B>) {
            *before = None;
        }
        if self.before.is_some() {
            free(&mut self.before);
        }
    }
}

impl<T> Default for Ordered<T> {
    fn default() -> Self {
        Self { before: ManuallyDrop::new(None), last: OneOrMore::new() }
    }
}

impl<T> FromIterator<T> for Ordered<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut ordered = Self::default();
        for item in items {
            ordered.push(item);
        }
        ordered
    }
}

/// The items in order: what is left of the first chunk, whole chunks, and what is left of the last one.
pub(crate) struct Items<'o, T> {
    front: slice::Iter<'o, T>,
    chunks: slice::Iter<'o, Chunk<T>>,
    back: slice::Iter<'o, T>,
}

impl<T> Clone for Items<'_, T> {
    fn clone(&self) -> Self {
        Self { front: self.front.clone(), chunks: self.chunks.clone(), back: self.back.clone() }
    }
}

impl<'o, T> Iterator for Items<'o, T> {
    type Item = &'o T;

    #[inline]
    fn next(&mut self) -> Option<&'o T> {
        loop {
            if let Some(item) = self.front.next() {
                return Some(item);
            }
            match self.chunks.next() {
                Some(chunk) => self.front = chunk.iter(),
                None => return self.back.next(),
            }
        }
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.front.len() + self.back.len(), None)
    }
}

impl<'o, T> DoubleEndedIterator for Items<'o, T> {
    fn next_back(&mut self) -> Option<&'o T> {
        loop {
            if let Some(item) = self.back.next_back() {
                return Some(item);
            }
            match self.chunks.next_back() {
                Some(chunk) => self.back = chunk.iter(),
                None => return self.front.next_back(),
            }
        }
    }
}

/// Equal rows have equal items, however those lie in chunks.
impl<T: PartialEq> PartialEq for Ordered<T> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        match (self.only(), other.only()) {
            (Some(mine), Some(theirs)) if cfg!(not(crdt_small)) => mine == theirs,
            _ => self.iter().eq(other.iter()),
        }
    }
}

impl<T: Eq> Eq for Ordered<T> {}

impl<T: fmt::Debug> fmt::Debug for Ordered<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeSet;

    /// Eight to a chunk, so that a small test has many.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    struct Large(u64, [u8; CHUNK_BYTES]);

    fn large(number: u64) -> Large {
        Large(number, [0; CHUNK_BYTES])
    }

    fn well_formed<T>(row: &Ordered<T>) -> bool {
        row.before().iter().all(|chunk| (1..=Ordered::<T>::FULL).contains(&chunk.len()))
            && row.last.len() <= Ordered::<T>::FULL
            && (row.before.is_none() || !row.before().is_empty() && !row.last.is_empty())
    }

    #[test]
    fn items_are_found_whatever_the_order_they_came_and_went_in() {
        let mut row = Ordered::<Large>::default();
        let mut plain = BTreeSet::new();
        let mut state = 1u64;
        for step in 0..4_000 {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let number = (state >> 33) % 150;
            let at = row.find(|item| item.0 < number);
            assert_eq!(row.find_number(number, |item| item.0), if plain.contains(&number) { Ok(at) } else { Err(at) });

            // It fills up, then empties.
            let fills = (state >> 20) % 8 < if step % 1_000 < 500 { 7 } else { 1 };
            if plain.contains(&number) {
                if !fills {
                    assert_eq!(row.remove(at).0, number);
                    plain.remove(&number);
                }
            } else if fills {
                row.insert(at, large(number));
                plain.insert(number);
            }

            assert!(well_formed(&row));
            assert!(row.iter().map(|item| item.0).eq(plain.iter().copied()));
            assert_eq!((row.len(), row.last().map(|item| item.0)), (plain.len(), plain.last().copied()));
            let at = row.find(|item| item.0 < 75);
            assert!(row.iter_from(at).map(|item| item.0).eq(plain.range(75..).copied()));
            assert_eq!(
                row.previous(at).and_then(|at| row.get(at)).map(|item| item.0),
                plain.range(..75).last().copied()
            );
        }
    }

    #[test]
    fn what_comes_in_turn_fills_whole_chunks_from_either_end() {
        let ascending: Ordered<u64> = (0..100_000).collect();
        let mut descending = Ordered::default();
        (0..100_000u64).rev().for_each(|number| descending.insert(At::default(), number));
        assert_eq!(ascending, descending);
        let least = 100_000usize.div_ceil(Ordered::<u64>::FULL);
        assert_eq!((ascending.before().len() + 1, descending.before().len() + 1), (least, least));
    }

    #[test]
    fn one_item_needs_no_allocation_and_the_last_one_left_hardly_one() {
        assert_eq!(Ordered::from_iter([7u64]).heap_bytes(), 0);
        let mut row: Ordered<u64> = (0..100_000).collect();
        assert!(row.heap_bytes() < 2 * 100_000 * 8);
        while row.len() > 1 {
            row.remove(At::default());
        }
        assert!(row.only() == Some(&99_999) && row.heap_bytes() < 64);
    }

    #[test]
    fn items_that_ascend_before_a_full_chunk_share_chunks() {
        let full = Ordered::<usize>::FULL;
        let mut row: Ordered<usize> = (2 * full..3 * full).collect();
        (0..2 * full).for_each(|item| row.insert(row.find(|other| *other < item), item));
        assert!(row.iter().copied().eq(0..3 * full));
        assert_eq!(row.chunks().count(), 3);
    }
}
