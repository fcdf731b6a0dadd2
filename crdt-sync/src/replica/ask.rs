//! What others are asked: whether they have an edit on disk, and what the newest edit is that they have.
//!
//! ```text
//!   acknowledge   Ask { need }          ──► voters    ◄── Answer (yes), once it is on disk there
//!   quorum        Ask { tell }          ──► voters    ◄── Answer (newest dots) of a majority: wait until all of that is here
//!   bounded       the same, of all voters: how long ago was it asked?
//! ```
//! Questions and answers name a few dots each. Edits themselves take the same way as always: by push and repair.

use core::time::Duration;

use crdt_core::{Dot, DotSet, DotStore, ReplicaId};

use super::Replica;
use super::wait::{Aim, Waiting};
use crate::peer::Peer;
use crate::{
    Achieved, Ack, Answer, Ask, Call, Durability, FrameError, Guarantees, Level, LevelError, LinkKind, Message, Mode,
    Now, Open, PeerId, Role, Standing, Steady, Ticket, Token, TokenError, Verdict,
};

/// A question of a peer waits no longer than this.
pub(super) const WITHIN_MS_MAX: u32 = 60_000;
/// So many questions of one peer wait at the same time.
pub(super) const ASKED_PER_LINK_MAX: usize = 64;
/// Steady clocks run at slightly different rates: of ten thousand seconds one is added.
const DRIFT: u32 = 10_000;
/// A wall clock that gains so much on the steady one tells that the machine slept.
const SLEPT_MS: u64 = 1_000;

/// A question of a peer that waits for the disk, or for an edit.
pub(super) struct Asked {
    pub(super) by: Steady,
    need: DotSet,
    tell: bool,
}

/// How new the data here is, compared with one voter.
#[derive(Default)]
pub(super) struct Age {
    /// All that the voter had at that time is here.
    pub(super) covered: Option<Steady>,
    /// What it had at two later times, and has not arrived. The first of them stays until it has: or an answer that comes
    /// every moment would never be reached.
    awaited: [Option<(Steady, DotSet)>; 2],
}

impl Age {
    pub(super) fn each_awaited(&self, mut each: impl FnMut(&DotSet)) {
        self.awaited.iter().flatten().for_each(|(_, frontier)| each(frontier));
    }

    /// The voter has said what it had at that time, or later.
    fn learn(&mut self, at: Steady, frontier: DotSet) {
        let place = usize::from(self.awaited[0].is_some());
        if self.awaited[place].as_ref().is_none_or(|(before, _)| *before < at) {
            self.awaited[place] = Some((at, frontier));
        }
    }

    /// Looks whether what it waits for has arrived.
    fn advance(&mut self, received: &DotSet) -> bool {
        let before = self.covered;
        for awaited in &mut self.awaited {
            if let Some((at, _)) = awaited.take_if(|(_, frontier)| frontier.is_subset(received)) {
                self.covered = self.covered.max(Some(at));
            }
        }
        if self.awaited[0].is_none() {
            self.awaited.swap(0, 1);
        }
        self.covered != before
    }
}

impl<S: DotStore> Replica<S> {
    /// Asks for a level: [`Event::Answered`](crate::Event::Answered) says when a read here has it, by `by` at the latest.
    /// Read at that moment, before the next input. The token is that of the client for whom you read, if there is one.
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
        let knows = if level.is_linearizable() { self.knows_order() } else { self.votes() };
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
    /// The record that is open is closed for it. Then it takes one round trip and a flush there, and some 60 bytes for
    /// each replica that is asked. Where very many replicas have written at the same time, the receipt names one dot that
    /// covers them all; see [`fold`](Self::fold).
    ///
    /// # Errors
    /// If it needs voters, and there are none.
    pub fn acknowledge(&mut self, dots: &DotSet, ack: Ack, by: Steady, now: Now) -> Result<Call, LevelError> {
        if matches!(ack, Ack::Majority | Ack::All) && self.config.voters.is_none() {
            return Err(LevelError::NoVoters);
        }
        self.commit(now);
        let is_long = dots.run_count() > self.config.limits.ask_dots_max;
        let need = if is_long { self.in_few_dots(dots.clone(), now) } else { dots.clone() };
        let call = self.call(need, Aim::Acked { ack, by: Vec::new() }, by, now);
        self.confirm_here(now);
        self.ask_others(call, now);
        Ok(call)
    }

    /// The fewest dots that cover everything that is here: every received edit is one of them, or a cause of one. Right
    /// after an edit it is the last dot of that edit.
    ///
    /// In other modes than [`Causal`](Mode::Causal) a dot covers nothing but itself.
    pub fn newest(&mut self) -> DotSet {
        if faulty!(self.config, VersionBeforeValue) {
            return self.frontier.clone();
        }
        // Its causes are taken when it is closed, so it will lie above all that is here now.
        match &self.open {
            Some(open) => [open.own.last_dot()].into_iter().collect(),
            None => {
                self.move_frontier();
                self.frontier.clone()
            }
        }
    }

    /// The same as [`newest`](Self::newest), if everything here may be shown without a wait for the disk.
    #[cfg(feature = "drive")]
    pub(crate) fn newest_if_durable(&self) -> Option<&DotSet> {
        let is_closed = self.open.is_none() && self.moved.tops.is_empty();
        let is_durable = !self.has_disk() || self.shown_with() <= self.disk.durable;
        (is_closed && is_durable && !self.disk.failed).then_some(&self.frontier)
    }

    /// A token for somebody who has read everything that is here. Hand it out once the ticket is
    /// [durable](crate::Event::Durable): a crash must not take back what the token says.
    ///
    /// If more replicas than [`token_dots_max`](crate::Limits::token_dots_max) have written at the same time, it makes an
    /// edit that changes nothing, whose one dot covers them all; see [`fold`](Self::fold).
    ///
    /// # Errors
    /// In other modes than [`Causal`](Mode::Causal), where a few dots do not say what is here.
    pub fn token(&mut self, now: Now) -> Result<(Token, Ticket), LevelError> {
        self.check_level(&Level::session())?;
        let token = Token::of(self.config.scope, &self.newest(), &DotSet::new());
        Ok((self.shorten(token, now), self.shown_with()))
    }

    /// The same token in few dots, if they are many: one edit covers all that is here. That is made seldom, but always
    /// where the token would be longer than anybody reads.
    pub(crate) fn shorten(&mut self, token: Token, now: Now) -> Token {
        let count = |dots: &DotSet| dots.intersection(&self.received).run_count();
        let most = count(token.reads()).max(count(token.writes()));
        let is_due = most > self.config.limits.token_dots_max && now.steady >= self.due.fold;
        if most < 2 || !is_due && token.encode().len() <= Token::BYTES_MAX {
            return token;
        }
        let Ok((dot, _)) = self.fold(now) else { return token };
        self.due.fold = now.steady + self.config.timing.fold_every_min;
        let cover = |dots: &DotSet| {
            let mut few = dots.difference(&self.received);
            if few != *dots {
                few.insert(dot);
            }
            few
        };
        Token::of(token.scope(), &cover(token.reads()), &cover(token.writes()))
    }

    /// The ticket that has to be durable before anything of the present state is shown outside of this process. It is
    /// that of all edits so far, made here or elsewhere.
    #[must_use]
    pub fn shown_with(&self) -> Ticket {
        if faulty!(self.config, TokenBeforeDisk) { self.disk.durable } else { self.ticket_so_far() }
    }

    /// Whether a token may be used here.
    ///
    /// # Errors
    /// If it is about another scope, or names what cannot exist.
    pub fn check_token(&self, token: &Token) -> Result<(), TokenError> {
        let (expected, found) = (self.config.scope, token.scope());
        if expected != found {
            return Err(TokenError::OtherScope { expected, found });
        }
        self.check_jump(&token.dots()).map_err(|_| TokenError::Corrupt)
    }

    /// One dot instead of these, if they are many and all of them are here.
    pub(crate) fn in_few_dots(&mut self, dots: DotSet, now: Now) -> DotSet {
        let (count, limits) = (dots.run_count(), &self.config.limits);
        // Where many replicas fold at once, their dots are many again: not at once.
        let may = now.steady >= self.due.fold || count > limits.ask_dots_max;
        if count <= limits.token_dots_max || !may || !dots.is_subset(&self.received) {
            return dots;
        }
        let Ok((dot, _)) = self.fold(now) else { return dots };
        self.due.fold = now.steady + self.config.timing.fold_every_min;
        [dot].into_iter().collect()
    }

    /// What a read gets at this moment, for the client with this token. Asks nobody.
    #[must_use]
    pub fn achieved(&self, token: Option<&Token>, now: Now) -> Achieved {
        let is_here = |dots: Option<&DotSet>| {
            let inclusion = self.config.mode == Mode::Causal && dots.is_none_or(|dots| dots.is_subset(&self.received));
            inclusion || faulty!(self.config, AchievedIsAsked)
        };
        let (reads, writes) = (is_here(token.map(Token::reads)), is_here(token.map(Token::writes)));
        // What has not reached the frontier yet has reached nobody else, either.
        let is_closed = self.open.is_none() && self.moved.tops.is_empty() && self.config.mode == Mode::Causal;
        let has = |known: &DotSet| self.frontier.is_subset(known);
        let committed = || {
            let voters = self.config.voters.as_ref()?;
            let others = self.active().filter(|(id, known)| voters.contains(*id) && !self.is_me(*id) && has(known));
            let me = usize::from(self.votes() && has(&self.disk.received));
            Some(others.count() + me >= voters.majority())
        };
        Achieved {
            guarantees: Guarantees {
                read_your_writes: writes,
                monotonic_reads: reads,
                monotonic_writes: writes,
                writes_follow_reads: reads,
            },
            age: self.age(now),
            quorum: Vec::new(),
            linearizable: false,
            committed: is_closed && committed().unwrap_or(false),
            stable: is_closed && self.all_have(&self.frontier),
        }
    }

    /// Whether others keep the data, and all of them have these on disk. Who is linked and has not caught up yet lacks some,
    /// as far as anybody knows.
    pub(super) fn all_have(&self, dots: &DotSet) -> bool {
        let lacks = |replica| matches!(self.standing(replica), Some(Standing::Joining | Standing::Dormant));
        dots.is_subset(self.stable()) && self.active().next().is_some() && !self.linked_replicas().any(lacks)
    }

    pub(crate) fn check_level(&self, level: &Level) -> Result<(), LevelError> {
        if level.needs_voters() && self.config.voters.is_none() {
            return Err(LevelError::NoVoters);
        }
        let is_ordered = self.config.mode == Mode::Causal || *level == Level::eventual();
        if is_ordered { Ok(()) } else { Err(LevelError::NeedsCausal) }
    }

    /// Whether this replica has a vote. One whose identity is in doubt may have forgotten what it acknowledged.
    #[must_use]
    pub fn votes(&self) -> bool {
        let is_voter = self.config.voters.as_ref().is_some_and(|voters| voters.contains(self.id()));
        is_voter && may_vote(&self.config) && !self.frozen && !self.disk.failed
    }

    /// Whether this is the replica that speaks, and has its vote.
    pub(super) fn is_me(&self, voter: ReplicaId) -> bool {
        voter == self.id() && self.votes()
    }

    pub(super) fn majority(&self) -> usize {
        self.config.voters.as_ref().map_or(usize::MAX, crate::Voters::majority)
    }

    /// How old the data here may be: everything that any voter had so long ago is here. None if a voter was never heard.
    pub(super) fn age(&self, now: Now) -> Option<Duration> {
        let (_, age) = self.oldest(now)?;
        age
    }

    /// The voter that was silent for the longest time, and since when; none without voters.
    pub(super) fn oldest(&self, now: Now) -> Option<(ReplicaId, Option<Duration>)> {
        let slept = self.has_slept(now);
        let ages = self.config.voters.as_ref()?.ids().iter().map(|voter| {
            let age = if self.is_me(*voter) {
                Some(Duration::ZERO)
            } else {
                let covered = self.calls.ages.get(voter).and_then(|age| age.covered).filter(|_| !slept);
                // A millisecond may have begun before the one reading, and end after the other.
                covered.map(|at| now.steady - at).map(|age| age + age / DRIFT + Duration::from_millis(1))
            };
            (*voter, age)
        });
        let heard = ages.filter(|(_, age)| age.is_some() || !faulty!(self.config, SilentVoterSkipped));
        // Never is older than any time.
        heard.max_by_key(|(_, age)| (age.is_none(), *age))
    }

    /// Whether the machine has slept and nobody has noticed yet. Many steady clocks stand still then.
    fn has_slept(&self, now: Now) -> bool {
        self.calls.wall_ahead.is_some_and(|before| wall_ahead(now).saturating_sub(before) > SLEPT_MS)
    }

    /// Forgets all ages if the machine has slept: nobody knows how much older they are. A wall clock that was set forward
    /// looks the same, and costs one more question.
    pub(super) fn notice_sleep(&mut self, now: Now) {
        let (slept, calls) = (self.has_slept(now), &mut self.calls);
        let before = calls.wall_ahead.filter(|_| !slept);
        calls.wall_ahead = Some(before.map_or(wall_ahead(now), |before| before.min(wall_ahead(now))));
        if slept {
            calls.ages.clear();
            (calls.round, calls.fresh_due, calls.covered) = (None, None, None);
            calls.waiting.retain(|_, waiting| !matches!(waiting.aim, Aim::Fresh { .. }));
            calls.waiting.values_mut().for_each(|waiting| waiting.asked = None);
            calls.wake_at(now.steady);
        }
    }

    /// Notes which of the voters' edits have arrived, and wakes those who wait for that.
    pub(super) fn look_at_ages(&mut self) {
        let mut moved = false;
        for age in self.calls.ages.values_mut().filter(|age| age.awaited[0].is_some()) {
            moved |= age.advance(&self.received);
        }
        if !moved {
            return;
        }
        // The data is as old as the slowest voter says: what the others say helps nobody.
        let voters = self.config.voters.iter().flat_map(|voters| voters.ids()).filter(|voter| !self.is_me(**voter));
        let covered = voters.map(|voter| self.calls.ages.get(voter).and_then(|age| age.covered)).min().flatten();
        if core::mem::replace(&mut self.calls.covered, covered) < covered {
            let waiting = self.calls.waiting.iter().filter(|(_, waiting)| is_bounded(waiting));
            self.calls.woken.extend(waiting.map(|(call, _)| *call));
        }
    }

    /// Asks all voters what they have, for somebody who reads. Whoever comes while they are being asked waits for the same
    /// answers: with a voter that is dead, each reader would else cost a round.
    fn ask_for_ages(&mut self, now: Now) {
        let is_open = |(asked, call): (Steady, Call)| {
            now.steady < asked + self.config.timing.ask_again && self.calls.waiting.contains_key(&call)
        };
        if self.calls.round.is_some_and(is_open) {
            self.calls.came_late = true;
        } else {
            self.begin_round(now);
        }
    }

    fn begin_round(&mut self, now: Now) {
        if self.calls.round.is_some_and(|(asked, _)| asked == now.steady) {
            return;
        }
        let by = now.steady + 8 * self.config.timing.ask_again;
        let call = self.call(DotSet::new(), Aim::Fresh { heard: Vec::new() }, by, now);
        self.calls.round = Some((now.steady, call));
        self.calls.came_late = false;
        self.ask_others(call, now);
    }

    /// Asks once more when a round is over whose answers were too old for somebody who came after it had begun.
    pub(super) fn ask_for_latecomers(&mut self, now: Now) {
        let is_over = |(_, call)| !self.calls.waiting.contains_key(&call);
        if self.calls.came_late && self.calls.round.is_some_and(is_over) {
            self.calls.came_late = false;
            if self.calls.waiting.values().any(|waiting| is_bounded(waiting)) {
                self.begin_round(now);
            }
        }
    }

    /// Asks voters before anybody wants to know, if the configuration says so.
    pub(super) fn keep_fresh(&mut self, now: Now) {
        let Some(most) = self.config.keep_fresh.filter(|_| self.config.voters.is_some()) else { return };
        if self.calls.fresh_due.is_some_and(|due| due > now.steady) {
            return;
        }
        // Twice in that time, so that one answer may be lost; and not all replicas in step.
        let wait = self.draw.between(most * 9 / 20, most * 11 / 20).max(Duration::from_millis(1));
        self.calls.fresh_due = Some(now.steady + wait);
        self.calls.wake_at(now.steady + wait);
        self.begin_round(now);
    }

    /// Puts a call's question to everybody whom it is for, and who was not asked yet.
    pub(super) fn ask_others(&mut self, call: Call, now: Now) {
        let Some(waiting) = self.calls.waiting.get(&call) else { return };
        let Some(to_voters) = asks_voters(waiting) else { return };
        let is_acked = matches!(waiting.aim, Aim::Acked { .. });
        let to_voters = to_voters && !faulty!(self.config, NonVoterCounted);
        let passed = if let Aim::PassedOn(passed) = &waiting.aim { Some(passed) } else { None };
        let voters = self.config.voters.as_ref().filter(|_| to_voters && passed.is_none());
        let far = voters.map_or_else(Vec::new, |voters| self.far_voters(voters));
        let is_asked = |peer: &Peer| match (&peer.open, passed, voters) {
            (Some(open), ..) if open.features & Open::ASKS == 0 => false,
            (Some(open), Some(passed), _) => passed.to.contains(&open.replica),
            (Some(open), _, Some(voters)) => voters.contains(open.replica) || peer.is_home && !far.is_empty(),
            _ => peer.member().is_some(),
        };
        let links = self.partners(|link, peer| is_asked(peer) && !waiting.told.contains_key(&link));
        let within = u32::try_from((waiting.by - now.steady).as_millis()).unwrap_or(u32::MAX);
        let ask = Ask {
            call: call.0,
            voters: voters.map(crate::Voters::hash),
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
        let calls: Vec<Call> = self.calls.waiting.iter().map(|(call, _)| *call).collect();
        calls.into_iter().for_each(|call| self.ask_others(call, now));
    }

    /// A question of a peer.
    pub(super) fn take_ask(&mut self, from: PeerId, ask: Ask, now: Now) -> Result<(), FrameError> {
        self.check_jump(&ask.need)?;
        if !ask.pass_to.is_empty() {
            self.ask_for_peer(from, &ask, now);
        }
        let other = |hash| self.config.voters.as_ref().is_some_and(|voters| voters.hash() != hash);
        let refusal = match ask.voters {
            Some(hash) if other(hash) => Some(Verdict::OtherVoters),
            Some(_) if !self.votes() || ask.slot && !self.knows_order() => Some(Verdict::NoVote),
            // Nothing that it has outlasts it.
            None if !self.has_disk() && !ask.need.is_empty() => Some(Verdict::NoVote),
            _ => None,
        };
        if let Some(verdict) = refusal {
            // Those to whom it is passed on may say yes.
            if ask.pass_to.is_empty() {
                self.send(from, Message::Answer(Answer { call: ask.call, of: None, verdict, frontier: DotSet::new() }));
            }
            return Ok(());
        }
        let within = Duration::from_millis(ask.within_ms.min(WITHIN_MS_MAX).into());
        let mut asked = Asked { by: now.steady + within, need: ask.need.clone(), tell: ask.tell };
        // Nobody can send that yet, so it is no gap.
        asked.need.extend(self.open_slot().filter(|_| ask.slot));
        if self.has_on_disk(&asked.need) {
            self.answer_peer(from, ask.call, &asked, now);
            return Ok(());
        }
        // What a reader names will not come from it.
        if !self.peers.get(&from).is_some_and(|peer| peer.only_reads) {
            self.check_identity(&ask.need, now);
            self.gaps.heard.union_with(&ask.need);
            self.notice_gaps(now);
        }
        let (all, of_link) = (&self.calls.asked, |key: &(PeerId, u64)| key.0 == from);
        let is_full = all.len() >= self.config.limits.calls_max
            || all.iter().filter(|(key, _)| of_link(key)).count() >= ASKED_PER_LINK_MAX;
        if is_full && !all.contains_key(&(from, ask.call)) {
            let frontier = DotSet::new();
            self.send(from, Message::Answer(Answer { call: ask.call, of: None, verdict: Verdict::Busy, frontier }));
            return Ok(());
        }
        self.calls.wake_at(asked.by);
        self.calls.asked.insert((from, ask.call), asked);
        Ok(())
    }

    fn has_on_disk(&self, need: &DotSet) -> bool {
        let here = if faulty!(self.config, AnsweredBeforeDisk) { &self.received } else { &self.disk.received };
        need.is_subset(here)
    }

    fn answer_peer(&mut self, to: PeerId, call: u64, asked: &Asked, now: Now) {
        let mut frontier = DotSet::new();
        if asked.tell {
            // What is in the open record is acknowledged to nobody.
            self.move_frontier();
            frontier = self.in_few_dots(self.frontier.clone(), now);
        }
        let fits = frontier.run_count() <= self.config.limits.ask_dots_max;
        let (verdict, frontier) = if fits { (Verdict::Yes, frontier) } else { (Verdict::Busy, DotSet::new()) };
        self.send(to, Message::Answer(Answer { call, of: None, verdict, frontier }));
    }

    /// Answers what waited for the disk: questions of peers, and one's own vote.
    pub(super) fn confirm_here(&mut self, now: Now) {
        let there: Vec<(PeerId, u64)> = {
            let ready = self.calls.asked.iter().filter(|(_, asked)| self.has_on_disk(&asked.need));
            ready.map(|(key, _)| *key).collect()
        };
        for (from, call) in there {
            if let Some(asked) = self.calls.asked.remove(&(from, call)) {
                self.answer_peer(from, call, &asked, now);
            }
        }
        if !self.votes() {
            return;
        }
        let me = self.id();
        let mut voted = Vec::new();
        for (call, waiting) in self.calls.waiting.iter_mut() {
            let Aim::Acked { ack: Ack::Majority | Ack::All, by } = &mut waiting.aim else { continue };
            if !by.contains(&me) && waiting.need.is_subset(&self.disk.received) {
                by.push(me);
                voted.push(*call);
            }
        }
        voted.into_iter().for_each(|call| self.look_at(call, now));
    }

    /// Tells peers whose time is over that it is.
    pub(super) fn answer_late(&mut self, now: Now) {
        let late = self.calls.asked.iter().filter(|(_, asked)| asked.by <= now.steady);
        let late: Vec<(PeerId, u64)> = late.map(|(key, _)| *key).collect();
        for (from, call) in late {
            self.calls.asked.remove(&(from, call));
            self.send(
                from,
                Message::Answer(Answer { call, of: None, verdict: Verdict::Late, frontier: DotSet::new() }),
            );
        }
    }

    /// A link is down: nobody waits there for an answer. What a voter said last may be lost with it, so it is not asked for
    /// any longer; when the voter comes back, it says so again.
    pub(super) fn forget_asked(&mut self, peer: PeerId, replica: Option<ReplicaId>) {
        if replica.is_some() {
            let linked: Vec<ReplicaId> = self.linked_replicas().collect();
            // Those that were heard through a home were not linked, either.
            let gone = self.calls.ages.iter_mut().filter(|(voter, _)| !linked.contains(voter));
            gone.for_each(|(_, age)| age.awaited = Default::default());
        }
        self.stop_passing(peer);
        self.calls.wake_active();
        self.calls.asked.retain(|(from, _), _| *from != peer);
        self.calls.waiting.values_mut().for_each(|waiting| _ = waiting.told.remove(&peer));
    }

    /// The answer of a peer. One to a call that has ended says nothing any more.
    pub(super) fn take_answer(&mut self, from: PeerId, answer: Answer, now: Now) -> Result<(), FrameError> {
        self.check_jump(&answer.frontier)?;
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

/// Whether a call waits for newer data.
fn is_bounded(waiting: &Waiting) -> bool {
    matches!(waiting.aim, Aim::Read { level, .. } if level.age().is_some())
}

fn wall_ahead(now: Now) -> u64 {
    now.wall.0.saturating_sub(now.steady.0)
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

/// Whether what this replica acknowledges stays.
pub(super) fn may_vote(config: &crate::Config) -> bool {
    config.durability == Durability::Strict && config.role == Role::Replica && config.mode == Mode::Causal
}

/// One dot in place of many.
impl<S: DotStore> Replica<S> {
    /// Makes an edit that changes nothing. Its dot covers everything that is here: whoever has that dot has all the rest.
    /// It is written and sent like any other edit, in some 20 bytes.
    ///
    /// # Errors
    /// As [`edit`](Self::edit).
    pub fn fold(&mut self, now: Now) -> Result<(Dot, Ticket), crate::EditError> {
        self.check_editable()?;
        let own = self.mark(now);
        let delta = crdt_core::Delta::retiring(own.to_dot_set(), DotSet::new());
        self.write_record(own, crate::Payload::Edit(delta), now);
        self.commit(now);
        Ok((own.last_dot(), self.disk.last))
    }
}
