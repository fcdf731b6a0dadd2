//! Keeps unsent edits safe for a driver whose store has a form of its own, as that of a page has.
//!
//! Such a store has no log, so it keeps the hash of the first record with each checkpoint. Other replicas may read it, and send
//! the edits that they find. So the replica asks its driver about that before it moves any.
//!
//! Edits that have left can no longer move, and are only watched for a clash (`watch.rs`).

use crdt_core::clocks::Dot;
use crdt_core::dot_store::DotStore;
use crdt_core::{Delta, ReplicaId};

use super::checkpoints::{Checkpoints, restore};
use super::reissue::Reissue;
use super::{Action, Context, Rescue};
use crate::model::{CheckpointOps as _, Model};
use crate::primitives::Own;
use crate::replica::view::View;
use crate::wire::Record;

/// Where edits begin that nobody was sent; see [`Replica::guard_edits`](crate::sans_io::Replica::guard_edits).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Unsent<S: Model> {
    /// The dot of the first one.
    pub first: Dot,
    /// The [hash](Record::hash64) of its record.
    pub hash: u64,
    /// The writer's [running totals](crdt_core::internal::Checkpoint::totals) before it.
    pub totals: S::Delta,
}

impl<S: DotStore> Unsent<S> {
    /// Puts together what a store has kept.
    #[must_use]
    pub fn new(first: Dot, hash: u64, totals: Delta<S>) -> Self {
        Self { first, hash, totals }
    }
}

/// The state of this protection. It is off until the driver turns it on.
#[derive(Default)]
pub(crate) struct Guard {
    is_on: bool,
    is_shared: bool,
    /// The id that the store has kept. So it takes itself for the newest one that has written under it.
    kept_id: Option<ReplicaId>,
    /// The hash of the first record after each checkpoint.
    hashes: Vec<(Dot, u64)>,
    question: Option<Question>,
}

/// The replica waits to hear whether others have read its store.
pub(crate) struct Question {
    /// Where the clash begins, if one is proven.
    pub(crate) clash: Option<Dot>,
}

impl Guard {
    pub(super) fn is_on(&self) -> bool {
        self.is_on
    }

    pub(crate) fn is_shared(&self) -> bool {
        self.is_shared
    }

    pub(super) fn has_kept(&self, id: ReplicaId) -> bool {
        self.kept_id == Some(id)
    }

    pub(super) fn hash_of(&self, first: Dot) -> Option<u64> {
        self.hashes.iter().find(|(dot, _)| *dot == first).map(|(_, hash)| *hash)
    }

    /// Returns whether the replica has to wait for its driver.
    pub(crate) fn ask(&mut self, clash: Option<Dot>) -> bool {
        self.question = self.is_shared.then_some(Question { clash });
        self.is_shared
    }

    pub(crate) fn is_asking(&self) -> bool {
        self.question.is_some()
    }

    /// Drops the question to the driver, as something is merged that can't wait.
    pub(crate) fn stop_asking(&mut self) {
        self.question = None;
    }

    pub(crate) fn take_question(&mut self) -> Option<Question> {
        self.question.take()
    }
}

impl<S: Model> Rescue<S> {
    /// Turns the protection on, restores the checkpoints of the stored `unsent` edits, and sets a new one. `is_shared`
    /// says whether other replicas read the same store.
    pub(crate) fn guard_edits(&mut self, cx: &mut Context<'_, S>, unsent: Vec<Unsent<S>>, is_shared: bool) {
        self.unshown.is_on = true;
        self.guard = Guard { is_on: true, is_shared, kept_id: Some(cx.view.id()), ..Guard::default() };
        // A replica without a store has a new id, which nobody can have used before its first link. So it needs no
        // checkpoint yet.
        if !cx.view.has_disk() {
            return;
        }

        // A move also rewrites the edits of later ids. So the stored edits may move only if the present id has no edits
        // yet, or the last of them were made under it. Otherwise they are only watched.
        let may_move = cx.view.identity.writer().last() == 0
            || unsent.last().is_some_and(|last| last.first.replica() == cx.view.id());
        let mut checkpoints = Checkpoints::none();
        for Unsent { first, hash, totals } in unsent {
            self.watch_edits(cx.view, first, Some(hash));
            if may_move && cx.view.received.contains(first) {
                self.guard.hashes.push((first, hash));
                checkpoints.push(restore::<S>(first, totals));
            }
        }

        // Have the next batch rewrite the stored checkpoints, even if none is left.
        self.unshown.has_stored_checkpoints = true;
        self.has_new_checkpoints = true;
        cx.actions.push(Action::SaveMeta);
        self.set_checkpoint_behind(cx.view, cx.state, checkpoints);
    }

    pub(crate) fn watch_edits(&mut self, view: &View<'_>, first: Dot, hash: Option<u64>) {
        if view.received.contains(first) {
            let replica = first.replica();
            self.watch.add(Own { replica, first: first.counter(), last: view.received.last(replica) }, hash);
        }
    }

    /// Returns what the driver has to store of each checkpoint. One whose first record is not closed yet has no hash,
    /// and is left out.
    pub(crate) fn unsent(&self) -> Vec<Unsent<S>> {
        let Reissue::Possible(checkpoints, _) = &self.reissue else { return Vec::new() };
        let all = checkpoints.iter();
        all.filter_map(|one| {
            Some(Unsent { first: one.first(), hash: self.guard.hash_of(one.first())?, totals: one.totals() })
        })
        .collect()
    }

    /// Copies the hash of each checkpoint's first record from the log, as the store of a page would have kept it.
    #[cfg(feature = "sim")]
    pub(crate) fn keep_hashes(&mut self, state: &S::State, log: &crate::replica::journal::log::Log<S>) {
        let firsts = self.checkpoint_firsts(state).into_iter();
        self.guard.hashes = firsts.filter_map(|first| Some((first, log.hash_of(first)?))).collect();
    }

    /// Watches an own record that was just closed. If it is the first after a checkpoint of this run, its hash is kept,
    /// for comparison with a peer's record.
    pub(crate) fn guard_record(&mut self, state: &S::State, record: &Record<S>) {
        if !self.guard.is_on {
            return;
        }
        let first =
            self.first_of_this_run(state, record.own.replica).filter(|first| first.counter() == record.own.first);
        let hashed = first.map(|first| (first, record.hash64()));
        if let Some(hashed) = hashed {
            // Drop the hashes of checkpoints that are gone, and an older hash for the same dot.
            let firsts = self.checkpoint_firsts(state);
            self.guard.hashes.retain(|(first, _)| firsts.contains(first) && *first != hashed.0);
            self.guard.hashes.push(hashed);
        }
        self.watch.add(record.own, hashed.map(|(_, hash)| hash));
    }
}
