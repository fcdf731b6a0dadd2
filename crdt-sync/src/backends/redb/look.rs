//! Reads the tables of a store, and verifies them.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::codec::Canonical as _;
use redb::{
    DatabaseError, Key as RedbKey, ReadOnlyTable, ReadTransaction, ReadableDatabase, ReadableTable, TableDefinition,
    TableError, TableHandle, Value,
};

use super::fault::{Failure, hold, in_store};
use super::format::Format;
use super::key::{Key, dot, parse};
use super::seal::unseal;
use super::sum::{self, Sum};
use super::tables::{
    CHECKPOINTS, COMMITS, FEED, FRONTIER, LOG, LOG_INDEX, META, RECEIVED, RETIRED, ROWS, SEEN, SLOT, SMALL, STAGED, SUM,
};
use super::{RedbStorage, checking, runs};
use crate::backends::files::Unnamed;
use crate::backends::restore_marker::Marker;
use crate::persistence::{Loaded, LogEntry, LogRecord, Meta};
use crate::primitives::{Own, StorageError, StorageFault};

impl RedbStorage {
    /// Reads the content of a store for inspection. Neither the file nor its marker is changed. If the last process
    /// that used the store was killed, the store is recovered in a temporary copy. A store in the format of an earlier
    /// release is verified in such a copy, too.
    ///
    /// # Errors
    /// If there is no such file, if a replica has it open ([`StorageFault::InUse`]), if it is damaged, if it is not
    /// a store, or if a newer version wrote it.
    pub fn look(path: impl AsRef<Path>) -> Result<Loaded, StorageError> {
        let path = path.as_ref();
        in_store(path, || read_only(path, |read| load(read, &Marker::look(Marker::path_of(path))?)))
    }

    /// Checks a store for damage: reads everything, including the log, and verifies all checksums. This works on a
    /// temporary copy, which needs as much disk space as the store.
    ///
    /// # Errors
    /// As [`open`](Self::open), and [`StorageFault::Damaged`] if the newest commits are missing. The message says what
    /// is wrong and how to continue.
    pub fn check(path: impl AsRef<Path>) -> Result<(), StorageError> {
        let path = path.as_ref();
        in_store(path, || {
            let _held = hold(path)?;
            let copy = temporary_copy(path)?;
            let database = checking().open(copy.path())?;
            let read = database.begin_read()?;
            let loaded = load(&read, &Marker::look(Marker::path_of(path))?)?;
            if let Some(log) = table(&read, LOG)? {
                loaded.log.iter().try_for_each(|entry| log_record(&log, *entry).map(drop))?;
            }

            match loaded.commits_missing {
                0 => Ok(()),
                missing => Err(StorageFault::Damaged(format!("its newest {missing} commits are missing")).into()),
            }
        })
    }
}

fn read_only<R>(path: &Path, f: impl Fn(&ReadTransaction) -> Result<R, Failure>) -> Result<R, Failure> {
    let database = match super::builder().open_read_only(path) {
        Err(DatabaseError::RepairAborted) => return read_checked(path, f),
        database => database?,
    };
    let read = database.begin_read()?;
    // These pages are not checked. Only the current format shows damage by itself, and a turned bit may name a newer one.
    if !matches!(Format::of(&read), Ok(Some(Format::Current))) {
        return read_checked(path, f);
    }
    match f(&read) {
        Err(Failure(StorageFault::Foreign(_))) => read_checked(path, f),
        outcome => outcome,
    }
}

/// Reads a temporary copy, all of whose pages fit their checksums.
fn read_checked<R>(path: &Path, f: impl Fn(&ReadTransaction) -> Result<R, Failure>) -> Result<R, Failure> {
    let copy = temporary_copy(path)?;
    let database = checking().open(copy.path())?;
    f(&database.begin_read()?)
}

fn temporary_copy(path: &Path) -> io::Result<Unnamed> {
    static COPIES: AtomicU64 = AtomicU64::new(0);
    let name = format!("crdt-sync-look-{}", COPIES.fetch_add(1, Ordering::Relaxed));
    let copy = Unnamed::beside(&std::env::temp_dir().join(name));
    std::fs::copy(path, copy.path())?;
    // A backup is often kept read-only, and checking writes.
    let mut rights = std::fs::metadata(copy.path())?.permissions();
    cfg_select! {
        unix => std::os::unix::fs::PermissionsExt::set_mode(&mut rights, 0o600),
        _ => rights.set_readonly(false),
    }
    std::fs::set_permissions(copy.path(), rights)?;
    Ok(copy)
}

/// How often a store was committed; none if it never was. Checks the format.
pub(super) fn commits(read: &ReadTransaction) -> Result<Option<u64>, Failure> {
    let (Some(_), Some(small)) = (Format::of(read)?, table(read, SMALL)?) else { return Ok(None) };
    let commits = small.get(COMMITS)?;
    let commits = commits.and_then(|bytes| bytes.value().try_into().ok()).map(u64::from_le_bytes);
    commits.map(Some).ok_or_else(|| StorageFault::Damaged("the count of commits is missing".to_owned()).into())
}

/// Loads all of a store but the bytes of its log, and verifies its sum. The result also says, by the `marker`, whether
/// the store may be an older copy. A store that was never committed loads as empty.
pub(super) fn load(read: &ReadTransaction, marker: &Marker) -> Result<Loaded, Failure> {
    let Some((format, commits)) = Format::of(read)?.zip(commits(read)?) else {
        return Ok(Loaded { is_newest: true, ..Loaded::default() });
    };

    let (mut loaded, sum) = content(read, ROWS, format)?;
    let stored_sum = table(read, SUM)?.map(|table| table.get_owned(())).transpose()?.flatten();
    match stored_sum {
        Some(stored_sum) => sum.check(Sum::from_row(stored_sum.value()))?,
        None if format == Format::Unsealed => {}
        None => return Err(StorageFault::Damaged("the sum over its rows is missing".to_owned()).into()),
    }

    // The replica compares `loaded.marker` with the number in the store. It is `None` if the marker file is missing or
    // a copy, or counts more commits. After a restart of the computer, the store may be an older copy even so.
    let marker_in_store = loaded.meta.as_ref().map(|meta| meta.marker);
    loaded.marker = marker.number(commits, marker_in_store);
    loaded.is_newest = !marker.restarted();
    loaded.commits_missing = marker.commits_missing(commits);
    Ok(loaded)
}

/// Reads all tables, verifies the seals, and returns the content with its sum, which the caller compares with the
/// stored one. `rows` is the table of the data; a migration passes its new copy to verify it.
pub(super) fn content(
    read: &ReadTransaction,
    rows: TableDefinition<'_, &'static Key, &'static [u8]>,
    format: Format,
) -> Result<(Loaded, Sum), Failure> {
    let mut sum = Sum::default();
    let mut loaded = Loaded::default();
    each_as(read, rows, ROWS.name(), &mut sum, |at, row| {
        let dot = dot(*at)?;
        let bytes = if format == Format::Unsealed { Some(row) } else { unseal(at, row) };
        let bytes = bytes.ok_or_else(|| StorageFault::Damaged(format!("the entry of {dot} was changed")))?;
        loaded.rows.push((dot, bytes.to_vec()));
        Ok(())
    })?;

    each(read, SEEN, &mut sum, |at, last| Ok(runs::read(at, last, &mut loaded.seen)?))?;
    each(read, RECEIVED, &mut sum, |at, last| Ok(runs::read(at, last, &mut loaded.received)?))?;
    each(read, LOG_INDEX, &mut sum, |at, entry| {
        loaded.log.push(log_entry(*at, entry)?);
        Ok(())
    })?;
    loaded.log.sort_by_key(|entry| (entry.logged_ms, entry.own));
    each(read, STAGED, &mut sum, |at, bytes| {
        loaded.staged.push((dot(*at)?, bytes.to_vec()));
        Ok(())
    })?;
    each(read, RETIRED, &mut sum, |id, last| {
        loaded.retired.push((ReplicaId::from_bytes(*id), last));
        Ok(())
    })?;
    each(read, FEED, &mut sum, |number, row| {
        loaded.feed.insert(number, row.to_vec());
        Ok(())
    })?;
    each(read, SMALL, &mut sum, |name, bytes| {
        match name {
            FRONTIER => loaded.frontier = frontier(bytes)?,
            SLOT => loaded.slot = Some(bytes.to_vec()),
            CHECKPOINTS => loaded.checkpoints = bytes.to_vec(),
            META => loaded.meta = Some(Meta::decode(bytes)?),
            _ => {}
        }
        Ok(())
    })?;
    Ok((loaded, sum))
}

fn frontier(bytes: &[u8]) -> Result<DotSet, StorageFault> {
    DotSet::decode(bytes).map_err(|error| StorageFault::undecoded("the frontier", &error))
}

/// A table, if anything was ever put into it.
pub(super) fn table<K: RedbKey + 'static, V: Value + 'static>(
    read: &ReadTransaction,
    name: TableDefinition<'_, K, V>,
) -> Result<Option<ReadOnlyTable<K, V>>, Failure> {
    match read.open_table(name) {
        Ok(table) => Ok(Some(table)),
        Err(TableError::TableDoesNotExist(_)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Goes through a table, and adds its rows up.
fn each<K: RedbKey + 'static, V: Value + 'static>(
    read: &ReadTransaction,
    name: TableDefinition<'_, K, V>,
    sum: &mut Sum,
    take: impl FnMut(K::SelfType<'_>, V::SelfType<'_>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    each_as(read, name, name.name(), sum, take)
}

/// Passes each row of a table to `take`, and adds it to `sum`. A missing table counts as empty. Hashes depend on the
/// table's name, so `summed_as` lets a migration sum its copy under the name that it will get.
fn each_as<K: RedbKey + 'static, V: Value + 'static>(
    read: &ReadTransaction,
    name: TableDefinition<'_, K, V>,
    summed_as: &str,
    sum: &mut Sum,
    mut take: impl FnMut(K::SelfType<'_>, V::SelfType<'_>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let Some(table) = table(read, name)? else { return Ok(()) };
    let seed = sum::seed_of(summed_as);
    for row in table.iter()? {
        let (key, value) = row?;
        let key = key.value();
        let value = value.value();
        sum.add(sum::hash::<K, V>(seed, &key, &value));
        take(key, value)?;
    }
    Ok(())
}

pub(super) fn log_entry(at: Key, (last, logged_ms, len, hash): (u64, u64, u64, u64)) -> Result<LogEntry, StorageFault> {
    let (replica, first) = parse(at);
    if first == 0 || last < first {
        return Err(StorageFault::Damaged(format!("a record of {replica} goes from {first} to {last}")));
    }
    let len = usize::try_from(len).map_err(|_| StorageFault::Damaged(format!("a record has {len} bytes")))?;
    Ok(LogEntry { own: Own { replica, first, last }, logged_ms, len, hash })
}

/// The record that the index speaks of. One that was changed would be pushed to peers.
pub(super) fn log_record(
    log: &impl ReadableTable<&'static Key, &'static [u8]>,
    entry: LogEntry,
) -> Result<LogRecord, Failure> {
    let LogEntry { own, logged_ms, .. } = entry;
    let damaged =
        |what| StorageFault::Damaged(format!("the log's record of {} from {} on {what}", own.replica, own.first));
    let found = log.get(&super::key::key(own.replica, own.first))?.ok_or_else(|| damaged("is missing"))?;
    let record = LogRecord { own, logged_ms, bytes: found.value().to_vec() };
    if record.entry() == entry { Ok(record) } else { Err(damaged("was changed").into()) }
}
