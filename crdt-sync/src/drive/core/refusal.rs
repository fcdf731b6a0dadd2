//! Why a link was refused.

use std::{fmt, io};

use crate::model::Erased;
use crate::primitives::{ErrorKind, Limits, LinkKind, RefuseReason, ScopeId};
use crate::wire::{FrameWriter, Message, Refuse};

/// Why one end refused the other, as far as it says when to try again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Refusal {
    /// The two do not fit, or one may not have what the other has.
    Incompatible,
    /// The server wants another token.
    #[cfg_attr(not(feature = "websocket"), allow(dead_code))]
    NotLetIn,
    #[cfg_attr(not(feature = "websocket"), allow(dead_code))]
    Deleted,
    /// Too many bad frames.
    Struck,
    /// Two instances under one id: one of them has taken a fresh one by now.
    IdInUse,
    /// A frame was damaged on its way.
    Damaged,
    /// The peer has as many links as it may.
    NoRoom,
    /// The peer has answered a plain link with TLS.
    WantsTls,
    /// The group does not know the replica that has answered, or not yet.
    #[cfg_attr(not(feature = "foca"), allow(dead_code))]
    Stranger,
}

impl Refusal {
    pub(crate) fn of(reason: RefuseReason) -> Self {
        match reason {
            RefuseReason::IdInUse => Self::IdInUse,
            RefuseReason::Busy => Self::NoRoom,
            _ => Self::Incompatible,
        }
    }

    /// Returns the refusal with which a link has ended, if there was one.
    pub(crate) fn behind(ended: &io::Result<()>) -> Option<Self> {
        ended.as_ref().err()?.get_ref()?.downcast_ref().copied()
    }

    /// Whether the peer is told before the link ends. Of damage it finds out by the end of the link.
    pub(crate) fn is_told(self) -> bool {
        self != Self::Damaged
    }

    /// What this makes of the end of a link.
    pub(crate) fn ended(refusal: Option<Self>, ended: io::Result<()>) -> io::Result<()> {
        refusal.map_or(ended, |refusal| Err(io::Error::other(refusal)))
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Incompatible => "the peers are incompatible",
            Self::NotLetIn => "the server wants another token",
            Self::Deleted => DELETED,
            Self::Struck => "too many bad frames",
            Self::IdInUse => "another running replica uses this id",
            Self::Damaged => "a frame was damaged on its way",
            Self::NoRoom => "the peer has no room for another link: raise its `Limits::links_max`",
            Self::WantsTls => "the peer speaks only TLS: connect with `Security::Tls`",
            Self::Stranger => "the group does not know this replica",
        })
    }
}

impl std::error::Error for Refusal {}

/// A relay says this with the code of a wrong token, which older clients understand.
pub(crate) const DELETED: &str = "this document was deleted";

/// The last words of a server that may let the next attempt in.
#[derive(Debug)]
pub(crate) struct Goodbye(pub(crate) ErrorKind, pub(crate) String);

impl fmt::Display for Goodbye {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.1)
    }
}

impl std::error::Error for Goodbye {}

/// Returns the frame that a node without room for another link sends in place of its introduction.
pub(crate) fn no_room_frame(limits: &Limits) -> Vec<u8> {
    let refuse = Refuse { reason: RefuseReason::Busy, kind: 0, detail: Refusal::NoRoom.to_string() };
    // On a stream, a refusal does not name the scope.
    FrameWriter::new(LinkKind::Stream, ScopeId::from_bytes([0; 16]), limits).write(&Message::<Erased>::Refuse(refuse))
}

/// Returns why a TCP link was refused, if it was.
pub(crate) fn refusal_of_stream(ended: &io::Result<()>) -> Option<ErrorKind> {
    let error = ended.as_ref().err()?;
    match error.get_ref()?.downcast_ref() {
        Some(Refusal::Incompatible) => Some(ErrorKind::Incompatible),
        Some(Refusal::NoRoom) => Some(ErrorKind::Busy),
        Some(Refusal::WantsTls) => Some(ErrorKind::Unauthorized),
        #[cfg(feature = "tls")]
        None if error.get_ref()?.is::<tokio_rustls::rustls::Error>() => Some(ErrorKind::Unauthorized),
        _ => None,
    }
}

/// Why a link has ended.
pub(crate) fn kind_of_link(error: &io::Error) -> ErrorKind {
    let Some(cause) = error.get_ref() else { return ErrorKind::Offline };
    match (cause.downcast_ref(), cause.downcast_ref()) {
        (Some(Refusal::NotLetIn), _) => ErrorKind::Unauthorized,
        (Some(Refusal::Deleted), _) => ErrorKind::Deleted,
        (Some(Refusal::Incompatible | Refusal::Struck), _) => ErrorKind::Incompatible,
        (_, Some(Goodbye(kind, _))) => *kind,
        _ => ErrorKind::Offline,
    }
}
