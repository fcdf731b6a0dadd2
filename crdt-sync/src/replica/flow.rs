//! Takes each input of a replica through its parts, with one file for each kind of input. It has no state of its own.
//!
//! A *part* is a field of [`Replica`], such as `rescue` or `calls`, and changes only itself. Each `with_*` method here
//! lends one part a context with what it may read. The part lists actions in that context, such as "send this", which
//! are then applied in order.
//!
//! Two words have a second meaning here. The method `commit` hands pending changes to the store as one batch, and has
//! nothing to do with the commits that voters order. Those are written under the id `voting.group()`, whereas
//! `self.group` is the group of servers.

/// The [`View`] of a replica. Not a method, as a later part is borrowed beside it.
macro_rules! view {
    ($replica:expr) => {
        view!(
            $replica.config,
            $replica.state,
            $replica.roster,
            $replica.identity,
            $replica.journal,
            $replica.links,
            $replica.voting
        )
    };
    ($config:expr, $state:expr, $roster:expr, $identity:expr, $journal:expr, $links:expr, $voting:expr) => {
        $crate::replica::view::View {
            config: &$config,
            #[cfg(feature = "drive")]
            near: $links.near(),
            roster: &$roster,
            identity: &$identity,
            voting: &$voting,
            peers: $links.peers(),
            seen: $state.seen(),
            received: $journal.received(),
            on_disk: $journal.durably_received(),
            frontier: $journal.frontier(),
            is_closed: $journal.is_closed(),
            has_rows: $journal.has_rows(),
            has_failed: $journal.has_failed(),
            had_home: $links.had_home(),
            #[cfg(feature = "drive")]
            has_far_links: $links.near().is_some(),
        }
    };
}

mod admit;
mod announce;
mod ask;
mod commit;
mod conflicts;
mod connect;
#[cfg(feature = "drive")]
pub(super) mod drive;
mod edit;
mod id_conflict;
mod ids;
mod open;
mod parcels;
#[cfg(feature = "sim")]
mod probe;
mod propose;
mod push;
mod quota;
mod receive;
#[cfg(feature = "relay")]
mod relay;
mod repair;
#[cfg(any(feature = "relay", feature = "sim"))]
pub(super) mod sleep;
pub(super) mod tentative;
mod timers;
mod typed;

use super::Replica;
use super::calls::Calls;
use super::order::Order;
use super::rescue::Rescue;
use super::rights::Rights;
use super::view::View;
use super::{calls, order, rescue, rights};
use crate::model::{DataType, Model, StateOps as _};
use crate::primitives::{Event, Now, Outcome, PeerId};
use crate::wire::Message;

impl<S: Model> Replica<S> {
    #[inline]
    pub(super) fn view(&self) -> View<'_> {
        view!(self)
    }

    fn data_type(&self) -> DataType<S> {
        self.state.data_type()
    }

    /// Queues a message for a peer. It leaves once all edits that it may reveal are durable here.
    fn send(&mut self, to: PeerId, message: Message<S>) {
        // These messages show what this replica has. A member of a group must first learn of all members that count
        // here, or it could take an edit for stable too early.
        #[cfg(feature = "drive")]
        if matches!(message, Message::Have(_) | Message::Push(_) | Message::Answer(_)) {
            self.introduce_members(to);
        }
        self.links.enqueue(&self.config, &self.journal, self.identity.id(), to, message);
    }

    /// Runs `f` on the part that protects own edits after a restore, and then applies the actions that it has listed.
    fn with_rescue<R>(&mut self, f: impl FnOnce(&mut Rescue<S>, &mut rescue::Context<'_, S>) -> R) -> R {
        let view = &view!(self);
        let state = &*self.state;
        let log = self.journal.log();
        let mut cx =
            rescue::Context { view, state, log, draw: &mut self.draw, events: &mut self.events, actions: Vec::new() };
        let answer = f(&mut self.rescue, &mut cx);
        let actions = cx.actions;
        self.apply_rescue_actions(actions);
        answer
    }

    /// Carries out the actions of the rescue part: it sends messages, has the replica's metadata stored, and releases
    /// the acknowledgements and proposals that have waited until the dots of own edits were final.
    fn apply_rescue_actions(&mut self, actions: Vec<rescue::Action<S>>) {
        for action in actions {
            match action {
                rescue::Action::Send(to, message) => self.send(to, message),
                rescue::Action::SaveMeta => self.journal.save_meta(),
                rescue::Action::SaveMetaFirst => self.journal.save_meta_first(),
                rescue::Action::AskForAcknowledgements => self.calls.ask_for_acknowledgements(),
                rescue::Action::ReleaseProposals => self.order.release_proposals(),
            }
        }
    }

    /// Runs `f` on the part that orders commits, and then applies the actions that it has listed.
    fn with_order<R>(&mut self, now: Now, f: impl FnOnce(&mut Order<S>, &mut order::Context<'_, S>) -> R) -> R {
        let data = self.data_type();
        let view = &view!(self);
        let log = self.journal.log();
        let draw = &mut self.draw;
        let reissuable = &|| self.rescue.reissuable(&self.state);
        let next_call = &mut || self.calls.next_call();
        let mut cx = order::Context { data, view, log, reissuable, next_call, draw, actions: Vec::new() };
        let answer = f(&mut self.order, &mut cx);
        let actions = cx.actions;
        self.apply_order_actions(actions, now);
        answer
    }

    /// Carries out the actions of the part that orders commits: it sends messages, answers the application's calls, and
    /// stores this replica's vote.
    fn apply_order_actions(&mut self, actions: Vec<order::Action<S>>, now: Now) {
        for action in actions {
            match action {
                // An optional message is dropped if too many bytes are queued for that link.
                order::Action::SendIfRoom(to, _) if !self.view().has_room(to) => {}
                order::Action::Send(to, message) | order::Action::SendIfRoom(to, message) => self.send(to, message),
                order::Action::Answer(call, outcome) => self.events.push_back(Event::Answered { call, outcome }),
                order::Action::NoMajority(call) => {
                    // Tell the caller which voters are in reach, and which guarantees a read here has without a
                    // majority.
                    let mut heard = self.view().linked_voters();
                    heard.extend(self.votes().then_some(self.id()));
                    let outcome =
                        Outcome::NoMajority { heard, of: self.view().majority(), best: self.achieved(None, now) };
                    self.events.push_back(Event::Answered { call, outcome });
                }

                // `SaveVote` lets the vote wait for the next write to the store. `WriteVote` starts that write now, by
                // `commit`, and notes its number, so that the vote counts only once it is durable.
                order::Action::SaveVote(row) => self.journal.save_vote(Some(row)),
                order::Action::WriteVote(row) => {
                    self.journal.save_vote(row);
                    self.order.note_written(self.journal.next_ticket());
                    self.commit(now);
                }

                // Others may rely on the dots of own edits from now on, so those must not be reissued.
                order::Action::KeepDots => self.with_rescue(Rescue::keep_dots),
            }
        }
    }

    /// Runs `f` on the part that holds waiting reads and acknowledgements, and then applies the actions that it has
    /// listed.
    fn with_calls<R>(&mut self, f: impl FnOnce(&mut Calls, &mut calls::Context<'_>) -> R) -> R {
        let view = &view!(self);
        let reissuable = &|| self.rescue.reissuable(&self.state);
        let mut cx =
            calls::Context { view, reissuable, draw: &mut self.draw, events: &mut self.events, actions: Vec::new() };
        let answer = f(&mut self.calls, &mut cx);
        let actions = cx.actions;
        self.apply_call_actions(actions);
        answer
    }

    /// Sends the questions and answers of waiting calls, and closes the links that have not answered a probe.
    fn apply_call_actions(&mut self, actions: Vec<calls::Action>) {
        for action in actions {
            match action {
                calls::Action::Ask(to, ask) => {
                    // A distant voter can confirm edits sooner if they travel just ahead of the question.
                    #[cfg(feature = "drive")]
                    self.push_ahead_of(to, &ask);
                    self.send(to, Message::Ask(ask));
                }
                calls::Action::Answer(to, answer) => self.send(to, Message::Answer(answer)),
                #[cfg(feature = "drive")]
                calls::Action::Close(link) => self.links.end_link(&mut self.events, link),
            }
        }
    }

    /// Runs `f` on the part that gathers rights for bounded counters, and then sends its requests to peers.
    fn with_rights(&mut self, f: impl FnOnce(&mut Rights<S>, &mut rights::Context<'_, S>)) {
        let view = &view!(self);
        let state = &*self.state;
        let routes = &self.delivery.routes;
        let mut cx = rights::Context {
            view,
            state,
            routes,
            draw: &mut self.draw,
            events: &mut self.events,
            actions: Vec::new(),
        };
        f(&mut self.rights, &mut cx);
        for (to, ask) in cx.actions {
            self.send(to, Message::AskRights(Box::new(ask)));
        }
    }
}
