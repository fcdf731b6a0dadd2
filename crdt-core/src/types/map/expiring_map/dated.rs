//! The value under one key of an expiring map, with the deadline of each of its entries.
//!
//! Its entries and bytes are those of an `OrMap<u64, V>` from deadlines to parts of the value. In memory the parts are one `V`,
//! so that reads and edits need not merge them. Touches lie apart from the value; see `touch.rs`.
//!
//! The *inner key* of an entry is its key in that `OrMap`: a deadline, or the marked deadline of a touch; see
//! `touch.rs`.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::vec::Vec;

use super::touch;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Kind};
use crate::collections::small::SmallVec;
use crate::collections::sort::Sort as _;
use crate::data::change::{Extent, Observed, Path, Step};
use crate::data::shape::Shape;
use crate::state::edit::fill::add_row_like;
use crate::state::patch::{Op, Writing, Written};
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Place, Removable};
use crate::types::apply::element;
use crate::types::map::grow_map::encode_pairs;
use crate::types::map::{BareMap, GMap};
use crate::value::Element;
use crate::{Edit, EditError, Value};

#[derive(Clone, Default)]
pub(super) struct Dated<V> {
    pub(super) value: V,
    /// Ascending by deadline, and none is empty. There are several only after concurrent edits.
    parts: SmallVec<Part, 1>,
    /// The entries that only extend the deadline. No read shows their value. Never empty.
    touches: Option<Box<Self>>,
}

/// The dots that were written with one deadline.
#[derive(Clone)]
struct Part {
    deadline_ms: u64,
    dots: DotSet,
}

/// The place of an entry in the value, and its inner key: a deadline, or that of a touch.
#[derive(Clone, PartialEq, Debug)]
pub struct DatedPlace<P> {
    key: u64,
    inner: P,
}

impl<P: Place> Place for DatedPlace<P> {
    const AXES: u8 = P::AXES;

    fn along(&self, axis: u8, steps: u32) -> Self {
        Self { key: self.key, inner: self.inner.along(axis, steps) }
    }

    fn is_move(&self) -> bool {
        self.inner.is_move()
    }
}

impl<V: Removable> Dated<V> {
    /// Returns the deadline of the key: the latest of its entries and touches. It is 0 if the key has only touches, so
    /// that those alone never keep a removed key.
    pub(super) fn deadline_ms(&self) -> u64 {
        let touched_ms = self.touches().map_or(0, Self::deadline_ms);
        self.parts.last().map_or(0, |part| part.deadline_ms.max(touched_ms))
    }

    /// Returns the store of the touches, if there are any. It is a `Dated` too, with their deadlines unmarked.
    pub(super) fn touches(&self) -> Option<&Self> {
        self.touches.as_deref()
    }

    /// Returns each deadline that the key may have had before its newest entry was added: one of the last two of the
    /// value or of the touches, or 0. The map tries each of them to remove the key's old entry from its index.
    pub(super) fn former_deadlines_ms(&self) -> impl Iterator<Item = u64> {
        let stores = core::iter::once(self).chain(self.touches());
        stores.flat_map(|store| store.deadlines_ms().rev().take(2)).chain([0])
    }

    /// The deadlines of the value's entries, ascending.
    pub(super) fn deadlines_ms(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.parts.iter().map(|part| part.deadline_ms)
    }

    /// Adds the dots of all entries, including the touches.
    pub(super) fn add_dots_to(&self, dots: &mut DotSet) {
        for part in self.parts.iter() {
            dots.union_with(&part.dots);
        }
        if let Some(touches) = self.touches() {
            touches.add_dots_to(dots);
        }
    }

    /// Returns the store for the entries with this inner key, which is this one or that of the touches, and their
    /// deadline. The store is `None` for a touch if there are no touches.
    fn store_of(&self, key: u64) -> (Option<&Self>, u64) {
        touch::deadline_of(key).map_or((Some(self), key), |deadline_ms| (self.touches(), deadline_ms))
    }

    /// The value in which the entries with this inner key lie.
    fn value_of(&self, key: u64) -> Option<&V> {
        self.store_of(key).0.map(|store| &store.value)
    }

    /// Runs `change` on the store for this inner key, with the deadline that the key stands for. The store of the
    /// touches is created if necessary, and dropped if it ends up empty.
    fn change<R>(&mut self, key: u64, change: impl FnOnce(&mut Self, u64) -> R) -> R {
        let Some(deadline_ms) = touch::deadline_of(key) else { return change(self, key) };
        let result = change(self.touches.get_or_insert_default(), deadline_ms);
        self.touches.take_if(|touches| touches.parts.is_empty());
        result
    }

    /// Searches `parts` for a deadline, as `binary_search` does.
    fn position(&self, deadline_ms: u64) -> Result<usize, usize> {
        self.parts.binary_search_by_key(&deadline_ms, |part| part.deadline_ms)
    }

    /// Records that these dots have this deadline, and creates its part if necessary.
    fn add_to_part(&mut self, dots: DotRun, deadline_ms: u64) {
        let at = self.position(deadline_ms).unwrap_or_else(|at| {
            self.parts.insert(at, Part { deadline_ms, dots: DotSet::new() });
            at
        });
        self.parts[at].dots.insert_dots(dots);
    }

    /// Removes these dots from the part with this deadline, and drops the part if it is empty then.
    fn remove_from_part(&mut self, dots: DotRun, deadline_ms: u64) {
        let at = self.position(deadline_ms).expect("a place names the deadline of a live entry");
        self.parts[at].dots.subtract(&DotSet::from_iter([dots]));
        if self.parts[at].dots.is_empty() {
            self.parts.remove(at);
        }
    }

    /// Visits the runs of the value, split where the deadline changes, each with the index of its part.
    fn visit_parts(&self, visit: &mut dyn FnMut(DotRun, usize, V::Place)) {
        if self.parts.len() == 1 {
            return self.value.visit(&mut |dots, place| visit(dots, 0, place));
        }

        // List the last dot of each run of each part, with the index of that part. In sorted order, the first end at or
        // after a dot names the part of that dot.
        let mut ends = Vec::new();
        for (at, part) in self.parts.iter().enumerate() {
            ends.extend(part.dots.runs().map(|(replica, _, last)| (Dot::known(replica, last), at)));
        }
        ends.order_by_key(|(last, _)| *last);

        // A run of the value may span several parts, so cut it at each end that lies within it.
        self.value.visit(&mut |dots, place| {
            let mut first = dots.first();
            for (end, at) in &ends[ends.partition_point(|(end, _)| *end < first)..] {
                let last = dots.last().min(*end);
                visit(DotRun::known(first, last.counter() - first.counter() + 1), *at, place.clone());
                if last == dots.last() {
                    break;
                }
                first = Dot::known(last.replica(), last.counter() + 1);
            }
        });
    }

    /// Splits the value by deadline for encoding, and appends one value for each part. With a single part, it borrows
    /// the value.
    fn split_into<'s>(&'s self, values: &mut Vec<Cow<'s, V>>) {
        if self.parts.len() == 1 {
            return values.push(Cow::Borrowed(&self.value));
        }
        let start = values.len();
        values.resize_with(start + self.parts.len(), Cow::default);
        self.visit_parts(&mut |dots, at, place| _ = values[start + at].to_mut().graft_from(dots, &self.value, &place));
    }

    /// Joins decoded parts, which are given by their stored inner keys, into one value with its touches. This reverses
    /// [`split_into`](Self::split_into). Fails if a key is no deadline, or if two parts have the same dot.
    fn joined(mut parts: GMap<i128, V>) -> Result<Self, DecodeErrorKind> {
        let keys = parts.values.slots().map(|(slot, (stored, _))| Some((touch::from_stored(*stored)?, slot)));
        let mut keys: Vec<_> = keys.collect::<Option<_>>().ok_or(DecodeErrorKind::OtherType)?;
        keys.order();

        let mut whole = Self::default();
        let mut seen = DotSet::new();
        for (key, slot) in keys {
            let part = core::mem::take(parts.values.at_mut(slot));
            if !whole.change(key, |store, deadline_ms| store.join(part, deadline_ms, &mut seen)) {
                return Err(DecodeErrorKind::DotTwice);
            }
        }
        Ok(whole)
    }

    /// Merges the decoded part of one deadline into the value, and adds its dots to `seen`. Returns false if one of
    /// them was there already. The first part becomes the value as it is, without a copy.
    fn join(&mut self, part: V, deadline_ms: u64, seen: &mut DotSet) -> bool {
        let is_first = self.parts.is_empty();
        let mut are_distinct = true;
        part.visit(&mut |dots, place| {
            are_distinct &= seen.is_disjoint(&DotSet::from_iter([dots]));
            seen.insert_dots(dots);
            self.add_to_part(dots, deadline_ms);

            // A store must never get two entries under one dot, so copying stops at the first duplicate.
            if !is_first && are_distinct {
                self.value.graft_from(dots, &part, &place);
            }
        });

        if is_first {
            self.value = part;
        }
        are_distinct
    }
}

impl<V: Removable> DotStore for Dated<V> {
    type Entry = (u64, V::Entry);
    type Place = DatedPlace<V::Place>;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrMap;
    const CHECKS_SPELLING: bool = V::CHECKS_SPELLING;

    fn plain_shape() -> Shape {
        BareMap::<u64, V>::plain_shape()
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        add_row_like::<BareMap<u64, V>, Self>(self, row, visit)
    }

    fn write_plain(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        if let Some(rows) = at.new_keys() {
            return edit.add_keys(rows, at.times);
        }

        if let (None, Op::Remove(Step::Key(key))) = (at.below(), at.op) {
            let key = touch::from_stored(element(key)?).ok_or(EditError::NoSuchNode)?;
            let dots = edit.view().and_then(|dated| {
                let (store, deadline_ms) = dated.store_of(key);
                Some(store?.parts[store?.position(deadline_ms).ok()?].dots.clone())
            });
            edit.retire_dots(&dots.unwrap_or_default());
            return Ok(None);
        }

        let (key, at) = at.below().ok_or(EditError::NoSuchNode)?;
        let key = touch::from_stored(element(&key)?).ok_or(EditError::NoSuchNode)?;
        V::write_plain(&mut edit.inside(key, |dated, key| dated.value_of(*key), |key, entry| (*key, entry)), at)
    }

    fn map_key(key: &dyn core::any::Any) -> Option<Value> {
        key.downcast_ref().map(|key| touch::to_stored(*key).to_value())
    }

    fn with_seed(seed: u64) -> Self {
        Self { value: V::with_seed(seed), parts: SmallVec::new(), touches: None }
    }

    fn is_bottom(&self) -> bool {
        self.parts.is_empty() && self.touches.is_none()
    }

    fn graft(&mut self, dot: Dot, (key, entry): Self::Entry) -> Self::Place {
        self.change(key, |store, deadline_ms| {
            store.add_to_part(DotRun::known(dot, V::span(&entry)), deadline_ms);
            DatedPlace { key, inner: store.value.graft(dot, entry) }
        })
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        let from = from.value_of(place.key).expect("a place names a live entry");
        self.change(place.key, |store, deadline_ms| {
            store.add_to_part(dots, deadline_ms);
            DatedPlace { key: place.key, inner: store.value.graft_from(dots, from, &place.inner) }
        })
    }

    fn kinds_of(entry: &Self::Entry, kinds: &mut Vec<Kind>) {
        BareMap::<u64, V>::kinds_of(entry, kinds);
    }

    fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
        BareMap::<u64, V>::weigh(entry, levels)
    }

    #[inline]
    fn check_readable(entry: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        BareMap::<u64, V>::check_readable(entry, is_in_struct)
    }

    fn span((_, entry): &Self::Entry) -> u64 {
        V::span(entry)
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.prune_run(dot.into(), place);
    }

    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        self.change(place.key, |store, deadline_ms| {
            store.value.prune_run(dots, &place.inner);
            store.remove_from_part(dots, deadline_ms);
        });
    }

    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        self.change(place.key, |store, deadline_ms| {
            store.value.take_back(dots, &place.inner);
            store.remove_from_part(dots, deadline_ms);
        });
    }

    fn forget_removed(&mut self) {
        self.value.forget_removed();
        if let Some(touches) = &mut self.touches {
            touches.forget_removed();
        }
    }

    fn entry(&self, dot: Dot, place: &Self::Place) -> Self::Entry {
        let value = self.value_of(place.key).expect("a place names a live entry");
        (place.key, value.entry(dot, &place.inner))
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        self.visit_parts(&mut |dots, at, inner| visit(dots, DatedPlace { key: self.parts[at].deadline_ms, inner }));
        if let Some(touches) = self.touches() {
            touches.visit(&mut |dots, place| visit(dots, DatedPlace { key: touch::key_for(place.key), ..place }));
        }
    }

    fn locate(&self, dots: DotRun, place: &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        if let Some(value) = self.value_of(place.key) {
            value.locate(dots, &place.inner, visit);
        }
    }

    /// Each deadline that has entries shows the whole value.
    fn observe(&self, (key, entry): &Self::Entry, path: &mut Path) -> Observed {
        path.push(Step::Key(touch::to_stored(*key).to_value()));
        match self.store_of(*key) {
            (Some(store), deadline_ms) if store.position(deadline_ms).is_ok() => store.value.observe(entry, path),
            _ => V::default().observe(entry, path),
        }
    }

    fn undo((key, entry): &mut Self::Entry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        let [now, removed] = [now, removed].map(|dated| dated?.value_of(*key));
        V::undo(entry, now, removed, undoing);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let mut keys = Vec::new();
        let mut values = Vec::new();
        for store in stores {
            let start = keys.len();
            // Keys ascend, so the latest touch comes first.
            if let Some(touches) = store.touches() {
                keys.extend(touches.deadlines_ms().rev().map(|ms| touch::to_stored(touch::key_for(ms))));
                touches.split_into(&mut values);
                values[start..].reverse();
            }

            keys.extend(store.deadlines_ms().map(i128::from));
            store.split_into(&mut values);
            to.varint((keys.len() - start) as u64);
        }
        encode_pairs::<i128, V>(&Vec::from_iter(&keys), &Vec::from_iter(values.iter().map(|value| &**value)), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let stores: Result<_, _> = GMap::decode_many(count, from)?.into_iter().map(Self::joined).collect();
        stores.map_err(|kind| from.error(kind))
    }

    fn heap_bytes(&self) -> usize {
        let parts = if self.parts.spilled() { self.parts.capacity() * size_of::<Part>() } else { 0 };
        let touches = self.touches().map_or(0, |touches| size_of::<Self>() + touches.heap_bytes());
        self.value.heap_bytes() + parts + touches + self.parts.iter().map(|part| part.dots.heap_bytes()).sum::<usize>()
    }
}

impl<V: Removable + PartialEq> PartialEq for Dated<V> {
    fn eq(&self, other: &Self) -> bool {
        self.deadline_ms() == other.deadline_ms() && self.value == other.value
    }
}
