//! The one import of an application whose users have documents (feature `documents`).
//!
//! Declare a struct with `#[derive(Crdt)]`, open the user's [`Documents`], and edit each [`Doc`]. [The first page](crate) has an example.
//!
//! ```toml
//! [dependencies]
//! crdt-core = { path = "where/you/cloned/this/crdt-core" }   # the derive refers to it
//! crdt-sync = { path = "where/you/cloned/this/crdt-sync", features = ["documents"] }
//! ```
//!
//! The other data types are in [`crdt_core::types`]. The guide is `docs/guides/rust/documents.md` in the repository.

#[doc(no_inline)]
pub use crdt_core::{
    Counter, Crdt, Custom, Document, EwFlag, Json, List, LwwRegister, MvRegister, OrSet, ReplicaId, RichText, Text,
    Timestamp, Tree, Value, WholeJson, WholeList, WholeMap, clocks::Dot, types::tree::Parent, values::Float,
};

#[doc(no_inline)]
pub use crate::drive::documents::{Doc, DocEvent, DocEvents, Documents, Origin, Removal, Status, Versions, seed};
#[doc(no_inline)]
pub use crate::drive::{Error, ErrorKind, Presence, websocket::Endpoint};
#[doc(no_inline)]
pub use crate::{Ack, Level};
