//! Why a change feed gives no answer.

use std::fmt;

use crate::primitives::NodeError;

/// Why a call to the [`Feed`](super::Feed) failed.
#[derive(Debug)]
#[non_exhaustive]
pub enum FeedError {
    /// The feed can't continue from this cursor. Build your output again with
    /// [`Node::feed_start`](crate::drive::Node::feed_start). These are the causes:
    ///
    /// - the consumer is new, or fell behind by more than the budget;
    /// - a later cursor was acknowledged;
    /// - the cursor is from another store, or this store was restored, rescued, or opened without its feed.
    StartAnew,
    /// The replica keeps no feed. Set [`Config::feed_bytes_max`](crate::Config::feed_bytes_max).
    Off,
    /// Too many calls wait at this node. Try again later.
    Busy,
    /// The node is closed, or its store has failed or hangs. It is safe to repeat the call later.
    Node(NodeError),
    /// A newer version wrote one of the entries. Keep the cursor, and update the program.
    Newer,
}

impl fmt::Display for FeedError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StartAnew => write!(f, "the feed can't continue from this cursor: start anew from the whole state"),
            Self::Off => write!(f, "the replica keeps no change feed: set `Config::feed_bytes_max`"),
            Self::Busy => write!(f, "too many calls wait at this node"),
            Self::Node(error) => error.fmt(f),
            Self::Newer => write!(f, "a newer version wrote this part of the feed; update this program"),
        }
    }
}

impl std::error::Error for FeedError {}

impl From<NodeError> for FeedError {
    fn from(error: NodeError) -> Self {
        Self::Node(error)
    }
}
