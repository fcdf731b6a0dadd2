//! Collects all changes into batches, and tracks which are durable.
//!
//! [`Meta`] holds the identity and the roster. It also holds `time_hi`, a bound on all issued timestamps, from which
//! the clock restarts. So timestamps never go back after a crash.
//!
//! In lease mode, own edits may be sent before they are durable, once a batch has reserved their counters.

use std::sync::Arc;

use crdt_core::clocks::DotSet;
use crdt_core::{ReplicaId, Timestamp, Writer};

use super::{Disk, Journal, Pending};
use crate::model::Model;
use crate::persistence::{Meta, Persist, Stage};
use crate::primitives::{Config, Durability, Now, Ticket};
use crate::wire::{Message, Record};

/// How far ahead of the wall clock the stored bound on timestamps is set, so that it is seldom written.
const TIME_AHEAD_MS: u64 = 10_000;

/// The fields of [`Meta`] that come from the journal.
pub(crate) struct StoredJournal {
    pub(crate) last: u64,
    pub(crate) time_hi: u64,
    pub(crate) clean: bool,
    pub(crate) marker: u64,
}

impl<S: Model> Journal<S> {
    /// Returns whether anything is to be said to a disk.
    pub(crate) fn has_disk(&self) -> bool {
        self.durability != Durability::Memory
    }

    /// Returns false for a store that keeps the state in its own form.
    pub(crate) fn has_rows(&self) -> bool {
        self.disk.has_rows
    }

    #[cfg(feature = "sim")]
    pub(crate) fn deny_rows(&mut self) {
        self.disk.has_rows = false;
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.disk.failed
    }

    pub(crate) fn durably_received(&self) -> &DotSet {
        &self.disk.received
    }

    /// Returns the dots that the next batch adds.
    pub(crate) fn newly_received(&self) -> &DotSet {
        &self.pending.batch.received
    }

    pub(crate) fn durable_ticket(&self) -> Ticket {
        self.disk.durable
    }

    pub(crate) fn last_ticket(&self) -> Ticket {
        self.disk.last
    }

    pub(crate) fn next_ticket(&self) -> Ticket {
        Ticket(self.disk.last.0 + 1)
    }

    pub(crate) fn ticket_so_far(&self) -> Ticket {
        if self.has_pending() { self.next_ticket() } else { self.disk.last }
    }

    pub(super) fn has_pending(&self) -> bool {
        let pending = &self.pending;
        self.open.is_some()
            || pending.meta
            || self.is_batch_demanded()
            || !pending.put.is_empty()
            || !pending.remove.is_empty()
            || !pending.batch.is_empty()
    }

    /// Returns the batch that has to be durable before a message may be sent, so that a crash loses nothing that a peer
    /// has heard of. Mostly that is the latest batch, or the next one if changes wait for it. `me` is this replica's
    /// id.
    pub(crate) fn shown_by(&self, me: ReplicaId, message: &Message<S>) -> Ticket {
        let leased = |record: &Arc<Record<S>>| record.own.replica == me;
        match message {
            // In lease mode one's own records may go as soon as their counters can't be used twice.
            Message::Push(records) if self.durability == Durability::Lease && records.iter().all(leased) => {
                self.disk.lease.ticket
            }
            // Gossip names no dot, and a slow disk must not make this replica look dead.
            Message::Gossip(_) => self.disk.durable,
            // An answer that names no dots, or is forwarded for another replica (`of`), was checked against the disk
            // already. It waits only for a batch that `demand_batch` has forced, which proves that no other replica has
            // taken this store over.
            Message::Answer(answer) if answer.frontier.is_empty() || answer.of.is_some() => {
                self.disk.durable.max(self.disk.demanded)
            }

            // Changes have taken effect whose batch was put off, so the message waits for that batch.
            _ if self.disk.is_awaited => self.next_ticket(),
            _ => self.disk.last,
        }
    }

    /// Makes the next batch store the identity and the roster.
    pub(crate) fn save_meta(&mut self) {
        self.pending.meta = true;
    }

    /// Makes the next batch store the identity and the roster, and lets no edit leave before it is durable, not even in
    /// lease mode. This is for the moment when the first own edits are sent: the store must no longer take them for
    /// unsent after a crash.
    pub(crate) fn save_meta_first(&mut self) {
        self.pending.meta = true;
        self.disk.is_awaited = true;
        self.disk.lease.ticket = self.next_ticket();
    }

    /// Forces the next batch to be made even if it is empty.
    pub(crate) fn demand_batch(&mut self) {
        self.disk.demanded = self.next_ticket();
    }

    pub(crate) fn is_batch_demanded(&self) -> bool {
        self.disk.demanded > self.disk.last
    }

    /// Makes the next batch store whether the replica was closed cleanly. In lease mode, the next run keeps the id only
    /// if it was.
    pub(crate) fn save_clean(&mut self, is_clean: bool) {
        self.disk.clean = is_clean;
        self.pending.meta = true;
    }

    pub(crate) fn save_vote(&mut self, row: Option<Vec<u8>>) {
        self.pending.batch.slot = row;
    }

    pub(crate) fn save_stage(&mut self, stage: Stage) {
        self.pending.batch.stage = Some(stage);
    }

    pub(crate) fn save_retirement(&mut self, replica: ReplicaId, last: u64) {
        self.pending.batch.retired.push((replica, last));
    }

    /// Returns what [`Meta`] keeps of the journal, for this writer.
    pub(crate) fn to_store(&self, writer: &Writer) -> StoredJournal {
        let Disk { lease, time_hi, clean, marker, .. } = self.disk;
        // In lease mode, store the end of the reserved counters, as any of them may have been sent before a crash.
        // After a clean close, store the last one that was used. Otherwise the next run would skip counters, and peers
        // would wait for ever for their records.
        let is_leased = self.durability == Durability::Lease && !clean;
        StoredJournal { last: if is_leased { lease.last } else { writer.last() }, time_hi, clean, marker }
    }

    /// Returns whether there is anything to write.
    pub(crate) fn begin_batch(&mut self) -> bool {
        self.disk.is_awaited = false;
        !self.disk.failed && self.has_pending()
    }

    /// Drops the records that exceed the budget, and those that the only peer has.
    pub(crate) fn truncate_log(
        &mut self,
        config: &Config,
        me: ReplicaId,
        stable: &DotSet,
        at_home: Option<&DotSet>,
        now: Now,
    ) {
        let batch = &mut self.pending.batch;
        batch.log_drop.extend(self.log.truncate(now.wall, me, stable, &config.limits));
        if let Some(at_home) = at_home {
            batch.log_drop.extend(self.log.forget_oldest(at_home));
        }
        // What never reaches the disk need not be dropped there.
        batch.log_put.retain(|record| !batch.log_drop.contains(&record.own));
    }

    pub(crate) fn forget_log(&mut self) {
        self.pending.batch.log_drop.extend(self.log.withdraw(&self.received));
    }

    /// Raises the stored bound on timestamps if the clock has reached it, or lowers it on a clean close. Returns
    /// whether the batch needs a [`Meta`].
    pub(crate) fn prepare_meta(&mut self, now: Now) -> bool {
        self.align_clock();
        let issued = self.clock.last();
        if issued > Timestamp::new(self.disk.time_hi, 0) {
            // The next run starts its clock at this bound. The margin is added to the wall clock, and not to a clock
            // that is ahead already, or replicas would push each other's clocks ever further ahead.
            self.disk.time_hi = (issued.ms() + 1).max(now.wall.0.saturating_add(TIME_AHEAD_MS));
            self.pending.meta = true;
        }
        if self.disk.clean {
            self.release_timestamps(now);
        }
        self.pending.meta && self.has_disk()
    }

    /// Lowers the stored bound to the last issued timestamp, so that the next run does not start with its clock ahead.
    /// There is no need if the wall clock has passed the bound. The next timestamp raises it again.
    pub(crate) fn release_timestamps(&mut self, now: Now) {
        self.align_clock();
        let issued = self.clock.last();

        // A timestamp is a millisecond with a counter, and the bound has the counter 0. So round up.
        let bound = issued.ms() + u64::from(issued.counter() > 0);
        if bound.max(now.wall.0) < self.disk.time_hi {
            self.disk.time_hi = bound;
            self.pending.meta = true;
        }
    }

    /// Completes the batch with the changed rows, `meta` and `checkpoints`, and queues it for the driver. Without a
    /// disk it is durable at once.
    pub(crate) fn end_batch(&mut self, state: &S::State, meta: Option<Meta>, checkpoints: Option<Vec<u8>>, now: Now) {
        let Pending { put, remove, mut batch, .. } = core::mem::take(&mut self.pending);
        self.disk.last = self.next_ticket();
        if !self.has_disk() {
            self.disk.durable = self.disk.last;
            self.disk.received.union_with(&batch.received);
            return;
        }
        batch.meta = meta;
        batch.checkpoints = checkpoints;

        // Turn the dots of the added and removed entries into rows, reading the entries from the state.
        self.stored.write::<S>(state, put, remove, &mut batch);
        self.disk.last_at = now.steady;
        self.disk.on_the_way.push_back((self.disk.last, batch.received.clone()));
        self.disk.persists.push_back(Persist { ticket: self.disk.last, batch });
    }

    pub(crate) fn poll_persist(&mut self) -> Option<Persist> {
        self.disk.persists.pop_front()
    }

    /// Hands `each` the dots of each batch up to this one. Returns false if that is no news.
    pub(crate) fn note_durable(&mut self, ticket: Ticket, mut each: impl FnMut(&DotSet)) -> bool {
        if ticket <= self.disk.durable || ticket > self.disk.last || self.disk.failed {
            return false;
        }
        self.disk.durable = ticket;
        while let Some((_, received)) = self.disk.on_the_way.pop_front_if(|(on_the_way, _)| *on_the_way <= ticket) {
            self.disk.received.union_with(&received);
            each(&received);
        }
        true
    }

    pub(crate) fn note_failed(&mut self) {
        self.disk.failed = true;
        self.disk.persists.clear();
    }
}
