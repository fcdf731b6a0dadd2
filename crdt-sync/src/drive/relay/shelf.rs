//! The folder with a store for each document.
//!
//! A document gets its file with the first edit, so whoever only looks leaves nothing behind. Where this relay votes, it gets
//! one with the first promise: a vote that is forgotten may decide twice.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use crdt_core::DotSet;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::storage::{Batch, Loaded, LogRecord, RedbStorage, Snapshot, Stage, Storage};
use crate::terms::{ScopeId, StorageError, StorageFault};

/// What the names of stores end in.
const STORE: &str = "redb";

/// How many documents the folder may hold, and which it has.
pub(super) struct Shelf {
    folder: PathBuf,
    /// A permit for each file that may still be made.
    room: Arc<Semaphore>,
    kept: AtomicUsize,
    counting: Mutex<()>,
}

impl Shelf {
    pub(super) fn new(folder: PathBuf, documents_max: usize) -> std::io::Result<Self> {
        let kept = stores(&folder)?.count();
        let room = documents_max.saturating_sub(kept).min(Semaphore::MAX_PERMITS);
        Ok(Self {
            folder,
            room: Arc::new(Semaphore::new(room)),
            kept: AtomicUsize::new(kept),
            counting: Mutex::new(()),
        })
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    fn path_of(&self, document: ScopeId) -> PathBuf {
        self.folder.join(format!("{document}.{STORE}"))
    }

    pub(super) fn has(&self, document: ScopeId) -> bool {
        self.path_of(document).exists()
    }

    /// How many documents have a file.
    pub(super) fn len(&self) -> usize {
        self.kept.load(Ordering::Relaxed)
    }

    /// The store of a document; none if it would be one too many.
    pub(super) fn take(self: &Arc<Self>, document: ScopeId) -> Result<Option<Store>, StorageError> {
        let path = self.path_of(document);
        // A marker without its store says that one is missing.
        if path.try_exists()? || self.folder.join(format!("{document}.{STORE}.marker")).try_exists()? {
            return Ok(Some(Store::Kept(RedbStorage::open(&path)?)));
        }
        let room = match Arc::clone(&self.room).try_acquire_owned() {
            Ok(room) => room,
            Err(_) => {
                self.count_again()?;
                let Ok(room) = Arc::clone(&self.room).try_acquire_owned() else { return Ok(None) };
                room
            }
        };
        Ok(Some(Store::Unmade { path, room: Some(room), said: Batch::default(), shelf: Arc::clone(self) }))
    }

    /// Documents may have been deleted by hand.
    fn count_again(&self) -> Result<(), StorageError> {
        let _one = self.counting.lock().unwrap_or_else(PoisonError::into_inner);
        let found = stores(&self.folder)?.count();
        let before = self.kept.load(Ordering::Relaxed);
        if found < before {
            self.kept.fetch_sub(before - found, Ordering::Relaxed);
            self.room.add_permits(before - found);
        }
        Ok(())
    }
}

/// The documents in a folder, each with its file.
pub(super) fn stores(folder: &Path) -> std::io::Result<impl Iterator<Item = PathBuf>> {
    let paths = std::fs::read_dir(folder)?.filter_map(|entry| entry.ok().map(|entry| entry.path()));
    Ok(paths.filter(|path| path.extension() == Some(OsStr::new(STORE))))
}

/// The store of one document.
#[allow(clippy::large_enum_variant, reason = "there is one for each open document, and it moves once")]
pub(super) enum Store {
    Kept(RedbStorage),
    /// There is nothing to keep yet but who writes: that alone is worth no file.
    Unmade {
        path: PathBuf,
        room: Option<OwnedSemaphorePermit>,
        said: Batch,
        shelf: Arc<Shelf>,
    },
}

/// Whether a batch says more than who writes.
fn is_worth_a_file(batch: &Batch) -> bool {
    let rows = !batch.put.is_empty() || !batch.remove.is_empty() || !batch.log_put.is_empty();
    let dots = !batch.seen.is_empty() || !batch.received.is_empty();
    // What a voter has promised may be about a document without edits.
    rows || dots || matches!(batch.stage, Some(Stage::Put(_))) || !batch.retired.is_empty() || batch.slot.is_some()
}

impl Storage for Store {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        match self {
            Self::Kept(store) => store.load(),
            Self::Unmade { .. } => Ok(Loaded::default()),
        }
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        let (path, room, said, shelf) = match self {
            Self::Kept(store) => return store.commit(batches),
            Self::Unmade { path, room, said, shelf } => (path, room, said, shelf),
        };
        if !batches.iter().any(is_worth_a_file) {
            // The newest says all.
            if let Some(meta) = batches.iter().rev().find_map(|batch| batch.meta.as_ref()) {
                said.meta = Some(meta.clone());
            }
            return Ok(());
        }
        let mut store = RedbStorage::open(&*path)?;
        let all: Vec<Batch> = std::iter::once(std::mem::take(said)).chain(batches.iter().cloned()).collect();
        store.commit(&all)?;
        if let Some(room) = room.take() {
            room.forget();
            shelf.kept.fetch_add(1, Ordering::Relaxed);
        }
        *self = Self::Kept(store);
        Ok(())
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        match self {
            Self::Kept(store) => store.records(dots, bytes_max),
            Self::Unmade { .. } => Ok(Vec::new()),
        }
    }

    fn engine_cursor(&self) -> Result<Option<Vec<u8>>, StorageError> {
        match self {
            Self::Kept(store) => store.engine_cursor(),
            Self::Unmade { .. } => Ok(None),
        }
    }

    fn set_engine_cursor(&mut self, cursor: &[u8]) -> Result<(), StorageError> {
        match self {
            Self::Kept(store) => store.set_engine_cursor(cursor),
            Self::Unmade { .. } => Ok(()),
        }
    }

    fn snapshot(&self) -> Result<Box<dyn Snapshot>, StorageError> {
        match self {
            Self::Kept(store) => store.snapshot(),
            Self::Unmade { .. } => Err(StorageFault::Unsupported.into()),
        }
    }

    fn path(&self) -> Option<&Path> {
        match self {
            Self::Kept(store) => store.path(),
            Self::Unmade { path, .. } => Some(path),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It was said to be on disk, and dropped: a relay that was killed then voted again as if it had never done so.
    #[test]
    fn a_vote_on_a_document_without_edits_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let shelf = Arc::new(Shelf::new(folder.path().to_owned(), 2).unwrap());
        let document = ScopeId::named("orders");
        let vote = Some(vec![1, 2, 3]);
        let mut store = shelf.take(document).unwrap().unwrap();
        store.commit(&[Batch::default()]).unwrap();
        assert!(!shelf.has(document), "whoever only looks leaves nothing behind");
        store.commit(&[Batch { slot: vote.clone(), ..Batch::default() }]).unwrap();
        drop(store);
        assert_eq!(shelf.take(document).unwrap().unwrap().load().unwrap().slot, vote);
    }
}
