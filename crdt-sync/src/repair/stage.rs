//! The stage: entries of transfers and of interrupted repairs, kept so that they need not travel again.
//!
//! They are written to the store, and expire after a while. A later repair names them instead of sending them.

use crdt_core::clocks::{Dot, DotSet};

use super::{RepairAction, View};
use crate::model::{DataType, DeltaOps as _, Model, StateOps as _, take_delta};
use crate::persistence::rows;
use crate::primitives::{Durability, Steady};

/// A number of entries, and their size.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Amount {
    pub(crate) bytes: usize,
    pub(crate) entries: usize,
}

/// Entries that came in repairs which did not end, from whichever peer: what a dot names never changes, so an entry is
/// as good from one as from another. They are no part of the state, and nothing is concluded from their absence.
#[derive(Clone, Debug)]
pub(super) struct Staged<S: Model> {
    pub(super) entries: S::Delta,
    bytes: usize,
    /// The rows that the store lacks, one for each part that has arrived.
    unsaved: Vec<(Dot, Vec<u8>)>,
    /// When the entries expire. It is `None` if there are none, here or in the store.
    until: Option<Steady>,
    /// The seed for the hash tables of restored rows, as their contents came from peers.
    seed: u64,
}

impl<S: Model> Staged<S> {
    pub(super) fn new(data: DataType<S>, seed: u64) -> Self {
        Self { entries: data.new_delta(), bytes: 0, unsaved: Vec::new(), until: None, seed }
    }

    /// Restores the rows that a store has kept, to expire at `until`. Rows that do not decode are skipped.
    pub(super) fn restore(&mut self, rows: &[(Dot, Vec<u8>)], until: Steady) {
        for (_, row) in rows {
            let Some(entries) = rows::read_staged(self.entries.data_type(), row, self.seed) else { continue };
            self.entries.join(entries);
            self.bytes += row.len();
            self.until = Some(until);
        }
    }

    pub(super) fn deadline(&self) -> Option<Steady> {
        self.until
    }

    pub(super) fn amount(&self) -> Amount {
        Amount { bytes: self.bytes, entries: self.entries.entry_count() }
    }

    pub(super) fn dots(&self) -> &DotSet {
        self.entries.own()
    }

    /// Returns the entries under `dots`, for a delta that also retires the dots in `retired`.
    ///
    /// If that delta retires all other staged entries, and this replica has seen none of them, the whole stage is moved
    /// out. That saves a copy. Otherwise the stage stays as it is.
    pub(super) fn take(&mut self, dots: &DotSet, retired: &DotSet, view: &View<'_, S>) -> S::Delta {
        if dots.is_empty() {
            return self.entries.data_type().new_delta();
        }

        let rest = self.dots().difference(dots);
        if !rest.is_subset(retired) || !rest.is_disjoint(view.state.seen()) {
            return self.entries.restrict(dots);
        }

        // The other entries go along, but the delta's retirements remove them again. `until` stays set, so that `clear`
        // still has the store drop its rows.
        self.bytes = 0;
        self.unsaved = Vec::new();
        take_delta::<S>(&mut self.entries)
    }

    /// Stages entries that came in `bytes` bytes, queues a row with the new ones for the store, and puts off the
    /// expiry.
    pub(super) fn add(&mut self, entries: S::Delta, bytes: usize, view: &View<'_, S>) {
        let fresh = entries.own().difference(self.dots());
        // The row has the new entries, under the lowest of their dots. Encode it from this part before the join: to
        // find those entries in the stage again would copy them. A replica without a durable store needs no row.
        if view.config.durability != Durability::Memory
            && let Some(first) = rows::first_of(&fresh)
        {
            let row = if fresh == *entries.own() { entries.encode() } else { entries.restrict(&fresh).encode() };
            self.unsaved.push((first, row));
        }
        // Count the bytes if the join has changed anything. An entry under a known dot can do that too, as it may
        // replace a shorter one.
        if self.entries.join(entries) {
            self.bytes = self.bytes.saturating_add(bytes);
        }
        self.until = Some(view.now.steady + view.config.timing.staged_for);
    }

    /// Asks the store to write the rows that were added since the last call.
    pub(super) fn save(&mut self, out: &mut Vec<RepairAction<S>>) {
        if !self.unsaved.is_empty() {
            out.push(RepairAction::Stage(core::mem::take(&mut self.unsaved)));
        }
    }

    /// Stages and saves the entries of an interrupted repair. Returns false if another repair would get no further:
    /// there is no room for them, or they are staged already and a summary cannot list the stage.
    pub(super) fn keep(
        &mut self,
        entries: S::Delta,
        bytes: usize,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) -> bool {
        // Nothing is new, so the next repair gets further only if its summary can name what is staged. Entries that are
        // in the state count too, as a whole state that comes in parts needs them again.
        if entries.own().is_subset(self.dots()) {
            return view.can_list(self.dots(), &[view.received, view.frontier]);
        }
        if self.bytes + bytes > view.config.limits.staged_bytes_max {
            return false;
        }
        self.add(entries, bytes, view);
        self.save(out);
        true
    }

    /// Drops the entries whose dots the replica has `seen` by now.
    pub(super) fn drop_seen(&mut self, seen: &DotSet, out: &mut Vec<RepairAction<S>>) {
        if !self.dots().is_disjoint(seen) {
            self.entries = self.entries.restrict(&self.dots().difference(seen));
            self.bytes = self.bytes.min(self.entries.encode().len());
        }
        if self.dots().is_empty() {
            self.clear(out);
        }
    }

    /// Drops all entries if their time is up.
    pub(super) fn expire(&mut self, now: Steady, out: &mut Vec<RepairAction<S>>) {
        if self.until.is_some_and(|until| until <= now) {
            self.clear(out);
        }
    }

    /// Drops all entries, and asks the store to do the same if it may have any.
    pub(super) fn clear(&mut self, out: &mut Vec<RepairAction<S>>) {
        if self.until.is_some() {
            *self = Self::new(self.entries.data_type(), self.seed);
            out.push(RepairAction::ClearStage);
        }
    }
}
