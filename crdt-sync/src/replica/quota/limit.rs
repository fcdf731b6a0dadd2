//! A bound on the size of the data in one measure, and whether the result of an edit is within it.
//!
//! Far below the limit there is ample room, and edits count with a cheap upper bound. Some types remove by adding a
//! tombstone, so there is spare room above the limit for those.

use crdt_core::internal::Moves;

use super::Excess;
use super::gauge::{Gauge, Growth, Measure, adds_only_tombstones};
use crate::model::{Model, StateOps as _};
use crate::primitives::OverQuota;

/// New tombstones may exceed the quota by half, or by this if that is more.
const SPARE_BYTES_MIN: u64 = 2 << 20;
/// What they may add to data that is larger still. It is little, as each opening grants it anew.
const SPARE_BYTES_ABOVE: u64 = 64 << 10;
/// While the data takes less than this part of the limit, edits count with an upper bound and are not measured.
const AMPLE_PART: u64 = 2;

#[derive(Default)]
pub(super) struct Limit {
    bytes_max: Option<u64>,
    pub(super) gauge: Gauge,
    /// The size of the data when an edit first did not fit.
    full_at: Option<u64>,
}

impl Limit {
    /// Sets the limit, and returns whether that is a change.
    pub(super) fn set(&mut self, bytes_max: u64) -> bool {
        let is_new = self.bytes_max.replace(bytes_max) != Some(bytes_max);
        self.full_at.take_if(|_| is_new);
        is_new
    }

    /// Returns the limit, if there is one. A page is nobody's server, so in its build this is `None`, which leaves the
    /// checks out.
    pub(super) fn bytes_max(&self) -> Option<u64> {
        if cfg!(crdt_small) { None } else { self.bytes_max }
    }

    /// Returns the largest size that edits can leave behind: the limit, unless the data is larger already.
    pub(super) fn ceiling<S: Model>(&mut self, state: &S::State) -> u64 {
        self.bytes_max().map_or(u64::MAX, |bytes_max| self.gauge.read::<S>(state, bytes_max).max(bytes_max))
    }

    /// Updates the gauge for a delta that is about to be merged: by an upper bound if there is ample room, and
    /// otherwise by measuring it. Call this before the merge.
    pub(super) fn note_merge<S: Model>(&mut self, state: &S::State, delta: &S::Delta, moves: &Moves) {
        if !self.gauge.is_on() {
            return;
        }
        match self.bound_if_ample::<S>(state, delta) {
            Some(added) => self.gauge.note_bound(added, moves),
            None => self.gauge.note(Growth::of::<S>(self.gauge.measure, state, delta, moves)),
        }
    }

    /// Returns an upper bound for the size of an edit, if the data stays below half the limit even with that bound.
    fn bound_if_ample<S: Model>(&mut self, state: &S::State, delta: &S::Delta) -> Option<u64> {
        let mark = self.bytes_max()? / AMPLE_PART;
        let bound = self.gauge.measure.bound_of_entries::<S>(delta).filter(|bound| *bound < mark)?;
        self.gauge.is_below::<S>(state, mark - bound).then_some(bound)
    }

    /// Checks that merging a delta would keep the data within the limit. A delta that does not grow the data always
    /// passes, and tombstones may use the spare room.
    pub(super) fn check<S: Model>(&mut self, state: &S::State, delta: &S::Delta) -> Result<(), Excess> {
        let Some(bytes_max) = self.bytes_max() else { return Ok(()) };
        if self.bound_if_ample::<S>(state, delta).is_some() {
            return Ok(());
        }

        let measure = self.gauge.measure;
        let moves = state.moves_of(delta);
        let growth = Growth::of::<S>(measure, state, delta, &moves);
        let Some(net_growth @ 1..) = growth.added.checked_sub(growth.removed) else { return Ok(()) };
        let fits_below = bytes_max.saturating_sub(net_growth);
        let before = self.gauge.read::<S>(state, fits_below);
        let bytes = before + net_growth;
        if bytes <= bytes_max {
            return Ok(());
        }

        let spare = match measure {
            Measure::Encoded => SPARE_BYTES_MIN.max(bytes_max / 2),
            #[cfg(feature = "relay")]
            Measure::Memory { .. } => bytes_max / super::memory::SPARE_MEMORY_PART,
        };
        let is_within_spare = bytes - bytes_max <= spare;

        // Accepted data may have come to exceed the limit on memory a little, and must fit again after its store was
        // lost. So nearly empty data may grow into the spare room.
        if measure != Measure::Encoded && is_within_spare && before <= spare {
            return Ok(());
        }

        // Tombstones pass if they fit the spare room, or replace entries of about their size. The spare room is needed
        // because deleting a refused entry may leave a tombstone that replaces nothing here.
        let size_when_full = *self.full_at.get_or_insert(before);
        let is_spared = is_within_spare || bytes <= size_when_full + SPARE_BYTES_ABOVE;
        if (is_spared || growth.is_exchange(&moves)) && adds_only_tombstones::<S>(delta, &moves) {
            return Ok(());
        }
        Err(Excess { over: OverQuota { bytes, bytes_max }, is_early: false, measure, sent: growth.added, fits_below })
    }

    /// Returns whether the data would stay below half the limit with this edit, and with `more` bytes besides. Such an
    /// edit can be merged later without another check.
    pub(super) fn has_ample_room<S: Model>(&mut self, state: &S::State, delta: &S::Delta, more: u64) -> bool {
        let Some(bytes_max) = self.bytes_max() else { return true };
        let mark = (bytes_max / AMPLE_PART).saturating_sub(more + self.gauge.measure.of_entries::<S>(delta));
        self.gauge.read::<S>(state, mark) < mark
    }
}
