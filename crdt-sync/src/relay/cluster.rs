//! Several relays. Those that share a store find the owner of each document (`owner.rs`). Those with a store each keep one
//! another complete:
//!
//! ```text
//! peer's store ─ catalog.rs ─► follow.rs ─► progress.rs ─► copy.rs ─► the usual links of a document
//!                lists it      compares
//! ```
//!
//! **Votes.** A voter that lacks a document can't tell by itself whether it has lost a vote on it. But each such vote has left the
//! document at another voter. So once it has the catalogs of all of them, it votes at once on documents that none has listed. On
//! the listed ones it recovers its vote in the background. The store remembers that until it may have gone back in time.
//!
//! *Peers* are the configured relays that have a store of their own. The *engine* is the optional NATS server through
//! which relays exchange edits. A *lone* relay has neither.

mod abstention;
pub(crate) mod catalog;
mod copy;
pub(crate) mod engine;
mod follow;
mod health;
mod membership;
pub(crate) mod others;
pub(crate) mod owner;
pub(crate) mod peers;
mod progress;
mod reachability;
mod replication;
mod seats;
mod unsent;
mod voters;

use std::sync::Arc;

use crdt_core::ReplicaId;
use tokio::sync::watch;

use self::engine::Engine;
pub use self::health::{ClusterHealth, Quorum};
use self::peers::Peers;
use self::reachability::Reachability;
use self::replication::Replicator;
pub(crate) use self::seats::{SEATS, Seats};
use self::voters::Electorate;
use crate::primitives::ScopeId;
use crate::relay::auth::settings::CurrentSettings;
use crate::relay::base::budget::Budget;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::warnings::Warnings;
use crate::relay::config::{RelayConfig, RelayConfigError};
use crate::relay::database::repository::Repository;
use crate::relay::documents::Documents;
use crate::replica::Mandate;

/// This relay among others. A lone one has no peers, and owns all of its documents.
pub(crate) struct Cluster {
    pub(crate) documents: Arc<Documents>,
    pub(crate) peers: Arc<Peers>,
    pub(crate) engine: Arc<Engine>,
    /// The warnings for the operator that are raised at present.
    pub(crate) raised: Arc<Warnings>,
    electorate: Arc<Electorate>,
    to_owners: owner::Sockets,
    reachability: Reachability,
    settings: CurrentSettings,
    closing: watch::Receiver<bool>,
}

impl Cluster {
    /// Sets up the relay's documents, together with what links them to other relays: peers, voters and the engine.
    /// `shared` is the id of the store, if several relays share a database.
    pub(crate) fn new(
        repository: Arc<Repository>,
        shared: Option<ReplicaId>,
        settings: CurrentSettings,
        closing: watch::Receiver<bool>,
    ) -> Result<Arc<Self>, RelayConfigError> {
        let current = settings.borrow().clone();
        let config = &current.config;
        let rooms = Arc::default();
        let budget = Budget::default();
        let peers = Peers::new(config.peers.clone(), Arc::clone(&rooms), budget.buffers());
        let raised = Arc::<Warnings>::default();
        let electorate = Arc::new(Electorate::new(config, shared, Arc::clone(&raised))?);
        let engine = Arc::new(Engine::new(config.engine.as_ref(), budget.buffers())?);
        let replicator = Replicator {
            repository: Arc::clone(&repository),
            peers: Arc::clone(&peers),
            electorate: Arc::clone(&electorate),
            engine: Arc::clone(&engine),
        };

        let documents = Documents::new(config, repository, rooms, budget, Arc::new(replicator))
            .map_err(|error| RelayConfigError::File(config.data.clone(), error))?;
        let (to_owners, reachability) = Default::default();
        Ok(Arc::new(Self { documents, peers, engine, raised, electorate, to_owners, reachability, settings, closing }))
    }

    pub(crate) fn follow_config(&self, config: &RelayConfig) {
        self.peers.set(config.peers.clone());
    }

    /// Announces the voters again in all open documents, once after a reload has given a lone relay peers. Its store
    /// then no longer makes itself the only voter of further documents.
    pub(crate) async fn announce_voters(&self) {
        if self.electorate.gains_peers(&self.settings.borrow().config) {
            let electorate = Arc::clone(&self.electorate);
            self.documents.open.for_each_node(move |node| drop(electorate.announce(node))).await;
        }
    }

    /// Subtracts the peers that follow the catalog from a number of connections, as they are no clients.
    pub(crate) fn clients_among(&self, connections: usize) -> usize {
        connections.saturating_sub(self.peers.progress.followers())
    }

    /// Finds the reason to tell a client whose document was not opened, although its store has not failed: a lack of
    /// memory, a copy from the peers that is missing, a full store, or else too many open documents.
    pub(crate) async fn why_not_open(&self, document: ScopeId) -> CloseReason {
        if let Some(refusal) = self.documents.admission.refusal(document) {
            return refusal;
        }
        if self.peers.progress.may_lack(document) {
            return CloseReason::INCOMPLETE;
        }
        let repository = Arc::clone(&self.documents.repository);
        let is_full = self.documents.reading.run(move || repository.is_full()).await;
        if matches!(is_full, Ok(Ok(true))) && self.documents.is_new(document).await {
            self.documents.note_full();
            return CloseReason::STORE_FULL;
        }
        CloseReason::FULL
    }

    /// Explains why a document has no voters. The flag is true if its commits have stopped, because others than this
    /// relay's store were its voters. It is false if the relay is set up not to vote.
    pub(crate) fn why_no_voters(&self) -> (&'static str, bool) {
        // The mandate says on which documents this store may vote alone. `Free` means all that nobody else has claimed,
        // so a document without voters then has been claimed by others.
        let mandate = self.electorate.alone().map(|alone| alone.mandate);
        (abstention::reason(mandate), mandate == Some(Mandate::Free))
    }

    /// Lists warnings about what has stopped or is refused, although this relay may be ready: the engine, commits,
    /// webhooks, reachability and memory. It does not wait for the store.
    pub(crate) fn outages(&self) -> Vec<String> {
        self.engine.warning().into_iter().chain(self.raised.all()).chain(self.documents.admission.warnings()).collect()
    }

    /// Lists the warnings that only the status page shows beside the [outages](Self::outages): a full store, and relays
    /// that were out of reach lately. It asks the store.
    pub(crate) async fn warnings(&self) -> Vec<String> {
        let is_full = self.documents.repository.run(Repository::is_full).await.unwrap_or(false);
        let full = is_full.then(|| CloseReason::STORE_FULL.to_string());
        let unreachable =
            self.peers.failed_lately().into_iter().map(|address| format!("the relay at {address} was out of reach"));
        full.into_iter().chain(unreachable).collect()
    }

    /// Checks that this relay can serve clients, or says why not: it is shutting down, is cut off from the other
    /// relays, still has to take over a voter's id, or its store fails.
    pub(crate) async fn ready(&self) -> Result<(), String> {
        if *self.closing.borrow() {
            return Err("the relay is shutting down".to_owned());
        }
        self.reachability.problem().map_or(Ok(()), Err)?;
        if self.peers.progress.awaits_seat() {
            return Err(
                "the relay has not taken over the voter's id: it reaches no peer, or one has that id".to_owned()
            );
        }
        self.documents.repository.run(|repository| Ok(repository.probe())).await.map_err(|error| error.to_string())?
    }
}
