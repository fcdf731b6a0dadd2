//! Edits that may still be issued again.
//!
//! Such an edit may take a dot that names another edit, and do no harm. The clash counts only once the replica keeps the dot.
//! If it issues the edit again instead, both edits are held to all checks.

use crdt_core::laws::Enrolled;
use crdt_core::laws::execution::EventId;
use crdt_core::{Checkpoint, Delta, Dot, DotRun, DotSet, Merge, Writer};

use super::{Knowledge, Named, Oracle};
use crate::Replica;
use crate::sim::violation::{Check, Violation};

/// What a replica has made since its opening, while nobody was shown it.
pub(super) struct Provisional<S: Enrolled> {
    checkpoint: Checkpoint<S>,
    /// Each dot with what it names here.
    names: Vec<(Dot, Named)>,
    /// Those of them that name something else elsewhere.
    pub(super) clashing: DotSet,
    /// Another replica was opened from a disk that has some of them.
    is_copied: bool,
}

impl<S: Enrolled> Oracle<S> {
    /// Binds the dots of a new edit at a replica. Call it before the model has the edit.
    pub(super) fn bind_at(&mut self, node: usize, edit: &Delta<S>, name: Named) -> Result<(), Violation> {
        let knowledge = &mut self.nodes[node];
        let Some(first) = edit.own().iter().next().filter(|_| knowledge.may_reissue) else {
            return self.bind(edit.own(), name);
        };
        let provisional = knowledge.provisional.get_or_insert_with(|| Provisional {
            checkpoint: Checkpoint::new(&knowledge.model, &Writer::resume(first.replica(), first.counter() - 1)),
            names: Vec::new(),
            clashing: DotSet::new(),
            is_copied: false,
        });
        provisional.checkpoint.note(edit);
        provisional.names.extend(edit.own().iter().map(|dot| (dot, name)));
        provisional.clashing.extend(edit.own().iter().filter(|dot| self.rewound && self.names.contains_key(dot)));
        self.has_clashed |= !provisional.clashing.is_empty();
        let new = edit.own().difference(&provisional.clashing);
        self.bind(&new, name)
    }

    /// Whether a record takes a dot that names another edit elsewhere.
    pub(super) fn is_clashing(&self, dots: &DotSet) -> bool {
        self.nodes.iter().filter_map(|node| node.provisional.as_ref()).any(|made| !made.clashing.is_disjoint(dots))
    }

    /// Whether a replica has such a clash, and has not met a peer yet. Equal dots do not mean equal edits until then.
    pub(in crate::sim) fn has_open_clash(&self) -> bool {
        self.nodes.iter().filter_map(|node| node.provisional.as_ref()).any(|made| !made.clashing.is_empty())
    }

    /// The dots on a replica's disk, without those that name other edits there than elsewhere.
    pub(super) fn without_clashes(&self, node: usize, disk: &DotSet) -> DotSet {
        match &self.nodes[node] {
            Knowledge { provisional: Some(made), .. } => disk.difference(&made.clashing),
            Knowledge { reissued: Some(_), .. } => disk.difference(&self.withdrawn),
            _ => disk.clone(),
        }
    }

    /// Looks what has become of such edits after an input. Returns whether they were just issued again.
    pub(in crate::sim) fn follow_reissue(&mut self, node: usize, replica: &Replica<S>) -> Result<bool, Violation> {
        if !self.nodes[node].may_reissue || replica.may_reissue() {
            return Ok(false);
        }
        let Some((from, to)) = replica.reissued() else { return self.keep_dots(node).map(|()| false) };
        let is_copied = self.nodes[node].provisional.as_ref().is_some_and(|made| made.is_copied);
        self.blind.holds(Check::OneDotOneEdit, self.rewound || self.deceived, || {
            format!("replica {node} issues {from:?} again as {to:?}, and no disk was put back unnoticed")
        })?;
        if is_copied || self.tainted || !self.rewound {
            self.keep_dots(node)?;
            (self.rewound, self.tainted, self.is_told) = (true, true, true);
            self.nodes[node].stable.subtract(&DotSet::from_iter([from]));
        } else {
            self.rename(node, from, to)?;
        }
        self.renamed(node, to.first().replica());
        self.owed.take_if(|(debtor, ..)| *debtor == node);
        Ok(true)
    }

    /// The edits keep their dots, so each clash is a dot that was made twice.
    pub(super) fn keep_dots(&mut self, node: usize) -> Result<(), Violation> {
        self.nodes[node].may_reissue = false;
        let Some(Provisional { names, clashing, .. }) = self.nodes[node].provisional.take() else { return Ok(()) };
        let mut twice = names.into_iter().filter(|(dot, _)| clashing.contains(*dot));
        twice.try_for_each(|(dot, name)| self.bind(&DotSet::from_iter([dot]), name))
    }

    fn rename(&mut self, node: usize, from: DotRun, to: DotRun) -> Result<(), Violation> {
        let knowledge = &mut self.nodes[node];
        knowledge.may_reissue = false;
        let made = knowledge.provisional.take().filter(|made| made.checkpoint.dots(&knowledge.model) == Some(from));
        let unknown = || Check::OneDotOneEdit.broken(format!("replica {node} issues {from:?} again, and made others"));
        let Provisional { checkpoint, names, clashing, .. } = made.ok_or_else(unknown)?;
        let (old, fresh) = (DotSet::from_iter([from]), to.first().replica());
        let again = checkpoint.reissue(&knowledge.model, fresh).ok_or_else(unknown)?;
        let totals = checkpoint.roll_back(&mut knowledge.model);
        knowledge.model.merge(totals);
        knowledge.model.merge(&again);
        for set in [&mut knowledge.received, &mut knowledge.durable, &mut knowledge.stable] {
            set.subtract(&old);
        }
        knowledge.received.insert_dots(to);
        (knowledge.reissued, knowledge.grew) = (Some(to.first()), true);
        self.withdrawn.union_with(&old);
        // A datagram that names the old dots may arrive after the one with the new id.
        self.truth.entry(fresh).or_default().union_with(&old);
        for ((dot, name), new) in names.into_iter().zip(to.iter()) {
            if !clashing.contains(dot) {
                self.names.remove(&dot);
                self.records.remove(&dot);
            }
            self.names.insert(new, name);
            if let Named::Edit(id) = name {
                self.move_edit(id, dot, new, &again);
            }
        }
        Ok(())
    }

    fn move_edit(&mut self, id: EventId, dot: Dot, new: Dot, all: &Delta<S>) {
        let edit = &mut self.edits[id];
        edit.dots.subtract(&DotSet::from_iter([dot]));
        edit.dots.insert(new);
        // They arrive as one record.
        edit.delta = all.clone();
        self.execution.reissue(id, self.writers.get(&new.replica()).copied().unwrap_or(usize::MAX));
    }

    /// A replica is opened from a copy of a disk that has these dots.
    pub(in crate::sim) fn copied(&mut self, dots: &DotSet) {
        // The copy may bring back edits under the dots that they had before.
        self.tainted |= !self.withdrawn.is_disjoint(dots);
        for made in self.nodes.iter_mut().filter_map(|node| node.provisional.as_mut()) {
            made.is_copied |= made.names.iter().any(|(dot, _)| dots.contains(*dot));
            self.tainted |= !made.clashing.is_disjoint(dots);
        }
    }
}
