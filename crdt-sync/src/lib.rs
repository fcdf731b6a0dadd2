//! Stores CRDTs, and syncs them with other devices and with browsers.
//!
//! ```
//! # #[cfg(feature = "documents")] {
//! use crdt_sync::app::*;
//!
//! #[derive(Clone, Default, Crdt)]
//! struct Note {
//!     title: Text,
//!     #[crdt(unknown)]
//!     unknown: Document,
//! }
//!
//! # let folder = tempfile::tempdir()?;
//! let relay = Endpoint::new("wss://relay.example")?.fixed_token("from your backend");
//! # let relay = None;
//! let documents = Documents::new(&folder, relay)?;
//! let note = documents.open::<Note>("notes/plan").wait()?;           // or `.await?`
//! note.edit(|note, _now| note.title().update("Plan")).wait()?;       // on disk now, and sent when the relay can be reached
//! assert_eq!(note.to_json()["title"], "Plan");
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Where to begin
//!
//! Take one of three imports. The guides are in the repository.
//!
//! | you want | import | features | guide |
//! |---|---|---|---|
//! | the types alone: clocks, counters, sets and registers | [`crdt_core::textbook::*`](crdt_core::textbook) | | `docs/tutorials/merge.md` |
//! | a service whose processes share data | [`crdt_sync::service::*`][service] | `foca`, `redb` | `docs/guides/rust/service.md` |
//! | an application whose users have documents | [`crdt_sync::app::*`][app] | `documents` | `docs/guides/rust/documents.md` |
//!
//! Applications and browsers sync through a server: the program `crdt-relay`, or a [`Relay`] in your own (feature `relay`).
//!
//! No feature is on by default, and these docs show only the items of those that are on. `cargo doc --all-features` shows all.
//!
//! A service edits through its [`Node`], and an application through its `Doc`. The other ways to edit, in [`sans_io`], are parts for
//! those who build their own driver. To use your own store with a `Node`, see [`store`]. To test your own data type with simulated
//! network and disk faults, use `sim` (feature `sim`).
//!
//! | you need | use |
//! |---|---|
//! | an answer at any time, offline too | plain edits and reads |
//! | users to read their own writes at every server | a session, from [`Node`]`::session` |
//! | bounded staleness, or every acknowledged edit | [`Level::bounded`], [`Level::quorum`] |
//! | an edit to survive the loss of its server | [`Ack::Majority`] |
//! | a transaction, or a total order of edits | [`Node`]`::commit`, and [`Level::linearizable`] |
//!
//! `docs/concepts/choosing.md` in the repository recommends a level for each kind of data.
//!
//! # Terms
//!
//! * A **replica** is one copy of the data that can be edited. A **peer** is a replica at the other end of a **link**.
//! * A **scope** is one piece of data that replicas share, such as a document. A [`ScopeId`] names it.
//! * A **dot** identifies one write: the id of the replica that made it, and a counter. An edit may have several.
//! * A **record** holds the edits that one replica made within a few milliseconds. Peers receive records whole.
//!
//! # What it promises
//!
//! * In the default [`Durability::Strict`], no frame contains an edit before the edit is durable here. A crash at any
//!   moment loses no edit that was reported as stored.
//! * In the default [`Mode::Causal`], every replica applies an edit only after all edits that it was based on. Each
//!   replica reads its own edits at once.
//! * Replicas that have received the same records hold the same state, byte for byte. A merge applies each edit once,
//!   and drops one only where its data type says so. A replica that returns after any time does not bring removed data back.
//! * A replica refuses to open a damaged store, and never treats missing data as removed. `RedbStorage::rescue` starts an
//!   empty store that peers fill.
//! * A restored store takes a new id. `docs/internals/restores.md` names the restores that it cannot detect: those can lose edits.
//! * Input from peers never causes a panic, and uses bounded memory apart from the data itself, which a
//!   [quota](sans_io::Replica::set_quota) can bound. Members of a scope are trusted not to forge each
//!   other's dots.
//!
#![cfg_attr(feature = "documents", doc = "[app]: app")]
#![cfg_attr(not(feature = "documents"), doc = "[app]: #where-to-begin")]
#![cfg_attr(feature = "drive", doc = "[service]: service")]
#![cfg_attr(not(feature = "drive"), doc = "[service]: #where-to-begin")]
#![cfg_attr(feature = "drive", doc = "[`Node`]: drive::Node")]
#![cfg_attr(not(feature = "drive"), doc = "[`Node`]: #where-to-begin")]
#![cfg_attr(feature = "relay", doc = "[`Relay`]: relay::Relay")]
#![cfg_attr(not(feature = "relay"), doc = "[`Relay`]: #where-to-begin")]
#![cfg_attr(docsrs, feature(doc_cfg))]
#![forbid(unsafe_code)]
#![cfg_attr(not(test), warn(clippy::needless_for_each))]

/// Whether a fault is switched on that a test wants to see caught; never in a build without the simulator.
macro_rules! faulty {
    ($config:expr, $fault:ident) => {{
        #[cfg(any(test, feature = "sim"))]
        let on = $config.faults.has(crate::primitives::Fault::$fault);
        #[cfg(not(any(test, feature = "sim")))]
        let on = {
            let _ = &$config;
            false
        };
        on
    }};
}

#[cfg(feature = "documents")]
pub mod app;
#[cfg(feature = "redb")]
mod backends;
#[cfg(feature = "drive")]
pub mod drive;
#[doc(hidden)]
pub mod internal;
mod model;
mod persistence;
#[cfg(feature = "drive")]
mod platform;
mod primitives;
#[cfg(feature = "relay")]
pub mod relay;
mod repair;
mod replica;
pub mod sans_io;
#[cfg(feature = "drive")]
pub mod service;
#[cfg(feature = "sim")]
pub mod sim;
#[cfg_attr(not(feature = "messages"), allow(dead_code, unreachable_pub, reason = "`internal::messages` exports it"))]
mod sketch;
mod strong;
#[cfg_attr(not(feature = "messages"), allow(dead_code, unreachable_pub, reason = "`internal::messages` exports it"))]
mod wire;

pub use crdt_core;
/// The version of `metrics` that nodes report to (feature `metrics`). A recorder of another version receives nothing.
#[cfg(feature = "metrics")]
pub use metrics;

/// Who may join a scope and write to it, and why a peer or an edit was refused; see [`Config::authorise`].
pub mod access {
    pub use crate::primitives::{Applicant, Authorise, OverQuota, RefuseReason, Role};
}

/// What reads, acknowledgements and sessions have achieved, and the errors of [`Level`] and [`Voters`].
pub mod consistency {
    pub use crate::primitives::{Achieved, Guarantees, LevelError, Receipt, SealError, VotersError};
    pub use crate::strong::Electorate;
}

/// The change feed: every change, kept in the store until a consumer has it (feature `feed`).
#[cfg(feature = "feed")]
pub mod feed {
    pub use crate::persistence::{Feed, FeedCursor, FeedEntry, FeedError};
}

/// The statistics of a replica, and the details of its [`Health`].
pub mod monitoring {
    pub use crate::primitives::{RepairTier, Transfer};
    pub use crate::replica::{Standing, VotersHealth};
    pub use crate::wire::{Stats, Tier, Traffic, Violations};
}

/// What a store holds. Implement [`Storage`](store::Storage) to keep a replica in a database of your own.
pub mod store {
    #[cfg(feature = "redb")]
    pub use crate::backends::redb::Rescued;
    pub use crate::persistence::{Batch, Loaded, LogEntry, LogRecord, Meta, Snapshot, Stage, Storage};
    pub use crate::primitives::{StorageError, StorageFault};
}

// The names that the first page shows.
#[cfg(feature = "redb")]
pub use backends::redb::RedbStorage;
pub use persistence::MemoryStorage;
pub use primitives::{Ack, Config, Durability, Event, Level, Limits, Mode, ScopeId, Timing, Token, TokenError, Voters};
pub use replica::Health;

#[path = "../../crdt-core/tests/growth/instructions.rs"]
#[cfg(test)]
mod instructions;
