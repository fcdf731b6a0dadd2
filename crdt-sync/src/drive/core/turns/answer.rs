//! Brings the store's answer to a short edit back to the async runtime that has read the edit from its socket.
//!
//! Normally a worker reports to the replica that a write has become durable. For a short edit, waking one costs more
//! than the work.

use std::sync::Arc;

use tokio::runtime::{Handle, RuntimeFlavor};

use crate::drive::core::Driver;
use crate::drive::core::disk::Done;
use crate::primitives::Ticket;

/// An answer of the store. If its runtime ends before it has run, it goes to a worker.
struct Answer(Option<Arc<Driver>>, Ticket);

impl Answer {
    /// Reports the durable ticket to the node, at most once. With `in_place` it may do so on this thread, and otherwise
    /// a worker does.
    fn deliver(&mut self, in_place: bool) {
        let ticket = self.1;
        if let Some(core) = self.0.take() {
            drop(core.call_or_run(in_place, move |core| core.done(Done::Durable(ticket))));
        }
    }
}

impl Drop for Answer {
    fn drop(&mut self) {
        self.deliver(false);
    }
}

impl Driver {
    /// Has this runtime take the store's next answer. A flush of many short edits then wakes only the threads of the sockets.
    pub(crate) fn expect_answer_here(&self) {
        // The only thread of a runtime may be blocked by a program that waits for this very answer.
        let runtime = Handle::try_current().ok().filter(|it| it.runtime_flavor() == RuntimeFlavor::MultiThread);
        self.answer_on.update(|answer_on| *answer_on = runtime);
    }

    /// Spawns a task that delivers a durable ticket on the runtime that expects it. Returns false if none does, and the
    /// caller has to deliver it.
    pub(in crate::drive::core) fn answer_on_runtime(self: &Arc<Self>, ticket: Ticket) -> bool {
        let Some(runtime) = self.answer_on.update(Option::take) else { return false };
        let mut answer = Answer(Some(Arc::clone(self)), ticket);
        runtime.spawn(async move { answer.deliver(true) });
        true
    }
}
