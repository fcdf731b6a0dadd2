//! Where a proposal goes: to the voters if this replica leads, and otherwise towards the leader.
//!
//! A new group may have to begin with a commit that names its voters. `hops` counts the replicas that have passed a
//! proposal on.

use std::sync::Arc;

use super::{HOPS_MAX, Origin, Proposal, WITHIN_MAX};
use crate::model::Model;
use crate::primitives::{DECIDES, LinkKind, Now, PeerId};
use crate::replica::links::peer::Rank;
use crate::replica::order::{Action, Context, Order};
use crate::replica::view::View;
use crate::strong::Electorate;
use crate::wire::{Message, Payload, Record, SlotMessage};

impl<S: Model> Order<S> {
    /// Returns whether this voter is to put a proposal to the others, or whoever leads.
    fn is_led_here(proposal: &Proposal<S>, leader: Option<PeerId>) -> bool {
        let came_from_there = matches!(proposal.origin, Origin::Peer(link, _) if leader == Some(link));
        leader.is_none() || came_from_there || proposal.hops > HOPS_MAX || proposal.is_own_affair
    }

    /// Returns the proposals that this voter may put to the others at this moment, in the order in which they came.
    fn eligible(&self, view: &View<'_>, now: Now) -> impl Iterator<Item = &Proposal<S>> {
        let next = view.slot() + 1;
        let is_open = move |one: &&Proposal<S>| one.record.own.first == next && one.rests_until <= now.steady;
        let fits = |one: &&Proposal<S>| Self::fits_slot(view, &one.record);
        let mut open = self.proposals.waiting.iter().filter(is_open).filter(fits).peekable();
        let leader = open.peek().and_then(|_| self.leader_link(view));
        open.filter(move |one| Self::is_led_here(one, leader) && one.record.after.is_subset(view.received))
    }

    /// Returns whether a record may be offered for the open slot: it is written under the present group, and writes to
    /// the list of voters if that group still awaits its first commit.
    fn fits_slot(view: &View<'_>, record: &Record<S>) -> bool {
        let begins_group = || matches!(&record.payload, Payload::Edit(delta) if Electorate::is_written_by::<S>(delta));
        record.own.replica == view.voting.group() && (!view.awaits_first_commit() || begins_group())
    }

    /// Returns whether proposals wait for the first commit of the group, and that is not among them.
    pub(crate) fn needs_first_commit(&self, view: &View<'_>) -> bool {
        let waiting = || self.proposals.waiting.iter().map(|one| &*one.record);
        view.awaits_first_commit()
            && waiting().any(|record| record.after.is_subset(view.received))
            && !waiting().any(|record| Self::fits_slot(view, record))
    }

    pub(crate) fn has_proposal(&self, view: &View<'_>, now: Now) -> bool {
        self.eligible(view, now).next().is_some()
    }

    /// Returns the proposal that is put to the voters next.
    pub(crate) fn next_in_turn(&self, view: &View<'_>, now: Now) -> Option<Arc<Record<S>>> {
        self.proposals
            .turns
            .choose(self.eligible(view, now).map(|one| (one.caller(), &one.record)), now.steady)
            .cloned()
    }

    /// Notes that a record is put to the voters, so that its proposal cannot be taken back.
    pub(crate) fn offered(&mut self, cx: &mut Context<'_, S>, record: &Record<S>) {
        self.keep_causes_of(cx, record);
        for proposal in &mut self.proposals.waiting {
            if *proposal.record == *record {
                proposal.is_out = true;
            }
        }
    }

    /// Forwards the waiting proposals that this replica does not offer to the voters itself, and asks for the fate of
    /// those whose slot is decided. If the leader stays silent, a voter takes the proposal over.
    pub(crate) fn pass_on(&mut self, cx: &mut Context<'_, S>, now: Now) {
        if self.proposals.waiting.is_empty() || cx.view.voting.is_sequenced() {
            return;
        }

        let votes = cx.view.decides();
        let leader = self.leader_link(cx.view);
        for at in 0..self.proposals.waiting.len() {
            let proposal = &self.proposals.waiting[at];
            let is_decided = proposal.is_decided(cx.view);

            // Skip a proposal while the peer that was asked last still has time to answer, while it pauses before a
            // retry, or if this voter offers it to the others itself.
            let is_awaited = proposal.asked_again_at().is_some_and(|again| now.steady < again);
            if is_awaited
                || proposal.rests_until > now.steady
                || !is_decided && votes && Self::is_led_here(proposal, leader)
            {
                continue;
            }

            let silent = leader.filter(|link| self.proposals.is_silent(*link, now));
            if votes
                && !is_decided
                && (proposal.last_told.is_some() || silent.is_some())
                && self.reaches_majority(cx.view)
            {
                // The leader has not answered this proposal in time, or is silent on others. So this voter offers the
                // proposal itself. The silence is forgotten, so that the leader gets its full time for a later
                // proposal.
                if let Some(link) = silent {
                    self.proposals.unanswered.remove(&link);
                }
                let proposal = &mut self.proposals.waiting[at];
                proposal.is_own_affair = true;
                proposal.last_told = None;
                continue;
            }

            let Some(to) = self.whom_to_ask(cx.view, proposal, is_decided, now) else { continue };

            // A stream is sure to deliver a request. `given` is the deadline of an earlier request to this peer that is
            // still unanswered.
            let is_sure = cx.view.peers.get(&to).is_some_and(|peer| peer.kind == LinkKind::Stream);
            let given = proposal.told.get(&to).copied();
            if given.is_some_and(|until| now.steady < until) && is_sure {
                // A stream has delivered the earlier request, and the peer answers by its deadline.
                continue;
            }

            let left = (proposal.by - now.steady).min(WITHIN_MAX);
            // The peer gets a little less than the time left, so that its answer comes in time.
            let within_ms = u32::try_from((left * 7 / 8).as_millis()).unwrap_or(u32::MAX);
            let call = proposal.number;
            let hops = proposal.hops;
            let value = proposal.record.clone();
            self.keep_causes_of(cx, &value);

            let proposal = &mut self.proposals.waiting[at];
            // A peer that has missed its deadline without an answer may have offered the record to the voters.
            proposal.is_out |= given.is_some_and(|until| until <= now.steady);

            // A datagram may arrive a second time, even after the peer has answered that it dropped the proposal. So a
            // proposal that was sent as a datagram can never be taken back.
            proposal.is_out |= !is_sure;
            proposal.asked += 1;
            proposal.told.insert(to, now.steady + left);
            proposal.last_told = Some((to, now.steady));
            self.proposals.unanswered.get_or_insert_with(to, || now.steady);
            cx.actions.push(Action::Send(to, Message::Slot(SlotMessage::Propose { call, hops, within_ms, value })));
        }
    }

    /// Chooses the link to which a proposal is passed on, or on which its fate is asked for if it `is_decided`.
    ///
    /// A voter asks the leader. Others ask a voter, each time the next one, or any server if no voter is linked.
    fn whom_to_ask(&self, view: &View<'_>, proposal: &Proposal<S>, is_decided: bool, now: Now) -> Option<PeerId> {
        let from = match proposal.origin {
            Origin::Peer(link, _) => Some(link),
            Origin::Here { .. } => None,
        };

        // A proposal for an earlier group is not forwarded. Only its maker asks what became of it.
        if from.is_some() && proposal.record.own.replica != view.voting.group() {
            return None;
        }

        // A replica that never votes, or lacks an earlier commit, can't take the proposal over after the last hop. It
        // stops forwarding, or such replicas would pass the proposal round in a circle.
        if (!DECIDES || view.lacks_a_slot()) && proposal.hops >= HOPS_MAX {
            return None;
        }
        if view.decides() && !is_decided {
            return self.leader_link(view).filter(|leader| Some(*leader) != from);
        }

        let last_asked = proposal.last_told.map(|(link, _)| link);
        let mut links = view.voter_links();
        if links.is_empty() && proposal.hops < HOPS_MAX {
            links = view.partners(|_, peer| peer.takes_part() && peer.member().is_some() && peer.rank == Rank::Server);
        }

        // Without configured voters, only servers that have announced some can take a proposal.
        if view.voting.seeks() {
            links.retain(|link| view.voting.answer_of(*link).is_some_and(Option::is_some));
        }

        links.retain(|link| Some(*link) != from && !proposal.forgotten_by.contains(link));

        // A retry goes to the next link in turn. The first attempt prefers a link that is not silent, and then the one
        // that brought the newest commit first, as the leader is probably there.
        let next = match last_asked {
            Some(last_asked) => links.iter().find(|link| **link > last_asked),
            None => {
                let proposals = &self.proposals;
                links.iter().min_by_key(|link| (proposals.is_silent(**link, now), Some(**link) != proposals.fastest))
            }
        };
        next.or(links.first()).copied()
    }

    /// Gives the caller of a passed proposal a place in the line here. If the leader has never seen the proposal, it is
    /// sent there without any time, so that the caller gets a place there, too.
    pub(super) fn line_up(&mut self, cx: &mut Context<'_, S>, proposal: &Proposal<S>, now: Now) {
        let Record { own, after, .. } = &*proposal.record;
        if own.replica != cx.view.voting.group() {
            return;
        }

        // A record without its causes could not have been offered, however early it came.
        let came = if after.is_subset(cx.view.received) { proposal.came } else { now.steady };
        let open = cx.view.slot() + 1;
        let is_new = self.proposals.turns.pass(proposal.caller(), own.first, came, open, now.steady);
        // Tell the leader only of a new loss, of a slot that is decided here, by a record that was never passed on.
        // Such a record came too late to be sent to the leader, and a distant caller may be that late each time.
        if !is_new
            || own.first >= open
            || proposal.asked > 0
            || proposal.hops > HOPS_MAX
            || cx.view.voting.is_sequenced()
        {
            return;
        }

        let Some(to) = self.whom_to_ask(cx.view, proposal, false, now) else { return };
        let call = proposal.number;
        let hops = proposal.hops;
        let value = proposal.record.clone();
        cx.actions
            .push(Action::SendIfRoom(to, Message::Slot(SlotMessage::Propose { call, hops, within_ms: 0, value })));
    }
}
