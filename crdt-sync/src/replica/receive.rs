//! What peers say: records, announcements, questions.

use core::time::Duration;
use std::borrow::Cow;
use std::sync::Arc;

use crdt_core::small::Nested as _;
use crdt_core::{Change, Dot, DotSet, DotStore, Merge, Moves, Observed, ReplicaId};

use super::links::{CANCEL, HELLO};
use super::{Replica, Wanted};
use crate::frame::pieces::PIECE;
use crate::inbox::missing_cause;
use crate::prefix::without_gap;
use crate::{Event, Fetch, FrameError, LinkKind, LogRecord, Message, Now, Open, Payload, PeerId, Record, RefuseReason};

/// How often the application hears of one clock that is ahead.
const SKEWED_EVERY: Duration = Duration::from_secs(60);
/// Of so many clocks it hears in that time.
const SKEWED_MAX: usize = 64;

/// What one frame brought, told to the application at once.
#[derive(Default)]
pub(super) struct News {
    pub(super) changes: Vec<Change>,
    pub(super) received: DotSet,
}

impl<S: DotStore> Replica<S> {
    /// Handles one frame that arrived on a link.
    ///
    /// # Errors
    /// If the frame is refused. Nothing of it is applied. After [`strikes_max`](crate::Limits::strikes_max) bad frames,
    /// a stream or datagram link is closed ([`Event::Close`]). A driver can ignore the error, as it is also reported as
    /// [`Event::BadFrame`].
    pub fn handle_message(&mut self, from: PeerId, frame: &[u8], now: Now) -> Result<(), FrameError> {
        self.notice_sleep(now);
        let kind = frame.get(1).copied().unwrap_or_default();
        let Some(peer) = self.peers.get_mut(&from) else { return Err(FrameError::OutOfTurn(kind)) };
        if peer.closed {
            return Err(FrameError::Closed);
        }
        if self.disk.failed {
            return Ok(());
        }
        let joined;
        let frame = if kind == PIECE && peer.kind == LinkKind::Datagram {
            // A steady flow of other long frames must not keep a repair alive that has lost one.
            if peer.pieces.kind.is_none_or(|kind| (HELLO..=CANCEL).contains(&kind)) {
                self.repairs.hear(from, now.steady);
            }
            joined = match peer.pieces.join(frame, &self.config.limits) {
                Ok(Some(frame)) => frame,
                Ok(None) => return Ok(()),
                Err(error) => return Err(self.strike(from, kind, error)),
            };
            &joined
        } else {
            frame
        };
        let kind = frame.get(1).copied().unwrap_or_default();
        if kind == crate::frame::long::PART {
            self.repairs.hear(from, now.steady);
        }
        let message = match peer.reader.read::<S>(frame) {
            Ok(Some(message)) => message,
            Ok(None) => return Ok(()),
            Err(error) => return Err(self.strike(from, kind, error)),
        };
        let (kind, bytes) = (message.kind(), frame.len() + peer.reader.earlier_bytes);
        self.stats.received(&message, bytes);
        let is_greeting = matches!(message, Message::Open(_) | Message::Refuse(_));
        if !is_greeting && !peer.is_open() {
            let error = FrameError::OutOfTurn(kind);
            // On a link that loses frames, the introduction may be what was lost.
            let excused = peer.kind == LinkKind::Datagram;
            return Err(if excused { error } else { self.strike(from, kind, error) });
        }
        if peer.kind == LinkKind::Hint && !matches!(message, Message::Push(_)) {
            return Err(self.strike(from, kind, FrameError::OutOfTurn(kind)));
        }
        peer.confirmed |= !is_greeting;
        let postmark = peer.reader.postmark;
        self.remember_postmark(from, postmark);
        self.hear(from, now);
        self.pending.bytes += crate::frame::plain_len(frame);
        let result = self.take_message(from, kind, message, bytes, now);
        self.check_postmark(from, postmark, now);
        self.peek_for_watch(from, now);
        self.commit_received(now);
        self.look_at_calls(now);
        result.map_err(|error| self.strike(from, kind, error))
    }

    fn take_message(
        &mut self,
        from: PeerId,
        kind: u8,
        message: Message<S>,
        frame_bytes: usize,
        now: Now,
    ) -> Result<(), FrameError> {
        let Some(message) = self.admit(from, kind, message, now) else { return Ok(()) };
        if !self.screen(from, &message, now) {
            return Ok(());
        }
        self.watch.hear(from, &message, &mut self.events);
        match message {
            Message::Open(open) => self.opened(from, open, now),
            Message::Refuse(refuse) => self.refused(from, &refuse, now),
            Message::Push(records) => return self.take_push(from, records, now),
            Message::Have(dots) => return self.take_have(from, &dots, now),
            Message::Want(dots) => self.answer_want(from, &dots),
            Message::NotInLog(dots) => {
                if !dots.is_subset(&self.received) {
                    self.repair_with(from, now);
                }
            }
            Message::Prune(writers) => self.set_pushed(from, &writers, false),
            Message::Graft(writers) => self.set_pushed(from, &writers, true),
            Message::Known(rows) => return self.take_known(rows, now),
            Message::Retirements(rows) => {
                rows.iter().for_each(|(replica, last)| self.check_used(*replica, *last, now));
                self.take_retirements(rows);
            }
            Message::Gossip(bytes) => self.events.push_back(Event::Gossip { peer: from, bytes }),
            Message::Ask(ask) => return self.take_ask(from, ask, now),
            Message::Answer(answer) => return self.take_answer(from, answer, now),
            Message::Slot(message) => return self.take_slot(from, message, now),
            Message::AskRights(ask) => return self.take_ask_for_rights(from, *ask, now),
            Message::Write(_) | Message::Written(_) => self.say_refused(from, kind, RefuseReason::Unsupported),
            Message::Heard(opening) => self.take_opening(opening, false, now),
            Message::Borrow => self.lend(from, now),
            Message::Lent { replica, next } => self.take_lent(from, replica, next),
            Message::Return { replica, last } => self.take_back(from, replica, last, now),
            repair => self.take_repair(from, repair, frame_bytes, now),
        }
        Ok(())
    }

    /// Refuses counters absurdly far above all that is known of their replicas: one forged dot must not end an id's
    /// life.
    pub(super) fn check_jump(&self, dots: &DotSet) -> Result<(), FrameError> {
        if dots.highest() <= self.config.limits.counter_jump_max {
            return Ok(());
        }
        dots.runs().try_for_each(|(replica, _, last)| self.check_last(replica, last))
    }

    fn check_last(&self, replica: ReplicaId, last: u64) -> Result<(), FrameError> {
        let last_max = self.state.seen().last(replica).saturating_add(self.config.limits.counter_jump_max);
        if last > last_max { Err(FrameError::CounterJump) } else { Ok(()) }
    }

    pub(super) fn check_record(&self, record: &Record<S>) -> Result<(), FrameError> {
        self.check_last(record.own.replica, record.own.last)?;
        self.check_jump(&record.after)?;
        match &record.payload {
            Payload::Edit(delta) => self.check_jump(delta.retired()),
            Payload::Retire { .. } => Ok(()),
        }
    }

    /// Notices dots of this replica's id that were not made here.
    pub(super) fn check_identity(&mut self, dots: &DotSet, now: Now) {
        let me = self.writer.id();
        let last = dots.last(me);
        if last > self.writer.last() {
            self.identity_lost(Dot::new(me, last), now);
        }
        if let Some(former) = &self.former {
            self.doubt_former(former.replica, dots.last(former.replica), now);
        }
    }

    /// The same for all that a record names. What it was made on, and what it retires, may be the only sign of dots
    /// that were made here before the store was put back, and whose own record nobody has any more.
    pub(super) fn check_named(&mut self, record: &Record<S>, now: Now) {
        if self.unshown.is_pending() {
            self.check_unshown(&record.after);
            if let Payload::Edit(delta) = &record.payload {
                self.check_unshown(delta.retired());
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

    /// Somebody says up to which dot this replica's id was used.
    pub(super) fn check_used(&mut self, replica: ReplicaId, last: u64, now: Now) {
        if replica == self.writer.id() && last > self.writer.last() {
            self.identity_lost(Dot::new(replica, last), now);
        }
        self.doubt_former(replica, last, now);
    }

    pub(super) fn take_push(&mut self, from: PeerId, records: Vec<Arc<Record<S>>>, now: Now) -> Result<(), FrameError> {
        records.iter().try_for_each(|record| self.check_record(record))?;
        let mut news = News::default();
        let mut come_elsewhere: Vec<ReplicaId> = Vec::new();
        // One that lends its counters on trust shows its own records before they are on its disk.
        let leases = self.peers.get(&from).and_then(|peer| peer.open.as_ref());
        let leases = leases.filter(|open| open.features & Open::LEASES != 0).map(|open| open.replica);
        // A datagram may be from before or after it took another id, so there any record may be its own.
        let is_ordered = self.peers.get(&from).is_some_and(|peer| peer.kind == LinkKind::Stream);
        let is_on_its_disk = |own: &crate::Own| leases.is_none_or(|leaser| is_ordered && leaser != own.replica);
        let mut shown = DotSet::new();
        for own in records.iter().map(|record| record.own).filter(is_on_its_disk) {
            shown.insert_run(own.replica, own.first, own.last);
        }
        self.note_peer_has(from, &shown, now);
        for record in records {
            self.check_named(&record, now);
            let writer = record.own.replica;
            if self.has_another_way(writer, from) && !come_elsewhere.contains(&writer) {
                come_elsewhere.push(writer);
            }
            if record.own.is_within(&self.received) {
                self.stats.records_repeated += 1;
                if self.unshown.is_on && writer == self.writer.id() && self.log.contradicts(&record) {
                    self.identity_lost(Some(record.own.last_dot()), now);
                }
                self.compare_repeated(&record, &mut news);
                if faulty!(self.config, PushedAgain) {
                    self.outbox.push((record, Some(from)));
                }
                continue;
            }
            if self.inbox.holds(record.own) {
                self.stats.records_repeated += 1;
                continue;
            }
            if faulty!(self.config, PushedIsSeen) && record.own.is_within(self.state.seen()) {
                self.note_received(record.own);
                continue;
            }
            if let Some(peer) = self.peers.get_mut(&from) {
                peer.records_fresh += 1;
            }
            if faulty!(self.config, SkewRefused) && self.clock.observe(now.wall.0, record.time).is_err() {
                return Err(FrameError::CounterJump);
            }
            self.take_fresh(record, Some(from), &mut news, now);
        }
        self.tell(news);
        if !come_elsewhere.is_empty() && !faulty!(self.config, NeverPruned) {
            self.send(from, Message::Prune(come_elsewhere));
        }
        self.notice_gaps(now);
        Ok(())
    }

    /// Lets a record take effect, and all that waited for it, or lets it wait.
    pub(super) fn take_fresh(&mut self, record: Arc<Record<S>>, from: Option<PeerId>, news: &mut News, now: Now) {
        self.stats.records_fresh += 1;
        self.hear_lent(record.own.replica, now);
        let (mut first, mut ready) = (Some(record), Vec::new());
        while let Some(record) = first.take().or_else(|| ready.pop()) {
            match missing_cause(&record, &self.received, self.config.mode) {
                Some(missing) => {
                    let (len, own) = (record.encode().len(), record.own);
                    if !self.inbox.park(record, len, missing, &self.config.limits) {
                        self.stats.parked_dropped += 1;
                        if faulty!(self.config, OverflowAcknowledged) {
                            self.note_received(own);
                        }
                    }
                    self.stats.parked_records_max = self.stats.parked_records_max.max(self.inbox.len());
                }
                None => {
                    let own = record.own;
                    self.deliver(record, from, news, now);
                    if self.inbox.len() > 0 {
                        ready.extend(self.inbox.ready(&own.to_dot_set(), &self.received, self.config.mode));
                    }
                }
            }
        }
    }

    fn deliver(&mut self, record: Arc<Record<S>>, from: Option<PeerId>, news: &mut News, now: Now) {
        let own = record.own;
        if faulty!(self.config, LargestTimeWins) && record.time < self.clock.last() {
            self.state.merge(crdt_core::Delta::retiring(own.to_dot_set(), DotSet::new()));
        } else {
            self.merge_payload(&record.payload, own, news);
        }
        self.note_received(own);
        self.note_slot(&record, from);
        if own.replica == self.order.group {
            self.follow_voters(now);
        }
        news.received.insert_run(own.replica, own.first, own.last);
        self.moved.tops.insert(own.last_dot());
        self.moved.covered.union_with(&record.after);
        if own.last > 1 {
            self.moved.covered.insert_run(own.replica, 1, own.last - 1);
        }
        if let Err(skew) = self.clock.observe(now.wall.0, record.time) {
            self.tell_skew(own.replica, skew.by_ms, now);
        }
        self.log_and_spread(record, from, now);
    }

    /// Once a minute for each writer: where a clock is ahead, every record of it is.
    fn tell_skew(&mut self, replica: ReplicaId, by_ms: u64, now: Now) {
        self.skewed.retain(|_, told| now.steady - *told < SKEWED_EVERY);
        if self.skewed.len() < SKEWED_MAX && !self.skewed.contains_key(&replica) {
            self.skewed.insert(replica, now.steady);
            self.events.push_back(Event::Skewed { replica, by_ms });
        }
    }

    fn merge_payload(&mut self, payload: &Payload<S>, own: crate::Own, news: &mut News) {
        match payload {
            Payload::Edit(delta) => {
                let (moves, changes) = self.merge_delta(Cow::Borrowed(delta));
                self.note_moves(&moves);
                // Records of many in a row often change one place. Where only places are told, once is enough.
                let is_told = !self.config.report_changes && news.changes.last() == changes.first();
                if !is_told || changes.len() > 1 {
                    news.changes.extend(changes);
                }
                if faulty!(self.config, VersionPrefix) && own.first > 1 {
                    let mut prefix = DotSet::new();
                    prefix.insert_run(own.replica, 1, own.first - 1);
                    self.state.merge(crdt_core::Delta::retiring(DotSet::new(), prefix));
                }
            }
            Payload::Retire { replica, last } => {
                self.state.merge(crdt_core::Delta::retiring(own.to_dot_set(), DotSet::new()));
                self.take_retirements([(*replica, *last)]);
            }
        }
    }

    /// Merges a delta; says which dots it moved, and what a reader sees differently.
    pub(super) fn merge_delta(&mut self, delta: Cow<'_, crdt_core::Delta<S>>) -> (Moves, Vec<Change>) {
        let moves = self.state.moves_of(&delta);
        let equivocated = self.state.equivocations(&delta);
        self.watch.merged(&moves.removed, &equivocated, &mut self.events);
        equivocated.into_iter().for_each(|dot| self.tell_equivocation(dot));
        if self.has_disk() {
            self.pending.batch.seen.union_with(delta.own());
            self.pending.batch.seen.union_with(delta.retired());
        }
        let changes = if self.config.report_changes {
            self.merge_changes(&delta)
        } else {
            let places = if self.config.report_places { self.state.places_of(&delta) } else { Vec::new() };
            #[cfg(feature = "feed")]
            if self.offer_to_feed(&delta, &moves) {
                self.merge_changes(&delta);
                return (moves, places.into_iter().map(touched).into_vec());
            }
            match delta {
                Cow::Owned(delta) => self.state.merge(delta),
                Cow::Borrowed(delta) => self.state.merge(delta),
            };
            places.into_iter().map(touched).into_vec()
        };
        (moves, changes)
    }

    pub(super) fn merge_changes(&mut self, delta: &crdt_core::Delta<S>) -> Vec<Change> {
        #[cfg(feature = "feed")]
        let fresh = self.feed.is_some().then(|| delta.own().difference(self.state.seen()));
        let (mut changes, unseen) = self.state.merge_changes_and_unseen(delta);
        #[cfg(feature = "feed")]
        if let Some(fresh) = fresh {
            self.push_to_feed(&fresh, &changes);
        }
        if self.config.report_places {
            changes.extend(unseen.into_iter().map(touched));
        }
        changes
    }

    /// A record that came again should say what it said before. If it does not, two memories write under one id: both
    /// are offered to the state, which keeps the same value everywhere. What the log has forgotten is taken to be the
    /// same; where states differ for that, their digests show it.
    pub(super) fn compare_repeated(&mut self, record: &Record<S>, news: &mut News) {
        if !self.log.contradicts(record) {
            return self.note_repeated_slot(record);
        }
        self.tell_equivocation(record.own.last_dot());
        if let Payload::Edit(delta) = &record.payload {
            let (moves, changes) = self.merge_delta(Cow::Borrowed(delta));
            self.note_moves(&moves);
            news.changes.extend(changes);
        }
    }

    fn tell_equivocation(&mut self, dot: Dot) {
        self.order.is_contradicted |= dot.replica() == self.order.group;
        self.events.push_back(Event::Equivocation(dot));
    }

    /// Sets whether [`Event::Changed`] lists what looks different; see
    /// [`Config::report_changes`](crate::Config::report_changes).
    pub fn report_changes(&mut self, wanted: bool) {
        self.config.report_changes = wanted;
    }

    /// Sets whether [`Event::Changed`] lists the places that may look different; see
    /// [`Config::report_places`](crate::Config::report_places).
    pub fn report_places(&mut self, wanted: bool) {
        self.config.report_places = wanted;
    }

    pub(super) fn tell(&mut self, news: News) {
        self.calls.arrived(&news.received);
        if !news.received.is_empty() || !news.changes.is_empty() {
            self.events.push_back(Event::Changed { changes: news.changes, received: news.received });
        }
    }

    fn take_have(&mut self, from: PeerId, dots: &DotSet, now: Now) -> Result<(), FrameError> {
        self.check_jump(dots)?;
        self.check_identity(dots, now);
        self.note_peer_has(from, dots, now);
        self.tell_peer_has(from);
        self.advance_stable();
        self.notice_gaps(now);
        Ok(())
    }

    /// Tells the application which of the edits made here a peer has. What it has of others' may be much, and is told
    /// again and again.
    pub(super) fn tell_peer_has(&mut self, from: PeerId) {
        let Some(peer) = self.peers.get(&from) else { return };
        let Some(replica) = peer.member() else { return };
        let mut dots = DotSet::new();
        for (id, last) in self.names() {
            let upto = without_gap(&peer.acked, id, last);
            if upto > 0 {
                dots.insert_run(id, 1, upto);
            }
        }
        if !dots.is_empty() {
            self.events.push_back(Event::PeerHas { replica, dots });
        }
    }

    /// A peer has these durably: it said so, or it showed them.
    pub(super) fn note_peer_has(&mut self, from: PeerId, dots: &DotSet, now: Now) {
        // Edits that are not taken are no gap to be filled.
        let dots = &*self.credible(from, dots);
        if self.unshown.is_pending() && self.peers.get(&from).is_some_and(|peer| !peer.only_reads()) {
            self.check_unshown(dots);
        }
        let Some(peer) = self.peers.get_mut(&from) else { return };
        if peer.kind == LinkKind::Hint {
            return;
        }
        let limits = &self.config.limits;
        peer.note_has(dots, &self.received, limits.set_runs_max);
        if !dots.is_subset(&self.received) {
            self.gaps.heard.union_with(dots);
        }
        if let Some(replica) = peer.member() {
            self.roster.heard(replica, dots, now.steady, limits);
            if peer.tries_left == 0 {
                self.watch.forget(dots);
            }
        }
    }

    fn answer_want(&mut self, from: PeerId, dots: &DotSet) {
        // One that does not read what it asks for is not answered. It may ask again.
        if !self.has_room(from) {
            return;
        }
        // Nor is the rest of what is more than one answer: that is asked for again, too.
        let found = self.log.find_within(dots, self.config.limits.want_bytes_max);
        self.push(from, found.records);
        if !found.on_disk.is_empty() {
            self.fetch_for(from, found.on_disk, None);
        }
        if !found.missing.is_empty() {
            self.send(from, Message::NotInLog(found.missing));
        }
    }

    /// Has records read from the disk, to push them to a peer; `then` follows them.
    pub(super) fn fetch_for(&mut self, peer: PeerId, dots: DotSet, then: Option<Message<S>>) {
        // Each that waits costs memory: one question per link, which is asked again, and its newest repair.
        let (is_question, wanted) = (then.is_none(), &mut self.fetches.wanted);
        if is_question && wanted.values().any(|wanted| wanted.peer == peer && wanted.then.is_none()) {
            return;
        }
        wanted.retain(|_, wanted| is_question || wanted.peer != peer || wanted.then.is_none());
        let id = self.fetches.next;
        self.fetches.next += 1;
        let bytes_max =
            if then.is_some() { self.config.limits.part_bytes_max } else { self.config.limits.want_bytes_max };
        self.fetches.asked.push_back(Fetch { id, dots: dots.clone(), bytes_max });
        self.fetches.wanted.insert(id, Wanted { peer, dots, then });
    }

    /// Answers a request from [`poll_fetch`](Self::poll_fetch) with records from the store. If the store does not have
    /// all of them, pass those that it has, or none.
    pub fn fetched(&mut self, id: u64, records: Vec<LogRecord>, now: Now) {
        let Some(wanted) = self.fetches.wanted.remove(&id) else { return };
        // One that is broken counts as one that is not there: a repair does without the log.
        let limits = &self.config.limits;
        let decoded = records.iter().filter_map(|record| Record::<S>::decode_within(&record.bytes, limits).ok());
        let records: Vec<Arc<Record<S>>> = decoded.map(Arc::new).into_vec();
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
                let gone = if came.is_empty() { rest } else { self.log.find(&rest).missing };
                if !gone.is_empty() {
                    self.send(wanted.peer, Message::NotInLog(gone));
                }
            }
            None => {}
        }
    }
}

/// Says only that a place may look different.
fn touched(path: crdt_core::Path) -> Change {
    Change { path, before: Observed::Absent, after: Observed::Absent, splices: Vec::new() }
}
