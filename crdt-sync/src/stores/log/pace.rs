//! How long a store gathers changes for its next flush.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use crate::terms::ScopeId;

/// While so many documents change within `LOAD_WINDOW`, flushes begin at least `GATHER` apart. A lone writer never waits.
const LOAD_DOCUMENTS: usize = 16;
const LOAD_WINDOW: Duration = Duration::from_millis(50);
const GATHER: Duration = Duration::from_millis(10);

pub(crate) struct Pace {
    window: Instant,
    active: BTreeSet<ScopeId>,
    was_loaded: bool,
}

impl Pace {
    pub(crate) fn new() -> Self {
        Self { window: Instant::now(), active: BTreeSet::new(), was_loaded: false }
    }

    /// A flush of these documents begins now. Returns when the one after it may begin.
    pub(crate) fn next_flush(&mut self, documents: impl Iterator<Item = ScopeId>) -> Instant {
        let now = Instant::now();
        if now > self.window + LOAD_WINDOW {
            (self.window, self.was_loaded) = (now, std::mem::take(&mut self.active).len() >= LOAD_DOCUMENTS);
        }
        self.active.extend(documents);
        if self.was_loaded { now + GATHER } else { now }
    }
}
