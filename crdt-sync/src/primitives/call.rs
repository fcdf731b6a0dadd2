//! Calls: questions that take time, and their answers.

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::primitives::{Achieved, Own};

/// Identifies a request to this replica that completes later. [`Event::Answered`](crate::Event::Answered) delivers the
/// answer exactly once, no later than the request's deadline.
///
/// A call lives in memory: it ends without an answer when the process does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Call(pub(crate) u64);

impl Call {
    /// A number that no other call of this replica has, for programs in other languages.
    #[must_use]
    pub fn number(self) -> u64 {
        self.0
    }

    /// The call with this [`number`](Self::number).
    #[must_use]
    pub fn from_number(number: u64) -> Self {
        Self(number)
    }
}

/// The write concern of an edit: which replicas must have it on disk before it counts as acknowledged.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Ack {
    /// More than half of the [voters](crate::Config::voters). Every later [`quorum`](crate::Level::quorum) read shows
    /// the edit, and it survives the loss of any minority of the voters. [`Voters`](crate::Voters) describes a known
    /// exception: two disks that are restored from old backups at the same time.
    Majority,
    /// All voters.
    All,
    /// This many other replicas with a disk. Any such replicas count. This needs no voters.
    Peers(usize),
    /// Every active replica, and at least one besides this one. A replica is active if it was seen within the last
    /// [`dormant_after`](crate::Timing::dormant_after). The call also waits for linked replicas that have not caught up
    /// yet. This needs no voters.
    ///
    /// A server asks its peers, and waits for all members of its [group](crate::sans_io::Replica::bound_links). A client asks its
    /// [home](crate::sans_io::Replica::set_home), which answers for the replicas that are active there.
    Active,
}

/// Confirms which replicas have some edits on disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Receipt {
    /// The last dots of the edits. A replica that has them also has everything that they were based on.
    pub dots: DotSet,
    /// The acknowledgement that the caller asked for.
    pub ack: Ack,
    /// The replicas that confirmed, in the order of their answers. This replica is among them if it votes. For [`Ack::Active`]
    /// the list is empty, unless the call has timed out. Then it has the active replicas that have the edits.
    pub by: Vec<ReplicaId>,
}

/// The answer to a [`Call`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Outcome {
    /// The replica has everything that the call asked for. This holds only for the current state, so read before the
    /// next input or edit.
    Here(Achieved),
    /// The edits are acknowledged.
    Acked(Receipt),
    /// The call timed out before enough replicas confirmed the edits. The edits remain applied and keep replicating.
    /// Ask again to get further confirmations.
    Unknown(Receipt),
    /// The time is over, and some edits have not arrived.
    NotYet {
        /// The dots that are missing.
        missing: DotSet,
        /// Whether a retired replica made one of the missing edits after its supposed last edit. If no replica has that
        /// edit, it is lost; see [`Token::forget`](crate::Token::forget).
        retired: bool,
        /// What a read gets now.
        best: Achieved,
    },
    /// The time is over, and the data may be older than the level allows.
    TooOld {
        /// The maximum age of the data. `None` if a voter has never answered.
        age: Option<Duration>,
        /// The voter that was silent for the longest time.
        by: ReplicaId,
        /// What a read gets now.
        best: Achieved,
    },
    /// The time is over, and too few voters have answered.
    NoMajority {
        /// The voters that answered.
        heard: Vec<ReplicaId>,
        /// How many were needed.
        of: usize,
        /// What a read gets now.
        best: Achieved,
    },
    /// The commit has taken effect. These are its dots.
    Committed(Own),
    /// Another commit came first, so this one never takes effect.
    Passed,
    /// The call timed out, and the commit may still take effect: [`follow`](crate::sans_io::Replica::follow) it. Either the next
    /// commit is not decided yet, or no replica remembers the decision.
    Undecided,
    /// The search for rights to spend has ended: enough are here, or fewer exist than were asked for, or the time is over. See
    /// [`gather_rights`](crate::sans_io::Replica::gather_rights).
    Rights {
        /// The rights of this replica, without those just promised to another caller. It does not give them away.
        here: u64,
        /// All other rights that this replica knows of, except those of retired replicas.
        elsewhere: u64,
    },
    /// The replica sent no request. Either too many calls are pending ([`calls_max`](crate::Limits::calls_max)), or the
    /// call needs confirmation of more dots than fit in one request.
    Busy,
    /// The store has failed. This replica's edits that were waiting for acknowledgement may be lost, unless another
    /// replica has them.
    Closed,
    /// The commit does not fit the [quota](crate::sans_io::Replica::set_quota) of the server. It never takes effect.
    OverQuota(crate::primitives::OverQuota),
}
