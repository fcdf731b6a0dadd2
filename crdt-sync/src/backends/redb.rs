//! A store in one file, with the embedded database `redb`.
//!
//! [`restore_marker`](super::restore_marker) reveals a store that was copied or put back. The log has each record under
//! the first of its dots. Each row of data ends with a checksum, its *seal*. The *sum* is the count and the added
//! hashes of the rows of all tables but the log, and reveals lost rows.

mod backup;
#[cfg(test)]
mod crash;
#[cfg(test)]
mod damage;
mod delete;
#[cfg(any(feature = "documents", feature = "relay"))]
pub(crate) mod export;
mod fault;
mod format;
pub(crate) mod intact;
mod key;
mod look;
mod migrate;
pub(crate) mod rescue;
mod runs;
mod seal;
mod sum;
mod tables;
#[cfg(test)]
pub(crate) mod tests;

use std::fmt;
use std::fs;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use crdt_core::clocks::DotSet;
use redb::{Builder, Database, ReadableDatabase, ReadableTable as _};

pub use self::rescue::Rescued;

use self::fault::{Failure, in_store};
use self::key::key;
use self::tables::{ENGINE, LOG, LOG_INDEX, SMALL, Tables};
use super::files::Unnamed;
use super::restore_marker::{Marker, Memo, Written, held_against_memo};
use crate::persistence::{Batch, Loaded, LogRecord, Snapshot, Storage};
use crate::primitives::{StorageError, StorageFault};

/// A store in one file, with the embedded database [`redb`]. It needs the feature `redb`.
///
/// Each [`commit`](Storage::commit) uses one transaction and one flush for all its batches. Its cost depends on the
/// size of the change and not on the size of the store. Opening a store reads and verifies the whole file. At most 16 MiB
/// of it stay cached.
///
/// **Damaged files.** A damaged store is refused before any peer sees its content, so peers never mistake missing data
/// for removed data. [`check`](Self::check) verifies a store without opening it. [`rescue`](Self::rescue) replaces a
/// damaged store by one that peers fill, and [`salvage`](Self::salvage) adds the intact entries that no peer had.
///
/// **Other versions.** Opening migrates a store of an earlier release, and needs room for a second copy of its entries. A
/// kill or a full disk leaves the store whole, in one format or the other. The earlier release can't open it afterwards.
/// A store of a newer version is refused with [`StorageFault::Foreign`], and is never rescued.
///
/// **Copied and restored files.** A second file, `NAME.marker`, reveals most copies and restores, and the replica then
/// takes a fresh id. An undetected restore can lose edits, so delete the marker before you open a store that you have put
/// back. `docs/operation/backups.md` in the repository explains restores, and what happens after a restart of the computer.
///
/// To delete a store, call [`delete`](Self::delete), or remove both files.
pub struct RedbStorage {
    path: PathBuf,
    /// None only while it is dropped.
    database: Option<Database>,
    marker: Marker,
    memo: Option<Memo>,
    commits: u64,
    poisoned: bool,
}

impl RedbStorage {
    /// Opens the store in this file. Creates a new store if there is no file.
    ///
    /// # Errors
    /// * [`StorageFault::InUse`] if the store is already open, here or in another process;
    /// * [`StorageFault::Damaged`] if the file is damaged;
    /// * [`StorageFault::Foreign`] if the file is not a store, or a newer version wrote it;
    /// * [`StorageFault::Missing`] if the file is missing or empty, but a marker file shows that there was a store.
    ///
    /// The content of the file is not changed.
    pub fn open(path: impl AsRef<Path>) -> Result<Self, StorageError> {
        let path = path.as_ref();
        in_store(path, || {
            let marker = Marker::open(Marker::path_of(path))?;
            let length = match fs::metadata(path) {
                Ok(data) => Some(data.len()),
                Err(error) if error.kind() == io::ErrorKind::NotFound => None,
                Err(error) => return Err(error.into()),
            };
            if length.unwrap_or(0) == 0 && marker.commits() > 0 {
                return Err(StorageFault::Missing { commits: marker.commits() }.into());
            }
            if length.is_none() {
                make(path)?;
            }
            Self::with_database(path, checking().create(path)?, marker)
        })
    }

    fn with_database(path: &Path, database: Database, marker: Marker) -> Result<Self, Failure> {
        let commits = look::commits(&database.begin_read()?)?.unwrap_or(0);
        migrate::migrate(&database, commits)?;
        Ok(Self {
            path: path.to_owned(),
            database: Some(database),
            marker,
            memo: Memo::of(path),
            commits,
            poisoned: false,
        })
    }

    fn database(&self) -> &Database {
        self.database.as_ref().expect("it is there until the store is dropped")
    }

    fn change(&mut self, batches: &[Batch], cursor: Option<&[u8]>) -> Result<(), StorageError> {
        if self.poisoned {
            return Err(StorageError::from(StorageFault::Poisoned).at(&self.path));
        }
        if batches.iter().all(Batch::is_empty) && cursor.is_none() {
            return Ok(());
        }
        let path = self.path.clone();
        let outcome = in_store(&path, || self.write(batches, cursor));
        self.poisoned = outcome.is_err();
        outcome
    }

    /// Commits these batches, and the position in an external message log if there is one, in one durable transaction.
    /// Then it brings the marker and the memo up to date.
    fn write(&mut self, batches: &[Batch], cursor: Option<&[u8]>) -> Result<(), Failure> {
        let commits = self.commits + 1;

        // A new number goes to the marker file first. That keeps the old one too, so both sides of a crash match.
        if let Some(meta) = batches.iter().rev().find_map(|batch| batch.meta.as_ref()) {
            self.marker.will_be(meta.marker, self.commits)?;
        }

        let write = self.database().begin_write()?;
        let mut tables = Tables::open(&write)?;
        batches.iter().try_for_each(|batch| tables.apply(batch))?;
        cursor.map(|cursor| tables.set_engine_cursor(cursor)).transpose()?;

        // Store the count of commits and the checksum over all tables in the same transaction.
        tables.seal(commits, &write)?;
        write.commit()?;
        self.commits = commits;
        self.marker.committed(commits)?;

        // `numbers` are the previous marker and the newest one.
        if let (Some(memo), Some([_, marker])) = (&self.memo, self.marker.numbers()) {
            memo.write(Written::now(marker, commits));
        }
        Ok(())
    }

    /// Reads the records of the log that have any of these dots, up to `bytes_max` bytes. The first one is returned at
    /// any size, or it could never be read.
    fn read_records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, Failure> {
        let read = self.database().begin_read()?;
        let (Some(index), Some(log)) = (look::table(&read, LOG_INDEX)?, look::table(&read, LOG)?) else {
            return Ok(Vec::new());
        };

        let mut records: Vec<LogRecord> = Vec::new();
        let mut bytes = 0;
        for (replica, first, last) in dots.runs() {
            // A record that began earlier may reach into the run.
            let before = index.range(&key(replica, 0)..&key(replica, first))?.next_back();
            for row in before.into_iter().chain(index.range(&key(replica, first)..=&key(replica, last))?) {
                let (at, entry) = row?;
                let entry = look::log_entry(*at.value(), entry.value())?;
                // Skip an earlier record that ends before this run, and one that the previous run has found.
                if entry.own.last < first || records.last().is_some_and(|record| record.own == entry.own) {
                    continue;
                }
                bytes += entry.len;
                if bytes > bytes_max && !records.is_empty() {
                    return Ok(records);
                }
                records.push(look::log_record(&log, entry)?);
            }
        }
        Ok(records)
    }
}

/// A replica has its state in memory, so the cache serves only writes and the log. By default, redb would keep up to 1 GiB of
/// what opening reads, for each store.
const CACHE_BYTES: usize = 16 << 20;

fn builder() -> Builder {
    let mut builder = Database::builder();
    builder.set_cache_size(CACHE_BYTES);
    builder
}

/// Every page is held against its checksum before it is believed: 0.3 s more for a million entries, beside the seconds
/// that reading them takes.
fn checking() -> Builder {
    let mut builder = builder();
    builder.set_check_integrity_on_open(true);
    builder
}

impl Drop for RedbStorage {
    fn drop(&mut self) {
        // One that has panicked over damaged pages may do so once more when it is closed.
        let database = self.database.take();
        let _ = catch_unwind(AssertUnwindSafe(|| drop(database)));
    }
}

impl fmt::Debug for RedbStorage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RedbStorage")
            .field("path", &self.path)
            .field("commits", &self.commits)
            .field("poisoned", &self.poisoned)
            .finish()
    }
}

impl Storage for RedbStorage {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        in_store(&self.path, || match self.poisoned {
            true => Err(StorageFault::Poisoned.into()),
            false => {
                let loaded = look::load(&self.database().begin_read()?, &self.marker)?;
                Ok(held_against_memo(loaded, &self.marker, self.memo.as_ref(), self.commits))
            }
        })
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        self.change(batches, None)
    }

    fn engine_cursor(&self) -> Result<Option<Vec<u8>>, StorageError> {
        in_store(&self.path, || {
            let Some(small) = look::table(&self.database().begin_read()?, SMALL)? else { return Ok(None) };
            Ok(small.get(ENGINE)?.map(|bytes| bytes.value().to_vec()))
        })
    }

    fn set_engine_cursor(&mut self, cursor: &[u8]) -> Result<(), StorageError> {
        self.change(&[], Some(cursor))
    }

    fn snapshot(&self) -> Result<Box<dyn Snapshot>, StorageError> {
        Ok(Box::new(self.snapshot_now()?))
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        in_store(&self.path, || self.read_records(dots, bytes_max))
    }

    fn path(&self) -> Option<&Path> {
        Some(&self.path)
    }
}

/// Makes a whole new file under another name first: one that a crash cut in the making could not be opened again.
fn make(path: &Path) -> Result<(), Failure> {
    let new = Unnamed::beside(path);
    drop(Database::create(new.path())?);
    match new.take_name(path) {
        // Somebody else was faster.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        done => Ok(done?),
    }
}
