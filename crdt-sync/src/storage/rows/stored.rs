//! Stored.

use std::sync::Arc;

use crdt_core::small::BTreeMap;
use crdt_core::{Canonical as _, Dot, DotSet, ReplicaId};

use super::packing::Packing;
use super::{Rows, first_of, several};
use crate::model::{Model, StateOps as _};
use crate::storage::Batch;

/// A row of its own above this is a long one: others may share what is in it.
const LONG_BYTES: usize = 100;

/// Long rows that take less than this together are not looked at again.
pub(super) const LOOK_BYTES_MIN: usize = 256 << 10;

/// What is known of the rows of a store.
#[derive(Default)]
pub(crate) struct Stored {
    /// Each run of dots in a row with several entries, by its first dot: its last counter, and all dots of its row if these are
    /// more than this run. An edited text has many runs, so this must be small.
    runs: BTreeMap<Dot, (u64, Option<Arc<DotSet>>)>,
    /// Entries with long rows of their own. Some may be gone.
    long: DotSet,
    /// What these rows took.
    long_bytes: usize,
    /// Look at them again when they have taken so much.
    look_at: usize,
}

impl Stored {
    /// What was loaded, and the state that it holds.
    pub(crate) fn load<S: Model>(rows: &[(Dot, Vec<u8>)], state: &S::State) -> Self {
        let mut stored = Self::default();
        rows.iter().for_each(|(dot, row)| match several(row) {
            None => stored.note_alone(*dot, row.len()),
            Some((dots, _)) => stored.note_shared(&DotSet::decode(dots).unwrap_or_default()),
        });
        if stored.long_bytes < LOOK_BYTES_MIN || stored.long_bytes < 4 * state.encode().len() {
            stored.look_at = LOOK_BYTES_MIN + 2 * stored.long_bytes;
        }
        stored
    }

    /// Has a batch write these entries, and remove those.
    pub(crate) fn write<S: Model>(&mut self, state: &S::State, mut put: DotSet, mut remove: DotSet, batch: &mut Batch) {
        let mut is_edited = false;
        if cfg!(not(crdt_small)) {
            // Never in a batch that brings nothing: it would look as if entries had been replaced.
            if !batch.received.is_empty() {
                let again = self.gather::<S>(state);
                put.union_with(&again);
                remove.union_with(&again);
            }
            let before = self.runs.len();
            self.take_apart::<S>(&mut put, &mut remove, state);
            is_edited = self.runs.len() < before;
        }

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

    /// Has the rest of a row put in again if one of its entries is put in or removed.
    fn take_apart<S: Model>(&mut self, put: &mut DotSet, remove: &mut DotSet, state: &S::State) {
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

    /// Forgets a row in which an entry of this run lies with others.
    fn forget_row_within(&mut self, (replica, first, last): (ReplicaId, u64, u64)) -> Option<DotSet> {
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

    fn note_shared(&mut self, dots: &DotSet) {
        let row = (dots.run_count() > 1).then(|| Arc::new(dots.clone()));
        for (replica, first, last) in dots.runs() {
            self.runs.extend(Dot::new(replica, first).map(|first| (first, (last, row.clone()))));
        }
    }

    fn note_alone(&mut self, dot: Dot, len: usize) {
        if len > LONG_BYTES {
            self.long.insert(dot);
            self.long_bytes += len;
        }
    }

    /// Notes what is put into the store.
    fn note(&mut self, rows: &Rows) {
        for (dot, row) in rows.put.iter().filter(|(_, row)| several(row).is_none()) {
            self.note_alone(*dot, row.len());
        }
        rows.shared.iter().for_each(|dots| self.note_shared(dots));
    }

    /// Entries that come one by one get rows of their own. Returns all entries whose rows are long or shared if they would
    /// take half as much in rows that are made anew: they have to be put in again.
    ///
    /// It looks only after so much was written that both the look and the new rows cost little beside it.
    fn gather<S: Model>(&mut self, state: &S::State) -> DotSet {
        if self.long_bytes < self.look_at.max(LOOK_BYTES_MIN) {
            return DotSet::new();
        }
        let copy = |dots: &DotSet| state.restrict(dots);
        self.long = state.live_within(&self.long);
        let mut alone = Rows::default();
        alone.put_alone::<S>(&copy, &self.long, usize::MAX);
        self.long_bytes = alone.bytes();

        let mut all = self.long.clone();
        for (first, (last, _)) in self.runs.iter() {
            all.insert_run(first.replica(), first.counter(), *last);
        }
        let anew = Rows::of::<S>(&copy, &all).bytes();
        if 2 * anew > self.long_bytes {
            self.look_at = LOOK_BYTES_MIN + 2 * self.long_bytes;
            return DotSet::new();
        }
        self.look_at = LOOK_BYTES_MIN + 2 * anew;
        self.long_bytes = 0;
        self.long = DotSet::new();
        all
    }
}
