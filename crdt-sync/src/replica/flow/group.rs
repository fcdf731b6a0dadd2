//! Links to the other members of a group: what they say, and what is sent on those that are not near.

use std::sync::Arc;

use crdt_core::{DotSet, ReplicaId};

use crate::model::{Model, StateOps as _};
use crate::replica::delivery::Outgoing;
use crate::replica::group::{Action, Context, Group, Introduction};
use crate::replica::links::peer::{Lane, Peer};
use crate::replica::{Replica, Standing};
use crate::types::{FrameError, Mode, Now, Own, PeerId, Role};
use crate::wire::group::Body;
use crate::wire::prefix::from_the_first;
use crate::wire::{Ask, GroupMessage, Message, Record};

impl<S: Model> Replica<S> {
    /// Sends edits only to a few neighbours, which pass them on. `tcp::join` does this by itself.
    ///
    /// By default, a replica with many links to servers also forwards only to its neighbours, but pushes its own edits on all links.
    /// That saves hops, and costs the writer one message for each link. A link is spared only if both ends have called this.
    ///
    /// It suits a full mesh. In other topologies, a link that the group needs may carry no edits for its first seconds.
    pub fn bound_links(&mut self) {
        self.group.bound();
    }

    /// Makes this replica form no group on the links that come up from now on.
    #[cfg(feature = "relay")]
    pub(crate) fn stay_out_of_groups(&mut self) {
        self.group.exclude();
    }

    /// A page forms no group, and neither does a tab.
    pub(super) fn offer_group(&mut self, link: PeerId) {
        if self.config.role == Role::Replica && self.journal.has_rows() && !self.group.is_excluded() {
            self.links.offer_group(link);
        }
    }

    pub(super) fn with_group(&mut self, now: Now, f: impl FnOnce(&mut Group, &mut Context<'_>)) {
        let mut cx = Context { view: &view!(self), now: now.steady, actions: Vec::new() };
        f(&mut self.group, &mut cx);

        for action in cx.actions {
            match action {
                Action::Send(to, body) => self.send(to, Message::Group(GroupMessage(body))),
                Action::Introduce(to, introduction) => self.introduce(to, introduction),
                Action::Revive(members) => self.revive(&members, now),
                Action::SetLane(link, lane) => self.set_lane(link, lane, now),
                Action::Learn(members, dots) => {
                    self.roster.share(&members, &dots, now.steady);
                    self.calls.wake_active();
                    self.advance_stable();
                }
            }
        }
    }

    pub(super) fn take_group(&mut self, from: PeerId, message: GroupMessage, now: Now) -> Result<(), FrameError> {
        if let Body::Report(update) | Body::Result(update) = &message.0 {
            self.view().check_jump(&update.dots)?;
        }
        self.with_group(now, |group, cx| group.take(cx, from, message.0));
        Ok(())
    }

    pub(super) fn look_at_group(&mut self, now: Now) {
        if self.journal.has_failed() {
            return;
        }
        self.load_in_turn(now);
        if self.group.has_links() {
            // After a restart, a member that counts must still hold back what it lacks.
            if self.roster.take_has_new_members() {
                self.journal.save_meta();
            }
            self.group.note_durable(self.journal.durable_ticket(), self.journal.durably_received(), now.steady);
            self.with_group(now, Group::look);
        }
    }

    /// Names the members that count, before a message shows the peer what is here.
    pub(super) fn introduce_members(&mut self, to: PeerId) {
        if self.group.has_link(to) {
            let introduction = self.group.take_untold_members(&view!(self), to);
            self.introduce(to, introduction);
        }
    }

    /// A replica that another member counts also counts here, even if its own link has not been repaired yet.
    pub(super) fn count_introduced(&mut self, from: PeerId, rows: &[(ReplicaId, DotSet)], now: Now) {
        for (member, _) in rows.iter().filter(|_| self.group.has_link(from)) {
            if self.roster.standing(*member) == Some(Standing::Joining) && !self.roster.counts(*member) {
                self.roster.caught_up(*member, now.steady);
            }
        }
    }

    fn introduce(&mut self, to: PeerId, Introduction { members, returned }: Introduction) {
        let ids_max = self.view().ids_per_frame(to).min(self.config.limits.roster_max.max(1));
        for part in members.chunks(ids_max) {
            self.send(to, Message::Known(part.iter().map(|member| (*member, DotSet::new())).collect()));
        }
        for part in returned.chunks(ids_max) {
            self.send(to, Message::Group(GroupMessage(Body::Returned(part.to_vec()))));
        }
    }

    fn revive(&mut self, members: &[ReplicaId], now: Now) {
        for member in members {
            if !self.roster.counts(*member) {
                self.roster.caught_up(*member, now.steady);
            }
        }
    }

    fn set_lane(&mut self, link: PeerId, lane: Lane, now: Now) {
        let Some(peer) = self.links.get(link) else { return };
        let writer = peer.member().filter(|_| lane != Lane::Far);
        self.links.set_lane(link, lane);
        if lane != Lane::Near {
            return self.lose_ways(link, writer);
        }

        // The peer has heard of nothing that came while the link was not near.
        self.commit(now);
        if !self.journal.received().is_empty() {
            self.send(link, Message::Have(self.journal.received().clone()));
        }
    }

    /// Pushes the own records of a batch on the links that carry only those.
    pub(super) fn push_directly(&mut self, records: &[Outgoing<S>]) {
        if self.links.near().is_none() {
            return;
        }
        let own = records.iter().filter(|(record, _)| record.own.replica == self.id());
        let own: Vec<Arc<Record<S>>> = own.map(|(record, _)| record.clone()).collect();
        if own.is_empty() || !self.links.has_direct() {
            return;
        }
        for link in self.view().partners(|_, peer| peer.lane == Lane::Direct) {
            self.push(link, own.clone());
        }
    }

    /// Forwards a record whose effect a repair has brought a moment earlier. The peers that get this writer's records from here
    /// would hold all later ones back, until they ask for this one.
    pub(super) fn forward_overtaken(&mut self, record: &Arc<Record<S>>, from: PeerId) {
        let is_overtaken = || self.journal.log().len_of(record.own) == 0 && !record.own.is_within(self.roster.stable());
        if self.group.has_link(from) && self.delivery.ways.get(record.own.replica) == Some(from) && is_overtaken() {
            for to in self.open_near_links() {
                self.push_new(to, &[(record.clone(), Some(from))]);
            }
        }
    }

    /// Makes a link the way of a writer, if it is the first to bring one of its records. Returns whether it has.
    ///
    /// Were that link pruned, a peer could take this replica as its way while it is this replica's. Then neither gets the next record.
    /// In a busy group, each such wait holds back the records of all writers, and so causes further changes of ways.
    pub(super) fn take_quicker_way(&mut self, own: Own, from: PeerId) -> bool {
        let way = self.delivery.ways.get(own.replica).and_then(|way| self.links.get(way));
        let is_first = !own.is_within(self.journal.received()) && !self.delivery.inbox.holds(own);
        if !is_first || !self.is_sparse_at(from) || way.is_some_and(|peer| peer.is(own.replica)) {
            return false;
        }

        self.delivery.ways.take_way(own.replica, from);
        // An earlier Prune may still be on its way.
        self.send(from, Message::Graft(Vec::from([own.replica])));
        true
    }

    /// A peer asks for the records of some writers. Where it is their way to this replica, they have to come from elsewhere.
    pub(super) fn leave_circular_ways(&mut self, from: PeerId, mut writers: Vec<ReplicaId>) {
        if !self.is_sparse_at(from) {
            return;
        }
        writers.retain(|writer| self.delivery.ways.forget(*writer, from));

        for to in self.open_near_links().into_iter().filter(|to| *to != from) {
            for part in writers.chunks(self.view().ids_per_frame(to)) {
                self.send(to, Message::Graft(part.to_vec()));
            }
        }
    }

    /// Whether this link leads to a member of a group in which edits take several hops.
    fn is_sparse_at(&self, link: PeerId) -> bool {
        self.group.has_link(link) && (self.links.near().is_some() || self.group.is_sparse())
    }

    /// Pushes the records that a voter is about to be asked for. They would take several hops, with a flush at each.
    pub(super) fn push_ahead_of(&mut self, to: PeerId, ask: &Ask) {
        let Some(peer) = self.links.get(to).filter(|peer| peer.lane == Lane::Far && ask.voters.is_some()) else {
            return;
        };
        let lacking = ask.need.difference(&peer.acked).difference(&peer.sent);
        if !lacking.is_empty() {
            self.push(to, self.journal.log().find(&lacking).records);
        }
    }

    /// Says what is here ahead of an answer, as announcements in a large group come late or not at all.
    pub(super) fn announce_ahead_of(&mut self, to: PeerId, asked: &Ask, now: Now) {
        if self.links.near().is_none() || !self.group.has_link(to) || asked.tell {
            return;
        }

        let dots = if self.links.get(to).is_some_and(Peer::is_near) {
            self.links.take_announcement(to)
        } else if !asked.need.is_empty() {
            asked.need.clone()
        } else {
            // A probe asks for all that is here.
            self.commit(now);
            if self.config.mode == Mode::Causal { self.journal.frontier() } else { self.journal.received() }.clone()
        };

        if !dots.is_empty() {
            self.send(to, Message::Have(from_the_first(&dots, self.journal.durably_received())));
        }
    }
}
