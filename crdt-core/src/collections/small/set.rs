//! Stands in for `BTreeSet`.

use core::borrow::Borrow;
use core::ops::RangeBounds;

use super::map::Map;

#[derive(Clone)]
pub struct Set<T>(Map<T, ()>);

impl<T> Default for Set<T> {
    fn default() -> Self {
        Self(Map::default())
    }
}

impl<T: Ord> Set<T> {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn contains<Q: Ord + ?Sized>(&self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.0.contains_key(item)
    }

    pub fn insert(&mut self, item: T) -> bool {
        self.0.insert(item, ()).is_none()
    }

    pub fn remove(&mut self, item: &T) -> bool {
        self.0.remove(item).is_some()
    }

    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.keys()
    }

    pub fn range(&self, items: impl RangeBounds<T>) -> impl Iterator<Item = &T> {
        self.0.range(items).map(|(item, ())| item)
    }
}

impl<T: Ord + Copy, B: Borrow<T>> Extend<B> for Set<T> {
    fn extend<I: IntoIterator<Item = B>>(&mut self, items: I) {
        for item in items {
            self.insert(*item.borrow());
        }
    }
}
