//! Connects the replica to its group of servers: applies the group's actions, and serves the links that are not near.
//!
//! In a large group, the [`Lane`] of a link says which edits it carries. So an edit may take several hops, and such a
//! group is called *sparse*. Its members elect a spanning tree, report what they have up to its root, and get the
//! result back.

use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::model::{Model, StateOps as _};
use crate::primitives::{FrameError, Mode, Now, Own, PeerId, Role};
use crate::replica::delivery::Outgoing;
use crate::replica::group::{Action, Context, Group, Introduction};
use crate::replica::links::lanes::Lane;
use crate::replica::links::peer::Peer;
use crate::replica::{Replica, Standing};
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

    /// Offers the peer on a new link to form a group, if this replica may. Browser tabs form none, and neither do
    /// replicas whose store keeps the state in its own form instead of rows, as that of a web page does.
    pub(in crate::replica) fn offer_group(&mut self, link: PeerId) {
        if self.config.role == Role::Replica && self.journal.has_rows() && !self.group.is_excluded() {
            self.links.offer_group(link);
        }
    }

    /// Runs `f` on the group part, and then applies the actions that it has listed.
    pub(in crate::replica) fn with_group(&mut self, now: Now, f: impl FnOnce(&mut Group, &mut Context<'_>)) {
        let mut cx = Context { view: &view!(self), now: now.steady, actions: Vec::new() };
        f(&mut self.group, &mut cx);

        for action in cx.actions {
            match action {
                Action::Send(to, body) => self.send(to, Message::Group(GroupMessage(body))),
                Action::Introduce(to, introduction) => self.introduce(to, introduction),
                Action::Revive(members) => self.revive(&members, now),
                Action::SetLane(link, lane) => self.set_lane(link, lane, now),
                // The tree's result says that all these members have these dots on disk. That may complete calls which
                // wait for all active replicas, and make more edits stable.
                Action::Learn(members, dots) => {
                    self.roster.share(&members, &dots, now.steady);
                    self.calls.wake_active();
                    self.advance_stable();
                }
            }
        }
    }

    /// Hands a member's message to the group part. Fails if it names an implausible counter.
    pub(in crate::replica) fn take_group(
        &mut self,
        from: PeerId,
        message: GroupMessage,
        now: Now,
    ) -> Result<(), FrameError> {
        if let Body::Report(update) | Body::Result(update) = &message.0 {
            self.view().check_jump(&update.dots)?;
        }
        self.with_group(now, |group, cx| group.handle(cx, from, message.0));
        Ok(())
    }

    /// Does the group's pending work at the end of an input: begins repairs that waited for their turn, and runs what
    /// is due of elections and reports.
    pub(in crate::replica) fn advance_group(&mut self, now: Now) {
        if self.journal.has_failed() {
            return;
        }
        self.load_in_turn(now);
        if self.group.has_links() {
            // Store new members, so that stability still waits for them after a restart.
            if self.roster.take_has_new_members() {
                self.journal.save_meta();
            }

            // Newly durable edits may be news for the next report.
            self.group.note_durable(self.journal.durable_ticket(), self.journal.durably_received(), now.steady);
            self.with_group(now, Group::advance);
        }
    }

    /// Sends a member the ids of the replicas that have begun to count here. Call this before a message shows it what
    /// is here, so that it waits for those replicas, too.
    pub(in crate::replica) fn introduce_members(&mut self, to: PeerId) {
        if self.group.has_link(to) {
            let introduction = self.group.take_unsent_members(&view!(self), to);
            self.introduce(to, introduction);
        }
    }

    /// Counts the joining replicas that another member has named. A replica that counts there also counts here, even if
    /// its own link has not been repaired yet. `rows` are those of a `Known` message, of which only the ids matter
    /// here.
    pub(in crate::replica) fn count_introduced(&mut self, from: PeerId, rows: &[(ReplicaId, DotSet)], now: Now) {
        if !self.group.has_link(from) {
            return;
        }

        for (member, _) in rows {
            if self.roster.standing(*member) == Some(Standing::Joining) && !self.roster.counts(*member) {
                self.roster.caught_up(*member, now.steady);
            }
        }
    }

    /// Sends the ids of members that count, and of those that have returned from being dormant, in parts that fit a
    /// frame.
    fn introduce(&mut self, to: PeerId, Introduction { members, returned }: Introduction) {
        let ids_max = self.view().ids_per_frame(to).min(self.config.limits.roster_max.max(1));
        for part in members.chunks(ids_max) {
            // A `Known` row without dots only names a member.
            self.send(to, Message::Known(part.iter().map(|member| (*member, DotSet::new())).collect()));
        }
        for part in returned.chunks(ids_max) {
            self.send(to, Message::Group(GroupMessage(Body::Returned(part.to_vec()))));
        }
    }

    /// Makes these members count again, as a peer has reported that they are back.
    fn revive(&mut self, members: &[ReplicaId], now: Now) {
        for member in members {
            if !self.roster.counts(*member) {
                self.roster.caught_up(*member, now.steady);
            }
        }
    }

    /// Changes the lane of a link. If it is no longer near, its routes move to other links. If it becomes near, the
    /// peer is sent all dots that are here.
    fn set_lane(&mut self, link: PeerId, lane: Lane, now: Now) {
        let Some(peer) = self.links.get(link) else { return };

        // A direct link still brings the peer's own edits, so that writer needs no other route.
        let direct_writer = if lane == Lane::Far { None } else { peer.member() };
        self.links.set_lane(link, lane);
        if lane != Lane::Near {
            return self.reroute_writers(link, direct_writer);
        }

        // The peer has heard of nothing that came while the link was not near.
        self.commit(now);
        if !self.journal.received().is_empty() {
            self.send(link, Message::Have(self.journal.received().clone()));
        }
    }

    /// Pushes the own records of a batch on the direct links, which carry no records of other writers.
    pub(in crate::replica) fn push_directly(&mut self, records: &[Outgoing<S>]) {
        // `near()` is `None` if all links are near, so there is no direct one.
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

    /// Stops pushing a writer's records to the neighbours when its first one comes from the writer itself, in a mesh where
    /// each writer pushes to all. They would only ask for that after a copy from each of their neighbours. One that has no
    /// link to the writer hears the announcement, and asks for pushes.
    #[inline]
    pub(in crate::replica) fn spare_neighbours(&mut self, writer: ReplicaId, from: PeerId) {
        if !self.group.has_link(from) || self.group.is_bounded() || self.delivery.routes.get(writer).is_some() {
            return;
        }
        let is_from_writer = self.links.get(from).and_then(Peer::group_member) == Some(writer);
        if !is_from_writer || self.group.links_off_the_rings().next().is_none() {
            return;
        }

        for to in self.open_near_links() {
            if self.group.has_link(to) {
                self.links.set_pushed(to, &[writer], false);
            }
        }
    }

    /// Stops pushing the records of new writers on the bridges of a bounded group. A mesh needs none of those, but has many
    /// until its tree has settled. A peer that does need one hears the announcement, and asks for pushes.
    #[inline]
    pub(in crate::replica) fn spare_bridges(&mut self, records: &[Outgoing<S>]) {
        if !self.group.is_bounded() {
            return;
        }
        for (record, _) in records.iter().filter(|(record, _)| record.own.first == 1) {
            for to in self.group.links_off_the_rings() {
                if self.links.get(to).is_some_and(Peer::is_near) {
                    self.links.set_pushed(to, &[record.own.replica], false);
                }
            }
        }
    }

    /// Forwards a pushed record whose effect a repair has brought a moment earlier, so that it is not in the log and
    /// was not passed on. Peers that get this writer's records from here would otherwise have to buffer all later ones,
    /// until they request this one.
    pub(in crate::replica) fn forward_overtaken(&mut self, record: &Arc<Record<S>>, from: PeerId) {
        // A length of 0 means that the log lacks the record. A stable one is not forwarded, as all members have it.
        let is_overtaken = || self.journal.log().len_of(record.own) == 0 && !record.own.is_within(self.roster.stable());
        if self.group.has_link(from) && self.delivery.routes.get(record.own.replica) == Some(from) && is_overtaken() {
            for to in self.open_near_links() {
                self.push_new(to, &[(record.clone(), Some(from))]);
            }
        }
    }

    /// Makes a link the route of a writer, if it is the first to bring one of its records. Returns whether it has. A
    /// link to the writer itself is never replaced.
    ///
    /// If the quicker link were pruned, two replicas could each take the other as their route. Then neither gets the
    /// next record. In a busy group, each such wait holds back the records of all writers, and so causes further
    /// changes of routes.
    pub(in crate::replica) fn take_quicker_route(&mut self, own: Own, from: PeerId) -> bool {
        let route = self.delivery.routes.get(own.replica).and_then(|route| self.links.get(route));

        // No other link was quicker if the record is neither applied nor waiting for its causes in the inbox.
        let is_first = !own.is_within(self.journal.received()) && !self.delivery.inbox.holds(own);
        if !is_first || !self.is_sparse_at(from) || route.is_some_and(|peer| peer.is(own.replica)) {
            return false;
        }

        self.delivery.routes.set_route(own.replica, from);
        // This link may have been sent a `Prune` for the writer, which has not taken effect yet. Undo that.
        self.send(from, Message::Graft(Vec::from([own.replica])));
        true
    }

    /// Breaks cycles when a peer asks for the records of some writers. If that peer is this replica's route for one of
    /// them, each would wait for the other. So the other near links are asked to push those records.
    pub(in crate::replica) fn leave_circular_routes(&mut self, from: PeerId, mut writers: Vec<ReplicaId>) {
        if !self.is_sparse_at(from) {
            return;
        }

        // Keep the writers whose route was this link, and forget those routes.
        writers.retain(|writer| self.delivery.routes.forget(*writer, from));

        for to in self.open_near_links().into_iter().filter(|to| *to != from) {
            for part in writers.chunks(self.view().ids_per_frame(to)) {
                self.send(to, Message::Graft(part.to_vec()));
            }
        }
    }

    /// Returns whether gossip that came by one link goes on by another. Between members it takes the links that forward
    /// edits. It enters the group on all links, as a member that does not listen to it forwards nothing.
    pub(crate) fn forwards_gossip(&self, from: PeerId, to: PeerId) -> bool {
        !self.group.has_link(from) || self.links.get(to).is_some_and(Peer::is_near)
    }

    /// Returns whether this link leads to a member of a group in which edits take several hops.
    pub(in crate::replica) fn is_sparse_at(&self, link: PeerId) -> bool {
        // Either this replica has links that are not near, or the tree's result shows that some other member lacks a
        // near link.
        self.group.has_link(link) && (self.links.near().is_some() || self.group.is_sparse())
    }

    /// Pushes the records that a voter on a far link is about to be asked to confirm (`ask.need`), unless it has them
    /// or was sent them. They would otherwise take several hops, with a flush at each.
    pub(in crate::replica) fn push_ahead_of(&mut self, to: PeerId, ask: &Ask) {
        let Some(peer) = self.links.get(to).filter(|peer| peer.lane == Lane::Far && ask.voters.is_some()) else {
            return;
        };
        let lacking = ask.need.difference(&peer.acked).difference(&peer.sent);
        if !lacking.is_empty() {
            self.push(to, self.journal.log().find(&lacking).records);
        }
    }

    /// Announces what is here to a member, just before it gets the answer to its question `asked`. In a large group,
    /// ordinary announcements come late or not at all. None is needed if the answer itself is to name the newest dots
    /// (`asked.tell`).
    pub(in crate::replica) fn announce_ahead_of(&mut self, to: PeerId, asked: &Ask, now: Now) {
        // `near()` is `None` if all links are near, as in a small group.
        if self.links.near().is_none() || !self.group.has_link(to) || asked.tell {
            return;
        }

        // A near peer gets its pending announcement early. Any other gets the dots that it has asked about.
        let dots = if self.links.get(to).is_some_and(Peer::is_near) {
            self.links.take_announcement(to)
        } else if !asked.need.is_empty() {
            asked.need.clone()
        } else {
            // A question that needs no dots is a probe, by which the peer measures how far it is behind. So it is told
            // of all that is here. In causal mode, the newest dots imply all others.
            self.commit(now);
            if self.config.mode == Mode::Causal { self.journal.frontier() } else { self.journal.received() }.clone()
        };

        if !dots.is_empty() {
            // Name each writer's dots from its first one on where those are on disk, as that takes fewer bytes.
            self.send(to, Message::Have(from_the_first(&dots, self.journal.durably_received())));
        }
    }

    /// Forgets a peer that wants no link, unless it has ever counted. It is then neither waited for, nor taken for a member.
    pub(in crate::replica) fn forget_stranger(&mut self, link: PeerId) {
        if let Some(id) = self.links.get(link).and_then(Peer::member).filter(|id| self.roster.is_stranger(*id)) {
            self.roster.forget(id);
        }
    }
}
