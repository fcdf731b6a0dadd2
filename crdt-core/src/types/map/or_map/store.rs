//! An [`OrMap`] as a store: its entries, its answers to queries, and its bytes.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::value::{Marked, MarkedEntry, MarkedPlace};
use super::{OrMap, Values};
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::data::change::{Extent, Observed, Path};
use crate::state::marks::KeyMark;
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Removable};
use crate::types::map::key_order;
use crate::types::map::marked::{At, MarkedKeys, Next, Standing};
use crate::value::Element;
use crate::{Document, Edit};

impl<K: Element, V: Removable> OrMap<K, V> {
    /// Whether its keys have marks. A record of the user's own has no place for them.
    pub(crate) const HAS_MARKS: bool = Marked::<V>::IS_BESIDE || V::HOLDS_MARKS;

    /// Makes a map of these values, and finds the removed keys among them.
    fn of(values: Values<K, V>) -> Self {
        let mut removed = BTreeSet::new();
        if Self::HAS_MARKS {
            removed.extend(values.values.slots().filter(|(_, (_, it))| it.shown().is_none()).map(|(slot, _)| slot));
        }
        Self { values, removed }
    }

    /// Notes whether the key in a slot is a removed one, after its entries have changed.
    #[inline]
    fn index(&mut self, slot: SlotId, is_stored: bool) {
        if !Self::HAS_MARKS {
            return;
        }
        if is_stored && self.values.values.at(slot).1.shown().is_none() {
            self.removed.insert(slot);
        } else {
            self.removed.remove(&slot);
        }
    }
}

impl<K: Element, V: Removable> MarkedKeys for OrMap<K, V> {
    type Key = K;

    fn standing(&self, key: &K, _: Kind) -> Standing {
        self.values.get(key).map_or(Standing::Absent, Marked::standing)
    }

    fn marks_of(&self, key: &K) -> Option<&Document> {
        self.values.get(key)?.marks()
    }

    fn visit_key(&self, key: &K, _: Kind, visit: &mut dyn FnMut(DotRun)) {
        if let Some(value) = self.values.get(key) {
            value.visit(&mut |dots, _| visit(dots));
        }
    }

    fn entry_of_mark(key: &K, mark: KeyMark) -> Self::Entry {
        (key.clone(), Marked::<V>::mark_entry(mark).expect("the keys of this map have marks"))
    }
}

impl<K: Element, V: Removable> DotStore for OrMap<K, V> {
    type Entry = (K, MarkedEntry<V::Entry>);
    type Place = (SlotId, MarkedPlace<V::Place>);
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrMap;
    const CHECKS_SPELLING: bool = V::CHECKS_SPELLING;

    crate::types::apply::plain_methods!();

    fn map_key(key: &dyn core::any::Any) -> Option<crate::Value> {
        Values::<K, V>::map_key(key)
    }

    fn with_seed(seed: u64) -> Self {
        Self { values: Values::with_seed(seed), removed: BTreeSet::new() }
    }

    fn is_bottom(&self) -> bool {
        self.values.is_bottom()
    }

    #[inline]
    fn graft(&mut self, dot: Dot, entry: Self::Entry) -> Self::Place {
        let place = self.values.graft(dot, entry);
        self.index(place.0, true);
        place
    }

    #[inline]
    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        let place = self.values.graft_from(dots, &from.values, place);
        self.index(place.0, true);
        place
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        first: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        if !row.tag().has_marks() {
            return self.values.add_row(row, first, visit);
        }

        while row.has_more() {
            let key = row.element()?;
            row.read_tag().filter(|kind| *kind == V::KIND && kind.has_key_marks())?;
            let mark = Marked::<V>::mark_entry(KeyMark::created(V::KIND))?;
            self.values.add_under(key, |slot, value| {
                let visit = &mut |dots, place| visit(dots, (slot, place));
                row.graft(value, mark, visit);
                value.add_row(row, None, visit)
            })?;
        }
        Some(())
    }

    fn graft_store(
        &mut self,
        way: &Self::Entry,
        depth: usize,
        built: &mut crate::state::edit::fill::Built<'_>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> bool {
        self.values.graft_store(way, depth, built, visit)
    }

    fn kinds_of((_, entry): &Self::Entry, kinds: &mut Vec<Kind>) {
        kinds.push(Self::KIND);
        Marked::<V>::kinds_of(entry, kinds);
    }

    #[inline]
    fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
        Values::<K, V>::weigh(entry, levels)
    }

    #[inline]
    fn check_readable(entry: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        Values::<K, V>::check_readable(entry, is_in_struct)
    }

    fn span(entry: &Self::Entry) -> u64 {
        Values::<K, V>::span(entry)
    }

    #[inline]
    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        self.prune_run(dot.into(), place);
    }

    #[inline]
    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        let before = self.values.len();
        self.values.prune_run(dots, place);
        self.index(place.0, self.values.len() == before);
    }

    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        let before = self.values.len();
        self.values.take_back(dots, place);
        self.index(place.0, self.values.len() == before);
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
        let (key, inner) = &mut *entry;
        let at = At { key: &*key, kind: V::KIND, mark: Marked::<V>::as_mark(inner) };
        let next = if Self::HAS_MARKS { at.answer(now, removed, undoing) } else { Next::PassOn };
        match next {
            Next::PassOn => Values::undo(entry, now.map(|map| &map.values), removed.map(|map| &map.values), undoing),
            Next::Stop => {}
            Next::Become(mark) => {
                let mut kinds = Vec::new();
                Marked::<V>::kinds_of(inner, &mut kinds);
                undoing.became = Some((mark, kinds.len()));
                *entry = Self::entry_of_mark(key, mark);
            }
        }
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        if Marked::<V>::IS_BESIDE {
            return encode_beside(stores, to);
        }
        Values::encode_many(&stores.iter().map(|map| &map.values).collect::<Vec<_>>(), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let all = if Marked::<V>::IS_BESIDE { decode_beside(count, from) } else { Values::decode_many(count, from) };
        Ok(all?.into_iter().map(Self::of).collect())
    }

    fn encode_one(dot: Dot, entry: &Self::Entry, to: &mut Encoder<'_>) -> Option<()> {
        Values::<K, V>::encode_one(dot, entry, to)
    }

    fn decode_one(from: &mut Decoder<'_>) -> Option<(Dot, Self::Entry)> {
        Values::<K, V>::decode_one(from)
    }

    fn heap_bytes(&self) -> usize {
        self.values.heap_bytes() + 2 * size_of::<SlotId>() * self.removed.len()
    }
}

/// One of the two stores that a key has if its marks lie beside its value.
enum Part<V, M> {
    Value(V),
    Marks(M),
}

/// Whether the marks of a key, which are a record, are encoded before its value.
fn marks_come_first<V: Removable>() -> bool {
    Kind::Record < V::KIND
}

/// Encodes maps as a map without Rust types does: a key stands once for each of its parts, in the order of their kinds,
/// and neighbouring parts of one kind are encoded together.
fn encode_beside<K: Element, V: Removable>(maps: &[&OrMap<K, V>], to: &mut Encoder<'_>) {
    let mut keys = Vec::new();
    let mut parts = Vec::new();
    for map in maps {
        let before = keys.len();
        for (key, Marked { value, beside }) in key_order::sorted(&map.values.values, to) {
            let mut both = [(!value.is_bottom()).then_some(Part::Value(value)), beside.as_deref().map(Part::Marks)];
            if marks_come_first::<V>() {
                both.reverse();
            }
            for part in both.into_iter().flatten() {
                keys.push(key);
                parts.push(part);
            }
        }
        to.varint((keys.len() - before) as u64);
    }

    to.column(&keys);
    for stretch in parts.chunk_by(|one, other| core::mem::discriminant(one) == core::mem::discriminant(other)) {
        let mut values = Vec::new();
        let mut marks = Vec::new();
        for part in stretch {
            match *part {
                Part::Value(value) => values.push(value),
                Part::Marks(record) => marks.push(record),
            }
        }

        to.varint(stretch.len() as u64);
        if marks.is_empty() {
            to.kind(V::KIND);
            V::encode_many(&values, to);
        } else {
            to.kind(Kind::Record);
            Document::encode_many(&marks, to);
        }
    }
}

/// Decodes what [`encode_beside`] has written.
fn decode_beside<K: Element, V: Removable>(
    count: usize,
    from: &mut Decoder<'_>,
) -> Result<Vec<Values<K, V>>, DecodeError> {
    let sizes = from.sizes(count)?;
    let total = sizes.iter().sum();
    let mut keys = key_order::read::<K>(&sizes, from)?.into_iter();
    let mut parts = decode_parts::<V>(total, from)?.into_iter();

    let mut maps = Vec::new();
    for size in sizes {
        let mut map = Values::<K, V>::with_seed(from.seed());
        for (key, part) in keys.by_ref().zip(parts.by_ref()).take(size) {
            let must_be_first = matches!(part, Part::Marks(_)) == marks_come_first::<V>();
            map.add_under(key, |_, stored| {
                let is_first = stored.is_bottom();
                let is_new = match part {
                    Part::Value(value) => core::mem::replace(&mut stored.value, value).is_bottom(),
                    Part::Marks(marks) => stored.beside.replace(Box::new(marks)).is_none(),
                };
                if !is_new {
                    return Err(from.error(DecodeErrorKind::KeyTwice));
                }
                from.spelled(is_first || !must_be_first)
            })?;
        }
        maps.push(map);
    }
    Ok(maps)
}

/// Decodes `total` parts. They come in the longest stretches of one kind, each after its length and that kind.
fn decode_parts<V: Removable>(total: usize, from: &mut Decoder<'_>) -> Result<Vec<Part<V, Document>>, DecodeError> {
    let mut parts = Vec::new();
    let mut kind_before = None;
    while parts.len() < total {
        let len = from.varint()?;
        if len == 0 || len > (total - parts.len()) as u64 {
            return Err(from.error(DecodeErrorKind::TooShort));
        }

        let kind = from.kind()?;
        from.spelled(kind_before.replace(kind) != Some(kind))?;
        if kind == V::KIND {
            parts.extend(from.deeper(|from| V::decode_many(len as usize, from))?.into_iter().map(Part::Value));
        } else if kind == Kind::Record {
            parts.extend(from.deeper(|from| Document::decode_many(len as usize, from))?.into_iter().map(Part::Marks));
        } else {
            return Err(from.error(DecodeErrorKind::OtherKind));
        }
    }

    for part in &parts {
        let error = match part {
            Part::Value(value) if value.is_bottom() => DecodeErrorKind::NotCanonical,
            Part::Marks(marks) if marks.is_bottom() => DecodeErrorKind::NotCanonical,
            Part::Marks(marks) if !marks.has_only_marks_of(V::KIND) => DecodeErrorKind::OtherKind,
            _ => continue,
        };
        return Err(from.error(error));
    }
    Ok(parts)
}
