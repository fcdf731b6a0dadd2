//! An edit that is made in several calls, and then taken back.

use core::{fmt, mem};

use alloc::vec::Vec;

use super::{Observer, Transaction};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::state::causal::report::{Report, Reporter, Reporting};
use crate::state::entries::Entries;
use crate::state::indexed::runs_among;
use crate::state::store::DotStore;
use crate::{Causal, Delta, EditError, Writer};

/// An edit that is tried out in several steps. It ends with its delta, and with the state as it was before.
///
/// This is for bindings to other languages, whose edits do not fit into one closure. The draft holds the state and copies
/// nothing of it: a step costs as much as an edit, and so does undoing it.
///
/// ```
/// use crdt_core::internal::Draft;
/// use crdt_core::{Causal, Merge, OrSet, ReplicaId, Writer};
///
/// let mut draft = Draft::new(Causal::<OrSet<u64>>::new(), Writer::new(ReplicaId::from_u128(1)));
/// draft.edit(|set| set.insert(7u64))?;
/// draft.edit(|set| set.insert(8u64))?;
/// assert_eq!(draft.view().len(), 2);
///
/// let (mut state, delta) = draft.end();
/// assert_eq!(state, Causal::new());
/// state.merge(delta?);
/// assert_eq!(state.len(), 2);
/// # Ok::<(), crdt_core::EditError>(())
/// ```
#[must_use = "the state is in it"]
pub struct Draft<S: DotStore> {
    state: Causal<S>,
    writer: Writer,
    /// The writer's last counter before the draft.
    started_at: u64,
    delta: Delta<S>,
    /// The entries that the steps have removed, which the end puts back.
    taken: Entries<S>,
    refused: Option<EditError>,
}

impl<S: DotStore> Draft<S> {
    /// Begins a draft on this state.
    pub fn new(state: Causal<S>, mut writer: Writer) -> Self {
        writer.turn_to(&state.seen);
        writer.keep_id();
        let delta = Delta::with_seed(state.held.live.seed());
        Self { started_at: writer.counter(), state, writer, delta, taken: Entries::new(), refused: None }
    }

    /// Returns the data with all steps so far.
    #[must_use]
    pub fn view(&self) -> &S {
        &self.state.held.store
    }

    /// Returns the writer of the draft.
    #[must_use]
    pub fn writer(&self) -> &Writer {
        &self.writer
    }

    /// Makes one more step. Returns the result of the closure, and whether it changed anything. A panic undoes all steps.
    ///
    /// # Errors
    /// As [`Causal::try_edit`]. All later steps and the [`end`](Self::end) then have the same error.
    pub fn edit<R>(&mut self, f: impl FnOnce(&mut S::Cursor<'_>) -> R) -> Result<(R, bool), EditError> {
        self.step(None, f)
    }

    /// The same, with a report of the step.
    ///
    /// # Errors
    /// As [`edit`](Self::edit).
    pub fn edit_reporting<R>(
        &mut self,
        wanted: Option<Reporting>,
        f: impl FnOnce(&mut S::Cursor<'_>) -> R,
    ) -> Result<(R, bool, Report), EditError> {
        let mut reporter = wanted.map(|wanted| Reporter::for_edit(&self.state, wanted));
        let (answer, has_changed) = self.step(reporter.as_mut().map(|reporter| reporter as &mut dyn Observer<S>), f)?;
        Ok((answer, has_changed, reporter.map_or_default(|reporter| reporter.finish(&self.state))))
    }

    /// Runs one closure in the draft's transaction, and leaves that open for the next step. `observer` is told of each
    /// write, for a report. Returns the result of the closure and whether it changed anything, or the error for which
    /// the edit was refused.
    fn step<R>(
        &mut self,
        observer: Option<&mut dyn Observer<S>>,
        f: impl FnOnce(&mut S::Cursor<'_>) -> R,
    ) -> Result<(R, bool), EditError> {
        // A write takes a dot, and a removal leaves fewer live ones.
        let progress = |draft: &Self| (draft.writer.counter(), draft.state.live_len());
        let before = progress(self);

        let mut transaction = self.resume();
        transaction.observer = observer.map(|observer| observer as &mut dyn Observer<S>);
        let answer = f(&mut transaction.cursor());

        // Move what a rollback needs back into the draft: the removed entries, among them the register writes that were
        // overwritten in place, and the refusal.
        transaction.take_replaced();
        let taken = transaction.taken.take();
        let refused = transaction.refused;
        // Dropping the transaction would end the edit. Forgetting it leaks nothing, as it owns no memory any more.
        mem::forget(transaction);
        self.taken = taken.unwrap_or_else(Entries::new);
        self.refused = refused;
        refused.map_or(Ok((answer, progress(self) != before)), Err)
    }

    /// Returns the delta of the steps so far. A copy of it lets the draft [return](Self::return_to) to this point.
    #[must_use]
    pub fn delta(&self) -> &Delta<S> {
        &self.delta
    }

    /// Undoes the steps since the draft had this [`delta`](Self::delta), and forgets their refusal.
    pub fn return_to(&mut self, delta: Delta<S>) {
        // A transaction rolls back only as a whole, so the earlier steps are made again.
        drop(self.resume());
        self.refused = None;

        let held = &mut self.state.held;
        let seed = held.live.seed();
        match &delta.entries {
            Entries::Few(entries) => {
                for (dot, entry) in entries {
                    held.put_in(*dot, entry.clone());
                }
            }
            Entries::Many(entries) => held.copy_unseen(entries, &DotSet::new()),
        }
        held.live.among(&delta.retired, |dots, place| self.taken.copy(dots, &held.store, place, seed));
        for dots in runs_among(held, &delta.retired) {
            held.take_out_run(dots);
        }

        if let Some(last) = Dot::new(self.writer.replica(), delta.own.last(self.writer.replica())) {
            self.writer.issue_up_to(last);
        }
        self.delta = delta;
    }

    /// Undoes all steps. Returns the state, and the delta that makes them again.
    pub fn end(mut self) -> (Causal<S>, Result<Delta<S>, EditError>) {
        let mut transaction = self.resume();
        let delta = transaction.refusal().map_or_else(|| Ok(transaction.delta().clone()), Err);
        drop(transaction);
        (self.state, delta)
    }

    /// Rebuilds the transaction from the parts that the draft keeps between steps. A transaction borrows the state, so
    /// the draft cannot hold one. Dropping it undoes all steps.
    fn resume(&mut self) -> Transaction<'_, S> {
        let Self { state, writer, started_at, delta, taken, refused } = self;
        let taken = Some(mem::replace(taken, Entries::new()));
        let started_at = *started_at;
        let refused = *refused;
        Transaction {
            state,
            writer,
            started_at,
            delta,
            taken,
            replaced: Vec::new(),
            refused,
            is_next_a_copy: false,
            // A draft does not remember where its steps have written.
            are_marks_due: true,
            observer: None,
            has_entries: true,
            heaviest: 0,
        }
    }
}

impl<S: DotStore> fmt::Debug for Draft<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Draft").field("writer", &self.writer).finish_non_exhaustive()
    }
}
