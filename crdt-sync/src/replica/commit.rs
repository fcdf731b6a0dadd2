//! What has changed since the last batch, as one batch; and what becomes of it on the disk.

use std::sync::Arc;

use crdt_core::{COUNTER_MAX, DotSet, DotStore, Moves, ReplicaId, Timestamp};

use super::{Held, Moved, Pending, Replica};
use crate::repair::LogIndex;
use crate::{
    Answer, Durability, Event, LinkKind, LogRecord, Message, Now, Own, Payload, PeerId, Persist, Record, SlotMessage,
    Ticket, Verdict,
};

/// How far ahead of the wall clock the stored bound on timestamps is set, so that it is seldom written.
const TIME_AHEAD_MS: u64 = 10_000;

impl<S: DotStore> Replica<S> {
    pub(super) fn next_ticket(&self) -> Ticket {
        Ticket(self.disk.last.0 + 1)
    }

    /// Whether anything is to be said to a disk.
    pub(super) fn has_disk(&self) -> bool {
        self.config.durability != Durability::Memory
    }

    /// Notes which entries have come to the state, and which have gone.
    pub(super) fn note_entries(&mut self, added: &DotSet, removed: &DotSet) {
        if self.has_disk() {
            // What was not put into a batch yet has no row to remove.
            self.pending.remove.union_with(&removed.difference(&self.pending.put));
            self.pending.put.union_with(added);
            self.pending.put.subtract(removed);
        }
        self.sketch.change(added, removed);
    }

    pub(super) fn note_moves(&mut self, moves: &Moves) {
        self.note_entries(&moves.added, &moves.removed);
        if self.has_disk() {
            self.pending.put.union_with(&moves.replaced);
            // The new entry may come to lie in another row.
            self.pending.remove.union_with(&moves.replaced);
        }
    }

    /// Takes an edit in where there is no disk and never was a peer: nobody is to be told of it, now or later, but by a
    /// repair, which asks the state. None if there is one.
    pub(super) fn take_in_alone(&mut self, own: Own) -> Option<Ticket> {
        if self.has_disk() || self.linked || !self.sketch.is_asleep() {
            return None;
        }
        for set in [&mut self.received, &mut self.disk.received] {
            set.insert_run(own.replica, own.first, own.last);
        }
        self.frontier = DotSet::new();
        self.frontier.insert(own.last_dot());
        self.roster.note_durable(&own.to_dot_set());
        Some(self.disk.durable)
    }

    pub(super) fn note_received(&mut self, own: Own) {
        for set in [&mut self.received, &mut self.pending.batch.received] {
            set.insert_run(own.replica, own.first, own.last);
        }
        if self.has_disk() {
            self.pending.batch.seen.insert_run(own.replica, own.first, own.last);
        }
    }

    pub(super) fn has_pending(&self) -> bool {
        let pending = &self.pending;
        self.open.is_some()
            || pending.meta
            || !pending.put.is_empty()
            || !pending.remove.is_empty()
            || !pending.batch.is_empty()
    }

    /// Closes the open record: what it says, and what it was made on.
    pub(super) fn close_record(&mut self, now: Now) {
        let Some(open) = self.open.take() else { return };
        #[cfg(any(test, feature = "sim"))]
        if faulty!(self.config, AfterAtOpening) {
            self.move_frontier();
            self.frontier.clone_from(&open.frontier);
        }
        let payload = Payload::Edit(open.delta);
        self.write_record(open.own, payload, now);
    }

    /// Takes a dot for a record without entries.
    pub(super) fn mark(&mut self, now: Now) -> Own {
        self.close_record(now);
        let dot = self.state.mark(&mut self.writer);
        let own = Own { replica: dot.replica(), first: dot.counter(), last: dot.counter() };
        self.note_received(own);
        self.extend_lease(own.last);
        own
    }

    /// Writes an edit of the roster, in a record of its own.
    pub(super) fn write_retirement(&mut self, replica: ReplicaId, now: Now) -> Ticket {
        let own = self.mark(now);
        // Its own farewell is the last dot of one that retires itself.
        let last = self.received.last(replica);
        self.take_retirements([(replica, last)]);
        self.write_record(own, Payload::Retire { replica, last }, now);
        let ticket = self.next_ticket();
        self.commit(now);
        ticket
    }

    /// Takes into the frontier what records have changed about it: it is what no received record was made on.
    pub(super) fn move_frontier(&mut self) {
        let Moved { tops, covered } = core::mem::take(&mut self.moved);
        if tops.is_empty() {
            return;
        }
        let mut newest = DotSet::new();
        for (replica, _, last) in tops.difference(&covered).runs() {
            // Where records come in any order, a later one of the same writer may be here already.
            if last == tops.last(replica) && last >= self.frontier.last(replica) {
                newest.insert_run(replica, last, last);
            }
        }
        // While the batch shares the frontier, a change would copy it.
        self.pending.batch.frontier = None;
        self.frontier.subtract(&covered);
        self.frontier.union_with(&newest);
        self.pending.batch.frontier = Some(self.frontier.share());
    }

    pub(super) fn write_record(&mut self, own: Own, payload: Payload<S>, now: Now) {
        self.move_frontier();
        self.note_unshown(own);
        // Its own previous record goes without saying.
        let after = self.frontier.difference(&Own { first: 1, last: COUNTER_MAX, ..own }.to_dot_set());
        let time = self.clock.tick(now.wall.0);
        self.frontier = core::iter::once(own.last_dot()).collect();
        self.pending.batch.frontier = Some(self.frontier.clone());
        let record = Arc::new(Record { own, after, time, payload, extensions: Vec::new() });
        self.guard_record(&record);
        self.log_and_spread(record, None, now);
    }

    /// Takes a record that took effect into log and outbox. One that is too large for either is announced only: a
    /// repair carries it, entry by entry.
    pub(super) fn log_and_spread(&mut self, record: Arc<Record<S>>, origin: Option<PeerId>, now: Now) {
        let limits = &self.config.limits;
        let own = record.own;
        // Without a stored log and another link there is nobody to keep it for. A later peer gets it in a repair.
        if origin.is_some() && !(self.has_disk() && self.disk.has_rows) && self.peers.len() == 1 {
            self.mended.insert_run(own.replica, own.first, own.last);
            return;
        }
        let bytes = record.encode();
        if !record.fits(bytes.len(), limits) {
            self.mended.insert_run(own.replica, own.first, own.last);
            self.peers.values_mut().for_each(|peer| peer.behind = true);
            return;
        }
        let logged = LogRecord { own, logged_ms: now.wall.0, bytes };
        self.log.insert(record.clone(), logged.entry(), limits);
        if self.has_disk() {
            self.pending.batch.log_put.push(logged);
        }
        self.outbox.push((record, origin));
    }

    /// Emits all that has changed as one batch, the open record closed into it, and lines up what peers are told once
    /// it is durable.
    pub(super) fn commit(&mut self, now: Now) {
        self.disk.is_awaited = false;
        if self.disk.failed || !self.has_pending() {
            return;
        }
        self.close_record(now);
        self.move_frontier();
        self.remember_openings_in_batch(now);
        self.add_checkpoints_to_batch();
        let Pending { put, remove, mut batch, meta, .. } = core::mem::take(&mut self.pending);
        if !self.has_disk() {
            self.truncate_log(now);
            self.disk.last = self.next_ticket();
            self.disk.durable = self.disk.last;
            self.disk.received.union_with(&batch.received);
            self.roster.note_durable(&batch.received);
            self.spread(now);
            return self.advance_stable();
        }
        self.stored.write(&self.state, put, remove, &mut batch);
        let dropped = self.truncate_log(now);
        let dropped = [batch.log_drop, dropped].concat();
        batch.log_drop = dropped;
        // What never reaches the disk need not be dropped there.
        batch.log_put.retain(|record| !batch.log_drop.contains(&record.own));
        let issued = self.clock.last();
        if issued > Timestamp::new(self.disk.time_hi, 0) {
            // The next opening starts at this bound. If each added to a lead, replicas would push each other's clocks ahead.
            self.disk.time_hi = (issued.ms() + 1).max(now.wall.0.saturating_add(TIME_AHEAD_MS));
            batch.meta = Some(self.meta());
        } else if meta {
            batch.meta = Some(self.meta());
        }
        (self.disk.last, self.disk.last_at) = (self.next_ticket(), now.steady);
        self.disk.on_the_way.push_back((self.disk.last, batch.received.clone()));
        self.disk.persists.push_back(Persist { ticket: self.disk.last, batch });
        self.spread(now);
    }

    /// Drops the records that are no longer needed or exceed the budget. Returns which.
    fn truncate_log(&mut self, now: Now) -> Vec<Own> {
        let mut dropped = self.log.truncate(now.wall, self.writer.id(), self.roster.stable(), &self.config.limits);
        // Only its home can ask a leaf for a record.
        if let Some(home) = self.peers.values().next().filter(|_| self.is_leaf()) {
            dropped.extend(self.log.forget_oldest(&home.acked));
        }
        dropped
    }

    /// Reports that all batches up to this ticket are on disk. Messages that waited for them can now be sent.
    pub fn durable(&mut self, ticket: Ticket, now: Now) {
        if ticket <= self.disk.durable || ticket > self.disk.last || self.disk.failed {
            return;
        }
        self.disk.durable = ticket;
        while self.disk.on_the_way.front().is_some_and(|(on_the_way, _)| *on_the_way <= ticket) {
            if let Some((_, received)) = self.disk.on_the_way.pop_front() {
                self.disk.received.union_with(&received);
                self.roster.note_durable(&received);
            }
        }
        let mut still_held = std::collections::VecDeque::new();
        for held in core::mem::take(&mut self.held) {
            if held.ticket <= ticket {
                self.held_bytes -= held.len;
                if let Some(peer) = self.peers.get_mut(&held.peer) {
                    peer.held -= held.len;
                    if peer.closed && peer.held == 0 {
                        self.events.push_back(Event::Close { peer: held.peer });
                    }
                }
                self.ready.push_back((held.peer, held.message));
            } else {
                still_held.push_back(held);
            }
        }
        self.held = still_held;
        self.events.push_back(Event::Durable(ticket));
        self.repairs_durable(ticket, now);
        self.advance_stable();
        self.commit_awaited(now);
        self.confirm_here(now);
        self.look_at_calls(now);
    }

    /// Reports that a batch could not be written. The replica stops: it sends and accepts nothing more. Open the store
    /// again, and open a new replica from it.
    pub fn persist_failed(&mut self, _ticket: Ticket) {
        if core::mem::replace(&mut self.disk.failed, true) {
            return;
        }
        self.held.clear();
        self.held_bytes = 0;
        self.peers.values_mut().for_each(|peer| peer.held = 0);
        self.ready.clear();
        self.disk.persists.clear();
        self.close_calls();
        self.events.push_back(Event::StoreFailed);
    }

    /// Sends a message once all it may show is durable.
    pub(super) fn send(&mut self, to: PeerId, message: Message<S>) {
        let ticket = if faulty!(self.config, ShownBeforeDurable) { self.disk.durable } else { self.shown_by(&message) };
        let Some(peer) = self.peers.get_mut(&to) else { return };
        // Nothing overtakes the introduction.
        let ticket = ticket.max(peer.introduced);
        if matches!(message, Message::Open(_)) {
            peer.introduced = ticket;
        }
        if ticket <= self.disk.durable {
            self.ready.push_back((to, message));
            return;
        }
        // Questions come again until they are answered, so they and their answers would pile up behind a slow disk.
        if peer.held > self.config.limits.link_bytes_max + QUESTIONS_BYTES_MAX {
            match message {
                Message::Answer(answer) if !answer.frontier.is_empty() => {
                    let busy = Answer { verdict: Verdict::Busy, frontier: DotSet::new(), ..answer };
                    return self.send(to, Message::Answer(busy));
                }
                // These are sent only once on a stream.
                Message::Ask(_) | Message::Slot(SlotMessage::Propose { .. } | SlotMessage::Proposed { .. })
                    if peer.kind == LinkKind::Stream => {}
                Message::Ask(_) | Message::Slot(_) => return,
                _ => {}
            }
        }
        let len = len_of(&message, &self.log);
        peer.held += len;
        self.held_bytes += len;
        self.held.push_back(Held { ticket, peer: to, len, message });
    }

    /// Whether the link is up and has room for a message that could be left out.
    pub(super) fn has_room(&self, link: PeerId) -> bool {
        self.peers.get(&link).is_some_and(|peer| peer.held + peer.backlog <= self.config.limits.link_bytes_max)
    }

    /// The batch that has to be durable before a message may be sent.
    fn shown_by(&self, message: &Message<S>) -> Ticket {
        let leased = |record: &Arc<Record<S>>| record.own.replica == self.writer.id();
        match message {
            // In lease mode one's own records may go as soon as their counters can't be used twice.
            Message::Push(records) if self.config.durability == Durability::Lease && records.iter().all(leased) => {
                self.disk.lease.1
            }
            // It shows no dot, and a slow disk is no sign of death.
            Message::Gossip(_) => self.disk.durable,
            // That something is on disk was seen before it was said.
            Message::Answer(answer) if answer.frontier.is_empty() || answer.of.is_some() => self.disk.durable,
            _ if self.disk.is_awaited => self.next_ticket(),
            _ => self.disk.last,
        }
    }
}

/// Room for questions and answers on a link that pushes have filled.
const QUESTIONS_BYTES_MAX: usize = 1_024;

/// About how many bytes a message will be.
fn len_of<S: DotStore>(message: &Message<S>, log: &crate::log::Log<S>) -> usize {
    match message {
        Message::Push(records) => records.iter().map(|record| log.bytes_of(&record.own.to_dot_set()).max(32)).sum(),
        Message::Entries { entries, .. } => 64 * entries.entry_count(),
        Message::Cells { cells, .. } => 13 * cells.len(),
        _ => 128,
    }
}
