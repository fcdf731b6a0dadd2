//! Counts steps for the tests of costs: each look at a branch, at the next span of a rope, or at the next slot of a table.

use core::cell::Cell;

std::thread_local! {
    static STEPS: Cell<u64> = const { Cell::new(0) };
}

pub(crate) fn count() {
    STEPS.set(STEPS.get() + 1);
}

/// How many steps `f` takes.
pub(crate) fn of(f: impl FnOnce()) -> u64 {
    let before = STEPS.get();
    f();
    STEPS.get() - before
}
