//! The configuration of a relay: the top-level settings, and their defaults.
//!
//! The tables of the TOML file have modules of their own. `file` and `environment` read a configuration, and `check`
//! and `validation` look for mistakes in it.

mod access;
mod api;
mod check;
mod cluster;
mod engine;
mod environment;
mod error;
mod file;
mod limits;
mod log;
mod memory;
mod network;
mod postgres;
mod spelling;
pub(crate) mod tokens;
pub(crate) mod validation;
mod versions;
mod webhook;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde::Deserialize;

pub(crate) use self::access::{DocumentAccess, RelayHook, SignedTokens, TokenAlgorithm};
pub use self::api::RelayApi;
pub(crate) use self::cluster::ONE_VOTER;
pub(crate) use self::cluster::RelayPeer;
use self::cluster::deserialize_voters;
pub(crate) use self::engine::RelayEngine;
pub use self::error::RelayConfigError;
pub(crate) use self::limits::{ClientLimits, RelayLimits};
pub use self::log::{LogFormat, LogLevel, RelayLog};
pub(crate) use self::network::{Network, RelayTls};
pub(crate) use self::postgres::RelayPostgres;
pub(crate) use self::tokens::Tokens;
pub use self::versions::{Audience, RelayVersions};
pub(crate) use self::webhook::RelayWebhook;
use crate::primitives::Voters;

/// The configuration of a relay, usually read from a TOML file. Every setting has a default. `RELAY.md` in this crate's
/// folder explains all settings to operators.
///
/// ```
/// use crdt_sync::relay::RelayConfig;
///
/// let config = RelayConfig::parse(
///     r#"
///     address = "0.0.0.0:8787"                      # default: 127.0.0.1:8787
///     data = "/var/lib/crdt-relay"                  # default: crdt-relay-data
///     origins = ["https://app.example"]             # default: any web page may connect
///     others = false                                # are documents that are not listed below open to everybody?
///
///     [documents.board-1]
///     tokens = ["a long random word"]               # these permit reading and writing
///     readers = ["another long random word"]        # these permit reading only
///     "#,
/// );
/// // Everybody can read these two tokens here. Make your own with `openssl rand -hex 32`.
/// assert!(config.unwrap().check().is_err_and(|error| error.to_string().contains("example from the manual")));
/// ```
///
/// A program can also set the fields, of the default or of a parsed configuration. They have the names and defaults of
/// the file's settings, also within its tables. A table that is off by default, such as `[postgres]`, `[tls]`, `[hook]`
/// or `[[peers]]`, comes from a text. Only [`RelayApi`] and [`RelayVersions`] can be built in Rust, too.
///
/// ```
/// use crdt_sync::relay::{RelayApi, RelayConfig};
///
/// # use std::hash::{BuildHasher, RandomState};
/// # let token = format!("{:016x}{:016x}", RandomState::new().hash_one(0), RandomState::new().hash_one(1));
/// let mut config = RelayConfig::parse("[hook]\nurl = 'https://app.example/access'")?;
/// config.data = "/var/lib/crdt-relay".into();
/// config.api = Some(RelayApi::default());
/// config.limits.address.sockets_max = 64;
/// config.documents.entry("board-1".to_owned()).or_default().tokens.push(token);
/// config.check()?;
/// # Ok::<(), crdt_sync::relay::RelayConfigError>(())
/// ```
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RelayConfig {
    /// The address to listen on. Default: `127.0.0.1:8787`.
    pub address: SocketAddr,
    /// The address at which `crdt-relay` serves `/healthz`, `/readyz` and `/metrics`. Default: none.
    pub status: Option<SocketAddr>,
    /// The data folder. One relay at a time can use it. Default: `crdt-relay-data`.
    pub data: PathBuf,
    /// A database that holds the documents instead, for any number of relays. Default: none.
    pub postgres: Option<RelayPostgres>,
    /// The origins of web pages that may connect, such as `https://app.example`. Default: empty, which permits all.
    pub origins: Vec<String>,
    /// The addresses or networks of trusted reverse proxies. The relay takes a client's address from their
    /// `X-Forwarded-For` header. Default: proxies on the same computer.
    pub proxies: Vec<Network>,
    /// What `crdt-relay` logs.
    pub log: RelayLog,
    /// Certificate and key for TLS. Without them connections are not encrypted, which suits a relay behind a proxy that
    /// terminates TLS.
    pub tls: Option<RelayTls>,
    /// Access rules for documents, by name.
    pub documents: BTreeMap<String, DocumentAccess>,
    /// Whether documents that are not in `documents` are open to everybody who knows their name. Default: no. But
    /// a relay on a loopback address, without a configuration file, a database or any rule of access, serves the programs
    /// and pages of its own computer.
    pub others: Option<bool>,
    /// Whether a name in `documents` that ends with `*` stands for all names that begin like it.
    /// By default it does not. A table with `*` in its name then gets a warning, and is refused if it seems to guard
    /// documents that are open. An explicit `false` accepts it as the name of one document.
    pub wildcards: Option<bool>,
    /// The HTTP API and the status page. Default: off.
    pub api: Option<RelayApi>,
    /// Past versions of documents. Default: none are kept.
    pub versions: Option<RelayVersions>,
    /// Where changes of documents are reported. Default: nowhere.
    pub webhook: Option<RelayWebhook>,
    /// How to verify tokens that your own server signs. Such a token expires, and names the documents that it opens.
    pub signed_tokens: Option<SignedTokens>,
    /// An HTTP endpoint of your own server that decides about access.
    pub hook: Option<RelayHook>,
    /// Other relays with the same documents. While a client is in a document here, this relay links the document to its
    /// copy at each peer.
    pub peers: Vec<RelayPeer>,
    /// The relays that are the [voters](crate::Config::voters) of all documents, by their [ids](Self::id). Each of them has
    /// to be among the `peers` of all others. Default: none.
    #[serde(deserialize_with = "deserialize_voters")]
    pub voters: Option<Voters>,
    /// The ids that get a vote by a change of the voters. No client may use them. Default: none.
    #[serde(deserialize_with = "deserialize_voters")]
    pub later_voters: Option<Voters>,
    /// Whether this relay's store is the only voter of the documents without `voters`. By default it is, unless somebody else
    /// has decided commits in the document. `true` takes those over, too.
    pub vote_alone: Option<bool>,
    /// Whether this relay copies all documents of its peers in the background. A voter always does. Default: true.
    pub copy_documents: Option<bool>,
    /// Tokens for your own servers that are no relays. They open every document, and permit voting and changing the voters.
    /// Default: none.
    pub servers: Tokens,
    /// Whether every client that may write is trusted as a server. It lets clients bring back commits that all voters have
    /// lost. Default: false.
    pub trust_writers: bool,
    /// A message system through which this relay shares its open documents with other relays. Default: none.
    pub engine: Option<RelayEngine>,
    /// Limits for each client.
    pub limits: RelayLimits,
    /// The maximum number of documents on disk. Default: 10,000.
    pub documents_max: usize,
    /// The maximum number of open documents. Default: 16,384.
    pub documents_open_max: usize,
    /// The memory that the whole process may take. Documents, uploads, requests and versions are refused before they would exceed
    /// it. Default: the smallest of the machine's memory, the process's `ulimit`s, and the limits of its cgroup and of those above.
    /// That is known only on Linux; elsewhere there is no limit.
    ///
    /// The defaults of `documents_memory_bytes`, `requests_memory_bytes` and `document_bytes_max` follow from it.
    pub memory_bytes: Option<u64>,
    /// While the open documents take more memory than this, by an estimate, those without clients are closed early. Then
    /// those with clients [sleep](Self::document_sleep_ms) early. Default: 512 MiB, or less if the process has under 2 GiB.
    pub documents_memory_bytes: Option<u64>,
    /// The memory that requests, syncs and the work on versions may take together, by an estimate. Beyond it, a sync waits,
    /// and a request is refused after two seconds. Default: a quarter of the memory that the process may have, up to 1 GiB. That is
    /// known only on Linux; elsewhere it is 256 MiB.
    pub requests_memory_bytes: Option<u64>,
    /// After how many seconds without clients a document is closed. Default: 60.
    pub document_idle_seconds: u64,
    /// After how many milliseconds without an edit a document sleeps: its data leaves memory, and its clients stay connected.
    /// A large document waits so long for each 2 MiB of its memory. With 0, it sleeps only when memory is short. Default: 10,000.
    pub document_sleep_ms: u64,
    /// The maximum number of connections. Default: 16,384.
    pub sockets_max: usize,
    /// The maximum number of clients in one document. Readers leave a quarter of these places to writers. Servers need none.
    /// Default: 1,024.
    pub document_sockets_max: usize,
    /// The [quota](crate::sans_io::Replica::set_quota) of each document. A larger document still opens, and can shrink. Default: 128 MiB,
    /// or less if the process has under 2 GiB.
    pub document_bytes_max: Option<u64>,
    #[serde(skip)]
    pub(crate) source: Source,
}

/// Facts about how a configuration was read, which change defaults and warnings.
#[derive(Clone, Debug, Default)]
pub(crate) struct Source {
    pub(crate) has_file: bool,
    /// Warnings about environment variables that may not do what was meant.
    pub(crate) warnings: Vec<String>,
}

impl Default for RelayConfig {
    fn default() -> Self {
        Self {
            address: SocketAddr::from(([127, 0, 0, 1], 8787)),
            status: None,
            data: PathBuf::from("crdt-relay-data"),
            postgres: None,
            origins: Vec::new(),
            proxies: ["127.0.0.0/8", "::1"]
                .iter()
                .filter_map(|text| Network::try_from((*text).to_owned()).ok())
                .collect(),
            log: RelayLog::default(),
            tls: None,
            documents: BTreeMap::new(),
            others: None,
            wildcards: None,
            api: None,
            versions: None,
            webhook: None,
            signed_tokens: None,
            hook: None,
            peers: Vec::new(),
            voters: None,
            later_voters: None,
            vote_alone: None,
            copy_documents: None,
            servers: Tokens::default(),
            trust_writers: false,
            engine: None,
            limits: RelayLimits::default(),
            documents_max: 10_000,
            documents_open_max: 16_384,
            memory_bytes: None,
            documents_memory_bytes: None,
            requests_memory_bytes: None,
            document_idle_seconds: 60,
            document_sleep_ms: 10_000,
            sockets_max: 16_384,
            document_sockets_max: 1_024,
            document_bytes_max: None,
            source: Source::default(),
        }
    }
}
