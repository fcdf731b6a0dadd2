//! The lock around the machine. It notices a thread that would wait for itself.

use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{MutexGuard, PoisonError};

use super::{Driver, Machine, aside};

/// The machine, for as long as this thread holds its lock.
pub(super) struct Locked<'c> {
    machine: MutexGuard<'c, Machine>,
    holder: &'c AtomicUsize,
}

impl Deref for Locked<'_> {
    type Target = Machine;

    fn deref(&self) -> &Machine {
        &self.machine
    }
}

impl DerefMut for Locked<'_> {
    fn deref_mut(&mut self) -> &mut Machine {
        &mut self.machine
    }
}

impl Drop for Locked<'_> {
    fn drop(&mut self) {
        self.holder.store(0, Ordering::Relaxed);
    }
}

/// A number that no other thread has while this one runs; never 0.
#[inline]
fn this_thread() -> usize {
    thread_local!(static HERE: u8 = const { 0 });
    HERE.with(|here| std::ptr::from_ref(here) as usize)
}

impl Driver {
    #[cfg(feature = "tcp")]
    pub(super) fn is_locked(&self) -> bool {
        self.holder.load(Ordering::Relaxed) != 0
    }

    /// Returns whether this thread holds the lock. Only it writes its own number, so it always sees whether it did.
    #[inline]
    pub(super) fn is_locked_here(&self) -> bool {
        self.holder.load(Ordering::Relaxed) == this_thread()
    }

    /// Takes the lock. If the replica sleeps, it blocks until that has loaded its data.
    #[inline]
    pub(super) fn lock(&self) -> Locked<'_> {
        self.ensure_awake(self.lock_without_waking())
    }

    /// Takes the lock, and leaves a sleeping replica asleep.
    ///
    /// # Panics
    /// If this thread holds it: a closure that the node runs calls the node again. It would wait for itself for ever, and
    /// all links with it.
    pub(super) fn lock_without_waking(&self) -> Locked<'_> {
        assert!(
            !self.is_locked_here(),
            "a closure that a node runs (of `edit`, `try_edit` or `read`) has called the same node: call it before or after"
        );
        // In a relay, a long wait first hands this thread's other async tasks to another thread.
        let machine = aside::lock(&self.machine).unwrap_or_else(PoisonError::into_inner);
        debug_assert_eq!(self.holder.load(Ordering::Relaxed), 0, "a holder signs off before it unlocks");
        self.holder.store(this_thread(), Ordering::Relaxed);
        Locked { machine, holder: &self.holder }
    }
}
