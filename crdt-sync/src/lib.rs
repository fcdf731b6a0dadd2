//! Stores CRDTs, and syncs them with other devices and with browsers.
//!
//! ```
//! # #[cfg(feature = "documents")] {
//! use crdt_core::prelude::*;
//! use crdt_sync::prelude::*;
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
//! | you build | use | feature |
//! |---|---|---|
//! | an application whose users have documents | [`Documents`] of the `prelude`; `docs/guides/rust/documents.md` is its guide | `documents` |
//! | servers or devices that sync with each other | [`Node`]; see the `README.md` in this crate's folder | `drive`, `redb` |
//! | the server for both, and for browsers | the program `crdt-relay`, or a [`Relay`] in your own | `relay` |
//!
//! No feature is on by default, and these docs show only the items of those that are on. `cargo doc --all-features` shows all.
//!
//! To use your own disk, clock or network, drive a [`Replica`] [as below](#without-io): pass in one input, handle all outputs, then
//! sleep until [`Replica::poll_timeout`]. To use your own store with a `Node`, implement [`Storage`]. To test your own
//! data type with simulated network and disk faults, use `sim` (feature `sim`).
//!
//! | you need | use |
//! |---|---|
//! | an answer at any time, offline too | plain edits and reads |
//! | users to read their own writes at every server | a [`Session`] |
//! | bounded staleness, or every acknowledged edit | [`Level::bounded`], [`Level::quorum`] |
//! | an edit to survive the loss of its server | [`Ack::Majority`] |
//! | a transaction, or a total order of edits | a [commit](Replica::propose), and [`Level::linearizable`] |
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
//!   [quota](Replica::set_quota) can bound. Members of a scope are trusted not to forge each
//!   other's dots.
//!
//! # Without I/O
//!
//! The core of the crate is a [`Replica`], a state machine without I/O. Received bytes, the time and random seeds go in
//! as arguments. Bytes to send, deadlines and batches for the disk come out as return values. The same inputs give the
//! same outputs on every platform, so a test can simulate any network and any disk. Drivers for real networks and disks
//! are behind features.
//!
//! Two replicas over a channel that loses a third of all frames:
//!
//! ```
//! use crdt_sync::crdt_core::{OrSet, ReplicaId};
//! use crdt_sync::{Config, LinkKind, Loaded, Now, PeerId, Replica, ScopeId, Steady, Wall};
//!
//! let scope = ScopeId::from_bytes(*b"a shopping list!");
//! let at = |ms| Now { steady: Steady(ms), wall: Wall(1_790_000_000_000 + ms) };
//! let mut replicas = [1, 2].map(|id| {
//!     let fresh = ReplicaId::from_u128(id);                          // in production: ReplicaId::random()
//!     Replica::<OrSet<String>>::open(Loaded::default(), Config::new(scope), fresh, [id as u8; 32], at(0)).unwrap()
//! });
//! for replica in &mut replicas {
//!     replica.peer_up(PeerId(0), LinkKind::Datagram, at(0));
//! }
//! replicas[0].edit(at(1), |list| list.insert("milk")).unwrap();
//! replicas[1].edit(at(1), |list| list.insert("eggs")).unwrap();
//!
//! let mut frames = 0;
//! for ms in 1..60_000 {
//!     for here in [0, 1] {
//!         if replicas[here].poll_timeout().is_some_and(|due| due <= Steady(ms)) {
//!             replicas[here].handle_timeout(at(ms));
//!         }
//!         while let Some(persist) = replicas[here].poll_persist() {
//!             replicas[here].durable(persist.ticket, at(ms));        // in production: after the disk has flushed
//!         }
//!         while let Some(transmit) = replicas[here].poll_transmit() {
//!             frames += 1;
//!             if frames * 37 % 101 % 3 != 0 {
//!                 let _ = replicas[1 - here].handle_message(PeerId(0), &transmit.frame, at(ms));
//!             }
//!         }
//!     }
//! }
//! assert!(replicas[0].state().contains("eggs") && replicas[1].state().contains("milk"));
//! assert_eq!(replicas[0].state().encode(), replicas[1].state().encode());
//! ```
//!
//! # The path of an edit
//!
//! ```text
//!   replica A                                                        replica B
//!   edit ──► record ──► disk ──► frame ═══ any network ═══► frame ──► inbox ──► merge ──► disk ──► event
//!            record.rs  storage.rs  frame.rs                          inbox.rs (causes first)      event.rs
//! ```
//!
//! If a frame is lost, a repair (anti-entropy) delivers its edits: two replicas compare what they have and exchange
//! only what differs, whatever the size of the state. Without a link, replicas exchange parcels, for example as files:
//! [`Replica::export`], [`Replica::import`]. `PROTOCOL.md` in this crate's folder specifies every byte.
//!
#![cfg_attr(feature = "documents", doc = "[`Documents`]: drive::documents::Documents")]
#![cfg_attr(not(feature = "documents"), doc = "[`Documents`]: #where-to-begin")]
#![cfg_attr(feature = "drive", doc = "[`Node`]: drive::Node")]
#![cfg_attr(not(feature = "drive"), doc = "[`Node`]: #where-to-begin")]
#![cfg_attr(feature = "relay", doc = "[`Relay`]: relay::Relay")]
#![cfg_attr(not(feature = "relay"), doc = "[`Relay`]: #where-to-begin")]
#![cfg_attr(docsrs, feature(doc_cfg))]
#![forbid(unsafe_code)]

/// Whether a fault is switched on that a test wants to see caught; never in a build without the simulator.
macro_rules! faulty {
    ($config:expr, $fault:ident) => {{
        #[cfg(any(test, feature = "sim"))]
        let on = $config.faults.has(crate::Fault::$fault);
        #[cfg(not(any(test, feature = "sim")))]
        let on = {
            let _ = &$config;
            false
        };
        on
    }};
}

#[cfg(feature = "drive")]
pub mod drive;
#[allow(unreachable_pub, reason = "Rust 1.90 overlooks that the bounds of public types reach these items")]
mod model;
#[cfg(feature = "drive")]
mod platform;
#[cfg(feature = "relay")]
pub mod relay;
#[doc(hidden)]
pub mod repair;
mod replica;
#[cfg(feature = "sim")]
pub mod sim;
#[doc(hidden)]
pub mod sketch;
mod storage;
#[cfg(feature = "redb")]
mod stores;
mod strong;
mod terms;
mod wire;

pub use crdt_core;

/// What an application needs, beside [`crdt_core::prelude`] (feature `documents`).
#[cfg(feature = "documents")]
pub mod prelude {
    #[doc(no_inline)]
    pub use crate::drive::documents::{Doc, DocEvent, DocEvents, Documents, Origin, Removal, Status, Versions, seed};
    #[doc(no_inline)]
    pub use crate::drive::{Error, ErrorKind, Presence, websocket::Endpoint};
    #[doc(no_inline)]
    pub use crate::{Ack, Level};
}

pub use replica::{Health, Replica, Session, SessionError, Standing, Transmit, Unsent, VotersHealth};
pub use storage::{
    Batch, Fetch, FormerId, Loaded, LogEntry, LogRecord, MemoryStorage, Meta, Persist, Snapshot, Stage, Storage,
};
#[cfg(feature = "feed")]
pub use storage::{Feed, FeedCursor, FeedEntry, FeedError};
#[cfg(feature = "redb")]
pub use stores::redb::{RedbStorage, Rescued};
pub use strong::Electorate;
pub use terms::{
    Achieved, Ack, Applicant, Authorise, Call, Config, Durability, EditError, Event, FrameError, Guarantees, Level,
    LevelError, Limits, LinkKind, Mode, Now, OpenError, Opening, Outcome, Own, PeerId, Receipt, RefuseReason,
    RepairTier, Role, ScopeId, SealError, Steady, StorageError, StorageFault, Ticket, Timing, Token, TokenError,
    Voters, VotersError, Wall,
};
#[cfg(any(test, feature = "sim"))]
pub use terms::{Fault, Faults};
pub use terms::{OverQuota, Transfer};
pub use wire::{DeltaCodec, ParcelError, Stats, Tier, Traffic, Violations};

// The messages of the protocol.
#[doc(hidden)]
pub use terms::{Ballot, Open, Plan};
#[cfg(feature = "drive")]
#[doc(hidden)]
pub use wire::GroupMessage;
#[doc(hidden)]
#[doc(hidden)]
pub use wire::has_check;
pub use wire::{
    Announcement, Answer, Ask, AskRights, CancelReason, Cell, Extension, Fate, Finish, FrameReader, FrameWriter, Hello,
    Message, Payload, Promise, Record, Refuse, RepairId, Reply, SlotMessage, SummaryOf, TransferMessage, Verdict,
    with_check,
};

#[path = "../../crdt-core/tests/growth/instructions.rs"]
#[cfg(test)]
mod instructions;
