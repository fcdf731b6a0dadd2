//! Limits how many bytes of large transfers are *in flight* on a shared socket: sent, but not yet confirmed by a pong.
//!
//! Taking turns is not enough: a keystroke would still wait behind all that lies in the buffers of systems and proxies. So a
//! ping follows each large piece, and the limit shrinks when the answers come late, as in LEDBAT (RFC 6817).
//!
//! Growing from the first limit would take a fast line several round trips. So the first full flight measures the line: its
//! answers come as far apart as its bytes took to pass.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

const FIRST_LIMIT: usize = 32 << 10;
/// So much may large transfers add to a round trip.
const DELAY_MAX: Duration = Duration::from_millis(100);
/// A client merges between its answers, which makes a line look slow. So the measured limit may add this much, until it shrinks.
const MEASURED_DELAY: Duration = Duration::from_millis(500);
/// The first flight raises the limit at most to this.
const MEASURED_LIMIT_MAX: usize = 1 << 20;
/// A busy client answers several pings at once, which makes any line look fast. Even then, a round trip grows only by this.
const MISTAKEN_DELAY_MAX: Duration = Duration::from_secs(3);

pub(super) struct Flight {
    pings: VecDeque<Ping>,
    /// The bytes in flight: those before the pings that have no answer yet.
    bytes: usize,
    limit: usize,
    /// The shortest round trip since the line was last empty.
    round_trip: Duration,
    /// No answer has come since the line was last empty.
    is_unanswered: bool,
    is_measured: bool,
}

struct Ping {
    at: Instant,
    bytes: usize,
    /// No other ping was waiting when it was sent, so its round trip includes no earlier flight.
    is_first: bool,
    /// Set for the ping that ends the first full flight: the bytes that were sent since that flight's first ping.
    measures: Option<usize>,
}

impl Default for Flight {
    fn default() -> Self {
        Self {
            pings: VecDeque::new(),
            bytes: 0,
            limit: FIRST_LIMIT,
            round_trip: Duration::ZERO,
            is_unanswered: true,
            is_measured: false,
        }
    }
}

impl Flight {
    pub(super) fn has_room(&self) -> bool {
        self.bytes <= self.limit
    }

    /// Records a ping that is sent behind `bytes` further bytes, which are in flight until its answer. The ping that
    /// fills the first flight is marked to measure the line.
    pub(super) fn ping(&mut self, bytes: usize, at: Instant) {
        self.bytes += bytes;
        self.is_unanswered |= self.pings.is_empty();
        let is_first_flight = self.is_unanswered && !self.is_measured && self.bytes >= FIRST_LIMIT;
        let measures = match self.pings.front() {
            Some(first) if is_first_flight => Some(self.bytes - first.bytes),
            _ => None,
        };
        self.is_measured |= measures.is_some();
        self.pings.push_back(Ping { at, bytes, is_first: self.pings.is_empty(), measures });
    }

    /// Handles the answer to the oldest ping. The limit shrinks if it came late, and grows if it came in time while at
    /// least half of the limit was in use. Returns `None` if no ping waits for an answer.
    pub(super) fn pong(&mut self, now: Instant) -> Option<()> {
        let ping = self.pings.pop_front()?;
        let took = now - ping.at;
        self.round_trip = if ping.is_first { took } else { took.min(self.round_trip) };
        if took > self.round_trip + DELAY_MAX {
            self.limit = self.limit.saturating_sub(ping.bytes / 2);
        } else if 2 * self.bytes >= self.limit {
            // While the added delay is far below `DELAY_MAX`, the limit grows fourfold in a round trip. Nearer to it,
            // the limit doubles.
            self.limit += ping.bytes * if took <= self.round_trip + DELAY_MAX / 4 { 3 } else { 1 };
        }

        if let Some(bytes) = ping.measures {
            self.limit = self.limit.max(self.measured_limit(bytes, took));
        }

        self.bytes -= ping.bytes;
        self.is_unanswered = false;
        Some(())
    }

    /// Estimates a limit from the first full flight, in which a ping behind `bytes` was answered after `took`. It is
    /// the bytes that the line carries in a round trip and [`MEASURED_DELAY`], capped in case the line only looked
    /// fast.
    fn measured_limit(&self, bytes: usize, took: Duration) -> usize {
        // This gives the bytes that the line carries in `time`, if `bytes` take `transfer_time`.
        let bytes_within = |time: Duration, transfer_time: Duration| {
            (bytes as u128 * time.as_micros() / transfer_time.as_micros().max(1)).min(MEASURED_LIMIT_MAX as u128)
                as usize
        };

        // The transfer took what the answer needed beyond a plain round trip. The cap assumes the slowest line that is
        // possible, on which the transfer took all of `took`.
        bytes_within(self.round_trip + MEASURED_DELAY, took - self.round_trip)
            .min(bytes_within(MISTAKEN_DELAY_MAX, took))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PIECE: usize = 8 << 10;
    const ROUND_TRIP: Duration = Duration::from_millis(80);

    /// Sends 768 KiB in simulated time, to a client that is busy at first. Returns when the last piece was sent, and the
    /// longest time that a small message would have waited in the line.
    fn transfer(mut flight: Flight, bytes_per_second: u32, busy_for: Duration) -> (Duration, Duration) {
        let mut pongs = VecDeque::new();
        let start = Instant::now();
        let mut now = start;
        let mut free_at = start;
        let mut waited = Duration::ZERO;
        for _ in 0..96 {
            while !flight.has_room() {
                now = pongs.pop_front().unwrap();
                flight.pong(now).unwrap();
            }
            flight.ping(PIECE, now);
            free_at = free_at.max(now) + Duration::from_secs(PIECE as u64) / bytes_per_second;
            pongs.push_back((free_at + ROUND_TRIP).max(start + busy_for));
            waited = waited.max(free_at - now);
        }
        (now - start, waited)
    }

    /// Returns a flight that skips the measurement, to compare with.
    fn unmeasured() -> Flight {
        Flight { is_measured: true, ..Flight::default() }
    }

    #[test]
    fn a_fast_line_takes_two_flights_in_place_of_three() {
        let flights = |flight| 1 + transfer(flight, 100_000_000, Duration::ZERO).0.as_millis() / ROUND_TRIP.as_millis();
        assert_eq!([flights(Flight::default()), flights(unmeasured())], [2, 3]);
    }

    #[test]
    fn measuring_delays_a_small_message_only_briefly_on_any_line() {
        for rate in [2_000, 15_000, 50_000, 200_000, 1_000_000, 5_000_000, 100_000_000] {
            let [waited, usual] = [Flight::default(), unmeasured()].map(|it| transfer(it, rate, Duration::ZERO).1);
            assert!(waited <= usual + MEASURED_DELAY + DELAY_MAX, "{rate} B/s: {waited:?} against {usual:?}");
            let busy_for = Duration::from_secs(FIRST_LIMIT as u64) / rate + ROUND_TRIP;
            let [waited, usual] = [Flight::default(), unmeasured()].map(|it| transfer(it, rate, busy_for).1);
            assert!(waited <= usual + MISTAKEN_DELAY_MAX, "{rate} B/s, a busy client: {waited:?} against {usual:?}");
        }
    }
}
