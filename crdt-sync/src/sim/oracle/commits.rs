//! The oracle's checks of commits, the edits that voters put in one order by giving each a slot.
//!
//! A commit that is proposed names nothing yet: several may want the same dots. Only the one that gets its slot is an edit
//! like the others, and from then on it is held to all that they are.
//!
//! Some checks are excused once disks were put back so that voters may have forgotten a decision, or a stranger has
//! replayed a connection.

use std::collections::{BTreeMap, HashMap, HashSet};

use crdt_core::clocks::DotSet;
use crdt_core::laws::execution::EventSet;
use crdt_core::laws::{Enrolled, StoreOp};
use crdt_core::{Delta, ReplicaId};

use super::history::Told;
use super::{Edit, Named, Oracle};
use crate::primitives::{Own, Ticket};
use crate::sim::violation::{Check, Violation};

/// What is known of commits.
pub(in crate::sim) struct Commits<S: Enrolled> {
    proposed: HashMap<u64, Proposed<S>>,
    /// The record of each slot, by its first dot.
    slots: BTreeMap<u64, u64>,
    /// Commits of which somebody was told that they never take effect.
    dropped: HashSet<u64>,
    /// Those of them that were taken back before any voter had accepted them.
    withdrawn: HashSet<u64>,
    pub(super) told: Told,
    /// Disks of voters that were put back.
    pub(in crate::sim) rewinds: usize,
}

struct Proposed<S: Enrolled> {
    node: usize,
    op: StoreOp<S>,
    delta: Delta<S>,
    visible: EventSet,
}

impl<S: Enrolled> Default for Commits<S> {
    fn default() -> Self {
        Self {
            proposed: HashMap::new(),
            slots: BTreeMap::new(),
            dropped: HashSet::new(),
            withdrawn: HashSet::new(),
            told: Told::default(),
            rewinds: 0,
        }
    }
}

/// Its place among the writers, whose ids are ordered as their numbers are.
fn number_of(group: ReplicaId) -> usize {
    let [a, b, c, d, ..] = group.to_bytes();
    (u32::from_be_bytes([a, b, c, d]) as usize).saturating_sub(1)
}

impl<S: Enrolled> Oracle<S> {
    /// Whether voters may have forgotten what nobody else remembers: a dot names two edits, or several disks were put back.
    /// Each of those voters asks the others what it has forgotten, and they may have forgotten the same.
    pub(super) fn is_order_in_doubt(&self) -> bool {
        let voters = self.sessions.voters.as_ref();
        let lost = voters.is_some_and(|voters| self.commits.rewinds > (voters.ids().len() - voters.majority()).min(1));
        self.tainted || self.rewound || lost
    }

    /// Whether the slot for these dots has its record somewhere.
    pub(in crate::sim) fn is_decided(&self, own: Own) -> bool {
        self.commits.slots.contains_key(&own.first)
    }

    /// A replica proposes a record.
    pub(in crate::sim) fn proposed(&mut self, node: usize, op: StoreOp<S>, hash: u64, delta: Delta<S>) {
        self.commits.told.begin_commit(hash, self.now, delta.own().len());
        let visible = self.nodes[node].known.clone();
        self.commits.proposed.insert(hash, Proposed { node, op, delta, visible });
    }

    /// Notes that a node has applied the record with this `hash` in the slot for the dots `own`.
    ///
    /// Checks that each slot gets one record, that it was proposed, and that nobody was told that it was dropped. The
    /// first time, the commit becomes an edit like any other.
    pub(in crate::sim) fn decided(&mut self, node: usize, own: Own, hash: u64) -> Result<(), Violation> {
        let earlier_hash = self.commits.slots.get(&own.first).copied();
        let in_doubt = self.is_order_in_doubt();
        self.blind.holds(
            Check::OneCommit,
            in_doubt || earlier_hash.is_none_or(|earlier_hash| earlier_hash == hash),
            || format!("replica {node} takes another record for the slot of {own:?} than somebody before it"),
        )?;

        // A stranger that replays a caller's connection proposes its record again. So a commit that was taken back may
        // then take effect after all.
        if self.deceived && self.commits.withdrawn.remove(&hash) {
            self.commits.dropped.remove(&hash);
            self.commits.told.begin_commit(hash, self.now, own.last - own.first + 1);
        }

        self.blind.holds(Check::CommitStays, in_doubt || !self.commits.dropped.contains(&hash), || {
            format!("replica {node} takes a record for {own:?} that somebody was told never takes effect")
        })?;
        if let Some(earlier_hash) = earlier_hash {
            // Voters that had forgotten the slot have decided it again, so its dots name two edits.
            if in_doubt && earlier_hash != hash {
                self.rewound = true;
                self.tainted = true;
            }
            return Ok(());
        }

        // This is the first node to apply the slot, so the proposal becomes an edit.
        self.commits.slots.insert(own.first, hash);
        let Some(Proposed { node: by, op, delta, visible }) = self.commits.proposed.remove(&hash) else {
            return self.blind.holds(Check::OneCommit, in_doubt, || {
                format!("replica {node} takes a record for {own:?} that nobody has proposed")
            });
        };

        let dots = own.to_dot_set();
        self.bind(&dots, Named::Edit(self.edits.len()))?;
        self.execution.issue(number_of(own.replica), op, visible);
        for dot in dots.iter() {
            self.records.insert(dot, own);
        }

        // Most voters have accepted it.
        self.safe.union_with(&dots);
        self.edits.push(Edit {
            dots,
            delta,
            node: by,
            ticket: Ticket::default(),
            acknowledged: false,
            excused: false,
            members: Vec::new(),
        });
        Ok(())
    }

    /// Somebody is told that its commit has taken effect, and it is on that replica's disk.
    pub(in crate::sim) fn told_committed(&mut self, node: usize, own: Own, hash: u64) -> Result<(), Violation> {
        let is_there = self.commits.slots.get(&own.first) == Some(&hash);
        self.blind.holds(Check::CommitStays, is_there || self.is_order_in_doubt(), || {
            format!("replica {node} says that {own:?} is committed, and another record has the slot")
        })?;
        self.commits.told.end_commit(hash, self.now, own.last);
        if let Some(Named::Edit(edit)) = self.names.get(&own.last_dot()) {
            self.edits[*edit].acknowledged = true;
        }
        Ok(())
    }

    /// Somebody is told that its commit was taken back.
    pub(in crate::sim) fn told_withdrawn(&mut self, node: usize, own: Own, hash: u64) -> Result<(), Violation> {
        if self.deceived {
            return Ok(());
        }
        self.commits.withdrawn.insert(hash);
        self.told_dropped(node, own, hash)
    }

    /// Somebody is told that its commit never takes effect.
    pub(in crate::sim) fn told_dropped(&mut self, node: usize, own: Own, hash: u64) -> Result<(), Violation> {
        self.commits.dropped.insert(hash);
        self.commits.told.forget_commit(hash);
        let is_there = self.commits.slots.get(&own.first) == Some(&hash);
        self.blind.holds(Check::CommitStays, !is_there || self.is_order_in_doubt(), || {
            format!("replica {node} says that {own:?} was not committed, and it was")
        })
    }

    /// The commits that any replica has on disk: each of them may have been shown to somebody.
    pub(in crate::sim) fn shown_commits(&self) -> DotSet {
        let mut shown = DotSet::new();
        for last in self.commits.slots.keys().filter_map(|first| self.group_dot(*first)) {
            if self.nodes.iter().any(|node| node.durable.contains(last)) {
                shown.insert(last);
            }
        }
        shown
    }

    /// Returns the shared id under which all commits of a run are written.
    pub(super) fn group(&self) -> ReplicaId {
        crate::primitives::group_of(crate::sim::profile::SCOPE)
    }

    fn group_dot(&self, first: u64) -> Option<crdt_core::clocks::Dot> {
        crdt_core::clocks::Dot::new(self.group(), first)
    }

    /// A linearizable read is shown to a client.
    pub(super) fn check_commits(
        &self,
        client: usize,
        node: usize,
        committed: &DotSet,
        received: &DotSet,
    ) -> Result<(), Violation> {
        self.blind.holds(Check::CommitSeen, committed.is_subset(received) || self.is_order_in_doubt(), || {
            let missing = committed.difference(received);
            format!("client {client} reads at replica {node} without the commits {missing:?}")
        })
    }
}
