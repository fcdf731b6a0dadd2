//! Calls: questions that take time, and their answers.

use core::time::Duration;

use crdt_core::{DotSet, ReplicaId};

use crate::{Achieved, Own};

/// Names a question to this replica whose answer takes time. [`Event::Answered`](crate::Event::Answered) brings the
/// answer, exactly once, by the time that was given at the latest.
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

/// Who must have an edit on disk before it counts as acknowledged.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Ack {
    /// More than half of the [voters](crate::Config::voters). Every later [`quorum`](crate::Level::quorum) read shows the
    /// edit, and it survives the loss of any minority of the voters. [`Voters`](crate::Voters) has a known limit: two disks
    /// that are put back from old copies at the same time.
    Majority,
    /// All voters.
    All,
    /// So many other replicas with a disk, whoever they are. This needs no voters.
    Peers(usize),
    /// Every active replica: those that were heard of in the last [`dormant_after`](crate::Timing::dormant_after), and at
    /// least one beside this one. It waits for those that are linked and have not caught up yet. This needs no voters and asks
    /// nobody, so it may take some seconds.
    Active,
}

/// Confirms which replicas have some edits on disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Receipt {
    /// The last dots of the edits. A replica that has them also has everything that they were based on.
    pub dots: DotSet,
    /// The acknowledgement that the caller asked for.
    pub ack: Ack,
    /// The replicas that confirmed, in the order of their answers. This replica is among them if it votes. The list is empty
    /// for [`Ack::Active`], which asks nobody.
    pub by: Vec<ReplicaId>,
}

/// The answer to a [`Call`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Outcome {
    /// All that was asked for is here. Read now, before the next input and the next edit: this holds for the state at this
    /// moment.
    Here(Achieved),
    /// The edits are acknowledged.
    Acked(Receipt),
    /// The time is over, and not enough replicas have said that they have the edits. The edits stand, and go on to
    /// spread. Ask again to find out more.
    Unknown(Receipt),
    /// The time is over, and some edits have not arrived.
    NotYet {
        /// The dots that are missing.
        missing: DotSet,
        /// One of them was made by a replica that is retired, after what was thought to be its last edit. If nobody has
        /// it, it is lost: [`Token::forget`](crate::Token::forget).
        retired: bool,
        /// What a read gets now.
        best: Achieved,
    },
    /// The time is over, and the data may be older than the level allows.
    TooOld {
        /// How old it may be; none if a voter was never heard.
        age: Option<Duration>,
        /// The voter that was silent for the longest time.
        by: ReplicaId,
        /// What a read gets now.
        best: Achieved,
    },
    /// The time is over, and too few voters have answered.
    NoMajority {
        /// The voters that have.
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
    /// The time is over, and the commit may still take effect: [`follow`](crate::Replica::follow) it. It is not known yet
    /// which commit comes next, or nobody remembers.
    Undecided,
    /// The search for rights to spend has ended: enough are here, or fewer exist than were asked for, or the time is over. See
    /// [`gather_rights`](crate::Replica::gather_rights).
    Rights {
        /// The rights of this replica, without those just promised to another caller. It does not give them away.
        here: u64,
        /// All other rights that this replica knows of, except those of retired replicas.
        elsewhere: u64,
    },
    /// Too many calls wait: [`calls_max`](crate::Limits::calls_max); or others were to confirm more dots than one question
    /// may name. Nothing was asked.
    Busy,
    /// The store has failed. Edits of this replica that were to be acknowledged may be lost, unless another one has them.
    Closed,
}
