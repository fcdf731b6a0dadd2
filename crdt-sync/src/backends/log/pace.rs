//! Spaces the flushes of a store under load, so that each one serves more changes.

use std::time::{Duration, Instant};

use crate::platform::load::Load;
use crate::primitives::ScopeId;

/// Under load, flushes begin at least so far apart. A lone writer never waits.
const GATHER: Duration = Duration::from_millis(20);

/// Decides when the next flush may begin, by how many documents change.
pub(crate) struct Pace(Load);

impl Pace {
    pub(crate) fn new() -> Self {
        Self(Load::new())
    }

    /// Notes that a flush of these documents begins now, and returns when the next one may begin.
    ///
    /// There is no pause if this flush `opens` a document. Only a few are opened at a time, so a client with many would
    /// wait for many pauses.
    pub(crate) fn next_flush(&mut self, documents: impl Iterator<Item = ScopeId>, opens: bool) -> Instant {
        let now = Instant::now();

        // `note` counts these documents, and returns whether many have changed lately.
        if self.0.note(documents, now) && !opens { now + GATHER } else { now }
    }
}
