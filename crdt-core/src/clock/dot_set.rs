//! Sets of dots, such as all dots that a replica has seen.

mod rows;

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt;
use core::hash::{Hash, Hasher};

use crate::clock::by_id::ById;
use crate::clock::dot::{COUNTER_MAX, Dot, DotRun};
use crate::collections::nested::Nested as _;
use crate::collections::runs::{Run, Runs};
use crate::collections::small::SmallVec;
use crate::{Merge, ReplicaId, VersionVector};
use rows::Rows;

/// A set of dots, which may have gaps. The literature calls it a causal context (Almeida, Shoker, Baquero, *Delta State
/// Replicated Data Types*, 2018, section 7.2).
///
/// **Cost.** The set stores runs of consecutive dots, per replica: a million dots without a gap take 50 bytes. Set
/// operations take time in the number of runs, not of dots, so even a run of 2⁴⁸ dots is as cheap as a single dot.
/// Adding a small set to a large one takes time in the runs of the small one. Only [`iter`](Self::iter) visits every
/// dot.
///
/// ```
/// use crdt_core::clocks::{Dot, DotSet};
/// use crdt_core::ReplicaId;
///
/// let (a, b) = (ReplicaId::from_u128(1), ReplicaId::from_u128(2));
/// let mut seen = DotSet::new();
/// seen.insert_run(a, 1, 1_000_000);
/// seen.insert(Dot::new(b, 3).unwrap());                         // b's first two edits are still missing
/// assert_eq!(seen.len(), 1_000_001);
/// assert_eq!(seen.version().get(a), 1_000_000);
/// assert_eq!(seen.version().get(b), 0);                         // b's first event is missing
/// ```
#[derive(Default)]
pub struct DotSet {
    /// None of them is empty.
    rows: Rows,
}

impl Clone for DotSet {
    // A page would load a derived method in over a hundred places.
    #[cfg_attr(crdt_small, inline(never))]
    #[cfg_attr(not(crdt_small), inline)]
    fn clone(&self) -> Self {
        Self { rows: self.rows.clone() }
    }
}

impl DotSet {
    /// Makes an empty set.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes an empty set whose hash table is keyed by `seed`. Use a random seed where replica ids come from outside:
    /// an attacker could choose ids that collide in the table.
    #[must_use]
    pub fn with_seed(seed: u64) -> Self {
        Self { rows: Rows::Own(ById::with_seed(seed)) }
    }

    /// Makes an empty set with room for the dots of that many replicas.
    pub(crate) fn with_room(replicas: usize, seed: u64) -> Self {
        let mut set = Self::with_seed(seed);
        set.rows.reserve(replicas);
        set
    }

    /// Adds the dot of a replica that has none here. This saves the search for its row.
    pub(crate) fn push(&mut self, dot: Dot) {
        self.rows.push(dot.replica(), Runs::of(Run { first: dot.counter(), last: dot.counter() }));
    }

    pub(crate) fn seed(&self) -> u64 {
        self.rows.seed()
    }

    #[inline]
    pub(crate) fn row(&self, replica: ReplicaId) -> Option<&Runs> {
        self.rows.get(replica)
    }

    pub(crate) fn by_id(&self) -> &ById<Runs> {
        &self.rows
    }

    /// Returns a copy whose cost does not grow with the number of replicas. Both sets share their memory. If one changes
    /// while the other still exists, it pays for the copy then.
    ///
    /// ```
    /// # use crdt_core::clocks::{Dot, DotSet};
    /// # use crdt_core::ReplicaId;
    /// let mut seen: DotSet = (0..100).filter_map(|id| Dot::new(ReplicaId::from_u128(id), 1)).collect();
    /// let before = seen.share();
    /// seen.subtract(&before);
    /// assert_eq!((before.replica_count(), seen.replica_count()), (100, 0));
    /// ```
    #[must_use]
    pub fn share(&mut self) -> Self {
        self.rows.share();
        self.clone()
    }

    /// Returns the number of replicas that have a dot in the set. Takes O(1).
    #[must_use]
    pub fn replica_count(&self) -> usize {
        self.rows.len()
    }

    /// Rows with at least one dot, in any order.
    #[inline]
    pub(crate) fn rows(&self) -> impl Iterator<Item = (ReplicaId, &Runs)> + Clone {
        self.rows.iter()
    }

    /// Rows with at least one dot, by replica.
    pub(crate) fn sorted_rows(&self) -> SmallVec<(ReplicaId, &Runs), 1> {
        self.rows.sorted()
    }

    /// Adds a dot. Returns true if it was missing.
    #[cfg_attr(crdt_small, inline)]
    #[cfg_attr(not(crdt_small), inline(always))]
    pub fn insert(&mut self, dot: Dot) -> bool {
        self.rows.entry(dot.replica()).insert(Run { first: dot.counter(), last: dot.counter() })
    }

    /// Adds the dots `first..=last` of a replica. Returns true if at least one was missing.
    ///
    /// # Panics
    /// If `first` is 0 or above `last`, or if `last` is above [`COUNTER_MAX`].
    pub fn insert_run(&mut self, replica: ReplicaId, first: u64, last: u64) -> bool {
        assert!(1 <= first && first <= last, "a run starts at 1 or above and ends no earlier than it starts");
        assert!(last <= COUNTER_MAX, "a run ends at 2^48 or below");
        self.rows.entry(replica).insert(Run { first, last })
    }

    /// Adds a run of dots. Returns true if at least one was missing.
    pub fn insert_dots(&mut self, dots: DotRun) -> bool {
        let first = dots.first().counter();
        self.rows.entry(dots.first().replica()).insert(Run { first, last: first + dots.len() - 1 })
    }

    /// Returns whether the dot is in the set.
    #[inline]
    #[must_use]
    pub fn contains(&self, dot: Dot) -> bool {
        self.rows.get(dot.replica()).is_some_and(|runs| runs.contains(dot.counter()))
    }

    /// Returns whether all dots `first..=last` of a replica are in the set.
    #[must_use]
    pub fn contains_run(&self, replica: ReplicaId, first: u64, last: u64) -> bool {
        self.row(replica).is_some_and(|runs| runs.covers(Run { first, last }))
    }

    /// Returns whether the set is empty.
    #[inline]
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.len() == 0
    }

    /// Returns the number of dots, or `u64::MAX` if there are more.
    #[inline]
    #[must_use]
    pub fn len(&self) -> u64 {
        self.rows.iter().fold(0, |sum, (_, runs)| sum.saturating_add(runs.len()))
    }

    /// Returns the number of runs. The set's memory and the time of its operations grow with it.
    #[must_use]
    pub fn run_count(&self) -> usize {
        self.rows().map(|(_, runs)| runs.count()).sum()
    }

    /// Adds all dots of `other`. Returns true if at least one was missing.
    #[inline]
    pub fn union_with(&mut self, other: &Self) -> bool {
        match other.rows.only().and_then(|(replica, runs)| Some((*replica, runs.only()?))) {
            Some((replica, run)) => self.rows.entry(replica).insert(run),
            None => self.add_rows(other),
        }
    }

    fn add_rows(&mut self, other: &Self) -> bool {
        let mut grew = false;
        for (replica, runs) in other.rows() {
            grew |= self.rows.entry(replica).union_with(runs);
        }
        grew
    }

    /// Removes all dots of `other`. Costs time in the runs of `other`.
    pub fn subtract(&mut self, other: &Self) {
        for (replica, runs) in other.rows() {
            if let Some(mine) = self.rows.get_mut(replica) {
                runs.iter().for_each(|run| mine.remove(run));
                if mine.is_empty() {
                    self.rows.remove(replica);
                }
            }
        }
    }

    /// Returns the dots that are in both sets. Looks only at the replicas of the set that has fewer.
    #[must_use]
    pub fn intersection(&self, other: &Self) -> Self {
        let mut both = Self::with_seed(self.seed());
        for (replica, mine, theirs) in self.rows.common(&other.rows) {
            both.push_row(replica, mine.intersection(theirs));
        }
        both
    }

    /// Returns the dots that are in this set but not in `other`.
    #[must_use]
    pub fn difference(&self, other: &Self) -> Self {
        let mut rest = Self::with_seed(self.seed());
        for (replica, mine) in self.rows() {
            rest.push_row(replica, other.row(replica).map_or_else(|| mine.clone(), |theirs| mine.difference(theirs)));
        }
        rest
    }

    fn push_row(&mut self, replica: ReplicaId, runs: Runs) {
        if !runs.is_empty() {
            self.rows.push(replica, runs);
        }
    }

    /// Returns whether `other` contains every dot of this set.
    #[must_use]
    #[cfg_attr(not(crdt_small), inline)]
    pub fn is_subset(&self, other: &Self) -> bool {
        self.rows().all(|(replica, runs)| other.row(replica).is_some_and(|theirs| runs.is_subset(theirs)))
    }

    /// Returns whether the sets have no dot in common. Costs one search for each run of the smaller set.
    #[must_use]
    pub fn is_disjoint(&self, other: &Self) -> bool {
        self.rows.common(&other.rows).all(|(_, mine, theirs)| mine.is_disjoint(theirs))
    }

    /// Returns the gap-free part of the set: for each replica, the highest n for which the set contains all of the dots
    /// 1 to n.
    #[must_use]
    pub fn version(&self) -> VersionVector {
        self.rows().map(|(replica, runs)| (replica, runs.prefix())).collect()
    }

    /// Returns the highest counter of any dot in the set, or 0 if there are none.
    #[must_use]
    pub fn highest(&self) -> u64 {
        self.rows.iter().fold(0, |highest, (_, runs)| highest.max(runs.last().unwrap_or(0)))
    }

    /// Returns the highest counter of a replica's dots in the set, or 0 if there are none.
    #[inline]
    #[must_use]
    pub fn last(&self, replica: ReplicaId) -> u64 {
        self.row(replica).and_then(Runs::last).unwrap_or(0)
    }

    /// Iterates over the runs as `(replica, first, last)`, ordered by replica and then by counter.
    pub fn runs(&self) -> impl Iterator<Item = (ReplicaId, u64, u64)> + '_ {
        self.sorted_rows()
            .into_iter()
            .through(|(replica, runs)| runs.iter().map(move |run| (replica, run.first, run.last)))
    }

    /// Returns the run `(replica, first, last)` if the set consists of exactly one, as the dots of a single edit do.
    /// Takes O(1), whereas [`runs`](Self::runs) sorts first.
    #[inline]
    #[must_use]
    pub fn only_run(&self) -> Option<(ReplicaId, u64, u64)> {
        let mut rows = self.rows();
        let (replica, runs) = rows.next()?;
        let run = runs.only()?;
        if rows.next().is_some() {
            return None;
        }
        Some((replica, run.first, run.last))
    }

    /// Returns the dot of a set that has just one.
    #[inline]
    pub(crate) fn only_dot(&self) -> Option<Dot> {
        let (replica, first, last) = self.only_run()?;
        (first == last).then(|| Dot::known(replica, first))
    }

    /// Iterates over every dot, ordered by replica and then by counter.
    ///
    /// Do not call this on a set from an untrusted peer: a few bytes can claim a run of 2⁴⁸ dots. Use
    /// [`runs`](Self::runs) there.
    pub fn iter(&self) -> impl Iterator<Item = Dot> + '_ {
        self.runs().through(|(replica, first, last)| (first..=last).map(move |counter| Dot::known(replica, counter)))
    }

    /// Every dot of a small set. Its code is there once, that of [`iter`](Self::iter) in each function that goes through it.
    pub(crate) fn to_dots(&self) -> SmallVec<Dot, 1> {
        self.iter().collect()
    }

    /// Returns a hash of the set: equal sets have equal digests. Costs one hash per run. An attacker can forge a set
    /// with a given digest.
    #[must_use]
    pub fn digest(&self) -> u64 {
        self.rows()
            .through(|(replica, runs)| runs.iter().map(move |run| (replica, run)))
            .map(|(replica, run)| {
                let mut bytes = [0; 32];
                bytes[..16].copy_from_slice(&replica.to_bytes());
                bytes[16..24].copy_from_slice(&run.first.to_le_bytes());
                bytes[24..].copy_from_slice(&run.last.to_le_bytes());
                crate::collections::hash::xxh3_64(&bytes)
            })
            .fold(0, u64::wrapping_add)
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        self.rows.heap_bytes() + self.rows.iter().map(|(_, runs)| runs.heap_bytes()).sum::<usize>()
    }
}

impl PartialEq for DotSet {
    fn eq(&self, other: &Self) -> bool {
        // A set and its copy have their rows in the same order.
        cfg!(not(crdt_small)) && self.rows.is_same(&other.rows)
            || self.rows().count() == other.rows().count()
                && self.rows().all(|(replica, runs)| other.row(replica).is_some_and(|theirs| runs == theirs))
    }
}

impl Eq for DotSet {}

impl Hash for DotSet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        for run in self.runs() {
            run.hash(state);
        }
    }
}

impl fmt::Debug for DotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.runs().map(|(replica, first, last)| RunOf { replica, first, last })).finish()
    }
}

/// Writes `{replica.first..=last, …}` on one line.
impl fmt::Display for DotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

struct RunOf {
    replica: ReplicaId,
    first: u64,
    last: u64,
}

impl fmt::Debug for RunOf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.replica, self.first)?;
        if self.last > self.first { write!(f, "..={}", self.last) } else { Ok(()) }
    }
}

impl FromIterator<Dot> for DotSet {
    fn from_iter<I: IntoIterator<Item = Dot>>(dots: I) -> Self {
        let mut set = Self::new();
        set.extend(dots);
        set
    }
}

impl FromIterator<DotRun> for DotSet {
    fn from_iter<I: IntoIterator<Item = DotRun>>(runs: I) -> Self {
        let mut set = Self::new();
        runs.into_iter().for_each(|dots| _ = set.insert_dots(dots));
        set
    }
}

/// Every dot, as in [`DotSet::iter`].
impl IntoIterator for DotSet {
    type Item = Dot;
    type IntoIter = Box<dyn Iterator<Item = Dot> + Send + Sync>;

    fn into_iter(self) -> Self::IntoIter {
        let dots = |(replica, first, last): (_, u64, u64)| (first..=last).map(move |at| Dot::known(replica, at));
        Box::new(self.runs().collect::<Vec<_>>().into_iter().flat_map(dots))
    }
}

impl Extend<Dot> for DotSet {
    fn extend<I: IntoIterator<Item = Dot>>(&mut self, dots: I) {
        for dot in dots {
            self.insert(dot);
        }
    }
}

impl From<&VersionVector> for DotSet {
    fn from(version: &VersionVector) -> Self {
        let mut set = Self::new();
        for (replica, count) in version.iter() {
            set.insert_run(replica, 1, count);
        }
        set
    }
}

impl From<VersionVector> for DotSet {
    fn from(version: VersionVector) -> Self {
        Self::from(&version)
    }
}

impl Merge<&DotSet> for DotSet {
    fn merge(&mut self, other: &DotSet) -> bool {
        self.union_with(other)
    }
}

impl Merge for DotSet {
    fn merge(&mut self, other: DotSet) -> bool {
        self.union_with(&other)
    }
}
