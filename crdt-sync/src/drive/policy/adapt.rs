//! Weaker reads under load.

use std::time::{Duration, Instant};

/// Thresholds of [load](super::Policies::note_load) at which reads switch to a weaker or a stronger level. Writes never
/// change.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Adapt {
    /// Above this load, reads start at the next fallback level.
    pub above: f64,
    /// Below this load, reads move back up one level.
    pub below: f64,
    /// The minimum time between two changes of level.
    pub dwell: Duration,
}

impl Adapt {
    pub(super) fn is_valid(&self) -> bool {
        self.below < self.above && (self.above - self.below).is_finite() && !self.dwell.is_zero()
    }
}

/// The level with which reads begin.
#[derive(Debug, Default)]
pub(super) struct Step {
    pub(super) at: usize,
    since: Option<Instant>,
}

impl Step {
    pub(super) fn follow(&mut self, adapt: &Adapt, levels: usize, load: f64, now: Instant) {
        if self.since.is_some_and(|since| now.saturating_duration_since(since) < adapt.dwell) {
            return;
        }
        if load > adapt.above && self.at + 1 < levels {
            *self = Self { at: self.at + 1, since: Some(now) };
        } else if load < adapt.below && self.at > 0 {
            *self = Self { at: self.at - 1, since: Some(now) };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::Chance;

    #[test]
    fn under_any_load_reads_keep_to_their_levels_and_their_dwell_and_return_to_the_top() {
        let mut chance = Chance::new(1);
        let mut bottoms = 0;
        for _ in 0..100_000 {
            let levels = 2 + (chance.draw() % 3) as usize;
            let dwell = Duration::from_secs(1 + chance.draw() % 4);
            let adapt = Adapt { above: 0.8, below: 0.5, dwell };
            let mut step = Step::default();
            let mut now = Instant::now();
            let mut changed = None;
            for _ in 0..12 {
                now += Duration::from_secs(chance.draw() % 3);
                let load = chance.pick(&[0.0, 0.5, 0.8, 0.9, 1.0, f64::INFINITY, f64::NAN]);
                let before = step.at;
                step.follow(&adapt, levels, load, now);
                assert!(step.at < levels, "the last level is the last one above the floor");
                if step.at != before {
                    assert!(step.at == before + 1 && load > 0.8 || step.at + 1 == before && load < 0.5);
                    assert!(changed.replace(now).is_none_or(|changed| now - changed >= dwell));
                }
            }

            bottoms += u32::from(step.at + 1 == levels);
            (1..levels as u32).for_each(|calm| step.follow(&adapt, levels, 0.0, now + calm * dwell));
            assert_eq!(step.at, 0);
        }
        assert!(bottoms > 10_000, "{bottoms}");
    }
}
