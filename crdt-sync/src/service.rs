//! The one import of a service whose processes share data (features `foca` and `redb`).
//!
//! Declare the data with [`fields!`], open a [`Node`] in each process, and let the nodes find each other with `join`.
//!
//! ```toml
//! [dependencies]
//! crdt-sync = { path = "where/you/cloned/this/crdt-sync", features = ["foca", "redb"] }
//! tokio = { version = "1", features = ["full"] }
//! ```
//!
//! ```
//! # #[cfg(feature = "foca")] {
//! use std::time::Duration;
//!
//! use crdt_sync::service::*;
//!
//! fields! {
//!     struct Shared { hits: ExpiringMap<String, Counter> }
//! }
//!
//! # tokio::runtime::Runtime::new()?.block_on(async {
//! // In `#[tokio::main] async fn main()`. With a `RedbStorage`, the data also survives a restart of all processes.
//! let node = Node::<Shared>::open(MemoryStorage::new(), Config::new(ScopeId::named("rate limits")))?;
//! let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
//! let seeds: Vec<String> = Vec::new();                               // the address of any other process; the first has none
//! let membership = Membership::new(listener.local_addr()?, seeds);
//!
//! // Each of these three works until it is dropped.
//! let _listening = listen(&node, listener, Security::Plain);
//! let members = join(&node, membership, Security::Plain);
//! let _expiry = node.expire_keys();
//!
//! let window = Duration::from_mins(1);
//! node.edit(|shared| shared.hits().entry("ada", node.now(), window).add(1)).await?;
//! let hits = node.read(|shared| shared.hits().get("ada", node.now()).map(Counter::value));
//! assert_eq!(hits, Some(1));
//!
//! members.leave().await;
//! node.close().await?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! # })?;
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The other data types are in `crdt_sync::crdt_core`. The guide is `docs/guides/rust/service.md` in the repository.

#[doc(no_inline)]
pub use crdt_core::{
    Counter, Document, EwFlag, ExpiringMap, GCounter, List, LwwRegister, MvRegister, OrMap, OrSet, PnCounter,
    ReplicaId, Timestamp, WholeList, WholeMap, fields, types::Red, types::counter::BoundedCounter, types::map::GMap,
};

#[doc(no_inline)]
pub use crate::MemoryStorage;
#[cfg(feature = "redb")]
#[doc(no_inline)]
pub use crate::RedbStorage;
#[cfg(feature = "foca")]
#[doc(no_inline)]
pub use crate::drive::tcp::{Membership, join};
#[cfg(feature = "tcp")]
#[doc(no_inline)]
pub use crate::drive::tcp::{Security, listen};
#[doc(no_inline)]
pub use crate::drive::{AckError, Answer, CommitError, Leases, Node, NodeError, ReadError, Session, blocking};
#[doc(no_inline)]
pub use crate::{Ack, Config, Level, ScopeId, Token, Voters};
