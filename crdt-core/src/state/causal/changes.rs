//! Merges a delta and reports what a reader notices, or lists the places that a merge would touch.
//!
//! Only the places of the entries that a merge adds or removes can change, so only these are read, once before the
//! merge and once after it. The [`Reporter`] does the reading.
//!
//! For example, a delta overwrites the register `title`: it has one new entry, and retires the old one. Both lie at the
//! same place, so there is one change, from the old value to the new one. Merging the delta again touches nothing.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use super::Causal;
use super::report::{Reporter, Reporting, StepPlan, Touch};
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::{Change, Path, Step};
use crate::data::outline::Outline;
use crate::state::indexed::first_entry;
use crate::state::store::DotStore;
use crate::{Delta, Merge};

impl<S: DotStore> Causal<S> {
    /// Merges a delta and returns what a reader would notice: one [`Change`] for each element, key or value that looks
    /// different now. If a concurrent write loses, it causes no change, unless its place is [crowded](crate::changes::Observed::Crowded).
    ///
    /// Reads each place that the delta touches once before and once after the merge, however many entries are there.
    pub fn merge_changes(&mut self, delta: &Delta<S>) -> Vec<Change> {
        self.merge_reporting(Cow::Borrowed(delta), Outline::Nothing).0
    }

    /// Like [`merge_changes`](Self::merge_changes), with only one change for each thing that is outlined. An empty
    /// state takes over the entries of an owned delta without a copy.
    ///
    /// Also returns the places under keys of maps that were written to, and show nothing before and after. A tombstone
    /// there, as in an [`LwwMap`](crate::types::map::LwwMap), makes the key above it come or go.
    ///
    /// If items of lists came, went or moved, the place of one of them follows.
    /// [Indexes](crate::changes::Observed::Index) hold for one merge. Where changes and places of several merges stand
    /// in a row, this tells where each merge ends.
    #[doc(hidden)]
    pub fn merge_reporting(&mut self, delta: Cow<'_, Delta<S>>, outline: Outline) -> (Vec<Change>, Vec<Path>) {
        // A merge is one step: announce all its entries while the state is still as before.
        let mut reporter = Reporter::for_merge(self, Reporting { outline, is_in_order: false, has_paths: false });
        let retired = self.retired_by(&delta);
        let removed: usize = retired.iter().map(|dots| dots.len() as usize).sum();
        let plan = StepPlan { retired: delta.retired(), removed_max: removed + delta.entry_count() };
        self.for_each_addition(&delta, &mut |touch, entry| reporter.touch(self, touch, entry, plan));
        for &dots in &retired {
            reporter.touch_removed(self, dots, plan);
        }
        reporter.begin_step(self, delta.retired());

        match delta {
            Cow::Owned(delta) => self.merge(delta),
            Cow::Borrowed(delta) => self.merge(delta),
        };

        let report = reporter.finish(self);
        (report.changes, report.unseen)
    }

    /// Returns the places that merging this delta may change, each once. Does not merge it.
    ///
    /// This is cheaper than [`merge_changes`](Self::merge_changes), and less exact. For a set it returns the place of
    /// the set, not of each element. It may include places where the new write loses, so that nothing changes. If this
    /// state is empty, it returns only the root.
    #[doc(hidden)]
    #[must_use]
    pub fn places_of(&self, delta: &Delta<S>) -> Vec<Path> {
        if self.held.len() == 0 {
            return if delta.entry_count() == 0 { Vec::new() } else { Vec::from([Path::new()]) };
        }
        let mut places = Vec::<Path>::new();
        self.for_each_touched_path(delta, |_, mut path| {
            path.pop_if(|step| matches!(step, Step::Element(_) | Step::Item { .. }));
            if places.last() != Some(&path) {
                places.push(path);
            }
        });
        places.order();
        places.dedup();
        places
    }

    /// Returns the paths of the entries that merging this delta would add or remove, in any order and with repeats. An item
    /// or node that comes, goes or moves counts for its whole list or tree.
    #[doc(hidden)]
    #[must_use]
    pub fn paths_of(&self, delta: &Delta<S>) -> Vec<Path> {
        let mut paths = Vec::new();
        self.for_each_touched_path(delta, |entry, mut path| {
            let mut kinds = Vec::new();
            S::kinds_of(entry, &mut kinds);
            if matches!((path.last(), kinds.last()), (Some(Step::Item { .. }), Some(Kind::List | Kind::Tree))) {
                path.pop();
            }
            if paths.last() != Some(&path) {
                paths.push(path);
            }
        });
        paths
    }

    /// Visits the entries that merging this delta would add or remove, each with its path. List items on the paths have
    /// only their ids, and no indexes, as the state is not read for them.
    fn for_each_touched_path(&self, delta: &Delta<S>, mut visit: impl FnMut(&S::Entry, Path)) {
        // Observing an entry in an empty store gives its path, and reads no data.
        let empty = S::default();
        let mut visit = |_, entry: &S::Entry| {
            let mut path = Path::new();
            empty.observe(entry, &mut path);
            visit(entry, path);
        };
        self.for_each_addition(delta, &mut visit);
        for &dots in &self.retired_by(delta) {
            visit(Touch::Removed(dots), &first_entry(&self.held, dots));
        }
    }

    /// Visits the dots that merging this delta would add or replace, in runs that share a place, each with its first
    /// entry.
    fn for_each_addition(&self, delta: &Delta<S>, visit: &mut dyn FnMut(Touch, &S::Entry)) {
        // Entries under unseen dots are added. `known` are the dots of the other entries of the delta.
        let [fresh, known] = delta.entries.by_seen(&self.seen);
        for dots in fresh {
            visit(Touch::Added(dots), &delta.entries.get(dots.first()).expect("it has an entry"));
        }

        // If two replicas have used one dot for different entries, and the entry in the delta wins, it replaces the one
        // here.
        for (dot, mine, theirs) in self.outranked(delta, &known) {
            visit(Touch::Removed(dot.into()), &mine);
            visit(Touch::Added(dot.into()), &theirs);
        }
    }
}
