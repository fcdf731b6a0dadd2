//! Lists the source files. It needs no git, so the checks also run in an unpacked archive.

use crate::run::{self, Failure};

/// Returns the files that `.gitignore` does not name, as sorted paths from the root with `/` between their parts.
pub(crate) fn all() -> Result<Vec<String>, Failure> {
    let root = run::root();
    let mut walk = ignore::WalkBuilder::new(&root);
    walk.hidden(false).parents(false).require_git(false).filter_entry(|entry| entry.file_name() != ".git");

    let mut files = Vec::new();
    for entry in walk.build() {
        let entry = entry.map_err(|error| Failure::new(error.to_string()))?;
        if entry.path().is_file() {
            let path = entry.path().strip_prefix(&root).expect("the walk stays below the root");
            files.push(path.to_string_lossy().replace('\\', "/"));
        }
    }
    files.sort();
    Ok(files)
}

/// Returns the sources that have one of these extensions.
pub(crate) fn with_extension(extensions: &[&str]) -> Result<Vec<String>, Failure> {
    let mut files = all()?;
    files.retain(|file| file.rsplit_once('.').is_some_and(|(_, extension)| extensions.contains(&extension)));
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_files_are_sources_and_build_output_is_not() {
        let files = all().unwrap();
        assert!([".ci/run", "xtask/src/sources.rs"].iter().all(|wanted| files.iter().any(|file| file == wanted)));
        assert!(!files.iter().any(|file| file.starts_with("target/") || file.starts_with(".git/")));
    }
}
