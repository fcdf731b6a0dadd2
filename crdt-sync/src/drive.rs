//! Runs a replica with a real store, clock and network (feature `drive`).
//!
//! A [`Node`] is a [`Replica`](crate::sans_io::Replica) together with the I/O that it needs. `documents` runs one for each document of a
//! user. These modules connect nodes:
//!
//! * [`blocking`]: TCP with threads of the standard library, without an async runtime;
#![cfg_attr(feature = "tcp", doc = "* [`tcp`]: TCP on tokio, with TLS if the feature `tls` is on;")]
#![cfg_attr(feature = "websocket", doc = "* [`websocket`]: WebSockets, for browsers;")]
#![cfg_attr(feature = "tcp", doc = "* [`Node::link`] and [`Node::link_messages`]: any stream of your own;")]
//! * [`hint`]: any channel that broadcasts, as a shortcut beside links;
#![cfg_attr(feature = "engine", doc = "* [`engine`]: the log of a message system, such as NATS JetStream;")]
#![cfg_attr(
    feature = "relay",
    doc = "* `crdt_sync::relay`: a server for many documents, and the program `crdt-relay`."
)]
//!
//! # Overload
//!
//! Memory stays within [`Limits`](crate::Limits), whatever peers do:
//!
//! * If a peer sends too much, its frames are read one at a time, and TCP slows it down.
//! * If a peer does not read, new edits are no longer pushed to it, and after 30 seconds its link is closed.
//! * A silent peer costs only its socket.
//! * If the processor is busy, each TCP link gets as much time as all other tasks together, so local edits do not starve those of peers.
//! * If the disk is slow, the node reads less from its links, and refuses edits with `Busy`.
//!
//! # Metrics
//!
//! With the feature `metrics`, every node reports to the recorder of the crate `metrics` 0.25 that is installed when the
//! node is opened. A recorder of another version receives nothing; `crdt_sync::metrics` is the right one. The numbers of all
//! nodes in a process are added up. A recorder, or a `tracing` subscriber, must not call the node that reports to it.
//!
//! | name | kind, unit | labels |
//! |---|---|---|
//! | `crdt_sync_traffic_bytes` | counter, bytes | `direction`: sent, received · `tier`: push, repair, control |
//! | `crdt_sync_traffic_messages` | counter | the same |
//! | `crdt_sync_repairs` | counter | `outcome`: same, log, sketch, live_set, whole, failed |
//! | `crdt_sync_records` | counter | `what`: pushed (once for each peer), fresh, repeated |
//! | `crdt_sync_records_dropped` | counter | `what`: push (the link was too slow), parked (too many records waited for earlier edits) |
//! | `crdt_sync_frames_refused` | counter | |
//! | `crdt_sync_reads` | counter | reads that asked for a level. `outcome`: met, not_yet, too_old, no_majority, unconfirmed, refused · `level`, `achieved`: the part that costs most, of stable, committed, quorum, bounded, session, eventual; `achieved` may also be nothing |
//! | `crdt_sync_read_age_seconds` | histogram, seconds | none; how old the data may be that reads with a bounded age have shown |
//! | `crdt_sync_ask_seconds` | histogram, seconds | none; how long reads and edits waited for others |
//! | `crdt_sync_acks` | counter | `outcome` of edits that others were to confirm: acked, unknown, refused |
//! | `crdt_sync_commits` | counter | `outcome`: committed, unchanged (the closure changed nothing), refused (by the closure), unknown, no_majority, contended, failed |
//! | `crdt_sync_parked_records`, `crdt_sync_parked_bytes` | gauge; bytes | none; received records that wait for earlier edits |
//! | `crdt_sync_log_bytes`, `crdt_sync_held_bytes` | gauge, bytes | none; the log, and messages that wait for the disk |
//! | `crdt_sync_links` | gauge | none; links that are up |
//! | `crdt_sync_health` | gauge | `state`: well, unwell; the nodes of which [`Health::is_well`](crate::Health::is_well) says so |
//! | `crdt_sync_ready` | gauge | none; the nodes of which [`Health::is_ready`](crate::Health::is_ready) says so |
//! | `crdt_sync_behind_seconds` | gauge, seconds | none; [`Health::behind`](crate::Health::behind), or 0 while that is unknown |
//! | `crdt_sync_lag_dots` | gauge | none; edits made here that the slowest peer has not acknowledged |
//! | `crdt_sync_lag_seconds` | histogram, seconds | none; how far the data may be behind that of the voters. It needs [`keep_fresh`](crate::Config::keep_fresh) |
//! | `crdt_sync_violations` | counter | `kind`: diverged, equivocation, identity_lost, rolled_back; see [`Violations`](crate::monitoring::Violations) |
//!
//! # Log
//!
//! With the feature `tracing`, nodes log connected and refused peers, repairs (with their method and size), refused
//! frames, waiting records, and changes of the replica id. The time that a call waits is a span at the level `DEBUG`: `read`
//! with its `level`, `acked` with its `ack`, `edit` of a session, `until` and `commit`. A read that does not wait has none.

/// Makes a [`Later`] of a future. With the feature `tracing`, it runs in a span of this name with these fields.
macro_rules! later_in_span {
    ($name:literal, [$($field:ident),*], $future:expr) => {{
        let future = $future;
        #[cfg(feature = "tracing")]
        let future = tracing::Instrument::instrument(future, tracing::debug_span!($name $(, ?$field)*));
        $crate::drive::core::later::Later::new(future)
    }};
}

pub mod across;
pub(crate) mod core;
#[cfg(feature = "documents")]
pub mod documents;
#[cfg(feature = "engine")]
pub mod engine;
pub(crate) mod net;
pub(crate) mod node;
#[cfg(feature = "policy")]
pub mod policy;
pub mod sequencer;

pub use self::core::Data;
pub use self::core::later::Later;
pub use self::core::workers::Workers;
#[cfg(feature = "tcp")]
pub use self::net::tcp;
#[cfg(feature = "websocket")]
pub use self::net::websocket;
pub use self::net::{blocking, hint};
pub use self::node::acking::AckError;
pub use self::node::backup::Backup;
pub use self::node::commit::CommitError;
pub use self::node::error::Error;
pub use self::node::expiry::Expiry;
pub use self::node::follow::Follower;
pub use self::node::lease::{Holder, Lease, LeaseError, Leases};
pub use self::node::presence::{Presence, PresenceChanges, PresenceError};
pub use self::node::reading::{Answer, ReadError};
pub use self::node::rights::RightsError;
pub use self::node::session::{Session, WriteError};
pub use self::node::voters::ChangeError;
pub use self::node::{Closing, Node, Pending, Subscription};
pub use crate::primitives::{ErrorKind, NodeError};
pub use crate::replica::ReplicaStatus;
