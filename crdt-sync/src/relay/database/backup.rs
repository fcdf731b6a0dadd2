//! Copies of all documents of a data folder: backups, restores, and a new store in the place of a damaged one.
//!
//! A backup is a SQLite file with the tables of a store. A [`Moved`] is one document in memory on its way between two
//! stores: its entries, its claims (its name and its users' ids) and its versions.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use super::Stored;
use super::admin::replayed;
use super::claims::Claims;
use super::content::Content;
use super::direct::{Added, Moved, Reading};
use super::files::{self, Files};
use super::folder::{Moment, at, look};
use super::identity::{add_former_stores, all_stores};
use super::sqlite::file;
use super::sqlite::tables::Tables;
use crate::backends::files::Unnamed;
use crate::backends::redb::RedbStorage;
use crate::backends::redb::rescue::free_name;
use crate::persistence::Loaded;
use crate::primitives::{ScopeId, StorageError, StorageFault};
use crate::relay::config::RelayConfig;

/// A backup compacts a document in memory up to this stored size. It copies a larger one entry by entry.
const COMPACTED_BYTES_MAX: u64 = 4 << 20;

/// The result of [`RelayConfig::backup_intact`].
#[derive(Debug)]
#[non_exhaustive]
pub struct BackedUp {
    /// The number of documents in the backup.
    pub written: usize,
    /// The documents that it lacks, and why they could not be read.
    pub left_out: BTreeMap<ScopeId, StorageError>,
    /// The documents that it has without their saved versions, as those are damaged.
    pub damaged_versions: Vec<ScopeId>,
}

/// The result of [`RelayConfig::restore`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Restored {
    /// The number of documents that were added.
    pub added: usize,
    /// The number of documents that the data folder has already. They were left as they are.
    pub present: usize,
    /// The number of documents that were deleted for good since. They stay deleted.
    pub deleted: usize,
}

/// The result of [`RelayConfig::rebuild`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Rebuilt {
    /// The number of documents that were copied.
    pub copied: usize,
    /// The documents that are empty now. [Salvage](super::KeptDocument::salvage) them from `set_aside`.
    pub damaged: Vec<ScopeId>,
    /// The number of documents of which not even the id is left. They open as new ones. `None` if that is unknown.
    pub lost: Option<usize>,
    /// The new path of the damaged store.
    pub set_aside: PathBuf,
}

/// Damaged versions move as no bytes. So they cost the document nothing, and are still told as damage where they arrive.
fn or_damage(versions: Stored<Option<Vec<u8>>>) -> Stored<Option<Vec<u8>>> {
    match versions {
        Err(StorageFault::Damaged(_)) => Ok(Some(Vec::new())),
        versions => versions,
    }
}

impl Moved {
    fn has_damaged_versions(&self) -> bool {
        self.versions.as_ref().is_some_and(Vec::is_empty)
    }

    fn read(from: &dyn Reading, document: ScopeId) -> Stored<Self> {
        // These first, so that they have no edit that the entries lack.
        let versions = or_damage(from.versions(document))?;
        Ok(Self { entries: from.replay(document)?.content().encode(), claims: from.claims(document)?, versions })
    }

    fn of_files(files: &Files) -> Result<Self, StorageError> {
        let claims = files.whole_claims()?;
        Ok(Self { entries: Content::without_log(RedbStorage::look(&files.store)?).encode(), claims, versions: None })
    }
}

/// Adds a document to a backup, and returns whether its versions are damaged.
///
/// The inner error is that of reading the document, after which the backup can go on. The outer one is that of writing.
fn copy(from: &dyn Reading, to: &mut Tables<'_>, document: ScopeId) -> Stored<Stored<bool>> {
    if from.size(document) <= COMPACTED_BYTES_MAX {
        return match Moved::read(from, document) {
            Ok(copy) => copy.write(to, document).map(|()| Ok(copy.has_damaged_versions())),
            Err(fault) => Ok(Err(fault)),
        };
    }

    // A large document is streamed, so that it need not fit in memory.
    let mut versions = None;
    let mut claims = None;
    let read = to.create_from(document, |each| {
        (versions, claims) = (or_damage(from.versions(document))?, from.claims(document)?);
        from.scan(document, each)
    })?;
    if read.is_ok() {
        to.set_versions(document, versions.as_deref())?;
        to.set_claims(document, claims.as_deref())?;
    }
    Ok(read.map(|()| versions.is_some_and(|bytes| bytes.is_empty())))
}

impl RelayConfig {
    /// Checks that this configuration names a store that exists. A relay makes its store when it first needs it.
    ///
    /// # Errors
    /// If there is none, or it is lost.
    pub fn require_store(&self) -> Result<(), StorageError> {
        let store = self.store();
        let has_older_files = |folder| files::list(folder).is_ok_and(|documents| !documents.is_empty());
        if !store.exists()? && !store.folder().is_some_and(has_older_files) {
            let why = "there is no store: check `data` or `postgres.url`, also in the relay's environment, \
                       and that the volume is mounted";
            return Err(at(store.path())(io::Error::new(io::ErrorKind::NotFound, why)));
        }
        Ok(())
    }

    /// Writes all documents to a new file, and returns their number. The relay may run meanwhile. The backup has every edit that
    /// was acknowledged before the call. The file appears under its name only when it is complete.
    ///
    /// # Errors
    /// If there is no store, a file of that name exists or can't be written, or a document or its versions are damaged.
    pub fn backup(&self, to: impl AsRef<Path>) -> Result<usize, StorageError> {
        let (new, BackedUp { written, left_out, damaged_versions }) = self.write_unnamed_backup(to.as_ref())?;
        left_out.into_values().next().map_or(Ok(()), Err)?;
        damaged_versions.first().map_or(Ok(()), |document| Err(super::damaged_versions(*document)))?;
        new.take_name(to.as_ref()).map(|()| written).map_err(at(to.as_ref()))
    }

    /// Like [`backup`](Self::backup), but a document that can't be read is left out, and does not cost the others their backup.
    ///
    /// # Errors
    /// If there is no store, a file of that name exists or can't be written, or what the documents share is damaged.
    pub fn backup_intact(&self, to: impl AsRef<Path>) -> Result<BackedUp, StorageError> {
        let (new, backed_up) = self.write_unnamed_backup(to.as_ref())?;
        new.take_name(to.as_ref()).map(|()| backed_up).map_err(at(to.as_ref()))
    }

    /// Writes a backup to a temporary file beside `to`, and reports what it holds and lacks. The caller decides by that
    /// report whether the file gets its name.
    fn write_unnamed_backup(&self, to: &Path) -> Result<(Unnamed, BackedUp), StorageError> {
        let store = self.store();
        if to.exists() {
            return Err(at(to)(io::Error::new(io::ErrorKind::AlreadyExists, "a backup overwrites no file")));
        }
        // An empty backup of the wrong place would pass for a good one, and scripts then delete the older backups.
        self.require_store()?;

        let made = file::make(to, &self.data, |connection| {
            let mut backup = Tables::write(connection)?;
            let mut unread = BTreeMap::new();
            let mut damaged_versions = Vec::new();
            if let Some(folder) = store.folder() {
                // Earlier releases kept each document in a file of its own. Copy those first: one that the relay
                // migrates meanwhile is in the store by then.
                for document in files::list(folder).map_err(at(folder))? {
                    match Moved::of_files(&Files::of(folder, document)) {
                        Ok(copy) => copy.write(&mut backup, document)?,
                        Err(error) => _ = unread.insert(document, error),
                    }
                }

                // Record the folder's ids, so that a relay that votes alone can go on with these documents after a
                // restore.
                backup.set_origins(&all_stores(folder))?;
            }

            // The store's copy of a document replaces one that was taken from a file above.
            let mut copy_all = |from: &dyn Reading| {
                for document in from.documents()? {
                    unread.remove(&document);
                    if backup.head(document)?.is_some() {
                        backup.remove(document, to).map_err(at(to))?;
                    }
                    match copy(from, &mut backup, document).map_err(at(to))? {
                        Ok(has_damaged_versions) => damaged_versions.extend(has_damaged_versions.then_some(document)),
                        Err(fault) => {
                            // Record a fault of this one document. `of_document` drops the fault if the document was
                            // deleted meanwhile, and fails if other documents would fare no better.
                            unread.extend(from.of_document(fault)?.map(|fault| (document, at(store.path())(fault))));
                        }
                    }
                }
                from.tombstones()?.into_iter().try_for_each(|document| backup.tombstone(document, None)).map_err(at(to))
            };

            if store.exists()? {
                store.check_newest()?;
                store.read_with(&mut |from| copy_all(from).map_err(at(store.path())))?;
            }

            let count = backup.state.documents as usize;
            backup.commit()?;
            Ok::<_, StorageError>(BackedUp { written: count, left_out: unread, damaged_versions })
        });
        made.map_err(at(to))
    }

    /// Adds the documents of a backup that the data folder lacks: all, or only the one with this name or id. The relay may run
    /// meanwhile. Nothing is overwritten; to replace a document, [drop its copy](super::KeptDocument::drop_copy) first.
    ///
    /// Each restored document gets a new writer id. Clients and peers send it the edits that they have made since the backup.
    /// After a restore of all documents, a relay that votes alone goes on with the commits of the one that made the backup.
    ///
    /// # Errors
    /// If the backup is damaged or lacks that document, or the store can't be written. Each document is restored whole or not at
    /// all, so you can call this again. A damaged one does not stop the others.
    pub fn restore(&self, from: impl AsRef<Path>, only: Option<&str>) -> Result<Restored, StorageError> {
        read_backup(from.as_ref(), |backup| {
            let read = |document| Moved::read(backup, document);
            if let Some(called) = only {
                return self.add_documents(&[find(backup, called)?], &[], read);
            }
            let documents = backup.documents()?;
            let origins = backup.tables.origins();
            if let (Ok(origins), Some(folder)) = (&origins, self.store().folder()) {
                add_former_stores(folder, origins.clone()).map_err(at(folder))?;
            }
            let restored = self.add_documents(&documents, &backup.tombstones()?, read)?;
            Ok(origins.map(|_| restored)?)
        })
    }

    /// Deletes for good each document that was deleted for good when a backup was made. Returns how many of them the store had.
    ///
    /// A store that went back in time has forgotten its later deletions. So make a backup before you put back an older dump or
    /// folder, and call this with it before the relays start.
    ///
    /// # Errors
    /// If the backup is damaged, the store can't be written, or a relay has such a document open. You can call this again.
    pub fn restore_deletions(&self, from: impl AsRef<Path>) -> Result<usize, StorageError> {
        let tombstones = read_backup(from.as_ref(), |backup| Ok(backup.tombstones()?))?;
        let deleted = BTreeSet::from_iter(&tombstones);
        let revived = || {
            let kept = self.kept().map_err(at(&self.data))?;
            Ok::<_, StorageError>(Vec::from_iter(kept.into_iter().filter(|document| deleted.contains(&document.id))))
        };
        let found = revived()?;
        let count = found.len();
        found.into_iter().try_for_each(super::KeptDocument::drop_copy)?;
        self.add_documents(&[], &tombstones, |_| unreachable!("there is no document to read"))?;
        // A client may have uploaded one before its tombstone was there.
        if revived()?.is_empty() { Ok(count) } else { Err(StorageFault::InUse.into()) }
    }

    /// Adds one document of a backup under another name, with its data and its saved versions. The relay may run meanwhile.
    /// Clients of the original do not reach the copy, so it stays as it was at the time of the backup. Its commits begin anew.
    ///
    /// Nothing is added if a document of that name is there, or was deleted for good. The result tells.
    ///
    /// # Errors
    /// As for [`restore`](Self::restore). Also if the name is empty or the document's own, or if a voter has edited the document
    /// under its own id: it would take those edits in the copy for a sign that it has lost its store.
    pub fn restore_as(&self, from: impl AsRef<Path>, document: &str, name: &str) -> Result<Restored, StorageError> {
        let refuse = |why: &str| Err(io::Error::new(io::ErrorKind::InvalidInput, why).into());
        read_backup(from.as_ref(), |backup| {
            let original = find(backup, document)?;
            let copy = ScopeId::named(name);
            if name.is_empty() || copy == original {
                return refuse("the copy needs a name of its own");
            }

            let Moved { entries, versions, .. } = Moved::read(backup, original)?;
            // All else is about the original: its writer, its vote, its peers and its idempotency keys.
            let Loaded { rows, seen, received, frontier, .. } = replayed(&entries)?.loaded();
            let voters = self.voters_by_document();
            if voters.values().chain(&self.later_voters).flat_map(|voters| voters.ids()).any(|id| seen.last(*id) > 0) {
                return refuse("the document has edits that a voter made under its own id");
            }

            let entries = Content::without_log(Loaded { rows, seen, received, frontier, ..Loaded::default() }).encode();
            let moved = Moved { entries, claims: Some(Claims::named(name.to_owned()).encode()), versions };
            self.add_documents(&[copy], &[], |_| Ok(moved.clone()))
        })
    }

    /// Adds the `tombstones` (marks of deletion for good) to the store, and then those `documents` that it lacks, each
    /// as `read` returns it. Returns the counts of added and skipped ones.
    ///
    /// A document that is unreadable, damaged or in use does not stop the others. The last such error is returned at
    /// the end.
    fn add_documents(
        &self,
        documents: &[ScopeId],
        tombstones: &[ScopeId],
        read: impl Fn(ScopeId) -> Stored<Moved>,
    ) -> Result<Restored, StorageError> {
        let store = self.store().open_to_add()?;
        let mut restored = Restored::default();
        let mut problem = None;
        // The trouble of one document does not stop the others.
        let go_on = |error: StorageError| match error.fault() {
            StorageFault::Damaged(_) | StorageFault::InUse => Ok(Some(error)),
            _ => Err(error),
        };
        if !tombstones.is_empty()
            && let Err(error) = store.add_tombstones(tombstones)
        {
            problem = go_on(error)?;
        }

        for &document in documents {
            match read(document).map(|copy| store.add(document, copy)) {
                Ok(Ok(Added::Now)) => restored.added += 1,
                Ok(Ok(Added::IsPresent)) => restored.present += 1,
                Ok(Ok(Added::IsDeleted)) => restored.deleted += 1,
                Ok(Err(error)) => problem = go_on(error)?,
                Err(unread) => problem = Some(unread.into()),
            }
        }
        problem.map_or(Ok(restored), Err)
    }

    /// Checks the parts of the store that all documents share. [`KeptDocument::check`](super::KeptDocument::check) checks the rest.
    ///
    /// # Errors
    /// If there is no store, or they are damaged or can't be read.
    pub fn check_store(&self) -> Result<(), StorageError> {
        self.require_store()?;
        let store = self.store();
        if store.exists()? { store.check_newest().and_then(|()| store.check_shared()) } else { Ok(()) }
    }

    /// Replaces a damaged store by a new one with all documents that can be read, and keeps the damaged file under another name.
    /// Returns `None` and does nothing if [`check_store`](Self::check_store) finds no damage.
    ///
    /// A document may lack its newest edits afterwards, as one from a backup does. So each gets a new writer id.
    ///
    /// # Errors
    /// If a relay runs on the store, its first page can't be read, or the new store can't be written.
    pub fn rebuild(&self) -> Result<Option<Rebuilt>, StorageError> {
        match self.check_store() {
            Err(error) if matches!(error.fault(), StorageFault::Damaged(_)) && self.postgres.is_none() => {}
            checked => return checked.map(|()| None),
        }
        let path = file::path_in(&self.data);
        rebuild(&path).map(Some).map_err(at(&path))
    }
}

/// Opens a backup and calls `f` with it. If the backup is damaged, the error's advice to rebuild is replaced, as that
/// helps only a store.
fn read_backup<R>(path: &Path, f: impl FnOnce(&Moment<'_>) -> Result<R, StorageError>) -> Result<R, StorageError> {
    look(path, f).map_err(|error| {
        let what = match error.fault() {
            StorageFault::Damaged(text) if error.path() == Some(path) => text.strip_suffix(file::REBUILD_ADVICE),
            _ => None,
        };
        let text =
            what.map(|what| format!("{what}; this backup is cut short or damaged: copy it again, or use another one"));
        text.map_or(error, |text| at(path)(StorageFault::Damaged(text)))
    })
}

/// The document with this name or id.
fn find(backup: &dyn Reading, called: &str) -> Stored<ScopeId> {
    let found = backup.documents()?.into_iter().find(|id| ScopeId::named(called) == *id || id.to_string() == called);
    Ok(found.ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, format!("it has no document `{called}`")))?)
}

/// Copies all that can be read from the damaged store at `path` into a new one, swaps the two files, and reports what
/// was lost. A document that can't be replayed becomes an empty one.
fn rebuild(path: &Path) -> Stored<Rebuilt> {
    let _lock = file::lock(path)?;
    let mut rebuilt = Rebuilt { copied: 0, lost: None, damaged: Vec::new(), set_aside: free_name(path)? };
    let (new, ()) = file::make(path, path, |connection| {
        let old = file::connect_to_damaged(path)?;
        let count_before = Tables::read(&old).map(|old| old.state.documents).ok();
        let (old, mut new) = (Tables::of_damaged(&old)?, Tables::write(connection)?);

        // The *tails* are each document's newest entries, which lie in a journal that all share. A lost row there does
        // not stop the rebuild.
        let (tails, _) = old.tails();

        // Copy each document that any readable row names. Errors that are no damage stop the rebuild: data of a newer
        // release (`Foreign`), or a failure to read.
        for document in old.traces(&tails) {
            let content = match old.replay(document, &tails) {
                Ok(replay) => replay.content(),
                Err(newer @ StorageFault::Foreign(_)) => return Err(newer),
                Err(StorageFault::Io(error)) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
                Err(_) => {
                    rebuilt.damaged.push(document);
                    Content::default()
                }
            };
            let versions = or_damage(old.versions(document))?;
            Moved { entries: content.encode(), claims: old.claims(document).unwrap_or(None), versions }
                .write(&mut new, document)?;
        }

        // Keep the deletions, except of documents that were just copied (they have a `head`). Also keep the webhooks
        // that are still due.
        old.tombstones().0.into_iter().try_for_each(|document| match new.head(document)? {
            None => new.tombstone(document, None),
            Some(_) => Ok(()),
        })?;
        for (document, due) in old.due(None, usize::MAX).unwrap_or_default() {
            new.set_due(document, Some(&due))?;
        }

        rebuilt.copied = new.state.documents as usize - rebuilt.damaged.len();
        rebuilt.lost = count_before.map(|count| count.saturating_sub(new.state.documents) as usize);
        new.commit()
    })?;

    file::replace(path, new, &rebuilt.set_aside)?;
    Ok(rebuilt)
}
