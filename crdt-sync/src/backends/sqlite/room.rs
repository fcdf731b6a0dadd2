//! Room on the disk. Even a deletion has to write first, so a relay keeps some in reserve.
//!
//! The reserve is a file of filler bytes beside the store. It is removed when a deletion needs its room.

use std::fs::{self, File};
use std::io::{self, BufWriter, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::file::{self, fault, with_suffix};
use crate::backends::log::Stored;
use crate::backends::permissions;
use crate::primitives::{StorageError, StorageFault};

/// Enough for a sweep, in the log and in the file.
const RESERVE_BYTES: u64 = 8 << 20;

/// How long a request waits for readers of the store.
pub(crate) const READERS_WAIT: Duration = Duration::from_secs(5);

/// A write that nobody has asked for leaves so much room to edits.
const FOR_EDITS_BYTES: u64 = 4 << 20;

/// Returns whether the disk can take `bytes` more of the store, and still leave room for edits. Optional writes such as
/// compactions ask this first. Returns true if the system does not tell.
pub(super) fn has_spare_room(store: &Path, bytes: u64) -> bool {
    // Each page is written to the log, and then to the file.
    fs4::available_space(store).ok().is_none_or(|free| free >= 2 * bytes + FOR_EDITS_BYTES)
}

fn reserve_of(store: &Path) -> PathBuf {
    with_suffix(store, ".reserve")
}

/// Fills the reserve up, unless the disk lacks the room for that.
pub(crate) fn keep_reserve(store: &Path) {
    let Ok(reserve) = open_reserve(store) else { return };
    let Ok(before) = reserve.metadata().map(|about| about.len()) else { return };
    let missing = RESERVE_BYTES.saturating_sub(before);

    // Ask first: cutting a failed attempt back would also cut what a command in another process has just refilled.
    if missing == 0 || fs4::available_space(reserve_of(store)).is_ok_and(|free| free < missing) {
        return;
    }
    if fill(&reserve, missing).is_err() {
        let _ = reserve.set_len(before);
    }
}

/// Opens the reserve file for appending, and creates it if there is none. It refuses a symbolic link.
fn open_reserve(store: &Path) -> io::Result<File> {
    let _ = permissions::create_like(&reserve_of(store), store);
    permissions::open_no_link(&reserve_of(store), File::options().append(true))
}

fn fill(reserve: &File, bytes: u64) -> io::Result<()> {
    let mut pieces = BufWriter::with_capacity(64 << 10, reserve);
    io::copy(&mut io::repeat(1).take(bytes), &mut pieces)?;
    pieces.flush()
}

/// Removes the reserve to free its room. Returns its size, if there was one.
pub(super) fn spend_reserve(store: &Path) -> Option<u64> {
    let bytes = fs::metadata(reserve_of(store)).ok()?.len();
    fs::remove_file(reserve_of(store)).ok().map(|()| bytes)
}

/// Runs `work`, such as a deletion. If that may have failed for a full disk, it removes the reserve and retries.
/// Afterwards it refills the reserve as far as there is room, so that the next deletion finds some, too.
pub(crate) fn with_reserve<T>(
    store: &Path,
    mut work: impl FnMut() -> Result<T, StorageError>,
) -> Result<T, StorageError> {
    let mut outcome = work();
    let mut spent = None;
    // Twice, as a relay that opens or sweeps the store meanwhile makes a new reserve.
    for _ in 0..2 {
        if outcome.as_ref().is_err_and(|error| may_lack_room(error.fault()))
            && let Some(bytes) = spend_reserve(store)
        {
            outcome = work();
            spent = spent.max(Some(bytes));
        }
    }

    if let Some(bytes) = spent {
        let _ = open_reserve(store).and_then(|reserve| fill(&reserve, bytes.saturating_sub(reserve.metadata()?.len())));
    }
    outcome
}

/// Returns whether a full disk may have caused this fault. SQLite reports that under several codes, and a store whose
/// flush has just failed says only that.
fn may_lack_room(fault: &StorageFault) -> bool {
    match fault {
        StorageFault::Io(error) => !matches!(error.kind(), io::ErrorKind::ResourceBusy | io::ErrorKind::NotFound),
        fault => matches!(fault, StorageFault::Poisoned),
    }
}

/// Whether [`shrink`] has given up on a reader.
pub(crate) fn is_busy(fault: &StorageFault) -> bool {
    matches!(fault, StorageFault::Io(error) if error.kind() == io::ErrorKind::ResourceBusy)
}

/// Gives free pages back to the system, and leaves no bytes of them in the files. It goes in small steps, which need little room
/// and let a running relay write in between. Fails if a reader holds on to old pages for longer than `wait`.
pub(crate) fn shrink(store: &Path, wait: Duration) -> Stored<()> {
    let connection = file::connect(store)?;
    let run = |sql| connection.prepare(sql)?.query_map([], |_| Ok(()))?.collect::<rusqlite::Result<()>>();
    let free: u32 = connection.pragma_query_value(None, "freelist_count", |row| row.get(0)).map_err(fault)?;
    for _ in 0..free.div_ceil(512) {
        run("PRAGMA wal_checkpoint").and_then(|()| run("PRAGMA incremental_vacuum(512)")).map_err(fault)?;
        std::thread::sleep(Duration::from_millis(10));
    }
    empty_log(&connection, Instant::now() + wait)
}

/// Truncates the write-ahead log, which has earlier forms of pages. It retries until `by` while a reader is in the way.
/// Writers wait during each attempt, so these are short.
fn empty_log(connection: &file::Connected, by: Instant) -> Stored<()> {
    connection.busy_timeout(Duration::from_millis(50)).map_err(fault)?;
    // SQLite says "busy" in the row, and not by an error.
    while connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, bool>(0)).map_err(fault)? {
        if Instant::now() >= by {
            let why = "the data is removed, but a long read, such as a backup, keeps its bytes in the files: \
                       delete or erase again later";
            return Err(io::Error::new(io::ErrorKind::ResourceBusy, why).into());
        }
        std::thread::sleep(Duration::from_millis(150));
    }
    Ok(())
}
