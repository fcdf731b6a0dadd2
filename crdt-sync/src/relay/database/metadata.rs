//! What the relay stores in the same write as a document's edits: its name, its webhook, the mark for the engine, and the
//! idempotency keys of patches.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crdt_core::clocks::DotSet;

use super::WriteMetadata;
use super::claims::Claims;
use crate::drive::core::watch::Watch;
use crate::persistence::{Batch, Loaded};
use crate::primitives::ScopeId;
use crate::relay::base::idempotency::IdempotencyKeys;
use crate::relay::base::lag::Lag;
use crate::relay::base::webhook_payload::WebhookPayload;
use crate::relay::config::RelayConfig;

/// Tells the name of a document, once a client has given it.
pub(crate) type Name = Box<dyn Fn() -> Option<String> + Send>;

/// What the metadata of all open documents shares with the relay.
#[derive(Default)]
pub(crate) struct SharedMetadata {
    pub(crate) store_lag: Lag,
    pub(crate) has_webhook: AtomicBool,
    keys: Watch<HashMap<ScopeId, Arc<Watch<IdempotencyKeys>>>>,
}

/// That of one open document.
pub(crate) struct Metadata {
    all: Arc<SharedMetadata>,
    document: ScopeId,
    name: Name,
    frontier: DotSet,
    /// The mark for the engine stays while the document is open, so only its first edit writes it.
    needs_mark: bool,
    keys: Arc<Watch<IdempotencyKeys>>,
}

impl SharedMetadata {
    pub(crate) fn follow(&self, config: &RelayConfig) {
        self.has_webhook.store(config.webhook.is_some(), Ordering::SeqCst);
    }

    pub(crate) fn open(self: &Arc<Self>, document: ScopeId, name: Name) -> Metadata {
        let keys = Arc::default();
        self.keys.update(|all| all.insert(document, Arc::clone(&keys)));
        Metadata { all: Arc::clone(self), document, name, frontier: DotSet::new(), needs_mark: true, keys }
    }

    pub(crate) fn keys(&self, document: ScopeId) -> Option<Arc<Watch<IdempotencyKeys>>> {
        self.keys.read(|all| all.get(&document).cloned())
    }
}

impl Metadata {
    /// Takes the idempotency keys out of a loaded document, notes its frontier, and returns the rest for the replica.
    pub(crate) fn load(&mut self, mut loaded: Loaded) -> Loaded {
        self.frontier.clone_from(&loaded.frontier);
        self.keys.update(|keys| keys.load(&mut loaded));
        loaded
    }

    /// Adds the waiting idempotency keys to `batches`. Returns what else goes into that write: the name of a new
    /// document, the webhook if its data has changed, and the mark for the engine.
    pub(crate) fn write(&mut self, batches: &mut [Batch], is_new: bool) -> WriteMetadata {
        self.keys.update(|keys| {
            for batch in &mut *batches {
                keys.write(batch);
            }
        });
        if let Some(frontier) = batches.iter().rev().find_map(|batch| batch.frontier.as_ref()) {
            self.frontier.clone_from(frontier);
        }
        let name = &self.name;
        let has_changed = batches.iter().any(|batch| !batch.put.is_empty() || !batch.remove.is_empty());
        let is_due = has_changed && self.all.has_webhook.load(Ordering::SeqCst);
        let is_unsent = self.needs_mark && batches.iter().any(|batch| !batch.received.is_empty());
        self.needs_mark &= !is_unsent;
        WriteMetadata {
            is_unsent,
            claims: is_new.then(name).flatten().map(|name| Claims::named(name).encode()),
            due: is_due.then(|| WebhookPayload::changed(self.document, name(), &self.frontier).encode()),
        }
    }
}

impl Drop for Metadata {
    fn drop(&mut self) {
        self.all.keys.update(|all| {
            if all.get(&self.document).is_some_and(|keys| Arc::ptr_eq(keys, &self.keys)) {
                all.remove(&self.document);
            }
        });
    }
}
