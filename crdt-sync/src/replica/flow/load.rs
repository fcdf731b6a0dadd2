//! The repairs of a replica that catches up with a group, one at a time.

use crate::model::Model;
use crate::replica::Replica;
use crate::replica::group::loading::Held;
use crate::replica::links::peer::Peer;
use crate::types::{Now, PeerId};
use crate::wire::{Message, Tier};

impl<S: Model> Replica<S> {
    /// Whether repairs on this link take turns. In a bounded group, so do those with earlier releases.
    fn takes_turns(&self, link: PeerId) -> bool {
        let is_earlier_member = |peer: &Peer| peer.may_form_group() && peer.member().is_some();
        !self.group.loading.is_over()
            && (self.group.has_link(link)
                || self.group.is_bounded() && self.links.get(link).is_some_and(is_earlier_member))
    }

    fn must_wait(&mut self, link: PeerId, now: Now) -> bool {
        if !self.takes_turns(link) || self.delivery.repairs.is_open(link) {
            return false;
        }
        self.group.loading.review_turn(|source| self.delivery.repairs.is_open(source));
        !self.group.loading.take_turn(link, now.steady)
    }

    /// Whether the peer is still to open the first repair. If both ends did, replicas would wait for each other in a circle.
    pub(super) fn awaits_first_repair(&self, link: PeerId) -> bool {
        let is_theirs = |peer: &Peer| !peer.is_repaired && !peer.has_failed_repair && peer.member() > Some(self.id());
        self.takes_turns(link) && self.links.peers().len() > 1 && self.links.get(link).is_some_and(is_theirs)
    }

    /// Returns whether a repair that this side wants to open has to wait for its turn.
    pub(super) fn defer_repair(&mut self, link: PeerId, now: Now) -> bool {
        let must_wait = self.must_wait(link, now);
        if must_wait {
            self.group.loading.wait(link);
        }
        must_wait
    }

    /// Returns a message, unless it opens a repair that has to wait for its turn.
    pub(super) fn defer_hello(
        &mut self,
        from: PeerId,
        message: Message<S>,
        frame_bytes: usize,
        now: Now,
    ) -> Option<Message<S>> {
        match message {
            Message::Hello(hello) if self.must_wait(from, now) => {
                self.group.loading.hold(from, Held { hello, frame_bytes });
                return None;
            }
            Message::Cancel { repair, .. } => self.group.loading.drop_hello(from, repair),
            // A repair from the log sends its records like any others.
            Message::Push(_) => self.group.loading.note_progress(from, now.steady),
            _ if Tier::of(&message) == Tier::Repair => self.group.loading.note_progress(from, now.steady),
            _ => {}
        }
        Some(message)
    }

    /// The link from which this replica is loading. What is missing here is on its way.
    pub(super) fn loads_from(&self, now: Now) -> Option<PeerId> {
        self.group.loading.source(now.steady).filter(|source| self.delivery.repairs.is_open(*source))
    }

    /// Begins the repairs whose turn has come.
    pub(super) fn load_in_turn(&mut self, now: Now) {
        if self.group.loading.is_over() {
            return;
        }
        loop {
            self.group.loading.review_turn(|source| self.delivery.repairs.is_open(source));
            match self.group.loading.next(now.steady) {
                Some((link, Some(Held { hello, frame_bytes }))) => {
                    let message = Message::Hello(hello);
                    self.take_message(link, message.kind(), message, frame_bytes, now)
                        .expect("a Hello is never refused");
                }
                Some((link, None)) => self.repair_with(link, now),
                None => break,
            }
        }
    }

    pub(super) fn note_repaired_in_group(&mut self, is_first: bool, now: Now) {
        if !self.group.loading.is_over() {
            self.review_loading();
        }
        if is_first {
            self.group.plan_review(now.steady);
        }
    }

    /// A replica catches up after it was opened, and again after it has lost all its peers.
    pub(super) fn review_loading(&mut self) {
        let has_source = self.links.peers().values().any(|peer| peer.is_repaired && peer.is_open());
        self.group.loading.set_over(has_source && self.calls.has_caught_up());
    }
}
