//! Gives the pages that compactions have freed back to the file system, between flushes.
//!
//! Each step is a transaction that changes no data. So one that fails, as on a full disk, is rolled back and fails no document.

use std::time::{Duration, Instant};

use rusqlite::Connection;

/// A flush waits for at most one step.
const STEP: &str = "PRAGMA incremental_vacuum(256)";

/// A running store keeps one page in so many free, and at least so many, as its next writes would take them again.
const SPARE_PARTS: u32 = 16;
const SPARE_PAGES_MIN: u32 = 64;

/// What a shutdown has not freed by then is left to the next start.
const CLOSING_MAX: Duration = Duration::from_secs(2);

/// Takes at least one step if there is much to free, and more until `is_wanted`. Returns whether work is left.
pub(super) fn until(connection: &Connection, is_wanted: impl Fn() -> bool) -> bool {
    let steps = || {
        let spare = SPARE_PAGES_MIN.max(number(connection, "PRAGMA page_count")? / SPARE_PARTS);
        steps_above(connection, spare, &is_wanted)
    };
    steps().unwrap_or(false)
}

pub(super) fn at_close(connection: &Connection) {
    let end = Instant::now() + CLOSING_MAX;
    let _ = steps_above(connection, 0, &|| Instant::now() >= end);
}

fn steps_above(connection: &Connection, spare: u32, is_wanted: &dyn Fn() -> bool) -> rusqlite::Result<bool> {
    let mut free = number(connection, "PRAGMA freelist_count")?;
    while free > spare {
        run(connection, STEP)?;
        let before = std::mem::replace(&mut free, number(connection, "PRAGMA freelist_count")?);
        if free <= spare || free >= before {
            // The file gets shorter only with a checkpoint.
            return run(connection, "PRAGMA wal_checkpoint").map(|()| false);
        }
        if is_wanted() {
            return Ok(true);
        }
    }
    Ok(false)
}

fn number(connection: &Connection, pragma: &str) -> rusqlite::Result<u32> {
    connection.query_row(pragma, [], |row| row.get(0))
}

/// These pragmas work while their rows are read.
fn run(connection: &Connection, pragma: &str) -> rusqlite::Result<()> {
    connection.prepare(pragma)?.query_map([], |_| Ok(()))?.collect()
}
