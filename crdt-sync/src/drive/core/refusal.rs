//! Why a link was refused.

use std::{fmt, io};

use crate::types::{ErrorKind, RefuseReason};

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
}

impl Refusal {
    pub(crate) fn of(reason: RefuseReason) -> Self {
        if reason == RefuseReason::IdInUse { Self::IdInUse } else { Self::Incompatible }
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

/// Returns why a TCP link was refused, if the two ends do not fit.
pub(crate) fn refusal_of_stream(ended: &io::Result<()>) -> Option<ErrorKind> {
    let error = ended.as_ref().err()?;
    match error.get_ref()?.downcast_ref() {
        Some(Refusal::Incompatible) => Some(ErrorKind::Incompatible),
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
