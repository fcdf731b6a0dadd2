//! A backup as a download. It is written to a file first, so a slow client holds no transaction open.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use futures_util::stream::try_unfold;
use tokio::task::spawn_blocking;
use xxhash_rust::xxh3::xxh3_64;

use super::Api;
use super::reply::Reply;
use crate::backends::permissions::{create_folder, create_new_folder};
use crate::primitives::{StorageError, StorageFault};
use crate::relay::base::budget::{Budget, Reservation, WAIT_MAX};
use crate::relay::config::RelayConfig;
use crate::relay::database::BackedUp;
use crate::relay::database::repository::Repository;

/// In the data folder.
const FOLDER: &str = "backup.partial";
/// Its files lie in memory.
const SHARED_MEMORY: &str = "/dev/shm";
const PIECE_BYTES: u64 = 256 << 10;
/// The memory for compacting one small document. Larger ones are copied entry by entry.
const COPY_BYTES: usize = 16 << 20;

impl Api {
    /// Writes a backup of all documents, and returns a response that streams it. Its headers count what was written and
    /// left out. Only one backup runs at a time.
    pub(super) async fn send_backup(&self, config: &RelayConfig) -> Result<Response, Reply> {
        let turn = Arc::clone(&self.backups).try_acquire_owned();
        let turn = turn.map_err(|_| Reply::problem(429, "backup_running", "another backup is under way"))?;

        // Back up the store that is in use. After a reload, `config` may name another one.
        let config = self.documents.repository.in_place_of(config);

        // From a database, each document comes in one piece, so reserve memory for the largest.
        let _largest = if config.postgres.is_some() {
            let listed = config.clone();
            let kept = self.documents.repository.run(move |_| Ok(listed.kept()?)).await?;
            let largest = kept.iter().map(|document| document.bytes).max().unwrap_or(0);
            let bytes = largest.saturating_add(largest / 2).try_into().unwrap_or(usize::MAX);
            Some(self.documents.budget.reserve_for_load(bytes, std::time::Instant::now() + WAIT_MAX).await?)
        } else {
            None
        };

        // Count the memory in which the backup compacts small documents.
        let _copies = self.documents.budget.charge_resident(COPY_BYTES);
        let budget = self.documents.budget.clone();
        let write = move |repository: &Repository| {
            // A relay makes its store when it first needs it, and a backup needs one. If that fails, the backup says why.
            let _ = repository.backend();
            Ok((write_anywhere(&config, &budget)?, turn))
        };
        let ((BackupFile { file, bytes, report }, memory), turn) = self.documents.repository.run(write).await?;
        let BackedUp { written, left_out, damaged_versions } = report;

        for (document, error) in &left_out {
            error!(%document, %error, "a backup lacks a document");
        }

        for document in &damaged_versions {
            error!(%document, "a backup lacks the versions of a document, as they are damaged");
        }

        // The stream owns the turn and the memory, so both are held until the download ends.
        let pieces = try_unfold((file, (turn, memory)), |(file, held)| async move {
            let read = move || {
                let mut piece = Vec::new();
                let length = (&file).take(PIECE_BYTES).read_to_end(&mut piece)?;
                io::Result::Ok((length > 0).then_some((piece, (file, held))))
            };
            spawn_blocking(read).await?
        });

        let headers = [
            ("content-type", "application/octet-stream".to_owned()),
            ("content-length", bytes.to_string()),
            ("documents-written", written.to_string()),
            ("documents-left-out", left_out.len().to_string()),
            ("versions-left-out", damaged_versions.len().to_string()),
        ];
        Ok((headers, Body::from_stream(pieces)).into_response())
    }
}

/// A finished backup. Its file is open and has no name, so it vanishes when it is dropped.
struct BackupFile {
    file: File,
    bytes: u64,
    report: BackedUp,
}

/// Writes a backup in the first place that has room: the data folder, the system's temporary folder, or memory. The
/// first two may share a full disk.
///
/// A backup in memory comes with its reservation. If all fail, the error is that of the data folder.
fn write_anywhere(config: &RelayConfig, budget: &Budget) -> Result<(BackupFile, Option<Reservation>), StorageError> {
    let may_lack_room = |error: &StorageError| matches!(error.fault(), StorageFault::Io(_));
    let first_error = match create_folder(&config.data)
        .map_err(StorageError::from)
        .and_then(|()| write_in_folder(config, &config.data.join(FOLDER)))
    {
        Err(error) if may_lack_room(&error) => error,
        written => return written.map(|written| (written, None)),
    };

    // The folder's name depends only on the relay's address and data folder. So the next backup finds and removes what
    // a killed relay has left there.
    let relay = format!("{} {:?}", config.address, std::path::absolute(&config.data));
    let name = format!("crdt-relay-{:016x}-{FOLDER}", xxh3_64(relay.as_bytes()));
    if let Ok(written) = write_in_folder(config, &std::env::temp_dir().join(&name)) {
        return Ok((written, None));
    }

    // A file in shared memory counts against the relay's memory. Reserve half as much again as the documents have, as
    // SQLite's pages are not all full.
    let stored = config.kept().map(|all| all.iter().map(|document| document.bytes + 1_024).sum::<u64>() / 2 * 3);
    let bytes = stored.ok().and_then(|bytes| usize::try_from(bytes).ok());
    let in_memory = bytes.and_then(|bytes| {
        let memory = tokio::runtime::Handle::current().block_on(budget.reserve(bytes)).ok()?;
        Some((write_in_folder(config, &Path::new(SHARED_MEMORY).join(&name)).ok()?, Some(memory)))
    });
    in_memory
        .ok_or(first_error)
        .inspect_err(|_| warn!("a backup has found no room: set TMPDIR to a folder on another disk"))
}

/// Writes a backup into a new `folder`, opens the file, and removes the folder again. So no file is left behind once
/// the download ends.
fn write_in_folder(config: &RelayConfig, folder: &Path) -> Result<BackupFile, StorageError> {
    // A relay may have been killed during a backup.
    let _ = fs::remove_dir_all(folder);
    create_new_folder(folder)?;
    let path = folder.join("backup");
    let written = config
        .backup_intact(&path)
        .and_then(|report| Ok(BackupFile { file: File::open(&path)?, bytes: fs::metadata(&path)?.len(), report }));
    let _ = fs::remove_dir_all(folder);
    written
}
