//! Issues edits again under a fresh id, if they have taken dots that a peer has: the store was put back, or somebody else has
//! used the id.
//!
//! A replica sets a checkpoint when it opens under its old id, and when its last link goes (`checkpoints.rs`). It holds its
//! checkpoints until one of its edits leaves (`unshown.rs`). Until then, it looks for a clash in all that comes in
//! (`id_conflict.rs`).

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotRun, DotSet};

use super::checkpoints::Checkpoints;
use super::{Action, Context, Rescue};
use crate::model::{CheckpointOps as _, Model, StateOps as _};
use crate::primitives::schedule::Draw;
use crate::primitives::{Opening, Own};
use crate::replica::view::View;

/// What becomes of the unshown edits.
pub(super) enum Reissue<S: Model> {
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
pub(super) struct Moves<S: Model> {
    /// The latest moves, oldest first. Callers may still name the old dots.
    done: Vec<Move>,
    /// The last checkpoint that was dropped. The next one reads only what was written since.
    dropped: Option<Box<S::Checkpoint>>,
    /// The random id of this opening, and what makes further ones of it.
    fresh: ReplicaId,
    draw: Draw,
}

struct Move {
    from: DotSet,
    /// The greatest dot of the old id that a peer has named. Up to it, the dots name edits of another run.
    taken: Dot,
    /// The new dots travel together, so the last one stands for all.
    to: Dot,
}

impl<S: Model> Moves<S> {
    const DONE_MAX: usize = 16;

    pub(super) fn new(fresh: ReplicaId, draw: Draw) -> Self {
        Self { done: Vec::new(), dropped: None, fresh, draw }
    }

    fn unused_id(&mut self) -> ReplicaId {
        ReplicaId::from_u128(u128::from_be_bytes(self.fresh.to_bytes()) ^ u128::from(self.draw.next() | 1))
    }

    /// Remembers a move, and forgets the oldest ones beyond the limit. The cached checkpoint is void after a move.
    fn note(&mut self, done: Move) {
        self.done.push(done);
        self.done.drain(..self.done.len().saturating_sub(Self::DONE_MAX));
        self.dropped = None;
    }
}

impl<S: Model> Rescue<S> {
    /// Sets a checkpoint when the last link has gone and no record is open. Somebody else may use the id before the
    /// next link is up.
    pub(crate) fn renew_checkpoint(&mut self, cx: &mut Context<'_, S>) {
        if self.reissuable(cx.state).is_empty() {
            self.keep_dots(cx);
        }
        if matches!(self.reissue, Reissue::Never | Reissue::Done { .. }) {
            self.set_checkpoint_behind(cx.view, cx.state, Checkpoints::none());
        }
    }

    /// Adds a checkpoint before the next edit to these earlier `checkpoints`, whose edits are unshown, and makes all of
    /// them reissuable. It advances the last dropped checkpoint if there is one, which is cheaper than a new one.
    pub(super) fn set_checkpoint_behind(&mut self, view: &View<'_>, state: &S::State, mut checkpoints: Checkpoints<S>) {
        match self.moves.dropped.take() {
            Some(dropped) => checkpoints.push(dropped.advance(state, view.identity.writer())),
            None => checkpoints.begin(state, view.identity.writer()),
        }
        for first in checkpoints.firsts() {
            self.unshown.add(first);
        }
        self.suspicion = Default::default();
        self.reissue = Reissue::Possible(checkpoints, self.moves.unused_id());
    }

    /// Follows the replica to an id that was never used. The edits so far can still move: a server may refuse an id
    /// before it says what it has under it.
    pub(crate) fn follow_fresh_writer(&mut self, cx: &mut Context<'_, S>) {
        if self.reissuable(cx.state).is_empty() {
            self.keep_dots(cx);
        } else if let Reissue::Possible(checkpoints, _) = &mut self.reissue {
            checkpoints.follow(cx.state, cx.view.identity.writer());
        }
    }

    /// Adds a checkpoint for this opening to the stored `checkpoints`, and makes their edits reissuable. A replica that
    /// has begun under the `fresh` id and has no stored ones needs none, as nobody else can have its dots.
    pub(super) fn set_checkpoint(
        &mut self,
        view: &View<'_>,
        state: &S::State,
        mut checkpoints: Checkpoints<S>,
        fresh: ReplicaId,
    ) {
        // A move needs an unused id. That is `fresh`, or one derived from it if the replica writes under `fresh`.
        let is_resumed = view.id() != fresh;
        if is_resumed || !checkpoints.is_empty() {
            checkpoints.begin(state, view.identity.writer());
            self.reissue =
                Reissue::Possible(checkpoints, if is_resumed { fresh } else { Self::id_beside(view, fresh) });
        }
    }

    /// Follows the replica back to its former id, with a new checkpoint. A peer that was absent may still have lost
    /// edits of it.
    pub(crate) fn follow_former_writer(&mut self, cx: &mut Context<'_, S>, temporary: ReplicaId) {
        self.keep_dots(cx);
        if matches!(self.reissue, Reissue::Never) && self.unshown.is_on && cx.view.has_disk() {
            self.suspicion = Default::default();
            self.set_checkpoint(cx.view, cx.state, Checkpoints::none(), Self::id_beside(cx.view, temporary));
        }
        self.unshown.resume(cx.view.identity.writer());
        self.openings.begin(Opening {
            replica: cx.view.id(),
            nonce: cx.view.identity.instance(),
            last: cx.view.identity.writer().last(),
        });
    }

    /// Derives another unused id, for a replica that has used the fresh one which it was given.
    fn id_beside(view: &View<'_>, used: ReplicaId) -> ReplicaId {
        ReplicaId::from_u128(u128::from_be_bytes(used.to_bytes()) ^ u128::from(view.identity.instance() | 1))
    }

    /// Returns the dots of the own edits that can still be reissued.
    pub(crate) fn reissuable(&self, state: &S::State) -> DotSet {
        if let Reissue::Possible(checkpoints, _) = &self.reissue { checkpoints.dots(state) } else { DotSet::new() }
    }

    /// Returns the first reissuable dot of each opening that has made edits, oldest first.
    pub(crate) fn checkpoint_firsts(&self, state: &S::State) -> Vec<Dot> {
        let Reissue::Possible(checkpoints, _) = &self.reissue else { return Vec::new() };
        checkpoints.firsts().filter(|first| state.seen().contains(*first)).collect()
    }

    /// Returns the first reissuable dot that the present opening has made under this id.
    pub(super) fn first_of_this_run(&self, state: &S::State, id: ReplicaId) -> Option<Dot> {
        let Reissue::Possible(checkpoints, _) = &self.reissue else { return None };
        checkpoints.firsts_of_this_run().find(|first| first.replica() == id && state.seen().contains(*first))
    }

    /// Returns whether it still holds a checkpoint.
    pub(crate) fn may_reissue(&self) -> bool {
        matches!(self.reissue, Reissue::Possible(..))
    }

    /// Has the next batch store the checkpoints, if this closed record is the first one of the present opening.
    pub(super) fn store_checkpoint_of(&mut self, state: &S::State, own: Own) {
        self.has_new_checkpoints |= self.first_of_this_run(state, own.replica) == Dot::new(own.replica, own.first);
    }

    /// Returns the encoded checkpoints for the next batch, if they have changed. Empty bytes delete the stored ones.
    pub(crate) fn take_checkpoints(&mut self, view: &View<'_>, state: &S::State) -> Option<Vec<u8>> {
        if !core::mem::take(&mut self.has_new_checkpoints) {
            return None;
        }
        let bytes = match &self.reissue {
            Reissue::Possible(checkpoints, _) if !faulty!(view.config, CheckpointsForgotten) => {
                checkpoints.encode(state)
            }
            _ => Vec::new(),
        };
        let were_stored = core::mem::replace(&mut self.unshown.has_stored_checkpoints, !bytes.is_empty());
        (were_stored || !bytes.is_empty()).then_some(bytes)
    }

    /// Returns the old and the new dots of the edits that were issued again.
    pub(crate) fn reissued(&self) -> Option<(DotRun, DotRun)> {
        if let Reissue::Done { from, to } = self.reissue { Some((from, to)) } else { None }
    }

    /// Gives up the checkpoints. Others may rely on the dots of all edits from now on.
    pub(crate) fn keep_dots(&mut self, cx: &mut Context<'_, S>) {
        self.report_named(cx);
        if let Reissue::Possible(checkpoints, _) = &mut self.reissue {
            self.moves.dropped = checkpoints.pop();
            self.has_new_checkpoints = true;
            self.reissue = self.suspicion.other_run.map_or(Reissue::Never, |other_run| Reissue::Missed { other_run });
            cx.actions.push(Action::AskForAcknowledgements);
            cx.actions.push(Action::ReleaseProposals);
        }
    }

    /// Gives up the checkpoints through the one that begins with this dot. A peer has the very edits of that opening,
    /// and so those of all earlier ones.
    pub(super) fn keep_dots_of_opening(&mut self, cx: &mut Context<'_, S>, first: Dot) {
        let Reissue::Possible(checkpoints, _) = &mut self.reissue else { return };
        checkpoints.drop_through(first);
        let remaining_firsts = checkpoints.firsts().collect();
        let has_no_edits_left = checkpoints.dots(cx.state).is_empty();
        if has_no_edits_left {
            // The peer has all the edits, so there is no clash, and nothing is unshown any more.
            self.suspicion.named = None;
            self.show(cx);
            self.keep_dots(cx);
        } else {
            self.unshown.begin_at(remaining_firsts);
            self.has_new_checkpoints = true;
            cx.actions.push(Action::SaveMeta);
            cx.actions.push(Action::AskForAcknowledgements);
        }
    }

    /// Returns whether any edits were reissued since the replica was opened, so that callers may name old dots.
    #[inline]
    pub(crate) fn has_moved_edits(&self) -> bool {
        !self.moves.done.is_empty()
    }

    /// Translates dots that a caller may have got before a move: the last new dot replaces the old ones. Old dots that
    /// have been `received` again, for the other run's edits, stay.
    pub(crate) fn with_reissued(&self, received: &DotSet, mut dots: DotSet) -> DotSet {
        for Move { from, to, .. } in &self.moves.done {
            if !dots.is_disjoint(from) {
                dots.subtract(&from.difference(received));
                dots.insert(*to);
            }
        }
        dots
    }

    /// Translates a reader's dots after a move, like [`with_reissued`](Self::with_reissued). A reader may also have
    /// seen the other run's edits under the old dots. So those that are known to exist stay, even if they have not
    /// arrived yet.
    ///
    /// If `a:5` to `a:9` were moved and the other run is known to have got to `a:6`, then `a:9` becomes `a:6` and the
    /// last new dot.
    pub(crate) fn with_reissued_and_taken(&self, received: &DotSet, mut dots: DotSet) -> DotSet {
        for Move { from, taken, to } in &self.moves.done {
            if !dots.is_disjoint(from) {
                let replica = taken.replica();
                let last = taken.counter().max(received.last(replica));
                let untaken = from.difference(&Own { replica, first: 1, last }.to_dot_set());
                if !dots.is_disjoint(&untaken) {
                    dots.subtract(&untaken);
                    dots.extend(Dot::new(replica, last));
                }
                dots.insert(*to);
            }
        }
        dots
    }

    /// Raises each move's bound on the old dots that the other run has used, as a peer has these dots.
    pub(crate) fn note_taken(&mut self, dots: &DotSet) {
        for Move { taken, .. } in &mut self.moves.done {
            *taken = Dot::new(taken.replica(), dots.last(taken.replica())).map_or(*taken, |last| last.max(*taken));
        }
    }

    /// Gives up all checkpoints. Returns the one that begins with this dot, and the id to which its edits may move.
    pub(crate) fn take_checkpoint(&mut self, first: Dot) -> Option<(Box<S::Checkpoint>, ReplicaId)> {
        let Reissue::Possible(checkpoints, fresh) = &mut self.reissue else { return None };
        Some((checkpoints.take(first)?, *fresh))
    }

    /// Forgets these dots, which name no own edits any more.
    pub(crate) fn withdraw(&mut self, dots: &DotSet) {
        self.unshown.withdraw(dots);
        self.watch.forget(dots);
    }

    /// Records that the edits with the dots `from` now have the dots `to`. The remaining edits keep their dots.
    pub(crate) fn note_moved(&mut self, cx: &mut Context<'_, S>, from: DotRun, to: DotRun) {
        // The other run has used the old dots up to the greatest one that a peer has named, and at least the first.
        let named = core::mem::take(&mut self.suspicion).named.filter(|dot| dot.replica() == from.first().replica());
        let taken = named.map_or(from.first(), |named| named.max(from.first()));
        self.keep_dots(cx);
        self.reissue = Reissue::Done { from, to };
        self.moves.note(Move { from: DotSet::from_iter([from]), taken, to: to.last() });
    }

    /// Returns a dot of another run, once, if edits had to keep their dots although that run was noticed.
    pub(crate) fn take_missed(&mut self) -> Option<Dot> {
        let Reissue::Missed { other_run } = self.reissue else { return None };
        self.reissue = Reissue::Never;
        Some(other_run)
    }
}
