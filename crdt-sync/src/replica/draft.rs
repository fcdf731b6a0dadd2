//! Commits that are made in several calls, for bindings to other languages.

use crdt_core::{Causal, Delta, DotStore, Draft};

use super::Replica;
use super::edit::fits;
use crate::{Call, EditError, Now, Steady};

// Hidden, because no type keeps a caller from using the replica while its state is away. A guard that borrows the replica
// could not be kept between two calls from JavaScript, and a copy of the state would cost its size for each commit.
#[doc(hidden)]
impl<S: DotStore> Replica<S> {
    /// Lends the state to the draft of a commit. Give the replica no input until the draft is back.
    ///
    /// # Errors
    /// As [`propose`](Self::propose).
    pub fn draft(&mut self, now: Now) -> Result<Draft<S>, EditError> {
        let writer = self.writer_in_order(now)?;
        Ok(Draft::new(core::mem::replace(&mut self.state, Causal::new()), writer))
    }

    /// Takes the state back as it was, and returns what the draft did.
    ///
    /// # Errors
    /// If a step of the draft was refused. The state is back all the same.
    pub fn end_draft(&mut self, draft: Draft<S>) -> Result<Delta<S>, EditError> {
        let delta;
        (self.state, delta) = draft.end();
        Ok(delta?)
    }

    /// Ends the draft and proposes what it did.
    ///
    /// # Errors
    /// As [`propose`](Self::propose).
    pub fn propose_draft(&mut self, draft: Draft<S>, by: Steady, now: Now) -> Result<Option<Call>, EditError> {
        let delta = self.end_draft(draft)?;
        if !fits(&delta, self.entry_bytes_max()) {
            return Err(EditError::TooLarge);
        }
        self.propose_delta(delta, by, now)
    }
}
