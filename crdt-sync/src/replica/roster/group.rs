//! What a group needs of the roster: who has begun to count, and one set of dots for many members.

use std::borrow::Cow;
use std::sync::Arc;

use crdt_core::{DotSet, ReplicaId};

use super::known::Base;
use super::{Roster, Standing};
use crate::types::Steady;

impl Roster {
    /// A number that grows whenever a member begins or ceases to count.
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Whether stability waits for this replica.
    pub(crate) fn counts(&self, replica: ReplicaId) -> bool {
        self.known_of(replica).is_some()
    }

    /// What a member that counts is known to have.
    pub(crate) fn known_of(&self, replica: ReplicaId) -> Option<&super::Known> {
        self.members.get(&replica).filter(|member| member.is_counted).map(|member| &member.known)
    }

    /// The members that have begun to count after a version, or all that count.
    pub(crate) fn counted_since(&self, version: Option<u64>) -> impl Iterator<Item = ReplicaId> {
        let new = self.members.iter().filter(move |(_, member)| member.is_counted && Some(member.counted_at) > version);
        new.map(|(replica, _)| *replica)
    }

    pub(super) fn note_counted(&mut self, replica: ReplicaId) {
        self.version += 1;
        self.has_joiners = true;
        self.has_new_members = true;
        if let Some(member) = self.members.get_mut(&replica) {
            member.counted_at = self.version;
            member.was_dormant = member.standing == Standing::Dormant;
        }
    }

    /// A member has taken its former id back. Distant members may have that as dormant.
    pub(super) fn note_renamed(&mut self, former: ReplicaId) {
        self.note_counted(former);
        if let Some(member) = self.members.get_mut(&former) {
            member.was_dormant = true;
        }
    }

    /// Whether a member was dormant before it last began to count.
    pub(crate) fn was_dormant(&self, replica: ReplicaId) -> bool {
        self.members.get(&replica).is_some_and(|member| member.was_dormant)
    }

    /// Whether a member that is not active has begun to count since the last call.
    pub(crate) fn take_has_new_members(&mut self) -> bool {
        core::mem::take(&mut self.has_new_members) && self.has_joiners
    }

    /// Whether the members that count, and are not active yet, have these dots. They may lack what was stable before they came.
    pub(crate) fn joiners_have(&self, dots: &DotSet) -> bool {
        let mut joiners =
            self.members.values().filter(|member| member.is_counted && member.standing != Standing::Active);
        !self.has_joiners || joiners.all(|member| member.known.has(dots))
    }

    /// Notes that each of these replicas is alive, counts, and has these dots. They share one copy of them.
    ///
    /// It adds no member. A list can be older than the news that a store has changed its id.
    pub(crate) fn share(&mut self, replicas: &[ReplicaId], dots: &DotSet, now: Steady) {
        self.now = self.now.max(now);
        self.is_shared = true;
        let shared = Base::of(dots.clone());
        self.bases.push(shared.clone());

        // Most members have the same base so far, so each union is made once.
        let mut unions: Vec<(Arc<Base>, Arc<Base>)> = Vec::new();
        for replica in replicas {
            self.caught_up(*replica, now);
            let Some(member) = self.members.get_mut(replica) else { continue };
            let Some(old) = member.known.base() else {
                member.known.set_base(shared.clone());
                continue;
            };

            let at = unions.iter().position(|(base, _)| Arc::ptr_eq(base, old)).unwrap_or_else(|| {
                let union = Base::union(&shared, old);
                if !Arc::ptr_eq(&union, &shared) {
                    self.bases.push(union.clone());
                }
                unions.push((old.clone(), union));
                unions.len() - 1
            });
            member.known.set_base(unions[at].1.clone());
        }

        drop((unions, shared));
        self.count_runs();
    }

    /// Whether one member has none of what is unstable. In a large group nearly each is such a one, so this ends at once.
    pub(super) fn is_held_back(&self, mine: &DotSet) -> bool {
        if !self.is_shared {
            return false;
        }
        let unstable = self.unstable.as_ref().map_or_else(|| Cow::Owned(mine.difference(&self.stable)), Cow::Borrowed);
        self.members.values().any(|member| member.is_counted && member.known.among(&unstable).is_empty())
    }
}
