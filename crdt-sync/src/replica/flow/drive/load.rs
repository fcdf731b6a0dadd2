//! Makes the repairs of a replica that catches up with a group of servers take turns.
//!
//! A newcomer that ran a repair with each member at once would download the state many times. So while it is loading,
//! only one link has the turn. Repairs on other links wait, also those that peers open. `replica/group/loading.rs`
//! holds the queue.

use crate::model::Model;
use crate::primitives::{Now, PeerId};
use crate::replica::Replica;
use crate::replica::group::loading::Held;
use crate::replica::links::peer::Peer;
use crate::wire::{Message, Tier};

impl<S: Model> Replica<S> {
    /// Returns whether repairs on this link take turns: this replica is still loading, and the link leads to a member.
    /// In a bounded group, that includes peers that store the data but offer no group, such as clients over a WebSocket.
    fn takes_turns(&self, link: PeerId) -> bool {
        let could_be_member = |peer: &Peer| peer.may_form_group() && peer.member().is_some();
        !self.group.loading.is_over()
            && (self.group.has_link(link)
                || self.group.is_bounded() && self.links.get(link).is_some_and(could_be_member))
    }

    /// Tries to take the turn for a new repair on this link. Returns true if another link has it.
    fn must_wait(&mut self, link: PeerId, now: Now) -> bool {
        if !self.takes_turns(link) || self.delivery.repairs.is_open(link) {
            return false;
        }

        // Free the turn first, if the repair that had it has ended.
        self.group.loading.review_turn(|source| self.delivery.repairs.is_open(source));
        !self.group.loading.take_turn(link, now.steady)
    }

    /// Returns whether this side must leave the first repair on this link to the peer, which has the higher id. If both
    /// ends opened one, replicas would wait for each other's turns in a circle. With a single link there is no other
    /// turn to wait for.
    pub(in crate::replica) fn awaits_first_repair(&self, link: PeerId) -> bool {
        let is_theirs = |peer: &Peer| !peer.is_repaired && !peer.has_failed_repair && peer.member() > Some(self.id());
        self.takes_turns(link) && self.links.peers().len() > 1 && self.links.get(link).is_some_and(is_theirs)
    }

    /// Queues a repair that this side wants to open, if another link has the turn. Returns whether it did.
    pub(in crate::replica) fn defer_repair(&mut self, link: PeerId, now: Now) -> bool {
        let must_wait = self.must_wait(link, now);
        if must_wait {
            self.group.loading.wait(link);
        }
        must_wait
    }

    /// Buffers a `Hello` whose repair has to wait for its turn, and returns any other message. Messages of the running
    /// repair extend its turn.
    pub(in crate::replica) fn defer_hello(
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

    /// Returns the link from which this replica is loading. Edits that are missing meanwhile are on their way from
    /// there.
    pub(in crate::replica) fn loads_from(&self, now: Now) -> Option<PeerId> {
        self.group.loading.source(now.steady).filter(|source| self.delivery.repairs.is_open(*source))
    }

    /// Begins the queued repairs whose turn has come: handles the peer's buffered `Hello`, or opens one from this side.
    pub(in crate::replica) fn load_in_turn(&mut self, now: Now) {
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

    /// Notes that a repair has succeeded, which may end the loading. After the first one on a link the peer counts as a
    /// member, so the group reviews its tree and neighbours.
    pub(in crate::replica) fn note_repaired_in_group(&mut self, is_first: bool, now: Now) {
        if !self.group.loading.is_over() {
            self.review_loading();
        }
        if is_first {
            self.group.plan_review(now.steady);
        }
    }

    /// Updates whether the replica is loading. It is until it has caught up with its peers after being opened, and
    /// again whenever no open link has had a successful repair.
    pub(in crate::replica) fn review_loading(&mut self) {
        let has_source = self.links.peers().values().any(|peer| peer.is_repaired && peer.is_open());
        self.group.loading.set_over(has_source && self.calls.has_caught_up());
    }
}
