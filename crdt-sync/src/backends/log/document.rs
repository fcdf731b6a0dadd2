//! One document in a backend, as the store of its replica.
//!
//! New entries are appended. Writes return before they are durable, and only one is under way at a time. After a failed
//! write, all further calls fail.
//!
//! When a document is locked, the backend says whether its store may be an older copy. The replica then decides whether
//! it can keep its id.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crdt_core::clocks::DotSet;

use super::content::{Content, PIECE_BYTES, Replay};
use super::entry::Entry;
use super::{Backend, Done, Locked, Stored, Trust, Write, WriteMetadata, wait};
use crate::backends::redb::export::write_backup;
use crate::persistence::{Batch, Loaded, LogRecord, Snapshot};
use crate::platform::watch::Watch;
use crate::primitives::{Own, ScopeId, StorageError, StorageFault};

/// An open document is not compacted for fewer new bytes than this.
const UNCOMPACTED_BYTES_MIN: usize = 256 << 10;

/// An idle document is compacted if that saves one part in so many, and at least so many bytes.
const SAVED_PARTS: usize = 8;
const SAVED_BYTES_MIN: usize = 1 << 10;

/// About what a row takes beside its entries.
const ROW_HEAD_BYTES: usize = 48;

/// A document that this relay has locked, until this is dropped.
pub(crate) struct DocumentStorage {
    backend: Arc<dyn Backend>,
    id: ScopeId,
    /// The numbers of the stored entries.
    numbers: Range<u64>,
    /// Whether the store may be an older copy, and the epoch of that verdict, until the replica has acted on it.
    verdict: Option<(Trust, u64)>,
    outline: Outline,
    write_state: Arc<Watch<WriteState>>,
}

/// An index of the stored entries, which spares reading them.
#[derive(Default)]
struct Outline {
    spans: Vec<Span>,
    compacted_bytes: usize,
    uncompacted_bytes: usize,
    /// A generous estimate of what a snapshot would save. It spares most documents from being read to find out.
    reclaimable_bytes: usize,
    largest_row_bytes: usize,
    cursor: Option<Vec<u8>>,
}

/// Consecutive entries, and the dots of the records that they add to the log or drop from it.
struct Span {
    numbers: Range<u64>,
    bytes: usize,
    logged: DotSet,
}

/// The state of the newest write. At most one is under way, so none follows one that has failed.
#[derive(Clone, Copy, Default, PartialEq)]
enum WriteState {
    #[default]
    Idle,
    Writing,
    Failed,
}

impl DocumentStorage {
    fn new(backend: Arc<dyn Backend>, id: ScopeId, numbers: Range<u64>, verdict: Option<(Trust, u64)>) -> Self {
        Self { backend, id, numbers, verdict, outline: Outline::default(), write_state: Arc::default() }
    }

    /// Makes this the only writer of a stored document. Returns `None` if there is no such document, and fails with
    /// `InUse` if it exists but can't be locked. Call [`load`](Self::load) next.
    pub(crate) fn lock(backend: Arc<dyn Backend>, id: ScopeId) -> Stored<Option<Self>> {
        let locked = wait(|done| backend.lock(id, done))?;
        // Without a lock, the document is either missing or locked by somebody else. `has` tells which, and fails if
        // only a part of the document is left.
        if locked.is_none() && backend.has(id)? {
            return Err(StorageFault::InUse);
        }
        Ok(locked.map(|Locked { numbers, trust, epoch }| Self::new(backend, id, numbers, Some((trust, epoch)))))
    }

    /// Adds a new document with these batches, and locks it. `done` is called once it is durable.
    pub(crate) fn create(
        backend: Arc<dyn Backend>,
        id: ScopeId,
        batches: Vec<Batch>,
        metadata: WriteMetadata,
        done: Done<()>,
    ) -> Self {
        let mut new = Self::new(backend, id, 0..0, None);
        let entries = new.encode_and_number(batches.into_iter().map(Entry::of));
        new.backend.create(id, entries, Trust::Newest, metadata, new.begin_write(done));
        new
    }

    /// Replays all entries and rebuilds the outline. The result says whether the store may be an older copy.
    pub(crate) fn load(&mut self) -> Stored<Loaded> {
        self.settle()?;
        let mut replay = Replay::default();
        let mut outline = Outline::default();
        self.backend.read(self.id, self.numbers.clone(), &mut |number, bytes| {
            let entry = Entry::decode(bytes)?;
            outline.note(number, &entry, bytes.len());
            replay.apply(entry);
            Ok(())
        })?;

        self.outline = outline;
        let loaded = replay.loaded();

        // Without `is_newest`, the replica asks its peers before it goes on under its id. Without `marker`, it takes a
        // fresh id for good.
        Ok(match self.verdict {
            None | Some((Trust::Newest, _)) => loaded,
            Some((Trust::Doubted, _)) => Loaded { is_newest: false, ..loaded },
            Some((Trust::Copied { commits_missing }, _)) => {
                Loaded { is_newest: false, marker: None, commits_missing, ..loaded }
            }
        })
    }

    /// Appends these batches, without waiting for the flush. `done` is called after it.
    pub(crate) fn commit(&mut self, batches: Vec<Batch>, metadata: WriteMetadata, done: Done<()>) {
        // The first batch that writes the replica's metadata shows that it has acted on the verdict.
        let verdict = self.verdict.take_if(|_| batches.iter().any(|batch| batch.meta.is_some()));
        let kind = verdict.map_or(Write::Append, |(_, epoch)| Write::Opening { epoch });
        self.append(batches.into_iter().map(Entry::of), kind, metadata, done);
    }

    /// Returns the last stored position in the engine's log, from which reading goes on after a restart.
    pub(crate) fn cursor(&self) -> Option<Vec<u8>> {
        self.outline.cursor.clone()
    }

    /// Appends an entry with the position in the engine's log. Nobody waits for it: if it can't be written, the next
    /// commit fails.
    pub(crate) fn set_cursor(&mut self, cursor: &[u8]) {
        self.append(
            [Entry { cursor: Some(cursor.to_vec()), ..Entry::default() }],
            Write::Append,
            WriteMetadata::default(),
            Box::new(drop),
        );
    }

    /// Returns the records of the log that have any of these dots: at least one, and otherwise at most `bytes_max`. It
    /// reads only the entries that mention them. If they are too many, the oldest are taken.
    pub(crate) fn records(&self, dots: &DotSet, bytes_max: usize) -> Stored<Vec<LogRecord>> {
        self.settle()?;
        let mut found = BTreeMap::<Own, LogRecord>::new();
        let mut bytes = 0;
        let spans: Vec<_> =
            self.outline.spans.iter().filter(|span| !span.logged.intersection(dots).is_empty()).collect();
        let mut rest = &spans[..];
        while let Some(span) = rest.split_off_first() {
            self.backend.read(self.id, span.numbers.clone(), &mut |_, entry| {
                let Batch { log_put, log_drop, .. } = Entry::decode(entry)?.batch;
                found.extend(
                    log_put.into_iter().filter(|record| record.own.touches(dots)).map(|record| (record.own, record)),
                );
                for own in &log_drop {
                    found.remove(own);
                }
                Ok(())
            })?;
            if found.values().map(|record| record.bytes.len()).sum::<usize>() > bytes_max {
                // That is enough, unless later entries replace or drop some of them.
                let mut later = DotSet::new();
                for span in rest {
                    later.union_with(&span.logged);
                }
                if !found.keys().any(|own| own.touches(&later)) {
                    break;
                }
            }
        }

        let fits = |(index, record): &(usize, LogRecord)| {
            bytes += record.bytes.len();
            *index == 0 || bytes <= bytes_max
        };
        Ok(found.into_values().enumerate().take_while(fits).map(|(_, record)| record).collect())
    }

    /// Reads all entries back, and returns what they add up to.
    pub(crate) fn content(&self) -> Stored<Content> {
        self.settle()?;
        let mut replay = Replay::default();
        self.backend.read(self.id, self.numbers.clone(), &mut |_, bytes| replay.take(bytes))?;
        Ok(replay.content())
    }

    /// Returns whether a commit of about `bytes` bytes would not block its caller: it is short, no write is under way,
    /// and it leaves a margin to the size that starts a compaction.
    #[cfg(feature = "relay")]
    pub(crate) fn commits_at_once(&self, bytes: usize) -> bool {
        const SHORT_BYTES: usize = 8 << 10;
        let Outline { compacted_bytes, uncompacted_bytes, .. } = self.outline;
        bytes <= SHORT_BYTES
            && uncompacted_bytes + 4 * SHORT_BYTES < compacted_bytes.max(UNCOMPACTED_BYTES_MIN)
            && self.write_state.read(|write_state| *write_state == WriteState::Idle)
    }

    /// Waits for the write that is under way. Fails if that or an earlier one has failed.
    pub(crate) fn settle(&self) -> Stored<()> {
        let write_state =
            self.write_state.wait(None, |write_state| (*write_state != WriteState::Writing).then_some(*write_state));
        if write_state == Some(WriteState::Idle) { Ok(()) } else { Err(StorageFault::Poisoned) }
    }

    /// Waits for the previous write, begins to write these entries, and compacts the document if that is due.
    fn append(
        &mut self,
        entries: impl IntoIterator<Item = Entry>,
        kind: Write,
        metadata: WriteMetadata,
        done: Done<()>,
    ) {
        if let Err(fault) = self.settle() {
            return done(Err(fault));
        }
        self.write(entries, kind, metadata, done);
        self.compact_above(UNCOMPACTED_BYTES_MIN);
    }

    /// Compacts the document if the entries since the last compaction take more than `bytes_min` and more than the
    /// compacted ones, and the disk has room.
    ///
    /// A compaction reads and writes everything, so it waits until the entries have doubled: each byte is then copied
    /// twice on average.
    fn compact_above(&mut self, bytes_min: usize) {
        let Outline { compacted_bytes, uncompacted_bytes, .. } = self.outline;
        let is_due = uncompacted_bytes > compacted_bytes.max(bytes_min);
        if !is_due || self.settle().is_err() || !self.backend.has_spare_room(compacted_bytes + uncompacted_bytes) {
            return;
        }
        let _guard = lock_if_large(uncompacted_bytes);
        if let Some(content) = self.content_or_fail() {
            self.compact(content.compacted(), Box::new(drop));
        }
    }

    /// Replaces the entries by a snapshot and a short tail of the log, if that saves enough and the disk has room. The rows must be those of a `Document`.
    ///
    /// This changes the keys of rows, so a replica has to [`load`](Self::load) before it writes data again.
    pub(crate) fn compact_idle(&mut self) {
        let stored = self.outline.compacted_bytes + self.outline.uncompacted_bytes;
        let saved_min = SAVED_BYTES_MIN.max(stored / SAVED_PARTS);
        if self.outline.reclaimable_bytes < saved_min || self.settle().is_err() {
            return;
        }

        // The estimate is generous, so measure the snapshot before writing it.
        let _guard = lock_if_large(stored);
        let Some(content) = self.content_or_fail() else { return };
        let entries: Vec<Entry> = content.into_snapshot(self.id).compacted().collect();
        let snapshot_bytes: usize = entries.iter().map(|entry| entry.encode().len()).sum();
        if snapshot_bytes + saved_min <= stored && self.backend.has_spare_room(snapshot_bytes) {
            self.compact(entries, Box::new(drop));
        }

        // Reset the estimate even if nothing was written, so that the document is not measured again until it changes.
        self.outline.reclaimable_bytes = 0;
    }

    /// Reads the content back for a compaction. If that fails, it logs the error and makes all further calls fail.
    fn content_or_fail(&self) -> Option<Content> {
        let fail = |error: &StorageFault| {
            tracing::error!(target: crate::backends::log::LOG, document = %self.id, %error, "a document can't be read back");
            self.write_state.update(|write_state| *write_state = WriteState::Failed);
        };
        self.content().inspect_err(fail).ok()
    }

    /// Rewrites the document without its log and its staged entries, which may hold deleted data, and waits until that
    /// is durable. No replica may run on it.
    pub(crate) fn forget_past(&mut self) -> Stored<()> {
        let content = self.content()?.without_past();
        wait(|done| self.compact(content.compacted(), done))
    }

    /// Begins a write that replaces all stored entries by these. Their numbers continue after the old ones.
    fn compact(&mut self, entries: impl IntoIterator<Item = Entry>, done: Done<()>) {
        self.outline = Outline::default();
        self.numbers.start = self.numbers.end;
        self.write(entries, Write::Compact, WriteMetadata::default(), done);
    }

    /// Numbers these entries and hands them to the backend. No other write may be under way.
    fn write(
        &mut self,
        entries: impl IntoIterator<Item = Entry>,
        kind: Write,
        metadata: WriteMetadata,
        done: Done<()>,
    ) {
        let first = self.numbers.end;
        let entries = self.encode_and_number(entries);
        self.backend.write(self.id, first, entries, kind, metadata, self.begin_write(done));
    }

    /// Encodes these entries, gives them the next numbers, and adds them to the outline.
    fn encode_and_number(&mut self, entries: impl IntoIterator<Item = Entry>) -> Vec<Vec<u8>> {
        let encode = |entry: Entry| {
            let bytes = entry.encode();
            self.outline.note(self.numbers.end, &entry, bytes.len());
            self.numbers.end += 1;
            bytes
        };
        entries.into_iter().map(encode).collect()
    }

    /// Marks a write as under way. Returns a callback that calls `done` and then marks it as finished or failed.
    fn begin_write(&self, done: Done<()>) -> Done<()> {
        let write_state = Arc::clone(&self.write_state);
        write_state.update(|write_state| *write_state = WriteState::Writing);
        Box::new(move |outcome| {
            let end = if outcome.is_ok() { WriteState::Idle } else { WriteState::Failed };
            done(outcome);
            write_state.update(|write_state| *write_state = end);
        })
    }
}

/// Takes a process-wide lock if a compaction of `bytes` bytes is large. A compaction holds the document in memory two
/// or three times, so large ones run one at a time.
fn lock_if_large(bytes: usize) -> Option<MutexGuard<'static, ()>> {
    static LARGE: Mutex<()> = Mutex::new(());
    (bytes > 4 * UNCOMPACTED_BYTES_MIN).then(|| LARGE.lock().unwrap_or_else(PoisonError::into_inner))
}

impl Drop for DocumentStorage {
    fn drop(&mut self) {
        let _ = self.settle();
        if !self.backend.has_failed() {
            self.compact_above(0);
        }
        self.backend.release(self.id);
    }
}

impl Outline {
    /// Adds the entry with this number, which takes `bytes` bytes, to the outline.
    fn note(&mut self, number: u64, entry: &Entry, bytes: usize) {
        *(if entry.is_compacted { &mut self.compacted_bytes } else { &mut self.uncompacted_bytes }) += bytes;

        // A snapshot saves the heads of rows and the log. It may save all of an uncompacted entry, and the rows that
        // this removes.
        let Batch { put, remove, log_put, .. } = &entry.batch;
        let reclaimable = if entry.is_compacted {
            ROW_HEAD_BYTES * put.len() + log_put.iter().map(|record| record.bytes.len()).sum::<usize>()
        } else {
            bytes.saturating_add(remove.len().saturating_mul(self.largest_row_bytes))
        };
        self.reclaimable_bytes = self.reclaimable_bytes.saturating_add(reclaimable);
        self.largest_row_bytes = put.iter().map(|(_, row)| row.len()).fold(self.largest_row_bytes, usize::max);
        if entry.cursor.is_some() {
            self.cursor.clone_from(&entry.cursor);
        }

        // Extend the last span until it is full, and then begin a new one.
        let open = self.spans.pop_if(|span| span.bytes < PIECE_BYTES);
        let mut span = open.unwrap_or_else(|| Span { numbers: number..number, bytes: 0, logged: DotSet::new() });
        span.numbers.end = number + 1;
        span.bytes += bytes;
        for own in entry.batch.log_put.iter().map(|record| &record.own).chain(&entry.batch.log_drop) {
            span.logged.insert_run(own.replica, own.first, own.last);
        }
        self.spans.push(span);
    }
}

/// The backup of one document's node is a store for one node.
impl Snapshot for Content {
    fn save(mut self: Box<Self>, to: &Path) -> Result<(), StorageError> {
        // These rows are the idempotency keys of patches, which a node would take for its feed.
        self.loaded.feed.clear();
        write_backup(self.compacted().map(|entry| entry.batch), to)
    }
}
