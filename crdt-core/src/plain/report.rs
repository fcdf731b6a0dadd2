//! The conflicts of a form's save. They are plain data, as no hidden entry is stored for them.

use alloc::vec::Vec;

use super::{Loss, Op, Patch, Shape, Snapshot, Stored, Sweep, TOPS, View, spell_id};
use crate::types::view;
use crate::{Conflict, ConflictKind, Dot, DotStore, Edit, EditError, Parent, Path, Step, Timestamp, Value};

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
        let own = edit.next_dot(1);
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

        let mut conflicts = Vec::new();
        for (around, op) in &self.writes {
            let Op::Dropped(step, data) = op else { continue };
            let path = around.iter().chain([step]).cloned().collect();
            conflicts.push(conflict(ConflictKind::Removed, path, data.into(), Snapshot::Absent, own, None));
        }

        let read = |edit: &Edit<'_, S>| {
            let all = |root: View<'_>| Vec::from_iter(losses.iter().map(|loss| loss.read(root)));
            if losses.is_empty() { Vec::new() } else { view::with(shape, edit.view(), all).unwrap_or_default() }
        };
        let before = read(edit);
        self.apply(edit, shape, stamp, sweep)?;

        let after = read(edit);
        for ((loss, (written, _)), (shown, has_all_parts)) in losses.into_iter().zip(before).zip(after) {
            let written = loss.written.unwrap_or(written);
            if loss.kind == ConflictKind::Removed {
                conflicts.push(conflict(loss.kind, loss.path, written, Snapshot::Absent, loss.dot, own));
            } else if written != shown && !has_all_parts {
                conflicts.push(conflict(loss.kind, loss.path, written, shown, loss.dot, own));
            }
        }
        Ok(conflicts)
    }
}

impl Loss {
    /// Reads its place for a report. Also returns whether that is a rich text with all parts that it must keep.
    fn read(&self, root: View<'_>) -> (Snapshot, bool) {
        if self.kind == ConflictKind::Moved {
            return (position(root, &self.path).unwrap_or_default(), false);
        }
        let Some(place) = view_at(root, &self.path) else { return (Snapshot::Absent, false) };
        #[cfg(not(crdt_small))]
        if let Some(parts) = &self.parts {
            let blocks = View::new(&Shape::new(place.shape.of), place.stored).read();
            return (place.read(), parts.is_within(&super::parts::Parts::read(&blocks)));
        }
        (place.read(), false)
    }
}

fn view_at<'a>(root: View<'a>, path: &[Step]) -> Option<View<'a>> {
    path.iter().try_fold(root, View::place)
}

/// Reads where an item or a node stands, as `{ index }` or `{ parent, index }`.
fn position(root: View<'_>, path: &[Step]) -> Option<Snapshot> {
    let (Step::Item { id, .. }, way) = path.split_last()? else { return None };
    let around = view_at(root, way)?;
    let entry = |name: &str, value: Value| (name.into(), value.into());
    let Stored::Tree(tree) = around.stored else {
        return Some(Snapshot::Map([entry("index", around.position(*id)?.into())].into()));
    };
    let parent = match tree.parent(*id)? {
        Parent::Node(parent) => spell_id(parent).into(),
        top => TOPS.iter().find(|(_, it)| *it == top)?.0.into(),
    };
    Some(Snapshot::Map([entry("index", tree.position(*id)?.into()), entry("parent", parent)].into()))
}

impl Conflict {
    /// The part of [`write_again`](Self::write_again) for the conflict of a form.
    pub(crate) fn assign_again<S: DotStore>(&self, root: &mut Edit<'_, S>, stamp: Timestamp) -> Result<(), EditError> {
        let shape = S::plain_shape();
        let is_move = self.kind == ConflictKind::Moved;
        let patch = shape
            .plan(root, &|planner, view| planner.write_again(view, &self.path, is_move, [&self.written, &self.shown]));
        patch.map_err(|_| EditError::NoSuchNode)?.apply(root, &shape, stamp, Sweep::Witnessed)
    }
}
