//! What the commands of `admin.rs` and `backup.rs` need of a backend. They reach it directly, whether or not a relay runs.

use std::path::Path;

use super::content::Replay;
use super::folder::Folder;
use super::{Each, Listed, Stored};
use crate::primitives::{ScopeId, StorageError, StorageFault};
use crate::relay::config::RelayPostgres;

pub(crate) type Outcome<T = ()> = Result<T, StorageError>;

pub(super) fn store_of(folder: &Path, postgres: Option<&RelayPostgres>) -> Box<dyn Direct> {
    match postgres {
        Some(postgres) => Box::new(postgres.clone()),
        None => Box::new(Folder::new(folder)),
    }
}

pub(crate) trait Direct {
    /// What errors call it.
    fn path(&self) -> &Path;

    /// The data folder, which may have files of an earlier release, and ids.
    fn folder(&self) -> Option<&Path>;

    /// False until a relay or a restore has made it.
    fn exists(&self) -> Outcome<bool>;

    /// Also the damaged documents.
    fn list(&self) -> Outcome<Vec<Listed>>;

    /// Fails if the store has lost its newest writes.
    fn check_newest(&self) -> Outcome;

    /// Checks what all documents share.
    fn check_shared(&self) -> Outcome;

    fn read_with(&self, f: &mut dyn FnMut(&dyn Reading) -> Outcome) -> Outcome;

    /// What `f` changes takes effect only if it succeeds.
    fn change_with(&self, document: ScopeId, f: &mut dyn FnMut(&mut dyn Changing) -> Stored<()>) -> Outcome;

    fn delete(&self, document: ScopeId, deletion: Deletion) -> Outcome;

    /// Makes the store if there is none.
    fn open_to_add(&self) -> Outcome<Box<dyn Adding>>;
}

impl dyn Direct {
    pub(super) fn read<R>(&self, f: impl Fn(&dyn Reading) -> Outcome<R>) -> Outcome<R> {
        let mut answer = None;
        self.read_with(&mut |store| f(store).map(|found| answer = Some(found)))?;
        Ok(answer.expect("a read that succeeds has called its function"))
    }
}

/// A store or a backup. All reads verify checksums.
pub(crate) trait Reading {
    fn documents(&self) -> Stored<Vec<ScopeId>>;

    fn tombstones(&self) -> Stored<Vec<ScopeId>>;

    fn replay(&self, document: ScopeId) -> Stored<Replay>;

    /// The stored bytes of a document. They are 0 if that can't be told.
    fn size(&self, document: ScopeId) -> u64;

    /// Reads all entries of a document in order, or fails.
    fn scan(&self, document: ScopeId, each: Each<'_>) -> Stored<()>;

    /// The entries of a damaged document that can still be read, in order.
    fn remains(&self, document: ScopeId) -> Stored<Vec<Vec<u8>>>;

    fn claims(&self, document: ScopeId) -> Stored<Option<Vec<u8>>>;

    fn versions(&self, document: ScopeId) -> Stored<Option<Vec<u8>>>;

    /// Takes the fault of a read. Returns it if it is that of one document, and nothing if that was deleted since it was listed.
    /// Fails if other documents would fare no better.
    fn of_document(&self, fault: StorageFault) -> Stored<Option<StorageFault>> {
        Ok(Some(fault))
    }
}

/// One document, which no relay has open.
pub(crate) trait Changing: Reading {
    /// `has_all` says that the new entries lack nothing that the old ones had.
    fn replace(&mut self, document: ScopeId, entries: Vec<Vec<u8>>, has_all: bool) -> Stored<()>;

    fn drop_claims(&mut self, document: ScopeId) -> Stored<()>;
}

/// Nothing that the store has is overwritten.
pub(crate) trait Adding {
    fn add_tombstones(&self, documents: &[ScopeId]) -> Outcome;

    fn add(&self, document: ScopeId, copy: Moved) -> Outcome<Added>;
}

pub(crate) enum Deletion {
    /// It leaves no tombstone.
    OfCopy,
    /// `due` is the webhook about it.
    ForGood { due: Option<Vec<u8>> },
}

pub(crate) enum Added {
    Now,
    IsPresent,
    IsDeleted,
}

/// A document on its way from one store to another.
#[derive(Clone)]
pub(crate) struct Moved {
    pub(crate) entries: Vec<Vec<u8>>,
    pub(crate) claims: Option<Vec<u8>>,
    pub(crate) versions: Option<Vec<u8>>,
}
