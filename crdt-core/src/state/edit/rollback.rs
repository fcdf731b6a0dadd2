//! Rolls an edit back after it has ended, for a caller who makes several edits that stand or fall together.

use core::fmt;

use alloc::vec::Vec;

use super::Transaction;
use super::overwrite::Replaced;
use crate::clock::dot_set::DotSet;
use crate::state::entries::Entries;
use crate::state::store::DotStore;
use crate::{Causal, Delta, Writer};

/// What an edit has removed, kept for [`Causal::roll_back`].
pub struct Rollback<S: DotStore> {
    /// The writer's last counter before the edit.
    started_at: u64,
    taken: Entries<S>,
    replaced: Vec<Replaced<S>>,
}

impl<S: DotStore> Rollback<S> {
    /// Makes this roll back the next edit, too, when it is given the join of both deltas.
    ///
    /// Returns false, and changes nothing, if an edit has overwritten a register in place, or if the next one has removed
    /// what this one wrote. A text remembers where removed characters stood, unless they are put back and taken out again.
    pub fn extend(&mut self, delta: &Delta<S>, next: &Self, next_delta: &Delta<S>) -> bool {
        let can_extend =
            self.replaced.is_empty() && next.replaced.is_empty() && delta.own.is_disjoint(&next_delta.retired);
        if can_extend {
            self.taken.copy_unseen(&next.taken, &DotSet::new(), delta.own.seed());
        }
        can_extend
    }
}

impl<S: DotStore> Transaction<'_, S> {
    /// Like [`commit`](Self::commit), and returns what a later rollback needs.
    pub(crate) fn commit_with_rollback(mut self) -> Rollback<S> {
        debug_assert!(self.refused.is_none(), "a refused edit is rolled back");
        let taken = self.taken.take().expect("only an undoable edit can be rolled back");
        Rollback { started_at: self.started_at, taken, replaced: core::mem::take(&mut self.replaced) }
    }
}

impl<S: DotStore> Causal<S> {
    /// Leaves the state and the writer as they were before the edit that has made `delta`.
    ///
    /// That must be the latest change of the state that is not rolled back, and nobody else may have seen it.
    #[doc(hidden)]
    pub fn roll_back(&mut self, writer: &mut Writer, mut delta: Delta<S>, rollback: Rollback<S>) {
        // The writer has to choose its id while the state still has the edit.
        let mut transaction = Transaction::new(self, writer, &mut delta, true);
        transaction.state.seen.subtract(&transaction.delta.own);
        transaction.started_at = rollback.started_at;
        transaction.taken = Some(rollback.taken);
        transaction.replaced = rollback.replaced;
        drop(transaction);
    }
}

impl<S: DotStore> fmt::Debug for Rollback<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rollback").field("started_at", &self.started_at).finish_non_exhaustive()
    }
}
