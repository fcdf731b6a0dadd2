//! Stores the documents of a device in one SQLite file, and tracks which of them are unsent.
//!
//! Each unsent document has a *mark* in the store's table of what is due, so that it is sent after a restart, too.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crdt_core::clocks::DotSet;

use super::conflicts::Unheard;
use super::registry::Claim;
use crate::backends::log::document::DocumentStorage;
use crate::backends::log::{Backend as _, Catalog as _, Done, Outbox as _, Stored, WriteMetadata, wait};
use crate::backends::sqlite::{Host, Sqlite, file};
use crate::drive::core::any::AnyReplica;
use crate::drive::core::disk::{self, Committed};
use crate::drive::core::watch::Watch;
use crate::drive::node::error::Error;
use crate::persistence::{Batch, Loaded, LogRecord, Snapshot, Storage};
use crate::primitives::{PeerId, ScopeId, StorageError};

/// It has no content, as a damaged one reads.
const MARK: Vec<u8> = Vec::new();

pub(super) struct Store {
    path: PathBuf,
    sqlite: Watch<Option<Arc<Sqlite>>>,
}

impl Store {
    /// Creates the folder if necessary, and opens the file at once, so that a failure shows here.
    pub(super) fn open(folder: &Path) -> Result<Self, Error> {
        std::fs::create_dir_all(folder).map_err(|error| StorageError::from(error).at(folder))?;
        let store = Self { path: file::path_in(folder), sqlite: Watch::default() };
        store.ask(|_| Ok(())).map(|()| store)
    }

    /// Runs `f` on the database, and adds the file's path to an error. After a failed flush, as on a full disk, it
    /// opens the file anew.
    pub(super) fn ask<T>(&self, f: impl FnOnce(Arc<Sqlite>) -> Stored<T>) -> Result<T, Error> {
        let sqlite = self.sqlite.update(|open| {
            open.take_if(|sqlite| sqlite.has_failed()).inspect(|failed| failed.close());
            match open {
                Some(sqlite) => Ok(Arc::clone(sqlite)),
                None => Sqlite::open(&self.path, Host::Device, Arc::new(true.into()))
                    .map(|new| Arc::clone(open.insert(Arc::new(new)))),
            }
        });
        Ok(self.named(sqlite.and_then(f))?)
    }

    fn named<T>(&self, outcome: Stored<T>) -> Result<T, StorageError> {
        outcome.map_err(|fault| StorageError::from(fault).at(&self.path))
    }

    pub(super) fn names(&self) -> Result<Vec<String>, Error> {
        Ok(self.ask(|sqlite| sqlite.list("", None, usize::MAX))?.into_iter().map(|listed| listed.name).collect())
    }

    pub(super) fn unsent(&self) -> Result<Vec<String>, Error> {
        let marked =
            BTreeSet::from_iter(self.ask(|sqlite| sqlite.due(None, usize::MAX))?.into_iter().map(|(id, _)| id));
        let names = if marked.is_empty() { Vec::new() } else { self.names()? };
        Ok(names.into_iter().filter(|name| marked.contains(&ScopeId::named(name))).collect())
    }

    pub(super) fn close(&self) {
        self.sqlite.update(Option::take).inspect(|sqlite| sqlite.close());
    }
}

/// What the server is known to have of an open document.
pub(super) struct Sent {
    sqlite: Arc<Sqlite>,
    id: ScopeId,
    dots: DotSet,
    /// Whether the store has the mark. A commit under way may add it.
    is_marked: bool,
}

impl Sent {
    /// Adds the dots that the server has sent or acknowledged on these links. Returns whether it has all that the replica has.
    pub(super) fn catch_up(&mut self, replica: &AnyReplica, links: &[PeerId]) -> bool {
        let unsent = replica.received().difference(&self.dots);
        for link in links {
            self.dots.union_with(&replica.held_by(*link, &unsent));
        }
        unsent.is_subset(&self.dots)
    }

    /// Removes the mark. The caller holds the replica, so the mark of any later edit is written after this one has gone.
    pub(super) fn unmark(&mut self) {
        if std::mem::take(&mut self.is_marked) {
            // This deletes the document's row among what is due. Nobody waits for the result.
            self.sqlite.delivered(self.id, MARK, Box::new(drop));
        }
    }
}

/// The store of one node.
pub(super) struct MarkingStorage {
    storage: DocumentStorage,
    pub(super) sent: Arc<Watch<Sent>>,
    /// Stored as the cursor of the document, which has no other use on a device.
    pub(super) unheard: Arc<Watch<Unheard>>,
    /// The last field, so the next one gets it after all is written.
    claim: Claim,
}

impl MarkingStorage {
    /// Opens the storage of a claimed document. A new one is created with its name, by which it is listed.
    pub(super) fn open(claim: Claim) -> Result<Self, Error> {
        let id = ScopeId::named(&claim.name);
        let is_marked = claim.registry.state.read(|state| state.unsent.contains_key(&claim.name));
        let (storage, sqlite) = claim.registry.store.ask(|sqlite| {
            // `lock` returns `None` if the store has no such document.
            let mut storage = DocumentStorage::lock(sqlite.clone(), id)?;
            if storage.is_none() {
                // The store keeps the name in the field `claims`, which is unrelated to a `Claim`.
                let metadata = WriteMetadata {
                    claims: Some(serde_json::json!({ "name": claim.name }).to_string().into()),
                    ..WriteMetadata::default()
                };
                wait(|done| {
                    storage = Some(DocumentStorage::create(sqlite.clone(), id, vec![Batch::default()], metadata, done))
                })?;
            }
            Ok((storage.expect("it was held or created"), sqlite))
        })?;

        let sent = Arc::new(Watch::new(Sent { sqlite, id, dots: DotSet::new(), is_marked }));
        Ok(Self { storage, sent, unheard: Arc::default(), claim })
    }

    /// Commits batches, and in the same transaction the mark that the document is unsent. Edits that the server has
    /// supplied need no mark.
    fn write(&mut self, batches: Vec<Batch>, done: Done<()>) {
        self.write_unheard();
        let marks = self.sent.read(|sent| batches.iter().any(|batch| !batch.received.is_subset(&sent.dots)));
        let sent = Arc::clone(&self.sent);
        let done = move |outcome| {
            sent.update(|sent| sent.is_marked |= marks);
            done(outcome);
        };
        self.storage.commit(
            batches,
            WriteMetadata { due: marks.then_some(MARK), ..WriteMetadata::default() },
            Box::new(done),
        );
    }

    /// Stores the conflicts that nobody has heard of yet, if they have changed. They are stored before the merges that
    /// have made them, as the document may keep no trace of their edits.
    fn write_unheard(&mut self) {
        if let Some(bytes) = self.unheard.update(Unheard::take_bytes) {
            self.storage.set_cursor(&bytes);
        }
    }

    fn store(&self) -> &Store {
        &self.claim.registry.store
    }
}

impl Drop for MarkingStorage {
    fn drop(&mut self) {
        self.write_unheard();
        // If this fails, the document still has its hidden edits.
        let _ = self.storage.settle();
    }
}

impl disk::Store for MarkingStorage {
    fn start_commit(&mut self, batches: Vec<Batch>, done: Committed) {
        let path = self.store().path.clone();
        self.write(batches, Box::new(|outcome| done(outcome.map_err(|fault| StorageError::from(fault).at(path)))));
    }

    fn settled(&mut self) -> &mut dyn Storage {
        // Whoever started that write hears of its failure.
        let _ = self.storage.settle();
        self
    }
}

impl Storage for MarkingStorage {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        let loaded = self.storage.load();
        self.unheard.update(|unheard| *unheard = Unheard::decode(&self.storage.cursor().unwrap_or_default()));
        self.store().named(loaded).inspect(|loaded| {
            self.sent.update(|sent| !sent.is_marked && sent.dots.union_with(&loaded.received));
        })
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        let outcome = wait(|done| self.write(batches.to_vec(), done));
        self.store().named(outcome)
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.store().named(self.storage.records(dots, bytes_max))
    }

    fn snapshot(&self) -> Result<Box<dyn Snapshot>, StorageError> {
        Ok(Box::new(self.store().named(self.storage.content())?))
    }

    fn path(&self) -> Option<&Path> {
        Some(&self.store().path)
    }
}
