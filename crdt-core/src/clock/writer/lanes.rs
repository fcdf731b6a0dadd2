//! The ids of a writer that edits several objects.
//!
//! A *lane* is an id with all that was written under it. A lane goes on only in an object that has seen all of it. So
//! no dot or total is used twice, and no object has a gap.

use crate::ReplicaId;
use crate::clock::by_id::ById;
use crate::collections::hash::xxh3_64;

/// The most lanes that a writer remembers. Forgetting one is safe: its object takes a fresh id.
const LANES_MAX: usize = if cfg!(test) { 100 } else { 2_000_000 };

/// How far an id has got, in an object or in its lane. Each kind of object has only its own part.
#[derive(Clone, Copy, PartialEq, Default)]
pub(crate) struct Progress {
    /// The dots from the first one on, without a gap.
    pub(crate) dots: u64,
    /// The count of a clock, or the increments and decrements of a counter that stands alone.
    pub(crate) totals: [u64; 2],
}

impl Progress {
    #[inline]
    pub(super) fn covers(self, lane: Self) -> bool {
        self.dots >= lane.dots && self.totals[0] >= lane.totals[0] && self.totals[1] >= lane.totals[1]
    }

    #[inline]
    pub(super) fn is_zero(self) -> bool {
        self == Self::default()
    }
}

/// The lanes that a writer has left. The entry of the lane that it is in may be out of date.
pub(super) struct Lanes {
    first: ReplicaId,
    first_progress: Progress,
    left: ById<Progress>,
    /// How many ids were derived from the first one.
    derived: u64,
}

impl Lanes {
    pub(super) fn new(first: ReplicaId) -> Self {
        Self { first, first_progress: Progress::default(), left: ById::with_seed(0), derived: 0 }
    }

    pub(super) fn first_id(&self) -> ReplicaId {
        self.first
    }

    /// Returns how far the first lane had got when it was left.
    pub(super) fn first_progress(&self) -> Progress {
        self.first_progress
    }

    pub(super) fn leave(&mut self, id: ReplicaId, progress: Progress) {
        if id == self.first {
            self.first_progress = progress;
        }
        if self.left.len() >= LANES_MAX && self.left.get(id).is_none() {
            self.left = ById::with_seed(0);
            self.left.push(self.first, self.first_progress);
        }
        *self.left.entry(id) = progress;
    }

    /// Finds a lane that an object has seen to its end. `ids` are all that have written in the object.
    pub(super) fn seen_by(
        &self,
        ids: &mut dyn Iterator<Item = ReplicaId>,
        seen: &dyn Fn(ReplicaId) -> Progress,
    ) -> Option<(ReplicaId, Progress)> {
        // Such a lane is in both lists, so the search can end with the shorter one.
        let candidates = self.left.iter().zip(ids).flat_map(|((mine, _), theirs)| [theirs, mine]);
        candidates.filter_map(|id| Some((id, *self.left.get(id)?))).find(|(id, lane)| seen(*id).covers(*lane))
    }

    /// Derives an id that nobody has used. It [shares the lineage](ReplicaId::shares_lineage) of the first one.
    pub(super) fn fresh(&mut self) -> ReplicaId {
        self.derived += 1;
        // The highest bit keeps it apart from the ids of seeds and migrations.
        let high = xxh3_64(&self.first.to_bytes()).wrapping_add(self.derived) | 1 << 63;
        ReplicaId::from_u128(u128::from(high) << 64 | u128::from(self.first.words().1))
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;
    use crate::{Causal, OrSet, Writer};

    #[test]
    fn a_writer_that_forgets_lanes_keeps_its_first_and_uses_no_dot_twice() {
        let first = ReplicaId::from_u128(1);
        let mut me = Writer::new(first);
        let mut sets = vec![Causal::<OrSet<u64>>::new(); 3 * LANES_MAX];
        let mut used = crate::clocks::DotSet::new();
        for round in 1..=3 {
            for set in &mut sets {
                let delta = set.insert(&mut me, round);
                assert!(used.is_disjoint(delta.own()));
                used.union_with(delta.own());
                assert!(me.lanes.as_ref().is_none_or(|lanes| lanes.left.len() <= LANES_MAX));
            }
            assert_eq!((me.id(), me.last()), (first, round));
        }
    }
}
