//! The oracle's notes on edits that may still be issued again. A replica does that, under a new id, if it finds that
//! its store was put back and its newest edits have reused dots.
//!
//! Such an edit may take a dot that names another edit, and do no harm. The clash counts only once the replica keeps the dot.
//! If it issues the edit again instead, both edits are held to all checks.

use crdt_core::clocks::{Dot, DotRun, DotSet};
use crdt_core::internal::Checkpoint;
use crdt_core::laws::Enrolled;
use crdt_core::laws::execution::EventId;
use crdt_core::{Delta, Merge, Writer};

use super::{Knowledge, Named, Oracle, number_of};
use crate::model::Holds;
use crate::replica::Replica;
use crate::sim::violation::{Check, Violation};

/// The edits that a replica may still issue again, as nobody was shown them. It outlasts a restart.
pub(super) struct Provisional<S: Enrolled> {
    /// One for each opening with edits, oldest first.
    checkpoints: Vec<Checkpoint<S>>,
    /// Each dot with what it names here, in the order in which they were made.
    names: Vec<(Dot, Named)>,
    /// Those of them that name something else elsewhere.
    pub(super) clashing: DotSet,
    /// Those of them that are on a disk from which another replica was opened.
    copied: DotSet,
}

impl<S: Enrolled> Provisional<S> {
    pub(super) fn new() -> Self {
        Self { checkpoints: Vec::new(), names: Vec::new(), clashing: DotSet::new(), copied: DotSet::new() }
    }

    /// Returns the edit that a dot names at this replica, if it names another one elsewhere.
    pub(super) fn own_name(&self, dot: Dot) -> Option<Named> {
        self.names.iter().find(|(own, _)| *own == dot && self.clashing.contains(dot)).map(|(_, name)| *name)
    }

    /// Forgets the edits that a crash has lost.
    pub(super) fn keep_only(&mut self, durable: &DotSet) {
        self.checkpoints.retain(|checkpoint| durable.contains(checkpoint.first()));
        self.names.retain(|(dot, _)| durable.contains(*dot));
        self.clashing = self.clashing.intersection(durable);
    }
}

impl<S: Enrolled> Oracle<S> {
    /// Binds the dots of a new edit at a replica. Call it before the model has the edit.
    pub(super) fn bind_at(&mut self, node: usize, edit: &Delta<S>, name: Named) -> Result<(), Violation> {
        let Knowledge { may_reissue, has_edited, provisional, model, .. } = &mut self.nodes[node];
        let first = edit.own().iter().next();
        let first = match first {
            Some(first) if *may_reissue => first,
            _ => return self.bind(edit.own(), name),
        };
        let goes_on = provisional.checkpoints.last().is_some_and(|last| last.first().replica() == first.replica());
        if !std::mem::replace(has_edited, true) || !goes_on {
            provisional.checkpoints.push(Checkpoint::new(model, &Writer::resume(first.replica(), first.counter() - 1)));
        }
        provisional.names.extend(edit.own().iter().map(|dot| (dot, name)));
        provisional.clashing.extend(edit.own().iter().filter(|dot| self.rewound && self.names.contains_key(dot)));
        self.has_clashed |= !provisional.clashing.is_empty();
        let new = edit.own().difference(&provisional.clashing);
        self.bind(&new, name)
    }

    /// Whether a record takes a dot that names another edit elsewhere.
    pub(super) fn is_clashing(&self, dots: &DotSet) -> bool {
        self.nodes.iter().any(|node| !node.provisional.clashing.is_disjoint(dots))
    }

    /// Whether a replica has such a clash, and has not met a peer yet. Equal dots do not mean equal edits until then.
    pub(in crate::sim) fn has_open_clash(&self) -> bool {
        self.nodes.iter().any(|node| !node.provisional.clashing.is_empty())
    }

    /// The dots on a replica's disk, without those that name other edits there than elsewhere.
    pub(super) fn without_clashes(&self, node: usize, disk: &DotSet) -> DotSet {
        let Knowledge { provisional, reissued, .. } = &self.nodes[node];
        disk.difference(if reissued.is_some() { &self.withdrawn } else { &provisional.clashing })
    }

    /// Updates the notes on a node's provisional edits after an input: they have kept their dots, or were issued again
    /// under new ones. Returns true in the second case. Fails if that happened without a cause.
    pub(in crate::sim) fn follow_reissue<M: Holds<S>>(
        &mut self,
        node: usize,
        replica: &Replica<M>,
    ) -> Result<bool, Violation> {
        let could_reissue = std::mem::replace(&mut self.nodes[node].may_reissue, replica.may_reissue());
        if !could_reissue && self.nodes[node].provisional.names.is_empty() {
            return Ok(false);
        }

        let Some((from, to)) = replica.reissued() else {
            return self.keep_dots_before(node, &replica.checkpoint_firsts()).map(|()| false);
        };

        self.blind.holds(Check::OneDotOneEdit, self.rewound || self.deceived, || {
            format!("replica {node} issues {from:?} again as {to:?}, and no disk was put back unnoticed")
        })?;
        self.keep_dots_before(node, &[from.first()])?;

        // Move the edits to their new dots. The run is tainted instead if the old ones may live on in a copy of the
        // disk, or if it was a stranger, and no disk that was put back, that caused the move.
        let old = DotSet::from_iter([from]);
        let provisional = &self.nodes[node].provisional;
        if !provisional.copied.is_disjoint(&old) || self.tainted || !self.rewound {
            self.keep_dots_before(node, &[])?;
            self.rewound = true;
            self.tainted = true;
            self.is_clash_reported = true;
            self.nodes[node].stable.subtract(&old);
        } else {
            self.rename(node, from, to)?;
        }

        self.renamed(node, replica.id());
        self.owed.take_if(|(debtor, ..)| *debtor == node);
        Ok(true)
    }

    /// The edits before the first of these checkpoints keep their dots, so each clash there is a dot that was made twice.
    pub(in crate::sim) fn keep_dots_before(&mut self, node: usize, firsts: &[Dot]) -> Result<(), Violation> {
        let Provisional { checkpoints, names, clashing, .. } = &mut self.nodes[node].provisional;
        checkpoints.drain(..checkpoints.iter().take_while(|one| !firsts.contains(&one.first())).count());
        let count =
            names.iter().take_while(|(dot, _)| Some(*dot) != checkpoints.first().map(Checkpoint::first)).count();
        let twice: Vec<_> = names.drain(..count).filter(|(dot, _)| clashing.contains(*dot)).collect();
        clashing.subtract(&twice.iter().map(|(dot, _)| *dot).collect());
        twice.into_iter().try_for_each(|(dot, name)| self.bind(&DotSet::from_iter([dot]), name))
    }

    /// Repeats in the oracle's model what a replica did when it issued the edits under `from` again under `to`: rolls
    /// the node's state back to their checkpoint, applies them under the new dots, and moves all notes there. Fails if
    /// `from` is not what the node made since that checkpoint.
    fn rename(&mut self, node: usize, from: DotRun, to: DotRun) -> Result<(), Violation> {
        let knowledge = &mut self.nodes[node];
        let made = std::mem::replace(&mut knowledge.provisional, Provisional::new());
        let Provisional { checkpoints, names, clashing, .. } = made;
        let unknown = || Check::OneDotOneEdit.broken(format!("replica {node} issues {from:?} again, and made others"));
        let oldest = checkpoints.into_iter().next().filter(|oldest| oldest.dots(&knowledge.model) == Some(from));
        let mut checkpoint = oldest.ok_or_else(unknown)?;

        // Edits under the node's later ids keep their dots. But they may refer to those that move, so they are
        // rewritten with them.
        for (dot, _) in &names {
            checkpoint.followed_by(dot.replica());
        }

        // Rolling back yields the running totals that the edits had replaced, which have to be merged again.
        let old = DotSet::from_iter([from]);
        let fresh = to.first().replica();
        let reissued_edits = checkpoint.reissue(&knowledge.model, fresh).ok_or_else(unknown)?;
        let totals = checkpoint.roll_back(&mut knowledge.model);
        knowledge.model.merge(totals);
        knowledge.model.merge(&reissued_edits);

        for set in [&mut knowledge.received, &mut knowledge.durable, &mut knowledge.stable] {
            set.subtract(&old);
        }

        knowledge.received.insert_dots(to);
        knowledge.reissued = Some(to.first());
        knowledge.grew = true;
        self.withdrawn.union_with(&old);

        // A datagram that names the old dots may arrive after the one with the new id. Peers then believe that the new
        // id has those dots, which must not count as a fault.
        self.truth.entry(fresh).or_default().union_with(&old);

        // Bind each edit to its new dot. An old dot that clashed goes on naming the other edit.
        let mut new_dots = to.iter();
        for (dot, name) in names {
            let new = if old.contains(dot) { new_dots.next().ok_or_else(unknown)? } else { dot };
            if !clashing.contains(dot) {
                self.names.remove(&dot);
                self.records.remove(&dot);
            }
            self.names.insert(new, name);
            if let Named::Edit(id) = name {
                self.move_edit(id, dot, new, &reissued_edits);
            }
        }
        Ok(())
    }

    fn move_edit(&mut self, id: EventId, dot: Dot, new: Dot, all: &Delta<S>) {
        let edit = &mut self.edits[id];
        edit.dots.subtract(&DotSet::from_iter([dot]));
        edit.dots.insert(new);
        // They arrive together.
        edit.delta = all.clone();
        self.execution
            .reissue(id, self.writers.get(&new.replica()).copied().unwrap_or_else(|| number_of(new.replica())));
    }

    /// A replica is opened from a copy of a disk that has these dots.
    pub(in crate::sim) fn copied(&mut self, dots: &DotSet) {
        // The copy may bring back edits under the dots that they had before.
        self.tainted |= !self.withdrawn.is_disjoint(dots);
        for made in self.nodes.iter_mut().map(|node| &mut node.provisional) {
            made.copied.extend(made.names.iter().map(|(dot, _)| *dot).filter(|dot| dots.contains(*dot)));
            self.tainted |= !made.clashing.is_disjoint(dots);
        }
    }
}
