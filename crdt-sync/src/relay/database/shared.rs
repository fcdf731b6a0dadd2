//! What the repository does only if relays share it: it finds owners, and tells the others about this relay.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use crdt_core::ReplicaId;

use super::postgres::{Database, Leased, Member, Postgres, Reports};
use super::repository::{DATABASE, Repository};
use super::sqlite::file;
use super::{Stored, files, reason};
use crate::drive::net::trust;
use crate::primitives::{StorageError, StorageFault};
use crate::relay::config::{RelayConfig, RelayConfigError};

impl Repository {
    /// Opens the repository that `config` names: connects to the database and begins a lease, or creates the data
    /// folder. With a database, it also returns the replica id under which that store votes on commits.
    pub(crate) fn open(config: &RelayConfig) -> Result<(Arc<Self>, Option<ReplicaId>), RelayConfigError> {
        let Some(database) = database(config)? else {
            let made = crate::backends::permissions::create_folder(&config.data);
            let repository = made.and_then(|()| Self::new(config.data.clone(), config.documents_max));
            return Ok((
                Arc::new(repository.map_err(|error| RelayConfigError::File(config.data.clone(), error))?),
                None,
            ));
        };
        database.offer.update(|offer| offer.capacity = config.documents_open_max);
        let opened = Leased::open(database).and_then(|leased| Ok((leased.backend()?.tables.id()?, leased)));
        let (id, leased) =
            opened.map_err(|fault| RelayConfigError::Database(format!("{DATABASE}: {}", reason(&fault))))?;
        Ok((Arc::new(Self::from_parts(Some(leased), config.data.clone(), config.documents_max)), Some(id)))
    }

    /// Reads the files that the database needs, and does not connect.
    pub(crate) fn check(config: &RelayConfig) -> Result<(), RelayConfigError> {
        database(config).map(drop)
    }

    /// After how long others take over the documents of a silent relay. `None` if this relay has the store to itself.
    pub(crate) fn lease(&self) -> Option<Duration> {
        Some(self.database()?.lease)
    }

    /// The other relays that have a lease.
    pub(crate) fn others(&self) -> Vec<Member> {
        self.leased().and_then(|leased| leased.backend().ok()).map_or_default(|backend| backend.others())
    }

    /// What other relays show when they forward a client to this one.
    pub(crate) fn secret(&self) -> Option<&String> {
        Some(&self.database()?.secret)
    }

    /// Tells the other relays where this one is. It may look up the database's name.
    pub(crate) fn advertise(&self, mut listens: SocketAddr) {
        let Some(database) = self.database() else { return };
        let address = database.config.advertise.clone().unwrap_or_else(|| {
            if listens.ip().is_unspecified() {
                listens.set_ip(database.local_ip(listens.is_ipv4()).unwrap_or(IpAddr::from([127, 0, 0, 1])));
            }
            format!("ws://{listens}")
        });
        info!(address, "other relays reach this one here");
        database.offer.update(|offer| offer.address = Some(address));
    }

    /// Tells the other relays whether this one lacks the memory for more documents.
    pub(crate) fn set_full(&self, is_full: bool) {
        if let Some(database) = self.database() {
            database.offer.update(|offer| offer.is_full = is_full);
        }
    }

    /// Sets whether this relay declines new documents because the others can't reach it. While it does, documents
    /// without an owner go to other relays.
    pub(crate) fn set_withdrawn(&self, is_withdrawn: bool) {
        if let Some(database) = self.database() {
            database.offer.update(|offer| offer.is_withdrawn = is_withdrawn);
        }
    }

    /// Tells all relays which of them this one can't reach, by their secrets.
    pub(crate) fn report_unreachable(&self, secrets: &[String]) -> Result<(), StorageError> {
        self.under_lease(|backend| backend.report_unreachable(secrets))
    }

    /// Counts, for each relay's secret, the relays which report that they can't reach it.
    pub(crate) fn reports(&self) -> Result<Reports, StorageError> {
        self.under_lease(Postgres::reports)
    }

    /// Returns the number of documents that this relay owns.
    pub(crate) fn owned_len(&self) -> Result<usize, StorageError> {
        self.under_lease(|backend| Ok(backend.owned_len()))
    }

    /// Closes and frees all documents of this relay, which goes on under a new lease.
    pub(crate) fn give_up_lease(&self) -> Result<(), StorageError> {
        self.under_lease(|backend| {
            backend.give_up_lease();
            Ok(())
        })?;

        // Using the backend again begins the new lease, which frees the documents of the old one.
        self.under_lease(|_| Ok(()))
    }

    /// Calls `f` with the database's backend under the present lease, and begins a new lease if that has ended. Fails
    /// for a data folder.
    fn under_lease<T>(&self, f: impl FnOnce(&Postgres) -> Stored<T>) -> Result<T, StorageError> {
        self.with_path(self.leased().ok_or(StorageFault::Unsupported)?.backend().and_then(|backend| f(&backend)))
    }
}

/// Validates the table `[postgres]` and returns its database, not yet connected, or `None` if there is no such table.
/// Fails if the data folder still has documents, as they would open empty.
fn database(config: &RelayConfig) -> Result<Option<Arc<Database>>, RelayConfigError> {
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
