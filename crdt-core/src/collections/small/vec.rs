//! Stands in for `SmallVec`. Sets of dots use it in all builds: with one item, it is faster to make, read and drop.

use alloc::vec::{self, Vec};
use core::ops::{Deref, DerefMut, RangeBounds};
use core::{mem, slice};

use smallvec::Array;

/// One item needs no allocation, however long the array `A` is. More lie in a `Vec`, which grows by the same code for all types.
pub enum OneOrMore<A: Array> {
    One(A::Item),
    More(Vec<A::Item>),
}

use OneOrMore::{More, One};

/// Whether a last item leaves the heap when the row shrinks or is cloned. The build for browsers saves that code.
const GOES_BACK: bool = cfg!(not(crdt_small));

impl<T> OneOrMore<[T; 1]> {
    pub fn from_buf([item]: [T; 1]) -> Self {
        One(item)
    }
}

impl<A: Array> OneOrMore<A> {
    pub fn new() -> Self {
        More(Vec::new())
    }

    pub fn with_capacity(capacity: usize) -> Self {
        let mut row = Self::new();
        row.reserve(capacity);
        row
    }

    pub fn as_slice(&self) -> &[A::Item] {
        self
    }

    pub fn as_mut_slice(&mut self) -> &mut [A::Item] {
        self
    }

    pub fn capacity(&self) -> usize {
        if let More(items) = self { items.capacity() } else { 1 }
    }

    pub fn spilled(&self) -> bool {
        matches!(self, More(items) if items.capacity() > 0)
    }

    fn take_one(&mut self) -> A::Item {
        let One(item) = mem::take(self) else { unreachable!("the caller has seen one item") };
        item
    }

    fn spill(&mut self) -> &mut Vec<A::Item> {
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
    pub fn push(&mut self, item: A::Item) {
        if self.capacity() == 0 {
            // It owns nothing, and not dropping it saves a call.
            mem::forget(mem::replace(self, One(item)));
        } else {
            self.spill().push(item);
        }
    }

    pub fn insert(&mut self, at: usize, item: A::Item) {
        if at == self.len() { self.push(item) } else { self.spill().insert(at, item) }
    }

    pub fn remove(&mut self, at: usize) -> A::Item {
        if let (One(_), 0) = (&self, at) { self.take_one() } else { self.spill().remove(at) }
    }

    pub fn pop(&mut self) -> Option<A::Item> {
        Some(self.remove(self.len().checked_sub(1)?))
    }

    pub fn append(&mut self, other: &mut Self) {
        self.spill().append(other.spill());
    }

    pub fn drain(&mut self, range: impl RangeBounds<usize>) -> vec::Drain<'_, A::Item> {
        self.spill().drain(range)
    }

    pub fn retain(&mut self, mut keeps: impl FnMut(&mut A::Item) -> bool) {
        match self {
            One(item) => {
                if !keeps(item) {
                    *self = Self::new();
                }
            }
            More(items) => items.retain_mut(keeps),
        }
    }
}

impl<A: Array> Default for OneOrMore<A> {
    fn default() -> Self {
        Self::new()
    }
}

impl<A: Array<Item: Clone>> Clone for OneOrMore<A> {
    fn clone(&self) -> Self {
        match self {
            One(item) => One(item.clone()),
            More(items) if items.len() == 1 && GOES_BACK => One(items[0].clone()),
            More(items) => More(items.clone()),
        }
    }
}

impl<A: Array> Deref for OneOrMore<A> {
    type Target = [A::Item];

    // Nearly every step of a merge comes through here, and Node 20 inlines no calls in wasm.
    #[inline(always)]
    fn deref(&self) -> &[A::Item] {
        match self {
            One(item) => slice::from_ref(item),
            More(items) => items,
        }
    }
}

impl<A: Array> DerefMut for OneOrMore<A> {
    #[inline(always)]
    fn deref_mut(&mut self) -> &mut [A::Item] {
        match self {
            One(item) => slice::from_mut(item),
            More(items) => items,
        }
    }
}

impl<A: Array> Extend<A::Item> for OneOrMore<A> {
    fn extend<I: IntoIterator<Item = A::Item>>(&mut self, items: I) {
        for item in items {
            self.push(item);
        }
    }
}

impl<A: Array> FromIterator<A::Item> for OneOrMore<A> {
    fn from_iter<I: IntoIterator<Item = A::Item>>(items: I) -> Self {
        let mut row = Self::new();
        row.extend(items);
        row
    }
}

#[derive(Clone)]
pub struct IntoIter<T>(Option<T>, vec::IntoIter<T>);

impl<T> Iterator for IntoIter<T> {
    type Item = T;

    fn next(&mut self) -> Option<T> {
        self.0.take().or_else(|| self.1.next())
    }
}

impl<A: Array> IntoIterator for OneOrMore<A> {
    type Item = A::Item;
    type IntoIter = IntoIter<A::Item>;

    fn into_iter(self) -> Self::IntoIter {
        match self {
            One(item) => IntoIter(Some(item), vec::IntoIter::default()),
            More(items) => IntoIter(None, items.into_iter()),
        }
    }
}

impl<'r, A: Array> IntoIterator for &'r OneOrMore<A> {
    type Item = &'r A::Item;
    type IntoIter = slice::Iter<'r, A::Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}
