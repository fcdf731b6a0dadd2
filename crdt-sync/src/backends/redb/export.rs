//! Writes the content of another store as a store of this kind.

use std::path::Path;

use super::tables::Tables;
use crate::backends::files::Unnamed;
use crate::persistence::Batch;
use crate::primitives::StorageError;

/// Writes these batches into a new redb file that [`RedbStorage::restore`](super::RedbStorage::restore) accepts. The
/// file gets its name only once it is complete.
pub(crate) fn write_backup(mut batches: impl Iterator<Item = Batch>, to: &Path) -> Result<(), StorageError> {
    super::in_store(to, || {
        let new = Unnamed::beside(to);
        let database = super::builder().create(new.path())?;
        let write = database.begin_write()?;
        let mut tables = Tables::open(&write)?;
        batches.try_for_each(|batch| tables.apply(&batch))?;

        // Store the checksum of the tables, with a count of one commit.
        tables.seal(1, &write)?;
        write.commit()?;
        drop(database);
        Ok(new.take_name(to)?)
    })
}
