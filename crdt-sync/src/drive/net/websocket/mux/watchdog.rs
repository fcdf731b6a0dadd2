//! How a client notices a socket that is dead without having closed, as when the server is frozen.

use std::time::Duration;

/// After this long, an answer is overdue.
const OVERDUE: Duration = Duration::from_secs(3);
/// A client that waits for no answer pings after this silence.
const IDLE: Duration = Duration::from_secs(15);
/// The server then has this long to send anything.
const ANSWER: Duration = Duration::from_secs(10);

/// One silence.
#[derive(Default)]
pub(super) struct Watchdog {
    silent: Duration,
    has_pinged: bool,
}

#[derive(PartialEq, Debug)]
pub(super) enum Step {
    Wait,
    Ping,
    GiveUp,
}

impl Watchdog {
    /// How long to wait for a packet now.
    pub(super) fn patience(&self) -> Duration {
        if self.has_pinged { ANSWER } else { OVERDUE }
    }

    /// None has come in that time. `has_sent` says whether a channel has sent something since the last one.
    pub(super) fn timed_out(&mut self, has_sent: bool) -> Step {
        if self.has_pinged {
            return Step::GiveUp;
        }
        self.silent += OVERDUE;
        self.has_pinged = has_sent || self.silent >= IDLE;
        if self.has_pinged { Step::Ping } else { Step::Wait }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_frozen_server_is_given_up_within_13_seconds_of_an_edit_and_25_without() {
        for (sent_at, pings_at) in [(0, 3), (7, 9), (99, 15)] {
            let mut watchdog = Watchdog::default();
            let mut seconds = 0;
            let mut steps = Vec::new();
            while steps.len() < 2 {
                seconds += watchdog.patience().as_secs();
                let step = watchdog.timed_out(seconds > sent_at);
                steps.extend((step != Step::Wait).then_some((seconds, step)));
            }
            assert_eq!(steps, [(pings_at, Step::Ping), (pings_at + 10, Step::GiveUp)]);
        }
    }
}
