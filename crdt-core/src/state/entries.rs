//! The entries of a delta: a few in a sorted array, or many in a store of their own.

use alloc::boxed::Box;

use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DEPTH_MAX, Kind};
use crate::collections::nested::Nested as _;
use crate::collections::small::SmallVec;
use crate::state::indexed::Indexed;
use crate::state::store::DotStore;

/// How many entries lie in a row at most, unless an edit of a set has [appended](Entries::append) more.
const FEW: usize = 128;

/// What an entry that shares a row weighs at most. So a row never repeats more than 32 kB of what its entries share.
const LIGHT: usize = 256;

/// Entries under their dots.
pub(crate) enum Entries<S: DotStore> {
    /// Ascending by dot. This is what most edits write: a store would cost them as much again as the write itself. One
    /// entry needs no allocation.
    Few(SmallVec<(Dot, S::Entry), 1>),
    /// In a store of their own. So what they share is there once, as it is in the state that they are merged into and in
    /// the bytes that they travel as: a long key, a field's name, a stretch of equal increments.
    Many(Box<Indexed<S>>),
}

impl<S: DotStore> Entries<S> {
    pub(crate) fn new() -> Self {
        Entries::Few(SmallVec::new())
    }

    pub(crate) fn len(&self) -> usize {
        match self {
            Entries::Few(row) => row.len(),
            Entries::Many(held) => held.len(),
        }
    }

    pub(crate) fn has(&self, dot: Dot) -> bool {
        match self {
            Entries::Few(row) => position(row, dot).is_ok(),
            Entries::Many(held) => held.has(dot),
        }
    }

    /// Copies out the entry of a dot.
    pub(crate) fn get(&self, dot: Dot) -> Option<S::Entry> {
        match self {
            Entries::Few(row) => Some(row[position(row, dot).ok()?].1.clone()),
            Entries::Many(held) => held.entry(dot),
        }
    }

    /// Copies of all, ascending by dot.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Dot, S::Entry)> + '_ {
        let (few, many) = match self {
            Entries::Few(row) => (row.as_slice(), None),
            Entries::Many(held) => (&[][..], Some(held.entries())),
        };
        few.iter().cloned().chain(many.into_iter().through(|entries| entries))
    }

    /// Visits dots that share a place, each run with the entry of its first dot.
    pub(crate) fn for_each_run(&self, mut visit: impl FnMut(DotRun, &S::Entry)) {
        match self {
            Entries::Few(row) => {
                for (dot, entry) in row {
                    visit((*dot).into(), entry);
                }
            }
            Entries::Many(held) => held.live.unseen_by(&DotSet::new(), |dots, place| {
                visit(dots, &held.store.entry(dots.first(), place));
            }),
        }
    }

    /// The dots that have an entry.
    pub(crate) fn dots(&self) -> DotSet {
        match self {
            Entries::Few(row) => row.iter().map(|(dot, _)| *dot).collect(),
            Entries::Many(held) => held.live.to_dot_set(),
        }
    }

    /// Puts in an entry under a dot that has none. Hash tables are keyed by `seed`.
    #[inline]
    pub(crate) fn put(&mut self, dot: Dot, entry: S::Entry, seed: u64) {
        match self {
            Entries::Few(row) if row.is_empty() => row.push((dot, entry)),
            _ => self.put_more(dot, entry, seed),
        }
    }

    /// Like [`put`](Self::put), for an entry that an edit has just written.
    ///
    /// The entries of a set share nothing, so a store would only hash each element a second time. They stay in the row
    /// as long as they come in order, however many they are.
    #[inline]
    pub(crate) fn append(&mut self, dot: Dot, entry: S::Entry, seed: u64) {
        let is_set = const { matches!(S::KIND, Kind::GSet | Kind::OrSet | Kind::RwSet) };
        match self {
            Entries::Few(row) if is_set && row.last().is_some_and(|(last, _)| *last < dot) => {
                // A second entry is seldom the last.
                if row.len() == 1 {
                    row.reserve(7);
                }
                row.push((dot, entry));
            }
            _ => self.put(dot, entry, seed),
        }
    }

    /// Puts in an entry beside others: into the row while that has room, and otherwise into a store.
    fn put_more(&mut self, dot: Dot, entry: S::Entry, seed: u64) {
        match self {
            Entries::Few(row) if has_room::<S>(row, &entry) => match row.last() {
                Some((last, _)) if *last < dot => row.push((dot, entry)),
                _ => row.insert(position(row, dot).unwrap_or_else(|at| at), (dot, entry)),
            },
            _ => self.many(seed).put_in(dot, entry),
        }
    }

    /// Puts in an entry that takes several dots, none of which has one.
    pub(crate) fn put_run(&mut self, dots: DotRun, entry: S::Entry, seed: u64) {
        self.many(seed).put_in_run(dots, entry);
    }

    /// Copies what lies at one place of a store, under dots that have no entry here.
    #[inline]
    pub(crate) fn copy(&mut self, dots: DotRun, from: &S, place: &S::Place, seed: u64) {
        match self {
            Entries::Few(_) if dots.len() == 1 => self.put(dots.first(), from.entry(dots.first(), place), seed),
            _ => self.many(seed).copy_in(dots, from, place),
        }
    }

    /// Copies the entries of another delta whose dots are not among `seen`. None of these may have an entry here.
    #[inline]
    pub(crate) fn copy_unseen(&mut self, from: &Self, seen: &DotSet, seed: u64) {
        match from {
            Entries::Few(row) => {
                for (dot, entry) in row.iter().filter(|(dot, _)| !seen.contains(*dot)) {
                    self.put(*dot, entry.clone(), seed);
                }
            }
            Entries::Many(held) => held.live.unseen_by(seen, |dots, place| self.copy(dots, &held.store, place, seed)),
        }
    }

    /// Converts the entries into an indexed store. Returns `None` for an empty row, which needs none.
    pub(crate) fn into_store(mut self, seed: u64) -> Option<Box<Indexed<S>>> {
        if matches!(&self, Entries::Few(row) if !row.is_empty()) {
            self.many(seed);
        }
        if let Entries::Many(held) = self { Some(held) } else { None }
    }

    /// Moves the entries into a store of their own, unless they are there already, and returns that store. Callers need
    /// it when the row is full, and to add a run of dots at once.
    pub(crate) fn many(&mut self, seed: u64) -> &mut Indexed<S> {
        if let Entries::Few(row) = self {
            let mut held = Indexed::with_seed(seed);
            for (dot, entry) in row.drain(..) {
                held.put_in(dot, entry);
            }
            *self = Entries::Many(Box::new(held));
        }
        match self {
            Entries::Many(held) => held,
            Entries::Few(_) => unreachable!("replaced above"),
        }
    }

    /// Splits the dots that have an entry into two lists: those outside `seen`, whose entries a merge adds, and those
    /// in it, whose entries it only compares.
    pub(crate) fn by_seen(&self, seen: &DotSet) -> [SmallVec<DotRun, 1>; 2] {
        let mut fresh = SmallVec::<DotRun, 1>::new();
        let mut known = SmallVec::<DotRun, 1>::new();
        match self {
            Entries::Few(row) => {
                for (dot, _) in row {
                    if seen.contains(*dot) { &mut known } else { &mut fresh }.push((*dot).into());
                }
            }
            Entries::Many(held) => {
                held.live.unseen_by(seen, |dots, _| fresh.push(dots));

                // Mostly all dots are new, which saves the second pass.
                if fresh.iter().map(|dots| dots.len()).sum::<u64>() < held.len() as u64 {
                    held.live.seen_by(seen, |dots, _| known.push(dots));
                }
            }
        }
        [fresh, known]
    }

    /// Those of these dots that have an entry.
    pub(crate) fn among(&self, dots: &DotSet) -> SmallVec<DotRun, 1> {
        match self {
            // A few are looked up. Else whoever joins deltas one by one would go through all so far for each.
            Entries::Few(row) if row.len() > 8 && dots.len() < row.len() as u64 / 8 => {
                let mut found = dots.to_dots();
                found.retain(|dot| position(row, *dot).is_ok());
                found.into_iter().map(DotRun::from).collect()
            }
            Entries::Few(row) => {
                row.iter().filter(|(dot, _)| dots.contains(*dot)).map(|(dot, _)| (*dot).into()).collect()
            }
            Entries::Many(held) => {
                let mut found = SmallVec::new();
                held.live.among(dots, |dots, _| found.push(dots));
                found
            }
        }
    }

    /// Takes out the entries of dots that [`among`](Self::among) found.
    pub(crate) fn take_out(&mut self, dots: &[DotRun], seed: u64) {
        // In a long row, each removal would move all entries behind it.
        if self.len() > FEW && !dots.is_empty() {
            self.many(seed);
        }

        match self {
            Entries::Few(row) => {
                for dot in dots.iter().copied().flat_map(DotRun::iter) {
                    row.remove(position(row, dot).expect("it has an entry"));
                }
            }
            Entries::Many(held) => {
                for dots in dots {
                    held.take_out_run(*dots);
                }
                held.tidy();
            }
        }
    }
}

/// Where a dot's entry lies in a row, or would be put in.
fn position<E>(row: &[(Dot, E)], dot: Dot) -> Result<usize, usize> {
    row.binary_search_by_key(&dot, |(dot, _)| *dot)
}

/// Whether another entry may lie in a row that has some.
fn has_room<S: DotStore>(row: &[(Dot, S::Entry)], entry: &S::Entry) -> bool {
    let is_light = |entry| S::weigh(entry, DEPTH_MAX).is_some_and(|weight| weight <= LIGHT);
    // The first one was let in whatever it weighs.
    row.len() < FEW && is_light(entry) && (row.len() > 1 || is_light(&row[0].1))
}

impl<S: DotStore> Clone for Entries<S> {
    #[inline]
    fn clone(&self) -> Self {
        match self {
            Entries::Few(row) => Entries::Few(row.clone()),
            // Nothing else in a page clones a store, so it need not load the code that does.
            Entries::Many(held) if cfg!(crdt_small) => Entries::Many(Box::new(held.rebuilt())),
            Entries::Many(held) => Entries::Many(held.clone()),
        }
    }
}

/// Equal ones have equal entries under equal dots.
impl<S: DotStore> PartialEq for Entries<S> {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Entries::Many(mine), Entries::Many(theirs)) => mine == theirs,
            _ => self.len() == other.len() && self.iter().eq(other.iter()),
        }
    }
}
