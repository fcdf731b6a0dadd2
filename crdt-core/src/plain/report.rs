//! Reports the conflicts of saving a form. They are plain data, as no hidden entry is stored for them.
//!
//! A form is saved some time after it was filled, and others may have edited the data meanwhile. The planner turns the
//! save into a [`Patch`], and finds two kinds of conflict:
//!
//! - A change of the form is *dropped* if it lies in an item that somebody has removed since the base.
//! - A [`Loss`] is a place where the patch takes away an edit that somebody has made since the base. That place is read
//!   before and after the patch, and reported if the edit is really gone.
//!
//! For example, a form opens with the title "Plan". A colleague changes it to "Plan B", and then the form saves
//! "Draft". The conflict has "Plan B" as written and "Draft" as shown.

use alloc::vec::Vec;

use super::{Loss, Shape, Snapshot};
use crate::clock::dot::Dot;
use crate::data::change::{Path, Step};
use crate::data::parent::{Parent, TOPS};
use crate::data::snapshot::spell_id;
use crate::state::patch::{Op, Patch, Sweep};
use crate::state::store::DotStore;
use crate::types::view;
use crate::types::view::{Stored, View};
use crate::visibility::{Conflict, ConflictKind};
use crate::{Edit, EditError, Timestamp, Value};

/// The place of a [`Loss`], as it is at one moment.
struct Reading {
    data: Snapshot,
    /// Whether it is a rich text that has all parts that it must keep. Then the edit is not lost, even
    /// if the text has changed.
    has_all_parts: bool,
}

impl Patch {
    /// Like [`apply`](Self::apply). Returns the changes that it has dropped, and then the edits that it has taken away.
    ///
    /// # Errors
    /// As that.
    pub fn apply_reporting<S: DotStore>(
        self,
        losses: Vec<Loss>,
        edit: &mut Edit<'_, S>,
        shape: &Shape,
        stamp: Timestamp,
        sweep: Sweep,
    ) -> Result<Vec<Conflict>, EditError> {
        // The first dot of the save stands for all of it. A placeholder stands for an edit whose writer is unknown.
        let save_dot = edit.next_dot(1);
        let unknown = Dot::known(Self::NEW, 1);
        let conflict = |kind, path: Path, written, shown, dot: Option<Dot>, winner| Conflict {
            kind,
            path,
            written,
            shown,
            dot: dot.unwrap_or(unknown),
            winner,
            edit: Vec::new(),
        };

        // Report the changes of the form that lie in removed items.
        let mut conflicts = Vec::new();
        for (around, op) in &self.writes {
            let Op::Dropped(step, data) = op else { continue };
            let path = around.iter().chain([step]).cloned().collect();
            conflicts.push(conflict(ConflictKind::Removed, path, data.into(), Snapshot::Absent, save_dot, None));
        }

        // Read the place of each loss before and after the patch.
        let read_losses = |edit: &Edit<'_, S>| {
            let read_all = |root: View<'_>| Vec::from_iter(losses.iter().map(|loss| loss.read(root)));
            if losses.is_empty() { Vec::new() } else { view::with(shape, edit.view(), read_all).unwrap_or_default() }
        };
        let before = read_losses(edit);
        self.apply(edit, shape, stamp, sweep)?;
        let after = read_losses(edit);

        // A removal always takes the edit away. Any other write may have left the place as it was.
        for ((loss, before), Reading { data: shown, has_all_parts }) in losses.into_iter().zip(before).zip(after) {
            let written = loss.written.unwrap_or(before.data);
            if loss.kind == ConflictKind::Removed {
                conflicts.push(conflict(loss.kind, loss.path, written, Snapshot::Absent, loss.dot, save_dot));
            } else if written != shown && !has_all_parts {
                conflicts.push(conflict(loss.kind, loss.path, written, shown, loss.dot, save_dot));
            }
        }
        Ok(conflicts)
    }
}

impl Loss {
    /// Reads the place of this loss: the position of a moved item, and otherwise the data there. For a rich text, it
    /// also tells whether it has all *parts*, such as letters and marks, that must survive the save.
    fn read(&self, root: View<'_>) -> Reading {
        if self.kind == ConflictKind::Moved {
            return Reading { data: position(root, &self.path).unwrap_or_default(), has_all_parts: false };
        }
        let Some(place) = view_at(root, &self.path) else {
            return Reading { data: Snapshot::Absent, has_all_parts: false };
        };

        #[cfg(not(crdt_small))]
        if let Some(parts) = &self.parts {
            // A plain shape reads the text as blocks, even if the caller reads it as Markdown.
            let blocks = View::new(&Shape::new(place.shape.of), place.stored).read();
            return Reading { data: place.read(), has_all_parts: parts.is_within(&super::parts::Parts::read(&blocks)) };
        }
        Reading { data: place.read(), has_all_parts: false }
    }
}

/// Follows a path from the root. Returns `None` if it leads nowhere.
fn view_at<'a>(root: View<'a>, path: &[Step]) -> Option<View<'a>> {
    path.iter().try_fold(root, View::place)
}

/// Reads where an item or a node stands, as `{ index }` or `{ parent, index }`.
fn position(root: View<'_>, path: &[Step]) -> Option<Snapshot> {
    let (Step::Item { id, .. }, container_path) = path.split_last()? else { return None };
    let container = view_at(root, container_path)?;
    let entry = |name: &str, value: Value| (name.into(), value.into());
    let Stored::Tree(tree) = container.stored else {
        return Some(Snapshot::Map([entry("index", container.position(*id)?.into())].into()));
    };

    // A parent is the id of a node, or the name of a top of the tree.
    let parent = match tree.parent(*id)? {
        Parent::Node(parent) => spell_id(parent).into(),
        top => TOPS.iter().find(|(_, it)| *it == top)?.0.into(),
    };
    Some(Snapshot::Map([entry("index", tree.position(*id)?.into()), entry("parent", parent)].into()))
}

impl Conflict {
    /// Does [`write_again`](Self::write_again) for the conflict of a form. That has no stored edit, so this plans one
    /// that assigns the written data to its place, or moves the item back.
    pub(crate) fn assign_again<S: DotStore>(&self, root: &mut Edit<'_, S>, stamp: Timestamp) -> Result<(), EditError> {
        let shape = S::plain_shape();
        let is_move = self.kind == ConflictKind::Moved;
        let patch = shape
            .plan(root, &|planner, view| planner.write_again(view, &self.path, is_move, [&self.written, &self.shown]));
        // Any failure to plan is reported as a place that is gone.
        patch.map_err(|_| EditError::NoSuchNode)?.apply(root, &shape, stamp, Sweep::Witnessed)
    }
}
