//! Brings a store of format 2 to the current format, inside its file.
//!
//! 1. One transaction writes a sealed copy of the entries beside them.
//! 2. The store is read with that copy, and compared with the original.
//! 3. Another transaction puts the copy in the place of the entries, and writes the sum and the format.
//!
//! Until the last one is durable, the file is a whole store of format 2, which its own release can still use. A copy that
//! an interrupted attempt left may therefore be stale, and is made again. Unlike a new file under the old name, this keeps
//! the lock, the owner and the links of the file.
//!
//! Format 2 has no checksums of its own. The current one adds a seal to each entry, and a sum over all rows.

#[cfg(test)]
mod tests;

use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition};

use super::fault::Failure;
use super::format::Format;
use super::key::Key;
use super::look::content;
use super::seal::seal;
use super::sum::Sum;
use super::tables::{ROWS, SUM, Tables};
use crate::primitives::StorageFault;

const COPY: TableDefinition<'_, &Key, &[u8]> = TableDefinition::new("sealed rows");

/// Migrates a store that needs it. Its pages must have been checked, or damage would get a seal. The count of commits
/// stays, so the marker fits before and after.
pub(super) fn migrate(database: &Database, commits: u64) -> Result<(), Failure> {
    if Format::of(&database.begin_read()?)? != Some(Format::Unsealed) {
        return Ok(());
    }
    copy(database)?;
    let sum = verify(database)?;
    switch(database, sum, commits)
}

/// Does step 1: writes each entry with its seal to the table `COPY`, in place of what an interrupted attempt left
/// there.
fn copy(database: &Database) -> Result<(), Failure> {
    let write = database.begin_write()?;
    write.delete_table(COPY)?;
    let rows = write.open_table(ROWS)?;
    let mut copy = write.open_table(COPY)?;
    for row in rows.iter()? {
        let (at, bytes) = row?;
        copy.insert(at.value(), seal(at.value(), bytes.value()).as_slice())?;
    }
    drop((rows, copy));
    Ok(write.commit()?)
}

/// Returns the sum that the store has with the copy.
fn verify(database: &Database) -> Result<Sum, Failure> {
    let read = database.begin_read()?;
    let (original, _) = content(&read, ROWS, Format::Unsealed)?;
    match content(&read, COPY, Format::Current) {
        Ok((copy, sum)) if copy == original => Ok(sum),
        // The store itself is whole, so this is no reason for a rescue.
        Ok(_) | Err(Failure(StorageFault::Damaged(_))) => {
            Err(std::io::Error::other("the migrated entries differ from the original ones, which are kept").into())
        }
        Err(fault) => Err(fault),
    }
}

fn switch(database: &Database, sum: Sum, commits: u64) -> Result<(), Failure> {
    let write = database.begin_write()?;
    write.delete_table(ROWS)?;
    write.rename_table(COPY, ROWS)?;
    write.open_table(SUM)?.insert((), sum.to_row())?;
    Tables::open(&write)?.seal(commits, &write)?;
    Ok(write.commit()?)
}
