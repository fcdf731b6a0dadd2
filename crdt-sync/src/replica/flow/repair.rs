//! Drives repairs: anti-entropy sessions between two replicas, which bring the edits that pushes have missed.
//!
//! The protocol lies in `crate::repair`. This file opens repairs, feeds them messages and applies their actions. Merges
//! of whole states from other sources pass through here, too.

use std::borrow::Cow;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::internal::Moves;

use super::conflicts::Arrival;
use super::receive::News;
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::persistence::Stage;
use crate::primitives::{Durability, Event, FrameError, LinkKind, Now, PeerId, RepairTier, Ticket, Transfer};
use crate::repair::{RepairAction, Repairs, View};
use crate::replica::Replica;
use crate::replica::links::peer::Peer;
use crate::replica::rescue::id_conflict::Shown;
use crate::wire::{CancelReason, Message, RepairId, TransferMessage, last_dots};

/// The largest summary that is sent before the peer has said what it takes. It names about 600 writers.
const FIRST_SUMMARY_BYTES_MAX: usize = 16 << 10;
/// The same after a link has ended without a repair, as the size may have been the reason.
const CAUTIOUS_SUMMARY_BYTES_MAX: usize = 128;

impl<S: Model> Replica<S> {
    /// Opens the first repair on a stream to a server without waiting for its introduction. Call this right after
    /// [`peer_up`](Self::peer_up) and [`limit_frames`](Self::limit_frames), before you poll for frames.
    ///
    /// A client without new edits then reports [`Event::Repaired`] after one round trip, and one with edits after two. In
    /// return, that repair may take a few kilobytes more. With [`Config::authorise`](crate::Config::authorise), this call does
    /// nothing, as a stranger would learn who has written here.
    #[doc(hidden)]
    pub fn repair_at_once(&mut self, server: PeerId, now: Now) {
        let is_new_stream = |peer: &Peer| {
            peer.kind == LinkKind::Stream && peer.open.is_none() && !peer.closed && !peer.is_repaired_at_once
        };
        if !self.links.get(server).is_some_and(is_new_stream) || self.config.authorise.is_some() {
            return;
        }

        let summary_bytes_max =
            if self.links.has_lost_first_repair() { CAUTIOUS_SUMMARY_BYTES_MAX } else { FIRST_SUMMARY_BYTES_MAX };
        self.links.note_repaired_at_once(server);
        self.delivery.repairs.save_trips(server, Some(summary_bytes_max), now.steady);
        self.open_repair(server, now);
    }

    /// Opens the first repair on a link, if that is up to this side. Only one side does, or both would do the same
    /// work: the one that has promised it in its introduction, or else the one with the higher id.
    pub(super) fn begin_first_repair(&mut self, link: PeerId, other: ReplicaId, now: Now) {
        let Some(peer) = self.links.get(link) else { return };
        if peer.is_repaired_at_once {
            // This side has opened one already, but it may have timed out while the peer was silent. If it is still
            // open, this does nothing.
            self.repair_with(link, now);
        } else if peer.owes_first_repair() {
            // The peer opens it, and this side answers in as few round trips as it can.
            self.delivery.repairs.save_trips(link, None, now.steady);
        } else if self.id() > other {
            self.repair_with(link, now);
        }
    }

    /// Opens a repair with the peer on this link, unless one is in progress. The replica also does so by itself: when a
    /// link comes up, when edits are missing, and periodically.
    #[doc(hidden)]
    pub fn repair_with(&mut self, peer: PeerId, now: Now) {
        let partner = |peer: &Peer| peer.is_open() && peer.kind != LinkKind::Hint && !peer.only_reads();
        if self.links.get(peer).is_some_and(partner) && self.quota.bars(peer).is_none() {
            self.open_repair(peer, now);
        }
    }

    /// Opens a repair on this link, unless the store has failed or the repair has to wait for its turn in a group.
    fn open_repair(&mut self, peer: PeerId, now: Now) {
        if self.journal.has_failed() {
            return;
        }

        #[cfg(feature = "drive")]
        {
            if self.defer_repair(peer, now) {
                return;
            }

            // A member of a group has to hear who counts for stability before it learns what is here.
            self.introduce_members(peer);
        }

        // A repair covers only closed records, so the latest own edits are flushed first.
        self.commit(now);
        let mut actions = Vec::new();
        self.with_repairs(Some(peer), now, |repairs, view| repairs.open(peer, view, &mut actions));
        self.report_open_repair(peer);
        self.apply_repair_actions(actions, now);
    }

    /// Hands a peer's message to its repair, applies the resulting actions, and reports the progress of a transfer.
    pub(super) fn take_repair(&mut self, from: PeerId, message: Message<S>, frame_bytes: usize, now: Now) {
        // As when a repair is opened here: name the group's members, and flush own edits before anything is answered.
        #[cfg(feature = "drive")]
        self.introduce_members(from);
        self.links.count_repair_bytes(from, frame_bytes);
        self.learn_from_repair(from, &message, now);
        self.commit(now);
        let before = self.delivery.repairs.transfer(from);
        // A transfer that ends with this message is gone afterwards, so its last progress is built from `before`. The
        // last `Pull` completes it at the sender, and a `Partial` cancellation at the receiver.
        let completes = matches!(
            message,
            Message::Transfer(_, TransferMessage::Pull) | Message::Cancel { reason: CancelReason::Partial, .. }
        );
        let mut actions = Vec::new();
        self.with_repairs(Some(from), now, |repairs, view| {
            repairs.handle(from, message, frame_bytes, view, &mut actions)
        });
        let complete = match before {
            Some(transfer) if completes => Some(Transfer { done: transfer.total, ..transfer }),
            _ => None,
        };
        let progress = self.delivery.repairs.transfer(from).or(complete).filter(|after| before != Some(*after));
        if let Some(progress) = progress {
            self.events.push_back(Event::Progress(progress));
        }
        self.apply_repair_actions(actions, now);
        self.report_open_repair(from);

        // A repair that needs no `Done` ends as soon as the last batch is durable, which it may be already.
        if let Some(repair) = self.repair_needing_no_done(from) {
            self.delivery.rounds.await_disk(self.journal.last_ticket(), from, repair);
            self.repairs_durable(self.journal.durable_ticket(), now);
        }
    }

    /// Returns the open repair with a server, if it may end as soon as its result is stored here. That saves the wait
    /// for the server's `Done`, which has nothing to acknowledge if this side had nothing to send.
    ///
    /// This applies only on a link whose first repair was opened at once, and only while no own edits are in doubt
    /// there.
    fn repair_needing_no_done(&self, server: PeerId) -> Option<RepairId> {
        self.links.get(server).filter(|peer| peer.is_repaired_at_once && !self.rescue.has_doubts(server))?;
        self.delivery.repairs.with_empty_reply(server)
    }

    /// Emits the event that a repair is under way, once for each repair.
    fn report_open_repair(&mut self, with: PeerId) {
        if self.delivery.repairs.is_open(with) {
            self.links.note_repairing(&mut self.events, with);
        }
    }

    /// Reads the summary in a message, if it has one. It may name dots of this replica's id that were not made here,
    /// and tells which retirements the peer knows.
    fn learn_from_repair(&mut self, from: PeerId, message: &Message<S>, now: Now) {
        let summary = match message {
            Message::Hello(hello) => hello.summary.as_deref(),
            Message::Summary(summary) => Some(&**summary),
            _ => None,
        };
        let Some(summary) = summary else { return };

        // `credible` leaves out the dots that this peer is not trusted to name.
        self.check_identity(&self.view().credible(from, &summary.received), now);

        // A summary with a `base` leaves out what both had after an earlier repair. Only one without lists all that the
        // peer has. It may show that this client's server is new and empty, and so cannot confirm the id that the
        // client had before a restart.
        if summary.base.is_none() {
            self.check_home(from, &summary.received);
        }

        let (retired_count, retired_hash) = summary.retired;
        self.links.note_retirements(from, retired_hash);
        // Send this side's table of retired replicas first, as summaries leave out the retirements that both know. If
        // the peer's table has more rows, wait instead: the peer may recognise this one by its hash, and send only the
        // newer rows. `repair_ended` sends whatever is left.
        if retired_count <= self.roster.retired_digest().0 {
            self.exchange_retirements(from, now);
        }
    }

    pub(super) fn repair_peer_down(&mut self, peer: PeerId, now: Now) {
        self.step_repair(Some(peer), now, |repairs, view, actions| repairs.peer_down(peer, view, actions));
    }

    /// Ends the open repair with a peer whose link stays up. The entries that have arrived are kept for the next repair.
    pub(super) fn drop_repair(&mut self, peer: PeerId, now: Now) {
        self.step_repair(Some(peer), now, |repairs, view, actions| repairs.drop_open(peer, view, actions));
    }

    /// Ends a repair whose records cannot be sent. The peer is told, and the next repair does without the log.
    pub(super) fn give_up_repair(&mut self, peer: PeerId, now: Now) {
        self.step_repair(Some(peer), now, |repairs, view, actions| repairs.log_failed(peer, view, actions));
    }

    pub(super) fn repairs_timeout(&mut self, now: Now) {
        self.step_repair(None, now, |repairs, view, actions| repairs.timeout(view, actions));
    }

    /// Runs one step of the repairs, and applies the actions that it has listed.
    pub(super) fn step_repair(
        &mut self,
        peer: Option<PeerId>,
        now: Now,
        f: impl FnOnce(&mut Repairs<S>, &View<'_, S>, &mut Vec<RepairAction<S>>),
    ) {
        let mut actions = Vec::new();
        self.with_repairs(peer, now, |repairs, view| f(repairs, view, &mut actions));
        self.apply_repair_actions(actions, now);
    }

    /// Runs `f` on the repairs, with a view of this replica. `peer` selects the frame size and the timeout of its link.
    pub(super) fn with_repairs<R>(
        &mut self,
        peer: Option<PeerId>,
        now: Now,
        f: impl FnOnce(&mut Repairs<S>, &View<'_, S>) -> R,
    ) -> R {
        let frame_bytes_max = peer.map_or(self.config.limits.frame_bytes_max, |peer| self.view().frame_bytes_max(peer));

        // The sketch, a digest of the live entries, is built on first use. A hint link is never repaired, so it needs
        // none.
        if !peer.and_then(|peer| self.links.get(peer)).is_some_and(|peer| peer.kind == LinkKind::Hint) {
            self.journal.wake_sketch(&self.state);
        }

        // Datagram links may lose frames, so their repairs have a timeout of their own. `is_sending` tells a repair
        // whether bytes are still queued for a peer, here or in the driver.
        let is_lossy = peer.and_then(|peer| self.links.get(peer)).is_some_and(|peer| peer.kind == LinkKind::Datagram);
        let timing = &self.config.timing;
        let peers = self.links.peers();
        let is_sending = |peer| peers.get(&peer).is_some_and(|peer| peer.backlog + peer.held_bytes > 0);
        let view = View {
            state: &*self.state,
            received: self.journal.received(),
            frontier: self.journal.frontier(),
            sketch: self.journal.sketch(),
            log: self.journal.log(),
            retired: self.roster.retired_digest(),
            retired_dots: self.roster.retired_dots(),
            frame_bytes_max,
            idle_max: if is_lossy { timing.datagram_idle_max } else { timing.repair_idle_max },
            is_sending: &is_sending,
            config: &self.config,
            now,
        };
        f(&mut self.delivery.repairs, &view)
    }

    /// Applies the actions of a repair in order. It stops at the first one that a client's rank or the quota forbids.
    fn apply_repair_actions(&mut self, actions: Vec<RepairAction<S>>, now: Now) {
        for action in actions {
            if !self.admit_action(&action, now) {
                break;
            }

            // The `rescue` part learns from the repair whether this peer has other edits under own dots.
            self.with_rescue(|rescue, cx| rescue.follow_repair(cx, &action));
            match action {
                RepairAction::Send(to, message) => self.send(to, message),
                RepairAction::PushFromLog { peer, dots, then } => self.push_from_log(peer, dots, then, now),
                // Merge the result and store it. The repair goes on once that batch is durable.
                RepairAction::Commit { peer, repair, delta, received, frontier } => {
                    self.note_peer_has(peer, &received, now);
                    self.report_peer_has(peer);
                    self.merge_remote_state(Cow::Owned(delta), &received, &frontier, Some(peer), now);
                    self.commit(now);
                    self.delivery.rounds.await_disk(self.journal.last_ticket(), peer, repair);
                }
                RepairAction::Stage(rows) => {
                    self.journal.save_stage(Stage::Put(rows));
                    self.commit(now);
                }
                RepairAction::ClearStage => self.journal.save_stage(Stage::Clear),
                RepairAction::Has { peer, received } => {
                    self.note_peer_has(peer, &received, now);
                    self.report_peer_has(peer);
                }

                // `retired` is the hash of the peer's table of retired replicas.
                RepairAction::SameTable { peer, retired } => self.links.note_retirements(peer, retired),
                RepairAction::Ended { peer, tier } => self.repair_ended(peer, tier, now),
                RepairAction::TooLarge { peer } => self.events.push_back(Event::TooLarge { peer }),
                RepairAction::Diverged { peer } => self.events.push_back(Event::Diverged { peer }),
            }
        }

        self.commit_received(now);
        if self.config.durability == Durability::Memory {
            // Without a disk, no report of a completed write will come, so continue the repairs now.
            self.repairs_durable(self.journal.durable_ticket(), now);
        }
        self.repair_in_turn(now);
    }

    /// Opens a repair with the next peer in the queue, if there is room by now. Only `repairs_max` repairs run at once.
    fn repair_in_turn(&mut self, now: Now) {
        if !self.delivery.repairs.is_awaited() {
            return;
        }
        let mut actions = Vec::new();
        let next = self.with_repairs(None, now, |repairs, view| repairs.next_in_turn(view, &mut actions));
        if let Some(next) = next {
            self.repair_with(next, now);
        }
        if !actions.is_empty() {
            self.apply_repair_actions(actions, now);
        }
    }

    /// Merges what this replica lacks of another one's state, which has `received` these dots and this `frontier`.
    ///
    /// The delta and the dots are taken in one step, so that the state stays the effect of what was received. There are
    /// no records, so the new dots are only announced to other peers. `from` is the link, if a repair has brought the
    /// delta.
    pub(super) fn merge_remote_state(
        &mut self,
        delta: Cow<'_, S::Delta>,
        received: &DotSet,
        frontier: &DotSet,
        from: Option<PeerId>,
        now: Now,
    ) {
        let mut news = News { received: received.difference(self.journal.received()), ..News::default() };

        // Conflicts are found by what the peer had seen when it made its edits. `received` may also count edits that
        // this repair has just sent it, and `had` is then the set without those.
        let had = from.and_then(|peer| self.delivery.repairs.take_had(peer));
        let arrival = Arrival::State(had.as_ref().unwrap_or(received), from.map(|_| frontier), now);
        let (moves, changes) = self.merge_delta(delta, arrival);
        self.journal.note_moves(&moves);
        news.changes = changes;
        self.delivery.outbox.announce(&news.received);
        self.journal.note_remote_state(received, frontier);
        if !faulty!(self.config, VotersBesideState) {
            // The delta may hold a change of the voters.
            self.follow_voters(now);
        }

        // Records that waited for their causes may be obsolete now, or ready.
        self.delivery.inbox.drop_received(self.journal.received());
        self.wake_parked(&news.received.clone(), from, &mut news, now);
        self.report_news(news);
    }

    /// Merges a delta that did not arrive on a link, and was made for a replica that has `seen`. Returns false if this
    /// one lacks some of that, or the store has failed. This is the body of
    /// [`merge_outside_with_frontier`](Self::merge_outside_with_frontier) for any model.
    pub(crate) fn merge_foreign(
        &mut self,
        delta: Cow<'_, S::Delta>,
        seen: &DotSet,
        frontier: &DotSet,
        now: Now,
    ) -> Result<bool, FrameError> {
        let mut received = seen.clone();
        received.union_with(delta.own());
        self.view().check_jump(&received)?;
        self.view().check_jump(delta.retired())?;

        // A delta that removes dots beyond `received` was made on more than `seen` says, so it is refused, too.
        if self.journal.has_failed()
            || !seen.is_subset(self.journal.received())
            || !delta.retired().is_subset(&received)
        {
            return Ok(false);
        }

        // The delta may have other edits under the dots of unsent own ones, which then get new dots. That changes what
        // is received here, so start over.
        if self.reissue_on_conflict(&Shown { entries: Some(&delta), ..Shown::of(&received) }, now) {
            return self.merge_foreign(delta, seen, frontier, now);
        }

        // The delta may name dots of this replica's id that another run has made.
        self.with_rescue(|rescue, cx| rescue.check_unshown(cx, &received));
        self.check_identity(&received, now);

        // The delta brings no new dot, and changes no entry.
        if received.is_subset(self.journal.received()) && self.state.moves_of(&delta) == Moves::default() {
            return Ok(true);
        }

        // Close the open record first, as its edits were made without this delta.
        self.commit(now);

        // A frontier has only dots that are the last of their writers. If the caller's is empty or has others, all
        // those last dots stand in for it.
        let last = last_dots(&received);
        let frontier = if !frontier.is_empty() && frontier.is_subset(&last) { frontier } else { &last };
        self.merge_remote_state(delta, &received, frontier, None, now);

        // Make the batch at once, even if the disk is busy. A store that makes its rows from the state would otherwise
        // write the batch above with the removals of this one, and without their replacements.
        self.commit(now);
        self.process_pending(now);
        Ok(true)
    }

    /// Pushes the logged records of these dots for a repair, followed by the message `then`. Ends the repair if it
    /// cannot.
    fn push_from_log(&mut self, peer: PeerId, dots: DotSet, then: Message<S>, now: Now) {
        let found = self.journal.log().find(&dots);
        if !found.missing.is_empty() {
            return self.give_up_repair(peer, now);
        }

        let in_memory = !found.records.is_empty();
        if in_memory && self.push(peer, found.records).is_empty() {
            // Too much is on its way there already.
            return self.drop_repair(peer, now);
        }

        // `then` must follow the last record, so it waits for those that have to be read from the disk.
        if found.on_disk.is_empty() {
            self.send(peer, then);
        } else {
            self.delivery.fetches.fetch_for(&self.config, peer, found.on_disk, Some(then));
        }
    }

    /// Applies the records that were parked in the inbox because their causes were missing, and for which these have
    /// now `arrived`.
    fn wake_parked(&mut self, arrived: &DotSet, from: Option<PeerId>, news: &mut News, now: Now) {
        for record in self.delivery.inbox.ready(arrived, self.journal.received(), self.config.mode) {
            self.deliver_or_park(record, from, news, now);
        }
    }

    /// Continues the repairs whose result is on disk with this ticket. Only now may their peers be told that it is
    /// here.
    pub(super) fn repairs_durable(&mut self, ticket: Ticket, now: Now) {
        while let Some((peer, repair)) = self.delivery.rounds.take_durable(ticket) {
            self.step_repair(Some(peer), now, |repairs, view, actions| repairs.committed(peer, repair, view, actions));
            if self.repair_needing_no_done(peer) == Some(repair) {
                self.step_repair(Some(peer), now, |repairs, view, actions| {
                    repairs.end_without_done(peer, view, actions)
                });
            }
        }
    }

    /// Records the end of a repair, and reports it. `tier` is the method by which it has succeeded, or `None` if it
    /// failed.
    fn repair_ended(&mut self, peer: PeerId, tier: Option<RepairTier>, now: Now) {
        #[cfg(feature = "drive")]
        let is_first = self.links.get(peer).is_some_and(|peer| !peer.is_repaired);
        let bytes = self.links.end_repair(&mut self.events, peer, tier.is_some());

        // Remind the peer of its earlier runs, by which it notices if its store is an older copy.
        self.with_rescue(|rescue, cx| rescue.resend_earlier_openings(cx, peer));

        let Some(tier) = tier else {
            self.stats.repairs_failed += 1;
            self.events.push_back(Event::RepairFailed { peer, bytes });
            return;
        };

        self.stats.repaired(tier);
        #[cfg(feature = "drive")]
        {
            self.calls.review_catch_up(&view!(self), now);
            self.note_repaired_in_group(is_first, now);
        }

        // If the quota had refused this peer's edits, they have passed now.
        self.end_hold(peer, now);
        self.rescue.watch_mut().repaired(peer);
        self.events.push_back(Event::Repaired { peer, by: tier, bytes });

        // The two replicas have the same edits now, so stability waits for the peer from here on.
        let Some(link) = self.links.get(peer) else { return };
        if let Some(member) = link.member() {
            self.roster.caught_up(member, now.steady);
        }

        // Go on with what waited for this repair: own records that were held back, the check of edits in doubt, and the
        // confirmation of the id that this replica had before a restart.
        self.push_held_back(peer);
        self.peek_for_watch(peer, now);
        self.ask_for_former(peer, now);
        self.exchange_retirements(peer, now);
        self.advance_stable();
    }

    /// Sends a peer the retired replicas that it may not know, whatever the logs still hold. What it is known to know
    /// is not sent again: the table may have a million rows, and grows by one.
    fn exchange_retirements(&mut self, peer: PeerId, now: Now) {
        let Some(since) = self.links.take_unsent_retirements(peer, &self.roster, now) else { return };
        let per_frame = self.view().ids_per_frame(peer);
        for part in self.roster.retired_since(since).chunks(per_frame) {
            self.send(peer, Message::Retirements(part.to_vec()));
        }
    }

    /// Adds rows to the table of retired replicas, each an id with its last counter. Stability is advanced once for all
    /// of them, as there may be as many as fit a frame.
    pub(super) fn take_retirements(&mut self, rows: impl IntoIterator<Item = (ReplicaId, u64)>) {
        for (replica, last) in rows {
            if self.roster.retire(replica, last, self.config.limits.retired_max) {
                self.journal.save_retirement(replica, last);
            }
        }
        self.calls.wake_active();
        self.advance_stable();
    }

    /// Recomputes which edits are stable, activates the members that have caught up, and reports the retirements that
    /// are complete. It does nothing if the roster's rate limit says so.
    pub(super) fn advance_stable(&mut self) {
        if !self.roster.is_due(self.links.peers().len()) {
            return;
        }

        #[cfg(any(test, feature = "sim"))]
        if faulty!(self.config, StableSkipsOne) {
            let skipped = self.roster.active().next().map(|(replica, _)| replica);
            if let Some(skipped) = skipped {
                self.roster.believe(skipped, self.journal.durably_received());
            }
        }
        if self.roster.advance(self.journal.durably_received(), &self.config.limits) {
            self.calls.wake_active();
            self.delivery.rounds.note_more_stable();
            // This is not worth a batch of its own: the stored set is smaller, and so is still true.
            self.events.push_back(Event::Stable(self.roster.share_stable()));
        }

        // Store new active members, so that stability still waits for them after a restart.
        if self.roster.admit() {
            self.journal.save_meta();
            self.calls.wake_active();
        }

        for replica in self.roster.settle() {
            // Store the stable dots that have completed the retirement, so that it is reported only once.
            self.journal.save_meta();
            self.events.push_back(Event::Retired(replica));
        }
    }
}
