//! The short path on which a new write of a register takes the place of the old one. No entry is built, and no store is searched.

use crate::clock::dot::Dot;
use crate::state::entries::Entries;
use crate::state::indexed::Indexed;
use crate::state::store::DotStore;
use crate::{Timestamp, Value};

/// The time and the value of a write of a register. Only a last-writer register keeps the time.
pub(crate) type Write = (Timestamp, Value);

/// Puts a write and its dot at the place of a register's write, and returns the write that was there.
pub(crate) type Swap<S> = fn(&mut S, &<S as DotStore>::Place, Dot, Write) -> Write;

/// Describes one overwrite. A rollback, a report and an undo entry can all be made from it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Overwrite {
    /// The dot that was retired.
    pub old: Dot,
    /// The dot that has its place now.
    pub new: Dot,
    /// The write of the old dot.
    pub before: Write,
    /// The write of the new dot.
    pub after: Write,
}

impl Overwrite {
    /// Returns whether it has written another value than the register had.
    #[must_use]
    pub fn changes_value(&self) -> bool {
        self.before.1 != self.after.1
    }
}

impl<S: DotStore> Indexed<S> {
    /// Replaces the register write of the live dot `old` by `write` under the dot `new`, in the store and in the index.
    /// `swap` does it in the store, whose type only the caller knows. Returns the old write.
    pub(crate) fn swap_write(&mut self, old: Dot, new: Dot, write: Write, swap: Swap<S>) -> Write {
        let place = self.live.remove(old).expect("only a live write is overwritten");
        let before = swap(&mut self.store, &place, new, write);
        let is_new = self.live.insert(new, place);
        debug_assert!(is_new, "a write takes a dot that has no entry");
        before
    }

    /// Copies the entry of a live dot into `entries`. That is how a delta or a rollback gets the entry of a write that
    /// was swapped in place.
    pub(crate) fn copy_to(&self, dot: Dot, entries: &mut Entries<S>) {
        let place = self.live.get(dot).expect("the dot is live");
        entries.copy(dot.into(), &self.store, &place, self.live.seed());
    }
}

/// A write that an edit has replaced, and of which it has made no entry yet.
pub(super) struct Replaced<S: DotStore> {
    pub(super) old: Dot,
    pub(super) new: Dot,
    pub(super) write: Write,
    pub(super) swap: Swap<S>,
}

impl<S: DotStore> Replaced<S> {
    /// Adds the entry of the replaced write to `entries`, for a rollback or a report. Only a store can build the path
    /// of an entry, so the old write is swapped back into its place for a moment.
    pub(super) fn copy_to(self, held: &mut Indexed<S>, entries: &mut Entries<S>) {
        let newer = held.swap_write(self.new, self.old, self.write, self.swap);
        held.copy_to(self.old, entries);
        held.swap_write(self.old, self.new, newer, self.swap);
    }
}
