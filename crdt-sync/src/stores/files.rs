//! Making and removing files so that a crash leaves a whole one or none.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io, process};

pub(crate) fn remove_if_there(path: &Path) -> io::Result<()> {
    fs::remove_file(path).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// A file in the making: under its own name there is always a whole one or none. It goes if it does not get that name.
pub(crate) struct Unnamed(PathBuf);

impl Unnamed {
    pub(crate) fn beside(path: &Path) -> Self {
        let named = |number: u32| {
            let mut new = path.as_os_str().to_owned();
            new.push(match number {
                0 => format!(".new-{}", process::id()),
                _ => format!(".new-{}-{number}", process::id()),
            });
            PathBuf::from(new)
        };

        // Threads that make a file of the same name do not write into each other's.
        let mut making = making();
        let new = (0..).map(named).find(|new| !making.contains(new)).expect("not all numbers are in use");
        making.insert(new.clone());

        // What a killed process of the same number left.
        let _ = fs::remove_file(&new);
        Self(new)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// Fails if there is a file of that name. Unlike a rename, a link never takes the place of what somebody else has
    /// made meanwhile.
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
        let mut making = making();
        let _ = fs::remove_file(&self.0);
        making.remove(&self.0);
    }
}

/// The files that this process has in the making.
fn making() -> MutexGuard<'static, BTreeSet<PathBuf>> {
    static MAKING: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    MAKING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes the name of a new file durable.
#[cfg(unix)]
pub(crate) fn sync_folder_of(path: &Path) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::File::open(folder)?.sync_all()
}

/// Only Unix can flush a folder; elsewhere a new name is as durable as the system makes it.
#[cfg(not(unix))]
pub(crate) fn sync_folder_of(_path: &Path) -> io::Result<()> {
    Ok(())
}
