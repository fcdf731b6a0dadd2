//! Takes deleted data out of all that a store has of a document.
//!
//! The document is closed meanwhile, so no copy in memory can bring the data back. Each step can be repeated.

use std::sync::Arc;

use super::{Saved, State, Trouble, load, own_limits};
use crate::primitives::{NodeError, ScopeId};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::database::document::DocumentStorage;
use crate::relay::database::repository::Repository;
use crate::relay::documents::Documents;

impl Documents {
    /// Erases deleted data for good, and returns the count that `erase` reports.
    ///
    /// The document is closed, and `erase` edits its saved versions, given the stored state. Then the document is
    /// rewritten without its log, and the store's files are scrubbed of the replaced bytes.
    pub(crate) async fn erase<E: From<Trouble> + Send + 'static>(
        &self,
        document: ScopeId,
        erase: impl FnOnce(&mut Saved, &State) -> Result<u64, E> + Send + 'static,
    ) -> Result<u64, E> {
        let repository = Arc::clone(&self.repository);
        let closed = || Trouble::Node(NodeError::Closed);
        let work = move || rewrite(&repository, document, erase);
        let rewritten = self.open.while_closed(document, CloseReason::ERASING, work).await;

        // The errors are, from the outside in: the document could not be held closed, the store has failed, and `erase`
        // has refused.
        let count = rewritten.ok_or_else(closed)???;
        let repository = Arc::clone(&self.repository);
        let scrubbed = self.versions.scrubbing.run(move || repository.scrub(document)).await;
        scrubbed.map_err(|_| closed())?.map_err(Trouble::from)?;
        info!(%document, count, "deleted data erased");
        Ok(count)
    }
}

/// Applies `erase` to the versions of a closed document, stores them, and drops the document's earlier entries and log.
/// If `erase` refuses, nothing changes, and its error is the inner one.
fn rewrite<E>(
    repository: &Repository,
    document: ScopeId,
    erase: impl FnOnce(&mut Saved, &State) -> Result<u64, E>,
) -> Result<Result<u64, E>, Trouble> {
    let tenure = repository.own(document)?;
    let store = repository.backend_of(tenure.as_ref())?;
    let mut storage = DocumentStorage::lock(Arc::clone(&store), document)?.ok_or(Trouble::Empty)?;
    let state = storage.load()?.state(own_limits().seed).map_err(|error| NodeError::Open { store: None, error })?;
    let mut saved = load(&*store, document)?.unwrap_or_default();
    let erased = erase(&mut saved, &state);
    if erased.is_ok() {
        // Also if they are the same: a write that was cut short may have left pieces.
        store.set_versions(document, &saved.encode())?;
        storage.forget_past()?;
    }
    Ok(erased)
}
