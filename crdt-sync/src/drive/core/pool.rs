//! A fixed number of threads that run jobs, at once or at a given time.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle, Thread};
use std::time::Instant;

type Job = Box<dyn FnOnce() + Send>;

/// The threads. When this is dropped, they do the jobs that wait, forget the timers, and end.
pub(super) struct Pool {
    pub(super) jobs: Jobs,
    threads: Vec<JoinHandle<()>>,
}

/// The way into a pool. It does not keep the threads running.
#[derive(Clone, Default)]
pub(super) struct Jobs(Arc<Mutex<State>>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Timer(Instant, u64);

#[derive(Default)]
struct State {
    ready: VecDeque<Job>,
    timers: BTreeMap<Timer, Job>,
    timers_made: u64,
    /// The last one gets the next job, as its caches are warm. Only the first one watches the timers.
    idle: Vec<Thread>,
    /// When that one wakes by itself. The timer for which it does may have been cancelled since.
    watched: Option<Instant>,
    is_stopped: bool,
}

impl Pool {
    pub(super) fn start(name: &str, threads: usize) -> io::Result<Self> {
        let mut pool = Self { jobs: Jobs::default(), threads: Vec::new() };
        for _ in 0..threads {
            let jobs = pool.jobs.clone();
            pool.threads.push(thread::Builder::new().name(name.to_owned()).spawn(move || {
                while let Some(job) = jobs.next() {
                    // The panic hook has reported it.
                    let _ = catch_unwind(AssertUnwindSafe(job));
                }
            })?);
        }
        Ok(pool)
    }

    pub(super) fn has_this_thread(&self) -> bool {
        let here = thread::current().id();
        self.threads.iter().any(|thread| thread.thread().id() == here)
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        self.jobs.lock().is_stopped = true;
        for thread in &self.threads {
            thread.thread().unpark();
        }
        if !self.has_this_thread() {
            for thread in self.threads.drain(..) {
                drop(thread.join());
            }
        }
    }
}

impl Jobs {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a job after those that wait. Once the pool is gone, it runs on this thread.
    pub(super) fn spawn(&self, job: impl FnOnce() + Send + 'static) {
        let mut state = self.lock();
        if state.is_stopped {
            drop(state);
            return job();
        }
        state.ready.push_back(Box::new(job));
        let idle = state.idle.pop();
        drop(state);
        if let Some(thread) = idle {
            thread.unpark();
        }
    }

    /// Whether a job waits for a thread, so that a long one should make way.
    pub(super) fn is_wanted(&self) -> bool {
        let state = self.lock();
        !state.is_stopped && (!state.ready.is_empty() || state.due().is_some_and(|due| due <= Instant::now()))
    }

    pub(super) fn at(&self, due: Instant, job: impl FnOnce() + Send + 'static) -> Timer {
        let mut state = self.lock();
        let watcher = if state.watch(due) { state.idle.first().cloned() } else { None };
        state.timers_made += 1;
        let timer = Timer(due, state.timers_made);
        state.timers.insert(timer, Box::new(job));
        drop(state);
        if let Some(thread) = watcher {
            thread.unpark();
        }
        timer
    }

    pub(super) fn cancel(&self, timer: Timer) {
        self.lock().timers.remove(&timer);
    }

    /// Blocks a thread of the pool until it has a job: a queued one, or a timer that is due. After the pool has
    /// stopped, it hands out the remaining jobs, and then returns `None`.
    fn next(&self) -> Option<Job> {
        let me = thread::current();
        loop {
            let mut state = self.lock();
            let now = Instant::now();
            if state.is_stopped {
                return state.ready.pop_front();
            }

            let idle_index = state.idle.iter().position(|idle| idle.id() == me.id());
            // Timers queue up with the other jobs, so neither kind can starve the other.
            while let Some(timer) = state.timers.first_entry().filter(|timer| timer.key().0 <= now) {
                let job = timer.remove();
                state.ready.push_back(job);
            }

            if let Some(job) = state.ready.pop_front() {
                state.idle.retain(|idle| idle.id() != me.id());
                // This job may take long. So wake the first idle thread, if this one has watched the timers or more
                // jobs wait.
                let needs_help = idle_index == Some(0) || !state.ready.is_empty();
                let to_wake = if needs_help { state.idle.first().cloned() } else { None };
                drop(state);
                if let Some(thread) = to_wake {
                    thread.unpark();
                }
                return Some(job);
            }

            if idle_index.is_none() {
                state.idle.push(me.clone());
            }

            // Only the first idle thread sleeps until the next timer. The others sleep until they are woken.
            let is_first = state.idle[0].id() == me.id();
            let due = state.due();
            if is_first {
                state.watched = due;
            }
            drop(state);
            match due {
                Some(due) if is_first => thread::park_timeout(due - now),
                _ => thread::park(),
            }
        }
    }
}

impl State {
    fn due(&self) -> Option<Instant> {
        self.timers.first_key_value().map(|(timer, _)| timer.0)
    }

    /// Returns whether the watcher has to be woken for a new timer, as it would sleep past that.
    fn watch(&mut self, due: Instant) -> bool {
        let oversleeps = self.watched.is_none_or(|watched| due < watched);
        if oversleeps {
            self.watched = Some(due);
        }
        oversleeps
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn timers_that_are_set_and_cancelled_wake_the_watcher_once() {
        for count in [10, 1_000] {
            let jobs = Jobs::default();
            let start = Instant::now();
            let mut wakes = 0;
            for ms in 1..=count {
                let due = start + Duration::from_millis(ms);
                jobs.cancel(jobs.at(due, || ()));
                wakes += usize::from(jobs.lock().watched == Some(due));
            }
            assert_eq!(wakes, 1);
            assert!(jobs.lock().watch(start), "an earlier timer wakes it");
        }
    }
}
