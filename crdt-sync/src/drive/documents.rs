//! All documents of a user: in one store, and over one socket to a relay (feature `documents`). `docs/guides/rust/documents.md` is the guide.
//!
//! ```text
//! status.rs     how a document stands           doc.rs        an open document
//! events.rs     what its subscribers hear       data.rs       the same as plain data
//! registry.rs   what is open and what unsent    seed.rs       starter content
//! storage.rs    a document in the store         versions.rs   saved versions, here and at the relay
//! running.rs    its node, link and status       sender.rs     sends the edits of closed documents
//! ```

// The `Registry` tracks which documents are open, and which are *unsent*: have edits that the server lacks.

mod conflicts;
mod data;
mod doc;
mod events;
mod migrations;
mod registry;
mod running;
mod seed;
mod sender;
mod status;
mod storage;
mod versions;

use std::any::Any;
use std::fmt;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::codec::Kind;
use tokio::runtime::{Builder, Runtime};

pub use self::data::DocSnapshot;
pub use self::doc::{Doc, Schema};
pub use self::events::{DocEvent, DocEvents, Origin};
pub use self::seed::seed;
pub use self::status::Status;
pub use self::versions::{SavedVersion, Versions};

use self::registry::{Registry, State};
use crate::drive::core::later::Later;
use crate::drive::net::websocket::Endpoint;
use crate::drive::node::error::Error;
use crate::primitives::{ErrorKind, ScopeId};

/// The result of an asynchronous call. The work begins at once; `.await` the result, or block with `.wait()`.
pub(crate) type Promise<T> = Later<'static, Result<T, Error>>;

const NAME_BYTES_MAX: usize = 1_024;

/// Stores the documents of one user on this device, and syncs them with a relay (feature `documents`). Clones share the documents.
///
/// It has its own threads, so it works with any async runtime, or with none. The edits of closed documents are sent in the
/// background, also after a restart. The folder is free again when all clones and all its [`Doc`]s are dropped. If edits are
/// on their way to the relay then, the last drop waits for them, for up to two seconds.
#[derive(Clone)]
pub struct Documents(Arc<Owner>);

struct Owner {
    registry: Arc<Registry>,
    runtime: Option<Runtime>,
}

/// The answer of [`Documents::delete`] and [`Documents::logout`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use = "nothing is deleted while edits are unsent"]
#[non_exhaustive]
pub enum Removal {
    /// The data is gone from this device.
    Done,
    /// Nothing was deleted, as the server lacks edits of these documents.
    Unsent(Vec<String>),
}

impl Documents {
    /// Opens or creates the store in a folder. `server` is the relay, or `None` for local data. It does not wait for
    /// the network.
    ///
    /// # Errors
    /// [`Busy`](ErrorKind::Busy) if another `Documents` is using the folder. It also fails if the store does.
    pub fn new(folder: impl AsRef<Path>, server: impl Into<Option<Endpoint>>) -> Result<Self, Error> {
        Self::start(folder.as_ref(), server.into())
    }

    /// Starts a runtime of its own, opens the store, and spawns the task that sends the edits of closed documents.
    fn start(folder: &Path, server: Option<Endpoint>) -> Result<Self, Error> {
        let mut builder = Builder::new_multi_thread();
        let runtime = builder
            .worker_threads(1)
            .max_blocking_threads(8)
            .thread_name("crdt-sync documents")
            .enable_all()
            .build()?;
        match Registry::open(folder, server, runtime.handle().clone()) {
            Ok(registry) => {
                runtime.spawn(sender::run(Arc::clone(&registry)));
                Ok(Self(Arc::new(Owner { registry, runtime: Some(runtime) })))
            }
            Err(error) => {
                // To drop a runtime inside another one would panic.
                runtime.shutdown_background();
                Err(error)
            }
        }
    }

    /// Opens a document, or makes an empty one. It does not wait for the network; see [`Doc::synced`]. Handles of one document share
    /// its replica and its undo history.
    ///
    /// # Errors
    /// [`Busy`](ErrorKind::Busy) if the document is already open as another type. It also fails if the store does.
    pub fn open<S: Schema>(&self, name: &str) -> Promise<Doc<S>> {
        const { assert!(matches!(S::KIND, Kind::Record), "the type of a document is a struct, or `Document`") };
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return Later::ready(Err("the name of a document must have 1 to 1024 bytes".into()));
        }
        let name = name.to_owned();
        self.spawn(move |documents| Doc::open(documents, &name))
    }

    /// Returns the names of the documents on this device, ascending.
    ///
    /// # Errors
    /// If the store fails.
    pub fn list(&self) -> Result<Vec<String>, Error> {
        self.registry().store.names()
    }

    /// Returns the names of the documents with edits that the server has not confirmed. That includes edits which came from
    /// other links of a document's [node](Doc::node). What came from the server is never unsent, also after a crash.
    #[must_use]
    pub fn unsent(&self) -> Vec<String> {
        self.registry().state.read(|state| state.unsent.keys().cloned().collect())
    }

    /// Returns the worst status of all documents that are open or unsent.
    #[must_use]
    pub fn status(&self) -> Status {
        self.registry().state.read(State::worst)
    }

    /// Waits until the [status](Self::status) differs from `known`, and returns the new one.
    pub fn status_after(&self, known: Status) -> Later<'_, Status> {
        Later::new(self.registry().state.when(move |state| Some(state.worst()).filter(|status| *status != known)))
    }

    /// Waits until all open documents are synced, and the server has the edits of closed ones.
    ///
    /// # Errors
    /// As [`Doc::synced`].
    pub fn synced(&self, within: Duration) -> Promise<()> {
        self.when_synced(within, State::worst)
    }

    /// Disconnects from the server until you call [`resume`](Self::resume).
    pub fn pause(&self) {
        self.registry().set_paused(true);
    }

    /// Reconnects to the server at once. Call it after a pause, after a new sign-in, or when the network is back.
    pub fn resume(&self) {
        self.registry().set_paused(false);
    }

    /// Closes a document and deletes it from this device, unless it has unsent edits. The server keeps it.
    ///
    /// # Errors
    /// If the store fails. The same holds for `force_delete`, `logout` and `force_logout`.
    pub fn delete(&self, name: &str) -> Promise<Removal> {
        let name = name.to_owned();
        self.spawn(move |documents| documents.remove(Some(name), false))
    }

    /// Deletes a document from this device, with its unsent edits.
    pub fn force_delete(&self, name: &str) -> Promise<()> {
        let name = name.to_owned();
        self.spawn(move |documents| documents.remove(Some(name), true).map(drop))
    }

    /// Closes all documents and deletes them from this device, unless one has unsent edits. It does not wait for the network.
    pub fn logout(&self) -> Promise<Removal> {
        self.spawn(|documents| documents.remove(None, false))
    }

    /// Deletes all documents from this device, with their unsent edits.
    pub fn force_logout(&self) -> Promise<()> {
        self.spawn(|documents| documents.remove(None, true).map(drop))
    }

    /// Closes and deletes one document, or all. Unless it `discards` unsent edits, it deletes nothing if one of them
    /// has some.
    fn remove(&self, only: Option<String>, discards: bool) -> Result<Removal, Error> {
        let registry = self.registry();
        let names = only.map_or_else(|| self.list(), |name| Ok(vec![name]))?;
        let refusal = || {
            let unsent = registry
                .state
                .read(|state| Vec::from_iter(names.iter().filter(|name| state.unsent.contains_key(*name)).cloned()));
            (!discards && !unsent.is_empty()).then_some(Removal::Unsent(unsent))
        };

        if let Some(refusal) = refusal() {
            return Ok(refusal);
        }

        // Close and claim each document. The names ascend, so that two removals do not wait for each other.
        let _claims = names.iter().map(|name| registry.seize(name)).collect::<Result<Vec<_>, _>>()?;
        // Somebody may have typed meanwhile.
        if let Some(refusal) = refusal() {
            return Ok(refusal);
        }

        registry.store.ask(|sqlite| sqlite.delete(names.iter().map(|name| ScopeId::named(name)).collect()))?;
        registry.state.update(|state| {
            for name in &names {
                state.unsent.remove(name);
            }
        });
        Ok(Removal::Done)
    }

    fn registry(&self) -> &Arc<Registry> {
        &self.0.registry
    }

    /// Waits until the status that `status` picks from the registry is synced, or shows that waiting will not help.
    /// Fails as offline after `within`.
    fn when_synced(&self, within: Duration, status: impl Fn(&State) -> Status + Send + Sync + 'static) -> Promise<()> {
        let registry = Arc::clone(self.registry());
        self.run(async move {
            let outcome = tokio::time::timeout(within, registry.state.when(|state| status(state).outcome())).await;
            outcome.unwrap_or_else(|_| {
                Err(Error::new(
                    ErrorKind::Offline,
                    "the server has not answered in time: check its URL and the connection",
                ))
            })
        })
    }

    /// Runs blocking work on a thread of the runtime's blocking pool, and returns a promise of its result.
    fn spawn<T: Send + 'static>(&self, work: impl FnOnce(&Self) -> Result<T, Error> + Send + 'static) -> Promise<T> {
        downcast(self.spawn_boxed(Box::new(|documents| Ok(Box::new(work(documents)?)))))
    }

    /// Runs a future on the documents' own runtime, and returns a promise of its result.
    fn run<T: Send + 'static>(&self, work: impl Future<Output = Result<T, Error>> + Send + 'static) -> Promise<T> {
        downcast(self.run_boxed(Box::pin(async { Ok(Box::new(work.await?) as _) })))
    }

    /// Does the part of [`spawn`](Self::spawn) that is not generic, and so is compiled only once.
    fn spawn_boxed(&self, work: Box<BlockingWork>) -> Promise<Boxed> {
        let this = self.clone();
        self.join(self.registry().runtime.spawn_blocking(move || work(&this)))
    }

    /// Does the part of [`run`](Self::run) that is not generic, and so is compiled only once.
    fn run_boxed(&self, work: Pin<Box<dyn Future<Output = Result<Boxed, Error>> + Send>>) -> Promise<Boxed> {
        self.join(self.registry().runtime.spawn(work))
    }

    /// Turns a task into a promise, which keeps the runtime alive and passes on a panic of the task.
    fn join(&self, task: tokio::task::JoinHandle<Result<Boxed, Error>>) -> Promise<Boxed> {
        let this = self.clone();
        // Tokio gives each task a budget of polls, and renews it only when the task yields. A caller who blocks on the
        // promise inside a task never yields, so the promise must not use that budget.
        Later::new(tokio::task::unconstrained(async move {
            let _runtime = this;
            task.await.unwrap_or_else(|failed| std::panic::resume_unwind(failed.into_panic()))
        }))
    }
}

/// The result of a task. With a type of its own, each task would compile the machinery of the runtime again.
type Boxed = Box<dyn Any + Send>;
type BlockingWork = dyn FnOnce(&Documents) -> Result<Boxed, Error> + Send;

/// Restores the type of a task's result, which was boxed as a `T`.
fn downcast<T: 'static>(task: Promise<Boxed>) -> Promise<T> {
    Later::new(async { Ok(*task.await?.downcast().expect("the task has boxed a T")) })
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.registry.close();
        // To drop a runtime inside another one would panic.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl fmt::Debug for Documents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Documents").field("status", &self.status()).finish_non_exhaustive()
    }
}
