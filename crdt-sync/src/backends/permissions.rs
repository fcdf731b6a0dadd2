//! The owner and the mode of new files.
//!
//! An operator runs commands as root, and the service runs as a plain user. So what root creates goes to that user. Only a file that
//! this process has just created changes its owner: an existing name could be a link to any file of the system.
#![cfg_attr(not(feature = "relay"), allow(dead_code, reason = "only a relay has commands and a data folder"))]

use std::fs::{self, File};
use std::io;
use std::path::Path;

/// Creates a file that other users can't read. If root does so, it goes to the owner of `model`.
pub(crate) fn create_private(path: &Path, model: &Path) -> io::Result<File> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let file = options.read(true).write(true).create_new(true).open(path)?;
    // Some file systems have neither owners nor modes.
    let _ = system::inherit_owner(&file, model);
    Ok(file)
}

/// Creates a file with the owner and the mode of its store, as SQLite does for its write-ahead log.
pub(crate) fn create_like(path: &Path, store: &Path) -> io::Result<File> {
    let file = create_private(path, store)?;
    let _ = system::inherit_mode(&file, store);
    Ok(file)
}

/// Opens an existing file, unless its name is a symbolic link, through which root could be led to any file. The check
/// follows the opening, so the options must not truncate the file.
pub(crate) fn open_no_link(path: &Path, options: &fs::OpenOptions) -> io::Result<File> {
    let file = options.open(path)?;
    if system::is_same(&file.metadata()?, &fs::symlink_metadata(path)?) {
        Ok(file)
    } else {
        Err(io::Error::other(format!("{} is a link", path.display())))
    }
}

/// Creates a folder that other users can't enter, unless it exists. If root does so, it goes to the owner of its parent.
pub(crate) fn create_folder(path: &Path) -> io::Result<()> {
    let missing = path.ancestors().take_while(|folder| !folder.is_empty() && !folder.is_dir());
    for folder in Vec::from_iter(missing).into_iter().rev() {
        match if folder == path { system::create_private_folder(folder) } else { fs::create_dir(folder) } {
            Ok(()) => give_to_folder_owner(folder),
            // Somebody else has made it meanwhile.
            Err(_) if folder.is_dir() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Creates a folder that other users can't enter. Fails if the name is taken, as anybody may have done that in `/tmp`.
pub(crate) fn create_new_folder(path: &Path) -> io::Result<()> {
    system::create_private_folder(path).map(|()| give_to_folder_owner(path))
}

/// Gives a file or folder that root has just created to the owner of its parent folder. It follows no link.
pub(crate) fn give_to_folder_owner(path: &Path) {
    let _ = system::inherit_owner_at(path, folder_of(path));
}

/// Lets all users read a file that holds no secrets, if they may all write to its folder. The owner of such a folder
/// does not tell which user runs the service, and that user has to read the file.
pub(crate) fn share_in_public_folder(file: &File, folder: &Path) {
    let _ = system::share_in_public_folder(file, folder);
}

/// Returns the folder that contains `path`, which is `.` for a bare file name.
pub(crate) fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.is_empty()).unwrap_or(Path::new("."))
}

#[cfg(unix)]
mod system {
    use std::fs::{self, DirBuilder, File, Permissions};
    use std::io;
    use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _, fchown, lchown};
    use std::path::Path;

    const ROOT: u32 = 0;

    /// Returns whether both describe the same file.
    pub(super) fn is_same(one: &fs::Metadata, other: &fs::Metadata) -> bool {
        (one.dev(), one.ino()) == (other.dev(), other.ino())
    }

    /// Returns whether `model` belongs to root and lets another group write. Kubernetes sets a volume up like this, and
    /// admits the service by its group.
    fn admits_by_group(model: &fs::Metadata) -> bool {
        model.uid() == ROOT && model.gid() != ROOT && model.mode() & 0o020 != 0
    }

    /// Gives an open file that root owns to the owner and the group of `model`. If `model` admits the service by its
    /// group, that group may read and write the file.
    pub(super) fn inherit_owner(file: &File, model: &Path) -> io::Result<()> {
        let model = fs::metadata(model)?;
        if file.metadata()?.uid() != ROOT {
            return Ok(());
        }
        fchown(file, Some(model.uid()), Some(model.gid()))?;
        if admits_by_group(&model) {
            file.set_permissions(Permissions::from_mode(0o660))?;
        }
        Ok(())
    }

    /// Gives the file or folder at `path`, if root owns it, to the owner and the group of `model`, without following a
    /// link. If `model` admits the service by its group, that group gets full access to a folder.
    pub(super) fn inherit_owner_at(path: &Path, model: &Path) -> io::Result<()> {
        let model = fs::metadata(model)?;
        let created = fs::symlink_metadata(path)?;
        if created.uid() != ROOT {
            return Ok(());
        }
        lchown(path, Some(model.uid()), Some(model.gid()))?;
        if created.is_dir() && admits_by_group(&model) {
            let folder = crate::backends::permissions::open_no_link(path, File::options().read(true))?;
            folder.set_permissions(Permissions::from_mode(created.mode() | 0o070))?;
        }
        Ok(())
    }

    /// Copies the read and write permissions of `model` to a file. Its owner always keeps both.
    pub(super) fn inherit_mode(file: &File, model: &Path) -> io::Result<()> {
        file.set_permissions(Permissions::from_mode((fs::metadata(model)?.mode() & 0o666) | 0o600))
    }

    /// Makes a file readable for all users if all may write to its folder.
    pub(super) fn share_in_public_folder(file: &File, folder: &Path) -> io::Result<()> {
        if fs::metadata(folder)?.mode() & 0o002 == 0 {
            Ok(())
        } else {
            file.set_permissions(Permissions::from_mode(0o644))
        }
    }

    /// Creates a folder that only its owner can enter.
    pub(super) fn create_private_folder(path: &Path) -> io::Result<()> {
        DirBuilder::new().mode(0o700).create(path)
    }
}

/// Elsewhere, a new file inherits the rights of its folder.
#[cfg(not(unix))]
mod system {
    use std::io;
    use std::path::Path;

    pub(super) use self::leave_unchanged as share_in_public_folder;
    pub(super) use self::{
        leave_unchanged as inherit_mode, leave_unchanged as inherit_owner, leave_unchanged as inherit_owner_at,
    };

    /// Returns whether the name is no link. Files have no inode here by which to compare them.
    pub(super) fn is_same(_: &std::fs::Metadata, named: &std::fs::Metadata) -> bool {
        !named.is_symlink()
    }

    /// Does nothing, in place of each function that sets an owner or a mode on Unix.
    pub(super) fn leave_unchanged<T: ?Sized>(_: &T, _: &Path) -> io::Result<()> {
        Ok(())
    }

    pub(super) fn create_private_folder(path: &Path) -> io::Result<()> {
        std::fs::create_dir(path)
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_file_opens_by_its_name_but_not_by_a_link() {
        let folder = tempfile::tempdir().unwrap();
        let [file, link] = ["file", "link"].map(|name| folder.path().join(name));
        fs::write(&file, "").unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();
        assert!(open_no_link(&file, File::options().append(true)).is_ok());
        assert!(open_no_link(&link, File::options().append(true)).is_err());
    }
}
