//! Makes edits that are in the state, but in no record or batch until the caller keeps them.
//!
//! This is for bindings to other languages, whose edits do not fit into one closure. Unlike a draft, such edits are made
//! only once if they stay.

use core::fmt;

use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore;
use crdt_core::internal::{Report, Reporting, Rollback};
use crdt_core::{Delta, HybridClock, Merge as _};

use super::edit::EditSize;
use crate::model::with_editor;
use crate::primitives::{EditError, Now};
use crate::replica::Replica;

/// An edit that has to be [kept](Replica::keep_edit) or [rolled back](Replica::roll_back_edit).
#[doc(hidden)]
#[must_use = "no store or peer gets the edit unless it is kept"]
pub struct Tentative<S: DotStore> {
    delta: Delta<S>,
    rollback: Rollback<S>,
    /// The encoded entries that it has removed, for the watch for conflicts.
    removed: Vec<u8>,
    /// The dots of its entries, if it is too large for a record.
    large: Option<Box<DotSet>>,
}

/// An edit that writes or removes more dots is larger than a [`Tentative`] itself, so joining it would copy much and save little.
const JOINED_DOTS_MAX: u64 = 64;

impl<S: DotStore> Tentative<S> {
    /// Takes in the next edit, so that both are kept or rolled back as one. That saves the memory of one. Returns the
    /// next edit if it has to stay apart.
    pub fn join(&mut self, next: Self) -> Option<Self> {
        let [own, next_own] = [&*self, &next].map(|edit| edit.delta.own());
        if next_own.is_empty() {
            return None;
        }

        // A record is one run of dots.
        let follows =
            own.only_run().zip(next_own.only_run()).is_some_and(|((.., last), (_, first, _))| last + 1 == first);
        let is_plain = |edit: &Self| edit.large.is_none() && edit.removed.is_empty();
        let is_small = next_own.len().max(next.delta.retired().len()) <= JOINED_DOTS_MAX;
        let may_join = follows && is_small && is_plain(self) && is_plain(&next);
        if !may_join || !self.rollback.extend(&self.delta, &next.rollback, &next.delta) {
            return Some(next);
        }
        self.delta.merge(next.delta);
        None
    }
}

/// What the closure of an edit returned, its report, and the edit itself.
type Tried<R, S> = (R, Report, Tentative<S>);

impl<S: DotStore> Replica<S> {
    /// Like [`try_edit`](Self::try_edit), with the report that is `wanted`. An edit that `is_large` will not fit a record. It
    /// builds no delta, and peers get it by a repair.
    ///
    /// Until the edit is kept or rolled back, give the replica no input but further tentative edits. A change feed does not get them.
    ///
    /// # Errors
    /// As [`try_edit`](Self::try_edit).
    #[doc(hidden)]
    pub fn try_edit_tentatively<R, E>(
        &mut self,
        wanted: Option<Reporting>,
        is_large: bool,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<Tried<R, S>, E>, EditError> {
        let size = if is_large { EditSize::TooLargeForRecord } else { EditSize::Unknown };
        let mut report = Report::default();
        let mut rollback = None::<Rollback<S>>;
        let edited = with_editor::<S, S, _, _, _, _>(f, |editor| {
            self.run_editor(editor, wanted, size, &mut report, Some(&mut rollback))
        })?;

        Ok(edited.map(|(answer, delta)| {
            self.identity.begin_tentative(delta.own().len());
            let rollback = rollback.expect("an edit that has succeeded leaves its rollback");
            let removed = core::mem::take(&mut report.removed);
            let large = self.entries_of_large(&delta, size).map(Box::new);
            (answer, report, Tentative { delta, rollback, removed, large })
        }))
    }

    /// Makes the oldest tentative edit an ordinary one.
    #[doc(hidden)]
    pub fn keep_edit(&mut self, edit: Tentative<S>, now: Now) {
        self.identity.end_tentative(edit.delta.own().len());
        self.note_removal(&edit.delta, edit.removed);
        self.record_edit(edit.delta, edit.large.map(|dots| *dots), now);
    }

    /// Takes the newest tentative edit out of the state, and gives its dots back.
    #[doc(hidden)]
    pub fn roll_back_edit(&mut self, edit: Tentative<S>) {
        self.identity.end_tentative(edit.delta.own().len());
        self.state.roll_back(self.identity.writer_mut(), edit.delta, edit.rollback);
    }

    /// Returns the clock behind [`stamp`](Self::stamp). It may be set back to a copy if all edits since were rolled back.
    #[doc(hidden)]
    pub fn clock_mut(&mut self) -> &mut HybridClock {
        self.journal.clock_mut()
    }
}

impl<S: DotStore> fmt::Debug for Tentative<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tentative").field("dots", self.delta.own()).finish_non_exhaustive()
    }
}
