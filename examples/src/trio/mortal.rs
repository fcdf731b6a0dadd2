//! A store whose server can be killed without ending this process.

use std::sync::Weak;

use crdt_core::clocks::DotSet;
use crdt_sync::RedbStorage;
use crdt_sync::store::{Batch, Loaded, LogRecord, Snapshot, Storage, StorageError, StorageFault};

/// Once `life` is gone, nothing reaches the disk: neither the edits in memory nor the note of a clean close.
pub(super) struct Mortal {
    pub(super) store: RedbStorage,
    pub(super) life: Weak<()>,
}

impl Storage for Mortal {
    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        if self.life.strong_count() == 0 { Err(StorageFault::Poisoned.into()) } else { self.store.commit(batches) }
    }

    fn load(&mut self) -> Result<Loaded, StorageError> {
        self.store.load()
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.store.records(dots, bytes_max)
    }

    fn snapshot(&self) -> Result<Box<dyn Snapshot>, StorageError> {
        self.store.snapshot()
    }
}
