//! How commands reach the SQLite file of a data folder, and backups, which are such files.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::claims::Claims;
use super::content::Replay;
use super::direct::{Added, Adding, Changing, Deletion, Direct, Moved, Outcome, Reading};
use super::files::Files;
use super::sqlite::tables::{Tables, Tails};
use super::sqlite::{file, room};
use super::{Each, Listed, Stored, Trust};
use crate::backends::permissions::create_folder;
use crate::backends::redb::RedbStorage;
use crate::primitives::{ScopeId, StorageError};

/// A command can't be repeated once the document is gone, so it waits for a backup to end.
const READERS_WAIT: Duration = Duration::from_mins(10);

/// Makes an error name this file, unless it names one.
pub(super) fn at<E: Into<StorageError>>(path: &Path) -> impl Fn(E) -> StorageError {
    move |error| match error.into() {
        named if named.path().is_some() => named,
        error => error.at(path),
    }
}

/// What was found, if that is all.
pub(super) fn whole<T>((found, is_all): (T, Stored<()>)) -> Stored<T> {
    is_all.map(|()| found)
}

/// Reads a store as it is at one moment.
pub(super) fn look<R>(path: &Path, f: impl FnOnce(&Moment<'_>) -> Outcome<R>) -> Outcome<R> {
    let connection = file::connect(path).map_err(at(path))?;
    f(&Tables::read(&connection).and_then(|tables| Moment::of(tables, path)).map_err(at(path))?).map_err(at(path))
}

/// One transaction.
pub(super) struct Moment<'c> {
    pub(super) tables: Tables<'c>,
    pub(super) tails: Tails,
    path: &'c Path,
}

impl<'c> Moment<'c> {
    fn of(tables: Tables<'c>, path: &'c Path) -> Stored<Self> {
        Ok(Self { tails: whole(tables.tails())?, tables, path })
    }
}

impl Reading for Moment<'_> {
    fn documents(&self) -> Stored<Vec<ScopeId>> {
        whole(self.tables.documents()).map(Vec::from_iter)
    }

    fn tombstones(&self) -> Stored<Vec<ScopeId>> {
        whole(self.tables.tombstones())
    }

    fn replay(&self, document: ScopeId) -> Stored<Replay> {
        self.tables.replay(document, &self.tails)
    }

    fn size(&self, document: ScopeId) -> u64 {
        self.tables.size_and_time(document, &self.tails).map_or(0, |(bytes, _)| bytes)
    }

    fn scan(&self, document: ScopeId, each: Each<'_>) -> Stored<()> {
        self.tables.scan(document, &self.tails, each)
    }

    fn remains(&self, document: ScopeId) -> Stored<Vec<Vec<u8>>> {
        self.tables.remains(document, &self.tails)
    }

    fn claims(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        self.tables.claims(document)
    }

    fn versions(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        self.tables.versions(document)
    }
}

impl Changing for Moment<'_> {
    fn replace(&mut self, document: ScopeId, entries: Vec<Vec<u8>>, has_all: bool) -> Stored<()> {
        let head = if has_all { self.tables.head(document)? } else { None };
        let trust = head.map_or(Trust::COPIED, |head| self.tables.state.trust(head.epoch));
        self.tables.remove(document, self.path)?;
        self.tables.create(document, &entries, if trust == Trust::Newest { Trust::Doubted } else { trust }).map(drop)
    }

    fn drop_claims(&mut self, document: ScopeId) -> Stored<()> {
        self.tables.set_claims(document, None)
    }
}

impl Moved {
    pub(super) fn write(&self, to: &mut Tables<'_>, document: ScopeId) -> Stored<()> {
        to.create(document, &self.entries, Trust::COPIED)?;
        to.set_versions(document, self.versions.as_deref())?;
        to.set_claims(document, self.claims.as_deref())
    }
}

#[derive(Clone)]
pub(super) struct Folder {
    folder: PathBuf,
    path: PathBuf,
}

impl Folder {
    pub(super) fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), path: file::path_in(folder) }
    }

    fn write(&self, f: impl FnOnce(&mut Moment<'_>) -> Stored<()>) -> Outcome {
        let written = file::connect_to_write(&self.path).and_then(|connection| {
            let mut store = Moment::of(Tables::write(&connection)?, &self.path)?;
            f(&mut store)?;
            store.tables.commit()
        });
        written.map_err(at(&self.path))
    }
}

impl Direct for Folder {
    fn path(&self) -> &Path {
        &self.path
    }

    fn folder(&self) -> Option<&Path> {
        Some(&self.folder)
    }

    fn exists(&self) -> Outcome<bool> {
        file::exists(&self.path).map_err(at(&self.path))
    }

    fn list(&self) -> Outcome<Vec<Listed>> {
        // Even a reader may have to make a file, and whoever frees a full disk begins with this list.
        room::with_reserve(&self.path, || {
            look(&self.path, |store| {
                let listed = |id| {
                    let claims = store.claims(id).ok().flatten().and_then(|bytes| Claims::decode(&bytes).ok());
                    let name = claims.as_ref().and_then(Claims::name).unwrap_or_default().to_owned();
                    Listed { id, name, size_and_time: store.tables.size_and_time(id, &store.tails) }
                };
                Ok(store.documents()?.into_iter().map(listed).collect())
            })
        })
    }

    fn check_newest(&self) -> Outcome {
        // A check or a backup begins with this, also on a full disk.
        room::with_reserve(&self.path, || file::check_newest(&self.path).map_err(at(&self.path)))
    }

    fn check_shared(&self) -> Outcome {
        look(&self.path, |store| Ok(store.tables.check_pages().and(store.tables.tombstones().1)?))
    }

    fn read_with(&self, f: &mut dyn FnMut(&dyn Reading) -> Outcome) -> Outcome {
        look(&self.path, |store| f(store))
    }

    fn change_with(&self, _: ScopeId, f: &mut dyn FnMut(&mut dyn Changing) -> Stored<()>) -> Outcome {
        self.write(|store| f(store))
    }

    fn delete(&self, document: ScopeId, deletion: Deletion) -> Outcome {
        let files = Files::of(&self.folder, document);
        let had_file = files.is_unmigrated().then(|| RedbStorage::delete(&files.store)).transpose()?.is_some();
        if had_file && !self.path.exists() {
            match deletion {
                Deletion::OfCopy => return Ok(files.delete_remains()?),
                // The tombstone needs a store.
                Deletion::ForGood { .. } => drop(self.open_to_add()?),
            }
        }

        let remove = |Moment { tables, path, .. }: &mut Moment<'_>| {
            if !had_file || !matches!(tables.head(document), Ok(None)) {
                tables.remove(document, path)?;
                tables.set_claims(document, None)?;
                tables.set_versions(document, None)?;
            }
            if let Deletion::ForGood { due } = &deletion {
                upgrade(tables, path)?;
                tables.tombstone(document, due.as_deref())?;
            }
            tables.note_dropped(document)
        };

        let mut is_removed = false;
        room::with_reserve(&self.path, || {
            if !is_removed {
                self.write(remove)?;
                is_removed = true;
            }
            files.delete_remains()?;
            room::shrink(&self.path, READERS_WAIT).map_err(at(&self.path))
        })
    }

    fn open_to_add(&self) -> Outcome<Box<dyn Adding>> {
        create_folder(&self.folder).map_err(at(&self.folder))?;
        Ok(Box::new(Opened(self.clone(), file::connect_or_make(&self.path).map_err(at(&self.path))?)))
    }
}

/// Gives a store of an earlier release the table of tombstones. Fails if a relay of that release runs on it.
fn upgrade(store: &Tables<'_>, path: &Path) -> Stored<()> {
    if store.is_upgraded()? { Ok(()) } else { file::lock(path).and_then(|_alone| store.upgrade()) }
}

struct Opened(Folder, file::Connected);

impl Adding for Opened {
    fn add_tombstones(&self, documents: &[ScopeId]) -> Outcome {
        let Self(Folder { folder, path }, connection) = self;
        let add = || {
            let mut store = Tables::write(connection)?;
            upgrade(&store, path)?;
            for &document in documents {
                if !Files::of(folder, document).is_unmigrated() && matches!(store.head(document), Ok(None)) {
                    store.tombstone(document, None)?;
                }
            }
            store.commit()
        };
        add().map_err(at(path))
    }

    fn add(&self, document: ScopeId, copy: Moved) -> Outcome<Added> {
        let Self(Folder { folder, path }, connection) = self;
        let start = Instant::now();
        let add = || -> Stored<Added> {
            let mut store = Tables::write(connection)?;
            if Files::of(folder, document).is_unmigrated() || store.head(document)?.is_some() {
                return Ok(Added::IsPresent);
            }
            if store.has_tombstone(document)? {
                return Ok(Added::IsDeleted);
            }
            copy.write(&mut store, document)?;
            store.commit().map(|()| Added::Now)
        };

        let added = add().map_err(at(path));
        // SQLite has no queue of writers. A running relay gets its turn only if the store is free when it looks.
        std::thread::sleep(start.elapsed());
        added
    }
}
