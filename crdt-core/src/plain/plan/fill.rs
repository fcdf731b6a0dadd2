//! Plans new items, nodes and keys as [rows](crate::state::rows), which is a short path for bulk data.
//!
//! A store builds them in one pass. The rule: rows have the same effect as the single edits that they replace, and
//! neighbours that follow each other share one edit.
//!
//! ```text
//! next           [{ name: "gas", paid: true }, { name: "rent" }], for an empty list
//! single edits   create an item, write its name, set its flag, create an item, write its name
//! as rows        one edit with two rows
//! ```
//!
//! This module decides nothing and reports no errors. It *declines* data that rows cannot express, or that is invalid.
//! The planner then creates the item with a single edit, and goes on with the places in it, where it tries rows again.
//!
//! `now` is a view of the stored container, and `next` the data of its new child.

mod body;

use self::body::{Body, Place};
use super::json::check_json_in;
use super::leaves::check_size;
use super::{Planned, Planner};
use crate::Value;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::data::parent::Parent;
use crate::data::snapshot::ABSENT;
use crate::plain::{Shape, Snapshot, Type};
use crate::state::patch::Op;
use crate::state::rows::{RowWriter, Tag};
use crate::types::json::rows::JsonRows;
use crate::types::map::marked::{MarkedKeys as _, Standing};
use crate::types::record::Slot;
use crate::types::view::{Stored, View};

/// The rows for one container that are not in the patch yet, because more may follow.
#[derive(Debug)]
pub(super) struct OpenRows {
    /// The path of the container.
    path: Path,
    /// The type of the container.
    tag: Tag,
    /// The parent of the first row, in a tree.
    parent: Parent,
    /// The index of the first row, in a list or a tree.
    index: usize,
    /// The number of rows in `writer`.
    count: usize,
    writer: RowWriter,
}

/// The type of the container that gets a row, and the position of the row in it.
#[derive(Clone, Copy)]
struct Target {
    tag: Tag,
    parent: Parent,
    index: usize,
}

impl Target {
    /// Returns the target for a key of a map or an object, where the position means nothing.
    fn in_map(tag: Tag) -> Self {
        Self { tag, parent: Parent::Root, index: 0 }
    }
}

impl OpenRows {
    /// Returns true if a row for the container at `path` can join these rows. An item or a node must come right behind
    /// the last one, while keys have no positions.
    fn is_continued_by(&self, path: &[Step], target: Target) -> bool {
        let is_next = self.parent == target.parent && self.index.saturating_add(self.count) == target.index;
        self.tag == target.tag && (is_next || !self.tag.has_ids()) && self.path == path
    }
}

impl Planner {
    /// Plans an item or a node as a row. Returns false, and plans nothing, if it declines.
    pub fn insert_row(&mut self, now: View<'_>, parent: Parent, index: usize, next: &Snapshot) -> bool {
        if now.shape.is_json() {
            return check_json_in(now, self.path_weight(), next).is_ok() && self.add_json_item_row(now, index, next);
        }

        // Only lists and trees have items with ids, and rows have no label for the strays.
        let Some(tag) = Tag::of(now.shape.of).filter(|tag| tag.has_ids() && parent != Parent::Strays) else {
            return false;
        };
        let place = Place::of(now, self.path_weight()).inside(now.shape.item(), 0);
        let is_added = self.add_row(now, Target { tag, parent, index }, &mut |body| {
            // The label null leaves the parent to the edit.
            body.to.null();
            body.item(place, next)
        });
        self.created += u64::from(is_added);
        is_added
    }

    /// Plans a key that does not show in a map as a row. Returns false, and plans nothing, if it declines.
    pub fn add_key_row(&mut self, now: View<'_>, key: &Value, next: &Snapshot) -> bool {
        let is_map = matches!(now.shape.of, Type::WholeMap | Type::Of(Kind::OrMap | Kind::GMap));
        if !is_map {
            return false;
        }
        let Some(tag) = self.tag_of(now.shape) else { return false };

        // A removed key may have left entries behind. Only a single insertion clears those.
        let is_stored = match (now.stored, now.shape.marked_kind()) {
            (Stored::Map(map), Some(kind)) => map.standing(key, kind) != Standing::Absent,
            (Stored::Map(map), None) => tag.is_whole() && map.stored(key, Kind::List).is_some(),
            _ => false,
        };
        let map = Place::of(now, self.path_weight());
        !is_stored && self.add_row(now, Target::in_map(tag), &mut |body| body.entry(map, key, next))
    }

    /// Returns the tag of a place, unless its type has no rows.
    #[inline]
    fn tag_of(&self, shape: &Shape) -> Option<Tag> {
        let tag = Tag::of(shape.of)?;
        Some(if tag == Tag::MAP && shape.marked_kind().is_some() && self.writes_marks() {
            Tag::MARKED_MAP
        } else {
            tag
        })
    }

    /// Plans the data of an item that has none, and that the caller makes by itself.
    ///
    /// # Errors
    /// If the data does not fit.
    pub fn fill(&mut self, now: View<'_>, next: &Snapshot) -> Planned {
        let place = Place::of(now, self.path_weight());
        let mut to = RowWriter::default();
        let is_written = !now.is_red && Body { planner: self, to: &mut to }.content(place, next).is_some();
        let rows = if is_written { to.finish(Tag::MAP) } else { None };
        match rows {
            Some(rows) if rows.count() == 0 => Ok(()),
            Some(rows) => self.push(now, Op::Fill(rows)),
            None => self.plan(now, &ABSENT, next),
        }
    }

    /// Plans a key of the object `now` as a row. Returns false, and plans nothing, if the data is invalid or anything
    /// is stored under the key, even hidden: a row cannot replace entries.
    pub(super) fn add_json_key_row(&mut self, now: View<'_>, key: &Value, next: &Snapshot) -> bool {
        let stored = Slot::under(now.container().and_then(|object| object.map), key);
        let is_new = stored.register().is_none() && stored.map().is_none() && stored.list().is_none();
        let is_whole = now.shape.of == Type::WholeJson;
        let fixes_tuples = self.has_tuples();
        is_new
            && now.kind() == Some(Kind::OrMap)
            && check_size(now.levels, self.path_weight(), key).is_ok()
            && self.check_json(now, &Step::Key(key.clone()), next).is_ok()
            && self.add_row(now, Target::in_map(Tag::OBJECT), &mut |body| {
                body.to.value(key);
                JsonRows { to: body.to, is_whole, fixes_tuples }.new_key(next)
            })
    }

    /// Plans an item of the array `now` as a row. The caller must have validated it. Returns false, and plans nothing,
    /// if it declines.
    pub(super) fn add_json_item_row(&mut self, now: View<'_>, index: usize, next: &Snapshot) -> bool {
        let is_whole = now.shape.of == Type::WholeJson;
        self.add_row(now, Target { tag: Tag::ARRAY, parent: Parent::Root, index }, &mut |body| {
            // The label of the item, and the only key of its content.
            body.to.null();
            body.to.null();
            JsonRows { to: body.to, is_whole, fixes_tuples: false }.new_item(next)?;
            body.to.end();
            Some(())
        })
    }

    /// Lets `write` append one row for the container `now`, which is at the current path. Returns false, and plans
    /// nothing, if `write` declines by returning `None`, or if the data is red, which only a commit edits.
    fn add_row(&mut self, now: View<'_>, target: Target, write: &mut dyn FnMut(&mut Body<'_>) -> Option<()>) -> bool {
        #[cfg(test)]
        if !crate::short_paths::ShortPath::Rows.is_open() {
            return false;
        }
        if now.is_red {
            return false;
        }

        // The row joins the open rows if it can, and begins a new edit otherwise.
        if !self.open_rows.as_ref().is_some_and(|open| open.is_continued_by(&self.path, target)) {
            self.close_rows();
        }

        let Target { tag, parent, index } = target;
        let mut open = self.open_rows.take().unwrap_or_else(|| OpenRows {
            path: self.path.clone(),
            tag,
            parent,
            index,
            count: 0,
            writer: RowWriter::default(),
        });

        // A declined row may be written in part.
        let start = open.writer.len();
        let is_written = write(&mut Body { planner: self, to: &mut open.writer }).is_some();
        if !is_written {
            open.writer.truncate(start);
        }

        // A key whose value is empty is accepted, but writes no row.
        open.count += usize::from(open.writer.len() > start);
        self.open_rows = Some(open);
        is_written
    }

    /// Adds the open rows to the patch as one edit, if there are any. Every other edit must call this first, so that
    /// the patch keeps its order.
    pub(super) fn close_rows(&mut self) {
        let Some(OpenRows { path, tag, parent, index, count: 1.., writer }) = self.open_rows.take() else { return };
        #[cfg(test)]
        crate::short_paths::ShortPath::Rows.count();

        let rows = writer.finish(tag).expect("each key and value of a row was validated");
        self.patch.writes.push((path, Op::Rows(parent, index, rows)));
    }
}
