//! Issues edits again under a fresh id, if a store was put back and they have taken dots that a peer has.
//!
//! A replica that keeps its id sets a checkpoint when it opens, and holds it until one of its edits leaves (`unshown.rs`).
//! Until then, it screens the messages on its links. A peer that names a dot from after the checkpoint did not get it from
//! this run. It has other edits under that dot, or it got these very edits from a copy of the store. In the second case they
//! must not be issued again, or they would count twice.
//!
//! So the replica asks for the peer's record of the first dot, and compares it with its own. Meanwhile it takes nothing that
//! names these dots. If a log lacks the record, two weaker signs decide. The peer has heard another opening get further than
//! this store knows (`openings.rs`), or it has more dots of the id than were made here. Only a copy that goes on under the
//! same id can give these signs falsely.
//!
//! Without any of that the message goes on, and [`Event::Contested`] hands the edits to the application.

use core::time::Duration;
use std::borrow::Cow;
use std::sync::Arc;

use crdt_core::{Checkpoint, Delta, Dot, DotRun, DotSet, DotStore, ReplicaId, Writer};

use super::Replica;
use super::receive::News;
use super::wait::Aim;
use crate::repair::LogIndex as _;
use crate::{CancelReason, Event, LinkKind, Message, Now, Own, Payload, PeerId, Record, Steady};

/// How long the replica waits for a peer's record.
const PROOF_WITHIN: Duration = Duration::from_secs(10);

/// What becomes of the edits since the opening.
pub(super) enum Reissue<S: DotStore> {
    /// They keep their dots.
    Never,
    /// They keep their dots, although a message that was held back has shown that another run uses the id.
    Missed {
        other_run: Dot,
    },
    Possible(Box<Possible<S>>),
    /// They had the dots `from`, and have the dots `to`.
    Done {
        from: DotRun,
        to: DotRun,
    },
}

pub(super) struct Possible<S: DotStore> {
    checkpoint: Checkpoint<S>,
    fresh: ReplicaId,
    /// A dot of the edits that a peer has named in a message which was held back.
    named: Option<Dot>,
    /// A dot of the id that another run has made, as a peer has shown.
    other_run: Option<Dot>,
    /// Until then, repairs with all peers wait for a proof. It never moves forward, so no peer can stall the others for long.
    all_wait_until: Option<Steady>,
}

impl<S: DotStore> Reissue<S> {
    pub(super) fn possible(checkpoint: Checkpoint<S>, fresh: ReplicaId) -> Self {
        Self::Possible(Box::new(Possible { checkpoint, fresh, named: None, other_run: None, all_wait_until: None }))
    }

    /// The clash that was held back, if it still has to be reported.
    pub(super) fn take_named(&mut self) -> Option<Dot> {
        if let Self::Possible(possible) = self { possible.named.take() } else { None }
    }

    #[inline]
    pub(super) fn note(&mut self, edit: &Delta<S>) {
        if let Self::Possible(possible) = self {
            possible.checkpoint.note(edit);
        }
    }
}

impl<S: DotStore> Replica<S> {
    /// The dots of the edits that can still be issued again.
    pub(super) fn reissuable(&self) -> Option<DotRun> {
        let Reissue::Possible(possible) = &self.reissue else { return None };
        possible.checkpoint.dots(&self.state)
    }

    /// Whether it still holds its checkpoint.
    #[cfg(feature = "sim")]
    pub(crate) fn may_reissue(&self) -> bool {
        matches!(self.reissue, Reissue::Possible(_))
    }

    /// The old and the new dots of the edits that were issued again.
    pub(crate) fn reissued(&self) -> Option<(DotRun, DotRun)> {
        if let Reissue::Done { from, to } = self.reissue { Some((from, to)) } else { None }
    }

    /// Others may rely on the dots of all edits from now on.
    pub(super) fn keep_dots(&mut self) {
        self.report_named();
        if let Reissue::Possible(possible) = &self.reissue {
            self.reissue = possible.other_run.map_or(Reissue::Never, |other_run| Reissue::Missed { other_run });
            self.calls.ask_for_acknowledgements();
        }
    }

    /// Dots that somebody may have got before the edits were issued again, with the new ones in their place.
    pub(super) fn with_reissued(&self, mut dots: DotSet) -> DotSet {
        let Some((from, to)) = self.reissued() else { return dots };
        let from = DotSet::from_iter([from]);
        if !dots.is_disjoint(&from) {
            dots.subtract(&from.difference(&self.received));
            // The new dots travel as one record, so the last one stands for all.
            dots.insert(to.last());
        }
        dots
    }

    /// Returns whether a message may be handled. The next repair brings the edits that were held back.
    pub(super) fn screen(&mut self, from: PeerId, message: &Message<S>, now: Now) -> bool {
        let dots = self.reissuable().filter(|_| !self.frozen && !faulty!(self.config, UnshownUnchecked));
        if dots.is_some_and(|dots| self.holds_back(from, message, dots, now)) {
            self.decline(from, message, now);
            if self.reissued().is_some() {
                self.repair_anew(now);
            }
            return false;
        }
        if let Reissue::Missed { other_run } = self.reissue {
            self.reissue = Reissue::Never;
            if other_run.replica() == self.id() {
                self.identity_lost(Some(other_run), now);
            }
        }
        true
    }

    fn holds_back(&mut self, from: PeerId, message: &Message<S>, dots: DotRun, now: Now) -> bool {
        let (first, is_repair) =
            (dots.first(), matches!(message, Message::Hello(_) | Message::Summary(_) | Message::Same(_)));
        let named = self.last_named(from, message, dots);
        let (Some(peer), Reissue::Possible(possible)) = (self.peers.get_mut(&from), &mut self.reissue) else {
            return false;
        };
        if peer.proof_due.is_some() && matches!(message, Message::NotInLog(missing) if missing.contains(first)) {
            peer.proof_due = Some(now.steady);
            if self.peers.values().any(|other| other.proof_due > Some(now.steady)) {
                return false;
            }
            possible.all_wait_until = Some(now.steady);
            return self.go_by_signs(dots, now) || self.stop_waiting(now);
        }
        if named < first.counter() || peer.only_reads {
            // A repair with this peer would show it the edits, and then they could not move any more.
            let waits = possible.all_wait_until.is_some_and(|until| now.steady < until);
            return is_repair && (waits || self.go_by_signs(dots, now));
        }
        possible.named = Some(first);
        if named > dots.last().counter() || matches!(message, Message::Heard(_)) {
            possible.other_run = Dot::new(first.replica(), named);
        }
        if faulty!(self.config, ReissuedWithoutProof) {
            return self.reissue(dots, now);
        }
        self.close_record(now);
        let first = DotSet::from_iter([first]);
        match record_with(message, &first).filter(|_| self.log.holds(&first)) {
            Some(theirs) if self.log.contradicts(theirs) => self.reissue(dots, now),
            Some(_) => {
                self.reissue.take_named();
                self.show();
                self.stop_waiting(now)
            }
            None => self.ask_for_proof(from, first, is_repair, now) || self.go_by_signs(dots, now),
        }
    }

    /// No record can be compared. Returns whether the edits were issued again all the same.
    fn go_by_signs(&mut self, dots: DotRun, now: Now) -> bool {
        matches!(&self.reissue, Reissue::Possible(possible) if possible.other_run.is_some()) && self.reissue(dots, now)
    }

    /// Opens the repairs that were declined. Returns false, as nothing is held back any more.
    fn stop_waiting(&mut self, now: Now) -> bool {
        self.partners(|_, _| true).into_iter().for_each(|peer| self.repair_with(peer, now));
        false
    }

    /// Ends the repair that a message belongs to, so that neither side waits for it.
    fn decline(&mut self, from: PeerId, message: &Message<S>, now: Now) {
        let tries_left = self.peers.get(&from).map_or(0, |peer| peer.tries_left);
        match message {
            Message::Hello(hello) => {
                self.send(from, Message::Cancel { repair: hello.repair, reason: CancelReason::Busy });
                self.drop_repair(from, now);
            }
            Message::Summary(_) | Message::Same(_) => self.give_up_repair(from, now),
            _ => {}
        }
        // The link is not to blame, so the edits go on waiting.
        self.peers.get_mut(&from).into_iter().for_each(|peer| peer.tries_left = tries_left);
    }

    /// The greatest counter of the id of `dots` that the sender of a message shows to know.
    fn last_named(&self, from: PeerId, message: &Message<S>, dots: DotRun) -> u64 {
        let (me, mine) = (dots.first().replica(), dots.last().counter());
        let in_record = |record: &Arc<Record<S>>| {
            let own = if record.own.replica == me { record.own.last } else { 0 };
            let removed = if let Payload::Edit(delta) = &record.payload { delta.retired().last(me) } else { 0 };
            own.max(removed).max(record.after.last(me))
        };
        let in_summary = |summary: &crate::SummaryOf| summary.received.last(me).max(summary.ahead.last(me));
        match message {
            Message::Push(records) => records.iter().map(in_record).max().unwrap_or(0),
            Message::Have(theirs) => theirs.last(me),
            Message::Known(rows) => {
                rows.iter().filter(|(id, _)| *id != me).map(|(_, has)| has.last(me)).max().unwrap_or(0)
            }
            Message::Ask(ask) => ask.need.last(me),
            Message::Answer(answer) => answer.frontier.last(me),
            Message::Heard(heard) if heard.replica == me && self.openings.is_behind(*heard) => heard.last,
            Message::Hello(hello) if hello.received_hash == self.sketch.key().set(&self.received) => mine,
            Message::Hello(hello) => hello.summary.as_deref().map_or(0, in_summary),
            Message::Summary(summary) => in_summary(summary),
            Message::Same(repair) => self.repairs.told_in(from, *repair).map_or(0, |told| told.last(me)),
            _ => 0,
        }
    }

    /// Asks a peer for its record of a dot, once or `again`. Returns false if it is no use to wait for that.
    fn ask_for_proof(&mut self, link: PeerId, first: DotSet, again: bool, now: Now) -> bool {
        let peer = self.peers.get_mut(&link).filter(|peer| peer.kind != LinkKind::Hint && self.log.holds(&first));
        let (Some(peer), Reissue::Possible(possible)) = (peer, &mut self.reissue) else { return false };
        let (is_new, due) = (peer.proof_due.is_none(), now.steady + PROOF_WITHIN);
        let waits = now.steady < *peer.proof_due.get_or_insert(due);
        possible.all_wait_until.get_or_insert(due);
        if is_new || waits && again {
            self.send(link, Message::Want(first));
        }
        waits
    }

    /// Takes the edits back and makes them under the fresh id, in one batch. Returns false if they can't be renamed.
    fn reissue(&mut self, from: DotRun, now: Now) -> bool {
        self.close_record(now);
        let Reissue::Possible(possible) = &self.reissue else { return false };
        let Some(mut again) = possible.checkpoint.reissue(&self.state, possible.fresh) else {
            self.keep_dots();
            return false;
        };
        let Reissue::Possible(possible) = core::mem::replace(&mut self.reissue, Reissue::Never) else { return false };
        let Possible { checkpoint, fresh, .. } = *possible;
        if faulty!(self.config, ReissuedWithoutRemovals) {
            let entries = again.restrict(again.own());
            again = Delta::retiring(again.own().difference(entries.own()), DotSet::new());
            crdt_core::Merge::merge(&mut again, entries);
        }
        let to = Dot::new(fresh, 1).and_then(|first| DotRun::new(first, from.len())).expect("as many dots as before");
        let (old, mut news) = (DotSet::from_iter([from]), News::default());

        self.merge_own(&Delta::retiring(DotSet::new(), old.clone()), &mut news);
        let totals = checkpoint.roll_back(&mut self.state);
        self.withdraw(&old);
        self.merge_own(&totals, &mut news);
        self.write_as(Writer::resume(fresh, to.len()));
        self.reissue = Reissue::Done { from, to };
        (self.disk.lease, self.pending.meta) = ((0, self.disk.last), true);
        self.merge_own(&again, &mut news);
        let own = Own { replica: fresh, first: 1, last: to.len() };
        self.note_received(own);
        self.extend_lease(own.last);
        self.write_record(own, Payload::Edit(again), now);
        self.commit(now);

        self.events.push_back(Event::Reissued { from, to });
        self.tell(news);
        self.doubt_lent();
        self.follow_reissued_in_calls();
        self.introduce_again();
        true
    }

    fn merge_own(&mut self, delta: &Delta<S>, news: &mut News) {
        let (moves, changes) = self.merge_delta(Cow::Borrowed(delta));
        self.note_moves(&moves);
        news.changes.extend(changes);
    }

    /// Forgets these dots everywhere but in the state. Their records must be closed.
    fn withdraw(&mut self, dots: &DotSet) {
        self.move_frontier();
        let batch = &mut self.pending.batch;
        batch.withdrawn.union_with(dots);
        batch.log_put.retain(|record| !record.own.touches(dots));
        batch.log_drop.extend(self.log.withdraw(dots));
        self.outbox.retain(|(record, _)| !record.own.touches(dots));
        let sets =
            [&mut self.received, &mut self.mended, &mut self.disk.received, &mut batch.seen, &mut batch.received];
        let on_the_way = self.disk.on_the_way.iter_mut().map(|(_, received)| received);
        let announced = self.peers.values_mut().map(|peer| &mut peer.announce);
        sets.into_iter().chain(on_the_way).chain(announced).for_each(|set| set.subtract(dots));
        self.fetches.wanted.retain(|_, wanted| wanted.dots.is_disjoint(dots));
        self.roster.withdraw(dots);
        self.unshown.withdraw(dots);
        // The frontier from before the edits is not known any more. The last dots of all writers cover it.
        self.frontier = self.received.runs().filter_map(|(id, ..)| Dot::new(id, self.received.last(id))).collect();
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
    fn repair_anew(&mut self, now: Now) {
        for peer in self.partners(|_, _| true) {
            self.give_up_repair(peer, now);
            self.repairs.forget_agreed(peer);
            self.repair_with(peer, now);
        }
    }
}

/// The record in a message that has one of these dots.
fn record_with<'m, S: DotStore>(message: &'m Message<S>, dots: &DotSet) -> Option<&'m Record<S>> {
    let Message::Push(records) = message else { return None };
    records.iter().map(|record| &**record).find(|record| record.own.touches(dots))
}
