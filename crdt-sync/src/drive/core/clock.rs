//! The time of a node, and its timer.

use std::time::{Duration, Instant, UNIX_EPOCH};

use super::Driver;
use super::pool::Timer;
use crate::primitives::{Now, Steady, Wall};

/// The one timer of a node.
#[derive(Default)]
pub(super) struct Clock {
    /// The deadline for which the timer is set.
    set: Option<(Steady, Timer)>,
    pub(super) stopped: bool,
}

impl Driver {
    /// Sets the node's one timer to `due`, at which a worker calls `wake`, and cancels the previous one. `None`, a
    /// stopped clock, or a time too far away leaves no timer.
    pub(super) fn set_clock(&self, clock: &mut Clock, due: Option<Steady>) {
        let due = if clock.stopped { None } else { due };
        if due == clock.set.map(|(due, _)| due) {
            return;
        }

        let new = due.and_then(|due| {
            let at = self.started.checked_add(Duration::from_millis(due.0))?;
            let core = self.this.clone();
            let wake = move || {
                if let Some(core) = core.upgrade() {
                    core.post_and_work(|core| core.wake());
                }
            };
            Some((due, self.workers.at(at, wake)))
        });

        if let Some((_, old)) = std::mem::replace(&mut clock.set, new) {
            self.workers.cancel(old);
        }
    }

    /// Runs a job on a worker after a delay, in turn with the node's inputs. It is dropped if the node is gone by then.
    pub(crate) fn run_after(&self, delay: Duration, job: impl FnOnce() + Send + 'static) {
        let core = self.this.clone();
        self.workers.at(Instant::now() + delay, move || {
            if let Some(core) = core.upgrade() {
                core.post_and_work(|_| job());
            }
        });
    }

    /// Handles the node's timer. It marks the store as stalled if that has not answered in time, runs the replica's
    /// timeouts, and lets observers such as presence send their messages. In a relay, it may put an idle replica to
    /// sleep, which drops its data from memory.
    fn wake(&self) {
        self.input_without_waking(|machine, now| {
            // Forget the timer that has fired, so that the end of this input sets a new one even for the same deadline.
            self.set_clock(&mut machine.clock, None);
            if machine.stalls_at.take_if(|at| *at <= now.steady).is_some() {
                self.durable.update(|durable| durable.is_stalled = true);
            }
            machine.replica.handle_timeout(now);
            machine.speak(now.steady);
            self.sleep_if_due(machine, now);
        });
    }

    pub(crate) fn now(&self) -> Now {
        now_since(self.started)
    }
}

pub(crate) fn now_since(started: Instant) -> Now {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    // A wall clock before 1970 is as good as any that is wrong.
    let wall = super::wall::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Now { steady: Steady(millis(started.elapsed())), wall: Wall(millis(wall)) }
}
