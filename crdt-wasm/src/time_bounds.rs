//! The bound on the timestamps of all documents that have used a store.
//!
//! Each run of a document reserves timestamps ahead, and gives them back when it closes. Tabs share a store, so a run may lower only
//! its own bound: of its rows, the one with the highest ticket counts. Earlier versions take the highest of all rows, which is safe.

/// `run 8 · ticket u64 (big-endian) · is released u8`, so a later name of the same run is the greater one.
pub(crate) type Name = [u8; 17];

/// A fold keeps so many reservations apart. Older ones can no longer be given back, and lapse when their time comes.
const RESERVATIONS_MAX: usize = 4;

#[derive(Default)]
pub(crate) struct TimeBounds {
    /// The bound that nobody can lower.
    fixed: u64,
    /// The latest row of each run, the highest bound first.
    runs: Vec<(Name, u64)>,
}

/// Builds the name of the row that a run writes with a ticket. `is_released` says that the row lowers the run's bound.
pub(crate) fn name(run: u64, ticket: u64, is_released: bool) -> Name {
    let mut name = [u8::from(is_released); 17];
    name[..8].copy_from_slice(&run.to_be_bytes());
    name[8..16].copy_from_slice(&ticket.to_be_bytes());
    name
}

impl TimeBounds {
    /// Raises the bound that no run can lower.
    pub(crate) fn add_fixed(&mut self, bound: u64) {
        self.fixed = self.fixed.max(bound);
    }

    /// Records the bound from one row of a run, unless a later row of that run is known. It replaces an earlier one.
    pub(crate) fn add(&mut self, name: Name, bound: u64) {
        // The first eight bytes of a name are its run.
        self.runs.retain(|(other, _)| other[..8] != name[..8] || *other > name);
        if self.runs.iter().all(|(other, _)| other[..8] != name[..8]) {
            let at = self.runs.partition_point(|(other, its_bound)| (*its_bound, *other) > (bound, name));
            self.runs.insert(at, (name, bound));
        }
    }

    /// Returns the bound above which no run has used a timestamp.
    pub(crate) fn highest(&self) -> u64 {
        self.runs.first().map_or(0, |(_, bound)| *bound).max(self.fixed)
    }

    /// Compacts the bounds. Calls `keep` with the few highest reservations that their runs may still give back, and
    /// returns one fixed bound that covers all others.
    pub(crate) fn fold(&self, mut keep: impl FnMut(&Name, u64)) -> u64 {
        let mut fixed = self.fixed;
        let mut room = RESERVATIONS_MAX;
        for (name, bound) in &self.runs {
            // A reservation below a fixed bound has nothing to give back.
            let is_released = name[16] != 0;
            if !is_released && *bound > fixed && room > 0 {
                keep(name, *bound);
                room -= 1;
            } else {
                fixed = fixed.max(*bound);
            }
        }
        fixed
    }
}
