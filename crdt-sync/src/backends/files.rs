//! Making and removing files so that a crash leaves a whole one or none.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io, process};

/// Removes a file. It is no error if there is none.
pub(crate) fn remove_if_there(path: &Path) -> io::Result<()> {
    fs::remove_file(path).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// The temporary path of a new file. The file gets its final name only once it is complete, and is removed if this is
/// dropped before.
pub(crate) struct Unnamed(PathBuf);

impl Unnamed {
    /// Reserves a temporary name beside `path`, and removes any stale file of that name. The caller creates the file.
    pub(crate) fn beside(path: &Path) -> Self {
        let named = |number: u32| match number {
            0 => path.with_added_extension(format!("new-{}", process::id())),
            _ => path.with_added_extension(format!("new-{}-{number}", process::id())),
        };

        // Threads that make a file of the same name do not write into each other's.
        let mut names_in_use = names_in_use();
        let new = (0..).map(named).find(|new| !names_in_use.contains(new)).expect("not all numbers are in use");
        names_in_use.insert(new.clone());

        // A killed process with the same id may have left such a file.
        let _ = fs::remove_file(&new);
        Self(new)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// Gives the complete file its final name, durably. Fails if that name is taken: unlike a rename, a hard link never
    /// replaces a file that somebody else has made meanwhile.
    pub(crate) fn take_name(self, path: &Path) -> io::Result<()> {
        match fs::hard_link(&self.0, path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => return Err(error),
            // Some file systems have no links.
            Err(_) => fs::rename(&self.0, path)?,
            Ok(()) => {}
        }
        drop(self);
        sync_folder_of(path)
    }
}

impl Drop for Unnamed {
    fn drop(&mut self) {
        let mut names_in_use = names_in_use();
        let _ = fs::remove_file(&self.0);
        names_in_use.remove(&self.0);
    }
}

/// Locks the set of temporary names that this process has reserved.
fn names_in_use() -> MutexGuard<'static, BTreeSet<PathBuf>> {
    static MAKING: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    MAKING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes the name of a new file durable.
#[cfg(unix)]
pub(crate) fn sync_folder_of(path: &Path) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.is_empty()).unwrap_or(Path::new("."));
    fs::File::open(folder)?.sync_all()
}

/// Only Unix can flush a folder; elsewhere a new name is as durable as the system makes it.
#[cfg(not(unix))]
pub(crate) fn sync_folder_of(_path: &Path) -> io::Result<()> {
    Ok(())
}
