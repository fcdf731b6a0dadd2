//! The trait for data types that live inside a [`Causal`](crate::Causal).

use core::fmt::Debug;

use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::collections::slab::SlotId;
use crate::data::change::{Extent, Observed, Path};
use crate::data::shape::{Shape, Type};
use crate::state::marks::KeyMark;
use crate::state::patch::Writing;
use crate::state::query::{Moves, Query, Undoing};
use crate::state::rows::RowReader;
use crate::types::counter::{BoundedCounter, Rights};
use crate::{Edit, EditError, Timestamp};

/// A data type that can be edited and merged inside a [`Causal`](crate::Causal) (Almeida, Shoker, Baquero 2018, section
/// 7). You need this trait only to write a type of your own.
///
/// A store is a set of *entries*, each named by one dot. An entry holds the whole effect of one write: the path to the
/// place it changes, and the value there. [`Causal`](crate::Causal) alone decides which entries the store holds. The
/// store keeps them in a form that is fast to read. A merge calls [`graft`](Self::graft) and [`prune`](Self::prune)
/// only for dots in which the two sides differ, however large the state is.
///
/// [`graft`](Self::graft) returns the entry's [`Place`]: a slot, or one slot per level in nested stores. The index of
/// live dots remembers the place, so that the entry can be found later without looking up its keys. A place stays valid
/// until its entry is pruned.
///
/// Consecutive dots often share a place, as the increments of one counter do. They are passed around as one [`DotRun`].
/// A store that keeps such a run as one thing also pays for it only once.
///
/// An implementation must keep two promises. Stores with equal entries read and encode the same, in whatever order the
/// entries were grafted. And `prune` undoes `graft`. The module `laws` (feature `laws`) tests both, and everything that
/// follows from them.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a store, so it cannot be edited and merged inside `Causal`",
    label = "not a store",
    note = "a type with its own `Merge` and serde's traits lives in `Merged<{Self}>` (feature `serde` of crdt-core), which keeps that merge",
    note = "a plain value lives in a register, such as `MvRegister<{Self}>`; see the table in `crdt_core::types`"
)]
pub trait DotStore: Default + Clone + 'static {
    /// The effect of one write, with the path to it. Deltas carry entries.
    type Entry: Clone + PartialEq + Debug;
    /// Where an entry is stored.
    type Place: Place;
    /// What the closure of an edit receives: `Edit<'a, Self>`, unless the type needs a cursor with methods of its own.
    type Cursor<'a>: From<Edit<'a, Self>>;

    /// The kind of container that the encoded bytes name.
    const KIND: Kind;

    /// Makes an empty store whose hash tables are keyed by `seed`.
    fn with_seed(seed: u64) -> Self;

    /// Returns whether the store has no entries. An absent key and an empty value are the same.
    fn is_bottom(&self) -> bool;

    /// Adds an entry under a dot that has none in this store. Returns the entry's place.
    fn graft(&mut self, dot: Dot, entry: Self::Entry) -> Self::Place;

    /// Copies entries from another store. They share one place there and will share one place here, which is returned.
    ///
    /// The result is the same as calling `graft(dot, from.entry(dot, place))` for each dot. An implementation may be
    /// faster.
    #[inline]
    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        let first = dots.first();
        let here = self.graft(first, from.entry(first, place));
        for steps in 1..dots.len() {
            let dot = Dot::known(first.replica(), first.counter() + steps);
            self.graft(dot, from.entry(dot, place));
        }
        here
    }

    /// Adds the entries of the body at which a reader of [rows](crate::internal::Rows) stands, and calls `visit` with their dots and
    /// places. `first` is the entry of the first dot, if the caller knows it. A list or a tree puts the rows where that says.
    ///
    /// Returns `None` if the rows were meant for another type. What it has visited until then stays.
    #[doc(hidden)]
    fn add_row(
        &mut self,
        _row: &mut RowReader<'_>,
        _first: Option<&Self::Entry>,
        _visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        None
    }

    /// Passes rows on to the part that this entry leads into, so many levels below; see [`Built`](crate::internal::Built).
    #[doc(hidden)]
    fn graft_store(
        &mut self,
        _way: &Self::Entry,
        _depth: usize,
        _built: &mut crate::state::edit::fill::Built<'_>,
        _visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> bool {
        false
    }

    /// Whether it may have items, nodes or keys whose content can move as a whole; see `state/contents.rs`. A store that
    /// holds others passes this and the next two on.
    #[doc(hidden)]
    const HAS_CONTENTS: bool = false;

    /// Returns the content of the item, node or key that the entry at a place keeps there. Without a place, this store
    /// is the data of that item.
    #[doc(hidden)]
    fn content(&self, _place: Option<&Self::Place>) -> Option<&crate::Node> {
        None
    }

    /// Moves `content` in there, and calls `visit` with its dots and places. If there is none, it moves what is there out
    /// into `content`.
    #[doc(hidden)]
    fn move_content(
        &mut self,
        _place: Option<&Self::Place>,
        _content: &mut Option<crate::Node>,
        _visit: &mut dyn FnMut(DotRun, Self::Place),
    ) {
    }

    /// Adds the kind of each store that contains the entry, from this store to the innermost one. Together with the path
    /// they identify one place.
    fn kinds_of(_entry: &Self::Entry, kinds: &mut Vec<Kind>) {
        kinds.push(Self::KIND);
    }

    /// Estimates how many bytes an entry takes with its dot and its path, without encoding it.
    ///
    /// Returns `None` if no replica could decode the entry: a key or value in it is longer than
    /// [`VALUE_BYTES_MAX`](crate::codec::VALUE_BYTES_MAX), or this store and all in it are nested more than `levels`
    /// deep. An edit refuses such an entry.
    ///
    /// An implementation adds [`STORE_WEIGHT`](Self::STORE_WEIGHT) to the weight of its keys and values.
    fn weigh(_entry: &Self::Entry, levels: usize) -> Option<usize> {
        (levels > 0).then_some(Self::STORE_WEIGHT)
    }

    /// Checks that each key and value of an entry [reads back](crate::values::Element::check_readable). An edit refuses an entry
    /// that fails. A store passes this on to its elements, and to the store that the entry belongs to.
    ///
    /// # Errors
    /// The first error of an element.
    #[inline]
    fn check_readable(_entry: &Self::Entry, _is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        Ok(())
    }

    /// The estimated bytes of an entry in one store besides its keys and values: a dot, a timestamp or total, and its
    /// share of the column headers.
    const STORE_WEIGHT: usize = 16;

    /// Returns how many consecutive dots an entry takes when it is written: 1, except for a longer piece of text. It is
    /// grafted under the first of them. [`entry`](Self::entry) returns the part of each dot.
    fn span(_entry: &Self::Entry) -> u64 {
        1
    }

    /// Whether some entries can be [red](crate::types::Red). A store that holds others passes on what they say, here and in
    /// [`is_red`](Self::is_red).
    const HAS_RED: bool = false;

    /// Returns whether an entry belongs to [`Red`](crate::types::Red) data, which only edits in one order can write.
    fn is_red(_entry: &Self::Entry) -> bool {
        false
    }

    /// Returns the [`BoundedCounter`] in which such an entry lies, and the row in the entry. `None` if it lies in another
    /// data type, or if there is nothing at its place.
    ///
    /// A store that holds others asks the one that the entry belongs to. Replicas find a counter in this way when they
    /// ask each other for rights; see [`Causal::grant_rights`](crate::Causal::grant_rights).
    fn rights_at<'s, 'e>(&'s self, _entry: &'e mut Self::Entry) -> Option<(&'s BoundedCounter, &'e mut Rights)> {
        None
    }

    /// Returns the fields of a record that have no Rust type: all of a [`Document`](crate::Document), and those that a struct
    /// of [`fields!`](crate::fields) does not declare. `None` if this store is no record.
    ///
    /// Replicas keep their own facts about the data there, such as who votes on it.
    fn untyped(&self) -> Option<&crate::Document> {
        None
    }

    /// Whether it is a record that keeps the marks of its key among its [untyped](Self::untyped) fields.
    #[doc(hidden)]
    const HOLDS_MARKS: bool = false;

    /// Returns the entry of this record that is a mark on its key, or `None` if it has no place for one.
    #[doc(hidden)]
    fn mark_entry(_mark: KeyMark) -> Option<Self::Entry> {
        None
    }

    /// Returns the mark that an entry of this record is, if any.
    #[doc(hidden)]
    fn as_mark(_entry: &Self::Entry) -> Option<KeyMark> {
        None
    }

    /// Whether it is or contains an [`ExpiringMap`](crate::ExpiringMap). A store that holds others passes on what they say,
    /// here and in `find_expired`.
    #[doc(hidden)]
    const HAS_DEADLINES: bool = false;

    /// Adds the dots under expired keys to `dots`, and counts `keys_left` down for each key. It stops at 0.
    #[doc(hidden)]
    fn find_expired(&self, _now: Timestamp, _keys_left: &mut usize, _dots: &mut DotSet) {}

    /// Removes the entry of a dot.
    fn prune(&mut self, dot: Dot, place: &Self::Place);

    /// Removes the entries of dots that share one place.
    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        for dot in dots.iter() {
            self.prune(dot, place);
        }
    }

    /// Removes the entries of dots that share one place, as if they had never been there: the edit that wrote them has
    /// removed them again, or was undone.
    ///
    /// A store that remembers something of what was removed does not do so here.
    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        self.prune_run(dots, place);
    }

    /// Forgets where removed elements of texts and lists stood. A store that holds others passes this on to all of them.
    fn forget_removed(&mut self) {}

    /// Returns a copy of the entry of a dot.
    fn entry(&self, dot: Dot, place: &Self::Place) -> Self::Entry;

    /// Calls `visit` with every dot and its place, in any order. Consecutive dots that share a place may be passed as
    /// one run.
    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place));

    /// Like [`visit`](Self::visit), without the places. A store that has to allocate them can save that.
    #[doc(hidden)]
    fn visit_dots(&self, visit: &mut dyn FnMut(DotRun)) {
        self.visit(&mut |dots, _| visit(dots));
    }

    /// Makes room for about `additional` more entries, if the store can make use of that.
    fn reserve(&mut self, _additional: usize) {}

    /// Returns what a reader sees at the entry's place, and appends the way there to `path`.
    fn observe(&self, entry: &Self::Entry, path: &mut Path) -> Observed;

    /// Calls `visit` for each piece of a text or list that dots at one place stand for: with what is before the piece,
    /// its length and its text. It skips characters that another dot covers. Any other store has no such pieces.
    ///
    /// A store that passes this on must also pass on [`undo`](Self::undo), which finds the dots that cover each other.
    fn locate(&self, _dots: DotRun, _place: &Self::Place, _visit: &mut dyn FnMut(Extent, Extent, &str)) {}

    /// Answers a query about an entry. Undo, change reports, the report of conflicts and erasure all ask here. `now` is this store
    /// in the state, and `removed` is this store among the entries that a [`History`](crate::undo::History) holds.
    ///
    /// A store that holds others must pass every call on to the one that the entry belongs to. A store whose writes replace each
    /// other calls [`Undoing::rivals`]. By default, an undo writes the entry again as it was.
    ///
    /// A replica that reissues its edits calls this too, to move the entry to another id. It refuses a store that keeps the
    /// default. If your entries mean the same under any dot, an empty method allows it.
    fn undo(_entry: &mut Self::Entry, _now: Option<&Self>, _removed: Option<&Self>, undoing: &mut Undoing) {
        if let Query::Reissue(reissue) = &mut undoing.query {
            reissue.moves = Moves::Never;
        }
    }

    /// Returns the types that it has as [plain data](crate::plain). By default it reads as its bytes say, and cannot be assigned.
    #[must_use]
    fn plain_shape() -> Shape {
        Shape::new(Type::Any)
    }

    /// Makes one edit of a patch. Returns the id of the item or node that it creates.
    #[doc(hidden)]
    fn write_plain(_edit: &mut Edit<'_, Self>, _at: Writing<'_>) -> Result<Option<Dot>, EditError> {
        Err(EditError::NoSuchNode)
    }

    /// Returns the key of a map that a cursor [inside](Edit::inside) it was made with.
    #[doc(hidden)]
    fn map_key(_key: &dyn core::any::Any) -> Option<crate::Value> {
        None
    }

    /// Encodes several stores of this type, column by column. None of them is empty.
    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>);

    /// Decodes `count` stores that [`encode_many`](Self::encode_many) wrote.
    ///
    /// # Errors
    /// If the bytes are not `count` valid stores of this type.
    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError>;

    /// Whether [`decode_many`](Self::decode_many) refuses all bytes that [`encode_many`](Self::encode_many) would not
    /// write, if its decoder checks the spelling. A store that holds others passes on what they say. Where this is
    /// false, as for a store of the user's own, the outermost store is encoded again and compared.
    #[doc(hidden)]
    const CHECKS_SPELLING: bool = false;

    /// Writes what [`encode_many`](Self::encode_many) writes of a store with just this entry, without making the store. After
    /// `None`, the caller drops the bytes.
    #[doc(hidden)]
    fn encode_one(_dot: Dot, _entry: &Self::Entry, _to: &mut Encoder<'_>) -> Option<()> {
        None
    }

    /// Reads such bytes, if they are canonical. After `None`, the caller starts again with [`decode_many`](Self::decode_many).
    #[doc(hidden)]
    fn decode_one(_from: &mut Decoder<'_>) -> Option<(Dot, Self::Entry)> {
        None
    }

    /// Estimates the heap memory in use, in bytes.
    fn heap_bytes(&self) -> usize;
}

/// The methods of a [`DotStore`] that holds the entries of another one, at the same places. What is left to say is its
/// kind, its cursor, and how it is decoded.
macro_rules! store_around {
    ($field:ident: $inner:ty) => {
        type Entry = <$inner as $crate::dot_store::DotStore>::Entry;
        type Place = <$inner as $crate::dot_store::DotStore>::Place;

        const CHECKS_SPELLING: bool = <$inner as $crate::dot_store::DotStore>::CHECKS_SPELLING;
        const HAS_CONTENTS: bool = <$inner as $crate::dot_store::DotStore>::HAS_CONTENTS;

        fn with_seed(seed: u64) -> Self {
            Self { $field: <$inner as $crate::dot_store::DotStore>::with_seed(seed) }
        }

        fn is_bottom(&self) -> bool {
            self.$field.is_bottom()
        }

        #[inline]
        fn graft(&mut self, dot: $crate::clocks::Dot, entry: Self::Entry) -> Self::Place {
            self.$field.graft(dot, entry)
        }

        #[inline]
        fn graft_from(&mut self, dots: $crate::clocks::DotRun, from: &Self, place: &Self::Place) -> Self::Place {
            self.$field.graft_from(dots, &from.$field, place)
        }

        fn add_row(
            &mut self,
            row: &mut $crate::state::rows::RowReader<'_>,
            first: Option<&Self::Entry>,
            visit: &mut dyn FnMut($crate::clocks::DotRun, Self::Place),
        ) -> Option<()> {
            self.$field.add_row(row, first, visit)
        }

        fn graft_store(
            &mut self,
            way: &Self::Entry,
            depth: usize,
            built: &mut $crate::state::edit::fill::Built<'_>,
            visit: &mut dyn FnMut($crate::clocks::DotRun, Self::Place),
        ) -> bool {
            built.graft(&mut self.$field, way, depth, visit)
        }

        fn content(&self, place: Option<&Self::Place>) -> Option<&$crate::Node> {
            $crate::dot_store::DotStore::content(&self.$field, place)
        }

        fn move_content(
            &mut self,
            place: Option<&Self::Place>,
            content: &mut Option<$crate::Node>,
            visit: &mut dyn FnMut($crate::clocks::DotRun, Self::Place),
        ) {
            self.$field.move_content(place, content, visit);
        }

        fn kinds_of(entry: &Self::Entry, kinds: &mut ::alloc::vec::Vec<$crate::codec::Kind>) {
            let own = kinds.len();
            <$inner as $crate::dot_store::DotStore>::kinds_of(entry, kinds);
            kinds[own] = <Self as $crate::dot_store::DotStore>::KIND;
        }

        #[inline]
        fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
            <$inner as $crate::dot_store::DotStore>::weigh(entry, levels)
        }

        #[inline]
        fn check_readable(entry: &Self::Entry, is_in_struct: bool) -> Result<(), $crate::values::Unreadable> {
            <$inner as $crate::dot_store::DotStore>::check_readable(entry, is_in_struct)
        }

        #[inline]
        fn prune(&mut self, dot: $crate::clocks::Dot, place: &Self::Place) {
            self.$field.prune(dot, place);
        }

        #[inline]
        fn prune_run(&mut self, dots: $crate::clocks::DotRun, place: &Self::Place) {
            self.$field.prune_run(dots, place);
        }

        fn span(entry: &Self::Entry) -> u64 {
            <$inner as $crate::dot_store::DotStore>::span(entry)
        }

        fn take_back(&mut self, dots: $crate::clocks::DotRun, place: &Self::Place) {
            self.$field.take_back(dots, place);
        }

        fn forget_removed(&mut self) {
            self.$field.forget_removed();
        }

        fn locate(
            &self,
            dots: $crate::clocks::DotRun,
            place: &Self::Place,
            visit: &mut dyn FnMut($crate::changes::Extent, $crate::changes::Extent, &str),
        ) {
            self.$field.locate(dots, place, visit);
        }

        fn rights_at<'s, 'e>(
            &'s self,
            entry: &'e mut Self::Entry,
        ) -> Option<(&'s $crate::types::counter::BoundedCounter, &'e mut $crate::types::counter::Rights)> {
            self.$field.rights_at(entry)
        }

        fn entry(&self, dot: $crate::clocks::Dot, place: &Self::Place) -> Self::Entry {
            self.$field.entry(dot, place)
        }

        fn visit(&self, visit: &mut dyn FnMut($crate::clocks::DotRun, Self::Place)) {
            self.$field.visit(visit);
        }

        fn reserve(&mut self, additional: usize) {
            self.$field.reserve(additional);
        }

        fn observe(&self, entry: &Self::Entry, path: &mut $crate::changes::Path) -> $crate::changes::Observed {
            self.$field.observe(entry, path)
        }

        fn undo(
            entry: &mut Self::Entry,
            now: Option<&Self>,
            removed: Option<&Self>,
            undoing: &mut $crate::dot_store::Undoing,
        ) {
            let (now, removed) = (now.map(|store| &store.$field), removed.map(|store| &store.$field));
            <$inner as $crate::dot_store::DotStore>::undo(entry, now, removed, undoing);
        }

        fn encode_many(stores: &[&Self], to: &mut $crate::codec::Encoder<'_>) {
            let inner: alloc::vec::Vec<_> = stores.iter().map(|store| &store.$field).collect();
            <$inner as $crate::dot_store::DotStore>::encode_many(&inner, to);
        }

        fn encode_one(
            dot: $crate::clocks::Dot,
            entry: &Self::Entry,
            to: &mut $crate::codec::Encoder<'_>,
        ) -> Option<()> {
            <$inner as $crate::dot_store::DotStore>::encode_one(dot, entry, to)
        }

        fn decode_one(from: &mut $crate::codec::Decoder<'_>) -> Option<($crate::clocks::Dot, Self::Entry)> {
            <$inner as $crate::dot_store::DotStore>::decode_one(from)
        }

        fn heap_bytes(&self) -> usize {
            self.$field.heap_bytes()
        }
    };
}
pub(crate) use store_around;

/// Where a [`DotStore`] keeps an entry: `()` if there is only one place, a slot number, or for nested stores one slot
/// per level.
///
/// Consecutive edits of a replica mostly fill consecutive slots at one of these levels, which is called an *axis*.
/// Where places follow each other along an axis, the index of live dots stores only the first of them.
pub trait Place: Clone + PartialEq {
    /// The number of axes. They are numbered from 1, starting at the innermost level. All places along axis 0 are the
    /// same.
    const AXES: u8 = 0;

    /// Returns the place that lies `steps` further along an axis, wrapping around.
    #[must_use]
    fn along(&self, axis: u8, steps: u32) -> Self;

    /// Returns whether the entry at this place only says where an item of a [`List`](crate::List) was moved. Such an entry
    /// does not bring back a removed item that it lies in. A place that holds another one passes on what that says.
    fn is_move(&self) -> bool {
        false
    }
}

impl Place for () {
    #[inline]
    fn along(&self, _: u8, _: u32) {}
}

impl Place for u32 {
    const AXES: u8 = 1;

    #[inline]
    fn along(&self, axis: u8, steps: u32) -> Self {
        if axis == 1 { self.wrapping_add(steps) } else { *self }
    }
}

impl<P: Place> Place for (u32, P) {
    const AXES: u8 = 1 + P::AXES;

    #[inline]
    fn along(&self, axis: u8, steps: u32) -> Self {
        let (slot, inner) = self;
        if axis == Self::AXES { (slot.wrapping_add(steps), inner.clone()) } else { (*slot, inner.along(axis, steps)) }
    }

    fn is_move(&self) -> bool {
        self.1.is_move()
    }
}

impl Place for SlotId {
    const AXES: u8 = 1;

    #[inline]
    fn along(&self, axis: u8, steps: u32) -> Self {
        Self::new(self.number().along(axis, steps))
    }
}

impl<P: Place> Place for (SlotId, P) {
    const AXES: u8 = 1 + P::AXES;

    #[inline]
    fn along(&self, axis: u8, steps: u32) -> Self {
        let (slot, inner) = self;
        if axis == Self::AXES { (slot.wrapping_add(steps), inner.clone()) } else { (*slot, inner.along(axis, steps)) }
    }

    fn is_move(&self) -> bool {
        self.1.is_move()
    }
}

impl<P: Place> Place for Arc<P> {
    const AXES: u8 = P::AXES;

    fn along(&self, axis: u8, steps: u32) -> Self {
        Arc::new((**self).along(axis, steps))
    }

    fn is_move(&self) -> bool {
        (**self).is_move()
    }
}

/// A store that can be the value of an [`OrMap`](crate::OrMap), where its key may be removed. Removing it removes
/// exactly the entries that the removing replica has seen. Concurrent entries stay, and still make sense alone.
///
/// Counters of running totals ([`GCounter`](crate::GCounter), [`PnCounter`](crate::PnCounter),
/// [`BoundedCounter`](crate::types::counter::BoundedCounter)) are not removable. A total that is written concurrently with the removal
/// contains the amounts that the removal should have removed. Use [`Counter`](crate::Counter) instead, or a
/// [`GMap`](crate::types::map::GMap), whose keys are never removed.
///
/// ```compile_fail,E0277
/// use crdt_core::{Causal, OrMap, PnCounter};
///
/// let likes = Causal::<OrMap<String, PnCounter>>::default();      // does not compile
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot live under a key that can be removed",
    label = "a removal would leave part of what it removed, or keep a tombstone",
    note = "use `Counter` instead of a counter of running totals, `OrSet` instead of `GSet` or `RwSet`, `EwFlag` instead of `DwFlag`, or a `GMap` if no key is ever removed",
    note = "a `Counter` grows with its changes until its key is removed; for numbers that change often, such as gauges, use `GMap<_, PnCounter>`, which keeps two totals for each replica"
)]
pub trait Removable: DotStore {}
