//! Connects the open documents to the NATS server of the table `[engine]`.
//!
//! NATS keeps a log of edits for each document. A *ride* is the task by which an open document appends its own edits to
//! that log, and merges those of other relays. Without the feature `engine-nats`, stubs stand in for all of this.
//!
//! The pages of the log count in the document's `Charge`.

#[cfg(feature = "engine-nats")]
mod accounted;

#[cfg(feature = "engine-nats")]
use std::collections::HashMap;
#[cfg(feature = "engine-nats")]
use std::sync::Arc;
use std::time::Duration;

#[cfg(feature = "engine-nats")]
use self::accounted::Accounted;
#[cfg(feature = "engine-nats")]
use crate::drive::core::watch::Watch;
#[cfg(feature = "engine-nats")]
use crate::drive::engine::{Nats, Ride, Riding, Status, start};
use crate::drive::net::buffers::Buffers;
use crate::primitives::ScopeId;
use crate::relay::config::{RelayConfigError, RelayEngine};
use crate::relay::documents::charge::Charge;
use crate::relay::documents::{Outbox, RelayNode};

/// The least that a request must know of a document's log, if the end of the log is out of reach.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum LogNeed {
    /// During an outage, the relay's own store will do.
    Nothing,
    /// The log was read to its end at some time since the document was opened.
    ReadOnce,
    /// Nothing less than its present end will do.
    End,
}

/// The engine of a relay, if it has one.
#[derive(Default)]
pub(crate) struct Engine {
    #[cfg(feature = "engine-nats")]
    nats: Option<(Nats, Ride, Buffers)>,
    #[cfg(feature = "engine-nats")]
    rides: Rides,
}

#[cfg(feature = "engine-nats")]
type Rides = Arc<Watch<HashMap<ScopeId, Arc<Riding>>>>;

/// The ride of an open document. Requests find it in `rides` until this is dropped.
#[cfg(feature = "engine-nats")]
struct OpenRide {
    document: ScopeId,
    riding: Arc<Riding>,
    rides: Rides,
}

#[cfg(feature = "engine-nats")]
impl Engine {
    /// Sets up the client for NATS, if there is a table `[engine]`. Its input is counted in `buffers`.
    pub(crate) fn new(config: Option<&RelayEngine>, buffers: Buffers) -> Result<Self, RelayConfigError> {
        let Some(config) = config else { return Ok(Self::default()) };
        let mut ride = Ride::default();

        // By default, a snapshot is written before the log has reached a quarter of `max_bytes`.
        let quarter = config.max_bytes.map_or(u64::MAX, |bytes| bytes / 4);
        ride.snapshot_after_bytes = config.snapshot_after_bytes.unwrap_or(ride.snapshot_after_bytes.min(quarter));
        Ok(Self { nats: Some((config.nats()?.counting_in(buffers.clone()), ride, buffers)), rides: Rides::default() })
    }

    /// Starts the ride of a document that was just opened, which lasts until the result is dropped.
    ///
    /// Returns `None` without an engine, or if the start fails. Such a node has no links yet, so that happens only if
    /// its store has failed, and the relay closes such a document.
    pub(crate) fn ride(&self, node: &RelayNode, charge: &Charge) -> Option<Box<dyn Outbox>> {
        let (nats, settings, buffers) = self.nats.clone()?;
        let nats = Accounted { engine: nats, charge: charge.clone() };
        let document = node.core.read(|replica| replica.config().scope);
        let riding = start(&node.core, Box::new(nats), settings, buffers).ok()?;
        let open = OpenRide { document, riding: Arc::new(riding), rides: Arc::clone(&self.rides) };
        self.rides.update(|all| all.insert(document, Arc::clone(&open.riding)));
        Some(Box::new(open))
    }

    /// Waits until an open document has read its log to the end, and returns whether a request may go on.
    ///
    /// If the end is not reached `within` that time, the answer is whether `need` is met. During an outage, it does not
    /// wait once `need` is met.
    pub(crate) async fn read_log(&self, document: ScopeId, need: LogNeed, within: Duration) -> bool {
        let Some(riding) = self.rides.read(|all| all.get(&document).cloned()) else { return true };
        let is_met = |status: &Status| match need {
            LogNeed::Nothing => status.has_read_log || is_down(status),
            LogNeed::ReadOnce => status.has_read_log,
            LogNeed::End => false,
        };
        let waiting = riding.at_end_or(|status| is_down(status) && is_met(status));
        tokio::time::timeout(within, waiting).await.is_ok() || is_met(&riding.status())
    }

    /// Returns true if any open document has met an outage of NATS.
    pub(crate) fn is_down(&self) -> bool {
        self.rides.read(|all| all.values().any(|riding| is_down(&riding.status())))
    }

    /// Counts the open documents whose edits NATS has not taken for a while.
    pub(crate) fn documents_behind(&self) -> usize {
        self.rides.read(|all| all.values().filter(|riding| is_behind(&riding.status())).count())
    }

    /// Describes the trouble of an open document that can't read from NATS, or whose edits NATS does not take.
    pub(crate) fn warning(&self) -> Option<String> {
        let is_troubled = |status: &Status| is_down(status) || is_behind(status);
        let status = self.rides.read(|all| all.values().map(|riding| riding.status()).find(is_troubled))?;
        let why =
            status.last_error.map_or_else(|| "they do not appear in its log".to_owned(), |error| error.to_string());
        Some(format!("edits can't be exchanged through NATS: {why}"))
    }
}

/// Returns true if the log has lacked an edit for longer than a repair takes.
#[cfg(feature = "engine-nats")]
fn is_behind(status: &Status) -> bool {
    status.behind >= Duration::from_secs(5)
}

/// Returns true if a ride has failed to reach NATS. A lack of memory is no outage: the log has edits that a request
/// must wait for.
#[cfg(feature = "engine-nats")]
fn is_down(status: &Status) -> bool {
    !status.is_connected && status.errors > 0 && !status.last_error.as_ref().is_some_and(|error| error.lacks_memory)
}

#[cfg(feature = "engine-nats")]
impl Outbox for OpenRide {
    fn has_unsent(&self) -> bool {
        self.riding.has_unsent()
    }
}

#[cfg(feature = "engine-nats")]
impl Drop for OpenRide {
    fn drop(&mut self) {
        self.rides.update(|all| {
            if all.get(&self.document).is_some_and(|riding| Arc::ptr_eq(riding, &self.riding)) {
                all.remove(&self.document);
            }
        });
    }
}

impl Engine {
    /// Waits briefly for a document's log before a client's first sync, so that a document which exists at other relays
    /// does not look new. The client is served in any case.
    pub(crate) async fn before_client(&self, document: ScopeId) {
        self.read_log(document, LogNeed::Nothing, Duration::from_secs(2)).await;
    }
}

/// The configuration has no engine then.
#[cfg(not(feature = "engine-nats"))]
impl Engine {
    /// Creates the stub. A configuration with `[engine]` is refused earlier in this build.
    pub(crate) fn new(_: Option<&RelayEngine>, _: Buffers) -> Result<Self, RelayConfigError> {
        Ok(Self::default())
    }

    /// Starts nothing, as there is no engine.
    pub(crate) fn ride(&self, _: &RelayNode, _: &Charge) -> Option<Box<dyn Outbox>> {
        None
    }

    /// Lets each request go on, as there is no log to wait for.
    pub(crate) fn read_log(&self, _: ScopeId, _: LogNeed, _: Duration) -> std::future::Ready<bool> {
        std::future::ready(true)
    }

    pub(crate) fn is_down(&self) -> bool {
        false
    }

    pub(crate) fn documents_behind(&self) -> usize {
        0
    }

    pub(crate) fn warning(&self) -> Option<String> {
        None
    }
}
