//! A store together with an index from each live dot to the [place](crate::state::store::Place) of its entry there.
//!
//! Consecutive dots often share a place, as the letters of a word do.

use alloc::vec::Vec;

use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::state::live::Live;
use crate::state::store::DotStore;

/// Entries in a store, and an index that finds them by their dots. States and large deltas both hold one.
#[derive(Clone)]
pub(crate) struct Indexed<S: DotStore> {
    pub(crate) store: S,
    pub(crate) live: Live<S::Place>,
}

impl<S: DotStore> Indexed<S> {
    pub(crate) fn with_seed(seed: u64) -> Self {
        Self { store: S::with_seed(seed), live: Live::with_seed(seed) }
    }

    /// The index of a store that was read. `Err` names a dot that stands in it twice.
    pub(crate) fn of(store: S, seed: u64) -> Result<Self, Dot> {
        let mut live = Live::with_seed(seed);
        let mut twice = None;
        store.visit(&mut |dots, place| {
            if !live.insert_run(dots, place) {
                twice = Some(dots.first());
            }
        });
        twice.map_or(Ok(Self { store, live }), Err)
    }

    pub(crate) fn len(&self) -> usize {
        self.live.len()
    }

    /// Puts in an entry under a dot that has none.
    #[inline]
    pub(crate) fn put_in(&mut self, dot: Dot, entry: S::Entry) {
        let place = self.store.graft(dot, entry);
        let new = self.live.insert(dot, place);
        debug_assert!(new, "an entry is grafted only under a dot that has none");
    }

    /// Puts in an entry that takes several dots, none of which has one.
    pub(crate) fn put_in_run(&mut self, dots: DotRun, entry: S::Entry) {
        let place = self.store.graft(dots.first(), entry);
        let new = self.live.insert_run(dots, place);
        debug_assert!(new, "an entry is grafted only under dots that have none");
    }

    /// Copies what lies at one place of another store, under dots that have no entry here.
    #[inline]
    pub(crate) fn copy_in(&mut self, dots: DotRun, from: &S, place: &S::Place) {
        let place = self.store.graft_from(dots, from, place);
        let new = self.live.insert_run(dots, place);
        debug_assert!(new, "an entry is grafted only under a dot that has none");
    }

    /// Copies the entries of another store whose dots are not among `seen`. None of these may have an entry here.
    pub(crate) fn copy_unseen(&mut self, from: &Self, seen: &DotSet) {
        from.live.unseen_by_inlined(seen, |dots, place| self.copy_in(dots, &from.store, place));
    }

    /// Takes out the entry of a dot. Returns whether it had one.
    #[inline]
    pub(crate) fn take_out(&mut self, dot: Dot) -> bool {
        self.live.remove(dot).map(|place| self.store.prune(dot, &place)).is_some()
    }

    /// Takes out the entries of those dots that have one.
    #[inline]
    pub(crate) fn take_out_run(&mut self, dots: DotRun) {
        match dots.len() {
            1 => _ = self.take_out(dots.first()),
            _ => self.live.drain(dots, &mut |dots, place| self.store.prune_run(dots, place)),
        }
    }

    /// Like [`take_out_run`](Self::take_out_run), for entries that the current edit wrote and nobody else has seen.
    pub(crate) fn take_back(&mut self, dots: DotRun) {
        self.live.drain(dots, &mut |dots, place| self.store.take_back(dots, place));
    }

    pub(crate) fn has(&self, dot: Dot) -> bool {
        self.live.get(dot).is_some()
    }

    /// Returns the dots among these that have an entry.
    pub(crate) fn live_within(&self, dots: &DotSet) -> DotSet {
        let mut found = DotSet::new();
        self.live.among(dots, |dots, _| _ = found.insert_dots(dots));
        found
    }

    /// Copies out the entry of a dot.
    pub(crate) fn entry(&self, dot: Dot) -> Option<S::Entry> {
        Some(self.store.entry(dot, self.live.get(dot)?.as_ref()))
    }

    /// Copies of all entries, ascending by dot.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (Dot, S::Entry)> + '_ {
        self.live.iter().map(|(dot, place)| (dot, self.store.entry(dot, &place)))
    }

    /// Gives memory back once little is left of much. Slots stay where they are as long as a place names them, so what
    /// is left may lie one by one in pages and tables made for all; it is put into a fresh store, by dot. The removals
    /// since the peak have paid for it.
    #[inline]
    pub(crate) fn tidy(&mut self) {
        if self.live.is_sparse() {
            self.put_in_again();
        }
    }

    #[cold]
    fn put_in_again(&mut self) {
        *self = self.rebuilt();
    }

    /// The same entries in a fresh store.
    pub(crate) fn rebuilt(&self) -> Self {
        let mut fresh = Self::with_seed(self.live.seed());
        fresh.copy_unseen(self, &DotSet::new());
        fresh
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        self.store.heap_bytes() + self.live.heap_bytes()
    }
}

/// Equal ones have equal entries under equal dots.
impl<S: DotStore> PartialEq for Indexed<S> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len()
            && self.entries().all(|(dot, entry)| other.entry(dot).is_some_and(|other| other == entry))
    }
}

/// Returns the dots among `dots` that have an entry, ascending, in the longest runs that share a place. Undo and
/// erasure then work run by run, and not dot by dot.
pub(crate) fn runs_among<S: DotStore>(held: &Indexed<S>, dots: &DotSet) -> Vec<DotRun> {
    let mut runs = Vec::<DotRun>::new();
    for run in runs_of(dots) {
        // The index may visit one run in several parts, so join those that follow each other at one place.
        held.live.among(&set_of(run), |dots, place| {
            let is_continued = |run: &DotRun| {
                run.first().replica() == dots.first().replica()
                    && run.last().counter() + 1 == dots.first().counter()
                    && held.live.get(run.last()).as_deref() == Some(place)
            };
            match runs.last_mut() {
                Some(run) if is_continued(run) => *run = DotRun::known(run.first(), run.len() + dots.len()),
                _ => runs.push(dots),
            }
        });
    }
    runs
}

/// Returns the longest runs of a set, ascending. Their entries may lie at many places.
pub(crate) fn runs_of(dots: &DotSet) -> Vec<DotRun> {
    dots.runs().map(|(replica, first, last)| DotRun::known(Dot::known(replica, first), last - first + 1)).collect()
}

pub(crate) fn set_of(dots: DotRun) -> DotSet {
    let mut set = DotSet::new();
    set.insert_dots(dots);
    set
}

/// Copies out the entry of the first dot of a run, such as one from [`runs_among`]. That dot must be live.
pub(crate) fn first_entry<S: DotStore>(held: &Indexed<S>, dots: DotRun) -> S::Entry {
    held.entry(dots.first()).expect("dots that were found have entries")
}
