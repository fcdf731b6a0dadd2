//! What is under a name of a document or a key of a map in it, by kind: a method for each to read it, and one to edit it.

use alloc::boxed::Box;
use alloc::string::String;

use super::document::{Document, DocumentMap, Name, Nodes};
use super::grow_map::DocumentGrowMap;
use super::list::DocumentList;
use super::node::{Node, NodeEntry};
use crate::codec::Kind;
use crate::state::store::DotStore;
use crate::types::counter::{BoundedCounter, Counter, GCounter, PnCounter};
use crate::types::flag::{DwFlag, EwFlag};
use crate::types::map::LwwMap;
use crate::types::register::{LwwRegister, MvRegister};
use crate::types::set::{GSet, OrSet, RwSet};
use crate::types::text::Text;
use crate::types::tree::DocumentTree;
use crate::{Edit, RichText, Value};

impl<K: Name> Edit<'_, Nodes<K>> {
    /// Returns a cursor for the data of a kind under a name. It creates a missing key whose value has marks.
    fn child<F: DotStore>(
        &mut self,
        name: K,
        kind: Kind,
        get: for<'s> fn(&'s Nodes<K>, &K) -> Option<&'s F>,
        lift: fn(&K, F::Entry) -> (K, NodeEntry),
    ) -> Edit<'_, F> {
        if K::IS_KEY && kind.has_key_marks() {
            self.under_key(name, kind, get, lift)
        } else {
            self.inside(name, get, lift)
        }
    }
}

impl Edit<'_, DocumentGrowMap> {
    /// Returns a cursor for the data under a key. These keys have no marks, whatever their kind.
    fn child<F: DotStore>(
        &mut self,
        key: Value,
        _: Kind,
        get: for<'s> fn(&'s DocumentGrowMap, &Value) -> Option<&'s F>,
        lift: fn(&Value, F::Entry) -> (Value, NodeEntry),
    ) -> Edit<'_, F> {
        self.inside(key, get, lift)
    }
}

macro_rules! readers {
    ($name:ty; $($method:ident, $kind:ident, $store:ty, $get:ident;)+) => { $(
        #[doc = concat!("Returns the `", stringify!($kind), "` under a name.")]
        #[must_use]
        pub fn $method(&self, name: impl Into<$name>) -> Option<&$store> {
            self.node(&name.into(), Kind::$kind).and_then(Node::$get)
        }
    )+ };
}

macro_rules! cursors {
    ($name:ty; $($method:ident, $kind:ident, $store:ty, $get:ident;)+) => { $(
        #[doc = concat!("Returns a cursor to edit the `", stringify!($kind), "` under a name.")]
        pub fn $method(&mut self, name: impl Into<$name>) -> Edit<'_, $store> {
            self.child(
                name.into(),
                Kind::$kind,
                |nodes, name| nodes.node(name, Kind::$kind).and_then(Node::$get),
                |name, entry| Nodes::entry_under(name, NodeEntry::$kind(entry)),
            )
        }
    )+ };
}

/// Data types that hold others, which a node keeps behind a pointer.
macro_rules! container_readers {
    ($name:ty; $($method:ident, $kind:ident, $store:ty, $get:ident;)+) => { $(
        #[doc = concat!("Returns the [`", stringify!($store), "`] under a name.")]
        #[must_use]
        pub fn $method(&self, name: impl Into<$name>) -> Option<&$store> {
            self.node(&name.into(), Kind::$kind).and_then(Node::$get).map(AsRef::as_ref)
        }
    )+ };
}

macro_rules! container_cursors {
    ($name:ty; $($method:ident, $kind:ident, $store:ty, $get:ident;)+) => { $(
        #[doc = concat!("Returns a cursor to edit the [`", stringify!($store), "`] under a name.")]
        pub fn $method(&mut self, name: impl Into<$name>) -> Edit<'_, $store> {
            self.child(
                name.into(),
                Kind::$kind,
                |nodes, name| nodes.node(name, Kind::$kind).and_then(Node::$get).map(AsRef::as_ref),
                |name, entry| Nodes::entry_under(name, NodeEntry::$kind(Box::new(entry))),
            )
        }
    )+ };
}

/// Kinds that may be under a key that can be removed, and so anywhere.
macro_rules! removable_kinds {
    ($($kinds:tt)+) => {
        impl<K: Name> Nodes<K> {
            readers! { K; $($kinds)+ }
            container_readers! { K; map, OrMap, DocumentMap, or_map; list, List, DocumentList, list; tree, Tree, DocumentTree, tree; record, Record, Document, record; }
        }

        impl<K: Name> Edit<'_, Nodes<K>> {
            cursors! { K; $($kinds)+ }
            container_cursors! { K; map, OrMap, DocumentMap, or_map; list, List, DocumentList, list; tree, Tree, DocumentTree, tree; }
        }

        impl Edit<'_, DocumentGrowMap> {
            cursors! { Value; $($kinds)+ }
            container_cursors! { Value; map, OrMap, DocumentMap, or_map; list, List, DocumentList, list; tree, Tree, DocumentTree, tree; }
        }
    };
}

removable_kinds! {
    counter, Counter, Counter, counter;
    lww, LwwRegister, LwwRegister<Value>, lww_register;
    register, MvRegister, MvRegister<Value>, mv_register;
    flag, EwFlag, EwFlag, ew_flag;
    set, OrSet, OrSet<Value>, or_set;
    lww_map, LwwMap, LwwMap<Value, Value>, lww_map;
    text, Text, Text, text;
}

/// Kinds that may only be where nothing is removed: in a document, and under a key that stays.
macro_rules! other_kinds {
    ($($kinds:tt)+) => {
        impl Document {
            readers! { String; $($kinds)+ }
            container_readers! { String; grow_map, GMap, DocumentGrowMap, g_map; }
        }

        impl Edit<'_, Document> {
            cursors! { String; $($kinds)+ }
            container_cursors! { String; grow_map, GMap, DocumentGrowMap, g_map; record, Record, Document, record; }
        }

        impl DocumentGrowMap {
            readers! { Value; $($kinds)+ }
            container_readers! { Value; grow_map, GMap, DocumentGrowMap, g_map; }
        }

        impl Edit<'_, DocumentGrowMap> {
            cursors! { Value; $($kinds)+ }
            container_cursors! { Value; grow_map, GMap, DocumentGrowMap, g_map; record, Record, Document, record; }
        }
    };
}

other_kinds! {
    g_counter, GCounter, GCounter, g_counter;
    pn_counter, PnCounter, PnCounter, pn_counter;
    bounded_counter, BoundedCounter, BoundedCounter, bounded_counter;
    dw_flag, DwFlag, DwFlag, dw_flag;
    g_set, GSet, GSet<Value>, g_set;
    rw_set, RwSet, RwSet<Value>, rw_set;
}

impl<K: Name> Nodes<K> {
    container_readers! { K; rich_text, RichText, RichText, rich_text; }
}

impl<K: Name> Edit<'_, Nodes<K>> {
    container_cursors! { K; rich_text, RichText, RichText, rich_text; }
}

impl Edit<'_, DocumentGrowMap> {
    container_cursors! { Value; rich_text, RichText, RichText, rich_text; }
}
