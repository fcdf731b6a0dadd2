//! What others are asked: whether they have an edit on disk, and what the newest edit is that they have.
//!
//! ```text
//!   acknowledge   Ask { need }          ──► voters    ◄── Answer (yes), once it is on disk there
//!   quorum        Ask { tell }          ──► voters    ◄── Answer (newest dots) of a majority: wait until all of that is here
//!   bounded       the same, of all voters: how long ago was it asked?
//! ```
//! Questions and answers name a few dots each. Edits themselves take the same way as always: by push and repair.

use crdt_core::small::Nested as _;
use crdt_core::{DotSet, DotStore, ReplicaId};

use super::Replica;
use super::age::{Age, is_bounded};
use super::answer::WITHIN_MS_MAX;
use super::wait::{Aim, Waiting};
use crate::peer::{Peer, Rank};
use crate::{
    Ack, Answer, Ask, Call, FrameError, Guarantees, Level, LevelError, LinkKind, Message, Now, Open, PeerId, Steady,
    Token, Verdict,
};

impl<S: DotStore> Replica<S> {
    /// Requests a consistency level. [`Event::Answered`](crate::Event::Answered) reports when a read here meets the
    /// level. The event arrives no later than `by`. Read at that moment, before the next input. The token is that of
    /// the client for whom you read, if there is one.
    ///
    /// If the level is [committed](Level::committed) or [stable](Level::stable), what was read must be confirmed before it
    /// is shown: [`acknowledge`](Self::acknowledge) the [`newest`](Self::newest) dots after the read.
    ///
    /// Costs nothing if the level is met already. Otherwise one round trip to each voter, some 70 bytes.
    ///
    /// # Errors
    /// If this replica can never answer at that level.
    pub fn ask(&mut self, level: &Level, token: Option<&Token>, by: Steady, now: Now) -> Result<Call, LevelError> {
        self.check_level(level)?;
        let mut need = DotSet::new();
        let Guarantees { read_your_writes, monotonic_reads, monotonic_writes, writes_follow_reads } =
            level.guarantees();
        if let Some(token) = token {
            // An edit may follow the read.
            let parts = [
                (read_your_writes || monotonic_writes, token.writes()),
                (monotonic_reads || writes_follow_reads, token.reads()),
            ];
            parts.into_iter().filter(|(wanted, _)| *wanted).for_each(|(_, dots)| _ = need.union_with(dots));
        }
        let knows = if level.is_linearizable() { self.knows_order() } else { self.knows_edits() };
        let heard = if knows { vec![self.id()] } else { Vec::new() };
        need.extend(self.open_slot().filter(|_| knows && level.is_linearizable()));
        let aim = Aim::Read { level: *level, token: token.cloned(), heard };
        let call = self.call(need, aim, by, now);
        if self.calls.waiting.contains_key(&call) {
            if level.age().is_some() {
                self.ask_for_ages(now);
                self.repeat(call, now);
            }
            self.ask_others(call, now);
        }
        Ok(call)
    }

    /// Asks others to confirm that they have these dots on disk, and so everything that the edits were based on.
    /// [`Event::Answered`](crate::Event::Answered) brings the [`Receipt`](crate::Receipt), by `by` at the latest. Right
    /// after an edit, [`newest`](Self::newest) is the dot to ask for.
    ///
    /// The replica first closes the open record. The call then takes one round trip, a flush at the other replicas, and
    /// about 60 bytes for each replica that is asked. Where very many replicas have written at the same time, the
    /// receipt names one dot that covers them all; see [`fold`](Self::fold).
    ///
    /// # Errors
    /// If it needs voters, and there are none.
    pub fn acknowledge(&mut self, dots: &DotSet, ack: Ack, by: Steady, now: Now) -> Result<Call, LevelError> {
        if matches!(ack, Ack::Majority | Ack::All) && self.config.voters.is_none() {
            return Err(LevelError::NoVoters);
        }
        self.commit(now);
        let dots = &self.with_reissued(dots.clone());
        let is_long = dots.run_count() > self.config.limits.ask_dots_max;
        let need = if is_long { self.in_few_dots(dots.clone(), now) } else { dots.clone() };
        let call = self.call(need, Aim::Acked { ack, by: Vec::new() }, by, now);
        self.confirm_here(now);
        self.ask_others(call, now);
        Ok(call)
    }

    /// Puts a call's question to everybody whom it is for, and who was not asked yet.
    pub(super) fn ask_others(&mut self, call: Call, now: Now) {
        let Some(waiting) = self.calls.waiting.get(&call) else { return };
        let Some(to_voters) = asks_voters(waiting) else { return };
        let is_acked = matches!(waiting.aim, Aim::Acked { .. });
        let to_voters = to_voters && !faulty!(self.config, NonVoterCounted);
        let passed = if let Aim::PassedOn(passed) = &waiting.aim { Some(passed) } else { None };
        let voters = self.config.voters.as_ref().filter(|_| to_voters && passed.is_none());
        if voters.is_some() && self.is_sealed() {
            // The end of the change asks again.
            return;
        }
        let far = voters.map_or_else(Vec::new, |voters| self.far_voters(voters));
        let is_asked = |peer: &Peer| match (&peer.open, passed, voters) {
            (Some(open), ..) if open.features & Open::ASKS == 0 => false,
            (Some(open), Some(passed), _) => passed.to.contains(&open.replica) && peer.rank == Rank::Server,
            (Some(open), _, Some(voters)) => voters.contains(open.replica) || peer.is_home && !far.is_empty(),
            _ => peer.member().is_some(),
        };
        let links = self.partners(|link, peer| is_asked(peer) && !waiting.told.contains_key(&link));
        let within = u32::try_from((waiting.by - now.steady).as_millis()).unwrap_or(u32::MAX);
        let ask = Ask {
            call: call.0,
            voters: voters.and(self.electorate()).map(crate::Electorate::stamp),
            within_ms: within.min(WITHIN_MS_MAX),
            need: if is_acked { waiting.need.clone() } else { DotSet::new() },
            tell: !is_acked,
            slot: matches!(waiting.aim, Aim::Read { level, .. } if level.is_linearizable()),
            pass_to: Vec::new(),
        };
        let ask = match passed {
            Some(passed) => Ask { call: ask.call, within_ms: ask.within_ms, ..passed.ask.clone() },
            None => ask,
        };
        self.repeat(call, now);
        // Where it names more than is here, it may be what a client made up, and the ids in it those of others.
        if !ask.need.is_subset(&self.received) {
            return;
        }
        // A peer may have other edits under dots that can still be issued again, and would say yes.
        if self.reissuable().runs().any(|(id, first, _)| ask.need.last(id) >= first) {
            return;
        }
        if let Some(waiting) = self.calls.waiting.get_mut(&call) {
            links.iter().for_each(|link| waiting.told.insert(*link, false));
        }
        for link in links {
            let is_home = self.peers.get(&link).is_some_and(|peer| peer.is_home);
            let pass_to = if is_home { far.clone() } else { Vec::new() };
            self.send(link, Message::Ask(Ask { pass_to, ..ask.clone() }));
            if faulty!(self.config, AckIsSent) && is_acked {
                let _ = self.take_answer(
                    link,
                    Answer { call: call.0, of: None, verdict: Verdict::Yes, frontier: DotSet::new() },
                    now,
                );
            }
        }
    }

    /// Asks again where a question or its answer may have been lost, or was answered with no; and whoever has come since.
    pub(super) fn ask_again(&mut self, call: Call, now: Now) {
        let Some(waiting) = self.calls.waiting.get_mut(&call) else { return };
        if waiting.again.is_none_or(|again| again > now.steady) {
            return;
        }
        let peers = &self.peers;
        let is_sure = |link: &PeerId| peers.get(link).is_some_and(|peer| peer.kind == LinkKind::Stream);
        waiting.told.retain(|link, helped| *helped || is_sure(link));
        waiting.again = None;
        if is_bounded(waiting) {
            self.ask_for_ages(now);
            self.repeat(call, now);
        }
        self.ask_others(call, now);
    }

    /// Has a call asked again after a while.
    fn repeat(&mut self, call: Call, now: Now) {
        let again = now.steady + self.config.timing.ask_again;
        if let Some(waiting) = self.calls.waiting.get_mut(&call) {
            waiting.again = Some(again);
            self.calls.wake_at(again);
        }
    }

    /// Somebody has introduced itself: what waits is asked of it, too.
    pub(super) fn ask_newcomer(&mut self, link: PeerId, now: Now) {
        // It may have been asked under an id without a vote, and a home does not say no for itself.
        for waiting in self.calls.waiting.values_mut() {
            waiting.told.retain(|told, helped| *helped || *told != link);
        }
        let calls: Vec<Call> = self.calls.waiting.iter().map(|(call, _)| *call).into_vec();
        calls.into_iter().for_each(|call| self.ask_others(call, now));
    }

    /// A link is down: nobody waits there for an answer. What a voter said last may be lost with it, so it is not asked for
    /// any longer; when the voter comes back, it says so again.
    pub(super) fn forget_asked(&mut self, peer: PeerId, replica: Option<ReplicaId>) {
        if replica.is_some() {
            let linked: Vec<ReplicaId> = self.linked_replicas().into_vec();
            // Those that were heard through a home were not linked, either.
            let gone = self.calls.ages.iter_mut().filter(|(voter, _)| !linked.contains(voter));
            gone.for_each(|(_, age)| age.give_up());
        }
        self.stop_passing(peer);
        self.calls.wake_active();
        self.calls.asked.retain(|(from, _), _| *from != peer);
        self.calls.waiting.values_mut().for_each(|waiting| _ = waiting.told.remove(&peer));
    }

    /// The answer of a peer. One to a call that has ended says nothing any more.
    pub(super) fn take_answer(&mut self, from: PeerId, answer: Answer, now: Now) -> Result<(), FrameError> {
        self.check_jump(&answer.frontier)?;
        if crate::strong::DECIDES {
            self.take_handover(from, &answer, now);
        }
        let Some(peer) = self.peers.get(&from) else { return Ok(()) };
        let sender = peer.open.as_ref().map(|open| open.replica);
        let speaker = if answer.of.is_some() { answer.of.filter(|_| peer.is_home) } else { sender };
        let Some(replica) = speaker else { return Ok(()) };
        let is_voter = self.config.voters.as_ref().is_some_and(|voters| voters.contains(replica));
        let counts = is_voter || faulty!(self.config, NonVoterCounted);
        let (call, majority) = (Call(answer.call), self.majority());
        let first_only = faulty!(self.config, FirstAnswerOnly);
        let from_arrival = faulty!(self.config, AgeFromAnswer);
        let Some(waiting) = self.calls.waiting.get_mut(&call) else { return Ok(()) };
        // A no is no answer: it is asked again after a while.
        if answer.verdict != Verdict::Yes {
            waiting.told.remove(&from);
            return Ok(());
        }
        // What a home passes on counts also where it has said no for itself.
        if answer.of.is_none() {
            let Some(helped) = waiting.told.get_mut(&from).filter(|helped| !**helped) else { return Ok(()) };
            *helped = true;
        }
        let asked = if from_arrival { Some(now.steady) } else { waiting.asked };
        let (mut is_told, mut passed_on) = (!matches!(waiting.aim, Aim::Acked { .. }), None);
        match &mut waiting.aim {
            Aim::Acked { ack, by } => {
                if !by.contains(&replica) && (counts || matches!(ack, Ack::Peers(_))) {
                    by.push(replica);
                }
            }
            Aim::Read { heard, .. } => {
                // Who answers after a majority has, says more than was asked for.
                if counts && heard.len() < majority && !heard.contains(&replica) {
                    heard.push(replica);
                    if !first_only || waiting.need.is_empty() {
                        waiting.need.union_with(&answer.frontier);
                    }
                }
            }
            Aim::Fresh { heard } => {
                if !heard.contains(&replica) {
                    heard.push(replica);
                }
            }
            Aim::PassedOn(passed) => {
                is_told = passed.ask.tell;
                passed_on = Some(passed.answered(replica, &answer));
            }
            Aim::Time => {}
        }
        if let Some((to, answer)) = passed_on {
            self.send(to, Message::Answer(answer));
        }
        if is_told {
            self.check_identity(&answer.frontier, now);
            if let Some(asked) = asked.filter(|_| is_voter) {
                self.calls.ages.get_or_insert_with(replica, Age::default).learn(asked, answer.frontier.clone());
            }
            if answer.of.is_none() {
                self.note_peer_has(from, &answer.frontier, now);
            }
            self.notice_gaps(now);
        }
        self.calls.woken.push(call);
        Ok(())
    }
}

/// Whether a call asks voters, or anybody; none if it asks nobody.
fn asks_voters(waiting: &Waiting) -> Option<bool> {
    match &waiting.aim {
        Aim::Acked { ack: Ack::Majority | Ack::All, .. } | Aim::Fresh { .. } | Aim::PassedOn(_) => Some(true),
        Aim::Acked { ack: Ack::Peers(_), .. } => Some(false),
        Aim::Acked { ack: Ack::Active, .. } | Aim::Time => None,
        Aim::Read { level, .. } => level.asks_quorum().then_some(true),
    }
}
