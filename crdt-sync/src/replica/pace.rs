//! When a replica stores and acknowledges edits.
//!
//! A batch costs more than a record, here and at each peer that hears of it. So records that arrive close together share one.

use core::time::Duration;

use crdt_core::DotStore;

use super::Replica;
use crate::{Message, Now, Steady};

/// After so many bytes of frames, their records no longer wait for the disk to be free.
const GATHERED_BYTES_MAX: usize = 1 << 20;

/// How long a [leaf](Replica::is_leaf) puts off storing and acknowledging. That is about the time between two keystrokes, so
/// what arrives mostly shares the write of an own edit.
pub(super) const LEAF_DELAY: Duration = Duration::from_millis(200);

impl<S: DotStore> Replica<S> {
    /// Makes a batch of what this input has brought, unless the disk is busy or the last batch is recent.
    pub(super) fn commit_received(&mut self, now: Now) {
        let pending = &self.pending;
        let batch = &pending.batch;
        let told = !self.outbox.is_empty() || !self.mended.is_empty();
        let came = told || pending.meta || batch.stage.is_some() || !batch.retired.is_empty();
        let replaced = self.open.is_none() && self.has_pending();
        if came || replaced {
            let is_busy = self.disk.durable < self.disk.last || now.steady < self.rests_until();
            self.disk.is_awaited = is_busy && self.pending.bytes < GATHERED_BYTES_MAX;
            if !self.disk.is_awaited {
                self.commit_and_rest(now);
            }
        }
    }

    /// Whether this is a client whose only link leads to its home. It passes nothing on, and after a crash its home sends
    /// again what it had not stored.
    pub(super) fn is_leaf(&self) -> bool {
        !self.disk.has_rows && self.peers.len() == 1 && self.peers.values().all(|peer| peer.is_home)
    }

    /// When a record that is opened now has to be closed. A leaf with a disk counts from its last batch, so the first edit after
    /// a pause needs no timer.
    pub(super) fn flush_due(&self, now: Now) -> Steady {
        let since = if self.is_leaf() && self.has_disk() { self.disk.last_at } else { now.steady };
        now.steady.max(since + self.config.timing.flush_after)
    }

    /// The earliest time for the next batch of received records. There is no wait without a disk, for a call, or for a commit.
    fn rests_until(&self) -> Steady {
        let is_asked = self.calls.asked.len() + self.calls.waiting.len() > 0;
        if is_asked || self.is_committing() || !self.has_disk() {
            return Steady(0);
        }
        let only_acknowledges = || self.held.iter().all(|held| matches!(held.message, Message::Have(_)));
        if self.is_leaf() && self.outbox.is_empty() && only_acknowledges() {
            return self.disk.last_at + LEAF_DELAY;
        }
        self.disk.rests_until
    }

    /// Makes the batch that was put off, once nothing speaks against it any more.
    pub(super) fn commit_awaited(&mut self, now: Now) {
        if self.batch_due().is_some_and(|due| due <= now.steady) {
            self.commit_and_rest(now);
        }
    }

    fn commit_and_rest(&mut self, now: Now) {
        if !self.outbox.is_empty() || !self.mended.is_empty() {
            self.disk.rests_until = now.steady + self.config.timing.batch_every;
        }
        self.commit(now);
    }

    /// When the next batch is due, if something waits for that and not for the disk.
    pub(super) fn batch_due(&self) -> Option<Steady> {
        let is_idle = self.disk.durable == self.disk.last;
        (self.disk.is_awaited && is_idle).then(|| self.rests_until())
    }
}
