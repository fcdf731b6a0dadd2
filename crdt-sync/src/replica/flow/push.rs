//! Pushes new records to peers, announces the dots that are not pushed, and serves requests for records from the log.
//!
//! A peer is spared the records of a writer if it has asked for that, as another link brings them sooner. `Graft`
//! undoes that, and `Want` requests records.

use core::time::Duration;
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::model::{Model, StateOps as _};
use crate::persistence::LogRecord;
use crate::primitives::{LinkKind, Now, PeerId};
use crate::replica::Replica;
use crate::replica::delivery::Outgoing;
use crate::replica::journal::Journal;
use crate::wire::{Message, Record};

impl<S: Model> Replica<S> {
    /// Returns how long an announcement on this link waits for further dots. In a sparse group the tree finds what is
    /// stable, so announcements to members can wait longer, and each covers more edits.
    #[cfg_attr(not(feature = "drive"), allow(unused_variables, reason = "only drivers form groups"))]
    fn announcement_delay(&self, link: PeerId) -> Duration {
        #[cfg(feature = "drive")]
        if self.is_sparse_at(link) {
            return self.config.timing.announce_after.saturating_mul(5);
        }
        self.config.timing.announce_after
    }

    /// Pushes the records of the last batch on each near link, and plans an announcement of all its other dots.
    pub(super) fn push_outbox(&mut self, now: Now) {
        let (records, new_dots) = self.delivery.outbox.take();
        if new_dots.is_empty() {
            return;
        }

        #[cfg(feature = "drive")]
        {
            self.push_directly(&records);
            self.spare_bridges(&records);
        }
        let is_leaf = self.view().is_leaf();
        for to in self.open_near_links() {
            let pushed = self.push_new(to, &records);
            let delay = self.announcement_delay(to);
            self.links.plan_announcement(&self.config, to, new_dots.difference(&pushed), is_leaf, delay, now);
        }

        // Announcements without a delay are sent now, which saves a timer. The small build for web pages leaves them to
        // the timer.
        if cfg!(not(crdt_small)) && self.config.timing.announce_after.is_zero() {
            self.send_announcements(now);
        }
    }

    /// Returns the open links that push or announce all edits.
    #[inline]
    pub(super) fn open_near_links(&self) -> Vec<PeerId> {
        // `near()` is a cached list, or `None` if all links are near.
        #[cfg(feature = "drive")]
        if let Some(near) = self.links.near() {
            return near
                .iter()
                .copied()
                .filter(|link| self.links.get(*link).is_some_and(|peer| peer.is_open()))
                .collect();
        }
        self.links.peers().iter().filter(|(_, peer)| peer.is_open()).map(|(id, _)| *id).collect()
    }

    /// Pushes those of these records that the peer needs from here, and returns their dots.
    ///
    /// No record goes back to where it came from, or to a peer that has it (Enes et al. 2019), or to one that gets this
    /// writer's records by another link.
    pub(super) fn push_new(&mut self, to: PeerId, records: &[Outgoing<S>]) -> DotSet {
        let none = DotSet::new();
        let Some(peer) = self.links.get(to) else { return none };

        // This replica may only read there.
        if peer.takes_nothing {
            return none;
        }

        let lacking: Vec<Arc<Record<S>>> = records
            .iter()
            .filter(|(record, origin)| {
                // A record that had to wait for its causes has as its `origin` the link that brought the last cause.
                // That peer may lack the record, so the origin alone is no reason to skip it. `acked` is what the peer
                // is known to have.
                let has_it =
                    || peer.kind == LinkKind::Hint || peer.is(record.own.replica) || record.own.is_within(&peer.acked);
                if *origin == Some(to) && has_it() {
                    return faulty!(self.config, PushedBack);
                }
                if peer.spared.contains_key(&record.own.replica) {
                    return false;
                }
                let known = record.own.is_within(&peer.acked) || record.own.is_within(&peer.sent);
                !known || faulty!(self.config, PushedAgain)
            })
            .map(|(record, _)| record.clone())
            .collect();
        self.push(to, lacking)
    }

    /// Pushes records in frames that the peer accepts, and returns the dots that were sent. If too much is on its way
    /// there already, nothing is sent, and a repair brings them later.
    pub(super) fn push(&mut self, to: PeerId, records: Vec<Arc<Record<S>>>) -> DotSet {
        // Own edits wait until the peer has said what it has, as it may have other edits under their dots.
        let records = self.with_rescue(|rescue, cx| rescue.hold_back(cx, to, records));
        let mut pushed = DotSet::new();
        let Some(peer) = self.links.get(to) else { return pushed };
        if records.is_empty() {
            return pushed;
        }

        // `held_bytes` wait here for the disk, and `backlog` in the driver. A link that is marked as behind gets a
        // repair.
        if peer.held_bytes + peer.backlog > self.config.limits.link_bytes_max {
            self.links.set_behind(to, true);
            self.stats.pushes_dropped += records.len() as u64;
            return pushed;
        }

        for record in &records {
            pushed.insert_run(record.own.replica, record.own.first, record.own.last);
        }

        self.links.note_sent(to, &pushed);
        #[cfg(any(test, feature = "sim"))]
        if faulty!(self.config, SentIsAcked)
            && let Some(member) = self.links.get(to).and_then(|peer| peer.member())
        {
            self.roster.believe(member, &pushed);
        }

        #[cfg(any(test, feature = "sim"))]
        if faulty!(self.config, HintIsAcked) && self.links.get(to).is_some_and(|peer| peer.kind == LinkKind::Hint) {
            let members: Vec<_> = self.roster.active().map(|(member, _)| member).collect();
            for member in members {
                self.roster.believe(member, &pushed);
            }
        }

        for frame in self.split_into_frames(records, self.view().frame_bytes_max(to)) {
            self.send(to, Message::Push(frame));
        }
        pushed
    }

    /// Splits records into groups that each fit a frame of this size, and the limits on its entries and records.
    pub(super) fn split_into_frames(
        &self,
        records: Vec<Arc<Record<S>>>,
        frame_bytes_max: usize,
    ) -> Vec<Vec<Arc<Record<S>>>> {
        if records.len() == 1 {
            return Vec::from([records]);
        }

        // Leave an eighth of the frame for its header, and for the replica ids that it names for the first time.
        let room = frame_bytes_max.saturating_sub(frame_bytes_max / 8).max(1);
        let limits = &self.config.limits;
        let mut frames = Vec::new();
        let mut frame = Vec::new();
        let mut bytes = 0;
        let mut dots = 0;
        for record in records {
            // The log knows the encoded size of a record, and gives 0 if it lacks the record. A replica with only hint
            // links and no disk keeps no log, so the size is estimated there.
            let logged = self.journal.log().len_of(record.own);
            let record_bytes =
                if logged == 0 && !self.links.had_peer() { Journal::bytes_of(&record) } else { logged }.max(64);
            // A record of few bytes may have many entries, as one byte can stand for sixteen.
            let record_dots = record.own.last - record.own.first + 1;
            let is_full = bytes + record_bytes > room
                || dots + record_dots > limits.frame_entries_max
                || frame.len() >= limits.push_records_max;
            if !frame.is_empty() && is_full {
                frames.push(core::mem::take(&mut frame));
                bytes = 0;
                dots = 0;
            }

            bytes += record_bytes;
            dots += record_dots;
            frame.push(record);
        }

        if !frame.is_empty() {
            frames.push(frame);
        }
        frames
    }

    /// Pushes the own records that waited for the first repair on this link. That repair may have begun before them.
    pub(super) fn push_held_back(&mut self, to: PeerId) {
        let Some(lacking) = self.rescue.take_held_back(&view!(self), to) else { return };
        self.push(to, self.journal.log().find(&lacking).records);
    }

    /// Answers a request for records: pushes those in memory, fetches those on disk, and names those that the log
    /// lacks.
    pub(super) fn answer_want(&mut self, from: PeerId, dots: &DotSet) {
        // One that does not read what it asks for is not answered. It may ask again.
        if !self.view().has_room(from) {
            return;
        }
        // Nor is the rest of what is more than one answer: that is asked for again, too.
        let found = self.journal.log().find_within(dots, self.config.limits.want_bytes_max);
        self.push(from, found.records);
        if !found.on_disk.is_empty() {
            self.delivery.fetches.fetch_for(&self.config, from, found.on_disk, None);
        }
        if !found.missing.is_empty() {
            self.send(from, Message::NotInLog(found.missing));
        }
    }

    /// Answers a request from [`poll_fetch`](Self::poll_fetch) with records from the store. If the store does not have
    /// all of them, pass those that it has, or none.
    pub fn fetched(&mut self, id: u64, records: Vec<LogRecord>, now: Now) {
        let Some(wanted) = self.delivery.fetches.take(id) else { return };
        // One that is broken counts as one that is not there: a repair does without the log.
        let limits = &self.config.limits;
        let decoded =
            records.iter().filter_map(|record| Record::decode_as(self.data_type(), &record.bytes, limits).ok());
        let records: Vec<Arc<Record<S>>> = decoded.map(Arc::new).collect();
        let mut came = DotSet::new();
        for record in &records {
            came.insert_run(record.own.replica, record.own.first, record.own.last);
        }

        let complete = wanted.dots.is_subset(&came);
        self.push(wanted.peer, records);
        match wanted.then {
            Some(then) if complete => self.send(wanted.peer, then),
            Some(_) => self.give_up_repair(wanted.peer, now),
            None if !complete => {
                // What the log still has was too much for one answer, and is asked for again.
                let rest = wanted.dots.difference(&came);
                let gone = if came.is_empty() { rest } else { self.journal.log().find(&rest).missing };
                if !gone.is_empty() {
                    self.send(wanted.peer, Message::NotInLog(gone));
                }
            }
            None => {}
        }
    }

    /// Requests missing dots from a peer, and makes its link the route of their writers. It does not if that peer's
    /// edits exceed the quota, or a large download from it is under way.
    pub(super) fn request_from(&mut self, holder: PeerId, dots: DotSet) {
        if self.quota.holds(holder)
            || self.delivery.repairs.transfer(holder).is_some_and(|transfer| !transfer.is_upload)
        {
            // They would be refused again, or are on their way.
            return;
        }
        let mut writers: Vec<ReplicaId> = dots.runs().map(|(writer, ..)| writer).collect();
        writers.dedup();
        for writer in &writers {
            self.delivery.routes.set_route(*writer, holder);
        }
        self.send(holder, Message::Graft(writers));
        self.send(holder, Message::Want(dots));
    }

    /// Asks all near peers to push the writers whose route was the link `by`, which is down or no longer near. The
    /// first one to deliver becomes the new route. `end` is the replica at that link, whose own records get no other
    /// route.
    pub(super) fn reroute_writers(&mut self, by: PeerId, end: Option<ReplicaId>) {
        let lost = self.delivery.routes.lose(by, end);
        if lost.is_empty() {
            return;
        }
        for other in self.view().partners(|_, peer| peer.is_near()) {
            for part in lost.chunks(self.view().ids_per_frame(other)) {
                self.send(other, Message::Graft(part.to_vec()));
            }
        }
    }
}
