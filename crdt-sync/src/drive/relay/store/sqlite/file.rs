//! The file of the store: making it, connecting to it, and the lock of the relay that runs on it.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::{Connection, ErrorCode, OpenFlags};

use super::rows::State;
use crate::drive::relay::store::Stored;
use crate::storage::parts::{Unnamed, Witness, remove_if_there};
use crate::terms::StorageFault;

const APPLICATION: i32 = i32::from_be_bytes(*b"crdt");
const VERSION: i32 = 1;

/// A flush writes some pages whole, however little has changed in them. So they are small.
const SCHEMA: &str = "
    PRAGMA page_size = 2048;
    PRAGMA journal_mode = MEMORY;
    BEGIN;
    CREATE TABLE state (bytes BLOB);
    CREATE TABLE heads (document BLOB PRIMARY KEY, bytes BLOB) WITHOUT ROWID;
    CREATE TABLE claims (document BLOB PRIMARY KEY, bytes BLOB);
    CREATE TABLE chunks (document BLOB, first INTEGER, bytes BLOB, PRIMARY KEY (document, first));
    CREATE TABLE journal (place INTEGER PRIMARY KEY, label BLOB, bytes BLOB);
";

/// How long to wait while another process writes.
const BUSY_MAX: Duration = Duration::from_secs(60);

pub(in crate::drive::relay) fn path_in(folder: &Path) -> PathBuf {
    folder.join("documents.sqlite")
}

/// Whether there is a store. It is an error if there was one.
pub(in crate::drive::relay) fn exists(path: &Path) -> Stored<bool> {
    // The marker first: it is made after the store.
    match (Witness::commits_of(path)?, path.try_exists()?) {
        (commits @ 1.., false) => Err(StorageFault::Missing { commits }),
        (_, exists) => Ok(exists),
    }
}

/// Makes a store that has no name yet, and lets the closure fill it.
pub(in crate::drive::relay) fn make<R, E: From<StorageFault>>(
    beside: &Path,
    fill: impl FnOnce(&Connection) -> Result<R, E>,
) -> Result<(Unnamed, R), E> {
    let new = Unnamed::beside(beside);
    let connection = Connection::open(new.path()).map_err(fault)?;
    let names = format!("{SCHEMA} PRAGMA application_id = {APPLICATION}; PRAGMA user_version = {VERSION};");
    connection.execute_batch(&names).map_err(fault)?;
    connection.execute("INSERT INTO state VALUES (?)", [State::new().encode(&[])]).map_err(fault)?;
    connection.execute_batch("COMMIT").map_err(fault)?;
    Ok((new, fill(&connection)?))
}

/// Connects to the store of a data folder, which is made if there is none.
pub(in crate::drive::relay) fn connect_or_make(path: &Path) -> Stored<Connection> {
    if !exists(path)? {
        if fs::metadata(log_of(path)).is_ok_and(|log| log.len() > 0) && !path.try_exists()? {
            // SQLite would apply it to the new file.
            return Err(
                io::Error::other(format!("the store is gone: move {} away, too", log_of(path).display())).into()
            );
        }
        match make(path, |_| Stored::Ok(()))?.0.take_name(path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error.into()),
            _ => {}
        }
    }
    let connection = connect(path)?;
    let settings = "PRAGMA journal_mode = WAL; PRAGMA journal_size_limit = 4194304; PRAGMA cache_size = -4096;";
    connection.execute_batch(settings).map_err(fault)?;
    Ok(connection)
}

pub(in crate::drive::relay) fn connect(path: &Path) -> Stored<Connection> {
    connect_with(path, "")
}

/// Also reads a file that was cut short.
pub(in crate::drive::relay) fn connect_to_damaged(path: &Path) -> Stored<Connection> {
    connect_with(path, "PRAGMA writable_schema = ON")
}

fn connect_with(path: &Path, first: &str) -> Stored<Connection> {
    // The system's error says more than that of SQLite.
    fs::metadata(path)?;
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags).map_err(fault)?;
    connection.busy_timeout(BUSY_MAX).and_then(|()| connection.execute_batch(first)).map_err(fault)?;
    let number = |name| connection.pragma_query_value(None, name, |row| row.get::<_, i32>(0)).map_err(fault);
    match (number("application_id")?, number("user_version")?) {
        (APPLICATION, VERSION) => {}
        (APPLICATION, version) => return Err(StorageFault::newer(format_args!("format {version} of a relay's store"))),
        _ => return Err(StorageFault::Foreign("it is not the store of a relay".to_owned())),
    }
    let settings =
        "PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; PRAGMA cell_size_check = ON; PRAGMA cache_size = -128;";
    connection.execute_batch(settings).map_err(fault)?;
    connection.set_prepared_statement_cache_capacity(32);
    Ok(connection)
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

fn log_of(path: &Path) -> PathBuf {
    with_suffix(path, "-wal")
}

/// Gives a store that nobody has open another name, and puts a new one in its place.
pub(in crate::drive::relay) fn replace(path: &Path, new: Unnamed, aside: &Path) -> io::Result<()> {
    fs::rename(path, aside)?;
    if log_of(path).try_exists()? {
        fs::rename(log_of(path), log_of(aside))?;
    }
    new.take_name(path)?;
    remove_if_there(&with_suffix(path, ".marker"))
}

/// Keeps other relays out, until it is dropped.
pub(in crate::drive::relay) struct Lock(File);

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing is not enough while a child process that is being started shares the file.
        let _ = self.0.unlock();
    }
}

pub(in crate::drive::relay) fn lock(path: &Path) -> Stored<Lock> {
    let path = with_suffix(path, ".lock");
    let file = File::create(&path).or_else(|_| File::open(&path))?;
    match file.try_lock() {
        Ok(()) => Ok(Lock(file)),
        Err(TryLockError::WouldBlock) => Err(StorageFault::InUse),
        Err(TryLockError::Error(error)) => Err(error.into()),
    }
}

/// Damage that is not of one document.
pub(super) fn broken(what: impl std::fmt::Display) -> StorageFault {
    StorageFault::Damaged(format!("{what}; stop the relay, and run `crdt-relay documents rebuild`"))
}

/// This is no `From`, which would make the version of rusqlite a part of the public API.
pub(super) fn fault(error: rusqlite::Error) -> StorageFault {
    match error.sqlite_error_code() {
        Some(ErrorCode::NotADatabase) => StorageFault::Foreign(error.to_string()),
        // The statements are fixed, so they fail like this only on tables that are not as they were written.
        None | Some(ErrorCode::DatabaseCorrupt | ErrorCode::ConstraintViolation | ErrorCode::Unknown) => broken(error),
        Some(_) => io::Error::other(error).into(),
    }
}
