//! Voters that no configuration names: a relay announces them, and its clients follow.
//!
//! Nothing of this happens before the first call that needs voters. Until then both ends behave like replicas without
//! any.
//!
//! A relay's store may be the only voter, for the scopes that its [`Mandate`](crate::replica::voting::Mandate) covers.
//! It marks a scope as its own by a [`Claim`](crate::strong::Claim) in the data.

use crate::model::{Model, StateOps as _};
use crate::primitives::{Now, PeerId, is_group};
use crate::replica::Replica;
use crate::replica::view::{Told, View};
use crate::wire::{Announcement, Message};

impl<S: Model> Replica<S> {
    /// Says how many [homes](Self::set_home) the driver connects to, whether their links are up or not. Without configured
    /// [voters](crate::Config::voters), a call that needs some waits for the homes to name theirs.
    pub fn expect_homes(&mut self, count: usize) {
        self.voting.expect_homes(count);
    }

    /// Asks the [homes](Self::set_home) for their voters from now on, unless some are configured. Returns whether this replica
    /// has voters, or may still learn of some. Each call that needs voters does this by itself.
    #[doc(hidden)]
    pub fn seek_voters(&mut self, now: Now) -> bool {
        if self.view().may_have_voters() && self.voting.begin_to_seek() {
            for home in self.view().partners(|_, peer| peer.is_home) {
                self.ask_for_voters(home);
            }
        }
        self.update_voters(now);
        self.view().may_have_voters()
    }

    /// Demands a new batch if answers are fenced. Nothing more is sent or [shown](Self::shown_with) before that is
    /// durable.
    pub(crate) fn fence(&mut self, now: Now) {
        if self.voting.is_fenced() {
            self.journal.demand_batch();
            self.commit_received(now);
        }
    }

    pub(super) fn ask_for_voters(&mut self, link: PeerId) {
        if self.voting.seeks() && self.links.get(link).is_some_and(View::announces) {
            self.send(link, Message::AskVoters);
        }
    }

    /// Sends a client the voters, and makes it a follower, which hears whenever they change.
    pub(super) fn take_ask_for_voters(&mut self, from: PeerId, now: Now) {
        if !self.voting.serves() {
            return;
        }
        self.seek_voters(now);
        if self.voting.add_follower(from) {
            self.send(from, Message::Voters(self.voting.announcement().cloned()));
        }
    }

    /// Stores a home's announcement of its voters, unless it is invalid.
    pub(super) fn take_voters(&mut self, from: PeerId, announced: Option<Announcement>) {
        // A home is not trusted to give this replica a vote, or to name a group that could be the id of a writer:
        // `is_group` checks that the id is derived from the scope. Such an announcement counts as one of no voters.
        let fits = |announced: &Announcement| {
            is_group(self.config.scope, announced.group) && !announced.voters.contains(self.identity.id())
        };
        self.voting.note_answer(from, announced.filter(fits));
    }

    /// Determines who votes, from the own store at a relay and from the homes at a client. If that has changed, it
    /// adopts the new voters and informs the followers. Call this before the replica votes or answers again.
    pub(super) fn update_voters(&mut self, now: Now) {
        if !self.voting.seeks() {
            return;
        }

        // A relay's store offers itself as the voter, depending on the claim in the data, and on the store under whose
        // id this copy last made one (`claimed_as`). A client takes what its homes have told, and changes nothing until
        // they have answered.
        self.voting.read_claim(self.state.untyped(), &self.config, self.order.claimed_as());
        let view = view!(self);
        let announced = match self.voting.alone() {
            _ if self.voting.is_sequenced() => None,
            Some(alone) => alone.offer(&view, self.order.claimed_as(), &mut self.draw),
            None => match view.told() {
                Told::Voters(announced) => Some(announced.clone()),
                Told::Nothing => return,
                // `Outdated` means that a home offers to vote, but lacks commits that are here.
                Told::Outdated | Told::NoVoters => None,
            },
        };

        if announced.as_ref() != self.voting.announcement() {
            // Slots are numbered within the id under which commits are written, so a new id voids what is known of
            // them.
            let group = self.voting.group();
            self.voting.adopt(announced.clone(), self.state.untyped(), self.journal.received(), &mut self.config);
            if group != self.voting.group() {
                self.order.forget_slots();
            }
            for link in self.voting.followers() {
                self.send(link, Message::Voters(announced.clone()));
            }

            // Waiting calls repeat their questions to the new voters.
            self.ask_present_voters(now);
        }

        // Calls must not wait for voters that will never come.
        if !self.view().may_have_voters() {
            self.calls.give_up_on_voters(now);
        }
    }
}
