//! What a reader notices of a merge.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use super::Causal;
use super::report::{Reporter, Reporting, Turn};
use crate::collections::sort::Sort as _;
use crate::data::change::{Change, Outline, Path, Step};
use crate::{Delta, DotRun, DotStore, Kind, Merge};

impl<S: DotStore> Causal<S> {
    /// Merges a delta and returns what a reader would notice: one [`Change`] for each element, key or value that looks
    /// different now. If a concurrent write loses, it causes no change, unless its place is [crowded](crate::Observed::Crowded).
    ///
    /// Reads each place that the delta touches once before and once after the merge, however many entries are there.
    pub fn merge_changes(&mut self, delta: &Delta<S>) -> Vec<Change> {
        self.merge_changes_and_unseen(delta).0
    }

    /// Like [`merge_changes`](Self::merge_changes). Also returns the places under keys of maps that were written to, and
    /// show nothing before and after. A tombstone there, as in an [`LwwMap`](crate::LwwMap), makes the key above it come or go.
    ///
    /// If items of lists came, went or moved, the place of one of them follows. [Indexes](crate::Observed::Index) hold for one merge.
    /// Where changes and places of several merges stand in a row, this tells where each merge ends.
    pub fn merge_changes_and_unseen(&mut self, delta: &Delta<S>) -> (Vec<Change>, Vec<Path>) {
        self.merge_reporting(delta, Outline::Nothing)
    }

    /// The same, with only one change for each new thing that is outlined.
    #[doc(hidden)]
    pub fn merge_reporting(&mut self, delta: &Delta<S>, outline: Outline) -> (Vec<Change>, Vec<Path>) {
        self.merge_reporting_from(Cow::Borrowed(delta), outline)
    }

    /// Like [`merge_reporting`](Self::merge_reporting). An empty state takes over the entries of an owned delta without a copy.
    #[doc(hidden)]
    pub fn merge_reporting_from(&mut self, delta: Cow<'_, Delta<S>>, outline: Outline) -> (Vec<Change>, Vec<Path>) {
        let mut reporter = Reporter::new(self, Reporting { outline, is_in_order: false, has_paths: false }, false);
        let retired = self.retired_by(&delta);
        let sizes = [retired.iter().map(|dots| dots.len() as usize).sum(), delta.entry_count()];
        self.for_each_turn(&delta, &retired, &mut |turn, entry| reporter.touch(self, turn, entry, sizes));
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
    #[must_use]
    pub fn places_of(&self, delta: &Delta<S>) -> Vec<Path> {
        if self.held.len() == 0 {
            return if delta.entry_count() == 0 { Vec::new() } else { Vec::from([Path::new()]) };
        }
        let mut places = Vec::<Path>::new();
        self.for_each_touched(delta, |_, mut path| {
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
        self.for_each_touched(delta, |entry, mut path| {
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

    /// Visits the entries that merging would put in or take out, with the way to each.
    fn for_each_touched(&self, delta: &Delta<S>, mut touch: impl FnMut(&S::Entry, Path)) {
        // What is observed in an empty store is nothing, at the price of the way there.
        let nothing = S::default();
        self.for_each_turn(delta, &self.retired_by(delta), &mut |_, entry| {
            let mut path = Path::new();
            nothing.observe(entry, &mut path);
            touch(entry, path);
        });
    }

    /// The same by dots that share a place, with the entry of one of them.
    fn for_each_turn(&self, delta: &Delta<S>, retired: &[DotRun], touch: &mut dyn FnMut(Turn, &S::Entry)) {
        let [fresh, known] = delta.entries.by_seen(&self.seen);
        for dots in fresh {
            touch(Turn::Comes(dots), &delta.entries.get(dots.first()).expect("it has an entry"));
        }
        for (dot, mine, theirs) in self.outranked(delta, &known) {
            touch(Turn::Goes(dot.into()), &mine);
            touch(Turn::Comes(dot.into()), &theirs);
        }
        for &dots in retired {
            touch(Turn::Goes(dots), &self.held.entry(dots.first()).expect("dots to retire are live"));
        }
    }
}
