//! `crdt-relay documents …`: what a relay keeps. Another relay may be running meanwhile: what it has open is left
//! alone.

use std::error::Error;
use std::io::Write as _;
use std::path::Path;
use std::time::SystemTime;

use crdt_sync::drive::NodeError;
use crdt_sync::relay::{BackedUp, KeptDocument, Rebuilt, RelayConfig, Restored};
use crdt_sync::store::{Rescued, StorageError, StorageFault};
use ring::digest::{SHA256, digest};

use crate::file::FileArgument;
use crate::output::say;

pub(crate) type Outcome = Result<(), Box<dyn Error>>;

const IN_USE: &str = "a relay has this document open; by default it closes it a minute after the last client has left";

pub(crate) const WHICH_DELETION: &str = "say which deletion you mean: after `documents delete-for-good`, nobody can bring the \
    document back; `documents drop-copy` removes only this store's copy, as before a restore";

/// Prints one line for each document: id, bytes, how long ago it was changed, name.
pub(crate) fn list(config: &RelayConfig) -> Outcome {
    for KeptDocument { id, bytes, changed, name, .. } in kept(config)? {
        // Clients choose names, too.
        let name = name.map(|name| name.replace(char::is_control, "?"));
        say!("{id} {bytes:>12} {:>5}  {}", ago(changed), name.unwrap_or_else(|| "-".to_owned()))?;
    }
    Ok(())
}

/// Writes the document with the name or id `called` to the new file `to`, with its checksum beside it. If `to` is `-`,
/// it writes only the document, to the standard output.
pub(crate) fn export(config: &RelayConfig, called: &str, to: &FileArgument, with_hidden: bool) -> Outcome {
    let document = find(config, called)?;
    let exported = if with_hidden { document.export_with_hidden() } else { document.export() };
    let bytes = exported.map_err(|error| match error {
        NodeError::Store(error) => explained(&error),
        error => error.to_string(),
    })?;
    let FileArgument::Path(path) = to else {
        std::io::stdout().write_all(&bytes)?;
        return Ok(std::io::stdout().flush()?);
    };

    // Only the owner may read the exported data.
    let mut options = std::fs::File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let file = options.write(true).create_new(true).open(path);
    file.and_then(|mut file| file.write_all(&bytes)).map_err(|error| format!("{to}: {error}"))?;

    // A second file has the line that `sha256sum -c` reads, so that a script can check the export without decoding it.
    let sum: String = digest(&SHA256, &bytes).as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
    let name = path.file_name().unwrap_or_default().display();
    let sum_path = format!("{to}.sha256");
    // Remove an old checksum file and do not overwrite it, as it could be a link to any file of the system.
    let _ = std::fs::remove_file(&sum_path);
    std::fs::File::create_new(&sum_path)
        .and_then(|mut file| writeln!(file, "{sum}  {name}"))
        .map_err(|error| format!("{sum_path}: {error}"))?;
    say!("{} bytes written to {to}", bytes.len())?;
    Ok(())
}

pub(crate) fn delete_for_good(config: &RelayConfig, called: &str) -> Outcome {
    find(config, called)?.delete_for_good().map_err(|error| explained(&error))?;
    say!("deleted for good")?;
    Ok(())
}

pub(crate) fn drop_copy(config: &RelayConfig, called: &str) -> Outcome {
    find(config, called)?.drop_copy().map_err(|error| explained(&error))?;
    say!("dropped; a client or a peer that still has the document can bring it back")?;
    Ok(())
}

/// Checks the document `called` so for damage by reading it to its last byte, or else all documents and the store
/// itself. Prints each problem and the counts.
///
/// It fails if a document is damaged, or is in a format that this version can't read. One that a running relay has open
/// is skipped, and is no failure.
pub(crate) fn check(config: &RelayConfig, called: Option<&str>) -> Outcome {
    let documents =
        called.map_or_else(|| kept(config), |called| find(config, called).map(|document| vec![document]))?;
    let mut good = 0;
    let mut damaged = 0;
    let mut unread = 0;
    for (document, checked) in documents.iter().zip(config.check_documents(&documents)?) {
        match checked {
            Ok(()) => good += 1,
            Err(error) if is_in_use(&error) => say!("{}: not checked: {IN_USE}", document.id)?,
            Err(error) if matches!(error.fault(), StorageFault::Foreign(_)) => {
                unread += 1;
                say!("{}: not checked: {error}", document.id)?;
            }
            Err(error) => {
                damaged += 1;
                say!("{}: {error}", document.id)?;
            }
        }
    }

    say!("{good} good, {damaged} damaged")?;
    if called.is_none() {
        config.check_store()?;
    }

    match (damaged, unread) {
        (0, 0) => Ok(()),
        (0, _) => Err("this version can't read some documents".into()),
        _ => Err("some documents are damaged".into()),
    }
}

/// Sets a damaged document aside.
pub(crate) fn rescue(config: &RelayConfig, called: &str) -> Outcome {
    match find(config, called)?.rescue().map_err(|error| explained(&error))? {
        None => say!("the document is not damaged, and was left as it is")?,
        Some(Rescued { entries, set_aside, .. }) => {
            let set_aside = set_aside.display();
            say!("the document is empty now; {entries} entries are intact in the damaged file")?;
            say!("let peers and clients fill it; then `documents salvage {called} {set_aside}` adds the rest")?;
            say!("that can bring back deleted data, unless a peer or client has sent the deletion")?;
        }
    }
    Ok(())
}

/// Adds the intact entries of the damaged file that the document still lacks.
pub(crate) fn salvage(config: &RelayConfig, called: &str, damaged: &FileArgument) -> Outcome {
    let document = find(config, called)?;
    let added = damaged.read_with(|path| document.salvage(path))?.map_err(|error| explained(&error))?;
    say!("{added} entries added")?;
    Ok(())
}

/// Writes a backup to the new file `to`, and prints what it holds. If damaged documents or versions were left out, it
/// keeps the file but fails, so that scripts notice.
pub(crate) fn backup(config: &RelayConfig, to: &FileArgument) -> Outcome {
    if matches!(to, FileArgument::Path(path) if path.exists()) {
        return Err(format!("{to} already exists, and a backup overwrites no file: choose another name").into());
    }

    let BackedUp { written, left_out, damaged_versions, .. } = to.write_with(|path| config.backup_intact(path))??;
    to.report(format_args!("{written} documents written to {to}"))?;
    for (id, error) in &left_out {
        to.report(format_args!("{id} was left out: {error}"))?;
    }

    for id in &damaged_versions {
        to.report(format_args!("the versions of {id} were left out, as they are damaged"))?;
    }

    match (left_out.len(), damaged_versions.len()) {
        (0, 0) => Ok(()),
        (0, count) => Err(format!("the backup lacks the versions of {count} documents").into()),
        (count, _) => Err(format!("the backup lacks {count} documents").into()),
    }
}

/// Restores the documents of the backup `from` that the store lacks: all, or the one `called` so. It prints the counts,
/// and advice if it has had to create the data folder.
pub(crate) fn restore(config: &RelayConfig, from: &FileArgument, called: Option<&str>) -> Outcome {
    let is_new = !config.data.exists();
    let Restored { added, present, deleted, .. } = from.read_with(|path| config.restore(path, called))??;
    if is_new && belongs_to_root(&config.data) {
        let folder = config.data.display();
        say!("the new data folder belongs to root; if the relay runs as another user, run `chown -R USER {folder}`")?;
    }

    if deleted > 0 {
        say!("{deleted} documents were deleted for good, and stay so")?;
    }

    say!("{added} documents restored; {present} are there already, and were left as they are")?;
    if is_new && config.data.exists() {
        say!("they are in the new data folder {}; `--config FILE` chooses that of a relay", config.data.display())?;
    }
    Ok(())
}

pub(crate) fn restore_deletions(config: &RelayConfig, from: &FileArgument) -> Outcome {
    let deleted = from.read_with(|path| config.restore_deletions(path))?.map_err(|error| explained(&error))?;
    Ok(say!("{deleted} documents deleted for good")?)
}

pub(crate) fn restore_as(config: &RelayConfig, from: &FileArgument, called: &str, name: &str) -> Outcome {
    match from.read_with(|path| config.restore_as(path, called, name))?? {
        Restored { present: 1.., .. } => Err(format!("there is a document `{name}` already").into()),
        Restored { deleted: 1.., .. } => Err(format!("`{name}` was deleted for good: choose another name").into()),
        _ => Ok(say!("`{called}` restored as `{name}`")?),
    }
}

pub(crate) fn rebuild(config: &RelayConfig) -> Outcome {
    let Some(Rebuilt { copied, damaged, lost, set_aside, .. }) = config.rebuild()? else {
        return Ok(say!("what the documents share is not damaged, and the store was left as it is")?);
    };
    let set_aside = set_aside.display();
    say!("{copied} documents copied; the damaged store is now {set_aside}")?;
    for id in damaged {
        say!("{id} is empty now; let peers and clients fill it, then run `documents salvage {id} {set_aside}`")?;
    }
    match lost {
        Some(0) => Ok(()),
        Some(lost) => Err(format!("{lost} more documents are lost, and would open empty: restore a backup").into()),
        None => Err("more documents may be lost, and would open empty: restore a backup".into()),
    }
}

/// Returns true if root owns the path. A relay that runs as another user could not use such a data folder.
#[cfg(unix)]
fn belongs_to_root(path: &Path) -> bool {
    std::fs::metadata(path).is_ok_and(|about| std::os::unix::fs::MetadataExt::uid(&about) == 0)
}

/// Returns false, as other systems have no root.
#[cfg(not(unix))]
fn belongs_to_root(_: &Path) -> bool {
    false
}

fn is_in_use(error: &StorageError) -> bool {
    matches!(error.fault(), StorageFault::InUse)
}

fn explained(error: &StorageError) -> String {
    if is_in_use(error) { IN_USE.to_owned() } else { error.to_string() }
}

fn kept(config: &RelayConfig) -> Result<Vec<KeptDocument>, Box<dyn Error>> {
    config.kept().map_err(|error| format!("{}: {error}", config.data.display()).into())
}

fn find(config: &RelayConfig, called: &str) -> Result<KeptDocument, Box<dyn Error>> {
    let found = kept(config)?.into_iter().find(|document| document.is_called(called));
    found.ok_or_else(|| format!("there is no document `{called}` in {}", config.data.display()).into())
}

/// How long ago something was, in its largest unit.
fn ago(then: Option<SystemTime>) -> String {
    let Some(passed) = then.and_then(|then| then.elapsed().ok()) else { return "?".to_owned() };
    let seconds = passed.as_secs();
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3_600 => format!("{}min", seconds / 60),
        3_600..86_400 => format!("{}h", seconds / 3_600),
        _ => format!("{}d", seconds / 86_400),
    }
}
