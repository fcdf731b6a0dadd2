//! The part of a set of dots that belongs to one replica: its counters, as runs of consecutive numbers.

use crate::collections::ordered::{At, Ordered};

/// The counters `first..=last`, both at least 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Run {
    pub(crate) first: u64,
    pub(crate) last: u64,
}

/// A set of one replica's counters, as ascending runs that neither touch nor overlap.
///
/// Adding or taking out a run costs the same wherever it lies. What combines two sets costs the runs of the smaller one,
/// and what the result has.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Runs(Ordered<Run>);

/// A set that many times smaller than another is added to it run by run.
const FEW_OF_MANY: usize = 8;

impl Runs {
    pub(crate) fn of(run: Run) -> Self {
        Self(Ordered::of(run))
    }

    #[inline(always)]
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = Run> + Clone {
        self.0.iter().copied()
    }

    /// The only run, if there is just one.
    #[inline(always)]
    pub(crate) fn only(&self) -> Option<Run> {
        self.0.only().copied()
    }

    /// The runs that end at `counter` or after it.
    pub(crate) fn iter_from(&self, counter: u64) -> impl Iterator<Item = Run> {
        self.0.iter_from(self.position(counter)).copied()
    }

    /// How many runs there are.
    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    /// How many counters there are.
    #[inline]
    pub(crate) fn len(&self) -> u64 {
        let len = |run: Run| run.last - run.first + 1;
        self.only().map_or_else(|| self.iter().fold(0, |sum, run| sum.saturating_add(len(run))), len)
    }

    #[inline]
    pub(crate) fn last(&self) -> Option<u64> {
        self.0.last().map(|run| run.last)
    }

    /// How many counters from 1 on are here without a gap.
    #[inline]
    pub(crate) fn prefix(&self) -> u64 {
        match self.0.only().or_else(|| self.0.iter().next()) {
            Some(run) if run.first == 1 => run.last,
            _ => 0,
        }
    }

    /// The first run that ends at `counter` or after it.
    fn position(&self, counter: u64) -> At {
        self.0.find(|run| run.last < counter)
    }

    /// The same, for one who goes through counters in turn and was last at `at`.
    fn position_from(&self, at: At, counter: u64) -> At {
        let reaches = |at| self.0.get(at).is_none_or(|run: &Run| run.last >= counter);
        if reaches(at) {
            return at;
        }
        let next = self.0.next(at);
        if reaches(next) { next } else { self.position(counter) }
    }

    #[inline]
    pub(crate) fn contains(&self, counter: u64) -> bool {
        match self.0.only() {
            Some(run) => run.first <= counter && counter <= run.last,
            None => self.0.get(self.position(counter)).is_some_and(|run| run.first <= counter),
        }
    }

    /// Whether the whole run is here.
    #[inline]
    pub(crate) fn covers(&self, run: Run) -> bool {
        let candidate = self.0.only().or_else(|| self.0.get(self.position(run.first)));
        candidate.is_some_and(|mine| mine.first <= run.first && run.last <= mine.last)
    }

    /// Adds a run; true iff something was missing.
    #[inline]
    pub(crate) fn insert(&mut self, run: Run) -> bool {
        debug_assert!(1 <= run.first && run.first <= run.last);
        match self.0.last_mut() {
            Some(last) if last.last >= run.first => self.insert_inside(run),
            // The comparison above leaves room for one more counter.
            Some(last) if last.last + 1 == run.first => {
                last.last = run.last;
                true
            }
            _ => {
                self.0.push(run);
                true
            }
        }
    }

    /// Does the work of `insert` for a run that begins at or before the highest counter, and so may fill gaps or
    /// overlap other runs. Returns true if a counter was new.
    #[inline(never)]
    fn insert_inside(&mut self, run: Run) -> bool {
        // Mostly it begins in the last run, which needs no search.
        if let Some(last) = self.0.last_mut().filter(|last| last.first <= run.first) {
            let grew = run.last > last.last;
            last.last = last.last.max(run.last);
            return grew;
        }

        // The first one that overlaps or touches it, if any does.
        let at = self.0.find(|mine| mine.last.saturating_add(1) < run.first);
        let Some(mine) = self.0.get_mut(at).filter(|mine| mine.first <= run.last.saturating_add(1)) else {
            self.0.insert(at, run);
            return true;
        };
        if mine.first <= run.first && run.last <= mine.last {
            return false;
        }

        mine.first = mine.first.min(run.first);
        mine.last = mine.last.max(run.last);
        let first = mine.first;
        // The grown run may now touch the runs behind it, and absorbs them one by one. A removal may move runs to
        // another chunk of the list, so the grown one is looked up again after each.
        loop {
            let at = self.position(first);
            let next = self.0.next(at);
            let (Some(mine), Some(after)) = (self.0.get(at).copied(), self.0.get(next).copied()) else { break };
            if after.first > mine.last.saturating_add(1) {
                break;
            }
            self.0.remove(next);
            let at = self.position(first);
            if let Some(mine) = self.0.get_mut(at) {
                mine.last = mine.last.max(after.last);
            }
        }
        true
    }

    /// Takes out all counters of a run.
    pub(crate) fn remove(&mut self, run: Run) {
        loop {
            let at = self.position(run.first);
            let Some(mine) = self.0.get_mut(at).filter(|mine| mine.first <= run.last) else { return };
            match (mine.first < run.first, run.last < mine.last) {
                (false, false) => {
                    self.0.remove(at);
                }
                (true, false) => mine.last = run.first - 1,
                (false, true) => mine.first = run.last + 1,
                (true, true) => {
                    let rest = Run { first: run.last + 1, last: mine.last };
                    mine.last = run.first - 1;
                    self.0.insert(self.0.next(at), rest);
                }
            }
        }
    }

    /// Adds all of `other`; true iff something was missing.
    #[inline]
    pub(crate) fn union_with(&mut self, other: &Self) -> bool {
        match other.only() {
            Some(run) => self.insert(run),
            None => self.join(other),
        }
    }

    /// Does the work of `union_with` unless `other` is a single run. Inserts its runs one by one if they are few, and
    /// else merges both lists in one pass. Returns true if a counter was new.
    fn join(&mut self, other: &Self) -> bool {
        if other.count() * FEW_OF_MANY <= self.count() {
            return other.iter().fold(false, |grew, run| self.insert(run) | grew);
        }

        let mut joined = Self::default();
        let (mut mine, mut theirs) = (self.iter().peekable(), other.iter().peekable());
        loop {
            let run = match (mine.peek(), theirs.peek()) {
                (None, None) => break,
                (Some(m), Some(t)) if m.first <= t.first => mine.next(),
                (Some(_), None) => mine.next(),
                _ => theirs.next(),
            };
            joined.append(run.expect("peeked"));
        }

        drop(mine);
        let grew = joined != *self;
        *self = joined;
        grew
    }

    /// Adds a run that starts no earlier than the last one here.
    fn append(&mut self, run: Run) {
        match self.0.last_mut() {
            Some(last) if run.first <= last.last.saturating_add(1) => last.last = last.last.max(run.last),
            _ => self.0.push(run),
        }
    }

    pub(crate) fn intersection(&self, other: &Self) -> Self {
        let (few, many) = if self.count() <= other.count() { (self, other) } else { (other, self) };
        let mut both = Self::default();
        let mut at = At::default();
        for run in few.iter() {
            at = many.position_from(at, run.first);
            for mine in many.0.iter_from(at).take_while(|mine| mine.first <= run.last) {
                both.0.push(Run { first: mine.first.max(run.first), last: mine.last.min(run.last) });
            }
        }
        both
    }

    /// Returns the counters that `other` lacks.
    pub(crate) fn difference(&self, other: &Self) -> Self {
        let mut rest = Self::default();
        // This is the common case: where edits arrive in causal order, both sets are one run with the same start.
        if let (Some(mine), Some(theirs)) = (self.only(), other.only())
            && theirs.first <= mine.first
        {
            if theirs.last < mine.last {
                rest.0.push(Run { first: mine.first.max(theirs.last + 1), last: mine.last });
            }
            return rest;
        }

        let mut at = At::default();
        for run in self.iter() {
            at = other.position_from(at, run.first);
            // `remainder` is the first counter of the run that no run of `other` has passed yet. It is `None` once they
            // have passed its end.
            let mut remainder = Some(run.first);
            for theirs in other.0.iter_from(at).take_while(|theirs| theirs.first <= run.last) {
                let Some(from) = remainder else { break };
                if from < theirs.first {
                    rest.0.push(Run { first: from, last: theirs.first - 1 });
                }
                remainder = theirs.last.checked_add(1).filter(|next| *next <= run.last);
            }
            if let Some(first) = remainder {
                rest.0.push(Run { first, last: run.last });
            }
        }
        rest
    }

    pub(crate) fn is_disjoint(&self, other: &Self) -> bool {
        if let (Some(mine), Some(theirs)) = (self.only(), other.only()) {
            return mine.last < theirs.first || theirs.last < mine.first;
        }
        let (few, many) = if self.count() <= other.count() { (self, other) } else { (other, self) };
        !few.iter().any(|run| many.0.get(many.position(run.first)).is_some_and(|mine| mine.first <= run.last))
    }

    pub(crate) fn is_subset(&self, other: &Self) -> bool {
        self.only().map_or_else(|| self.iter().all(|run| other.covers(run)), |run| other.covers(run))
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        self.0.heap_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeSet;
    use alloc::vec::Vec;

    fn counters(runs: &Runs) -> BTreeSet<u64> {
        runs.0.iter().flat_map(|run| run.first..=run.last).collect()
    }

    fn well_formed(runs: &Runs) -> bool {
        runs.0.iter().all(|run| 1 <= run.first && run.first <= run.last)
            && runs.iter().zip(runs.iter().skip(1)).all(|(left, right)| left.last + 1 < right.first)
    }

    fn from_bits(bits: u16) -> Runs {
        let mut runs = Runs::default();
        for counter in (1..=12).rev().filter(|n| bits >> n & 1 == 1) {
            runs.insert(Run { first: counter, last: counter });
        }
        runs
    }

    #[test]
    fn every_operation_agrees_with_plain_sets_of_counters() {
        for a in (0..1 << 13).step_by(2).step_by(37) {
            for b in (0..1 << 13).step_by(2).step_by(41) {
                let (x, y) = (from_bits(a), from_bits(b));
                let p = counters(&x);
                let q = counters(&y);
                assert!(well_formed(&x));

                let mut union = x.clone();
                assert_eq!(union.union_with(&y), !q.is_subset(&p));
                assert!(well_formed(&union));
                assert_eq!(counters(&union), &p | &q);

                let both = x.intersection(&y);
                let rest = x.difference(&y);
                assert!(well_formed(&both) && well_formed(&rest));
                assert_eq!(counters(&both), &p & &q);
                assert_eq!(counters(&rest), &p - &q);

                let mut less = x.clone();
                y.iter().for_each(|run| less.remove(run));
                assert_eq!(less, rest);
                assert_eq!(x.is_subset(&y), p.is_subset(&q));
                assert_eq!(x.is_disjoint(&y), p.is_disjoint(&q));
                assert_eq!(x.len(), p.len() as u64);
            }
        }
    }

    #[test]
    fn a_run_is_inserted_like_its_counters_wherever_it_lies() {
        for bits in (0..1 << 9).step_by(2) {
            for (first, last) in (1..=10).flat_map(|first| (first..=10).map(move |last| (first, last))) {
                let mut runs = from_bits(bits);
                let all = bits | ((2 << last) - (1 << first));
                assert_eq!(runs.insert(Run { first, last }), all != bits);
                assert_eq!(runs, from_bits(all));
            }
        }
    }

    #[test]
    fn runs_join_when_the_gap_between_them_closes() {
        let mut runs = Runs::default();
        for (first, last) in [(5, 6), (1, 2), (9, 9), (3, 3), (4, 4)] {
            assert!(runs.insert(Run { first, last }));
        }
        assert_eq!(runs.0.iter().map(|run| (run.first, run.last)).collect::<Vec<_>>(), [(1, 6), (9, 9)]);
        assert!(!runs.insert(Run { first: 2, last: 6 }));
    }

    #[test]
    fn the_last_counter_of_all_does_not_overflow() {
        let mut runs = Runs::default();
        runs.insert(Run { first: u64::MAX, last: u64::MAX });
        assert!(!runs.insert(Run { first: u64::MAX, last: u64::MAX }));
        assert!(runs.insert(Run { first: 1, last: u64::MAX - 1 }));
        assert_eq!(runs.prefix(), u64::MAX);
        assert!(runs.difference(&runs).is_empty());
    }
}
