//! Handles the inputs and outputs of a sleeping replica, which has dropped its data. Each method stands for the one of
//! its name in [`Replica`].
//!
//! Four messages can do without the data: `Gossip`, `Have` (the dots that the peer has), `Known` (the dots that other
//! replicas have), and a `Hello` that opens a repair between equal states. Any other input is deferred, and makes the
//! driver wake the replica.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::Sleeping;
use crate::model::Model;
use crate::primitives::{Event, FrameError, Now, Opening, PeerId, Plan, RepairTier, Steady};
use crate::replica::links::peer::{Peer, Rank};
use crate::replica::roster::{Known, MANY_WRITERS};
use crate::replica::{Replica, Transmit};
use crate::wire::frame::{GOSSIP, HAVE, HELLO, KNOWN};
use crate::wire::{Hello, Message};

/// An input that waits until the replica is awake.
pub(super) enum Input<S: Model> {
    Frame(PeerId, Vec<u8>),
    /// A frame that was read already. A link's reader takes each frame only once.
    Message {
        from: PeerId,
        message: Box<Message<S>>,
        postmark: Option<Opening>,
        bytes: usize,
    },
    BadFrame(PeerId, u8, FrameError),
    Down(PeerId),
}

impl<S: Model> Replica<S> {
    /// Handles an input that was deferred during the sleep. Errors are dropped, as a refused frame is also reported as
    /// an event.
    pub(super) fn take_deferred(&mut self, input: Input<S>, now: Now) {
        match input {
            Input::Frame(from, frame) => drop(self.handle_message(from, &frame, now)),
            Input::Message { from, message, postmark, bytes } => {
                drop(self.handle_decoded(from, *message, postmark, bytes, now));
            }
            Input::BadFrame(from, kind, error) => drop(self.report_bad_frame(from, kind, error)),
            Input::Down(link) => self.peer_down(link, now),
        }
    }
}

impl<S: Model> Sleeping<S> {
    pub(crate) fn id(&self) -> ReplicaId {
        self.identity.id()
    }

    /// Handles a frame if that needs no data, and defers it otherwise. Once one frame is deferred, all later ones are,
    /// which keeps their order. The driver has to stop reading its links until the replica is awake.
    pub(crate) fn handle_message(&mut self, from: PeerId, frame: &[u8], now: Now) {
        if !self.links.get(from).is_some_and(Peer::is_open) {
            return;
        }

        // The second byte of a frame is the kind of its message.
        let kind = frame.get(1).copied().unwrap_or_default();
        if self.needs_data || !matches!(kind, HAVE | HELLO | KNOWN | GOSSIP) {
            return self.defer(Input::Frame(from, frame.to_vec()));
        }

        let (message, postmark, bytes) = match self.links.read(self.data, &mut self.stats, from, frame) {
            Ok(Some(read)) => read,
            Ok(None) => return,
            Err(error) => return self.defer(Input::BadFrame(from, kind, error)),
        };
        #[cfg(feature = "drive")]
        self.calls.note_heard(&view!(self), from, now);
        self.note_alive(from, &DotSet::new(), now);

        let is_here = |dots: &DotSet| dots.is_subset(self.journal.received());
        match message {
            // A postmark names the run of the replica that has made the sender's edits. It may show that this store is
            // an older copy, which only the woken replica can handle.
            _ if postmark.is_some() => {}
            Message::Gossip(bytes) => return self.events.push_back(Event::Gossip { peer: from, bytes }),
            Message::Have(ref dots) if is_here(dots) => return self.note_peer_has(from, dots, now),
            Message::Known(ref rows) if rows.iter().all(|(_, has)| is_here(has)) => {
                return self.take_known(from, rows, now);
            }
            Message::Hello(ref hello) if self.is_same_version(hello) && self.answer_same(from, hello, bytes, now) => {
                return;
            }
            _ => {}
        }
        self.defer(Input::Message { from, message: Box::new(message), postmark, bytes });
    }

    /// Queues an input, and asks the driver to wake the replica.
    fn defer(&mut self, input: Input<S>) {
        self.deferred.push(input);
        self.needs_data = true;
    }

    /// Closes a link without waking the replica, which removes it later. The link's deferred frames are lost, as if
    /// they had still been on their way.
    pub(crate) fn peer_down(&mut self, link: PeerId) {
        self.deferred.retain(|input| match input {
            Input::Frame(from, _) | Input::Message { from, .. } | Input::BadFrame(from, ..) => *from != link,
            Input::Down(_) => true,
        });
        if self.links.abandon(link) {
            self.deferred.push(Input::Down(link));
        }
    }

    /// Notes a sign of life from the peer on this link, and that it has these dots.
    fn note_alive(&mut self, from: PeerId, has: &DotSet, now: Now) {
        if let Some(member) = self.links.get(from).and_then(Peer::member) {
            self.roster.heard(member, has, now.steady, &self.config.limits);
        }
    }

    /// Notes that a peer has these dots on disk, and advances stability.
    fn note_peer_has(&mut self, from: PeerId, dots: &DotSet, now: Now) {
        debug_assert!(dots.is_subset(self.journal.received()), "missing dots need the woken replica");

        // Other peers should hear of this progress.
        if self.links.get(from).is_some_and(|peer| !dots.is_subset(&peer.acked)) {
            self.plan_known();
        }

        // If own edits have got new dots, this may show how many of their old ones another run has used.
        self.rescue.note_taken(dots);
        self.links.note_has(&self.config, self.journal.received(), from, dots);
        self.note_alive(from, dots, now);
        self.advance_stable();
    }

    /// Notes what a peer says that other replicas have. Readers are not believed, and clients that may write are not
    /// believed about reserved ids, such as those of voters.
    fn take_known(&mut self, from: PeerId, rows: &[(ReplicaId, DotSet)], now: Now) {
        let rank = view!(self).rank(from);
        for (replica, has) in rows {
            let may_tell = rank == Rank::Server || rank == Rank::Writer && !view!(self).is_reserved(*replica);
            let is_tab = self.links.get(from).is_some_and(|peer| peer.is_tab(*replica));
            if may_tell && !is_tab && *replica != self.id() {
                self.roster.hearsay(*replica, has, now.steady, &self.config.limits);
            }
        }
        self.plan_known();
        self.advance_stable();
    }

    /// Returns whether a `Hello` shows the same edits, state and retirements as this replica has, so that its repair
    /// has nothing to exchange.
    fn is_same_version(&self, hello: &Hello) -> bool {
        let summary = hello.summary.as_deref();
        (hello.received_hash, hello.state_hash) == (self.state.received_hash, self.state.state_hash)
            && hello.content_hash.is_none_or(|theirs| theirs == self.state.content_hash)
            // A peer that asks for a repair by whole states is not answered from the hashes.
            && summary.is_none_or(|theirs| theirs.plan != Plan::Whole && theirs.retired == self.roster.retired_digest())
    }

    /// Answers a `Hello` with `Same`, and records a successful repair. Returns false if the `Hello` is to be declined,
    /// which the woken replica does.
    fn answer_same(&mut self, from: PeerId, hello: &Hello, bytes: usize, now: Now) -> bool {
        let received = self.journal.received().clone();
        if !self.delivery.repairs.end_as_same(from, hello, &received, now.steady) {
            return false;
        }

        self.send(from, Message::Same(hello.repair));
        if let Some(summary) = &hello.summary {
            // `retired.1` is the hash of the peer's table of retired replicas.
            self.links.note_retirements(from, summary.retired.1);
        }

        self.links.count_repair_bytes(from, bytes);
        let bytes = self.links.end_repair(&mut self.events, from, true);
        self.stats.repaired(RepairTier::Same);
        self.events.push_back(Event::Repaired { peer: from, by: RepairTier::Same, bytes });

        // The peer has all edits, so stability waits for it from now on.
        if let Some(member) = self.links.get(from).and_then(Peer::member) {
            self.roster.caught_up(member, now.steady);
        }

        self.note_peer_has(from, &received, now);
        true
    }

    /// Recomputes which edits are stable, and reports the retirements that are complete.
    ///
    /// Members become active only after the sleep, as that has to be stored. Until then, they hold back what they lack
    /// all the same.
    fn advance_stable(&mut self) {
        // With many members or links, this work is rate-limited.
        if !self.roster.is_due(self.links.peers().len()) {
            return;
        }
        if self.roster.advance(self.journal.durably_received(), &self.config.limits) {
            self.events.push_back(Event::Stable(self.roster.share_stable()));
        }
        for replica in self.roster.settle() {
            self.events.push_back(Event::Retired(replica));
            self.save_meta();
        }
    }

    /// Marks the roster for the next batch, and asks to be woken for it. Nothing is written during the sleep, as the
    /// store may compact itself.
    fn save_meta(&mut self) {
        self.journal.save_meta();
        self.needs_data = true;
    }

    /// Queues all peers for a `Known` message about the others. A single peer has nobody to hear of.
    pub(super) fn plan_known(&mut self) {
        if self.roster.known().nth(1).is_some() {
            self.links_to_update = view!(self).partners(|_, peer| peer.member().is_some()).into();
        }
    }

    /// Sends one `Known` message, to the first queued peer for which there is news.
    fn send_known_rows(&mut self) {
        // A row is a replica with the dots that it has on disk. This replica's own row is included, unless its dots
        // have too many writers to be sent this often.
        let own = Some(self.journal.durably_received()).filter(|dots| dots.replica_count() <= MANY_WRITERS);
        let me = self.id();
        let own = own.cloned().map(Known::of);
        let rows: Vec<_> = self.roster.active().chain(own.iter().map(|own| (me, own))).collect();
        let mut news = None;
        while news.is_none()
            && let Some(link) = self.links_to_update.pop_front()
        {
            let bytes_max = view!(self).frame_bytes_max(link) / 2;
            let unsent = self.links.take_unsent(link, &rows, &self.roster, bytes_max);
            news = (!unsent.is_empty()).then_some((link, unsent));
        }

        if let Some((link, rows)) = news {
            // Queue the link again, as more rows may be unsent than fit one frame.
            self.links_to_update.push_back(link);
            self.send(link, Message::Known(rows));
        }
    }

    /// Returns when the next timer is due. There is none while the replica waits to be woken.
    pub(crate) fn poll_timeout(&self) -> Option<Steady> {
        if self.needs_data {
            return None;
        }

        let known = (!self.links_to_update.is_empty()).then_some(self.known_due);
        let timers = [self.roster.deadline(self.config.timing.dormant_after), self.identity.due(&self.config), known];
        timers.into_iter().flatten().min()
    }

    /// Runs the timers that need no data: sends `Known`, and makes silent members dormant. A timer of the identity,
    /// such as for a lent id that has expired, wakes the replica.
    pub(crate) fn handle_timeout(&mut self, now: Now) {
        if self.needs_data {
            return;
        }
        self.needs_data = self.identity.due(&self.config).is_some_and(|due| due <= now.steady);
        if self.known_due <= now.steady {
            self.known_due = now.steady + self.config.timing.known_every;
            self.send_known_rows();
        }
        for replica in self.roster.fall_dormant(now.steady, self.config.timing.dormant_after) {
            self.events.push_back(Event::Dormant(replica));
            self.save_meta();
        }
        self.advance_stable();
    }

    /// Queues a message for a peer, unless its link is closed.
    pub(super) fn send(&mut self, to: PeerId, message: Message<S>) {
        if self.links.get(to).is_some_and(Peer::is_open) {
            self.links.enqueue(&self.config, &self.journal, self.identity.id(), to, message);
        }
    }

    /// Encodes the queued messages, and returns the next frame to send.
    pub(crate) fn poll_transmit(&mut self) -> Option<Transmit> {
        while self.links.next_message().is_some() {
            // A replica sleeps only with stream links, whose frames need no postmark. That is the `None`.
            let on_disk = self.journal.durably_received();
            self.links.encode_next(&self.config, &mut self.events, &mut self.stats, None, on_disk);
        }
        self.links.poll_transmit()
    }

    pub(crate) fn poll_event(&mut self) -> Option<Event> {
        self.events.pop_front()
    }
}
