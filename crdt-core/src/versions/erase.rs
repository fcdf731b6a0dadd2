//! Erases from all saved versions what was deleted in the state.
//!
//! An entry of a version is erased if the state has seen it, and shows neither it nor a copy of it. An undo or a
//! restore writes such copies under new dots, so they have to be recognised by their content.

use alloc::vec::Vec;

use super::archive::{Archive, Pool};
use crate::Causal;
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::{Observed, Path, Step};
use crate::state::query::{Detail, Sharers};
use crate::state::store::DotStore;
use crate::visibility::{Located, PackedArrays};

impl<S: DotStore> Archive<S> {
    /// Erases from all versions what `state` has seen and no longer shows, at and below a path. So delete something in the state
    /// first, and then erase it here. All other past values below that path go as well. What an undo or a restore has brought
    /// back stays. Returns the number of erased entries.
    ///
    /// Undo histories, logs, backups, forks and other archives may still have copies. So may the state, until
    /// [`Edit::erase_hidden`](crate::Edit::erase_hidden).
    pub fn erase(&mut self, state: &Causal<S>, path: &[Step]) -> u64 {
        let is_same = |steps: (&Step, &Step)| match steps {
            (Step::Item { id, .. }, Step::Item { id: other, .. }) => id == other,
            (step, other) => step == other,
        };
        self.erase_where(state, &|whole| path.len() <= whole.len() && path.iter().zip(whole).all(is_same))
    }

    /// Like [`erase`](Self::erase), for the entries for whose whole paths `is_meant` returns true.
    pub fn erase_where(&mut self, state: &Causal<S>, is_meant: &dyn Fn(&[Step]) -> bool) -> u64 {
        let shape = S::plain_shape();
        let shown = state.visible_copy(&shape, PackedArrays::Keep, &DotSet::new());
        let mut count = 0;
        let present = Present::of(&shown);
        for pool in &mut self.pools {
            let store = &pool.entries.held.store;
            let clashes = pool.entries.clashes_with(state);
            let mut erased = DotSet::new();
            store.visit(&mut |dots, place| {
                let first = Located::<S>::new(dots, store.entry(dots.first(), &place), &shape);
                // Nobody can delete running totals in the state.
                let is_total = matches!(first.kind, Kind::GCounter | Kind::PnCounter | Kind::BoundedCounter);
                if is_total && present.at(&first.path).next().is_some() || !is_meant(&first.path) {
                    return;
                }

                // An entry goes if its item is gone, if its dot names another entry by now, or if nothing shows its
                // content.
                let is_gone = first.hidden(&state.held.store, Detail::Around).is_some();
                // What has not arrived was not deleted.
                for dot in dots.iter().filter(|dot| state.seen.contains(*dot)) {
                    let is_held = || shown.is_live(dot) || present.has_copy(dot, &store.entry(dot, &place));
                    if is_gone || clashes.contains(dot) || !is_held() {
                        erased.insert(dot);
                    }
                }
            });
            count += pool.erase(&erased);
        }
        count
    }

    /// Erases the entries that `state` has never held, at any path, and returns their number. Their edits have not arrived, or were
    /// [reissued](crate::internal::Checkpoint) since. So [`erase`](Self::erase) can't tell whether they were deleted.
    pub fn erase_unknown(&mut self, state: &Causal<S>) -> u64 {
        let mut count = 0;
        for pool in &mut self.pools {
            let mut unknown = pool.entries.clashes_with(state);
            unknown.union_with(&pool.entries.seen.difference(&state.seen));
            count += pool.erase(&unknown);
            // A fork would otherwise say that they were removed.
            for version in &mut pool.versions {
                version.summary.seen.subtract(&unknown);
            }
        }
        count
    }
}

impl<S: DotStore> Pool<S> {
    /// Removes the entries of some dots from all versions of this pool, and returns their number.
    fn erase(&mut self, dots: &DotSet) -> u64 {
        for version in &mut self.versions {
            version.summary.live.subtract(dots);
        }
        self.drop_unused();
        dots.len()
    }
}

/// The entries of a state by path, to find the copies of an entry whatever their dots are.
struct Present<'s, S: DotStore> {
    store: &'s S,
    /// Ascending by path.
    entries: Vec<(Path, S::Entry)>,
}

impl<'s, S: DotStore> Present<'s, S> {
    /// Indexes all entries of a state by their paths. A run of dots is represented by its first entry.
    fn of(state: &'s Causal<S>) -> Self {
        let store = &state.held.store;
        let mut entries = Vec::new();
        store.visit(&mut |dots, place| {
            let entry = store.entry(dots.first(), &place);
            entries.push((place_of::<S>(&entry).0, entry));
        });
        entries.order_by(|one, other| one.0.cmp(&other.0));
        Self { store, entries }
    }

    /// Iterates over the entries at a path.
    fn at(&self, path: &Path) -> impl Iterator<Item = &S::Entry> {
        let first = self.entries.partition_point(|(other, _)| other < path);
        self.entries[first..].iter().take_while(move |(other, _)| other == path).map(|(_, entry)| entry)
    }

    /// Returns whether the state still shows the content of an archived entry under another dot, so that the entry must
    /// not be erased.
    fn has_copy(&self, dot: Dot, entry: &S::Entry) -> bool {
        let (path, kind) = place_of::<S>(entry);
        // A restored character stands at the place of its original, so ask the text which characters share that place.
        if matches!(kind, Kind::Text | Kind::RichText) {
            let query = Sharers { dots: dot.into(), going: 0, found: None };
            if let Some(sharers) = query.ask(&mut entry.clone(), Some(self.store), None).found {
                return !sharers.is_empty();
            }
        }

        // Where an item, a key or a node once stood is no content, as long as it is there.
        let observed = self.store.observe(entry, &mut Path::new());
        matches!(observed, Observed::Present | Observed::Index(_) | Observed::Node { .. })
            || self.at(&path).any(|other| other == entry)
    }
}

/// Returns the stored path of an entry, and the kind of its innermost store.
fn place_of<S: DotStore>(entry: &S::Entry) -> (Path, Kind) {
    let mut path = Path::new();
    let mut kinds = Vec::new();
    // An entry names its whole path, so an empty store can tell it.
    S::default().observe(entry, &mut path);
    S::kinds_of(entry, &mut kinds);
    (path, kinds.pop().unwrap_or(S::KIND))
}
