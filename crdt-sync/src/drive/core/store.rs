//! Tracks which writes of a node are durable, and handles a store that stalls, fails or closes.
//!
//! Each batch for the store has a [`Ticket`], and tickets become durable in order. A store is *stalled* if it has had
//! work for a long time without answering.
//!
//! The replica gathers edits in an open record, and makes a batch of them when that is closed.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use super::disk::{Done, Report, Task};
use super::link::Outgoing;
use super::{Driver, Machine};
use crate::primitives::{NodeError, Ticket};

/// How far the disk is.
#[derive(Debug, Default)]
pub(crate) struct Durable {
    pub(crate) ticket: Ticket,
    pub(crate) failed: Option<String>,
    /// It has had work for a long time, and has said nothing.
    pub(crate) is_stalled: bool,
}

impl Durable {
    pub(crate) fn reached_or_stalled(&self, ticket: Ticket) -> Option<Result<(), NodeError>> {
        self.reached(ticket).or_else(|| self.is_stalled.then_some(Err(NodeError::StoreStalled)))
    }

    pub(crate) fn reached(&self, ticket: Ticket) -> Option<Result<(), NodeError>> {
        if self.ticket >= ticket {
            return Some(Ok(()));
        }
        self.failed.as_ref().map(|reason| Err(NodeError::StoreFailed(reason.clone())))
    }
}

/// Makes the callback by which the store's thread reports a result. It posts the result to the node, or to the runtime
/// that waits for it. It drops the result if the node is gone.
pub(crate) fn reporter(core: Weak<Driver>) -> Report {
    Arc::new(move |done| {
        let Some(core) = core.upgrade() else { return };
        if let (Done::Failed(error), true) = (&done, core.shares_workers) {
            // Record the failure at once. The store's next task has to know of it, and may run before a shared worker
            // has taken the result.
            core.durable.update(|durable| _ = durable.failed.get_or_insert_with(|| error.to_string()));
        }
        #[cfg(feature = "tcp")]
        if let Done::Durable(ticket) = done
            && core.answer_on_runtime(ticket)
        {
            return;
        }
        core.post(move |core| core.done(done));
    })
}

impl Driver {
    /// Starts the time after which the store counts as stalled, unless that runs already.
    pub(super) fn expect_disk(&self, machine: &mut Machine) {
        let patience = machine.replica.config().timing.store_stalled_after;
        machine.stalls_at.get_or_insert_with(|| self.now().steady + patience);
    }

    /// Waits until the disk has all up to this ticket, or is stalled.
    pub(crate) async fn reach(&self, ticket: Ticket) -> Result<(), NodeError> {
        if self.durable.read(|durable| durable.ticket < ticket) {
            self.urge();
        }
        self.durable.when(|durable| durable.reached_or_stalled(ticket)).await
    }

    /// Closes the open record, so that all edits until now are on their way to the disk.
    pub(crate) fn flush(&self) {
        self.input(|machine, now| machine.replica.flush(now));
    }

    /// Hurries the open record, because somebody waits for its ticket. It is closed now if the disk is idle, and
    /// otherwise as soon as that has finished its work.
    pub(crate) fn urge(&self) {
        self.input(|machine, now| {
            if self.durable.read(|durable| durable.ticket) >= machine.last_queued {
                machine.replica.flush(now);
            } else {
                machine.is_flush_wanted = true;
            }
        });
    }

    /// Passes a result of the store to the replica: a durable ticket, fetched records, or a failure, which ends the
    /// node.
    pub(crate) fn done(&self, done: Done) {
        if let Done::Failed(error) = &done {
            self.give_up_loading(error);
        }
        self.input(|machine, now| match done {
            Done::Durable(ticket) => machine.replica.durable(ticket, now),
            Done::Fetched(id, records) => machine.replica.fetched(id, records, now),
            Done::Failed(error) => self.fail(machine, error.to_string()),
        });
    }

    /// Ends the node after a failure: nothing is shown or stored from now on, and every link is cut. The first reason
    /// is kept.
    pub(super) fn fail(&self, machine: &mut Machine, reason: String) {
        // `len` only ends the borrow, as the closure cannot return a reference.
        self.durable.update(|durable| durable.failed.get_or_insert(reason).len());
        machine.replica.persist_failed(machine.last_queued);
        machine.notify_stopped();
        machine.links.values().for_each(Outgoing::cut);
        self.has_ended.update(|has_ended| *has_ended = true);
    }

    /// Returns whether the node was closed or stopped. Unlike [`is_closed`](Self::is_closed), it does not count a
    /// failed store.
    #[inline]
    pub(crate) fn was_closed(&self) -> bool {
        self.closed.load(Ordering::SeqCst)
    }

    pub(super) fn has_failed(&self) -> bool {
        self.durable.read(|durable| durable.failed.is_some())
    }

    /// Whether nothing more comes of this node: it was closed, or its store failed.
    pub(crate) fn is_closed(&self) -> bool {
        self.was_closed() || self.has_failed()
    }

    pub(super) fn check_open(&self) -> Result<(), NodeError> {
        if self.is_closed() { Err(self.end()) } else { Ok(()) }
    }

    /// Returns the error that says why the node has ended: its store has failed, or else it was closed.
    pub(crate) fn end(&self) -> NodeError {
        let failed = self.durable.read(|durable| durable.failed.clone());
        failed.map_or(NodeError::Closed, NodeError::StoreFailed)
    }

    /// Closes the replica, and returns the ticket of the last batch, which marks the store as cleanly closed. Links end
    /// here. A further call returns the same ticket.
    pub(crate) fn close(&self) -> Ticket {
        self.input(|machine, now| {
            if !self.was_closed() {
                self.closed.store(true, Ordering::SeqCst);
                machine.notify_stopped();
                machine.replica.close(now);
                machine.calls.end();
                // Queue the last batches here, and not after the input, as their ticket is the result.
                while let Some(persist) = machine.replica.poll_persist() {
                    machine.last_queued = persist.ticket;
                    self.disk.push(Task::Commit(Box::new(persist)));
                }
            }
            *machine.last_batch.get_or_insert(machine.last_queued)
        })
    }

    /// Stops the node at once: cuts its links, ends its calls and subscriptions, and cancels its timer. The store still
    /// does what it was given, and is then released. Unlike `close`, this writes no last batch. A second call does
    /// nothing.
    pub(crate) fn stop(&self) {
        let mut machine = self.lock();
        if machine.clock.stopped {
            return;
        }

        self.closed.store(true, Ordering::SeqCst);
        machine.notify_stopped();
        machine.links.values().for_each(Outgoing::cut);
        machine.calls.end();
        for subscriber in machine.subscribers.iter().filter_map(Weak::upgrade) {
            subscriber.update(|events| events.closed = true);
        }

        self.has_ended.update(|has_ended| *has_ended = true);
        machine.clock.stopped = true;
        self.set_clock(&mut machine.clock, None);
        self.disk.stop();
    }
}
