//! The add-wins map.

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;
use core::ops::Deref;

use alloc::vec::Vec;

use super::GMap;
use crate::codec::{DecodeError, Decoder, Kind};
use crate::state::edit::dots_of;
use crate::state::store::store_around;
use crate::{DotStore, Edit, Element, Removable};

/// A map in which a removed key can come back, with only what a concurrent edit wrote. That suits counts by key. For objects by id,
/// use a [`WholeMap`](crate::WholeMap).
///
/// Its values are themselves data types, such as counters, sets or other maps.
///
/// Removing a key removes everything under it that the replica has seen, at every level. Concurrent edits of the value
/// stay, without the older data they were based on.
///
/// There are no empty values: a key appears with the first edit of its value, and disappears when the value has become
/// empty.
///
/// | concurrent | result |
/// |---|---|
/// | edit the value under k ∥ edit the value under k | the value's own rules |
/// | edit the value under k ∥ remove k | k stays, with that edit alone |
/// | move an item of the [`List`](crate::List) under k ∥ remove k | k stays, with an empty list |
/// | remove k ∥ remove k | k is gone |
/// | remove k, then use it again | as new; nothing of the old comes back |
///
/// ```
/// use crdt_core::{Causal, Counter, Merge, OrMap, ReplicaId, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<OrMap<String, Counter>>::new();
/// let (delta, ()) = a.edit(&mut alice, |stock| stock.entry("nails").add(5));
/// let mut b = Causal::<OrMap<String, Counter>>::new();
/// b.merge(delta);
///
/// let (removal, _) = a.edit(&mut alice, |stock| stock.remove("nails"));
/// let (two_more, ()) = b.edit(&mut bob, |stock| stock.entry("nails").add(2));
/// a.merge(two_more);
/// b.merge(removal);
/// assert_eq!(a.get("nails").map(|nails| nails.value()), Some(2));    // neither 7 nor removed
/// assert_eq!(a, b);
/// ```
///
/// **Cost.** Looking up a key takes O(1). Iteration goes by key and sorts first. Removing a key takes time in the
/// number of entries under it, a merge in the number of entries that differ, nested ones included. Stored: each key
/// once, and 4 bytes per entry and level for the index. Encoded: each key once, and the values in columns.
///
/// **Source.** Almeida et al. 2018, section 7.4.3, and the observed-remove map of Riak. Here the values are made of
/// dots as well, as in section 7.3 there: so a removal removes exactly what it has seen.
///
/// **Choose** [`LwwMap`](crate::LwwMap) if the last write should win, [`GMap`] if no key is ever removed and the values
/// are of a type that this map cannot hold, and a struct made by [`fields!`](crate::fields) if the keys are known when the
/// program is written.
///
/// It is read as a [`GMap`] is: with `get`, `contains_key`, `len`, `iter` and `keys`.
#[derive(Clone, PartialEq, Eq)]
pub struct OrMap<K: Element, V: Removable> {
    values: GMap<K, V>,
}

// `Deref` alone would not give paths such as `OrMap::len`.
impl<K: Element, V: Removable> OrMap<K, V> {
    /// As [`GMap::get`].
    #[must_use]
    pub fn get<Q>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.values.get(key)
    }

    /// As [`GMap::contains_key`].
    #[must_use]
    pub fn contains_key<Q>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.values.contains_key(key)
    }

    /// As [`GMap::len`].
    #[must_use]
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// As [`GMap::is_empty`].
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// As [`GMap::iter`].
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&K, &V)> {
        self.values.iter()
    }

    /// As [`GMap::keys`].
    pub fn keys(&self) -> impl ExactSizeIterator<Item = &K> {
        self.values.keys()
    }
}

impl<K: Element, V: Removable> Deref for OrMap<K, V> {
    type Target = GMap<K, V>;

    #[inline]
    fn deref(&self) -> &GMap<K, V> {
        &self.values
    }
}

impl<K: Element, V: Removable> Edit<'_, OrMap<K, V>> {
    /// Returns a cursor to edit the value under a key. If the key is missing, the first edit of its value adds it.
    pub fn entry(&mut self, key: impl Into<K>) -> V::Cursor<'_> {
        V::Cursor::from(self.inside(key.into(), |map, key| map.get(key), |key, entry| (key.clone(), entry)))
    }

    /// Removes a key with all that this replica has seen under it. Returns how many entries that removed: 0 if the key
    /// was missing.
    pub fn remove<Q>(&mut self, key: &Q) -> usize
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        let is_meant =
            |stored: &crate::Value| K::from_any_spelling(stored).is_some_and(|stored| stored.borrow() == key);
        self.retire_unfit_under(&|step| matches!(step, crate::Step::Key(stored) if is_meant(stored)));
        let dots = self.get(key).map_or_default(dots_of);
        self.retire_runs(&dots)
    }

    /// Removes all keys that this replica has seen. Returns how many entries that removed.
    pub fn clear(&mut self) -> usize {
        self.retire_all()
    }

    /// Returns the current value under a key.
    #[must_use]
    pub fn get<Q>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.view()?.get(key)
    }
}

impl<K: Element, V: Removable> Default for OrMap<K, V> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<K: Element, V: Removable> DotStore for OrMap<K, V> {
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrMap;

    crate::types::apply::plain_methods!();

    fn map_key(key: &dyn core::any::Any) -> Option<crate::Value> {
        key.downcast_ref::<K>().map(K::to_value)
    }

    store_around!(values: GMap<K, V>);

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(GMap::decode_many(count, from)?.into_iter().map(|values| Self { values }).collect())
    }
}

impl<K: Element, V: Removable> Removable for OrMap<K, V> {}

impl<K: Element, V: Removable + fmt::Debug> fmt::Debug for OrMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.values.fmt(f)
    }
}
