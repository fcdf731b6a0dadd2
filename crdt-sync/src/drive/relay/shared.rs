//! Relays that share one store in PostgreSQL. This file has their settings and their start.

pub(super) mod commands;
pub(super) mod forward;

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use crdt_core::ReplicaId;
use serde::Deserialize;

use super::shelf::{DATABASE, Shelf};
use super::store::postgres::{Database, Leased};
use super::store::sqlite::file;
use super::store::{files, reason};
use super::{RelayConfig, RelayConfigError, voters};
use crate::drive::net::trust;
use crate::drive::net::websocket::Route;

/// A PostgreSQL database in place of the data folder. All relays with the same database are one service.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RelayPostgres {
    /// A `postgresql://` URL or a list of `key=value`, as for the [sequencer](crate::drive::sequencer::Postgres::new).
    pub url: String,
    /// Where the other relays reach this one, such as `wss://relay-1.internal:8787`. Default: where it listens. For `0.0.0.0`,
    /// that is the address from which it reaches the database.
    pub advertise: Option<String>,
    /// A PEM file with the authority that has signed the other relays' certificates. Default: those of the system.
    pub authority: Option<PathBuf>,
    /// The maximum number of connections to the database; at least 3. Default: 8.
    pub connections_max: usize,
    /// After how many seconds the others take over the documents of a silent relay. Default: 10.
    pub lease_seconds: u64,
}

impl Default for RelayPostgres {
    fn default() -> Self {
        Self { url: String::new(), advertise: None, authority: None, connections_max: 8, lease_seconds: 10 }
    }
}

/// The URL may hold a password.
impl fmt::Debug for RelayPostgres {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RelayPostgres").field("advertise", &self.advertise).finish_non_exhaustive()
    }
}

impl RelayPostgres {
    pub(super) fn mistake(&self, config: &RelayConfig) -> Option<String> {
        let why = if !voters::is_lone(config) || !voters::by_document(config).is_empty() {
            "with [postgres], the database shares the documents and decides commits: remove [[peers]], [engine] and `voters`"
        } else if !(3..=1_000).contains(&self.connections_max) || !(1..=3_600).contains(&self.lease_seconds) {
            "[postgres] needs `connections_max` from 3 to 1,000, and `lease_seconds` from 1 to 3,600"
        } else if config.tls.is_some() && !self.advertise.as_ref().is_some_and(|url| url.starts_with("wss://")) {
            "with [tls], [postgres] needs `advertise`: a wss:// URL of this relay alone, with a name that its certificate has"
        } else {
            return Route::from(self.advertise.clone()?).address().err().map(|error| format!("`advertise`: {error}"));
        };
        Some(why.to_owned())
    }
}

/// Tells the other relays where this one is. It may look up the database's name.
pub(super) fn advertise(database: &Database, mut listens: SocketAddr) {
    let address = database.config.advertise.clone().unwrap_or_else(|| {
        if listens.ip().is_unspecified() {
            listens.set_ip(database.local_ip(listens.is_ipv4()).unwrap_or(IpAddr::from([127, 0, 0, 1])));
        }
        format!("ws://{listens}")
    });
    tracing::info!(address, "other relays reach this one here");
    database.offer.update(|offer| offer.address = Some(address));
}

/// Connects. Also returns the id under which the database votes.
pub(super) fn shelf(database: Arc<Database>, config: &RelayConfig) -> Result<(Shelf, ReplicaId), RelayConfigError> {
    database.offer.update(|offer| offer.capacity = config.documents_open_max);
    let opened = Leased::open(database).and_then(|leased| Ok((leased.archive()?.tables.id()?, leased)));
    let (id, leased) = opened.map_err(|fault| RelayConfigError::Database(format!("{DATABASE}: {}", reason(&fault))))?;
    Ok((Shelf::with(Some(leased), config.data.clone(), config.documents_max), id))
}

/// The database of a relay that is about to start. This reads files, and does not connect.
pub(super) fn database(config: &RelayConfig) -> Result<Option<Arc<Database>>, RelayConfigError> {
    let Some(postgres) = &config.postgres else { return Ok(None) };
    if file::path_in(&config.data).exists() || files::list(&config.data).is_ok_and(|old| !old.is_empty()) {
        return Err(RelayConfigError::Contradiction(format!(
            "the documents in {} would open empty: run `crdt-relay documents backup FILE` without [postgres] and \
             `crdt-relay documents restore FILE` with it, then move that folder away",
            config.data.display()
        )));
    }
    if let Some(file) = &postgres.authority {
        std::fs::read(file)
            .and_then(|pem| trust::roots(&pem))
            .map_err(|error| RelayConfigError::File(file.clone(), error))?;
    }
    Database::new(postgres).map(Some).map_err(|why| RelayConfigError::Database(format!("[postgres]: {why}")))
}
