//! The dots of one record.

use core::fmt;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};

/// The dots that one record creates: the counters `first..=last` of one replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Own {
    /// The replica that wrote the record.
    pub replica: ReplicaId,
    /// The counter of the first dot.
    pub first: u64,
    /// The counter of the last dot. It is not below `first`.
    pub last: u64,
}

impl Own {
    /// Whether any of these dots is in the set.
    #[must_use]
    pub fn touches(&self, dots: &DotSet) -> bool {
        !dots.intersection(&self.to_dot_set()).is_empty()
    }

    /// Whether all of these dots are in the set.
    #[must_use]
    pub fn is_within(&self, dots: &DotSet) -> bool {
        dots.contains_run(self.replica, self.first, self.last)
    }

    /// These dots as a set.
    #[must_use]
    pub fn to_dot_set(&self) -> DotSet {
        let mut set = DotSet::new();
        set.insert_run(self.replica, self.first, self.last);
        set
    }

    /// The last of these dots.
    #[must_use]
    pub fn last_dot(&self) -> Dot {
        Dot::new(self.replica, self.last).expect("runs start at 1 or above")
    }
}

impl fmt::Debug for Own {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}..={}", self.replica, self.first, self.last)
    }
}
