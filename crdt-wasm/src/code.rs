//! Why something was refused, as a number.

use crdt_sync::consistency::LevelError;
use crdt_sync::crdt_core::DecodeError;
use crdt_sync::crdt_core::codec::DecodeErrorKind;
use crdt_sync::sans_io::{FrameError, OpenError};
use crdt_sync::{TokenError, crdt_core};

pub(crate) use crate::tables::Code;

impl Code {
    /// What a function that answers with a number gives.
    pub(crate) fn as_number(self) -> f64 {
        -f64::from(self as u8)
    }

    /// For bytes whose check fits: they are as they were written, so a newer version wrote what makes no sense here.
    pub(crate) fn of_checked(self) -> Self {
        if self == Self::BadBytes { Self::UnsupportedFormat } else { self }
    }

    /// For a row or frame without a check: no newer version writes those, so what makes no sense in it is damage.
    pub(crate) fn of_unchecked(self) -> Self {
        if self == Self::UnsupportedFormat { Self::BadBytes } else { self }
    }
}

impl From<DecodeError> for Code {
    fn from(error: DecodeError) -> Self {
        match error.kind {
            DecodeErrorKind::NewerVersion(_) | DecodeErrorKind::NewerKind(_) => Self::UnsupportedFormat,
            DecodeErrorKind::TooLarge => Self::TooLarge,
            _ => Self::BadBytes,
        }
    }
}

impl From<FrameError> for Code {
    fn from(error: FrameError) -> Self {
        match error {
            FrameError::Malformed(error) => error.into(),
            FrameError::TooLarge { .. } => Self::TooLarge,
            FrameError::Version(_) | FrameError::Unsupported(_) | FrameError::Extension { .. } => {
                Self::UnsupportedFormat
            }
            FrameError::OtherScope => Self::WrongDocument,
            FrameError::Closed => Self::Disposed,
            _ => Self::BadBytes,
        }
    }
}

impl From<crdt_sync::sans_io::EditError> for Code {
    fn from(error: crdt_sync::sans_io::EditError) -> Self {
        match error {
            crdt_sync::sans_io::EditError::Failed => Self::Storage,
            crdt_sync::sans_io::EditError::Forbidden => Self::Unauthorized,
            crdt_sync::sans_io::EditError::TooLarge => Self::TooLarge,
            crdt_sync::sans_io::EditError::OutOfBounds { .. } => Self::OutOfRange,
            _ => Self::Unavailable,
        }
    }
}

impl From<crdt_core::EditError> for Code {
    fn from(_: crdt_core::EditError) -> Self {
        Self::OutOfRange
    }
}

impl From<TokenError> for Code {
    fn from(error: TokenError) -> Self {
        match error {
            TokenError::OtherScope { .. } => Self::WrongDocument,
            TokenError::TooLarge => Self::TooLarge,
            _ => Self::BadBytes,
        }
    }
}

impl From<LevelError> for Code {
    fn from(_: LevelError) -> Self {
        Self::Unavailable
    }
}

impl From<OpenError> for Code {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Broken { error, .. } => error.into(),
            OpenError::OtherScope => Self::WrongDocument,
            _ => Self::BadBytes,
        }
    }
}
