//! A store in memory.

use std::collections::BTreeMap;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};

use super::{Batch, Loaded, LogEntry, LogRecord, Meta, Stage, Storage};
use crate::primitives::{Own, StorageError};

/// A store that keeps everything in memory and loses it when it is dropped. Use it for tests, for replicas that only
/// read, and as an example for your own [`Storage`].
#[derive(Clone, Debug, Default)]
pub struct MemoryStorage {
    rows: BTreeMap<Dot, Vec<u8>>,
    seen: DotSet,
    received: DotSet,
    frontier: DotSet,
    log: BTreeMap<Own, LogRecord>,
    feed: BTreeMap<u64, Vec<u8>>,
    staged: BTreeMap<Dot, Vec<u8>>,
    retired: BTreeMap<ReplicaId, u64>,
    slot: Option<Vec<u8>>,
    checkpoints: Vec<u8>,
    meta: Option<Meta>,
    engine_cursor: Option<Vec<u8>>,
}

impl MemoryStorage {
    /// An empty store.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Applies all changes of one batch. The order matters: rows are removed before they are put, dots are withdrawn
    /// before they are added, and records are added to the log before they are dropped.
    fn apply(&mut self, batch: &Batch) {
        for dot in &batch.remove {
            self.rows.remove(dot);
        }

        self.rows.extend(batch.put.iter().cloned());

        // Withdrawn dots are those of own edits that were issued again under a fresh id.
        for set in [&mut self.seen, &mut self.received] {
            set.subtract(&batch.withdrawn);
        }

        self.seen.union_with(&batch.seen);
        self.received.union_with(&batch.received);
        if let Some(frontier) = &batch.frontier {
            self.frontier.clone_from(frontier);
        }

        self.log.extend(batch.log_put.iter().map(|record| (record.own, record.clone())));
        for own in &batch.log_drop {
            self.log.remove(own);
        }

        for (number, row) in batch.feed.iter() {
            match row {
                Some(row) => self.feed.insert(*number, row.clone()),
                None => self.feed.remove(number),
            };
        }

        match &batch.stage {
            Some(Stage::Put(rows)) => self.staged.extend(rows.iter().cloned()),
            Some(Stage::Clear) => self.staged.clear(),
            None => {}
        }

        for (replica, last) in &batch.retired {
            let row = self.retired.entry(*replica).or_default();
            *row = (*row).max(*last);
        }

        // `slot` is what this replica has promised and accepted as a voter.
        if batch.slot.is_some() {
            self.slot.clone_from(&batch.slot);
        }
        if let Some(checkpoints) = &batch.checkpoints {
            self.checkpoints.clone_from(checkpoints);
        }

        if batch.meta.is_some() {
            self.meta.clone_from(&batch.meta);
        }
    }
}

impl Storage for MemoryStorage {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        let mut log: Vec<LogEntry> = self.log.values().map(LogRecord::entry).collect();
        log.sort_by_key(|entry| (entry.logged_ms, entry.own));
        Ok(Loaded {
            rows: self.rows.clone().into_iter().collect(),
            seen: self.seen.clone(),
            received: self.received.clone(),
            frontier: self.frontier.clone(),
            log,
            feed: self.feed.clone(),
            staged: self.staged.clone().into_iter().collect(),
            retired: self.retired.clone().into_iter().collect(),
            marker: self.meta.as_ref().map(|meta| meta.marker),
            slot: self.slot.clone(),
            checkpoints: self.checkpoints.clone(),
            meta: self.meta.clone(),
            is_newest: true,
            commits_missing: 0,
        })
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        for batch in batches {
            self.apply(batch);
        }
        Ok(())
    }

    fn engine_cursor(&self) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(self.engine_cursor.clone())
    }

    fn set_engine_cursor(&mut self, cursor: &[u8]) -> Result<(), StorageError> {
        self.engine_cursor = Some(cursor.to_vec());
        Ok(())
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        let mut bytes = 0;
        let touched = self.log.values().filter(|record| record.own.touches(dots)).enumerate();
        let fits = |(index, record): &(usize, &LogRecord)| {
            bytes += record.bytes.len();
            // The first one always, or a record above the limit could never be read.
            *index == 0 || bytes <= bytes_max
        };
        Ok(touched.take_while(fits).map(|(_, record)| record.clone()).collect())
    }
}
