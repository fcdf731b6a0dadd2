//! A value of an [`OrMap`](crate::OrMap) together with the marks of its key.

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::data::change::{Extent, Observed, Path};
use crate::state::marks::KeyMark;
use crate::state::query::Undoing;
use crate::state::store::{DotStore, Place, Removable};
use crate::types::map::marked::Standing;
use crate::types::record::NodePlace;
use crate::{Document, Edit};

/// A value with the marks of its key. A struct has them among its own fields.
///
/// The map answers all that depends on the marks, and encodes those that lie beside their values.
#[derive(Clone, Default)]
pub(crate) struct Marked<V> {
    pub(super) value: V,
    /// The marks of a value that is no struct. It is never empty.
    pub(super) beside: Option<Box<Document>>,
}

/// An entry under a key.
#[derive(Clone, PartialEq, Debug)]
pub enum MarkedEntry<E> {
    /// An entry of the value.
    Value(E),
    /// A mark beside the value.
    Beside(KeyMark),
}

/// The place of an entry under a key.
#[derive(Clone, PartialEq)]
pub enum MarkedPlace<P> {
    /// A place in the value.
    Value(P),
    /// The slot of one of the two flags beside the value, and the slot in that flag.
    Beside(u8, SlotId),
}

impl<P> MarkedPlace<P> {
    fn beside((field, place): <Document as DotStore>::Place) -> Self {
        let NodePlace::EwFlag(slot) = place else { unreachable!("a mark is a flag") };
        Self::Beside(field.number() as u8, slot)
    }
}

fn place_of_flag(field: u8, slot: SlotId) -> <Document as DotStore>::Place {
    (SlotId::new(field.into()), NodePlace::EwFlag(slot))
}

impl<P: Place> Place for MarkedPlace<P> {
    const AXES: u8 = P::AXES;

    #[inline]
    fn along(&self, axis: u8, steps: u32) -> Self {
        match self {
            Self::Value(place) => Self::Value(place.along(axis, steps)),
            beside => beside.clone(),
        }
    }

    fn is_move(&self) -> bool {
        matches!(self, Self::Value(place) if place.is_move())
    }
}

impl<V: Removable> Marked<V> {
    /// Whether the key has marks that lie beside the value.
    pub(super) const IS_BESIDE: bool = V::KIND.has_key_marks() && !matches!(V::KIND, Kind::Record);

    pub(super) fn marks(&self) -> Option<&Document> {
        if Self::IS_BESIDE { self.beside.as_deref() } else { self.value.untyped() }
    }

    #[inline]
    pub(super) fn standing(&self) -> Standing {
        if !Self::IS_BESIDE && !V::HOLDS_MARKS {
            return Standing::Unmarked;
        }
        self.marks().and_then(|marks| marks.marked_standing(V::KIND)).unwrap_or(Standing::Unmarked)
    }

    /// Returns the value, unless its key was removed.
    #[inline]
    pub(super) fn shown(&self) -> Option<&V> {
        if self.standing().is_shown() { Some(&self.value) } else { None }
    }

    fn stored_beside(&self) -> &Document {
        self.beside.as_deref().expect("a place names a stored mark")
    }

    fn remove_marks(&mut self, dots: DotRun, field: u8, slot: SlotId) {
        if let Some(marks) = self.beside.as_deref_mut() {
            marks.prune_run(dots, &place_of_flag(field, slot));
        }
        self.beside.take_if(|marks| marks.is_bottom());
    }
}

impl<V: Removable> DotStore for Marked<V> {
    type Entry = MarkedEntry<V::Entry>;
    type Place = MarkedPlace<V::Place>;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = V::KIND;
    const CHECKS_SPELLING: bool = V::CHECKS_SPELLING;

    fn mark_entry(mark: KeyMark) -> Option<Self::Entry> {
        if Self::IS_BESIDE { Some(MarkedEntry::Beside(mark)) } else { V::mark_entry(mark).map(MarkedEntry::Value) }
    }

    #[inline]
    fn as_mark(entry: &Self::Entry) -> Option<KeyMark> {
        match entry {
            MarkedEntry::Value(entry) => V::as_mark(entry),
            MarkedEntry::Beside(mark) => Some(*mark),
        }
    }

    fn with_seed(seed: u64) -> Self {
        Self { value: V::with_seed(seed), beside: None }
    }

    #[inline]
    fn is_bottom(&self) -> bool {
        self.value.is_bottom() && self.beside.is_none()
    }

    #[inline]
    fn graft(&mut self, dot: Dot, entry: Self::Entry) -> Self::Place {
        match entry {
            MarkedEntry::Value(entry) => MarkedPlace::Value(self.value.graft(dot, entry)),
            MarkedEntry::Beside(mark) => {
                let marks: &mut Document = self.beside.get_or_insert_default();
                MarkedPlace::beside(marks.graft(dot, mark.field()))
            }
        }
    }

    #[inline]
    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        match *place {
            MarkedPlace::Value(ref place) => MarkedPlace::Value(self.value.graft_from(dots, &from.value, place)),
            MarkedPlace::Beside(field, slot) => {
                let marks: &mut Document = self.beside.get_or_insert_default();
                MarkedPlace::beside(marks.graft_from(dots, from.stored_beside(), &place_of_flag(field, slot)))
            }
        }
    }

    fn add_row(
        &mut self,
        row: &mut crate::state::rows::RowReader<'_>,
        _: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        self.value.add_row(row, None, &mut |dots, place| visit(dots, MarkedPlace::Value(place)))
    }

    fn graft_store(
        &mut self,
        way: &Self::Entry,
        depth: usize,
        built: &mut crate::state::edit::fill::Built<'_>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> bool {
        let MarkedEntry::Value(way) = way else { return false };
        built.graft(&mut self.value, way, depth, &mut |dots, place| visit(dots, MarkedPlace::Value(place)))
    }

    fn kinds_of(entry: &Self::Entry, kinds: &mut Vec<Kind>) {
        if let Some(mark) = Self::as_mark(entry) {
            kinds.extend(mark.kinds());
        } else if let MarkedEntry::Value(entry) = entry {
            V::kinds_of(entry, kinds);
        }
    }

    #[inline]
    fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
        match entry {
            MarkedEntry::Value(entry) => V::weigh(entry, levels),
            MarkedEntry::Beside(mark) => Document::weigh(&mark.field(), levels),
        }
    }

    #[inline]
    fn check_readable(entry: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        if let MarkedEntry::Value(entry) = entry { V::check_readable(entry, is_in_struct) } else { Ok(()) }
    }

    #[inline]
    fn span(entry: &Self::Entry) -> u64 {
        if let MarkedEntry::Value(entry) = entry { V::span(entry) } else { 1 }
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.prune_run(dot.into(), place);
    }

    #[inline]
    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        match *place {
            MarkedPlace::Value(ref place) => self.value.prune_run(dots, place),
            MarkedPlace::Beside(field, slot) => self.remove_marks(dots, field, slot),
        }
    }

    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        match *place {
            MarkedPlace::Value(ref place) => self.value.take_back(dots, place),
            MarkedPlace::Beside(field, slot) => self.remove_marks(dots, field, slot),
        }
    }

    fn forget_removed(&mut self) {
        self.value.forget_removed();
    }

    #[inline]
    fn entry(&self, dot: Dot, place: &Self::Place) -> Self::Entry {
        match *place {
            MarkedPlace::Value(ref place) => MarkedEntry::Value(self.value.entry(dot, place)),
            MarkedPlace::Beside(field, slot) => {
                let flag = self.stored_beside().entry(dot, &place_of_flag(field, slot));
                MarkedEntry::Beside(KeyMark::of_entry(&flag).expect("only marks lie beside a value"))
            }
        }
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        self.value.visit(&mut |dots, place| visit(dots, MarkedPlace::Value(place)));
        if let Some(marks) = self.beside.as_deref() {
            marks.visit(&mut |dots, place| visit(dots, MarkedPlace::beside(place)));
        }
    }

    fn locate(&self, dots: DotRun, place: &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        if let (Some(value), MarkedPlace::Value(place)) = (self.shown(), place) {
            value.locate(dots, place, visit);
        }
    }

    fn observe(&self, entry: &Self::Entry, path: &mut Path) -> Observed {
        match (entry, self.shown()) {
            (MarkedEntry::Value(inner), Some(value)) if V::as_mark(inner).is_none() => value.observe(inner, path),
            (MarkedEntry::Value(inner), None) if V::as_mark(inner).is_none() => V::default().observe(inner, path),
            _ if self.is_bottom() => Observed::Absent,
            _ => self.standing().observed(),
        }
    }

    fn undo(entry: &mut Self::Entry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        if let MarkedEntry::Value(entry) = entry {
            V::undo(entry, now.map(|it| &it.value), removed.map(|it| &it.value), undoing);
        }
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        debug_assert!(stores.iter().all(|store| store.beside.is_none()));
        V::encode_many(&stores.iter().map(|store| &store.value).collect::<Vec<_>>(), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(V::decode_many(count, from)?.into_iter().map(|value| Self { value, beside: None }).collect())
    }

    fn encode_one(dot: Dot, entry: &Self::Entry, to: &mut Encoder<'_>) -> Option<()> {
        let MarkedEntry::Value(entry) = entry else { return None };
        V::encode_one(dot, entry, to)
    }

    fn decode_one(from: &mut Decoder<'_>) -> Option<(Dot, Self::Entry)> {
        V::decode_one(from).map(|(dot, entry)| (dot, MarkedEntry::Value(entry)))
    }

    fn heap_bytes(&self) -> usize {
        self.value.heap_bytes() + self.beside.as_ref().map_or(0, DotStore::heap_bytes)
    }
}
