//! The results of a patch's operations, for its answer.

use crdt_core::changes::Step;
use crdt_core::codec::Kind;
use crdt_core::conflicts::{Conflict, ConflictKind};
use crdt_core::internal::Patch;
use crdt_core::plain::{Shape, Snapshot};
use serde_json::{Value as Json, json};

use super::reply::Reply;

/// Each operation may report a whole rich text, so a small patch could have a huge answer.
const CONFLICT_BYTES_MAX: usize = 32 << 20;

#[derive(Default)]
pub(super) struct Results {
    /// The id that each insert has made.
    pub(super) ids: Vec<Option<String>>,
    conflicts: Vec<Json>,
    conflict_bytes: usize,
}

impl Results {
    /// Adds a JSON report for each conflict of the operation with the index `op`. A conflict is a part of it that did
    /// not take effect as written. Fails if all reports together get too large.
    pub(super) fn add_conflicts(&mut self, op: usize, shape: &Shape, conflicts: &[Conflict]) -> Result<(), Reply> {
        for conflict in conflicts {
            let kind = match conflict.kind {
                ConflictKind::Removed => "removed",
                ConflictKind::Moved => "moved",
                _ => "overruled",
            };
            let mut report = json!({ "op": op, "kind": kind, "path": path_of(conflict, shape) });
            for (name, data) in [("written", &conflict.written), ("shown", &conflict.shown)] {
                if !matches!(data, Snapshot::Absent) {
                    report[name] = data.to_json();
                }
            }

            self.conflict_bytes += report.to_string().len();
            if self.conflict_bytes > CONFLICT_BYTES_MAX {
                return Err(Reply::too_large(format!("ops[{op}]: the conflicts take over 32 MiB: read a new base")));
            }
            self.conflicts.push(report);
        }
        Ok(())
    }

    /// Adds the fields `ids` and `conflicts` to the body of the answer, unless they are empty.
    pub(super) fn write(self, body: &mut Json) {
        if !self.ids.is_empty() {
            body["ids"] = self.ids.into();
        }
        if !self.conflicts.is_empty() {
            body["conflicts"] = self.conflicts.into();
        }
    }
}

/// Converts the path of a conflict to JSON in the form that operations use, which has `"data"` between a tree's node
/// and its content. An item that has no id yet appears as `null`.
fn path_of(conflict: &Conflict, root: &Shape) -> Vec<Json> {
    let mut path = Vec::new();
    let mut shape = Some(root);
    for (nth, step) in conflict.path.iter().enumerate() {
        let is_unknown = matches!(step, Step::Item { id, .. } if id.replica() == Patch::NEW);
        path.push(if is_unknown { Json::Null } else { step.clone().into_value().to_json() });

        // A path that ends at a tree's node means the node itself if that was removed or moved, and else its data.
        let is_in_data = nth + 1 < conflict.path.len() || conflict.kind == ConflictKind::Overruled;
        if is_in_data && shape.and_then(Shape::kind) == Some(Kind::Tree) {
            path.push("data".into());
        }
        shape = shape.and_then(|shape| shape.below(step));
    }
    path
}
