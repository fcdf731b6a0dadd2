//! What a ride needs from a message system.

use std::fmt;
use std::pin::Pin;

use futures_util::Stream;

use crate::primitives::ScopeId;

/// A message system that keeps a log for each scope. Implement it to ride on your own.
///
/// The messages of a log have the numbers 1, 2, 3 and so on. An engine that skips, repeats or reorders them costs
/// repairs, and loses no edit. The ride gives up a call after 30 seconds.
pub trait Engine: Send + Sync + 'static {
    /// The size of the longest message that the engine accepts. It must be at least 1 KiB.
    fn message_bytes_max(&self) -> usize;

    /// Appends a message. Creates the log if there is none. Equal messages must each be appended.
    fn append(&self, scope: ScopeId, message: Vec<u8>) -> Reply<'_>;

    /// Reads the log from the message with this number on, or from the oldest later one, and then waits for new messages.
    ///
    /// The first page comes at once, and further ones at least every 10 seconds, even if they are empty. A log that does not
    /// exist is empty. The pages must end, or yield an error, if the log may have been replaced: after a lost connection, for
    /// example. The ride then calls this again.
    fn follow(&self, scope: ScopeId, from: u64) -> Pages<'_>;

    /// Deletes the messages up to this number, inclusive. The others keep their numbers.
    fn trim(&self, scope: ScopeId, through: u64) -> Reply<'_>;
}

/// The future of a call to an [`Engine`].
pub type Reply<'a> = Pin<Box<dyn Future<Output = Result<(), EngineError>> + Send + 'a>>;

/// The pages of a log.
pub type Pages<'a> = Pin<Box<dyn Stream<Item = Result<Page, EngineError>> + Send + 'a>>;

/// The next messages of a log. Keep a page within a few MiB.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Page {
    /// Each message with its number.
    pub messages: Vec<(u64, Vec<u8>)>,
    /// Whether the log had no further messages at that moment.
    pub is_end: bool,
}

/// Why a call to an engine failed. The call may have taken effect. The ride tries again later.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EngineError {
    reason: String,
    is_full: bool,
    /// The engine works, and the node had no memory for its messages.
    pub(crate) lacks_memory: bool,
}

impl EngineError {
    /// An error with this text. It appears in logs, so leave out passwords.
    #[must_use]
    pub fn new(reason: impl fmt::Display) -> Self {
        Self { reason: reason.to_string(), is_full: false, lacks_memory: false }
    }

    /// An append was refused for lack of room. If a snapshot is shorter than the log, the ride deletes the log and appends
    /// the snapshot.
    #[must_use]
    pub fn full(reason: impl fmt::Display) -> Self {
        Self { is_full: true, ..Self::new(reason) }
    }

    /// Makes the error for a read that the node had no memory for, although the engine works.
    pub(crate) fn without_memory(reason: &str) -> Self {
        Self { lacks_memory: true, ..Self::new(reason) }
    }

    /// Whether the engine had no room.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.is_full
    }
}

impl fmt::Display for EngineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

impl std::error::Error for EngineError {}
