//! The output of repairs. They do no I/O and never change the state, so they ask their replica for both.

use crdt_core::clocks::{Dot, DotSet};

use crate::model::{Model, PartOf};
use crate::primitives::{PeerId, RepairTier};
use crate::wire::{Message, RepairId};

/// An action that a repair asks its replica for. Carry actions out in order.
#[derive(Debug)]
pub(crate) enum RepairAction<S: Model, D: PartOf<Model = S> = <S as Model>::Delta> {
    /// Send this message once everything that it mentions is durable.
    Send(PeerId, Message<S>),
    /// Push the records that these dots lie in, out of the log, and then send the message.
    PushFromLog {
        /// The link to push on.
        peer: PeerId,
        /// The dots of the records.
        dots: DotSet,
        /// The message to send after the records.
        then: Message<S>,
    },
    /// In one step and one batch: merge, unite `received`, [join the frontiers](super::join_frontiers), drop what
    /// waits in the inbox and is received now. When that is durable, call
    /// [`Repairs::committed`](super::Repairs::committed).
    Commit {
        /// The link to the peer.
        peer: PeerId,
        /// The repair that is committed.
        repair: RepairId,
        /// The entries and removals that this replica lacks.
        delta: D,
        /// The dots that the peer has received.
        received: DotSet,
        /// The newest of those dots in causal order.
        frontier: DotSet,
    },
    /// Store these entries of an unfinished repair, so that they need not be sent again.
    Stage(Vec<(Dot, Vec<u8>)>),
    /// Delete all entries of unfinished repairs.
    ClearStage,
    /// A peer has stored these records.
    Has {
        /// The link to the peer.
        peer: PeerId,
        /// The dots of its records.
        received: DotSet,
    },
    /// A peer has the table of retired replicas with this hash.
    SameTable {
        /// The link to the peer.
        peer: PeerId,
        /// The hash of the table.
        retired: u64,
    },
    /// The repair is over.
    Ended {
        /// The link to the peer.
        peer: PeerId,
        /// The method that made both equal, or `None` if the repair was given up.
        tier: Option<RepairTier>,
    },
    /// A repair with this peer exceeds the limits of one side. No repair is tried for a while.
    TooLarge {
        /// The link to the peer.
        peer: PeerId,
    },
    /// Both sides have the same dots and different data, or a checksum is wrong. The cause is faulty memory, disk or
    /// code.
    Diverged {
        /// The link to the peer.
        peer: PeerId,
    },
}
