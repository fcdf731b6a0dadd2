//! The time of a node, and the thread that runs its timers.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use super::Driver;
use crate::terms::{Now, Steady, Wall};

#[derive(Debug, Default)]
pub(super) struct Clock {
    pub(super) due: Option<Steady>,
    pub(super) stopped: bool,
}

impl Driver {
    /// Runs the machine's timers until [`stop`](Self::stop).
    pub(in crate::drive) fn start_clock(self: &Arc<Self>) -> std::io::Result<thread::JoinHandle<()>> {
        let (core, clock, started) = (Arc::downgrade(self), Arc::clone(&self.clock), self.started);
        thread::Builder::new().name("crdt-sync clock".to_owned()).spawn(move || {
            loop {
                let due = clock.read(|clock| clock.due);
                // Woken early, or the wait is over: look again either way.
                let until = due.map(|due| started + Duration::from_millis(due.0));
                let stopped = clock.wait(until, |clock| (clock.stopped || clock.due != due).then_some(clock.stopped));
                match (stopped, core.upgrade()) {
                    (Some(true), _) | (_, None) => return,
                    (Some(false), _) => {}
                    (None, Some(core)) => core.wake(),
                }
            }
        })
    }

    fn wake(&self) {
        self.input(|machine, now| {
            if machine.stalls_at.take_if(|at| *at <= now.steady).is_some() {
                self.durable.update(|durable| durable.is_stalled = true);
            }
            machine.replica.handle_timeout(now);
            machine.speak(now.steady);
        });
    }

    pub(in crate::drive) fn now(&self) -> Now {
        now_since(self.started)
    }
}

pub(in crate::drive) fn now_since(started: Instant) -> Now {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    // A wall clock before 1970 is as good as any that is wrong.
    let wall = super::wall::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Now { steady: Steady(millis(started.elapsed())), wall: Wall(millis(wall)) }
}
