//! Which dots undos have written copies of. Older steps mean the copies from then on.

use super::record::Record;
use crate::{Counter, Dot, DotRun, DotSet, DotStore, ReplicaId};

/// The copies that one writer has made.
#[derive(Default)]
pub(super) struct Copies {
    originals: DotSet,
    /// For each original, how far the counter of its copy lies ahead. A counter is a map from dots to numbers that keeps runs
    /// as one, and a page has its code already.
    distances: Counter,
    writer: Option<ReplicaId>,
    /// How many undos were appended. Each may have copied a copy.
    pub(super) appended: usize,
    /// How many sets of dots were told of the copies before these.
    pub(super) last_pass: usize,
}

impl Copies {
    pub(super) fn note(&mut self, originals: DotRun, copy: Dot) {
        let distance = copy.counter() as i64 - originals.first().counter() as i64;
        self.originals.insert_dots(originals);
        originals.iter().for_each(|dot| self.distances.graft(dot, distance));
        self.writer = Some(copy.replica());
    }

    pub(super) fn is_empty(&self) -> bool {
        self.writer.is_none()
    }

    pub(super) fn can_append(&self, later: &Self) -> bool {
        self.is_empty() || self.writer == later.writer && self.originals.is_disjoint(&later.originals)
    }

    pub(super) fn append(&mut self, later: &Self) {
        self.originals.union_with(&later.originals);
        later.distances.visit(&mut |dots, ()| self.distances.graft_from(dots, &later.distances, &()));
        self.writer = later.writer;
        self.appended += 1;
    }

    pub(super) fn copy_of(&self, original: Dot, writer: ReplicaId) -> Dot {
        Dot::known(writer, original.counter().wrapping_add_signed(self.distances.entry(original, &())))
    }

    /// Replaces originals by their latest copies.
    fn follow(&self, dots: &mut DotSet) {
        let Some(writer) = self.writer else { return };
        let mut originals = dots.intersection(&self.originals);
        for _ in 0..=self.appended {
            if originals.is_empty() {
                return;
            }
            let copies: DotSet = originals.iter().map(|dot| self.copy_of(dot, writer)).collect();
            dots.subtract(&originals);
            dots.union_with(&copies);
            originals = copies.intersection(&self.originals);
        }
    }

    pub(super) fn followed(&self, dots: &DotSet) -> DotSet {
        let mut dots = dots.clone();
        self.follow(&mut dots);
        dots
    }

    /// Returns how many sets of dots that were.
    pub(super) fn follow_in<S: DotStore>(&self, record: &mut Record<S>) -> usize {
        self.follow(&mut record.added);
        record.guards.iter_mut().for_each(|(_, rivals, _)| self.follow(rivals));
        1 + record.guards.len()
    }
}
