//! Issues edits again under a fresh id, if they have taken dots that a peer has: the store was put back, or somebody else has
//! used the id.
//!
//! A replica sets a checkpoint when it opens under its old id, and when its last link goes (`checkpoints.rs`). It holds its
//! checkpoints until one of its edits leaves (`unshown.rs`). Until then, it looks for a clash in all that comes in
//! (`screen.rs`).

use std::borrow::Cow;

use crdt_core::{Checkpoint, Delta, Dot, DotRun, DotSet, DotStore, ReplicaId, Writer};

use super::Replica;
use super::checkpoints::Checkpoints;
use super::receive::News;
use super::wait::Aim;
use crate::schedule::Draw;
use crate::{Event, Now, Own};

/// What becomes of the unshown edits.
pub(super) enum Reissue<S: DotStore> {
    /// They keep their dots.
    Never,
    /// They keep their dots, although a message that was held back has shown that another run uses the id.
    Missed { other_run: Dot },
    /// They can still move to this fresh id.
    Possible(Checkpoints<S>, ReplicaId),
    /// They had the dots `from`, and have the dots `to`.
    Done { from: DotRun, to: DotRun },
}

/// What outlasts the checkpoints of one time without a link.
pub(super) struct Moves<S: DotStore> {
    /// The old and the new dots of the latest moves, oldest first. Callers may still name the old ones.
    done: Vec<(DotRun, DotRun)>,
    /// The last checkpoint that was dropped. The next one reads only what was written since.
    dropped: Option<Checkpoint<S>>,
    /// The random id of this opening, and what makes further ones of it.
    fresh: ReplicaId,
    draw: Draw,
}

impl<S: DotStore> Moves<S> {
    const DONE_MAX: usize = 16;

    pub(super) fn new(fresh: ReplicaId, draw: Draw) -> Self {
        Self { done: Vec::new(), dropped: None, fresh, draw }
    }

    fn unused_id(&mut self) -> ReplicaId {
        ReplicaId::from_u128(u128::from_be_bytes(self.fresh.to_bytes()) ^ u128::from(self.draw.next() | 1))
    }

    fn note(&mut self, from: DotRun, to: DotRun) {
        self.done.push((from, to));
        self.done.drain(..self.done.len().saturating_sub(Self::DONE_MAX));
        self.dropped = None;
    }
}

impl<S: DotStore> Replica<S> {
    /// The last link has gone. Somebody else may use the id before the next one is up.
    pub(super) fn set_checkpoint_now(&mut self, now: Now) {
        let has_all = self.state.seen().last(self.id()) == self.writer.last();
        if !self.unshown.is_on || self.frozen || self.disk.failed || !has_all {
            return;
        }
        if self.open.is_some() {
            self.commit(now);
        }
        if self.reissuable().is_empty() {
            self.keep_dots();
        }
        if matches!(self.reissue, Reissue::Never | Reissue::Done { .. }) {
            self.set_checkpoint_behind(Checkpoints::none());
        }
    }

    /// Sets a checkpoint before the next edit. Nobody was shown the edits of these earlier ones.
    pub(super) fn set_checkpoint_behind(&mut self, mut checkpoints: Checkpoints<S>) {
        match self.moves.dropped.take() {
            Some(dropped) => checkpoints.push(dropped.advance(&self.state, &self.writer)),
            None => checkpoints.begin(&self.state, &self.writer),
        }
        checkpoints.firsts().for_each(|first| self.unshown.add(first));
        self.suspicion = Default::default();
        self.reissue = Reissue::Possible(checkpoints, self.moves.unused_id());
    }

    /// Goes on under an id that was never used. The edits so far can still move: a server may refuse an id before it says what
    /// it has under it.
    pub(super) fn write_as_fresh(&mut self, fresh: ReplicaId) {
        if self.reissuable().is_empty() {
            return self.write_as(Writer::new(fresh));
        }
        let mut reissue = core::mem::replace(&mut self.reissue, Reissue::Never);
        let suspicion = core::mem::take(&mut self.suspicion);
        self.write_as(Writer::new(fresh));
        if let Reissue::Possible(checkpoints, _) = &mut reissue {
            checkpoints.follow(&self.state, &self.writer);
        }
        (self.reissue, self.suspicion) = (reissue, suspicion);
    }

    /// The replica was opened with these checkpoints in its store.
    pub(super) fn set_checkpoint(&mut self, mut checkpoints: Checkpoints<S>, fresh: ReplicaId) {
        let is_resumed = self.id() != fresh;
        if is_resumed || !checkpoints.is_empty() {
            checkpoints.begin(&self.state, &self.writer);
            self.reissue = Reissue::Possible(checkpoints, if is_resumed { fresh } else { self.id_beside(fresh) });
        }
    }

    /// The replica has taken its former id back. A peer that was absent may still have lost edits of it.
    pub(super) fn set_checkpoint_after(&mut self, temporary: ReplicaId) {
        if matches!(self.reissue, Reissue::Never) && self.unshown.is_on && self.has_disk() {
            self.suspicion = Default::default();
            self.set_checkpoint(Checkpoints::none(), self.id_beside(temporary));
        }
    }

    /// Another unused id, for a replica that has used the fresh one which it was given.
    fn id_beside(&self, used: ReplicaId) -> ReplicaId {
        ReplicaId::from_u128(u128::from_be_bytes(used.to_bytes()) ^ u128::from(self.instance | 1))
    }

    /// The dots of the edits that can still be issued again.
    pub(super) fn reissuable(&self) -> DotSet {
        if let Reissue::Possible(checkpoints, _) = &self.reissue {
            checkpoints.dots(&self.state)
        } else {
            DotSet::new()
        }
    }

    /// The first of these edits in each opening, oldest first.
    pub(crate) fn checkpoint_firsts(&self) -> Vec<Dot> {
        let Reissue::Possible(checkpoints, _) = &self.reissue else { return Vec::new() };
        checkpoints.firsts().filter(|first| self.state.seen().contains(*first)).collect()
    }

    /// The first of these edits under an id since the last opening.
    pub(super) fn first_of_this_run(&self, id: ReplicaId) -> Option<Dot> {
        let Reissue::Possible(checkpoints, _) = &self.reissue else { return None };
        checkpoints.firsts_of_this_run().find(|first| first.replica() == id && self.state.seen().contains(*first))
    }

    /// Whether it still holds a checkpoint.
    pub(crate) fn may_reissue(&self) -> bool {
        matches!(self.reissue, Reissue::Possible(..))
    }

    /// A record of unshown edits was closed. The first one of an opening takes its checkpoint to the store.
    pub(super) fn store_checkpoint_of(&mut self, own: Own) {
        self.pending.checkpoints |= self.first_of_this_run(own.replica) == Dot::new(own.replica, own.first);
    }

    pub(super) fn add_checkpoints_to_batch(&mut self) {
        if !self.pending.checkpoints {
            return;
        }
        let bytes = match &self.reissue {
            Reissue::Possible(checkpoints, _) if !faulty!(self.config, CheckpointsForgotten) => {
                checkpoints.encode(&self.state)
            }
            _ => Vec::new(),
        };
        let were_stored = core::mem::replace(&mut self.unshown.has_stored_checkpoints, !bytes.is_empty());
        self.pending.batch.checkpoints = (were_stored || !bytes.is_empty()).then_some(bytes);
    }

    /// The old and the new dots of the edits that were issued again.
    pub(crate) fn reissued(&self) -> Option<(DotRun, DotRun)> {
        if let Reissue::Done { from, to } = self.reissue { Some((from, to)) } else { None }
    }

    /// Others may rely on the dots of all edits from now on.
    pub(super) fn keep_dots(&mut self) {
        self.report_named();
        if let Reissue::Possible(checkpoints, _) = &mut self.reissue {
            self.moves.dropped = checkpoints.pop();
            self.pending.checkpoints = true;
            self.reissue = self.suspicion.other_run.map_or(Reissue::Never, |other_run| Reissue::Missed { other_run });
            self.calls.ask_for_acknowledgements();
            self.order.proposals.release();
        }
    }

    /// A peer has the very edits of the opening that began with this dot. So it has those of all earlier ones.
    pub(super) fn keep_dots_of_opening(&mut self, first: Dot) {
        let Reissue::Possible(checkpoints, _) = &mut self.reissue else { return };
        checkpoints.drop_through(first);
        let (firsts, is_last) = (checkpoints.firsts().collect(), checkpoints.dots(&self.state).is_empty());
        if is_last {
            self.suspicion.named = None;
            self.show();
            self.keep_dots();
        } else {
            self.unshown.begin_at(firsts);
            (self.pending.meta, self.pending.checkpoints) = (true, true);
            self.calls.ask_for_acknowledgements();
        }
    }

    /// Dots that somebody may have got before the edits were issued again, with the new ones in their place.
    pub(super) fn with_reissued(&self, mut dots: DotSet) -> DotSet {
        for (from, to) in &self.moves.done {
            let from = DotSet::from_iter([*from]);
            if !dots.is_disjoint(&from) {
                dots.subtract(&from.difference(&self.received));
                // The new dots travel together, so the last one stands for all.
                dots.insert(to.last());
            }
        }
        dots
    }

    /// Takes back the edits from this first dot of an opening on, and makes them under the fresh id, in one batch. Returns
    /// false if they can't be renamed. With a shared store it only asks the driver, and returns true.
    ///
    /// They get no record. A repair or a parcel brings them to the peers, together with everything that they were made on.
    pub(super) fn reissue(&mut self, first: Dot, now: Now) -> bool {
        self.guard.ask(Some(first)) || self.reissue_now(first, now)
    }

    pub(super) fn reissue_now(&mut self, first: Dot, now: Now) -> bool {
        self.close_record(now);
        let Reissue::Possible(checkpoints, fresh) = &mut self.reissue else { return false };
        let fresh = *fresh;
        let prepared = checkpoints.take(first).and_then(|checkpoint| {
            Some((checkpoint.dots(&self.state)?, checkpoint.reissue(&self.state, fresh)?, checkpoint))
        });
        let Some((from, again, checkpoint)) = prepared else {
            self.keep_dots();
            return false;
        };
        let to = Dot::new(fresh, 1).and_then(|first| DotRun::new(first, from.len())).expect("as many dots as before");
        let (old, mut news) = (DotSet::from_iter([from]), News::default());
        // Edits under later ids keep their dots, but they may have named the old ones.
        let mut replaced = again.own().difference(&DotSet::from_iter([to]));
        replaced.union_with(&old);

        self.merge_own(&Delta::retiring(DotSet::new(), replaced.clone()), &mut news);
        let totals = checkpoint.roll_back(&mut self.state);
        self.withdraw_records(&replaced);
        self.withdraw(&old);
        self.merge_own(&totals, &mut news);
        self.merge_own(&again, &mut news);
        self.suspicion = Default::default();
        self.doubt_former(first.replica(), u64::MAX, now);
        self.write_as(Writer::resume(fresh, to.len()));
        self.disk.lease = (0, self.disk.last);
        self.extend_lease(to.len());
        self.reissue = Reissue::Done { from, to };
        self.moves.note(from, to);
        self.note_received(Own { replica: fresh, first: 1, last: to.len() });
        self.mended.insert_dots(to);
        self.peers.values_mut().for_each(|peer| peer.behind = true);
        self.frontier = DotSet::from_iter([to.last()]);
        self.pending.batch.frontier = Some(self.frontier.clone());
        (self.pending.meta, self.pending.checkpoints) = (true, true);
        self.commit(now);

        self.events.push_back(Event::Reissued { from, to });
        self.tell(news);
        self.doubt_lent();
        self.follow_reissued_in_calls();
        self.pass_own_proposals(now);
        self.introduce_again();
        true
    }

    fn merge_own(&mut self, delta: &Delta<S>, news: &mut News) {
        let (moves, changes) = self.merge_delta(Cow::Borrowed(delta));
        self.note_moves(&moves);
        news.changes.extend(changes);
    }

    /// Drops the records of these dots. They must be closed.
    fn withdraw_records(&mut self, dots: &DotSet) {
        self.pending.batch.log_put.retain(|record| !record.own.touches(dots));
        self.pending.batch.log_drop.extend(self.log.withdraw(dots));
        self.outbox.retain(|(record, _)| !record.own.touches(dots));
        self.fetches.wanted.retain(|_, wanted| wanted.dots.is_disjoint(dots));
    }

    /// Forgets these dots everywhere but in the state.
    fn withdraw(&mut self, dots: &DotSet) {
        self.move_frontier();
        let batch = &mut self.pending.batch;
        batch.withdrawn.union_with(dots);
        let sets =
            [&mut self.received, &mut self.mended, &mut self.disk.received, &mut batch.seen, &mut batch.received];
        let on_the_way = self.disk.on_the_way.iter_mut().map(|(_, received)| received);
        let announced = self.peers.values_mut().map(|peer| &mut peer.announce);
        sets.into_iter().chain(on_the_way).chain(announced).for_each(|set| set.subtract(dots));
        self.roster.withdraw(dots);
        self.unshown.withdraw(dots);
        self.watch.forget(dots);
    }

    /// No peer was asked for the old dots (`ask.rs`), so no late answer can pass for one about the new ones.
    fn follow_reissued_in_calls(&mut self) {
        let mut waiting = core::mem::take(&mut self.calls.waiting);
        for call in waiting.values_mut().filter(|call| matches!(call.aim, Aim::Acked { .. })) {
            call.need = self.with_reissued(core::mem::take(&mut call.need));
        }
        self.calls.waiting = waiting;
        self.calls.ask_for_acknowledgements();
    }

    /// All repairs so far have counted the old dots as received.
    pub(super) fn repair_anew(&mut self, now: Now) {
        for peer in self.partners(|_, _| true) {
            self.give_up_repair(peer, now);
            self.repairs.forget_agreed(peer);
            self.repair_with(peer, now);
        }
    }
}
