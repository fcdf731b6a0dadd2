//! Proposes commits at simulated replicas, and follows each until its caller learns the outcome.

use core::time::Duration;

use crdt_core::laws::{Enrolled, StoreOp};

use super::World;
use crate::model::{Holds, with_editor};
use crate::primitives::{Call, Outcome, Own, Ticket};
use crate::sim::violation::{Check, Violation};

/// How long somebody waits to hear what became of a commit.
const FOLLOWED_MS: u64 = 5_000;

/// A commit of which somebody waits to hear.
#[derive(Clone, Copy)]
pub(super) struct Commit {
    node: usize,
    life: u64,
    /// The call that proposed it.
    name: Call,
    /// The call whose answer is due: `name`, or the one that follows the commit after a timeout.
    waits_for: Call,
    own: Own,
    hash: u64,
    /// It has taken effect, and waits for the disk.
    shown_with: Option<Ticket>,
}

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    /// Proposes `op` as a commit at a node, with a deadline of `ms` milliseconds. Checks that proposing leaves the
    /// state unchanged, tells the oracle of the proposal, and expects an answer by that deadline.
    pub(super) fn propose(&mut self, node: usize, op: StoreOp<S>, ms: u64) -> Result<(), Violation> {
        let now = self.nodes[node].now(self.now);
        let life = self.nodes[node].life;
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        let before = (replica.data::<S>().summary(), replica.data::<S>().encode());
        let by = now.steady + Duration::from_millis(ms);
        let proposed = with_editor::<S, M, _, _, _, _>(
            |cursor| S::perform(cursor, &op),
            |editor| replica.propose_edit(editor, by, now),
        );
        let after = (replica.data::<S>().summary(), replica.data::<S>().encode());
        Check::Unchanged.holds(before == after, || format!("to propose a commit has changed replica {node}"))?;

        // The replica and the closure have both succeeded, and `name` is the call that waits for the commit.
        if let Ok(Ok(((), Some(name)))) = proposed {
            if let Some((own, hash, delta)) = replica.proposal(name) {
                self.tally.contended += u64::from(self.commits.iter().any(|other| other.own.first == own.first));
                self.tally.behind += u64::from(replica.votes() && self.oracle.is_decided(own));
                self.oracle.proposed(node, op, hash, M::into_delta(delta));
                self.commits.push(Commit { node, life, name, waits_for: name, own, hash, shown_with: None });
            }
            self.tally.proposals += 1;
            self.expect(node, name, ms);
        }
        self.drain(node)
    }

    /// Records that got a slot at a replica since it was last looked.
    pub(super) fn note_slots(&mut self, node: usize) -> Result<(), Violation> {
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        replica.slots_taken().into_iter().try_for_each(|(own, hash)| self.oracle.decided(node, own, hash))
    }

    /// Handles the answer to a call, if it is about a commit. A success is reported to the oracle once it is on disk,
    /// and a rejection at once. A commit that is still undecided is followed by one more call, and then given up.
    pub(super) fn commit_answered(&mut self, node: usize, call: Call, outcome: &Outcome) -> Result<(), Violation> {
        let life = self.nodes[node].life;
        let now = self.nodes[node].now(self.now);
        let is_it = |one: &Commit| (one.node, one.life, one.waits_for) == (node, life, call);
        let Some(place) = self.commits.iter().position(is_it) else { return Ok(()) };
        let mut commit = self.commits.swap_remove(place);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        match outcome {
            Outcome::Committed(_) => {
                commit.shown_with = Some(replica.shown_with());
                self.commits.push(commit);
                let flushed = self.nodes[node].flushed;
                return self.tell_commits(node, flushed);
            }
            Outcome::Undecided if commit.name == call => {
                self.tally.undecided += 1;
                commit.waits_for = replica.follow(commit.name, now.steady + Duration::from_millis(FOLLOWED_MS), now);
                self.expect(node, commit.waits_for, FOLLOWED_MS);
                self.commits.push(commit);
            }
            Outcome::Passed => {
                self.tally.passed += 1;
                return self.oracle.told_dropped(node, commit.own, commit.hash);
            }
            Outcome::NoMajority { .. } => {
                self.tally.without_majority += 1;
                return self.oracle.told_withdrawn(node, commit.own, commit.hash);
            }
            _ => {}
        }
        Ok(())
    }

    /// All up to this ticket is on the disk of a replica.
    pub(super) fn tell_commits(&mut self, node: usize, durable: Ticket) -> Result<(), Violation> {
        let life = self.nodes[node].life;
        let is_due =
            |one: &Commit| (one.node, one.life) == (node, life) && one.shown_with.is_some_and(|at| at <= durable);
        while let Some(place) = self.commits.iter().position(is_due) {
            let Commit { own, hash, .. } = self.commits.swap_remove(place);
            self.tally.commits += 1;
            self.oracle.told_committed(node, own, hash)?;
        }
        Ok(())
    }
}
