//! This replica's vote on who gets the next slot, and its lead, if it has that.
//!
//! ```text
//!   proposals (commits.rs) ──► lead ──► offer ──► voters ──► chosen ──► taken in like a pushed record, and pushed
//!                                        ▲
//!                     what a voter has accepted and nobody finishes
//! ```
//! Whatever may have been chosen is finished by the first voter that gets impatient. So a slot does not stay open when the
//! one that led is gone, and who reads need only wait. Where nobody commits, nobody says anything.

use std::sync::Arc;
use std::time::Duration;

use crdt_core::small::Nested as _;
use crdt_core::small::Sort as _;
use crdt_core::{Dot, DotSet, DotStore, ReplicaId};

use super::Replica;
use super::commits::Proposals;
use super::receive::News;
use crate::few::Few;
use crate::inbox::missing_cause;
use crate::peer::Peer;
use crate::strong::{Ballot, DECIDES, Here, Promise, Reply, Seat, SlotMessage, Vote, group_of};
use crate::{Config, FrameError, Message, Mode, Now, Open, OpenError, Own, PeerId, Record, Steady, Ticket};

/// So often the same is asked before a new attempt is made.
const TRIES_MAX: u32 = 4;
/// Whoever was outbid waits for a time between these. The longer one doubles with each time.
const REST: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(100)];
/// A ballot of a round that is higher by more than this is made up: it would leave no rounds to anybody else.
const JUMP_MAX: u64 = 1 << 32;

pub(super) struct Order<S: DotStore> {
    /// In whose name commits are written.
    pub(super) group: ReplicaId,
    /// Two records were seen for one slot.
    pub(super) is_contradicted: bool,
    seat: Seat<Arc<Record<S>>>,
    /// The batch that has the vote as it is now.
    written: Ticket,
    pub(super) proposals: Proposals<S>,
    /// An offer that came before what its record was made on.
    early: Option<(PeerId, Ballot, Arc<Record<S>>)>,
    /// The links on which was asked what there is to ask.
    asked: Few<PeerId, ()>,
    /// When it is asked again, and how often it was.
    again: Option<Steady>,
    tries: u32,
    /// How often it was outbid in a row, and until when it leaves the lead to others.
    outbid: u32,
    rests_until: Steady,
    /// The slot that has been open since something was accepted for it, and when this voter sees to it.
    overdue: Option<(u64, Steady)>,
    pub(super) due: Option<Steady>,
}

impl<S: DotStore> Order<S> {
    pub(super) fn load(row: Option<&[u8]>, config: &Config) -> Result<Self, OpenError> {
        let vote = row.filter(|_| DECIDES).map(Vote::decode).transpose()?;
        Ok(Self {
            group: group_of(config.scope),
            is_contradicted: false,
            seat: Seat::new(vote.unwrap_or_default()),
            written: Ticket::default(),
            proposals: Proposals::default(),
            early: None,
            asked: Few::new(),
            again: None,
            tries: 0,
            outbid: 0,
            rests_until: Steady::default(),
            overdue: None,
            due: None,
        })
    }
}

/// What this voter knows when it votes. Not a method, as the seat is borrowed beside it.
macro_rules! here {
    ($replica:expr) => {
        Here { config: &$replica.config, me: $replica.writer.id(), at: $replica.received.last($replica.order.group) }
    };
}

impl<S: DotStore> Replica<S> {
    /// The last dot of the group that is here. The slot after it is open.
    pub(super) fn slot(&self) -> u64 {
        self.received.last(self.order.group)
    }

    /// Whether a commit is here without an earlier one. A rescued store, here or at a peer, can cause that. Others
    /// would take its vote as proof that it has all commits, so it neither proposes nor votes until the gap is filled.
    pub(crate) fn lacks_a_slot(&self) -> bool {
        let last = self.slot();
        last > 0 && !Own { replica: self.order.group, first: 1, last }.is_within(&self.received)
    }

    /// Whether this replica has stopped its commits, because two were seen in one slot.
    pub(crate) fn is_contradicted(&self) -> bool {
        self.order.is_contradicted
    }

    /// The dots of the group up to this one.
    pub(super) fn slots_to(&self, at: u64) -> DotSet {
        let mut dots = DotSet::new();
        if at > 0 {
            dots.insert_run(self.order.group, 1, at);
        }
        dots
    }

    /// Does what there is to do about slots. After each input, before calls are answered: they see what it brings.
    pub(super) fn look_at_order(&mut self, now: Now) {
        if self.config.voters.is_none() && !self.is_sequenced() || self.disk.failed {
            return;
        }
        while self.advance(now) {}
        self.order.due = self.next_due(now);
    }

    /// Whether a commit waits for the next batch, or is in it.
    pub(super) fn is_committing(&self) -> bool {
        self.order.proposals.is_awaited() || self.pending.batch.received.last(self.order.group) > 0
    }

    /// Whether this replica has a vote on slots.
    #[inline(always)]
    pub(super) fn decides(&self) -> bool {
        DECIDES && self.votes() && !self.is_sequenced() && !self.lacks_a_slot()
    }

    /// One step. Says whether it took a record in, so that there may be more to do.
    fn advance(&mut self, now: Now) -> bool {
        self.settle(now);
        if !self.decides() {
            self.order.seat.give_up();
            self.pass_on(now);
            return false;
        }
        if let Some((from, ballot, record)) = self.order.early.take() {
            self.take_offer(from, ballot, record, now);
        }
        if self.order.written <= self.disk.durable || faulty!(self.config, VoteBeforeDisk) {
            let was_campaigning = self.order.seat.is_campaigning();
            self.order.seat.count_own(&here!(self));
            // It was outbid by a Prepare, so no voter tells it. Two that both try again at once could do so for ever.
            if was_campaigning && !self.order.seat.is_campaigning() && self.has_to_lead(now) {
                self.rest(now);
            }
        }
        let is_ready = |record: &Arc<Record<S>>| missing_cause(record, &self.received, Mode::Causal).is_none();
        if self.order.seat.recover(&here!(self), is_ready) {
            self.order.seat.vote.is_doubted_next = self.is_sealed();
            self.write_vote(now);
        }
        if let Some(record) = self.order.seat.take_chosen(&here!(self)) {
            self.order.outbid = 0;
            let mut news = News::default();
            self.take_fresh(record, None, &mut news, now);
            self.tell(news);
            self.commit(now);
            return true;
        }
        self.pass_on(now);
        self.lead(now);
        self.ask_voters(now);
        false
    }

    /// Puts the vote, as it is now, into the next batch.
    fn write_vote(&mut self, now: Now) {
        self.pending.batch.slot = DECIDES.then(|| self.order.seat.vote.encode());
        self.order.written = self.next_ticket();
        self.commit(now);
    }

    /// A slot is decided. What was accepted for it is in the log now, and must not outlast it in the vote: somebody may remove
    /// the data.
    pub(super) fn forget_accepted(&mut self) {
        let slot = self.slot();
        let is_decided = |at: u64| at < slot && !faulty!(self.config, OlderSlotsRecord);
        if DECIDES && self.order.seat.vote.accepted.take_if(|accepted| is_decided(accepted.at)).is_some() {
            // In the batch of the record.
            self.pending.batch.slot = Some(self.order.seat.vote.encode());
        }
    }

    /// Says whether this store may be an older copy, so that its vote may be one, too. Also where there are no voters yet: it
    /// may become one.
    pub(super) fn doubt_vote(&mut self, is_doubted: bool, now: Now) {
        let vote = &mut self.order.seat.vote;
        if vote.is_doubted == is_doubted && (is_doubted || !vote.is_doubted_next) {
            return;
        }
        if is_doubted {
            vote.doubt();
        } else {
            (vote.is_doubted, vote.is_doubted_next) = (false, false);
        }
        self.write_vote(now);
    }

    pub(super) fn is_doubted(&self) -> bool {
        self.order.seat.vote.is_doubted
    }

    pub(super) fn is_doubted_after_change(&self) -> bool {
        self.is_doubted() || self.order.seat.vote.is_doubted_next
    }

    /// Other voters decide from now on. The promises of the old ones make no majority of them.
    pub(super) fn reseat(&mut self) {
        let seat = &mut self.order.seat;
        seat.give_up();
        if core::mem::take(&mut seat.vote.is_doubted_next) {
            seat.vote.doubt();
            // In the batch of the commit that names them.
            self.pending.batch.slot = Some(seat.vote.encode());
        }
    }

    /// Whether something has to be decided, and this voter is the one to see to it.
    fn has_to_lead(&self, now: Now) -> bool {
        self.order.seat.vote.is_doubted || self.is_overdue(now) || self.has_proposal(now)
    }

    /// Whether this voter has accepted a record for the open slot, and has waited long enough for the decision.
    fn is_overdue(&self, now: Now) -> bool {
        self.order.overdue.is_some_and(|(_, at)| at <= now.steady)
    }

    /// Starts an attempt to lead where there is a reason, and offers the next record.
    fn lead(&mut self, now: Now) {
        let here = here!(self);
        if self.order.seat.vote.open(here.at).is_none() {
            self.order.overdue = None;
        } else if self.order.overdue.is_none_or(|(at, _)| at != here.at) {
            // Others that have accepted it get impatient at other times.
            let wait = self.draw.between(2 * self.config.timing.ask_again, 4 * self.config.timing.ask_again);
            self.order.overdue = Some((here.at, now.steady + wait));
        }
        // The voter that is ahead may fall silent before it sends the record, and its link may stay up for long. Each majority
        // has a voter that has accepted the record, and that one has it chosen once more.
        let awaits_record = || self.is_behind() && !self.is_overdue(now);
        // What nobody was offered can still be taken back.
        if !self.has_to_lead(now) || awaits_record() || !self.reaches_majority() {
            return;
        }
        if !self.order.seat.is_campaigning() {
            if now.steady < self.order.rests_until {
                return;
            }
            self.order.seat.campaign(&here!(self));
            self.order.asked.clear();
            (self.order.again, self.order.tries) = (None, 0);
            self.write_vote(now);
        }
        let waiting = self.next_in_turn(now);
        let is_ready = |record: &Arc<Record<S>>| missing_cause(record, &self.received, Mode::Causal).is_none();
        let Some(record) = self.order.seat.offer(&here!(self), waiting, is_ready) else { return };
        self.offered(&record);
        self.order.asked.clear();
        (self.order.again, self.order.tries) = (None, 0);
        // The others need not wait until this voter has it on disk.
        self.ask_voters(now);
        self.write_vote(now);
    }

    /// Whether a voter has a later slot open. The one that is open here is decided then: to lead would only depose whoever
    /// does, and the missing record is asked for like any other.
    fn is_behind(&self) -> bool {
        let (group, slot) = (self.order.group, self.slot());
        let is_ahead = |peer: &Peer| peer.acked.last(group) > slot && peer.is_open() && self.is_voter(peer);
        self.peers.values().any(is_ahead) && !faulty!(self.config, AheadCounted)
    }

    /// The other voters that are linked, each once: two relays have two links to each other.
    pub(crate) fn linked_voters(&self) -> Vec<ReplicaId> {
        let Some(voters) = &self.config.voters else { return Vec::new() };
        let mut linked: Vec<ReplicaId> = self.linked_replicas().filter(|id| voters.contains(*id)).into_vec();
        linked.order();
        linked.dedup();
        linked
    }

    /// Whether so many voters are linked that something can come of an attempt.
    pub(super) fn reaches_majority(&self) -> bool {
        let Some(voters) = &self.config.voters else { return false };
        let others = self.linked_voters().len();
        others >= if self.order.seat.vote.is_doubted { here!(self).others_to_recover() } else { voters.majority() - 1 }
    }

    /// Whether this peer can have something to say about slots.
    pub(super) fn takes_part(peer: &Peer) -> bool {
        let knows = |open: &Open| open.features & Open::ASKS != 0;
        peer.open.as_ref().is_some_and(knows) && !peer.only_reads() && !peer.takes_nothing
    }

    fn is_voter(&self, peer: &Peer) -> bool {
        let voters = self.config.voters.as_ref();
        Self::takes_part(peer) && peer.member().is_some_and(|id| voters.is_some_and(|voters| voters.contains(id)))
    }

    /// The links to voters.
    pub(super) fn voter_links(&self) -> Vec<PeerId> {
        self.partners(|_, peer| self.is_voter(peer))
    }

    /// The link to the voter that leads, as far as known here.
    pub(super) fn leader_link(&self) -> Option<PeerId> {
        let by = DECIDES.then(|| self.order.seat.newest().by)?;
        self.partners(|_, peer| self.is_voter(peer) && peer.is(by)).first().copied()
    }

    /// Puts what there is to ask to each voter that was not asked yet, and after a while to all again.
    fn ask_voters(&mut self, now: Now) {
        if !self.order.seat.is_campaigning() {
            self.order.again = None;
            return;
        }
        if self.order.again.is_some_and(|again| again <= now.steady) {
            self.order.again = None;
            self.order.asked.clear();
            self.order.tries += 1;
            if self.order.tries > TRIES_MAX {
                // What it was to finish may be something that nobody can take in any more.
                self.order.seat.give_up();
                self.rest(now);
                return;
            }
        }
        let here = here!(self);
        let others = here.voters().iter().filter(|voter| **voter != here.me);
        let is_open = others.into_iter().any(|voter| self.order.seat.question(*voter, &here).is_some());
        // Who leads and has nothing to ask does not go through all links with each input.
        let links = if is_open { self.voter_links() } else { Vec::new() };
        for link in links {
            let voter = self.peers.get(&link).and_then(Peer::member);
            let voter = voter.filter(|_| !self.order.asked.contains_key(&link));
            let question = voter.and_then(|voter| self.order.seat.question(voter, &here!(self)));
            if let Some(question) = question {
                self.order.asked.insert(link, ());
                self.send(link, Message::Slot(question));
            }
        }
        let is_stuck = !self.order.seat.has_offered(&here!(self)) && self.has_to_lead(now);
        if !is_open && !is_stuck {
            self.order.again = None;
        } else if self.order.again.is_none() {
            self.order.again = Some(now.steady + self.config.timing.ask_again * (1 << self.order.tries));
        }
    }

    /// Leaves the lead to others for a while.
    fn rest(&mut self, now: Now) {
        let [min, max] = REST;
        self.order.outbid = (self.order.outbid + 1).min(4);
        self.order.rests_until = now.steady + self.draw.between(min, max * (1 << self.order.outbid));
    }

    /// A message about slots.
    pub(super) fn take_slot(
        &mut self,
        from: PeerId,
        message: SlotMessage<Arc<Record<S>>>,
        now: Now,
    ) -> Result<(), FrameError> {
        match message {
            SlotMessage::Propose { call, hops, within_ms, value } => {
                // Whoever commits covers what is there by a few dots. While it waits, they are looked at with each input.
                let most = self.config.limits.ask_dots_max;
                if value.after.run_count() > most {
                    return Err(FrameError::too_large("ask_dots_max", most as u64));
                }
                self.check_record(&value)?;
                // A peer can pass a proposal on without having the edits that it names, so it proves no clash.
                self.check_unmade(&value, now);
                self.take_proposal(from, call, hops, within_ms, value, now);
                Ok(())
            }
            SlotMessage::Proposed { call, fate } => {
                self.take_fate(from, call, fate, now);
                Ok(())
            }
            _ if !DECIDES || self.is_sequenced() => Ok(()),
            vote => self.take_vote(from, vote, now),
        }
    }

    /// What voters say to each other. Nobody else is heard.
    fn take_vote(&mut self, from: PeerId, message: SlotMessage<Arc<Record<S>>>, now: Now) -> Result<(), FrameError> {
        let member = self.peers.get(&from).and_then(Peer::member);
        let Some(voters) = self.config.voters.as_ref().filter(|_| self.decides()) else { return Ok(()) };
        let Some(voter) = member.filter(|id| voters.contains(*id)) else { return Ok(()) };
        let hash = voters.hash();
        // It is not heard, but its link stays: ordinary edits go on.
        if message.newest_ballot().round > self.order.seat.newest().round.saturating_add(JUMP_MAX) {
            return Ok(());
        }
        match message {
            SlotMessage::Prepare { ballot, voters } if voters == hash => {
                let before = self.order.seat.vote.promised;
                let answer = self.order.seat.prepare(ballot, &here!(self));
                if self.order.seat.vote.promised != before {
                    self.write_vote(now);
                }
                self.send(from, Message::Slot(answer));
            }
            SlotMessage::Accept { ballot, voters, value } if voters == hash => {
                self.check_record(&value)?;
                self.check_named(&value, now);
                // It offers only what it could take in itself.
                let mut has = value.after.clone();
                has.union_with(&self.slots_to(value.own.first - 1));
                self.note_peer_has(from, &has, now);
                self.take_offer(from, ballot, value, now);
            }
            // It asks again, and counts the promise once it has all edits of that voter.
            SlotMessage::Promise { .. }
                if self.may_lack_edits() && self.peers.get(&from).is_some_and(|peer| !peer.is_repaired) =>
            {
                self.repair_with(from, now);
            }
            SlotMessage::Promise { ballot, promise } => {
                let Promise { at, accepted, .. } = &promise;
                let mut has = self.slots_to(*at);
                self.check_jump(&has)?;
                if let Some((_, record)) = accepted {
                    self.check_record(record)?;
                    has.union_with(&record.after);
                }
                self.note_peer_has(from, &has, now);
                self.order.seat.promised(voter, ballot, promise);
            }
            SlotMessage::Accepted { ballot, reply } => {
                match reply {
                    Reply::Outbid(_) => {
                        if self.order.seat.is_campaigning() {
                            self.rest(now);
                        }
                    }
                    Reply::Decided { at } | Reply::Accepted { at } => {
                        let has = self.slots_to(at);
                        self.check_jump(&has)?;
                        self.note_peer_has(from, &has, now);
                    }
                }
                self.order.seat.replied(voter, ballot, reply);
            }
            // A voter of another set, or one that is to be asked and not heard.
            _ => {}
        }
        self.notice_gaps(now);
        Ok(())
    }

    /// A voter offers a record for a slot. It waits here until what it was made on has arrived: whoever has accepted a
    /// record can hand on everything that it takes to have it.
    fn take_offer(&mut self, from: PeerId, ballot: Ballot, record: Arc<Record<S>>, now: Now) {
        let (at, slot) = (record.own.first - 1, self.slot());
        let lacks = missing_cause(&record, &self.received, Mode::Causal).is_some();
        if at >= slot && lacks {
            if self.order.early.as_ref().is_none_or(|(_, other, _)| *other <= ballot) {
                self.order.early = Some((from, ballot, record));
            }
            return;
        }
        let is_known = self.order.seat.vote.open(slot).is_some_and(|accepted| accepted.ballot == ballot);
        let Some(reply) = self.order.seat.accept(ballot, at, record, &here!(self)) else { return };
        if matches!(reply, Reply::Accepted { .. }) && !is_known {
            self.write_vote(now);
        }
        self.send(from, Message::Slot(SlotMessage::Accepted { ballot, reply }));
    }

    /// Whether this replica can say what the newest commit is: it votes, and has forgotten nothing.
    pub(crate) fn knows_order(&self) -> bool {
        self.votes() && !self.order.seat.vote.is_doubted && !self.is_sequenced()
    }

    /// What has to be here before somebody is told what the newest commit is, beside what is here.
    pub(super) fn open_slot(&self) -> Option<Dot> {
        let settled = self.order.seat.vote.settled_at(&here!(self));
        Dot::new(self.order.group, settled).filter(|_| settled > self.slot())
    }

    /// A link is down.
    pub(super) fn forget_in_order(&mut self, peer: PeerId) {
        self.order.asked.remove(&peer);
        self.order.proposals.forget(peer);
    }

    /// When there is something to do next. Where no majority can be reached, that is when somebody comes.
    fn next_due(&self, now: Now) -> Option<Steady> {
        let overdue = self.order.overdue.map(|(_, at)| at);
        let has_to_lead = DECIDES && self.has_to_lead(now);
        let may_lead = (has_to_lead || overdue.is_some()) && self.decides() && self.reaches_majority();
        let rest = (may_lead && has_to_lead).then_some(self.order.rests_until);
        let own = [self.order.again, overdue.filter(|_| may_lead), rest].into_iter().flatten();
        own.chain(self.proposals_due(now.steady)).filter(|due| *due > now.steady).min()
    }
}
