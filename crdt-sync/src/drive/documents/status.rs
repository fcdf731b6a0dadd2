//! How a document stands.

use std::fmt;

use crate::drive::node::error::Error;
use crate::primitives::ErrorKind;

/// The sync and storage status of a document, ordered from best to worst. In every status up to and including
/// `UpdateNeeded`, edits work and are stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Status {
    /// The server has all edits, and this device has the server's.
    Synced,
    /// Edits are being sent or received.
    Syncing,
    /// The first attempt to connect is under way.
    Connecting,
    /// The server cannot be reached, the links are paused, or there is no server.
    Offline,
    /// There are unsent edits, and the token permits only reading.
    ReadOnly,
    /// The document is too large for the server, or for this device.
    OverQuota,
    /// The document was deleted at the server. The copy here stays until you delete it.
    Deleted,
    /// The server refuses the token.
    SignInAgain,
    /// This program or the server is too old for the other, or for the document.
    UpdateNeeded,
    /// The store has failed. The data can still be read. Open the document again to go on.
    StorageFailed,
    /// The document is closed.
    Closed,
}

impl Status {
    pub(super) fn of_link(ended: ErrorKind) -> Self {
        match ended {
            ErrorKind::Unauthorized => Self::SignInAgain,
            ErrorKind::Deleted => Self::Deleted,
            ErrorKind::Incompatible => Self::UpdateNeeded,
            _ => Self::Offline,
        }
    }

    /// How a wait for the sync ends, if it does.
    pub(super) fn outcome(self) -> Option<Result<(), Error>> {
        let kind = match self {
            Self::Synced => return Some(Ok(())),
            Self::Syncing | Self::Connecting | Self::Offline => return None,
            Self::ReadOnly => ErrorKind::Forbidden,
            Self::OverQuota => ErrorKind::OverQuota,
            Self::Deleted => ErrorKind::Deleted,
            Self::SignInAgain => ErrorKind::Unauthorized,
            Self::UpdateNeeded => ErrorKind::Incompatible,
            Self::StorageFailed => ErrorKind::Storage,
            Self::Closed => ErrorKind::Closed,
        };
        Some(Err(Error::new(kind, self.to_string())))
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Synced => "saved on the server",
            Self::Syncing => "syncing",
            Self::Connecting => "connecting",
            Self::Offline => "offline",
            Self::ReadOnly => "the token permits only reading",
            Self::OverQuota => "the document is too large",
            Self::Deleted => "the document was deleted at the server",
            Self::SignInAgain => "the server refuses the token: sign in again",
            Self::UpdateNeeded => "this program or the server needs an update",
            Self::StorageFailed => "the store has failed",
            Self::Closed => "the document is closed",
        })
    }
}
