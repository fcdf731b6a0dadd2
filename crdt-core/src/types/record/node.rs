//! A store of any kind.

use core::fmt;

use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::document::{DocumentMap, Nodes};
use super::grow_map::DocumentGrowMap;
use super::list::DocumentList;
use crate::Value;
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{DecodeError, Decoder, Encoder, Kind};
use crate::data::change::{Extent, Observed, Path};
use crate::state::query::Undoing;
use crate::state::rows::RowReader;
use crate::state::store::{DotStore, Place};
use crate::types::counter::{BoundedCounter, Counter, GCounter, PnCounter, Rights};
use crate::types::flag::{DwFlag, EwFlag};
use crate::types::map::LwwMap;
use crate::types::register::{LwwRegister, MvRegister};
use crate::types::set::{GSet, OrSet, RwSet};
use crate::types::text::Text;
use crate::types::tree::DocumentTree;
use alloc::string::String;

macro_rules! nodes {
    ($($kind:ident: $store:ty, $get:ident;)+) => {
        /// A data type whose kind is known only at run time. Its elements, keys and values are [`Value`]s.
        #[derive(Clone, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum Node {
            $(
                #[doc = concat!("[`", stringify!($kind), "`](crate::codec::Kind::", stringify!($kind), ")")]
                $kind($store),
            )+
        }

        /// An entry of a [`Node`].
        #[derive(Debug)]
        #[non_exhaustive]
        pub enum NodeEntry {
            $(
                #[doc = concat!("An entry of a [`", stringify!($kind), "`](crate::codec::Kind::", stringify!($kind), ")")]
                $kind(<$store as DotStore>::Entry),
            )+
        }

        // Derived methods are marked as inline, so each crate would compile these large ones anew.
        impl Clone for NodeEntry {
            fn clone(&self) -> Self {
                match self {
                    $(Self::$kind(entry) => Self::$kind(Clone::clone(entry)),)+
                }
            }
        }

        impl PartialEq for NodeEntry {
            fn eq(&self, other: &Self) -> bool {
                match (self, other) {
                    $((Self::$kind(mine), Self::$kind(theirs)) => mine == theirs,)+
                    _ => false,
                }
            }
        }

        /// The place of an entry in a [`Node`].
        #[derive(Clone, PartialEq)]
        #[non_exhaustive]
        pub enum NodePlace {
            $(
                #[doc = concat!("A place in a [`", stringify!($kind), "`](crate::codec::Kind::", stringify!($kind), ")")]
                $kind(<$store as DotStore>::Place),
            )+
        }

        impl Place for NodePlace {
            // Nodes hold nodes: an axis per level would have no end. The innermost is the one that edits go along.
            const AXES: u8 = 1;

            fn along(&self, axis: u8, steps: u32) -> Self {
                match self {
                    $(NodePlace::$kind(place) => NodePlace::$kind(place.along(axis, steps)),)+
                }
            }

            fn is_move(&self) -> bool {
                match self {
                    $(NodePlace::$kind(place) => place.is_move(),)+
                }
            }
        }

        impl NodeEntry {
            /// Returns the kind of the data type that this entry belongs to.
            #[must_use]
            pub fn kind(&self) -> Kind {
                match self {
                    $(NodeEntry::$kind(_) => Kind::$kind,)+
                }
            }

            /// Adds the kind of each store that contains this entry.
            pub(crate) fn kinds(&self, kinds: &mut Vec<Kind>) {
                match self {
                    $(NodeEntry::$kind(entry) => <$store as DotStore>::kinds_of(entry, kinds),)+
                }
            }

            pub(super) fn weigh(&self, levels: usize) -> Option<usize> {
                match self {
                    $(NodeEntry::$kind(entry) => <$store as DotStore>::weigh(entry, levels),)+
                }
            }

            pub(super) fn undo(&mut self, now: Option<&Node>, removed: Option<&Node>, undoing: &mut Undoing) {
                match self {
                    $(NodeEntry::$kind(entry) => {
                        <$store>::undo(entry, now.and_then(Node::$get), removed.and_then(Node::$get), undoing);
                    })+
                }
            }

            pub(super) fn span(&self) -> u64 {
                match self {
                    $(NodeEntry::$kind(entry) => <$store as DotStore>::span(entry),)+
                }
            }
        }

        impl Node {
            $(
                pub(super) fn $get(&self) -> Option<&$store> {
                    if let Node::$kind(store) = self { Some(store) } else { None }
                }
            )+

            /// Returns the kind of this data type.
            #[must_use]
            pub fn kind(&self) -> Kind {
                match self {
                    $(Node::$kind(_) => Kind::$kind,)+
                }
            }

            pub(crate) fn empty(kind: Kind, seed: u64) -> Self {
                match kind {
                    $(Kind::$kind => Node::$kind(<$store>::with_seed(seed)),)+
                }
            }

            pub(super) fn is_bottom(&self) -> bool {
                match self {
                    $(Node::$kind(store) => store.is_bottom(),)+
                }
            }

            pub(super) fn graft(&mut self, dot: Dot, entry: NodeEntry) -> NodePlace {
                match (self, entry) {
                    $((Node::$kind(store), NodeEntry::$kind(entry)) => NodePlace::$kind(store.graft(dot, entry)),)+
                    _ => unreachable!("nodes are found by the kind of the entry"),
                }
            }

            pub(super) fn graft_from(&mut self, dots: DotRun, from: &Self, place: &NodePlace) -> NodePlace {
                match (self, from, place) {
                    $((Node::$kind(store), Node::$kind(from), NodePlace::$kind(place)) => {
                        NodePlace::$kind(store.graft_from(dots, from, place))
                    })+
                    _ => unreachable!("nodes are found by their kind"),
                }
            }

            pub(super) fn add_row(
                &mut self,
                row: &mut RowReader<'_>,
                visit: &mut dyn FnMut(DotRun, NodePlace),
            ) -> Option<()> {
                match self {
                    $(Node::$kind(store) => store.add_row(row, None, &mut |dots, place| visit(dots, NodePlace::$kind(place))),)+
                }
            }

            pub(super) fn prune_run(&mut self, dots: DotRun, place: &NodePlace) {
                match (self, place) {
                    $((Node::$kind(store), NodePlace::$kind(place)) => store.prune_run(dots, place),)+
                    _ => unreachable!("a place keeps its kind"),
                }
            }

            pub(super) fn take_back(&mut self, dots: DotRun, place: &NodePlace) {
                match (self, place) {
                    $((Node::$kind(store), NodePlace::$kind(place)) => store.take_back(dots, place),)+
                    _ => unreachable!("a place keeps its kind"),
                }
            }

            pub(super) fn forget_removed(&mut self) {
                match self {
                    $(Node::$kind(store) => store.forget_removed(),)+
                }
            }

            pub(super) fn locate(
                &self,
                dots: DotRun,
                place: &NodePlace,
                visit: &mut dyn FnMut(Extent, Extent, &str),
            ) {
                match (self, place) {
                    $((Node::$kind(store), NodePlace::$kind(place)) => store.locate(dots, place, visit),)+
                    _ => unreachable!("a place keeps its kind"),
                }
            }

            pub(crate) fn entry(&self, dot: Dot, place: &NodePlace) -> NodeEntry {
                match (self, place) {
                    $((Node::$kind(store), NodePlace::$kind(place)) => NodeEntry::$kind(store.entry(dot, place)),)+
                    _ => unreachable!("a place keeps its kind"),
                }
            }

            pub(super) fn rights_at<'s, 'e>(
                &'s self,
                entry: &'e mut NodeEntry,
            ) -> Option<(&'s BoundedCounter, &'e mut Rights)> {
                match (self, entry) {
                    $((Node::$kind(store), NodeEntry::$kind(entry)) => store.rights_at(entry),)+
                    _ => None,
                }
            }

            pub(crate) fn visit(&self, visit: &mut dyn FnMut(DotRun, NodePlace)) {
                match self {
                    $(Node::$kind(store) => store.visit(&mut |dots, place| visit(dots, NodePlace::$kind(place))),)+
                }
            }

            pub(super) fn observe(&self, entry: &NodeEntry, path: &mut Path) -> Observed {
                match (self, entry) {
                    $((Node::$kind(store), NodeEntry::$kind(entry)) => store.observe(entry, path),)+
                    _ => Observed::Absent,
                }
            }

            pub(super) fn heap_bytes(&self) -> usize {
                match self {
                    $(Node::$kind(store) => store.heap_bytes(),)+
                }
            }

            /// Writes nodes that are all of one kind.
            pub(crate) fn encode_many(kind: Kind, nodes: &[&Self], to: &mut Encoder<'_>) {
                match kind {
                    $(Kind::$kind => {
                        let stores: Vec<&$store> = nodes.iter().filter_map(|node| node.$get()).collect();
                        <$store>::encode_many(&stores, to);
                    })+
                }
            }

            pub(crate) fn decode_many(
                kind: Kind,
                count: usize,
                from: &mut Decoder<'_>,
            ) -> Result<Vec<Self>, DecodeError> {
                match kind {
                    $(Kind::$kind => {
                        Ok(<$store>::decode_many(count, from)?.into_iter().map(Node::$kind).collect())
                    })+
                }
            }
        }

        impl fmt::Debug for Node {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $(Node::$kind(store) => store.fmt(f),)+
                }
            }
        }
    };
}

nodes! {
    GCounter: GCounter, g_counter;
    PnCounter: PnCounter, pn_counter;
    BoundedCounter: BoundedCounter, bounded_counter;
    Counter: Counter, counter;
    LwwRegister: LwwRegister<Value>, lww_register;
    MvRegister: MvRegister<Value>, mv_register;
    EwFlag: EwFlag, ew_flag;
    DwFlag: DwFlag, dw_flag;
    GSet: GSet<Value>, g_set;
    OrSet: OrSet<Value>, or_set;
    RwSet: RwSet<Value>, rw_set;
    OrMap: Box<DocumentMap>, or_map;
    LwwMap: LwwMap<Value, Value>, lww_map;
    Record: Box<Nodes<String>>, record;
    GMap: Box<DocumentGrowMap>, g_map;
    Text: Text, text;
    List: Box<DocumentList>, list;
    Tree: Box<DocumentTree>, tree;
    RichText: Box<crate::RichText>, rich_text;
}

/// The kinds that most small edits are of. All of them may lie under a key that can be removed.
macro_rules! common_kinds {
    ($($kind:ident: $store:ty),+; $($boxed:ident: $inner:ty),+) => {
        impl NodeEntry {
            pub(super) fn encode_one(&self, dot: Dot, to: &mut Encoder<'_>) -> Option<()> {
                match self {
                    $(Self::$kind(entry) => <$store>::encode_one(dot, entry, to),)+
                    $(Self::$boxed(entry) => <$inner>::encode_one(dot, entry, to),)+
                    _ => None,
                }
            }

            pub(super) fn decode_one(kind: Kind, from: &mut Decoder<'_>) -> Option<(Dot, Self)> {
                match kind {
                    $(Kind::$kind => <$store>::decode_one(from).map(|(dot, entry)| (dot, Self::$kind(entry))),)+
                    $(Kind::$boxed => <$inner>::decode_one(from).map(|(dot, entry)| (dot, Self::$boxed(Box::new(entry)))),)+
                    _ => None,
                }
            }
        }
    };
}

common_kinds! {
    Text: Text, LwwRegister: LwwRegister<Value>;
    Record: Nodes<String>, OrMap: DocumentMap, List: DocumentList, RichText: crate::RichText
}

impl Node {
    /// See [`DotStore::visit_dots`].
    pub(crate) fn visit_dots(&self, visit: &mut dyn FnMut(DotRun)) {
        match self {
            Node::Record(record) => (**record).visit_dots(visit),
            Node::OrMap(map) => (**map).visit_dots(visit),
            node => node.visit(&mut |dots, _| visit(dots)),
        }
    }

    /// Passes the rows in `built`, which are the data of new items or keys, down to the container that they are for.
    /// `way` is an entry whose path leads there, and `depth` is the number of levels that are left. `visit` gets the
    /// dots and places of the added entries.
    ///
    /// Returns false, and changes nothing, unless this node is a container of the kind that `way` expects.
    pub(super) fn graft_store(
        &mut self,
        way: &NodeEntry,
        depth: usize,
        built: &mut crate::state::edit::fill::Built<'_>,
        visit: &mut dyn FnMut(DotRun, NodePlace),
    ) -> bool {
        macro_rules! containers {
            ($($kind:ident),+) => {
                match (self, way) {
                    $((Node::$kind(store), NodeEntry::$kind(way)) => {
                        built.graft(&mut **store, way, depth, &mut |dots, place| visit(dots, NodePlace::$kind(Arc::new(place))))
                    })+
                    _ => false,
                }
            };
        }
        containers!(Record, OrMap, GMap, List, Tree)
    }
}

/// A store behind a pointer: a node that holds nodes.
impl<S: DotStore> DotStore for Box<S> {
    type Entry = Box<S::Entry>;
    /// A place never changes, so a copy of the state shares it.
    type Place = Arc<S::Place>;
    type Cursor<'a> = crate::Edit<'a, Self>;

    const KIND: Kind = S::KIND;
    const HAS_RED: bool = S::HAS_RED;
    const HAS_CONTENTS: bool = S::HAS_CONTENTS;
    const HAS_DEADLINES: bool = S::HAS_DEADLINES;
    const HOLDS_MARKS: bool = S::HOLDS_MARKS;
    const CHECKS_SPELLING: bool = S::CHECKS_SPELLING;

    crate::types::apply::plain_methods!();

    fn is_red(entry: &Self::Entry) -> bool {
        S::is_red(entry)
    }

    fn untyped(&self) -> Option<&crate::Document> {
        (**self).untyped()
    }

    fn mark_entry(mark: crate::state::marks::KeyMark) -> Option<Self::Entry> {
        S::mark_entry(mark).map(Box::new)
    }

    fn as_mark(entry: &Self::Entry) -> Option<crate::state::marks::KeyMark> {
        S::as_mark(entry)
    }

    fn find_expired(&self, now: crate::Timestamp, keys_left: &mut usize, dots: &mut crate::clock::dot_set::DotSet) {
        (**self).find_expired(now, keys_left, dots);
    }

    fn with_seed(seed: u64) -> Self {
        Box::new(S::with_seed(seed))
    }

    fn is_bottom(&self) -> bool {
        (**self).is_bottom()
    }

    fn graft(&mut self, dot: Dot, entry: Self::Entry) -> Self::Place {
        Arc::new((**self).graft(dot, *entry))
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &Self::Place) -> Self::Place {
        Arc::new((**self).graft_from(dots, from, place))
    }

    fn add_row(
        &mut self,
        row: &mut RowReader<'_>,
        first: Option<&Self::Entry>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> Option<()> {
        (**self).add_row(row, first.map(|first| &**first), &mut |dots, place| visit(dots, Arc::new(place)))
    }

    fn graft_store(
        &mut self,
        way: &Self::Entry,
        depth: usize,
        built: &mut crate::state::edit::fill::Built<'_>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) -> bool {
        built.graft(&mut **self, way, depth, &mut |dots, place| visit(dots, Arc::new(place)))
    }

    fn content(&self, place: Option<&Self::Place>) -> Option<&Node> {
        (**self).content(place.map(|place| &**place))
    }

    fn move_content(
        &mut self,
        place: Option<&Self::Place>,
        content: &mut Option<Node>,
        visit: &mut dyn FnMut(DotRun, Self::Place),
    ) {
        let place = place.map(|place| &**place);
        (**self).move_content(place, content, &mut |dots, place| visit(dots, Arc::new(place)));
    }

    fn kinds_of(entry: &Self::Entry, kinds: &mut Vec<Kind>) {
        S::kinds_of(entry, kinds);
    }

    fn weigh(entry: &Self::Entry, levels: usize) -> Option<usize> {
        S::weigh(entry, levels)
    }

    #[inline]
    fn check_readable(entry: &Self::Entry, is_in_struct: bool) -> Result<(), crate::value::Unreadable> {
        S::check_readable(entry, is_in_struct)
    }

    fn span(entry: &Self::Entry) -> u64 {
        S::span(entry)
    }

    fn prune(&mut self, dot: Dot, place: &Self::Place) {
        (**self).prune(dot, place);
    }

    fn take_back(&mut self, dots: DotRun, place: &Self::Place) {
        (**self).take_back(dots, place);
    }

    fn forget_removed(&mut self) {
        (**self).forget_removed();
    }

    fn prune_run(&mut self, dots: DotRun, place: &Self::Place) {
        (**self).prune_run(dots, place);
    }

    fn rights_at<'s, 'e>(&'s self, entry: &'e mut Self::Entry) -> Option<(&'s BoundedCounter, &'e mut Rights)> {
        (**self).rights_at(entry)
    }

    fn entry(&self, dot: Dot, place: &Self::Place) -> Self::Entry {
        Box::new((**self).entry(dot, place))
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, Self::Place)) {
        (**self).visit(&mut |dots, place| visit(dots, Arc::new(place)));
    }

    fn locate(&self, dots: DotRun, place: &Self::Place, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        (**self).locate(dots, place, visit);
    }

    fn observe(&self, entry: &Self::Entry, path: &mut Path) -> Observed {
        (**self).observe(entry, path)
    }

    fn undo(entry: &mut Self::Entry, now: Option<&Self>, removed: Option<&Self>, undoing: &mut Undoing) {
        S::undo(entry, now.map(|store| &**store), removed.map(|store| &**store), undoing);
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        S::encode_many(&stores.iter().map(|store| &***store).collect::<Vec<_>>(), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(S::decode_many(count, from)?.into_iter().map(Box::new).collect())
    }

    fn heap_bytes(&self) -> usize {
        size_of::<S>() + (**self).heap_bytes()
    }
}

/// Each field of each item in a page takes this much. See [`Large`](crate::collections::small::Large).
#[cfg(all(crdt_small, target_arch = "wasm32"))]
const _: () = assert!(size_of::<Node>() <= 64);
