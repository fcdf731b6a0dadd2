//! Which entries no reader sees. Erasing, copying, restoring and the report of conflicts all ask here.
//!
//! ```text
//! fit.rs         whether a shape has a place for an entry
//! erase.rs       takes hidden entries out
//! conflicts.rs   tells of hidden edits
//! report.rs      builds the reports of hidden entries
//! removals.rs    remembers the entries that were removed lately
//! cleared.rs     tells of removals that have lost
//! rewrite.rs     writes edits again
//! replacement.rs reports a whole field of a migration, and writes it again
//! ```
//! Each type knows what it hides, and says so in [`DotStore::undo`].

mod cleared;
mod conflicts;
mod erase;
mod fit;
#[cfg(not(crdt_small))]
pub(crate) mod mismatch;
mod removals;
mod replacement;
mod report;
mod rewrite;

pub use cleared::Sender;
pub use conflicts::{Conflict, ConflictKind, ConflictWatch};
pub(crate) use fit::Located;
pub(crate) use replacement::encode_replacement;

use crate::state::indexed::Indexed;
use crate::state::indexed::{first_entry, runs_among};
use crate::state::query::{Detail, Hidden, Near, Visibility};
use crate::{Causal, DotSet, DotStore};

impl<S: DotStore> Located<S> {
    /// Whether a reader sees the entry in a store, and the entry that the question has made of it.
    pub(crate) fn ask(&self, store: &S, detail: Detail) -> (Visibility, S::Entry) {
        self.ask_with(store, self.query(detail))
    }

    /// The same for a [`ConflictWatch`], which has seen the tags of JSON go.
    fn watch(&self, store: &S, detail: Detail) -> (Visibility, S::Entry) {
        self.ask_with(store, Visibility { is_for_report: true, recalls_tags: true, ..self.query(detail) })
    }

    fn query(&self, detail: Detail) -> Visibility {
        Visibility::of(self.dots.first(), detail, self.fit.json_depth)
    }

    fn ask_with(&self, store: &S, query: Visibility) -> (Visibility, S::Entry) {
        let mut entry = self.entry.clone();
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

/// A state that has seen nothing but these entries.
pub(crate) fn part_of<S: DotStore>(held: &Indexed<S>, dots: &DotSet) -> Causal<S> {
    let mut part = Causal::with_seed(held.live.seed());
    add_part(&mut part, held, dots);
    part
}

/// Copies entries under their own dots, even if the state has seen them go.
pub(crate) fn add_part<S: DotStore>(to: &mut Causal<S>, from: &Indexed<S>, dots: &DotSet) {
    from.live.among(&dots.difference(&to.live_within(dots)), |dots, place| {
        to.held.copy_in(dots, &from.store, place);
        to.seen.insert_dots(dots);
    });
}
