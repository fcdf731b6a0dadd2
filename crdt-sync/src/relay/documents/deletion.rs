//! Deleting a document for good.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::Documents;
use super::versions::{State, own_limits};
use crate::primitives::{ScopeId, StorageError};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::webhook_payload::WebhookPayload;
use crate::relay::database::Tenure;
use crate::relay::database::document::DocumentStorage;
use crate::relay::database::repository::Repository;

/// Says whether a document with this stored state may be deleted.
pub(crate) type Guard = Box<dyn FnOnce(&State) -> bool + Send>;

impl Documents {
    /// Closes the document, deletes it and leaves a tombstone. Its clients are refused with 4001 when they come again.
    pub(crate) async fn delete(&self, document: ScopeId, name: Option<String>) -> Result<(), StorageError> {
        self.delete_if(document, name, None).await.map(drop)
    }

    /// Deletes a document like [`delete`](Self::delete), unless `guard` rejects its stored state. Returns whether it
    /// was deleted.
    ///
    /// The document stays closed meanwhile, so no edit can come between the check and the deletion.
    pub(crate) async fn delete_if(
        &self,
        document: ScopeId,
        name: Option<String>,
        guard: Option<Guard>,
    ) -> Result<bool, StorageError> {
        let repository = Arc::clone(&self.repository);
        let delete = move || {
            // With a shared database, owning the document keeps other relays from editing it after the check.
            let tenure = if guard.is_some() { repository.own(document)? } else { None };
            if let Some(guard) = guard
                && !guard(&stored_state(&repository, tenure.as_ref(), document)?)
            {
                return Ok(false);
            }

            // The webhook about the deletion is stored together with the tombstone.
            let name = name.or_else(|| repository.claims(document).ok()?.name().map(str::to_owned));
            let has_webhook = repository.metadata.has_webhook.load(Ordering::SeqCst);
            repository.tombstone(document, has_webhook.then(|| WebhookPayload::deleted(document, name).encode()))?;
            info!(%document, "document deleted");
            Ok(true)
        };

        let deleted = self.open.while_closed(document, CloseReason::DELETING, delete).await;
        self.admission.forget(document);
        deleted.unwrap_or_else(|| Err(std::io::Error::other("the relay is closed").into()))
    }
}

/// Loads the state of a closed document from the store. It is empty if the store lacks the document.
fn stored_state(repository: &Repository, tenure: Option<&Tenure>, document: ScopeId) -> Result<State, StorageError> {
    let Some(mut storage) = DocumentStorage::lock(repository.backend_of(tenure)?, document)? else {
        return Ok(State::new());
    };
    storage.load()?.state(own_limits().seed).map_err(|error| std::io::Error::other(error.to_string()).into())
}
