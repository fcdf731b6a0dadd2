//! Stands in for `SmallVec`. Sets of dots use it in all builds: with one item, it is faster to make, read and drop.

use alloc::vec::{self, Vec};
use core::iter::Chain;
use core::ops::{Deref, DerefMut, RangeBounds};
use core::{mem, option, slice};

/// One item needs no allocation, whatever `N` is. More lie in a `Vec`, which grows by the same code for all types.
pub enum OneOrMore<T, const N: usize> {
    One(T),
    More(Vec<T>),
}

use OneOrMore::{More, One};

/// Whether a last item leaves the heap when the row shrinks or is cloned. The build for browsers saves that code.
const GOES_BACK: bool = cfg!(not(crdt_small));

impl<T> OneOrMore<T, 1> {
    pub fn inline([item]: [T; 1]) -> Self {
        One(item)
    }
}

impl<T, const N: usize> OneOrMore<T, N> {
    pub fn new() -> Self {
        More(Vec::new())
    }

    pub fn with_capacity(capacity: usize) -> Self {
        More(Vec::with_capacity(if capacity > 1 { capacity } else { 0 }))
    }

    pub fn as_slice(&self) -> &[T] {
        self
    }

    pub fn as_mut_slice(&mut self) -> &mut [T] {
        self
    }

    pub fn capacity(&self) -> usize {
        if let More(items) = self { items.capacity() } else { 1 }
    }

    pub fn spilled(&self) -> bool {
        matches!(self, More(items) if items.capacity() > 0)
    }

    fn take_one(&mut self) -> T {
        let One(item) = mem::take(self) else { unreachable!("the caller has seen one item") };
        item
    }

    fn spill(&mut self) -> &mut Vec<T> {
        if let One(_) = self {
            let mut items = Vec::with_capacity(2);
            items.push(self.take_one());
            *self = More(items);
        }
        let More(items) = self else { unreachable!("replaced above") };
        items
    }

    pub fn reserve(&mut self, additional: usize) {
        if self.len().saturating_add(additional) > 1 {
            self.spill().reserve(additional);
        }
    }

    pub fn shrink_to_fit(&mut self) {
        match self {
            More(items) if items.len() == 1 && GOES_BACK => *self = One(items.remove(0)),
            More(items) => items.shrink_to_fit(),
            One(_) => {}
        }
    }

    #[cfg_attr(not(crdt_small), inline)]
    pub fn push(&mut self, item: T) {
        if self.capacity() == 0 {
            // It owns nothing, and not dropping it saves a call.
            mem::forget(mem::replace(self, One(item)));
        } else {
            self.spill().push(item);
        }
    }

    pub fn insert(&mut self, at: usize, item: T) {
        if at == self.len() { self.push(item) } else { self.spill().insert(at, item) }
    }

    pub fn remove(&mut self, at: usize) -> T {
        if let (One(_), 0) = (&self, at) { self.take_one() } else { self.spill().remove(at) }
    }

    pub fn pop(&mut self) -> Option<T> {
        Some(self.remove(self.len().checked_sub(1)?))
    }

    pub fn append(&mut self, other: &mut Self) {
        self.spill().append(other.spill());
    }

    pub fn split_off(&mut self, at: usize) -> Self {
        More(self.spill().split_off(at))
    }

    pub fn drain(&mut self, range: impl RangeBounds<usize>) -> vec::Drain<'_, T> {
        self.spill().drain(range)
    }

    pub fn retain(&mut self, mut keeps: impl FnMut(&T) -> bool) {
        match self {
            One(item) => {
                if !keeps(item) {
                    *self = Self::new();
                }
            }
            More(items) => items.retain(keeps),
        }
    }
}

impl<T, const N: usize> Default for OneOrMore<T, N> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Clone, const N: usize> Clone for OneOrMore<T, N> {
    fn clone(&self) -> Self {
        match self {
            One(item) => One(item.clone()),
            More(items) if items.len() == 1 && GOES_BACK => One(items[0].clone()),
            More(items) => More(items.clone()),
        }
    }
}

impl<T, const N: usize> Deref for OneOrMore<T, N> {
    type Target = [T];

    // Nearly every step of a merge comes through here, and the build for size would not inline it.
    #[inline(always)]
    fn deref(&self) -> &[T] {
        match self {
            One(item) => slice::from_ref(item),
            More(items) => items,
        }
    }
}

impl<T, const N: usize> DerefMut for OneOrMore<T, N> {
    #[inline(always)]
    fn deref_mut(&mut self) -> &mut [T] {
        match self {
            One(item) => slice::from_mut(item),
            More(items) => items,
        }
    }
}

impl<T, const N: usize> Extend<T> for OneOrMore<T, N> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.push(item);
        }
    }
}

impl<T, const N: usize> FromIterator<T> for OneOrMore<T, N> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut row = Self::new();
        row.extend(items);
        row
    }
}

impl<T, const N: usize> IntoIterator for OneOrMore<T, N> {
    type Item = T;
    type IntoIter = Chain<option::IntoIter<T>, vec::IntoIter<T>>;

    fn into_iter(self) -> Self::IntoIter {
        match self {
            One(item) => Some(item).into_iter().chain(Vec::new()),
            More(items) => None.into_iter().chain(items),
        }
    }
}

impl<'r, T, const N: usize> IntoIterator for &'r OneOrMore<T, N> {
    type Item = &'r T;
    type IntoIter = slice::Iter<'r, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}
