//! What [`redb`] reports, in the words of a store: its errors, and its panics.

use std::io::{Error, ErrorKind};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use redb::{CommitError, DatabaseError, TableError, TransactionError};

use super::format::of_newer_database;
use crate::stores::restore_marker::Marker;
use crate::types::{StorageError, StorageFault};

/// Does something with the store in this file. Errors name the file; damaged pages may make redb panic, and that is an
/// error of the store like any other: whoever opened it goes on.
pub(super) fn in_store<R>(path: &Path, f: impl FnOnce() -> Result<R, StorageFault>) -> Result<R, StorageError> {
    let outcome = catch_unwind(AssertUnwindSafe(f)).unwrap_or_else(|panic| {
        let words = panic.downcast_ref::<String>().map(String::as_str);
        let words = words.or_else(|| panic.downcast_ref::<&str>().copied());
        Err(StorageFault::Damaged(words.unwrap_or("its pages contradict each other").to_owned()))
    });
    outcome.map_err(|fault| StorageError::from(advised(recognised(fault, path))).at(path))
}

/// What redb can't read may be of a newer version. Otherwise, a file that does not begin like a database is another file,
/// unless its marker shows that it was a store.
fn recognised(fault: StorageFault, path: &Path) -> StorageFault {
    let (what, is_database) = match fault {
        StorageFault::Io(error) if error.kind() == ErrorKind::InvalidData => (error.to_string(), false),
        StorageFault::Damaged(what) => (what, true),
        other => return other,
    };
    if let Some(version) = of_newer_database(path) {
        return StorageFault::newer(format_args!("file format {version} of redb"));
    }
    let was_store = match Marker::look(Marker::path_of(path)) {
        Err(newer @ StorageFault::Foreign(_)) => return newer,
        marker => marker.is_ok_and(|marker| marker.commits() > 0),
    };
    if is_database || was_store { StorageFault::Damaged(what) } else { StorageFault::Foreign(what) }
}

/// Says how to go on with a damaged store.
fn advised(fault: StorageFault) -> StorageFault {
    match fault {
        StorageFault::Damaged(what) => StorageFault::Damaged(format!(
            "{what}; `RedbStorage::rescue` (for a relay's document, `crdt-relay documents rescue`) sets it aside and \
             starts a new store"
        )),
        other => other,
    }
}

impl From<DatabaseError> for StorageFault {
    fn from(error: DatabaseError) -> Self {
        match error {
            DatabaseError::DatabaseAlreadyOpen => Self::InUse,
            DatabaseError::Storage(error) => error.into(),
            // No store was ever written in these formats, so this is like a wrong first byte.
            DatabaseError::UpgradeRequired(..3) => Self::Io(Error::new(ErrorKind::InvalidData, error)),
            DatabaseError::UpgradeRequired(_) => Self::Foreign(error.to_string()),
            other => Self::Damaged(other.to_string()),
        }
    }
}

impl From<redb::StorageError> for StorageFault {
    fn from(error: redb::StorageError) -> Self {
        match error {
            redb::StorageError::Io(error) if error.kind() == ErrorKind::UnexpectedEof => {
                Self::Damaged("the file ends too soon".to_owned())
            }
            redb::StorageError::Io(error) => Self::Io(error),
            redb::StorageError::PreviousIo => Self::Poisoned,
            other => Self::Damaged(other.to_string()),
        }
    }
}

impl From<TableError> for StorageFault {
    fn from(error: TableError) -> Self {
        match error {
            TableError::Storage(error) => error.into(),
            other => Self::Damaged(other.to_string()),
        }
    }
}

impl From<TransactionError> for StorageFault {
    fn from(error: TransactionError) -> Self {
        match error {
            TransactionError::Storage(error) => error.into(),
            other => Self::Damaged(other.to_string()),
        }
    }
}

impl From<CommitError> for StorageFault {
    fn from(error: CommitError) -> Self {
        match error {
            CommitError::Storage(error) => error.into(),
            other => Self::Damaged(other.to_string()),
        }
    }
}

// Stores written for release `b7c24c6` use these conversions.
macro_rules! from_redb {
    ($($error:ident),+) => { $(
        impl From<::redb::$error> for StorageError {
            fn from(error: ::redb::$error) -> Self {
                Self::of(error.into())
            }
        }
    )+ };
}

from_redb!(CommitError, DatabaseError, StorageError, TableError, TransactionError);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_of_the_database_is_an_error_that_names_the_file_and_the_way_back() {
        let said = in_store::<()>(Path::new("some/store"), || panic!("page 7 is no page")).unwrap_err().to_string();
        assert!(["some/store", "page 7 is no page", "rescue"].iter().all(|words| said.contains(words)), "{said}");
    }
}
