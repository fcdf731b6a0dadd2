//! Replays the stored entries of a document into its content, and turns that content into the fewest entries again.
//!
//! An entry holds one batch of changes. The content has the rows of the data, the sets of dots, and the log of records.

use crdt_core::Document;
use crdt_core::clocks::DotSet;

use super::entry::Entry;
use super::{Stored, tail};
use crate::model::data_type;
use crate::persistence::rows::repack::repack;
use crate::persistence::{Batch, Loaded, LogRecord, MemoryStorage, Stage, Storage};
use crate::platform::random::random;
use crate::primitives::{ScopeId, StorageError};

/// A compacted entry ends after so many bytes of rows or records. Damage to one costs no more than that.
pub(crate) const PIECE_BYTES: usize = 64 << 10;

const IN_MEMORY: &str = "a store in memory does not fail";

/// Applies the entries of a document, in order, to a store in memory.
#[derive(Default)]
pub(crate) struct Replay(MemoryStorage);

impl Replay {
    /// Decodes an entry and applies it.
    pub(crate) fn take(&mut self, bytes: &[u8]) -> Stored<()> {
        Entry::decode(bytes).map(|entry| self.apply(entry))
    }

    pub(crate) fn apply(&mut self, Entry { batch, cursor, .. }: Entry) {
        self.0.commit(&[batch]).expect(IN_MEMORY);
        if let Some(cursor) = &cursor {
            self.0.set_engine_cursor(cursor).expect(IN_MEMORY);
        }
    }

    pub(crate) fn loaded(mut self) -> Loaded {
        self.0.load().expect(IN_MEMORY)
    }

    pub(crate) fn content(mut self) -> Content {
        Content::of(&mut self.0).expect(IN_MEMORY)
    }
}

/// All that a store holds of a document.
#[derive(Default)]
pub(crate) struct Content {
    pub(crate) loaded: Loaded,
    log: Vec<LogRecord>,
    cursor: Option<Vec<u8>>,
}

impl Content {
    /// Reads everything out of a store, including the records of its log.
    pub(crate) fn of(store: &mut dyn Storage) -> Result<Self, StorageError> {
        let loaded = store.load()?;
        let mut logged = DotSet::new();
        for entry in &loaded.log {
            logged.insert_run(entry.own.replica, entry.own.first, entry.own.last);
        }
        let mut log = store.records(&logged, usize::MAX)?;
        // Peers mostly ask for the newest ones, which then lie together.
        log.sort_by_key(|record| (record.logged_ms, record.own));
        Ok(Self { loaded, log, cursor: store.engine_cursor()? })
    }

    /// Makes content with an empty log. Peers then get what they lack by a repair.
    pub(crate) fn without_log(loaded: Loaded) -> Self {
        Self { loaded, ..Self::default() }
    }

    /// Drops the log and the entries of an interrupted repair. Either may still hold deleted data.
    pub(crate) fn without_past(self) -> Self {
        Self { loaded: Loaded { staged: Vec::new(), ..self.loaded }, log: Vec::new(), ..self }
    }

    /// Shrinks the content of an idle document: joins its short rows, and keeps only those records of the log that
    /// peers may still need. If a row can't be read, all stays as it is.
    pub(crate) fn into_snapshot(mut self, document: ScopeId) -> Self {
        let data = data_type::<Document, Document>();
        let seed = u64::from_le_bytes(random());
        if let Some(rows) = repack::<Document>(data, &self.loaded.rows, seed) {
            self.log = tail::of(self.log, document, rows.iter().map(|(_, row)| row.len()).sum());
            self.loaded.rows = rows;
        }
        self
    }

    /// Splits the content into entries of bounded size. The rows come first and the sets of dots last, as a seen dot
    /// without its row means a deletion.
    pub(crate) fn compacted(self) -> impl Iterator<Item = Entry> {
        let Loaded {
            rows,
            seen,
            received,
            frontier,
            feed,
            staged,
            retired,
            slot,
            checkpoints,
            meta,
            log: _,
            marker: _,
            is_newest: _,
            commits_missing: _,
        } = self.loaded;

        let none = Batch::default;
        let rows = pieces(rows, |(_, row)| row.len()).map(move |put| Batch { put, ..none() });
        let staged =
            pieces(staged, |(_, row)| row.len()).map(move |rows| Batch { stage: Some(Stage::Put(rows)), ..none() });
        let log = pieces(self.log, |record| record.bytes.len()).map(move |log_put| Batch { log_put, ..none() });
        let feed = feed.into_iter().map(|(number, row)| (number, Some(row))).collect();
        let frontier = Some(frontier);
        let checkpoints = Some(checkpoints);
        let rest = Batch { seen, received, frontier, feed, retired, slot, checkpoints, meta, ..none() };
        let batches = rows.chain(staged).chain(log).map(|batch| (batch, None)).chain([(rest, self.cursor)]);
        batches.map(|(batch, cursor)| Entry { is_compacted: true, cursor, batch })
    }

    pub(crate) fn encode(self) -> Vec<Vec<u8>> {
        self.compacted().map(|entry| entry.encode()).collect()
    }
}

fn pieces<T>(items: Vec<T>, len: fn(&T) -> usize) -> impl Iterator<Item = Vec<T>> {
    pieces_of(PIECE_BYTES, items, len)
}

/// Groups items into pieces of about `bytes_max` bytes. Each piece ends with the item that fills it.
pub(crate) fn pieces_of<T>(bytes_max: usize, items: Vec<T>, len: fn(&T) -> usize) -> impl Iterator<Item = Vec<T>> {
    let mut items = items.into_iter();
    std::iter::from_fn(move || {
        let mut piece = Vec::new();
        let mut bytes = 0;
        while bytes < bytes_max
            && let Some(item) = items.next()
        {
            bytes += len(&item);
            piece.push(item);
        }
        (!piece.is_empty()).then_some(piece)
    })
}
