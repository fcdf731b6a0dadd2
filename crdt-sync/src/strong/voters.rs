//! The rules for changing the voters. `replica/voting.rs` and `replica/order/change.rs` apply them.
//!
//! ```text
//!   old voters ── Seal ──► sealed ── handover ── Activate ──► new voters
//!                            └────── time is over ── Unseal ──► old voters
//! ```
//! Each step is a commit of the old voters, and raises the *revision* by one. Four rules make a change safe:
//!
//! 1. The steps lie in the state. So the voters of a slot follow from the slots before it, however those arrived.
//! 2. A question names a revision, and a voter answers only for its own.
//! 3. A sealed replica completes no acknowledgement and no quorum read.
//! 4. Activate comes after everything that a majority of sealed voters has.
//!
//! An acknowledged edit was at a majority before any of them was sealed (2, 3). So it is a cause of Activate (4), and
//! every replica that knows the new voters has it.
//!
//! The scheme is "stop, transfer, start" of Lamport, Malkhi and Zhou, *Reconfiguring a State Machine* (2010).

mod claim;
mod field;
mod handover;
#[cfg(test)]
mod model;

pub(crate) use claim::Claim;
pub(crate) use handover::Handover;

use crate::primitives::{Config, Voters};

/// The voters of a scope, as far as one replica knows.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub struct Electorate {
    /// The founding voters have revision 0. The start and the end of a change each add one. Replicas with the same
    /// revision have the same voters.
    pub revision: u32,
    /// The replicas that vote.
    pub voters: Voters,
    /// The replicas that are about to take over, while a change is under way.
    pub next: Option<Voters>,
}

impl Electorate {
    pub(crate) fn founding(voters: Voters) -> Self {
        Self { revision: 0, voters, next: None }
    }

    pub(crate) fn is_sealed(&self) -> bool {
        self.next.is_some()
    }

    /// Names this revision in questions.
    pub(crate) fn stamp(&self) -> u32 {
        self.voters.hash().wrapping_add(self.revision)
    }

    /// Whether a voter at this revision may answer a question with that stamp.
    pub(crate) fn answers(&self, stamp: u32, config: &Config) -> bool {
        stamp == self.stamp()
            || faulty!(config, SealedTooLate) && self.is_sealed() && stamp.wrapping_add(1) == self.stamp()
            || faulty!(config, UnsealedCounted) && !self.is_sealed() && stamp.wrapping_sub(1) == self.stamp()
    }

    /// Whether the answers of so many voters complete an acknowledgement or a read.
    pub(crate) fn is_quorum(&self, answers: usize) -> bool {
        !self.is_sealed() && answers >= self.voters.majority()
    }

    pub(crate) fn seal(&self, next: Voters) -> Self {
        Self { next: Some(next), ..self.unseal() }
    }

    pub(crate) fn activate(&self) -> Self {
        Self { voters: self.next.as_ref().unwrap_or(&self.voters).clone(), ..self.unseal() }
    }

    pub(crate) fn unseal(&self) -> Self {
        Self { revision: self.revision.wrapping_add(1), voters: self.voters.clone(), next: None }
    }
}
