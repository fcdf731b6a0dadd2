//! Voters: the replicas whose majority decides what counts as written.

use core::fmt;

use crdt_core::ReplicaId;
use crdt_core::internal::small::{Nested as _, Sort as _, xxh3_64};

/// The replicas of a scope that form its quorums. A replica asks them for an acknowledgement by a
/// [majority](crate::Ack::Majority), and for reads at the levels [`quorum`](crate::Level::quorum) and
/// [`bounded`](crate::Level::bounded).
///
/// Any two majorities have a voter in common. So whoever asks a majority hears of every edit that a majority has
/// acknowledged, whatever is cut off or has crashed meanwhile.
///
/// Set the same voters at all replicas of the scope, including those that only ask. Open each voter once without them
/// to learn its id. A voter that lost its store comes back under a fresh id and has no vote: it may have forgotten what
/// it acknowledged. For the same reason, a voter whose computer was restarted can't vote until it has completed repairs
/// with enough other voters. `docs/operation/backups.md` in the repository has the numbers, and the rules for restoring voters.
/// A sole voter can't vote until the application [vouches](crate::sans_io::Replica::take_former_id) for its store.
///
/// A vote is counted by the id under which a peer introduces itself. If you can't trust every peer, authenticate links
/// with certificates. Then let [`Config::authorise`](crate::Config::authorise) refuse any peer that claims another
/// replica's id. A refused peer is neither asked nor counted.
///
/// ```
/// use crdt_sync::crdt_core::ReplicaId;
/// use crdt_sync::{Config, ScopeId, Voters};
///
/// let mut config = Config::new(ScopeId::named("accounts"));
/// config.voters = Some(Voters::new([1, 2, 3].map(ReplicaId::from_u128))?);
/// # Ok::<(), crdt_sync::consistency::VotersError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Voters(Vec<ReplicaId>);

impl Voters {
    /// The most voters that a scope may have. Three or five are usual: each question goes to all of them.
    pub const COUNT_MAX: usize = 15;

    /// These replicas, in any order.
    ///
    /// # Errors
    /// If there are none, or more than [`COUNT_MAX`](Self::COUNT_MAX).
    pub fn new(ids: impl IntoIterator<Item = ReplicaId>) -> Result<Self, VotersError> {
        let mut ids: Vec<ReplicaId> = ids.into_iter().collect();
        ids.order();
        ids.dedup();
        let count = ids.len();
        if (1..=Self::COUNT_MAX).contains(&count) { Ok(Self(ids)) } else { Err(VotersError { count }) }
    }

    /// Their ids, ascending.
    #[must_use]
    pub fn ids(&self) -> &[ReplicaId] {
        &self.0
    }

    /// Whether this replica is one of them.
    #[must_use]
    pub fn contains(&self, replica: ReplicaId) -> bool {
        self.0.binary_search(&replica).is_ok()
    }

    /// How many are more than half of them.
    #[must_use]
    pub fn majority(&self) -> usize {
        self.0.len() / 2 + 1
    }

    /// Returns a short hash of the ids, by which replicas notice that they have different sets of voters.
    pub(crate) fn hash(&self) -> u32 {
        let bytes: Vec<u8> = self.0.iter().through(|id| id.to_bytes()).collect();
        xxh3_64(&bytes) as u32
    }
}

/// The number of voters is out of range. It must be from 1 to [`Voters::COUNT_MAX`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct VotersError {
    /// How many there were.
    pub count: usize,
}

impl fmt::Display for VotersError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a scope has 1 to {} voters, not {}", Voters::COUNT_MAX, self.count)
    }
}

impl std::error::Error for VotersError {}

/// A change of the voters could not begin. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SealError {
    /// This new voter has no link to the replica, or has not synced with it yet. Check its id and its address.
    NotLinked(ReplicaId),
    /// Another change is under way. Wait for its end.
    UnderWay,
    /// The data type can't store the list of voters. Only a struct of [`fields!`](crdt_core::fields) or a
    /// [`Document`](crdt_core::Document) can.
    NotARecord,
    /// The replica can't commit.
    Refused(crate::primitives::EditError),
    /// Too many of the new voters run in JavaScript, and [do not vote on commits](crate::primitives::Open::ABSTAINS). The others are
    /// no majority, so nobody could commit, or change the voters again.
    NoMajority,
}

impl fmt::Display for SealError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLinked(voter) => write!(f, "the new voter {voter} is not linked, or has not synced yet"),
            Self::UnderWay => write!(f, "another change of the voters is under way"),
            Self::NotARecord => write!(f, "the voters can change only if the data is a struct or a document"),
            Self::Refused(error) => error.fmt(f),
            Self::NoMajority => write!(f, "most new voters must run in Rust, as those in JavaScript decide no commits"),
        }
    }
}

impl std::error::Error for SealError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_majorities_have_a_voter_in_common() {
        for count in 1..=Voters::COUNT_MAX {
            let voters = Voters::new((1..=count as u128).rev().map(ReplicaId::from_u128)).unwrap();
            assert!(2 * voters.majority() > count && 2 * (voters.majority() - 1) <= count);
            assert!(voters.contains(ReplicaId::from_u128(1)) && !voters.contains(ReplicaId::from_u128(16)));
        }
    }

    #[test]
    fn none_and_too_many_are_refused_and_the_order_says_nothing() {
        let ids = |count: u128| (1..=count).map(ReplicaId::from_u128);
        assert_eq!(Voters::new([]), Err(VotersError { count: 0 }));
        assert_eq!(Voters::new(ids(16)), Err(VotersError { count: 16 }));
        let one = Voters::new(ids(3)).unwrap();
        let other = Voters::new(ids(3).rev().chain(ids(2))).unwrap();
        assert_eq!((&one, one.hash()), (&other, other.hash()));
        assert_ne!(one.hash(), Voters::new(ids(4)).unwrap().hash());
    }
}
