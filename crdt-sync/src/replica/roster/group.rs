//! Serves a group of servers from the roster: says who has begun to count, and takes one set of dots for many members.

use std::borrow::Cow;
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::known::Base;
use super::{Member, Roster, Standing};
use crate::primitives::Steady;

/// What the roster keeps for a group.
#[derive(Default)]
pub(super) struct GroupState {
    pub(super) version: u64,
    /// Some member may be a joiner, which counts, but is not active yet, as it may lack what was stable before.
    pub(super) has_joiners: bool,
    /// A member has begun to count since the roster was stored.
    has_new_members: bool,
    /// A group has told of many members at once.
    is_shared: bool,
}

impl GroupState {
    pub(super) fn new(has_joiners: bool) -> Self {
        Self { has_joiners, ..Self::default() }
    }
}

/// How a member last began to count.
#[derive(Default)]
pub(super) struct Counted {
    /// The version of the roster at that time.
    at: u64,
    /// It was dormant until then.
    was_dormant: bool,
}

impl Roster {
    /// Returns a number that grows whenever a member begins or ceases to count. A group compares it to find which
    /// members a link has not been told of.
    pub(crate) fn version(&self) -> u64 {
        self.group.version
    }

    /// Returns whether stability waits for this replica.
    pub(crate) fn counts(&self, replica: ReplicaId) -> bool {
        self.known_of(replica).is_some()
    }

    /// Returns whether this replica has never counted, here or at a peer that has told of it. An introduction alone does
    /// not change that.
    pub(crate) fn is_stranger(&self, replica: ReplicaId) -> bool {
        let has_counted =
            self.members.get(&replica).is_some_and(|it| it.is_counted || it.standing != Standing::Joining);
        !has_counted && !self.retired.contains_key(&replica)
    }

    /// Returns what a member is known to have, or `None` if it does not count.
    pub(crate) fn known_of(&self, replica: ReplicaId) -> Option<&super::Known> {
        self.members.get(&replica).filter(|member| member.is_counted).map(|member| &member.known)
    }

    /// Returns the peers that have these dots on disk.
    pub(crate) fn holders(&self, dots: &DotSet) -> impl Iterator<Item = ReplicaId> {
        let holds = |member: &Member| !member.is_hearsay && member.known.has(dots);
        self.members.iter().filter(move |(_, member)| holds(member)).map(|(replica, _)| *replica)
    }

    /// Returns when a member last gave a sign of life.
    pub(crate) fn heard_at(&self, replica: ReplicaId) -> Option<Steady> {
        self.members.get(&replica).map(|member| member.heard)
    }

    /// Returns the members that have begun to count after this version, or all that count for `None`.
    pub(crate) fn counted_since(&self, version: Option<u64>) -> impl Iterator<Item = ReplicaId> {
        let new = self.members.iter().filter(move |(_, member)| member.is_counted && Some(member.counted.at) > version);
        new.map(|(replica, _)| *replica)
    }

    /// Notes that a member has just begun to count, under a new version. So it is stored, and named to the group.
    pub(super) fn note_counted(&mut self, replica: ReplicaId) {
        self.group.version += 1;
        self.group.has_joiners = true;
        self.group.has_new_members = true;
        if let Some(member) = self.members.get_mut(&replica) {
            member.counted.at = self.group.version;
            member.counted.was_dormant = member.standing == Standing::Dormant;
        }
    }

    /// Notes that a member has taken its former id back. Distant members may hold that id for dormant, so it is
    /// announced as one that has returned.
    pub(super) fn note_renamed(&mut self, former: ReplicaId) {
        self.note_counted(former);
        if let Some(member) = self.members.get_mut(&former) {
            member.counted.was_dormant = true;
        }
    }

    /// Returns whether a member was dormant before it last began to count.
    pub(crate) fn was_dormant(&self, replica: ReplicaId) -> bool {
        self.members.get(&replica).is_some_and(|member| member.counted.was_dormant)
    }

    /// Returns whether a member has begun to count since the last call, and may still be a joiner. The roster then has
    /// to be stored, so that stability waits for it after a restart. One that has become active was stored for that
    /// already.
    pub(crate) fn take_has_new_members(&mut self) -> bool {
        core::mem::take(&mut self.group.has_new_members) && self.group.has_joiners
    }

    /// Returns whether all joiners have these dots. Being stable does not show that, as they may have come later.
    pub(crate) fn joiners_have(&self, dots: &DotSet) -> bool {
        let mut joiners =
            self.members.values().filter(|member| member.is_counted && member.standing != Standing::Active);
        !self.group.has_joiners || joiners.all(|member| member.known.has(dots))
    }

    /// Notes that each of these replicas is alive, counts, and has these dots. They share one copy of them as their
    /// base.
    ///
    /// It adds no member. A list can be older than the news that a store has changed its id.
    pub(crate) fn share(&mut self, replicas: &[ReplicaId], dots: &DotSet, now: Steady) {
        self.now = self.now.max(now);
        self.group.is_shared = true;
        let shared = Base::of(dots.clone());
        self.bases.push(shared.clone());

        // Most members have the same base so far, so each union is made once. Each pair is an old base, and its union
        // with the new dots.
        let mut unions: Vec<(Arc<Base>, Arc<Base>)> = Vec::new();
        for replica in replicas {
            self.caught_up(*replica, now);
            let Some(member) = self.members.get_mut(replica) else { continue };
            let Some(old) = member.known.base() else {
                member.known.set_base(shared.clone());
                continue;
            };

            let index = unions.iter().position(|(base, _)| Arc::ptr_eq(base, old)).unwrap_or_else(|| {
                let union = Base::union(&shared, old);
                if !Arc::ptr_eq(&union, &shared) {
                    self.bases.push(union.clone());
                }
                unions.push((old.clone(), union));
                unions.len() - 1
            });
            member.known.set_base(unions[index].1.clone());
        }

        // `count_runs` frees the bases that no member refers to, so these references must go first.
        drop((unions, shared));
        self.count_runs();
    }

    /// Returns whether some counting member has none of the unstable dots among `mine`, the dots on disk here, so that
    /// nothing can become stable. In a large group that is true of nearly every member, so this shortcut ends at once.
    /// Outside such a group it is not taken, and returns false.
    pub(super) fn is_held_back(&self, mine: &DotSet) -> bool {
        if !self.group.is_shared {
            return false;
        }
        let unstable = self.unstable.as_ref().map_or_else(|| Cow::Owned(mine.difference(&self.stable)), Cow::Borrowed);
        self.members.values().any(|member| member.is_counted && member.known.among(&unstable).is_empty())
    }
}
