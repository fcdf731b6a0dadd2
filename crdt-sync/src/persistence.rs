//! Storage: what a replica writes to its store, and what it reads back.
//!
//! A [`Replica`](crate::sans_io::Replica) never touches a disk itself. It emits [`Persist`]; a driver commits the [`Batch`] and
//! then calls `durable`. Messages that contain an edit wait for that.

#[cfg(feature = "feed")]
pub(crate) mod feed;
mod memory;
mod meta;
pub(crate) mod rows;

#[cfg(feature = "feed")]
pub use feed::{Feed, FeedCursor, FeedEntry, FeedError};
pub use memory::MemoryStorage;

use std::collections::BTreeMap;
use std::path::Path;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::internal::small::xxh3_64;

use crate::persistence::rows::dots_of;
use crate::primitives::{Opening, Own, ScopeId, StorageError, StorageFault, Ticket};

/// A batch to commit. Afterwards, call [`Replica::durable`](crate::sans_io::Replica::durable) with its ticket.
#[derive(Clone, PartialEq, Debug)]
pub struct Persist {
    /// The number of this commit. Commit batches in this order. Several may share one flush.
    pub ticket: Ticket,
    /// The changes to commit.
    pub batch: Batch,
}

/// A request for records of the log that are no longer in memory. Answer it with
/// [`Replica::fetched`](crate::sans_io::Replica::fetched).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fetch {
    /// The number of the request, to pass back with the answer.
    pub id: u64,
    /// Return the records that contain any of these dots.
    pub dots: DotSet,
    /// Return at most about this many bytes.
    pub bytes_max: usize,
}

/// One record of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogRecord {
    /// The dots of the record, which are its key.
    pub own: Own,
    /// When the record was added to the log, in milliseconds since 1970.
    pub logged_ms: u64,
    /// The record in its canonical bytes.
    pub bytes: Vec<u8>,
}

impl LogRecord {
    /// The log entry that a store returns for this record when it is loaded.
    #[must_use]
    pub fn entry(&self) -> LogEntry {
        LogEntry { own: self.own, logged_ms: self.logged_ms, len: self.bytes.len(), hash: xxh3_64(&self.bytes) }
    }
}

/// A change to the store. A store must apply it atomically. Applying the same batch twice must have the same result as
/// applying it once.
///
/// Atomicity matters because the parts depend on each other. If `seen` or `received` were stored without the entries,
/// data would be lost silently; if entries were stored without the sets, removed data could come back.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Batch {
    /// Rows of the data to insert or replace, after `remove`. Most rows hold one entry. The key is the dot of the entry, or
    /// the first dot in the row.
    pub put: Vec<(Dot, Vec<u8>)>,
    /// The keys of rows of the data to delete. Some of them may not exist.
    pub remove: Vec<Dot>,
    /// Dots to take out of the seen and of the received dots, before the next two are added; see
    /// [`Event::Reissued`](crate::Event::Reissued).
    pub withdrawn: DotSet,
    /// Dots to add to the set of seen dots.
    pub seen: DotSet,
    /// Dots to add to the set of received dots.
    pub received: DotSet,
    /// The new frontier (the newest received dots in causal order), if it changed. It replaces the old one.
    pub frontier: Option<DotSet>,
    /// Records to add to the log.
    pub log_put: Vec<LogRecord>,
    /// Records to delete from the log, after `log_put`.
    pub log_drop: Vec<Own>,
    /// Rows of the change feed by their numbers: to insert or replace, or with `None` to delete.
    pub feed: BTreeMap<u64, Option<Vec<u8>>>,
    /// A change of the staged entries, which wait for the end of a repair.
    pub stage: Option<Stage>,
    /// Rows to add to the table of retired replicas: the id, and the counter of its last dot. If there is a row for the
    /// id already, keep the greater counter. The table only grows, and may have a million rows.
    pub retired: Vec<(ReplicaId, u64)>,
    /// What this replica has promised and accepted as a [voter](crate::Config::voters) on commits, if it changed. It
    /// replaces the old bytes. A store that loses them loses commits: a voter that forgets its promise may decide twice.
    pub slot: Option<Vec<u8>>,
    /// What the replica needs to [issue its edits again](crate::Event::Reissued) after a restart, if it changed. It replaces
    /// the old bytes.
    pub checkpoints: Option<Vec<u8>>,
    /// The new metadata, if it changed. It replaces the old one.
    pub meta: Option<Meta>,
}

impl Batch {
    /// Whether the batch changes nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        let Self {
            put,
            remove,
            withdrawn,
            seen,
            received,
            frontier,
            log_put,
            log_drop,
            feed,
            stage,
            retired,
            slot,
            checkpoints,
            meta,
        } = self;

        let has_rows = !put.is_empty() || !remove.is_empty() || !log_put.is_empty() || !log_drop.is_empty();
        let has_rows = has_rows || !feed.is_empty() || !withdrawn.is_empty() || checkpoints.is_some();
        let has_dots = !seen.is_empty() || !received.is_empty() || !retired.is_empty() || frontier.is_some();
        !has_rows && !has_dots && stage.is_none() && slot.is_none() && meta.is_none()
    }

    /// A batch with intact rows of a damaged store. It says of each entry that it is there, and nothing of any other dot.
    #[cfg(any(feature = "redb", feature = "sim"))]
    pub(crate) fn rescued(put: Vec<(Dot, Vec<u8>)>, meta: Option<Meta>) -> Self {
        let dots = dots_of(&put);
        let frontier = dots.runs().filter_map(|(replica, ..)| Dot::new(replica, dots.last(replica))).collect();
        // No marker fits it, so that its replica takes a fresh id.
        let meta = meta.map(|meta| Meta { marker: !meta.marker, acked: Vec::new(), stable: DotSet::new(), ..meta });
        Self { put, seen: dots.clone(), received: dots, frontier: Some(frontier), meta, ..Self::default() }
    }

    /// The dots of all entries in `put`.
    #[must_use]
    pub fn dots(&self) -> DotSet {
        dots_of(&self.put)
    }
}

/// A change of the staged entries.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Stage {
    /// Add these rows.
    Put(Vec<(Dot, Vec<u8>)>),
    /// Delete all staged entries.
    Clear,
}

/// The metadata of a replica, such as its id. It is small and always written as a whole.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Meta {
    /// The scope that the store belongs to.
    pub scope: ScopeId,
    /// The id under which the replica writes.
    pub replica: ReplicaId,
    /// The counter of the last dot that the replica may have made under this id. In [`Lease`](crate::Durability::Lease)
    /// mode, the end of the reserved counters.
    pub last: u64,
    /// An upper bound, in milliseconds since 1970, of all timestamps that the replica has issued. A clean close lowers it.
    pub time_hi: u64,
    /// Whether the replica was closed cleanly. In [`Lease`](crate::Durability::Lease) mode, it takes a fresh id if not.
    pub clean: bool,
    /// The number that [`Loaded::marker`] must have. If it differs, the store was copied or restored.
    pub marker: u64,
    /// The edits that each active replica is known to have on disk.
    pub acked: Vec<(ReplicaId, DotSet)>,
    /// The edits that every active replica was known to have on disk when this was written.
    pub stable: DotSet,
    /// The id that the replica used before the computer was restarted. It is kept until a peer has confirmed that this
    /// store is not an older copy.
    #[doc(hidden)]
    pub former: Option<FormerId>,
    /// Ids lent to browser tabs: with the counter of the last dot if the id was returned, with `None` while a tab may
    /// write under it.
    pub lent: Vec<(ReplicaId, Option<u64>)>,
    /// For each id, the first of the edits that were made here and not sent to anybody yet; see
    /// [`Event::Contested`](crate::Event::Contested).
    pub unshown: DotSet,
    /// The last openings of this store, oldest first, each with the last counter of its id when it began. A row with the
    /// nonce 0 is an earlier id of this store, with its last counter.
    #[doc(hidden)]
    pub openings: Vec<Opening>,
    /// Openings of other stores, each with the last counter that it was heard to have. A row with the nonce 0 only names a peer.
    #[doc(hidden)]
    pub heard: Vec<Opening>,
}

/// An id that a replica used before its computer was restarted. If the store is an older copy, the id may have been used
/// further than the store knows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FormerId {
    /// The id.
    pub replica: ReplicaId,
    /// The counter of its last dot, as far as the store knows.
    pub last: u64,
    /// The replicas that were active before the restart. Others may have heard nothing of the id.
    pub witnesses: Vec<ReplicaId>,
    /// The ids under which the replica has written since.
    pub since: Vec<ReplicaId>,
    /// The witnesses, and the other voters, that have sent everything they had since the latest restart.
    pub met: Vec<ReplicaId>,
}

/// The content of a store, without the bytes of the log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Loaded {
    /// The rows of the data. [`state`](Self::state) reads them.
    pub rows: Vec<(Dot, Vec<u8>)>,
    /// All seen dots.
    pub seen: DotSet,
    /// All received dots.
    pub received: DotSet,
    /// The newest received dots in causal order.
    pub frontier: DotSet,
    /// The records of the log, without their bytes, oldest first.
    pub log: Vec<LogEntry>,
    /// The rows of the change feed.
    pub feed: BTreeMap<u64, Vec<u8>>,
    /// The staged entries, which an interrupted repair left.
    pub staged: Vec<(Dot, Vec<u8>)>,
    /// The retired replicas, each with the counter of its last dot.
    pub retired: Vec<(ReplicaId, u64)>,
    /// What this replica has promised and accepted as a voter, as the last batch had it; `None` if none had.
    pub slot: Option<Vec<u8>>,
    /// The last [`Batch::checkpoints`]; empty if no batch had any.
    pub checkpoints: Vec<u8>,
    /// The metadata; `None` in a new store.
    pub meta: Option<Meta>,
    /// A number that is stored outside the store itself, for example in a file next to it. If it differs from
    /// [`Meta::marker`], the store was copied or restored, and the replica takes a fresh id.
    pub marker: Option<u64>,
    /// Whether the store can prove that no newer copy of it was ever written. If not, the replica writes under a fresh id
    /// until its peers have confirmed that no edits are missing.
    ///
    /// Nothing on a disk is such a proof: an old image of the disk brings back the marker too. Leave this false if in doubt.
    pub is_newest: bool,
    /// The number of commits that the store once had and now lacks, as far as known. Either somebody restored an older
    /// file, or the newest commits can no longer be read.
    pub commits_missing: u64,
}

impl Loaded {
    /// The dots of all entries of the data.
    #[must_use]
    pub fn live(&self) -> DotSet {
        dots_of(&self.rows)
    }
}

/// A record of the log, without its bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogEntry {
    /// The dots of the record.
    pub own: Own,
    /// When the record was added to the log, in milliseconds since 1970.
    pub logged_ms: u64,
    /// The size of the record in bytes.
    pub len: usize,
    /// The XXH3-64 hash of these bytes. It shows whether a record that arrives again is the same.
    pub hash: u64,
}

/// A store for one replica. Implement it to use your own database; [`MemoryStorage`] is a short example.
pub trait Storage {
    /// Reads the whole store, except the bytes of the log.
    ///
    /// # Errors
    /// If the store can't be read.
    fn load(&mut self) -> Result<Loaded, StorageError>;

    /// Applies these batches in order, as one atomic change. Returns when they are on disk.
    ///
    /// # Errors
    /// If the change can't be written. The store must then refuse all further commits until it is opened again: after a
    /// failed flush, the operating system may have dropped the data although a second flush succeeds.
    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError>;

    /// Reads the records of the log that contain any of these dots, up to about `bytes_max` bytes.
    ///
    /// # Errors
    /// If they can't be read.
    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError>;

    /// Takes a snapshot of the store, from which a backup can be written while the store remains in use.
    ///
    /// # Errors
    /// [`StorageFault::Unsupported`] if this kind of store has no snapshots, or another error if it can't be read.
    fn snapshot(&self) -> Result<Box<dyn Snapshot>, StorageError> {
        Err(StorageFault::Unsupported.into())
    }

    /// The bytes that [`set_engine_cursor`](Self::set_engine_cursor) has stored last.
    ///
    /// # Errors
    /// If they can't be read.
    fn engine_cursor(&self) -> Result<Option<Vec<u8>>, StorageError> {
        Ok(None)
    }

    /// Stores how far the node has read the log of an engine. Keep the bytes with the data: a backup must never have a newer
    /// cursor than data. By default nothing is stored, and the node reads the whole log after each start.
    ///
    /// # Errors
    /// As [`commit`](Self::commit).
    fn set_engine_cursor(&mut self, _cursor: &[u8]) -> Result<(), StorageError> {
        Ok(())
    }

    /// The file of the store, if it has one. Error messages name it.
    fn path(&self) -> Option<&Path> {
        None
    }
}

/// A snapshot of a store. Another thread can write it to a file while the store remains in use.
pub trait Snapshot: Send {
    /// Writes the snapshot to a new file. The file appears under its name only when it is complete.
    ///
    /// # Errors
    /// If a file of that name exists, or it can't be written.
    fn save(self: Box<Self>, to: &Path) -> Result<(), StorageError>;
}
