//! Tells old fields from new ones. A field is its names in the structs around it, and its kind.

use alloc::string::String;
use alloc::vec::Vec;

use super::record::Record;
use super::{Migration, Part, insert_all_of};
use crate::collections::hash::xxh3_64;
use crate::data::shape::Shape;
use crate::state::indexed::{Indexed, first_entry, runs_among};
use crate::visibility::Located;
use crate::{Causal, Document, DotSet, DotStore, Kind, Node, Path, Step};

const OWN_FIELDS: [&str; 3] = ["$authors", Migration::FIELD, Document::VOTERS];

/// Returns the key of the field that an entry lies in, and its path.
pub(super) fn field_of<S: DotStore>(entry: &S::Entry) -> (u64, Path) {
    let mut path = Path::new();
    let mut kinds = Vec::new();
    let mut key = Vec::new();
    S::default().observe(entry, &mut path);
    S::kinds_of(entry, &mut kinds);
    path.truncate(kinds.iter().take_while(|kind| **kind == Kind::Record).count());

    for step in &path {
        if let Step::Field(name) = step {
            key.extend_from_slice(name.as_bytes());
            key.push(0xff);
        }
    }

    key.extend(kinds.get(path.len()).map(|kind| *kind as u8));
    (xxh3_64(&key), path)
}

/// Returns the keys of the fields that hold some dots.
pub(super) fn fields_of<S: DotStore>(held: &Indexed<S>, dots: &DotSet) -> Vec<u64> {
    let mut fields = Vec::new();
    for run in runs_among(held, dots) {
        let (field, _) = field_of::<S>(&first_entry(held, run));
        if !fields.contains(&field) {
            fields.push(field);
        }
    }
    fields
}

/// Returns those of some dots that are live in a field.
pub(super) fn in_field<S: DotStore>(held: &Indexed<S>, dots: &DotSet, field: u64) -> DotSet {
    let mut found = DotSet::new();
    for run in runs_among(held, dots) {
        if field_of::<S>(&first_entry(held, run)).0 == field {
            found.insert_dots(run);
        }
    }
    found
}

/// Returns the keys of the fields that some migrations have filled. The records know those whose entries were all replaced.
fn filled<S: DotStore>(held: &Indexed<S>, is_meant: &dyn Fn(Migration) -> bool) -> Vec<u64> {
    let live = held.live.to_dot_set();
    let mut results = DotSet::new();
    let is_result = |writer| matches!(Migration::of(writer), Some((migration, Part::Result)) if is_meant(migration));
    live.rows().filter(|row| is_result(row.0)).for_each(|(writer, _)| insert_all_of(writer, &live, &mut results));
    let mut fields = fields_of(held, &results);
    for (_, record) in Record::all(held, &live).iter().filter(|(_, record)| is_result(record.result)) {
        fields.extend_from_slice(&record.fields);
    }
    fields
}

/// Returns the shape with only those of its fields that another one lacks, if there are any.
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

fn is_same_type(one: &Shape, other: &Shape) -> bool {
    (one.of, one.keys, one.fields.len()) == (other.of, other.keys, other.fields.len())
        && one.item.as_ref().zip(other.item.as_ref()).is_none_or(|(one, other)| is_same_type(one, other))
        && one.fields.iter().zip(&other.fields).all(|(one, other)| is_same_field(one, other))
}

/// Returns those of some live dots that a shape has a place for. Without one, those outside the new fields and the library's own.
pub(super) fn old_dots<S: DotStore>(
    state: &Causal<S>,
    dots: &DotSet,
    migration: Migration,
    shape: Option<&Shape>,
) -> DotSet {
    let mut old = DotSet::new();
    // A page always names its old fields.
    let new = if cfg!(not(crdt_small)) && shape.is_none() {
        filled(&state.held, &|other| other == migration)
    } else {
        Vec::new()
    };
    for run in runs_among(&state.held, dots) {
        let entry = first_entry(&state.held, run);
        let (field, path) = field_of::<S>(&entry);
        let is_own = matches!(path.first(), Some(Step::Field(name)) if OWN_FIELDS.contains(&name.as_str()));
        let fits = |shape| Located::<S>::new(run, entry, shape).fit.leaves_at.is_none();
        if !is_own && shape.map_or(!new.contains(&field), fits) {
            old.insert_dots(run);
        }
    }
    old
}

/// Adds the dots in the fields of a shape. Unlike [`old_dots`], it copies no entry and skips other fields.
pub(super) fn add_dots(document: &Document, shape: &Shape, dots: &mut DotSet) {
    for (name, field) in &shape.fields {
        match field.kind().and_then(|kind| document.get(name.as_str(), kind)) {
            Some(Node::Record(inner)) => add_dots(inner, field, dots),
            Some(node) => node.visit(&mut |run, _| _ = dots.insert_dots(run)),
            None => {}
        }
    }
}

/// Returns whether a path leads into a field of a shape, or ends above one. A path does not tell the field's kind.
pub(super) fn leads_into(shape: &Shape, path: &[Step]) -> bool {
    let (Some(Kind::Record), [Step::Field(name), rest @ ..]) = (shape.kind(), path) else { return true };
    shape.fields.iter().any(|(own, field)| own == name.as_str() && leads_into(field, rest))
}

/// Counts the fields of a shape. A struct stands for those in it.
pub(super) fn count_fields(shape: &Shape) -> usize {
    if shape.kind() == Some(Kind::Record) { shape.fields.iter().map(|(_, field)| count_fields(field)).sum() } else { 1 }
}

/// The fields that a version lacks only because it is older than the migrations that have filled them.
pub(crate) struct LackedFields(Vec<u64>);

impl LackedFields {
    pub(crate) fn new<S: DotStore>(version: &Causal<S>, present: &Indexed<S>, except: &[Migration]) -> Self {
        let mut fields =
            filled(present, &|migration| !migration.has_run(&version.seen) && !except.contains(&migration));
        if !fields.is_empty() {
            let own = fields_of(&version.held, &version.live());
            fields.retain(|field| !own.contains(field));
        }
        Self(fields)
    }

    /// Returns the path of such a field, if an entry lies in one and its shape shows it.
    pub(crate) fn around<S: DotStore>(&self, at: &Located<S>) -> Option<Path> {
        if self.0.is_empty() || at.fit.leaves_at.is_some() {
            return None;
        }
        let (field, path) = field_of::<S>(&at.entry);
        self.0.contains(&field).then_some(path)
    }
}

impl Migration {
    /// Returns the fields of a shape that are empty in a version only because it is older than a migration, other than these.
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
