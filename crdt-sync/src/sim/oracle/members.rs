//! An edit is stable only once the whole group has it, also the members of which its writer had not heard when it was made.
//!
//! The rule is checked only while all links are streams between servers, and no replica has fallen dormant, was retired
//! or had its disk replaced.

use std::collections::BTreeSet;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::laws::Enrolled;

use super::{Named, Oracle};
use crate::sim::violation::{Check, Violation};

impl<S: Enrolled> Oracle<S> {
    /// Returns the group of a node: the replicas that it counts as active, those that these count, and so on. It is
    /// empty unless the run is known to be one group.
    pub(super) fn members_around(&self, node: usize) -> Vec<ReplicaId> {
        let mut members = BTreeSet::new();
        let mut unvisited = if self.is_one_group { self.nodes[node].active.clone() } else { Vec::new() };
        while let Some(member) = unvisited.pop() {
            if members.insert(member) {
                let knowledge = self.nodes.iter().find(|knowledge| knowledge.ids.contains(&member));
                unvisited.extend(knowledge.into_iter().flat_map(|knowledge| &knowledge.active));
            }
        }
        members.into_iter().collect()
    }

    /// Checks the dots that have just become `stable` at a node: each of its own edits among them must be on the disk
    /// of every replica that was in its group when the edit was made.
    pub(super) fn check_members(&self, node: usize, stable: &DotSet) -> Result<(), Violation> {
        // Once an id has changed, replicas may differ on who the members are.
        if !self.is_one_group || self.truth.len() > self.nodes.len() || self.has_clashed() || self.deceived {
            return Ok(());
        }

        for dot in stable.iter() {
            let Some(Named::Edit(id)) = self.names.get(&dot) else { continue };
            let edit = &self.edits[*id];
            if edit.node != node {
                continue;
            }

            let lacks = |member: &&ReplicaId| self.truth.get(member).is_some_and(|has| !has.contains(dot));
            let lacking = edit.members.iter().find(lacks);
            self.blind.holds(Check::Belief, lacking.is_none(), || {
                format!("replica {node} counts {dot} as stable, and {lacking:?}, a member of its group, lacks it")
            })?;
        }
        Ok(())
    }
}
