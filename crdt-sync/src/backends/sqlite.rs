//! A backend in one SQLite file.
//!
//! One thread writes, and all changes that wait share its next flush. Reads run on the threads that ask. Other processes may read
//! the file meanwhile, and change documents that the relay has not locked.
//!
//! New entries of all documents go to one *journal*, and a *sweep* later moves them to the chunks of their documents.
//! The *tail* of a document is its rows in the journal, which are indexed in memory.
//!
//! A relay locks a document to become its only writer. The lock says whether the document may be a copy, whose replica
//! must not go on under the stored id. The *reserve* is a file that keeps disk space free for deletions.

mod catalog;
mod cluster;
pub(crate) mod file;
mod origin;
pub(crate) mod room;
pub(crate) mod rows;
pub(crate) mod tables;
mod unsent;
mod vacuum;
mod versions;
mod writer;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread::{self, JoinHandle};

use self::tables::{Tables, Tails};
use self::writer::{Change, Job, Queue, Writer};
use super::log::content::pieces_of;
use super::log::{
    Backend, COMPACTION_BYTES_MAX, Catalog, Done, Each, EntryLog, Listed, Locked, Outbox, Stored, Trust, Write,
    WriteMetadata, wait,
};
use crate::platform::watch::Watch;
use crate::primitives::{ScopeId, StorageFault};

/// Whose store it is. Only that of a relay has a reserve on the disk.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Host {
    Relay,
    #[cfg_attr(not(feature = "documents"), allow(dead_code))]
    Device,
}

pub(crate) struct Sqlite {
    path: PathBuf,
    queue: Arc<Watch<Queue>>,
    tails: Arc<Watch<Tails>>,
    /// Connections that nobody reads with at the moment.
    readers: Watch<Vec<file::Connected>>,
    thread: Watch<Option<JoinHandle<()>>>,
    is_read_only: bool,
}

impl Sqlite {
    /// Opens the store and starts its writer thread. It makes the file if there is none. While `overwrites` is set,
    /// freed pages are filled with zeros.
    pub(crate) fn open(path: &Path, host: Host, overwrites: Arc<AtomicBool>) -> Stored<Self> {
        file::warn_of_old_library();
        if host == Host::Device {
            // A device keeps no reserve, so remove one that an earlier release has made.
            room::spend_reserve(path);
        }

        let queue = Arc::default();
        let tails = Arc::default();
        let writer = Writer::open(path, host, Arc::clone(&queue), Arc::clone(&tails), overwrites)?;
        let thread = thread::Builder::new().name("crdt-relay store".to_owned()).spawn(|| writer.run())?;
        Ok(Self {
            path: path.to_owned(),
            queue,
            tails,
            readers: Watch::default(),
            thread: Watch::new(Some(thread)),
            is_read_only: false,
        })
    }

    /// Opens a store without its writer. Every change is refused, and each document counts as a copy, which needs no lock.
    pub(crate) fn open_to_read(path: &Path) -> Stored<Self> {
        let path = path.to_owned();
        let queue = Arc::default();
        let tails = Arc::default();
        let store =
            Self { path, queue, tails, readers: Watch::default(), thread: Watch::default(), is_read_only: true };
        store.queue.update(|queue| queue.is_closed = true);

        // No writer has swept the journal, so index its rows. `whole` is an error if one of them is lost.
        let (found, whole) = store.read_tables(|tables| Ok(tables.tails()))?;
        store.tails.update(|tails| *tails = found);
        whole.map(|()| store)
    }

    /// Answers a request for a lock in a read-only store: returns the numbers of the document's entries without locking
    /// it, and marks it as a copy.
    fn lock_as_copy(&self, document: ScopeId) -> Stored<Option<Locked>> {
        let tail = self.tails.read(|tails| tails.of(document).to_vec());
        let numbers = self.read_tables(|tables| Ok(tables.head(document)?.map(|head| tables.numbers(&head, &tail))))?;
        Ok(numbers.map(|numbers| Locked { numbers, trust: Trust::COPIED, epoch: 0 }))
    }

    /// Deletes documents that nobody has locked, all or none, and gives their room back. They can be made again.
    #[cfg(feature = "documents")]
    pub(crate) fn delete(&self, documents: Vec<ScopeId>) -> Stored<()> {
        let Some(&first) = documents.first() else { return Ok(()) };
        wait(|done| self.change(first, Change::Delete(documents), done))?;
        room::shrink(&self.path, room::READERS_WAIT)
    }

    /// Runs `f` in a read transaction, on a pooled connection. After an error, that connection is closed.
    fn read_tables<R>(&self, f: impl FnOnce(&Tables<'_>) -> Stored<R>) -> Stored<R> {
        let connection = self.readers.update(Vec::pop).map_or_else(|| file::connect(&self.path), Ok)?;
        let answer = f(&Tables::read(&connection)?)?;
        self.readers.update(|readers| readers.push(connection));
        Ok(answer)
    }

    /// Queues a change for the writer thread. If the store is closed, `done` is called with an error at once.
    fn submit(&self, document: ScopeId, change: Change, metadata: WriteMetadata, done: Done<Option<Locked>>) {
        if let Some(refused) = self.queue.update(|queue| queue.push(Job { document, change, metadata, done })) {
            (refused.done)(Err(StorageFault::Poisoned));
        }
    }

    /// Writes all but the last piece of a compaction, one in each flush, so that other documents need not wait for all
    /// of it. `next` is the number of the first entry. Returns the last piece with the number of its first entry.
    fn stage(&self, document: ScopeId, mut next: u64, entries: Vec<Vec<u8>>) -> Stored<(u64, Vec<Vec<u8>>)> {
        let mut pieces: Vec<_> = pieces_of(COMPACTION_BYTES_MAX, entries, Vec::len).collect();
        let last = pieces.pop().unwrap_or_default();
        for piece in pieces {
            let count = piece.len() as u64;
            wait(|done| self.change(document, Change::Stage(next, piece), done))?;
            next += count;
        }
        Ok((next, last))
    }

    fn change(&self, document: ScopeId, change: Change, done: Done<()>) {
        self.change_with(document, change, WriteMetadata::default(), done);
    }

    /// Queues a change that has no result, with the metadata to store in the same transaction.
    fn change_with(&self, document: ScopeId, change: Change, metadata: WriteMetadata, done: Done<()>) {
        self.submit(document, change, metadata, Box::new(|outcome| done(outcome.map(drop))));
    }
}

impl EntryLog for Sqlite {
    fn has(&self, document: ScopeId) -> Stored<bool> {
        self.read_tables(|tables| Ok(tables.head(document)?.is_some()))
    }

    fn count(&self) -> Stored<usize> {
        self.read_tables(|tables| Ok(tables.state.documents as usize))
    }

    fn lock(&self, document: ScopeId, done: Done<Option<Locked>>) {
        match self.has(document) {
            Ok(true) if self.is_read_only => done(self.lock_as_copy(document)),
            Ok(true) => self.submit(document, Change::Lock, WriteMetadata::default(), done),
            absent => done(absent.map(|_| None)),
        }
    }

    fn create(&self, document: ScopeId, entries: Vec<Vec<u8>>, trust: Trust, metadata: WriteMetadata, done: Done<()>) {
        self.change_with(document, Change::Create(entries, trust), metadata, done);
    }

    fn write(
        &self,
        document: ScopeId,
        first: u64,
        entries: Vec<Vec<u8>>,
        kind: Write,
        metadata: WriteMetadata,
        done: Done<()>,
    ) {
        match kind {
            Write::Append => self.change_with(document, Change::Append(first, entries, None), metadata, done),
            Write::Opening { epoch } => {
                self.change_with(document, Change::Append(first, entries, Some(epoch)), metadata, done)
            }
            Write::Compact => match self.stage(document, first, entries) {
                Ok((next, rest)) => self.change_with(document, Change::Compact(first..next, rest), metadata, done),
                Err(fault) => done(Err(fault)),
            },
        }
    }

    fn release(&self, document: ScopeId) {
        self.change(document, Change::Release, Box::new(drop));
    }

    fn read(&self, document: ScopeId, numbers: Range<u64>, each: Each<'_>) -> Stored<()> {
        // Before the transaction begins: rows that are no longer listed here have been swept by then.
        let tail = self.tails.read(|tails| tails.of(document).to_vec());
        self.read_tables(|tables| tables.entries(document, &tail, numbers, each))
    }

    fn size(&self, document: ScopeId) -> Stored<u64> {
        let tails = self.tails.read(|tails| tails.only(document));
        self.read_tables(|tables| Ok(tables.size_and_time(document, &tails).map_or(0, |(bytes, _)| bytes)))
    }

    fn scan(&self, document: ScopeId, each: Each<'_>) -> Stored<()> {
        let tails = self.tails.read(|tails| tails.only(document));
        self.read_tables(|tables| tables.scan(document, &tails, each))
    }
}

impl Catalog for Sqlite {
    fn claims(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        self.read_tables(|tables| tables.claims(document))
    }

    fn set_claims(&self, document: ScopeId, claims: Vec<u8>, done: Done<()>) {
        self.change(document, Change::Claims(claims), done);
    }

    fn versions(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        self.read_tables(|tables| tables.versions(document))
    }

    fn set_versions(&self, document: ScopeId, versions: &[u8]) -> Stored<()> {
        let head = rows::VersionsHead::of(versions);
        let take = |step| wait(|done| self.change(document, Change::Versions(step), done));
        head.steps(versions).try_for_each(take)?;
        while self.read_tables(|tables| tables.has_other_pieces(document, head))? {
            take(versions::Step { head, piece: None })?;
        }
        Ok(())
    }

    fn scrub(&self, document: ScopeId) -> Stored<()> {
        wait(|done| self.change(document, Change::Sweep, done))?;
        room::shrink(&self.path, room::READERS_WAIT)
    }

    fn list(&self, prefix: &str, after: Option<(&str, ScopeId)>, limit: usize) -> Stored<Vec<Listed>> {
        let tails = self.tails.read(Clone::clone);
        self.read_tables(|tables| tables.list(prefix, after, limit, &tails))
    }

    fn tombstone(&self, document: ScopeId, due: Option<Vec<u8>>, done: Done<()>) {
        self.change(document, Change::Tombstone(due), done);
    }

    fn tombstones(&self, from: ScopeId, limit: usize) -> Stored<Vec<ScopeId>> {
        self.read_tables(|tables| {
            let (found, whole) = tables.tombstones_from(from, limit);
            whole.map(|()| found)
        })
    }
}

impl Outbox for Sqlite {
    fn due(&self, after: Option<ScopeId>, limit: usize) -> Stored<Vec<(ScopeId, Vec<u8>)>> {
        self.read_tables(|tables| tables.due(after, limit))
    }

    fn delivered(&self, document: ScopeId, due: Vec<u8>, done: Done<()>) {
        self.change(document, Change::Delivered(due), done);
    }

    fn unsent(&self) -> Stored<Vec<ScopeId>> {
        self.read_tables(|tables| tables.unsent())
    }

    fn sent(&self, document: ScopeId, done: Done<()>) {
        match self.read_tables(|tables| tables.is_unsent(document)) {
            Ok(true) => self.change(document, Change::Sent, done),
            unmarked => done(unmarked.map(drop)),
        }
    }
}

impl Backend for Sqlite {
    fn has_failed(&self) -> bool {
        self.queue.read(|queue| queue.is_closed)
    }

    fn has_spare_room(&self, bytes: usize) -> bool {
        room::has_spare_room(&self.path, bytes as u64)
    }

    fn close(&self) {
        // The writer can end the write-ahead log only as the last connection.
        self.readers.update(Vec::clear);
        self.queue.update(|queue| queue.is_closed = true);
        if let Some(writer) =
            self.thread.update(Option::take).filter(|writer| writer.thread().id() != thread::current().id())
        {
            let _ = writer.join();
        }
    }
}

impl Drop for Sqlite {
    fn drop(&mut self) {
        self.close();
    }
}
