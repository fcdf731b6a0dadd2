//! One error for applications. All others convert into it.

use std::{fmt, io};

use super::acking::AckError;
use super::commit::CommitError;
use super::lease::LeaseError;
use super::presence::PresenceError;
use super::reading::ReadError;
use super::rights::RightsError;
use super::session::WriteError;
use crate::drive::core::refusal::kind_of_link;
use crate::primitives::ErrorKind::{self, *};
use crate::primitives::{EditError, LevelError, NodeError, StorageError, StorageFault};
use crate::wire::ParcelError;

type Cause = dyn std::error::Error + Send + Sync;

/// An error with a [kind](ErrorKind) to match on. `?` converts the other errors of both crates into it.
#[derive(Debug)]
pub struct Error {
    kind: ErrorKind,
    cause: Box<Cause>,
}

impl Error {
    /// Makes an error from another one, or from a text.
    pub fn new(kind: ErrorKind, cause: impl Into<Box<Cause>>) -> Self {
        Self { kind, cause: cause.into() }
    }

    /// Converts the error that `Endpoint::on_error` gets into one whose kind says why the link ended.
    #[must_use]
    pub fn of_link(error: &io::Error) -> Self {
        Self::new(kind_of_link(error), error.to_string())
    }

    /// Returns the kind of the error, which you can match on.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// Returns the underlying error if it has the type `E`, for example to get the path of refused data.
    #[must_use]
    pub fn downcast_ref<E: std::error::Error + 'static>(&self) -> Option<&E> {
        self.cause.downcast_ref()
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cause.fmt(f)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.cause.source()
    }
}

/// An error that holds a value of the caller's is kept as its text.
macro_rules! kinds {
    ($($(#[$only:meta])? $error:ty $(, for $value:ident $(: $bound:path)?)? { $($pattern:pat => $kind:expr,)+ })+) => { $(
        $(#[$only])?
        impl $(<$value $(: $bound)?>)? From<$error> for Error {
            fn from(error: $error) -> Self {
                let kind = match &error { $($pattern => $kind,)+ };
                Self::new(kind, kinds!(@cause error $($value)?))
            }
        }
    )+ };
    (@cause $error:ident) => { $error };
    (@cause $error:ident $value:ident) => { $error.to_string() };
}

kinds! {
    &str { _ => InvalidData, }
    LevelError { _ => InvalidData, }
    crdt_core::EditError { _ => InvalidData, }
    crdt_core::plain::PlainError { _ => InvalidData, }
    #[cfg(feature = "documents")] crdt_core::plain::ConvertError { _ => InvalidData, }
    #[cfg(feature = "documents")] serde_json::Error { _ => InvalidData, }
    crdt_core::archive::ArchiveFull { _ => OverQuota, }
    crdt_core::DecodeError { error => if is_newer(error) { Incompatible } else { InvalidData }, }
    io::Error { error => if error.kind() == io::ErrorKind::InvalidInput { InvalidData } else { Storage }, }
    StorageError { error => of_store(error), }
    EditError { error => of_edit(error), }
    NodeError { error => of_node(error), }
    ParcelError { error => of_parcel(error), }
    PresenceError { PresenceError::Node(error) => of_node(error), PresenceError::InUse => Busy, _ => InvalidData, }
    WriteError { WriteError::Node(error) => of_node(error), WriteError::Busy => Busy, _ => Offline, }
    LeaseError { LeaseError::Node(error) => of_node(error), LeaseError::NoMajority => Offline, LeaseError::Unknown => Unconfirmed, _ => Busy, }
    RightsError { RightsError::Node(error) => of_node(error), RightsError::TooFew { .. } => InvalidData, RightsError::Busy => Busy, _ => Offline, }
    ReadError<R>, for R { ReadError::Node(error) => of_node(error), ReadError::Level(_) => InvalidData, ReadError::Busy => Busy, _ => Offline, }
    AckError<R>, for R { AckError::Node(error) => of_node(error), AckError::Level(_) => InvalidData, AckError::Busy => Busy, _ => Unconfirmed, }
    CommitError<E>, for E: fmt::Display {
        CommitError::Node(error) => of_node(error),
        CommitError::Refused(_) => InvalidData,
        CommitError::Unknown { .. } => Unconfirmed,
        CommitError::NoMajority | CommitError::NotYet => Offline,
        CommitError::Contended { .. } | CommitError::Busy => Busy,
        CommitError::OverQuota(_) => OverQuota,
    }
}

fn is_newer(error: &crdt_core::DecodeError) -> bool {
    matches!(
        error.kind,
        crdt_core::codec::DecodeErrorKind::NewerKind(_) | crdt_core::codec::DecodeErrorKind::NewerVersion(_)
    )
}

fn of_store(error: &StorageError) -> ErrorKind {
    match error.fault() {
        StorageFault::InUse => Busy,
        StorageFault::Foreign(_) => Incompatible,
        _ => Storage,
    }
}

fn of_edit(error: &EditError) -> ErrorKind {
    match error {
        EditError::Busy | EditError::Frozen | EditError::InUse => Busy,
        EditError::Failed | EditError::Contradicted => Storage,
        EditError::NoOrder | EditError::WindowFull { .. } => Offline,
        EditError::Forbidden => Forbidden,
        EditError::Mismatch => Incompatible,
        _ => InvalidData,
    }
}

fn of_parcel(error: &ParcelError) -> ErrorKind {
    match error {
        ParcelError::StoreFailed => Storage,
        ParcelError::Reserved => Forbidden,
        _ if error.is_newer() => Incompatible,
        _ => InvalidData,
    }
}

fn of_node(error: &NodeError) -> ErrorKind {
    match error {
        NodeError::Refused(error) => of_edit(error),
        NodeError::Store(error) => of_store(error),
        NodeError::Open { error, .. } if error.is_newer() => Incompatible,
        NodeError::Closed => Closed,
        _ => Storage,
    }
}
