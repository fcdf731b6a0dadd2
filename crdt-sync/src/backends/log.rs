//! One store for all documents of a relay or a device.
//!
//! ```text
//! replica ─ batch ─► document.rs ─ entry ─► Backend: sqlite    ─► journal ─ sweep ─► chunks
//!                    numbers and compacts      one flush for all     in order of time   by document
//! ```
//!
//! A stored document is a run of numbered entries, each of which holds a batch. To load it is to apply them in order. When they
//! have doubled in size, they are *compacted*: replaced by entries of bounded size that have the same effect. A relay goes
//! further with a document that sleeps or closes: it keeps a snapshot in packed rows, and a short tail of the records (`tail.rs`).
//! A [`Backend`] keeps entries as plain bytes, and knows nothing of replicas. The relay has another one, on PostgreSQL.
#![cfg_attr(not(feature = "relay"), allow(dead_code, reason = "a device needs no administration"))]

pub(crate) mod content;
pub(crate) mod document;
pub(crate) mod entry;
pub(crate) mod pace;
mod tail;

use std::ops::Range;
use std::time::SystemTime;

use crate::primitives::{ScopeId, StorageFault};

/// Operators filter their logs by this target.
pub(super) const LOG: &str = "crdt_sync::relay::store";

pub(crate) type Stored<T> = Result<T, StorageFault>;

/// Is called once: when a change is durable, or has failed. It must not block.
pub(crate) type Done<T> = Box<dyn FnOnce(Stored<T>) + Send>;

/// So much of a compaction goes into a flush that other documents share.
pub(crate) const COMPACTION_BYTES_MAX: usize = 512 << 10;

/// Takes one entry with its number.
pub(crate) type Each<'a> = &'a mut dyn FnMut(u64, &[u8]) -> Stored<()>;

/// Where the entries of many documents are kept. Changes take effect in the order of the calls, each one atomically.
pub(crate) trait EntryLog: Send + Sync {
    fn has(&self, document: ScopeId) -> Stored<bool>;

    fn count(&self) -> Stored<usize>;

    /// Makes the caller the only writer of a document, if there is one.
    fn lock(&self, document: ScopeId, done: Done<Option<Locked>>);

    /// Adds a document and locks it. Fails with `InUse` if it exists, or has a tombstone.
    fn create(&self, document: ScopeId, entries: Vec<Vec<u8>>, trust: Trust, metadata: WriteMetadata, done: Done<()>);

    /// Adds entries to a document that the caller has locked. The first of them gets the number `first`.
    fn write(
        &self,
        document: ScopeId,
        first: u64,
        entries: Vec<Vec<u8>>,
        kind: Write,
        metadata: WriteMetadata,
        done: Done<()>,
    );

    fn release(&self, document: ScopeId);

    /// Reads all of these entries in order, or fails.
    fn read(&self, document: ScopeId, numbers: Range<u64>, each: Each<'_>) -> Stored<()>;

    /// The stored bytes of a document. They are 0 if there is none.
    fn size(&self, document: ScopeId) -> Stored<u64>;

    /// Reads all entries of a document that nobody writes to, in order. It needs no lock.
    fn scan(&self, document: ScopeId, each: Each<'_>) -> Stored<()>;
}

/// What is known of documents beside their entries: names, saved versions and deletions.
pub(crate) trait Catalog {
    /// The name of a document and the ids of its users, as bytes.
    fn claims(&self, document: ScopeId) -> Stored<Option<Vec<u8>>>;

    fn set_claims(&self, document: ScopeId, claims: Vec<u8>, done: Done<()>);

    /// The saved versions of a document, as bytes. They are deleted with it.
    fn versions(&self, document: ScopeId) -> Stored<Option<Vec<u8>>>;

    /// Replaces them, for the owner of the document. It blocks its thread instead of other documents. No bytes stand for damage.
    fn set_versions(&self, document: ScopeId, versions: &[u8]) -> Stored<()>;

    /// Takes replaced entries and versions out of the files, as far as this relay manages those.
    fn scrub(&self, document: ScopeId) -> Stored<()>;

    /// The documents whose names begin with `prefix`, ordered by the bytes of name and id. The name is the one in the claims, or
    /// else the empty one.
    fn list(&self, prefix: &str, after: Option<(&str, ScopeId)>, limit: usize) -> Stored<Vec<Listed>>;

    /// Deletes all of a document that nobody has locked, and leaves a tombstone, also if there was no such document. `due` replaces
    /// its webhook. If it has a tombstone already, nothing changes.
    fn tombstone(&self, document: ScopeId, due: Option<Vec<u8>>, done: Done<()>);

    /// The deleted documents in order, from this id on.
    fn tombstones(&self, from: ScopeId, limit: usize) -> Stored<Vec<ScopeId>>;
}

/// Marks that are written with a document's entries, and say that somebody has yet to hear of them. What is *due* is a relay's
/// webhook, or a device's edits. What is *unsent* is for a relay's engine.
pub(crate) trait Outbox {
    /// The webhooks that this relay has to deliver, in the order of their documents.
    fn due(&self, after: Option<ScopeId>, limit: usize) -> Stored<Vec<(ScopeId, Vec<u8>)>>;

    /// Forgets the webhook of a document, unless another one has replaced it.
    fn delivered(&self, document: ScopeId, due: Vec<u8>, done: Done<()>);

    /// The stored documents that are [marked as unsent](WriteMetadata::is_unsent).
    fn unsent(&self) -> Stored<Vec<ScopeId>>;

    /// Removes that mark from a document, if it has one.
    fn sent(&self, document: ScopeId, done: Done<()>);
}

/// One database with all three. Their changes share its order and its flushes.
pub(crate) trait Backend: EntryLog + Catalog + Outbox {
    /// Whether a flush has failed. It is never tried again: all locks have ended, and the backend has to be opened anew.
    fn has_failed(&self) -> bool;

    /// Whether it can write so many bytes that nobody has asked for, and still has room for edits. True if it can't tell.
    fn has_spare_room(&self, _bytes: usize) -> bool {
        true
    }

    /// Writes what waits, and frees the backend for another relay.
    fn close(&self);
}

/// What is stored atomically with some entries. `None` leaves what is there.
#[derive(Default)]
pub(crate) struct WriteMetadata {
    /// Only for a new document.
    pub(crate) claims: Option<Vec<u8>>,
    /// The webhook that is due. A document has at most one.
    pub(crate) due: Option<Vec<u8>>,
    /// Marks the document as one with edits that the relay's engine may lack.
    pub(crate) is_unsent: bool,
}

pub(crate) struct Listed {
    pub(crate) id: ScopeId,
    pub(crate) name: String,
    /// The stored bytes, and a time at or after the last change. `None` if the document is too damaged to tell.
    pub(crate) size_and_time: Option<(u64, SystemTime)>,
}

pub(crate) struct Locked {
    pub(crate) numbers: Range<u64>,
    pub(crate) trust: Trust,
    /// When that verdict was given; see [`Write::Opening`].
    pub(crate) epoch: u64,
}

/// Whether the replica of a document may go on under its id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Trust {
    Newest,
    /// It may be an older copy, as after a restart of the computer.
    Doubted,
    /// It was copied or put back.
    Copied {
        commits_missing: u64,
    },
}

impl Trust {
    pub(crate) const COPIED: Self = Self::Copied { commits_missing: 0 };

    /// Judges a loaded store by whether the marker beside it matches the one `inside` it.
    pub(crate) fn of(loaded: &crate::persistence::Loaded, inside: Option<u64>) -> Self {
        match (loaded.marker == inside, loaded.is_newest) {
            (true, true) => Self::Newest,
            (true, false) => Self::Doubted,
            (false, _) => Self::Copied { commits_missing: loaded.commits_missing },
        }
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Write {
    Append,
    /// An append by which a replica has acted on the verdict of this epoch. Until then, each holder gets that verdict again.
    Opening {
        epoch: u64,
    },
    /// The entries replace all earlier ones. Above [`COMPACTION_BYTES_MAX`], the call blocks its thread instead of other documents.
    Compact,
}

/// Starts a change, and blocks until it is done.
pub(crate) fn wait<T: Send + 'static>(start: impl FnOnce(Done<T>)) -> Stored<T> {
    let (send, outcome) = std::sync::mpsc::sync_channel(1);
    start(Box::new(move |done| drop(send.send(done))));
    outcome.recv().unwrap_or(Err(StorageFault::Poisoned))
}

/// Returns the text of a fault, from which to make further faults of its kind.
pub(crate) fn reason(fault: &StorageFault) -> String {
    if let StorageFault::Io(error) = fault { error.to_string() } else { fault.to_string() }
}

pub(crate) fn damaged(document: ScopeId, what: impl std::fmt::Display) -> StorageFault {
    StorageFault::Damaged(format!("document {document}: {what}; `crdt-relay documents rescue` sets it aside"))
}

pub(crate) fn damaged_versions(document: ScopeId) -> StorageFault {
    let advice = "`DELETE /v1/documents/NAME/versions?all=true` gives them up";
    StorageFault::Damaged(format!("the saved versions of document {document}, but not its data; {advice}"))
}
