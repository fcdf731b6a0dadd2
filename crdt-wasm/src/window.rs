//! Limits how far a document's own edits may run ahead of the other replicas.
//!
//! The rule is that of `Config::window`. That option would refuse a write in the middle of a batch, because each write is
//! an edit of the replica. Here only the first write of a batch can be refused, so the window never cuts one in half.
//!
//! The window is full when `writes_max` own writes are unconfirmed.

use crdt_sync::Ack;
use crdt_sync::crdt_core::clocks::DotSet;
use crdt_sync::sans_io::{Call, Outcome};

use crate::replica::Doc;

const ASK_AGAIN_MS: u64 = 5_000;

pub(crate) struct Window {
    writes_max: u64,
    /// The writes of this device that nobody had confirmed when the document was opened. It may have another id by now.
    earlier: DotSet,
    /// The own writes that most voters have confirmed.
    confirmed: DotSet,
    /// The question that they have not answered yet, and what it is about.
    asked: Option<(Call, DotSet)>,
}

impl Window {
    pub(crate) fn new(writes_max: u64, earlier: DotSet) -> Self {
        Self { writes_max, earlier, confirmed: DotSet::new(), asked: None }
    }

    /// Takes the answer to a call, and says whether the call was the window's own.
    pub(crate) fn takes(&mut self, call: Call, outcome: &Outcome) -> bool {
        let Some((_, dots)) = self.asked.take_if(|(asked, _)| *asked == call) else { return false };
        if matches!(outcome, Outcome::Acked(_)) {
            self.confirmed = dots;
        }
        true
    }
}

impl Doc {
    pub(crate) fn is_window_full(&self) -> bool {
        self.window.as_ref().is_some_and(|window| self.unconfirmed(window) >= window.writes_max)
    }

    /// Returns the dots that count against the window: this replica's own, and the earlier ones of this device.
    fn written(&self) -> DotSet {
        let mut own = self.replica.written();
        if let Some(window) = &self.window {
            own.union_with(&window.earlier.intersection(self.replica.received()));
        }
        own
    }

    /// Counts the own writes that are not confirmed. Without voters, these are the writes that the slowest active peer
    /// lacks. With voters, they are those that a majority is not known to have.
    fn unconfirmed(&self, window: &Window) -> u64 {
        let own = self.written();
        let lacking = |known: &DotSet| own.difference(known).len();

        // The other permanent replicas, each with those of the own writes that it is known to have on disk.
        let others = self.replica.active_among(&own).filter(|(id, _)| *id != self.replica.id());
        let Some(voters) = &self.replica.config().voters else {
            return others.map(|(_, known)| lacking(&known)).max().unwrap_or(0);
        };

        // Count what each voter is known to have, and not only the answers to `move_window`. The store remembers the
        // former over a restart.
        let mut lacked_by_voter: Vec<u64> =
            others.filter(|(id, _)| voters.contains(*id)).map(|(_, has)| lacking(&has)).collect();
        // If this replica is a voter itself, it lacks none.
        lacked_by_voter.extend(self.replica.votes().then_some(0));

        // Take the smallest count that a majority of the voters does not exceed, or that of their last answer to
        // `move_window` if it is lower.
        let covers_majority =
            |bound: &u64| lacked_by_voter.iter().filter(|one| *one <= bound).count() >= voters.majority();
        lacked_by_voter.iter().copied().filter(covers_majority).fold(lacking(&window.confirmed), u64::min)
    }

    /// Asks the voters to confirm new writes, one question at a time. Voters behind a relay say nothing unless they are asked.
    pub(crate) fn move_window(&mut self) {
        let is_due = |window: &Window| window.asked.is_none() && self.unconfirmed(window) > 0;
        // The question would close the record in the middle of a batch.
        if self.before.is_some() || self.replica.config().voters.is_none() || !self.window.as_ref().is_some_and(is_due)
        {
            return;
        }
        let own = self.written();
        let call = self.replica.acknowledge(&own, Ack::Majority, self.by(ASK_AGAIN_MS), self.now);
        if let (Ok(call), Some(window)) = (call, &mut self.window) {
            window.asked = Some((call, own));
        }
        self.settle();
        self.write_events();
    }
}
