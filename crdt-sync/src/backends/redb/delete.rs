//! The end of a store.

use std::path::Path;
use std::{fs, io};

use super::RedbStorage;
use super::fault::{hold, in_store};
use crate::backends::files::sync_folder_of;
use crate::backends::restore_marker::{Marker, Memo};
use crate::primitives::StorageError;

impl RedbStorage {
    /// Deletes a store, damaged or not, and its marker file.
    ///
    /// # Errors
    /// If there is no such file, if the store is open ([`InUse`](crate::primitives::StorageFault::InUse)), or if the file can't be deleted.
    pub fn delete(path: impl AsRef<Path>) -> Result<(), StorageError> {
        let path = path.as_ref();
        in_store(path, || {
            let held = hold(path)?;
            if let Some(memo) = Memo::of(path) {
                memo.forget();
            }

            // The marker first: alone it would stand for a store that is missing.
            match fs::remove_file(Marker::path_of(path)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
                _ => fs::remove_file(path)?,
            }

            drop(held);
            Ok(sync_folder_of(path)?)
        })
    }
}
