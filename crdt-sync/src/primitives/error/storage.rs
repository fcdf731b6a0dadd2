//! Errors of stores.

use std::path::{Path, PathBuf};
use std::{fmt, io};

/// An error of a store: what is wrong, and with which file.
///
/// A store of your own converts a [`StorageFault`] or an [`io::Error`] into one, with `into` or `?`:
///
/// ```
/// use crdt_sync::store::{StorageError, StorageFault};
///
/// let error: StorageError = StorageFault::Damaged("row 7 has a wrong checksum".to_owned()).into();
/// assert_eq!(error.at("notes.db").to_string(), "notes.db: the store is damaged: row 7 has a wrong checksum");
/// ```
#[derive(Debug)]
pub struct StorageError {
    path: Option<PathBuf>,
    fault: StorageFault,
}

/// What is wrong with a store.
#[derive(Debug)]
#[non_exhaustive]
pub enum StorageFault {
    /// The operating system could not read or write the file.
    Io(io::Error),
    /// The store is damaged: its content differs from what was written. It was refused before any peer saw its content,
    /// so peers do not mistake the missing data for removed data. The message says how to go on.
    Damaged(String),
    /// The file is not a store, or a newer version wrote it. The message says which. Keep a newer store as it is, and
    /// update the program.
    Foreign(String),
    /// The file is missing or empty, but there was a store before: the marker file next to it still exists.
    Missing {
        /// The number of commits that the store had.
        commits: u64,
    },
    /// An earlier commit failed. Open the store again.
    Poisoned,
    /// The store is already open, here or in another process.
    InUse,
    /// This kind of store does not support the operation.
    Unsupported,
}

impl StorageFault {
    /// A newer version wrote the store, as this part of it shows.
    pub(crate) fn newer(part: impl fmt::Display) -> Self {
        Self::Foreign(format!("a newer version wrote it ({part}); keep it as it is, and update this program"))
    }

    /// This part of the store can't be decoded.
    pub(crate) fn undecoded(part: &str, error: &crdt_core::DecodeError) -> Self {
        if error.is_newer() {
            return Self::newer(format_args!("{part}: {error}"));
        }
        Self::Damaged(format!("{part} is broken: {error}"))
    }
}

impl StorageError {
    /// What is wrong.
    #[must_use]
    pub fn fault(&self) -> &StorageFault {
        &self.fault
    }

    /// The file of the store, if it has one.
    #[must_use]
    pub fn path(&self) -> Option<&Path> {
        self.path.as_deref()
    }

    /// The same error with this path.
    #[must_use]
    pub fn at(self, path: impl Into<PathBuf>) -> Self {
        Self { path: Some(path.into()), ..self }
    }
}

impl From<StorageFault> for StorageError {
    fn from(fault: StorageFault) -> Self {
        Self { path: None, fault }
    }
}

impl From<io::Error> for StorageFault {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl From<io::Error> for StorageError {
    fn from(error: io::Error) -> Self {
        StorageFault::Io(error).into()
    }
}

impl fmt::Display for StorageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(path) = &self.path {
            write!(f, "{}: ", path.display())?;
        }
        self.fault.fmt(f)
    }
}

impl fmt::Display for StorageFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Io(error) => write!(f, "the store cannot be read or written: {error}"),
            Self::Damaged(what) => write!(f, "the store is damaged: {what}"),
            Self::Foreign(what) => write!(f, "the file is not a store that this version can read: {what}"),
            Self::Missing { commits } => write!(
                f,
                "the store is missing or empty, but its marker file says that it had {commits} commits; restore the \
                 file, or remove the marker to start with an empty replica and get the data from peers"
            ),
            Self::Poisoned => write!(f, "an earlier commit failed, so the store must be opened again"),
            Self::InUse => {
                write!(f, "the store is already open, here or in another process: close it there, or use another path")
            }
            Self::Unsupported => write!(f, "this kind of store does not support the operation"),
        }
    }
}

impl std::error::Error for StorageError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match &self.fault {
            StorageFault::Io(error) => Some(error),
            _ => None,
        }
    }
}
