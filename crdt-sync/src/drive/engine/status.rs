//! What a ride tells the application, the log and the metrics.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crdt_core::clocks::DotSet;

use super::EngineError;
use crate::drive::core::watch::Watch;
use crate::primitives::ScopeId;

/// How a ride is doing, and what it has done since it began.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Status {
    /// Whether the node follows the log at the moment.
    pub is_connected: bool,
    /// Whether the node has read the log to its end at least once.
    pub has_read_log: bool,
    /// For how long at least the log has lacked an edit that the node has.
    pub behind: Duration,
    /// Bytes that the node has appended.
    pub published_bytes: u64,
    /// Bytes that the node has read, including its own.
    pub received_bytes: u64,
    /// Parcels that the node has appended because the log lacked edits.
    pub parcels: u64,
    /// Snapshots with which the node has replaced the older part of the log.
    pub snapshots: u64,
    /// How often the node has asked the others for what it lacks.
    pub requests: u64,
    /// How often the node's place in the log was gone, so that it read the log from its start.
    pub gone: u64,
    /// Messages that the node could not use: damaged or too large ones, or those of another data type or version.
    pub refused: u64,
    /// How often a call to the engine or an export has failed, or the log held something too large, too new or of another type.
    pub errors: u64,
    /// The reason for the last of these errors.
    pub last_error: Option<EngineError>,
}

/// A count of [`Status`].
#[derive(Clone, Copy)]
pub(super) enum Count {
    PublishedBytes,
    ReceivedBytes,
    Parcels,
    Snapshots,
    Requests,
    Gone,
    Refused,
    Errors,
}

#[derive(Clone)]
pub(super) struct Report {
    pub(super) scope: ScopeId,
    pub(super) state: Arc<Watch<State>>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) status: Status,
    logged: DotSet,
    pub(super) is_at_end: bool,
    behind_since: Option<Instant>,
    /// Whether the node has connected since the last error.
    has_recovered: bool,
}

impl Report {
    pub(super) fn new(scope: ScopeId) -> Self {
        Self { scope, state: Arc::default() }
    }

    pub(super) fn status(&self) -> Status {
        self.state.read(|state| Status {
            behind: state.behind_since.map_or(Duration::ZERO, |since| since.elapsed()),
            ..state.status.clone()
        })
    }

    pub(super) fn has_logged(&self, dots: &DotSet) -> bool {
        self.state.read(|state| dots.is_subset(&state.logged))
    }

    pub(super) async fn caught_up(&self, dots: &DotSet) {
        self.state.when(|state| (state.is_at_end && dots.is_subset(&state.logged)).then_some(())).await;
    }

    /// Records that the node has read a page, and so is connected. `logged` are the dots that it has found in the log
    /// so far.
    pub(super) fn read(&self, logged: &DotSet, is_at_end: bool) {
        self.state.update(|state| {
            state.logged.clone_from(logged);
            state.status.has_read_log |= is_at_end;
            state.has_recovered |= !state.status.is_connected;
            state.status.is_connected = true;
            state.is_at_end = is_at_end;
        });
    }

    pub(super) fn disconnected(&self) {
        self.state.update(|state| (state.status.is_connected, state.is_at_end) = (false, false));
    }

    pub(super) fn behind(&self, since: Option<Instant>) {
        self.state.update(|state| state.behind_since = since);
        #[cfg(feature = "metrics")]
        metrics::histogram!("crdt_sync_engine_behind_seconds").record(self.status().behind);
    }

    /// Counts an error. The log gets the first of a series of equal ones. A new connection ends the series.
    pub(super) fn failed(&self, error: EngineError) {
        self.count(Count::Errors, 1);
        #[cfg(feature = "tracing")]
        if self.state.read(|state| state.has_recovered || state.status.last_error.as_ref() != Some(&error)) {
            tracing::warn!(scope = %self.scope, %error, "edits can't be exchanged through the engine");
        }
        self.state.update(|state| (state.status.last_error, state.has_recovered) = (Some(error), false));
    }

    pub(super) fn count(&self, count: Count, by: usize) {
        let _metric = self.state.update(|State { status, .. }| {
            let (field, metric) = match count {
                Count::PublishedBytes => (&mut status.published_bytes, "crdt_sync_engine_published_bytes"),
                Count::ReceivedBytes => (&mut status.received_bytes, "crdt_sync_engine_received_bytes"),
                Count::Parcels => (&mut status.parcels, "crdt_sync_engine_parcels"),
                Count::Snapshots => (&mut status.snapshots, "crdt_sync_engine_snapshots"),
                Count::Requests => (&mut status.requests, "crdt_sync_engine_requests"),
                Count::Gone => (&mut status.gone, "crdt_sync_engine_gone"),
                Count::Refused => (&mut status.refused, "crdt_sync_engine_refused"),
                Count::Errors => (&mut status.errors, "crdt_sync_engine_errors"),
            };
            *field += by as u64;
            metric
        });
        #[cfg(feature = "metrics")]
        metrics::counter!(_metric).increment(by as u64);
    }
}
