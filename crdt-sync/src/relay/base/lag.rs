//! The longest time that some kind of work has taken lately.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::backends::log::Done;
use crate::drive::core::watch::Watch;

#[derive(Clone, Default)]
pub(crate) struct Lag(Arc<Watch<Times>>);

#[derive(Default)]
struct Times {
    longest: Duration,
    running: BTreeMap<u64, Instant>,
}

/// Runs until it is dropped.
pub(crate) struct Timer(Lag, u64);

impl Lag {
    pub(crate) fn start(&self) -> Timer {
        self.0.update(|times| {
            let number = times.running.last_key_value().map_or(0, |(last, _)| last + 1);
            times.running.insert(number, Instant::now());
            Timer(self.clone(), number)
        })
    }

    /// Starts to time a write to the store. Returns a callback that records the duration, and then calls `done`.
    pub(crate) fn time_write(&self, done: Done<()>) -> Done<()> {
        let timer = self.start();
        let start = Instant::now();
        Box::new(move |outcome| {
            super::metrics::record_store(start.elapsed());
            drop(timer);
            done(outcome);
        })
    }

    /// The longest since the last call. Work that hangs counts, too.
    pub(crate) fn take(&self) -> Duration {
        self.0.update(|times| {
            let oldest = times.running.values().next().map(Instant::elapsed);
            std::mem::take(&mut times.longest).max(oldest.unwrap_or_default())
        })
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        self.0.0.update(|times| {
            let took = times.running.remove(&self.1).map(|start| start.elapsed());
            times.longest = times.longest.max(took.unwrap_or_default());
        });
    }
}
