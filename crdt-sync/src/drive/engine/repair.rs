//! Repairs the log, by appending parcels, requests and snapshots.
//!
//! The [`Ledger`] tracks which edits the log holds. All waits are multiples of
//! [`Ride::patience`](super::Ride::patience).
//!
//! An append counts as done only when the node has read it back from the log.

use std::time::{Duration, Instant};

use crdt_core::clocks::DotSet;
use xxhash_rust::xxh3::xxh3_128;

use super::EngineError;
use super::cursor::Cursor;
use super::ledger::Ledger;
use super::rider::{Progress, Rider, in_time};
use super::status::Count;
use super::wire::{self, Note};
use crate::drive::core::aside;

pub(super) struct Repair {
    /// Dots that the node has and the log lacks.
    unsent: Overdue,
    /// Dots that the log has named and the node lacks.
    wanted: Overdue,
    /// When the log last had a request that serves this node.
    requested: Instant,
    /// The hash of the last own note until the node has read it, and the last message that it replaces.
    awaited: Option<(u128, u64)>,
    /// The log has an own snapshot that replaces the messages up to this one.
    replaced: Option<u64>,
    /// The number of notes in a row that the node has not read back.
    attempts: u32,
    /// When it tried the last one.
    attempted_at: Instant,
    /// The engine had no room for the last note, and nobody has made room since.
    is_full: bool,
}

impl Repair {
    pub(super) fn new() -> Self {
        let now = Instant::now();
        let none = Overdue::default;
        Self {
            unsent: none(),
            wanted: none(),
            requested: now,
            awaited: None,
            replaced: None,
            attempts: 0,
            attempted_at: now,
            is_full: false,
        }
    }

    /// Records that the node has read the whole note with this hash. If that is its own last note, the append has
    /// worked: the backoff ends, and after a snapshot the older messages may be deleted.
    pub(super) fn read_back(&mut self, note: u128) {
        if let Some((_, replaces)) = self.awaited.take_if(|(own, _)| *own == note) {
            self.attempts = 0;
            self.replaced = (replaces > 0).then_some(replaces);
        }
    }

    /// The node has read a snapshot, whose author deletes what came before.
    pub(super) fn shortened(&mut self) {
        self.is_full = false;
    }

    pub(super) fn requested(&mut self) {
        self.requested = Instant::now();
    }

    /// Returns whether the next note has to wait. The pause doubles with each note that has no effect: an export may
    /// cost as much as the whole state.
    fn is_pausing(&self, patience: Duration) -> bool {
        self.attempts > 0 && self.attempted_at.elapsed() < patience * (2 << self.attempts.min(6))
    }
}

impl Rider {
    /// Updates which durable edits the log lacks, which edits of the log the node lacks, and since when.
    pub(super) fn compare(&self, Progress { ledger, repair, .. }: &mut Progress) {
        self.hint.core.read(|replica| {
            repair.unsent.update(replica.durably_received().difference(&ledger.cursor.logged));
            ledger.wanted = ledger.wanted.difference(replica.received());
        });
        repair.wanted.update(ledger.wanted.clone());
        self.report.behind(repair.unsent.since);
    }

    /// Runs one round of repair, and appends at most one note. In order of urgency, that is a parcel with overdue
    /// edits, a request for a gap or a periodic check, or a snapshot if the log has grown long.
    pub(super) async fn repair(&self, progress: &mut Progress) -> Result<(), EngineError> {
        self.compare(progress);
        let Progress { ledger, repair, .. } = progress;
        let patience = self.ride.patience;

        // The node has read its own snapshot back, so the messages before it can go.
        if let Some(through) = repair.replaced.take() {
            in_time(self.engine.trim(self.report.scope, through)).await?;
            self.report.count(Count::Snapshots, 1);
        }

        // The author of an incomplete note has stopped, so its content is a gap.
        if ledger.pieces.expire(PIECE_WITHIN * patience) {
            ledger.miss(ledger.cursor.number);
        }

        let is_older =
            |since: Option<Instant>, times: u32| since.is_some_and(|since| since.elapsed() >= times * patience);
        // Wait for a note whose pieces are still arriving, as it may be the very thing that this node would append. But
        // stop giving way once own edits have been missing for long.
        let gives_way = ledger.pieces.grew_within(2 * patience) && !is_older(repair.unsent.since, PIECE_WITHIN);
        if gives_way || repair.is_pausing(patience) {
            return Ok(());
        }
        // The last append found the log full. Delete it only if this node could read all of it.
        if std::mem::take(&mut repair.is_full) && ledger.has_read_all() && self.refill(ledger, repair).await? {
            return Ok(());
        }

        let cursor = &ledger.cursor;
        let gaps = [repair.wanted.since, ledger.missed.map(|(_, since)| since)];
        // A node that can't read a message could not read the answer either.
        let has_gap = ledger.unread.is_none() && gaps.into_iter().any(|since| is_older(since, REQUEST_AFTER));
        // `cursor.number` is the last message that was read, and 0 before the first. The ledger is *settled* if the
        // node needs none of the messages up to it any more.
        if is_older(repair.unsent.since, 1) {
            self.append_parcel(&cursor.logged, 0, repair).await?;
            self.report.count(Count::Parcels, 1);
        } else if has_gap || cursor.number > 0 && repair.requested.elapsed() >= self.ride.check_every {
            // A request lists the dots that its author has got from the log. Others then append what they have beyond
            // those.
            let got_from_log = self.hint.core.read(|replica| cursor.logged.intersection(replica.received()));
            self.append_note(Ok(Note::Request(got_from_log).write()), 0, repair).await?;
            self.report.count(Count::Requests, 1);
        } else if ledger.is_settled() && self.is_long(cursor) {
            // A deliberate fault for tests: the log is deleted before its snapshot is there.
            if faulty!(self.config, ParcelNotLast) {
                in_time(self.engine.trim(self.report.scope, cursor.number)).await?;
            }
            self.append_parcel(&DotSet::new(), cursor.number, repair).await?;
        }
        Ok(())
    }

    /// Deletes a full log and then appends a snapshot, if that makes room. Returns whether it did.
    ///
    /// By then the node has on disk all that it could use of the log. It does not wait for its gaps: a full log takes no answer.
    async fn refill(&self, ledger: &mut Ledger, repair: &mut Repair) -> Result<bool, EngineError> {
        let through = ledger.cursor.number;
        let snapshot = self.export(&DotSet::new(), through).await?;
        if snapshot.len() as u64 >= ledger.cursor.log_bytes {
            return Ok(false);
        }
        // Count nothing as logged from here on, as a call that fails may have deleted the log, too. A request for the
        // empty set does that in the ledger, and the report passes it on to those who wait to catch up.
        ledger.request(&DotSet::new());
        self.report.read(&ledger.cursor.logged, true);
        in_time(self.engine.trim(self.report.scope, through)).await?;
        ledger.cursor.log_bytes = 0;
        self.append_note(Ok(snapshot), through, repair).await?;
        Ok(true)
    }

    /// Returns whether the log has grown enough for a snapshot. A snapshot waits for as many bytes as the last one had.
    /// So all snapshots together cost a small multiple of the edits.
    fn is_long(&self, cursor: &Cursor) -> bool {
        cursor.log_bytes.saturating_sub(cursor.state_bytes) > cursor.state_bytes.max(self.ride.snapshot_after_bytes)
    }

    async fn append_parcel(&self, base: &DotSet, replaces: u64, repair: &mut Repair) -> Result<(), EngineError> {
        let note = self.export(base, replaces).await;
        self.append_note(note, replaces, repair).await
    }

    /// A note with all that the node has beyond `base`, once that is durable.
    async fn export(&self, base: &DotSet, replaces: u64) -> Result<Vec<u8>, EngineError> {
        let core = &self.hint.core;
        let exported = aside::run(|| {
            core.ask(|replica, _, now| {
                let base = base.intersection(replica.received());
                let bytes_max = replica.config().limits.staged_bytes_max;
                let (parcel, ticket) = replica.export_since(&base, bytes_max, now).map_err(EngineError::new)?;
                let dots = replica.received().clone();
                Ok((Note::Parcel { replaces, base, dots, parcel: &parcel }.write(), ticket))
            })
        });
        let (note, ticket) = exported.map_err(EngineError::new)??;
        core.reach(ticket).await.map_err(EngineError::new)?;
        Ok(note)
    }

    /// Appends a note in pieces, and records the attempt for the backoff. `replaces` is the last message that a
    /// snapshot makes needless, and 0 for other notes. It remembers the note's hash, to recognise it when it is read
    /// back.
    ///
    /// `note` may be the error of making it, so that a failed export counts as an attempt, too.
    async fn append_note(
        &self,
        note: Result<Vec<u8>, EngineError>,
        replaces: u64,
        repair: &mut Repair,
    ) -> Result<(), EngineError> {
        repair.awaited = note.as_ref().ok().map(|note| (xxh3_128(note), replaces));
        let appended = match note.map(|note| wire::cut(&note, self.room())) {
            Ok(messages) => self.append(messages).await,
            Err(error) => Err(error),
        };
        repair.attempts = repair.attempts.saturating_add(1);
        repair.attempted_at = Instant::now();
        repair.is_full = appended.as_ref().is_err_and(EngineError::is_full);
        appended
    }
}

/// Dots that have been missing at every look since some time. Under load some dots are always on their way, but not the same.
#[derive(Default)]
struct Overdue {
    dots: DotSet,
    since: Option<Instant>,
}

impl Overdue {
    fn update(&mut self, missing: DotSet) {
        self.dots = self.dots.intersection(&missing);
        if self.dots.is_empty() {
            *self = Self { since: (!missing.is_empty()).then(Instant::now), dots: missing };
        }
    }
}

/// A node asks after this many times its patience. By then, whoever sees the same gap and can fill it has done so.
const REQUEST_AFTER: u32 = 6;
/// A note counts as abandoned if it gets no piece for this many times the patience.
const PIECE_WITHIN: u32 = 60;
