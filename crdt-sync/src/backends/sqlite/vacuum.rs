//! Gives the pages that compactions have freed back to the file system, between flushes.
//!
//! Each step is a transaction that changes no data. So one that fails, as on a full disk, is rolled back and fails no document.
//!
//! The connection is that of the store's writer thread, so `should_stop` says that other work waits for it.

use std::time::{Duration, Instant};

use rusqlite::Connection;

/// A flush waits for at most one step.
const STEP: &str = "PRAGMA incremental_vacuum(256)";

/// A running store keeps one page in so many free, and at least so many, as its next writes would take them again.
const SPARE_PARTS: u32 = 16;
const SPARE_PAGES_MIN: u32 = 64;

/// What a shutdown has not freed by then is left to the next start.
const CLOSING_MAX: Duration = Duration::from_secs(2);

/// Frees pages beyond the spare ones, in at least one step, and in more until `should_stop`. Returns whether work is
/// left. An error counts as none left.
pub(super) fn until(connection: &Connection, should_stop: impl Fn() -> bool) -> bool {
    let steps = || {
        let spare = SPARE_PAGES_MIN.max(read_pragma(connection, "PRAGMA page_count")? / SPARE_PARTS);
        free_pages_above(connection, spare, &should_stop)
    };
    steps().unwrap_or(false)
}

/// Frees all unused pages, for at most `CLOSING_MAX`, when the store closes.
pub(super) fn at_close(connection: &Connection) {
    let end = Instant::now() + CLOSING_MAX;
    let _ = free_pages_above(connection, 0, &|| Instant::now() >= end);
}

/// Frees pages step by step until only `spare` unused ones are left, or a step frees none. Returns true if
/// `should_stop` ended it before that.
fn free_pages_above(connection: &Connection, spare: u32, should_stop: &dyn Fn() -> bool) -> rusqlite::Result<bool> {
    let mut free = read_pragma(connection, "PRAGMA freelist_count")?;
    while free > spare {
        run(connection, STEP)?;
        let before = std::mem::replace(&mut free, read_pragma(connection, "PRAGMA freelist_count")?);
        if free <= spare || free >= before {
            // The file gets shorter only with a checkpoint.
            return run(connection, "PRAGMA wal_checkpoint").map(|()| false);
        }
        if should_stop() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the number that a pragma answers with.
fn read_pragma(connection: &Connection, pragma: &str) -> rusqlite::Result<u32> {
    connection.query_row(pragma, [], |row| row.get(0))
}

/// Runs a pragma and reads all its rows. These pragmas do their work only while their rows are read.
fn run(connection: &Connection, pragma: &str) -> rusqlite::Result<()> {
    connection.prepare(pragma)?.query_map([], |_| Ok(()))?.collect()
}
