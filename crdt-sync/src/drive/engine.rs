//! Nodes that exchange edits through the log of a message system, such as NATS JetStream (feature `engine`).
//!
//! ```text
//!   node ── append ──►  … │ records │ request │ parcel │ records │ snapshot │ …  ── follow ──► every node
//! ```
//! An [`Engine`] keeps one log for each scope. A node that [`ride`]s on it appends its edits, and reads all of the log. So it
//! needs one connection, however many other nodes there are. The nodes need not be online at the same time.
//!
//! **Promise.** Nodes converge once the engine works again, even if it has lost, repeated or reordered messages, or lost the
//! whole log. Each node compares what it has read from the log with what it has on disk, and appends the difference as a
//! parcel. The engine's acknowledgement never counts as that of a replica.
//!
//! A node that was restarted reads the log to its end before it appends its new edits. Its store may be an older copy, and the
//! log may have the edits that it lacks; see [`Event::Reissued`](crate::Event::Reissued).
//!
//! **Not on the engine:** acknowledgements, quorum reads, commits, requests for rights and presence. They need links.
//!
//! **Cost.** Every node reads every message. A node that also has links appends the records that those bring first, so
//! such a record may be in the log several times. The log holds a snapshot, and what came after it; see
//! [`Ride::snapshot_after_bytes`].
//!
//! **Access.** [`Config::authorise`](crate::Config::authorise) does not apply. Whoever may append to the log can edit the data.
//!
//! # Metrics
//!
//! With the feature `metrics`, the counts of [`Status`] are also counters, added up for all rides of the process:
//! `crdt_sync_engine_` and then `published_bytes`, `received_bytes`, `parcels`, `snapshots`, `requests`, `gone`, `refused` or
//! `errors`. The histogram `crdt_sync_engine_behind_seconds` samples [`Status::behind`].

// A *ride* is one node's connection to a log. The node sees it as a hint link, which carries frames with edits and
// acknowledges nothing. Beside those frames, a node appends *notes*: a parcel with the edits that the log lacks, a
// request for those that the node lacks, or a snapshot, which is a parcel of the whole state that replaces the older
// messages.

mod cursor;
mod ledger;
mod log;
#[cfg(feature = "engine-nats")]
mod nats;
mod pieces;
mod read;
#[cfg(all(feature = "relay", feature = "engine-nats"))]
mod relay;
mod repair;
mod rider;
mod status;
#[cfg(test)]
mod tests;
mod wire;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::clocks::DotSet;

pub use self::log::{Engine, EngineError, Page, Pages, Reply};
#[cfg(feature = "engine-nats")]
pub use self::nats::Nats;
use self::rider::Rider;
use self::status::Report;
pub use self::status::Status;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::{Data, aside};
use crate::drive::net::buffers::Buffers;
use crate::drive::net::hint::{AnyHint, HintError};
use crate::drive::net::tcp::Service;
use crate::drive::node::Node;
use crate::drive::node::shared::Shared;

/// Connects a node to an engine, until the result is dropped or the node is closed.
///
/// This does not wait for the engine. While the engine is down, the node works on and tries again, at least every 5 seconds.
///
/// # Errors
/// If the node is closed, or has as many links as it may have.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn ride<S: Data>(node: &Node<S>, engine: impl Engine, ride: Ride) -> Result<Riding, HintError> {
    start(&node.core, Box::new(engine), ride, Buffers::default())
}

/// Starts a ride: opens a link of the node for the log, and spawns the task that reads and appends. It is the part of
/// [`ride`] that is not generic. Parcels that have arrived in part count in `buffers`.
pub(crate) fn start(
    core: &Arc<Shared>,
    engine: Box<dyn Engine>,
    ride: Ride,
    buffers: Buffers,
) -> Result<Riding, HintError> {
    // The link's frames must fit a message of the engine. `log_up` tells the replica that the link leads to a log, so
    // that it can hold back its new edits after a restart until it has read the log.
    let hint = AnyHint::open_by(core, wire::room(engine.message_bytes_max()), AnyReplica::log_up)?;
    let report = Report::new(core.read(|replica| replica.config().scope));
    let riding = Rider::new(hint, engine, ride, buffers, report.clone()).run();
    // The task calls its node directly, which can take long. That must not hold up a relay's other tasks.
    let riding = aside::task(riding);
    let core = Arc::clone(core);
    let received = Box::new(move || core.read(|replica| replica.received().clone()));
    Ok(Riding { report, received, _task: Service::spawn(riding) })
}

/// The settings of a ride.
#[derive(Clone, Debug)]
pub struct Ride {
    /// How long the log may lack an edit before the node appends a parcel with it. Each node waits one to three times
    /// this long, so that one node appends first and the others do not have to. Set it to many times the round-trip
    /// time to the engine, and higher for hundreds of nodes in one scope. Default: 500 ms; at least 1 ms and at most an
    /// hour.
    pub patience: Duration,
    /// How often one of the nodes asks all others for what it lacks, although it sees no gap. Default: an hour.
    pub check_every: Duration,
    /// How often at most the node writes its place in the log to its store. That costs a flush. Default: 5 s.
    pub cursor_every: Duration,
    /// A node appends a snapshot, and deletes the messages before it, when the log has grown by this many bytes and by the
    /// size of the last snapshot. Default: 4 MiB.
    pub snapshot_after_bytes: u64,
}

impl Default for Ride {
    fn default() -> Self {
        Self {
            patience: Duration::from_millis(500),
            check_every: Duration::from_hours(1),
            cursor_every: Duration::from_secs(5),
            snapshot_after_bytes: 4 << 20,
        }
    }
}

/// A ride that runs in the background.
#[must_use = "the ride ends when this is dropped"]
pub struct Riding {
    report: Report,
    received: Box<dyn Fn() -> DotSet + Send + Sync>,
    _task: Service,
}

impl Riding {
    /// How the ride is doing, and what it has done so far.
    #[must_use]
    pub fn status(&self) -> Status {
        self.report.status()
    }

    /// Waits until the node has read the log to its end, and has found there all edits that it has at the time of this call.
    /// Returns `false` if that takes longer than `within`.
    ///
    /// Call it after a start and before a shutdown. It does not promise that another node has these edits, or that this node
    /// could use all of the log; see [`Status::refused`].
    pub async fn caught_up(&self, within: Duration) -> bool {
        let received = (self.received)();
        tokio::time::timeout(within, self.report.caught_up(&received)).await.is_ok()
    }

    /// Whether the node has edits that it has not found in the log.
    #[must_use]
    pub fn has_unsent(&self) -> bool {
        !self.report.has_logged(&(self.received)())
    }
}

impl fmt::Debug for Riding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Riding").field(&self.status()).finish()
    }
}
