//! Keeps unsent edits safe for a driver whose store has a form of its own, as that of a page has.
//!
//! Such a store has no log, so it keeps the hash of the first record with each checkpoint. Other replicas may read it, and send
//! the edits that they find. So the replica asks its driver about that before it moves any.

use crdt_core::{Delta, Dot, DotStore, ReplicaId};

use super::Replica;
use super::checkpoints::{Checkpoints, restore};
use super::reissue::Reissue;
use crate::{Now, Open, Own, Record, Role};

/// Where edits begin that nobody was sent; see [`Replica::guard_edits`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Unsent<S: DotStore> {
    /// The dot of the first one.
    pub first: Dot,
    /// The [hash](Record::hash64) of its record.
    pub hash: u64,
    /// The writer's [running totals](crdt_core::Checkpoint::totals) before it.
    pub totals: Delta<S>,
}

impl<S: DotStore> Unsent<S> {
    /// Puts together what a store has kept.
    #[must_use]
    pub fn new(first: Dot, hash: u64, totals: Delta<S>) -> Self {
        Self { first, hash, totals }
    }
}

#[derive(Default)]
pub(super) struct Guard {
    is_on: bool,
    is_shared: bool,
    /// The id that the store has kept. So it takes itself for the newest one that has written under it.
    kept_id: Option<ReplicaId>,
    /// The hash of the first record after each checkpoint.
    hashes: Vec<(Dot, u64)>,
    question: Option<Question>,
}

/// The replica waits to hear whether others have read its store.
struct Question {
    /// Where the clash begins, if one is proven.
    clash: Option<Dot>,
}

impl Guard {
    pub(super) fn is_on(&self) -> bool {
        self.is_on
    }

    pub(super) fn is_shared(&self) -> bool {
        self.is_shared
    }

    pub(super) fn has_kept(&self, id: ReplicaId) -> bool {
        self.kept_id == Some(id)
    }

    pub(super) fn hash_of(&self, first: Dot) -> Option<u64> {
        self.hashes.iter().find(|(dot, _)| *dot == first).map(|(_, hash)| *hash)
    }

    /// Returns whether the replica has to wait for its driver.
    pub(super) fn ask(&mut self, clash: Option<Dot>) -> bool {
        self.question = self.is_shared.then_some(Question { clash });
        self.is_shared
    }

    pub(super) fn is_asking(&self) -> bool {
        self.question.is_some()
    }

    /// Something is merged that can't wait.
    pub(super) fn stop_asking(&mut self) {
        self.question = None;
    }
}

impl<S: DotStore> Replica<S> {
    /// Lets a replica from [`open_state`](Self::open_state) [issue its edits again](crate::Event::Reissued). Call it once the
    /// replica has its id, before its first edit and its first link, and then [`flush`](Self::flush). In return, the driver must:
    ///
    /// - make its store forget [`Batch::withdrawn`](crate::Batch::withdrawn), and replace the entries that this batch puts;
    /// - store [`unsent`](Self::unsent) with each batch that has `checkpoints`, and pass it here after the next opening;
    /// - call [`show_edits`](Self::show_edits) before it hands the state to anybody;
    /// - answer [`asks_for_readers`](Self::asks_for_readers), if the store `is_shared` with other replicas.
    pub fn guard_edits(&mut self, unsent: Vec<Unsent<S>>, is_shared: bool) {
        self.unshown.is_on = true;
        self.guard = Guard { is_on: true, is_shared, kept_id: Some(self.id()), ..Guard::default() };
        // Nobody knows the id of a replica without a store before its first link.
        if !self.has_disk() {
            return;
        }
        // A move rewrites all edits of a later id, so that id must be a new one.
        let goes_on = self.writer.last() == 0 || unsent.last().is_some_and(|last| last.first.replica() == self.id());
        let mut checkpoints = Checkpoints::none();
        for Unsent { first, hash, totals } in unsent {
            self.watch_edits(first, Some(hash));
            if goes_on && self.received.contains(first) {
                self.guard.hashes.push((first, hash));
                checkpoints.push(restore(first, totals));
            }
        }
        self.unshown.has_stored_checkpoints = true;
        (self.pending.meta, self.pending.checkpoints) = (true, true);
        self.set_checkpoint_behind(checkpoints);
    }

    /// Names the first stored edit of an id that no permanent replica has confirmed, with the hash of its record if that is known.
    ///
    /// Such edits may have left. If a peer has others under their dots, [`Event::Contested`](crate::Event::Contested) hands them back.
    pub fn watch_edits(&mut self, first: Dot, hash: Option<u64>) {
        if self.received.contains(first) {
            let replica = first.replica();
            self.watch.add(Own { replica, first: first.counter(), last: self.received.last(replica) }, hash);
        }
    }

    /// Says that a permanent replica has the [watched](Self::watch_edits) edits of an id up to this one, as another tab has heard.
    pub fn confirm_edits(&mut self, last: Dot) {
        self.watch.forget(&Own { replica: last.replica(), first: 1, last: last.counter() }.to_dot_set());
    }

    /// Where the [guarded](Self::guard_edits) edits begin that can still move, oldest first.
    #[must_use]
    pub fn unsent(&self) -> Vec<Unsent<S>> {
        let Reissue::Possible(checkpoints, _) = &self.reissue else { return Vec::new() };
        let all = checkpoints.iter();
        all.filter_map(|one| Some(Unsent::new(one.first(), self.guard.hash_of(one.first())?, one.totals()))).collect()
    }

    /// Says that the edits so far leave by a way that the replica does not see. They keep their dots from now on.
    pub fn show_edits(&mut self, now: Now) {
        self.commit(now);
        if !self.first_unshown().is_empty() {
            self.show();
            self.commit(now);
        }
    }

    /// Whether the replica waits for [`tell_readers`](Self::tell_readers). It does not sync until then.
    #[must_use]
    pub fn asks_for_readers(&self) -> bool {
        self.guard.is_asking()
    }

    /// Says whether another replica has read the [`unsent`](Self::unsent) edits from the shared store.
    pub fn tell_readers(&mut self, were_read: bool, now: Now) {
        self.commit(now);
        if let Some(Question { clash }) = self.guard.question.take() {
            if were_read && clash.is_none() {
                // The reader has sent them, most likely.
                self.suspicion.named = None;
            }
            if were_read || !clash.is_some_and(|first| self.reissue_now(first, now)) {
                self.show_edits(now);
            }
        }
        self.repair_anew(now);
    }

    /// Makes a replica that was just opened behave as that of a page does. It goes on writing rows for the simulated disk.
    #[cfg(feature = "sim")]
    pub(crate) fn act_as_page(&mut self, is_shared: bool) {
        let firsts = self.checkpoint_firsts().into_iter();
        self.guard.hashes = firsts.filter_map(|first| Some((first, self.log.hash_of(first)?))).collect();
        self.disk.has_rows = false;
        self.guard_edits(self.unsent(), is_shared);
    }

    /// An own record was closed.
    pub(super) fn guard_record(&mut self, record: &Record<S>) {
        if !self.guard.is_on {
            return;
        }
        let first = self.first_of_this_run(record.own.replica).filter(|first| first.counter() == record.own.first);
        let hashed = first.map(|first| (first, record.hash64()));
        if let Some(hashed) = hashed {
            let firsts = self.checkpoint_firsts();
            self.guard.hashes.retain(|(first, _)| firsts.contains(first) && *first != hashed.0);
            self.guard.hashes.push(hashed);
        }
        self.watch.add(record.own, hashed.map(|(_, hash)| hash));
    }

    /// Another tab may have read the edits from the store, so it proves nothing by naming them.
    pub(super) fn meet_guarded(&mut self, open: &Open, now: Now) {
        if self.guard.is_shared && open.role == Role::Tab {
            self.show_edits(now);
        }
    }
}
