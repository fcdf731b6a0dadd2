//! Maps the dots that undos have brought back to the dots of their copies.
//!
//! An undo writes a removed entry again under a new dot. Older steps still name the original, but mean the copy from
//! then on. For example, step 1 types "a" as dot 1, and step 2 removes it. The undo of step 2 writes "a" as dot 3, so
//! the undo of step 1 has to remove dot 3. To *follow* a set of dots is to replace each original in it by its latest
//! copy.

use super::record::UndoEntry;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::state::store::DotStore;
use crate::{Counter, ReplicaId};

/// The copies that one writer has made.
#[derive(Default)]
pub(super) struct Copies {
    originals: DotSet,
    /// For each original, how far the counter of its copy lies ahead. A counter is a map from dots to numbers that keeps runs
    /// as one, and a page has its code already.
    distances: Counter,
    writer: Option<ReplicaId>,
    /// The number of undos that were appended. Each may have copied a copy.
    pub(super) appended: usize,
    /// The number of sets of dots that the last pass over the stack has rewritten. It tells when the next pass is due.
    pub(super) last_pass: usize,
}

impl Copies {
    /// Notes that a run of dots was copied to the consecutive dots from `copy` on.
    pub(super) fn note(&mut self, originals: DotRun, copy: Dot) {
        let distance = copy.counter() as i64 - originals.first().counter() as i64;
        self.originals.insert_dots(originals);
        for dot in originals.iter() {
            self.distances.graft(dot, distance);
        }
        self.writer = Some(copy.replica());
    }

    pub(super) fn is_empty(&self) -> bool {
        self.writer.is_none()
    }

    /// Returns whether one map can hold these copies and `later` ones. It has one writer, and one copy for each
    /// original.
    pub(super) fn can_append(&self, later: &Self) -> bool {
        self.is_empty() || self.writer == later.writer && self.originals.is_disjoint(&later.originals)
    }

    /// Adds the copies of a later undo. [`can_append`](Self::can_append) must allow that.
    pub(super) fn append(&mut self, later: &Self) {
        self.originals.union_with(&later.originals);
        later.distances.visit(&mut |dots, ()| self.distances.graft_from(dots, &later.distances, &()));
        self.writer = later.writer;
        self.appended += 1;
    }

    /// Returns the dot under which `writer` has copied a noted original.
    pub(super) fn copy_of(&self, original: Dot, writer: ReplicaId) -> Dot {
        Dot::known(writer, original.counter().wrapping_add_signed(self.distances.entry(original, &())))
    }

    /// Replaces originals by their latest copies. Each undo may have copied a copy, so that takes up to one round for
    /// each.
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

    /// Replaces the originals that the undo entry of an edit names by their latest copies: the dots that the edit
    /// wrote, and those in its *guards*, which list the dots that it left at the place of each removed entry.
    ///
    /// Returns the number of sets of dots that it has examined, as a measure of its cost.
    pub(super) fn follow_in<S: DotStore>(&self, undo_entry: &mut UndoEntry<S>) -> usize {
        self.follow(&mut undo_entry.added);
        for guard in &mut undo_entry.guards {
            self.follow(&mut guard.rivals);
        }
        1 + undo_entry.guards.len()
    }
}
