//! A store, readable: who writes, what is there, and the data itself, without the Rust types that it was written with.
//!
//! The bytes of every store describe themselves, so a [`Document`](crdt_core::Document) and its relatives read what any
//! application wrote.

mod content;
mod text;

use std::path::Path;

use crdt_core::clocks::DotSet;
use crdt_sync::RedbStorage;
use crdt_sync::store::{Loaded, StorageError, StorageFault};
use serde_json::{Value as Json, json};

pub use content::content;
pub use text::text;

/// Looks at the store in this file, without touching it; says why in one line where that can't be done.
pub fn inspect(path: &Path) -> Result<Json, String> {
    let loaded = of_store(path, |path| RedbStorage::look(path))?;
    report(&loaded).map_err(|why| of_path(path, &why))
}

/// Reads all of the store and says whether it is as it was written.
pub fn check(path: &Path) -> Result<String, String> {
    of_store(path, |path| RedbStorage::check(path))?;
    Ok(of_path(path, "the store is whole"))
}

/// Replaces a damaged store by an empty one.
pub fn rescue(path: &Path) -> Result<String, String> {
    Ok(match of_store(path, |path| RedbStorage::rescue(path))? {
        None => of_path(path, "the store is whole, and was left as it is"),
        Some(rescued) => of_path(
            path,
            &format!(
                "the store is empty now; {} entries are intact in {}. Let its peers fill it, then use --salvage with that file",
                rescued.entries,
                rescued.set_aside.display()
            ),
        ),
    })
}

/// Adds to a rescued store the intact entries that its peers did not have.
pub fn salvage(path: &Path, damaged: &Path) -> Result<String, String> {
    // The error names the file that it is about, which may be either of them.
    let added = content::salvage(path, damaged).map_err(|error| error.to_string())?;
    Ok(of_path(path, &format!("{added} entries added")))
}

fn of_path(path: &Path, said: &str) -> String {
    format!("{}: {}", path.display(), said.replace('\n', " "))
}

fn of_store<R>(path: &Path, f: impl FnOnce(&Path) -> Result<R, StorageError>) -> Result<R, String> {
    if path.is_dir() {
        return Err(of_path(path, "a folder, but a store is a file"));
    }
    f(path).map_err(|error| {
        let said = match error.fault() {
            StorageFault::Io(error) if error.kind() == std::io::ErrorKind::NotFound => {
                "there is no such file".to_owned()
            }
            StorageFault::InUse => "a replica has it open; look at a backup, or stop it first".to_owned(),
            fault @ StorageFault::Damaged(_) => format!("{fault}; here: inspect {} --rescue", path.display()),
            fault => fault.to_string(),
        };
        of_path(path, &said)
    })
}

/// What a store holds, as one object.
fn report(loaded: &Loaded) -> Result<Json, String> {
    let Some(meta) = &loaded.meta else {
        return Err("an empty store: no replica has opened it yet".to_owned());
    };
    let next = meta.last.max(loaded.received.last(meta.replica)) + 1;
    let bytes = |rows: &[(crdt_core::clocks::Dot, Vec<u8>)]| rows.iter().map(|(_, bytes)| bytes.len()).sum::<usize>();
    let with_dots =
        |(replica, dots): &(crdt_core::ReplicaId, DotSet)| json!({ "replica": replica.to_string(), "has": runs(dots) });
    Ok(json!({
        "scope": meta.scope.to_string(),
        "replica": meta.replica.to_string(),
        "next_dot": next,
        "closed_cleanly": meta.clean,
        "marker_fits": loaded.marker == Some(meta.marker),
        "received": runs(&loaded.received),
        "seen_but_not_received": runs(&loaded.seen.difference(&loaded.received)),
        "frontier": runs(&loaded.frontier),
        "stable": runs(&meta.stable),
        "roster": meta.acked.iter().map(with_dots).collect::<Vec<_>>(),
        "retired": loaded.retired.iter().map(|(replica, last)| json!({ "replica": replica.to_string(), "last": last })).collect::<Vec<_>>(),
        "lent": meta.lent.iter().map(|(replica, last)| json!({ "replica": replica.to_string(), "given_back_at": last })).collect::<Vec<_>>(),
        "log": { "records": loaded.log.len(), "bytes": loaded.log.iter().map(|entry| entry.len).sum::<usize>() },
        "staged": { "rows": loaded.staged.len(), "bytes": bytes(&loaded.staged) },
        "live": { "entries": loaded.live().len(), "bytes": bytes(&loaded.rows) },
        "content": content(loaded)?,
    }))
}

/// A set of dots: per run the replica, the first and the last counter.
fn runs(dots: &DotSet) -> Json {
    dots.runs()
        .map(|(replica, first, last)| json!({ "replica": replica.to_string(), "first": first, "last": last }))
        .collect()
}
