//! The way back from a damaged store: an empty one that peers fill, and then the intact entries that no peer had.
//!
//! Tokens and answers name a few dots, and stand for all their causes. Intact entries have lost theirs. So they stay out of
//! the store until the peers have sent those causes.

use std::path::{Path, PathBuf};
use std::{fs, io};

use crdt_core::Causal;
use crdt_core::dot_store::DotStore;
use redb::Database;

use super::RedbStorage;
use super::fault::in_store;
use super::intact::Intact;
use super::tables::Tables;
use crate::backends::files::Unnamed;
use crate::backends::restore_marker::Marker;
use crate::persistence::rows::Rows;
use crate::persistence::{Batch, Loaded, Storage as _};
use crate::primitives::{ScopeId, StorageError, StorageFault};
use crate::wire::join_frontiers;

/// The result of [`RedbStorage::rescue`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Rescued {
    /// The number of intact entries in the damaged file.
    pub entries: usize,
    /// The new path of the damaged file.
    pub set_aside: PathBuf,
}

impl RedbStorage {
    /// Replaces a damaged store by an empty one, and renames the damaged file to `NAME.damaged`. Returns `None` and does
    /// nothing if the store is not damaged.
    ///
    /// The replica takes a fresh id, and its peers send it the data. Nothing counts as removed. Afterwards,
    /// [`salvage`](Self::salvage) adds the entries that no peer had. It finds none if the header of the file is damaged.
    /// In a file of release `b7c24c6` with damaged pages, it finds only the entries that the log still has.
    ///
    /// # Errors
    /// If the store is open, the file is not a store, a newer version wrote it, or the new store can't be written.
    /// The file keeps its name.
    pub fn rescue(path: impl AsRef<Path>) -> Result<Option<Rescued>, StorageError> {
        let path = path.as_ref();
        match Self::check(path) {
            Ok(()) => return Ok(None),
            Err(error) if matches!(error.fault(), StorageFault::Damaged(_)) => {}
            Err(error) => return Err(error),
        }
        in_store(path, || {
            let intact = Intact::of(path)?;
            let meta = intact.meta.clone();
            let entries = intact.count();
            let new = Unnamed::beside(path);
            let database = Database::create(new.path())?;
            let write = database.begin_write()?;
            let mut tables = Tables::open(&write)?;
            tables.apply(&Batch::rescued(Vec::new(), meta))?;
            tables.seal(1, &write)?;
            write.commit()?;
            drop(database);

            let set_aside = free_name(path)?;
            fs::rename(path, &set_aside)?;
            new.take_name(path)?;

            // It tells of commits that the new store never had. Last, so that there is no moment without either: a kill before
            // this leaves a store that asks to be rescued again.
            match fs::rename(Marker::path_of(path), Marker::path_of(&set_aside)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
                _ => {}
            }
            Ok(Some(Rescued { entries, set_aside }))
        })
    }

    /// Adds to a [rescued](Self::rescue) store the intact entries of the damaged file that it has not seen. Returns their
    /// number. `S` is the type of the data.
    ///
    /// **Let the replica sync with all other replicas first**, then close it and call this. A salvaged entry comes without the
    /// edits that it was based on. If another replica has those, reads in a session or at a level can miss them until a repair
    /// has brought them. This affects every replica that receives the entry.
    ///
    /// # Errors
    /// If the store is open or damaged, or the damaged file is missing. [`StorageFault::Foreign`] if that file is of another
    /// scope, or its data is not of type `S`. Nothing has changed.
    pub fn salvage<S: DotStore>(path: impl AsRef<Path>, damaged: impl AsRef<Path>) -> Result<u64, StorageError> {
        let damaged = damaged.as_ref();
        let mut store = Self::open(path)?;
        let loaded = store.load()?;
        let found = in_store(damaged, || Ok(intact_state::<S>(damaged, loaded.meta.as_ref().map(|meta| meta.scope))?))?;
        let Some((batch, count)) = salvaged(&found, &loaded) else { return Ok(0) };
        // No replica has checked that this store is not an older copy, so the memo must not vouch for it.
        if let Some(memo) = store.memo.take() {
            memo.forget();
        }
        store.commit(&[batch])?;
        Ok(count)
    }
}

/// Builds a batch that adds to a loaded store those entries of `found` that it has not seen. Returns it with their
/// number, or `None` if there are none.
pub(crate) fn salvaged<S: DotStore>(found: &Causal<S>, loaded: &Loaded) -> Option<(Batch, u64)> {
    let lacking = found.live_outside(&loaded.seen);
    if lacking.is_empty() {
        return None;
    }

    // The batch marks only the dots of these entries as seen, so that no other entry counts as removed.
    let mut batch = Batch::rescued(Rows::of::<S>(&|dots| found.restrict(dots), &lacking).put, None);

    // The frontier, the newest dots in causal order, replaces the stored one. So it has to cover the old data too.
    batch.frontier = batch.frontier.map(|new| join_frontiers((&loaded.frontier, &loaded.received), (&new, &lacking)));

    // The change feed would lack these entries. Delete its rows, so that its consumers start anew.
    batch.feed = loaded.feed.keys().map(|number| (*number, None)).collect();
    Some((batch, lacking.len()))
}

/// The intact entries of a damaged file, unless it says that it is of another scope.
pub(crate) fn intact_state<S: DotStore>(damaged: &Path, scope: Option<ScopeId>) -> Result<Causal<S>, StorageFault> {
    let intact = Intact::of(damaged)?;
    if intact.meta.as_ref().zip(scope).is_some_and(|(meta, scope)| meta.scope != scope) {
        return Err(StorageFault::Foreign("it holds another scope".to_owned()));
    }
    intact.state()
}

/// Returns the first unused name of `NAME.damaged`, `NAME.damaged-2` and so on.
pub(crate) fn free_name(path: &Path) -> io::Result<PathBuf> {
    for number in 1_u32.. {
        let extension = if number == 1 { "damaged".to_owned() } else { format!("damaged-{number}") };
        let name = path.with_added_extension(extension);
        if !name.try_exists()? {
            return Ok(name);
        }
    }
    Err(io::ErrorKind::AlreadyExists.into())
}
