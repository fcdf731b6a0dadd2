//! The data folder or the database: which documents it has, and room for how many more.
//!
//! A document is stored from its first edit on, so whoever only looks leaves nothing behind. Where this relay votes, it is stored
//! from the first promise on: a vote that is forgotten may decide twice.
//!
//! The *backend* is the SQLite file or the PostgreSQL database that holds all documents. A document that was deleted
//! for good leaves a tombstone there. The *reserve* is disk space that is set aside, so that a deletion works on a full
//! disk.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use crdt_core::clocks::DotSet;

use super::claims::Claims;
use super::document::DocumentStorage;
use super::files::{self, Files};
use super::metadata::{Metadata, Name, SharedMetadata};
use super::postgres::{Database, Leased, Owner, Tenure};
use super::read_only::{self, Fallback, ReadOnlyDocument};
use super::sqlite::{Host, Sqlite, file, room};
use super::{Backend, Done, Stored, wait};
use crate::backends::files::remove_if_there;
use crate::backends::redb::RedbStorage;
use crate::drive::core::disk::{self, Committed};
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::persistence::{Batch, Loaded, LogRecord, Meta, Snapshot, Stage, Storage};
use crate::primitives::{ScopeId, StorageError, StorageFault};
use crate::relay::config::RelayConfig;

/// What errors name in the place of a file.
pub(crate) const DATABASE: &str = "[postgres]";

pub(crate) struct Repository {
    folder: PathBuf,
    path: Arc<Path>,
    documents_max: usize,
    /// It is opened when it is needed, and again after it has failed.
    backend: Mutex<Option<Arc<dyn Backend>>>,
    fallback: Fallback,
    /// The database, if relays share one. It replaces `backend` and `fallback`.
    shared: Option<Leased>,
    is_closed: AtomicBool,
    has_failed: AtomicBool,
    /// The open documents that are not stored yet.
    promised: Arc<Watch<BTreeSet<ScopeId>>>,
    /// Documents that have a file of an earlier release.
    unmigrated: Watch<BTreeSet<ScopeId>>,
    migrating: Mutex<()>,
    /// Whoever holds this may spend the reserve on the disk.
    deleting: Mutex<()>,
    pub(crate) metadata: Arc<SharedMetadata>,
    /// Whether the backend overwrites the pages that it frees, so that data can be erased later.
    overwrites: Arc<AtomicBool>,
}

impl Repository {
    /// Creates a repository on a data folder, and lists the documents that still have a file of an earlier release.
    pub(crate) fn new(folder: PathBuf, documents_max: usize) -> std::io::Result<Self> {
        let unmigrated = Watch::new(files::list(&folder)?.into_iter().collect());
        Ok(Self { unmigrated, ..Self::from_parts(None, folder, documents_max) })
    }

    /// Creates a repository on the database `shared`, or else on the data folder. It opens nothing, and does not look
    /// for files of earlier releases.
    pub(crate) fn from_parts(shared: Option<Leased>, folder: PathBuf, documents_max: usize) -> Self {
        Self {
            path: if shared.is_some() { Path::new(DATABASE).into() } else { file::path_in(&folder).into() },
            unmigrated: Watch::default(),
            shared,
            folder,
            documents_max,
            backend: Mutex::default(),
            fallback: Fallback::default(),
            is_closed: AtomicBool::new(false),
            has_failed: AtomicBool::new(false),
            promised: Arc::default(),
            migrating: Mutex::default(),
            deleting: Mutex::default(),
            metadata: Arc::default(),
            overwrites: Arc::default(),
        }
    }

    /// Applies the settings that a reload may change: whether writes queue webhooks, and whether freed pages are
    /// overwritten, which erasing data from saved versions needs.
    pub(crate) fn apply_config(&self, config: &RelayConfig) {
        self.metadata.follow(config);
        self.overwrites.store(config.versions.is_some(), Ordering::SeqCst);
    }

    pub(super) fn leased(&self) -> Option<&Leased> {
        self.shared.as_ref()
    }

    pub(super) fn database(&self) -> Option<&Database> {
        Some(&self.shared.as_ref()?.database)
    }

    /// Finds the relay that owns a document in the shared database. One without an owner goes to this relay, or to
    /// another if this one is full. Fails for a data folder.
    pub(crate) fn find(&self, document: ScopeId) -> Result<Owner, StorageError> {
        self.with_path(
            self.shared.as_ref().ok_or(StorageFault::Unsupported)?.backend().and_then(|backend| backend.find(document)),
        )
    }

    /// Makes this relay the owner of a document in the shared database, and fails if another one is. Returns `None` for
    /// a data folder, which no other relay uses.
    pub(crate) fn own(&self, document: ScopeId) -> Result<Option<Tenure>, StorageError> {
        self.with_path(self.shared.as_ref().map(|shared| shared.backend()?.own(document)).transpose())
    }

    /// What was read under one lease must not be written under the next.
    pub(crate) fn backend_of(&self, tenure: Option<&Tenure>) -> Stored<Arc<dyn Backend>> {
        tenure.map_or_else(|| self.backend(), |tenure| Ok(tenure.backend.clone()))
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Adds the path of the store to an error, so that its message names the place.
    pub(super) fn with_path<T>(&self, outcome: Stored<T>) -> Result<T, StorageError> {
        outcome.map_err(|fault| StorageError::from(fault).at(&*self.path))
    }

    /// Returns the backend, and opens or creates it if necessary. On a full disk, it is read-only.
    pub(crate) fn backend(&self) -> Stored<Arc<dyn Backend>> {
        self.open_backend(read_only::check_room)
    }

    /// Returns the backend without the check for free space, as a deletion has to make do with whatever room there is.
    fn backend_to_delete(&self) -> Stored<Arc<dyn Backend>> {
        self.open_backend(|_| Ok(()))
    }

    /// Returns the open backend, or opens it, also after it has failed. If `check_room` or the opening fails with an
    /// I/O error, an existing store is opened read-only instead, and the next call tries again.
    fn open_backend(&self, check_room: fn(&Path) -> std::io::Result<()>) -> Stored<Arc<dyn Backend>> {
        if let Some(shared) = &self.shared {
            return Ok(shared.backend()?);
        }

        let mut backend = self.backend.lock().unwrap_or_else(PoisonError::into_inner);

        // Close a backend that has failed, but hold a connection meanwhile. Closing the last one would delete the index
        // of the write-ahead log, and readers may find no room for a new one.
        let _connection = backend.take_if(|backend| backend.has_failed()).map(|failed| {
            let connection = file::connect(&self.path);
            failed.close();
            self.has_failed.store(true, Ordering::SeqCst);
            self.fallback.note_disruption();
            connection
        });

        match &*backend {
            Some(open) => Ok(Arc::clone(open)),
            None if self.is_closed.load(Ordering::SeqCst) => Err(std::io::Error::other("the relay is closed").into()),
            None => {
                // Opening the store for writing can still find the disk full after `check_room` has passed, so both
                // failures lead to the read-only mode.
                let open = |()| Sqlite::open(&self.path, Host::Relay, Arc::clone(&self.overwrites));
                let opened = match check_room(&self.path).map_err(StorageFault::from).and_then(open) {
                    Err(fault @ StorageFault::Io(_)) if self.path.exists() => {
                        // The read-only backend may spend the reserve only while no deletion does.
                        let alone = self.deleting.try_lock();
                        return self.fallback.start(&self.path, &fault, alone.is_ok());
                    }
                    opened => opened?,
                };

                // The store is writable. Restore the reserve, unless a deletion is spending it.
                self.fallback.end();
                if let Ok(_alone) = self.deleting.try_lock() {
                    room::keep_reserve(&self.path);
                }
                Ok(Arc::clone(backend.insert(Arc::new(opened))))
            }
        }
    }

    /// Returns true if the last use of the backend has found the disk full.
    pub(crate) fn is_read_only(&self) -> bool {
        self.fallback.is_active()
    }

    /// Returns true if the data folder's writer has just failed or come back, or is still gone. Each of those also
    /// closes documents which are intact.
    pub(crate) fn is_disrupted(&self) -> bool {
        // Asking the backend makes it notice a failure first.
        self.shared.is_none() && self.ask(|_| Ok(())).is_ok() && self.fallback.is_disrupted()
    }

    /// Calls `f` with the backend. If the data folder has no store yet, this returns `T::default()` instead, so that a
    /// mere question creates no file.
    pub(crate) fn ask<T: Default>(&self, f: impl FnOnce(Arc<dyn Backend>) -> Stored<T>) -> Result<T, StorageError> {
        let is_open = self.backend.lock().unwrap_or_else(PoisonError::into_inner).is_some();
        if is_open || self.shared.is_some() || self.with_path(file::exists(&self.path))? {
            self.with_path(self.backend().and_then(f))
        } else {
            Ok(T::default())
        }
    }

    /// Runs `f` on a thread that may block.
    pub(crate) async fn run<R: Send + 'static>(
        self: &Arc<Self>,
        f: impl FnOnce(&Self) -> Result<R, StorageError> + Send + 'static,
    ) -> Result<R, StorageError> {
        let repository = Arc::clone(self);
        tokio::task::spawn_blocking(move || f(&repository)).await.map_err(std::io::Error::other)?
    }

    /// Checks that the store opens, and that a data folder can be written to.
    pub(crate) fn probe(&self) -> Result<(), String> {
        if self.shared.is_none() {
            let probe = self.folder.join(format!("ready-{:x}.probe", u64::from_le_bytes(random())));
            let written = std::fs::write(&probe, "The relay writes this file to see whether it can.\n");
            let removed = written.and(std::fs::remove_file(&probe));
            removed.map_err(|error| format!("the data folder can't be written to: {error}"))?;
        }
        self.count().map_err(|error| error.to_string())?;
        if self.is_read_only() { Err(read_only::NO_ROOM.to_owned()) } else { Ok(()) }
    }

    /// A configuration with this store. A reload may have named another one, which is not in use yet.
    pub(crate) fn in_place_of(&self, config: &RelayConfig) -> RelayConfig {
        let postgres = self.database().map(|database| database.config.clone());
        RelayConfig { data: self.folder.clone(), postgres, ..config.clone() }
    }

    pub(crate) fn close(&self) {
        if let Some(shared) = &self.shared {
            shared.close();
        }
        self.is_closed.store(true, Ordering::SeqCst);
        if let Some(backend) = self.backend.lock().unwrap_or_else(PoisonError::into_inner).take() {
            backend.close();
        }
    }

    /// Whether the backend was found to have failed since the last call.
    pub(crate) fn take_failure(&self) -> bool {
        self.has_failed.swap(false, Ordering::SeqCst)
    }

    pub(crate) fn is_in_backend(&self, document: ScopeId) -> Result<bool, StorageError> {
        Ok(!self.promised.read(|promised| promised.contains(&document)) && self.ask(|backend| backend.has(document))?)
    }

    pub(crate) fn has(&self, document: ScopeId) -> Result<bool, StorageError> {
        Ok(Files::of(&self.folder, document).store.exists() || self.is_in_backend(document)?)
    }

    pub(crate) fn count(&self) -> Result<usize, StorageError> {
        Ok(self.ask(|backend| backend.count())? + self.unmigrated.read(BTreeSet::len))
    }

    /// Whether `documents_max` allows no further document.
    pub(crate) fn is_full(&self) -> Result<bool, StorageError> {
        Ok(self.promised.read(BTreeSet::len) + self.count()? >= self.documents_max)
    }

    pub(crate) fn unmigrated(&self) -> BTreeSet<ScopeId> {
        self.unmigrated.read(Clone::clone)
    }

    /// Moves the file of an earlier release into the backend, if the document has one.
    pub(crate) fn migrate(&self, document: ScopeId) -> Result<(), StorageError> {
        let files = Files::of(&self.folder, document);
        if self.unmigrated.read(|all| all.contains(&document)) || files.is_unmigrated() {
            // Check again under the lock, as another thread may have migrated the file meanwhile.
            let _alone = self.migrating.lock().unwrap_or_else(PoisonError::into_inner);
            if files.is_unmigrated() {
                files.migrate(&*self.with_path(self.backend())?)?;
            }
            self.unmigrated.update(|all| all.remove(&document));
        }
        Ok(())
    }

    pub(crate) fn has_tombstone(&self, document: ScopeId) -> Result<bool, StorageError> {
        self.ask(|backend| Ok(backend.tombstones(document, 1)? == [document]))
    }

    /// Deletes a closed document for good, with the files that earlier releases had of it. `due` is the webhook about
    /// that. In a data folder, this also takes its bytes out of the files, and works on a full disk.
    pub(crate) fn tombstone(&self, document: ScopeId, due: Option<Vec<u8>>) -> Result<(), StorageError> {
        if self.shared.is_some() {
            return self.write_tombstone(document, due);
        }

        // Open the backend before taking `deleting`, so that a new store gets its reserve. An error here comes again
        // below.
        drop(self.backend_to_delete());
        let alone = self.deleting.lock().unwrap_or_else(PoisonError::into_inner);

        // After the tombstone is written, free pages and the write-ahead log still have the document's bytes, until the
        // file is shrunk.
        let shrunk = room::with_reserve(&self.path, || {
            self.write_tombstone(document, due.clone())?;
            self.with_path(room::shrink(&self.path, Duration::ZERO))
        });
        drop(alone);

        match shrunk {
            // A reader is in the way. Wait for it without the lock, so that other deletions do not queue behind this
            // one.
            Err(error) if room::is_busy(error.fault()) => self.with_path(room::shrink(&self.path, room::READERS_WAIT)),
            done => done,
        }
    }

    /// Deletes the document's files of earlier releases, and then replaces it in the backend by a tombstone and the
    /// webhook `due`.
    fn write_tombstone(&self, document: ScopeId, due: Option<Vec<u8>>) -> Result<(), StorageError> {
        let files = Files::of(&self.folder, document);
        let backend = self.with_path(self.backend_to_delete())?;
        let alone = self.migrating.lock().unwrap_or_else(PoisonError::into_inner);
        if files.is_unmigrated() {
            RedbStorage::delete(&files.store)?;
        }
        files.delete_remains()?;
        self.unmigrated.update(|all| all.remove(&document));
        drop(alone);
        self.with_path(wait(|done| backend.tombstone(document, due, done)))
    }

    /// Leaves no bytes in the data folder of what a document's entries and versions have replaced.
    pub(crate) fn scrub(&self, document: ScopeId) -> Result<(), StorageError> {
        if self.shared.is_none() {
            Files::of(&self.folder, document).delete_migrated()?;
        }
        self.ask(|backend| backend.scrub(document))
    }

    /// Locks a document for one replica, and returns its store. Returns `None` if the document is deleted, or is new
    /// and would exceed `documents_max`. `name` gives its name when that is to be stored.
    pub(crate) fn open_store(self: &Arc<Self>, document: ScopeId, name: Name) -> Result<Option<Store>, StorageError> {
        self.migrate(document)?;
        let tenure = self.own(document)?;
        let mut read_only = None;

        // `ask` skips this if there is no store yet. `storage` is `None` then, as for any document that is not stored.
        let storage = self.ask(|_| {
            let backend = self.backend_of(tenure.as_ref())?;
            read_only = self.fallback.mark_document(&backend, document);
            DocumentStorage::lock(backend, document)
        })?;
        if storage.is_none() {
            read_only = None;
        }

        let metadata = self.metadata.open(document, name);
        let mut store = Store {
            storage,
            tenure,
            read_only,
            metadata,
            document,
            unstored_meta: None,
            room: None,
            repository: Arc::clone(self),
        };

        if store.storage.is_none() {
            if self.has_tombstone(document)? {
                return Ok(None);
            }

            // A migration leaves a stub in place of the document's old file. If that is there, the document is lost,
            // not new.
            let old = Files::of(&self.folder, document).store;
            if file::exists(&old).map_err(|fault| StorageError::from(fault).at(&old))? {
                let why =
                    "the document was migrated, but the store lacks it; restore it, or delete this file to start empty";
                return Err(StorageError::from(StorageFault::Damaged(why.to_owned())).at(old));
            }

            // A new document counts against the maximum at once, so that concurrent openings can't exceed it.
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

    pub(crate) fn claims(&self, document: ScopeId) -> Result<Claims, StorageError> {
        let files = Files::of(&self.folder, document);
        if let Some(read) = files.read_claims().transpose() {
            let advised =
                |error| StorageFault::Damaged(format!("{error}; this file has no edits, and may be moved away"));
            return read
                .and_then(|bytes| Claims::decode(&bytes))
                .map_err(|error| StorageError::from(advised(error)).at(files.claims));
        }
        self.ask(|backend| {
            Ok(backend.claims(document)?.map_or_else(|| Ok(Claims::default()), |bytes| Claims::decode(&bytes))?)
        })
    }

    pub(crate) fn set_claims(&self, document: ScopeId, claims: Vec<u8>, done: Done<()>) {
        let old = Files::of(&self.folder, document).claims;
        match self.backend() {
            Ok(backend) => backend.set_claims(
                document,
                claims,
                Box::new(move |set| done(set.and_then(|()| Ok(remove_if_there(&old)?)))),
            ),
            Err(fault) => done(Err(fault)),
        }
    }
}

/// The store of one document.
pub(crate) struct Store {
    /// `None` while there is nothing to keep but who writes.
    storage: Option<DocumentStorage>,
    /// It is dropped after the last write.
    pub(crate) tenure: Option<Tenure>,
    /// It was opened on a full disk.
    pub(crate) read_only: Option<Arc<ReadOnlyDocument>>,
    metadata: Metadata,
    document: ScopeId,
    /// The replica's newest metadata, which says who writes. It waits here until the document is stored.
    unstored_meta: Option<Meta>,
    /// The document's place among the `documents_max`, until it is stored.
    room: Option<Promise>,
    repository: Arc<Repository>,
}

/// Counts an open document that is not stored yet against `documents_max`, until this is dropped.
struct Promise(Arc<Watch<BTreeSet<ScopeId>>>, ScopeId);

impl Drop for Promise {
    fn drop(&mut self) {
        self.0.update(|promised| promised.remove(&self.1));
    }
}

/// Returns true if a batch is a reason to store a new document: it has edits, staged entries, retirements, a vote or an
/// idempotency key. Metadata about which id writes is none.
fn is_worth_keeping(batch: &Batch) -> bool {
    let rows = !batch.put.is_empty() || !batch.remove.is_empty() || !batch.log_put.is_empty();
    let dots = !batch.seen.is_empty() || !batch.received.is_empty();

    // The idempotency key of a commit comes in `feed`, and a voter's promise in `slot`. Both may precede the first
    // edit.
    let rows = rows || !batch.feed.is_empty();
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

    /// Starts to write `batches`, and calls `done` when they are durable or have failed.
    ///
    /// A new document is created in the backend only by its first batch that is worth keeping. A read-only one refuses
    /// such batches, and drops all others.
    fn write(&mut self, mut batches: Vec<Batch>, done: Done<()>) {
        if self.read_only.is_some() {
            // This adds new idempotency keys to the batches, so that they are refused, and do not count as stored.
            self.metadata.write(&mut batches, false);
            return done(if batches.iter().any(is_worth_keeping) { Err(read_only::write_refusal()) } else { Ok(()) });
        }

        let done = self.repository.metadata.store_lag.time_write(done);
        if self.tenure.is_some() && batches.iter().all(Batch::is_empty) {
            return self.confirm(done);
        }

        // Add new idempotency keys to the batches, and collect what is stored beside them: a new document's name, and
        // the webhook about a change.
        let metadata = self.metadata.write(&mut batches, self.storage.is_none());
        if let Some(storage) = &mut self.storage {
            return storage.commit(batches, metadata, done);
        }

        // The document is not stored yet. If its place is gone, an earlier attempt to create it has failed.
        let Some(room) = self.room.take() else { return done(Err(StorageFault::Poisoned)) };
        batches.insert(0, Batch { meta: self.unstored_meta.take(), ..Batch::default() });
        if !batches.iter().any(is_worth_keeping) {
            // The newest metadata replaces all earlier.
            self.unstored_meta = batches.into_iter().rev().find_map(|batch| batch.meta);
            self.room = Some(room);
            return self.confirm(done);
        }

        let done: Done<()> = Box::new(move |created| {
            drop(room);
            done(created);
        });
        match self.repository.backend_of(self.tenure.as_ref()) {
            Ok(backend) => {
                self.storage = Some(DocumentStorage::create(backend, self.document, batches, metadata, done))
            }
            Err(fault) => done(Err(fault)),
        }
    }
}

impl disk::Store for Store {
    fn start_commit(&mut self, batches: Vec<Batch>, done: Committed) {
        let path = Arc::clone(&self.repository.path);
        self.write(
            batches,
            Box::new(move |outcome| done(outcome.map_err(|fault| StorageError::from(fault).at(&*path)))),
        );
    }

    fn commits_at_once(&self, bytes: usize) -> bool {
        self.tenure.is_none() && self.storage.as_ref().is_some_and(|storage| storage.commits_at_once(bytes))
    }

    fn settled(&mut self) -> &mut dyn Storage {
        // Whoever started that write hears of its failure.
        let _ = self.storage.as_ref().map(DocumentStorage::settle);
        self
    }

    fn compact_idle(&mut self) {
        if self.read_only.is_none()
            && let Some(storage) = &mut self.storage
        {
            storage.compact_idle();
        }
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        disk::Store::compact_idle(self);
    }
}

impl Storage for Store {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        self.repository
            .with_path(self.storage.as_mut().map_or_else(|| Ok(Loaded::default()), DocumentStorage::load))
            .map(|loaded| self.metadata.load(loaded))
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        let outcome = wait(|done| self.write(batches.to_vec(), done));
        self.repository.with_path(outcome)
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.repository
            .with_path(self.storage.as_ref().map_or(Ok(Vec::new()), |storage| storage.records(dots, bytes_max)))
    }

    fn engine_cursor(&self) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(self.storage.as_ref().and_then(DocumentStorage::cursor))
    }

    fn set_engine_cursor(&mut self, cursor: &[u8]) -> Result<(), StorageError> {
        if self.read_only.is_none()
            && let Some(storage) = &mut self.storage
        {
            storage.set_cursor(cursor);
        }
        Ok(())
    }

    fn snapshot(&self) -> Result<Box<dyn Snapshot>, StorageError> {
        Ok(Box::new(self.repository.with_path(self.storage.as_ref().ok_or(StorageFault::Unsupported)?.content())?))
    }

    fn path(&self) -> Option<&Path> {
        Some(&self.repository.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It was said to be on disk, and dropped: a relay that was killed then voted again as if it had never done so.
    #[test]
    fn a_vote_on_a_document_without_edits_is_kept() {
        let folder = tempfile::tempdir().unwrap();
        let repository = Arc::new(Repository::new(folder.path().to_owned(), 2).unwrap());
        let document = ScopeId::named("orders");
        let vote = Some(vec![1, 2, 3]);
        let mut store = repository.open_store(document, Box::new(|| None)).unwrap().unwrap();
        store.commit(&[Batch::default()]).unwrap();
        assert!(!repository.has(document).unwrap(), "whoever only looks leaves nothing behind");
        store.commit(&[Batch { slot: vote.clone(), ..Batch::default() }]).unwrap();
        drop(store);
        assert_eq!(repository.open_store(document, Box::new(|| None)).unwrap().unwrap().load().unwrap().slot, vote);
    }
}
