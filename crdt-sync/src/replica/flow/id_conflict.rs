//! Checks incoming data for a conflict of ids, and reissues the own edits that are affected. `rescue/` has the rules.
//!
//! If a store was restored from an older copy, its next edits take dots that peers already have for other edits. So
//! until own edits have been shown to anybody, a message that names their dots is held back. The replica asks that peer
//! for a *proof* of the clash: its record of the first such dot. If the peer has none, the replica peeks at its entries
//! without merging them, or decides by weaker signs.
//!
//! After a clash, the edits are rolled back to a checkpoint, and made again under a fresh id. Browser tabs may share a
//! store, so there the replica first asks the driver whether another tab has read the edits.

use std::borrow::Cow;
use std::sync::Arc;

use crdt_core::clocks::{Dot, DotRun, DotSet};
use crdt_core::{ReplicaId, Writer};

use super::receive::News;
use crate::model::{CheckpointOps as _, DeltaOps as _, Model, StateOps as _};
use crate::primitives::{Event, LinkKind, Now, Open, Own, PeerId, Plan, Role};
use crate::repair::parcel::ask;
use crate::replica::Replica;
use crate::replica::rescue::Rescue;
use crate::replica::rescue::guard::{Question, Unsent};
use crate::replica::rescue::id_conflict::{Finding, Shown};
use crate::replica::rescue::peek::Sight;
use crate::wire::{CancelReason, Hello, Message, Payload, Record};

impl<S: Model> Replica<S> {
    /// Checks a message for a conflict with unsent own edits, and reissues these if one is proven. Returns true if the
    /// message must be dropped: it is held back, or it answers a peek. The next repair brings the edits that were held
    /// back.
    pub(super) fn may_conflict_with_own_edits(&mut self, from: PeerId, message: &Message<S>, now: Now) -> bool {
        // The answers to a peek are only evidence, and are never merged. `Sight::Nothing` means that more is to come,
        // or that the edits cannot be reissued anyway.
        if let Some(sight) = self.with_rescue(|rescue, cx| rescue.take_peek(cx, from, message)) {
            if self.rescue.checks_id_conflicts(&self.view()) && !matches!(sight, Sight::Nothing) {
                self.rescue.note_sight(&view!(self), &self.state, sight);
                if self.decide_without_proof(from, now) && self.reissued().is_some() {
                    self.restart_repairs(now);
                }
            }
            return true;
        }

        if self.rescue.checks_id_conflicts(&self.view()) && self.must_hold_back(from, message, now) {
            self.decline_repair(from, message, now);
            // A hint can't be held back, as no repair brings it again. It is merged, so the question to the driver is
            // dropped.
            if self.links.get(from).is_none_or(|peer| peer.kind != LinkKind::Hint) {
                return true;
            }
            self.rescue.guard_mut().stop_asking();
        }

        // Another run uses this id, but the own edits could not be reissued. So the id is given up.
        if let Some(other_run) = self.rescue.take_missed().filter(|dot| dot.replica() == self.id()) {
            self.identity_lost(Some(other_run), now);
        }
        false
    }

    /// Checks a parcel, a hint or a foreign delta before it is merged, and reissues the own edits that clash with it.
    /// Nobody can be asked for a proof there. Returns whether edits were reissued.
    pub(super) fn reissue_on_conflict(&mut self, shown: &Shown<'_, S>, now: Now) -> bool {
        if !self.rescue.checks_id_conflicts(&self.view()) {
            return false;
        }

        // `Open` means that the sender has the dot of an own edit, and has not shown its record.
        let is_reissued = match self.compare_with_own_edits(shown, now) {
            Finding::Nothing | Finding::Same => false,
            Finding::Clash(first) => self.reissue(first, now),
            Finding::Open(_) => self.reissue_by_signs(now),
        };

        // With a shared store, `reissue` has only asked the driver. This merge cannot wait for the answer, so the
        // question is dropped, and nothing is reissued.
        let is_reissued = is_reissued && self.reissued().is_some();
        self.rescue.guard_mut().stop_asking();
        if is_reissued {
            self.restart_repairs(now);
        }
        is_reissued
    }

    /// Returns whether a message has to be held back, because it names dots of unsent own edits or would reveal these
    /// edits. On the way it asks for a proof, or reissues the edits.
    fn must_hold_back(&mut self, from: PeerId, message: &Message<S>, now: Now) -> bool {
        let is_repair = matches!(message, Message::Hello(_) | Message::Summary(_) | Message::Same(_));
        let reissuable = self.rescue.reissuable(&self.state);
        if reissuable.is_empty() || self.links.get(from).is_none() {
            return false;
        }

        // The peer has no record to give as a proof. Peek at its entries if there is time and that could tell more.
        if let (Message::NotInLog(missing), Some((first, due))) = (message, self.rescue.proof_of(from))
            && missing.contains(first)
        {
            if now.steady < due && self.rescue.is_unclear(&self.state, first) && self.peek(from, first, now) {
                return false;
            }
            return self.decide_without_proof(from, now);
        }

        // Find how far the message claims that the own ids were used, if its sender is believed.
        let mut named = DotSet::new();
        if self.view().may_witness(from, self.id()) {
            named.extend(reissuable.runs().filter_map(|(id, ..)| Dot::new(id, self.last_named(from, message, id))));
        }

        // Nothing is decided while the driver's answer is awaited.
        if self.rescue.guard().is_asking() {
            return is_repair || !named.is_empty();
        }

        // Collect the evidence in the message: records, or a report of how far an earlier opening has got.
        // Such a report matters only if it names an own dot.
        let records = if let Message::Push(records) = message { &records[..] } else { &[] };
        let openings = if let Message::Heard(heard) = message { core::slice::from_ref(heard) } else { &[] };
        let openings = if named.is_empty() { &[] } else { openings };
        match self.compare_with_own_edits(&Shown { records, openings, ..Shown::of(&named) }, now) {
            // The message names no own dot. But a repair would show this peer the edits, and then they could not be
            // reissued. So it waits while another peer's proof is awaited, and afterwards the signs decide.
            Finding::Nothing => is_repair && (self.rescue.stalls_repairs(now) || self.reissue_by_signs(now)),
            Finding::Same => self.reopen_declined_repairs(now),
            Finding::Clash(first) => self.reissue(first, now),
            Finding::Open(first) => {
                // The peer has the dot, and has not shown its record. Hold the message back while a proof is awaited,
                // if the signs cause a reissue, or while the driver is asked.
                self.ask_for_proof(from, first, is_repair, now)
                    || self.reissue_by_signs(now)
                    || self.rescue.guard_mut().ask(None)
            }
        }
    }

    /// Ends the wait for this peer's proof. Unless another peer may still bring one, the signs decide: the edits are
    /// reissued, or the declined repairs go on. Returns whether edits were reissued.
    fn decide_without_proof(&mut self, from: PeerId, now: Now) -> bool {
        if self.rescue.give_up_proof(from, now) {
            return false;
        }
        self.rescue.resume_repairs(now);

        // Without a disk, the peer may simply have got these very edits from the application. Then there is no clash,
        // so drop the suspicion and let the edits keep their dots.
        if self.rescue.may_be_handed_out(&self.view()) {
            self.rescue.acquit();
            self.show_edits(now);
        }
        self.reissue_by_signs(now) || self.reopen_declined_repairs(now)
    }

    /// Notes the signs of a clash in what a peer has `shown`, and compares its records with the own ones under the same
    /// dots. It drops the checkpoints whose edits the peer has as well.
    fn compare_with_own_edits(&mut self, shown: &Shown<'_, S>, now: Now) -> Finding {
        let Some(named) = self.rescue.note_signs(&self.state, shown) else { return Finding::Nothing };
        self.close_record(now);
        self.with_rescue(|rescue, cx| rescue.compare(cx, shown.records, named))
    }

    /// Reissues the own edits if the signs show a clash, as no record can be compared. Returns whether it did.
    fn reissue_by_signs(&mut self, now: Now) -> bool {
        self.rescue.clash_by_signs(&self.view(), &self.state).is_some_and(|first| self.reissue(first, now))
    }

    /// Lets repairs run again after the wait for a proof, and opens one with each peer in place of those that were
    /// declined. Always returns false, which callers pass on to say that nothing is held back.
    fn reopen_declined_repairs(&mut self, now: Now) -> bool {
        self.rescue.resume_repairs(now);
        for peer in self.view().partners(|_, _| true) {
            self.repair_with(peer, now);
        }
        false
    }

    /// Cancels the repair that a held-back message belongs to, so that neither side waits for it. If edits were
    /// reissued, all repairs begin anew.
    fn decline_repair(&mut self, from: PeerId, message: &Message<S>, now: Now) {
        let tries_left = self.rescue.tries_left(from);
        match message {
            Message::Hello(hello) => {
                self.send(from, Message::Cancel { repair: hello.repair, reason: CancelReason::Busy });
                self.drop_repair(from, now);
            }
            Message::Summary(_) | Message::Same(_) => self.give_up_repair(from, now),
            _ => {}
        }

        // A failed repair uses up one of the tries after which a link is sent unshown edits all the same. The link is
        // not to blame for this one, so its count is restored.
        self.rescue.set_tries_left(from, tries_left);
        if self.reissued().is_some() {
            self.restart_repairs(now);
        } else if matches!(message, Message::Hello(_)) {
            self.peek_again(from, now);
        }
    }

    /// Returns the greatest counter of the own id `me` that a message shows its sender to know.
    fn last_named(&self, from: PeerId, message: &Message<S>, me: ReplicaId) -> u64 {
        let in_summary = |summary: &crate::wire::SummaryOf| summary.received.last(me).max(summary.ahead.last(me));
        match message {
            Message::Push(records) => last_in(records, me),
            Message::Have(theirs) => theirs.last(me),
            Message::Known(rows) => {
                let others = rows.iter().filter(|(id, _)| *id != me && *id != self.id());
                others.map(|(_, has)| has.last(me)).max().unwrap_or(0)
            }
            Message::Ask(ask) => ask.need.last(me),
            Message::Answer(answer) => answer.frontier.last(me),
            Message::Heard(heard) if heard.replica == me && self.rescue.is_unknown_opening(*heard) => heard.last,
            Message::Hello(hello)
                if hello.received_hash == self.journal.sketch().key().set(self.journal.received()) =>
            {
                self.journal.received().last(me)
            }
            Message::Hello(hello) => hello.summary.as_deref().map_or(0, in_summary),
            Message::Summary(summary) => in_summary(summary),
            Message::Same(repair) => self.delivery.repairs.told_in(from, *repair).map_or(0, |told| told.last(me)),
            _ => 0,
        }
    }

    /// Asks a peer for its record of the dot `first`, or peeks if there is no own record to compare it with. A pending
    /// request is repeated only if `again` is set. Returns false if the link cannot bring a proof, or the wait for it
    /// has expired.
    fn ask_for_proof(&mut self, link: PeerId, first: Dot, again: bool, now: Now) -> bool {
        let dot = DotSet::from_iter([first]);
        let has_record = self.rescue.own_hash(self.journal.log(), first).is_some();
        let can_prove = |kind| kind == LinkKind::Stream || kind == LinkKind::Datagram && has_record;
        if !self.links.get(link).is_some_and(|peer| can_prove(peer.kind)) {
            return false;
        }

        let Some((due, is_new)) = self.rescue.await_proof(link, first, now) else { return false };
        if is_new || now.steady < due && again {
            if has_record {
                self.send(link, Message::Want(dot));
            } else {
                self.peek(link, first, now);
            }
        }
        now.steady < due
    }

    /// Asks a peer for its entries from the dot `first` on, unless a peek is open already. Returns whether an answer is
    /// to come on this link.
    fn peek(&mut self, link: PeerId, first: Dot, now: Now) -> bool {
        if let Some(asked) = self.rescue.peeks_at().filter(|asked| self.links.peers().contains_key(asked)) {
            return asked == link;
        }
        if !self.links.get(link).is_some_and(|peer| peer.kind == LinkKind::Stream) {
            return false;
        }

        self.commit(now);

        // A peek is a repair whose summary leaves out the dots in question, so that the peer sends its entries under
        // them: all that can be reissued, and those of the same id from `first` on. If `first` itself can no longer be
        // reissued (`may_move`), a clash can only be reported.
        let mut doubted = self.rescue.reissuable(&self.state);
        let may_move = doubted.contains(first);
        doubted.insert_run(
            first.replica(),
            first.counter(),
            self.journal.received().last(first.replica()).max(first.counter()),
        );

        let Message::Summary(mut summary) = self.with_repairs(Some(link), now, |_, view| ask(&doubted, view)) else {
            return false;
        };

        let repair = self.rescue.begin_peek(&mut self.draw, link, first, may_move);
        summary.repair = repair;

        // `LiveSet` makes the peer answer with entries, and not with records from its log.
        summary.plan = Plan::LiveSet;
        let received_hash = self.journal.sketch().key().set(&summary.received);

        // Invert the hash, so that it matches no peer's. A peer with just these dots and another state would otherwise
        // report that the two have diverged.
        let hello =
            Hello { repair, received_hash: !received_hash, state_hash: 0, summary: Some(summary), content_hash: None };
        self.send(link, Message::Hello(hello));
        true
    }

    /// Peeks at a peer's entries for own edits that have left unconfirmed (`rescue/watch.rs`). A repair would not
    /// notice a clash, as it compares no entries under dots that both sides have.
    pub(super) fn peek_for_watch(&mut self, link: PeerId, now: Now) {
        if self.rescue.peeks_at() != Some(link)
            && !self.delivery.repairs.is_open(link)
            && let Some(first) = self.rescue.watch_mut().take_unproven(link)
        {
            self.peek(link, first, now);
        }
    }

    /// Repeats an unanswered peek. The peer had opened a repair of its own, so it may have ignored the question.
    fn peek_again(&mut self, link: PeerId, now: Now) {
        if let Some(first) = self.with_rescue(|rescue, cx| rescue.cancel_peek(cx, link)) {
            self.peek(link, first, now);
        }
    }

    /// Sets a checkpoint when the last link has gone. Somebody else may use the id before the next one is up.
    pub(super) fn set_checkpoint_now(&mut self, now: Now) {
        let has_all = self.state.seen().last(self.id()) == self.identity.writer().last();
        if !self.rescue.is_on() || self.identity.is_frozen() || self.journal.has_failed() || !has_all {
            return;
        }
        if self.journal.record_due().is_some() {
            self.commit(now);
        }
        self.with_rescue(Rescue::renew_checkpoint);
    }

    /// Takes back the edits from this first dot of an opening on, and makes them under the fresh id, in one batch. Returns
    /// false if they can't be renamed. With a shared store it only asks the driver, and returns true.
    ///
    /// They get no record. A repair or a parcel brings them to the peers, together with everything that they were made on.
    fn reissue(&mut self, first: Dot, now: Now) -> bool {
        self.rescue.guard_mut().ask(Some(first)) || self.reissue_now(first, now)
    }

    /// Rolls back the own edits from the dot `first` on, and makes them again under a fresh id, in one batch. Returns
    /// false if they have to keep their dots.
    fn reissue_now(&mut self, first: Dot, now: Now) -> bool {
        self.close_record(now);
        if !self.may_reissue() {
            return false;
        }

        // The state is not changed before the new delta has been built. `from` is the run of the old dots, and `to`
        // that of the new ones.
        let prepared = self.rescue.take_checkpoint(first).and_then(|(checkpoint, fresh)| {
            Some((checkpoint.dots(&self.state)?, checkpoint.reissue(&self.state, fresh)?, checkpoint, fresh))
        });
        let Some((from, reissued_delta, checkpoint, fresh)) = prepared else {
            self.with_rescue(Rescue::keep_dots);
            return false;
        };
        let to = Dot::new(fresh, 1).and_then(|first| DotRun::new(first, from.len())).expect("as many dots as before");
        let old = DotSet::from_iter([from]);
        let mut news = News::default();
        // The delta also rewrites the edits that this store has made under later ids. Those keep their dots, but may
        // refer to the old ones. So their entries are replaced, too.
        let mut replaced = reissued_delta.own().difference(&DotSet::from_iter([to]));
        replaced.union_with(&old);

        // Remove the entries under the old dots, and roll the state back to the checkpoint.
        self.merge_own(&self.data_type().retiring(DotSet::new(), replaced.clone()), &mut news);
        let totals = checkpoint.roll_back(&mut self.state);

        // All parts forget the old dots, which name the other run's edits from now on.
        self.journal.withdraw(&replaced, &old);
        self.delivery.outbox.withdraw(&replaced, &old);
        self.delivery.fetches.withdraw(&replaced);
        self.delivery.gaps.withdraw(&old);
        self.links.withdraw(&old);
        self.roster.withdraw(&old);
        self.rescue.withdraw(&old);

        // Counters get their earlier totals back, and the edits return under their new dots.
        self.merge_own(&totals, &mut news);
        self.merge_own(&reissued_delta, &mut news);

        // The replica goes on under the fresh id. If it was waiting to take the clashing id back after a restart, it
        // gives that up. The edits have no record, so each peer needs a repair.
        self.doubt_former(first.replica(), u64::MAX, now);
        self.identity.switch_to(self.journal.received(), Writer::resume(fresh, to.len()));
        self.with_rescue(|rescue, cx| rescue.note_moved(cx, from, to));
        self.journal.note_reissued(Own { replica: fresh, first: 1, last: to.len() });
        self.delivery.outbox.announce(&DotSet::from_iter([to]));
        self.links.leave_all_behind();
        self.commit(now);

        self.events.push_back(Event::Reissued { from, to });
        self.report_news(news);

        // The store is an older copy, so the ids that it holds as free for tabs may have been lent since.
        self.identity.doubt_lent(&self.config);

        // Calls and proposals that wait may name the old dots.
        let rescue = &self.rescue;
        let received = self.journal.received();
        let to_read = |dots| rescue.with_reissued_and_taken(received, dots);
        self.calls.follow_reissued(&|dots| rescue.with_reissued(received, dots), &to_read);
        self.with_order(now, |order, cx| order.pass_own_proposals(cx, now));
        self.introduce_again();
        true
    }

    /// Merges a delta that a reissue has made, notes its entries for the store, and adds its changes to `news`.
    fn merge_own(&mut self, delta: &S::Delta, news: &mut News) {
        let (moves, changes) = self.merge_delta(Cow::Borrowed(delta), super::conflicts::Arrival::Other);
        self.journal.note_moves(&moves);
        news.changes.extend(changes);
    }

    /// Restarts the repairs with all peers, and forgets what earlier ones have agreed on. They have counted the old
    /// dots of reissued edits as received.
    fn restart_repairs(&mut self, now: Now) {
        for peer in self.view().partners(|_, _| true) {
            self.give_up_repair(peer, now);
            self.delivery.repairs.forget_agreed(peer);
            self.repair_with(peer, now);
        }
    }

    /// Lets a replica from [`open_state`](Self::open_state) [issue its edits again](crate::Event::Reissued). Call it once the
    /// replica has its id, before its first edit and its first link, and then [`flush`](Self::flush). In return, the driver must:
    ///
    /// - make its store forget [`Batch::withdrawn`](crate::store::Batch::withdrawn), and replace the entries that this batch puts;
    /// - store [`unsent`](Self::unsent) with each batch that has `checkpoints`, and pass it here after the next opening;
    /// - call [`show_edits`](Self::show_edits) before it hands the state to anybody;
    /// - answer [`asks_for_readers`](Self::asks_for_readers), if the store `is_shared` with other replicas.
    #[doc(hidden)]
    pub fn guard_edits(&mut self, unsent: Vec<Unsent<S>>, is_shared: bool) {
        self.with_rescue(|rescue, cx| rescue.guard_edits(cx, unsent, is_shared));
    }

    /// Names the first stored edit of an id that no permanent replica has confirmed, with the hash of its record if that is known.
    ///
    /// Such edits may have left. If a peer has others under their dots, [`Event::Contested`](crate::Event::Contested) hands them back.
    #[doc(hidden)]
    pub fn watch_edits(&mut self, first: Dot, hash: Option<u64>) {
        self.rescue.watch_edits(&view!(self), first, hash);
    }

    /// Says that a permanent replica has the [watched](Self::watch_edits) edits of an id up to this one, as another tab has heard.
    #[doc(hidden)]
    pub fn confirm_edits(&mut self, last: Dot) {
        self.rescue.watch_mut().forget(&Own { replica: last.replica(), first: 1, last: last.counter() }.to_dot_set());
    }

    /// Where the [guarded](Self::guard_edits) edits begin that can still move, oldest first.
    #[doc(hidden)]
    #[must_use]
    pub fn unsent(&self) -> Vec<Unsent<S>> {
        self.rescue.unsent()
    }

    /// Says that the edits so far leave by a way that the replica does not see. They keep their dots from now on.
    #[doc(hidden)]
    pub fn show_edits(&mut self, now: Now) {
        self.commit(now);
        if !self.rescue.first_unshown(&self.view()).is_empty() {
            self.with_rescue(Rescue::show);
            self.commit(now);
        }
    }

    /// Whether the replica waits for [`tell_readers`](Self::tell_readers). It does not sync until then.
    #[doc(hidden)]
    #[must_use]
    pub fn asks_for_readers(&self) -> bool {
        self.rescue.guard().is_asking()
    }

    /// Says whether another replica has read the [`unsent`](Self::unsent) edits from the shared store.
    #[doc(hidden)]
    pub fn tell_readers(&mut self, were_read: bool, now: Now) {
        self.commit(now);
        if let Some(Question { clash }) = self.rescue.guard_mut().take_question() {
            if were_read && clash.is_none() {
                // The reader has sent them, most likely.
                self.rescue.acquit();
            }
            if were_read || !clash.is_some_and(|first| self.reissue_now(first, now)) {
                self.show_edits(now);
            }
        }
        self.restart_repairs(now);
    }

    pub(crate) fn may_reissue(&self) -> bool {
        self.rescue.may_reissue()
    }

    pub(crate) fn reissued(&self) -> Option<(DotRun, DotRun)> {
        self.rescue.reissued()
    }

    /// Fixes the dots of the own edits when another tab connects. It may have read them from the shared store, so it
    /// proves nothing by naming them.
    pub(super) fn show_edits_to_tab(&mut self, open: &Open, now: Now) {
        if self.rescue.guard().is_shared() && open.role == Role::Tab {
            self.show_edits(now);
        }
    }
}

/// Returns the greatest counter of an id that these records name: as their own dots, as causes, or as removed dots.
/// That shows how far their sender knows the id to be used.
pub(super) fn last_in<S: Model>(records: &[Arc<Record<S>>], id: ReplicaId) -> u64 {
    let in_record = |record: &Arc<Record<S>>| {
        let own = if record.own.replica == id { record.own.last } else { 0 };
        let removed = if let Payload::Edit(delta) = &record.payload { delta.retired().last(id) } else { 0 };
        own.max(removed).max(record.after.last(id))
    };
    records.iter().map(in_record).max().unwrap_or(0)
}
