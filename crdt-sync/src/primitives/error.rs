//! Errors, and who has to correct them.

#[cfg(feature = "drive")]
pub(super) mod node;
#[cfg(feature = "drive")]
pub(super) mod sequencer;
pub(super) mod storage;

use core::fmt;

use crdt_core::DecodeError;

/// A received frame was refused. The state did not change. Unless a variant says otherwise, the sender is at fault or
/// uses another version of the protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum FrameError {
    /// The checksum does not match: the frame was corrupted in transit. The sender is not at fault. A stream link is
    /// closed and reconnects; a damaged datagram counts as lost.
    Damaged,
    /// The bytes are not a valid frame, or they hold data of a [newer](Self::is_newer) version.
    Malformed(DecodeError),
    /// The frame exceeds a limit.
    TooLarge {
        /// The name of the limit in [`Limits`](crate::Limits).
        limit: &'static str,
        /// The value of the limit.
        allowed: u64,
    },
    /// The frame uses a version of the protocol that this build does not support.
    Version(u8),
    /// This build does not know this kind of message and may not ignore it.
    Unsupported(u8),
    /// The frame requires an extension that this build does not support.
    Extension {
        /// The number of the extension.
        tag: u64,
    },
    /// The frame belongs to another scope.
    OtherScope,
    /// A message of this kind is not allowed at this point: the peer has not introduced itself, or the link is not up.
    OutOfTurn(u8),
    /// A dot's counter is implausibly high: above the highest known one of its replica by more than
    /// `counter_jump_max`.
    CounterJump,
    /// The replica has closed this link and accepts nothing more from it.
    Closed,
}

impl FrameError {
    /// Whether the frame needs a newer version than this one. Its sender is not at fault: update this program.
    #[must_use]
    pub fn is_newer(&self) -> bool {
        match self {
            Self::Malformed(error) => error.is_newer(),
            Self::Version(version) => *version > crate::primitives::Open::VERSION,
            Self::Unsupported(_) | Self::Extension { .. } => true,
            _ => false,
        }
    }

    pub(crate) fn too_large(limit: &'static str, allowed: u64) -> Self {
        Self::TooLarge { limit, allowed }
    }
}

// Only `u64` is formatted, so that a page loads one formatter.
impl fmt::Display for FrameError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged => write!(f, "the frame was damaged on its way: its check does not fit"),
            Self::Malformed(error) if error.is_newer() => write!(f, "the frame is of a newer version: {error}"),
            Self::Malformed(error) => write!(f, "malformed frame: {error}"),
            Self::TooLarge { limit, allowed } => {
                f.write_str("the frame exceeds the limit ")?;
                f.write_str(limit)?;
                write!(f, " of {allowed}")
            }
            Self::Version(version) => {
                write!(f, "the frame uses protocol version {}, which this build does not support", u64::from(*version))
            }
            Self::Unsupported(kind) => write!(f, "messages of kind {} are not supported", u64::from(*kind)),
            Self::Extension { tag } => {
                write!(f, "the frame requires extension {tag}, which this build does not support")
            }
            Self::OtherScope => write!(f, "the frame is about another scope"),
            Self::OutOfTurn(kind) => write!(f, "a message of kind {} is not allowed at this point", u64::from(*kind)),
            Self::CounterJump => write!(f, "a counter is implausibly far above the highest known one of its replica"),
            Self::Closed => write!(f, "the link was closed by this replica"),
        }
    }
}

impl std::error::Error for FrameError {}

impl From<DecodeError> for FrameError {
    fn from(error: DecodeError) -> Self {
        Self::Malformed(error)
    }
}

/// An edit was refused. The data did not change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum EditError {
    /// The disk can't keep up: more than [`held_bytes_max`](crate::Limits::held_bytes_max) bytes of messages to peers
    /// wait for it. Try again after the next [`Event::Durable`](crate::Event::Durable).
    Busy,
    /// The replica may not write under its id: the identity was lost, retired or given back, or has no counters left.
    /// Give the replica a fresh id with [`adopt_id`](crate::sans_io::Replica::adopt_id). A tab that has borrowed an id
    /// also refuses edits until all earlier edits under that id have arrived.
    Frozen,
    /// The store failed. Open it again.
    Failed,
    /// The replica can't order commits. That needs [voters](crate::Config::voters), and
    /// [`Mode::Causal`](crate::Mode::Causal).
    NoOrder,
    /// Two different commits have taken the same place in the order ([`Event::Equivocation`](crate::Event::Equivocation)). A
    /// voter has forgotten its vote, or somebody forged a commit. So what commits protect may be broken, and this replica makes no
    /// more of them. Other edits go on. Check the data and the voters, then open the replica again.
    Contradicted,
    /// The id can't be retired: it is one of the [voters](crate::Config::voters), or commits are written in its name.
    InUse,
    /// A value with its keys is above 512 KiB or above what [`frame_bytes_max`](crate::Limits::frame_bytes_max) allows, or is
    /// nested deeper than 64 levels. Or a commit is above [`record_bytes_max`](crate::Limits::record_bytes_max) or
    /// [`record_dots_max`](crate::Limits::record_dots_max). Split it, or store it elsewhere.
    TooLarge,
    /// Too many edits of this replica wait until others have them: the [`window`](crate::Config::window) is full. Try again
    /// when the others have caught up. `Node::replicas` shows who lacks the edits.
    WindowFull {
        /// How many wait.
        unacked: u64,
    },
    /// The edit writes [`Red`](crdt_core::types::Red) data, which can be written only in one order with all other replicas.
    Red,
    /// A position in a text is beyond its end, or a range ends before it starts.
    OutOfBounds {
        /// The position.
        at: usize,
        /// The length of the text at this replica.
        len: usize,
    },
    /// The replica may not commit: it [may only read](crate::Event::ReadOnly) at every server that it is linked with.
    Forbidden,
    /// The commit would overwrite a value that does not fit the type of its field, and so looks absent.
    Mismatch,
    /// A key or value of a `Custom` type does not read back as an equal one, so no replica could read it. Correct the serde
    /// attributes of the type.
    Unreadable {
        /// The name of the type, and serde's message.
        reason: &'static str,
    },
}

impl fmt::Display for EditError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Busy => write!(f, "the disk can't keep up: too much data is waiting to be written"),
            Self::Frozen => write!(f, "the replica has lost its identity and needs a fresh id"),
            Self::Failed => write!(f, "the store failed and has to be opened again"),
            Self::NoOrder => write!(
                f,
                "commits need voters, and edits that are applied in causal order; for a relay, see `vote_alone`"
            ),
            Self::Contradicted => {
                write!(f, "two commits have the same position in the total order, so commits are stopped")
            }
            Self::Mismatch => crdt_core::EditError::Mismatch.fmt(f),
            Self::Unreadable { reason } => crdt_core::EditError::Unreadable { reason }.fmt(f),
            Self::Forbidden => write!(f, "the commit is forbidden, as this replica may only read at its server"),
            Self::InUse => write!(f, "the id can't be retired, as voters or commits need it"),
            Self::TooLarge => f.write_str(
                "too large: a value with its keys may have 512 KiB and 64 levels, and a whole commit by default 256 KiB \
                 (`record_bytes_max`) and 65,536 entries (`record_dots_max`)",
            ),
            Self::Red => write!(f, "only a commit can write red data"),
            Self::WindowFull { unacked } => {
                write!(f, "{unacked} earlier edits have not reached enough other replicas yet")
            }
            Self::OutOfBounds { at, len } => write!(f, "position {at} is out of bounds: the length is {len}"),
        }
    }
}

impl std::error::Error for EditError {}

impl From<crdt_core::EditError> for EditError {
    fn from(error: crdt_core::EditError) -> Self {
        match error {
            // The remedy is the same: a fresh id.
            crdt_core::EditError::Exhausted => Self::Frozen,
            crdt_core::EditError::Mismatch => Self::Mismatch,
            crdt_core::EditError::Unreadable { reason } => Self::Unreadable { reason },
            crdt_core::EditError::Red => Self::Red,
            crdt_core::EditError::OutOfBounds { at, len } => Self::OutOfBounds { at, len },
            _ => Self::TooLarge,
        }
    }
}

/// A replica cannot be opened from what its store holds. The store is damaged, belongs to something else, or is of a
/// [newer](Self::is_newer) version. It was not changed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum OpenError {
    /// An item can't be decoded.
    Broken {
        /// The kind of item.
        what: &'static str,
        /// The reason.
        error: DecodeError,
    },
    /// Parts of the store contradict each other.
    Inconsistent(&'static str),
    /// The store belongs to another scope.
    OtherScope,
    /// This replica is one of the [voters](crate::Config::voters), and its configuration lets it forget what it has
    /// acknowledged. A voter must be a full replica in [`Durability::Strict`](crate::Durability::Strict) and
    /// [`Mode::Causal`](crate::Mode::Causal).
    MayNotVote,
}

impl OpenError {
    /// Whether a newer version wrote the store. Keep it as it is, and update the program.
    #[must_use]
    pub fn is_newer(&self) -> bool {
        matches!(self, Self::Broken { error, .. } if error.is_newer())
    }
}

impl fmt::Display for OpenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Broken { what, error } if error.is_newer() => {
                write!(f, "a newer version wrote the stored {what}; keep the store, and update this program: {error}")
            }
            Self::Broken { what, error } => write!(f, "the stored {what} can't be decoded: {error}"),
            Self::Inconsistent(what) => write!(f, "the store contradicts itself: {what}"),
            Self::OtherScope => {
                write!(f, "the store belongs to another scope: check the scope's name and the store's path")
            }
            Self::MayNotVote => write!(f, "a voter must be a full replica with strict durability and causal order"),
        }
    }
}

impl std::error::Error for OpenError {}
