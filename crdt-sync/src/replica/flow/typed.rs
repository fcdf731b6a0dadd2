//! The calls that name the type of the data. Each forwards to a body that works with any model.

use std::borrow::Cow;

use crdt_core::changes::Change;
use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::{Causal, Delta};

use crate::model::with_editor;
use crate::primitives::{Call, EditError, FrameError, Now, Steady, Ticket};
use crate::replica::Replica;

/// What the closure of an edit returned, what the edit changed, and its ticket.
type Changed<R> = (R, Vec<Change>, Ticket);

impl<S: DotStore> Replica<S> {
    /// The current data, including own edits that are not durable yet.
    #[must_use]
    pub fn state(&self) -> &Causal<S> {
        &self.state
    }

    /// Edits the data. Returns the result of the closure, and the ticket of the batch that will contain the edit. Show
    /// the edit to nobody else before [`Event::Durable`](crate::Event::Durable) names this ticket or a later one.
    ///
    /// Edits that are made within a few milliseconds are sent as one record.
    ///
    /// # Errors
    /// See [`EditError`]. The data has not changed. It does not change either if the closure panics.
    pub fn edit<R>(&mut self, now: Now, f: impl FnOnce(&mut S::Cursor<'_>) -> R) -> Result<(R, Ticket), EditError> {
        let Ok(edited) = self.try_edit(now, |cursor| Ok::<_, !>(f(cursor)))?;
        Ok(edited)
    }

    /// Edits the data with a closure that can fail. If it returns an error, the data does not change.
    ///
    /// # Errors
    /// The outer error is that of [`edit`](Self::edit), the inner one that of the closure.
    pub fn try_edit<R, E>(
        &mut self,
        now: Now,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<(R, Ticket), E>, EditError> {
        with_editor::<S, S, _, _, _, _>(f, |editor| self.apply_edit(editor, now))
    }

    /// Edits the data like [`try_edit`](Self::try_edit), and also returns what a reader sees differently. Use it where
    /// you cannot know that, as with the undo of a [`History`](crdt_core::undo::History). It reads each place that it
    /// writes before and after.
    ///
    /// # Errors
    /// As [`try_edit`](Self::try_edit).
    #[doc(hidden)]
    pub fn try_edit_changes<R, E>(
        &mut self,
        now: Now,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<Changed<R>, E>, EditError> {
        let edited = with_editor::<S, S, _, _, _, _>(f, |editor| self.apply_edit_with_changes(editor, now))?;
        Ok(edited.map(|(answer, (changes, ticket))| (answer, changes, ticket)))
    }

    /// Asks other replicas for rights to spend from a [`BoundedCounter`], until this replica has `amount` of them.
    /// [`Event::Answered`](crate::Event::Answered) tells how many are here: by `by` at the latest, and at once if there are enough, or if fewer exist
    /// anywhere, as far as this replica knows.
    ///
    /// The rights that came stay here, also if they are too few. For half a second nobody else gets rights that a
    /// caller was told of, neither another caller nor another replica, so that they can be spent. A grant only moves
    /// existing rights between replicas, so the counter never falls below zero.
    ///
    /// Costs nothing if the rights are here, and one round trip to a replica that has them if one is linked. Other
    /// replicas pass the question on, also those that do not know the type of the data. A replica that does not answer
    /// is asked last from then on.
    pub fn gather_rights(
        &mut self,
        amount: u64,
        by: Steady,
        now: Now,
        counter: impl FnOnce(&S) -> Option<&BoundedCounter>,
    ) -> Call {
        let entry = counter(self.state()).and_then(|counter| self.state().rights_entry(counter));
        self.gather_rights_at(entry, amount, by, now)
    }

    /// Proposes a commit: an edit that takes effect only if no other commit has come before it. The closure sees the
    /// present state, and the state stays as it is until the commit is decided.
    ///
    /// [`Event::Answered`](crate::Event::Answered) tells by `by`, at the latest, what became of it:
    ///
    /// * [`Committed`](crate::sans_io::Outcome::Committed): it has taken effect here, and a majority of the voters has it;
    /// * [`Passed`](crate::sans_io::Outcome::Passed): another commit came first, or the edits that this one builds on were issued again.
    ///   Nothing of it ever takes effect. Propose again: the closure then sees the new state;
    /// * [`Undecided`](crate::sans_io::Outcome::Undecided): the time is over, and it may still take effect: [`follow`](Self::follow) it;
    /// * [`NoMajority`](crate::sans_io::Outcome::NoMajority): too few voters could be reached. Nothing of it ever takes effect.
    ///
    /// The method returns no call if the closure changed nothing. In that case, or if the closure fails, it may have
    /// seen outdated data. To rule that out, [`ask`](Self::ask) for [`Level::linearizable`](crate::Level::linearizable)
    /// before you run the closure again.
    ///
    /// Without configured voters, ask for that level first, too: it waits until a home has named some.
    ///
    /// The edit is written in the name of the scope, not of this replica. So it must not spend from a
    /// [`BoundedCounter`](crdt_core::types::counter::BoundedCounter), whose rights belong to replicas.
    ///
    /// Costs two flushes and one round trip at the voter that leads, and another round trip elsewhere. Each voter is sent
    /// the record twice, and some 60 bytes.
    ///
    /// # Errors
    /// As [`edit`](Self::edit), [`EditError::NoOrder`] without voters, [`EditError::Forbidden`] and
    /// [`EditError::Contradicted`]. The inner error is the closure's. Nothing has changed then.
    pub fn propose<R, E>(
        &mut self,
        now: Now,
        by: Steady,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<(R, Option<Call>), E>, EditError> {
        with_editor::<S, S, _, _, _, _>(f, |editor| self.propose_edit(editor, by, now))
    }

    /// Merges a delta that did not arrive on a link, for example from a file or a page that a server has rendered.
    ///
    /// `delta` must be the result of [`Causal::delta_since`](crdt_core::Causal::delta_since) for `seen`, or a whole
    /// state with an empty `seen`. The replica that it comes from must hold exactly `seen ∪ delta.own()`, in causal
    /// order. It must have [flushed](Self::flush) its edits first, and have them on disk.
    ///
    /// Returns whether the delta was merged. It is not merged while this replica lacks some of `seen`, because those
    /// edits would then be missing for good, nor after the store has failed.
    ///
    /// # Errors
    /// If a dot's counter is implausibly high; see `counter_jump_max`. Nothing has
    /// changed.
    #[doc(hidden)]
    pub fn merge_outside(&mut self, delta: &Delta<S>, seen: &DotSet, now: Now) -> Result<bool, FrameError> {
        self.merge_outside_with_frontier(Cow::Borrowed(delta), seen, &DotSet::new(), now)
    }

    /// Like [`merge_outside`](Self::merge_outside), with the [`frontier`](Self::frontier) of the replica that the delta comes
    /// from. Without it, the next record made here names every writer that the delta brings, in 20 bytes each.
    ///
    /// The frontier must be complete, so take it after a flush. Tokens and later edits would not cover what it leaves out.
    /// It is ignored if it is empty, or has a dot that is not the last of its writer. An owned delta may save a copy.
    ///
    /// # Errors
    /// As [`merge_outside`](Self::merge_outside).
    #[doc(hidden)]
    pub fn merge_outside_with_frontier(
        &mut self,
        delta: Cow<'_, Delta<S>>,
        seen: &DotSet,
        frontier: &DotSet,
        now: Now,
    ) -> Result<bool, FrameError> {
        self.merge_foreign(delta, seen, frontier, now)
    }
}
