//! Why a node can't use its sequencer.

use std::fmt;

use crdt_core::DecodeError;
use crdt_core::codec::DecodeErrorKind;

/// Why a node can't use its [`Sequencer`](crate::drive::sequencer::Sequencer) at the moment. The node keeps trying.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SequencerError {
    /// The address or a certificate can't be used. Correct it.
    Setup(String),
    /// The server has not answered, or has refused the request.
    Unavailable(String),
    /// The server has sent something that this node can't read.
    Damaged(String),
    /// The node has commits that the sequencer does not know. It is another server, or it has lost data.
    Behind {
        /// The head at the sequencer.
        head: u64,
        /// The head at this node.
        here: u64,
    },
    /// The node lacks edits or commits that the sequencer does not hold. Link it with a replica that has them.
    NeedsPeer,
    /// A commit is based on more new edits than an entry can carry. It waits until a linked replica has them on disk.
    CausesUnshared,
    /// A newer version wrote an entry. Leave the log as it is, and update this node.
    Newer(String),
}

impl SequencerError {
    pub(crate) fn damaged(why: impl fmt::Display) -> Self {
        Self::Damaged(why.to_string())
    }

    /// A part of an entry that has passed its check can't be decoded. So an unknown code in it was meant.
    pub(crate) fn undecoded(error: DecodeError) -> Self {
        let is_newer = error.is_newer() || matches!(error.kind, DecodeErrorKind::Unknown(_));
        if is_newer { Self::Newer(error.to_string()) } else { Self::damaged(error) }
    }

    pub(crate) fn unavailable(why: impl fmt::Display) -> Self {
        Self::Unavailable(why.to_string())
    }
}

impl fmt::Display for SequencerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Setup(why) => write!(f, "the settings of the sequencer are wrong: {why}"),
            Self::Unavailable(why) => write!(f, "the sequencer is not available: {why}"),
            Self::Damaged(why) => write!(f, "the answer of the sequencer can't be read: {why}"),
            Self::Behind { head, here } => {
                write!(f, "the sequencer lacks commits: its head is {head}, and this node is at {here}")
            }
            Self::Newer(why) => write!(f, "a newer version wrote an entry of the sequencer; update this node: {why}"),
            Self::NeedsPeer => write!(f, "this node lacks data that only other replicas have"),
            Self::CausesUnshared => write!(f, "a commit waits until another replica has the edits that it is based on"),
        }
    }
}

impl std::error::Error for SequencerError {}
