//! What lies in which table, and how a batch changes it.
//!
//! A `Summed` table tracks how its writes change the sum.

use crdt_core::codec::Canonical as _;
use redb::{ReadableTable, Table, TableDefinition, WriteTransaction};

use super::fault::Failure;
use super::key::{Key, key, key_of};
use super::runs;
use super::seal::seal;
use super::sum::{Sum, Summed};
use crate::persistence::{Batch, Stage};

/// The live entries, mostly one to a row: an add costs its own size, never the set's.
pub(super) const ROWS: TableDefinition<'_, &Key, &[u8]> = TableDefinition::new("rows");
/// Entries of a repair that has not ended.
pub(super) const STAGED: TableDefinition<'_, &Key, &[u8]> = TableDefinition::new("staged");
/// One row for each run of dots: its first to its last.
pub(super) const SEEN: TableDefinition<'_, &Key, u64> = TableDefinition::new("seen");
pub(super) const RECEIVED: TableDefinition<'_, &Key, u64> = TableDefinition::new("received");
/// Replicas that will make no more dots, each with its last.
pub(super) const RETIRED: TableDefinition<'_, &[u8; 16], u64> = TableDefinition::new("retired");
/// A record under its first dot, as its bytes. Its last counter, time, length and hash lie apart, so that opening a store
/// does not read the log into memory.
pub(super) const LOG: TableDefinition<'_, &Key, &[u8]> = TableDefinition::new("log");
pub(super) const LOG_INDEX: TableDefinition<'_, &Key, (u64, u64, u64, u64)> = TableDefinition::new("log index");
/// The rows of the change feed.
pub(super) const FEED: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("feed");
/// All that is small, by name.
pub(super) const SMALL: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("small");

pub(super) const META: &str = "meta";
pub(super) const FRONTIER: &str = "frontier";
/// What a voter has promised and accepted.
pub(super) const SLOT: &str = "slot";
/// Where the edits begin that can still be issued again.
pub(super) const CHECKPOINTS: &str = "checkpoints";
/// How far the node has read the log of an engine.
pub(super) const ENGINE: &str = "engine";
/// How often this store was committed: the marker beside it keeps a copy.
pub(super) const COMMITS: &str = "commits";
pub(super) const FORMAT: &str = "format";
pub(super) const FORMAT_VERSION: &[u8] = b"crdt-sync store 3";

/// One row: the sum over those of all other tables, but for the bytes of the log, whose hashes are in its index.
pub(super) const SUM: TableDefinition<'_, (), (u64, u64)> = TableDefinition::new("sum");

/// All tables of one transaction.
pub(super) struct Tables<'t> {
    rows: Summed<'t, &'static Key, &'static [u8]>,
    staged: Summed<'t, &'static Key, &'static [u8]>,
    seen: Summed<'t, &'static Key, u64>,
    received: Summed<'t, &'static Key, u64>,
    log: Table<'t, &'static Key, &'static [u8]>,
    index: Summed<'t, &'static Key, (u64, u64, u64, u64)>,
    retired: Summed<'t, &'static [u8; 16], u64>,
    feed: Summed<'t, u64, &'static [u8]>,
    small: Summed<'t, &'static str, &'static [u8]>,
}

impl<'t> Tables<'t> {
    pub(super) fn open(write: &'t WriteTransaction) -> Result<Self, Failure> {
        Ok(Self {
            rows: Summed::open(write, ROWS)?,
            staged: Summed::open(write, STAGED)?,
            seen: Summed::open(write, SEEN)?,
            received: Summed::open(write, RECEIVED)?,
            log: write.open_table(LOG)?,
            index: Summed::open(write, LOG_INDEX)?,
            retired: Summed::open(write, RETIRED)?,
            feed: Summed::open(write, FEED)?,
            small: Summed::open(write, SMALL)?,
        })
    }

    /// Writes one batch into the tables. The order matters: rows are removed before they are put, dots are withdrawn
    /// before they are added, and records are added to the log before they are dropped.
    pub(super) fn apply(&mut self, batch: &Batch) -> Result<(), Failure> {
        for dot in &batch.remove {
            self.rows.remove(&key_of(*dot))?;
        }

        for (dot, bytes) in &batch.put {
            let at = key_of(*dot);
            self.rows.put(&at, &seal(&at, bytes))?;
        }

        // Withdrawn dots are those of own edits that were issued again under a fresh id.
        runs::remove(&mut self.seen, &batch.withdrawn)?;
        runs::remove(&mut self.received, &batch.withdrawn)?;
        runs::add(&mut self.seen, &batch.seen)?;
        runs::add(&mut self.received, &batch.received)?;
        if let Some(frontier) = &batch.frontier {
            self.small.put(FRONTIER, &frontier.encode())?;
        }

        for record in &batch.log_put {
            let at = key(record.own.replica, record.own.first);
            self.log.insert(&at, record.bytes.as_slice())?;
            let entry = record.entry();
            self.index.put(&at, (entry.own.last, entry.logged_ms, entry.len as u64, entry.hash))?;
        }

        for own in &batch.log_drop {
            let at = key(own.replica, own.first);
            self.log.remove(&at)?;
            self.index.remove(&at)?;
        }

        for (number, row) in &batch.feed {
            match row {
                Some(row) => self.feed.put(*number, row)?,
                None => self.feed.remove(*number)?,
            }
        }

        match &batch.stage {
            Some(Stage::Put(rows)) => {
                rows.iter().try_for_each(|(dot, bytes)| self.staged.put(&key_of(*dot), bytes.as_slice()))?;
            }
            Some(Stage::Clear) => self.staged.clear()?,
            None => {}
        }

        for (replica, last) in &batch.retired {
            let id = replica.to_bytes();
            let known = self.retired.rows().get(&id)?.map_or(0, |row| row.value());
            self.retired.put(&id, known.max(*last))?;
        }

        if let Some(slot) = &batch.slot {
            self.small.put(SLOT, slot.as_slice())?;
        }
        if let Some(checkpoints) = &batch.checkpoints {
            self.small.put(CHECKPOINTS, checkpoints.as_slice())?;
        }

        if let Some(meta) = &batch.meta {
            self.small.put(META, &meta.encode())?;
        }
        Ok(())
    }

    pub(super) fn set_engine_cursor(&mut self, cursor: &[u8]) -> Result<(), Failure> {
        Ok(self.small.put(ENGINE, cursor)?)
    }

    /// Finishes the writes of a transaction: stores the format and the count of `commits`, and adds the changes of all
    /// tables to the stored sum. Call this last before the commit, or the store will load as damaged.
    pub(super) fn seal(mut self, commits: u64, write: &WriteTransaction) -> Result<(), Failure> {
        self.small.put(FORMAT, FORMAT_VERSION)?;
        self.small.put(COMMITS, commits.to_le_bytes().as_slice())?;
        let parts = [
            self.rows.change(),
            self.staged.change(),
            self.seen.change(),
            self.received.change(),
            self.index.change(),
            self.retired.change(),
            self.feed.change(),
            self.small.change(),
        ];

        let mut table = write.open_table(SUM)?;
        let before = table.get(())?.map_or_default(|sum| Sum::from_row(sum.value()));
        table.insert((), parts.into_iter().fold(before, Sum::with).to_row())?;
        Ok(())
    }
}
