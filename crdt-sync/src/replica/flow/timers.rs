//! Timers: everything that a replica does by itself after some time.

use crdt_core::{DotSet, ReplicaId};

use crate::model::{Model, StateOps as _};
use crate::replica::Replica;
use crate::replica::delivery::gaps::want_after;
use crate::replica::links::peer::Peer;
use crate::replica::rescue::Rescue;
use crate::replica::roster::{Known, MANY_WRITERS, Standing};
use crate::types::{Event, FrameError, Now, PeerId, Steady};
use crate::wire::Message;
use crate::wire::prefix::from_the_first;

impl<S: Model> Replica<S> {
    /// The time at which to call [`handle_timeout`](Self::handle_timeout) next. It can change with every input.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Steady> {
        if self.journal.has_failed() {
            return None;
        }
        [
            self.roster.deadline(self.config.timing.dormant_after),
            self.identity.due(&self.config),
            self.journal.record_due(),
            self.batch_due(),
            self.links.due(),
            self.delivery.due(&self.view(), &self.stats),
            self.order.due(),
            self.calls.due(),
            self.rights.due(),
            self.quota.due(),
            #[cfg(feature = "drive")]
            self.group.due(),
            self.conflicts.as_ref().and_then(|conflicts| conflicts.due()),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Runs all timers that are due. Calling it too early does no harm.
    pub fn handle_timeout(&mut self, now: Now) {
        if self.journal.has_failed() {
            return;
        }

        self.calls.notice_sleep(now);
        self.release_conflicts(now.steady);
        if self.journal.record_due().is_some_and(|due| due <= now.steady) {
            self.commit(now);
        }

        self.commit_awaited(now);
        self.send_announcements(now);
        self.links.take_unheard(now).into_iter().for_each(|link| self.greet(link));
        if self.identity.end_wait(now) {
            self.look_at_former(true, now);
        }

        if self.delivery.gaps.due().is_some_and(|due| due <= now.steady) {
            self.look_at_gaps(now);
        }
        if self.delivery.repairs.deadline().is_some_and(|due| due <= now.steady) {
            self.repairs_timeout(now);
        }

        if self.delivery.rounds.is_repair_due(now) {
            self.with_rescue(Rescue::remember_openings);
            self.with_rescue(|rescue, cx| rescue.pass_on_openings(cx, now));
            self.repair_somebody(now);
        }
        if self.delivery.rounds.is_known_due(now) {
            self.tell_what_is_known();
            // Once every active replica has every removal, none of them can type beside removed text any more.
            if self.delivery.rounds.plan_known(&self.config, now) && self.state.seen().is_subset(self.roster.stable()) {
                self.state.forget_removed();
            }
        }

        while let Some(replica) = self.identity.take_vanished(&self.config, now) {
            self.write_retirement(replica, now);
        }

        for replica in self.roster.fall_dormant(now.steady, self.config.timing.dormant_after) {
            self.events.push_back(Event::Dormant(replica));
            self.journal.save_meta();
        }

        self.advance_stable();
        self.commit_received(now);
        self.with_calls(|calls, cx| calls.calls_timeout(cx, now));
        self.look_at_calls(now);
    }

    pub(super) fn send_announcements(&mut self, now: Now) {
        for (to, dots) in self.links.take_announcements(now) {
            self.send(to, Message::Have(from_the_first(&dots, self.journal.durably_received())));
        }
    }

    /// With a random peer now and then: what the pushes lost is found by nothing else.
    fn repair_somebody(&mut self, now: Now) {
        self.delivery.rounds.plan_repair(&self.config, &mut self.draw, now);
        #[cfg(feature = "drive")]
        if self.loads_from(now).is_some() {
            return;
        }

        let mut rest = self.delivery.rounds.rest;
        let repairs = rest.begin(&self.view(), &self.stats, now);
        self.delivery.rounds.rest = rest;
        let checks_all = self.delivery.rounds.checks_all(self.journal.received().replica_count());
        let is_due = |peer: &Peer| repairs && !rest.spares(&self.view(), peer) && self.view().is_worth_a_repair(peer);
        let mut free = self.view().partners(|id, peer| {
            let is_busy = self.delivery.repairs.is_open(id) || peer.owes_first_repair() && !peer.is_repaired_at_once;
            // Only a repair makes a dormant replica count again.
            let is_dormant = || peer.member().and_then(|id| self.roster.standing(id)) == Some(Standing::Dormant);
            (checks_all && (peer.is_near() || is_dormant()) || !peer.is_in_step()) && !is_busy && is_due(peer)
        });

        #[cfg(feature = "drive")]
        free.retain(|link| !self.awaits_first_repair(*link));
        // Peers for which pushes were dropped come first.
        let behind: Vec<PeerId> =
            free.iter().copied().filter(|id| self.links.get(*id).is_some_and(|peer| peer.behind)).collect();
        if !behind.is_empty() {
            free = behind;
        }

        if !free.is_empty() {
            let chosen = free[self.draw.below(free.len())];
            self.repair_with(chosen, now);
        }
    }

    /// Dots that are known to exist and are missing here.
    fn missing(&mut self) -> DotSet {
        let mut exist = self.delivery.inbox.causes();
        exist.union_with(&self.delivery.gaps.claimed(&view!(self), &|link| !self.quota.holds(link)));
        exist.union_with(&self.needs());
        exist.difference(self.journal.received()).difference(&self.delivery.inbox.dots())
    }

    /// What calls wait for and somebody may have. A client can make up ids in its token: nobody is asked for those that no
    /// peer has mentioned.
    fn needs(&self) -> DotSet {
        let names = |peer: &Peer, id| {
            let is_there = peer.open.as_ref().is_some_and(|open| open.replica == id || open.former == Some(id));
            is_there || peer.acked.last(id) > 0
        };
        let mut needs = DotSet::new();
        for (id, first, last) in self.calls.needs().difference(self.journal.received()).runs() {
            let is_known = self.state.seen().last(id) > 0 || self.roster.standing(id).is_some();
            if is_known || self.links.peers().values().any(|peer| names(peer, id)) {
                needs.insert_run(id, first, last);
            }
        }
        needs
    }

    /// Starts the wait for what is missing; most of it is on its way along another path.
    pub(super) fn notice_gaps(&mut self, now: Now) {
        if self.delivery.gaps.take_reason(self.journal.received(), self.delivery.inbox.len() > 0) {
            let missing = self.missing();
            self.delivery.gaps.wait_for(missing, now.steady + want_after(&self.view()));
        }
    }

    /// Asks for what has been missing for a while: each dot one holder, another one each time.
    fn look_at_gaps(&mut self, now: Now) {
        let missing = self.missing();
        #[cfg(feature = "drive")]
        if self.loads_from(now).is_some() {
            self.delivery.gaps.excuse(&missing);
        } else if self.group.has_links() {
            let late = self.group.patience.late(&view!(self), &self.delivery.ways, &missing, now.steady);
            self.delivery.gaps.excuse(&late);
        }

        let (wanted, gives_up) = self.delivery.gaps.look(&view!(self), &missing, now);
        if wanted.is_empty() {
            return;
        }

        if gives_up {
            if faulty!(self.config, HoleVoid) {
                self.journal.note_all_received(&wanted);
            }
            let holders = self.view().partners(|_, peer| !peer.acked.intersection(&wanted).is_empty());
            let holders = if holders.is_empty() { self.view().partners(|_, _| true) } else { holders };
            if !holders.is_empty() {
                let chosen = holders[self.draw.below(holders.len())];
                self.repair_with(chosen, now);
            }
        }

        for (holder, part) in
            self.delivery.gaps.share_out(&self.view(), wanted, &self.delivery.inbox.dots(), &self.needs())
        {
            self.want_from(holder, part);
        }
    }

    /// Tells one peer what every active replica is known to have, as far as that changed since it was told.
    fn tell_what_is_known(&mut self) {
        let partners = self.view().partners(|_, peer| peer.is_near() && peer.member().is_some());
        if partners.is_empty() {
            return;
        }

        let chosen = partners[self.draw.below(partners.len())];
        // Announcements and repairs tell the peer that, too, and name only the writers that are new.
        let own = Some(self.journal.durably_received())
            .filter(|dots| dots.replica_count() <= MANY_WRITERS)
            .cloned()
            .map(Known::of);
        let rows: Vec<_> = self.roster.active().chain(own.iter().map(|own| (self.id(), own))).collect();
        #[cfg(feature = "drive")]
        let rows: Vec<_> =
            rows.into_iter().filter(|(id, _)| !(self.group.has_link(chosen) && self.group.aggregates(*id))).collect();
        let start = self.draw.below(rows.len());
        let full = self.view().frame_bytes_max(chosen) / 2;

        // As much as fits a frame; from another place on each time, so that each row has its turn.
        let rows = (start..start + rows.len()).map(|at| rows[at % rows.len()]).collect::<Vec<_>>();
        let rows = self.links.take_untold(chosen, &rows, &self.roster, full);
        if !rows.is_empty() {
            self.send(chosen, Message::Known(rows));
        }
    }

    pub(super) fn take_known(&mut self, rows: Vec<(ReplicaId, DotSet)>, now: Now) -> Result<(), FrameError> {
        for (_, known) in &rows {
            self.view().check_jump(known)?;
        }
        for (replica, known) in rows {
            self.check_identity(&known, now);
            if replica == self.id() {
                continue;
            }
            self.roster.hearsay(replica, &known, now.steady, &self.config.limits);
        }
        self.advance_stable();
        Ok(())
    }
}
