//! Whether calls get what their policy wants, and soon enough.

use std::collections::VecDeque;
use std::time::Duration;

use super::Pattern;
use crate::primitives::Level;

/// An SLA is judged by so many of the latest calls. A good year must not hide a bad hour.
const RECENT: usize = 1_000;

/// A service-level target for a rule: the percentage of calls that must fully meet the policy within a given time. The
/// target does not affect how calls run.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Sla {
    /// A call that takes longer is late.
    pub within: Duration,
    /// The share of the last 1,000 calls, such as 99.5.
    pub percent: f64,
}

impl Sla {
    pub(super) fn is_valid(&self) -> bool {
        !self.within.is_zero() && self.percent > 0.0 && self.percent <= 100.0
    }
}

/// What became of the calls of one rule. Each call that has ended counts once.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Report {
    /// What the rule is about.
    pub pattern: Pattern,
    /// The level with which reads begin under the present load.
    pub level: Level,
    /// Calls that fully met the policy. This includes writes whose closure returned an error.
    pub met: u64,
    /// Calls that got all, but later than the SLA allows.
    pub late: u64,
    /// Calls that succeeded with less.
    pub weaker: u64,
    /// Calls that failed.
    pub failed: u64,
    /// Whether enough of the last 1,000 calls were met. True without an SLA.
    pub keeps_sla: bool,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Verdict {
    Met,
    Late,
    Weaker,
    Failed,
}

impl Verdict {
    pub(super) fn of(is_full: Option<bool>, took: Duration, sla: Option<Sla>) -> Self {
        match is_full {
            Some(true) if sla.is_some_and(|sla| took > sla.within) => Self::Late,
            Some(true) => Self::Met,
            Some(false) => Self::Weaker,
            None => Self::Failed,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Counts {
    by_verdict: [u64; 4],
    recent: VecDeque<Verdict>,
    recently_met: usize,
}

impl Counts {
    /// Says whether the SLA has broken with this call.
    pub(super) fn add(&mut self, verdict: Verdict, sla: Option<Sla>) -> bool {
        let was_kept = self.keeps(sla);
        self.by_verdict[verdict as usize] += 1;
        if self.recent.len() == RECENT {
            self.recently_met -= usize::from(self.recent.pop_front() == Some(Verdict::Met));
        }
        self.recent.push_back(verdict);
        self.recently_met += usize::from(verdict == Verdict::Met);
        was_kept && !self.keeps(sla)
    }

    fn keeps(&self, sla: Option<Sla>) -> bool {
        let percent = (100 * self.recently_met) as f64 / self.recent.len() as f64;
        self.recent.is_empty() || sla.is_none_or(|sla| percent >= sla.percent)
    }

    pub(super) fn report(&self, pattern: Pattern, level: Level, sla: Option<Sla>) -> Report {
        let [met, late, weaker, failed] = self.by_verdict;
        Report { pattern, level, met, late, weaker, failed, keeps_sla: self.keeps(sla) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drive::policy::on;
    use crate::sim::Chance;

    #[test]
    fn the_counters_equal_a_naive_count() {
        let sla = Some(Sla { within: Duration::from_millis(10), percent: 90.0 });
        let mut chance = Chance::new(2);
        let mut counts = Counts::default();
        let mut calls = Vec::new();
        let mut was_kept = true;
        let mut breaks = 0;
        for number in 0..2_500 {
            let is_bad_hour = number % 1_500 >= 400 && number % 1_500 < 600;
            let any = (chance.pick(&[Some(true), Some(false), None]), chance.pick(&[10, 11]));
            let (is_full, ms) = if is_bad_hour { any } else { (Some(true), 10) };
            let has_broken = counts.add(Verdict::of(is_full, Duration::from_millis(ms), sla), sla);
            calls.push((is_full, ms));
            let recent = &calls[calls.len().saturating_sub(1_000)..];
            let is_kept = recent.iter().filter(|call| **call == (Some(true), 10)).count() * 10 >= recent.len() * 9;
            assert_eq!((counts.keeps(sla), has_broken), (is_kept, was_kept && !is_kept), "call {number}");
            was_kept = is_kept;
            breaks += u32::from(has_broken);
        }

        let count =
            |is_full, ms: &[u64]| calls.iter().filter(|call| call.0 == is_full && ms.contains(&call.1)).count() as u64;
        let Report { met, late, weaker, failed, .. } = counts.report(on("*"), Level::eventual(), sla);
        assert_eq!((met, late), (count(Some(true), &[10]), count(Some(true), &[11])));
        assert_eq!((weaker, failed), (count(Some(false), &[10, 11]), count(None, &[10, 11])));
        assert!(breaks >= 2, "it broke, was kept again, and broke again");
    }
}
