//! NATS JetStream as an engine.

mod answer;
mod consumer;
mod credentials;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_nats::connection::State;
use async_nats::{Client, ConnectOptions, Request, ServerAddr};
use serde_json::{Value, json};
use tokio::sync::OnceCell;
use tokio_util::bytes::Bytes;

use self::answer::{Denials, accepted, disconnected, unanswered};
use self::credentials::Identity;
use super::{Engine, EngineError, Pages, Reply};
use crate::drive::net::buffers::Buffers;
use crate::drive::net::trust::Authorities;
use crate::primitives::ScopeId;

/// NATS JetStream (feature `engine-nats`). It needs a server of version 2.9 or later. Clones share one connection.
///
/// The log of a scope is the stream `crdt-SCOPE` with the subject `crdt.SCOPE.log`. The first edit creates it, on disk.
/// Snapshots keep it short. A stream that exists keeps its settings.
///
/// ```no_run
/// use std::time::Duration;
/// use crdt_core::OrSet;
/// use crdt_sync::drive::Node;
/// use crdt_sync::drive::engine::{self, Nats, Ride};
///
/// async fn share(node: &Node<OrSet<String>>) -> Result<(), Box<dyn std::error::Error>> {
///     let riding = engine::ride(node, Nats::new("nats://127.0.0.1:4222")?, Ride::default())?;
///     node.edit(|list| list.insert("milk")).await?;
///     assert!(riding.caught_up(Duration::from_secs(10)).await, "{:?}", riding.status());
///     Ok(())
/// }
/// ```
#[derive(Clone)]
pub struct Nats {
    servers: Vec<ServerAddr>,
    client: Arc<OnceCell<Client>>,
    options: Arc<ConnectOptions>,
    authorities: Authorities,
    identity: Option<Arc<Identity>>,
    denials: Denials,
    /// What the subjects of JetStream's API begin with.
    api: String,
    copies: u8,
    max_bytes: Option<u64>,
    pub(super) buffers: Buffers,
}

impl Nats {
    /// The engine at these addresses, separated by commas. It connects when a ride needs it.
    ///
    /// An address is `nats://HOST:PORT` or `tls://HOST:PORT`. The first one may have `USER:PASSWORD@` or `TOKEN@` before the
    /// host, percent-encoded. TLS trusts the authorities of the system.
    ///
    /// # Errors
    /// If an address is invalid.
    pub fn new(addresses: &str) -> Result<Self, EngineError> {
        let servers = addresses.split(',').map(parse_address).collect::<Option<_>>();
        // The address may hold a password, so the error does not repeat it.
        let form = "an address of NATS must look like nats://HOST:PORT, and a password in it must be percent-encoded";
        let servers: Vec<_> = servers.ok_or_else(|| EngineError::new(form))?;
        Ok(Self::of(servers, None))
    }

    /// The engine behind a client that you have connected, with any credentials and options of `async-nats`.
    #[must_use]
    pub fn with_client(client: Client) -> Self {
        Self::of(Vec::new(), Some(client))
    }

    /// Builds the engine with default settings. Without a `client`, it connects to `servers` on first use, with the
    /// credentials of the first address.
    fn of(servers: Vec<ServerAddr>, client: Option<Client>) -> Self {
        let options = Arc::new(credentials::of_address(servers.first()).name("crdt-sync").ping_interval(ANSWER_WITHIN));
        let client = Arc::new(OnceCell::new_with(client));
        let api = "$JS.API".to_owned();
        Self {
            servers,
            client,
            options,
            authorities: Authorities::System,
            identity: None,
            denials: Denials::default(),
            api,
            copies: 1,
            max_bytes: None,
            buffers: Buffers::default(),
        }
    }

    /// Uses the JetStream of this domain, such as that of the hub behind a leaf node.
    ///
    /// # Errors
    /// If the name is empty, or has a space, `.`, `*` or `>`.
    pub fn domain(self, name: &str) -> Result<Self, EngineError> {
        if name.is_empty() || name.contains(|c: char| c.is_whitespace() || ".*>".contains(c)) {
            return Err(EngineError::new(format_args!("{name:?} is no name of a JetStream domain")));
        }
        Ok(Self { api: format!("$JS.{name}.API"), ..self })
    }

    /// Limits each new stream, and reserves that much of the account for it. Hosted accounts demand this. Default: no limit.
    ///
    /// Allow three times the state plus [`Ride::snapshot_after_bytes`](super::Ride::snapshot_after_bytes). With less, edits
    /// wait a few seconds whenever the stream is full.
    #[must_use]
    pub fn max_bytes(self, bytes: u64) -> Self {
        Self { max_bytes: Some(bytes), ..self }
    }

    /// Sets how many servers of a cluster keep each new stream, from 1 to 5. Default: 1.
    #[must_use]
    pub fn copies(self, copies: u8) -> Self {
        Self { copies, ..self }
    }

    /// The client, while it is connected. It would otherwise queue all requests until it has reconnected.
    async fn client(&self) -> Result<&Client, EngineError> {
        let connect = || async {
            let options = self.with_tls(self.denials.hear(ConnectOptions::clone(&self.options)))?;
            let client = options.connect(Vec::from_iter(self.servers.iter().filter_map(without_secrets))).await;
            client.map_err(|error| EngineError::new(format_args!("can't connect to NATS: {error}")))
        };
        let client = self.client.get_or_try_init(connect).await?;
        if client.connection_state() == State::Connected { Ok(client) } else { Err(disconnected()) }
    }

    /// Calls JetStream about the stream of a scope.
    async fn call(&self, method: &str, scope: ScopeId, body: &Value) -> Result<Value, EngineError> {
        self.request(format!("{}.{method}.crdt-{scope}", self.api), body.to_string().into()).await
    }

    async fn request(&self, subject: String, body: Bytes) -> Result<Value, EngineError> {
        let request = self
            .client()
            .await?
            .send_request(subject.clone(), Request::new().payload(body).timeout(Some(ANSWER_WITHIN)));
        let answer = self.denials.guard(&subject, request).await?.map_err(unanswered)?;
        serde_json::from_slice(&answer.payload).map_err(|_| EngineError::new("the answer of JetStream is not JSON"))
    }

    /// Creates the stream of a scope, after an append has got no answer. It is no error if another node was faster.
    /// Then it notifies the readers that wait for the stream.
    async fn create(&self, client: &Client, scope: ScopeId) -> Result<(), EngineError> {
        let mut stream = json!({
            "name": format!("crdt-{scope}"),
            "subjects": [format!("crdt.{scope}.log")],
            "storage": "file",
            "num_replicas": self.copies,
        });

        if let Some(bytes) = self.max_bytes {
            // By default, a full stream drops its oldest messages, and the snapshot is the oldest.
            stream["max_bytes"] = bytes.into();
            stream["discard"] = "new".into();
        }

        let answer = self.call("STREAM.CREATE", scope, &stream).await?;
        if answer["error"]["err_code"] != STREAM_EXISTS {
            accepted(answer)?;
        }
        client.publish(format!("crdt.{scope}.created"), Bytes::new()).await.map_err(EngineError::new)
    }
}

impl Engine for Nats {
    fn message_bytes_max(&self) -> usize {
        self.client.get().map_or(usize::MAX, Client::max_payload).min(MESSAGE_BYTES_MAX)
    }

    fn append(&self, scope: ScopeId, message: Vec<u8>) -> Reply<'_> {
        Box::pin(async move {
            let client = self.client().await?;
            let message = Bytes::from(message);
            let publish = || self.request(format!("crdt.{scope}.log"), message.clone());
            if let Ok(answer) = publish().await {
                return accepted(answer).map(drop);
            }
            self.create(client, scope).await?;
            accepted(publish().await?).map(drop)
        })
    }

    fn follow(&self, scope: ScopeId, from: u64) -> Pages<'_> {
        consumer::pages(self, scope, from)
    }

    fn trim(&self, scope: ScopeId, through: u64) -> Reply<'_> {
        Box::pin(async move {
            let before = json!({ "seq": through.saturating_add(1) });
            accepted(self.call("STREAM.PURGE", scope, &before).await?).map(drop)
        })
    }
}

impl fmt::Debug for Nats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Nats").field("copies", &self.copies).finish_non_exhaustive()
    }
}

/// A bare `/`, `?`, `#` or `,` in a password would make a host of the text before it. Such an address is invalid.
fn parse_address(address: &str) -> Option<ServerAddr> {
    let server = address.trim().parse::<ServerAddr>().ok()?;
    let url = server.clone().into_inner();
    let has_tail = url.path().len() > 1 || url.query().is_some() || url.fragment().is_some();
    let is_cut = address.contains('@') && !address.contains("://");
    (url.has_host() && !server.is_websocket() && !has_tail && !is_cut).then_some(server)
}

/// `async-nats` logs the addresses that it tries.
fn without_secrets(server: &ServerAddr) -> Option<ServerAddr> {
    let mut url = server.clone().into_inner();
    url.set_password(None).and(url.set_username("")).ok()?;
    ServerAddr::from_url(url).ok()
}

const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// Half of what a server accepts by default, and twice the longest record.
const MESSAGE_BYTES_MAX: usize = 512 << 10;
const STREAM_EXISTS: u64 = 10_058;
