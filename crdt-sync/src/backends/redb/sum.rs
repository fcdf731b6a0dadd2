//! A sum over all rows of a store, kept with each commit.
//!
//! A page that was lost, swapped or written by somebody else leaves a store that opens and reads well, with rows missing.
//! A replica would take those for removed, and so would its peers. So each commit keeps how many rows there are and the
//! sum of their hashes, and whoever reads them adds them up again. A row costs two short hashes.

use redb::{
    Key, ReadableTable, StorageError, Table, TableDefinition, TableError, TableHandle, Value, WriteTransaction,
};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::primitives::StorageFault;

/// How many rows, and the sum of their hashes: equal rows have equal sums, in whatever order they came and went.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Sum {
    rows: u64,
    hashes: u64,
}

impl Sum {
    pub(super) fn add(&mut self, hash: u64) {
        self.rows = self.rows.wrapping_add(1);
        self.hashes = self.hashes.wrapping_add(hash);
    }

    fn take(&mut self, hash: u64) {
        self.rows = self.rows.wrapping_sub(1);
        self.hashes = self.hashes.wrapping_sub(hash);
    }

    /// What two parts have together. A part may have lost more rows than it gained.
    pub(super) fn with(self, other: Self) -> Self {
        Self { rows: self.rows.wrapping_add(other.rows), hashes: self.hashes.wrapping_add(other.hashes) }
    }

    /// As it is stored.
    pub(super) fn to_row(self) -> (u64, u64) {
        (self.rows, self.hashes)
    }

    pub(super) fn from_row((rows, hashes): (u64, u64)) -> Self {
        Self { rows, hashes }
    }

    /// Compares what was found with what was written.
    pub(super) fn check(self, written: Self) -> Result<(), StorageFault> {
        if self == written {
            return Ok(());
        }
        Err(StorageFault::Damaged(match self.rows == written.rows {
            true => format!("some of its {} rows are not as they were written", self.rows),
            false => format!("{} rows were written, and {} are there", written.rows, self.rows),
        }))
    }
}

/// What the rows of a table are hashed with, so that none can pass for a row of another table.
pub(super) fn seed_of(table: &str) -> u64 {
    xxh3_64(table.as_bytes())
}

/// The hash of a row.
pub(super) fn hash<K: Key + 'static, V: Value + 'static>(
    seed: u64,
    key: &K::SelfType<'_>,
    value: &V::SelfType<'_>,
) -> u64 {
    let key = xxh3_64_with_seed(K::as_bytes(key).as_ref(), seed);
    xxh3_64_with_seed(V::as_bytes(value).as_ref(), key)
}

/// A table that is written to, with what that changes of the sum.
pub(super) struct Summed<'t, K: Key + 'static, V: Value + 'static> {
    table: Table<'t, K, V>,
    seed: u64,
    change: Sum,
}

impl<'t, K: Key + 'static, V: Value + 'static> Summed<'t, K, V> {
    pub(super) fn open(write: &'t WriteTransaction, name: TableDefinition<'_, K, V>) -> Result<Self, TableError> {
        Ok(Self { table: write.open_table(name)?, seed: seed_of(name.name()), change: Sum::default() })
    }

    /// For reading.
    pub(super) fn rows(&self) -> &impl ReadableTable<K, V> {
        &self.table
    }

    pub(super) fn put(&mut self, key: K::SelfType<'_>, value: V::SelfType<'_>) -> Result<(), StorageError> {
        self.change.add(hash::<K, V>(self.seed, &key, &value));
        if let Some(before) = self.table.insert(&key, &value)? {
            self.change.take(hash::<K, V>(self.seed, &key, &before.value()));
        }
        Ok(())
    }

    pub(super) fn remove(&mut self, key: K::SelfType<'_>) -> Result<(), StorageError> {
        if let Some(before) = self.table.remove(&key)? {
            self.change.take(hash::<K, V>(self.seed, &key, &before.value()));
        }
        Ok(())
    }

    /// Removes all rows, one by one, so that each is subtracted from the sum.
    pub(super) fn clear(&mut self) -> Result<(), StorageError> {
        let seed = self.seed;
        let change = &mut self.change;
        self.table.retain(|key, value| {
            change.take(hash::<K, V>(seed, &key, &value));
            false
        })
    }

    /// What was changed of the sum. The table is closed.
    pub(super) fn change(self) -> Sum {
        self.change
    }
}
