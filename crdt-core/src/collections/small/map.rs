//! Stands in for `BTreeMap` in the WebAssembly build, where it takes less code.

use alloc::vec::{self, Vec};
use core::borrow::Borrow;
use core::cmp::Ordering;
use core::mem;
use core::ops::{Bound, RangeBounds};

use crate::collections::ordered::{At, Ordered};

/// The pairs lie in any order, and a row of their indexes ascends by key. All maps share the code of that row.
///
/// Finding a key costs O(log n). Inserting and removing also move a part of one chunk of the row.
#[derive(Clone)]
pub struct Map<K, V> {
    pairs: Vec<(K, V)>,
    order: Ordered<usize>,
}

impl<K: Ord, V: PartialEq> PartialEq for Map<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<K: Ord, V: Eq> Eq for Map<K, V> {}

impl<K: Ord + core::fmt::Debug, V: core::fmt::Debug> core::fmt::Debug for Map<K, V> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<K, V> Default for Map<K, V> {
    fn default() -> Self {
        Self { pairs: Vec::new(), order: Ordered::default() }
    }
}

impl<K: Ord, V> Map<K, V> {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn len(&self) -> usize {
        self.pairs.len()
    }

    pub fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> (At, Option<usize>)
    where
        K: Borrow<Q>,
    {
        find(&self.order, &|index| self.pairs[index].0.borrow().cmp(key))
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).1.is_some()
    }

    pub fn get(&self, key: &K) -> Option<&V> {
        self.find(key).1.map(|index| &self.pairs[index].1)
    }

    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.find(key).1.map(|index| &mut self.pairs[index].1)
    }

    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { map: self, key }
    }

    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let (at, index) = self.find(&key);
        if let Some(index) = index {
            return Some(mem::replace(&mut self.pairs[index].1, value));
        }
        self.add(at, key, value);
        None
    }

    fn add(&mut self, at: At, key: K, value: V) -> usize {
        let index = self.len();
        self.order.insert(at, index);
        self.pairs.push((key, value));
        index
    }

    pub fn remove(&mut self, key: &K) -> Option<V> {
        let (at, Some(index)) = self.find(key) else { return None };
        // The last pair fills the gap.
        let (moved, _) = self.find(&self.pairs.last()?.0);
        *self.order.get_mut(moved)? = index;
        self.order.remove(at);
        if self.len() * 4 < self.pairs.capacity() {
            self.pairs.shrink_to_fit();
        }
        Some(self.pairs.swap_remove(index).1)
    }

    pub fn iter(&self) -> Range<'_, K, V> {
        Range { pairs: &self.pairs, indexes: Indexes { order: &self.order, from: At::default(), to: self.order.end() } }
    }

    pub fn range(&self, keys: impl RangeBounds<K>) -> Range<'_, K, V> {
        let mut range = self.iter();
        let cut = |key, is_behind| match self.find::<K>(key) {
            (at, Some(_)) if is_behind => self.order.next(at),
            (at, _) => at,
        };
        if let bound @ (Bound::Included(key) | Bound::Excluded(key)) = keys.start_bound() {
            range.indexes.from = cut(key, matches!(bound, Bound::Excluded(_)));
        }
        if let bound @ (Bound::Included(key) | Bound::Excluded(key)) = keys.end_bound() {
            range.indexes.to = cut(key, matches!(bound, Bound::Included(_)));
        }
        range
    }

    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.line_up();
        self.pairs.iter_mut().map(|(_, value)| value)
    }

    pub fn into_values(self) -> impl Iterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    pub fn retain(&mut self, mut keeps: impl FnMut(&K, &mut V) -> bool) {
        self.line_up();
        self.pairs.retain_mut(|(key, value)| keeps(key, value));
        self.order = (0..self.len()).collect();
    }

    /// Moves the pairs into the order of their keys, in O(n).
    fn line_up(&mut self) {
        line_up(&mut self.order, &mut |one, other| self.pairs.swap(one, other));
    }
}

/// Where a key lies in the row or would be put in, and the index of its pair.
fn find(order: &Ordered<usize>, compare: &dyn Fn(usize) -> Ordering) -> (At, Option<usize>) {
    // Most keys come in ascending order.
    if order.last().is_none_or(|last| compare(*last).is_lt()) {
        return (order.end(), None);
    }
    let at = order.find(|index| compare(*index).is_lt());
    (at, order.get(at).copied().filter(|index| compare(*index).is_eq()))
}

/// Sorts the pairs of a map in place by calling `swap`, so that each comes to the position that its index has in
/// `order`. Then resets `order` to 0, 1, 2 and so on. It is not generic, so that all maps share its code.
fn line_up(order: &mut Ordered<usize>, swap: &mut dyn FnMut(usize, usize)) {
    if order.len() < 2 {
        return;
    }

    let mut sources: Vec<usize> = order.iter().copied().collect();
    for start in 0..sources.len() {
        // Follows one cycle. A place that is filled becomes its own source.
        let mut place = start;
        loop {
            let source = mem::replace(&mut sources[place], place);
            if source == start {
                break;
            }
            swap(place, source);
            place = source;
        }
    }
    *order = (0..sources.len()).collect();
}

pub struct Entry<'m, K, V> {
    map: &'m mut Map<K, V>,
    key: K,
}

impl<'m, K: Ord, V> Entry<'m, K, V> {
    pub fn or_insert_with(self, make: impl FnOnce() -> V) -> &'m mut V {
        let (at, index) = self.map.find(&self.key);
        let index = index.unwrap_or_else(|| self.map.add(at, self.key, make()));
        &mut self.map.pairs[index].1
    }

    pub fn or_insert(self, value: V) -> &'m mut V {
        self.or_insert_with(|| value)
    }

    pub fn or_default(self) -> &'m mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

pub struct Range<'m, K, V> {
    pairs: &'m [(K, V)],
    indexes: Indexes<'m>,
}

struct Indexes<'m> {
    order: &'m Ordered<usize>,
    from: At,
    to: At,
}

impl Indexes<'_> {
    fn take_first(&mut self) -> Option<usize> {
        let index = self.order.get(self.from).filter(|_| self.from != self.to)?;
        self.from = self.order.next(self.from);
        Some(*index)
    }

    fn take_last(&mut self) -> Option<usize> {
        self.to = self.order.previous(self.to).filter(|_| self.from != self.to)?;
        self.order.get(self.to).copied()
    }
}

impl<'m, K, V> Iterator for Range<'m, K, V> {
    type Item = (&'m K, &'m V);

    fn next(&mut self) -> Option<Self::Item> {
        let (key, value) = &self.pairs[self.indexes.take_first()?];
        Some((key, value))
    }
}

impl<K, V> DoubleEndedIterator for Range<'_, K, V> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let (key, value) = &self.pairs[self.indexes.take_last()?];
        Some((key, value))
    }
}

impl<K: Ord, V> IntoIterator for Map<K, V> {
    type Item = (K, V);
    type IntoIter = vec::IntoIter<(K, V)>;

    fn into_iter(mut self) -> Self::IntoIter {
        self.line_up();
        self.pairs.into_iter()
    }
}

impl<K: Ord, V> Extend<(K, V)> for Map<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, pairs: I) {
        for (key, value) in pairs {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for Map<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(pairs: I) -> Self {
        let mut map = Self::new();
        map.extend(pairs);
        map
    }
}
