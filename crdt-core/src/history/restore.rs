//! Makes a state look like one of its saved versions.
//!
//! A restore is an ordinary edit. It compares the entries of two sides, the version and the present state. It writes
//! copies of the entries that only the version has, and removes those that only the present has.
//!
//! ```text
//! version:  title "Tea",    cards [a, b]
//! present:  title "Coffee", cards [a, c]
//!
//! restore:  write copies of "Tea" and of b; remove "Coffee" and c
//! ```
//!
//! It writes as little as it can, so that concurrent edits stay. It leaves alone a place that reads the same on both
//! sides, and an entry of which the other side has a copy under another dot.
//!
//! It looks only at the entries that one side lacks, and at those which they may show or hide.

use core::any::Any;

use alloc::vec::Vec;

use super::copies::Copies;
use super::origin::equals_of;
use super::places::SharedPlaces;
use super::record::{Recorder, UndoMethod, undo_method};
use crate::clock::dot::{COUNTER_MAX, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::{Path, Step};
use crate::data::shape::Shape;
use crate::migration::{LackedFields, Migration};
use crate::state::equivocation::clashes;
use crate::state::indexed::{Indexed, runs_among};
use crate::state::query::{Detail, Hidden};
use crate::state::store::DotStore;
use crate::types::view;
use crate::visibility::{Action, Located, add_affected};
use crate::{Causal, Document, Edit, EditError, Timestamp};

impl<S: DotStore> Causal<S> {
    /// Edits another version of this state so that it looks like this one. It removes the newer entries, and writes copies of
    /// the missing ones. Concurrent edits stay, and items and nodes keep their ids. A [`History`](crate::undo::History) can record it.
    /// What looks the same in both is not written, and fields that the type does not know stay.
    ///
    /// `GCounter`, `PnCounter`, `BoundedCounter`, `GSet` and `Red` data stay as they are. Returns the paths at which those were
    /// edited in between. A field that a [`Migration`] has filled since this version stays, too, and its path is returned. To
    /// restore it, pass the version through [`Migrator::for_restore`](crate::migrations::Migrator::for_restore) first.
    ///
    /// If two replicas restore at once, text, items, nodes and amounts are there once.
    ///
    /// It compares each entry that both have once. All other work takes time in what differs.
    ///
    /// # Panics
    /// If `root` is not the cursor that the edit, or its history, passed to its closure.
    pub fn restore_into<'a>(&self, root: &mut impl AsMut<Edit<'a, S>>) -> Vec<Path> {
        self.restore_except(root, &|_| false)
    }

    /// Like [`restore_into`](Self::restore_into), but the fields for whose paths `stays` returns true are skipped, too. Do not
    /// skip only a part of an item or node.
    ///
    /// # Panics
    /// As [`restore_into`](Self::restore_into).
    pub fn restore_except<'a>(&self, root: &mut impl AsMut<Edit<'a, S>>, stays: &dyn Fn(&[Step]) -> bool) -> Vec<Path> {
        self.restore_as(root.as_mut(), &S::plain_shape(), stays)
    }

    /// Like [`restore_except`](Self::restore_except), for what a shape shows.
    ///
    /// # Panics
    /// As [`restore_into`](Self::restore_into).
    pub fn restore_as(&self, root: &mut Edit<'_, S>, shape: &Shape, stays: &dyn Fn(&[Step]) -> bool) -> Vec<Path> {
        self.restore_with_clashes(root, shape, stays, &clashes(&self.held, root.held(), &self.live()))
    }

    /// Like [`restore_as`](Self::restore_as), for a caller who knows the dots under which both sides hold different
    /// entries. It takes time in what differs, and one step for each 256 dots.
    ///
    /// # Panics
    /// As [`restore_into`](Self::restore_into).
    #[doc(hidden)]
    pub fn restore_with_clashes(
        &self,
        root: &mut Edit<'_, S>,
        shape: &Shape,
        stays: &dyn Fn(&[Step]) -> bool,
        clashes: &DotSet,
    ) -> Vec<Path> {
        let mut version = Side::new(&self.held);
        let mut present = Side::new(root.held());
        let shared = version.unshared.intersection(&present.unshared).difference(clashes);
        let mut affected = DotSet::new();
        version.leave_out(&shared, present.held, &mut affected);
        present.leave_out(&shared, version.held, &mut affected);

        let mut touched = Vec::new();
        version.select(&affected, shape, &mut touched);
        present.select(&affected, shape, &mut touched);

        // A typed store is viewed through its bytes, which may spell its keys otherwise.
        let are_exact = <dyn Any>::is::<Document>(&self.held.store);
        let mut places = SharedPlaces::default();
        view::with(shape, Some(&self.held.store), |version| {
            view::with(shape, root.view(), |present| places.compare([version, present], &mut touched, are_exact))
        });

        let lacked = LackedFields::new(self, present.held, &[]);
        let mut comparison = Comparison { shape, stays, places, lacked, skipped: Vec::new() };
        comparison.compare(&mut version, &mut present);
        comparison.compare(&mut present, &mut version);

        let to_copy = version.differing.difference(&version.copied);
        let to_retire = present.differing.difference(&present.copied);
        match root.put_copies(&self.held, &to_copy, None) {
            Ok(_) => _ = root.retire_runs(&runs_among(root.held(), &to_retire)),
            Err(error) => root.refuse(error),
        }

        let mut skipped = comparison.skipped;
        skipped.order();
        skipped.dedup();
        skipped
    }
}

/// The version or the present state, with what the comparison has found out about its entries.
struct Side<'s, S: DotStore> {
    held: &'s Indexed<S>,
    /// The dots whose entries the other side lacks.
    unshared: DotSet,
    /// The entries that are compared. All others show alike on both sides.
    selected: DotSet,
    /// The entries that make this side differ from the other one.
    differing: DotSet,
    /// The entries of which the other side has a copy under another dot. They need not be written or removed.
    copied: DotSet,
}

impl<'s, S: DotStore> Side<'s, S> {
    fn new(held: &'s Indexed<S>) -> Self {
        let none = DotSet::new;
        Self { held, unshared: held.live.to_dot_set(), selected: none(), differing: none(), copied: none() }
    }

    /// Takes the `shared` dots from the unshared ones. Adds the rest to `affected`, with the entries that they may show
    /// or hide on either side.
    fn leave_out(&mut self, shared: &DotSet, other: &Indexed<S>, affected: &mut DotSet) {
        self.unshared = self.unshared.difference(shared);
        affected.union_with(&self.unshared);
        add_affected(&self.held.store, self.held, &self.unshared, Action::Added, affected);
        add_affected(&other.store, self.held, &self.unshared, Action::Removed, affected);
    }

    /// Selects the `affected` entries for the comparison, and adds their paths to `touched`. A passage of text is taken
    /// whole, as the copies of its characters are searched together.
    fn select(&mut self, affected: &DotSet, shape: &Shape, touched: &mut Vec<Path>) {
        for run in runs_among(self.held, affected) {
            if !self.selected.contains(run.first()) {
                self.selected.insert_dots(whole_run(self.held, run));
            }
        }
        Located::each(self.held, &self.selected, shape, &mut |at| touched.push(at.path));
    }
}

/// Extends a run of live dots at one place as far as it goes in both directions.
fn whole_run<S: DotStore>(held: &Indexed<S>, mut run: DotRun) -> DotRun {
    loop {
        // Each round looks as far to both sides as the run is long.
        let first = run.first().counter();
        let mut around = DotSet::new();
        let end = COUNTER_MAX.min(run.last().counter() + run.len());
        around.insert_run(run.first().replica(), first.saturating_sub(run.len()).max(1), end);
        match runs_among(held, &around).into_iter().find(|wider| wider.last().counter() >= first) {
            Some(wider) if wider.len() > run.len() => run = wider,
            _ => return run,
        }
    }
}

/// Decides which entries a restore has to write or remove.
struct Comparison<'c> {
    shape: &'c Shape,
    /// Accepts the paths that the caller wants to keep as they are.
    stays: &'c dyn Fn(&[Step]) -> bool,
    places: SharedPlaces,
    /// The fields that the version lacks only because a migration has filled them since.
    lacked: LackedFields,
    /// The paths that differ and are not restored.
    skipped: Vec<Path>,
}

impl Comparison<'_> {
    /// Compares each selected entry of `side` with the `other` side.
    fn compare<'s, S: DotStore>(&mut self, side: &mut Side<'s, S>, other: &mut Side<'s, S>) {
        let selected = core::mem::take(&mut side.selected);
        Located::each(side.held, &selected, self.shape, &mut |at| self.compare_entry(at, side, other));
    }

    /// Notes an entry of `side` as differing, unless the restore should leave it alone, and notes its copies on the
    /// `other` side.
    fn compare_entry<'s, S: DotStore>(&mut self, at: Located<S>, side: &mut Side<'s, S>, other: &mut Side<'s, S>) {
        // A restore takes back no migration: neither its provenances, nor the fields that it has filled.
        if matches!(at.path.first(), Some(Step::Field(name)) if name == Migration::FIELD) {
            return;
        }
        if let Some(field) = self.lacked.around(&at) {
            return self.skipped.push(field);
        }

        // A key that both sides show keeps its marks. Without that of its creation, a concurrent edit would hide it.
        if at.mark.is_some() && self.places.is_changed(&at.path) {
            return;
        }

        // Ask both sides whether the items around the entry show. Each answer also has `rewritten`: the entry that
        // would bring the outermost hidden one into view, such as its insertion, or else this entry itself.
        let here = at.ask(&side.held.store, Detail::Around);
        let there = at.ask(&other.held.store, Detail::Around);
        let is_gone_here = here.visibility.hidden == Some(Hidden::Removed);
        let is_gone_there = there.visibility.hidden == Some(Hidden::Removed);

        // An item that only one side shows comes and goes with all of its entries, even those that both sides hold.
        // Where it is gone, those are hidden, and another writer may sweep them away.
        let goes_with_item = is_gone_here != is_gone_there;
        let mut dots = DotSet::from_iter([at.dots]);
        if !goes_with_item {
            dots = dots.intersection(&side.unshared);
        }
        if dots.is_empty() {
            return;
        }

        // Equal `rewritten` entries mean that the same item is gone on both sides. The entry then matters only if it
        // keeps a plain item in its list, further out on its path (`keeps_item`).
        if is_gone_here && is_gone_there && here.rewritten == there.rewritten && !here.visibility.keeps_item {
            return;
        }

        // Return the paths of the data that cannot or must not be restored. For an element, that is the path of its
        // set.
        if undo_method::<S>(&at.entry) != UndoMethod::ByDot || at.fit.is_red || (self.stays)(&at.path) {
            let mut path = at.path;
            path.pop_if(|step| matches!(step, Step::Element(_)));
            return self.skipped.push(path);
        }

        // Leave a place alone that reads the same. The place is that of the outermost hidden thing around the entry, if
        // there is one. The existence and the position of an item belong to its list, so the item's own step is cut
        // from the path.
        let outermost = if there.visibility.hidden.is_some() { there.rewritten } else { here.rewritten };
        let outermost = Located::<S>::new(at.dots, outermost, self.shape);
        let place_len = outermost.path.len() - usize::from(matches!(outermost.kind, Kind::List | Kind::Tree));
        if self.places.is_within_equal(&outermost.path[..place_len]) {
            return;
        }

        // Data that the shape does not show comes and goes only with an item that it shows. So it stays if both sides
        // have the place around it, as they do if that place has changed. `steps` is the length at which its path
        // leaves the shape.
        if let Some(steps) = at.fit.leaves_at {
            let do_both_show_its_items =
                here.visibility.hidden.is_none() && there.visibility.hidden.is_none() && !there.visibility.lacks_item;
            if do_both_show_its_items || self.places.is_changed(&at.path[..steps.saturating_sub(1)]) {
                return;
            }
        }

        side.differing.union_with(&dots);

        // An earlier undo or restore may have left a copy on the other side. Equal amounts of a counter can be separate
        // increments, so they are not matched.
        if !goes_with_item && at.kind != Kind::Counter {
            let copies = equals_of(other.held, at.dots, &at.entry);
            other.copied.union_with(&copies);
            // A longer run may be copied only in part. The pass over the other side finds which of its dots are.
            if at.dots.len() == 1 && !copies.is_empty() {
                side.copied.insert_dots(at.dots);
            }
        }
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Writes copies of the entries of `dots` in another state, as an undo does, and returns the new dots. With a
    /// `stamp`, the copies get that time in place of their own.
    pub(crate) fn put_copies(
        &mut self,
        from: &Indexed<S>,
        dots: &DotSet,
        stamp: Option<Timestamp>,
    ) -> Result<DotSet, EditError> {
        // The recorder only lends its code for writing copies. What it records is dropped.
        let mut recorder = Recorder::new(self.scope_mut());
        recorder.stamp = stamp;
        recorder.put_back(dots, from, &mut Copies::default())?;
        Ok(recorder.added().clone())
    }
}
