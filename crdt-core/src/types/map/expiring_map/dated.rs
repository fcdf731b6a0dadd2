//! The value under one key of an expiring map, with the deadline of each of its entries.
//!
//! Its entries and bytes are those of an `OrMap<u64, V>` from deadlines to parts of the value. In memory the parts are one `V`,
//! so that reads and edits need not merge them.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Kind};
use crate::collections::small::SmallVec;
use crate::collections::sort::Sort as _;
use crate::data::change::{Extent, Observed, Path, Step};
use crate::data::shape::Shape;
use crate::state::edit::fill::add_row_like;
use crate::state::rows::RowReader;
use crate::state::patch::Written;
use crate::state::patch::{Op, Writing};
use crate::types::apply::element;
use crate::types::map::grow_map::encode_pairs;
use crate::{Dot, DotRun, DotSet, DotStore, Edit, EditError, Element, GMap, OrMap, Place, Removable, Undoing, Value};

#[derive(Clone, Default)]
pub(super) struct Dated<V> {
    pub(super) value: V,
    /// Ascending by deadline, and none is empty. There are several only after concurrent edits.
    parts: SmallVec<[Part; 1]>,
}

/// The dots that were written with one deadline.
#[derive(Clone)]
struct Part {
    deadline_ms: u64,
    dots: DotSet,
}

/// The place of an entry in the value, and its deadline.
#[derive(Clone, PartialEq, Debug)]
pub struct DatedPlace<P> {
    deadline_ms: u64,
    inner: P,
}

impl<P: Place> Place for DatedPlace<P> {
    const AXES: u8 = P::AXES;

    fn along(&self, axis: u8, steps: u32) -> Self {
        Self { deadline_ms: self.deadline_ms, inner: self.inner.along(axis, steps) }
    }

    fn is_move(&self) -> bool {
        self.inner.is_move()
    }
}

impl<V: Removable> Dated<V> {
    /// The deadline of the key: the latest of its entries.
    pub(super) fn deadline_ms(&self) -> u64 {
        self.parts.last().map_or(0, |part| part.deadline_ms)
    }

    /// Ascending.
    pub(super) fn deadlines_ms(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.parts.iter().map(|part| part.deadline_ms)
    }

    pub(super) fn add_dots_to(&self, dots: &mut DotSet) {
        self.parts.iter().for_each(|part| _ = dots.union_with(&part.dots));
    }

    fn position(&self, deadline_ms: u64) -> Result<usize, usize> {
        self.parts.binary_search_by_key(&deadline_ms, |part| part.deadline_ms)
    }

    fn note(&mut self, dots: DotRun, deadline_ms: u64) {
        let at = self.position(deadline_ms).unwrap_or_else(|at| {
            self.parts.insert(at, Part { deadline_ms, dots: DotSet::new() });
            at
        });
        self.parts[at].dots.insert_dots(dots);
    }

    fn forget(&mut self, dots: DotRun, deadline_ms: u64) {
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
        let mut ends = Vec::new();
        for (at, part) in self.parts.iter().enumerate() {
            ends.extend(part.dots.runs().map(|(replica, _, last)| (Dot::known(replica, last), at)));
        }
        ends.order_by_key(|(last, _)| *last);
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

    /// Appends one value for each deadline.
    fn split_into<'s>(&'s self, values: &mut Vec<Cow<'s, V>>) {
        if self.parts.len() == 1 {
            return values.push(Cow::Borrowed(&self.value));
        }
        let start = values.len();
        values.resize_with(start + self.parts.len(), Cow::default);
        self.visit_parts(&mut |dots, at, place| _ = values[start + at].to_mut().graft_from(dots, &self.value, &place));
    }

    /// The reverse of [`split_into`](Self::split_into). `None` if a dot is there twice.
    fn joined(mut parts: GMap<u64, V>) -> Option<Self> {
        let mut deadlines = Vec::from_iter(parts.values.slots().map(|(slot, (deadline_ms, _))| (*deadline_ms, slot)));
        deadlines.order();
        let (mut whole, mut seen, mut are_distinct) = (Self::default(), DotSet::new(), true);
        for (nth, (deadline_ms, slot)) in deadlines.into_iter().enumerate() {
            let part = core::mem::take(parts.values.at_mut(slot));
            part.visit(&mut |dots, place| {
                are_distinct &= seen.is_disjoint(&DotSet::from_iter([dots]));
                seen.insert_dots(dots);
                whole.note(dots, deadline_ms);
                if nth > 0 && are_distinct {
                    whole.value.graft_from(dots, &part, &place);
                }
            });
            if nth == 0 {
                whole.value = part;
            }
        }
        are_distinct.then_some(whole)
    }
}

impl<V: Removable> DotStore for Dated<V> {
    type Entry = (u64, V::Entry);
    type Place = DatedPlace<V::Place>;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrMap;

    fn plain_shape() -> Shape {
        OrMap::<u64, V>::plain_shape()
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        add_row_like::<OrMap<u64, V>, Self>(self, row, visit)
    }

    fn write_plain(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        if let Some(rows) = at.new_keys() {
            return edit.add_keys(rows, at.times);
        }
        if let (None, Op::Remove(Step::Key(key))) = (at.below(), at.op) {
            let deadline_ms = element(key)?;
            let dots = edit.view().and_then(|dated| Some(dated.parts[dated.position(deadline_ms).ok()?].dots.clone()));
            edit.retire_dots(&dots.unwrap_or_default());
            return Ok(None);
        }
        let (key, at) = at.below().ok_or(EditError::NoSuchNode)?;
        V::write_plain(
            &mut edit.inside(element::<u64>(&key)?, |dated, _| Some(&dated.value), |ms, entry| (*ms, entry)),
            at,
        )
    }

    fn map_key(key: &dyn core::any::Any) -> Option<Value> {
        OrMap::<u64, V>::map_key(key)
    }

    fn with_seed(seed: u64) -> Self {
        Self { value: V::with_seed(seed), parts: SmallVec::new() }
    }

    fn is_bottom(&self) -> bool {
        self.parts.is_empty()
    }

    fn graft(&mut self, dot: Dot, (deadline_ms, entry): Self::Entry) -> Self::Place {
        self.note(DotRun::known(dot, V::span(&entry)), deadline_ms);
        DatedPlace { deadline_ms, inner: self.value.graft(dot, entry) }
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        self.note(dots, place.deadline_ms);
        DatedPlace { deadline_ms: place.deadline_ms, inner: self.value.graft_from(dots, &from.value, &place.inner) }
    }

    fn kinds_of(entry: &Self::Entry, kinds: &mut Vec<Kind>) {
        OrMap::<u64, V>::kinds_of(entry, kinds);
    }

    fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
        OrMap::<u64, V>::weigh(entry, levels)
    }

    fn span((_, entry): &Self::Entry) -> u64 {
        V::span(entry)
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.prune_run(dot.into(), place);
    }

    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        self.value.prune_run(dots, &place.inner);
        self.forget(dots, place.deadline_ms);
    }

    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        self.value.take_back(dots, &place.inner);
        self.forget(dots, place.deadline_ms);
    }

    fn forget_removed(&mut self) {
        self.value.forget_removed();
    }

    fn entry(&self, dot: Dot, place: &Self::Place) -> Self::Entry {
        (place.deadline_ms, self.value.entry(dot, &place.inner))
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        self.visit_parts(&mut |dots, at, inner| {
            visit(dots, DatedPlace { deadline_ms: self.parts[at].deadline_ms, inner })
        });
    }

    fn locate(&self, dots: DotRun, place: &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        self.value.locate(dots, &place.inner, visit);
    }

    /// Each deadline that has entries shows the whole value.
    fn observe(&self, (deadline_ms, entry): &Self::Entry, path: &mut Path) -> Observed {
        path.push(Step::Key(deadline_ms.to_value()));
        match self.position(*deadline_ms) {
            Ok(_) => self.value.observe(entry, path),
            Err(_) => V::default().observe(entry, path),
        }
    }

    fn undo((_, entry): &mut Self::Entry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        V::undo(entry, now.map(|dated| &dated.value), removed.map(|dated| &dated.value), undoing);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        let (mut deadlines, mut values) = (Vec::new(), Vec::new());
        for store in stores {
            to.varint(store.parts.len() as u64);
            deadlines.extend(store.parts.iter().map(|part| &part.deadline_ms));
            store.split_into(&mut values);
        }
        encode_pairs::<u64, V>(&deadlines, &Vec::from_iter(values.iter().map(|value| &**value)), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let stores: Option<_> = GMap::decode_many(count, from)?.into_iter().map(Self::joined).collect();
        stores.ok_or_else(|| from.error(DecodeErrorKind::DotTwice))
    }

    fn heap_bytes(&self) -> usize {
        let parts = if self.parts.spilled() { self.parts.capacity() * size_of::<Part>() } else { 0 };
        self.value.heap_bytes() + parts + self.parts.iter().map(|part| part.dots.heap_bytes()).sum::<usize>()
    }
}

impl<V: Removable + PartialEq> PartialEq for Dated<V> {
    fn eq(&self, other: &Self) -> bool {
        self.deadline_ms() == other.deadline_ms() && self.value == other.value
    }
}
