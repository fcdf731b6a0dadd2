//! The store of a data folder while its disk is full.
//!
//! Opening the writable backend, locking a document and opening its replica all write. Without room, documents open as
//! copies instead: each replica takes a temporary id, which is never stored, and its first edit or vote fails. They are
//! closed once there is room again.

use std::collections::HashMap;
use std::fs;
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::sqlite::{Sqlite, file, room};
use super::{Backend, Stored};
use crate::backends::files::remove_if_there;
use crate::backends::permissions::create_like;
use crate::drive::core::watch::Watch;
use crate::primitives::{ScopeId, StorageError, StorageFault};

/// With less room, the writer might open, and then fail on the few pages that a read writes.
const ROOM_BYTES_MIN: usize = 256 << 10;
/// The documents of a failed writer are all closed within this time.
const RECOVERY: Duration = Duration::from_secs(5);

pub(super) const NO_ROOM: &str = "the data folder has no room or can't be written to, so documents are read-only";

/// Closes the replica of a document.
type Close = Box<dyn FnOnce(StorageFault) + Send>;

/// Tests whether the disk has room, by writing and removing a small file beside the store.
pub(super) fn check_room(store: &Path) -> io::Result<()> {
    let probe = store.with_extension("probe");
    remove_if_there(&probe)?;
    let written = create_like(&probe, store).and_then(|mut file| file.write_all(&vec![1; ROOM_BYTES_MIN]));
    let _ = fs::remove_file(&probe);
    written
}

/// Stands in for the writer. The repository starts and ends it under the lock of its backend.
#[derive(Default)]
pub(super) struct Fallback {
    current: Watch<Option<Arc<ReadOnly>>>,
    /// When the writer has last failed, or come back.
    disrupted_at: Watch<Option<Instant>>,
}

struct ReadOnly {
    backend: Arc<dyn Backend>,
    /// The open documents. `None` once they were closed.
    documents: Watch<Option<HashMap<ScopeId, Close>>>,
}

/// Marks a document that is open as a copy.
pub(crate) struct ReadOnlyDocument {
    store: Arc<ReadOnly>,
    id: ScopeId,
}

impl Fallback {
    /// Returns the read-only backend for the store at `path`, and opens it if necessary. `why` is the writer's failure,
    /// for the log. With `may_spend_reserve`, it may use the disk space that is set aside for deletions.
    pub(super) fn start(&self, path: &Path, why: &StorageFault, may_spend_reserve: bool) -> Stored<Arc<dyn Backend>> {
        if let Some(current) = self.current.read(Clone::clone) {
            return Ok(Arc::clone(&current.backend));
        }

        // Fail if another relay has the store. The lock is not kept, so that commands can delete the documents which
        // the failed writer had open.
        drop(file::lock(path)?);
        let open = || Sqlite::open_to_read(path);
        // Even a reader may have to make the index of the write-ahead log.
        let opened = open().or_else(|fault| match fault {
            StorageFault::Io(_) if may_spend_reserve => room::with_reserve(path, || Ok(open()?))
                .map_err(|error: StorageError| io::Error::other(error.fault().to_string()).into()),
            fault => Err(fault),
        });
        let backend: Arc<dyn Backend> = Arc::new(opened?);
        error!(error = %why, "{NO_ROOM}");
        let started = ReadOnly { backend: Arc::clone(&backend), documents: Watch::new(Some(HashMap::new())) };
        self.current.update(|current| *current = Some(Arc::new(started)));
        Ok(backend)
    }

    /// Leaves the read-only mode, if it is active: closes the copies and their backend, so that the documents can be
    /// opened for writing.
    pub(super) fn end(&self) {
        let Some(ended) = self.current.update(Option::take) else { return };
        info!("the store is opened for writing again");
        self.note_disruption();
        for (_, close) in ended.documents.update(Option::take).into_iter().flatten() {
            close(must_reopen());
        }
        ended.backend.close();
    }

    /// Returns true while the store is read-only.
    pub(super) fn is_active(&self) -> bool {
        self.current.read(Option::is_some)
    }

    /// Records that the writer has just failed or come back, either of which closes all open documents.
    pub(super) fn note_disruption(&self) {
        self.disrupted_at.update(|at| *at = Some(Instant::now()));
    }

    /// Returns true while the store is read-only, and for [`RECOVERY`] after a disruption. Open documents may then have
    /// failed through no fault of their own, so a read is worth repeating.
    pub(super) fn is_disrupted(&self) -> bool {
        self.is_active() || self.disrupted_at.read(|at| at.is_some_and(|at| at.elapsed() < RECOVERY))
    }

    /// Returns the mark for a document that is opened on `backend`, or `None` if that is not the read-only one.
    pub(super) fn mark_document(&self, backend: &Arc<dyn Backend>, id: ScopeId) -> Option<Arc<ReadOnlyDocument>> {
        let store = self.current.read(Clone::clone).filter(|store| Arc::ptr_eq(&store.backend, backend))?;
        Some(Arc::new(ReadOnlyDocument { store, id }))
    }
}

impl ReadOnlyDocument {
    /// Registers `close` to be called when the disk has room again. If the read-only mode has ended already, it is
    /// called at once.
    pub(crate) fn on_room(&self, close: Close) {
        let mut close = Some(close);
        self.store.documents.update(|documents| {
            if let Some(documents) = documents {
                documents.extend(close.take().map(|close| (self.id, close)));
            }
        });
        if let Some(close) = close {
            close(must_reopen());
        }
    }
}

impl Drop for ReadOnlyDocument {
    fn drop(&mut self) {
        self.store.documents.update(|all| all.as_mut()?.remove(&self.id));
    }
}

/// Returns the error for a write to a read-only document.
pub(super) fn write_refusal() -> StorageFault {
    io::Error::new(io::ErrorKind::StorageFull, NO_ROOM).into()
}

/// Returns the error that closes a read-only document once the disk has room again.
fn must_reopen() -> StorageFault {
    io::Error::other("the document was read-only, and has to be opened again").into()
}
