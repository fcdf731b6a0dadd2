//! Lets the closure of an edit take timestamps, although the edit has borrowed the replica with its clock.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use crdt_core::{HybridClock, Timestamp};

use crate::primitives::Now;

/// The last timestamp of a replica's clock, shared with its driver. Only who holds the driver's lock may use it.
#[derive(Clone, Default)]
pub(crate) struct SharedStamp(Arc<AtomicU64>);

impl SharedStamp {
    /// Issues the next timestamp. The replica's clock catches up with it before it is used or stored.
    pub(crate) fn tick(&self, now: Now) -> Timestamp {
        let stamp = HybridClock::resume(0, self.get()).tick(now.wall.0);
        self.set(stamp);
        stamp
    }

    /// Sets this and the clock to the later of the two.
    pub(super) fn align(&self, clock: &mut HybridClock) {
        let last = self.get();
        clock.observe(last.ms(), last).expect("a timestamp is not ahead of its own time");
        self.set(clock.last());
    }

    fn get(&self) -> Timestamp {
        let bits = self.0.load(Relaxed);
        Timestamp::new(bits >> u16::BITS, bits as u16)
    }

    fn set(&self, stamp: Timestamp) {
        self.0.store(stamp.ms() << u16::BITS | u64::from(stamp.counter()), Relaxed);
    }
}
