//! The map whose keys only grow.

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;

use alloc::vec::Vec;

use super::key_order;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Kind};
use crate::collections::keyed::Keyed;
use crate::collections::slab::SlotId;
use crate::data::change::{Extent, Observed, Path, Step};
use crate::state::bytes::read_store;
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::DotStore;
use crate::types::counter::{BoundedCounter, Rights};
use crate::types::iter::iterable_map;
use crate::types::twins::Twins;
use crate::value::{Element, IntoElement};
use crate::{Edit, Timestamp};

/// A map whose keys cannot be removed, so that its values may be of any data type: also counters that never fall below
/// zero, and other types that an [`OrMap`](crate::OrMap) cannot hold.
///
/// There are no empty values: a key appears with the first edit of its value, and stays as long as the value holds
/// anything. A set whose elements were all removed holds nothing.
///
/// | concurrent | result |
/// |---|---|
/// | edit the value under k ∥ edit the value under k | the value's own rules |
/// | first edit under k ∥ first edit under k | one key, with both edits |
///
/// ```
/// use crdt_core::types::counter::BoundedCounter;
/// use crdt_core::types::map::GMap;
/// use crdt_core::{Causal, Merge, ReplicaId, Writer};
///
/// let (mut north, mut south) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// type Stock = GMap<String, BoundedCounter>;
/// let (mut a, mut b) = (Causal::<Stock>::new(), Causal::<Stock>::new());
/// let (delivery, _) = a.edit(&mut north, |stock| stock.at("tea").mint(3));
/// let (other, _) = b.edit(&mut south, |stock| stock.at("tea").mint(2));
/// a.merge(other);
/// b.merge(delivery);
/// assert_eq!(a.get("tea").map(|tea| tea.value()), Some(5));
///
/// // Each sells what it has the rights to, so that no box is sold twice.
/// assert!(a.try_edit(&mut north, |stock| stock.at("tea").spend(4)).is_err());
/// assert!(a.try_edit(&mut north, |stock| stock.at("tea").spend(3)).is_ok());
/// ```
///
/// **Cost.** Looking up a key takes O(1). Iteration goes by key, and sorts once after a key has come or gone. A merge
/// takes time in the number of entries that differ, nested ones included. Stored: each key once, and 4 bytes per entry
/// and level for the index. Encoded: each key once, and the values in columns.
///
/// **Source.** The map into a lattice of Baquero, Almeida, Cunha and Ferreira, *Composition in State-based Replicated
/// Data Types* (2017), made of dots as in Almeida et al. 2018, section 7.3.
///
/// **Choose** [`OrMap`](crate::OrMap) if keys have to be removed.
#[derive(Clone)]
pub struct GMap<K: Element, V: DotStore> {
    pub(super) values: Keyed<K, V>,
    twins: Twins,
}

impl<K: Element, V: DotStore> GMap<K, V> {
    /// Returns the value under a key.
    #[must_use]
    pub fn get<Q>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.values.get(key)
    }

    /// Returns whether there is a value under the key.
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
        self.values.len()
    }

    /// Returns whether the map has no keys.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    #[inline]
    fn shown_at(&self, slot: SlotId) -> Option<(&K, &V)> {
        Some(self.values.at(slot))
    }

    /// Makes a map of `len` pairs. Returns `None` if a key is there twice.
    fn of(pairs: impl Iterator<Item = (K, V)>, len: usize, seed: u64) -> Option<Self> {
        let values = Keyed::of(pairs, len, seed)?;
        let mut twins = Twins::default();
        for (slot, (key, _)) in values.slots() {
            if Twins::is_long(key) {
                twins.insert(slot);
            }
        }
        Some(Self { values, twins })
    }

    /// Returns the slot of a key, and inserts the value that `make` returns if the key is new. A new long key is
    /// registered with [`Twins`], so that copies can find it without hashing it again.
    #[inline]
    fn slot_or(&mut self, key: K, make: impl FnOnce() -> V) -> SlotId {
        let before = self.len();
        let slot = self.values.slot_or_insert_with(key, make);
        if self.len() > before && Twins::is_long(self.values.at(slot).0) {
            self.twins.insert(slot);
        }
        slot
    }

    /// Calls `add` with the slot and the value under a key, so that it adds entries. The key is created if necessary,
    /// and dropped again if its value stays empty.
    pub(super) fn add_under<R>(&mut self, key: K, add: impl FnOnce(SlotId, &mut V) -> R) -> R {
        let seed = self.values.seed();
        let slot = self.slot_or(key, || V::with_seed(seed));
        let added = add(slot, self.values.at_mut(slot));
        self.drop_if_empty(slot);
        added
    }

    fn drop_if_empty(&mut self, slot: SlotId) {
        let value = self.values.at_mut(slot);
        if value.is_bottom() {
            // Free the memory of the value, which stays in its slot until that is used again.
            *value = V::default();
            self.values.remove_slot(slot);
            self.twins.remove(slot);
        }
    }
}

iterable_map!(<'a, K: Element, V: DotStore> GMap<K, V> => (K, &'a V), values);

impl<K: Element, V: DotStore> Edit<'_, GMap<K, V>> {
    /// Returns a cursor to edit the value under a key. If the key is missing, the first edit of its value adds it.
    pub fn at(&mut self, key: impl IntoElement<K>) -> V::Cursor<'_> {
        V::Cursor::from(self.inside(key.into_element(), |map, key| map.get(key), |key, entry| (key.clone(), entry)))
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

impl<K: Element, V: DotStore> Default for GMap<K, V> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<K: Element, V: DotStore> DotStore for GMap<K, V> {
    type Entry = (K, V::Entry);
    type Place = (SlotId, V::Place);
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::GMap;
    const CHECKS_SPELLING: bool = V::CHECKS_SPELLING;
    const HAS_RED: bool = V::HAS_RED;
    const HAS_DEADLINES: bool = V::HAS_DEADLINES;

    crate::types::apply::plain_methods!();

    fn map_key(key: &dyn core::any::Any) -> Option<crate::Value> {
        key.downcast_ref::<K>().map(K::to_value)
    }

    fn is_red((_, entry): &Self::Entry) -> bool {
        V::is_red(entry)
    }

    fn with_seed(seed: u64) -> Self {
        Self { values: Keyed::with_seed(seed), twins: Twins::default() }
    }

    fn is_bottom(&self) -> bool {
        self.values.is_empty()
    }

    fn graft(&mut self, dot: Dot, (key, entry): Self::Entry) -> Self::Place {
        let seed = self.values.seed();
        let slot = self.slot_or(key, || V::with_seed(seed));
        (slot, self.values.at_mut(slot).graft(dot, entry))
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, (slot, place): &Self::Place) -> Self::Place {
        // The key is copied only if it is new here.
        let (key, value) = from.values.at(*slot);
        let slot = self.twins.find(&from.twins, *slot).unwrap_or_else(|| {
            let seed = self.values.seed();
            let here = self.values.slot(key).unwrap_or_else(|| self.slot_or(key.clone(), || V::with_seed(seed)));
            self.twins.pair(here, &from.twins, *slot);
            here
        });
        (slot, self.values.at_mut(slot).graft_from(dots, value, place))
    }

    fn graft_store(
        &mut self,
        (key, way): &Self::Entry,
        depth: usize,
        built: &mut crate::state::edit::fill::Built<'_>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> bool {
        self.add_under(key.clone(), |slot, value| {
            built.graft_inside(value, way, depth, &mut |dots, place| visit(dots, (slot, place)))
        })
    }

    fn kinds_of((_, entry): &Self::Entry, kinds: &mut Vec<Kind>) {
        kinds.push(Self::KIND);
        V::kinds_of(entry, kinds);
    }

    #[inline]
    fn weigh((key, entry): &Self::Entry, levels: usize) -> Option<usize> {
        let below = levels.checked_sub(1)?;
        Some(Self::STORE_WEIGHT + key.weigh(below)? + V::weigh(entry, below)?)
    }

    #[inline]
    fn check_readable((key, entry): &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        key.check_readable(is_in_struct)?;
        V::check_readable(entry, is_in_struct)
    }

    fn span((_, entry): &Self::Entry) -> u64 {
        V::span(entry)
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        (!row.tag().is_whole()).then_some(())?;
        while row.has_more() {
            let key = row.element()?;
            row.read_tag().filter(|kind| *kind == V::KIND && !row.tag().is_json_value())?;
            self.add_under(key, |slot, value| value.add_row(row, None, &mut |dots, place| visit(dots, (slot, place))))?;
        }
        Some(())
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.prune_run(dot.into(), place);
    }

    fn prune_run(&mut self, dots: DotRun, (slot, place): &Self::Place) {
        self.values.at_mut(*slot).prune_run(dots, place);
        self.drop_if_empty(*slot);
    }

    fn take_back(&mut self, dots: DotRun, (slot, place): &Self::Place) {
        self.values.at_mut(*slot).take_back(dots, place);
        self.drop_if_empty(*slot);
    }

    fn forget_removed(&mut self) {
        self.values.values_mut().for_each(V::forget_removed);
    }

    fn rights_at<'s, 'e>(&'s self, (key, entry): &'e mut Self::Entry) -> Option<(&'s BoundedCounter, &'e mut Rights)> {
        self.values.get(&*key)?.rights_at(entry)
    }

    fn find_expired(&self, now: Timestamp, keys_left: &mut usize, dots: &mut DotSet) {
        if V::HAS_DEADLINES {
            for (_, (_, value)) in self.values.slots() {
                value.find_expired(now, keys_left, dots);
            }
        }
    }

    fn entry(&self, dot: Dot, (slot, place): &Self::Place) -> Self::Entry {
        let (key, value) = self.values.at(*slot);
        (key.clone(), value.entry(dot, place))
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        for (slot, (_, value)) in self.values.slots() {
            value.visit(&mut |dots, place| visit(dots, (slot, place)));
        }
    }

    fn locate(&self, dots: DotRun, (slot, place): &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        self.values.at(*slot).1.locate(dots, place, visit);
    }

    fn observe(&self, (key, entry): &Self::Entry, path: &mut Path) -> Observed {
        path.push(Step::Key(key.to_value()));
        match self.get(key) {
            Some(value) => value.observe(entry, path),
            None => V::default().observe(entry, path),
        }
    }

    fn undo((key, entry): &mut Self::Entry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        V::undo(entry, now.and_then(|map| map.get(&*key)), removed.and_then(|map| map.get(&*key)), undoing);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let mut keys = Vec::new();
        let mut values = Vec::new();
        for store in stores {
            let pairs = key_order::sorted(&store.values, to);
            to.varint(pairs.len() as u64);
            keys.extend(pairs.iter().map(|(key, _)| *key));
            values.extend(pairs.iter().map(|(_, value)| *value));
        }
        encode_pairs(&keys, &values, to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let sizes = from.sizes(count)?;
        let keys = key_order::read::<K>(&sizes, from)?;
        let total = keys.len();
        if from.varint()? != total as u64 {
            return Err(from.error(DecodeErrorKind::OtherKind));
        }

        let mut pairs = keys.into_iter().zip(read_store::<V>(total, from)?);
        let mut stores = Vec::with_capacity(count);
        for size in sizes {
            let store = Self::of(pairs.by_ref().take(size), size, from.seed());
            stores.push(store.ok_or_else(|| from.error(DecodeErrorKind::KeyTwice))?);
        }
        Ok(stores)
    }

    fn encode_one(dot: Dot, (key, entry): &Self::Entry, to: &mut Encoder<'_>) -> Option<()> {
        to.only_key(key, V::KIND);
        V::encode_one(dot, entry, to)
    }

    fn decode_one(from: &mut Decoder<'_>) -> Option<(Dot, Self::Entry)> {
        // Most kinds have no such reader, and the key would be read in vain.
        if const { !V::KIND.has_single_reader() } {
            return None;
        }
        let (key, _) = from.only_key().filter(|(_, kind)| *kind == V::KIND)?;
        from.inside(V::decode_one).map(|(dot, entry)| (dot, (key, entry)))
    }

    fn heap_bytes(&self) -> usize {
        self.values.heap_bytes() + self.values.slots().map(|(_, (_, value))| value.heap_bytes()).sum::<usize>()
    }
}

/// Encodes the keys of several maps as one column, and then their values. The caller has written the size of each map.
/// It is shared with stores that must have the same bytes as a map.
pub(super) fn encode_pairs<K: Element, V: DotStore>(keys: &[&K], values: &[&V], to: &mut Encoder<'_>) {
    to.column(keys);
    // The format groups neighbouring values by kind, as a map without types may mix them. Here all form one group.
    to.varint(values.len() as u64);
    to.kind(V::KIND);
    V::encode_many(values, to);
}

/// Maps are equal if they have equal values under equal keys.
impl<K: Element, V: DotStore + PartialEq> PartialEq for GMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.values.slots().all(|(_, (key, value))| other.get(key) == Some(value))
    }
}

impl<K: Element, V: DotStore + Eq> Eq for GMap<K, V> {}

impl<K: Element, V: DotStore + fmt::Debug> fmt::Debug for GMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}
