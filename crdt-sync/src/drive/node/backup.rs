//! A copy of the store while the node runs.

use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::thread;

use super::Node;
use crate::drive::core::Data;
use crate::drive::core::watch::Watch;
use crate::persistence::Snapshot;
use crate::primitives::NodeError;

/// # Backups
///
/// ```no_run
/// # use crdt_core::OrSet;
/// # use crdt_sync::drive::Node;
/// # use crdt_sync::{Config, MemoryStorage, ScopeId};
/// # let node = Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::from_bytes([1; 16])))?;
/// node.backup("/backups/monday").wait()?;                                 // or `.await?`; the node stays usable
/// # #[cfg(feature = "redb")]
/// crdt_sync::RedbStorage::restore("/backups/monday", "/data/store")?;     // later, perhaps on another computer
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
/// A backup holds a consistent snapshot of the store, with all edits that were acknowledged before the call.
///
/// A restored backup is a new replica with a fresh id. Peers send it all later edits, including those of the replica
/// that was backed up. Edits that only the lost disk had are lost.
///
/// Do not copy the file of a store that is in use: the copy would be inconsistent.
impl<S: Data> Node<S> {
    /// Writes a copy of the store to a new file. The node remains usable meanwhile, and edits still become durable. The
    /// file of the store may grow until the copy is complete. If the node is closed before, the store stays open until
    /// then.
    pub fn backup(&self, to: impl AsRef<Path>) -> Backup {
        let outcome = Arc::new(Watch::new(None));
        let answer = Answer(Arc::clone(&outcome));
        let to = to.as_ref().to_owned();
        self.with_store(move |store| match store.snapshot() {
            Ok(snapshot) => save(snapshot, &to, answer),
            Err(error) => answer.give(Err(error.into())),
        });
        Backup { outcome }
    }
}

/// On a thread of its own: the store is needed for what becomes durable meanwhile.
fn save(snapshot: Box<dyn Snapshot>, to: &Path, answer: Answer) {
    let to = to.to_owned();
    // If there is no thread to be had, the answer goes with its closure, as if the node had been closed.
    let _ = thread::Builder::new()
        .name("crdt-sync backup".to_owned())
        .spawn(move || answer.give(snapshot.save(&to).map_err(NodeError::from)));
}

type Outcome = Option<Result<(), NodeError>>;

/// Gives one answer, whatever happens.
struct Answer(Arc<Watch<Outcome>>);

impl Answer {
    fn give(&self, answer: Result<(), NodeError>) {
        self.0.update(|outcome| {
            outcome.get_or_insert(answer);
        });
    }
}

impl Drop for Answer {
    fn drop(&mut self) {
        self.0.update(|outcome| {
            outcome.get_or_insert(Err(NodeError::Closed));
        });
    }
}

/// A backup that is being written. `.await` it, or call [`wait`](Self::wait). Dropping it does not stop the backup.
#[must_use = "the backup is whole once this was awaited or waited for"]
#[derive(Debug)]
pub struct Backup {
    outcome: Arc<Watch<Outcome>>,
}

impl Backup {
    /// Blocks the thread until the file is complete and on disk.
    ///
    /// # Errors
    /// If a file of that name exists, if it cannot be written, if this kind of store does not support backups
    /// ([`Unsupported`](crate::store::StorageFault::Unsupported)), or if the node was closed before. The node is not affected.
    pub fn wait(self) -> Result<(), NodeError> {
        self.outcome.wait(None, Outcome::take).unwrap_or(Err(NodeError::Closed))
    }
}

impl Future for Backup {
    type Output = Result<(), NodeError>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.outcome.poll(context, Outcome::take)
    }
}
