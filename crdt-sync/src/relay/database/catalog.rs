//! What relays with a data folder each need of it to compare their documents.
//!
//! They compare their frontiers, to find the documents in which one relay lacks edits of another.

use std::collections::BTreeSet;
use std::path::Path;

use crdt_core::clocks::DotSet;

use super::content::Replay;
use super::entry::Entry;
use super::folder::{look, whole};
use super::repository::Repository;
use super::sqlite::tables::{Tables, Tails};
use super::sqlite::{Host, Sqlite, file};
use super::{Stored, Trust};
use crate::persistence::Batch;
use crate::primitives::{ScopeId, StorageError, StorageFault};

/// The store at one moment.
pub(crate) struct Catalog<'s> {
    store: &'s Tables<'s>,
    tails: &'s Tails,
}

impl Catalog<'_> {
    /// Reads which edits a stored document has, without loading its data: its received dots and its frontier. Returns
    /// `None` if the store lacks it. For one that is damaged or of a newer release, both sets are empty.
    pub(crate) fn peek(&self, document: ScopeId) -> Stored<Option<(DotSet, DotSet)>> {
        let mut sets = Replay::default();
        // Without the rows and the log, a document of any size fits in memory.
        let mut take = |_: u64, bytes: &[u8]| -> Stored<()> {
            let Batch { received, withdrawn, frontier, .. } = Entry::decode(bytes)?.batch;
            sets.apply(Entry::of(Batch { received, withdrawn, frontier, ..Batch::default() }));
            Ok(())
        };

        // A document is stored if it has a *head*, its row of metadata. `Foreign` means that a newer release wrote it.
        let head = self.store.head(document);
        match head.and_then(|head| head.map(|_| self.store.scan(document, self.tails, &mut take)).transpose()) {
            Ok(found) => Ok(found.map(|()| sets.loaded()).map(|loaded| (loaded.received, loaded.frontier))),
            Err(StorageFault::Damaged(_) | StorageFault::Foreign(_)) => Ok(Some(Default::default())),
            Err(fault) => Err(fault),
        }
    }

    pub(crate) fn has_tombstone(&self, document: ScopeId) -> Stored<bool> {
        self.store.has_tombstone(document)
    }

    /// Whether an operator has deleted the document from this store alone.
    pub(crate) fn was_dropped(&self, document: ScopeId) -> Stored<bool> {
        self.store.was_dropped(document)
    }

    /// It changes whenever the store may have gone back in time.
    pub(crate) fn epoch(&self) -> u64 {
        self.store.state.epoch
    }

    /// Whether the store was not copied or put back since that epoch.
    pub(crate) fn is_original(&self, epoch: u64) -> bool {
        !matches!(self.store.state.trust(epoch), Trust::Copied { .. })
    }

    /// Whether it has a document that was not copied into it.
    pub(crate) fn has_served(&self) -> bool {
        let is_own =
            |document| self.store.head(document).ok().flatten().is_some_and(|head| self.is_original(head.epoch));
        self.store.documents().0.into_iter().any(is_own)
    }

    pub(crate) fn membership(&self) -> Stored<Option<Vec<u8>>> {
        self.store.membership()
    }
}

impl Repository {
    pub(crate) fn catalog<R>(
        &self,
        f: impl FnOnce(&Catalog<'_>) -> Result<R, StorageError>,
    ) -> Result<R, StorageError> {
        look(&file::path_in(self.folder()), |moment| f(&Catalog { store: &moment.tables, tails: &moment.tails }))
    }

    /// With those that were deleted for good.
    pub(crate) fn all_documents(&self) -> Result<BTreeSet<ScopeId>, StorageError> {
        let mut all = self.unmigrated();
        self.catalog(|Catalog { store, .. }| {
            all.extend(whole(store.documents())?.into_iter().chain(store.tombstones().0));
            Ok(all)
        })
    }

    /// Lists the documents that a command has deleted for good, also while this relay ran.
    pub(crate) fn deleted_by_command(&self) -> Result<Vec<ScopeId>, StorageError> {
        let connection = file::connect(&file::path_in(self.folder()))?;
        Ok(Tables::read(&connection)?.deleted_by_command()?)
    }

    pub(crate) fn never_had(&self, document: ScopeId) -> bool {
        let was_dropped =
            || file::connect(&file::path_in(self.folder())).and_then(|open| Tables::read(&open)?.was_dropped(document));
        matches!(self.has(document), Ok(false)) && matches!(was_dropped(), Ok(false))
    }
}

pub(crate) fn set_membership(folder: &Path, membership: &[u8]) -> Stored<()> {
    let connection = file::connect(&file::path_in(folder))?;
    let store = Tables::write(&connection)?;
    store.set_membership(membership)?;
    store.commit()
}

/// Calls `f` while no relay can open the folder. Fails with `InUse` if one has.
pub(crate) fn while_stopped(folder: &Path, f: impl FnOnce() -> Stored<()>) -> Result<(), StorageError> {
    let path = file::path_in(folder);
    Sqlite::open(&path, Host::Relay, Default::default())
        .and_then(|_alone| f())
        .map_err(|fault| StorageError::from(fault).at(path))
}
