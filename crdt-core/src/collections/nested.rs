//! `flat_map` without the code that the standard one brings.
//!
//! The standard one has a fold, a search and a size hint of its own, each made anew for each caller and each level. Sets of dots
//! nest three deep and are walked everywhere, so that was a fifth of all generated code: time to build, and bytes for browsers.

use alloc::vec::Vec;

/// What every item of an outer iterator leads to, one after the other.
#[derive(Clone)]
pub struct Through<O, I, F> {
    outer: O,
    inner: Option<I>,
    lead: F,
}

impl<O: Iterator, I: IntoIterator, F: FnMut(O::Item) -> I> Iterator for Through<O, I::IntoIter, F> {
    type Item = I::Item;

    #[inline]
    fn next(&mut self) -> Option<I::Item> {
        loop {
            if let Some(item) = self.inner.as_mut().and_then(Iterator::next) {
                return Some(item);
            }
            self.inner = Some((self.lead)(self.outer.next()?).into_iter());
        }
    }
}

/// Iterators whose items lead to more items.
pub trait Nested: Iterator + Sized {
    /// As [`flat_map`](Iterator::flat_map).
    fn through<I: IntoIterator, F: FnMut(Self::Item) -> I>(self, lead: F) -> Through<Self, I::IntoIter, F> {
        Through { outer: self, inner: None, lead }
    }

    /// As [`collect`](Iterator::collect). A page gets a plain loop, which takes less code.
    #[inline]
    fn into_vec(self) -> Vec<Self::Item> {
        if cfg!(not(crdt_small)) {
            return self.collect();
        }
        let mut all = Vec::new();
        for item in self {
            all.push(item);
        }
        all
    }

    /// As [`collect`](Iterator::collect) into a `Result`.
    #[inline]
    fn try_into_vec<T, E>(self) -> Result<Vec<T>, E>
    where
        Self: Iterator<Item = Result<T, E>>,
    {
        let mut all = Vec::new();
        for item in self {
            all.push(item?);
        }
        Ok(all)
    }

    /// As [`min`](Iterator::min), which takes the first item by one loop and the others by another.
    #[inline]
    fn least(self) -> Option<Self::Item>
    where
        Self::Item: Ord + Copy,
    {
        let mut least = None;
        for item in self {
            least = Some(least.map_or(item, |least| item.min(least)));
        }
        least
    }

    /// As [`max`](Iterator::max).
    #[inline]
    fn greatest(self) -> Option<Self::Item>
    where
        Self::Item: Ord + Copy,
    {
        let mut greatest = None;
        for item in self {
            greatest = greatest.max(Some(item));
        }
        greatest
    }

    /// As [`min_by_key`](Iterator::min_by_key): the first of equal ones.
    #[inline]
    fn least_by_key<K: Ord>(self, key: impl FnMut(&Self::Item) -> K) -> Option<Self::Item> {
        best(self, key, |new, old| new < old)
    }

    /// As [`max_by_key`](Iterator::max_by_key): the last of equal ones.
    #[inline]
    fn greatest_by_key<K: Ord>(self, key: impl FnMut(&Self::Item) -> K) -> Option<Self::Item> {
        best(self, key, |new, old| new >= old)
    }
}

#[inline]
fn best<T, K>(
    items: impl Iterator<Item = T>,
    mut key: impl FnMut(&T) -> K,
    beats: impl Fn(&K, &K) -> bool,
) -> Option<T> {
    let mut best = None;
    for item in items {
        let new = key(&item);
        if best.as_ref().is_none_or(|(old, _)| beats(&new, old)) {
            best = Some((new, item));
        }
    }
    best.map(|(_, item)| item)
}

impl<O: Iterator> Nested for O {}
