//! How its holder counts the time of a lease, and how those count it who wait.

use std::collections::VecDeque;
use std::time::{Duration, Instant, SystemTime};

use super::Holder;
use crate::primitives::Steady;

/// How long a holder may take the lease for its own.
#[derive(Debug)]
pub(super) struct Term {
    since: Moment,
    lasts: Duration,
    is_over: bool,
}

impl Term {
    pub(super) fn new(since: Moment, lasts: Duration) -> Self {
        Self { since, lasts, is_over: false }
    }

    /// Whether it still lasts. Once it does not, it never does again, whatever a wall clock shows later.
    pub(super) fn is_on(&mut self, now: Moment) -> bool {
        self.is_over |= self.since.is_past(self.lasts, now);
        !self.is_over
    }

    /// It was renewed. One that was over by then may be somebody else's next.
    pub(super) fn renew(&mut self, since: Moment) {
        if self.is_on(Moment::now()) {
            self.since = since;
        }
    }

    pub(super) fn end(&mut self) {
        self.is_over = true;
    }

    pub(super) fn third(&self) -> Duration {
        self.lasts / 3
    }
}

/// A moment by both clocks: a steady clock may stand still while the machine sleeps.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment(Instant, SystemTime);

/// How far a wall clock may be set forward without ending a lease, at most.
const SET_FORWARD: Duration = Duration::from_secs(1);

impl Moment {
    pub(super) fn now() -> Self {
        Self(Instant::now(), crate::drive::core::wall::now())
    }

    fn is_past(self, lasts: Duration, now: Self) -> bool {
        // Who waits for the lease waits a tenth longer, and no more.
        let by_wall = lasts + SET_FORWARD.min(lasts / 10);
        // Set back, the wall clock says nothing.
        now.0 - self.0 >= lasts || now.1.duration_since(self.1).is_ok_and(|wall| wall >= by_wall)
    }
}

/// Holders that this node saw in the data, each since when it has said nothing new: the longest silence comes first. It
/// outlasts the calls that looked. So a holder that died is found out, though no call waits for as long as its lease lasts.
#[derive(Debug, Default)]
pub(crate) struct Seen(VecDeque<(Holder, Steady)>);

/// A node that waits for more leases at a time finds out late who has died.
const SEEN_MAX: usize = 4_096;

impl Seen {
    /// Since when this holder has said nothing new, if it is what the data shows now. A holder never says the same again.
    pub(super) fn since(&mut self, holder: &Holder, now: Steady) -> Steady {
        if let Some((_, since)) = self.0.iter().find(|(seen, _)| seen == holder) {
            return *since;
        }
        self.0.retain(|(seen, _)| seen.key != holder.key);
        if self.0.len() == SEEN_MAX {
            self.0.pop_front();
        }
        self.0.push_back((holder.clone(), now));
        now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(start: Moment, steady: u64, wall: u64) -> Moment {
        Moment(start.0 + Duration::from_secs(steady), start.1 + Duration::from_secs(wall))
    }

    /// Its holder had given it back by then, and another one had it.
    #[test]
    fn a_term_that_was_over_stays_over_when_the_wall_clock_is_put_right() {
        let start = Moment::now();
        let mut term = Term::new(start, Duration::from_mins(1));
        assert!(term.is_on(at(start, 20, 20)));
        assert!(!term.is_on(at(start, 20, 3_620)));
        assert!(!term.is_on(at(start, 25, 25)));
    }

    #[test]
    fn a_machine_that_slept_has_no_lease_when_the_next_one_may_have_it() {
        let start = Moment::now();
        let mut term = Term::new(start, Duration::from_millis(2_700));
        assert!(!term.is_on(at(start, 1, 3)));
    }

    #[test]
    fn silence_is_counted_until_the_holder_says_something_new() {
        let mut seen = Seen::default();
        let holder = |key, renewed| Holder { replica: crdt_core::ReplicaId::from_u128(1), key, renewed, lasts_ms: 600 };
        assert_eq!([1, 5].map(|now| seen.since(&holder(7, 0), Steady(now))), [Steady(1); 2]);
        assert_eq!([6, 9].map(|now| seen.since(&holder(7, 1), Steady(now))), [Steady(6); 2]);
        assert_eq!(seen.0.len(), 1);
        (0..2 * SEEN_MAX as u64).for_each(|key| _ = seen.since(&holder(key, 0), Steady(10)));
        assert_eq!(seen.0.len(), SEEN_MAX);
    }
}
