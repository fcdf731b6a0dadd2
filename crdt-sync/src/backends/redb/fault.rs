//! What [`redb`] reports, in the words of a store: its errors, and its panics.

use std::io::{Error, ErrorKind};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use redb::{CommitError, DatabaseError, ReadOnlyDatabase, TableError, TransactionError};

use super::format::of_newer_database;
use crate::backends::restore_marker::Marker;
use crate::primitives::{StorageError, StorageFault};

/// Does something with the store in this file. Errors name the file; damaged pages may make redb panic, and that is an
/// error of the store like any other: whoever opened it goes on.
pub(super) fn in_store<R>(path: &Path, f: impl FnOnce() -> Result<R, Failure>) -> Result<R, StorageError> {
    let outcome = catch_unwind(AssertUnwindSafe(f)).unwrap_or_else(|panic| {
        let words = panic.downcast_ref::<String>().map(String::as_str);
        let words = words.or_else(|| panic.downcast_ref::<&str>().copied());
        Err(StorageFault::Damaged(words.unwrap_or("its pages contradict each other").to_owned()).into())
    });
    outcome.map_err(|Failure(fault)| StorageError::from(advised(recognised(fault, path))).at(path))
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

/// Opens a store for reading, so that nobody writes to it while the result is held. A store that is not in use but cannot
/// be opened, such as a damaged one, gives `None`.
pub(super) fn hold(path: &Path) -> Result<Option<ReadOnlyDatabase>, Failure> {
    match ReadOnlyDatabase::open(path).map_err(Failure::from) {
        Err(in_use @ Failure(StorageFault::InUse)) => Err(in_use),
        opened => Ok(opened.ok()),
    }
}

/// A fault that the errors of redb convert to. The type is private, so that our API names no version of redb.
#[derive(Debug)]
pub(crate) struct Failure(pub(super) StorageFault);

impl From<Failure> for StorageFault {
    fn from(failure: Failure) -> Self {
        failure.0
    }
}

impl From<StorageFault> for Failure {
    fn from(fault: StorageFault) -> Self {
        Self(fault)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self(error.into())
    }
}

impl From<DatabaseError> for Failure {
    fn from(error: DatabaseError) -> Self {
        Self(match error {
            // A process with another version of redb may lock the file in another way.
            DatabaseError::DatabaseAlreadyOpen | DatabaseError::LockProtocolMismatch => StorageFault::InUse,
            DatabaseError::Storage(error) => return error.into(),
            // No store was ever written in these formats, so this is like a wrong first byte.
            DatabaseError::UpgradeRequired(..3) => StorageFault::Io(Error::new(ErrorKind::InvalidData, error)),
            DatabaseError::UpgradeRequired(_) => StorageFault::Foreign(error.to_string()),
            other => StorageFault::Damaged(other.to_string()),
        })
    }
}

impl From<redb::StorageError> for Failure {
    fn from(error: redb::StorageError) -> Self {
        Self(match error {
            redb::StorageError::Io(error) if error.kind() == ErrorKind::UnexpectedEof => {
                StorageFault::Damaged("the file ends too soon".to_owned())
            }
            redb::StorageError::Io(error) => StorageFault::Io(error),
            redb::StorageError::Backend(_) | redb::StorageError::Unsupported => StorageFault::Io(Error::other(error)),
            redb::StorageError::PreviousIo => StorageFault::Poisoned,
            other => StorageFault::Damaged(other.to_string()),
        })
    }
}

macro_rules! from_wrappers_of_storage_errors {
    ($($wrapper:ident),+) => { $(
        impl From<$wrapper> for Failure {
            fn from(error: $wrapper) -> Self {
                match error {
                    $wrapper::Storage(error) => error.into(),
                    other => Self(StorageFault::Damaged(other.to_string())),
                }
            }
        }
    )+ };
}

from_wrappers_of_storage_errors!(CommitError, TableError, TransactionError);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_of_another_version_of_redb_is_no_damage() {
        std::assert_matches!(Failure::from(DatabaseError::LockProtocolMismatch), Failure(StorageFault::InUse));
    }

    #[test]
    fn a_panic_of_the_database_is_an_error_that_names_the_file_and_the_way_back() {
        let said = in_store::<()>(Path::new("some/store"), || panic!("page 7 is no page")).unwrap_err().to_string();
        assert!(["some/store", "page 7 is no page", "rescue"].iter().all(|words| said.contains(words)), "{said}");
    }
}
