//! Shares the runtime between a link and all other tasks.
//!
//! With one frame for each turn, thousands of tasks that edit would starve the link. So a turn lasts as long as those tasks have
//! run since the last one. On an idle runtime, that is one frame. The turns of other links do not count, or they would lengthen
//! each other.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use tokio::task::yield_now;

/// A process that was suspended has waited for a long time, too.
const LENGTH_MAX: Duration = Duration::from_secs(5);

/// The turn of a link whose node shares its workers. It has room for a keystroke with its presence, so that these cost no yield.
const SHARED_LENGTH: Duration = Duration::from_micros(500);

/// The microseconds that links have spent on their frames. Those of all nodes count, as they may share a runtime.
static LINKS_BUSY_MICROS: AtomicU64 = AtomicU64::new(0);

pub(super) struct Turn {
    left: Duration,
    length_min: Duration,
    length_max: Duration,
}

impl Turn {
    /// Starts the first turn of a link. `shares_workers` says that its node runs on worker threads that it shares with
    /// other nodes. The frames then queue at those workers, so the link takes short turns of a fixed length.
    pub(super) fn new(shares_workers: bool) -> Self {
        let (length_min, length_max) =
            if shares_workers { (SHARED_LENGTH, SHARED_LENGTH) } else { (Duration::ZERO, LENGTH_MAX) };
        Self { left: length_min, length_min, length_max }
    }

    /// Counts the time of a frame, and lets other tasks run if the turn is over.
    pub(super) async fn end_frame(&mut self, began: Instant) {
        let took = began.elapsed();

        // `before` is the busy time of all links up to here, this frame included. What is added during the yield is
        // that of other links.
        let before = LINKS_BUSY_MICROS.fetch_add(took.as_micros() as u64, Relaxed) + took.as_micros() as u64;
        self.left = self.left.saturating_sub(took);
        if self.left.is_zero() {
            yield_now().await;

            // The next turn is as long as the tasks other than links have just run.
            let of_links = Duration::from_micros(LINKS_BUSY_MICROS.load(Relaxed) - before);
            self.left = began.elapsed().saturating_sub(took + of_links).clamp(self.length_min, self.length_max);
        }
    }
}
