//! What can go wrong with a node.

use std::fmt;
use std::path::PathBuf;

use crate::primitives::{EditError, OpenError, StorageError};

/// Why a [`Node`](crate::drive::Node) could not do something.
#[derive(Debug)]
#[non_exhaustive]
pub enum NodeError {
    /// The edit was refused. The data did not change.
    Refused(EditError),
    /// The store could not be opened or read.
    Store(StorageError),
    /// No replica could be opened from what the store holds.
    Open {
        /// The file of the store, if it has one.
        store: Option<PathBuf>,
        /// The reason.
        error: OpenError,
    },
    /// The store failed while the node ran. Close the node and open it again. Edits that were not durable yet may be
    /// kept or lost.
    StoreFailed(String),
    /// The store has written nothing for [`store_stalled_after`](crate::Timing::store_stalled_after), so the call has stopped
    /// waiting for it. If the call has made an edit, that edit stands: do not make it again. The node refuses further edits
    /// as [`Busy`](EditError::Busy) until the store answers.
    StoreStalled,
    /// The node is closed.
    Closed,
}

impl fmt::Display for NodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(error) => write!(f, "the edit was refused: {error}"),
            Self::Store(error) => error.fmt(f),
            Self::Open { store: Some(store), error } => write!(f, "{}: {error}", store.display()),
            Self::Open { store: None, error } => error.fmt(f),
            Self::StoreFailed(reason) => write!(f, "the store failed and has to be opened again: {reason}"),
            Self::StoreStalled => write!(f, "the store does not answer: its disk hangs or is overloaded"),
            Self::Closed => write!(f, "the node is closed"),
        }
    }
}

impl std::error::Error for NodeError {}

impl From<OpenError> for NodeError {
    fn from(error: OpenError) -> Self {
        Self::Open { store: None, error }
    }
}

impl From<StorageError> for NodeError {
    fn from(error: StorageError) -> Self {
        Self::Store(error)
    }
}

/// The category of an error, by which an application can decide what to do.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The server, or enough of the voters, did not answer in time. Retry later.
    Offline,
    /// The server refused the token. Get a new one.
    Unauthorized,
    /// The token does not permit this.
    Forbidden,
    /// The document was deleted at the server.
    Deleted,
    /// This program or the server needs an update.
    Incompatible,
    /// The document, or the storage for its versions, has reached its quota.
    OverQuota,
    /// The store has failed, or is damaged.
    Storage,
    /// The data, an argument or an edit was refused. Nothing has changed.
    InvalidData,
    /// There is no such version.
    NotFound,
    /// The folder, the document or the lease is in use, or too many operations are pending.
    Busy,
    /// An edit or a commit may have taken effect, but that was not confirmed in time.
    Unconfirmed,
    /// The document is closed.
    Closed,
}
