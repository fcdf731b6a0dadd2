//! The state that repairs keep for one link, from one repair to the next.

use std::collections::VecDeque;

use crdt_core::clocks::DotSet;

use crate::primitives::schedule::Allowance;
use crate::primitives::{Plan, Steady};
use crate::wire::RepairId;

/// The number of finished repairs whose ids are remembered. A duplicate frame is not later than that.
const OVER_KEPT: usize = 16;

/// The state of one link that outlives a single repair.
#[derive(Clone, Debug)]
pub(super) struct Link {
    /// The dots that both sides had received after the last repairs, by hash, the newest first. A summary may name one
    /// as its base and leave its dots out. There are two, as the message that ends a repair may be lost.
    agreed: VecDeque<(u64, DotSet)>,
    /// The dots that the opener of this repair had received before it merged the answer from here.
    pub(super) had: Option<(RepairId, DotSet)>,
    /// The least thorough method that the next repair may use. It is raised after a failure. `Plan::Ask` allows any.
    pub(super) min_plan: Plan,
    /// The salt for the key of sketches. It changes after a checksum was wrong.
    pub(super) salt: u64,
    /// The newest repairs that the peer opened and that are over here. A Hello that comes twice is answered once,
    /// because two answers under one id would be taken for one.
    over: VecDeque<RepairId>,
    /// The size and the hash of the table of retired replicas that the peer last reported.
    pub(super) retired: Option<(u64, u64)>,
    /// Until this time no repair is tried, because the last one exceeded the limits.
    resting: Option<Steady>,
    /// One end only reads, so a repair ends when that end has what the other one has.
    pub(super) one_way: bool,
    /// How many entries the peer had kept when it was last sent only a part.
    pub(super) kept: Option<u64>,
    /// Whether transfers are possible: the link is a stream, and the peer supports them.
    pub(super) is_paced: bool,
    /// The other end is not trusted with memory, and no quota limits it.
    pub(super) is_bounded: bool,
    /// Somebody waits for the first repair, so it spends bytes to save round trips.
    pub(super) saves_trips: bool,
    /// The next Hello leaves before the peer has named its limits, with a summary of at most so many bytes.
    pub(super) first_summary_bytes_max: Option<usize>,
    /// The entries that a transfer has just brought to the peer's stage, as far as they are still live.
    pub(super) given: DotSet,
    /// How many transfers or parts the peer was sent since the last repair that succeeded.
    pub(super) transfers: u32,
    /// A transfer from the peer has begun, and no repair has succeeded since.
    pub(super) needs_stage: bool,
    /// Limits the rate of the peer's Hellos.
    pub(super) hellos: Allowance,
    /// When the link came up.
    pub(super) since: Steady,
    /// How often in a row the peer has lost its permit for being silent or slow.
    pub(super) permits_wasted: u32,
}

impl Link {
    pub(super) fn new(now: Steady) -> Self {
        Self {
            agreed: VecDeque::new(),
            had: None,
            min_plan: Plan::Ask,
            salt: 0,
            over: VecDeque::new(),
            retired: None,
            resting: None,
            one_way: false,
            kept: None,
            is_paced: false,
            is_bounded: false,
            saves_trips: false,
            first_summary_bytes_max: None,
            given: DotSet::new(),
            transfers: 0,
            needs_stage: false,
            hellos: Allowance::new(now),
            since: now,
            permits_wasted: 0,
        }
    }

    /// Resets what failed or partial repairs have left behind, after one has succeeded. The first repair is over then,
    /// so `saves_trips` ends too.
    pub(super) fn succeed(&mut self) {
        self.min_plan = Plan::Ask;
        self.permits_wasted = 0;
        self.saves_trips = false;
        self.given = DotSet::new();
        self.transfers = 0;
        self.needs_stage = false;
    }

    /// Remembers the dots that both sides have received, as a base for later summaries.
    pub(super) fn agree(&mut self, hash: u64, received: DotSet) {
        if self.newest().is_none_or(|(newest, _)| newest != hash) {
            self.agreed.push_front((hash, received));
            self.agreed.truncate(2);
        }
    }

    pub(super) fn forget_agreed(&mut self) {
        self.agreed.clear();
    }

    /// Suspends repairs on this link until then.
    pub(super) fn rest(&mut self, until: Steady) {
        self.resting = Some(until);
    }

    pub(super) fn is_resting(&self, now: Steady) -> bool {
        self.resting.is_some_and(|until| now < until)
    }

    /// Remembers that a repair which the peer opened is over.
    pub(super) fn end(&mut self, repair: RepairId) {
        self.over.push_front(repair);
        self.over.truncate(OVER_KEPT);
    }

    pub(super) fn is_over(&self, repair: RepairId) -> bool {
        self.over.contains(&repair)
    }

    /// Returns the newest base for a summary, with its hash.
    pub(super) fn newest(&self) -> Option<(u64, &DotSet)> {
        self.agreed.front().map(|(hash, dots)| (*hash, dots))
    }

    /// Returns the base with this hash, if it is still remembered.
    pub(super) fn agreed(&self, hash: u64) -> Option<&DotSet> {
        self.agreed.iter().find(|(other, _)| *other == hash).map(|(_, dots)| dots)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_two_agreed_sets_are_known() {
        let mut link = Link::new(Steady(0));
        for hash in 1..=3 {
            link.agree(hash, DotSet::new());
        }
        assert_eq!(link.newest().map(|(hash, _)| hash), Some(3));
        assert!(link.agreed(2).is_some() && link.agreed(1).is_none());
    }
}
