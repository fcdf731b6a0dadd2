//! What an application hears of large data: the progress of a transfer, and the quota of a server.

use core::fmt;

use crate::primitives::PeerId;

/// The progress of a large sync. The receiver shows none of the entries before it has them all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Transfer {
    /// The link.
    pub peer: PeerId,
    /// Whether this replica is the sender.
    pub is_upload: bool,
    /// The entries that the receiver has, including those of an interrupted transfer.
    pub done: u64,
    /// All entries of this transfer. Each value, and each character of a text, is one entry.
    pub total: u64,
}

/// Edits were refused, as the data would exceed a [quota](crate::sans_io::Replica::set_quota). Delete something, or raise the quota.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct OverQuota {
    /// The [size](crate::sans_io::Replica::set_quota) that the data would have. If an upload was stopped early, it is larger still.
    pub bytes: u64,
    /// The quota.
    pub bytes_max: u64,
}

impl fmt::Display for OverQuota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the document would have {} bytes, and its quota is {}", self.bytes, self.bytes_max)
    }
}

impl core::error::Error for OverQuota {}
