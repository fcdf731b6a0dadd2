//! Decides which entries no reader sees. Erasing, copying, restoring and conflict reports all rely on it.
//!
//! A merge keeps every entry that nobody has removed, but a reader need not see it. Such an entry is *hidden*: it has
//! lost to a concurrent write, or it lies in an item that was removed concurrently.
//!
//! ```text
//! Ann types ", green" in the card "Tea"  ∥  Bob removes the card
//!
//! merged:  ", green" is stored, as Bob had not seen it, but it is hidden.
//!          Its *root*, the outermost hidden thing on its path, is the card.
//! ```
//!
//! Each type knows what it hides, and says so when [`DotStore::undo`] passes it a [`Visibility`] query. The modules
//! here act on the answers:
//!
//! ```text
//! fit.rs         finds the path of an entry, and checks it against a shape
//! erase.rs       removes hidden entries
//! conflicts.rs   the public types, and the watching of a merge
//! report.rs      builds the reports of hidden entries
//! removals.rs    remembers the entries that were removed lately
//! cleared.rs     reports removals that have lost
//! replacement.rs reports a whole field of a migration, and writes it again
//! stored.rs      the bytes in which a report carries its edit
//! rewrite.rs     writes a reported edit again, or dismisses it
//! mismatch.rs    lists the values that do not fit their Rust types
//! ```

// A `Located` is an entry with its path. The `Detail` of a query says how much the store works out: only whether the
// items around the entry show, whether the entry itself does, or also what shows in its place.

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
mod stored;

pub use cleared::Sender;
pub use conflicts::{Conflict, ConflictKind, ConflictWatch};
pub(crate) use erase::PackedArrays;
pub(crate) use fit::Located;
pub(crate) use replacement::encode_replacement;

use crate::Causal;
use crate::clock::dot_set::DotSet;
use crate::state::indexed::{Indexed, first_entry, runs_among};
use crate::state::query::{Detail, Hidden, Near, Visibility};
use crate::state::store::DotStore;

/// A store's answer to a [`Visibility`] query about one entry.
pub(crate) struct Verdict<S: DotStore> {
    pub(crate) visibility: Visibility,
    /// The entry that would bring the root into view, such as the insertion of a removed item. It equals the original
    /// entry if the store has nothing to offer.
    pub(crate) rewritten: S::Entry,
}

impl<S: DotStore> Located<S> {
    /// Asks a store whether a reader sees this entry.
    pub(crate) fn ask(&self, store: &S, detail: Detail) -> Verdict<S> {
        self.ask_with(store, None, self.query(detail))
    }

    /// Asks a store whether a reader sees this entry, by the rules of conflict reports, which differ in two ways. A
    /// part of a rich text's mark that its own replica has replaced has not lost. And a place still counts as JSON if
    /// this replica has lately seen the removal of its tag, the entry that marks it as an object or an array.
    ///
    /// `source` holds the entry. A key that was created there, and of which `store` has nothing, counts as removed.
    fn ask_for_report(&self, store: &S, source: &S, detail: Detail) -> Verdict<S> {
        self.ask_with(store, Some(source), Visibility { is_for_report: true, recalls_tags: true, ..self.query(detail) })
    }

    /// Makes the query about this entry with all options off. It tells the stores where on the path JSON begins, which
    /// only the schema knows.
    fn query(&self, detail: Detail) -> Visibility {
        Visibility::of(self.dots.first(), detail, self.fit.json_depth)
    }

    /// Runs a query on a copy of this entry, because the stores on its path rewrite the entry as they answer.
    fn ask_with(&self, store: &S, source: Option<&S>, query: Visibility) -> Verdict<S> {
        let mut rewritten = self.entry.clone();
        let visibility = query.ask(&mut rewritten, Some(store), source);
        Verdict { visibility, rewritten }
    }

    /// Returns why no reader of a store sees this entry, or `None` if it shows.
    pub(crate) fn hidden(&self, store: &S, detail: Detail) -> Option<Hidden> {
        self.ask(store, detail).visibility.hidden
    }
}

/// The thing that an edit or a merge has done to some entries.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Action {
    Added,
    Removed,
}

/// Adds to `affected` the entries of `store` that may have gone out of view when `dots` were added or removed: the
/// other writes of a register, for example, or the content of a removed item. So a merge need not examine the whole
/// state.
///
/// `source` holds the entries of `dots`, which `store` lacks if they were removed.
pub(crate) fn add_affected<S: DotStore>(
    store: &S,
    source: &Indexed<S>,
    dots: &DotSet,
    action: Action,
    affected: &mut DotSet,
) {
    for dots in runs_among(source, dots) {
        let query = Near { dots, is_gone: action == Action::Removed, found: DotSet::new() };
        affected.union_with(&query.ask(&mut first_entry(source, dots), Some(store), None).found);
    }
}

/// Copies the entries of `dots` into a new state that has seen nothing else. Such a *part* can be read and encoded by
/// itself.
pub(crate) fn part_of<S: DotStore>(held: &Indexed<S>, dots: &DotSet) -> Causal<S> {
    let mut part = Causal::with_seed(held.live.seed());
    add_part(&mut part, held, dots);
    part
}

/// Copies the entries of `dots` into a state, under their own dots. Unlike a merge, it also adds those that the state
/// has removed.
pub(crate) fn add_part<S: DotStore>(to: &mut Causal<S>, from: &Indexed<S>, dots: &DotSet) {
    from.live.among(&dots.difference(&to.live_within(dots)), |dots, place| {
        to.held.copy_in(dots, &from.store, place);
        to.seen.insert_dots(dots);
    });
}
