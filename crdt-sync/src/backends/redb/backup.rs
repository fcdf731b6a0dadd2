//! Backups of a store. They can be made while it is in use, and a restored one becomes a new replica.

use std::path::Path;
use std::{fs, io};

use redb::{ReadTransaction, ReadableDatabase, ReadableTable, TableDefinition, WriteTransaction};

use super::RedbStorage;
use super::fault::{Failure, in_store};
use super::look::{load, table};
use super::tables::{FEED, LOG, LOG_INDEX, RECEIVED, RETIRED, ROWS, SEEN, SMALL, STAGED, SUM};
use crate::backends::files::{Unnamed, remove_if_there};
use crate::backends::restore_marker::Marker;
use crate::persistence::Snapshot;
use crate::primitives::StorageError;

impl RedbStorage {
    /// Writes a consistent copy of the store to a new file. Blocks until the copy is on disk. While a node uses the
    /// store, call [`Node::backup`](crate::drive::Node::backup) instead, or [`save`](Snapshot::save) a
    /// [`snapshot`](crate::store::Storage::snapshot) on another thread.
    ///
    /// The copy holds everything that was durable at the time of the call. The file appears under its name only when it
    /// is complete. You can store it anywhere; [`restore`](Self::restore) makes a store from it.
    ///
    /// # Errors
    /// If a file of that name exists, or it can't be written.
    pub fn backup(&self, to: impl AsRef<Path>) -> Result<(), StorageError> {
        self.snapshot_now()?.write(to.as_ref())
    }

    pub(super) fn snapshot_now(&self) -> Result<Moment, StorageError> {
        in_store(&self.path, || Ok(Moment { read: self.database().begin_read()? }))
    }

    /// Makes a new store from a backup. The replica that opens it is a new one with a fresh id, so it is safe to
    /// restore a backup even if the original replica is still running. Peers send it all edits that the original made
    /// after the backup. Edits that no peer had received are lost.
    ///
    /// You may also copy a backup by hand to the place of a store. The replica takes a fresh id in that case, too.
    ///
    /// # Errors
    /// If a file exists at `store`, or the backup is damaged or of a newer version. An existing file is not changed.
    pub fn restore(backup: impl AsRef<Path>, store: impl AsRef<Path>) -> Result<(), StorageError> {
        let backup = backup.as_ref();
        let store = store.as_ref();
        refuse_existing(store)?;
        let copy = Unnamed::beside(store);
        in_store(backup, || {
            // Its bytes and not its rights: a backup is often kept read-only, and a store is written to.
            io::copy(&mut fs::File::open(backup)?, &mut fs::File::create_new(copy.path())?)?;
            let database = super::checking().open(copy.path())?;
            load(&database.begin_read()?, &Marker::open(Marker::path_of(copy.path()))?)?;
            drop(database);
            // Windows flushes only what is open for writing.
            Ok(fs::File::options().write(true).open(copy.path())?.sync_all()?)
        })?;

        in_store(store, || {
            // The marker of a newer version is refused: its store may lie in other files.
            Marker::look(Marker::path_of(store))?;
            // One that was left here by a store that is gone must not vouch for this one.
            remove_if_there(&Marker::path_of(store))?;
            Ok(copy.take_name(store)?)
        })
    }
}

fn refuse_existing(path: &Path) -> Result<(), StorageError> {
    in_store(
        path,
        || if path.try_exists()? { Err(io::Error::from(io::ErrorKind::AlreadyExists).into()) } else { Ok(()) },
    )
}

/// A read transaction, which shows the store as it was at one moment.
pub(super) struct Moment {
    read: ReadTransaction,
}

impl Snapshot for Moment {
    fn save(self: Box<Self>, to: &Path) -> Result<(), StorageError> {
        self.write(to)
    }
}

impl Moment {
    fn write(&self, to: &Path) -> Result<(), StorageError> {
        refuse_existing(to)?;
        in_store(to, || self.copy(to))
    }

    /// Copies all tables into a new file, verifies it, and only then gives it the name `to`.
    fn copy(&self, to: &Path) -> Result<(), Failure> {
        let new = Unnamed::beside(to);
        let copy = super::builder().create(new.path())?;
        let write = copy.begin_write()?;
        copy_table(&self.read, &write, ROWS)?;
        copy_table(&self.read, &write, STAGED)?;
        copy_table(&self.read, &write, SEEN)?;
        copy_table(&self.read, &write, RECEIVED)?;
        copy_table(&self.read, &write, LOG)?;
        copy_table(&self.read, &write, LOG_INDEX)?;
        copy_table(&self.read, &write, RETIRED)?;
        copy_table(&self.read, &write, FEED)?;
        copy_table(&self.read, &write, SMALL)?;
        copy_table(&self.read, &write, SUM)?;
        write.commit()?;

        // Loading verifies the checksums, so that a damaged store makes no backup.
        load(&copy.begin_read()?, &Marker::look(Marker::path_of(new.path()))?)?;
        drop(copy);
        Ok(new.take_name(to)?)
    }
}

/// Copies all rows of a table, if it exists.
fn copy_table<K: redb::Key + 'static, V: redb::Value + 'static>(
    read: &ReadTransaction,
    write: &WriteTransaction,
    name: TableDefinition<'_, K, V>,
) -> Result<(), Failure> {
    let Some(from) = table(read, name)? else { return Ok(()) };
    let mut to = write.open_table(name)?;
    for row in from.iter()? {
        let (key, value) = row?;
        to.insert(key.value(), value.value())?;
    }
    Ok(())
}
