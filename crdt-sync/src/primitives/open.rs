//! How a replica introduces itself, and why a peer may refuse it.

use core::fmt;

use crdt_core::ReplicaId;

use crate::primitives::{Config, Durability, Mode, Role, ScopeId};

/// The introduction of a replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Open {
    /// The lowest and the highest version of the protocol that the replica supports.
    pub versions: (u8, u8),
    /// Feature bits, such as [`Self::LEASES`]. Unknown bits are ignored.
    pub features: u64,
    /// The id of the replica.
    pub replica: ReplicaId,
    /// The id that the replica used before its computer was restarted, until a peer has confirmed that its store is not
    /// an older copy.
    pub former: Option<ReplicaId>,
    /// The role of the replica.
    pub role: Role,
    /// A random number that the replica draws whenever it is opened. It reveals two running replicas with the same id, and
    /// a store that was put back.
    pub instance: u64,
    /// The largest frame that the replica accepts, in bytes.
    pub frame_bytes_max: u32,
    /// The scope.
    pub scope: ScopeId,
    /// The hash of the data's type; see [`Config::schema`]. 0 matches every type.
    pub schema: u64,
    /// The order in which the replica applies edits.
    pub mode: Mode,
}

impl Open {
    /// The version of the protocol that this build supports.
    pub const VERSION: u8 = 1;

    /// The feature bit of a replica in [`Lease`](Durability::Lease) mode. It may push its own records before they are
    /// on its disk, so a push from it does not prove that it has them.
    pub const LEASES: u64 = 1;

    /// The feature bit of a replica that answers [questions](crate::wire::Ask). A peer without it is refused.
    pub const ASKS: u64 = 2;

    /// The feature bit of a replica that takes a message in several frames, if it names more writers than fit one.
    pub const LONG_FRAMES: u64 = 4;

    /// The feature bit of a relay that [announces](crate::wire::Announcement) its voters when it is asked.
    pub const VOTERS: u64 = 16;

    /// The feature bit of a replica that takes a large repair as a [transfer](crate::monitoring::Transfer), and can be told of a quota.
    pub const TRANSFERS: u64 = 8;

    /// The feature bit of a voter that confirms edits, but does not vote on commits. Voters in JavaScript set it.
    pub const ABSTAINS: u64 = 32;

    /// The feature bit of a client that opens the first repair on this link, so that the other end need not.
    pub const REPAIRS_FIRST: u64 = 64;

    /// The feature bit of a server that chooses neighbours among its peers, and aggregates what is stable with them.
    pub const GROUPS: u64 = 128;

    pub(crate) fn answers_questions(&self) -> bool {
        self.features & Self::ASKS != 0
    }

    /// Its id, and its former one.
    pub(crate) fn names(&self) -> impl Iterator<Item = ReplicaId> {
        core::iter::once(self.replica).chain(self.former)
    }

    /// The introduction of a replica with this configuration.
    #[must_use]
    pub fn new(replica: ReplicaId, instance: u64, config: &Config) -> Self {
        Self {
            versions: (Self::VERSION, Self::VERSION),
            features: Self::ASKS | if config.durability == Durability::Lease { Self::LEASES } else { 0 },
            replica,
            former: None,
            role: config.role,
            instance,
            frame_bytes_max: u32::try_from(config.limits.frame_bytes_max).unwrap_or(u32::MAX),
            scope: config.scope,
            schema: config.schema,
            mode: config.mode,
        }
    }
}

/// Why a replica refused a peer or a message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum RefuseReason {
    /// The two replicas support no common version of the protocol.
    Version,
    /// The two replicas hold different types of data; see [`Config::schema`].
    Schema,
    /// The two replicas use different modes; see [`Config::mode`].
    Mode,
    /// Another running replica uses the same id.
    IdInUse,
    /// The id was retired and may not write again.
    RetiredId,
    /// A frame was invalid.
    Malformed,
    /// There were too many requests. Try again later.
    Busy,
    /// This build does not support the message.
    Unsupported,
    /// The peer may not access this scope; see [`Config::authorise`].
    Forbidden,
    /// The peer may read this scope but not write to it.
    ReadOnly,
}

impl fmt::Display for RefuseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Version => {
                return write!(f, "this replica supports protocol versions {0} to {0}", u64::from(Open::VERSION));
            }
            Self::Schema => "the data here is of another type",
            Self::Mode => "this replica uses another delivery mode",
            Self::IdInUse => "another running replica uses this id",
            Self::RetiredId => "this id was retired and may not write again",
            Self::Malformed => "the frame is invalid",
            Self::Busy => "too many requests",
            Self::Unsupported => "the message is not supported",
            Self::Forbidden => "this peer may not access this scope",
            Self::ReadOnly => "this peer may only read here",
        })
    }
}

/// One opening of a store, and how far its id had got. Replicas compare these to notice a store that was put back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Opening {
    /// The id under which it wrote.
    pub replica: ReplicaId,
    /// The random number that it drew: its [`instance`](crate::primitives::Open::instance).
    pub nonce: u64,
    /// The counter of the last dot of the id.
    pub last: u64,
}
