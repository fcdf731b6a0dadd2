//! Encodes plain data as the body of a row, in the format of [`rows`](crate::state::rows).
//!
//! The rule: a body holds exactly what the planner would write into an empty place with single edits, in the same
//! order. So a value that leaves its place empty is left out, together with its name. For data that the planner would
//! refuse, or that rows cannot express, a method returns `None`, and the caller discards the whole row.
//!
//! ```text
//! data   { done: false, name: "gas" }
//! body   2 · "name" · tag of a text · "gas" · END      2 fields were given, and `done` writes nothing
//! ```

use alloc::borrow::Cow;
use alloc::vec;
use alloc::vec::Vec;

use crate::Value;
use crate::codec::{DEPTH_MAX, Kind, VALUE_BYTES_MAX};
use crate::collections::sort::Sort as _;
use crate::data::parent::{Parent, TOPS};
use crate::plain::plan::json::check_json_in;
use crate::plain::plan::leaves::{check_size, integer_of};
use crate::plain::plan::tree::parse_outlines;
use crate::plain::plan::{Planner, entries_of, items_of, with_stored_keys};
use crate::plain::{Shape, Snapshot, Type};
use crate::state::rows::{RowWriter, Tag, label};
use crate::types::json::rows::JsonRows;
use crate::types::json::shown::marker;
use crate::types::view::{Stored, View};

/// JavaScript refuses to count further than this at once, so a larger amount has to stay an edit of its own.
const AMOUNT_MAX: u128 = (1 << 53) - 1;

/// An empty place, with what is needed to validate the depth and the size of its data.
#[derive(Clone, Copy)]
pub(super) struct Place<'s> {
    shape: &'s Shape,
    /// The number of containers around it in the encoding.
    levels: usize,
    /// The bytes of the keys that lead to it, which count towards the size of each value.
    weight: usize,
}

impl<'s> Place<'s> {
    /// Returns the place of a view. `weight` is the number of bytes in the keys that lead to it.
    pub(super) fn of(view: View<'s>, weight: usize) -> Self {
        Self { shape: view.shape, levels: view.levels, weight }
    }

    /// Returns the place one step below, under a key of this weight.
    pub(super) fn inside(self, shape: &'s Shape, key_weight: usize) -> Self {
        Self { shape, levels: self.levels + self.shape.levels(), weight: self.weight + key_weight }
    }

    /// Returns true if a value is valid here without further checks: it has no parts, is far below the limit of size,
    /// and the place takes values of any type.
    fn takes_for_certain(self, value: &Value) -> bool {
        let len = match value {
            Value::Text(text) => text.len(),
            Value::Null | Value::Bool(_) | Value::Int(_) | Value::Float(_) => 0,
            _ => return false,
        };
        self.weight + len <= VALUE_BYTES_MAX / 2 && self.shape.values.is_any()
    }

    /// Returns a view of this place, for the checks that are shared with the planner.
    fn view(self) -> View<'s> {
        View { levels: self.levels, ..View::new(self.shape, Stored::Empty) }
    }
}

/// A writer of bodies. Its methods return `None` to decline the whole row. Those that return `Some(bool)` say whether
/// the body holds anything, and their caller takes back an empty one.
pub(super) struct Body<'b> {
    pub(super) planner: &'b mut Planner,
    pub(super) to: &'b mut RowWriter,
}

impl Body<'_> {
    /// Writes the body of an item with this data.
    pub(super) fn item(&mut self, place: Place<'_>, data: &Snapshot) -> Option<()> {
        self.content(place, data)?;
        self.to.end();
        Some(())
    }

    /// Writes the body of an item without its end. An item is a map that has its data under the key null.
    pub(super) fn content(&mut self, place: Place<'_>, data: &Snapshot) -> Option<()> {
        let start = self.to.len();
        self.to.null();
        self.tagged_body(start, place, data)
    }

    /// Writes one key of a map and its value, in the form that this type of map stores.
    pub(super) fn entry(&mut self, map: Place<'_>, key: &Value, data: &Snapshot) -> Option<()> {
        check_size(map.levels, map.weight, key).ok().filter(|()| map.shape.shows_key(key))?;
        let start = self.to.len();
        self.to.value(key);

        // A value of a whole map is stored as an item. One of an `LwwMap` has no place of its own, so the limits and
        // the value type of the map apply to it.
        let place = map.inside(map.shape.item(), if let Value::Text(key) = key { key.len() } else { 0 });
        match map.shape.of {
            Type::WholeMap => self.item(place, data),
            Type::Of(Kind::LwwMap) => self.value(map, data),
            Type::Json | Type::WholeJson => {
                check_json_in(map.view(), place.weight, data).ok()?;
                let fixes_tuples = self.planner.has_tuples();
                JsonRows { to: self.to, is_whole: map.shape.of == Type::WholeJson, fixes_tuples }.new_key(data)
            }
            // No body is empty, so a key that stays with an empty value takes an edit of its own.
            _ => {
                self.tagged_body(start, place, data)?;
                (self.to.len() > start || map.shape.marked_kind().is_none()).then_some(())
            }
        }
    }

    /// Writes the tag and the body of a place, behind its name or key, which the caller has written at the offset
    /// `start`. If the place stays empty, it takes back all from that offset on.
    fn tagged_body(&mut self, start: usize, place: Place<'_>, data: &Snapshot) -> Option<()> {
        if !data.is_absent() {
            let shape = place.shape;
            let tag = self.planner.tag_of(shape)?;
            if shape.is_red || place.levels + shape.levels() > DEPTH_MAX {
                return None;
            }
            self.to.tag(tag);
            if self.body(tag.kind()?, place, data)? {
                return Some(());
            }
        }
        self.to.truncate(start);
        Some(())
    }

    /// Writes the body of a place of this kind. Returns whether it holds anything.
    fn body(&mut self, kind: Kind, place: Place<'_>, data: &Snapshot) -> Option<bool> {
        match kind {
            Kind::Record => self.fields(place, entries_of(data).ok()?),
            Kind::OrMap | Kind::GMap | Kind::LwwMap => self.entries(place, data),
            Kind::List => self.items(place, items_of(data).ok()?),
            Kind::Tree => self.nodes(place, data),
            // If the values have a Rust type, the data is first converted to its form, such as `12.0` for `12`.
            _ if place.shape.values.is_any() => self.leaf(kind, place, data),
            _ => self.leaf(kind, place, &place.shape.values.spelled_in(kind, data)),
        }
    }

    /// Ends a body whose first child would begin at `start`. Returns whether it has one. It never declines: the
    /// `Option` only lets the callers return its result.
    fn end(&mut self, start: usize) -> Option<bool> {
        let has_children = self.to.len() > start;
        self.to.end();
        Some(has_children)
    }

    /// Writes the body of a struct. Declines a field that the shape lacks. Returns whether any field holds something.
    fn fields(&mut self, place: Place<'_>, given: &[(Value, Snapshot)]) -> Option<bool> {
        self.to.field_count(given.len());
        let start = self.to.len();

        // Both ascend by name, so a field that is unknown or out of order is not found.
        let mut known = place.shape.fields.iter();
        for (name, data) in given {
            let Value::Text(name) = name else { return None };
            let (_, shape) = known.find(|(other, _)| other == name)?;
            let field_start = self.to.len();
            self.to.text(name);
            self.tagged_body(field_start, place.inside(shape, 0), data)?;
        }
        self.end(start)
    }

    /// Writes the body of a map or an object. Declines keys that repeat or are out of order. Returns whether any key
    /// was written.
    fn entries(&mut self, map: Place<'_>, data: &Snapshot) -> Option<bool> {
        let data = with_stored_keys(map.view(), data).ok()?;
        data.entries().is_sorted_by(|one, other| one.0 < other.0).then_some(())?;

        // `WholeJson` keeps its keys in an inner map, under a marker key.
        let is_marked = map.shape.of == Type::WholeJson;
        if is_marked {
            self.to.value(&marker());
            self.to.tag(Tag::MAP);
        }
        let start = self.to.len();
        for (key, data) in data.entries().iter().filter(|(_, data)| !data.is_absent()) {
            // The planner must know of new data, to refuse a move that would lose fields unknown to a serde type.
            #[cfg(feature = "serde")]
            self.planner.note_added_row(data, None);
            self.entry(map, key, data)?;
        }

        let has_entries = self.end(start);
        if is_marked {
            self.to.end();
        }
        has_entries
    }

    /// Writes the body of a list: the label null and the body of each item. Returns whether it has any.
    fn items(&mut self, list: Place<'_>, items: &[Snapshot]) -> Option<bool> {
        let start = self.to.len();
        let place = list.inside(list.shape.item(), 0);
        for item in items {
            self.to.null();
            self.item(place, item)?;
        }
        self.end(start)
    }

    /// Writes the body of a tree. The children of each top and node come together, in the order in which the planner
    /// creates them. Returns whether it has any nodes.
    fn nodes(&mut self, tree: Place<'_>, data: &Snapshot) -> Option<bool> {
        let start = self.to.len();
        let place = tree.inside(tree.shape.item(), 0);
        let outline = parse_outlines(data).ok()?;

        // A label is the number by which a row names its parent. The strays have none, so a tree with strays is
        // declined.
        let mut labels = vec![None; outline.len()];
        for (at, (_, top)) in TOPS.iter().enumerate() {
            labels[at] = match top {
                Parent::Root => Some(label::ROOT),
                Parent::Bin => Some(label::BIN),
                _ => None,
            };
        }

        // Only a first child names its parent. Null stands for the parent of the node before.
        let mut next_label = label::FIRST_NODE;
        for (at, parent) in outline.iter().enumerate() {
            for (nth, child) in parent.children.iter().enumerate() {
                self.to.value(&if nth == 0 { labels[at]?.into() } else { Value::Null });
                self.item(place, outline[*child].data.unwrap_or(&Snapshot::Absent))?;
                labels[*child] = Some(next_label);
                next_label += 1;
            }
        }
        self.end(start)
    }

    /// Writes the body of a type that holds no others. Returns whether it differs from the empty value. Declines the
    /// kinds that have no rows, and data of the wrong type.
    fn leaf(&mut self, kind: Kind, place: Place<'_>, data: &Snapshot) -> Option<bool> {
        match (kind, data) {
            (Kind::LwwRegister, _) => self.value(place, data).map(|()| true),
            (Kind::EwFlag, Snapshot::Scalar(Value::Bool(is_set))) => Some(*is_set),
            (Kind::Text, Snapshot::Scalar(Value::Text(text))) => {
                self.to.text(text);
                Some(!text.is_empty())
            }
            (Kind::Counter, _) => {
                let amount = integer_of(data).filter(|amount| amount.unsigned_abs() <= AMOUNT_MAX)?;
                self.to.value(&Value::Int(amount));
                Some(amount != 0)
            }
            (Kind::MvRegister, Snapshot::List(values, _)) => match &values[..] {
                [] => Some(false),
                [value] => self.value(place, value).map(|()| true),
                _ => None,
            },
            (Kind::OrSet, Snapshot::List(elements, _)) => self.elements(place, elements),
            _ => None,
        }
    }

    /// Writes the body of a set, sorted and without duplicates, as the planner adds them. Returns whether it has any.
    fn elements(&mut self, set: Place<'_>, given: &[Snapshot]) -> Option<bool> {
        let given: Vec<_> = given.iter().map(|element| checked(set, element)).collect::<Option<_>>()?;
        let mut elements: Vec<&Value> = given.iter().map(|element| &**element).collect();
        elements.order();
        elements.dedup();

        let start = self.to.len();
        for element in elements {
            self.to.value(element);
        }
        self.end(start)
    }

    /// Validates and writes one value of a register or of an `LwwMap`.
    fn value(&mut self, place: Place<'_>, data: &Snapshot) -> Option<()> {
        match data {
            Snapshot::Scalar(value) if place.takes_for_certain(value) => self.to.value(value),
            _ => self.to.value(&*checked(place, data)?),
        }
        Some(())
    }
}

/// Returns data as the value of a register, an element or an entry, or `None` if its size or type does not fit the
/// place.
fn checked<'d>(place: Place<'_>, data: &'d Snapshot) -> Option<Cow<'d, Value>> {
    let value = if let Snapshot::Scalar(value) = data { Cow::Borrowed(value) } else { Cow::Owned(data.to_value()) };
    check_size(place.levels, place.weight, &value).ok()?;
    place.shape.values.takes(&value).then_some(value)
}
