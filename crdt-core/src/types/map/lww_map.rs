//! The last-writer-wins map.

use core::borrow::Borrow;
use core::fmt;
use core::hash::Hash;

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::key_order;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, ENTRIES_PER_BYTE, Encoder, Kind};
use crate::collections::keyed::Keyed;
use crate::collections::nested::Nested as _;
use crate::collections::ordered::Ordered;
use crate::collections::slab::SlotId;
use crate::collections::small::{Large, SmallVec, large};
use crate::data::change::{Observed, Path, Step};
use crate::state::query::{Hidden, Undoing};
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::types::iter::iterable_map;
use crate::types::siblings;
use crate::value::{Element, IntoElement};
use crate::{Edit, Timestamp};

/// A map in which the last write wins, separately for each key. Removing a key counts as a write.
///
/// As in an [`LwwRegister`](crate::LwwRegister), a write always wins over the writes that it has seen. Timestamps only
/// decide between concurrent writes; if they are equal, the greater dot wins.
///
/// The map remembers a removed key with the timestamp of its removal until a later write replaces it.
///
/// | concurrent | result |
/// |---|---|
/// | insert (k, x) at 5 ∥ insert (k, y) at 7 | y |
/// | insert (k, x) at 5 ∥ remove k at 7 | k is gone |
/// | insert (k, x) at 7 ∥ remove k at 5 | x |
///
/// ```
/// use crdt_core::types::map::LwwMap;
/// use crdt_core::{Causal, Merge, ReplicaId, Timestamp, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<LwwMap<String, u32>>::new(), Causal::<LwwMap<String, u32>>::new());
/// let (set, ()) = a.edit(&mut alice, |volume| volume.insert(Timestamp::new(5, 0), "radio", 11u32));
/// let (gone, ()) = b.edit(&mut bob, |volume| volume.remove(Timestamp::new(7, 0), "radio"));
/// a.merge(gone);
/// b.merge(set);
/// assert_eq!((a.get("radio"), b.get("radio")), (None, None));
/// ```
///
/// **Cost.** Looking up, inserting and removing take O(1). Iteration goes by key, steps over removed keys, and sorts
/// once after a key has come. Stored for each key, removed keys included: the last write, with a timestamp of 8 bytes,
/// and writes concurrent with it until a later write replaces them. Sent: the key, the value, a timestamp and a dot.
///
/// **Source.** That of [`LwwRegister`](crate::LwwRegister), for each key.
///
/// **Choose** an [`OrMap`](crate::OrMap) of registers if a removed key should take no space, or if conflicts should be
/// readable.
#[derive(Clone)]
pub struct LwwMap<K: Element, T: Element> {
    /// Those that no later write has seen, by dot.
    writes: Large<Keyed<K, Ordered<Write<T>>>>,
    /// The slots of keys with so many concurrent writes that their winner is not looked for at each further one.
    crowded: Option<Box<Ordered<SlotId>>>,
    /// How many of the other keys have a value.
    present: u32,
}

/// A key with more concurrent writes is crowded.
const COUNTED_WRITES_MAX: usize = 32;

/// A write under its dot; of absence, if there is no value.
#[derive(Clone)]
struct Write<T> {
    dot: Dot,
    stamp: Timestamp,
    value: Option<T>,
}

/// Returns the write that a reader sees among the concurrent writes of one key: the latest, with ties broken by the dot
/// and then by the value.
fn winner<T: Ord>(writes: &Ordered<Write<T>>) -> Option<&Write<T>> {
    writes.only().or_else(|| writes.iter().max_by_key(|write| (write.stamp, write.dot, &write.value)))
}

fn value<T: Ord>(writes: &Ordered<Write<T>>) -> Option<&T> {
    winner(writes)?.value.as_ref()
}

impl<K: Element, T: Element> LwwMap<K, T> {
    /// Returns the value under a key.
    #[must_use]
    pub fn get<Q>(&self, key: &Q) -> Option<&T>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.writes.get(key).and_then(|writes| value(writes))
    }

    fn put_write(&mut self, slot: SlotId, write: Write<T>) {
        self.count(slot, -1);
        let writes = self.writes.at_mut(slot);
        writes.insert(writes.find(|other| other.dot < write.dot), write);
        self.count(slot, 1);
    }

    /// Adds a key to the counts, or with a `sign` of -1 takes it out.
    fn count(&mut self, slot: SlotId, sign: i32) {
        let (_, writes) = self.writes.at(slot);
        if writes.iter().nth(COUNTED_WRITES_MAX).is_some() {
            let crowded = self.crowded.get_or_insert_default();
            let at = crowded.find(|other| *other < slot);
            if sign > 0 {
                crowded.insert(at, slot);
            } else {
                let removed = crowded.remove(at);
                debug_assert_eq!(removed, slot, "a slot was counted before it is taken off");
            }
        } else if value(writes).is_some() {
            self.present = self.present.wrapping_add_signed(sign);
        }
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

    /// Returns the number of keys that have a value. Looks only at keys that have more than 32 concurrent writes.
    #[must_use]
    pub fn len(&self) -> usize {
        let crowded = self.crowded.iter().through(|slots| slots.iter());
        self.present as usize + crowded.filter(|slot| value(self.writes.at(**slot).1).is_some()).count()
    }

    /// Returns whether no key has a value.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn shown_at(&self, slot: SlotId) -> Option<(&K, &T)> {
        let (key, writes) = self.writes.at(slot);
        Some((key, value(writes)?))
    }
}

iterable_map!(<'a, K: Element, T: Element> LwwMap<K, T> => (K, &'a T), writes);

impl<K: Element, T: Element> Edit<'_, LwwMap<K, T>> {
    /// Writes a value under a key. It replaces all writes to this key that this replica has seen. Take `stamp` from a
    /// [`HybridClock`](crate::HybridClock).
    pub fn insert(&mut self, stamp: Timestamp, key: impl IntoElement<K>, value: impl IntoElement<T>) {
        self.write(stamp, key.into_element(), Some(value.into_element()));
    }

    /// Removes a key. This competes with concurrent writes by its timestamp, even if the key has no value here.
    pub fn remove(&mut self, stamp: Timestamp, key: impl IntoElement<K>) {
        self.write(stamp, key.into_element(), None);
    }

    /// Removes the keys for which `keeps` returns false. It is asked in ascending order.
    pub fn retain(&mut self, stamp: Timestamp, mut keeps: impl FnMut(&K, &T) -> bool) {
        let unwanted =
            Vec::from_iter(self.iter().filter(|(key, value)| !keeps(key, value)).map(|(key, _)| key.clone()));
        for key in unwanted {
            self.remove(stamp, key);
        }
    }

    /// Returns the current value under a key.
    #[must_use]
    pub fn get<Q>(&self, key: &Q) -> Option<&T>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ?Sized,
    {
        self.view()?.get(key)
    }

    fn write(&mut self, stamp: Timestamp, key: K, value: Option<T>) {
        let observed: SmallVec<Dot, 1> = match self.view().and_then(|map| map.writes.get(&key)) {
            Some(writes) => writes.iter().map(|write| write.dot).collect(),
            None => SmallVec::new(),
        };
        self.retire_unfit(|| Some(Step::Key(key.to_value())), value.is_some());
        self.put((key, stamp, value));
        for dot in &observed {
            self.retire_here(*dot);
        }
    }
}

impl<K: Element, T: Element> Default for LwwMap<K, T> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<K: Element, T: Element> DotStore for LwwMap<K, T> {
    type Entry = (K, Timestamp, Option<T>);
    type Place = SlotId;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::LwwMap;
    const CHECKS_SPELLING: bool = true;

    crate::types::apply::plain_methods!();

    fn with_seed(seed: u64) -> Self {
        Self { writes: large(Keyed::with_seed(seed)), crowded: None, present: 0 }
    }

    fn is_bottom(&self) -> bool {
        self.writes.is_empty()
    }

    fn graft(&mut self, dot: Dot, (key, stamp, value): Self::Entry) -> SlotId {
        let slot = self.writes.slot_or_insert_with(key, Ordered::default);
        self.put_write(slot, Write { dot, stamp, value });
        slot
    }

    #[inline]
    fn weigh((key, _, value): &Self::Entry, levels: usize) -> Option<usize> {
        let below = levels.checked_sub(1)?;
        let value = value.as_ref().map_or(Some(0), |value| value.weigh(below));
        Some(Self::STORE_WEIGHT + key.weigh(below)? + value?)
    }

    #[inline]
    fn check_readable((key, _, value): &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        key.check_readable(is_in_struct)?;
        value.check_readable(is_in_struct)
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        while row.has_more() {
            let write = (row.element()?, row.take_stamp(), Some(row.element()?));
            row.graft(self, write, visit);
        }
        Some(())
    }

    fn prune(&mut self, dot: Dot, slot: &SlotId) {
        self.count(*slot, -1);
        let writes = self.writes.at_mut(*slot);
        writes.remove(writes.find(|write| write.dot < dot));
        if writes.is_empty() {
            self.writes.remove_slot(*slot);
        } else {
            self.count(*slot, 1);
        }
    }

    fn entry(&self, dot: Dot, slot: &SlotId) -> Self::Entry {
        let (key, writes) = self.writes.at(*slot);
        let write = writes.get(writes.find(|write| write.dot < dot)).expect("a live dot has an entry");
        (key.clone(), write.stamp, write.value.clone())
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, SlotId)) {
        for (slot, (_, writes)) in self.writes.slots() {
            for write in writes.iter() {
                visit(write.dot.into(), slot);
            }
        }
    }

    fn reserve(&mut self, additional: usize) {
        self.writes.reserve(additional);
    }

    fn observe(&self, (key, ..): &Self::Entry, path: &mut Path) -> Observed {
        path.push(Step::Key(key.to_value()));
        let writes = self.writes.get(key);
        if writes.is_some_and(|writes| writes.iter().nth(Observed::WRITES_MAX).is_some()) {
            return Observed::Crowded;
        }
        writes.and_then(value).map_or(Observed::Absent, |value| Observed::Values([value.to_value()].into()))
    }

    fn undo((key, stamp, value): &mut Self::Entry, now: Option<&Self>, _: Option<&Self>, undoing: &mut Undoing) {
        undoing.restamp(stamp);
        if let Some(visibility) = undoing.visibility() {
            match now.and_then(|map| winner(map.writes.get(&*key)?)) {
                Some(winner) if winner.value != *value => visibility.overrule(winner.dot),
                Some(_) if value.is_none() => visibility.hidden = Some(Hidden::Tombstone),
                _ => {}
            }
        }
        undoing.rivals(|rivals| {
            if let Some(writes) = now.and_then(|map| map.writes.get(&*key)) {
                rivals.extend(writes.iter().map(|write| write.dot));
            }
        });
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let mut keys = Vec::new();
        let mut writes = Vec::new();
        for store in stores {
            let pairs = key_order::sorted(&store.writes, to);
            to.varint(pairs.len() as u64);
            for (key, of_key) in pairs {
                keys.push(key);
                writes.push(of_key);
            }
        }

        to.column(&keys);
        to.dots(writes.iter().map(|writes| writes.iter().map(|write| write.dot)), ENTRIES_PER_BYTE);
        let writes: Vec<&Write<T>> = writes.into_iter().through(Ordered::iter).collect();
        to.stamps(writes.len(), |at| writes[at].stamp);
        for write in writes.iter() {
            to.byte(u8::from(write.value.is_some()));
        }
        to.column(&writes.iter().filter_map(|write| write.value.as_ref()).collect::<Vec<_>>());
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let seed = from.seed();
        let sizes = from.sizes(count)?;
        let total = sizes.iter().sum();
        let mut keys = key_order::read::<K>(&sizes, from)?.into_iter();
        let dots = from.dots(total, ENTRIES_PER_BYTE, 1)?;
        let writes = siblings::total(&dots);
        let mut stamps = from.stamps(writes)?.into_iter();
        let mut present = Vec::new();
        for _ in 0..writes {
            present.push(match from.byte()? {
                0 => false,
                1 => true,
                other => return Err(from.error(DecodeErrorKind::Unknown(other))),
            });
        }

        let mut values = from.column::<T>(present.iter().filter(|present| **present).count())?.into_iter();
        let mut present = present.into_iter();
        let mut dots = dots.into_iter();
        let mut stores = Vec::new();
        for size in sizes {
            let mut store = Self::with_seed(seed);
            for (key, dots) in keys.by_ref().zip(dots.by_ref()).take(size) {
                if store.writes.slot(&key).is_some() {
                    return Err(from.error(DecodeErrorKind::KeyTwice));
                }
                let slot = store.writes.slot_or_insert_with(key, Ordered::default);
                for dot in dots {
                    let stamp = stamps.next().expect("a stamp for each dot");
                    let value = if present.next() == Some(true) { values.next() } else { None };
                    store.put_write(slot, Write { dot, stamp, value });
                }
            }
            stores.push(store);
        }
        Ok(stores)
    }

    fn heap_bytes(&self) -> usize {
        self.writes.heap_bytes()
    }
}

impl<K: Element, T: Element> Removable for LwwMap<K, T> {}

/// Maps are equal if they have equal values under equal keys.
impl<K: Element, T: Element> PartialEq for LwwMap<K, T> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter_unordered().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl<K: Element, T: Element> Eq for LwwMap<K, T> {}

impl<K: Element, T: Element> fmt::Debug for LwwMap<K, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}
