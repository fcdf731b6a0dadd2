//! The change feed: what readers saw change, kept in the store until a consumer has it.
//!
//! ```text
//! row 0 := version · start (16) · acknowledged (16)         two cursors
//! row n := check (8) · dots and changes, in postcard        n counts on from the start
//! ```
//! The check of a row hashes its content with the check before it. So a cursor names a whole history, and a store that was
//! restored and went another way does not know it.

mod cursor;
mod error;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use crdt_core::DecodeError;
use crdt_core::changes::Change;
use crdt_core::clocks::DotSet;
use crdt_core::codec::DecodeErrorKind;

pub use self::cursor::FeedCursor;
pub use self::error::FeedError;
use crate::primitives::OpenError;

/// Every change of one replica, in the order in which it was applied there (feature `feed`). Use it to keep another system up
/// to date, such as a search index. [`Config::feed_bytes_max`](crate::Config::feed_bytes_max) turns it on.
/// [`Node::feed_after`](crate::drive::Node::feed_after) has an example.
///
/// **Promise.** The feed has own edits, commits, and all that comes from peers. An entry is stored in the same transaction as
/// its data. So a consumer that stores its cursor together with its output gets each change exactly once, whoever crashes.
/// If changes are missing, it gets [`FeedError::StartAnew`].
///
/// **Limits.** A change of a [crowded](crdt_core::changes::Observed::Crowded) register has no value: read it from the data.
/// A feed belongs to one store, and has one acknowledged cursor: with several consumers, acknowledge for the
/// slowest. A repair may bring many edits as one entry, without the values in between.
///
/// **Cost.** Entries stay in memory and in the store until they are acknowledged or exceed the budget. Each own edit is
/// made, taken back and merged, to see the values before and after it.
///
/// **Source.** The pattern is known as a transactional outbox.
pub struct Feed {
    /// The place before the oldest entry.
    start: FeedCursor,
    acknowledged: FeedCursor,
    entries: VecDeque<(FeedCursor, Box<[u8]>)>,
    bytes: usize,
    bytes_max: usize,
}

/// What one edit, commit or repair has changed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct FeedEntry {
    /// The place after this entry.
    pub cursor: FeedCursor,
    /// The dots that were new to the replica. They name the writers.
    pub dots: DotSet,
    /// What a reader sees differently. There is at least one change.
    pub changes: Vec<Change>,
}

/// Rows that the next batch writes or deletes.
pub(crate) type Rows = BTreeMap<u64, Option<Vec<u8>>>;

impl Feed {
    /// The place after the newest entry. It matches the present state of the replica.
    #[must_use]
    pub fn end(&self) -> FeedCursor {
        self.entries.back().map_or(self.start, |(cursor, _)| *cursor)
    }

    /// The cursor that was acknowledged last, or else the default one.
    #[must_use]
    pub fn acknowledged(&self) -> FeedCursor {
        self.acknowledged
    }

    /// The oldest entries after a cursor, at most `count_max`.
    ///
    /// # Errors
    /// [`FeedError::StartAnew`] if the feed can't continue from there, or [`FeedError::Newer`].
    pub fn after(&self, cursor: FeedCursor, count_max: usize) -> Result<Vec<FeedEntry>, FeedError> {
        let entries = self.entries.range(self.count_until(cursor)?..).take(count_max).map(|(cursor, content)| {
            // It has passed its check, so it holds a change that only a newer version knows.
            let (dots, changes) = postcard::from_bytes(content).map_err(|_| FeedError::Newer)?;
            Ok(FeedEntry { cursor: *cursor, dots, changes })
        });
        entries.collect()
    }

    /// How much of the budget is used.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Continues the stored feed, or begins one. `salt` differs at each opening.
    pub(crate) fn open(
        stored: &BTreeMap<u64, Vec<u8>>,
        bytes_max: usize,
        salt: u64,
        rows: &mut Rows,
    ) -> Result<Self, OpenError> {
        if let Some(&version) = stored.get(&HEAD).and_then(|head| head.first()).filter(|version| **version > VERSION) {
            let error = DecodeError { at: 0, kind: DecodeErrorKind::NewerVersion(version) };
            return Err(OpenError::Broken { what: "change feed", error });
        }
        let nowhere = FeedCursor::default();
        let mut feed = Self { start: nowhere, acknowledged: nowhere, entries: VecDeque::new(), bytes: 0, bytes_max };
        if stored.is_empty() {
            feed.skip(salt, rows);
        } else {
            feed.load(stored).ok_or(OpenError::Inconsistent("a row of the change feed is missing or damaged"))?;
            feed.keep_budget(rows);
        }
        Ok(feed)
    }

    fn load(&mut self, stored: &BTreeMap<u64, Vec<u8>>) -> Option<()> {
        let (start, acknowledged) = stored.get(&HEAD)?.strip_prefix(&[VERSION])?.split_first_chunk()?;
        self.start = FeedCursor::from_bytes(*start);
        self.acknowledged = FeedCursor::from_bytes(acknowledged.try_into().ok()?);
        stored.range(HEAD + 1..).try_for_each(|(number, row)| {
            let (check, content) = row.split_first_chunk()?;
            (self.append(content) == FeedCursor { number: *number, check: u64::from_be_bytes(*check) }).then_some(())
        })
    }

    pub(crate) fn push(&mut self, dots: &DotSet, changes: &[Change], rows: &mut Rows) {
        let content = postcard::to_vec(&(dots, changes)).expect("postcard can write dots and changes");
        let cursor = self.append(&content);
        rows.insert(cursor.number, Some([&cursor.check.to_be_bytes()[..], &content].concat()));
        self.keep_budget(rows);
    }

    /// Notes that something changes without an entry. No earlier cursor continues from here.
    pub(crate) fn skip(&mut self, salt: u64, rows: &mut Rows) {
        self.append(&salt.to_be_bytes());
        self.drop_while(|_| true, rows);
    }

    pub(crate) fn acknowledge(&mut self, cursor: FeedCursor, rows: &mut Rows) -> Result<(), FeedError> {
        self.count_until(cursor)?;
        if std::mem::replace(&mut self.acknowledged, cursor) != cursor {
            self.drop_while(|feed| feed.start != cursor, rows);
        }
        Ok(())
    }

    /// How many entries lie before a cursor.
    fn count_until(&self, cursor: FeedCursor) -> Result<usize, FeedError> {
        let count = self.entries.partition_point(|(entry, _)| entry.number <= cursor.number);
        let known = count.checked_sub(1).map_or(self.start, |last| self.entries[last].0);
        if known == cursor { Ok(count) } else { Err(FeedError::StartAnew) }
    }

    fn append(&mut self, content: &[u8]) -> FeedCursor {
        let cursor = self.end().next(content);
        self.bytes += ENTRY_BYTES + content.len();
        self.entries.push_back((cursor, content.into()));
        cursor
    }

    fn keep_budget(&mut self, rows: &mut Rows) {
        if self.bytes > self.bytes_max {
            self.drop_while(|feed| feed.bytes > feed.bytes_max, rows);
        }
    }

    /// Drops the oldest entries, and stores both cursors.
    fn drop_while(&mut self, goes_on: impl Fn(&Self) -> bool, rows: &mut Rows) {
        while goes_on(self)
            && let Some((cursor, content)) = self.entries.pop_front()
        {
            self.start = cursor;
            self.bytes -= ENTRY_BYTES + content.len();
            rows.insert(cursor.number, None);
        }
        rows.insert(HEAD, Some([&[VERSION][..], &self.start.to_bytes(), &self.acknowledged.to_bytes()].concat()));
    }
}

impl fmt::Debug for Feed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Feed").field("start", &self.start).field("end", &self.end()).finish_non_exhaustive()
    }
}

const HEAD: u64 = 0;
const VERSION: u8 = 1;
/// About what an entry takes in memory beside its content.
const ENTRY_BYTES: usize = 48;
