//! Deleting a document for good.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::Relay;
use super::notice::Notice;
use crate::terms::{ScopeId, StorageError};

impl Relay {
    /// Closes the document, deletes it and leaves a tombstone. Its clients are refused with 4001 when they come again.
    pub(super) async fn bury(&self, document: ScopeId, name: Option<String>) -> Result<(), StorageError> {
        let shelf = Arc::clone(&self.shelf);
        let bury = move || {
            let name = name.or_else(|| shelf.claims(document).ok()?.name().map(str::to_owned));
            let is_due = shelf.annexes.has_webhook.load(Ordering::SeqCst);
            shelf.bury(document, is_due.then(|| Notice::deleted(document, name).encode()))?;
            tracing::info!(%document, "document deleted");
            Ok(())
        };
        let buried = self.documents.while_closed(document, bury).await;
        buried.unwrap_or_else(|| Err(std::io::Error::other("the relay is closed").into()))
    }
}
