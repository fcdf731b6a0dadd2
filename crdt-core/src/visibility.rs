//! Which entries no reader sees. Erasing, copying, restoring and the report of conflicts all ask here.
//!
//! ```text
//! fit.rs         whether a shape has a place for an entry
//! erase.rs       takes hidden entries out
//! conflicts.rs   tells of hidden edits
//! rewrite.rs     writes them again
//! ```
//! Each type knows what it hides, and says so in [`DotStore::undo`].

mod conflicts;
mod erase;
mod fit;
#[cfg(not(crdt_small))]
pub(crate) mod mismatch;
mod rewrite;

pub use conflicts::{Conflict, ConflictKind, ConflictWatch};
pub(crate) use fit::Located;

use crate::state::indexed::Indexed;
use crate::state::indexed::{first_entry, runs_among};
use crate::state::query::{Detail, Hidden, Near, Visibility};
use crate::{DotSet, DotStore};

impl<S: DotStore> Located<S> {
    /// Whether a reader sees the entry in a store, and the entry that the question has made of it.
    pub(crate) fn ask(&self, store: &S, detail: Detail) -> (Visibility, S::Entry) {
        let (query, mut entry) = (Visibility::of(self.dots.first(), detail, self.fit.json_depth), self.entry.clone());
        (query.ask(&mut entry, Some(store), None), entry)
    }

    pub(crate) fn hidden(&self, store: &S, detail: Detail) -> Option<Hidden> {
        self.ask(store, detail).0.hidden
    }
}

/// Adds the entries of a store that may have gone out of view as some entries came or went.
fn add_near<S: DotStore>(store: &S, (from, dots): (&Indexed<S>, &DotSet), is_gone: bool, near: &mut DotSet) {
    for dots in runs_among(from, dots) {
        let query = Near { dots, is_gone, found: DotSet::new() };
        near.union_with(&query.ask(&mut first_entry(from, dots), Some(store), None).found);
    }
}
