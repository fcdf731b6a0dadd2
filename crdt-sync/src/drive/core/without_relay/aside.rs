//! The module `aside` of a build without the relay. Only a relay's tasks hand their thread over, so all runs in place.

use std::sync::{LockResult, Mutex, MutexGuard};

#[cfg(feature = "engine")]
pub(crate) fn task<F: Future>(task: F) -> F {
    task
}

#[cfg(feature = "engine")]
pub(crate) fn run<R>(work: impl FnOnce() -> R) -> R {
    work()
}

#[inline]
pub(crate) fn lock<T: ?Sized>(mutex: &Mutex<T>) -> LockResult<MutexGuard<'_, T>> {
    mutex.lock()
}
