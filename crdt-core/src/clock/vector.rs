//! Version vectors: how many events of each replica were seen without a gap.

use core::cmp::Ordering;
use core::fmt;
use core::hash::{Hash, Hasher};

use crate::clock::dot::COUNTER_MAX;
use crate::clock::writer::Author;
use crate::collections::ordered::{At, Chunk, Ordered, SCANNED_MAX};
use crate::collections::sort::Sort as _;
use crate::{Merge, ReplicaId};

/// A version vector: for each replica, how many of its events were seen without a gap (Parker et al. 1983). A missing
/// entry means 0.
///
/// Two versions may be concurrent, so versions are only partially ordered. [`compare`](Self::compare) has four
/// outcomes; `<`, `>` and `partial_cmp` agree with it.
///
/// ```
/// use crdt_core::{Causality, ReplicaId, VersionVector};
///
/// let [a, c] = [1, 3].map(ReplicaId::from_u128);
/// let left: VersionVector = [(a, 1)].into_iter().collect();
/// let right: VersionVector = [(a, 1), (c, 5)].into_iter().collect();
/// assert_eq!(left.compare(&right), Causality::Before);           // a missing entry counts as 0
/// assert_eq!(left.compare(&left), Causality::Equal);             // equal is not "before"
/// ```
#[derive(Clone, Default)]
#[doc(alias = "VClock", alias = "VectorClock")]
pub struct VersionVector {
    // By replica. Never holds a 0, so equal versions have equal entries.
    entries: Ordered<Entry>,
    // Where the entry lay that was raised last. Mostly the same replica counts again.
    recent: At,
}

/// How one version relates to another in causal order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Causality {
    /// Both have seen the same events.
    Equal,
    /// The other version has seen all events of this one, and more.
    Before,
    /// This version has seen all events of the other one, and more.
    After,
    /// Each version has seen an event that the other has not.
    Concurrent,
}

impl VersionVector {
    /// Makes a version that has seen nothing.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns how many events of a replica were seen without a gap.
    #[inline]
    #[must_use]
    pub fn get(&self, replica: ReplicaId) -> u64 {
        self.entries.get(self.position(replica)).filter(|(found, _)| *found == replica).map_or(0, |(_, count)| *count)
    }

    /// Where the entry of a replica lies, or would go.
    #[inline]
    fn position(&self, replica: ReplicaId) -> At {
        self.entries.find_key(replica.number(), self.recent, key)
    }

    /// Counts one more event of an author. For a [`Writer`](crate::Writer) it returns the delta, which is a version with
    /// only that entry. For a bare id it returns the new count.
    ///
    /// ```
    /// use crdt_core::textbook::*;
    ///
    /// let mut me = Writer::random();
    /// let (mut here, mut there) = (VersionVector::new(), VersionVector::new());
    /// let delta = here.increment(&mut me);
    /// assert!(there < here);
    /// there.merge(delta);
    /// assert_eq!(there, here);
    /// assert_eq!(here.increment(ReplicaId::random()), 1);
    /// ```
    ///
    /// # Panics
    /// If the count is [`COUNTER_MAX`] already.
    #[inline]
    pub fn increment<A: Author>(&mut self, mut author: A) -> A::Tick {
        let replica = author.id_for(|| self.iter().map(|(id, _)| id), |id| [self.get(id), 0]);
        let count = self.count_one(replica);
        author.counted([count, 0]);
        A::tick(replica, count)
    }

    #[inline]
    fn count_one(&mut self, replica: ReplicaId) -> u64 {
        self.recent = self.position(replica);
        match self.entries.get_mut(self.recent) {
            Some((found, count)) if *found == replica => {
                assert_countable(*count + 1);
                *count += 1;
                *count
            }
            _ => {
                self.entries.insert(self.recent, (replica, 1));
                1
            }
        }
    }

    /// Makes a version with one entry, whose count is above 0.
    #[inline]
    pub(crate) fn single(replica: ReplicaId, count: u64) -> Self {
        Self { entries: Ordered::of((replica, count)), recent: At::default() }
    }

    /// Raises a replica's entry to `count`. Returns true if it was lower; otherwise nothing changes.
    ///
    /// # Panics
    /// If `count` is above [`COUNTER_MAX`].
    pub fn raise(&mut self, replica: ReplicaId, count: u64) -> bool {
        assert_countable(count);
        self.recent = self.position(replica);
        match self.entries.get_mut(self.recent) {
            Some((found, mine)) if *found == replica => keep_greater(mine, count),
            _ if count == 0 => false,
            _ => {
                self.entries.insert(self.recent, (replica, count));
                true
            }
        }
    }

    /// Iterates over the entries above 0, ordered by replica.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (ReplicaId, u64)> + '_ {
        self.entries.iter().copied()
    }

    /// Makes a version of entries that ascend by replica, and whose counts are those of dots.
    pub(crate) fn from_sorted(entries: Chunk<Entry>) -> Self {
        Self { entries: Ordered::from_sorted(entries), recent: At::default() }
    }

    /// How many replicas have an entry.
    pub(crate) fn replica_count(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether no event was seen.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Compares two versions by causal order.
    #[must_use]
    pub fn compare(&self, other: &Self) -> Causality {
        match self.cover_each_other(other) {
            (true, true) => Causality::Equal,
            (false, true) => Causality::Before,
            (true, false) => Causality::After,
            (false, false) => Causality::Concurrent,
        }
    }

    /// Whether this version has seen all that the other has, and whether the other has seen all of this one.
    fn cover_each_other(&self, other: &Self) -> (bool, bool) {
        match self.entries.len().cmp(&other.entries.len()) {
            Ordering::Less => (false, other.covers(self)),
            Ordering::Greater => (self.covers(other), false),
            // Only if both have the same replicas can one cover the other, and that takes no search.
            Ordering::Equal => match (self.entries.as_slice(), other.entries.as_slice()) {
                (Some(mine), Some(theirs)) => cover_in_turn(mine.iter().zip(theirs)),
                _ => cover_in_turn(self.entries.iter().zip(other.entries.iter())),
            },
        }
    }

    /// Whether this version has seen all that the other has. It walks both side by side, and searches only to get past
    /// many replicas that the other lacks.
    fn covers(&self, other: &Self) -> bool {
        let mut mine = self.entries.iter();
        other.entries.iter().all(|theirs| {
            let mut found = mine.by_ref().take(SCANNED_MAX).find(|entry| key(entry) >= key(theirs));
            if found.is_none() {
                mine = self.entries.iter_from(self.entries.find(|entry| key(entry) < key(theirs)));
                found = mine.next();
            }
            found.is_some_and(|(replica, count)| *replica == theirs.0 && *count >= theirs.1)
        })
    }
}

type Entry = (ReplicaId, u64);

#[inline]
fn key((replica, _): &Entry) -> u128 {
    replica.number()
}

#[inline]
fn assert_countable(count: u64) {
    assert!(count <= COUNTER_MAX, "a replica makes at most 2^48 edits");
}

/// Whether the first entry of each pair covers the second, and whether the second covers the first.
fn cover_in_turn<'e>(pairs: impl Iterator<Item = (&'e Entry, &'e Entry)>) -> (bool, bool) {
    let mut covers = true;
    let mut is_covered = true;
    for ((replica, mine), (same, theirs)) in pairs {
        covers &= mine >= theirs;
        is_covered &= theirs >= mine;
        if replica != same || !(covers || is_covered) {
            return (false, false);
        }
    }
    (covers, is_covered)
}

/// Returns whether `mine` grew.
fn keep_greater(mine: &mut u64, theirs: u64) -> bool {
    let grew = theirs > *mine;
    *mine = theirs.max(*mine);
    grew
}

impl PartialEq for VersionVector {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries
    }
}

impl Eq for VersionVector {}

impl Hash for VersionVector {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.entries.len().hash(state);
        for entry in self.iter() {
            entry.hash(state);
        }
    }
}

impl PartialOrd for VersionVector {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        match self.compare(other) {
            Causality::Equal => Some(Ordering::Equal),
            Causality::Before => Some(Ordering::Less),
            Causality::After => Some(Ordering::Greater),
            Causality::Concurrent => None,
        }
    }
}

impl FromIterator<(ReplicaId, u64)> for VersionVector {
    fn from_iter<I: IntoIterator<Item = (ReplicaId, u64)>>(entries: I) -> Self {
        let entries = entries.into_iter();
        let mut all = Chunk::with_capacity(entries.size_hint().0);
        for (replica, count) in entries.filter(|(_, count)| *count > 0) {
            assert_countable(count);
            all.push((replica, count));
        }

        if let Chunk::More(all) = &mut all {
            all.order_by_key(key);
            // Of a replica that is named twice, the greater count stays.
            all.dedup_by(|(replica, count), (same, kept)| {
                if replica == same {
                    keep_greater(kept, *count);
                }
                replica == same
            });
            all.shrink_to_fit();
        }
        Self::from_sorted(all)
    }
}

impl Merge<&VersionVector> for VersionVector {
    fn merge(&mut self, other: &VersionVector) -> bool {
        let mut grew = false;
        let new = self.entries.join_matching(&other.entries, key, |mine, theirs| {
            grew |= keep_greater(&mut mine.1, theirs.1);
        });
        if new.is_empty() {
            return grew;
        }
        self.entries.insert_unmatched(&new, key);
        true
    }
}

impl Merge for VersionVector {
    fn merge(&mut self, other: VersionVector) -> bool {
        self.merge(&other)
    }
}

impl fmt::Debug for VersionVector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

/// Writes `{replica: count, …}` on one line, ordered by replica.
impl fmt::Display for VersionVector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

/// Writes `equal`, `before`, `after` or `concurrent`.
impl fmt::Display for Causality {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Equal => "equal",
            Self::Before => "before",
            Self::After => "after",
            Self::Concurrent => "concurrent",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_version_is_the_same_in_whatever_order_it_was_raised() {
        let entry = |nth: u64| (ReplicaId::from_u128(nth.into()), nth + 1);
        let [ascending, scattered] =
            [1, 1_777].map(|step| VersionVector::from_iter((0..6_000).map(|nth| entry(nth / 2 * step % 3_000))));
        assert_eq!(scattered.compare(&ascending), Causality::Equal);
        assert!(scattered.iter().eq((0..3_000).map(entry)));
        assert!((0..3_000).map(entry).all(|(replica, count)| scattered.get(replica) == count));
        assert_eq!(
            (&scattered, crate::collections::hash::of(0, &scattered)),
            (&ascending, crate::collections::hash::of(0, &ascending))
        );
    }

    #[test]
    fn all_small_versions_compare_and_merge_entry_by_entry() {
        let ids = [1, 2, 3, 4].map(ReplicaId::from_u128);
        let counts = |number: u64| [1, 3, 9, 27].map(|digit| number / digit % 3);
        let version = |counts: [u64; 4]| VersionVector::from_iter(ids.into_iter().zip(counts));
        for (left, right) in (0..81).flat_map(|left| (0..81).map(move |right| (counts(left), counts(right)))) {
            let most: [u64; 4] = core::array::from_fn(|at| left[at].max(right[at]));
            let (mut mine, theirs) = (version(left), version(right));
            assert_eq!((mine >= theirs, mine <= theirs), (left == most, right == most), "{left:?} {right:?}");
            assert_eq!(mine.merge(&theirs), left != most);
            assert_eq!(mine, version(most));
        }
    }
}
