//! Tells a loaded server from a quiet one. Only a loaded one delays work to do it in groups.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use crate::primitives::ScopeId;

/// The load is high while so many documents change within a window. One document never makes it high, however busy it is.
const DOCUMENTS_MIN: usize = 12;
const WINDOW: Duration = Duration::from_millis(50);

/// Measures the load by how many different documents change in each short window of time.
pub(crate) struct Load {
    /// When the current window began.
    began: Instant,
    /// The documents that have changed in it.
    active: BTreeSet<ScopeId>,
    was_high: bool,
}

impl Load {
    pub(crate) fn new() -> Self {
        Self { began: Instant::now(), active: BTreeSet::new(), was_high: false }
    }

    /// Counts documents that change now. Returns whether the load was high in the last window.
    pub(crate) fn note(&mut self, documents: impl IntoIterator<Item = ScopeId>, now: Instant) -> bool {
        if now > self.began + WINDOW {
            // After a long silence, the window that ends here says nothing about the present.
            let is_recent = now < self.began + 3 * WINDOW;
            self.was_high = std::mem::take(&mut self.active).len() >= DOCUMENTS_MIN && is_recent;
            self.began = now;
        }
        self.active.extend(documents);
        self.was_high
    }
}
