//! Holds each short path to the general one. A test can close a path, and count how often it was taken.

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
}

std::thread_local! {
    /// How often each was taken. None while it is closed.
    static TAKEN: [Cell<Option<u64>>; 8] = const { [const { Cell::new(Some(0)) }; 8] };
}

impl ShortPath {
    fn with<R>(self, f: impl FnOnce(&Cell<Option<u64>>) -> R) -> R {
        TAKEN.with(|all| f(&all[self as usize]))
    }

    pub(crate) fn is_open(self) -> bool {
        self.with(Cell::get).is_some()
    }

    pub(crate) fn count(self) {
        self.with(|taken| taken.set(taken.get().map(|taken| taken + 1)));
    }

    fn taken(self) -> u64 {
        self.with(Cell::get).unwrap_or(0)
    }

    fn without<R>(self, f: impl FnOnce() -> R) -> R {
        let taken = self.with(Cell::take);
        let result = f();
        self.with(|cell| cell.set(taken));
        result
    }
}
