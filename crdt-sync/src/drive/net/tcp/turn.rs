//! Shares the runtime between a link and all other tasks.
//!
//! With one frame for each turn, thousands of tasks that edit would starve the link. So a turn lasts as long as those tasks have
//! run since the last one. On an idle runtime, that is one frame. The turns of other links do not count, or they would lengthen
//! each other.

use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use tokio::task::yield_now;

use crate::drive::core::Driver;

/// A process that was suspended has waited for a long time, too.
const LENGTH_MAX: Duration = Duration::from_secs(5);

pub(super) struct Turn<'d> {
    core: &'d Driver,
    left: Duration,
}

impl<'d> Turn<'d> {
    pub(super) fn new(core: &'d Driver) -> Self {
        Self { core, left: Duration::ZERO }
    }

    /// Counts the time of a frame, and lets other tasks run if the turn is over.
    pub(super) async fn end_frame(&mut self, began: Instant) {
        let (took, busy) = (began.elapsed(), &self.core.links_busy_micros);
        busy.fetch_add(took.as_micros() as u64, Relaxed);
        self.left = self.left.saturating_sub(took);
        if !self.left.is_zero() {
            return;
        }
        let (paused, before) = (Instant::now(), busy.load(Relaxed));
        yield_now().await;
        // Shared workers queue the frames themselves.
        if !self.core.shares_workers {
            let of_links = Duration::from_micros(busy.load(Relaxed) - before);
            self.left = paused.elapsed().saturating_sub(of_links).min(LENGTH_MAX);
        }
    }
}
