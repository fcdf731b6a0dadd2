//! Tests that each *short path*, an optimisation for a common case, does exactly what the general code does.
//!
//! A test can close a short path on its thread, run the same steps again, and compare. It can also count how often the
//! path was taken, to prove that the steps reached it.

use core::cell::Cell;

mod bytes;
mod data;
mod histories;
mod leaves;
mod overwrite;

#[derive(Clone, Copy, Debug)]
pub(crate) enum ShortPath {
    /// The planner writes new items and keys as rows.
    Rows,
    /// A single entry is written without a store.
    Write,
    /// It is read without one.
    Read,
    /// The way to its element is the one before. A codec without a memo never takes this path.
    LastWay,
    /// A register removes what it overwrites without describing that place again to a reporter or a history.
    KnownPlace,
    /// An undo step drops what it has overwritten itself.
    Overwrite,
    /// A long run of text is loaded into large leaves.
    LargeLeaf,
    /// A copy shares such a leaf. It is closed with them.
    SharedLeaf,
    /// The content of an item, a node or a key is removed or put back as a whole.
    Content,
}

std::thread_local! {
    /// How often each was taken. None while it is closed.
    static TAKEN: [Cell<Option<u64>>; 9] = const { [const { Cell::new(Some(0)) }; 9] };
}

impl ShortPath {
    /// Calls `f` with the counter of this path on this thread.
    fn with<R>(self, f: impl FnOnce(&Cell<Option<u64>>) -> R) -> R {
        TAKEN.with(|all| f(&all[self as usize]))
    }

    /// Returns true unless a test has closed this path. The optimised code asks before it takes the path.
    pub(crate) fn is_open(self) -> bool {
        self.with(Cell::get).is_some()
    }

    /// Records that the path was taken, unless it is closed.
    pub(crate) fn count(self) {
        self.with(|taken| taken.set(taken.get().map(|taken| taken + 1)));
    }

    /// Returns how often this thread has taken the path.
    fn taken(self) -> u64 {
        self.with(Cell::get).unwrap_or(0)
    }

    /// Runs `f` with this path closed, so that the general code does the work.
    fn without<R>(self, f: impl FnOnce() -> R) -> R {
        let taken = self.with(Cell::take);
        let result = f();
        self.with(|cell| cell.set(taken));
        result
    }
}
