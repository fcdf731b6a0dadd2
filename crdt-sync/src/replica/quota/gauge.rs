//! Estimates the size of the data for the quota. To measure it costs a pass over all, so edits only move an estimate.
//! It is measured anew when its error could change a decision.
//!
//! The *weight* of a delta is a cheap approximation of its bytes.

use std::borrow::Cow;

use crdt_core::changes::{Change, Observed};
use crdt_core::clocks::DotSet;
use crdt_core::codec::Kind;
use crdt_core::internal::{Moves, Outline};

use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::repair::Amount;

/// What an entry counts beside its bytes. A byte can encode sixteen entries, and each of them takes memory.
const ENTRY_BYTES: u64 = 8;
/// Near the quota, the estimate may be wrong by this part of the size.
const ERROR_PART: u64 = 64;
/// How much longer than the removed entry a tombstone may be, for its dot and its time.
const TOMBSTONE_BYTES: u64 = 32;
/// A short edit has at most so many entries, of at most this weight together.
const SHORT_ENTRIES_MAX: usize = 64;
const SHORT_WEIGHT_MAX: usize = 16 << 10;

pub(crate) fn size_of(amount: Amount) -> u64 {
    amount.bytes as u64 + ENTRY_BYTES * amount.entries as u64
}

/// The unit of a size.
#[derive(Clone, Copy, PartialEq, Default)]
pub(super) enum Measure {
    /// The encoded bytes, and a few more for each entry.
    #[default]
    Encoded,
    /// The counted [footprint](crate::model::footprint::Footprint). The seed is for hash tables, as writers choose the keys.
    #[cfg(feature = "relay")]
    Memory { seed: u64 },
}

impl Measure {
    /// Returns the exact size of a whole state, at the cost of a pass over it.
    fn of_state<S: Model>(self, state: &S::State) -> u64 {
        match self {
            Self::Encoded => size_of(Amount { bytes: state.encode().len(), entries: state.live_len() }),
            #[cfg(feature = "relay")]
            Self::Memory { .. } => state.footprint().counted as u64,
        }
    }

    /// Returns the size of a delta's entries by themselves. For their memory, it builds a state of them.
    pub(super) fn of_entries<S: Model>(self, delta: &S::Delta) -> u64 {
        match (self, delta.entry_count()) {
            (_, 0) => 0,
            (Self::Encoded, entries) => size_of(Amount { bytes: delta.encode().len(), entries }),
            #[cfg(feature = "relay")]
            (Self::Memory { seed }, _) => {
                let mut state = delta.data_type().state_with_seed(seed);
                state.merge_borrowed(delta);
                self.of_state::<S>(&state)
            }
        }
    }

    /// Returns an upper bound for [`of_entries`](Self::of_entries) that copies nothing, or `None` if the exact size is
    /// worth its cost.
    pub(super) fn bound_of_entries<S: Model>(self, delta: &S::Delta) -> Option<u64> {
        match self {
            // Encoded entries take at most twice their weight.
            Self::Encoded => {
                let entries = delta.entry_count();
                let weight =
                    (entries <= SHORT_ENTRIES_MAX).then(|| delta.weigh().0).filter(|sum| *sum <= SHORT_WEIGHT_MAX)?;
                Some(size_of(Amount { bytes: 2 * weight, entries }))
            }
            #[cfg(feature = "relay")]
            Self::Memory { .. } => (delta.weigh().0 as u64).checked_mul(super::memory::MEMORY_PER_WEIGHT),
        }
    }
}

/// The sizes of the entries that a merge adds and removes. Both are upper bounds, as entries share keys and ids with others.
#[derive(Clone, Copy)]
pub(crate) struct Growth {
    pub(crate) added: u64,
    pub(crate) removed: u64,
}

impl Growth {
    /// Measures the entries that merging `delta` would add to `state` and remove from it. A replaced entry counts on
    /// both sides.
    pub(super) fn of<S: Model>(measure: Measure, state: &S::State, delta: &S::Delta, moves: &Moves) -> Self {
        let with_replaced = |dots: &DotSet| {
            let mut dots = dots.clone();
            dots.union_with(&moves.replaced);
            dots
        };

        // A delta that only adds is measured as it is, which saves a copy.
        let is_all_new = moves.added == *delta.own() && delta.retired().is_empty();
        let added = if is_all_new {
            measure.of_entries::<S>(delta)
        } else {
            measure.of_entries::<S>(&delta.restrict(&with_replaced(&moves.added)))
        };
        Self { added, removed: measure.of_entries::<S>(&state.restrict(&with_replaced(&moves.removed))) }
    }

    /// Returns whether each new entry takes the place of one that is about as long, or longer.
    pub(super) fn is_exchange(self, moves: &Moves) -> bool {
        moves.added.len() <= moves.removed.len() && self.added <= self.removed + TOMBSTONE_BYTES * moves.added.len()
    }
}

/// Returns whether a reader sees nothing of the new entries, as after a removal from an `LwwMap`. Such a removal adds
/// bytes, and must still pass when the data is at its quota.
pub(super) fn adds_only_tombstones<S: Model>(delta: &S::Delta, moves: &Moves) -> bool {
    // `Index` is an item of a list that appears only because the tombstone lies in it, so it counts as nothing.
    let shows_nothing =
        |change: &Change| matches!(change.after, Observed::Absent | Observed::Flag(false) | Observed::Index(_));
    let added = delta.restrict(&moves.added);
    let mut all_may_be_tombstones = true;
    added.visit_kinds(&mut |kinds| {
        all_may_be_tombstones &= matches!(kinds.last(), Some(Kind::LwwMap | Kind::RwSet | Kind::DwFlag))
    });

    // Merging the entries into an empty state shows what a reader would see of them.
    let changes = || added.data_type().state_with_seed(0).merge_reporting(Cow::Borrowed(&added), Outline::Nothing).0;
    moves.replaced.is_empty() && all_may_be_tombstones && changes().iter().all(shows_nothing)
}

/// An estimate of the size of the data, with a bound on its error.
#[derive(Default)]
pub(super) struct Gauge {
    pub(super) measure: Measure,
    /// The estimate. `None` until somebody asks for the size.
    bytes: Option<u64>,
    /// An upper bound for the error of the estimate.
    error: u64,
    /// Edits have removed entries of unknown size.
    has_shrunk: bool,
}

impl Gauge {
    pub(super) fn is_on(&self) -> bool {
        cfg!(not(crdt_small)) && self.bytes.is_some()
    }

    /// Measures the state exactly, resets the estimate to that, and returns it.
    pub(super) fn measure<S: Model>(&mut self, state: &S::State) -> u64 {
        let bytes = self.measure.of_state::<S>(state);
        *self = Self { measure: self.measure, bytes: Some(bytes), error: 0, has_shrunk: false };
        bytes
    }

    /// Returns the size, exact enough to compare it with `mark`. The state is measured only if there is no estimate
    /// yet, or if a large error or unmeasured removals could put the estimate on the wrong side of `mark`.
    pub(super) fn read<S: Model>(&mut self, state: &S::State, mark: u64) -> u64 {
        // An error matters if it is more than a small part of the size, and reaches as far as `mark`. Unmeasured
        // removals only lower the size, so they matter only if the estimate is above `mark`.
        let is_unsure = |bytes: u64| {
            self.error > bytes / ERROR_PART && self.error >= bytes.abs_diff(mark) || self.has_shrunk && bytes > mark
        };
        match self.bytes {
            Some(bytes) if !is_unsure(bytes) => bytes,
            _ => self.measure::<S>(state),
        }
    }

    /// Returns whether the size is known to be below `mark`. Upper bounds add up to far more than the data, so it is
    /// measured again if they make up most of the estimate.
    pub(super) fn is_below<S: Model>(&mut self, state: &S::State, mark: u64) -> bool {
        match self.bytes {
            Some(bytes) if bytes < mark => true,
            Some(bytes) if self.error > bytes / 2 => self.measure::<S>(state) < mark,
            _ => false,
        }
    }

    /// Adds an upper bound for what a merge adds. What it removes is not measured, and only marks the estimate as too
    /// high.
    pub(super) fn note_bound(&mut self, added: u64, moves: &Moves) {
        self.note(Growth { added, removed: 0 });
        self.has_shrunk |= !moves.removed.is_empty() || !moves.replaced.is_empty();
    }

    pub(super) fn note(&mut self, Growth { added, removed }: Growth) {
        self.bytes = self.bytes.map(|bytes| (bytes + added).saturating_sub(removed));
        self.error += added + removed;
    }

    /// Adds a local edit, which the state has already. So the entries that it has removed cannot be measured any more.
    pub(super) fn note_own<S: Model>(&mut self, delta: &S::Delta) {
        self.note(Growth { added: self.measure.of_entries::<S>(delta), removed: 0 });
        self.has_shrunk |= !delta.retired().is_empty();
    }
}
