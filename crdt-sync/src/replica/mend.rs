//! Repairs: anti-entropy between two replicas, for edits that the pushes missed.

use std::borrow::Cow;

use crdt_core::{Delta, DotSet, DotStore, Moves, ReplicaId};

use super::Replica;
use super::receive::News;
use super::screen::Shown;
use crate::peer::Peer;
use crate::repair::frontier::{join_into, last_dots};
use crate::repair::{RepairAction, Repairs, View};
use crate::{Durability, Event, FrameError, LinkKind, Message, Now, PeerId, RepairTier, Stage, Ticket};

impl<S: DotStore> Replica<S> {
    /// Opens a repair with the peer on this link, unless one is in progress. The replica also does so by itself: when a
    /// link comes up, when edits are missing, and periodically.
    pub fn repair_with(&mut self, peer: PeerId, now: Now) {
        let partner = |peer: &Peer| peer.is_open() && peer.kind != LinkKind::Hint && !peer.only_reads();
        if !self.peers.get(&peer).is_some_and(partner) || self.disk.failed {
            return;
        }
        // A repair speaks of closed records alone.
        self.commit(now);
        let mut actions = Vec::new();
        self.with_view(Some(peer), now, |repairs, view| repairs.open(peer, view, &mut actions));
        self.tell_repair(peer);
        self.carry_out(actions, now);
    }

    pub(super) fn take_repair(&mut self, from: PeerId, message: Message<S>, frame_bytes: usize, now: Now) {
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.repair_bytes += frame_bytes as u64;
        }
        self.learn_from_repair(from, &message, now);
        self.commit(now);
        let mut actions = Vec::new();
        self.with_view(Some(from), now, |repairs, view| {
            repairs.handle(from, message, frame_bytes, view, &mut actions);
        });
        self.carry_out(actions, now);
        self.tell_repair(from);
    }

    /// Says that a repair is under way, if one is and it was not said.
    fn tell_repair(&mut self, with: PeerId) {
        let open = self.repairs.is_open(with);
        if let Some(peer) = self.peers.get_mut(&with).filter(|peer| open && !peer.repairing) {
            peer.repairing = true;
            self.events.push_back(Event::RepairOpened { peer: with });
        }
    }

    /// A summary may name dots of this replica's id that were not made here, and tells which retirements are known
    /// there.
    fn learn_from_repair(&mut self, from: PeerId, message: &Message<S>, now: Now) {
        let summary = match message {
            Message::Hello(hello) => hello.summary.as_deref(),
            Message::Summary(summary) => Some(&**summary),
            _ => None,
        };
        let Some(summary) = summary else { return };
        self.check_identity(&self.credible(from, &summary.received), now);
        let (count, theirs) = summary.retired;
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.retirements_heard = Some(theirs);
        }
        // Tables that differ are made equal first: summaries leave out what both know. Whoever has more rows may know how
        // this table was, and tell what came since; if it does not, the end of the repair is early enough.
        if count <= self.roster.retired_digest().0 {
            self.exchange_retirements(from, now);
        }
    }

    pub(super) fn repair_peer_down(&mut self, peer: PeerId, now: Now) {
        let mut actions = Vec::new();
        self.with_view(Some(peer), now, |repairs, view| repairs.peer_down(peer, view, &mut actions));
        self.carry_out(actions, now);
    }

    /// Gives up a repair on a link that stays.
    pub(super) fn drop_repair(&mut self, peer: PeerId, now: Now) {
        let mut actions = Vec::new();
        self.with_view(Some(peer), now, |repairs, view| repairs.drop_open(peer, view, &mut actions));
        self.carry_out(actions, now);
    }

    /// Records that a repair needs cannot be sent: the other end is told, and the next repair does without the log.
    pub(super) fn give_up_repair(&mut self, peer: PeerId, now: Now) {
        let mut actions = Vec::new();
        self.with_view(Some(peer), now, |repairs, view| repairs.log_failed(peer, view, &mut actions));
        self.carry_out(actions, now);
    }

    pub(super) fn repairs_timeout(&mut self, now: Now) {
        let mut actions = Vec::new();
        self.with_view(None, now, |repairs, view| repairs.timeout(view, &mut actions));
        self.carry_out(actions, now);
    }

    pub(super) fn with_view<R>(
        &mut self,
        peer: Option<PeerId>,
        now: Now,
        f: impl FnOnce(&mut Repairs<S>, &View<'_, S>) -> R,
    ) -> R {
        let frame_bytes_max = peer.map_or(self.config.limits.frame_bytes_max, |peer| self.frame_bytes_max(peer));
        // The application's own bytes are never repaired.
        if !peer.and_then(|peer| self.peers.get(&peer)).is_some_and(|peer| peer.kind == LinkKind::Hint) {
            self.sketch.wake(|| self.state.live());
        }
        let lossy = peer.and_then(|peer| self.peers.get(&peer)).is_some_and(|peer| peer.kind == LinkKind::Datagram);
        let timing = &self.config.timing;
        let peers = &self.peers;
        let is_sending = |peer| peers.get(&peer).is_some_and(|peer| peer.backlog + peer.held > 0);
        let view = View {
            state: &self.state,
            received: &self.received,
            frontier: &self.frontier,
            sketch: &self.sketch,
            log: &self.log,
            retired: self.roster.retired_digest(),
            retired_dots: self.roster.retired_dots(),
            frame_bytes_max,
            idle_max: if lossy { timing.datagram_idle_max } else { timing.repair_idle_max },
            is_sending: &is_sending,
            config: &self.config,
            now,
        };
        f(&mut self.repairs, &view)
    }

    fn carry_out(&mut self, actions: Vec<RepairAction<S>>, now: Now) {
        for action in actions {
            if !self.admit_action(&action, now) {
                break;
            }
            self.follow_repair(&action);
            match action {
                RepairAction::Send(to, message) => self.send(to, message),
                RepairAction::PushFromLog { peer, dots, then } => self.push_from_log(peer, dots, then, now),
                RepairAction::Commit { peer, repair, delta, received, frontier, tier: _ } => {
                    self.note_peer_has(peer, &received, now);
                    self.tell_peer_has(peer);
                    self.take_told(Cow::Owned(delta), &received, &frontier, Some(peer), now);
                    self.commit(now);
                    self.repairing.push_back((self.disk.last, peer, repair));
                }
                RepairAction::Stage(rows) => {
                    self.pending.batch.stage = Some(Stage::Put(rows));
                    self.commit(now);
                }
                RepairAction::ClearStage => self.pending.batch.stage = Some(Stage::Clear),
                RepairAction::Has { peer, received } => {
                    self.note_peer_has(peer, &received, now);
                    self.tell_peer_has(peer);
                }
                RepairAction::SameTable { peer, retired } => {
                    if let Some(peer) = self.peers.get_mut(&peer) {
                        peer.retirements_heard = Some(retired);
                    }
                }
                RepairAction::Ended { peer, tier } => self.repair_ended(peer, tier, now),
                RepairAction::TooLarge { peer } => self.events.push_back(Event::TooLarge { peer }),
                RepairAction::Diverged { peer } => self.events.push_back(Event::Diverged { peer }),
            }
        }
        self.commit_received(now);
        if self.config.durability == Durability::Memory {
            // What was committed is as durable as it gets, and nobody comes to say so.
            self.repairs_durable(self.disk.durable, now);
        }
        self.repair_in_turn(now);
    }

    /// Opens a repair with whoever waits for one, if there is room by now.
    fn repair_in_turn(&mut self, now: Now) {
        if !self.repairs.is_awaited() {
            return;
        }
        let mut actions = Vec::new();
        let next = self.with_view(None, now, |repairs, view| repairs.next_in_turn(view, &mut actions));
        if let Some(next) = next {
            self.repair_with(next, now);
        }
        if !actions.is_empty() {
            self.carry_out(actions, now);
        }
    }

    /// Takes in what somebody told of all that it has received: in one step, so that what is here stays the effect of
    /// what was received.
    pub(super) fn take_told(
        &mut self,
        delta: Cow<'_, Delta<S>>,
        received: &DotSet,
        frontier: &DotSet,
        from: Option<PeerId>,
        now: Now,
    ) {
        let mut news = News { received: received.difference(&self.received), ..News::default() };
        let (moves, changes) = self.merge_delta(delta);
        self.note_moves(&moves);
        news.changes = changes;
        self.mended.union_with(&news.received);
        self.pending.batch.received.union_with(received);
        self.pending.batch.seen.union_with(received);
        self.move_frontier();
        join_into((&mut self.frontier, &self.received), (frontier, received));
        self.received.union_with(received);
        self.pending.batch.frontier = Some(self.frontier.share());
        if !faulty!(self.config, VotersBesideState) {
            self.follow_voters(now);
        }
        self.inbox.drop_received(&self.received);
        self.wake_parked(&news.received.clone(), from, &mut news, now);
        self.tell(news);
    }

    /// Merges a delta that did not arrive on a link, for example from a file or a page that a server has rendered.
    ///
    /// `delta` must be the result of [`Causal::delta_since`](crdt_core::Causal::delta_since) for `seen`, or a whole
    /// state with an empty `seen`. The replica that it comes from must hold exactly `seen ∪ delta.own()`, in causal
    /// order. It must have [flushed](Self::flush) its edits first, and have them on disk.
    ///
    /// Returns whether the delta was merged. It is not merged while this replica lacks some of `seen`, because those
    /// edits would then be missing for good, nor after the store has failed.
    ///
    /// # Errors
    /// If a dot's counter is implausibly high; see [`counter_jump_max`](crate::Limits::counter_jump_max). Nothing has
    /// changed.
    pub fn merge_outside(&mut self, delta: &Delta<S>, seen: &DotSet, now: Now) -> Result<bool, FrameError> {
        self.merge_outside_with_frontier(Cow::Borrowed(delta), seen, &DotSet::new(), now)
    }

    /// Like [`merge_outside`](Self::merge_outside), with the [`frontier`](Self::frontier) of the replica that the delta comes
    /// from. Without it, the next record made here names every writer that the delta brings, in 20 bytes each.
    ///
    /// A frontier is ignored if it is empty, or has a dot that is not the last of its writer. An owned delta may save a copy.
    ///
    /// # Errors
    /// As [`merge_outside`](Self::merge_outside).
    pub fn merge_outside_with_frontier(
        &mut self,
        delta: Cow<'_, Delta<S>>,
        seen: &DotSet,
        frontier: &DotSet,
        now: Now,
    ) -> Result<bool, FrameError> {
        let mut received = seen.clone();
        received.union_with(delta.own());
        self.check_jump(&received)?;
        self.check_jump(delta.retired())?;
        if self.disk.failed || !seen.is_subset(&self.received) || !delta.retired().is_subset(&received) {
            return Ok(false);
        }
        if self.screen_carried(&Shown { entries: Some(&delta), ..Shown::of(&received) }, now) {
            return self.merge_outside_with_frontier(delta, seen, frontier, now);
        }
        self.check_unshown(&received);
        self.check_identity(&received, now);
        if received.is_subset(&self.received) && self.state.moves_of(&delta) == Moves::default() {
            return Ok(true);
        }
        // As in a repair: what is open was made before this.
        self.commit(now);
        let last = last_dots(&received);
        let frontier = if !frontier.is_empty() && frontier.is_subset(&last) { frontier } else { &last };
        self.take_told(delta, &received, frontier, None, now);
        // At once, even if the disk is busy. A store that makes its rows from the state would otherwise write the batch above
        // with the removals of this one, and without their replacements.
        self.commit(now);
        self.look_at_calls(now);
        Ok(true)
    }

    fn push_from_log(&mut self, peer: PeerId, dots: DotSet, then: Message<S>, now: Now) {
        let found = self.log.find(&dots);
        if !found.missing.is_empty() {
            return self.give_up_repair(peer, now);
        }
        let in_memory = !found.records.is_empty();
        if in_memory && self.push(peer, found.records).is_empty() {
            // Too much is on its way there already.
            return self.drop_repair(peer, now);
        }
        if found.on_disk.is_empty() {
            self.send(peer, then);
        } else {
            self.fetch_for(peer, found.on_disk, Some(then));
        }
    }

    fn wake_parked(&mut self, arrived: &DotSet, from: Option<PeerId>, news: &mut News, now: Now) {
        for record in self.inbox.ready(arrived, &self.received, self.config.mode) {
            self.take_fresh(record, from, news, now);
        }
    }

    /// Commits of repairs that are on disk now: the other side may know.
    pub(super) fn repairs_durable(&mut self, ticket: Ticket, now: Now) {
        while self.repairing.front().is_some_and(|(committed, ..)| *committed <= ticket) {
            let Some((_, peer, repair)) = self.repairing.pop_front() else { break };
            let mut actions = Vec::new();
            self.with_view(Some(peer), now, |repairs, view| repairs.committed(peer, repair, view, &mut actions));
            self.carry_out(actions, now);
        }
    }

    fn repair_ended(&mut self, peer: PeerId, tier: Option<RepairTier>, now: Now) {
        let (told, bytes) = match self.peers.get_mut(&peer) {
            Some(link) => (core::mem::take(&mut link.repairing), core::mem::take(&mut link.repair_bytes)),
            None => (true, 0),
        };
        if !told {
            self.events.push_back(Event::RepairOpened { peer });
        }
        self.tell_opening_again(peer);
        let Some(tier) = tier else {
            self.stats.repairs_failed += 1;
            self.events.push_back(Event::RepairFailed { peer, bytes });
            return;
        };
        self.stats.repaired(tier);
        self.watch.repaired(peer);
        self.events.push_back(Event::Repaired { peer, by: tier, bytes });
        let Some(link) = self.peers.get_mut(&peer) else { return };
        (link.behind, link.is_repaired) = (false, true);
        if let Some(member) = link.member() {
            self.roster.caught_up(member, now.steady);
        }
        self.push_held_back(peer);
        self.peek_for_watch(peer, now);
        self.ask_for_former(peer, now);
        self.exchange_retirements(peer, now);
        self.advance_stable();
    }

    /// After a repair both sides should know of the same retirements, whatever the logs still hold. What the other side
    /// is known to know is not told again: the table may have a million rows, and grows by one.
    fn exchange_retirements(&mut self, peer: PeerId, now: Now) {
        let digest = self.roster.retired_digest().1;
        let per_frame = self.ids_per_frame(peer);
        let Some(link) = self.peers.get_mut(&peer) else { return };
        let heard = link.retirements_heard;
        // At the end of the next repair it is looked again.
        if heard == Some(digest) || !link.tables.admits(now.steady) {
            return;
        }
        // What was told may have been lost on its way, where a link loses frames and a summary shows that they differ.
        let told = if link.kind == LinkKind::Stream || heard.is_none() { link.retirements_told } else { 0 };
        // Its table may be what this one was once.
        let knows = if told == self.roster.newest_change() { None } else { heard };
        let since = knows.and_then(|hash| self.roster.change_with(hash)).unwrap_or(0).max(told);
        link.retirements_told = self.roster.newest_change();
        for part in self.roster.retired_since(since).chunks(per_frame) {
            self.send(peer, Message::Retirements(part.to_vec()));
        }
    }

    /// How many ids fit a frame, each with its place in the dictionary and a counter.
    pub(super) fn ids_per_frame(&self, peer: PeerId) -> usize {
        (self.frame_bytes_max(peer) / 2 / 32).min(self.config.limits.dictionary_ids_max).max(1)
    }

    /// Looks at what that completes once for all of them: there may be as many as fit a frame.
    pub(super) fn take_retirements(&mut self, rows: impl IntoIterator<Item = (ReplicaId, u64)>) {
        for (replica, last) in rows {
            if self.roster.retire(replica, last, self.config.limits.retired_max) {
                self.pending.batch.retired.push((replica, last));
            }
        }
        self.advance_stable();
    }

    pub(super) fn advance_stable(&mut self) {
        if !self.roster.is_due() {
            return;
        }
        #[cfg(any(test, feature = "sim"))]
        if faulty!(self.config, StableSkipsOne) {
            let skipped = self.roster.active().next().map(|(replica, _)| replica);
            skipped.into_iter().for_each(|skipped| self.roster.believe(skipped, &self.disk.received));
        }
        if self.roster.advance(&self.disk.received, &self.config.limits) {
            self.calls.wake_active();
            self.due.rounds_to_forget = super::timers::QUIET_ROUNDS;
            // Not worth a commit of its own: what is on disk of it holds less, which is true as well.
            self.events.push_back(Event::Stable(self.roster.share_stable()));
        }
        // Who counts is kept: after a restart it must still hold back what it lacks.
        if self.roster.admit() {
            self.pending.meta = true;
            self.calls.wake_active();
        }
        for replica in self.roster.settle() {
            // That it no longer counts, and what showed it.
            self.pending.meta = true;
            self.events.push_back(Event::Retired(replica));
        }
    }
}
