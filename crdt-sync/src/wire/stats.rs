//! Statistics of a replica.

use crate::model::Model;
use crate::primitives::{Event, RepairTier};
use crate::wire::Message;

/// The part of the protocol that a message belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Tier {
    /// The distribution of new edits: pushes, acknowledgements, and requests for missing records.
    Push,
    /// Repairs, which find and exchange what the pushes missed.
    Repair,
    /// Everything else: introductions, membership, and what other replicas are known to have.
    Control,
}

impl Tier {
    /// All tiers.
    pub const ALL: [Self; 3] = [Self::Push, Self::Repair, Self::Control];

    /// The tier of a message.
    #[must_use]
    pub fn of<S: Model>(message: &Message<S>) -> Self {
        match message {
            Message::Push(_)
            | Message::Have(_)
            | Message::Want(_)
            | Message::NotInLog(_)
            | Message::Prune(_)
            | Message::Graft(_) => Self::Push,
            Message::Hello(_)
            | Message::Same(_)
            | Message::Summary(_)
            | Message::Entries { .. }
            | Message::Cells { .. }
            | Message::LiveSet { .. }
            | Message::More { .. }
            | Message::Finish(_)
            | Message::Transfer(..)
            | Message::Done { .. }
            | Message::Cancel { .. } => Self::Repair,
            _ => Self::Control,
        }
    }
}

/// An amount of traffic.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Traffic {
    /// The number of messages.
    pub messages: u64,
    /// The bytes of their frames.
    pub bytes: u64,
}

/// How often a replica has reported something that must not happen. Each count should stay 0, so alert on any other.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Violations {
    /// See [`Event::Diverged`].
    pub diverged: u64,
    /// See [`Event::Equivocation`].
    pub equivocation: u64,
    /// See [`Event::IdentityLost`].
    pub identity_lost: u64,
    /// See [`Event::RolledBack`] and `Event::Reissued`.
    pub rolled_back: u64,
}

impl Violations {
    /// The sum of all counts.
    #[must_use]
    pub fn total(&self) -> u64 {
        self.diverged + self.equivocation + self.identity_lost + self.rolled_back
    }

    pub(crate) fn count(&mut self, event: &Event) {
        match event {
            Event::Diverged { .. } => self.diverged += 1,
            Event::Equivocation(_) => self.equivocation += 1,
            Event::IdentityLost { .. } => self.identity_lost += 1,
            Event::RolledBack { .. } => self.rolled_back += 1,
            Event::Reissued { .. } => self.rolled_back += 1,
            _ => {}
        }
    }
}

/// Statistics of a replica: counts since it was opened, and its current memory use.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Stats {
    /// Sent messages, by [`Tier`]; see [`sent_by`](Self::sent_by).
    pub sent: [Traffic; 3],
    /// Received messages, by [`Tier`], without refused frames; see [`received_by`](Self::received_by).
    pub received: [Traffic; 3],
    /// Records that were pushed. A record that was pushed to several peers counts once for each.
    pub records_pushed: u64,
    /// Records that arrived for the first time.
    pub records_fresh: u64,
    /// Records that arrived again.
    pub records_repeated: u64,
    /// Messages that were not sent because their frames would have been too large. A repair delivers their content.
    pub frames_too_large: u64,
    /// Frames that were refused.
    pub frames_refused: u64,
    /// Records that were not pushed because the link or the disk was too slow. A repair delivers them.
    pub pushes_dropped: u64,
    /// Received records that were dropped because too many were waiting for earlier edits. They are sent again.
    pub parked_dropped: u64,
    /// Successful repairs, by [`RepairTier`]; see [`repairs_by`](Self::repairs_by).
    pub repairs: [u64; 5],
    /// Repairs that were cancelled.
    pub repairs_failed: u64,
    /// Events that report a broken promise.
    pub violations: Violations,
    /// Received records that wait for earlier edits at the moment.
    pub parked_records: usize,
    /// The highest value of `parked_records` so far.
    pub parked_records_max: usize,
    /// The bytes of the waiting records.
    pub parked_bytes: usize,
    /// The bytes of records in the log.
    pub log_bytes: usize,
    /// The bytes of messages to peers that wait for the disk.
    pub held_bytes: usize,
}

impl Stats {
    /// Counts a message that was sent in `bytes` bytes, and the records in it.
    pub(crate) fn sent<S: Model>(&mut self, message: &Message<S>, bytes: usize) {
        let traffic = &mut self.sent[Tier::of(message) as usize];
        traffic.messages += 1;
        traffic.bytes += bytes as u64;
        if let Message::Push(records) = message {
            self.records_pushed += records.len() as u64;
        }
    }

    /// Counts a message that was received in `bytes` bytes.
    pub(crate) fn received<S: Model>(&mut self, message: &Message<S>, bytes: usize) {
        let traffic = &mut self.received[Tier::of(message) as usize];
        traffic.messages += 1;
        traffic.bytes += bytes as u64;
    }

    pub(crate) fn repaired(&mut self, tier: RepairTier) {
        self.repairs[tier as usize] += 1;
    }

    /// The messages sent for one part of the protocol.
    #[must_use]
    pub fn sent_by(&self, tier: Tier) -> Traffic {
        self.sent[tier as usize]
    }

    /// The messages received for one part of the protocol.
    #[must_use]
    pub fn received_by(&self, tier: Tier) -> Traffic {
        self.received[tier as usize]
    }

    /// The number of successful repairs that used this method.
    #[must_use]
    pub fn repairs_by(&self, tier: RepairTier) -> u64 {
        self.repairs[tier as usize]
    }
}
