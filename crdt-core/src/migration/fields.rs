//! Tells the old fields of a migration from the new ones, and finds the fields that a saved version lacks.
//!
//! A field is identified by its names in the structs around it, and by its kind. So the register `title` and the text
//! `title` are two fields, and a migration can fill one from the other. A field ends at the first store that is no
//! struct: an entry at `board.cards[3].text` lies in the field `board.cards`.
//!
//! The old fields are those of the [`Shape`] that the caller names. Without one, they are all that the migration's
//! results have not filled. The library's own fields are never old.

use alloc::string::String;
use alloc::vec::Vec;

use super::provenance::Provenance;
use super::{Migration, Part, insert_dots_of};
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::hash::xxh3_64;
use crate::data::change::{Path, Step};
use crate::data::shape::Shape;
use crate::state::indexed::{Indexed, first_entry, runs_among};
use crate::state::store::DotStore;
use crate::visibility::Located;
use crate::{Causal, Document, Node};

/// The fields at the root in which the library keeps its own data.
const LIBRARY_FIELDS: [&str; 3] = ["$authors", Migration::FIELD, Document::VOTERS];

/// A field of a struct.
pub(super) struct Field {
    /// A hash of its path and its kind. Provenances store it, so it must never change.
    pub(super) key: u64,
    pub(super) path: Path,
}

/// Returns the field that an entry lies in.
pub(super) fn field_of<S: DotStore>(entry: &S::Entry) -> Field {
    let mut path = Path::new();
    let mut kinds = Vec::new();
    let mut key = Vec::new();

    // An entry names its own path, so an empty store can fill that in. `kinds` gets the kind of each store on the path.
    S::default().observe(entry, &mut path);
    S::kinds_of(entry, &mut kinds);
    // Keep one step for each of the structs that the entry lies in, from the root down to the first other store.
    path.truncate(kinds.iter().take_while(|kind| **kind == Kind::Record).count());

    // No UTF-8 has the byte 0xff, so it separates the names.
    for step in &path {
        if let Step::Field(name) = step {
            key.extend_from_slice(name.as_bytes());
            key.push(0xff);
        }
    }

    // The field's own kind is that of the first store below the structs.
    key.extend(kinds.get(path.len()).map(|kind| *kind as u8));
    Field { key: xxh3_64(&key), path }
}

/// Returns the keys of the fields that hold some dots.
pub(super) fn fields_of<S: DotStore>(held: &Indexed<S>, dots: &DotSet) -> Vec<u64> {
    let mut fields = Vec::new();
    for run in runs_among(held, dots) {
        let field = field_of::<S>(&first_entry(held, run)).key;
        if !fields.contains(&field) {
            fields.push(field);
        }
    }
    fields
}

/// Returns the dots among `dots` that are live in the field with this key.
pub(super) fn in_field<S: DotStore>(held: &Indexed<S>, dots: &DotSet, field: u64) -> DotSet {
    let mut found = DotSet::new();
    for run in runs_among(held, dots) {
        if field_of::<S>(&first_entry(held, run)).key == field {
            found.insert_dots(run);
        }
    }
    found
}

/// Returns the keys of the fields that the selected migrations have filled, possibly with repeats.
fn filled_fields<S: DotStore>(held: &Indexed<S>, is_selected: &dyn Fn(Migration) -> bool) -> Vec<u64> {
    let live = held.live.to_dot_set();
    let mut results = DotSet::new();
    let is_result =
        |writer| matches!(Migration::of_writer(writer), Some((migration, Part::Result)) if is_selected(migration));
    for (writer, _) in live.rows() {
        if is_result(writer) {
            insert_dots_of(writer, &live, &mut results);
        }
    }
    let mut fields = fields_of(held, &results);

    // Only the provenances know the fields in which users have replaced all entries of a result.
    for (_, provenance) in Provenance::all(held, &live).iter().filter(|(_, provenance)| is_result(provenance.result)) {
        fields.extend_from_slice(&provenance.fields);
    }
    fields
}

/// Narrows the old fields in `shape` to those that the application has dropped, which are those that its present schema
/// `other` lacks. If it has dropped none, `shape` is returned unchanged.
pub(super) fn without_fields_of(mut shape: Shape, other: &Shape) -> Shape {
    let is_dropped = |field: &(String, Shape)| !other.fields.iter().any(|it| is_same_field(it, field));
    if shape.fields.iter().any(is_dropped) {
        shape.fields.retain(is_dropped);
    }
    shape
}

fn is_same_field(one: &(String, Shape), other: &(String, Shape)) -> bool {
    one.0 == other.0 && is_same_type(&one.1, &other.1)
}

/// Compares two shapes by their types, keys, items and fields, at every depth.
fn is_same_type(one: &Shape, other: &Shape) -> bool {
    (one.of, one.keys, one.fields.len()) == (other.of, other.keys, other.fields.len())
        && one.item.as_ref().zip(other.item.as_ref()).is_none_or(|(one, other)| is_same_type(one, other))
        && one.fields.iter().zip(&other.fields).all(|(one, other)| is_same_field(one, other))
}

/// Returns the live dots among `dots` that lie in old fields. With a shape, these are the entries that fit it. Without
/// one, they are all outside the fields that this migration has filled.
pub(super) fn old_dots<S: DotStore>(
    state: &Causal<S>,
    dots: &DotSet,
    migration: Migration,
    shape: Option<&Shape>,
) -> DotSet {
    let mut old = DotSet::new();
    // The small build is for web pages, which always name their old fields.
    let new_fields = if cfg!(not(crdt_small)) && shape.is_none() {
        filled_fields(&state.held, &|other| other == migration)
    } else {
        Vec::new()
    };

    for run in runs_among(&state.held, dots) {
        let entry = first_entry(&state.held, run);
        let Field { key, path } = field_of::<S>(&entry);
        let is_library_field =
            matches!(path.first(), Some(Step::Field(name)) if LIBRARY_FIELDS.contains(&name.as_str()));
        // `leaves_at` tells where the path of an entry departs from a shape, in a name or a type.
        let fits = |shape| Located::<S>::new(run, entry, shape).fit.leaves_at.is_none();
        if !is_library_field && shape.map_or(!new_fields.contains(&key), fits) {
            old.insert_dots(run);
        }
    }
    old
}

/// Adds the live dots that a document has in the fields of a shape. Unlike [`old_dots`], it copies no entry and skips
/// other fields.
pub(super) fn add_dots_in_shape(document: &Document, shape: &Shape, dots: &mut DotSet) {
    for (name, field) in &shape.fields {
        match field.kind().and_then(|kind| document.get(name.as_str(), kind)) {
            Some(Node::Record(inner)) => add_dots_in_shape(inner, field, dots),
            Some(node) => node.visit(&mut |run, _| _ = dots.insert_dots(run)),
            None => {}
        }
    }
}

/// Returns whether a path leads into a field of a shape, or ends above one. A path does not tell the field's kind.
pub(super) fn leads_into(shape: &Shape, path: &[Step]) -> bool {
    let (Some(Kind::Record), [Step::Field(name), rest @ ..]) = (shape.kind(), path) else { return true };
    shape.fields.iter().any(|(field_name, field)| field_name == name.as_str() && leads_into(field, rest))
}

/// Counts the fields of a shape. A nested struct counts as the fields in it, so the number can be compared with that of
/// `fields_of`.
pub(super) fn count_fields(shape: &Shape) -> usize {
    if shape.kind() == Some(Kind::Record) { shape.fields.iter().map(|(_, field)| count_fields(field)).sum() } else { 1 }
}

/// The keys of the fields that a saved version lacks only because it is older than the migrations that have filled
/// them. A restore must not take these for fields that users had emptied.
pub(crate) struct LackedFields(Vec<u64>);

impl LackedFields {
    /// Finds the fields that migrations have filled in `present`, and that are empty in `version`. Leaves out the
    /// migrations that have run in the version, and those in `except`.
    pub(crate) fn new<S: DotStore>(version: &Causal<S>, present: &Indexed<S>, except: &[Migration]) -> Self {
        let mut fields =
            filled_fields(present, &|migration| !migration.has_run(&version.seen) && !except.contains(&migration));
        if !fields.is_empty() {
            let in_version = fields_of(&version.held, &version.live());
            fields.retain(|field| !in_version.contains(field));
        }
        Self(fields)
    }

    /// Returns the path of the lacked field that an entry lies in. Returns `None` if it lies in another field, or does
    /// not fit the shape that it was located with.
    pub(crate) fn around<S: DotStore>(&self, at: &Located<S>) -> Option<Path> {
        if self.0.is_empty() || at.fit.leaves_at.is_some() {
            return None;
        }
        let Field { key, path } = field_of::<S>(&at.entry);
        self.0.contains(&key).then_some(path)
    }
}

impl Migration {
    /// Returns whether [`fields_lacked`](Self::fields_lacked) could find any field, in whatever version.
    #[doc(hidden)]
    #[must_use]
    pub fn may_lack_fields<S: DotStore>(present: &Causal<S>, except: &[Self]) -> bool {
        !filled_fields(&present.held, &|migration| !except.contains(&migration)).is_empty()
    }

    /// Returns the fields of a shape that are empty in a version only because it is older than a migration. The
    /// migrations in `except` do not count.
    #[doc(hidden)]
    #[must_use]
    pub fn fields_lacked<S: DotStore>(
        version: &Causal<S>,
        present: &Causal<S>,
        shape: &Shape,
        except: &[Self],
    ) -> Vec<Path> {
        let lacked = LackedFields::new(version, &present.held, except);
        let runs = if lacked.0.is_empty() { Vec::new() } else { runs_among(&present.held, &present.live()) };
        let around = |run| lacked.around(&Located::<S>::new(run, first_entry(&present.held, run), shape));
        let mut paths = Vec::new();
        for path in runs.into_iter().filter_map(around) {
            if !paths.contains(&path) {
                paths.push(path);
            }
        }
        paths
    }
}
