//! Whose record the leader offers next.
//!
//! A caller makes its record after it has seen the last one. So the caller next to the leader always comes first, and the
//! others would starve. The leader therefore takes who was passed first, and waits a moment for that one.

use core::time::Duration;

use crate::primitives::Steady;

/// After one pass, most callers find that they have nothing to commit any more. So the leader waits only briefly.
const BRIEF: Duration = Duration::from_millis(10);
/// After this many passes in a row it waits long.
const PASSED_MAX: u32 = 2;
/// The long wait: as long as a message may take there and back.
const LONG: Duration = Duration::from_millis(300);
/// A caller that came too late is awaited only once in so many passes, or one that is far away would stop all others.
const LATE_EVERY: u32 = 3;
const CALLERS_MAX: usize = 256;

#[derive(Default)]
pub(super) struct Turns {
    /// Those whose last record was passed, the latest last.
    passed: Vec<Passed>,
    brief: Wait,
    long: Wait,
}

/// All callers share one wait in a slot, so many of them hold it up no longer than one does.
#[derive(Default)]
struct Wait {
    slot: u64,
    until: Steady,
}

impl Wait {
    /// Returns when the wait in this slot ends. The first one to ask decides.
    fn end_in(&mut self, slot: u64, until: Steady) -> Steady {
        if self.slot != slot {
            *self = Self { slot, until };
        }
        self.until
    }
}

#[derive(Default)]
struct Passed {
    caller: u32,
    times: u32,
    /// The slot that it has lost first: its place in the line.
    since: u64,
    /// The slot that it has lost last. A record may come by several ways, and counts once.
    lost: u64,
    awaited_until: Steady,
}

impl Turns {
    /// Notes that a caller has lost the slot `lost` with a record that arrived at `came`, and sets how long the leader
    /// waits for its next record, for the slot `open`. Returns false if this loss was known.
    pub(super) fn pass(&mut self, caller: u32, lost: u64, came: Steady, open: u64, now: Steady) -> bool {
        let mut one = self.take(caller).unwrap_or(Passed { caller, since: lost, ..Passed::default() });
        let is_new = one.lost < lost;
        if is_new {
            one.lost = lost;
            one.times = one.times.saturating_add(1);

            // The wait is brief until the caller has lost `PASSED_MAX` slots in a row, and long then. `more` counts the
            // losses after that. The caller gets the long wait again if its record came within the last wait, and
            // otherwise only at every `LATE_EVERY`th loss.
            match one.times.checked_sub(PASSED_MAX) {
                None => one.awaited_until = self.brief.end_in(open, now + BRIEF),
                Some(more) if more.is_multiple_of(LATE_EVERY) || came < one.awaited_until => {
                    one.awaited_until = self.long.end_in(open, now + LONG);
                }
                Some(_) => {}
            }
        }

        if self.passed.len() == CALLERS_MAX {
            self.passed.remove(0);
        }

        self.passed.push(one);
        is_new
    }

    /// Forgets a caller that has had its turn, or has given up.
    pub(super) fn end(&mut self, caller: u32) {
        self.take(caller);
    }

    fn take(&mut self, caller: u32) -> Option<Passed> {
        let at = self.passed.iter().position(|one| one.caller == caller)?;
        Some(self.passed.remove(at))
    }

    /// Chooses among the records of these callers, the first of equals. None while an earlier one is awaited.
    pub(super) fn choose<T>(&self, records: impl Iterator<Item = (u32, T)>, now: Steady) -> Option<T> {
        let since = |caller| self.passed.iter().find(|one| one.caller == caller).map_or(u64::MAX, |one| one.since);
        let ranked = records.map(|(caller, record)| (since(caller), record));
        let (first, record) = ranked.min_by_key(|(since, _)| *since)?;
        self.passed.iter().all(|one| one.since >= first || one.awaited_until <= now).then_some(record)
    }

    /// Returns when the next wait ends.
    pub(super) fn due(&self, now: Steady) -> Option<Steady> {
        self.passed.iter().map(|one| one.awaited_until).filter(|until| *until > now).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_caller_that_was_passed_once_is_awaited_briefly() {
        let mut turns = Turns::default();
        assert_eq!([0, 5].map(|now| turns.pass(1, 1, Steady(now), 2, Steady(now))), [true, false]);
        assert_eq!([9, 10].map(|now| turns.choose([(0, ())].into_iter(), Steady(now))), [None, Some(())]);
    }

    #[test]
    fn a_slow_decision_costs_a_punctual_caller_nothing() {
        let mut turns = Turns::default();
        assert!((1..=2).all(|lost| turns.pass(1, lost, Steady(0), lost + 1, Steady(0))));
        turns.pass(1, 3, Steady(10), 4, Steady(5_000));
        assert_eq!(turns.choose([(0, ())].into_iter(), Steady(5_001)), None);
    }

    #[test]
    fn made_up_callers_cost_one_wait_in_a_slot_and_bounded_memory() {
        let mut turns = Turns::default();
        for caller in 1..400 {
            let now = Steady(caller.into());
            assert!((1..=2).all(|lost| turns.pass(caller, lost, now, 3, now)));
            assert_eq!(turns.choose([(0, ())].into_iter(), now).is_some(), now >= Steady(1) + LONG);
        }
        assert_eq!(turns.passed.len(), CALLERS_MAX);
    }
}
