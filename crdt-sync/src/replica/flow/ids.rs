//! Notices that this replica's id is not safe to use, and goes on under a fresh, a former or a lent one.
//!
//! An id is unsafe if it has dots that this store has not made: the store was restored from an older copy, or cloned.
//! After a restart of its machine, a replica therefore writes under a temporary id. It takes its former id back once
//! peers have confirmed that it lacks no edit of it. A peer that has completed a repair has brought all that it had,
//! and so is a witness for that.
//!
//! A server lends ids to browser tabs, so that ids do not grow with page loads.

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::{ReplicaId, Writer};

use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::{Event, LinkKind, Now, Opening, PeerId, RefuseReason, Role};
use crate::replica::Replica;
use crate::replica::links::peer::Peer;
use crate::replica::rescue::Rescue;
use crate::wire::{Message, Payload, Record};

impl<S: Model> Replica<S> {
    /// Notices dots of this replica's id that were not made here.
    pub(super) fn check_identity(&mut self, dots: &DotSet, now: Now) {
        let me = self.id();
        let last = dots.last(me);
        if last > self.identity.writer().last() {
            self.identity_lost(Dot::new(me, last), now);
        }
        if let Some(former) = self.identity.former() {
            self.doubt_former(former.replica, dots.last(former.replica), now);
        }
    }

    /// Checks all dots that a record names for signs that this id is used elsewhere. Its causes and removals may be the
    /// only sign of dots that were made here before the store was put back, and whose own record nobody has any more.
    pub(super) fn check_named(&mut self, record: &Record<S>, now: Now) {
        if self.rescue.has_unshown() {
            self.with_rescue(|rescue, cx| rescue.check_unshown(cx, &record.after));
            if let Payload::Edit(delta) = &record.payload {
                self.with_rescue(|rescue, cx| rescue.check_unshown(cx, delta.retired()));
            }
        }
        self.check_unmade(record, now);
    }

    /// Looks only for dots that this store has not made.
    pub(super) fn check_unmade(&mut self, record: &Record<S>, now: Now) {
        self.check_used(record.own.replica, record.own.last, now);
        self.check_identity(&record.after, now);
        match &record.payload {
            Payload::Edit(delta) => self.check_identity(delta.retired(), now),
            Payload::Retire { replica, last } => self.check_used(*replica, *last, now),
        }
    }

    /// Gives up the present or the former id if it is `replica`, and a peer knows of a counter that this store has not
    /// reached.
    pub(super) fn check_used(&mut self, replica: ReplicaId, last: u64, now: Now) {
        if replica == self.id() && last > self.identity.writer().last() {
            self.identity_lost(Dot::new(replica, last), now);
        }
        self.doubt_former(replica, last, now);
    }

    /// Gives up the id if a frame's postmark names an opening of this store whose edits it lacks. A message system also
    /// hands a writer its own frames, including those of earlier runs. Call this after the frame's edits have been
    /// handled.
    pub(super) fn check_postmark(&mut self, from: PeerId, postmark: Option<Opening>, now: Now) {
        // The sender must be trusted to speak about this id.
        // Unsent own edits get their chance to be reissued under a fresh id first.
        if let Some(own) = postmark.filter(|postmark| postmark.replica == self.id())
            && self.view().may_witness(from, own.replica)
            && !self.may_conflict_with_own_edits(from, &Message::Heard(own), now)
        {
            self.judge_opening(own, now);
        }
    }

    /// Handles the word of a peer that may write on how far an opening has got. An own one is judged, and one of
    /// another replica is remembered.
    pub(super) fn take_opening(&mut self, heard: Opening, is_from_writer: bool, now: Now) {
        self.judge_opening(heard, now);
        self.rescue.hear_opening(&view!(self), heard, is_from_writer);
    }

    /// Gives up the id if this is an opening of its store that was lost.
    pub(super) fn judge_opening(&mut self, heard: Opening, now: Now) {
        if self.rescue.is_lost_opening(&self.view(), heard) {
            self.identity_lost(Dot::new(heard.replica, heard.last), now);
        }
    }

    /// Stops edits and asks the driver for a fresh id, as somebody else writes under this one or its edits were lost.
    /// `dot` is the evidence, if there is any.
    pub(super) fn identity_lost(&mut self, dot: Option<Dot>, now: Now) {
        // The other edits are merged next, and must never move as own ones.
        if dot.is_some() {
            self.with_rescue(Rescue::keep_dots);
        }
        self.identity.give_up(&mut self.events, dot, now);
    }

    /// Gives the replica a fresh id after [`Event::IdentityLost`]. Generate the id for this call, with the random generator
    /// of the system. Edits that were made under the old id remain, as if another replica had made them.
    pub fn adopt_id(&mut self, fresh: ReplicaId, now: Now) {
        // What is open was written under the old id, and stays so.
        self.commit(now);
        self.roster.forget(fresh);
        self.identity.adopt(&self.config, self.journal.received(), fresh);
        self.with_rescue(Rescue::follow_fresh_writer);
        self.journal.restart_lease(0);
        self.journal.save_clean(false);
        self.commit(now);
        self.introduce_again();
    }

    /// Notes if a home has none of the edits that are here, before a repair brings it some. Such a home is new, and
    /// cannot confirm the former id.
    pub(super) fn check_home(&mut self, peer: PeerId, has: &DotSet) {
        let home = self.links.get(peer).filter(|peer| peer.is_home);
        let here = self.journal.received();

        // `has` is all that the peer has. `meet_empty_home` returns true if this replica waits for its former id and
        // does not know that home from before the restart.
        if let Some(open) = home.and_then(|home| home.open.as_ref())
            && !here.is_empty()
            && has.is_disjoint(here)
            && self.identity.meet_empty_home(open)
        {
            self.journal.save_meta();
        }
    }

    /// Counts a peer as a witness for the former id. A repair with it has ended, so everything that it had is here.
    pub(super) fn ask_for_former(&mut self, peer: PeerId, now: Now) {
        // A peer that may only read here has brought nothing. One that is linked with another run under the former id
        // cannot confirm it either.
        let witness = self.links.get(peer).filter(|peer| peer.member().is_some() && !peer.only_reads());
        let Some(open) = witness.filter(|peer| !peer.knows_another).and_then(|peer| peer.open.as_ref()) else { return };
        if self.identity.meet_witness(&self.config, open, witness.is_some_and(|peer| peer.is_home)) {
            self.journal.save_meta();
        }
        self.try_resume_former_id(false, now);
    }

    /// Takes the former id again if enough peers have confirmed it, and the others have answered. With `has_waited`,
    /// their time is over, and they are not waited for.
    pub(super) fn try_resume_former_id(&mut self, has_waited: bool, now: Now) {
        if self.identity.confirm_former(&self.config, &self.roster, has_waited, now) {
            // The former id may be a voter's. Repairs bring back edits, but not the promises and votes that an older
            // copy of the store has forgotten. So mark the vote as in doubt: it counts again only once it is recovered.
            self.with_order(now, |order, cx| order.doubt_vote(cx, true));
            self.resume_former_id(now);
        }
    }

    /// Gives up the former id if a peer names a dot of it that this store does not know. The store is an older copy
    /// then.
    pub(super) fn doubt_former(&mut self, replica: ReplicaId, last: u64, now: Now) {
        if self.identity.drop_former_if_behind(&mut self.events, replica, last, now) {
            self.journal.save_meta();
        }
    }

    /// Takes back the id that the replica had before its machine was restarted, without waiting for a peer to confirm that
    /// this is safe.
    ///
    /// Call this only if you know that neither the disk nor an image of the machine was restored from an older copy.
    /// Otherwise edits can be lost, and reads from a quorum can miss acknowledged edits.
    ///
    /// It is useful for a replica without peers: the rights of its bounded counters belong to the former id, and so does
    /// its vote. Rights that it received since the restart remain with the id that it has had since then.
    pub fn take_former_id(&mut self, now: Now) {
        if !self.journal.has_failed() {
            self.with_order(now, |order, cx| order.doubt_vote(cx, false));
            self.resume_former_id(now);
        }
    }

    /// Switches back to the former id, and retires the temporary ids that were used meanwhile. It does not switch if
    /// the former id has turned out to be unsafe or retired.
    fn resume_former_id(&mut self, now: Now) {
        if self.identity.is_frozen() || self.journal.has_failed() || self.identity.former().is_none() {
            return;
        }

        // Close the record of the latest edits first, as they were made under the temporary id.
        self.commit(now);

        // The state may have seen dots of the former id that this store has not made.
        if let Some(former) = self.identity.former() {
            self.doubt_former(former.replica, self.state.seen().last(former.replica), now);
        }

        // An id that is inherited from a lost store skips the counters which that store may have used.
        #[cfg(feature = "relay")]
        if let Some(skipped) = self.identity.skip_inherited(self.state.seen()) {
            // Merge the skipped dots as edits without entries. So nobody waits for them, and an edit of the lost store
            // under one of them counts as removed.
            let dots = skipped.to_dot_set();
            let newest = [skipped.last_dot()].into_iter().collect();
            let mut received = self.journal.received().clone();
            received.union_with(&dots);
            let delta = self.data_type().retiring(dots, DotSet::new());
            self.merge_remote_state(std::borrow::Cow::Owned(delta), &received, &newest, None, now);
        }

        let Some(mut former) = self.identity.take_former() else { return };
        self.journal.save_meta();
        if !self.roster.retired().contains_key(&former.replica) {
            // `since` lists the temporary ids. The roster lists only other replicas, so the former id leaves it.
            let temporary = self.id();
            former.since.push(temporary);
            self.identity.switch_to(self.journal.received(), Writer::resume(former.replica, former.last));
            self.with_rescue(|rescue, cx| rescue.follow_former_writer(cx, temporary));
            self.roster.forget(former.replica);
            self.journal.restart_lease(0);
            self.introduce_again();
        }

        // Retire the temporary ids that have made edits. In a group of servers, retire all of them, as distant members
        // wait even for an id that never wrote.
        let is_in_group = cfg_select! {
            feature = "drive" => self.group.has_links(),
            _ => false,
        };
        for id in former.since {
            if is_in_group || self.journal.received().last(id) > 0 {
                self.write_retirement(id, now);
            }
        }
        self.commit(now);
    }

    /// Supplies ids that this replica can lend to browser tabs. Generate them for this call, with the random generator of
    /// the system.
    pub fn offer_ids(&mut self, fresh: impl IntoIterator<Item = ReplicaId>) {
        self.identity.fill_pool(&self.config, fresh);
    }

    /// Asks the server on this link to lend an id. The answer is [`Event::Lent`] or [`Event::NotLent`].
    #[doc(hidden)]
    pub fn borrow_id(&mut self, home: PeerId) {
        if self.links.get(home).is_some_and(Peer::is_open) {
            self.links.set_borrowing(home, true);
            self.send(home, Message::Borrow);
        }
    }

    /// Reports a lent id, if the peer was asked for one. From anybody else, or a second time, it may be another tab's.
    pub(super) fn take_lent(&mut self, from: PeerId, replica: ReplicaId, next: u64) {
        if self.links.set_borrowing(from, false) {
            self.events.push_back(Event::Lent { replica, next });
        }
    }

    /// Reports that the home has refused to lend an id, if it was asked for one. That ends the request, so an id that
    /// it sends later is ignored.
    pub(super) fn handle_not_lent(&mut self, from: PeerId, reason: RefuseReason) {
        if self.links.set_borrowing(from, false) {
            self.events.push_back(Event::NotLent { peer: from, reason });
        }
    }

    /// Continues under an id from [`Event::Lent`]. Until all earlier edits under this id have arrived, new edits are refused
    /// with [`Frozen`](crate::sans_io::EditError::Frozen).
    #[doc(hidden)]
    pub fn adopt_lent(&mut self, replica: ReplicaId, next: u64, now: Now) {
        self.commit(now);
        self.identity.note_borrowed(replica);
        let last = next.saturating_sub(1);
        if last == 0 && self.state.seen().last(replica) == 0 {
            self.identity.switch_to(self.journal.received(), Writer::resume(replica, 0));
            self.with_rescue(Rescue::follow_fresh_writer);
        } else {
            self.identity.switch_to(self.journal.received(), Writer::resume(replica, last));
            self.with_rescue(Rescue::keep_dots);
        }

        self.journal.restart_lease(self.identity.writer().last());
        self.journal.save_clean(false);
        self.identity.set_frozen(false);
        self.commit(now);
        self.introduce_again();
    }

    /// Returns a lent id to the server on this link, after all edits under it are on disk here. From now on the replica
    /// refuses edits.
    ///
    /// Call this before you close a tab. [`open`](Self::open) gives it a fresh id, so it can't return the lent one later.
    /// That id then counts against `lent_ids_max` until the server retires it, after
    /// [`dormant_after`](crate::Timing::dormant_after).
    #[doc(hidden)]
    pub fn give_back(&mut self, home: PeerId, now: Now) {
        let replica = self.id();
        let last = self.identity.writer().last();
        if !self.identity.note_returned(replica, last) {
            return;
        }
        self.identity.set_frozen(true);
        self.journal.save_meta();
        self.commit(now);
        self.send(home, Message::Return { replica, last });
    }

    /// Lends an id to the tab on this link, or refuses with `Busy` if there is none or the tab asks too often.
    pub(super) fn lend_id(&mut self, to: PeerId, now: Now) {
        // Only a stream may carry an id. On other links a frame may arrive twice, the second time when another tab has
        // the id.
        let is_admitted = self.links.admits_borrowing(to, now);
        let is_tab = self.links.get(to).is_some_and(|peer| {
            peer.kind == LinkKind::Stream && peer.open.as_ref().is_some_and(|open| open.role == Role::Tab)
        });
        let loan = if is_admitted && is_tab {
            self.identity.lend_one(&self.config, &mut self.events, self.journal.durably_received(), now)
        } else {
            None
        };
        let Some((replica, last)) = loan else {
            return self.send_refusal(to, super::connect::BORROW, RefuseReason::Busy);
        };

        // A relay records which user owns which id, so assign it to this link's user.
        if let Some(owners) = self.links.get(to).and_then(|peer| peer.owners.as_ref()) {
            owners.lend(replica);
        }

        // The loan is durable before the tab hears of it, so that a crash cannot lead to lending the id twice.
        self.journal.save_meta();
        self.commit(now);
        // The last holder may have understated its last counter. Go on after all dots of the id that are seen here, so
        // that none is made twice.
        let last = last.max(self.state.seen().last(replica));
        self.send(to, Message::Lent { replica, next: last + 1 });
    }

    /// Takes back a lent id, whose last counter is `last`.
    pub(super) fn take_returned_id(&mut self, from: PeerId, replica: ReplicaId, last: u64, now: Now) {
        // Only the tab that writes under the id may return it.
        let peer = self.links.get(from).filter(|peer| peer.kind == LinkKind::Stream);
        let holder = peer.and_then(|peer| peer.open.as_ref()).map(|open| open.replica);
        if self.config.role == Role::Replica && holder == Some(replica) && self.identity.note_returned(replica, last) {
            self.journal.save_meta();
            self.commit(now);
        }
    }
}
