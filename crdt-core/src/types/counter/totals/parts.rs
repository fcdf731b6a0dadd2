//! The numbers in the rows of a replica that has many. Of each part, the greatest amount counts.

use super::{Row, Total};
use crate::ReplicaId;
use crate::collections::ordered::Ordered;

/// One of the numbers that a total is made of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    Up,
    Down,
    Granted(ReplicaId),
    Reclaimed(ReplicaId),
}

/// Owner, part, amount, and the counter of the row. It has all rows of a replica, or none.
#[derive(Clone, Default)]
pub(super) struct Parts(Ordered<(ReplicaId, Part, u64, u64)>);

impl Parts {
    /// Each row has [`Part::Up`], even if that is 0.
    pub(super) fn has(&self, owner: ReplicaId) -> bool {
        self.greatest(owner, Part::Up).is_some()
    }

    /// The amount, and the counter of the newest row that has it.
    pub(super) fn greatest(&self, owner: ReplicaId, part: Part) -> Option<(u64, u64)> {
        let after = self.0.find(|other| (other.0, other.1) <= (owner, part));
        let &(of, found, amount, counter) = self.0.get(self.0.previous(after)?)?;
        ((of, found) == (owner, part)).then_some((amount, counter))
    }

    pub(super) fn insert<T: Total>(&mut self, row: &Row<T>) {
        row.total.each_part(|part, amount| {
            let key = (row.replica, part, amount, row.counter);
            self.0.insert(self.0.find(|other| *other < key), key);
        });
    }

    pub(super) fn remove<T: Total>(&mut self, row: &Row<T>) {
        row.total.each_part(|part, amount| {
            self.0.remove(self.0.find(|other| *other < (row.replica, part, amount, row.counter)));
        });
    }

    pub(super) fn heap_bytes(&self) -> usize {
        size_of::<Self>() + self.0.heap_bytes()
    }
}
