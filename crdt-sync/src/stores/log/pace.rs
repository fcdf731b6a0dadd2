//! How long a store gathers changes for its next flush.

use std::time::{Duration, Instant};

use crate::platform::load::Load;
use crate::types::ScopeId;

/// Under load, flushes begin at least so far apart. A lone writer never waits.
const GATHER: Duration = Duration::from_millis(20);

pub(crate) struct Pace(Load);

impl Pace {
    pub(crate) fn new() -> Self {
        Self(Load::new())
    }

    /// A flush of these documents begins now. Returns when the one after it may begin. If it `opens` one, there is no pause:
    /// only a few are opened at a time, so a client with many would wait for many pauses.
    pub(crate) fn next_flush(&mut self, documents: impl Iterator<Item = ScopeId>, opens: bool) -> Instant {
        let now = Instant::now();
        if self.0.note(documents, now) && !opens { now + GATHER } else { now }
    }
}
