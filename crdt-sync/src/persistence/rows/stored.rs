//! Tracks the rows that a store holds, to decide which ones a batch must write and remove.
//!
//! A change of one entry in a shared row replaces the whole row. A *long* row holds one entry, and may mostly repeat a
//! path that others have too. Long rows are measured from time to time, and packed anew if that halves them.
//!
//! A build with `crdt_small` is for browsers, whose store reads only the dots of a batch. It keeps no index.

use std::collections::BTreeMap;
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::codec::Canonical as _;

use super::packing::Packing;
use super::{Rows, first_of, split_shared};
use crate::model::{Model, StateOps as _};
use crate::persistence::Batch;

/// A row of one entry counts as long above this size. Other entries may share what is in it.
const LONG_BYTES: usize = 100;

/// Long rows that take less than this together are not worth repacking.
pub(super) const CHECK_BYTES_MIN: usize = 256 << 10;

/// An index of the shared and the long rows in a store.
#[derive(Default)]
pub(crate) struct Stored {
    /// Each run of dots in a shared row, by its first dot: its last counter, and all dots of its row if these are more
    /// than this run. An edited text has many runs, so this must be small.
    runs: BTreeMap<Dot, (u64, Option<Arc<DotSet>>)>,
    /// Entries with long rows of their own. Some may be gone.
    long: DotSet,
    /// The bytes of these rows when they were written.
    long_bytes: usize,
    /// The value of `long_bytes` at which to check again whether repacking pays.
    check_at_bytes: usize,
}

impl Stored {
    /// Builds the index from the loaded rows, which hold `state`.
    pub(crate) fn load<S: Model>(rows: &[(Dot, Vec<u8>)], state: &S::State) -> Self {
        let mut stored = Self::default();
        for (dot, row) in rows {
            match split_shared(row) {
                None => stored.note_alone(*dot, row.len()),
                Some((dots, _)) => stored.note_shared(&DotSet::decode(dots).unwrap_or_default()),
            }
        }

        // Put off the first check, unless the long rows take several times as much as the whole state.
        if stored.long_bytes < CHECK_BYTES_MIN || stored.long_bytes < 4 * state.encode().len() {
            stored.check_at_bytes = CHECK_BYTES_MIN + 2 * stored.long_bytes;
        }
        stored
    }

    /// Fills a batch with the rows that write the entries in `put` and remove those in `remove`. Other entries are
    /// written again if they share a row with one of these, or if repacking is due.
    pub(crate) fn write<S: Model>(&mut self, state: &S::State, mut put: DotSet, mut remove: DotSet, batch: &mut Batch) {
        let mut is_edited = false;
        if cfg!(not(crdt_small)) {
            // Never repack in a batch that brings no edits: it would look as if entries had been replaced.
            if !batch.received.is_empty() {
                let repacked = self.entries_to_repack::<S>(state);
                put.union_with(&repacked);
                remove.union_with(&repacked);
            }
            let before = self.runs.len();
            self.dissolve_changed_rows::<S>(&mut put, &mut remove, state);
            is_edited = self.runs.len() < before;
        }

        // If a shared row was dissolved, more edits tend to follow nearby, so text gets smaller rows.
        let copy = |dots: &DotSet| state.restrict(dots);
        let rows = if cfg!(not(crdt_small)) && is_edited {
            Rows::with_packing::<S>(&copy, &put, Packing::EDITED_TEXT)
        } else {
            Rows::of::<S>(&copy, &put)
        };
        if cfg!(not(crdt_small)) {
            self.note(&rows);
        }

        batch.put = rows.put;
        batch.remove = remove.iter().collect();
    }

    /// Dissolves each shared row with an entry in `put` or `remove`: adds its key to `remove`, and its live entries to
    /// `put`.
    fn dissolve_changed_rows<S: Model>(&mut self, put: &mut DotSet, remove: &mut DotSet, state: &S::State) {
        if self.runs.is_empty() {
            return;
        }
        let changed: Vec<_> = put.runs().chain(remove.runs()).collect();
        for run in changed {
            while let Some(dots) = self.forget_row_within(run) {
                // Only the first of them is the key of a row.
                remove.subtract(&dots);
                remove.extend(first_of(&dots));
                put.union_with(&state.live_within(&dots));
            }
        }
    }

    /// Takes one shared row that overlaps this run of dots out of the index, and returns all its dots, so that the
    /// caller can rewrite it. Returns `None` if there is no such row.
    fn forget_row_within(&mut self, (replica, first, last): (ReplicaId, u64, u64)) -> Option<DotSet> {
        // Indexed runs are disjoint, so if any overlaps, the last one that begins up to `last` does.
        let (start, (end, row)) = self.runs.range(..=Dot::new(replica, last)?).next_back()?;
        if start.replica() != replica || *end < first {
            return None;
        }
        let mut dots = row.as_deref().cloned().unwrap_or_default();
        dots.insert_run(replica, start.counter(), *end);
        for (replica, first, _) in dots.runs() {
            Dot::new(replica, first).and_then(|first| self.runs.remove(&first));
        }
        Some(dots)
    }

    /// Adds a shared row with these dots to the index.
    fn note_shared(&mut self, dots: &DotSet) {
        let row = (dots.run_count() > 1).then(|| Arc::new(dots.clone()));
        for (replica, first, last) in dots.runs() {
            self.runs.extend(Dot::new(replica, first).map(|first| (first, (last, row.clone()))));
        }
    }

    /// Adds a row of `len` bytes with one entry to the candidates for repacking, if it is long.
    fn note_alone(&mut self, dot: Dot, len: usize) {
        if len > LONG_BYTES {
            self.long.insert(dot);
            self.long_bytes += len;
        }
    }

    /// Adds the rows that are about to be written to the index.
    fn note(&mut self, rows: &Rows) {
        for (dot, row) in rows.put.iter().filter(|(_, row)| split_shared(row).is_none()) {
            self.note_alone(*dot, row.len());
        }
        for dots in &rows.shared {
            self.note_shared(dots);
        }
    }

    /// Returns the entries of all long and shared rows, if new rows for them would take at most half of what the long
    /// rows take. Otherwise it returns none. Entries that come one by one get rows of their own, so only this packs
    /// them.
    ///
    /// It checks only after so much was written that both the check and the new rows cost little beside it.
    fn entries_to_repack<S: Model>(&mut self, state: &S::State) -> DotSet {
        if self.long_bytes < self.check_at_bytes.max(CHECK_BYTES_MIN) {
            return DotSet::new();
        }

        // Measure the long rows that are still there.
        let copy = |dots: &DotSet| state.restrict(dots);
        self.long = state.live_within(&self.long);
        let mut alone = Rows::default();
        alone.put_alone::<S>(&copy, &self.long, usize::MAX);
        self.long_bytes = alone.bytes();

        let mut all = self.long.clone();
        for (first, (last, _)) in self.runs.iter() {
            all.insert_run(first.replica(), first.counter(), *last);
        }
        let repacked_bytes = Rows::of::<S>(&copy, &all).bytes();
        if 2 * repacked_bytes > self.long_bytes {
            self.check_at_bytes = CHECK_BYTES_MIN + 2 * self.long_bytes;
            return DotSet::new();
        }

        self.check_at_bytes = CHECK_BYTES_MIN + 2 * repacked_bytes;
        self.long_bytes = 0;
        self.long = DotSet::new();
        all
    }
}
