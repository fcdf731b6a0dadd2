//! A node without the type of its data: it starts, and it stops.

use std::marker::PhantomData;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Instant;

use super::Node;
use super::shared::Shared;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::disk::Store;
use crate::drive::core::random::{fresh_id, fresh_seed};
use crate::drive::core::workers::Workers;
use crate::drive::core::{Data, Driver, now_since};
use crate::model::{DataType, Erased};
use crate::primitives::{Config, NodeError, Ticket};

/// A handle like [`Node`], for code that never looks at the data.
#[derive(Clone)]
pub(crate) struct AnyNode {
    pub(crate) core: Arc<Shared>,
    threads: Arc<Threads>,
}

impl AnyNode {
    /// Loads the store, opens the replica for the type `data`, and runs it on `workers`. The replica makes no ids
    /// itself, so this also supplies those that it may lend to browser tabs.
    pub(crate) fn start(
        data: DataType<Erased>,
        workers: &Workers,
        mut storage: Box<dyn Store>,
        config: Config,
    ) -> Result<Self, NodeError> {
        let loaded = storage.settled().load()?;
        let started = Instant::now();
        let opened = AnyReplica::open_as(data, loaded, config, fresh_id(), fresh_seed(), now_since(started));
        let mut replica =
            opened.map_err(|error| NodeError::Open { store: storage.settled().path().map(Path::to_owned), error })?;
        let lendable = replica.config().limits.lent_ids_max;
        replica.offer_ids(std::iter::repeat_with(fresh_id).take(lendable));
        let core = Arc::new(Shared::new(Driver::new(replica, started, storage, workers)));
        let threads = Arc::new(Threads { core: core.driver(), workers: Mutex::new(Some(workers.clone())) });

        // Opening may have left a batch to write. The driver passes output on only after an input, so give it one.
        core.urge();
        Ok(Self { core, threads })
    }

    /// Restores the type of the data. `S` must be the type that the node was started with.
    pub(crate) fn typed<S: Data>(self) -> Node<S> {
        Node { core: self.core, threads: self.threads, awake: None, data: PhantomData }
    }

    /// Closes the node, and blocks until its store is closed and free. It calls `closed` before that wait, when the
    /// node refuses edits already.
    #[cfg(feature = "documents")]
    pub(crate) fn close(self, closed: impl FnOnce()) -> Result<(), NodeError> {
        let ticket = self.core.close();
        closed();
        self.threads.wait_closed(ticket)
    }
}

/// Stops the node when the last handle goes.
pub(super) struct Threads {
    core: Arc<Driver>,
    workers: Mutex<Option<Workers>>,
}

impl Threads {
    /// Sends the open edits to the store, and ends the links and the timer. It does not wait.
    fn stop(&self) {
        self.core.flush();
        self.core.stop();
    }

    /// Waits until the batch that closes the store is durable, and the store is free.
    pub(super) fn wait_closed(&self, ticket: Ticket) -> Result<(), NodeError> {
        let outcome = self.core.durable.wait(None, |durable| durable.reached(ticket));
        self.end();
        outcome.expect("a wait without a deadline has an answer")
    }

    /// Polls for what [`wait_closed`](Self::wait_closed) blocks on: the closing batch is durable, and the store is
    /// free.
    pub(super) fn poll_closed(&self, ticket: Ticket, context: &mut Context<'_>) -> Poll<Result<(), NodeError>> {
        let outcome = self.core.durable.poll(context, |durable| durable.reached(ticket));
        if outcome.is_ready() {
            self.stop();
            std::task::ready!(self.core.disk.poll_released(context));
            self.end();
        }
        outcome
    }

    /// Stops the node, gives up its threads, and waits until the store is free for the next one who opens it.
    fn end(&self) {
        self.stop();
        let workers = self.workers.lock().unwrap_or_else(PoisonError::into_inner).take();

        // A worker thread must not wait here, as it may be the one that has to release the store.
        if workers.as_ref().is_some_and(|workers| !workers.have_this_thread()) {
            self.core.disk.wait_released();
        }
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        self.end();
    }
}
