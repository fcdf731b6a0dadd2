//! Takes deleted data out of all that a store has of a document.
//!
//! The document is closed meanwhile, so no copy in memory can bring the data back. Each step can be repeated.

use std::sync::Arc;

use super::{Saved, State, Trouble, load, own_limits};
use crate::drive::relay::Relay;
use crate::drive::relay::shelf::Shelf;
use crate::drive::relay::store::document::Shelved;
use crate::terms::{NodeError, ScopeId};

impl Relay {
    /// `erase` changes the versions, and sees the stored state. Then the log goes, and all earlier entries of the document.
    pub(in crate::drive::relay) async fn erase<E: From<Trouble> + Send + 'static>(
        &self,
        document: ScopeId,
        erase: impl FnOnce(&mut Saved, &State) -> Result<u64, E> + Send + 'static,
    ) -> Result<u64, E> {
        let (shelf, closed) = (Arc::clone(&self.shelf), || Trouble::Node(NodeError::Closed));
        let rewritten = self.documents.while_closed(document, move || rewrite(&shelf, document, erase)).await;
        let (count, shelf) = (rewritten.ok_or_else(closed)???, Arc::clone(&self.shelf));
        let scrubbed = self.shelf.versions.scrubbing.run(move || shelf.scrub(document)).await;
        scrubbed.map_err(|_| closed())?.map_err(Trouble::from)?;
        tracing::info!(%document, count, "deleted data erased");
        Ok(count)
    }
}

/// If `erase` refuses, nothing changes.
fn rewrite<E>(
    shelf: &Shelf,
    document: ScopeId,
    erase: impl FnOnce(&mut Saved, &State) -> Result<u64, E>,
) -> Result<Result<u64, E>, Trouble> {
    let tenure = shelf.own(document)?;
    let store = shelf.archive_of(tenure.as_ref())?;
    let mut shelved = Shelved::hold(Arc::clone(&store), document)?.ok_or(Trouble::Empty)?;
    let state = shelved.load()?.state(own_limits().seed).map_err(|error| NodeError::Open { store: None, error })?;
    let mut saved = load(&*store, document)?.unwrap_or_default();
    let erased = erase(&mut saved, &state);
    if erased.is_ok() {
        // Also if they are the same: a write that was cut short may have left pieces.
        store.set_versions(document, &saved.encode())?;
        shelved.forget_past()?;
    }
    Ok(erased)
}
