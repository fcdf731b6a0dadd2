//! Earlier releases kept each document in a file of its own. This moves such files into the backend.
//!
//! A file goes to the folder `migrated` only after its copy is durable and was read back. Nobody opens the copy before that, so
//! a migration that was cut short can be done again. A stub takes the file's place: it makes an earlier release refuse the
//! document, which it would otherwise start empty.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::content::{Content, Replay};
use super::{Backend, Trust, WriteMetadata, wait};
use crate::backends::files::{Unnamed, remove_if_there, sync_folder_of};
use crate::backends::permissions::create_folder;
use crate::backends::redb::RedbStorage;
use crate::backends::restore_marker::Memo;
use crate::primitives::{ScopeId, StorageError};

const MIGRATED: &str = "migrated";
const STUB: &[u8] =
    b"This document is in documents.sqlite now. This file keeps earlier releases from starting it empty.\n";

/// Where the files of one document are, or were.
pub(crate) struct Files {
    id: ScopeId,
    pub(crate) store: PathBuf,
    pub(crate) claims: PathBuf,
    migrated: PathBuf,
}

/// The documents that still have a file.
pub(crate) fn list(folder: &Path) -> io::Result<Vec<ScopeId>> {
    let id = |name: &str| {
        let text = name.strip_suffix(".redb")?;
        Some(ScopeId::from_bytes(u128::from_str_radix(text, 16).ok()?.to_be_bytes()))
            .filter(|id| id.to_string() == text && Files::of(folder, *id).is_unmigrated())
    };
    fs::read_dir(folder)?.filter_map(|file| file.map(|file| id(file.file_name().to_str()?)).transpose()).collect()
}

impl Files {
    /// Computes the paths of a document's files in `folder`. They need not exist.
    pub(crate) fn of(folder: &Path, id: ScopeId) -> Self {
        let name = format!("{id}.redb");
        let claims = folder.join(format!("{id}.claims"));
        Self { id, store: folder.join(&name), claims, migrated: folder.join(MIGRATED).join(name) }
    }

    pub(crate) fn is_unmigrated(&self) -> bool {
        let is_stub = |length| length == STUB.len() as u64 && fs::read(&self.store).is_ok_and(|bytes| bytes == STUB);
        fs::metadata(&self.store).is_ok_and(|about| !is_stub(about.len()))
    }

    pub(crate) fn read_claims(&self) -> io::Result<Option<Vec<u8>>> {
        match fs::read(&self.claims) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            bytes => bytes.map(Some),
        }
    }

    /// The claims, unless they are broken. Then their file stays, for the operator to move away.
    pub(crate) fn whole_claims(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.read_claims()?.filter(|bytes| crate::relay::database::claims::Claims::decode(bytes).is_ok()))
    }

    /// Copies the document and its claims from their files into `backend`, verifies the copy, and sets the file aside.
    /// Fails if the backend already has other content for this document.
    pub(crate) fn migrate(&self, backend: &dyn Backend) -> Result<(), StorageError> {
        // While it is open, no other process changes it.
        let mut old = RedbStorage::open(&self.store)?;
        let content = Content::of(&mut old)?;

        // Carry over whether the file may be an older copy. That decides whether its replica may go on under its id.
        let trust = Trust::of(&content.loaded, content.loaded.meta.as_ref().map(|meta| meta.marker));
        if let Trust::Copied { commits_missing: commits @ 1.. } = trust {
            warn!(document = %self.id, commits, "the store lacks commits that it once had");
        }

        let entries = content.encode();
        if !backend.has(self.id)? {
            wait(|done| backend.create(self.id, entries.clone(), trust, WriteMetadata::default(), done))?;
        }

        // Read the copy back and compare it, also if an earlier attempt has made it.
        let locked = wait(|done| backend.lock(self.id, done))?;
        let mut copy = Replay::default();
        let read =
            backend.read(self.id, locked.map_or(0..0, |locked| locked.numbers), &mut |_, bytes| copy.take(bytes));
        backend.release(self.id);
        if read.map(|()| copy.content().encode())? != entries {
            let why = "the relay's store has another version of this document: move this file away, and to use it instead, \
                       delete the document and put the file back";
            return Err(StorageError::from(io::Error::new(io::ErrorKind::AlreadyExists, why)).at(&self.store));
        }

        if let Some(claims) = self.whole_claims()? {
            wait(|done| backend.set_claims(self.id, claims, done))?;
            remove_if_there(&self.claims)?;
        }

        // On Unix, keep the file open and locked until it is replaced. Elsewhere an open file can't be replaced, so
        // this closes it.
        let _old = cfg!(unix).then_some(old);
        Ok(self.set_aside()?)
    }

    /// Moves the document's file to the folder `migrated`, and puts the stub in its place. The stub replaces it by a
    /// rename, so the path is never missing, even after a crash.
    fn set_aside(&self) -> io::Result<()> {
        // The file is an older copy from now on. Remove the memo and the marker, which would vouch for it as the newest
        // if it is ever put back.
        forget_memo(&self.store);
        remove_if_there(&self.store.with_extension("redb.marker"))?;
        create_folder(&self.store.with_file_name(MIGRATED))?;
        remove_if_there(&self.migrated)?;
        fs::hard_link(&self.store, &self.migrated).or_else(|_| fs::copy(&self.store, &self.migrated).map(drop))?;
        let stub = Unnamed::beside(&self.store);
        fs::write(stub.path(), STUB)?;
        fs::File::options().write(true).open(stub.path())?.sync_all()?;
        fs::rename(stub.path(), &self.store)?;
        sync_folder_of(&self.store)
    }

    /// Deletes the older copy that a migration has left.
    pub(crate) fn delete_migrated(&self) -> io::Result<()> {
        remove_if_there(&self.migrated)
    }

    /// Deletes what a migration has left.
    pub(crate) fn delete_remains(&self) -> io::Result<()> {
        [&self.store, &self.claims, &self.migrated].into_iter().try_for_each(|path| remove_if_there(path))
    }
}

/// Removes the memo of a store, as a restart of the computer does.
pub(super) fn forget_memo(store: &Path) {
    if let Some(memo) = Memo::of(store) {
        memo.forget();
    }
}
