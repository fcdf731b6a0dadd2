//! Caches facts about an open document, so that the relay need not wait for it: the document may be busy for seconds.
//!
//! The main fact is an estimate of its memory. Weighing it anew walks the whole state on the document's worker, so that
//! is done only after changes, and with pauses.
//!
//! The document's `Charge` is provisional while it includes upper bounds for input that was not weighed yet, or for
//! uploads.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crdt_core::{Causal, Document};

use super::RelayNode;
use super::charge::{Charge, Sizes};
use super::dirty::Marker;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::observer::Observer;
use crate::drive::core::watch::Watch;
use crate::model::footprint::Footprint;
use crate::primitives::{Event, NodeError, Steady};

/// About what a node without data takes.
pub(super) const EMPTY_BYTES: usize = 32 << 10;
/// About what a sleeping one takes beside its replica.
const ASLEEP_BYTES: usize = 8 << 10;
/// Weighing walks the whole state. The pause after it is so many times as long.
const PAUSE_FACTOR: u32 = 200;
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// Until a document has written this part of its size to the store, its estimate holds for `PAUSE_MAX` longer.
const DRIFT_PART: u64 = 8;

#[derive(Clone, Default)]
pub(crate) struct Statistics {
    known: Arc<Watch<Known>>,
    pub(super) charge: Charge,
}

/// The cached facts about one document.
#[derive(Clone, Copy, Default)]
pub(crate) struct Known {
    pub(crate) is_empty: bool,
    /// Whether this relay votes on the document, or may come to.
    pub(crate) stands: bool,
    /// An estimate of its memory while it is awake.
    pub(crate) bytes: usize,
    /// The memory of its data as the quota counts it.
    pub(crate) counted_bytes: usize,
    /// What it takes instead, while it sleeps.
    asleep_bytes: Option<usize>,
    /// The number of changes that the estimate covers, and when the next one may begin. `None` while one is being made.
    weighed: Option<(u64, Instant)>,
    /// How much the document had written when the last estimate began.
    written: u64,
}

impl Known {
    /// Returns the estimated bytes that the document takes now, asleep or awake.
    pub(crate) fn weight(&self) -> u64 {
        self.asleep_bytes.unwrap_or(self.bytes) as u64
    }

    /// Returns about when the document last changed, and the bytes that putting it to sleep would free. When memory is
    /// short, the documents that have been idle longest sleep first. Returns `None` while it sleeps, or is being
    /// weighed.
    pub(crate) fn idle_since_and_freeable(&self) -> Option<(Instant, u64)> {
        if self.asleep_bytes.is_some() {
            return None;
        }

        // A weighing follows each change, so the end of the pause after it stands in for the time of that change.
        let (_, pause_ends) = self.weighed?;
        Some((pause_ends, self.bytes.saturating_sub(2 * ASLEEP_BYTES) as u64))
    }
}

impl Statistics {
    /// Weighs a node, and observes it from now on. Each input of the node sets `marker`, so that the relay looks at it
    /// again.
    pub(super) fn of(node: &RelayNode, marker: Marker) -> Result<Self, NodeError> {
        let statistics = Self::default();
        node.core.observe(Observing { statistics: statistics.clone(), marker })?;
        node.core.read(|replica| statistics.weigh(replica, 0));
        Ok(statistics)
    }

    /// Returns a copy of the cached facts.
    pub(crate) fn known(&self) -> Known {
        self.known.read(|known| *known)
    }

    /// Has a worker weigh the document again, if it has changed. Returns whether the estimate is up to date. If it is
    /// not, the relay calls this again later.
    pub(crate) fn refresh(&self, node: &RelayNode) -> bool {
        if node.core.is_asleep() {
            return true;
        }

        let changes = node.core.changes.read(|count| *count);
        let known = self.known();
        let written = node.core.disk.bytes_written();

        // A document that has written little can't have changed much in size, so it waits longer.
        let has_drifted = written.saturating_sub(known.written) > known.bytes as u64 / DRIFT_PART;
        let is_provisional = self.charge.is_provisional();
        let pause = if has_drifted || is_provisional { Duration::ZERO } else { PAUSE_MAX };

        // `covered` is the count of changes at the last weighing, and `next` the end of the pause after it.
        let is_due = |(covered, next): &mut (u64, Instant)| {
            (*covered != changes || is_provisional) && *next + pause <= Instant::now()
        };

        // Taking `weighed` keeps a second weighing from starting. It is put back if the document has fallen asleep.
        if let Some(before) = self.known.update(|known| known.weighed.take_if(is_due)) {
            self.known.update(|known| known.written = written);
            let statistics = self.clone();
            node.core.driver().post(move |core| {
                if core.read_if_awake(|replica| statistics.weigh(replica, changes)).is_none() {
                    statistics.known.update(|known| _ = known.weighed.get_or_insert(before));
                }
            });
        }
        !is_provisional && self.known().weighed.is_some_and(|(covered, _)| covered == changes)
    }

    /// Has a worker weigh the document without the usual pause, unless the estimate is up to date. Call this when upper
    /// bounds in the charge would make input wait or be refused.
    pub(super) async fn weigh_now(&self, node: &RelayNode) {
        let changes = node.core.changes.read(|count| *count);
        if self.is_stale(changes) {
            let statistics = self.clone();
            node.core.driver().call(move |core| core.read_if_awake(|replica| statistics.weigh(replica, changes))).await;
        }
    }

    /// Ends the pause before the next weighing, if uploads are charged. Their memory may be free now, and the next
    /// upload would be refused for it.
    fn repair_ended(&self) {
        if self.charge.sizes().staged > 0 {
            self.known.update(|known| known.weighed = known.weighed.map(|(covered, _)| (covered, Instant::now())));
        }
    }

    /// Returns true if a weighing now is likely to lower the charge.
    pub(super) fn may_be_overcharged(&self) -> bool {
        let Sizes { staged, grown, .. } = self.charge.sizes();
        grown > 0 || staged > 0 && self.known().weighed.is_some_and(|(_, pause_ends)| pause_ends <= Instant::now())
    }

    /// Returns true if the estimate includes upper bounds, or was not made at the node's present count of `changes`.
    fn is_stale(&self, changes: u64) -> bool {
        self.charge.is_provisional() || self.known().weighed.is_none_or(|(covered, _)| covered != changes)
    }

    /// Measures the memory of the replica, and updates the cache and the document's charge in the memory account.
    /// `changes` is the node's count of changes that the result covers.
    fn weigh(&self, replica: &AnyReplica, changes: u64) {
        let start = Instant::now();
        let stats = replica.stats();

        // Only the newest part of the log is in memory. *Parked* records wait there for earlier ones.
        let log = stats.log_bytes.min(replica.config().limits.log_memory_bytes_max);
        let footprint = Footprint::of(replica.data::<Document>());
        let bytes = EMPTY_BYTES + footprint.allocated + log + stats.parked_bytes;

        // Data that has arrived but is not merged yet is charged apart from the document's own.
        let mut staged = replica.unmerged();
        staged.bytes += replica.unfinished_bytes();
        self.charge.settle(bytes, staged);

        // The longer this took, the longer the pause before the next weighing.
        let next = Instant::now() + PAUSE_MAX.min(start.elapsed() * PAUSE_FACTOR);
        self.known.update(|known| {
            known.bytes = bytes;
            known.counted_bytes = EMPTY_BYTES + footprint.counted;
            known.weighed = Some((changes, next));
        });
    }
}

/// Estimates the memory that a state has allocated. This walks all of it.
pub(super) fn state_bytes(state: &Causal<Document>) -> usize {
    Footprint::of(state).allocated
}

/// Keeps the cache up to date as the node handles inputs, falls asleep and wakes.
struct Observing {
    statistics: Statistics,
    marker: Marker,
}

impl Observer for Observing {
    fn event(&mut self, event: &Event) {
        match event {
            Event::WriterOverQuota { over, .. } => self.statistics.charge.report_full(over.bytes_max),
            Event::Repaired { .. } | Event::RepairFailed { .. } => self.statistics.repair_ended(),
            _ => {}
        }
    }

    fn settled(&mut self, replica: &AnyReplica) -> Option<Steady> {
        let has_woken = self.statistics.known.update(|known| {
            known.is_empty = replica.received().is_empty();
            known.stands = replica.stands();
            known.asleep_bytes.take().is_some()
        });
        if has_woken {
            self.statistics.charge.set_asleep(None);
            metrics::gauge!("crdt_relay_documents_asleep").decrement(1);
            metrics::counter!("crdt_relay_documents_woken").increment(1);
        }
        self.marker.mark();
        None
    }

    fn falls_asleep(&mut self, replica: &AnyReplica, changes: u64) {
        if self.statistics.is_stale(changes) {
            self.statistics.weigh(replica, changes);
        }
    }

    fn fell_asleep(&mut self, bytes: usize) {
        self.statistics.known.update(|known| known.asleep_bytes = Some(ASLEEP_BYTES + bytes));
        self.statistics.charge.set_asleep(Some(ASLEEP_BYTES + bytes));
        metrics::gauge!("crdt_relay_documents_asleep").increment(1);
        self.marker.mark();
    }
}
