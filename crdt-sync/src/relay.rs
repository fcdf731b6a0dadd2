//! A server for many documents, for browsers and other replicas (feature `relay`).
//!
//! Each document is a replica of its own, in one shared store. The relay needs no knowledge of the application's types:
//! it holds every document as a [`Document`](crdt_core::Document). It stores, acknowledges and forwards edits like any other replica, and
//! lends replica ids to browser tabs. The program `crdt-relay` runs it with a configuration file.
//!
//! ```text
//! WebSocket ──► [ text: the token ] ──► binary: Open, which names the scope ──► frames, both ways
//!                                        │
//!                                        ├─ does the token permit access?  no: closed with 4001
//!                                        └─ the replica of this document, opened if necessary
//! ```
//!
//! **Access control.** A client sends a token. The configuration lists it, or the application's server has signed it,
//! or the relay asks that server ([`RelayConfig`]). A token permits reading and writing, or only reading. A read-only
//! client receives all edits, and the relay accepts none of its own. Only other relays and those with a token of
//! [`servers`](RelayConfig::servers) may vote.
//!
//! **Several relays.** Relays with one PostgreSQL database are one service ([`postgres`](RelayConfig::postgres)).
//! Without it, relays can name each other as peers. While a client is in a document, its relay links the document
//! with the same document at each peer. So it does not matter which of them a client connects to. Relays can also be the
//! [`Voters`](crate::Voters) of their documents. Many relays can share documents through NATS instead ([`engine`](RelayConfig::engine)).
//!
//! **Presence.** The relay forwards presence messages (`Gossip` frames, such as a user's name and cursor) to all
//! clients of the same document. It keeps the last one of each client in memory for newcomers, at most 64 KiB for
//! each link, and reports a client whose link has ended. A message has at most 4 KiB.
//! Each link may send 16 KiB a second after a burst of 64 KiB. Messages above these limits are dropped, and so are
//! messages to slow clients.
//!
//! **Limits.** [`RelayConfig`] limits the connections, the documents on disk and the open documents, in total and for
//! each client. [`Limits`](crate::Limits) bounds the memory of each connection. A document without edits is not stored. A document
//! without clients is closed after a minute, or earlier if another document needs its place or its memory. The relay pings each
//! silent client, and closes a connection from which it receives nothing for a minute. Browsers answer pings
//! even for pages in the background.
//!
//! **Log and metrics.** The relay reports to `tracing` which clients enter, leave and are refused. It never logs a
//! token. In addition to the [metrics of its replicas](crate::drive#metrics) it reports:
//!
//! | name | kind | labels |
//! |---|---|---|
//! | `crdt_relay_connections`, `crdt_relay_documents_open`, `crdt_relay_documents_kept`, `crdt_relay_documents_memory_bytes`, `crdt_relay_requests_memory_bytes` | gauge | |
//! | `crdt_relay_memory_limit_bytes`, `crdt_relay_memory_account_bytes`, `crdt_relay_memory_used_bytes` | gauge | |
//! | `crdt_relay_documents_asleep` | gauge: the open documents whose data is only in the store | |
//! | `crdt_relay_documents_behind` | gauge: the open documents with an edit that NATS has lacked for 5 seconds | |
//! | `crdt_relay_documents_woken` | counter | |
//! | `crdt_relay_complete`, `crdt_relay_documents_missing`, `crdt_relay_voters_voting` | gauge, with peers | |
//! | `crdt_relay_leases` | gauge: the relays that share the database | |
//! | `crdt_relay_store_seconds`, `crdt_relay_request_seconds` | histogram: until a write is durable; until a request is answered | |
//! | `crdt_relay_store_duration_seconds`, `crdt_relay_request_duration_seconds` | histogram: the same times. `crdt-relay` exports these with buckets, and all others as summaries | |
//! | `crdt_relay_documents_copied`, `crdt_relay_leases_lost` | counter | |
//! | `crdt_relay_entered` | counter | `access`: read, write |
//! | `crdt_relay_refused` | counter | `reason` |
//! | `crdt_relay_requests` | counter | `status` |
//! | `crdt_relay_webhooks` | counter | `outcome`: delivered, failed |
//! | `crdt_relay_webhooks_backlog`, `crdt_relay_webhooks_failing`, `crdt_relay_webhooks_paused` | gauge | |
//! | `crdt_relay_stores_failed`, `crdt_relay_flushes`, `crdt_relay_forwarded`, `crdt_relay_versions_failed`, `crdt_relay_growth_refused` | counter | |

macro_rules! debug { ($($all:tt)*) => { tracing::debug!(target: $crate::relay::base::LOG, $($all)*) }; }
macro_rules! info { ($($all:tt)*) => { tracing::info!(target: $crate::relay::base::LOG, $($all)*) }; }
macro_rules! warn { ($($all:tt)*) => { tracing::warn!(target: $crate::relay::base::LOG, $($all)*) }; }
macro_rules! error { ($($all:tt)*) => { tracing::error!(target: $crate::relay::base::LOG, $($all)*) }; }

mod auth;
mod base;
mod cluster;
pub(crate) mod config;
mod connection;
mod database;
mod documents;
mod http;
mod listener;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use metrics::gauge;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_rustls::TlsAcceptor;

pub use self::cluster::{ClusterHealth, Quorum};
pub use self::config::{Audience, RelayApi, RelayConfig, RelayConfigError, RelayVersions};
pub use self::database::{BackedUp, KeptDocument, Rebuilt, Restored};
pub use self::documents::RelayNode;
pub use self::documents::open::Guest;

use self::auth::access::Rules;
use self::auth::clients::Clients;
use self::auth::settings::Settings;
use self::cluster::Cluster;
use self::cluster::engine::Engine;
use self::config::validation;
use self::connection::Connections;
use self::database::repository::Repository;
use self::documents::Documents;
use self::documents::open::Who;
use self::documents::webhook::{self, Webhook};
use self::http::Api;
use self::listener::Listener;
use crate::drive::core::aside;
use crate::drive::net::tcp::Service;
use crate::primitives::{NodeError, ScopeId};

/// How often to look for documents that nobody is in.
const TIDY_EVERY: Duration = Duration::from_secs(1);
/// How long all clients together have to hear that the relay shuts down.
const SHUTDOWN_WITHIN: Duration = Duration::from_secs(5);

/// A server for many documents (feature `relay`); see the [module documentation](self).
pub struct Relay {
    documents: Arc<Documents>,
    cluster: Arc<Cluster>,
    clients: Arc<Clients>,
    listener: Arc<Listener>,
    settings: watch::Sender<Arc<Settings>>,
    tls: watch::Sender<Option<TlsAcceptor>>,
    webhook: watch::Sender<Option<Arc<Webhook>>>,
    closing: watch::Sender<bool>,
}

/// A configuration that is checked, with the files that it names.
struct Loaded {
    settings: Arc<Settings>,
    tls: Option<TlsAcceptor>,
    webhook: Option<Arc<Webhook>>,
}

impl Loaded {
    /// Validates a configuration, logs its warnings, and loads the certificates and keys that it names. It changes
    /// nothing in a running relay, so a reload that fails here keeps the old configuration.
    fn read(config: RelayConfig) -> Result<Self, RelayConfigError> {
        config.check()?;
        validation::check_key_files(&config)?;
        for warning in validation::warnings(&config) {
            warn!("{warning}");
        }
        cluster::peers::check_authorities(&config.peers)?;

        let read =
            |path: &Path| std::fs::read_to_string(path).map_err(|error| RelayConfigError::File(path.to_owned(), error));
        let tls = config.tls.as_ref().map(|tls| {
            let acceptor = base::tls::acceptor(&read(&tls.certificate)?, &read(&tls.key)?);
            acceptor.map_err(|error| RelayConfigError::File(tls.certificate.clone(), error))
        });
        let webhook = config.webhook.as_ref().map(Webhook::new).transpose()?;
        let tls = tls.transpose()?;
        let rules = Rules::new(&config)?;
        let settings = Settings { rules, quota: config.quota(), documents_memory: config.documents_memory(), config };
        Ok(Self { settings: Arc::new(settings), tls, webhook })
    }
}

impl std::fmt::Debug for Relay {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Relay").field("data", &self.documents.repository.folder()).finish_non_exhaustive()
    }
}

impl Relay {
    /// Checks a configuration, including the certificates and keys that it names. Changes nothing.
    ///
    /// # Errors
    /// If the configuration is invalid, or a file can't be used.
    pub fn check(config: RelayConfig) -> Result<(), RelayConfigError> {
        let Loaded { settings, .. } = Loaded::read(config)?;
        Repository::check(&settings.config)?;
        Engine::new(settings.config.engine.as_ref(), crate::drive::net::buffers::Buffers::default()).map(drop)
    }

    /// Creates a relay: creates the data folder or connects to the database, and reads certificates and keys. Documents are opened when a client
    /// needs them. Call [`serve`](Self::serve) to accept clients.
    ///
    /// # Errors
    /// If the configuration is invalid, the folder can't be created, or a file or the database can't be used.
    pub fn new(config: RelayConfig) -> Result<Arc<Self>, RelayConfigError> {
        base::metrics::register();
        let Loaded { settings, tls, webhook } = Loaded::read(config)?;
        let (repository, store_id) = Repository::open(&settings.config)?;
        let settings = watch::Sender::new(settings);
        let tls = watch::Sender::new(tls);
        let closing = watch::Sender::new(false);
        let cluster = Cluster::new(repository, store_id, settings.subscribe(), closing.subscribe())?;
        let documents = Arc::clone(&cluster.documents);
        let clients = Clients::new();
        let api = Api::new(&cluster, &clients, settings.subscribe(), closing.subscribe());
        let answering = Arc::clone(&api);
        let connections = Arc::new(Connections {
            documents: Arc::clone(&documents),
            cluster: Arc::clone(&cluster),
            clients: Arc::clone(&clients),
            requests: Box::new(move |label, link| Box::pin(Arc::clone(&answering).answer_relay(label, link))),
            settings: settings.subscribe(),
            closing: closing.subscribe(),
        });

        let listener = Arc::new(Listener { api, connections, tls: tls.subscribe() });
        let webhook = watch::Sender::new(webhook);
        Ok(Arc::new(Self { documents, cluster, clients, listener, settings, tls, webhook, closing }))
    }

    /// Replaces the tokens, certificates, origins and limits while the relay runs. Each client is judged again, also by
    /// the hook. One whose access rights have changed is disconnected with code 4002, and reconnects. Changes of
    /// the addresses, the data folder, the engine, the voters, `vote_alone`, `copy_documents`, the log and the maximum numbers of
    /// documents take effect only after a restart. New addresses of peers are used for documents that are opened from then on.
    ///
    /// Only `others = true` opens unlisted documents that were closed, so a file that has lost lines does not.
    ///
    /// # Errors
    /// As [`new`](Self::new), and if a listed document would no longer need a token. The relay keeps the old configuration.
    pub fn reload(&self, mut config: RelayConfig) -> Result<(), RelayConfigError> {
        let old = self.settings.borrow().clone();
        if !(old.config.allows_others() && old.config.address.ip().is_loopback()) {
            config.others.get_or_insert(false);
        }
        if let Some(name) = validation::unguarded(&old.config, &config) {
            let why =
                format!("everybody could edit {name:?}, which needed a token; if that is meant, restart the relay");
            return Err(RelayConfigError::Contradiction(why));
        }

        let Loaded { settings: new, tls, webhook } = Loaded::read(config)?;
        let needing_restart = |config: &RelayConfig| {
            let files = (config.data.clone(), config.postgres.clone(), config.documents_max, config.documents_open_max);
            (
                config.address,
                config.status,
                files,
                config.engine.clone(),
                config.voters_by_document(),
                config.later_voters.clone(),
                (config.vote_alone, config.copy_documents),
                (config.log.level, config.log.format),
            )
        };

        if needing_restart(&new.config) != needing_restart(&old.config) {
            warn!(
                "new addresses, store, engine, voters, log or maximum numbers of documents take effect after a restart"
            );
        }

        self.cluster.follow_config(&new.config);
        self.documents.apply_config(&new.config);
        self.tls.send_replace(tls);
        self.webhook.send_replace(webhook);
        self.settings.send_replace(new);
        Ok(())
    }

    /// Accepts connections until the returned service is dropped or the relay is closed.
    ///
    /// # Panics
    /// If it is called outside a tokio runtime.
    pub fn serve(self: &Arc<Self>, listener: TcpListener) -> Service {
        if let Ok(address) = listener.local_addr() {
            self.documents.repository.advertise(address);
        }

        let relay = Arc::clone(self);
        let cluster = Service::spawn(Arc::clone(self).close_if_replaced(self.cluster.join()));
        Service::spawn(async move {
            let _cluster = cluster;
            // In a task of its own, because it may wait for a busy document.
            let tidied = Arc::clone(&relay);
            let _tidying = Service::spawn(aside::task(async move { tidied.tidy().await }));
            let _making_room = Service::spawn(relay.documents.open.clone().make_room(relay.documents.budget.clone()));
            let _migrating = Service::spawn(Arc::clone(&relay).migrate());
            let repository = Arc::clone(&relay.documents.repository);
            let warnings = Arc::clone(&relay.cluster.raised);
            let receiver = relay.webhook.subscribe();
            let _reporting =
                Service::spawn(webhook::deliver(repository, warnings, receiver, relay.closing.subscribe()));
            let _sending = Service::spawn(aside::task(Arc::clone(&relay.cluster).send_unsent()));
            let _monitoring = Service::spawn(Arc::clone(&relay.cluster).monitor_reachability());
            let _sampling = Service::spawn(Arc::clone(&relay.listener.api).take_samples());
            Arc::clone(&relay.listener).accept(listener).await;
        })
    }

    /// Closes the relay if `is_replaced` reports that another relay has taken over its id as a voter.
    async fn close_if_replaced(self: Arc<Self>, is_replaced: impl Future<Output = bool>) {
        if is_replaced.await {
            error!(
                "another relay has replaced this voter, so it stops serving; do not start it on this data folder again"
            );
            let _ = tokio::spawn(async move { self.close().await }).await;
        }
    }

    /// Runs the relay's periodic maintenance, and never returns. Each second it applies new quotas, closes idle
    /// documents, saves the documents' names and the owners of their replica ids, and updates the metrics.
    async fn tidy(&self) {
        let mut tick = interval(TIDY_EVERY);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut quota = None;
        loop {
            tick.tick().await;
            let settings = Arc::clone(&self.settings.borrow());

            // A reload may have changed the quota, or the memory that one document may take. `replace` returns the
            // previous pair, so the open documents are told only of a change.
            let document_memory_max = self.documents.budget.document_max() as u64;
            if quota.replace((settings.quota, document_memory_max)) != quota {
                self.documents.open.set_quota(settings.quota, document_memory_max).await;
            }

            // With a database, other relays take the new documents while this one stays above its memory.
            let idle = Duration::from_secs(settings.config.document_idle_seconds);
            let memory_used = self.documents.open.close_idle(idle, settings.documents_memory).await;
            gauge!("crdt_relay_documents_memory_bytes").set(memory_used as f64);
            self.documents.repository.set_full(memory_used > settings.documents_memory);
            self.documents.save_rooms().await;

            // Drop the counters of clients that are gone. If a reload has given a lone relay peers, tell its documents.
            self.clients.forget();
            self.cluster.announce_voters().await;
            self.update_gauges().await;

            // All documents share the store, so its failure ends all of them.
            if self.documents.repository.take_failure() {
                self.documents.open.fail();
            }
        }
    }

    /// Moves the files of earlier releases into the store. A document that a client asks for does not wait for its turn.
    async fn migrate(self: Arc<Self>) {
        for document in self.documents.repository.unmigrated() {
            match self.documents.repository.run(move |repository| repository.migrate(document)).await {
                _ if *self.closing.borrow() => return,
                Ok(()) => info!(%document, "document migrated"),
                Err(error) => error!(%document, %error, "a document could not be migrated"),
            }
        }
    }

    /// Updates the gauges for connections, memory, documents and leases. Each relay that shares the database has one
    /// lease. If the store fails, the gauges that are read from it keep their values.
    async fn update_gauges(&self) {
        gauge!("crdt_relay_connections").set(self.connections() as f64);
        base::metrics::report_memory(&self.documents.budget.usage());
        gauge!("crdt_relay_documents_open").set(self.documents.open.len() as f64);
        gauge!("crdt_relay_documents_behind").set(self.cluster.engine.documents_behind() as f64);
        if let Ok(others) = self.documents.repository.run(|repository| Ok(repository.others().len())).await {
            // Count this relay, too. Without a shared database, there are no leases.
            gauge!("crdt_relay_leases").set(self.documents.repository.lease().map_or(0, |_| others + 1) as f64);
        }
        if let Ok(kept) = self.documents.repository.run(Repository::count).await {
            gauge!("crdt_relay_documents_kept").set(kept as f64);
        }
    }

    /// Checks that the relay can serve clients: it is not shutting down, it can write to its data folder, and its store opens.
    ///
    /// # Errors
    /// The reason why it can't.
    pub async fn ready(&self) -> Result<(), String> {
        self.cluster.ready().await
    }

    /// What has stopped until an operator acts, although the relay may be [ready](Self::ready): commits, webhooks, the way
    /// from other relays to this one, the exchange through NATS, or work that lacks memory.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        self.cluster.outages()
    }

    /// Whether this relay is complete, and has a quorum. `None` unless it [serves](Self::serve) with peers.
    #[must_use]
    pub fn cluster(&self) -> Option<ClusterHealth> {
        self.cluster.health()
    }

    /// The number of connected clients.
    #[must_use]
    pub fn connections(&self) -> usize {
        self.cluster.clients_among(self.clients.connections())
    }

    /// Opens the document with this name, to read or edit it from the server's side. It stays open until the returned
    /// guest is dropped, and does not sleep while the guest or a clone of its node exists. With peers, it may lack their edits for a while: read at a level to be sure.
    ///
    /// # Errors
    /// If too many documents are open or stored, memory is short, or the store of this one can't be opened. With a database, that includes
    /// [`InUse`](crate::store::StorageFault::InUse) while another relay has it open; the HTTP API works at every relay.
    pub async fn document(&self, name: &str) -> Result<Guest, NodeError> {
        // So that lists, prefixes and webhooks know the name. The program itself is refused nothing.
        let _place = self.documents.claim(ScopeId::named(name), Some(name.to_owned()), false).await;
        let guest = self.documents.open.enter_without_catching_up(ScopeId::named(name), Who::Client).await?;
        guest.ok_or_else(|| {
            let Some(why) = self.documents.admission.refusal(ScopeId::named(name)) else { return NodeError::Closed };
            crate::primitives::StorageError::from(std::io::Error::new(std::io::ErrorKind::OutOfMemory, why.to_string()))
                .into()
        })
    }

    /// Shuts the relay down: tells every client, writes the last edits and closes all documents. Clients have up to 5
    /// seconds to disconnect. An engine then has as long to take the last edits.
    ///
    /// # Errors
    /// The error of the first store that failed. All other documents are closed properly.
    pub async fn close(&self) -> Result<(), NodeError> {
        self.closing.send_replace(true);
        self.clients.dismiss_silent();
        let _ = timeout(SHUTDOWN_WITHIN, self.clients.gone()).await;
        let _ = timeout(SHUTDOWN_WITHIN, self.documents.open.wait_until_sent()).await;
        let closed = self.documents.open.close().await;
        self.documents.save_rooms().await;
        let repository = Arc::clone(&self.documents.repository);
        let _ = spawn_blocking(move || repository.close()).await;
        closed
    }
}
