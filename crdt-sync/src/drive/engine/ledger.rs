//! Tracks which edits the log holds, as far as one node has read it.
//!
//! The ledger plays a replica that reads only the log and keeps only dots. A record counts once its causes count. What the
//! node has beyond these dots is what it has to append.
//!
//! The node's *gaps* are the dots that it wants, the messages that it has missed, and the records that wait for their
//! causes.

use std::sync::Arc;
use std::time::Instant;

use crdt_core::clocks::DotSet;
use xxhash_rust::xxh3::xxh3_64;

use super::cursor::Cursor;
use super::pieces::Pieces;
use crate::model::Erased;
use crate::primitives::Config;
use crate::replica::{Inbox, missing_cause};
use crate::wire::Record;

pub(super) struct Ledger {
    pub(super) cursor: Cursor,
    pub(super) pieces: Pieces,
    /// Dots that the log has named, and that the node may lack.
    pub(super) wanted: DotSet,
    /// The last message that the node has missed, and when it noticed the first one.
    pub(super) missed: Option<(u64, Instant)>,
    /// The last message that was intact, but of no use to this node. The node must neither delete nor skip it.
    pub(super) unread: Option<u64>,
    /// The last message that was above the limits of this node for frames or records. It stays like an unread one. But the node
    /// still asks for its edits: an answer may bring them in a smaller form.
    pub(super) oversized: Option<u64>,
    /// Records whose causes the log has not brought yet.
    waiting: Inbox<Erased>,
}

impl Ledger {
    pub(super) fn new(cursor: Cursor, config: &Config) -> Self {
        let pieces = Pieces::new(config.limits.staged_bytes_max.saturating_mul(2));
        Self {
            cursor,
            pieces,
            wanted: DotSet::new(),
            missed: None,
            unread: None,
            oversized: None,
            waiting: Inbox::new(),
        }
    }

    /// Moves on to this message.
    pub(super) fn advance(&mut self, number: u64, message: &[u8]) {
        if number <= self.cursor.number {
            return;
        }
        if number - 1 > self.cursor.number {
            self.miss(number - 1);
        }
        self.cursor.number = number;
        self.cursor.hash = xxh3_64(message);
        self.cursor.log_bytes = self.cursor.log_bytes.saturating_add(message.len() as u64);
    }

    /// Records that the node has missed or could not use the message with this number.
    pub(super) fn miss(&mut self, number: u64) {
        let (last, _) = self.missed.get_or_insert_with(|| (number, Instant::now()));
        *last = number.max(*last);
    }

    /// Accounts for a record that was read from the log. Its dots count as logged if all its causes do. Otherwise it
    /// waits for them, and its dots are noted as wanted.
    pub(super) fn record(&mut self, record: Arc<Record<Erased>>, config: &Config) {
        if record.own.is_within(&self.cursor.logged) {
            return;
        }
        let dots = record.own.to_dot_set();
        match missing_cause(&record, &self.cursor.logged, config.mode) {
            None => self.count(dots, config),
            Some(missing) => {
                self.want(&dots);
                let len = record.encode().len();
                self.waiting.park(record, len, missing, &config.limits);
            }
        }
    }

    /// A parcel that the node has imported.
    pub(super) fn parcel(&mut self, base: &DotSet, dots: DotSet, config: &Config) {
        if base.is_subset(&self.cursor.logged) {
            self.count(dots, config);
            self.waiting.drop_received(&self.cursor.logged);
        }
    }

    /// A snapshot of this size takes the place of the messages up to `replaces`. Its author may lack some of their edits, so
    /// none of them counts any more.
    pub(super) fn replace(&mut self, replaces: u64, bytes: u64) {
        self.cursor.logged = DotSet::new();
        self.cursor.log_bytes = bytes;
        self.missed.take_if(|(last, _)| *last <= replaces);
        self.unread.take_if(|last| *last <= replaces);
        self.oversized.take_if(|last| *last <= replaces);
    }

    /// Some node could get only these dots from the log, so the others must be appended again.
    pub(super) fn request(&mut self, dots: &DotSet) {
        self.cursor.logged = self.cursor.logged.intersection(dots);
    }

    /// Forgets all gaps. Call it on reading a request whose answer will fill them, so that this node need not ask, too.
    pub(super) fn forget_gaps(&mut self) {
        self.wanted = DotSet::new();
        self.missed = None;
        self.waiting = Inbox::new();
    }

    /// Notes dots that the log has named and the node may lack. If there are too many runs of them, it records a missed
    /// message instead.
    pub(super) fn want(&mut self, dots: &DotSet) {
        if self.wanted.run_count() < WANTED_RUNS_MAX {
            self.wanted.union_with(dots);
        } else {
            self.miss(self.cursor.number);
        }
    }

    /// Whether the node needs none of the messages up to the cursor any more.
    pub(super) fn is_settled(&self) -> bool {
        self.wanted.is_empty() && self.missed.is_none() && self.has_read_all() && self.pieces.is_empty()
    }

    /// Whether the node could read each intact message that no snapshot has replaced.
    pub(super) fn has_read_all(&self) -> bool {
        self.unread.is_none() && self.oversized.is_none()
    }

    /// Counts dots as logged, and then those of all waiting records whose causes are complete now.
    fn count(&mut self, dots: DotSet, config: &Config) {
        let mut arrived = vec![dots];
        while let Some(dots) = arrived.pop() {
            self.cursor.logged.union_with(&dots);
            let ready = self.waiting.ready(&dots, &self.cursor.logged, config.mode);
            arrived.extend(ready.iter().map(|record| record.own.to_dot_set()));
        }
    }
}

const WANTED_RUNS_MAX: usize = 4_096;
