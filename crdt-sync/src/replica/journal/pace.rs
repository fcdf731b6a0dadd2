//! When a replica stores and acknowledges edits.
//!
//! A batch costs more than a record, here and at each peer that hears of it. So records that arrive close together share one.
//!
//! A *leaf* is a client whose only link leads to its home.

use core::time::Duration;

use super::{Journal, Pending};
use crate::model::Model;
use crate::primitives::{Config, Now, Steady};

/// After so many bytes of frames, their records no longer wait for the disk to be free.
const GATHERED_BYTES_MAX: usize = 1 << 20;
/// How long a leaf puts off storing and acknowledging. That is about the time between two keystrokes, so
/// what arrives mostly shares the write of an own edit.
pub(crate) const LEAF_DELAY: Duration = Duration::from_millis(200);

impl<S: Model> Journal<S> {
    pub(crate) fn count_frame(&mut self, bytes: usize) {
        self.pending.bytes += bytes;
    }

    /// Returns whether more is pending than the open record.
    pub(crate) fn has_news(&self) -> bool {
        let Pending { meta, batch, .. } = &self.pending;
        *meta || batch.stage.is_some() || !batch.retired.is_empty() || self.open.is_none() && self.has_pending()
    }

    /// Puts the batch off if the disk is busy or rests. Returns whether it did.
    pub(crate) fn put_off(&mut self, rests: bool) -> bool {
        self.disk.is_awaited = (rests || !self.is_idle()) && self.pending.bytes < GATHERED_BYTES_MAX;
        self.disk.is_awaited
    }

    pub(crate) fn is_put_off(&self) -> bool {
        self.disk.is_awaited
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.disk.durable == self.disk.last
    }

    /// Returns when a record that is opened now has to be closed and sent. A client counts the delay from the closing
    /// of its last record, so its first edit after a pause is due at once.
    pub(super) fn flush_due(&self, config: &Config, is_client: bool, now: Now) -> Steady {
        let since = if is_client { self.recorded_at } else { now.steady };
        now.steady.max(since + config.timing.flush_after)
    }

    pub(crate) fn begin_rest(&mut self, config: &Config, now: Now) {
        self.disk.rests_until = now.steady + config.timing.batch_every;
    }

    pub(crate) fn end_of_rest(&self, is_quiet_leaf: bool) -> Steady {
        if is_quiet_leaf { self.disk.last_at + LEAF_DELAY } else { self.disk.rests_until }
    }
}
