//! The data folder or the database: which documents it has, and room for how many more.
//!
//! A document is stored from its first edit on, so whoever only looks leaves nothing behind. Where this relay votes, it is stored
//! from the first promise on: a vote that is forgotten may decide twice.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use crdt_core::DotSet;

use super::annex::{Annex, Annexes};
use super::claims::Claims;
use super::store::document::Shelved;
use super::store::files::{self, Files};
use super::store::postgres::{Database, Leased, Owner, Tenure};
use super::store::sqlite::{Sqlite, file, room};
use super::store::{Archive, Done, Stored, wait};
use super::versions::Versions;
use crate::drive::core::disk::{self, Committed};
use crate::drive::core::watch::Watch;
use crate::storage::parts::remove_if_there;
use crate::storage::{Batch, Loaded, LogRecord, Meta, RedbStorage, Snapshot, Stage, Storage};
use crate::terms::{ScopeId, StorageError, StorageFault};

/// What errors name in the place of a file.
pub(super) const DATABASE: &str = "[postgres]";

pub(super) struct Shelf {
    folder: PathBuf,
    path: Arc<Path>,
    documents_max: usize,
    /// It is opened when it is needed, and again after it has failed.
    archive: Mutex<Option<Arc<dyn Archive>>>,
    /// In its place.
    shared: Option<Leased>,
    is_closed: AtomicBool,
    has_failed: AtomicBool,
    /// The open documents that are not stored yet.
    promised: Arc<Watch<BTreeSet<ScopeId>>>,
    /// Documents that have a file of an earlier release.
    unmigrated: Watch<BTreeSet<ScopeId>>,
    migrating: Mutex<()>,
    pub(super) annexes: Arc<Annexes>,
    pub(super) versions: Arc<Versions>,
    /// Whether the archive overwrites the pages that it frees, so that data can be erased later.
    overwrites: Arc<AtomicBool>,
}

impl Shelf {
    pub(super) fn new(folder: PathBuf, documents_max: usize) -> std::io::Result<Self> {
        let unmigrated = Watch::new(files::list(&folder)?.into_iter().collect());
        Ok(Self { unmigrated, ..Self::with(None, folder, documents_max) })
    }

    pub(super) fn with(shared: Option<Leased>, folder: PathBuf, documents_max: usize) -> Self {
        Self {
            path: if shared.is_some() { Path::new(DATABASE).into() } else { file::path_in(&folder).into() },
            unmigrated: Watch::default(),
            shared,
            folder,
            documents_max,
            archive: Mutex::default(),
            is_closed: AtomicBool::new(false),
            has_failed: AtomicBool::new(false),
            promised: Arc::default(),
            migrating: Mutex::default(),
            annexes: Arc::default(),
            versions: Arc::default(),
            overwrites: Arc::default(),
        }
    }

    pub(super) fn follow(&self, config: &super::RelayConfig) {
        self.annexes.follow(config);
        self.versions.settings.update(|settings| *settings = config.versions);
        self.overwrites.store(config.versions.is_some(), Ordering::SeqCst);
    }

    pub(super) fn database(&self) -> Option<&Database> {
        Some(&self.shared.as_ref()?.database)
    }

    pub(super) fn find(&self, document: ScopeId) -> Result<Owner, StorageError> {
        self.named(
            self.shared.as_ref().ok_or(StorageFault::Unsupported)?.archive().and_then(|archive| archive.find(document)),
        )
    }

    /// Keeps other relays from a document. That takes nothing in a data folder.
    pub(super) fn own(&self, document: ScopeId) -> Result<Option<Tenure>, StorageError> {
        self.named(self.shared.as_ref().map(|shared| shared.archive()?.own(document)).transpose())
    }

    /// What was read under one lease must not be written under the next.
    pub(super) fn archive_of(&self, tenure: Option<&Tenure>) -> Stored<Arc<dyn Archive>> {
        tenure.map_or_else(|| self.archive(), |tenure| Ok(tenure.archive.clone()))
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    fn named<T>(&self, outcome: Stored<T>) -> Result<T, StorageError> {
        outcome.map_err(|fault| StorageError::from(fault).at(&*self.path))
    }

    /// Opens the archive, or makes it.
    pub(super) fn archive(&self) -> Stored<Arc<dyn Archive>> {
        if let Some(shared) = &self.shared {
            return Ok(shared.archive()?);
        }
        let mut archive = self.archive.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(failed) = archive.take_if(|archive| archive.has_failed()) {
            failed.close();
            self.has_failed.store(true, Ordering::SeqCst);
        }
        match &*archive {
            Some(open) => Ok(Arc::clone(open)),
            None if self.is_closed.load(Ordering::SeqCst) => Err(std::io::Error::other("the relay is closed").into()),
            None => Ok(Arc::clone(archive.insert(Arc::new(Sqlite::open(&self.path, Arc::clone(&self.overwrites))?)))),
        }
    }

    /// Asks the archive. If there is none yet, none is made, and the answer is the default.
    pub(super) fn ask<T: Default>(&self, f: impl FnOnce(Arc<dyn Archive>) -> Stored<T>) -> Result<T, StorageError> {
        let is_open = self.archive.lock().unwrap_or_else(PoisonError::into_inner).is_some();
        if is_open || self.shared.is_some() || self.named(file::exists(&self.path))? {
            self.named(self.archive().and_then(f))
        } else {
            Ok(T::default())
        }
    }

    pub(super) fn close(&self) {
        self.shared.iter().for_each(Leased::close);
        self.is_closed.store(true, Ordering::SeqCst);
        if let Some(archive) = self.archive.lock().unwrap_or_else(PoisonError::into_inner).take() {
            archive.close();
        }
    }

    /// Whether the archive was found to have failed since the last call.
    pub(super) fn take_failure(&self) -> bool {
        self.has_failed.swap(false, Ordering::SeqCst)
    }

    pub(super) fn is_archived(&self, document: ScopeId) -> Result<bool, StorageError> {
        Ok(!self.promised.read(|promised| promised.contains(&document)) && self.ask(|archive| archive.has(document))?)
    }

    pub(super) fn has(&self, document: ScopeId) -> Result<bool, StorageError> {
        Ok(Files::of(&self.folder, document).store.exists() || self.is_archived(document)?)
    }

    pub(super) fn count(&self) -> Result<usize, StorageError> {
        Ok(self.ask(|archive| archive.count())? + self.unmigrated.read(BTreeSet::len))
    }

    pub(super) fn unmigrated(&self) -> BTreeSet<ScopeId> {
        self.unmigrated.read(Clone::clone)
    }

    /// Moves the file of an earlier release into the archive, if the document has one.
    pub(super) fn migrate(&self, document: ScopeId) -> Result<(), StorageError> {
        let files = Files::of(&self.folder, document);
        if self.unmigrated.read(|all| all.contains(&document)) || files.is_unmigrated() {
            let _alone = self.migrating.lock().unwrap_or_else(PoisonError::into_inner);
            if files.is_unmigrated() {
                files.migrate(&*self.named(self.archive())?)?;
            }
            self.unmigrated.update(|all| all.remove(&document));
        }
        Ok(())
    }

    pub(super) fn is_buried(&self, document: ScopeId) -> Result<bool, StorageError> {
        self.ask(|archive| Ok(archive.tombstones(document, 1)? == [document]))
    }

    /// Deletes a closed document for good, with the files that earlier releases had of it.
    pub(super) fn bury(&self, document: ScopeId, due: Option<Vec<u8>>) -> Result<(), StorageError> {
        let (files, archive) = (Files::of(&self.folder, document), self.named(self.archive())?);
        let alone = self.migrating.lock().unwrap_or_else(PoisonError::into_inner);
        if files.is_unmigrated() {
            RedbStorage::delete(&files.store)?;
        }
        files.delete_remains()?;
        self.unmigrated.update(|all| all.remove(&document));
        drop(alone);
        self.named(wait(|done| archive.bury(document, due, done)))?;
        // Free pages and the write-ahead log still have its bytes.
        if self.path.exists() { self.named(room::shrink(&self.path)) } else { Ok(()) }
    }

    /// Leaves no bytes in the data folder of what a document's entries and versions have replaced.
    pub(super) fn scrub(&self, document: ScopeId) -> Result<(), StorageError> {
        if self.shared.is_none() {
            Files::of(&self.folder, document).delete_migrated()?;
        }
        self.ask(|archive| archive.scrub(document))
    }

    /// The store of a document; none if it would be one too many, or is buried.
    pub(super) fn take(self: &Arc<Self>, document: ScopeId) -> Result<Option<Store>, StorageError> {
        self.migrate(document)?;
        let tenure = self.own(document)?;
        let shelved = self.ask(|_| Shelved::hold(self.archive_of(tenure.as_ref())?, document))?;
        let annex = self.annexes.open(document);
        let mut store = Store { shelved, tenure, annex, document, said: None, room: None, shelf: Arc::clone(self) };
        if store.shelved.is_none() {
            if self.is_buried(document)? {
                return Ok(None);
            }
            // A marker without its store says that one is missing.
            let old = Files::of(&self.folder, document).store;
            if file::exists(&old).map_err(|fault| StorageError::from(fault).at(&old))? {
                let why =
                    "the document was migrated, but the store lacks it; restore it, or delete this file to start empty";
                return Err(StorageError::from(StorageFault::Damaged(why.to_owned())).at(old));
            }
            store.room = Some(Promise(Arc::clone(&self.promised), document));
            let promised = self.promised.update(|promised| {
                promised.insert(document);
                promised.len()
            });
            if promised + self.count()? > self.documents_max {
                return Ok(None);
            }
        }
        Ok(Some(store))
    }

    pub(super) fn claims(&self, document: ScopeId) -> Result<Claims, StorageError> {
        let files = Files::of(&self.folder, document);
        if let Some(read) = files.read_claims().transpose() {
            let advised =
                |error| StorageFault::Damaged(format!("{error}; this file has no edits, and may be moved away"));
            return read
                .and_then(|bytes| Claims::decode(&bytes))
                .map_err(|error| StorageError::from(advised(error)).at(files.claims));
        }
        self.ask(|archive| {
            Ok(archive.claims(document)?.map_or_else(|| Ok(Claims::default()), |bytes| Claims::decode(&bytes))?)
        })
    }

    pub(super) fn set_claims(&self, document: ScopeId, claims: Vec<u8>, done: Done<()>) {
        let old = Files::of(&self.folder, document).claims;
        match self.archive() {
            Ok(archive) => archive.set_claims(
                document,
                claims,
                Box::new(move |set| done(set.and_then(|()| Ok(remove_if_there(&old)?)))),
            ),
            Err(fault) => done(Err(fault)),
        }
    }
}

/// The store of one document.
pub(super) struct Store {
    /// `None` while there is nothing to keep but who writes.
    shelved: Option<Shelved>,
    /// It is dropped after the last write.
    pub(super) tenure: Option<Tenure>,
    annex: Annex,
    document: ScopeId,
    /// Who writes, until then.
    said: Option<Meta>,
    /// Its place among the documents, until then.
    room: Option<Promise>,
    shelf: Arc<Shelf>,
}

struct Promise(Arc<Watch<BTreeSet<ScopeId>>>, ScopeId);

impl Drop for Promise {
    fn drop(&mut self) {
        self.0.update(|promised| promised.remove(&self.1));
    }
}

/// Whether a batch says more than who writes.
fn is_worth_keeping(batch: &Batch) -> bool {
    let rows = !batch.put.is_empty() || !batch.remove.is_empty() || !batch.log_put.is_empty();
    let dots = !batch.seen.is_empty() || !batch.received.is_empty();
    // What a voter has promised may be about a document without edits.
    rows || dots || matches!(batch.stage, Some(Stage::Put(_))) || !batch.retired.is_empty() || batch.slot.is_some()
}

impl Store {
    /// Ends a write that stores nothing. It still proves that no other relay has taken the document over.
    fn confirm(&self, done: Done<()>) {
        match &self.tenure {
            Some(tenure) => tenure.confirm(done),
            None => done(Ok(())),
        }
    }

    fn write(&mut self, mut batches: Vec<Batch>, done: Done<()>) {
        let done = self.shelf.annexes.store_lag.of(done);
        if self.tenure.is_some() && batches.iter().all(Batch::is_empty) {
            return self.confirm(done);
        }
        let along = self.annex.write(&mut batches, self.shelved.is_none());
        if let Some(shelved) = &mut self.shelved {
            return shelved.commit(batches, along, done);
        }
        // Without it, the first write has failed.
        let Some(room) = self.room.take() else { return done(Err(StorageFault::Poisoned)) };
        batches.insert(0, Batch { meta: self.said.take(), ..Batch::default() });
        if !batches.iter().any(is_worth_keeping) {
            // The newest says all.
            (self.said, self.room) = (batches.into_iter().rev().find_map(|batch| batch.meta), Some(room));
            return self.confirm(done);
        }
        let done: Done<()> = Box::new(move |created| {
            drop(room);
            done(created);
        });
        match self.shelf.archive_of(self.tenure.as_ref()) {
            Ok(archive) => self.shelved = Some(Shelved::create(archive, self.document, batches, along, done)),
            Err(fault) => done(Err(fault)),
        }
    }
}

impl disk::Store for Store {
    fn start_commit(&mut self, batches: Vec<Batch>, done: Committed) {
        let path = Arc::clone(&self.shelf.path);
        self.write(
            batches,
            Box::new(move |outcome| done(outcome.map_err(|fault| StorageError::from(fault).at(&*path)))),
        );
    }

    fn settled(&mut self) -> &mut dyn Storage {
        // Whoever started that write hears of its failure.
        let _ = self.shelved.as_ref().map(Shelved::settle);
        self
    }
}

impl Storage for Store {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        self.shelf
            .named(self.shelved.as_mut().map_or_else(|| Ok(Loaded::default()), Shelved::load))
            .map(|loaded| self.annex.load(loaded))
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        let outcome = wait(|done| self.write(batches.to_vec(), done));
        self.shelf.named(outcome)
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.shelf.named(self.shelved.as_ref().map_or(Ok(Vec::new()), |shelved| shelved.records(dots, bytes_max)))
    }

    fn engine_cursor(&self) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(self.shelved.as_ref().and_then(Shelved::cursor))
    }

    fn set_engine_cursor(&mut self, cursor: &[u8]) -> Result<(), StorageError> {
        self.shelved.iter_mut().for_each(|shelved| shelved.set_cursor(cursor));
        Ok(())
    }

    fn snapshot(&self) -> Result<Box<dyn Snapshot>, StorageError> {
        Ok(Box::new(self.shelf.named(self.shelved.as_ref().ok_or(StorageFault::Unsupported)?.content())?))
    }

    fn path(&self) -> Option<&Path> {
        Some(&self.shelf.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It was said to be on disk, and dropped: a relay that was killed then voted again as if it had never done so.
    #[test]
    fn a_vote_on_a_document_without_edits_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let shelf = Arc::new(Shelf::new(folder.path().to_owned(), 2).unwrap());
        let document = ScopeId::named("orders");
        let vote = Some(vec![1, 2, 3]);
        let mut store = shelf.take(document).unwrap().unwrap();
        store.commit(&[Batch::default()]).unwrap();
        assert!(!shelf.has(document).unwrap(), "whoever only looks leaves nothing behind");
        store.commit(&[Batch { slot: vote.clone(), ..Batch::default() }]).unwrap();
        drop(store);
        assert_eq!(shelf.take(document).unwrap().unwrap().load().unwrap().slot, vote);
    }
}
