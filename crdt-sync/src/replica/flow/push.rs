//! New records to peers, and word of them to those that are not pushed to.

use std::sync::Arc;

use crdt_core::{DotSet, ReplicaId};

use crate::model::{Model, StateOps as _};
use crate::replica::Replica;
use crate::replica::delivery::Outgoing;
use crate::replica::journal::Journal;
use crate::storage::LogRecord;
use crate::types::{LinkKind, Now, PeerId};
use crate::wire::{Message, Record};

impl<S: Model> Replica<S> {
    /// Tells peers of what the last batch brought. No record goes back to where it came from, or to a peer that has it (Enes
    /// et al. 2019), or to one that gets this writer's records by another link.
    pub(super) fn spread(&mut self, now: Now) {
        let (records, news) = self.delivery.outbox.take();
        if news.is_empty() {
            return;
        }

        #[cfg(feature = "drive")]
        self.push_directly(&records);
        let is_leaf = self.view().is_leaf();
        for to in self.open_near_links() {
            let pushed = self.push_new(to, &records);
            self.links.plan_announcement(&self.config, to, news.difference(&pushed), is_leaf, now);
        }

        // They are due now, and need no timer.
        if cfg!(not(crdt_small)) && self.config.timing.announce_after.is_zero() {
            self.send_announcements(now);
        }
    }

    #[inline]
    pub(super) fn open_near_links(&self) -> Vec<PeerId> {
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

    pub(super) fn push_new(&mut self, to: PeerId, records: &[Outgoing<S>]) -> DotSet {
        let none = DotSet::new();
        let Some(peer) = self.links.get(to) else { return none };
        if peer.takes_nothing {
            return none;
        }

        let lacking: Vec<Arc<Record<S>>> = records
            .iter()
            .filter(|(record, origin)| {
                // A record that had to wait is credited to the link that brought its last cause, which may lack it.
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

    /// Pushes records, in frames that the peer takes; says which dots went. If too much is on its way there already,
    /// nothing does, and a repair brings them later.
    pub(super) fn push(&mut self, to: PeerId, records: Vec<Arc<Record<S>>>) -> DotSet {
        let records = self.with_rescue(|rescue, cx| rescue.hold_back(cx, to, records));
        let mut pushed = DotSet::new();
        let Some(peer) = self.links.get(to) else { return pushed };
        if records.is_empty() {
            return pushed;
        }
        if peer.held + peer.backlog > self.config.limits.link_bytes_max {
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
            members.into_iter().for_each(|member| self.roster.believe(member, &pushed));
        }

        for frame in self.in_frames(records, self.view().frame_bytes_max(to)) {
            self.send(to, Message::Push(frame));
        }
        pushed
    }

    /// The same records, in parts that each fit a frame of that size.
    pub(super) fn in_frames(&self, records: Vec<Arc<Record<S>>>, frame_bytes_max: usize) -> Vec<Vec<Arc<Record<S>>>> {
        if records.len() == 1 {
            return Vec::from([records]);
        }

        // The head and the new ids of the frame take some of it.
        let room = frame_bytes_max.saturating_sub(frame_bytes_max / 8).max(1);
        let limits = &self.config.limits;
        let mut frames = Vec::new();
        let mut frame = Vec::new();
        let mut bytes = 0;
        let mut dots = 0;
        for record in records {
            let logged = self.journal.log().len_of(record.own);
            let len = if logged == 0 && !self.links.had_peer() { Journal::bytes_of(&record) } else { logged }.max(64);
            // A record of few bytes may have many entries, as one byte can stand for sixteen.
            let count = record.own.last - record.own.first + 1;
            let is_full =
                bytes + len > room || dots + count > limits.frame_entries_max || frame.len() >= limits.push_records_max;
            if !frame.is_empty() && is_full {
                frames.push(core::mem::take(&mut frame));
                bytes = 0;
                dots = 0;
            }

            bytes += len;
            dots += count;
            frame.push(record);
        }

        frames.extend((!frame.is_empty()).then_some(frame));
        frames
    }

    /// A repair has ended. It may have begun before the records that were held back.
    pub(super) fn push_held_back(&mut self, to: PeerId) {
        let Some(lacking) = self.rescue.take_held_back(&view!(self), to) else { return };
        self.push(to, self.journal.log().find(&lacking).records);
    }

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

    /// Asks a peer for dots that should have come and did not, and for the records of their writers from now on.
    pub(super) fn want_from(&mut self, holder: PeerId, dots: DotSet) {
        if self.quota.holds(holder)
            || self.delivery.repairs.transfer(holder).is_some_and(|transfer| !transfer.is_upload)
        {
            // They would be refused again, or are on their way.
            return;
        }
        let mut writers: Vec<ReplicaId> = dots.runs().map(|(writer, ..)| writer).collect();
        writers.dedup();
        writers.iter().for_each(|writer| self.delivery.ways.take_way(*writer, holder));
        self.send(holder, Message::Graft(writers));
        self.send(holder, Message::Want(dots));
    }

    /// A link is down: what came by it may come by any other one now, until the first has been found again.
    pub(super) fn lose_ways(&mut self, by: PeerId, end: Option<ReplicaId>) {
        let lost = self.delivery.ways.lose(by, end);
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
