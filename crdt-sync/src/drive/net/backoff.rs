//! How long to wait before the next attempt to connect.

use std::io;
use std::time::{Duration, Instant};

use crate::drive::core::random::random;
use crate::drive::core::refusal::Refusal;

const SHORTEST: Duration = Duration::from_millis(100);
/// While the other end is down, so that clients are back soon after it.
const LONGEST: Duration = Duration::from_secs(5);
/// While this end is over a limit of the server.
const LIMITED_LONGEST: Duration = Duration::from_secs(30);
/// A link that lived this long was a good one.
const GOOD_AFTER: Duration = Duration::from_secs(10);
/// After bad frames: somebody has to mend something before it gets better.
const STRUCK: Duration = Duration::from_secs(2);
const STRUCK_LONGEST: Duration = Duration::from_mins(10);
/// After a refused token, if the next one is new.
const RENEWED_LONGEST: Duration = Duration::from_mins(1);
/// Where the two do not fit, until one of them was changed.
const INCOMPATIBLE: Duration = Duration::from_mins(10);

/// Doubles with each attempt that failed, up to five seconds; longer after a refusal.
#[derive(Debug)]
pub(crate) struct Backoff {
    next: Duration,
    attempt: Instant,
    is_renewing: bool,
}

impl Backoff {
    pub(crate) fn new() -> Self {
        Self { next: SHORTEST, attempt: Instant::now(), is_renewing: false }
    }

    /// Sets whether each attempt shows a new token.
    #[cfg(feature = "websocket")]
    pub(super) fn renewing(self, is_renewing: bool) -> Self {
        Self { is_renewing, ..self }
    }

    /// An attempt begins.
    pub(crate) fn begin(&mut self) {
        self.attempt = Instant::now();
    }

    /// Returns how long to wait after an attempt that has ended with this result, and doubles the wait for the next
    /// time. The refusal in an error, if there is one, sets the shortest and the longest wait.
    ///
    /// The wait has jitter, so that peers that lost one server at once do not come back at once.
    pub(crate) fn ended(&mut self, ended: &io::Result<()>) -> Duration {
        // The jitter is between 0 and 0.5.
        let jitter = f64::from(u16::from_le_bytes(random())) / f64::from(u16::MAX) / 2.0;
        let longest = match Refusal::behind(ended) {
            Some(Refusal::NotLetIn) if self.is_renewing => {
                self.next = self.next.max(STRUCK);
                RENEWED_LONGEST
            }
            Some(Refusal::Incompatible | Refusal::NotLetIn | Refusal::Deleted) => {
                return INCOMPATIBLE.mul_f64(1.0 + jitter);
            }
            // One end has sent too many bad frames.
            Some(Refusal::Struck) => {
                self.next = self.next.max(STRUCK);
                STRUCK_LONGEST
            }
            Some(Refusal::IdInUse | Refusal::Damaged | Refusal::NoRoom | Refusal::WantsTls | Refusal::Stranger)
            | None => {
                if self.attempt.elapsed() >= GOOD_AFTER {
                    self.next = SHORTEST;
                }
                // A server's limit, as on connections from one address, shows only in the text of the error.
                let is_limited = ended.as_ref().is_err_and(|error| error.to_string().contains("too many"));
                if is_limited { LIMITED_LONGEST } else { LONGEST }
            }
        };

        let wait = self.next.min(longest);
        self.next = (wait * 2).min(longest);
        wait.mul_f64(0.5 + jitter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(refusal: Refusal) -> io::Result<()> {
        Refusal::ended(Some(refusal), Ok(()))
    }

    #[test]
    fn a_node_pauses_as_a_page_does() {
        let cases: Vec<serde_json::Value> =
            serde_json::from_slice(&std::fs::read("tests/vectors/backoff.json").unwrap()).unwrap();
        for case in cases {
            let ends: Vec<(String, usize)> = serde_json::from_value(case["ends"].clone()).unwrap();
            let last_pause = |_| {
                let mut backoff = Backoff { is_renewing: true, ..Backoff::new() };
                let mut pause = Duration::ZERO;
                for end in ends.iter().flat_map(|(end, times)| std::iter::repeat_n(end.as_str(), *times)) {
                    backoff.attempt = Instant::now() - GOOD_AFTER * u32::from(end == "lived");
                    pause = backoff.ended(&match end {
                        "incompatible" => refused(Refusal::Incompatible),
                        "token" => refused(Refusal::NotLetIn),
                        _ => Ok(()),
                    });
                }
                pause
            };

            let pauses: Vec<Duration> = (0..200).map(last_pause).collect();
            let [least, reaches, most] =
                ["leastMs", "reachesMs", "mostMs"].map(|name| Duration::from_millis(case[name].as_u64().unwrap()));
            assert!(pauses.iter().all(|pause| (least..=most).contains(pause)), "{case}");
            assert!(pauses.iter().any(|pause| *pause >= reaches), "{case}");
        }
    }

    #[test]
    fn waits_grow_to_a_bound_and_are_never_zero() {
        let mut backoff = Backoff::new();
        let waits: Vec<Duration> = (0..20).map(|_| backoff.ended(&Ok(()))).collect();
        assert!(waits.iter().all(|wait| (SHORTEST / 2..=LONGEST).contains(wait)));
        assert!(waits[0] <= SHORTEST && waits[19] >= LONGEST / 2);
        let limited = Err(io::Error::other("too many connections from this address"));
        assert!((0..4).map(|_| backoff.ended(&limited)).last() > Some(LONGEST));
    }

    #[test]
    fn who_does_not_fit_waits_ten_minutes_at_least() {
        let mut backoff = Backoff::new();
        assert!((0..20).all(|_| backoff.ended(&refused(Refusal::Incompatible)) >= Duration::from_mins(10)));
        assert!(backoff.ended(&refused(Refusal::IdInUse)) <= SHORTEST, "a fresh id may come at once");
    }

    #[test]
    fn bad_frames_cost_a_second_and_in_the_end_ten_minutes() {
        let mut backoff = Backoff::new();
        let waits: Vec<Duration> = (0..20).map(|_| backoff.ended(&refused(Refusal::Struck))).collect();
        assert!((Duration::from_secs(1)..=Duration::from_secs(2)).contains(&waits[0]), "{waits:?}");
        assert!(waits[19] >= Duration::from_mins(5), "{waits:?}");
        assert!(backoff.ended(&Ok(())) <= LONGEST, "an ordinary end is no refusal");
    }
}
