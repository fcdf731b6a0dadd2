//! Hybrid logical clocks: timestamps that follow causality. The caller passes in the time.

use core::fmt;

/// A hybrid logical timestamp: 48 bits of milliseconds, then a 16-bit counter (Kulkarni et al., *Logical Physical
/// Clocks*, 2014).
///
/// Two concurrent writes may have equal timestamps. Data types then break the tie by the dots of the writes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Timestamp(u64);

impl Timestamp {
    /// The greatest timestamp.
    pub const MAX: Self = Self(u64::MAX);

    /// Makes a timestamp from milliseconds and a counter. Milliseconds above 2⁴⁸ − 1, in the year 10889, are lowered to
    /// that.
    #[must_use]
    pub const fn new(ms: u64, counter: u16) -> Self {
        let ms = if ms > MS_MAX { MS_MAX } else { ms };
        Self(ms << 16 | counter as u64)
    }

    /// Reads the system's clock (feature `std`). A time before 1970 counts as 0.
    ///
    /// # Panics
    /// On `wasm32-unknown-unknown`, which has no clock. Pass the milliseconds to [`new`](Self::new) there.
    #[cfg(feature = "std")]
    #[must_use]
    pub fn now() -> Self {
        let elapsed = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
        Self::new(u64::try_from(elapsed.as_millis()).unwrap_or(MS_MAX), 0)
    }

    /// Returns the milliseconds.
    #[must_use]
    pub const fn ms(self) -> u64 {
        self.0 >> 16
    }

    /// Returns the counter, which orders events within one millisecond.
    #[must_use]
    pub const fn counter(self) -> u16 {
        self.0 as u16
    }

    /// Returns the next timestamp. The greatest one stays as it is.
    const fn next(self) -> Self {
        self.after(1)
    }

    /// Returns the timestamp that a clock reaches after so many ticks while the wall clock stands still. It saturates.
    pub(crate) const fn after(self, ticks: u64) -> Self {
        Self(self.0.saturating_add(ticks))
    }
}

const MS_MAX: u64 = (1 << 48) - 1;

impl fmt::Debug for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}ms+{}", self.ms(), self.counter())
    }
}

/// Writes the milliseconds and the counter, as in `1500ms+2`.
impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// A clock whose timestamps always increase, even if the wall clock stands still or jumps back. It also moves past the
/// timestamps of other replicas that it observes.
///
/// The clock reads no time itself: pass the wall clock's milliseconds to each call.
///
/// Another replica's clock may run far ahead. [`observe`](Self::observe) reports such a timestamp as [`Skew`] and does
/// not follow it. Merge the data that came with it anyway, or the replicas diverge.
///
/// ```
/// use crdt_core::{HybridClock, Timestamp};
///
/// let mut clock = HybridClock::new(500);
/// let first = clock.tick(1_000);
/// assert!(clock.tick(200) > first);                              // the wall clock jumped back
/// assert!(clock.observe(1_000, Timestamp::new(1_400, 7)).is_ok());
/// assert!(clock.tick(1_000) > Timestamp::new(1_400, 7));
/// assert_eq!(clock.observe(1_000, Timestamp::MAX).unwrap_err().by_ms, (1 << 48) - 1 - 1_000);
/// assert!(clock.tick(1_000) < Timestamp::new(1_401, 0));         // `MAX` was not followed
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct HybridClock {
    last: Timestamp,
    skew_ms_max: u64,
}

/// Writes the [last](HybridClock::last) timestamp.
impl fmt::Display for HybridClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.last, f)
    }
}

/// An observed timestamp is further ahead of the wall clock than allowed. The [`HybridClock`] did not change. Merge the
/// data that came with the timestamp anyway.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Skew {
    /// How far ahead the timestamp is, in milliseconds.
    pub by_ms: u64,
}

impl fmt::Display for Skew {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "timestamp is {} ms ahead of the wall clock", self.by_ms)
    }
}

impl core::error::Error for Skew {}

impl HybridClock {
    /// Makes a clock that follows timestamps up to `skew_ms_max` milliseconds ahead of the wall clock. 500 suits
    /// servers, 60 000 suits browsers.
    #[must_use]
    pub const fn new(skew_ms_max: u64) -> Self {
        Self { last: Timestamp::new(0, 0), skew_ms_max }
    }

    /// Makes a clock that continues after `last`, the value of [`last`](Self::last) that was stored before a restart.
    #[must_use]
    pub const fn resume(skew_ms_max: u64, last: Timestamp) -> Self {
        Self { last, skew_ms_max }
    }

    /// Returns the latest timestamp that was issued or followed. Store it for [`resume`](Self::resume).
    #[must_use]
    pub const fn last(&self) -> Timestamp {
        self.last
    }

    /// Issues a timestamp that is greater than all that were issued or followed before. If the counter of a millisecond
    /// is full, the timestamp is in the next millisecond.
    ///
    /// Only [`Timestamp::MAX`], in the year 10889, can be issued twice, as no timestamp is greater. A clock that limits
    /// its skew does not get there.
    pub fn tick(&mut self, wall_ms: u64) -> Timestamp {
        self.last = Timestamp::new(wall_ms, 0).max(self.last.next());
        self.last
    }

    /// Follows a timestamp of another replica: later calls of [`tick`](Self::tick) return greater ones.
    ///
    /// # Errors
    /// [`Skew`] if the timestamp is too far ahead of the wall clock. The clock does not change.
    pub fn observe(&mut self, wall_ms: u64, stamp: Timestamp) -> Result<(), Skew> {
        let by_ms = stamp.ms().saturating_sub(wall_ms);
        if by_ms > self.skew_ms_max {
            return Err(Skew { by_ms });
        }
        self.last = self.last.max(stamp);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stamps_rise_whatever_the_wall_clock_does() {
        let mut clock = HybridClock::new(500);
        let mut last = clock.tick(5);
        for wall_ms in [5, 5, 3_600_005, 4, 0, 7_200_000, u64::MAX, 1] {
            let stamp = clock.tick(wall_ms);
            assert!(stamp > last, "{stamp:?} after {last:?} at {wall_ms}");
            last = stamp;
        }
    }

    #[test]
    fn a_full_counter_runs_over_into_the_next_millisecond() {
        let mut clock = HybridClock::resume(500, Timestamp::new(10, u16::MAX));
        assert_eq!(clock.tick(10), Timestamp::new(11, 0));
    }

    #[test]
    fn a_far_future_stamp_does_not_drag_the_clock_along() {
        let mut clock = HybridClock::new(500);
        clock.tick(1_000);
        assert!(clock.observe(1_000, Timestamp::new(1_501, 0)).is_err());
        assert!(clock.observe(1_000, Timestamp::new(1_500, 0)).is_ok());
        assert_eq!(clock.last(), Timestamp::new(1_500, 0));
    }
}
