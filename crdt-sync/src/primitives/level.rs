//! Levels: what a reader may ask for, and what a read got.

use core::fmt;
use core::time::Duration;

use crdt_core::ReplicaId;

/// What one client may rely on while it moves between replicas (Terry et al. 1994). Any set of the four is possible.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Guarantees {
    /// A read shows everything that the client has written.
    pub read_your_writes: bool,
    /// A read shows everything that an earlier read of the client has shown.
    pub monotonic_reads: bool,
    /// Whoever sees an edit of the client also sees its earlier edits.
    pub monotonic_writes: bool,
    /// Whoever sees an edit of the client also sees what the client had read before it: no answer without its question.
    pub writes_follow_reads: bool,
}

impl Guarantees {
    /// None of them.
    pub const NONE: Self =
        Self { read_your_writes: false, monotonic_reads: false, monotonic_writes: false, writes_follow_reads: false };

    /// All four. Together they are causal consistency for this client.
    pub const ALL: Self =
        Self { read_your_writes: true, monotonic_reads: true, monotonic_writes: true, writes_follow_reads: true };

    /// Those that are in one or the other.
    #[inline]
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            read_your_writes: self.read_your_writes || other.read_your_writes,
            monotonic_reads: self.monotonic_reads || other.monotonic_reads,
            monotonic_writes: self.monotonic_writes || other.monotonic_writes,
            writes_follow_reads: self.writes_follow_reads || other.writes_follow_reads,
        }
    }

    /// Whether all of `other` are among these.
    #[must_use]
    pub fn include(self, other: Self) -> bool {
        self.and(other) == self
    }
}

/// The consistency level that a read requires. A level is made of parts that are independent of each other; combine
/// them with [`and`](Self::and).
///
/// | level | a read shows | messages | partitioned from most voters |
/// |---|---|---|---|
/// | [`eventual`](Self::eventual) | what is here | none | works |
/// | [`session`](Self::session) and its parts | also what this client has read and written | none, unless the client has moved | works where the data is |
/// | [`bounded`](Self::bounded) | also all that the voters had some time ago | none while that is fresh, else one round trip | fails |
/// | [`quorum`](Self::quorum) | also all that a majority had acknowledged before the read began | one round trip | fails |
/// | [`linearizable`](Self::linearizable) | also every [commit](crate::sans_io::Replica::propose) that was answered or read before | one round trip, and the end of a commit under way | fails |
/// | [`committed`](Self::committed) | only what a majority of the voters has on disk | one round trip | waits |
/// | [`stable`](Self::stable) | only what every active replica has on disk | none; waits for the slowest | waits |
///
/// ```
/// use core::time::Duration;
/// use crdt_sync::Level;
///
/// let level = Level::session().and(Level::bounded(Duration::from_secs(5)));
/// assert!(level.guarantees().monotonic_reads && level.age() == Some(Duration::from_secs(5)));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Level {
    guarantees: Guarantees,
    age: Option<Duration>,
    quorum: bool,
    linearizable: bool,
    committed: bool,
    stable: bool,
}

impl Level {
    /// A read shows the data that this replica has now. In [`Mode::Causal`](crate::Mode::Causal) that is always a
    /// consistent prefix of the history: no edit is missing that another one was based on.
    #[doc(alias("weak", "consistent_prefix", "read_uncommitted"))]
    #[must_use]
    pub fn eventual() -> Self {
        Self::default()
    }

    /// The same as [`eventual`](Self::eventual): every read is one snapshot, because nothing changes while its closure runs.
    #[must_use]
    pub fn snapshot() -> Self {
        Self::eventual()
    }

    /// The same as [`session`](Self::session).
    #[must_use]
    pub fn causal() -> Self {
        Self::session()
    }

    /// A read has the given session guarantees for its client.
    #[must_use]
    pub fn of(guarantees: Guarantees) -> Self {
        Self { guarantees, ..Self::default() }
    }

    /// A read shows the client's own writes.
    #[must_use]
    pub fn read_your_writes() -> Self {
        Self::of(Guarantees { read_your_writes: true, ..Guarantees::NONE })
    }

    /// A read shows everything that the client has read before.
    #[must_use]
    pub fn monotonic_reads() -> Self {
        Self::of(Guarantees { monotonic_reads: true, ..Guarantees::NONE })
    }

    /// A read has all session [`Guarantees`]: causal consistency for one client, even if it moves between replicas.
    #[must_use]
    pub fn session() -> Self {
        Self::of(Guarantees::ALL)
    }

    /// A read shows everything that the voters had `age` ago. Only the reader's steady clock measures the age, so other
    /// clocks can't make the data seem fresher than it is. Every voter has to answer.
    #[must_use]
    pub fn bounded(age: Duration) -> Self {
        Self { age: Some(age), ..Self::default() }
    }

    /// A read shows everything that a [majority](crate::Ack::Majority) acknowledged before the read began.
    #[must_use]
    pub fn quorum() -> Self {
        Self { quorum: true, ..Self::default() }
    }

    /// A read shows every commit that completed for any caller before the read began. It also shows every commit that
    /// any read at this level had seen by then. So data that only [commits](crate::sans_io::Replica::propose) write behaves like
    /// a single copy (Herlihy, Wing 1990). For other edits, the read shows what a [`quorum`](Self::quorum) read does.
    #[must_use]
    pub fn linearizable() -> Self {
        Self { linearizable: true, ..Self::quorum() }
    }

    /// The same as [`session`](Self::session), by the name that it has for data that only
    /// [commits](crate::sans_io::Replica::propose) write: all clients see these in one order, and each sees its own. A read may be
    /// out of date, and works offline.
    #[must_use]
    pub fn sequential() -> Self {
        Self::session()
    }

    /// A read shows only edits that survive a crash of any minority of the voters.
    #[must_use]
    pub fn committed() -> Self {
        Self { committed: true, ..Self::default() }
    }

    /// A read shows only edits that every active replica has on disk. A replica that is alone waits for another one, as
    /// with [`Ack::Active`](crate::Ack::Active).
    #[must_use]
    pub fn stable() -> Self {
        Self { stable: true, ..Self::default() }
    }

    /// Combines two levels. The result has the guarantees of both.
    #[inline]
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            guarantees: self.guarantees.and(other.guarantees),
            // The lower of two bounds, or the only one.
            age: self.age.min(other.age).or(self.age).or(other.age),
            quorum: self.quorum || other.quorum,
            linearizable: self.linearizable || other.linearizable,
            committed: self.committed || other.committed,
            stable: self.stable || other.stable,
        }
    }

    /// Returns the session guarantees that this level includes.
    #[must_use]
    pub fn guarantees(&self) -> Guarantees {
        self.guarantees
    }

    /// The maximum age of the data. `None` allows any age.
    #[must_use]
    pub fn age(&self) -> Option<Duration> {
        self.age
    }

    /// Returns whether a read asks a majority of the voters.
    #[must_use]
    pub fn asks_quorum(&self) -> bool {
        self.quorum
    }

    /// Whether a read must show every commit that anybody knows of.
    #[must_use]
    pub fn is_linearizable(&self) -> bool {
        self.linearizable
    }

    /// Whether what was read has to be on the disks of a majority of the voters before it is shown.
    #[must_use]
    pub fn is_committed(&self) -> bool {
        self.committed
    }

    /// Whether what was read has to be on the disks of all active replicas before it is shown.
    #[must_use]
    pub fn is_stable(&self) -> bool {
        self.stable
    }

    /// What a read has to have before it is made. The rest is confirmed after it.
    #[cfg(any(feature = "drive", feature = "sim"))]
    pub(crate) fn before_reading(&self) -> Self {
        Self { committed: false, stable: false, ..*self }
    }

    /// Whether somebody has to vote.
    pub(crate) fn needs_voters(&self) -> bool {
        self.age.is_some() || self.quorum || self.committed
    }

    /// What is left to ask for where a sequencer gives the order. Without voters, no majority has acknowledged anything.
    pub(crate) fn beside_order(&self, has_voters: bool) -> Self {
        Self { linearizable: false, quorum: self.quorum && (has_voters || !self.linearizable), ..*self }
    }
}

/// The parts of a [`Level`] that a read achieved. The replica measures them; it does not copy them from the request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Achieved {
    /// What holds for the client whose token was given. Without a token, for a client that has seen nothing yet.
    pub guarantees: Guarantees,
    /// The read shows everything that the voters had this long ago. `None` if a voter has never answered.
    pub age: Option<Duration>,
    /// The voters that answered after the request began. The list is empty unless they form a majority.
    pub quorum: Vec<ReplicaId>,
    /// Every commit is there that was answered or read before the question was asked.
    pub linearizable: bool,
    /// All that was read is known to be on the disks of a majority of the voters. A read that lacks only their answers
    /// has them asked in the background, so a program can poll this.
    pub committed: bool,
    /// All that was read is known to be on the disks of all active replicas.
    pub stable: bool,
}

impl Achieved {
    /// Whether it is at least what this level asks for.
    #[inline]
    #[must_use]
    pub fn meets(&self, level: &Level) -> bool {
        self.guarantees.include(level.guarantees)
            && level.age.is_none_or(|most| self.age.is_some_and(|age| age <= most))
            && (!level.quorum || !self.quorum.is_empty() || self.linearizable)
            && (!level.linearizable || self.linearizable)
            && (!level.committed || self.committed)
            && (!level.stable || self.stable)
    }
}

impl fmt::Display for Achieved {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Guarantees { read_your_writes, monotonic_reads, monotonic_writes, writes_follow_reads } = self.guarantees;
        let parts = [
            (self.guarantees == Guarantees::ALL, "session"),
            (self.guarantees != Guarantees::ALL && read_your_writes, "read your writes"),
            (self.guarantees != Guarantees::ALL && monotonic_reads, "monotonic reads"),
            (self.guarantees != Guarantees::ALL && monotonic_writes, "monotonic writes"),
            (self.guarantees != Guarantees::ALL && writes_follow_reads, "writes follow reads"),
            (!self.quorum.is_empty() && !self.linearizable, "quorum"),
            (self.linearizable, "linearizable"),
            (self.committed, "committed"),
            (self.stable, "stable"),
        ];

        f.write_str("eventual")?;
        parts.into_iter().filter(|(holds, _)| *holds).try_for_each(|(_, name)| write!(f, ", {name}"))?;
        self.age.map_or(Ok(()), |age| write!(f, ", at most {age:?} old"))
    }
}

/// The replica's configuration does not support this level. The replica sent no request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum LevelError {
    /// The level needs [voters](crate::Config::voters), and there are none.
    NoVoters,
    /// The level's guarantees need [`Mode::Causal`](crate::Mode::Causal).
    NeedsCausal,
}

impl fmt::Display for LevelError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoVoters => {
                "the level needs voters, and none are configured or announced; for a relay, see `vote_alone`"
            }
            Self::NeedsCausal => "the level needs edits to be applied in causal order",
        })
    }
}

impl std::error::Error for LevelError {}

#[cfg(test)]
mod tests {
    use super::*;

    fn levels() -> Vec<Level> {
        let seconds = |n| Level::bounded(Duration::from_secs(n));
        let parts = [
            Level::eventual(),
            Level::read_your_writes(),
            Level::monotonic_reads(),
            Level::session(),
            seconds(1),
            seconds(5),
            Level::quorum(),
            Level::linearizable(),
            Level::committed(),
            Level::stable(),
        ];
        parts.iter().flat_map(|one| parts.iter().map(|other| one.and(*other))).collect()
    }

    /// What a read gets that is just good enough.
    fn just(level: &Level) -> Achieved {
        Achieved {
            guarantees: level.guarantees(),
            age: level.age(),
            quorum: level.asks_quorum().then(|| ReplicaId::from_u128(1)).into_iter().collect(),
            linearizable: level.is_linearizable(),
            committed: level.is_committed(),
            stable: level.is_stable(),
        }
    }

    #[test]
    fn joined_levels_are_met_by_what_meets_both_and_by_nothing_less() {
        let levels = levels();
        let mut met = 0;
        for (one, other) in levels.iter().flat_map(|one| levels.iter().map(move |other| (one, other))) {
            let both = one.and(*other);
            assert_eq!((both, both.and(*one)), (other.and(*one), both));
            for got in levels.iter().map(just) {
                assert_eq!(got.meets(&both), got.meets(one) && got.meets(other), "{got} for {both:?}");
                met += u32::from(got.meets(&both));
            }
        }
        assert!(met > 1_000, "{met}");
    }

    #[test]
    fn what_was_achieved_is_told_in_words() {
        let mut achieved = just(&Level::session().and(Level::quorum()));
        assert_eq!(achieved.to_string(), "eventual, session, quorum");
        achieved = just(&Level::read_your_writes().and(Level::bounded(Duration::from_millis(1_500))));
        assert_eq!(achieved.to_string(), "eventual, read your writes, at most 1.5s old");
    }
}
