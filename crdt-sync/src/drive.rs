//! Runs a replica with a real store, clock and network (feature `drive`).
//!
//! An application uses a [`Node`]: a [`Replica`](crate::Replica) together with the I/O that it needs. These modules
//! connect nodes:
//!
//! * [`blocking`]: TCP with threads of the standard library, without an async runtime;
#![cfg_attr(feature = "tcp", doc = "* [`tcp`]: TCP on tokio, with TLS if the feature `tls` is on;")]
#![cfg_attr(feature = "websocket", doc = "* [`websocket`]: WebSockets, for browsers;")]
//! * [`hint`]: any channel that broadcasts, as a shortcut beside links;
#![cfg_attr(feature = "engine", doc = "* [`engine`]: the log of a message system, such as NATS JetStream;")]
#![cfg_attr(feature = "relay", doc = "* [`relay`]: a server for many documents, and the program `crdt-relay`.")]
//!
//! # Overload
//!
//! Memory stays within [`Limits`](crate::Limits), whatever peers do:
//!
//! * If a peer sends too much, its frames are read one at a time, and TCP slows it down.
//! * If a peer does not read, new edits are no longer pushed to it, and after 30 seconds its link is closed.
//! * A silent peer costs only its socket.
//! * If the disk is slow, the node reads less from its links, and refuses edits with `Busy`.
//!
//! # Metrics
//!
//! With the feature `metrics`, every node reports to the recorder of the `metrics` crate that is installed when the
//! node is opened. The numbers of all nodes in a process are added up. A recorder, or a `tracing` subscriber, must not
//! call the node that reports to it.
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
//! | `crdt_sync_lag_dots` | gauge | none; edits made here that the slowest peer has not acknowledged |
//! | `crdt_sync_lag_seconds` | histogram, seconds | none; how far the data may be behind that of the voters. It needs [`keep_fresh`](crate::Config::keep_fresh) |
//! | `crdt_sync_violations` | counter | `kind`: diverged, equivocation, identity_lost, rolled_back; see [`Violations`](crate::Violations) |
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
        $crate::drive::Later::new(future)
    }};
}

mod acking;
pub mod across;
mod backoff;
mod backup;
pub mod blocking;
mod calls;
mod carry;
mod commit;
mod core;
mod disk;
#[cfg(feature = "engine")]
pub mod engine;
#[cfg(feature = "feed")]
mod feed;
pub mod hint;
mod later;
mod lease;
mod link;
#[cfg(feature = "metrics")]
mod meter;
mod node;
#[cfg(feature = "policy")]
pub mod policy;
mod presence;
mod reading;
#[cfg(feature = "relay")]
pub mod relay;
mod rights;
pub mod sequencer;
mod session;
mod spread;
mod stream;
#[cfg(feature = "foca")]
mod swim;
#[cfg(feature = "tcp")]
pub mod tcp;
#[cfg(feature = "tracing")]
mod tell;
#[cfg(any(feature = "tls", feature = "sequencer-postgres-tls"))]
mod trust;
mod until;
mod voters;
mod wall;
mod watch;
#[cfg(feature = "websocket")]
pub mod websocket;

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use crdt_core::{DotStore, ReplicaId};

use crate::{EditError, OpenError, StorageError};

pub use acking::AckError;
pub use backup::Backup;
pub use commit::CommitError;
pub use later::Later;
pub use lease::{Holder, Lease, LeaseError, Leases};
pub use node::{Closing, Node, Pending, Subscription};
pub use presence::{Presence, PresenceError};
pub use reading::{Answer, ReadError};
pub use rights::RightsError;
pub use session::{Session, WriteError};
pub use voters::ChangeError;
#[cfg(feature = "sim")]
pub use wall::skew_wall_clock;

/// Data that a [`Node`] can share between threads. All data types of `crdt-core` implement it.
pub trait Data: DotStore<Entry: Send + Sync, Place: Send + Sync> + Send + Sync + 'static {}

impl<S: DotStore<Entry: Send + Sync, Place: Send + Sync> + Send + Sync + 'static> Data for S {}

/// The timeout for the first frame on a new connection.
const GREETING_WITHIN: Duration = Duration::from_secs(10);

/// How long to wait for a peer to read why its link is closed.
const FAREWELL_WITHIN: Duration = Duration::from_secs(2);

/// The timeout for sending one frame to a peer.
const WRITE_WITHIN: Duration = Duration::from_secs(30);

/// Why a [`Node`] could not do something.
#[derive(Debug)]
#[non_exhaustive]
pub enum NodeError {
    /// The edit was refused. The data did not change.
    Refused(EditError),
    /// The store could not be opened or read.
    Store(StorageError),
    /// No replica could be opened from what the store holds.
    Open {
        /// The file of the store, if it has one.
        store: Option<PathBuf>,
        /// The reason.
        error: OpenError,
    },
    /// The store failed while the node ran. Close the node and open it again. Edits that were not durable yet may be
    /// kept or lost.
    StoreFailed(String),
    /// The store has written nothing for [`store_stalled_after`](crate::Timing::store_stalled_after), so the call has stopped
    /// waiting for it. If the call has made an edit, that edit stands: do not make it again. The node refuses further edits
    /// as [`Busy`](EditError::Busy) until the store answers.
    StoreStalled,
    /// The node is closed.
    Closed,
}

impl fmt::Display for NodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(error) => write!(f, "the edit was refused: {error}"),
            Self::Store(error) => error.fmt(f),
            Self::Open { store: Some(store), error } => write!(f, "{}: {error}", store.display()),
            Self::Open { store: None, error } => error.fmt(f),
            Self::StoreFailed(reason) => write!(f, "the store failed and has to be opened again: {reason}"),
            Self::StoreStalled => write!(f, "the store does not answer: its disk hangs or is overloaded"),
            Self::Closed => write!(f, "the node is closed"),
        }
    }
}

impl std::error::Error for NodeError {}

impl From<OpenError> for NodeError {
    fn from(error: OpenError) -> Self {
        Self::Open { store: None, error }
    }
}

impl From<StorageError> for NodeError {
    fn from(error: StorageError) -> Self {
        Self::Store(error)
    }
}

/// How many of its own edits the peer that lags most is not known to have.
fn behind<S: DotStore>(replica: &crate::Replica<S>) -> u64 {
    let own = replica.written();
    let others = replica.active().filter(|(other, _)| *other != replica.id());
    others.map(|(_, has)| own.difference(has).len()).max().unwrap_or(0)
}

/// Drawn from the system at this moment: a clone of this memory draws another one.
fn fresh_id() -> ReplicaId {
    ReplicaId::from_bytes(random())
}

fn fresh_seed() -> [u8; 32] {
    random()
}

fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("without the system's generator an id could be drawn twice");
    bytes
}

/// Tells how a link ended, to whoever listens.
#[cfg(feature = "tcp")]
fn trace_link(address: &impl fmt::Display, ended: &std::io::Result<()>) {
    #[cfg(feature = "tracing")]
    match ended {
        Ok(()) => tracing::debug!(%address, "link ended"),
        Err(error) => tracing::debug!(%address, %error, "link failed"),
    }
    #[cfg(not(feature = "tracing"))]
    let _ = (address, ended);
}
