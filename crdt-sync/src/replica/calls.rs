//! Holds the calls that wait: for edits to arrive, for others to answer, and for their deadline.
//!
//! ```text
//!   wait_for, ask, acknowledge ──► waiting ──► Event::Answered, once, by the deadline at the latest
//!                                    ▲
//!         an edit arrives ───────────┤   by the dot that is watched for it
//!         another replica answers ───┤   (ask.rs)
//!         the disk has flushed ──────┘
//! ```
//! What is missing for a call is a gap like any other: it is asked for, of one replica after the other (delivery/gaps.rs).
//!
//! A *call* is a read at a consistency level, a request for acknowledgements, or a question that the replica asks by
//! itself. Its [`Aim`] says when it is complete. It is checked at the end of each input that has brought something for
//! it.

mod achieved;
mod age;
pub(super) mod answer;
mod ask;
mod confirmation;
#[cfg(feature = "drive")]
mod lag;
mod pass;
mod window;

use std::collections::VecDeque;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::internal::small::{Nested as _, Sort as _};

use self::age::Age;
use self::answer::Asked;
use self::confirmation::Confirmation;
use self::pass::PassedOn;
use self::window::Window;
use super::view::View;
use crate::primitives::few::Few;
use crate::primitives::schedule::Draw;
use crate::primitives::{Ack, Call, Config, Event, Level, Now, Outcome, PeerId, Steady, Token};
use crate::wire::{Answer, Ask};

/// All questions that have no answer yet: those of the application, and those of peers.
#[derive(Default)]
pub(super) struct Calls {
    /// The number of the next call.
    next: u64,
    waiting: Few<Call, Box<Waiting>>,
    /// For each call that lacks edits one dot of them, so that what arrives finds its calls without a look at all.
    watched: Few<(Dot, Call), ()>,
    /// Calls for which something has come since they were last looked at.
    woken: Vec<Call>,
    /// Nothing is due before.
    due: Option<Steady>,
    /// What each voter said last.
    ages: Few<ReplicaId, Age>,
    /// Questions of peers.
    asked: Few<(PeerId, u64), Asked>,
    /// When voters are asked next without a reader who waits for it.
    fresh_due: Option<Steady>,
    /// When they were last asked for that, and by which call.
    round: Option<(Steady, Call)>,
    /// Somebody came during that round who may need a newer one.
    came_late: bool,
    /// All that every other voter had at that time is here.
    covered: Option<Steady>,
    /// By how many milliseconds the wall clock was ahead of the steady one, at the least; see `notice_sleep`.
    wall_ahead: Option<u64>,
    window: Window,
    confirmation: Confirmation,
    #[cfg(feature = "drive")]
    lag: lag::Lag,
}

/// A call that has no answer yet.
struct Waiting {
    /// When the call began. The answers of peers are at least as new as that. `None` if the machine has slept since.
    asked: Option<Steady>,
    /// The deadline.
    by: Steady,
    /// When others are asked again.
    again: Option<Steady>,
    /// Dots that have to be here; for an acknowledgement, elsewhere.
    need: DotSet,
    aim: Aim,
    /// The links on which it was asked, each with whether the peer has answered yes.
    asked_links: Few<PeerId, bool>,
    /// The links of the homes that have said that all their active replicas have the dots.
    vouching_homes: Vec<PeerId>,
    /// The missing dot whose arrival wakes the call.
    watched: Option<Dot>,
}

/// The condition on which a call is complete.
enum Aim {
    /// All that is needed is here, and the level is met, but for what is confirmed after the read.
    Read { level: Level, token: Option<Token>, heard: Vec<ReplicaId> },
    /// Enough others have it.
    Acked { ack: Ack, by: Vec<ReplicaId> },
    /// All voters have said what they have. Nobody waits for that by itself.
    Fresh { heard: Vec<ReplicaId> },
    /// Voters have answered a question that a peer has passed to this replica for them, or all active replicas have its dots.
    PassedOn(PassedOn),
    /// Its time has come.
    #[cfg_attr(not(feature = "drive"), allow(dead_code, reason = "only nodes wait for nothing else"))]
    Time,
    /// Each linked peer has completed a probe of this round.
    #[cfg(feature = "drive")]
    Synced { round: u64 },
}

/// What this part reads, and where its actions go.
pub(super) struct Context<'a> {
    pub(super) view: &'a View<'a>,
    /// The dots of own edits that can still be issued again.
    pub(super) reissuable: &'a dyn Fn() -> DotSet,
    pub(super) draw: &'a mut Draw,
    pub(super) events: &'a mut VecDeque<Event>,
    pub(super) actions: Vec<Action>,
}

/// A message to send, or a link to close.
pub(super) enum Action {
    Ask(PeerId, Ask),
    Answer(PeerId, Answer),
    #[cfg(feature = "drive")]
    Close(PeerId),
}

impl Calls {
    /// Creates the part without calls. Each run of a replica starts its numbers at another place. Otherwise an answer
    /// to the run before, such as a late datagram, would confirm a new call.
    pub(super) fn new(config: &Config, instance: u64, now: Steady) -> Self {
        // 26 random bits, in a number that takes four bytes in a frame.
        let next = 1 << 27 | instance >> 38;
        Self { next, due: config.keep_fresh.map(|_| now), ..Self::default() }
    }

    /// Returns a new number that no other call and no proposal has.
    pub(super) fn next_call(&mut self) -> Call {
        self.next += 1;
        Call(self.next - 1)
    }

    /// Returns the number that the next call gets.
    fn upcoming(&self) -> Call {
        Call(self.next)
    }

    /// Returns the dots that reads and rounds of questions wait for. Some of them may be here already.
    pub(super) fn needs(&self) -> DotSet {
        let mut needs = DotSet::new();
        for waiting in self.waiting.values().filter(|waiting| matches!(waiting.aim, Aim::Read { .. })) {
            needs.union_with(&waiting.need);
        }
        for frontier in self.ages.values().flat_map(Age::awaited) {
            needs.union_with(frontier);
        }
        needs
    }

    /// Wakes the calls that watch one of these dots.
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

    /// Sets the dot whose arrival wakes a call.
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

    /// Wakes the calls that wait for all active replicas. Call this when more is stable, or other replicas count.
    pub(super) fn wake_active(&mut self) {
        let waiting = self.waiting.iter().filter(|(_, waiting)| match &waiting.aim {
            Aim::Acked { ack, .. } => *ack == Ack::Active,
            Aim::PassedOn(passed) => passed.is_for_all_active(),
            _ => false,
        });
        self.woken.extend(waiting.map(|(call, _)| *call));
    }

    /// Makes all calls for acknowledgements ask at the next timeout, which is due at once. No peer is asked about own
    /// edits while they may still be reissued, so call this when their dots have become final.
    pub(super) fn ask_for_acknowledgements(&mut self) {
        for waiting in self.waiting.values_mut().filter(|waiting| matches!(waiting.aim, Aim::Acked { .. })) {
            waiting.again = Some(Steady(0));
            self.due = Some(Steady(0));
        }
    }

    /// Sets the timer to this time, unless it is due earlier.
    fn wake_at(&mut self, at: Steady) {
        self.due = Some(self.due.map_or(at, |due| due.min(at)));
    }
}

impl Calls {
    /// Returns the earliest time at which a deadline, a retry, a confirmation or a probe may be due.
    pub(super) fn due(&self) -> Option<Steady> {
        let due = self.due.into_iter().chain(self.confirmation_due());
        #[cfg(feature = "drive")]
        let due = due.chain(self.lag.due());
        due.min()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.asked.len() + self.waiting.len() == 0
    }

    /// Returns whether no call waits and none is planned, so that the replica may sleep. It ignores `due`, which may
    /// still hold the deadline of a call that was answered early.
    #[cfg(any(feature = "relay", feature = "sim"))]
    pub(super) fn is_at_rest(&self, config: &Config) -> bool {
        #[cfg(feature = "drive")]
        if self.lag.due().is_some() {
            return false;
        }
        self.is_empty() && config.keep_fresh.is_none() && self.confirmation_due().is_none()
    }

    pub(super) fn is_waiting(&self, call: Call) -> bool {
        self.waiting.contains_key(&call)
    }

    pub(super) fn cancel(&mut self, call: Call) {
        if let Some(mut waiting) = self.waiting.remove(&call) {
            self.watch(call, &mut waiting, None);
        }
    }

    #[cfg(feature = "drive")]
    pub(super) fn begin_alarm(&mut self, cx: &mut Context<'_>, by: Steady, now: Now) -> Call {
        self.call(cx, DotSet::new(), Aim::Time, by, now)
    }

    pub(super) fn begin_ack(&mut self, cx: &mut Context<'_>, need: DotSet, ack: Ack, by: Steady, now: Now) -> Call {
        self.call(cx, need, Aim::Acked { ack, by: Vec::new() }, by, now)
    }

    /// Begins a call for a read at a level, and asks the voters if that needs them. `counts` says whether this replica
    /// belongs to a quorum for that level.
    pub(super) fn begin_read(
        &mut self,
        cx: &mut Context<'_>,
        need: DotSet,
        (level, token): (Level, Option<Token>),
        counts: bool,
        by: Steady,
        now: Now,
    ) -> Call {
        let heard = if counts { vec![cx.view.id()] } else { Vec::new() };
        let call = self.call(cx, need, Aim::Read { level, token, heard }, by, now);
        if self.is_waiting(call) {
            if level.age().is_some() {
                self.ask_for_ages(cx, now);
                self.repeat(cx.view, call, now);
            }
            self.ask_others(cx, call, now);
        }
        call
    }

    /// Registers a new call, and answers it at once if it is refused or already complete. `need` is the dots that it
    /// waits for, and `by` its deadline.
    fn call(&mut self, cx: &mut Context<'_>, need: DotSet, aim: Aim, by: Steady, now: Now) -> Call {
        // If the machine was suspended, forget how fresh the data was, before a read relies on that.
        self.notice_sleep(now);
        let call = self.next_call();

        // A replica whose store has failed takes no calls.
        let refusal = if cx.view.has_failed {
            Some(Outcome::Closed)
        } else if self.waiting.len() >= cx.view.config.limits.calls_max || Self::is_too_long(cx.view, &need, &aim) {
            Some(Outcome::Busy)
        } else {
            None
        };

        if let Some(outcome) = refusal {
            self.end_call(cx, call, &aim, outcome);
            return call;
        }

        let asked_links = Few::new();
        let waiting = Waiting {
            asked: Some(now.steady),
            by,
            again: None,
            need,
            aim,
            asked_links,
            vouching_homes: Vec::new(),
            watched: None,
        };
        self.waiting.insert(call, Box::new(waiting));
        self.wake_at(by);
        self.try_resolve(cx, call, now);
        call
    }

    /// Returns whether a question would name so many dots that peers refuse it, and in the end the link.
    fn is_too_long(view: &View<'_>, need: &DotSet, aim: &Aim) -> bool {
        matches!(aim, Aim::Acked { .. }) && need.run_count() > view.config.limits.ask_dots_max
    }

    /// Delivers the outcome of a call to whoever began it: a peer, the replica itself, or else the application.
    fn end_call(&mut self, cx: &mut Context<'_>, call: Call, aim: &Aim, outcome: Outcome) {
        match aim {
            Aim::Fresh { .. } => {}
            Aim::PassedOn(passed) => Self::end_passing(cx, passed, &outcome),

            // The window and the confirmation ask on their own behalf, so their outcomes cause no event.
            _ if self.window.take_outcome(call, &outcome) || self.confirmation.take_outcome(call, &outcome) => {}
            _ => cx.events.push_back(Event::Answered { call, outcome }),
        }
    }

    /// Answers the woken calls that are complete.
    pub(super) fn resolve_woken(&mut self, cx: &mut Context<'_>, now: Now) {
        // Edits that have arrived may make the data fresh enough for more reads, which this wakes.
        self.update_ages(cx.view);
        let mut woken = core::mem::take(&mut self.woken);

        // Sort, so that a call that was woken several times is checked once.
        woken.order();
        woken.dedup();
        for call in woken {
            self.try_resolve(cx, call, now);
        }

        // A read that began during the last round of questions to the voters may need a newer round.
        self.ask_for_latecomers(cx, now);
    }

    /// Ends a call if it is complete or its deadline has passed. Otherwise a read watches the next dot that it lacks.
    fn try_resolve(&mut self, cx: &mut Context<'_>, call: Call, now: Now) {
        let Some(mut waiting) = self.waiting.remove(&call) else { return };
        let mut outcome = self.outcome(cx.view, &waiting, now);
        if outcome.is_none() && waiting.by <= now.steady {
            outcome = Some(self.failure(cx.view, &waiting, now));
            if faulty!(cx.view.config, RetiredDotAwaitedForEver)
                && matches!(outcome, Some(Outcome::NotYet { retired: true, .. }))
            {
                waiting.by = Steady(u64::MAX);
                outcome = None;
            }
        }

        let missing = match (&outcome, &waiting.aim) {
            (None, Aim::Read { .. }) => first_missing(&waiting.need, cx.view.received),
            _ => None,
        };
        self.watch(call, &mut waiting, missing);

        match outcome {
            Some(outcome) => self.end_call(cx, call, &waiting.aim, outcome),
            None => self.waiting.insert(call, waiting),
        }
    }

    /// Runs the timers of all calls: ends those whose deadline has passed, repeats their questions, and sets the next
    /// timer.
    pub(super) fn calls_timeout(&mut self, cx: &mut Context<'_>, now: Now) {
        if self.due.is_none_or(|due| due > now.steady) {
            return;
        }

        // Ask the voters periodically if that is configured, and expire the questions of peers.
        self.keep_fresh(cx, now);
        self.expire_questions(cx, now);
        let is_due = |waiting: &Waiting| waiting.by <= now.steady || waiting.again.is_some_and(|at| at <= now.steady);
        let due: Vec<Call> =
            self.waiting.iter().filter(|(_, waiting)| is_due(waiting)).map(|(call, _)| *call).collect();
        for call in due {
            self.try_resolve(cx, call, now);
            self.ask_again(cx, call, now);
        }

        // The next timer is the earliest of: a call's deadline or retry, the deadline of a peer's question, and the
        // next periodic round. `through` is `flat_map`.
        let call_timers = self.waiting.values().through(|waiting| [Some(waiting.by), waiting.again]).flatten();
        let peer_deadlines = self.asked.values().map(|asked| asked.by);
        self.due = call_timers.chain(peer_deadlines).chain(self.fresh_due).min();
    }

    /// Rewrites the waiting calls after own edits were reissued. `to_ack` maps the dots of acknowledgements, and
    /// `to_read` those of reads. No peer was asked for the old dots (`ask.rs`), so no late answer can pass for one
    /// about the new.
    pub(super) fn follow_reissued(&mut self, to_ack: &dyn Fn(DotSet) -> DotSet, to_read: &dyn Fn(DotSet) -> DotSet) {
        for waiting in self.waiting.values_mut() {
            match &mut waiting.aim {
                Aim::Acked { .. } => waiting.need = to_ack(core::mem::take(&mut waiting.need)),
                Aim::Read { token, .. } => {
                    waiting.need = to_read(core::mem::take(&mut waiting.need));
                    *token = token.as_ref().map(|token| token.map(to_read));
                }
                _ => {}
            }
        }

        // Check all calls again. The new dots are final, so peers may now be asked to acknowledge them.
        self.woken.extend(self.waiting.iter().map(|(call, _)| *call));
        self.ask_for_acknowledgements();
    }

    /// Ends all calls with [`Outcome::Closed`], as the store has failed.
    pub(super) fn close_calls(&mut self, cx: &mut Context<'_>) {
        let calls = core::mem::take(self);

        // Numbers stay unique, and `end_call` must still recognise the replica's own calls.
        self.next = calls.next;
        self.window = calls.window;
        self.confirmation = calls.confirmation;
        for (call, waiting) in calls.waiting.iter() {
            self.end_call(cx, *call, &waiting.aim, Outcome::Closed);
        }
    }
}

/// Returns the first dot of `need` that was not received.
fn first_missing(need: &DotSet, received: &DotSet) -> Option<Dot> {
    let missing = need.difference(received);
    missing.runs().next().and_then(|(replica, first, _)| Dot::new(replica, first))
}
