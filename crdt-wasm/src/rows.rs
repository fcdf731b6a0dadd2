//! Encodes and loads the rows of a browser's store. Several tabs append rows, and they mean the same in any order.
//!
//! A *run* is one opening of a document, and a *ticket* numbers its writes to the store. To fold the store is to
//! compact many rows into few. A dot is *covered* if it is a cause of another one, and so not in the frontier.
//!
//! ```text
//! 'r' · id · first u64 · last u64 (big-endian)  →  the canonical bytes of that record
//! 'd' · run 8 · ticket u64 (big-endian)         →  1 · bytes (received) · delta       what one batch changed
//! 's' · hash u64                                →  the same: many rows folded into few, none of them long
//! 'm' · id                                      →  1 · time u64 · u32 n · n × (id · last u64)   no stamp above it; retired
//! 'm' · run 8 · ticket u64 (big-endian)         →  the same: who was retired then
//! 'm' · run 8 · ticket u64 · is released u8     →  1 · time u64 · u32 0    no stamp of that run above it, until a later ticket
//! 'm' · id · acked u64 (big-endian)             →  1 · acked u64 · u32 0   a local writer, and how far it is confirmed
//! 's' · id · first u64 · hash u64 · number u64  →  as 'd' above: unsent edits begin here, on these running totals
//! 'm' · id · first u64 · hash u64               →  1 · 0 u64 · u32 0       those edits have left
//! 's' · hash u64 · 'c'                          →  1 · bytes (dots) · empty delta   these are causes of other stored edits
//! 's' · hash u64 · 'c'                          →  1 · bytes (no dots) · delta      staged entries of a download
//! ```
//! To versions that do not know the last six kinds, they are bounds on stamps and entries that the store has seen.
//! A fold writes all ones for `acked` in its key, and drops staged entries.
//!
//! If the delta creates just the dots that were received, a row 'd' or 's' is `3 · delta`.
//!
//! A value is stored as `2 · the value · check`, with the check of frames: a store need not notice a flipped bit by itself.
//! A newer version may take another first byte, but has to keep the check: that tells its rows from damaged ones.
//!
//! Each row is a delta, so a store's state is their join: no row is ever rewritten with other content, but for 'm', which
//! belongs to one writer and is joined by the highest. Only when edits move to another id are all rows replaced, in one step.

use core::ops::Range;

use crdt_sync::crdt_core::clocks::{Dot, DotSet};
use crdt_sync::crdt_core::{Causal, Delta, Document, Merge, ReplicaId};
use crdt_sync::internal::{Payload, Record, Unsent, with_check};
use crdt_sync::sans_io::{Persist, Replica};
use crdt_sync::store::{Loaded, Meta, Stage};
use crdt_sync::{Limits, ScopeId};

use crate::acks::Acks;
use crate::code::Code;
use crate::convert::{In, Out};
use crate::time_bounds::{self, TimeBounds};
use crate::unsent::{Checkpoints, Ledger, Name, Row, name_of};

/// The version of rows that are not records.
const FORMAT: u8 = 1;

/// The first byte of a row that has only a delta.
const ONLY_DELTA: u8 = 3;

/// The first byte of a value that ends with a check. The first release wrote values without, which begin with 1.
const CHECKED: u8 = 2;

const RECORD: u8 = b'r';
const DELTA: u8 = b'd';
const SNAPSHOT: u8 = b's';
const META: u8 = b'm';
const COVERED: u8 = b'c';

/// After an opening, the first edit names at most so many writers as its causes that it would not have to name.
const UNCOVERED_MAX: usize = 32;

/// About how long a folded row is: a page that opens the document reads row by row, and is free to do something else
/// after each.
const PIECE_BYTES: usize = 16 << 10;

/// So many dots are tried for the first: of small entries, that is a piece. Letters take a byte each, so more of them fit.
const PIECE_ENTRIES: usize = 512;

/// A batch with more records is stored as one delta. Each row costs a store a write, and each record repeats its causes.
const RECORDS_MAX: usize = 4;

/// A document with more entries is not copied for a fold: that would keep a page waiting.
const COPIED_ENTRIES_MAX: usize = 4_096;

/// What the rows of a store say together.
pub(crate) struct Stored {
    pub(crate) state: Causal<Document>,
    pub(crate) received: DotSet,
    /// Received dots that are known not to be in the frontier.
    covered: DotSet,
    pub(crate) time_bounds: TimeBounds,
    pub(crate) acks: Acks,
    pub(crate) checkpoints: Checkpoints,
    retired: Vec<(ReplicaId, u64)>,
    staged: Vec<(Dot, Vec<u8>)>,
    /// What is still to be folded, and how many of these dots to try in the next row.
    left: Option<(Left, usize)>,
    /// The run of a document whose deltas are in the state already.
    copied_run: Option<u64>,
    pub(crate) seed: u64,
}

impl Stored {
    /// Begins an empty load. `seed` keys the hash tables of its state.
    pub(crate) fn new(seed: u64) -> Self {
        let state = Causal::with_seed(seed);
        let received = DotSet::with_seed(seed);
        Self {
            state,
            received,
            covered: DotSet::with_seed(seed),
            time_bounds: TimeBounds::default(),
            acks: Acks::default(),
            checkpoints: Checkpoints::default(),
            retired: Vec::new(),
            staged: Vec::new(),
            left: None,
            copied_run: None,
            seed,
        }
    }

    /// Speeds up a fold by starting from the state of a small open document. The deltas that it has stored in this
    /// `run` then need not be decoded, and a busy document has stored far more than it holds. Does nothing for a large
    /// one.
    pub(crate) fn copy(&mut self, replica: &Replica<Document>, run: u64) {
        if replica.state().live_len() <= COPIED_ENTRIES_MAX {
            self.state.merge(replica.state().delta_since(&DotSet::new()));
            self.received.union_with(replica.received());
            self.left = None;
            self.copied_run = Some(run);
        }
    }

    /// Merges a slice of stored rows, each by the kind that its key tells. After a refusal this load is of no use any
    /// more.
    pub(crate) fn take(&mut self, rows: &[u8]) -> Result<(), Code> {
        // New rows restart a fold that is under way.
        self.left = None;
        let mut from = In::new(rows);
        for _ in 0..from.u32()? {
            let key = from.bytes()?;
            let value = from.bytes()?;
            let row = verified(value);

            // A row with a valid check that makes no sense is from a newer version. One without a check is damaged.
            let classify_error = if value.starts_with(&[CHECKED]) { Code::of_checked } else { Code::of_unchecked };
            // Keys with the same first byte are told apart by their lengths; see the table at the top of this file.
            match key {
                // A bad check fails the load even for a delta that the arm for `copied_run` would skip.
                [DELTA, ..] if row.is_err() => return row.map(drop),
                [SNAPSHOT, name @ ..] if name.len() == 40 => {
                    self.take_checkpoint(name, row?).map_err(classify_error)?
                }
                [SNAPSHOT, hash @ .., COVERED] if hash.len() == 8 => self.take_aside(row?).map_err(classify_error)?,
                [META, name @ ..] if name.len() == 32 => {
                    self.checkpoints.mark_left(row.and(read_name(&mut In::new(name)))?)
                }
                [DELTA, name @ ..] if self.copied_run.is_some_and(|run| name.starts_with(&run.to_be_bytes())) => {}
                [RECORD, ..] => self.take_record(row?).map_err(classify_error)?,
                [DELTA | SNAPSHOT, ..] => self.take_delta(row?).map_err(classify_error)?,
                [META, name @ ..] if name.len() == 24 => self.take_ack(name, row?).map_err(classify_error)?,
                [META, name @ ..] if name.len() == 17 => self.take_time_bound(name, row?).map_err(classify_error)?,
                [META, ..] => self.take_meta(row?).map_err(classify_error)?,
                _ => return Err(Code::UnsupportedFormat),
            }
        }
        from.end()
    }

    /// Whether these can be all rows of a document.
    pub(crate) fn check(&self) -> Result<(), Code> {
        if self.received.is_subset(self.state.seen()) { Ok(()) } else { Err(Code::BadBytes) }
    }

    /// Merges a row 'r': one record, with the retirement that it may carry.
    fn take_record(&mut self, row: &[u8]) -> Result<(), Code> {
        // The limits guard against peers. A store must open with whatever it has accepted.
        let set_runs_max = usize::MAX;
        let copied_bytes_max = 1 << 30;
        let record =
            Record::<Document>::decode_within(row, &Limits { set_runs_max, copied_bytes_max, ..Limits::default() })?;
        self.received.insert_run(record.own.replica, record.own.first, record.own.last);
        if let Some(first) = Dot::new(record.own.replica, record.own.first) {
            // If these edits are unconfirmed, the hash later shows whether a peer has other edits under the same dots.
            self.checkpoints.note_record((first, record.hash64()));
        }
        if let Payload::Retire { replica, last } = record.payload {
            self.retire(replica, last);
        }
        self.state.merge(record.delta());
        Ok(())
    }

    /// Merges a row 'd' or 's': a delta, and the dots that were received with it.
    fn take_delta(&mut self, row: &[u8]) -> Result<(), Code> {
        let (received, delta) = read_delta_row(row)?;
        self.received.union_with(received.as_ref().unwrap_or(delta.own()));
        self.state.merge(delta);
        Ok(())
    }

    /// Takes in dots that are covered, or entries that are staged.
    fn take_aside(&mut self, row: &[u8]) -> Result<(), Code> {
        match read_delta_row(row)? {
            (Some(covered), delta) if delta.is_empty() => _ = self.covered.union_with(&covered),
            (_, delta) => self.staged.extend(delta.own().iter().next().map(|first| (first, delta.encode()))),
        }
        Ok(())
    }

    /// Reads a row that marks where unsent edits begin.
    fn take_checkpoint(&mut self, name: &[u8], row: &[u8]) -> Result<(), Code> {
        let mut from = In::new(name);
        let (first, hash) = read_name(&mut from)?;
        self.checkpoints.add(from.u64()?, Unsent::new(first, hash, read_delta_row(row)?.1));
        Ok(())
    }

    /// Forgets the dots that [`write_withdrawal`] names, when unsent edits move to a fresh id. The rows that hold those
    /// edits under their new dots must be loaded next.
    pub(crate) fn withdraw(&mut self, withdrawal: &[u8]) -> Result<(), Code> {
        let mut from = In::new(withdrawal);
        let withdrawn = dots(from.bytes()?)?;

        // Entries that keep their dots, but that the next rows write anew.
        let replaced = dots(from.rest())?;

        // A merge cannot forget dots, so rebuild the state from the others: the live ones, then the removed ones.
        let stays = self.state.seen().difference(&withdrawn).difference(&replaced);
        let live = self.state.live_within(&stays);
        let entries = self.state.restrict(&live);
        self.state = Causal::with_seed(self.seed);
        self.state.merge(entries);
        self.state.merge(Delta::retiring(stays.difference(&live), DotSet::new()));
        self.received.subtract(&withdrawn);
        self.covered.subtract(&withdrawn);
        self.checkpoints.withdraw(&withdrawn);
        self.left = None;
        Ok(())
    }

    /// Reads a row 'm' with a bound on timestamps that nobody can lower, and with retired replicas and their last
    /// counters.
    fn take_meta(&mut self, row: &[u8]) -> Result<(), Code> {
        let mut from = format(row)?;
        self.time_bounds.add_fixed(from.u64()?);
        for _ in 0..from.u32()? {
            let replica = from.id()?;
            let last = from.u64()?;
            self.retire(replica, last);
        }
        from.end()
    }

    /// Reads a row 'm' with one run's bound on timestamps, which a later row of that run may lower.
    fn take_time_bound(&mut self, name: &[u8], row: &[u8]) -> Result<(), Code> {
        self.time_bounds.add(crate::convert::array(name)?, format(row)?.u64()?);
        Ok(())
    }

    fn take_ack(&mut self, name: &[u8], row: &[u8]) -> Result<(), Code> {
        self.acks.note_stored(In::new(name).id()?, format(row)?.u64()?);
        Ok(())
    }

    fn retire(&mut self, replica: ReplicaId, last: u64) {
        match self.retired.binary_search_by_key(&replica, |(retired, _)| *retired) {
            Ok(at) => self.retired[at].1 = self.retired[at].1.max(last),
            Err(at) => self.retired.insert(at, (replica, last)),
        }
    }

    /// The newest dots, and perhaps some of their causes.
    pub(crate) fn frontier(&self) -> DotSet {
        let last = self.received.runs().filter_map(|(replica, _, last)| Dot::new(replica, last));
        last.filter(|dot| !self.covered.contains(*dot)).collect()
    }

    /// Converts the rows into the state and the metadata that a replica opens with. The metadata names the unused id
    /// `fresh`, so the replica continues no earlier writer.
    pub(crate) fn into_loaded(mut self, scope: ScopeId, fresh: ReplicaId) -> (Causal<Document>, Loaded) {
        // A fresh id cannot clash with an earlier use of this store, so the store is declared clean and the newest
        // copy, with matching markers.
        let meta = Meta {
            scope,
            replica: fresh,
            last: 0,
            time_hi: self.time_bounds.highest(),
            clean: true,
            marker: 0,
            acked: Vec::new(),
            stable: DotSet::new(),
            former: None,
            lent: Vec::new(),
            unshown: Default::default(),
            openings: Vec::new(),
            heard: Vec::new(),
        };

        // The rows of a download that has ended stay until the next fold.
        self.staged.retain(|(first, _)| !self.state.seen().contains(*first));
        let loaded = Loaded {
            frontier: self.frontier(),
            staged: self.staged,
            received: self.received,
            retired: self.retired,
            meta: Some(meta),
            marker: Some(0),
            is_newest: true,
            ..Loaded::default()
        };
        (self.state, loaded)
    }

    /// Writes the next compacted rows: one piece of the state for each call, and with the first piece all metadata. It
    /// writes no rows when the whole state is done.
    pub(crate) fn fold(&mut self, out: &mut Out) -> Result<(), Code> {
        let is_first = self.left.is_none();
        if is_first {
            self.check()?;
        }

        let mut rows = Rows::new(out);
        let state = &self.state;
        let (left, tried) = self.left.get_or_insert_with(|| (Left::of(&state.live()), PIECE_ENTRIES));
        // The first piece also has all received dots, and the dots of all removed entries.
        let mut received = DotSet::new();
        let mut delta = Delta::new();
        if is_first {
            received.clone_from(&self.received);
            delta = Delta::retiring(state.seen().difference(&state.live()), DotSet::new());
        }

        if left.len > 0 || !delta.is_empty() {
            let piece = last_piece(state, left, *tried);
            // The next piece starts from twice the size of this one. Halving from the full count for each row would
            // encode large values hundreds of times.
            *tried = (2 * piece.entry_count()).clamp(2, PIECE_BYTES / 2);
            delta.merge(piece);
            rows.put_snapshot(&received, &delta);
        }

        // The metadata goes with the first piece.
        let time_hi = if is_first { self.time_bounds.fold(|name, bound| rows.put_time_bound(name, bound)) } else { 0 };
        if is_first && (time_hi > 0 || !self.retired.is_empty()) {
            // Of a writer that nobody is, so that no tab writes the same.
            rows.put(&meta_key(ReplicaId::from_u128(0)), &meta_row(time_hi, &self.retired));
        }
        if is_first && !self.covered.is_empty() {
            rows.put_covered(&self.covered.intersection(&self.received));
        }

        if is_first {
            self.checkpoints.drop_confirmed(&self.acks);
            self.checkpoints.fold(&mut |row| rows.put_unsent(row));
            for (writer, acked) in self.acks.iter() {
                rows.put_ack(writer, u64::MAX, acked);
            }
        }

        rows.end();
        Ok(())
    }
}

/// The dots that are still to be folded. They are kept as runs: one by one, each letter would take 24 bytes.
struct Left {
    /// The writer and first counter of each run, and which of all dots it has.
    runs: Vec<(ReplicaId, u64, Range<usize>)>,
    len: usize,
}

impl Left {
    fn of(dots: &DotSet) -> Self {
        let mut left = Self { runs: Vec::new(), len: 0 };
        for (replica, first, last) in dots.runs() {
            let start = left.len;
            left.len += (last - first + 1) as usize;
            left.runs.push((replica, first, start..left.len));
        }
        left
    }

    /// Returns the dots at these positions, counted from the end.
    fn last(&self, which: Range<usize>) -> DotSet {
        let start = self.len - which.end;
        let end = self.len - which.start;
        let mut dots = DotSet::new();
        for (replica, first, run) in &self.runs[self.runs.partition_point(|(.., run)| run.end <= start)..] {
            let (from, to) = (start.max(run.start), end.min(run.end));
            if from >= to {
                break;
            }
            dots.insert_run(*replica, first + (from - run.start) as u64, first + (to - 1 - run.start) as u64);
        }
        dots
    }
}

/// Takes as many dots off the end of `left` as make one row, and returns their entries. It begins with `tried` dots,
/// and halves them while the row is too long.
///
/// What entries share, such as a long key, is there again in each row. So a piece is not cut where its parts would
/// repeat most of it, and grows as long as it does not: 65 536 increments under a key of 250 kB are one row.
fn last_piece(state: &Causal<Document>, left: &mut Left, tried: usize) -> Delta<Document> {
    let piece = |from: usize, to: usize| state.restrict(&left.last(from..to));
    let len_of = |from, to| piece(from, to).encode().len();

    // Two parts repeat too much if, encoded apart, they are more than a third longer than the whole.
    let repeat_too_much = |parts: usize, whole: usize| 3 * parts > 4 * whole;

    // Halve the piece until it is short enough, or until its halves would repeat too much.
    let mut count = left.len.min(tried);
    let mut len = len_of(0, count);
    let mut shares_much = false;
    while count > 1 {
        let half_len = len_of(0, count / 2);
        shares_much = repeat_too_much(half_len + len_of(count / 2, count), len);
        if shares_much || len <= PIECE_BYTES {
            break;
        }
        count /= 2;
        len = half_len;
    }
    // If its entries share that much, double it as long as the next dots share it too.
    while shares_much && count < left.len {
        let doubled = left.len.min(2 * count);
        let doubled_len = len_of(0, doubled);
        if !repeat_too_much(len + len_of(count, doubled), doubled_len) {
            break;
        }
        count = doubled;
        len = doubled_len;
    }
    let last = piece(0, count);
    left.len -= count;
    last
}

/// Rows on their way out.
struct Rows<'o> {
    out: &'o mut Out,
    at: usize,
    count: usize,
}

impl<'o> Rows<'o> {
    /// Begins a list of rows in `out`. [`end`](Self::end) fills in their count.
    fn new(out: &'o mut Out) -> Self {
        let at = out.later();
        Self { out, at, count: 0 }
    }

    fn put(&mut self, key: &[u8], row: &[u8]) {
        self.out.bytes(key);
        self.out.bytes(&checked(row));
        self.count += 1;
    }

    /// Writes a row 's' under the hash of its content, so that equal folds write equal rows.
    fn put_snapshot(&mut self, received: &DotSet, delta: &Delta<Document>) {
        let row = delta_row(received, delta);
        let mut key = vec![SNAPSHOT];
        key.extend(hash(&row).to_be_bytes());
        self.put(&key, &row);
    }

    fn put_covered(&mut self, dots: &DotSet) {
        self.put_aside(dots, &Delta::<Document>::new().encode());
    }

    fn put_aside(&mut self, dots: &DotSet, delta: &[u8]) {
        let mut row = Out::default();
        row.u8(FORMAT);
        row.bytes(&dots_to_bytes(dots));
        row.raw(delta);
        let row = row.into_bytes();
        self.put(&[&[SNAPSHOT][..], &hash(&row).to_be_bytes(), &[COVERED]].concat(), &row);
    }

    /// Writes the row with one run's bound on timestamps.
    fn put_time_bound(&mut self, name: &time_bounds::Name, bound: u64) {
        self.put(&[&[META][..], name].concat(), &meta_row(bound, &[]));
    }

    /// Tabs may know different counters, so each counter has a key of its own.
    fn put_ack(&mut self, writer: ReplicaId, name: u64, acked: u64) {
        let mut key = meta_key(writer);
        key.extend(name.to_be_bytes());
        self.put(&key, &meta_row(acked, &[]));
    }

    fn put_unsent(&mut self, row: Row<'_>) {
        let key = |kind: u8, (first, hash): Name, rest: &[u8]| {
            [&[kind][..], &first.replica().to_bytes(), &first.counter().to_le_bytes(), &hash.to_le_bytes(), rest]
                .concat()
        };
        match row {
            Row::Checkpoint(number, unsent) => {
                self.put(
                    &key(SNAPSHOT, name_of(unsent), &number.to_le_bytes()),
                    &delta_row(&DotSet::new(), &unsent.totals),
                );
            }
            Row::Left(name) => self.put(&key(META, name, &[]), &meta_row(0, &[])),
        }
    }

    fn end(self) {
        self.out.set(self.at, self.count);
    }
}

/// What a store has to forget before the rows of a batch that moves edits: their old dots, and the entries that it puts anew.
pub(crate) fn write_withdrawal(persist: &Persist, out: &mut Out) {
    let mut withdrawal = Out::default();
    withdrawal.bytes(&dots_to_bytes(&persist.batch.withdrawn));
    withdrawal.raw(&dots_to_bytes(&persist.batch.dots()));
    out.bytes(&withdrawal.into_bytes());
}

/// What the store has already: a document that is only opened writes no row.
pub(crate) struct Written {
    /// No stamp lies above it.
    pub(crate) time_hi: u64,
    /// The dots that may be in the frontier, for all that the store knows.
    pub(crate) uncovered: DotSet,
}

/// Encodes one write of the replica to its store as rows: its records or one delta, and then the metadata that has
/// changed. `run` tells this run of the document from all others.
pub(crate) fn write(
    persist: &Persist,
    replica: &Replica<Document>,
    run: u64,
    Written { time_hi, uncovered }: &mut Written,
    acks: &mut Acks,
    ledger: &mut Ledger,
    out: &mut Out,
) {
    let mut rows = Rows::new(out);
    let batch = &persist.batch;
    let state = replica.state();
    let mut recorded = DotSet::new();
    for record in &batch.log_put {
        recorded.insert_run(record.own.replica, record.own.first, record.own.last);
    }

    // A few records are stored as they are, if they account for all that was received. Entries that change without any
    // received dot are in no record, so they need a delta.
    let changes_without_new_dots = batch.received.is_empty() && !(batch.put.is_empty() && batch.remove.is_empty());
    if batch.log_put.len() <= RECORDS_MAX && batch.received.is_subset(&recorded) && !changes_without_new_dots {
        for record in &batch.log_put {
            let own = record.own;
            let mut key = vec![RECORD];
            key.extend(own.replica.to_bytes());
            key.extend(own.first.to_be_bytes());
            key.extend(own.last.to_be_bytes());
            rows.put(&key, &record.bytes);
        }
    } else {
        // The state is the present one, so this row already leaves out what a later batch has removed.
        let put = batch.dots();
        let mut delta = state.restrict(&put);

        // `gone` collects the dots that this row retires. It begins with those that the batch has seen and that are not
        // live.
        let mut gone = batch.seen.difference(&state.live_within(&batch.seen));
        // The replica also lists an entry in `remove` if it only regroups it. Then the batch puts it again, and it
        // stays.
        gone.extend(batch.remove.iter().copied().filter(|dot| !put.contains(*dot)));
        gone.subtract(&batch.withdrawn);
        // The delta also creates, without entries, the received dots that are gone. So it mostly creates just the
        // received dots, and `delta_row` need not write those a second time.
        delta.merge(Delta::retiring(batch.received.intersection(&gone), gone));
        let mut key = vec![DELTA];
        key.extend(run.to_be_bytes());
        key.extend(persist.ticket.0.to_be_bytes());
        rows.put(&key, &delta_row(&batch.received, &delta));
    }

    if let Some(Stage::Put(staged)) = &batch.stage {
        for (_, entries) in staged {
            rows.put_aside(&DotSet::new(), entries);
        }
    }

    // Store which dots are causes of others only once there are many, so that the next opening finds a small frontier.
    uncovered.subtract(&batch.withdrawn);
    uncovered.union_with(&batch.received);
    if let Some(frontier) = &batch.frontier
        && uncovered.replica_count() > frontier.replica_count() + UNCOVERED_MAX
    {
        rows.put_covered(&core::mem::replace(uncovered, frontier.clone()).difference(frontier));
    }

    if !batch.retired.is_empty() {
        let mut key = vec![META];
        key.extend(run.to_be_bytes());
        key.extend(persist.ticket.0.to_be_bytes());
        rows.put(&key, &meta_row(0, &batch.retired));
    }

    // A lower bound than before gives reserved timestamps back.
    if let Some(meta) = batch.meta.as_ref().filter(|meta| meta.time_hi != *time_hi) {
        rows.put_time_bound(&time_bounds::name(run, persist.ticket.0, meta.time_hi < *time_hi), meta.time_hi);
        *time_hi = meta.time_hi;
    }

    // Last come the checkpoints of unsent edits, and a row for each local writer that is new to the store.
    ledger.write(batch, replica, &mut |row| rows.put_unsent(row));
    acks.store_new(&batch.received, |writer, acked| rows.put_ack(writer, acked, acked));
    rows.end();
}

/// The confirmations that the store lacks, as rows.
pub(crate) fn write_acks(acks: &mut Acks, out: &mut Out) {
    let mut rows = Rows::new(out);
    acks.store(|writer, acked| rows.put_ack(writer, acked, acked));
    rows.end();
}

/// Wraps a row for the store: a first byte, the row, and a check.
fn checked(row: &[u8]) -> Vec<u8> {
    let mut value = Vec::with_capacity(row.len() + 5);
    value.push(CHECKED);
    value.extend_from_slice(row);
    with_check(value)
}

/// Validates the check of a stored value, and returns the row inside. A value of the first release has no check and
/// passes as it is. An unknown form with a valid check is from a newer version, and all else is damage.
fn verified(value: &[u8]) -> Result<&[u8], Code> {
    match value {
        [FORMAT, ..] => Ok(value),
        [_, row @ .., _, _, _, _] if checked(row) == value => Ok(row),
        _ if crdt_sync::internal::has_check(value) => Err(Code::UnsupportedFormat),
        _ => Err(Code::BadBytes),
    }
}

/// Reads the version of a row, and returns a reader for the rest.
fn format(row: &[u8]) -> Result<In<'_>, Code> {
    let mut from = In::new(row);
    if from.u8()? == FORMAT { Ok(from) } else { Err(Code::UnsupportedFormat) }
}

/// The received dots, if they are not those of the delta, and the delta.
fn read_delta_row(row: &[u8]) -> Result<(Option<DotSet>, Delta<Document>), Code> {
    if let [ONLY_DELTA, delta @ ..] = row {
        return Ok((None, Delta::decode(delta)?));
    }
    let mut from = format(row)?;
    Ok((Some(dots(from.bytes()?)?), Delta::decode(from.rest())?))
}

fn read_name(from: &mut In<'_>) -> Result<Name, Code> {
    Ok((Dot::new(from.id()?, from.u64()?).ok_or(Code::BadBytes)?, from.u64()?))
}

fn delta_row(received: &DotSet, delta: &Delta<Document>) -> Vec<u8> {
    let mut row = Out::default();
    if received == delta.own() {
        row.u8(ONLY_DELTA);
    } else {
        row.u8(FORMAT);
        row.bytes(&dots_to_bytes(received));
    }
    row.raw(&delta.encode());
    row.into_bytes()
}

fn meta_key(writer: ReplicaId) -> Vec<u8> {
    let mut key = vec![META];
    key.extend(writer.to_bytes());
    key
}

fn meta_row(time_hi: u64, retired: &[(ReplicaId, u64)]) -> Vec<u8> {
    let mut row = Out::default();
    row.u8(FORMAT);
    row.raw(&time_hi.to_le_bytes());
    row.u32(retired.len());
    for (replica, last) in retired {
        row.id(*replica);
        row.raw(&last.to_le_bytes());
    }
    row.into_bytes()
}

/// FNV-1a: a name for a row's content, not a guard.
fn hash(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

/// A set of dots in bytes: the delta that has just them, each without an entry.
pub(crate) fn dots_to_bytes(dots: &DotSet) -> Vec<u8> {
    Delta::<Document>::retiring(dots.clone(), DotSet::new()).encode()
}

pub(crate) fn dots(bytes: &[u8]) -> Result<DotSet, Code> {
    let delta = Delta::<Document>::decode(bytes)?;
    if delta.entry_count() == 0 && delta.retired().is_empty() { Ok(delta.own().clone()) } else { Err(Code::BadBytes) }
}
