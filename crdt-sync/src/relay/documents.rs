//! The documents of a relay: opening and closing them, who is in them, their versions, their deletion, and webhooks.
//!
//! Each client holds a `Place` in its document's room. The `Admission` reserves from the `Budget` before a document is
//! loaded.

mod admission;
pub(crate) mod charge;
mod deletion;
mod dirty;
pub(crate) mod existence;
pub(crate) mod open;
mod presence;
pub(crate) mod rooms;
mod statistics;
pub(crate) mod versions;
pub(crate) mod webhook;

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crdt_core::Document;
use futures_util::future::BoxFuture;
use tokio::task::spawn_blocking;

use self::admission::Admission;
use self::open::{OpenDocuments, Who};
use self::rooms::{Place, Rooms};
use self::versions::Versions;
use crate::drive::core::watch::Watch;
use crate::drive::core::workers::Workers;
use crate::drive::net::tcp::Service;
use crate::drive::node::Node;
use crate::primitives::{Config, NodeError, ScopeId};
use crate::relay::auth::access::{Access, Pass};
use crate::relay::base::blocking::Blocking;
use crate::relay::base::budget::Budget;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::memory_limit::MemoryLimit;
use crate::relay::base::token_bucket::{Rate, TokenBucket};
use crate::relay::config::RelayConfig;
use crate::relay::database::repository::Repository;

/// The node of one document in a relay.
pub type RelayNode = Node<Document>;

/// What other relays have to do with opening and closing a document.
pub(crate) trait Replication: Send + Sync {
    /// Waits until documents may be opened. Returns false if that takes too long.
    fn may_open(&self) -> BoxFuture<'_, bool>;

    /// Calls `start` with the document's configuration, and gives the node its vote. It reads the disk.
    fn start(&self, document: ScopeId, start: Start<'_>) -> Result<RelayNode, NodeError>;

    /// Waits until an open document has edits, or is known to be new. Returns false if that takes too long.
    fn may_serve<'a>(&'a self, document: ScopeId, is_empty: &'a (dyn Fn() -> bool + Sync)) -> BoxFuture<'a, bool>;

    /// Links a document with the same one at each peer, where this relay comes as `who`.
    fn link(&self, document: ScopeId, node: &RelayNode, who: Who) -> Vec<Service>;

    /// Has a document send its edits to an engine, and read those of others within its charge, until the result is dropped.
    fn outbox(&self, node: &RelayNode, charge: &charge::Charge) -> Option<Box<dyn Outbox>>;

    /// The store has more of a document that is closed now, or has lost it.
    fn changed(&self, document: ScopeId);

    /// The engine has all edits of a document that has just closed. Nobody may open it before this ends.
    fn sent(&self, document: ScopeId) -> BoxFuture<'_, ()>;
}

pub(crate) type Start<'a> = Box<dyn FnOnce(Config) -> Result<RelayNode, NodeError> + 'a>;

pub(crate) trait Outbox: Send + Sync {
    fn has_unsent(&self) -> bool;
}

pub(crate) struct Documents {
    pub(crate) open: OpenDocuments,
    pub(crate) repository: Arc<Repository>,
    pub(crate) rooms: Arc<Rooms>,
    pub(crate) versions: Arc<Versions>,
    pub(crate) budget: Budget,
    pub(crate) admission: Arc<Admission>,
    /// For short reads of the store.
    pub(crate) reading: Blocking,
    warnings: Watch<TokenBucket>,
    started: Instant,
}

impl Documents {
    /// Creates the table of open documents, with its worker threads and its memory admission, and applies `config`. No
    /// document is opened yet.
    pub(crate) fn new(
        config: &RelayConfig,
        repository: Arc<Repository>,
        rooms: Arc<Rooms>,
        budget: Budget,
        replication: Arc<dyn Replication>,
    ) -> io::Result<Arc<Self>> {
        let admission = Admission::new(Arc::clone(&repository), budget);
        let versions = Arc::new(Versions::new(Arc::clone(&admission)));
        let opener = open::opener(&repository, &rooms, &versions, &replication, Workers::new()?.in_turns());

        // With a database, each read waits for a flush, so more of them run at once.
        let reading = Blocking::new(if repository.lease().is_some() { 16 } else { 2 });
        let open = OpenDocuments::new(opener, config.documents_open_max, replication);
        open.admit_by(&admission);

        let documents = Self {
            open,
            admission,
            repository,
            rooms,
            budget: versions.budget.clone(),
            versions,
            reading,
            warnings: Watch::default(),
            started: Instant::now(),
        };

        documents.apply_config(config);
        Ok(Arc::new(documents))
    }

    /// Applies the settings that can change while the relay runs: those for the store, sleep, memory and versions.
    pub(crate) fn apply_config(&self, config: &RelayConfig) {
        self.repository.apply_config(config);
        self.open.sleep_after(config.document_sleep_ms);
        self.budget.set_limits(MemoryLimit(config.memory_limit()), config.requests_memory_bytes);
        self.versions.settings.update(|settings| *settings = config.versions);
    }

    /// Whether the store is known to lack a document.
    pub(crate) async fn is_new(&self, document: ScopeId) -> bool {
        let repository = Arc::clone(&self.repository);
        matches!(self.reading.run(move || repository.has(document)).await, Ok(Ok(false)))
    }

    /// Logs that a new document was refused, at most once a minute.
    pub(crate) fn note_full(&self) {
        let rate = Rate { amount: 1, per: Duration::from_mins(1), burst: 1 };
        if self.warnings.update(|warnings| warnings.spend(1, rate, self.started.elapsed().as_micros() as u64)) {
            warn!("{}", CloseReason::STORE_FULL);
        }
    }

    /// Takes one of a document's `places` for a client, and records the names under which the client and its pass know
    /// the document. Fails if the document is full or deleted, or has another name. It reads the store, on a thread
    /// that may block.
    pub(crate) async fn place(
        &self,
        document: ScopeId,
        name: Option<String>,
        pass: Pass,
        places: usize,
    ) -> Result<Place, CloseReason> {
        let rooms = Arc::clone(&self.rooms);
        let repository = Arc::clone(&self.repository);
        let enter = move || rooms.enter(&repository, document, name.iter().chain(&pass.name), &pass, places);
        self.reading.run(enter).await.unwrap_or(Err(CloseReason::STORE_FAILED))
    }

    /// Gives a document its name, or checks that name. It takes no place from a client.
    pub(crate) async fn claim(
        &self,
        document: ScopeId,
        name: Option<String>,
        by_prefix: bool,
    ) -> Result<Place, CloseReason> {
        self.place(document, name, Pass { by_prefix, ..Pass::listed(Access::Serve) }, 0).await
    }

    /// Starts to write the changed claims to the store, and forgets the rooms that are no longer needed. The relay
    /// calls it each second, and when it shuts down.
    pub(crate) async fn save_rooms(&self) {
        let rooms = Arc::clone(&self.rooms);
        let repository = Arc::clone(&self.repository);
        let open = self.open.clone();
        let _ = spawn_blocking(move || rooms.save(&repository, |document| open.has(document))).await;
    }
}
