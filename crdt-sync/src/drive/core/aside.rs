//! Keeps a busy document from stopping the others.
//!
//! One frame can bring millions of edits, and take seconds. If that ran on a worker of the runtime, and the document's other
//! clients waited for its lock on the remaining workers, the relay would serve nobody. So a task of the relay first hands its
//! worker's other tasks to another thread.

use std::sync::{LockResult, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use tokio::runtime::{Handle, RuntimeFlavor};

/// Most waits for a lock are shorter than this, and not worth another thread.
const SHORT: Duration = Duration::from_micros(200);

tokio::task_local! {
    /// Only the relay's own tasks hand over. An application's task may be in a `LocalSet`, where that panics.
    static OF_RELAY: ();
}

/// Marks a task as one of the relay.
pub(in crate::drive) fn task<F: Future>(task: F) -> impl Future<Output = F::Output> {
    OF_RELAY.scope((), task)
}

fn can_hand_over() -> bool {
    OF_RELAY.try_with(|()| ()).is_ok()
        && Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread)
}

/// Runs what may take long.
pub(in crate::drive) fn run<R>(work: impl FnOnce() -> R) -> R {
    if can_hand_over() { tokio::task::block_in_place(work) } else { work() }
}

/// Takes a lock that may be held for long.
pub(in crate::drive) fn lock<T: ?Sized>(mutex: &Mutex<T>) -> LockResult<MutexGuard<'_, T>> {
    let mut since = None;
    loop {
        if let Ok(guard) = mutex.try_lock() {
            return Ok(guard);
        }
        if !can_hand_over() || since.get_or_insert_with(Instant::now).elapsed() > SHORT {
            return run(|| mutex.lock());
        }
        std::thread::yield_now();
    }
}
