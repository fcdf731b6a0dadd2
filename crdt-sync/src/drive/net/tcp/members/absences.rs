//! Decides which replicas a group may retire by itself.
//!
//! A replica of the roster is *absent* if it is no member and has no link here. It may be dead, or on the other side of a
//! partition. So it is *gone* only once more than half of the group has been heard without it, or if it has said farewell.
//! Absent replicas count as a part of the group until they are gone. Otherwise the crashes of a day would add up to a
//! majority.

use std::collections::BTreeMap;

use crdt_core::ReplicaId;

use crate::primitives::Steady;
use crate::replica::{ReplicaStatus, Standing};

#[derive(Debug, Default)]
pub(super) struct Absences(BTreeMap<ReplicaId, Absence>);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Absence {
    /// It was first missed at this time.
    Since(Steady),
    Gone,
}

impl Absences {
    /// Notes that a replica has said farewell, or that another one has its address. It is behind no partition.
    pub(super) fn note_gone(&mut self, replica: ReplicaId) {
        self.0.insert(replica, Absence::Gone);
    }

    /// Takes the replicas that are no members now, and for each other member the time at which it was last `heard`.
    pub(super) fn review(&mut self, outsiders: &[&ReplicaStatus], heard: &[Option<Steady>], now: Steady) {
        let before = std::mem::take(&mut self.0);
        for other in outsiders {
            // A replica that was dormant before this node missed it has been away for longer than the node knows.
            let first = if other.standing == Standing::Dormant { Absence::Gone } else { Absence::Since(now) };
            let absence = before.get(&other.id).copied().unwrap_or(first);

            // A process that has said farewell may still accept links for a while.
            if absence == Absence::Gone || !other.is_linked {
                self.0.insert(other.id, absence);
            }
        }

        // The members of the other side are lost one by one, so being listed proves nothing. A member that was heard after
        // the absence began is on this side.
        let group = 1 + heard.len() + self.count_in_doubt();
        for absence in self.0.values_mut() {
            let Absence::Since(since) = *absence else { continue };
            let side = 1 + heard.iter().filter(|heard| **heard > Some(since)).count();
            if 2 * side > group {
                *absence = Absence::Gone;
            }
        }
    }

    /// Returns whether a replica is gone, and this node with its other `members` is still more than half of the group.
    pub(super) fn may_retire(&self, replica: ReplicaId, members: usize) -> bool {
        self.0.get(&replica) == Some(&Absence::Gone) && 1 + members > self.count_in_doubt()
    }

    fn count_in_doubt(&self) -> usize {
        self.0.values().filter(|absence| **absence != Absence::Gone).count()
    }
}
