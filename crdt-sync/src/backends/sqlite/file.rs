//! The file of the store: making it, connecting to it, and the lock of the relay that runs on it.
//!
//! The log here is SQLite's write-ahead log. The marker beside the store counts its commits, and so shows if some are
//! missing.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, Once, PoisonError};
use std::time::Duration;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags};

use super::rows::State;
use super::tables::Tables;
use crate::backends::files::{Unnamed, remove_if_there};
use crate::backends::log::Stored;
use crate::backends::permissions::{create_like, create_private, folder_of, open_no_link};
use crate::backends::restore_marker::witness::Witness;
use crate::primitives::StorageFault;

const APPLICATION: i32 = i32::from_be_bytes(*b"crdt");
pub(super) const VERSION: i32 = 2;

/// Format 1, to which [`Tables::upgrade`] adds. A flush writes some pages whole, however little has changed in them. So they are small.
const SCHEMA: &str = "
    PRAGMA page_size = 2048;
    PRAGMA auto_vacuum = INCREMENTAL;
    PRAGMA journal_mode = MEMORY;
    BEGIN;
    CREATE TABLE state (bytes BLOB);
    CREATE TABLE heads (document BLOB PRIMARY KEY, bytes BLOB) WITHOUT ROWID;
    CREATE TABLE claims (document BLOB PRIMARY KEY, bytes BLOB);
    CREATE TABLE chunks (document BLOB, first INTEGER, bytes BLOB, PRIMARY KEY (document, first));
    CREATE TABLE journal (place INTEGER PRIMARY KEY, label BLOB, bytes BLOB);
";

/// How long to wait while another process writes.
const BUSY_MAX: Duration = Duration::from_mins(1);

/// Warns once if the linked SQLite has a known bug that corrupts stores. A program that embeds this crate may link an
/// older one than our lock file has.
pub(super) fn warn_of_old_library() {
    static WARNED: Once = Once::new();
    // https://sqlite.org/wal.html#walresetbug
    if rusqlite::version_number() < 3_051_003 {
        WARNED.call_once(|| {
            let version = rusqlite::version();
            tracing::warn!(target: crate::backends::log::LOG, version, "SQLite before 3.51.3 can corrupt the store in rare cases: run `cargo update rusqlite`");
        });
    }
}

pub(crate) fn path_in(folder: &Path) -> PathBuf {
    folder.join("documents.sqlite")
}

/// Returns whether there is a store. Fails if it is missing although its marker shows that there was one.
pub(crate) fn exists(path: &Path) -> Stored<bool> {
    // The marker first: it is made after the store.
    match (Witness::commits_of(path)?, path.try_exists()?) {
        (commits @ 1.., false) => Err(StorageFault::Missing { commits }),
        (_, exists) => Ok(exists),
    }
}

/// Makes an empty store under a temporary name `beside` a path, and lets `fill` write to it. The caller gives it its
/// final name. If root makes it, it goes to the owner of `model`.
pub(crate) fn make<R, E: From<StorageFault>>(
    beside: &Path,
    model: &Path,
    fill: impl FnOnce(&Connection) -> Result<R, E>,
) -> Result<(Unnamed, R), E> {
    let new = Unnamed::beside(beside);
    drop(create_private(new.path(), model).map_err(StorageFault::from)?);
    // The file's new owner could have put a symbolic link in its place, so it is opened with `NOFOLLOW`. SQLite then
    // refuses links anywhere in the path, so those in the folder's path are resolved first.
    let folder = folder_of(new.path()).canonicalize().map_err(StorageFault::from)?;
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX | OpenFlags::SQLITE_OPEN_NOFOLLOW;
    let connection =
        Connection::open_with_flags(folder.join(new.path().file_name().unwrap_or_default()), flags).map_err(fault)?;

    // Every store begins in format 1 and is then upgraded, like an old one.
    let names = format!("{SCHEMA} PRAGMA application_id = {APPLICATION}; PRAGMA user_version = 1;");
    connection.execute_batch(&names).map_err(fault)?;
    connection.execute("INSERT INTO state VALUES (?)", [State::new().encode(&[])]).map_err(fault)?;
    connection.execute_batch("COMMIT").map_err(fault)?;

    let tables = Tables::write(&connection)?;
    tables.upgrade().and_then(|()| tables.commit())?;
    Ok((new, fill(&connection)?))
}

/// Connects to the store of a data folder, which is made if there is none.
pub(crate) fn connect_or_make(path: &Path) -> Stored<Connected> {
    if !exists(path)? {
        if has_log(path) && !path.try_exists()? {
            // A log is left without its store, and SQLite would apply it to the new file.
            return Err(
                io::Error::other(format!("the store is gone: move {} away, too", log_of(path).display())).into()
            );
        }

        // Another process may make the store at the same time. Then that one is used.
        match make(path, folder_of(path), |_| Stored::Ok(()))?.0.take_name(path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error.into()),
            _ => {}
        }
    }
    connect_to_write(path)
}

pub(crate) fn connect(path: &Path) -> Stored<Connected> {
    connect_with(path, "")
}

/// Also reads a file that was cut short.
pub(crate) fn connect_to_damaged(path: &Path) -> Stored<Connected> {
    connect_with(path, "PRAGMA writable_schema = ON")
}

/// Opens a connection, runs the statements in `first`, and checks that the file is a store of a known format.
fn connect_with(path: &Path, first: &str) -> Stored<Connected> {
    let _user = register_connection(path)?;
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags).map_err(fault)?;
    // Closing the last connection would merge the log into the file and delete it. Whoever only looks must not do that
    // to a log that may be damaged.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).map_err(fault)?;
    connection.busy_timeout(BUSY_MAX).and_then(|()| connection.execute_batch(first)).map_err(fault)?;

    let number = |name| connection.pragma_query_value(None, name, |row| row.get::<_, i32>(0)).map_err(fault);
    match (number("application_id")?, number("user_version")?) {
        (APPLICATION, 1..=VERSION) => {}
        (APPLICATION, version) => return Err(StorageFault::newer(format_args!("format {version} of a relay's store"))),
        _ => return Err(StorageFault::Foreign("it is not the store of a relay".to_owned())),
    }

    // Flush each commit to the medium, check pages for damage, and keep the cache small (128 KiB).
    let settings =
        "PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; PRAGMA cell_size_check = ON; PRAGMA cache_size = -128;";
    connection.execute_batch(settings).map_err(fault)?;
    connection.set_prepared_statement_cache_capacity(32);

    // Overwrite deleted data with zeros where that needs no extra write.
    connection.execute_batch("PRAGMA secure_delete = FAST").map_err(fault)?;
    Ok(Connected { connection, _user })
}

pub(super) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

fn log_of(path: &Path) -> PathBuf {
    with_suffix(path, "-wal")
}

fn has_log(path: &Path) -> bool {
    fs::metadata(log_of(path)).is_ok_and(|log| log.len() > 0)
}

/// A connection that [`register_connection`] counts for as long as it lives.
pub(crate) struct Connected {
    connection: Connection,
    _user: Arc<()>,
}

impl std::ops::Deref for Connected {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

/// Counts a new connection to the store, until the result is dropped. Refuses a file that was put back beside the
/// log of a later one, which SQLite would apply to it.
///
/// Only the first connection of a process looks: closing any handle of the file would drop the locks of all others.
fn register_connection(path: &Path) -> io::Result<Arc<()>> {
    static USERS: Mutex<BTreeMap<PathBuf, Arc<()>>> = Mutex::new(BTreeMap::new());
    let name = path.canonicalize()?;
    let mut users = USERS.lock().unwrap_or_else(PoisonError::into_inner);
    users.retain(|_, user| Arc::strong_count(user) > 1);

    // Byte 18 of SQLite's header is 1 for a file that uses no write-ahead log.
    let is_without_wal_mode = || {
        let mut header = [0; 19];
        File::open(path).and_then(|mut file| io::Read::read_exact(&mut file, &mut header)).is_ok() && header[18] == 1
    };

    // Twice, as a relay may start or stop meanwhile.
    if !users.contains_key(&name) && is_without_wal_mode() && has_log(path) && is_without_wal_mode() {
        return Err(io::Error::other(format!(
            "{} is of another copy of the store: move it away",
            log_of(path).display()
        )));
    }
    Ok(Arc::clone(users.entry(name).or_default()))
}

/// Switches the write-ahead log on. The store has one only while a relay runs on it.
pub(super) fn start_log(connection: &Connection) -> Stored<()> {
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, false).map_err(fault)?;
    let settings = "PRAGMA journal_mode = WAL; PRAGMA journal_size_limit = 4194304; PRAGMA cache_size = -4096;";
    connection.execute_batch(settings).map_err(fault)
}

/// Switches the write-ahead log off, so that the store can be read from a read-only folder. The log stays if somebody
/// else is connected.
pub(super) fn end_log(connection: &Connection) {
    let _ =
        connection.busy_timeout(Duration::ZERO).and_then(|()| connection.execute_batch("PRAGMA journal_mode = DELETE"));
}

/// Returns how many commits the store lacks by its marker. SQLite takes damage in its log for the log's end, so only
/// the marker shows that.
fn commits_missing(connection: &Connection, path: &Path) -> Stored<u64> {
    // The marker first: it never leads.
    let written = Witness::commits_of(path)?;
    Ok(written.saturating_sub(Tables::read(connection)?.state.commits))
}

/// Fails if the store lacks commits that it once had.
pub(crate) fn check_newest(path: &Path) -> Stored<()> {
    match commits_missing(&*connect(path)?, path)? {
        0 => Ok(()),
        missing => Err(broken(format_args!("its newest {missing} commits are missing"))),
    }
}

/// Connects to a store in order to write. If commits are missing, the log may be damaged, so this first saves a copy of
/// it: the next write would overwrite its rest.
pub(crate) fn connect_to_write(path: &Path) -> Stored<Connected> {
    let connection = connect(path)?;
    let copy = with_suffix(path, &format!("-wal.damaged-{}", Witness::commits_of(path)?));
    if commits_missing(&connection, path)? > 0 && has_log(path) && !copy.exists() {
        io::copy(&mut open_no_link(&log_of(path), File::options().read(true))?, &mut create_like(&copy, path)?)?;
    }
    Ok(connection)
}

/// Gives a store that nobody has open another name, and puts a new one in its place.
pub(crate) fn replace(path: &Path, new: Unnamed, aside: &Path) -> io::Result<()> {
    fs::rename(path, aside)?;
    if log_of(path).try_exists()? {
        fs::rename(log_of(path), log_of(aside))?;
    }
    new.take_name(path)?;
    remove_if_there(&with_suffix(path, ".marker"))
}

/// Keeps other relays out, until it is dropped.
pub(crate) struct Lock(File);

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing is not enough while a child process that is being started shares the file.
        let _ = self.0.unlock();
    }
}

/// Takes the lock file that keeps other relays off this store. Fails with `InUse` if one has it.
pub(crate) fn lock(path: &Path) -> Stored<Lock> {
    let name = with_suffix(path, ".lock");

    // A lock needs no right to write, so a file of another user serves, too.
    let existing = || File::options().write(true).open(&name).or_else(|_| File::open(&name));
    let file = create_like(&name, path).or_else(|error| if name.exists() { existing() } else { Err(error) })?;
    match file.try_lock() {
        Ok(()) => Ok(Lock(file)),
        Err(TryLockError::WouldBlock) => Err(StorageFault::InUse),
        Err(TryLockError::Error(error)) => Err(error.into()),
    }
}

/// Ends the text of a [`broken`] store.
pub(crate) const REBUILD_ADVICE: &str = "; stop the relay, and run `crdt-relay documents rebuild`";

/// Makes the error for damage that is not confined to one document, with advice on how to rebuild the store.
pub(super) fn broken(what: impl std::fmt::Display) -> StorageFault {
    StorageFault::Damaged(format!("{what}{REBUILD_ADVICE}"))
}

/// Converts an error of SQLite. This is no `From`, which would make the version of rusqlite a part of the public API.
pub(super) fn fault(error: rusqlite::Error) -> StorageFault {
    match error.sqlite_error_code() {
        Some(ErrorCode::NotADatabase) => StorageFault::Foreign(error.to_string()),
        // The statements are fixed, so they fail like this only on tables that are not as they were written.
        None | Some(ErrorCode::DatabaseCorrupt | ErrorCode::ConstraintViolation | ErrorCode::Unknown) => broken(error),
        Some(_) => io::Error::other(error).into(),
    }
}
