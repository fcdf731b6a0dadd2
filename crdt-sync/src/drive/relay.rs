//! A server for many documents, for browsers and other replicas.
//!
//! Each document is a replica of its own, in one shared store. The relay needs no knowledge of the application's types:
//! it holds every document as a [`Document`]. It stores, acknowledges and forwards edits like any other replica, and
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
//! **Several relays.** Relays with one PostgreSQL database are one service ([`RelayPostgres`]).
//! Without it, relays can name each other as peers. While a client is in a document, its relay links the document
//! with the same document at each peer. So it does not matter which of them a client connects to. Relays can also be the
//! [`Voters`](crate::Voters) of their documents. Many relays can share documents through NATS instead ([`RelayEngine`]).
//!
//! **Presence.** The relay forwards presence messages (`Gossip` frames, such as a user's name and cursor) to all
//! clients that are connected to the same document at that moment. It never stores them. A message has at most 4 KiB.
//! Each link may send 16 KiB a second after a burst of 64 KiB. Messages above these limits are dropped, and so are
//! messages to slow clients.
//!
//! **Limits.** [`RelayConfig`] limits the connections, the documents on disk and the open documents, in total and for
//! each client. [`Limits`] bounds the memory of each connection. A document without edits is not stored. A document
//! without clients is closed after a minute, or earlier if another document needs its place or its memory. The relay pings each
//! silent client, and closes a connection from which it receives nothing for a minute. Browsers answer pings
//! even for pages in the background.
//!
//! **Log and metrics.** The relay reports to `tracing` which clients enter, leave and are refused. It never logs a
//! token. In addition to the [metrics of its replicas](super#metrics) it reports:
//!
//! | name | kind | labels |
//! |---|---|---|
//! | `crdt_relay_connections`, `crdt_relay_documents_open`, `crdt_relay_documents_kept`, `crdt_relay_documents_memory_bytes` | gauge | |
//! | `crdt_relay_complete`, `crdt_relay_documents_missing`, `crdt_relay_voters_voting` | gauge, with peers | |
//! | `crdt_relay_documents_copied` | counter | |
//! | `crdt_relay_entered` | counter | `access`: read, write |
//! | `crdt_relay_refused` | counter | `reason` |
//! | `crdt_relay_requests` | counter | `status` |
//! | `crdt_relay_webhooks` | counter | `outcome`: delivered, failed |
//! | `crdt_relay_stores_failed`, `crdt_relay_flushes`, `crdt_relay_forwarded`, `crdt_relay_versions_failed` | counter | |

mod access;
mod allowance;
mod annex;
mod api;
mod backup;
mod blocking;
mod burial;
mod channels;
mod claims;
mod clients;
mod cluster;
mod config;
mod documents;
mod door;
mod engine;
mod environment;
mod farewell;
mod hook;
mod kept;
mod keys;
mod lag;
mod mistakes;
mod notice;
mod peers;
mod presence;
mod receipts;
mod rooms;
mod shared;
mod shelf;
mod signed;
mod store;
mod tokens;
mod versions;
mod visit;
mod vitals;
mod voters;
mod webhook;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::Document;
use metrics::{Unit, counter, describe_counter, describe_gauge, gauge};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};
use tokio_rustls::TlsAcceptor;

pub use api::RelayApi;
pub use backup::{BackedUp, Rebuilt, Restored};
pub use cluster::{ClusterHealth, Quorum};
pub use config::{
    ClientLimits, DocumentAccess, LogFormat, LogLevel, Network, RelayConfig, RelayConfigError, RelayHook, RelayLimits,
    RelayLog, RelayPeer, RelayTls, SignedTokens, TokenAlgorithm, Tokens,
};
pub use documents::Guest;
pub use engine::RelayEngine;
pub use kept::KeptDocument;
pub use shared::RelayPostgres;
pub use versions::{Audience, RelayVersions};
pub use webhook::RelayWebhook;

use self::access::Rules;
use self::blocking::Blocking;
use self::clients::Clients;
use self::documents::{Documents, Who};
use self::rooms::Rooms;
use self::shelf::Shelf;
use self::voters::Electorate;
use crate::drive::core::aside;
use crate::drive::core::workers::Workers;
use crate::drive::net::tcp::{Service, server_tls};
use crate::drive::node::Node;
use crate::terms::{Limits, NodeError, ScopeId, StorageError};

/// How often to look for documents that nobody is in.
const TIDY_EVERY: Duration = Duration::from_secs(1);
/// How long all clients together have to hear that the relay shuts down.
const SHUTDOWN_WITHIN: Duration = Duration::from_secs(5);

/// The node of one document in a relay.
pub type RelayNode = Node<Document>;

/// A server for many documents; see the [module documentation](self).
pub struct Relay {
    documents: Documents,
    peers: Arc<peers::Peers>,
    electorate: Arc<Electorate>,
    to_owners: shared::forward::Sockets,
    shelf: Arc<Shelf>,
    rooms: Arc<Rooms>,
    api: api::Api,
    /// Reads what was claimed in a document.
    reading: Blocking,
    clients: Arc<Clients>,
    limits: Limits,
    settings: watch::Sender<Arc<Settings>>,
    closing: watch::Sender<bool>,
}

/// What may change while the relay runs.
struct Settings {
    config: RelayConfig,
    rules: Rules,
    webhook: Option<Arc<webhook::Webhook>>,
    tls: Option<TlsAcceptor>,
}

impl Settings {
    fn read(config: RelayConfig) -> Result<Arc<Self>, RelayConfigError> {
        config.check()?;
        mistakes::check_key_files(&config)?;
        mistakes::warnings(&config).iter().for_each(|warning| tracing::warn!("{warning}"));
        peers::check_authorities(&config.peers)?;
        let read =
            |path: &Path| std::fs::read_to_string(path).map_err(|error| RelayConfigError::File(path.to_owned(), error));
        let tls = config.tls.as_ref().map(|tls| {
            let acceptor = server_tls(&read(&tls.certificate)?, &read(&tls.key)?);
            acceptor.map_err(|error| RelayConfigError::File(tls.certificate.clone(), error))
        });
        let webhook = config.webhook.as_ref().map(webhook::Webhook::new).transpose()?;
        Ok(Arc::new(Self { webhook, tls: tls.transpose()?, rules: Rules::new(&config)?, config }))
    }
}

impl std::fmt::Debug for Relay {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Relay").field("data", &self.shelf.folder()).finish_non_exhaustive()
    }
}

impl Relay {
    /// Checks a configuration, including the certificates and keys that it names. Changes nothing.
    ///
    /// # Errors
    /// If the configuration is invalid, or a file can't be used.
    pub fn check(config: RelayConfig) -> Result<(), RelayConfigError> {
        let settings = Settings::read(config)?;
        shared::database(&settings.config)?;
        engine::Engine::new(settings.config.engine.as_ref()).map(drop)
    }

    /// Creates a relay: creates the data folder or connects to the database, and reads certificates and keys. Documents are opened when a client
    /// needs them. Call [`serve`](Self::serve) to accept clients.
    ///
    /// # Errors
    /// If the configuration is invalid, the folder can't be created, or a file or the database can't be used.
    pub fn new(config: RelayConfig) -> Result<Arc<Self>, RelayConfigError> {
        describe();
        let settings = Settings::read(config)?;
        let config = &settings.config;
        let file = |error| RelayConfigError::File(config.data.clone(), error);
        let (shelf, store_id) = match shared::database(config)? {
            Some(database) => shared::shelf(database, config).map(|(shelf, id)| (Arc::new(shelf), Some(id)))?,
            None => {
                std::fs::create_dir_all(&config.data).map_err(file)?;
                (Arc::new(Shelf::new(config.data.clone(), config.documents_max).map_err(file)?), None)
            }
        };
        shelf.follow(config);
        let rooms = Arc::clone(&shelf.annexes.rooms);
        let (open_max, peers, electorate) = (
            config.documents_open_max,
            peers::Peers::new(config.peers.clone(), Arc::clone(&rooms)),
            Arc::new(Electorate::new(config, store_id)?),
        );
        let workers = Workers::new().map_err(file)?;
        let engine = engine::Engine::new(config.engine.as_ref())?;
        Ok(Arc::new(Self {
            documents: Documents::new(
                Arc::clone(&shelf),
                open_max,
                Arc::clone(&peers),
                Arc::clone(&electorate),
                engine,
                workers,
            ),
            electorate,
            peers,
            shelf,
            rooms,
            api: api::Api::new(),
            to_owners: Default::default(),
            // With a database, each waits for a flush.
            reading: Blocking::new(if store_id.is_some() { 16 } else { 2 }),
            clients: Clients::new(),
            limits: Limits::default(),
            settings: watch::Sender::new(settings),
            closing: watch::Sender::new(false),
        }))
    }

    /// Replaces the tokens, certificates, origins and limits while the relay runs. Clients stay connected, unless the
    /// new configuration changes their access rights: they are disconnected with code 4002 and reconnect. Changes of
    /// the addresses, the data folder, the engine, the voters and the maximum numbers of documents take effect only after a restart. New
    /// addresses of peers are used for documents that are opened from then on.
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
        if let Some(name) = mistakes::unguarded(&old.config, &config) {
            let why =
                format!("everybody could edit {name:?}, which needed a token; if that is meant, restart the relay");
            return Err(RelayConfigError::Contradiction(why));
        }
        let new = Settings::read(config)?;
        let bound = |config: &RelayConfig| {
            let files = (config.data.clone(), config.postgres.clone(), config.documents_max, config.documents_open_max);
            (
                config.address,
                config.status,
                files,
                config.engine.clone(),
                voters::by_document(config),
                config.later_voters.clone(),
                (config.vote_alone, config.copy_documents),
            )
        };
        if bound(&new.config) != bound(&old.config) {
            tracing::warn!(
                "new addresses, store, engine, voters or maximum numbers of documents take effect after a restart"
            );
        }
        self.peers.set(new.config.peers.clone());
        self.shelf.follow(&new.config);
        self.settings.send_replace(new);
        Ok(())
    }

    /// Accepts connections until the returned service is dropped or the relay is closed.
    ///
    /// # Panics
    /// If it is called outside a tokio runtime.
    pub fn serve(self: &Arc<Self>, listener: TcpListener) -> Service {
        if let (Some(database), Ok(listens)) = (self.shelf.database(), listener.local_addr()) {
            shared::advertise(database, listens);
        }
        let relay = Arc::clone(self);
        let cluster = self.join_cluster();
        Service::spawn(async move {
            let _cluster = cluster;
            // In a task of its own, because it may wait for a busy document.
            let tidied = Arc::clone(&relay);
            let _tidying = Service::spawn(aside::task(async move { tidied.tidy().await }));
            let _migrating = Service::spawn(Arc::clone(&relay).migrate());
            let _reporting = Service::spawn(Arc::clone(&relay).deliver_webhooks());
            let _sampling = Service::spawn(Arc::clone(&relay).take_samples());
            relay.accept(listener).await;
        })
    }

    async fn accept(self: &Arc<Self>, listener: TcpListener) {
        let (mut visits, mut closing) = (JoinSet::new(), self.closing.subscribe());
        let mut short = false;
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                _ = closing.wait_for(|closing| *closing) => break,
            };
            while visits.try_join_next().is_some() {}
            match accepted {
                Ok((stream, from)) => {
                    short = false;
                    // It fails only if the client is gone already.
                    let _ = stream.set_nodelay(true);
                    let settings = self.settings.borrow().clone();
                    let config = &settings.config;
                    match self.clients.arrive(from.ip(), &config.limits, config.sockets_max) {
                        Some(seat) => drop(visits.spawn(Arc::clone(self).visit(stream, seat, from.ip()))),
                        None => count_refused("connections"),
                    }
                }
                Err(error) => {
                    // Out of sockets, mostly. Those that are open go on, and some will end.
                    if !std::mem::replace(&mut short, true) {
                        tracing::error!(%error, "connections can't be accepted at the moment");
                    }
                    sleep(Duration::from_millis(100)).await;
                }
            }
        }
        // Nobody new can connect, and whoever is connected is told why that ends.
        drop(listener);
        while visits.join_next().await.is_some() {}
    }

    /// Closes what nobody uses.
    async fn tidy(&self) {
        let mut tick = interval(TIDY_EVERY);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tick.tick().await;
            let RelayConfig { document_idle_seconds: idle, documents_memory_bytes: bytes_max, .. } =
                self.settings.borrow().config;
            let bytes = self.documents.close_idle(Duration::from_secs(idle), bytes_max).await;
            gauge!("crdt_relay_documents_memory_bytes").set(bytes as f64);
            if let Some(database) = self.shelf.database() {
                database.offer.update(|offer| offer.is_full = bytes > bytes_max);
            }
            self.save_rooms().await;
            self.clients.forget();
            if self.electorate.gains_peers(&self.settings.borrow().config) {
                let electorate = Arc::clone(&self.electorate);
                self.documents.each(move |node| drop(electorate.announce(node))).await;
            }
            self.tell().await;
            if self.shelf.take_failure() {
                self.documents.fail();
            }
        }
    }

    /// Moves the files of earlier releases into the store. A document that a client asks for does not wait for its turn.
    async fn migrate(self: Arc<Self>) {
        for document in self.shelf.unmigrated() {
            match self.with_shelf(move |shelf| shelf.migrate(document)).await {
                _ if *self.closing.borrow() => return,
                Ok(()) => tracing::info!(%document, "document migrated"),
                Err(error) => tracing::error!(%document, %error, "a document could not be migrated"),
            }
        }
    }

    async fn with_shelf<R: Send + 'static>(
        &self,
        f: impl FnOnce(&Shelf) -> Result<R, StorageError> + Send + 'static,
    ) -> Result<R, StorageError> {
        let shelf = Arc::clone(&self.shelf);
        spawn_blocking(move || f(&shelf)).await.map_err(std::io::Error::other)?
    }

    async fn save_rooms(&self) {
        let (rooms, shelf, documents) = (Arc::clone(&self.rooms), Arc::clone(&self.shelf), self.documents.clone());
        let _ = spawn_blocking(move || rooms.save(&shelf, |document| documents.has(document))).await;
    }

    async fn tell(&self) {
        gauge!("crdt_relay_connections").set(self.connections() as f64);
        gauge!("crdt_relay_documents_open").set(self.documents.len() as f64);
        if let Ok(kept) = self.with_shelf(Shelf::count).await {
            gauge!("crdt_relay_documents_kept").set(kept as f64);
        }
    }

    /// Checks that the relay can serve clients: it is not shutting down, it can write to its data folder, and its store opens.
    ///
    /// # Errors
    /// The reason why it can't.
    pub async fn ready(&self) -> Result<(), String> {
        if *self.closing.borrow() {
            return Err("the relay is shutting down".to_owned());
        }
        if self.peers.cluster.awaits_seat() {
            return Err("the relay has not taken over the voter's id: it reaches no peer, or one has that id or an earlier release".to_owned());
        }
        if self.shelf.database().is_none() {
            self.probe_folder().await?;
        }
        self.with_shelf(Shelf::count).await.map(drop).map_err(|error| error.to_string())
    }

    async fn probe_folder(&self) -> Result<(), String> {
        let probe = self
            .shelf
            .folder()
            .join(format!("ready-{:x}.probe", u64::from_le_bytes(crate::drive::core::random::random())));
        let written = spawn_blocking(move || {
            let written = std::fs::write(&probe, "The relay writes this file to see whether it can.\n");
            written.and(std::fs::remove_file(&probe))
        });
        let written = written.await.unwrap_or_else(|panic| Err(std::io::Error::other(panic)));
        written.map_err(|error| format!("the data folder can't be written to: {error}"))
    }

    /// The number of connected clients.
    #[must_use]
    pub fn connections(&self) -> usize {
        self.clients.connections().saturating_sub(self.peers.cluster.followers())
    }

    /// Opens the document with this name, to read or edit it from the server's side. It stays open until the returned
    /// guest is dropped. With peers, it may lack their edits for a while: read at a level to be sure.
    ///
    /// # Errors
    /// If too many documents are open or stored, or the store of this one can't be opened. With a database, that includes
    /// [`InUse`](crate::StorageFault::InUse) while another relay has it open; the HTTP API works at every relay.
    pub async fn document(&self, name: &str) -> Result<Guest, NodeError> {
        // So that lists, prefixes and webhooks know the name. The program itself is refused nothing.
        let _place = self.claim(ScopeId::named(name), Some(name.to_owned()), false).await;
        self.documents.enter_as_it_is(ScopeId::named(name), Who::Client).await?.ok_or(NodeError::Closed)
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
        let _ = timeout(SHUTDOWN_WITHIN, self.documents.sent()).await;
        let closed = self.documents.close().await;
        self.save_rooms().await;
        let shelf = Arc::clone(&self.shelf);
        let _ = spawn_blocking(move || shelf.close()).await;
        closed
    }
}

fn store_failed(document: ScopeId, error: &NodeError) {
    counter!("crdt_relay_stores_failed").increment(1);
    tracing::error!(%document, %error, "the store of a document failed");
}

/// What a client is told of an error of the store.
fn store_refusal(document: ScopeId, error: StorageError) -> farewell::Farewell {
    if matches!(error.fault(), crate::terms::StorageFault::InUse) && error.path() == Some(Path::new(shelf::DATABASE)) {
        return farewell::Farewell::MOVED;
    }
    store_failed(document, &error.into());
    farewell::Farewell::STORE_FAILED
}

fn count_refused(reason: &'static str) {
    counter!("crdt_relay_refused", "reason" => reason).increment(1);
}

fn describe() {
    describe_gauge!("crdt_relay_connections", Unit::Count, "Open connections.");
    describe_gauge!("crdt_relay_documents_open", Unit::Count, "Open documents.");
    describe_gauge!("crdt_relay_documents_kept", Unit::Count, "Documents on disk.");
    describe_gauge!("crdt_relay_documents_memory_bytes", Unit::Bytes, "Estimated memory of the open documents.");
    describe_gauge!("crdt_relay_complete", Unit::Count, "1 if the relay has all that its peers have listed.");
    describe_gauge!("crdt_relay_documents_missing", Unit::Count, "Documents that are still to be copied from peers.");
    describe_gauge!("crdt_relay_voters_voting", Unit::Count, "Voters that are in reach and vote on new documents.");
    describe_counter!("crdt_relay_documents_copied", Unit::Count, "Documents that were synced in the background.");
    describe_counter!("crdt_relay_flushes", Unit::Count, "Flushes of the store, which all documents share.");
    describe_counter!("crdt_relay_requests", Unit::Count, "Answered HTTP requests.");
    describe_counter!("crdt_relay_versions_failed", Unit::Count, "Automatic versions that could not be saved.");
    describe_counter!("crdt_relay_webhooks", Unit::Count, "Attempts to deliver a webhook.");
    describe_counter!(
        "crdt_relay_forwarded",
        Unit::Count,
        "Clients and requests that were passed to the owner of their document."
    );
    describe_counter!("crdt_relay_entered", Unit::Count, "Clients that entered a document.");
    describe_counter!("crdt_relay_refused", Unit::Count, "Connections that were refused or ended by the relay.");
    describe_counter!("crdt_relay_stores_failed", Unit::Count, "Stores that failed.");
}
