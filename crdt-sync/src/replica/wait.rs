//! Calls that wait: for edits to arrive, for others to answer, and for their deadline.
//!
//! ```text
//!   wait_for, ask, acknowledge ──► waiting ──► Event::Answered, once, by the deadline at the latest
//!                                    ▲
//!         an edit arrives ───────────┤   by the dot that is watched for it
//!         another replica answers ───┤   (ask.rs)
//!         the disk has flushed ──────┘
//! ```
//! What is missing for a call is a gap like any other: it is asked for, of one replica after the other (timers.rs).

use crdt_core::small::Nested as _;
use crdt_core::small::Sort as _;
use crdt_core::{Dot, DotSet, DotStore, ReplicaId};

use super::Replica;
use super::age::Age;
use super::answer::Asked;
use super::pass::PassedOn;
use crate::few::Few;
use crate::{Achieved, Ack, Call, Config, Event, Level, Now, Outcome, PeerId, Receipt, Steady, Token};

/// All questions that have no answer yet: those of the application, and those of peers.
#[derive(Default)]
pub(super) struct Calls {
    /// The number of the next call.
    next: u64,
    pub(super) waiting: Few<Call, Box<Waiting>>,
    /// For each call that lacks edits one dot of them, so that what arrives finds its calls without a look at all.
    watched: Few<(Dot, Call), ()>,
    /// Calls for which something has come since they were last looked at.
    pub(super) woken: Vec<Call>,
    /// Nothing is due before.
    pub(super) due: Option<Steady>,
    /// What each voter said last.
    pub(super) ages: Few<ReplicaId, Age>,
    /// Questions of peers.
    pub(super) asked: Few<(PeerId, u64), Asked>,
    /// When voters are asked next without a reader who waits for it.
    pub(super) fresh_due: Option<Steady>,
    /// When they were last asked for that, and by which call.
    pub(super) round: Option<(Steady, Call)>,
    /// Somebody came during that round who may need a newer one.
    pub(super) came_late: bool,
    /// All that every other voter had at that time is here.
    pub(super) covered: Option<Steady>,
    /// By how many milliseconds the wall clock was ahead of the steady one, at the least; see `notice_sleep`.
    pub(super) wall_ahead: Option<u64>,
}

pub(super) struct Waiting {
    /// What is answered was true then; none if the machine has slept since.
    pub(super) asked: Option<Steady>,
    pub(super) by: Steady,
    /// When others are asked again.
    pub(super) again: Option<Steady>,
    /// Dots that have to be here; for an acknowledgement, elsewhere.
    pub(super) need: DotSet,
    pub(super) aim: Aim,
    /// The links on which it was asked, and whether that was of use.
    pub(super) told: Few<PeerId, bool>,
    watched: Option<Dot>,
}

/// When a call has its answer.
pub(super) enum Aim {
    /// All that is needed is here, and the level is met, but for what is confirmed after the read.
    Read { level: Level, token: Option<Token>, heard: Vec<ReplicaId> },
    /// Enough others have it.
    Acked { ack: Ack, by: Vec<ReplicaId> },
    /// All voters have said what they have. Nobody waits for that by itself.
    Fresh { heard: Vec<ReplicaId> },
    /// Voters have answered a question that a peer has passed to this replica for them.
    PassedOn(PassedOn),
    /// Its time has come.
    #[cfg_attr(not(feature = "drive"), allow(dead_code, reason = "only nodes wait for nothing else"))]
    Time,
}

impl Calls {
    /// Each run of a replica starts its numbers at another place. Otherwise an answer to the run before, such as a late
    /// datagram, would confirm a new call.
    pub(super) fn new(config: &Config, instance: u64, now: Steady) -> Self {
        // 26 random bits, in a number that takes four bytes in a frame.
        let next = 1 << 27 | instance >> 38;
        Self { next, due: config.keep_fresh.map(|_| now), ..Self::default() }
    }

    /// A name that no other call and no proposal has.
    pub(super) fn next_call(&mut self) -> Call {
        self.next += 1;
        Call(self.next - 1)
    }

    /// The name that the next call gets.
    pub(super) fn upcoming(&self) -> Call {
        Call(self.next)
    }

    /// Dots that calls lack, or have: the caller knows.
    pub(super) fn needs(&self) -> DotSet {
        let mut needs = DotSet::new();
        for waiting in self.waiting.values().filter(|waiting| matches!(waiting.aim, Aim::Read { .. })) {
            needs.union_with(&waiting.need);
        }
        self.ages.values().for_each(|age| {
            age.each_awaited(|frontier| {
                needs.union_with(frontier);
            })
        });
        needs
    }

    /// Edits have arrived.
    pub(super) fn arrived(&mut self, dots: &DotSet) {
        if self.watched.len() == 0 {
            return;
        }
        for (replica, first, last) in dots.runs() {
            let (Some(first), Some(last)) = (Dot::new(replica, first), Dot::new(replica, last)) else { continue };
            let found = self.watched.range(&(first, Call(0)), &(last, Call(u64::MAX)));
            self.woken.extend(found.iter().map(|((_, call), ())| *call));
        }
    }

    fn watch(&mut self, call: Call, waiting: &mut Waiting, dot: Option<Dot>) {
        if waiting.watched == dot {
            return;
        }
        if let Some(before) = waiting.watched.take() {
            self.watched.remove(&(before, call));
        }
        if let Some(dot) = dot {
            self.watched.insert((dot, call), ());
        }
        waiting.watched = dot;
    }

    /// More is stable than before, or others count.
    pub(super) fn wake_active(&mut self) {
        let active = |aim: &Aim| matches!(aim, Aim::Acked { ack: Ack::Active, .. });
        let waiting = self.waiting.iter().filter(|(_, waiting)| active(&waiting.aim));
        self.woken.extend(waiting.map(|(call, _)| *call));
    }

    /// The dots of own edits are final now, so peers can be asked for them at once.
    pub(super) fn ask_for_acknowledgements(&mut self) {
        for waiting in self.waiting.values_mut().filter(|waiting| matches!(waiting.aim, Aim::Acked { .. })) {
            (waiting.again, self.due) = (Some(Steady(0)), Some(Steady(0)));
        }
    }

    /// Something is due then.
    pub(super) fn wake_at(&mut self, at: Steady) {
        self.due = Some(self.due.map_or(at, |due| due.min(at)));
    }
}

impl<S: DotStore> Replica<S> {
    /// Waits until this replica has received these dots. [`Event::Answered`] says so: at once if they are here, and at
    /// `by` at the latest. Meanwhile the replica asks its peers for them.
    ///
    /// A waiting call takes some 200 bytes, and adds nothing to the cost of edits that it does not wait for.
    pub fn wait_for(&mut self, need: &DotSet, by: Steady, now: Now) -> Call {
        let aim = Aim::Read { level: Level::eventual(), token: None, heard: Vec::new() };
        self.call(need.clone(), aim, by, now)
    }

    /// Ends a call for which nobody waits any more. There is no [`Event::Answered`] for it, unless that was out already.
    pub fn cancel(&mut self, call: Call) {
        if let Some(mut waiting) = self.calls.waiting.remove(&call) {
            self.calls.watch(call, &mut waiting, None);
        }
        self.cancel_proposal(call);
        self.gathering.cancel(call);
    }

    /// A call that is answered at that time, for those who have no clock.
    #[cfg(feature = "drive")]
    pub(crate) fn wake_at(&mut self, by: Steady, now: Now) -> Call {
        self.call(DotSet::new(), Aim::Time, by, now)
    }

    /// Takes in a call, and answers it if it can.
    pub(super) fn call(&mut self, need: DotSet, aim: Aim, by: Steady, now: Now) -> Call {
        self.notice_sleep(now);
        let need = if matches!(aim, Aim::Read { .. }) { self.with_reissued(need) } else { need };
        let call = self.calls.next_call();
        let refusal = if self.disk.failed {
            Some(Outcome::Closed)
        } else if self.calls.waiting.len() >= self.config.limits.calls_max || self.is_too_long(&need, &aim) {
            Some(Outcome::Busy)
        } else {
            None
        };
        if let Some(outcome) = refusal {
            self.end_call(call, &aim, outcome);
            return call;
        }
        let told = Few::new();
        let waiting = Waiting { asked: Some(now.steady), by, again: None, need, aim, told, watched: None };
        self.calls.waiting.insert(call, Box::new(waiting));
        self.calls.wake_at(by);
        self.look_at(call, now);
        if let Some(waiting) = self.calls.waiting.get(&call)
            && matches!(waiting.aim, Aim::Read { .. })
            && !waiting.need.is_subset(&self.received)
        {
            // A gap of which nobody has said anything yet.
            self.gaps.heard.union_with(&waiting.need);
            self.notice_gaps(now);
        }
        call
    }

    /// Whether others would refuse the question, and in the end the link.
    fn is_too_long(&self, need: &DotSet, aim: &Aim) -> bool {
        matches!(aim, Aim::Acked { .. }) && need.run_count() > self.config.limits.ask_dots_max
    }

    fn end_call(&mut self, call: Call, aim: &Aim, outcome: Outcome) {
        match aim {
            Aim::Fresh { .. } => {}
            Aim::PassedOn(passed) => self.end_passing(passed, &outcome),
            _ if self.window.takes(call, &outcome) => {}
            _ => self.events.push_back(Event::Answered { call, outcome }),
        }
    }

    /// Looks at all calls for which something has come. At the end of each input, so that an answer is about the state
    /// that its reader finds.
    pub(super) fn look_at_calls(&mut self, now: Now) {
        self.look_at_order(now);
        if crate::strong::DECIDES {
            self.look_at_change(now);
        }
        self.look_at_rights(now);
        self.look_at_withheld(now);
        if !self.has_disk() {
            self.confirm_here(now);
        }
        self.look_at_ages();
        let mut woken = core::mem::take(&mut self.calls.woken);
        woken.order();
        woken.dedup();
        woken.into_iter().for_each(|call| self.look_at(call, now));
        self.ask_for_latecomers(now);
        self.move_window(now);
    }

    /// Answers a call, if there is an answer or the time is over.
    pub(super) fn look_at(&mut self, call: Call, now: Now) {
        let Some(mut waiting) = self.calls.waiting.remove(&call) else { return };
        let mut outcome = self.outcome(&waiting, now);
        if outcome.is_none() && waiting.by <= now.steady {
            outcome = Some(self.failure(&waiting, now));
            if faulty!(self.config, RetiredDotAwaitedForEver)
                && matches!(outcome, Some(Outcome::NotYet { retired: true, .. }))
            {
                waiting.by = Steady(u64::MAX);
                outcome = None;
            }
        }
        let missing = match (&outcome, &waiting.aim) {
            (None, Aim::Read { .. }) => first_missing(&waiting.need, &self.received),
            _ => None,
        };
        self.calls.watch(call, &mut waiting, missing);
        match outcome {
            Some(outcome) => self.end_call(call, &waiting.aim, outcome),
            None => self.calls.waiting.insert(call, waiting),
        }
    }

    /// Whether all of these are here.
    pub(super) fn has(&self, need: &DotSet) -> bool {
        if faulty!(self.config, StrictTest) {
            return need.runs().all(|(replica, _, last)| last < self.received.last(replica));
        }
        need.is_subset(&self.received)
    }

    /// The answer to a call, if all that it asks for is the case.
    fn outcome(&self, waiting: &Waiting, now: Now) -> Option<Outcome> {
        match &waiting.aim {
            Aim::Read { level, token, heard } => {
                let is_young = || level.age().is_none_or(|most| self.age(now).is_some_and(|age| age <= most));
                let is_heard = !level.asks_quorum() || self.is_quorum(heard.len());
                let met = is_heard && self.has(&waiting.need) && is_young();
                met.then(|| {
                    let quorum = if level.asks_quorum() { heard.clone() } else { Vec::new() };
                    let linearizable = level.is_linearizable();
                    Outcome::Here(Achieved { quorum, linearizable, ..self.achieved(token.as_ref(), now) })
                })
            }
            Aim::Acked { ack, by } => {
                let enough = match ack {
                    Ack::Majority => self.is_quorum(by.len()),
                    Ack::All if self.is_sealed() => false,
                    Ack::All => self.config.voters.as_ref().is_some_and(|voters| by.len() >= voters.ids().len()),
                    Ack::Peers(count) => by.len() >= *count,
                    Ack::Active => self.all_have(&waiting.need),
                };
                enough.then(|| Outcome::Acked(receipt(waiting, *ack, by)))
            }
            Aim::Fresh { heard } => {
                let others = self.config.voters.iter().through(|voters| voters.ids()).filter(|id| !self.is_me(**id));
                let all = others.count() <= heard.len();
                all.then(|| Outcome::Here(Achieved::default()))
            }
            Aim::PassedOn(passed) => passed.to.is_empty().then(|| Outcome::Here(Achieved::default())),
            Aim::Time => None,
        }
    }

    /// The answer to a call whose time is over.
    fn failure(&self, waiting: &Waiting, now: Now) -> Outcome {
        match &waiting.aim {
            Aim::Acked { ack, by } => Outcome::Unknown(receipt(waiting, *ack, by)),
            Aim::Fresh { .. } | Aim::PassedOn(_) => Outcome::Busy,
            Aim::Time => Outcome::Here(self.achieved(None, now)),
            Aim::Read { level, token, heard } => {
                let mut best = self.achieved(token.as_ref(), now);
                if faulty!(self.config, FallbackUnlabelled) {
                    best.guarantees = best.guarantees.and(level.guarantees());
                }
                if level.asks_quorum() && !self.is_quorum(heard.len()) {
                    return Outcome::NoMajority { heard: heard.clone(), of: self.majority(), best };
                }
                if !self.has(&waiting.need) {
                    let missing = waiting.need.difference(&self.received);
                    let ended = |replica, last| self.roster.retired().get(&replica).is_some_and(|end| last > *end);
                    let retired = missing.runs().any(|(replica, _, last)| ended(replica, last));
                    return Outcome::NotYet { missing, retired, best };
                }
                let (by, age) = self.oldest(now).unwrap_or((self.id(), None));
                Outcome::TooOld { age, by, best }
            }
        }
    }

    /// Runs what is due of all calls.
    pub(super) fn calls_timeout(&mut self, now: Now) {
        if self.calls.due.is_none_or(|due| due > now.steady) {
            return;
        }
        self.keep_fresh(now);
        self.answer_late(now);
        let is_due = |waiting: &Waiting| waiting.by <= now.steady || waiting.again.is_some_and(|at| at <= now.steady);
        let due: Vec<Call> =
            self.calls.waiting.iter().filter(|(_, waiting)| is_due(waiting)).map(|(call, _)| *call).into_vec();
        for call in due {
            self.look_at(call, now);
            self.ask_again(call, now);
        }
        let calls = &self.calls;
        let waiting = calls.waiting.values().through(|waiting| [Some(waiting.by), waiting.again]).flatten();
        let asked = calls.asked.values().map(|asked| asked.by);
        self.calls.due = waiting.chain(asked).chain(calls.fresh_due).min();
    }

    /// The store has failed: nothing will be answered any more.
    pub(super) fn close_calls(&mut self) {
        let calls = core::mem::take(&mut self.calls);
        self.calls.next = calls.next;
        for (call, waiting) in calls.waiting.iter() {
            self.end_call(*call, &waiting.aim, Outcome::Closed);
        }
        self.close_proposals();
        self.events.extend(self.gathering.close());
    }
}

fn receipt(waiting: &Waiting, ack: Ack, by: &[ReplicaId]) -> Receipt {
    Receipt { dots: waiting.need.clone(), ack, by: by.to_vec() }
}

/// One of the dots that are not there.
fn first_missing(need: &DotSet, received: &DotSet) -> Option<Dot> {
    let missing = need.difference(received);
    missing.runs().next().and_then(|(replica, first, _)| Dot::new(replica, first))
}
