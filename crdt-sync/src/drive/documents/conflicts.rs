//! The conflicts that arose while a closed document was sent. They wait in its store until somebody watches it.
//!
//! A conflict is kept as its *edit*: the bytes from which it can be reported and written again. A conflict about a
//! *whole field* arises when one result of a migration replaces another. Its edit is the only copy of the replaced
//! data.

use crdt_core::Document;
use crdt_core::conflicts::Conflict;
use crdt_core::plain::Shape;

/// An application that never watches would else fill the store. Whole fields are few, and always have room.
const EDITS_MAX: usize = 1_000;

/// The conflicts that no application has been told of yet.
#[derive(Default)]
pub(super) struct Unheard {
    /// The [edits](Conflict::edit) of their reports.
    edits: Vec<Vec<u8>>,
    /// Whether the edits differ from the stored ones.
    is_changed: bool,
}

impl Unheard {
    /// Reads what [`take_bytes`](Self::take_bytes) has made: each edit behind its length in four bytes.
    pub(super) fn decode(mut bytes: &[u8]) -> Self {
        let next = || {
            let (len, rest) = bytes.split_first_chunk()?;
            let (edit, rest) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
            bytes = rest;
            Some(edit.to_vec())
        };
        Self { edits: std::iter::from_fn(next).collect(), is_changed: false }
    }

    /// Returns the bytes to store, if the edits have changed since the last call: each edit behind its length.
    pub(super) fn take_bytes(&mut self) -> Option<Vec<u8>> {
        let framed = |edit: &Vec<u8>| [&(edit.len() as u32).to_le_bytes()[..], edit].concat();
        std::mem::take(&mut self.is_changed).then(|| self.edits.iter().flat_map(framed).collect())
    }

    /// Remembers the edits of conflicts that are not known yet. Beyond [`EDITS_MAX`] it keeps only those of whole
    /// fields.
    pub(super) fn add(&mut self, conflicts: &[Conflict]) {
        for conflict in conflicts {
            let has_room = self.edits.len() < EDITS_MAX || conflict.is_whole_field::<Document>();
            if has_room && !self.edits.contains(&conflict.edit) {
                self.edits.push(conflict.edit.clone());
                self.is_changed = true;
            }
        }
    }

    /// Replaces each edit by the result of `complete`, which adds the removed items around it. Only the open replica
    /// remembers those, so this is done before it closes.
    pub(super) fn complete(&mut self, complete: impl Fn(&[u8]) -> Vec<u8>) {
        for edit in &mut self.edits {
            let whole = complete(edit);
            self.is_changed |= whole != *edit;
            *edit = whole;
        }
    }

    /// Removes and returns the edits of the fields that `shape` has. The others stay for an application whose schema
    /// has their fields.
    pub(super) fn take(&mut self, shape: &Shape) -> Vec<Vec<u8>> {
        let taken = Vec::from_iter(self.edits.extract_if(.., |edit| !Conflict::is_outside(shape, edit)));
        self.is_changed |= !taken.is_empty();
        taken
    }
}
