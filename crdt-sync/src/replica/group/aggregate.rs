//! Holds the dots that all replicas of a list have on disk, and makes the updates by which the two ends of a link keep
//! equal copies of that.
//!
//! An update with a list of members replaces the copy, and has a new version. One without only adds dots.

use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::wire::group::Update;
use crate::wire::prefix::from_the_first;

/// A list of replicas, with the dots that all of them have on disk.
#[derive(Default)]
pub(super) struct Aggregate {
    /// That of the last update; 0 before the first.
    pub(super) version: u64,
    /// Ascending. Copies share it, so that they need not compare it.
    pub(super) members: Arc<[ReplicaId]>,
    /// The fewest other replicas with which any member exchanges all edits directly.
    pub(super) links_min: u64,
    pub(super) dots: DotSet,
}

impl Aggregate {
    /// Returns whether some member lacks a direct link to another, and so does not hear all acknowledgements by itself.
    /// In a full mesh, each has one link fewer than there are members.
    pub(super) fn is_sparse(&self) -> bool {
        self.links_min.saturating_add(1) < self.members.len() as u64
    }

    /// Applies an update to this copy. Returns whether it has replaced the members or changed `links_min`, which means
    /// that the shape of the group has changed.
    pub(super) fn apply(&mut self, update: Update) -> bool {
        if !update.members.is_empty() {
            let Update { version, members, links_min, dots } = update;
            *self = Self { version, members: members.into(), links_min, dots };
            return true;
        }

        // These dots belong to a list that is not here, as when it was too long for a frame. The members of an earlier
        // list may not all have them, so they are ignored.
        if update.version != self.version || self.version == 0 {
            return false;
        }
        self.dots.union_with(&update.dots);
        core::mem::replace(&mut self.links_min, update.links_min) != update.links_min
    }

    /// Brings this copy up to `newer`, and returns the update that does the same for the peer's copy. Returns `None` if
    /// there is no news, unless `is_forced`, as for a heartbeat.
    pub(super) fn advance_to(&mut self, newer: &Self, is_forced: bool) -> Option<Update> {
        let Self { members, links_min, dots, .. } = newer;
        let update = if Arc::ptr_eq(members, &self.members) || *members == self.members {
            // With the same members, send only the new dots. Each writer's run is extended back to its first dot where
            // `newer` has all of those, as that takes fewer bytes.
            let dots = from_the_first(&dots.difference(&self.dots), dots);
            Update { version: self.version, members: Vec::new(), links_min: *links_min, dots }
        } else {
            Update { version: self.version + 1, members: members.to_vec(), links_min: *links_min, dots: dots.clone() }
        };

        let has_news = self.apply(update.clone()) || !update.dots.is_empty();

        // Share the list, so that the next call can compare pointers.
        self.members = members.clone();
        (has_news || is_forced).then_some(update)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ReplicaId = ReplicaId::from_u128(1);
    const B: ReplicaId = ReplicaId::from_u128(2);

    fn all_have(members: &[ReplicaId], last: u64) -> Aggregate {
        let mut dots = DotSet::new();
        dots.insert_run(A, 1, last);
        Aggregate { members: members.into(), dots, ..Aggregate::default() }
    }

    #[test]
    fn dots_are_not_credited_to_the_members_of_an_earlier_list() {
        let mut sent = Aggregate::default();
        let mut copy = Aggregate::default();
        copy.apply(sent.advance_to(&all_have(&[A, B], 3), false).unwrap());
        assert!(sent.advance_to(&all_have(&[A, B], 3), false).is_none());

        let _lost = sent.advance_to(&all_have(&[A], 5), false);
        copy.apply(sent.advance_to(&all_have(&[A], 9), false).unwrap());
        assert_eq!((&*copy.members, copy.dots.last(A)), (&[A, B][..], 3));
    }
}
