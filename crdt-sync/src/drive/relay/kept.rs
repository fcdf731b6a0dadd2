//! The documents in a relay's data folder, for administration.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crdt_core::Document;

use super::shelf::stores;
use super::{RelayConfig, claims};
use crate::drive::core::random::{fresh_id, fresh_seed};
use crate::replica::Replica;
use crate::storage::{RedbStorage, Rescued};
use crate::terms::{Config, NodeError, Now, ScopeId, StorageError};

/// A document in a relay's data folder. You can use it while the relay runs, but operations on a document that the
/// relay has open fail with [`StorageFault::InUse`](crate::StorageFault::InUse).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct KeptDocument {
    /// The id, which is also the name of the file.
    pub id: ScopeId,
    /// The name, if the configuration lists the document. It can't be computed from the id.
    pub name: Option<String>,
    /// The size of the file in bytes.
    pub bytes: u64,
    /// The time of the last change to the file, if the system knows it.
    pub changed: Option<SystemTime>,
    path: PathBuf,
}

impl RelayConfig {
    /// All documents in the data folder, the most recently changed first.
    ///
    /// # Errors
    /// If the data folder can't be read.
    pub fn kept(&self) -> std::io::Result<Vec<KeptDocument>> {
        let mut kept = Vec::new();
        for path in stores(&self.data)? {
            let Some(id) = path.file_stem().and_then(|stem| parse_id(stem.to_str()?)) else { continue };
            let name = self.documents.keys().find(|name| ScopeId::named(name) == id).cloned();
            let about = std::fs::metadata(&path)?;
            kept.push(KeptDocument { id, name, bytes: about.len(), changed: about.modified().ok(), path });
        }
        kept.sort_by_key(|document| std::cmp::Reverse(document.changed));
        Ok(kept)
    }
}

/// An id as it is printed.
fn parse_id(text: &str) -> Option<ScopeId> {
    let number = u128::from_str_radix(text, 16).ok()?;
    Some(ScopeId::from_bytes(number.to_be_bytes())).filter(|id| id.to_string() == text)
}

impl KeptDocument {
    /// Whether this text is the name or the id of the document.
    #[must_use]
    pub fn is_called(&self, text: &str) -> bool {
        ScopeId::named(text) == self.id || self.id.to_string() == text
    }

    /// Exports the whole document. `Causal::decode` reads these bytes in Rust, `doc.merge` in JavaScript.
    ///
    /// # Errors
    /// If a relay has the document open, or it can't be read.
    pub fn export(&self) -> Result<Vec<u8>, NodeError> {
        let loaded = RedbStorage::look(&self.path)?;
        let opened = Replica::<Document>::open(loaded, Config::new(self.id), fresh_id(), fresh_seed(), Now::default());
        let replica = opened.map_err(|error| NodeError::Open { store: Some(self.path.clone()), error })?;
        Ok(replica.state().encode())
    }

    /// Reads the whole document and verifies its checksums.
    ///
    /// # Errors
    /// If a relay has the document open, or it is damaged.
    pub fn check(&self) -> Result<(), StorageError> {
        RedbStorage::check(&self.path)
    }

    /// Replaces a damaged document by an empty one, and keeps the damaged file under another name; see
    /// [`RedbStorage::rescue`]. Returns `None` and does nothing if the document is not damaged.
    ///
    /// # Errors
    /// If a relay has the document open, or the new file can't be written.
    pub fn rescue(&self) -> Result<Option<Rescued>, StorageError> {
        RedbStorage::rescue(&self.path)
    }

    /// Adds to a rescued document the intact entries of the damaged file that nobody has sent since. Returns their
    /// number. Read [`RedbStorage::salvage`] for when to call this.
    ///
    /// # Errors
    /// If a relay has the document open, or the damaged file is missing or of another document.
    pub fn salvage(&self, damaged: &Path) -> Result<u64, StorageError> {
        RedbStorage::salvage::<Document>(&self.path, damaged)
    }

    /// Deletes the document from the data folder. A client that still has it and may write will upload it again, so
    /// revoke the tokens first.
    ///
    /// # Errors
    /// If a relay has the document open, or a file can't be deleted.
    pub fn delete(self) -> Result<(), StorageError> {
        RedbStorage::delete(&self.path)?;
        match std::fs::remove_file(claims::path(self.path.parent().unwrap_or(Path::new("")), self.id)) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error.into()),
            _ => Ok(()),
        }
    }
}
