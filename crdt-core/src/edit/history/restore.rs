//! Makes a state look like one of its versions.

use alloc::vec::Vec;

use super::copies::Copies;
use super::record::{Recorder, Way, first_entry, runs_among, way_of, whole};
use super::{Task, Undoing};
use crate::edit::Ledger as _;
use crate::indexed::Indexed;
use crate::sort::Sort as _;
use crate::{Causal, Dot, DotSet, DotStore, Edit, Path, Step};

impl<S: DotStore> Causal<S> {
    /// Edits another version of this state so that it looks like this one. It removes the newer entries, and writes copies of
    /// the missing ones. Concurrent edits stay, and items and nodes keep their ids. A [`History`](crate::History) can record it.
    ///
    /// `GCounter`, `PnCounter`, `BoundedCounter`, `GSet` and `Red` data stay as they are. Returns the paths at which those were
    /// edited in between.
    ///
    /// If two replicas restore at once, text, items and nodes are there once. The restored amounts of a `Counter` count twice.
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
        let mut recorder = Recorder::new(root.as_mut().scope_mut());
        let (old, now) = (&self.held, whole(recorder.root));
        let mut common = DotSet::new();
        for dots in runs_among(now, &self.live()) {
            // Another writer may sweep hidden entries away. So an item comes and goes with all of its entries.
            let entry = first_entry(now, dots);
            if is_hidden(entry.clone(), &now.store) == is_hidden(entry, &old.store) {
                common.extend(dots.iter().filter(|dot| now.entry(*dot) == old.entry(*dot)));
            }
        }
        let mut skipped = Vec::new();
        let missing = only_in(old, now, &common, stays, &mut skipped);
        let newer = only_in(now, old, &common, stays, &mut skipped);
        let mut copies = Copies::default();
        match runs_among(old, &missing).into_iter().try_for_each(|dots| recorder.put_back(dots, old, &mut copies)) {
            Ok(()) => recorder.retire_set(&newer),
            Err(error) => recorder.refuse(error),
        }
        skipped.order();
        skipped.dedup();
        skipped
    }
}

/// The entries in which one side differs from the other.
fn only_in<S: DotStore>(
    side: &Indexed<S>,
    other: &Indexed<S>,
    common: &DotSet,
    stays: &dyn Fn(&[Step]) -> bool,
    skipped: &mut Vec<Path>,
) -> DotSet {
    let mut only = DotSet::new();
    for dots in runs_among(side, &side.live.to_dot_set().difference(common)) {
        let entry = first_entry(side, dots);
        let mut path = Path::new();
        S::default().observe(&entry, &mut path);
        if way_of::<S>(&entry) != Way::ByDot || stays(&path) {
            path.pop_if(|step| matches!(step, Step::Element(_)));
            skipped.push(path);
        } else if ask_removal(entry, &other.store).dependents.is_empty() {
            // Otherwise it keeps a whole item that both have. An undo would take a copy of it for the insertion of that item.
            only.insert_dots(dots);
        }
    }
    only
}

fn ask_removal<S: DotStore>(mut entry: S::Entry, store: &S) -> Undoing {
    let mut asked = Undoing::new(Task::Remove);
    S::undo(&mut entry, Some(store), None, &mut asked);
    asked
}

/// Whether an entry lies in a whole item or a node that is not in this store.
pub(crate) fn is_hidden<S: DotStore>(entry: S::Entry, store: &S) -> bool {
    hidden_in(entry, store).is_some()
}

/// The id of that item or node.
pub(crate) fn hidden_in<S: DotStore>(entry: S::Entry, store: &S) -> Option<Dot> {
    ask_removal(entry, store).hidden_in
}
