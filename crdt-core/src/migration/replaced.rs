//! Finds the fields that migrations have replaced, so that copies and reads without a schema can leave them out.
//!
//! An old field keeps its content for older clients. So it still has what users have since deleted in the new field.
//!
//! A provenance does not tell whether the application still shows the fields that its migration has read. So a migrator
//! that knows the application's schema writes a *note* of the dropped fields, as the second dot of the provenance's
//! writer. It is another element of the set in [`Migration::FIELD`], and older releases only pass it on.
//!
//! ```text
//! note := 2 (format) · keys of the dropped fields, 8 bytes each
//! ```

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::vec::Vec;

use super::Migration;
use super::fields::{field_of, fields_of};
use super::provenance::{Provenance, bytes_of, element_of, numbers_of};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::hash::xxh3_64;
use crate::data::shape::Shape;
use crate::state::indexed::{Indexed, first_entry, runs_among};
use crate::state::store::DotStore;
use crate::visibility::PackedArrays;
use crate::{Causal, Document, Node, ReplicaId, Value};

const FORMAT: u8 = 2;

/// Encodes the note for a migration that reads the fields of `old`, in an application that shows those of `shown`.
/// Returns `None` if it still shows all of them.
pub(super) fn note(old: &Shape, shown: &Shape) -> Option<Vec<u8>> {
    let shown = keys_in(shown, &[]);
    let mut dropped = keys_in(old, &[]);
    dropped.retain(|key| !shown.contains(key));
    (!dropped.is_empty()).then(|| [&[FORMAT][..], &bytes_of(&dropped)].concat())
}

/// Returns the keys in a note. Any other element has none.
fn keys_of_note(element: &[u8]) -> Vec<u64> {
    numbers_of(element.strip_prefix(&[FORMAT]).unwrap_or_default())
}

/// Returns the [keys](super::fields::Field::key) of the fields of a shape. `names` are those of the structs around it.
fn keys_in(shape: &Shape, names: &[u8]) -> Vec<u64> {
    let mut keys = Vec::new();
    match shape.kind() {
        Some(Kind::Record) => {
            for (name, field) in &shape.fields {
                keys.append(&mut keys_in(field, &with_name(names, name)));
            }
        }
        Some(kind) => keys.push(key_of(names, kind)),
        None => {}
    }
    keys
}

/// Appends a name as [`field_of`] does.
fn with_name(names: &[u8], name: &str) -> Vec<u8> {
    [names, name.as_bytes(), &[0xff]].concat()
}

fn key_of(names: &[u8], kind: Kind) -> u64 {
    xxh3_64(&[names, &[kind as u8]].concat())
}

/// Returns the live dots of the fields that migrations have replaced, apart from those that the shape still has.
fn replaced_dots<S: DotStore>(held: &Indexed<S>, shape: &Shape) -> DotSet {
    let live = held.live.to_dot_set();
    let shown = keys_in(shape, &[]);
    let mut replaced = Vec::new();
    for (writer, provenance) in Provenance::all(held, &live) {
        replaced.append(&mut keys_of_note(&element_of(held, Dot::known(writer, 2)).unwrap_or_default()));

        // Also without a note, a reader of the new fields has no use for the old ones that its shape lacks.
        if provenance.fields.iter().any(|field| shown.contains(field)) {
            replaced.append(&mut fields_of(held, &provenance.history.live.intersection(&live)));
        }
    }
    replaced.retain(|field| !shown.contains(field));

    let mut dots = DotSet::new();
    if !replaced.is_empty() {
        for run in runs_among(held, &live) {
            if replaced.contains(&field_of::<S>(&first_entry(held, run)).key) {
                dots.insert_dots(run);
            }
        }
    }
    dots
}

impl<S: DotStore> Causal<S> {
    /// Makes a copy for other people, without what [`erase_hidden`](crate::Edit::erase_hidden) removes, without the fields that migrations have
    /// replaced, and without the replaced numbers of packed arrays. It writes those arrays anew, so take a
    /// [`shown_part`](Self::shown_part) for a fork that you will merge back.
    #[must_use]
    pub fn without_hidden(&self, shape: &Shape) -> Self {
        self.visible_copy(shape, PackedArrays::Rewrite, &replaced_dots(&self.held, shape))
    }

    /// Makes a copy that has never seen the hidden entries and replaced fields. Unlike [`without_hidden`](Self::without_hidden), it
    /// has no edit of its own, so it can be restored, and merging it back erases nothing. Packed arrays keep their replaced numbers.
    ///
    /// All entries of `writer` stay. Pass that of a fork, so that its deletions still win.
    #[must_use]
    pub fn shown_part(&self, shape: &Shape, writer: Option<ReplicaId>) -> Self {
        self.never_hidden(shape, writer, replaced_dots(&self.held, shape))
    }
}

impl Migration {
    /// Returns a document without the fields that migrations have replaced, for a reader who has no schema.
    #[doc(hidden)]
    #[must_use]
    pub fn without_replaced_fields(document: &Document) -> Cow<'_, Document> {
        let mut replaced = Vec::new();
        for element in document.g_set(Self::FIELD).into_iter().flat_map(|set| set.iter()) {
            if let Value::Bytes(bytes) = element {
                replaced.append(&mut keys_of_note(bytes));
            }
        }
        if replaced.is_empty() { Cow::Borrowed(document) } else { Cow::Owned(without(document, &[], &replaced)) }
    }
}

/// Copies a struct without the fields that have these keys. `names` are those of the structs around it.
fn without(document: &Document, names: &[u8], keys: &[u64]) -> Document {
    document.filter_map(&|name, node| {
        let names = with_name(names, name);
        match node {
            Node::Record(inner) => Some(Node::Record(Box::new(without(inner, &names, keys)))),
            _ if keys.contains(&key_of(&names, node.kind())) => None,
            _ => Some(node.clone()),
        }
    })
}
