//! Runs the timers: everything that a replica does by itself after some time.
//!
//! That includes announcements of new dots (`Have`), requests for missing ones, periodic repairs, and `Known` messages,
//! which say what other replicas have.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::model::{Model, StateOps as _};
use crate::primitives::{Event, FrameError, Now, PeerId, Steady};
use crate::replica::Replica;
use crate::replica::delivery::gaps::want_after;
use crate::replica::links::peer::Peer;
use crate::replica::rescue::Rescue;
use crate::replica::roster::{Known, MANY_WRITERS, Standing};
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
        for link in self.links.take_unheard(now) {
            self.greet(link);
        }
        if self.identity.end_wait(now) {
            self.try_resume_former_id(true, now);
        }

        if self.delivery.gaps.due().is_some_and(|due| due <= now.steady) {
            self.request_missing(now);
        }
        if self.delivery.repairs.deadline().is_some_and(|due| due <= now.steady) {
            self.repairs_timeout(now);
        }

        if self.delivery.rounds.is_repair_due(now) {
            self.with_rescue(Rescue::remember_openings);
            self.with_rescue(|rescue, cx| rescue.pass_on_openings(cx, now));
            self.run_periodic_repair(now);
        }
        if self.delivery.rounds.is_known_due(now) {
            self.send_known_rows();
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
        self.process_pending(now);
    }

    /// Sends the announcements that are due. Each names a writer's dots from the first one on if all of these are on
    /// disk, as that takes fewer bytes.
    pub(super) fn send_announcements(&mut self, now: Now) {
        for (to, dots) in self.links.take_announcements(now) {
            self.send(to, Message::Have(from_the_first(&dots, self.journal.durably_received())));
        }
    }

    /// Opens a repair with one random peer, and plans the next round. Nothing else finds what pushes have lost
    /// unnoticed.
    fn run_periodic_repair(&mut self, now: Now) {
        self.delivery.rounds.plan_repair(&self.config, &mut self.draw, now);

        // A replica that is loading from its group runs one repair at a time.
        #[cfg(feature = "drive")]
        if self.loads_from(now).is_some() {
            return;
        }

        // A link on which nothing happens may pause its periodic repairs. `rest` tracks that, and `spares` says which
        // peers are skipped. It is a copy, as `begin` needs a view of `self`.
        let mut rest = self.delivery.rounds.rest;
        let may_repair = rest.begin(&self.view(), &self.stats, now);
        self.delivery.rounds.rest = rest;

        // Each repair looks at all writers. So with very many, most rounds choose only among the peers that may have
        // missed something (not `is_in_step`). `is_worth_a_repair` leaves out readers, and servers at which this
        // replica may only read and has nothing to get.
        let checks_all = self.delivery.rounds.checks_all(self.journal.received().replica_count());
        let is_due =
            |peer: &Peer| may_repair && !rest.spares(&self.view(), peer) && self.view().is_worth_a_repair(peer);
        let mut candidates = self.view().partners(|id, peer| {
            // A peer that has promised to open the first repair is left to do so.
            let is_busy = self.delivery.repairs.is_open(id) || peer.owes_first_repair() && !peer.is_repaired_at_once;
            // Only a repair makes a dormant replica count again.
            let is_dormant = || peer.member().and_then(|id| self.roster.standing(id)) == Some(Standing::Dormant);
            (checks_all && (peer.is_near() || is_dormant()) || !peer.is_in_step()) && !is_busy && is_due(peer)
        });

        // While this replica loads from its group, the peer with the higher id opens the first repair.
        #[cfg(feature = "drive")]
        candidates.retain(|link| !self.awaits_first_repair(*link));
        // Peers for which pushes were dropped come first.
        let behind: Vec<PeerId> =
            candidates.iter().copied().filter(|id| self.links.get(*id).is_some_and(|peer| peer.behind)).collect();
        if !behind.is_empty() {
            candidates = behind;
        }

        if !candidates.is_empty() {
            let chosen = candidates[self.draw.below(candidates.len())];
            self.repair_with(chosen, now);
        }
    }

    /// Returns the dots that are known to exist and are missing here: causes of records in the inbox, dots that peers
    /// have announced, and dots that calls wait for. Those of a writer that is over its quota are left out, as they
    /// would be refused.
    fn missing_dots(&mut self) -> DotSet {
        let mut exist = self.delivery.inbox.causes();
        exist.union_with(&self.delivery.gaps.claimed(&view!(self), &|link| !self.quota.holds(link)));
        exist.union_with(&self.dots_needed_by_calls());

        // Records that wait in the inbox are here already, although they are not applied.
        exist.difference(self.journal.received()).difference(&self.delivery.inbox.dots())
    }

    /// Returns the missing dots that calls wait for and somebody may have. A client can make up ids in its token, so
    /// the dots of an id are left out unless the state, the list of replicas or a peer knows it.
    fn dots_needed_by_calls(&self) -> DotSet {
        let knows_id = |peer: &Peer, id| {
            let is_its_own = peer.open.as_ref().is_some_and(|open| open.replica == id || open.former == Some(id));
            is_its_own || peer.acked.last(id) > 0
        };
        let mut needs = DotSet::new();
        for (id, first, last) in self.calls.needs().difference(self.journal.received()).runs() {
            let is_known = self.state.seen().last(id) > 0 || self.roster.standing(id).is_some();
            if is_known || self.links.peers().values().any(|peer| knows_id(peer, id)) {
                needs.insert_run(id, first, last);
            }
        }
        needs
    }

    /// Starts the timer for missing dots, if there are new ones. They are not requested at once, as most are on their
    /// way along another path.
    pub(super) fn notice_gaps(&mut self, now: Now) {
        if self.delivery.gaps.take_wait_needed(self.journal.received(), self.delivery.inbox.len() > 0) {
            let missing = self.missing_dots();
            self.delivery.gaps.wait_for(missing, now.steady + want_after(&self.view()));
        }
    }

    /// Requests the dots that have been missing for a while: each from one peer that has it, another one each time.
    /// After several vain attempts it also opens a repair.
    fn request_missing(&mut self, now: Now) {
        let missing = self.missing_dots();

        // In a group, dots that are most likely on their way are not requested yet.
        #[cfg(feature = "drive")]
        if self.loads_from(now).is_some() {
            self.delivery.gaps.excuse(&missing);
        } else if self.group.has_links() {
            let late = self.group.patience.late(&view!(self), &self.delivery.routes, &missing, now.steady);
            self.delivery.gaps.excuse(&late);
        }

        let (wanted, needs_repair) = self.delivery.gaps.take_overdue(&view!(self), &missing, now);
        if wanted.is_empty() {
            return;
        }

        if needs_repair {
            // Tests can switch on this deliberate bug.
            if faulty!(self.config, HoleVoid) {
                self.journal.note_all_received(&wanted);
            }

            // Repair with a random peer that is known to have some of the dots (`acked`), or else with any.
            let holders = self.view().partners(|_, peer| !peer.acked.intersection(&wanted).is_empty());
            let holders = if holders.is_empty() { self.view().partners(|_, _| true) } else { holders };
            if !holders.is_empty() {
                let chosen = holders[self.draw.below(holders.len())];
                self.repair_with(chosen, now);
            }
        }

        for (holder, part) in self.delivery.gaps.assign_requests(
            &self.view(),
            wanted,
            &self.delivery.inbox.dots(),
            &self.dots_needed_by_calls(),
        ) {
            self.request_from(holder, part);
        }
    }

    /// Sends one random peer what each active replica is known to have, as far as that has changed since it was last
    /// sent. So stability advances between replicas that have no link.
    fn send_known_rows(&mut self) {
        let partners = self.view().partners(|_, peer| peer.is_near() && peer.member().is_some());
        if partners.is_empty() {
            return;
        }

        let chosen = partners[self.draw.below(partners.len())];
        // A row is a replica with the dots that it has on disk. This replica's own row is left out if its dots have
        // many writers. Announcements and repairs tell the same more cheaply, as they name only the writers with news.
        let own = Some(self.journal.durably_received())
            .filter(|dots| dots.replica_count() <= MANY_WRITERS)
            .cloned()
            .map(Known::of);

        let rows: Vec<_> = self.roster.active().chain(own.iter().map(|own| (self.id(), own))).collect();

        // Within a large group, the spanning tree already tells what its members have.
        #[cfg(feature = "drive")]
        let rows: Vec<_> =
            rows.into_iter().filter(|(id, _)| !(self.group.has_link(chosen) && self.group.aggregates(*id))).collect();
        let start = self.draw.below(rows.len());
        let bytes_max = self.view().frame_bytes_max(chosen) / 2;

        // Send as many rows as fit a frame. They begin at a random one, so that each has its turn.
        let rows = (start..start + rows.len()).map(|index| rows[index % rows.len()]).collect::<Vec<_>>();
        let rows = self.links.take_unsent(chosen, &rows, &self.roster, bytes_max);
        if !rows.is_empty() {
            self.send(chosen, Message::Known(rows));
        }
    }

    /// Notes what a peer says that other replicas have, and advances stability.
    pub(super) fn take_known(
        &mut self,
        from: PeerId,
        rows: Vec<(ReplicaId, DotSet)>,
        now: Now,
    ) -> Result<(), FrameError> {
        for (_, known) in &rows {
            self.view().check_jump(known)?;
        }
        for (replica, known) in rows {
            self.check_identity(&known, now);
            if replica == self.id() || self.links.get(from).is_some_and(|peer| peer.is_tab(replica)) {
                continue;
            }
            self.roster.hearsay(replica, &known, now.steady, &self.config.limits);
        }
        self.advance_stable();
        Ok(())
    }
}
