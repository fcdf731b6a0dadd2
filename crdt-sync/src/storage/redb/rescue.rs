//! What is intact of a damaged store, as a new one.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::{fs, io};

use crdt_core::Dot;
use redb::{Builder, ConcurrencyMode, Database, ReadTransaction, ReadableDatabase, ReadableTable as _};

use super::RedbStorage;
use super::backup::Unnamed;
use super::fault::in_store;
use super::key::dot;
use super::look::table;
use super::marker::Marker;
use super::seal::unseal;
use super::tables::{META, ROWS, SMALL, Tables};
use crate::storage::StorageFault;
use crate::{Batch, Meta, StorageError};

/// A row takes at least this many bytes of its file: pages that lead in a circle have no more.
const ROW_BYTES_MIN: u64 = 32;

/// The result of [`RedbStorage::rescue`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Rescued {
    /// The number of entries that were rescued into the new store.
    pub entries: usize,
    /// The new path of the damaged file.
    pub set_aside: PathBuf,
}

impl RedbStorage {
    /// Makes a new store from the intact entries of a damaged one. The damaged file is renamed to `NAME.damaged`.
    /// Returns `None` and does nothing if the store is not damaged.
    ///
    /// Peers send the missing data when the replica connects to them. Damaged entries do not count as removed, so no
    /// peer loses them. Data that only this store had is lost if it was in the damaged part. The replica takes a fresh
    /// id.
    ///
    /// Until it has synced with a peer, the replica holds edits without their causes. Let it sync before it serves sessions,
    /// reads at a level, or commits.
    ///
    /// # Errors
    /// If the store is open, the file is not a store, or the new store can't be written. The damaged file keeps its
    /// name.
    pub fn rescue(path: impl AsRef<Path>) -> Result<Option<Rescued>, StorageError> {
        let path = path.as_ref();
        match Self::check(path) {
            Ok(()) => return Ok(None),
            Err(error) if matches!(error.fault(), StorageFault::Damaged(_)) => {}
            Err(error) => return Err(error),
        }
        in_store(path, || {
            let (entries, meta) = intact(path);
            let new = Unnamed::beside(path);
            let database = Database::create(new.path())?;
            let write = database.begin_write()?;
            let mut tables = Tables::open(&write)?;
            let batch = Batch::rescued(entries.into_iter().collect(), meta);
            let count = batch.seen.len() as usize;
            tables.apply(&batch)?;
            tables.seal(1, &write)?;
            write.commit()?;
            drop(database);
            let set_aside = free_name(path)?;
            fs::rename(path, &set_aside)?;
            new.take_name(path)?;
            // It tells of commits that the new store never had. Last, so that there is no moment without either: a kill before
            // this leaves a store that asks to be rescued again.
            match fs::rename(Marker::path_of(path), Marker::path_of(&set_aside)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
                _ => {}
            }
            Ok(Some(Rescued { entries: count, set_aside }))
        })
    }
}

/// Whatever proves to be as it was written. Pages are read unchecked, so anything may come out of them, and redb may
/// panic over it.
fn intact(path: &Path) -> (BTreeMap<Dot, Vec<u8>>, Option<Meta>) {
    let (mut entries, mut meta) = (BTreeMap::new(), None);
    // A reader of this kind does not care which pages are free.
    let open = || Builder::new().set_concurrency_mode(ConcurrencyMode::SingleWriter).open_read_only(path);
    let rows_max = fs::metadata(path).map_or(0, |data| data.len() / ROW_BYTES_MIN);
    for backwards in [false, true] {
        let _ = catch_unwind(AssertUnwindSafe(|| -> Result<(), StorageFault> {
            let database = open()?;
            read_entries(&database.begin_read()?, backwards, rows_max, &mut entries)
        }));
    }
    let _ = catch_unwind(AssertUnwindSafe(|| -> Result<(), StorageFault> {
        let database = open()?;
        let small = table(&database.begin_read()?, SMALL)?;
        let bytes = small.map(|small| small.get(META)).transpose()?.flatten();
        meta = bytes.map(|bytes| Meta::decode(bytes.value())).transpose()?;
        Ok(())
    }));
    (entries, meta)
}

/// From one end up to where nothing more can be read.
fn read_entries(
    read: &ReadTransaction,
    backwards: bool,
    rows_max: u64,
    entries: &mut BTreeMap<Dot, Vec<u8>>,
) -> Result<(), StorageFault> {
    let Some(table) = table(read, ROWS)? else { return Ok(()) };
    let mut rows = table.iter()?;
    for _ in 0..rows_max {
        let Some(row) = (if backwards { rows.next_back() } else { rows.next() }) else { break };
        let (at, row) = row?;
        if let (Ok(dot), Some(bytes)) = (dot(*at.value()), unseal(at.value(), row.value())) {
            entries.insert(dot, bytes.to_vec());
        }
    }
    Ok(())
}

/// Beside the store, where nothing is yet.
fn free_name(path: &Path) -> io::Result<PathBuf> {
    for number in 1_u32.. {
        let mut name = path.as_os_str().to_owned();
        name.push(if number == 1 { ".damaged".to_owned() } else { format!(".damaged-{number}") });
        if !Path::new(&name).try_exists()? {
            return Ok(name.into());
        }
    }
    Err(io::ErrorKind::AlreadyExists.into())
}
