//! The ballots and groups by which voters agree on the order of commits.

use crdt_core::ReplicaId;
use crdt_core::internal::small::xxh3_128;

use crate::primitives::ScopeId;

/// Whether this build can vote on slots. The one for JavaScript only proposes and passes proposals on, so pages load less.
pub(crate) const DECIDES: bool = cfg!(not(crdt_small));

/// In whose name the commits of a scope are written.
pub(crate) fn group_of(scope: ScopeId) -> ReplicaId {
    ReplicaId::from_u128(xxh3_128(&[&scope.to_bytes()[..], b"commits"].concat()))
}

/// A group of a store that votes alone. It shares its first half with the scope's own.
pub(crate) fn store_group(scope: ScopeId, random: u64) -> ReplicaId {
    ReplicaId::from_u128(u128::from_be_bytes(group_of(scope).to_bytes()) ^ u128::from(random | 1))
}

/// Whether commits of this scope may be written under an id.
pub(crate) fn is_group(scope: ScopeId, id: ReplicaId) -> bool {
    id.to_bytes()[..8] == group_of(scope).to_bytes()[..8]
}

/// One attempt to have slots decided. A ballot of a later round counts more; within a round, that of the higher id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ballot {
    /// The round. Whoever starts an attempt takes one above all that it has heard of.
    pub round: u64,
    /// The voter that leads the attempt.
    pub by: ReplicaId,
}

impl Ballot {
    /// Below all others.
    pub(crate) const NONE: Self = Self { round: 0, by: ReplicaId::from_u128(0) };

    /// The first ballot of this voter that counts more.
    pub(crate) fn next(self, by: ReplicaId) -> Self {
        Self { round: self.round.saturating_add(1), by }
    }
}
