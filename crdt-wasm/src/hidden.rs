//! The exported functions for data that no reader sees: conflicts, erasure and copies.
//!
//! Each conflict comes with an encoded edit, which can write its hidden data again. New conflicts are reported as
//! events.

use crdt_sync::crdt_core::clocks::Dot;
use crdt_sync::crdt_core::conflicts::{Conflict, ConflictWatch};
use crdt_sync::crdt_core::migrations::Migration;
use crdt_sync::crdt_core::plain::{Shape, Type};
use crdt_sync::crdt_core::{Document, Edit, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::convert::{In, Out};
use crate::replica::Doc;
use crate::seam::{bytes, with};
use crate::tables::Watch;

/// The conflicts that the document holds, with those of the `stored` edits, which are blocks. `watch` says whether later ones are told
/// as events. Its end answers those that have waited.
#[wasm_bindgen]
pub fn conflicts(doc: u32, watch: u32, stored: &[u8]) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let mut from = In::new(stored);
            let mut edits = Vec::new();
            let shape = (*doc.shape).clone();
            while !from.left().is_empty() {
                edits.push(from.bytes()?.to_vec());
            }

            let conflicts = match Watch::of(watch) {
                Some(Watch::AsBefore) => {
                    let mut watch = ConflictWatch::new(shape);
                    let state = doc.replica.state();
                    let mut conflicts = watch.recall(state, &edits);
                    conflicts.append(&mut watch.look(state));
                    conflicts
                }
                Some(Watch::Begin) => {
                    let found = doc.replica.watch_conflicts_with(shape, &edits);
                    doc.replica.report_all_fields();
                    found
                }
                Some(Watch::Untyped) => doc.replica.watch_conflicts_with(Shape::new(Type::Any), &edits),
                _ => doc.replica.watch_conflicts(None),
            };

            doc.write_conflicts(&conflicts, out);
            Ok(())
        })
    })
}

/// The edit of a conflict, with the removed items that the watch remembers.
#[wasm_bindgen]
pub fn complete_conflict(doc: u32, edit: &[u8]) -> Vec<u8> {
    bytes(|out| with(doc, |doc| Ok(doc.replica.complete_conflict(edit))).map(|edit| out.raw(&edit)))
}

/// Answers whether the schema lacks the field of a stored edit.
#[wasm_bindgen]
pub fn is_outside_schema(doc: u32, edit: &[u8]) -> Vec<u8> {
    bytes(|out| with(doc, |doc| Ok(Conflict::is_outside(&doc.shape, edit))).map(|is_outside| out.u8(is_outside.into())))
}

/// An edit that brings back the removed items around the path of a form's conflict. It is empty if the watch knows of none.
#[wasm_bindgen]
pub fn removed_around(doc: u32, names: &[u8]) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let path = crate::plain::steps_of(doc.view(0)?, &In::new(names).data(0)?)?;
            out.raw(&doc.replica.removed_around(&path).unwrap_or_default());
            Ok(())
        })
    })
}

/// Writes the edit of a conflict again, or drops it. Answers the changes.
#[wasm_bindgen]
pub fn settle_conflict(doc: u32, edit: &[u8], again: u32) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let shape = doc.shape.clone();
            let stamp = doc.replica.stamp(doc.now);
            let mut settle = |root: &mut Edit<'_, Document>| {
                if again == 0 { root.dismiss(&shape, edit) } else { root.write_again(&shape, edit, stamp) }
            };
            doc.edit_root(true, &mut settle).map(|changes| crate::change::write(&changes, &doc.handles, out))
        })
    })
}

/// Removes the hidden data at a place. Answers the changes, and the paths where some may stay.
#[wasm_bindgen]
pub fn erase_hidden(doc: u32, handle: u32) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let shape = doc.shape.clone();
            let place = doc.handles.path(handle)?;
            let mut kept = Vec::new();
            let changes = doc.edit_root(false, &mut |root| {
                root.sweep_hidden();
                kept = root.erase_hidden(&shape, &|path| path.starts_with(&place));
                Ok(())
            })?;
            crate::change::write(&changes, &doc.handles, out);
            for path in &kept {
                out.path(path);
            }
            Ok(())
        })
    })
}

/// The state without hidden data.
#[wasm_bindgen]
pub fn encode_shown(doc: u32) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| Ok(doc.replica.state().without_hidden(&doc.shape).encode_checked()))
            .map(|state| out.raw(&state))
    })
}

/// The state without the hidden data of other writers, for a fork that may be merged back.
#[wasm_bindgen]
pub fn encode_fork(doc: u32) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            out.raw(&doc.replica.state().shown_part(&doc.shape, Some(doc.replica.id())).encode_checked());
            Ok(())
        })
    })
}

/// A version of this document without its hidden data. It can still be restored.
#[wasm_bindgen]
pub fn shown_version(doc: u32, version: &[u8]) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            let version = doc.decode(version)?;

            // A version from before a migration needs its old fields, to which the schema may give other types.
            let is_migrated = Migration::fields_lacked(&version, doc.replica.state(), &doc.shape, &[]).is_empty();
            let untyped = Shape::new(Type::Any);
            let shape = if is_migrated { &*doc.shape } else { &untyped };
            out.raw(&version.shown_part(shape, None).encode_checked());
            Ok(())
        })
    })
}

/// The state with its hidden data, and without the id of its scope.
#[wasm_bindgen]
pub fn encode_exact(doc: u32) -> Vec<u8> {
    bytes(|out| {
        out.raw(&with(doc, |doc| Ok(doc.replica.state().encode_checked()))?);
        Ok(())
    })
}

impl Doc {
    /// Encodes conflicts for JavaScript. Each has its kind and path, the data that was written and the data that shows,
    /// the writer, the authors of the loser and the winner, and the edit that can write it again.
    pub(crate) fn write_conflicts(&self, conflicts: &[Conflict], out: &mut Out) {
        let authors = self.authors();
        out.u32(conflicts.len());
        for conflict in conflicts {
            out.u8(conflict.kind as u8);
            out.path(&conflict.path);
            out.data(&conflict.written);
            out.data(&conflict.shown);
            out.id(conflict.dot.replica());
            out.u8(self.acks.is_own(conflict.dot.replica(), self.replica.id()).into());

            let author = |dot: Option<Dot>| authors.of(dot?);
            for dot in [Some(conflict.dot), conflict.winner] {
                out.value(author(dot).unwrap_or(&Value::Null));
            }
            out.bytes(&conflict.edit);

            // Three flags follow: the losing edit is still stored, it covers a whole field, and the schema lacks that
            // field.
            out.u8(self.replica.state().is_live(conflict.dot).into());
            let is_whole = conflict.is_whole_field::<Document>();
            out.u8(is_whole.into());
            out.u8((is_whole && Conflict::is_outside(&self.shape, &conflict.edit)).into());
        }
    }
}
