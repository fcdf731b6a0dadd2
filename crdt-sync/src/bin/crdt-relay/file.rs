//! The argument FILE of a command. `-` stands for the standard input or output.

use std::fmt::{self, Arguments};
use std::fs::File;
use std::io::{self, Write as _, stderr, stdin, stdout};
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::output::write_line;

pub(crate) enum FileArgument {
    Path(PathBuf),
    Standard,
}

impl FileArgument {
    pub(crate) fn parse(text: &str) -> Self {
        if text == "-" { Self::Standard } else { Self::Path(text.into()) }
    }

    /// Has `read` read the file. The standard input is first saved to one, as a store is not read in order.
    pub(crate) fn read_with<R>(&self, read: impl FnOnce(&Path) -> R) -> io::Result<R> {
        if let Self::Path(path) = self {
            return Ok(read(path));
        }
        let folder = private_folder()?;
        let path = folder.path().join("standard-input");
        io::copy(&mut stdin(), &mut File::create_new(&path)?)?;
        Ok(read(&path))
    }

    /// Has `write` make the file. For the standard output, it makes a temporary one, which is then copied there.
    pub(crate) fn write_with<R, E>(&self, write: impl FnOnce(&Path) -> Result<R, E>) -> io::Result<Result<R, E>> {
        if let Self::Path(path) = self {
            return Ok(write(path));
        }
        let folder = private_folder()?;
        let path = folder.path().join("standard-output");
        let written = write(&path);
        if written.is_ok() {
            io::copy(&mut File::open(&path)?, &mut stdout())?;
            stdout().flush()?;
        }
        Ok(written)
    }

    /// Prints a line about a file that was written, where it does not get into that file.
    pub(crate) fn report(&self, line: Arguments<'_>) -> io::Result<()> {
        match self {
            Self::Path(_) => write_line(line),
            Self::Standard => writeln!(stderr(), "{line}"),
        }
    }
}

/// As the place to which something was written.
impl fmt::Display for FileArgument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Path(path) => path.display().fmt(f),
            Self::Standard => f.write_str("standard output"),
        }
    }
}

/// Makes a folder in `TMPDIR` that only this user can enter, and that is removed when the result is dropped.
fn private_folder() -> io::Result<TempDir> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    builder.prefix("crdt-relay-").tempdir()
}
