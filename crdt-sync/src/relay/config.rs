//! The configuration of a relay.

mod api;
mod engine;
mod environment;
mod memory;
mod postgres;
mod spelling;
pub(crate) mod tokens;
pub(crate) mod validation;
mod versions;
mod webhook;

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use crdt_core::ReplicaId;
use ipnet::IpNet;
use serde::Deserialize;
use serde::de::Error as _;

pub use self::api::RelayApi;
pub use self::engine::RelayEngine;
pub use self::postgres::RelayPostgres;
pub use self::tokens::Tokens;
pub use self::versions::{Audience, RelayVersions};
pub use self::webhook::RelayWebhook;
use crate::relay::base::memory_limit::MemoryLimit;
use crate::types::{ScopeId, Voters};

pub(crate) const ONE_VOTER: &str = "a relay can't vote alone by a list: remove `voters`, or name two voters or more";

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
    /// Whether a name that ends with `*`, in `documents` or in a signed token, stands for all names that begin like it.
    /// Default: false. A table with `*` in its name then gets a warning, and is refused if it seems to guard documents that are
    /// open. To accept it as one document's name, write `wildcards = false` in the text that you [parse](Self::parse).
    pub wildcards: bool,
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
    #[serde(deserialize_with = "relays")]
    pub voters: Option<Voters>,
    /// The ids that get a vote by a change of the voters. No client may use them. Default: none.
    #[serde(deserialize_with = "relays")]
    pub later_voters: Option<Voters>,
    /// Whether this relay's store is the only voter of the documents without `voters`. By default it is, unless somebody else
    /// has decided commits in the document. `true` takes those over, too.
    pub vote_alone: Option<bool>,
    /// Whether this relay copies all documents of its peers in the background. A voter always does. Default: if there are `voters`.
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
    /// In a text that you [parse](Self::parse), it also sets the defaults of `documents_memory_bytes` and `document_bytes_max`.
    pub memory_bytes: Option<u64>,
    /// While the open documents take more memory than this, by an estimate, those without clients are closed early. Then
    /// those with clients [sleep](Self::document_sleep_ms) early. Default: 512 MiB, or less if the process has under 2 GiB.
    pub documents_memory_bytes: u64,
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
    /// The [quota](crate::Replica::set_quota) of each document. A larger document still opens, and can shrink. Default: 128 MiB,
    /// or less if the process has under 2 GiB.
    pub document_bytes_max: u64,
    #[serde(skip)]
    pub(crate) source: Source,
}

/// Where a configuration was read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Source {
    pub(crate) has_file: bool,
    /// Whether `wildcards` was written out, and is not just the default.
    pub(crate) sets_wildcards: bool,
    /// About variables that may not do what was meant.
    pub(crate) warnings: Vec<String>,
}

/// The tokens that permit access to a document. If neither list is set, everybody who knows the name of the document may
/// read and write. An empty list admits nobody by itself, but signed tokens and the hook still may.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct DocumentAccess {
    /// Tokens that permit reading and writing.
    pub tokens: Tokens,
    /// Tokens that permit reading only.
    pub readers: Tokens,
    /// The voters of this document, if they are others than those of all documents.
    #[serde(deserialize_with = "relays")]
    pub voters: Option<Voters>,
}

/// An IP address, or a network such as `10.0.0.0/8`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Network(IpNet);

impl Network {
    /// Whether this address belongs to the network.
    #[must_use]
    pub fn contains(&self, address: std::net::IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }
}

impl TryFrom<String> for Network {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let one = text.parse().map(|address: std::net::IpAddr| IpNet::from(address));
        let network = one.or_else(|_| text.parse());
        network.map(Self).map_err(|_| format!("`{text}` is neither an address nor a network such as 10.0.0.0/8"))
    }
}

/// What `crdt-relay` logs to standard error.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RelayLog {
    /// The least important level that is logged.
    pub level: LogLevel,
    /// The format of the lines.
    pub format: LogFormat,
}

/// The importance of a log message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum LogLevel {
    /// A failure that an operator has to look at, such as a failed store.
    Error,
    /// A possible problem.
    Warn,
    /// Clients that enter, leave or are refused.
    #[default]
    Info,
    /// The activity of each replica.
    Debug,
    /// Everything.
    Trace,
}

/// The format of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum LogFormat {
    /// Readable text.
    #[default]
    Text,
    /// One JSON object on each line.
    Json,
}

/// The files for TLS, in PEM format.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayTls {
    /// The certificate, followed by any intermediate certificates.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

/// How to verify signed tokens (JSON Web Tokens).
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct SignedTokens {
    /// The signature algorithm.
    pub algorithm: TokenAlgorithm,
    /// The file with the secret (for HS256), with public keys in PEM format, or with a JWK or JWK Set.
    #[serde(default)]
    pub key: PathBuf,
    /// In place of `key`: what that file would hold, for hosts that have only environment variables.
    #[serde(default)]
    pub secret: Tokens,
    /// Only tokens for this audience (`aud`) are valid. If it is not set, only tokens without an audience are.
    pub audience: Option<String>,
    /// If this is set, only tokens of this issuer (`iss`) are valid.
    pub issuer: Option<String>,
}

/// A signature algorithm for JSON Web Tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub enum TokenAlgorithm {
    /// HMAC with a shared secret of at least 32 bytes.
    HS256,
    /// An Ed25519 key.
    EdDSA,
    /// An ECDSA key on the curve P-256.
    ES256,
    /// An RSA key of at least 2048 bits.
    RS256,
}

/// An HTTP endpoint that the relay asks what a client may do.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayHook {
    /// The URL, which begins with `http://` or `https://`.
    pub url: String,
    /// A PEM file with the certificates of the authority that signed the server's certificate. Default: those of the
    /// system, and the usual public ones.
    pub authority: Option<PathBuf>,
    /// After how many seconds the relay asks about an open connection again. With 0, it asks only after a reload, or if an admin
    /// wants that. Default: 300.
    pub recheck_seconds: Option<u32>,
}

/// Another relay. Both name each other, with the same tokens; one of them may also name itself, so all relays can share one
/// file. All documents share one socket to it.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayPeer {
    /// Its address and port, such as `relay-2.internal:8787`, or its URL. Only `wss://` is encrypted.
    pub address: String,
    /// A PEM file with the authority that signed its certificate. Default: the authorities of the system.
    pub authority: Option<PathBuf>,
    /// Tokens that open every document, for relays only. This relay shows the first one to the peer, and lets in whoever
    /// shows any of them. So a token can be replaced without an interruption.
    pub tokens: Tokens,
}

/// Limits for each client. A connection counts towards both.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RelayLimits {
    /// For all strangers at one address together, and for each user who has signed in. For IPv6, a /64 network counts as one
    /// address. Admins and `servers` have no such limits.
    pub address: ClientLimits,
    /// For all connections with one token together. All signed tokens of one user (`sub`) count as one token. Default:
    /// no limits.
    #[serde(deserialize_with = "of_token")]
    pub token: ClientLimits,
}

/// What a client may use. Connections and documents above these limits are refused. Above the limits on bytes and
/// edits, the relay reads from the client more slowly.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct ClientLimits {
    /// Connections at the same time.
    pub sockets_max: usize,
    /// Documents open at the same time.
    pub documents_max: usize,
    /// Documents that the client creates.
    pub new_documents_per_minute: u64,
    /// Bytes that the client sends.
    pub bytes_per_second: u64,
    /// Edits that the client sends. Edits made within 5 ms count as one.
    pub edits_per_second: u64,
}

impl ClientLimits {
    pub(crate) const NONE: Self = Self {
        sockets_max: usize::MAX,
        documents_max: usize::MAX,
        new_documents_per_minute: u64::MAX,
        bytes_per_second: u64::MAX,
        edits_per_second: u64::MAX,
    };
}

/// The default limits for one address.
impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            sockets_max: 1_024,
            documents_max: 256,
            new_documents_per_minute: 600,
            bytes_per_second: 16 << 20,
            edits_per_second: 10_000,
        }
    }
}

impl Default for RelayLimits {
    fn default() -> Self {
        Self { address: ClientLimits::default(), token: ClientLimits::NONE }
    }
}

/// Relays by their ids.
fn relays<'d, D: serde::Deserializer<'d>>(from: D) -> Result<Option<Voters>, D::Error> {
    let ids: Result<Vec<ReplicaId>, _> = Vec::<String>::deserialize(from)?.iter().map(|id| id.parse()).collect();
    let ids =
        ids.map_err(|_| D::Error::custom("`voters` has to list the ids of relays, as `crdt-relay --id` prints them"));
    Voters::new(ids?).map(Some).map_err(D::Error::custom)
}

/// What is not said of a token has no limit: many people may share one.
fn of_token<'d, D: serde::Deserializer<'d>>(from: D) -> Result<ClientLimits, D::Error> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Said {
        sockets_max: Option<usize>,
        documents_max: Option<usize>,
        new_documents_per_minute: Option<u64>,
        bytes_per_second: Option<u64>,
        edits_per_second: Option<u64>,
    }

    let said = Said::deserialize(from)?;
    let none = ClientLimits::NONE;
    Ok(ClientLimits {
        sockets_max: said.sockets_max.unwrap_or(none.sockets_max),
        documents_max: said.documents_max.unwrap_or(none.documents_max),
        new_documents_per_minute: said.new_documents_per_minute.unwrap_or(none.new_documents_per_minute),
        bytes_per_second: said.bytes_per_second.unwrap_or(none.bytes_per_second),
        edits_per_second: said.edits_per_second.unwrap_or(none.edits_per_second),
    })
}

/// A configuration is invalid. Nothing was changed.
#[derive(Debug)]
#[non_exhaustive]
pub enum RelayConfigError {
    /// The text can't be parsed. The message names the line.
    Text(String),
    /// A file or folder can't be used.
    File(PathBuf, io::Error),
    /// The settings contradict each other.
    Contradiction(String),
    /// The database can't be used.
    Database(String),
}

impl fmt::Display for RelayConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(why) | Self::Contradiction(why) | Self::Database(why) => f.write_str(why),
            Self::File(path, error) => write!(f, "{}: {error}", path.display()),
        }
    }
}

impl std::error::Error for RelayConfigError {}

impl Default for RelayConfig {
    fn default() -> Self {
        let memory = MemoryLimit::detect();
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
            wildcards: false,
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
            documents_memory_bytes: memory.documents(),
            requests_memory_bytes: None,
            document_idle_seconds: 60,
            document_sleep_ms: 10_000,
            sockets_max: 16_384,
            document_sockets_max: 1_024,
            document_bytes_max: memory.quota(),
            source: Source::default(),
        }
    }
}

impl RelayConfig {
    /// Parses the text of a configuration file.
    ///
    /// # Errors
    /// If the text is not valid TOML, or contains an unknown setting. The error names the line but does not repeat
    /// values, because they may be secret tokens.
    pub fn parse(text: &str) -> Result<Self, RelayConfigError> {
        let parsed = toml::Deserializer::parse(text).and_then(|from| Self::deserialize(spelling::AnySpelling(from)));
        let mut config = parsed.map_err(|error| {
            let line = error.span().map(|span| 1 + text[..span.start.min(text.len())].matches('\n').count());
            let place = line.map_or(String::new(), |line| format!("line {line}: "));
            RelayConfigError::Text(place + &without_value(error.message()))
        })?;
        config.source.sets_wildcards = text.parse().is_ok_and(|table: toml::Table| table.contains_key("wildcards"));
        config.follow_memory(&text.parse().unwrap_or_default());
        Ok(config)
    }

    /// Reads a configuration file. Paths in it are relative to its folder.
    ///
    /// # Errors
    /// If the file can't be read, and as [`parse`](Self::parse).
    pub fn read(path: &Path) -> Result<Self, RelayConfigError> {
        Self::read_with(path, &Self::parse)
    }

    pub(crate) fn read_with(
        path: &Path,
        parse: &dyn Fn(&str) -> Result<Self, RelayConfigError>,
    ) -> Result<Self, RelayConfigError> {
        let text = std::fs::read_to_string(path).map_err(|error| RelayConfigError::File(path.to_owned(), error))?;
        if text.trim_start_matches('\u{feff}').trim().is_empty() {
            return Err(RelayConfigError::Text(format!("{} is empty; for the defaults, name no file", path.display())));
        }

        let mut config =
            parse(&text).map_err(|error| RelayConfigError::Text(format!("{}: {error}", path.display())))?;
        config.source.has_file = true;
        let folder = path.parent().unwrap_or(Path::new(""));
        let mut files = vec![&mut config.data];
        files.extend(config.tls.as_mut().into_iter().flat_map(|tls| [&mut tls.certificate, &mut tls.key]));
        files.extend(config.signed_tokens.as_mut().map(|tokens| &mut tokens.key).filter(|key| *key != Path::new("")));
        files.extend(config.webhook.as_mut().and_then(|webhook| webhook.authority.as_mut()));
        files.extend(config.postgres.as_mut().and_then(|postgres| postgres.authority.as_mut()));
        files.extend(config.hook.as_mut().and_then(|hook| hook.authority.as_mut()));
        files.extend(config.peers.iter_mut().filter_map(|peer| peer.authority.as_mut()));
        files.extend(config.engine.iter_mut().flat_map(RelayEngine::files));

        for file in files {
            *file = folder.join(&*file);
        }
        Ok(config)
    }

    /// Checks that the settings fit together. Does not read the files that they name; see
    /// [`Relay::check`](super::Relay::check).
    ///
    /// # Errors
    /// If no client could access any document, a token can be guessed, a limit is 0, the hook's URL is not an HTTP URL, a peer
    /// has no URL despite TLS, `[engine]` is invalid, or a relay that votes could not reach the others.
    pub fn check(&self) -> Result<(), RelayConfigError> {
        let no = |why: String| Err(RelayConfigError::Contradiction(why));
        if !self.has_access_rules() && !self.allows_others() {
            return no("nobody could enter any document: add a table such as [documents.NAME], or set `others = true`"
                .to_owned());
        }
        if let Some(mistake) = validation::find(self) {
            return no(mistake);
        }

        let clients = [&self.limits.address, &self.limits.token];
        let none = |limits: &&ClientLimits| {
            let rates = [limits.new_documents_per_minute, limits.bytes_per_second, limits.edits_per_second];
            limits.sockets_max == 0 || limits.documents_max == 0 || rates.contains(&0)
        };
        let totals = [self.documents_max, self.documents_open_max, self.sockets_max, self.document_sockets_max];
        if totals.contains(&0) || self.document_bytes_max == 0 || clients.iter().any(none) {
            return no("a limit must not be 0: raise it, or remove it to get the default".to_owned());
        }

        if self.memory_bytes.is_some_and(|bytes| bytes < memory::MEMORY_BYTES_MIN) {
            return no("`memory_bytes` is in bytes, and must be at least 32 MiB".to_owned());
        }

        let is_weak = |peer: &RelayPeer| peer.tokens.is_empty() || peer.tokens.iter().any(|token| token.len() < 16);
        if let Some(peer) = self.peers.iter().find(|peer| is_weak(peer)) {
            return no(format!(
                "the peer {} needs a token of at least 16 characters, as it opens every document",
                peer.address
            ));
        }

        if self.tls.is_some() && self.peers.iter().any(|peer| !peer.address.contains("://")) {
            return no(
                "with [tls], write the address of each peer as wss://HOST:PORT, or as ws://HOST:PORT if it has no TLS"
                    .to_owned(),
            );
        }

        if self.vote_alone == Some(true) && !self.is_lone() {
            return no(
                "relays that share documents can't each vote alone: remove `vote_alone`, and set `voters`".to_owned()
            );
        }

        // With `servers`, the voters need not be relays.
        for voters in self.voters_by_document().into_values().filter(|_| self.servers.is_empty()) {
            let count = voters.ids().len();
            if count == 1 {
                return no(ONE_VOTER.to_owned());
            }
            if self.peers.len() + 1 < count {
                return no(format!(
                    "{count} relays vote, and [[peers]] lists {}: voters have to be linked with each other",
                    self.peers.len()
                ));
            }
        }

        self.engine.iter().try_for_each(|engine| engine.without_files().map(drop))?;
        match &self.hook {
            Some(hook) if !crate::relay::base::origin::is_http_url(&hook.url) => {
                no("the url of the hook must begin with http:// or https://, and have a valid host and port".to_owned())
            }
            _ => Ok(()),
        }
    }

    /// Whether no other relay has a store with the same documents.
    pub(crate) fn is_lone(&self) -> bool {
        self.peers.is_empty() && self.engine.is_none()
    }

    /// The voters of single documents, and under `None` those of all others.
    pub(crate) fn voters_by_document(&self) -> BTreeMap<Option<ScopeId>, Voters> {
        let of_one = self.documents.iter().map(|(name, document)| (Some(ScopeId::named(name)), &document.voters));
        let all = of_one.chain([(None, &self.voters)]);
        all.filter_map(|(document, voters)| Some((document, voters.clone()?))).collect()
    }

    /// The tables of `documents` that stand for a prefix.
    pub(crate) fn prefixes(&self) -> impl Iterator<Item = (&str, &DocumentAccess)> {
        self.documents
            .iter()
            .filter(|_| self.wildcards)
            .filter_map(|(name, access)| Some((name.strip_suffix('*')?, access)))
    }

    fn has_access_rules(&self) -> bool {
        let has_tokens = self.servers.is_set() || self.api.as_ref().is_some_and(|api| api.admins.is_set());
        has_tokens || !self.documents.is_empty() || self.signed_tokens.is_some() || self.hook.is_some()
    }

    /// A proxy on this computer may look like any local client. So only a relay that nobody has set up admits those by default.
    pub(crate) fn allows_others(&self) -> bool {
        let is_set_up = self.source.has_file || self.postgres.is_some() || self.has_access_rules();
        self.others.unwrap_or(self.address.ip().is_loopback() && !is_set_up)
    }
}

/// An error message without the value that it is about.
pub(crate) fn without_value(message: &str) -> String {
    let kinds =
        [("string \"", "text"), ("integer `", "number"), ("floating point `", "number"), ("variant `", "value")];
    let found = kinds.iter().filter_map(|(mark, kind)| Some((message.find(mark)?, kind))).min();
    let Some((at, kind)) = found else { return message.trim_end().to_owned() };
    let expected = message.rfind(", expected").map_or("", |from| &message[from..]);
    format!("{}{kind}{expected}", &message[..at]).trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_means_nothing_is_named() {
        let error = RelayConfig::parse("others = true\naddres = '127.0.0.1:1'").unwrap_err().to_string();
        assert!(error.contains("addres") && error.contains("line 2"), "{error}");
        assert!(RelayConfig::parse("address = '0.0.0.0:1'").unwrap().check().is_err(), "nobody could enter");
    }

    #[test]
    fn no_error_and_no_debug_text_repeats_a_token() {
        let wrong = [
            "[documents]\na = 'sesame'",
            "[documents.a]\ntokens = [['sesame']]",
            "[documents.a]\ntokens = ['sesame'",
            "[documents.a]\ntokens = { sesame = 1, b = 'sesame' }",
            "[documents.a]\nreaders = 'sesame' 'sesame'",
        ];
        for text in wrong {
            let error = RelayConfig::parse(text).unwrap_err().to_string();
            assert!(error.contains("line 2") && !error.contains("sesame"), "{error}");
        }
        let config = RelayConfig::parse("[documents.a]\ntokens = 'sesame'").unwrap();
        assert!(config.documents["a"].tokens.contain("sesame") && !format!("{config:?}").contains("sesame"));
    }

    #[test]
    fn a_peer_needs_a_token_that_nobody_guesses() {
        let check = |tokens: &str| {
            let text = format!("[[peers]]\naddress = 'relay-2:8787'\ntokens = {tokens}");
            RelayConfig::parse(&text).unwrap().check().map_err(|error| error.to_string())
        };
        assert_eq!(check("'7c1e5a9d3b8f4026c7e1'"), Ok(()));
        for weak in ["[]", "'sesame'", "['7c1e5a9d3b8f4026c7e1', 'sesame']"] {
            let error = check(weak).unwrap_err();
            assert!(error.contains("relay-2:8787") && !error.contains("sesame"), "{error}");
        }
    }

    #[test]
    fn voters_that_could_not_reach_each_other_are_refused() {
        let peer = "[[peers]]\naddress = 'b:1'\ntokens = '7c1e5a9d3b8f4026c7e1'\n";
        let check = |voters: u128, place: &str, peers: usize| {
            let ids: Vec<String> = (1..=voters).map(|id| ReplicaId::from_u128(id).to_string()).collect();
            let text = format!("{place}\nvoters = {ids:?}\n{}", peer.repeat(peers));
            RelayConfig::parse(&text).unwrap().check().map_err(|error| error.to_string())
        };
        for place in ["", "[documents.a]"] {
            assert_eq!((check(3, place, 2), check(3, place, 3)), (Ok(()), Ok(())), "a relay may list itself");
            assert!(check(3, place, 1).unwrap_err().contains("3 relays vote"));
            assert!(check(1, place, 2).unwrap_err().contains("alone"));
        }

        for wrong in ["['relay-1']", "[]", "'all'"] {
            let error = RelayConfig::parse(&format!("others = true\nvoters = {wrong}")).unwrap_err().to_string();
            assert!(error.contains("line 2"), "{error}");
        }
    }

    #[test]
    fn with_tls_a_peer_needs_a_url() {
        let text = "[tls]\ncertificate = 'a'\nkey = 'b'\n[[peers]]\naddress = 'b:1'\ntokens = '7c1e5a9d3b8f4026c7e1'";
        let error = RelayConfig::parse(text).unwrap().check().unwrap_err().to_string();
        assert!(error.contains("wss://"), "{error}");
    }

    #[test]
    fn what_is_not_said_of_a_token_has_no_limit() {
        let config = RelayConfig::parse("[limits.token]\nsockets_max = 5\n[limits.address]\nsockets_max = 6").unwrap();
        assert_eq!((config.limits.token.sockets_max, config.limits.address.sockets_max), (5, 6));
        assert_eq!((config.limits.token.documents_max, config.limits.address.documents_max), (usize::MAX, 256));
    }

    #[test]
    fn proxies_are_addresses_and_networks() {
        let config = RelayConfig::parse("proxies = ['10.0.0.0/8', '::1']").unwrap();
        let is_proxy = |address: &str| config.proxies.iter().any(|proxy| proxy.contains(address.parse().unwrap()));
        assert!(is_proxy("10.1.2.3") && is_proxy("::ffff:10.1.2.3") && is_proxy("::1"));
        assert!(!is_proxy("11.1.2.3") && !is_proxy("::2"));
        assert!(RelayConfig::parse("proxies = ['somewhere']").unwrap_err().to_string().contains("line 1"));
    }
}
