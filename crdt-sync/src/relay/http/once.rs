//! Lets a change of the versions, or a fork, take effect once for its `Idempotency-Key`.
//!
//! The key is stored among those of the document's patches. In place of the hash of a patch, it has a shorter hash of its
//! request, and the one number that the answer needs, such as the id of the saved version.

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use crdt_core::Document;
use crdt_core::clocks::Dot;
use serde::{Deserialize, Serialize};

use super::Api;
use super::document::key_reused;
use super::reply::Reply;
use super::request::hash;
use crate::drive::core::later::Later;
use crate::drive::core::watch::Watch;
use crate::primitives::{NodeError, ScopeId};
use crate::relay::base::idempotency::{Hash, IdempotencyKey, IdempotencyKeys};
use crate::relay::documents::RelayNode;
use crate::relay::documents::existence::exists;

/// The hashes of an `Idempotency-Key`, and of what its request asks for.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct RequestKey {
    key: Hash,
    request: u64,
}

impl RequestKey {
    pub(super) fn new(key: Hash, request: &str) -> Self {
        Self { key, request: u128::from_le_bytes(hash(request)) as u64 }
    }
}

/// The key of a request, if it has one, and the keys that its open document has taken.
pub(super) struct Once {
    given: Option<RequestKey>,
    keys: Arc<Watch<IdempotencyKeys>>,
}

impl Api {
    /// The caller must have entered the document.
    pub(super) fn once(&self, document: ScopeId, given: Option<RequestKey>) -> Result<Once, NodeError> {
        Ok(Once { given, keys: self.documents.repository.metadata.keys(document).ok_or(NodeError::Closed)? })
    }
}

impl Once {
    /// Returns the number of the first answer, if this request is a repetition. Fails if another request has used the key.
    pub(super) fn earlier(&self) -> Result<Option<u64>, Reply> {
        let Some(RequestKey { key, request }) = self.given else { return Ok(None) };
        let Some(stored) = self.keys.read(|all| all.patch_of(&key)).map(u128::from_le_bytes) else { return Ok(None) };
        if stored as u64 == request { Ok(Some((stored >> 64) as u64)) } else { Err(key_reused()) }
    }

    /// Queues the key for the write that stores the dot `edit`, or without one for the next write.
    pub(super) fn add(&self, edit: Option<Dot>, number: u64) {
        let Some(RequestKey { key, request }) = self.given else { return };
        let patch = ((u128::from(number) << 64) | u128::from(request)).to_le_bytes();
        let seconds = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        self.keys.update(|all| all.add(edit, IdempotencyKey { key, patch, seconds }));
    }

    /// Stores the key after a change that was no edit, and blocks until it is durable.
    pub(super) fn store(&self, node: &RelayNode, number: u64) -> Result<(), NodeError> {
        // A key alone would put a document that does not exist into the store.
        if self.given.is_none() || !node.core.read(|replica| exists(replica.data::<Document>())) {
            return Ok(());
        }
        let ticket = node.core.ask(|replica, _, now| {
            self.add(None, number);
            replica.store_without_edit(now)
        })?;
        Later::new(node.core.reach(ticket)).wait()
    }

    /// Calls `change` and stores the key, unless this request is a repetition. The answer has no body. It blocks.
    pub(super) fn run(&self, node: &RelayNode, change: impl FnOnce() -> Result<(), Reply>) -> Result<Reply, Reply> {
        if self.earlier()?.is_none() {
            change()?;
            self.store(node, 0)?;
        }
        Ok(Reply::DONE)
    }
}
