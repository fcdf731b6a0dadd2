//! Past versions of a state.
//!
//! ```text
//! archive.rs   keeps them
//! bytes.rs     the bytes of an archive
//! erase.rs     takes deleted data out of them
//! preview.rs   the changes between two of them
//! authors.rs   who wrote under which dots
//! ```
//! A restore is written as an undo is, in `history/restore.rs`.

mod archive;
mod authors;
mod bytes;
mod erase;
mod preview;

pub use archive::{Archive, ArchiveFull, Retention, Version};
pub use authors::Authors;

use alloc::vec::Vec;

use crate::clock::dot_set::DotSet;
use crate::data::change::Change;
use crate::state::equivocation::clashes;
use crate::state::store::DotStore;
use crate::{Causal, Delta};

impl<S: DotStore> Causal<S> {
    /// Returns what a reader sees differently in another version of this state, which may be earlier, later or concurrent. Text
    /// that was removed and restored counts as unchanged. Takes time in the size of both.
    #[must_use]
    pub fn changes_to(&self, other: &Self) -> Vec<Change> {
        // Having seen only what it holds, it takes any entry back.
        let mut state = Self { held: self.held.clone(), seen: self.live(), rewrites: 0 };
        let clashes = self.clashes_with(other);
        let mut changes = state.merge_changes(&Delta::retiring(DotSet::new(), clashes.clone()));
        state.seen.subtract(&clashes);
        changes.extend(state.merge_changes(&other.replacing(&state.seen)));
        changes
    }

    /// The dots under which both hold different entries. There are some if edits were [reissued](crate::internal::Checkpoint) in between.
    #[doc(hidden)]
    #[must_use]
    pub fn clashes_with(&self, other: &Self) -> DotSet {
        clashes(&self.held, &other.held, &self.live())
    }
}
