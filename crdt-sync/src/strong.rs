//! One order where it is needed: a majority of the voters gives each slot to one record.
//!
//! ```text
//!   slot 1 ── slot 2 ── slot 3 ── …          each is one record, and comes after the one before it
//!                         ▲
//!   Prepare ──► voters ── Promise ──► most of them: the proposer may offer a record
//!   Accept  ──► voters ── Accepted ─► most of them: the record is chosen, for ever
//! ```
//! Each slot is decided by Paxos (Lamport, *The Part-Time Parliament*, 1998). A promise holds for all slots that follow, so
//! a proposer that was promised once offers one record after the other, each in one round trip.
//!
//! A chosen record is a record like all others: it is pushed, logged and repaired. It was written in the name of the *group*,
//! an id that belongs to the scope, and the number of its first dot says which slot it has. So there is no second log, and
//! nobody has to catch up in another way than by a repair.
//!
//! | file | |
//! |---|---|
//! | `slot.rs` | a voter: what it has promised and accepted, which it must never forget |
//! | `propose.rs` | a proposer: what others have promised and accepted |
//! | `row.rs` | the vote as it lies in the store |
//! | `wire/slot.rs` | what they say to each other |
//! | `voters.rs` | how other voters take over |
//! | `model.rs` | all that can happen to three voters, for tests |
//!
//! Nothing here knows of links, clocks or disks. `replica/order.rs` has those.

#[cfg(test)]
mod model;
mod propose;
mod row;
mod slot;
mod voters;

pub(crate) use propose::Seat;
pub(crate) use slot::Vote;
pub(crate) use voters::{Claim, Handover};

pub use voters::Electorate;

use crdt_core::ReplicaId;

use crate::primitives::Config;

/// What a voter knows when it votes.
#[derive(Clone, Copy)]
pub(crate) struct Here<'h> {
    pub(crate) config: &'h Config,
    pub(crate) me: ReplicaId,
    /// The last dot of the group that is here. The slot after it is open.
    pub(crate) at: u64,
}

impl Here<'_> {
    pub(crate) fn voters(&self) -> &[ReplicaId] {
        self.config.voters.as_ref().map_or(&[], |voters| voters.ids())
    }

    /// Returns how many voters decide a slot. Without voters it is `usize::MAX`, which no count reaches. Tests can
    /// inject a fault that lowers it, to show that the checks notice.
    pub(crate) fn majority(&self) -> usize {
        let majority = self.config.voters.as_ref().map_or(usize::MAX, crate::primitives::Voters::majority);
        if faulty!(self.config, MinorityDecides) { majority - 1 } else { majority }
    }

    /// So many others have one in each majority that this voter was part of.
    pub(crate) fn others_to_recover(&self) -> usize {
        let voters = self.voters().len();
        voters + 1 - (voters / 2 + 1)
    }
}
