//! What the relay stores in the same write as a document's edits: its name, its webhook, and the receipts of patches.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crdt_core::DotSet;

use super::claims::Claims;
use super::lag::Lag;
use super::notice::Notice;
use super::receipts::Receipts;
use super::rooms::Rooms;
use super::store::Along;
use crate::drive::core::watch::Watch;
use crate::storage::{Batch, Loaded};
use crate::terms::ScopeId;

/// What the annexes of all open documents share with the relay.
#[derive(Default)]
pub(super) struct Annexes {
    pub(super) rooms: Arc<Rooms>,
    pub(super) store_lag: Lag,
    pub(super) has_webhook: AtomicBool,
    receipts: Watch<HashMap<ScopeId, Arc<Watch<Receipts>>>>,
}

/// That of one open document.
pub(super) struct Annex {
    all: Arc<Annexes>,
    document: ScopeId,
    frontier: DotSet,
    receipts: Arc<Watch<Receipts>>,
}

impl Annexes {
    pub(super) fn follow(&self, config: &super::RelayConfig) {
        self.has_webhook.store(config.webhook.is_some(), Ordering::SeqCst);
    }

    pub(super) fn open(self: &Arc<Self>, document: ScopeId) -> Annex {
        let receipts = Arc::default();
        self.receipts.update(|all| all.insert(document, Arc::clone(&receipts)));
        Annex { all: Arc::clone(self), document, frontier: DotSet::new(), receipts }
    }

    pub(super) fn receipts(&self, document: ScopeId) -> Option<Arc<Watch<Receipts>>> {
        self.receipts.read(|all| all.get(&document).cloned())
    }
}

impl Annex {
    /// Takes its own part, and returns that of the replica.
    pub(super) fn load(&mut self, mut loaded: Loaded) -> Loaded {
        self.frontier.clone_from(&loaded.frontier);
        self.receipts.update(|receipts| receipts.load(&mut loaded));
        loaded
    }

    pub(super) fn write(&mut self, batches: &mut [Batch], is_new: bool) -> Along {
        self.receipts.update(|receipts| batches.iter_mut().for_each(|batch| receipts.write(batch)));
        if let Some(frontier) = batches.iter().rev().find_map(|batch| batch.frontier.as_ref()) {
            self.frontier.clone_from(frontier);
        }
        let name = || self.all.rooms.name_of(self.document);
        let has_changed = batches.iter().any(|batch| !batch.put.is_empty() || !batch.remove.is_empty());
        let is_due = has_changed && self.all.has_webhook.load(Ordering::SeqCst);
        Along {
            claims: is_new.then(name).flatten().map(|name| Claims::named(name).encode()),
            due: is_due.then(|| Notice::changed(self.document, name(), &self.frontier).encode()),
        }
    }
}

impl Drop for Annex {
    fn drop(&mut self) {
        self.all.receipts.update(|all| {
            if all.get(&self.document).is_some_and(|receipts| Arc::ptr_eq(receipts, &self.receipts)) {
                all.remove(&self.document);
            }
        });
    }
}
