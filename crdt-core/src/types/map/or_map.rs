//! The map whose values are data types.

mod store;
mod value;

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use self::value::Marked;
pub use self::value::MarkedEntry;
use super::GMap;
use crate::Edit;
use crate::collections::slab::SlotId;
use crate::state::edit::dots_of;
use crate::state::store::{DotStore, Removable};
use crate::types::iter::iterable_map;
use crate::value::{Element, IntoElement};

/// A map whose values are data types, such as structs, texts, counters or other maps.
///
/// The key of a **struct, a text or a container** exists from its creation to its removal, even while its value is empty.
/// A removal wins over a concurrent edit, which is then hidden, and reported as a [conflict](crate::conflicts::Conflict).
///
/// The key of a **counter, a set, a flag or a register** exists as long as that holds something. A removal takes what it
/// has seen, and a concurrent edit stays.
///
/// | concurrent | struct, text or container | counter, set, flag or register |
/// |---|---|---|
/// | edit the value under k ∥ edit it, too | the value's own rules | the same |
/// | create k ∥ create k | one key, with both edits | the same |
/// | edit the value under k ∥ remove k | k is gone | k stays, with that edit alone |
/// | edit the value under k ∥ remove k and create it again | the new value, with that edit | the same |
/// | remove k, then use it again | as new; nothing of the old comes back | the same |
///
/// ```
/// use crdt_core::{Causal, Counter, Merge, OrMap, ReplicaId, Text, Writer};
///
/// crdt_core::fields! { struct Home { notes: OrMap<String, Text>, stock: OrMap<String, Counter> } }
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<Home>::new();
/// let _ = a.edit(&mut alice, |home| {
///     home.notes().entry("monday").push("Call home");
///     home.stock().entry("nails").add(5);
/// });
/// let mut b = a.clone();
///
/// let _ = a.edit(&mut alice, |home| {
///     home.notes().remove("monday");
///     home.stock().remove("nails");
/// });
/// let _ = b.edit(&mut bob, |home| {
///     home.notes().entry("monday").push("!");
///     home.stock().entry("nails").add(2);
/// });
/// a.merge(&b);
/// assert!(a.notes().is_empty());                                      // no note "!" is left
/// assert_eq!(a.stock().get("nails").map(Counter::value), Some(2));    // neither 7 nor removed
/// ```
///
/// **Cost.** Looking up a key takes O(1). Iteration goes by key, and sorts once after a key has come or gone. Removing
/// a key takes time in the number of entries under it, a merge in the number of entries that differ, nested ones
/// included. Stored: each key once, and 8 bytes per entry and level for the index. Encoded: each key once, and the
/// values in columns.
///
/// The key of a struct, a text or a container also has two flags, one of which each edit under it writes anew. A removal
/// leaves no tombstone. A hidden edit stays stored until its key is used again, or it is dismissed or erased.
///
/// **Limits.** A replica that receives an edit before the creation of its key takes the key for removed, and drops the
/// edit if it creates or removes that key meanwhile. Merging in causal order, as crdt-sync does, rules that out.
///
/// A key that release `90405b14`, a seed or a migration has written takes the rule with its next edit. A removal that is
/// concurrent with that one edit leaves the key, with the edit alone.
///
/// **Source.** Almeida et al. 2018, section 7.4.3, and the observed-remove map of Riak. Here the values are made of
/// dots as well, as in section 7.3 there: so a removal removes exactly what it has seen. The two flags are our own addition.
///
/// **Choose** [`LwwMap`](crate::types::map::LwwMap) if the last write should win, [`GMap`] if no key is ever removed and the values
/// are of a type that this map cannot hold, and a struct made by [`fields!`](crate::fields) if the keys are known when the
/// program is written.
#[derive(Clone)]
pub struct OrMap<K: Element, V: Removable> {
    values: Values<K, V>,
    /// The slots of the keys that hold only hidden edits.
    removed: BTreeSet<SlotId>,
}

type Values<K, V> = GMap<K, Marked<V>>;

impl<K: Element, V: Removable> OrMap<K, V> {
    /// Returns the value under a key.
    #[must_use]
    pub fn get<Q>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.values.get(key)?.shown()
    }

    /// Returns whether the key is there.
    #[must_use]
    pub fn contains_key<Q>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.get(key).is_some()
    }

    /// Returns the number of keys.
    #[must_use]
    pub fn len(&self) -> usize {
        self.values.len() - self.removed.len()
    }

    /// Returns whether the map has no keys.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    #[inline]
    fn shown_at(&self, slot: SlotId) -> Option<(&K, &V)> {
        let (key, marked) = self.values.values.at(slot);
        // Mostly no key is a removed one, and the marks need not be read.
        Some((key, if self.removed.is_empty() { &marked.value } else { marked.shown()? }))
    }
}

iterable_map!(<'a, K: Element, V: Removable> OrMap<K, V> => (K, &'a V), values.values);

impl<K: Element, V: Removable> Edit<'_, OrMap<K, V>> {
    /// Returns a cursor to edit the value under a key. If the key is missing, it is created with an empty struct, text or
    /// container. The key of any other value appears with its first edit.
    pub fn entry(&mut self, key: impl IntoElement<K>) -> V::Cursor<'_> {
        V::Cursor::from(self.value(key.into_element()))
    }

    /// Returns a cursor to edit the value under a key, or `None` if the key is missing.
    pub fn at(&mut self, key: impl IntoElement<K>) -> Option<V::Cursor<'_>> {
        let key = key.into_element();
        self.get(&key)?;
        Some(self.entry(key))
    }

    /// Puts a new, empty value under a key, in place of the one that is there. Returns a cursor to fill it.
    pub fn insert(&mut self, key: impl IntoElement<K>) -> V::Cursor<'_> {
        let key = key.into_element();
        self.remove(&key);
        if OrMap::<K, V>::HAS_MARKS {
            self.create_key(&key, V::KIND);
        }
        self.entry(key)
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
        self.retire_unfit_under(&|step| matches!(step, crate::data::change::Step::Key(stored) if is_meant(stored)));

        let Some(values) = self.view().map(|map| &map.values.values) else { return 0 };
        let Some((key, marked)) = values.slot(key).map(|slot| values.at(slot)) else { return 0 };
        if marked.shown().is_none() {
            self.sweep_key(&key.clone(), V::KIND);
            return 0;
        }

        let dots = dots_of(marked);
        self.retire_runs(&dots)
    }

    /// Removes the keys for which `keeps` returns false. It is asked in ascending order.
    pub fn retain(&mut self, mut keeps: impl FnMut(&K, &V) -> bool) {
        let unwanted =
            Vec::from_iter(self.iter().filter(|(key, value)| !keeps(key, value)).map(|(key, _)| key.clone()));
        for key in unwanted {
            self.remove(&key);
        }
    }

    /// Removes all keys that this replica has seen. Returns how many entries that removed.
    pub fn clear(&mut self) -> usize {
        let key_in = |map: &OrMap<K, V>, slot: &SlotId| map.values.values.at(*slot).0.clone();
        let removed =
            self.view().map_or_default(|map| Vec::from_iter(map.removed.iter().map(|slot| key_in(map, slot))));
        for key in removed {
            self.sweep_key(&key, V::KIND);
        }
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

    /// Does the work of [`entry`](Self::entry), and returns the general cursor.
    #[inline]
    pub(crate) fn value(&mut self, key: K) -> Edit<'_, V> {
        let get: for<'s> fn(&'s OrMap<K, V>, &K) -> Option<&'s V> = |map, key| map.get(key);
        let lift = |key: &K, entry| (key.clone(), MarkedEntry::Value(entry));
        if OrMap::<K, V>::HAS_MARKS { self.under_key(key, V::KIND, get, lift) } else { self.inside(key, get, lift) }
    }
}

impl<K: Element, V: Removable> Default for OrMap<K, V> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<K: Element, V: Removable> Removable for OrMap<K, V> {}

/// Maps are equal if they have equal values under equal keys.
impl<K: Element, V: Removable + PartialEq> PartialEq for OrMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter_unordered().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl<K: Element, V: Removable + Eq> Eq for OrMap<K, V> {}

impl<K: Element, V: Removable + fmt::Debug> fmt::Debug for OrMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}
