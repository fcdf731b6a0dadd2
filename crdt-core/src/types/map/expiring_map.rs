//! The map whose keys expire.
//!
//! Each entry is written with a deadline, and a key expires at the latest deadline of its entries. Expired keys stay
//! stored until an edit removes them. `by_deadline` indexes the slot of each key by its deadline, and has to follow
//! each entry that comes or goes.

mod dated;
mod touch;

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;
use core::time::Duration;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use self::dated::{Dated, DatedPlace};
use super::{BareMap, GMap};
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::data::change::{Extent, Observed, Path, Step};
use crate::data::shape::Shape;
use crate::state::edit::dots_of;
use crate::state::edit::fill::add_row_like;
use crate::state::patch::{Op, Writing, Written};
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::types::apply::element;
use crate::value::{Element, IntoElement};
use crate::{Edit, EditError, Timestamp, Value};

/// A map in which each key has a deadline, for sessions, caches and the windows of a rate limiter. Touching a key extends its
/// deadline, and undoes no concurrent edit or removal.
///
/// The values are data types, as in an [`OrMap`](crate::OrMap). Reads take the time, and hide the keys whose deadline has come.
/// [`remove_expired`](Edit::remove_expired) removes those. In `crdt-sync`, `Node::now` gives the time, and
/// `Node::expire_keys` removes expired keys in the background.
///
/// | call | if the key is missing or has expired | otherwise |
/// |---|---|---|
/// | `entry(key, now, ttl)` | starts an empty value that expires after `ttl` | edits the value, and keeps the deadline |
/// | `insert(key, now, ttl)` | the same | replaces the value and the deadline |
/// | `touch(&key, now, ttl)` | returns false | keeps the key for at least `ttl` |
///
/// ```
/// use core::time::Duration;
/// use crdt_core::{Causal, Counter, ExpiringMap, LwwRegister, Merge, ReplicaId, Timestamp, Writer};
///
/// crdt_core::fields! {
///     struct Gate { hits: ExpiringMap<String, Counter>, sessions: ExpiringMap<String, LwwRegister<String>> }
/// }
/// const MINUTE: Duration = Duration::from_mins(1);
/// let second = |second: u64| Timestamp::new(second * 1_000, 0);
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<Gate>::new(), Causal::<Gate>::new());
///
/// // Both replicas count a request. The counts add up, and expire together.
/// let (one, ()) = a.edit(&mut alice, |gate| gate.hits().entry("ada", second(0), MINUTE).add(1));
/// let (other, ()) = b.edit(&mut bob, |gate| gate.hits().entry("ada", second(1), MINUTE).add(1));
/// a.merge(other);
/// b.merge(one);
/// assert_eq!(a.hits().get("ada", second(60)).map(Counter::value), Some(2));
/// assert_eq!(a.hits().get("ada", second(61)), None);
///
/// // One replica extends a session, while the user logs out at the other.
/// let (login, ()) = a.edit(&mut alice, |gate| gate.sessions().insert("s1", second(0), MINUTE).write(second(0), "ada"));
/// b.merge(login);
/// let (touch, _) = a.edit(&mut alice, |gate| gate.sessions().touch("s1", second(30), MINUTE));
/// assert_eq!(a.sessions().get("s1", second(80)).and_then(LwwRegister::get).unwrap(), "ada");
/// let (logout, _) = b.edit(&mut bob, |gate| gate.sessions().remove("s1"));
/// a.merge(logout);
/// b.merge(touch);
/// assert!(!a.sessions().contains_key("s1", second(31)));
/// assert_eq!(a, b);
/// ```
///
/// | concurrent | result |
/// |---|---|
/// | start k until 5 ∥ start k until 7 | k until 7; the values merge by their own rules |
/// | touch k ∥ remove k, expired or not | k is gone |
/// | touch k ∥ edit or replace the value under k | that value, until the later deadline |
/// | touch k until 5 ∥ touch k until 7 | k until 7 |
/// | edit the value under k ∥ remove k | k stays until its old deadline, with that edit alone |
///
/// Each write carries the deadline that its key had for the writer. Expiry never removes a write before that deadline, in
/// whatever order deltas arrive.
///
/// **Wrong clocks** never make replicas diverge, but they move deadlines:
///
/// | a replica's clock is | its reads | the keys that it starts or extends | its removals |
/// |---|---|---|---|
/// | ahead | hide keys early | live longer | remove keys early, for all replicas; so does its `entry` |
/// | behind | show expired keys until another replica removes them | expire early; at once if the error exceeds `ttl` | come late |
///
/// **Cost.** Looking up a key takes O(1), and a write O(log n) in the number of keys. Removing expired keys takes that
/// for each of them, and does not look at the others. A touch looks at the value's entries, writes one, and replaces the touches before it.
///
/// **Encoded** it is an `OrMap<K, OrMap<u64, V>>`, whose inner keys are deadlines in milliseconds. A
/// [`Document`](crate::Document), JavaScript, [plain data](crate::plain) and the path of a [`Change`](crate::changes::Change) show it
/// in that form, with the expired keys that nobody has removed yet. A touch lies under its negated deadline, with a copy of one
/// entry of the value, which no read of this type shows.
///
/// Values that [do not fit](crate::Causal::mismatches) at all expire only at replicas whose types they fit.
///
/// **Choose** [`OrMap`](crate::OrMap) if keys stay until they are removed. An `ExpiringMap` cannot be the value of an `OrMap` or a list,
/// as finding expired keys would then take a scan. Use a tuple as the key instead.
#[derive(Clone)]
pub struct ExpiringMap<K: Element, V: Removable> {
    values: GMap<K, Dated<V>>,
    /// The deadline and the slot of each key. Every change of a store passes through `graft` or `prune`, which update this.
    by_deadline: BTreeSet<(u64, SlotId)>,
}

impl<K: Element, V: Removable> ExpiringMap<K, V> {
    /// Returns the value under a key, unless it has expired.
    #[must_use]
    pub fn get<Q>(&self, key: &Q, now: Timestamp) -> Option<&V>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.unexpired(key, now).map(|(_, dated)| &dated.value)
    }

    /// Returns whether the key is there and has not expired.
    #[must_use]
    pub fn contains_key<Q>(&self, key: &Q, now: Timestamp) -> bool
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.unexpired(key, now).is_some()
    }

    /// Returns the time at which a key expires, unless it has already.
    #[must_use]
    pub fn deadline<Q>(&self, key: &Q, now: Timestamp) -> Option<Timestamp>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.unexpired(key, now).map(|(_, dated)| Timestamp::new(dated.deadline_ms(), 0))
    }

    /// Returns the number of keys that have not expired. It takes time in the number of expired keys that are not
    /// removed yet.
    #[must_use]
    pub fn len(&self, now: Timestamp) -> usize {
        self.stored_len() - self.expired_slots(now).count()
    }

    /// Returns whether there is no key that has not expired.
    #[must_use]
    pub fn is_empty(&self, now: Timestamp) -> bool {
        self.by_deadline.last().is_none_or(|(deadline_ms, _)| *deadline_ms <= now.ms())
    }

    /// Returns the number of keys that take memory: also those that have expired and are not removed yet.
    #[must_use]
    pub fn stored_len(&self) -> usize {
        self.values.len()
    }

    /// Iterates over the keys that have not expired and their values, ordered by key. The first call after a key
    /// has come or gone sorts them.
    pub fn iter(&self, now: Timestamp) -> impl Iterator<Item = (&K, &V)> {
        self.values.iter().filter_map(move |(key, dated)| Some((key, dated.value_at(now)?)))
    }

    /// Iterates over the keys that have not expired, in ascending order.
    pub fn keys(&self, now: Timestamp) -> impl Iterator<Item = &K> {
        self.iter(now).map(|(key, _)| key)
    }

    /// Iterates over the values that have not expired, in the order of their keys.
    pub fn values(&self, now: Timestamp) -> impl Iterator<Item = &V> {
        self.iter(now).map(|(_, value)| value)
    }

    /// Like [`iter`](Self::iter), without sorting. Equal replicas may differ in the order, so nothing may depend on it.
    pub fn iter_unordered(&self, now: Timestamp) -> impl Iterator<Item = (&K, &V)> {
        self.values.iter_unordered().filter_map(move |(key, dated)| Some((key, dated.value_at(now)?)))
    }

    /// Returns the stored key and its value, unless the key is missing or its deadline is at or before `now`.
    fn unexpired<Q>(&self, key: &Q, now: Timestamp) -> Option<(&K, &Dated<V>)>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        let (key, dated) = self.values.values.at(self.values.values.slot(key)?);
        (now.ms() < dated.deadline_ms()).then_some((key, dated))
    }

    /// Iterates over the slots of the keys that have expired at `now`, earliest deadline first.
    fn expired_slots(&self, now: Timestamp) -> impl Iterator<Item = SlotId> {
        self.by_deadline.range(..=(now.ms(), SlotId::LAST)).map(|(_, slot)| *slot)
    }

    /// Returns the value and the deadlines of the key in a slot, expired or not.
    fn at(&self, slot: SlotId) -> &Dated<V> {
        self.values.values.at(slot).1
    }

    /// Makes a map of these values, and builds its index of deadlines.
    fn indexed(values: GMap<K, Dated<V>>) -> Self {
        let by_deadline = values.values.slots().map(|(slot, (_, dated))| (dated.deadline_ms(), slot)).collect();
        Self { values, by_deadline }
    }

    /// Updates the index after entries were added to the key in a slot. If its deadline has changed, the former one is
    /// removed. That one is not recorded, so each candidate for it is tried.
    fn index_graft(&mut self, slot: SlotId) {
        let dated = self.values.values.at(slot).1;
        let latest = dated.deadline_ms();

        // If the index has this pair already, the deadline has not changed.
        if !self.by_deadline.insert((latest, slot)) {
            return;
        }

        for former in dated.former_deadlines_ms().filter(|former| *former != latest) {
            self.by_deadline.remove(&(former, slot));
        }
    }

    /// Runs `prune`, which takes entries out of one slot, and updates the index.
    fn index_prune(&mut self, slot: SlotId, prune: impl FnOnce(&mut GMap<K, Dated<V>>)) {
        let len = self.values.len();
        let before = self.at(slot).deadline_ms();
        prune(&mut self.values);

        // If the map has shrunk, the key is gone and its slot is free.
        let after = (self.values.len() == len).then(|| self.at(slot).deadline_ms());
        if after != Some(before) {
            self.by_deadline.remove(&(before, slot));
            self.by_deadline.extend(after.map(|after| (after, slot)));
        }
    }
}

impl<V: Removable> Dated<V> {
    /// Returns the value, unless it has expired.
    fn value_at(&self, now: Timestamp) -> Option<&V> {
        (now.ms() < self.deadline_ms()).then_some(&self.value)
    }
}

/// Returns the time in milliseconds at which `ttl` has passed since `now`, but at most the latest timestamp.
fn deadline_after(now: Timestamp, ttl: Duration) -> u64 {
    let ttl_ms = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX);
    now.ms().saturating_add(ttl_ms).min(Timestamp::MAX.ms())
}

impl<K: Element, V: Removable> Edit<'_, ExpiringMap<K, V>> {
    /// Returns a cursor to edit the value under a key, which keeps its deadline. If the key is missing or has expired, this
    /// is `insert`.
    pub fn entry(&mut self, key: impl IntoElement<K>, now: Timestamp, ttl: Duration) -> V::Cursor<'_> {
        let key = key.into_element();
        match self.view().and_then(|map| map.unexpired(&key, now)).map(|(_, dated)| dated.deadline_ms()) {
            Some(deadline_ms) => self.value_until(key, deadline_ms).into(),
            None => self.insert(key, now, ttl),
        }
    }

    /// Removes what is under a key, and returns a cursor to an empty value that expires after `ttl`. The first edit of the
    /// value adds the key.
    pub fn insert(&mut self, key: impl IntoElement<K>, now: Timestamp, ttl: Duration) -> V::Cursor<'_> {
        let key = key.into_element();
        self.dated(key.clone()).retire_all();
        self.value_until(key, deadline_after(now, ttl)).into()
    }

    /// Keeps a key for at least `ttl` from now, without writing its value. It loses to every concurrent removal: of the key, of a
    /// part of the value, or by expiry. So touch a key well before its deadline.
    ///
    /// It never shortens a deadline. Returns false, and changes nothing, if the key is missing or has expired.
    ///
    /// Upgrade all replicas before you call it. A release without this method ignores a touch in a struct of
    /// [`fields!`](crate::fields), and removes the key at its former deadline. It refuses a touch in a map that lies in no struct.
    pub fn touch<Q>(&mut self, key: &Q, now: Timestamp, ttl: Duration) -> bool
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        let Some((key, dated)) = self.view().and_then(|map| map.unexpired(key, now)) else { return false };
        let deadline_ms = deadline_after(now, ttl);
        if deadline_ms <= dated.deadline_ms() {
            return true;
        }

        let filler = touch::filler(&dated.value).expect("a key without a value has expired");
        let entry = (key.clone(), (touch::key_for(deadline_ms), filler));
        let earlier = dated.touches().map_or_default(dots_of);
        self.retire_runs(&earlier);
        self.put(entry);
        true
    }

    /// Removes a key with all that this replica has seen under it, expired or not. Returns how many entries that removed:
    /// 0 if the key was missing.
    pub fn remove<Q>(&mut self, key: &Q) -> usize
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        let is_meant = |stored: &Value| K::from_any_spelling(stored).is_some_and(|stored| stored.borrow() == key);
        self.retire_unfit_under(&|step| matches!(step, Step::Key(stored) if is_meant(stored)));
        let Some(dated) = self.view().and_then(|map| map.values.get(key)) else { return 0 };
        let touches = dated.touches().map_or_default(dots_of);
        let writes = dots_of(&dated.value);
        self.retire_runs(&touches);
        self.retire_runs(&writes)
    }

    /// Removes the keys that have expired, and returns how many there were.
    pub fn remove_expired(&mut self, now: Timestamp) -> usize {
        self.retire_expired(now, usize::MAX)
    }

    /// Removes the keys for which `keeps` returns false. It is asked in ascending order, about the unexpired ones.
    pub fn retain(&mut self, now: Timestamp, mut keeps: impl FnMut(&K, &V) -> bool) {
        let unwanted =
            Vec::from_iter(self.iter(now).filter(|(key, value)| !keeps(key, value)).map(|(key, _)| key.clone()));
        for key in unwanted {
            self.remove(&key);
        }
    }

    /// Removes all keys that this replica has seen. Returns how many entries that removed.
    pub fn clear(&mut self) -> usize {
        self.retire_all()
    }

    /// Returns the current value under a key, unless it has expired.
    #[must_use]
    pub fn get<Q>(&self, key: &Q, now: Timestamp) -> Option<&V>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.view()?.get(key, now)
    }

    /// Iterates in ascending order over the keys that have not expired, and their current values.
    pub fn iter(&self, now: Timestamp) -> impl Iterator<Item = (&K, &V)> {
        self.view().into_iter().flat_map(move |map| map.iter(now))
    }

    /// Iterates in ascending order over the keys that have not expired.
    pub fn keys(&self, now: Timestamp) -> impl Iterator<Item = &K> {
        self.iter(now).map(|(key, _)| key)
    }

    /// Iterates over the current values that have not expired, in the order of their keys.
    pub fn values(&self, now: Timestamp) -> impl Iterator<Item = &V> {
        self.iter(now).map(|(_, value)| value)
    }

    /// Returns the number of keys that have not expired.
    #[must_use]
    pub fn len(&self, now: Timestamp) -> usize {
        self.view().map_or(0, |map| map.len(now))
    }

    /// Returns whether there is no key that has not expired.
    #[must_use]
    pub fn is_empty(&self, now: Timestamp) -> bool {
        self.view().is_none_or(|map| map.is_empty(now))
    }

    /// Returns a cursor for all entries under a key, with their deadlines.
    fn dated(&mut self, key: K) -> Edit<'_, Dated<V>> {
        self.inside(key, |map, key| map.values.get(key), |key, entry| (key.clone(), entry))
    }

    /// Returns a cursor for the value under a key. It reads entries of any deadline, and writes new ones with this one.
    fn value_until(&mut self, key: K, deadline_ms: u64) -> Edit<'_, V> {
        self.inside(
            (key, deadline_ms),
            |map, (key, _)| map.values.get(key).map(|dated| &dated.value),
            |(key, deadline_ms), entry| (key.clone(), (*deadline_ms, entry)),
        )
    }
}

impl<K: Element, V: Removable> Default for ExpiringMap<K, V> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<K: Element, V: Removable> DotStore for ExpiringMap<K, V> {
    type Entry = (K, (u64, V::Entry));
    type Place = (SlotId, DatedPlace<V::Place>);
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrMap;
    const CHECKS_SPELLING: bool = V::CHECKS_SPELLING;
    const HAS_DEADLINES: bool = true;

    fn find_expired(&self, now: Timestamp, keys_left: &mut usize, dots: &mut DotSet) {
        for slot in self.expired_slots(now).take(*keys_left) {
            self.at(slot).add_dots_to(dots);
            *keys_left -= 1;
        }
    }

    fn plain_shape() -> Shape {
        BareMap::<K, BareMap<u64, V>>::plain_shape()
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        add_row_like::<BareMap<K, BareMap<u64, V>>, Self>(self, row, visit)
    }

    fn write_plain(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        if let Some(rows) = at.new_keys() {
            return edit.add_keys(rows, at.times);
        }
        if let (None, Op::Remove(Step::Key(key))) = (at.below(), at.op) {
            edit.remove(&element::<K>(key)?);
            return Ok(None);
        }
        let (key, at) = at.below().ok_or(EditError::NoSuchNode)?;
        Dated::write_plain(&mut edit.dated(element(&key)?), at)
    }

    fn map_key(key: &dyn core::any::Any) -> Option<Value> {
        key.downcast_ref::<K>().or_else(|| key.downcast_ref::<(K, u64)>().map(|(key, _)| key)).map(K::to_value)
    }

    fn with_seed(seed: u64) -> Self {
        Self::indexed(GMap::with_seed(seed))
    }

    fn is_bottom(&self) -> bool {
        self.values.is_bottom()
    }

    fn graft(&mut self, dot: Dot, entry: Self::Entry) -> Self::Place {
        let place = self.values.graft(dot, entry);
        self.index_graft(place.0);
        place
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        let place = self.values.graft_from(dots, &from.values, place);
        self.index_graft(place.0);
        place
    }

    fn kinds_of((_, entry): &Self::Entry, kinds: &mut Vec<Kind>) {
        kinds.push(Self::KIND);
        Dated::<V>::kinds_of(entry, kinds);
    }

    fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
        GMap::<K, Dated<V>>::weigh(entry, levels)
    }

    #[inline]
    fn check_readable(entry: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        GMap::<K, Dated<V>>::check_readable(entry, is_in_struct)
    }

    fn span(entry: &Self::Entry) -> u64 {
        GMap::<K, Dated<V>>::span(entry)
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.prune_run(dot.into(), place);
    }

    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        self.index_prune(place.0, |values| values.prune_run(dots, place));
    }

    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        self.index_prune(place.0, |values| values.take_back(dots, place));
    }

    fn forget_removed(&mut self) {
        self.values.forget_removed();
    }

    fn entry(&self, dot: Dot, place: &Self::Place) -> Self::Entry {
        self.values.entry(dot, place)
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        self.values.visit(visit);
    }

    fn locate(&self, dots: DotRun, place: &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        self.values.locate(dots, place, visit);
    }

    fn observe(&self, entry: &Self::Entry, path: &mut Path) -> Observed {
        self.values.observe(entry, path)
    }

    fn undo(entry: &mut Self::Entry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        GMap::undo(entry, now.map(|map| &map.values), removed.map(|map| &map.values), undoing);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        GMap::encode_many(&Vec::from_iter(stores.iter().map(|store| &store.values)), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(GMap::decode_many(count, from)?.into_iter().map(Self::indexed).collect())
    }

    fn heap_bytes(&self) -> usize {
        // The nodes of a B-tree are about half full.
        self.values.heap_bytes() + 2 * self.by_deadline.len() * size_of::<(u64, SlotId)>()
    }
}

/// Maps are equal if they store equal values and deadlines under equal keys, expired or not.
impl<K: Element, V: Removable + PartialEq> PartialEq for ExpiringMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.values == other.values
    }
}

impl<K: Element, V: Removable + Eq> Eq for ExpiringMap<K, V> {}

/// Shows each key with its value and its deadline, expired or not.
impl<K: Element, V: Removable + fmt::Debug> fmt::Debug for ExpiringMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows = self.values.iter().map(|(key, dated)| (key, (&dated.value, Timestamp::new(dated.deadline_ms(), 0))));
        f.debug_map().entries(rows).finish()
    }
}
