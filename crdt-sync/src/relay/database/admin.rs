//! The documents in a relay's data folder, for administration.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crdt_core::dot_store::DotStore as _;
use crdt_core::{Causal, Document};

use super::content::{Content, Replay};
use super::direct::{Deletion, Direct, Reading, store_of};
use super::entry::Entry;
use super::files::{self, Files};
use super::folder::at;
use super::sqlite::file;
use super::sqlite::tables::Tables;
use super::{Listed, Stored, Trust};
use crate::backends::permissions::{create_folder, give_to_folder_owner};
use crate::backends::redb::intact::state_of;
use crate::backends::redb::rescue::{free_name, intact_state, salvaged};
use crate::backends::redb::{RedbStorage, Rescued};
use crate::drive::core::any::AnyReplica;
use crate::drive::core::random::{fresh_id, fresh_seed};
use crate::model::{Erased, Holds, data_type};
use crate::primitives::{Config, NodeError, Now, ScopeId, StorageError, StorageFault};
use crate::relay::base::webhook_payload::WebhookPayload;
use crate::relay::config::{RelayConfig, RelayPostgres};

/// A document in a relay's data folder. You can use it while the relay runs, but changes to a document that the
/// relay has open fail with [`StorageFault::InUse`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct KeptDocument {
    /// The id.
    pub id: ScopeId,
    /// The name, if the configuration lists the document or a client has named it. It can't be computed from the id.
    pub name: Option<String>,
    /// The stored size in bytes.
    pub bytes: u64,
    /// The time of the last change, if it is known.
    pub changed: Option<SystemTime>,
    folder: PathBuf,
    postgres: Option<RelayPostgres>,
    has_webhook: bool,
}

impl RelayConfig {
    /// All documents in the data folder, the most recently changed first.
    ///
    /// # Errors
    /// If the data folder can't be read.
    pub fn kept(&self) -> io::Result<Vec<KeptDocument>> {
        let store = self.store();
        let mut kept = BTreeMap::new();
        let named: BTreeMap<_, _> = self.documents.keys().map(|name| (ScopeId::named(name), name)).collect();
        let mut add = |Listed { id, name, size_and_time }| {
            let name = named.get(&id).map(|name| (*name).clone()).or((!name.is_empty()).then_some(name));
            let (bytes, changed) = size_and_time.unzip();
            let folder = self.data.clone();
            let postgres = self.postgres.clone();
            let has_webhook = self.webhook.is_some();
            kept.insert(
                id,
                KeptDocument { id, name, bytes: bytes.unwrap_or(0), changed, folder, postgres, has_webhook },
            );
        };

        for id in store.folder().map(files::list).transpose()?.unwrap_or_default() {
            match std::fs::metadata(Files::of(&self.data, id).store) {
                Ok(about) => {
                    add(Listed { id, name: String::new(), size_and_time: Some((about.len(), about.modified()?)) })
                }
                // The relay has migrated it meanwhile.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }

        if store.exists().map_err(io::Error::other)? {
            store.list().map_err(io::Error::other)?.into_iter().for_each(add);
        }

        let mut kept = Vec::from_iter(kept.into_values());
        kept.sort_by_key(|document| std::cmp::Reverse(document.changed));
        Ok(kept)
    }

    pub(super) fn store(&self) -> Box<dyn Direct> {
        store_of(&self.data, self.postgres.as_ref())
    }

    /// [Checks](KeptDocument::check) many documents of this data folder, and reads what they share only once.
    ///
    /// # Errors
    /// If what they share is damaged. Otherwise each document has a result, in the same order.
    pub fn check_documents(&self, documents: &[KeptDocument]) -> Result<Vec<Result<(), StorageError>>, StorageError> {
        // These first: one that the relay migrates meanwhile is in the store by then.
        let mut results: Vec<_> =
            documents.iter().map(|document| document.own_file().map(RedbStorage::check)).collect();
        if results.iter().any(Option::is_none) {
            let store = self.store();
            store.check_newest()?;
            store.read_with(&mut |from| {
                for (document, result) in documents.iter().zip(&mut results) {
                    result.get_or_insert_with(|| check(from, document.id).map_err(at(store.path())));
                }
                Ok(())
            })?;
        }
        Ok(results.into_iter().flatten().collect())
    }
}

fn check(from: &dyn Reading, document: ScopeId) -> Stored<()> {
    from.replay(document).and(from.claims(document)).and(from.versions(document)).map(drop)
}

impl KeptDocument {
    /// Whether this text is the name or the id of the document.
    #[must_use]
    pub fn is_called(&self, text: &str) -> bool {
        ScopeId::named(text) == self.id || self.id.to_string() == text
    }

    /// Exports what readers see of the document, with a checksum. `Causal::decode` reads these bytes in Rust, `doc.merge` in
    /// JavaScript.
    ///
    /// # Errors
    /// If it can't be read.
    pub fn export(&self) -> Result<Vec<u8>, NodeError> {
        self.read_state(|state| state.shown_part(&Document::plain_shape(), None).encode_checked())
    }

    /// Like [`export`](Self::export), with hidden data and the fields that migrations have replaced.
    ///
    /// # Errors
    /// If it can't be read.
    pub fn export_with_hidden(&self) -> Result<Vec<u8>, NodeError> {
        self.read_state(Causal::encode_checked)
    }

    fn read_state<R>(&self, read: impl FnOnce(&Causal<Document>) -> R) -> Result<R, NodeError> {
        let store = self.store();
        let (loaded, path) = match self.own_file() {
            Some(file) => (RedbStorage::look(&file)?, file),
            None => (store.read(|from| Ok(from.replay(self.id)?.loaded()))?, store.path().to_owned()),
        };
        let opened = AnyReplica::open_as(
            data_type::<Document, _>(),
            loaded,
            Config::new(self.id),
            fresh_id(),
            fresh_seed(),
            Now::default(),
        );

        let replica = opened.map_err(|error| NodeError::Open { store: Some(path), error })?;
        Ok(read(<Erased as Holds<Document>>::as_state(replica.model_state())))
    }

    /// Reads the whole document with its versions, and verifies their checksums.
    ///
    /// # Errors
    /// If it is damaged.
    pub fn check(&self) -> Result<(), StorageError> {
        if let Some(file) = self.own_file() {
            return RedbStorage::check(file);
        }
        self.store().check_newest()?;
        self.store().read(|from| Ok(check(from, self.id)?))
    }

    /// Replaces a damaged document by an empty one, and keeps what is left of it in another file; see
    /// [`RedbStorage::rescue`]. Returns `None` and does nothing if the document is not damaged.
    ///
    /// # Errors
    /// If a relay has the document open, or the new file can't be written.
    pub fn rescue(&self) -> Result<Option<Rescued>, StorageError> {
        if let Some(file) = self.own_file() {
            let rescued = RedbStorage::rescue(&file)?;
            if rescued.is_some() {
                give_to_folder_owner(&file);
            }
            return Ok(rescued);
        }

        let mut rescued = None;
        self.store().change_with(self.id, &mut |store| {
            if let Err(StorageFault::Damaged(_)) = store.claims(self.id) {
                // Clients claim them again.
                store.drop_claims(self.id)?;
            }
            match store.replay(self.id) {
                Err(StorageFault::Damaged(_)) => {}
                read => return read.map(drop),
            }
            let remains = store.remains(self.id)?;
            store.replace(self.id, Content::default().encode(), false)?;
            rescued = Some(set_aside(&self.folder, self.id, &remains)?);
            Ok(())
        })?;
        Ok(rescued)
    }

    /// Adds to a rescued document the intact entries of the damaged file that nobody has sent since. Returns their
    /// number. Read [`RedbStorage::salvage`] for when to call this. If the lost part held a deletion that no peer or client
    /// has sent since, the deleted data comes back.
    ///
    /// # Errors
    /// If a relay has the document open, or the damaged file is missing or of another document.
    pub fn salvage(&self, damaged: &Path) -> Result<u64, StorageError> {
        if let Some(file) = self.own_file() {
            return RedbStorage::salvage::<Document>(file, damaged);
        }
        let found = self.intact(damaged).map_err(at(damaged))?;
        let mut added = 0;
        self.store().change_with(self.id, &mut |store| {
            let mut entries = store.replay(self.id)?.content().encode();
            let Some((batch, count)) = salvaged(&found, &replayed(&entries)?.loaded()) else { return Ok(()) };
            entries.push(Entry::of(batch).encode());
            added = count;
            store.replace(self.id, entries, true)
        })?;
        Ok(added)
    }

    /// Deletes the document for good, as `DELETE` of the HTTP API does. No client can bring it back, its name can never be
    /// used again, and peers delete it, too.
    ///
    /// # Errors
    /// As for [`drop_copy`](Self::drop_copy).
    pub fn delete_for_good(self) -> Result<(), StorageError> {
        let due = self.has_webhook.then(|| WebhookPayload::deleted(self.id, self.name.clone()).encode());
        self.store().delete(self.id, Deletion::ForGood { due })
    }

    /// Removes this store's copy of the document, to free its room or to restore it from a backup. A client or a peer that
    /// still has the document brings it back.
    ///
    /// # Errors
    /// If a relay has the document open, or a file can't be deleted. Also if a reader of the store, such as a backup, keeps the
    /// bytes in the files for ten minutes. They go with the next deletion then.
    pub fn drop_copy(self) -> Result<(), StorageError> {
        self.store().delete(self.id, Deletion::OfCopy)
    }

    fn store(&self) -> Box<dyn Direct> {
        store_of(&self.folder, self.postgres.as_ref())
    }

    /// The file of an earlier release, until the relay has migrated it.
    fn own_file(&self) -> Option<PathBuf> {
        Some(Files::of(self.store().folder()?, self.id)).filter(Files::is_unmigrated).map(|files| files.store)
    }

    /// What a damaged file of either kind still has of this document.
    fn intact(&self, damaged: &Path) -> Stored<Causal<Document>> {
        let connection = match file::connect_to_damaged(damaged) {
            Err(StorageFault::Foreign(_)) => return intact_state(damaged, Some(self.id)),
            connection => connection?,
        };
        let store = Tables::of_damaged(&connection)?;
        if let Ok(None) = store.head(self.id) {
            return Err(StorageFault::Foreign("it holds another scope".to_owned()));
        }
        state_of(&replayed(&store.remains(self.id, &store.tails().0)?)?.loaded().rows.into_iter().collect())
    }
}

/// Writes the readable entries of a damaged document to a new file in `folder`, from which they can be salvaged later.
/// Returns its path, and the number of live entries in it.
fn set_aside(folder: &Path, document: ScopeId, remains: &[Vec<u8>]) -> Stored<Rescued> {
    create_folder(folder)?;
    let entries = replayed(remains)?.loaded().live().len() as usize;
    let set_aside = free_name(&folder.join(document.to_string()))?;

    // Fill a new SQLite store under a temporary name. It gets its real name only once it is complete.
    let (new, ()) = file::make(&set_aside, folder, |connection| {
        let mut aside = Tables::write(connection)?;
        aside.create(document, remains, Trust::COPIED)?;
        aside.commit()
    })?;
    new.take_name(&set_aside)?;
    Ok(Rescued { entries, set_aside })
}

pub(crate) fn replayed(entries: &[Vec<u8>]) -> Stored<Replay> {
    let mut replay = Replay::default();
    entries.iter().try_for_each(|entry| replay.take(entry))?;
    Ok(replay)
}
