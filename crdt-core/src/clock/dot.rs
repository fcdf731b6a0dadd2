//! Names of replicas and of their events.

use core::fmt;
use core::num::NonZeroU64;
use core::str::FromStr;

use uuid::Uuid;

/// The highest counter that a [`Dot`] can have: 2⁴⁸.
///
/// The limit is the same everywhere: no writer issues a higher counter, and no decoder accepts one. So every dot that
/// was written can be read back. A replica that makes a million edits a second reaches the limit after nine years. A
/// JavaScript number holds every counter up to it exactly.
pub const COUNTER_MAX: u64 = 1 << 48;

/// The id of one replica: a random 128-bit number, written as a UUID.
///
/// A replica is one running copy of the state. It is not a user or a device. Take a fresh id whenever the state may
/// have been lost or copied: after restoring a backup, in a cloned disk image, in a second browser tab. If two replicas
/// write under the same id, they give the same [`Dot`] to two different edits, and one of the two edits is lost.
///
/// Ids are ordered by their bytes. The order has no meaning, but it is the same on every replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaId {
    // Two words rather than one `u128`, whose alignment would make every dot a third larger.
    high: u64,
    low: u64,
}

impl ReplicaId {
    /// Draws a fresh id from the system's random generator.
    ///
    /// # Panics
    /// If the system has no random generator. A predictable id could be in use already.
    #[cfg(feature = "random")]
    #[must_use]
    pub fn random() -> Self {
        Self::from(Uuid::new_v4())
    }

    /// Makes an id from its 16 bytes.
    #[cfg_attr(crdt_small, inline(never))]
    #[must_use]
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self::from_u128(u128::from_be_bytes(bytes))
    }

    /// Makes an id from a number, whose big-endian bytes become the id's bytes. Meant for tests and examples, where ids
    /// should be readable.
    #[must_use]
    pub const fn from_u128(number: u128) -> Self {
        Self { high: (number >> 64) as u64, low: number as u64 }
    }

    /// Returns whether both ids end with the same 8 bytes. A store can keep those when it replaces its id. Then it knows without
    /// a list which ids it may [`inherit`](crate::Edit::inherit) from.
    #[must_use]
    pub const fn shares_lineage(self, other: Self) -> bool {
        self.low == other.low
    }

    /// Numbers have the order of their ids, and are compared without a branch.
    #[inline]
    pub(crate) const fn number(self) -> u128 {
        (self.high as u128) << 64 | self.low as u128
    }

    pub(crate) const fn words(self) -> (u64, u64) {
        (self.high, self.low)
    }

    /// Returns the 16 bytes of this id.
    // Wasm has no instruction that swaps bytes, so this is long there.
    #[cfg_attr(crdt_small, inline(never))]
    #[cfg_attr(not(crdt_small), inline)]
    #[must_use]
    pub const fn to_bytes(self) -> [u8; 16] {
        self.number().to_be_bytes()
    }

    /// Returns whether this is the writer of a seed or of a migration, or the id of ones under which both are drafted.
    ///
    /// Such an id is derived from the bytes that it writes. If a release writes equal data differently, the content of
    /// two devices no longer counts once.
    #[doc(hidden)]
    #[must_use]
    pub fn is_derived(self) -> bool {
        // A seed's id begins with 40 zeros, and a migration's with 21.
        self.to_bytes() == [1; 16] || (1..1 << 43).contains(&self.high)
    }
}

impl From<Uuid> for ReplicaId {
    fn from(uuid: Uuid) -> Self {
        Self::from_bytes(*uuid.as_bytes())
    }
}

impl From<ReplicaId> for Uuid {
    fn from(id: ReplicaId) -> Self {
        Self::from_bytes(id.to_bytes())
    }
}

impl FromStr for ReplicaId {
    type Err = uuid::Error;

    fn from_str(text: &str) -> Result<Self, uuid::Error> {
        Uuid::parse_str(text).map(Self::from)
    }
}

impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&Uuid::from(*self), f)
    }
}

impl fmt::Debug for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The name of one event, such as a write or a removal: the replica that made it, and its number there, counted from 1.
///
/// A dot is never reused: it always names the same event (Preguiça et al., *Dotted Version Vectors*, 2010).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Dot {
    replica: ReplicaId,
    counter: NonZeroU64,
}

impl Dot {
    /// Makes the dot of a replica's event number `counter`. Returns `None` if `counter` is 0 or above [`COUNTER_MAX`].
    #[inline]
    #[must_use]
    pub const fn new(replica: ReplicaId, counter: u64) -> Option<Self> {
        match NonZeroU64::new(counter) {
            Some(counter) if counter.get() <= COUNTER_MAX => Some(Self { replica, counter }),
            _ => None,
        }
    }

    /// Returns the replica that made the event.
    #[inline]
    #[must_use]
    pub const fn replica(self) -> ReplicaId {
        self.replica
    }

    /// Returns the event's number at its replica, counted from 1.
    #[inline]
    #[must_use]
    pub const fn counter(self) -> u64 {
        self.counter.get()
    }

    /// For counters that are known to be those of a dot, such as the members of a run.
    #[inline]
    pub(crate) fn known(replica: ReplicaId, counter: u64) -> Self {
        Self::new(replica, counter).expect("counters in runs lie between 1 and the highest")
    }
}

/// A run of consecutive dots of one replica. It is never empty.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DotRun {
    first: Dot,
    len: u64,
}

impl DotRun {
    /// Makes a run of `len` dots. Returns `None` if `len` is 0, or the last counter would be above [`COUNTER_MAX`].
    #[must_use]
    pub fn new(first: Dot, len: u64) -> Option<Self> {
        (1..=COUNTER_MAX - first.counter() + 1).contains(&len).then(|| Self::known(first, len))
    }

    /// Returns the sum of the hashes of its dots, so that a set of dots has one digest however it is split into runs.
    /// The hash of a dot is `H(counter) − H(counter − 1)`. All terms but two cancel out, so a run of any length costs
    /// as much as one dot.
    #[inline]
    pub(crate) fn digest(self) -> u64 {
        let hash = |counter: u64| {
            let mut bytes = [0; 24];
            bytes[..16].copy_from_slice(&self.first.replica.to_bytes());
            bytes[16..].copy_from_slice(&counter.to_le_bytes());
            crate::collections::hash::xxh3_64(&bytes)
        };
        let before = self.first.counter() - 1;
        hash(before + self.len).wrapping_sub(hash(before))
    }

    /// `len` dots from `first` on; there must be that many.
    #[inline]
    pub(crate) fn known(first: Dot, len: u64) -> Self {
        debug_assert!(len > 0 && first.counter() + (len - 1) <= COUNTER_MAX);
        Self { first, len }
    }

    /// Returns the first dot.
    #[inline]
    #[must_use]
    pub const fn first(self) -> Dot {
        self.first
    }

    /// Returns the last dot.
    #[must_use]
    pub fn last(self) -> Dot {
        Dot::known(self.first.replica, self.first.counter() + self.len - 1)
    }

    /// Returns the number of dots, which is at least 1.
    #[inline]
    #[must_use]
    #[allow(clippy::len_without_is_empty, reason = "a run is never empty")]
    pub const fn len(self) -> u64 {
        self.len
    }

    /// Iterates over the dots in ascending order.
    pub fn iter(self) -> impl Iterator<Item = Dot> {
        let first = self.first.counter();
        (first..first + self.len).map(move |counter| Dot::known(self.first.replica, counter))
    }
}

impl From<Dot> for DotRun {
    #[inline]
    fn from(dot: Dot) -> Self {
        Self { first: dot, len: 1 }
    }
}

impl fmt::Debug for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.replica, self.counter)
    }
}

impl fmt::Display for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;

    #[test]
    fn ids_are_ordered_by_their_bytes() {
        let small = ReplicaId::from_bytes([0, 1, 0, 0, 0, 0, 0, 0, 0xff, 0, 0, 0, 0, 0, 0, 0]);
        let large = ReplicaId::from_bytes([0, 1, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0]);
        assert!(small < large);
        assert_eq!(ReplicaId::from_bytes(small.to_bytes()), small);
    }

    #[test]
    fn an_id_reads_back_from_its_text() {
        let id = ReplicaId::from_u128(0x1234_5678_9abc_def0_1122_3344_5566_7788);
        assert_eq!(id.to_string().parse::<ReplicaId>().unwrap(), id);
    }

    #[test]
    fn edits_are_counted_from_one_to_the_bound() {
        let id = ReplicaId::from_u128(1);
        for counter in [1, COUNTER_MAX - 1, COUNTER_MAX] {
            assert_eq!(Dot::new(id, counter).map(Dot::counter), Some(counter));
        }
        for counter in [0, COUNTER_MAX + 1, 1 << 53, u64::MAX] {
            assert_eq!(Dot::new(id, counter), None);
        }
    }

    #[test]
    fn a_dot_takes_24_bytes_and_so_does_an_absent_one() {
        assert_eq!(size_of::<Dot>(), 24);
        assert_eq!(size_of::<Option<Dot>>(), 24);
    }
}
