//! The map whose values are there whole, or not at all.
//!
//! Each key stores a list of the values that were inserted concurrently, and a reader sees the last one. As in any
//! list, the remains of a removed value stay hidden until a writer sweeps them away. A key with only remains is
//! *vacant*.

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::GMap;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::data::change::{Extent, Observed, Path};
use crate::state::patch::Written;
use crate::state::query::Undoing;
use crate::state::rows::{RowReader, Rows, Times};
use crate::state::store::{DotStore, Removable};
use crate::types::iter::iterable_map;
use crate::types::list::{ItemEntry, Remains};
use crate::types::sequence::Name;
use crate::value::{Element, IntoElement};
use crate::{Edit, List};

/// A map for data that was stored with this type. Use an [`OrMap`](crate::OrMap) for new fields.
///
/// A key exists from its insertion to its removal, whatever the type of its value. Of two values that are inserted
/// concurrently, one is hidden.
///
/// | concurrent | result |
/// |---|---|
/// | edit the value under k ∥ edit the value under k | the value's own rules |
/// | edit the value under k ∥ remove k | k is gone |
/// | edit the value under k ∥ insert k again | the new value, without that edit |
/// | insert k ∥ remove k | the new value |
/// | insert k ∥ insert k | the value of the greater replica id, and nothing of the other |
///
/// ```
/// use crdt_core::{Causal, Merge, ReplicaId, Text, WholeMap, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<WholeMap<String, Text>>::new();
/// let _ = a.edit(&mut alice, |notes| notes.insert("monday").push("Call home"));
/// let mut b = a.clone();
///
/// let (removal, _) = a.edit(&mut alice, |notes| notes.remove("monday"));
/// let (typed, ()) = b.edit(&mut bob, |notes| notes.at("monday").unwrap().push("!"));
/// a.merge(typed);
/// b.merge(removal);
/// assert!(a.is_empty() && b.is_empty());
/// ```
///
/// It does not read the values of an [`OrMap`](crate::OrMap), nor the other way round.
///
/// **Cost.** Looking up a key takes O(1). Each key is stored with a [`List`] of one item, and there are no tombstones. Edits
/// that a removal had not seen stay stored until a replica next inserts or removes any key. A value that lost against a
/// concurrent one stays stored until its own key is inserted or removed.
///
/// **Source** and **limit.** They are the same as for [`List`](crate::List).
#[derive(Clone)]
pub struct WholeMap<K: Element, V: Removable> {
    keys: Keys<K, V>,
    /// The slots of the keys that have no value to show.
    vacant: BTreeSet<SlotId>,
    /// The slots of the keys that have something to sweep.
    unswept: BTreeSet<SlotId>,
}

/// See `list/rule.rs`.
type Keys<K, V> = GMap<K, List<V>>;

impl<K: Element, V: Removable> WholeMap<K, V> {
    /// Returns the value under a key. It is None if the key is missing, and `Some(None)` if nothing is in its value.
    #[must_use]
    pub fn get<Q>(&self, key: &Q) -> Option<Option<&V>>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        Some(self.keys.get(key)?.value()?.get(&()))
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
        self.keys.len() - self.vacant.len()
    }

    /// Returns whether the map has no keys.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The value is None if nothing is in it.
    fn shown_at(&self, slot: SlotId) -> Option<(&K, Option<&V>)> {
        let (key, values) = self.keys.values.at(slot);
        Some((key, values.value()?.get(&())))
    }

    /// Makes a map of these keys, and builds its indexes of the vacant and the unswept ones.
    fn of(keys: Keys<K, V>) -> Self {
        let slots: Vec<_> = keys.values.slots().map(|(slot, _)| slot).collect();
        let mut map = Self { keys, vacant: BTreeSet::new(), unswept: BTreeSet::new() };
        for slot in slots {
            map.index(slot, true);
        }
        map
    }

    /// Notes what has become of the key in a slot.
    fn index(&mut self, slot: SlotId, is_stored: bool) {
        let values = is_stored.then(|| self.keys.values.at(slot).1);
        let note = |slots: &mut BTreeSet<SlotId>, is_in| if is_in { slots.insert(slot) } else { slots.remove(&slot) };
        note(&mut self.vacant, values.is_some_and(|values| values.value().is_none()));
        note(&mut self.unswept, values.is_some_and(List::has_remains_of_values));
    }

    fn add_remains(&self, remains: &mut Remains) {
        for slot in self.unswept.iter() {
            self.keys.values.at(*slot).1.add_remains(remains);
        }
    }
}

iterable_map!(<'a, K: Element, V: Removable> WholeMap<K, V> => (K, Option<&'a V>), keys.values);

impl<K: Element, V: Removable> Edit<'_, WholeMap<K, V>> {
    /// Puts a new, empty value under a key, in place of the one that is there. Returns a cursor to fill it.
    pub fn insert(&mut self, key: impl IntoElement<K>) -> V::Cursor<'_> {
        let key = key.into_element();
        self.sweep(WholeMap::add_remains);
        self.retire_unfit(|| Some(crate::data::change::Step::Key(key.to_value())), false);
        let name = self.list(key.clone()).overwrite_value();
        self.value(key, name)
    }

    /// Returns a cursor to edit the value under a key, or `None` if the key is missing.
    pub fn at(&mut self, key: impl IntoElement<K>) -> Option<V::Cursor<'_>> {
        let key = key.into_element();
        let name = self.view()?.keys.get(&key)?.name_of_value()?;
        Some(self.value(key, name))
    }

    /// Removes a key. Returns whether it was there.
    pub fn remove(&mut self, key: impl IntoElement<K>) -> bool {
        let key = key.into_element();
        let is_there = self.view().is_some_and(|map| map.contains_key(&key));
        if is_there {
            self.sweep(WholeMap::add_remains);
            self.retire_unfit(|| Some(crate::data::change::Step::Key(key.to_value())), false);
            self.list(key).remove(..);
        }
        is_there
    }

    /// Removes the keys for which `keeps` returns false. It is asked in ascending order.
    pub fn retain(&mut self, mut keeps: impl FnMut(&K, Option<&V>) -> bool) {
        let unwanted =
            Vec::from_iter(self.iter().filter(|(key, value)| !keeps(key, *value)).map(|(key, _)| key.clone()));
        for key in unwanted {
            self.remove(key);
        }
    }

    /// Removes all keys that this replica has seen.
    pub fn clear(&mut self) {
        self.sweep(WholeMap::add_remains);
        self.retire_unfit(|| None, false);
        for key in self.view().map_or_default(|map| map.keys().cloned().collect::<Vec<_>>()) {
            self.list(key).remove(..);
        }
    }

    /// Inserts the keys and values of some rows. The keys must hold nothing. Like any edit of the map, it first removes
    /// the hidden edits of removed values.
    pub(crate) fn insert_rows(&mut self, rows: &Rows, times: Times) -> Written {
        self.sweep(WholeMap::add_remains);
        self.add_keys(rows, times)
    }

    pub(crate) fn list(&mut self, key: K) -> Edit<'_, List<V>> {
        self.inside(key, |map, key| map.keys.get(key), |key, entry| (key.clone(), entry))
    }

    fn value(&mut self, key: K, name: Name) -> V::Cursor<'_> {
        V::Cursor::from(self.inside(
            (key, name),
            |map, (key, name)| map.keys.get(key)?.named(name)?.get(&()),
            |(key, name), entry| (key.clone(), ItemEntry::inside(name, ((), entry))),
        ))
    }
}

impl<K: Element, V: Removable> Default for WholeMap<K, V> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<K: Element, V: Removable> DotStore for WholeMap<K, V> {
    type Entry = <Keys<K, V> as DotStore>::Entry;
    type Place = <Keys<K, V> as DotStore>::Place;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrMap;
    const CHECKS_SPELLING: bool = V::CHECKS_SPELLING;

    crate::types::apply::plain_methods!();

    fn map_key(key: &dyn core::any::Any) -> Option<crate::Value> {
        key.downcast_ref::<K>().or(key.downcast_ref::<(K, Name)>().map(|(key, _)| key)).map(K::to_value)
    }

    fn with_seed(seed: u64) -> Self {
        Self::of(Keys::with_seed(seed))
    }

    fn is_bottom(&self) -> bool {
        self.keys.is_bottom()
    }

    fn graft(&mut self, dot: Dot, entry: Self::Entry) -> Self::Place {
        let place = self.keys.graft(dot, entry);
        self.index(place.0, true);
        place
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        let place = self.keys.graft_from(dots, &from.keys, place);
        self.index(place.0, true);
        place
    }

    fn graft_store(
        &mut self,
        way: &Self::Entry,
        depth: usize,
        built: &mut crate::state::edit::fill::Built<'_>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> bool {
        let is_grafted = self.keys.graft_store(way, depth, built, visit);
        if let Some(slot) = self.keys.values.slot(&way.0) {
            self.index(slot, true);
        }
        is_grafted
    }

    fn kinds_of((_, entry): &Self::Entry, kinds: &mut Vec<Kind>) {
        kinds.push(Self::KIND);
        List::<V>::kinds_of(entry, kinds);
    }

    fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
        Keys::<K, V>::weigh(entry, levels)
    }

    #[inline]
    fn check_readable(entry: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        Keys::<K, V>::check_readable(entry, is_in_struct)
    }

    fn span(entry: &Self::Entry) -> u64 {
        Keys::<K, V>::span(entry)
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        row.tag().is_whole().then_some(())?;
        while row.has_more() {
            let (slot, done) = self.keys.add_under(row.element()?, |slot, values| {
                (slot, values.add_value_row(row, &mut |dots, place| visit(dots, (slot, place))))
            });
            self.index(slot, true);
            done?;
        }
        Some(())
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.prune_run(dot.into(), place);
    }

    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        let before = self.keys.len();
        self.keys.prune_run(dots, place);
        self.index(place.0, self.keys.len() == before);
    }

    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        let before = self.keys.len();
        self.keys.take_back(dots, place);
        self.index(place.0, self.keys.len() == before);
    }

    fn forget_removed(&mut self) {
        self.keys.forget_removed();
    }

    fn entry(&self, dot: Dot, place: &Self::Place) -> Self::Entry {
        self.keys.entry(dot, place)
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        self.keys.visit(visit);
    }

    fn locate(&self, dots: DotRun, place: &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        self.keys.locate(dots, place, visit);
    }

    fn observe(&self, entry: &Self::Entry, path: &mut Path) -> Observed {
        self.keys.observe(entry, path)
    }

    fn undo(entry: &mut Self::Entry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        Keys::undo(entry, now.map(|map| &map.keys), removed.map(|map| &map.keys), undoing);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        Keys::encode_many(&stores.iter().map(|map| &map.keys).collect::<Vec<_>>(), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(Keys::decode_many(count, from)?.into_iter().map(Self::of).collect())
    }

    fn heap_bytes(&self) -> usize {
        self.keys.heap_bytes() + 2 * size_of::<SlotId>() * (self.vacant.len() + self.unswept.len())
    }
}

impl<K: Element, V: Removable> Removable for WholeMap<K, V> {}

/// Maps are equal if they have equal values under equal keys.
impl<K: Element, V: Removable + PartialEq> PartialEq for WholeMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter_unordered().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl<K: Element, V: Removable + Eq> Eq for WholeMap<K, V> {}

impl<K: Element, V: Removable + fmt::Debug> fmt::Debug for WholeMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}
