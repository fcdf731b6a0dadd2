//! Measures how old the data here may be.
//!
//! The replica asks all voters for their frontiers. Once all that a voter has named is here, the data is no older than
//! the question, compared with that voter. A bounded read limits this age. The time for which the machine sleeps
//! counts, too.

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::internal::small::Nested as _;

use super::answer::WITHIN_MS_MAX;
use super::{Aim, Calls, Context, Waiting};
use crate::primitives::{Call, Now, Steady};
use crate::replica::view::View;

/// Steady clocks run at slightly different rates: of ten thousand seconds one is added.
const DRIFT: u32 = 10_000;
/// A wall clock that gains so much on the steady one tells that the machine slept.
const SLEPT_MS: u64 = 1_000;

/// How new the data here is, compared with one voter.
#[derive(Default)]
pub(super) struct Age {
    /// All that the voter had at that time is here.
    pub(super) covered: Option<Steady>,
    /// What it had at two later times, and has not arrived. The first of them stays until it has: or an answer that comes
    /// every moment would never be reached.
    awaited: [Option<(Steady, DotSet)>; 2],
    /// The dots of its last answer. It had them before any change of the voters that is unknown here.
    pub(super) vouched: DotSet,
}

impl Age {
    pub(super) fn awaited(&self) -> impl Iterator<Item = &DotSet> {
        self.awaited.iter().flatten().map(|(_, frontier)| frontier)
    }

    /// Notes that the voter had this frontier at the time `at`, or later.
    pub(super) fn learn(&mut self, at: Steady, frontier: DotSet) {
        let place = usize::from(self.awaited[0].is_some());
        if self.awaited[place].as_ref().is_none_or(|(before, _)| *before < at) {
            self.awaited[place] = Some((at, frontier));
        }
    }

    /// Stops waiting for what the voter has told of.
    pub(super) fn give_up(&mut self) {
        self.awaited = Default::default();
    }

    /// Takes the awaited frontiers that have arrived. Returns whether that makes the data newer.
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

impl Calls {
    /// Returns how old the data here may be: everything that any voter had so long ago is here. Returns `None` without
    /// voters, or if one was never heard.
    #[inline]
    pub(crate) fn age(&self, view: &View<'_>, now: Now) -> Option<Duration> {
        view.config.voters.as_ref()?;
        let (_, age) = self.oldest(view, now)?;
        age
    }

    /// Returns the voter compared with which the data is oldest, and that age. The age is `None` if the voter was never
    /// heard, or the machine has slept since. Returns `None` without voters.
    pub(super) fn oldest(&self, view: &View<'_>, now: Now) -> Option<(ReplicaId, Option<Duration>)> {
        let slept = self.has_slept(now);
        let ages = view.config.voters.as_ref()?.ids().iter().map(|voter| {
            let age = if view.is_me(*voter) {
                Some(Duration::ZERO)
            } else {
                let covered = if slept { None } else { self.ages.get(voter).and_then(|age| age.covered) };

                // Round up: add the clocks' drift, and one millisecond, as both times are whole milliseconds.
                covered.map(|at| now.steady - at).map(|age| age + age / DRIFT + Duration::from_millis(1))
            };
            (*voter, age)
        });

        let heard = ages.filter(|(_, age)| age.is_some() || !faulty!(view.config, SilentVoterSkipped));
        // A voter without an age sorts above all others, as nothing bounds how far it is ahead.
        heard.max_by_key(|(_, age)| (age.is_none(), *age))
    }

    /// Returns whether the machine has slept and nobody has noticed yet. Many steady clocks stand still then.
    fn has_slept(&self, now: Now) -> bool {
        self.wall_ahead.is_some_and(|before| wall_ahead(now).saturating_sub(before) > SLEPT_MS)
    }

    /// Forgets all ages if the machine has slept: nobody knows how much older they are. A wall clock that was set forward
    /// looks the same, and costs one more question.
    pub(crate) fn notice_sleep(&mut self, now: Now) {
        let slept = self.has_slept(now);

        // The steady clock may stand still during a sleep, so the lead of the wall clock over it jumps. Keep the least
        // lead since the last sleep, so that several short sleeps add up.
        self.wall_ahead = Some(match self.wall_ahead {
            Some(before) if !slept => before.min(wall_ahead(now)),
            _ => wall_ahead(now),
        });
        if slept {
            self.ages.clear();
            self.round = None;
            self.fresh_due = None;
            self.covered = None;

            // Answers to questions from before the sleep prove no age. So drop the open rounds, and the start time of
            // each other call.
            self.waiting.retain(|_, waiting| !matches!(waiting.aim, Aim::Fresh { .. }));
            for waiting in self.waiting.values_mut() {
                waiting.asked = None;
            }
            self.wake_at(now.steady);
        }
    }

    /// Advances the age for each voter whose named edits have all arrived. If that makes the data newer compared with
    /// all voters, it wakes the bounded reads.
    pub(super) fn update_ages(&mut self, view: &View<'_>) {
        let mut has_advanced = false;

        // `awaited[0]` is filled first, so a voter without it has named nothing that is still awaited.
        for age in self.ages.values_mut().filter(|age| age.awaited[0].is_some()) {
            has_advanced |= age.advance(view.received);
        }

        if !has_advanced {
            return;
        }

        // The data is only as new as the earliest `covered` time among the other voters, which is `None` if one has no
        // such time. Wake the reads only if that minimum has risen.
        let voters = view.config.voters.iter().through(|voters| voters.ids()).filter(|voter| !view.is_me(**voter));
        let covered = voters.map(|voter| self.ages.get(voter).and_then(|age| age.covered)).min().flatten();
        if core::mem::replace(&mut self.covered, covered) < covered {
            let waiting = self.waiting.iter().filter(|(_, waiting)| is_bounded(waiting));
            self.woken.extend(waiting.map(|(call, _)| *call));
        }
    }

    /// Asks all voters what they have, for somebody who reads. Whoever comes while they are being asked waits for the same
    /// answers: with a voter that is dead, each reader would else cost a round.
    pub(super) fn ask_for_ages(&mut self, cx: &mut Context<'_>, now: Now) {
        let is_open = |(asked, call): (Steady, Call)| {
            now.steady < asked + cx.view.config.timing.ask_again && self.waiting.contains_key(&call)
        };
        if self.round.is_some_and(is_open) {
            self.came_late = true;
        } else {
            self.begin_round(cx, now);
        }
    }

    /// Asks all voters for their newest dots, unless a round has begun at this very moment.
    fn begin_round(&mut self, cx: &mut Context<'_>, now: Now) {
        if self.round.is_some_and(|(asked, _)| asked == now.steady) {
            return;
        }
        let by = self.end_of_round(cx.view, now);
        let call = self.call(cx, DotSet::new(), Aim::Fresh { heard: Vec::new() }, by, now);
        self.round = Some((now.steady, call));
        self.came_late = false;
        self.ask_others(cx, call, now);
    }

    /// Returns the deadline of a new round. One at a time waits as long as anybody has a use for its answers, so a slow
    /// line brings them, too. Further ones end soon: with a silent voter they would pile up, here and at a home.
    fn end_of_round(&self, view: &View<'_>, now: Now) -> Steady {
        let soon = now.steady + 8 * view.config.timing.ask_again;
        let mut by = soon.max(now.steady + view.config.keep_fresh.unwrap_or_default());
        for waiting in self.waiting.values() {
            if is_bounded(waiting) {
                by = by.max(waiting.by);
            } else if matches!(waiting.aim, Aim::Fresh { .. }) && waiting.by > soon {
                return soon;
            }
        }
        by.min(Steady(now.steady.0.saturating_add(WITHIN_MS_MAX.into())))
    }

    /// Asks once more when a round is over whose answers were too old for somebody who came after it had begun.
    pub(super) fn ask_for_latecomers(&mut self, cx: &mut Context<'_>, now: Now) {
        let is_over = |(_, call)| !self.waiting.contains_key(&call);
        if self.came_late && self.round.is_some_and(is_over) {
            self.came_late = false;
            if self.waiting.values().any(|waiting| is_bounded(waiting)) {
                self.begin_round(cx, now);
            }
        }
    }

    /// Asks voters before anybody wants to know, if the configuration says so.
    pub(super) fn keep_fresh(&mut self, cx: &mut Context<'_>, now: Now) {
        let Some(most) = cx.view.config.keep_fresh else { return };
        if cx.view.config.voters.is_none() || self.fresh_due.is_some_and(|due| due > now.steady) {
            return;
        }
        // Twice in that time, so that one answer may be lost; and not all replicas in step.
        let wait = cx.draw.between(most * 9 / 20, most * 11 / 20).max(Duration::from_millis(1));
        self.fresh_due = Some(now.steady + wait);
        self.wake_at(now.steady + wait);
        self.begin_round(cx, now);
    }
}

/// Returns whether a call waits for newer data.
pub(super) fn is_bounded(waiting: &Waiting) -> bool {
    matches!(waiting.aim, Aim::Read { level, .. } if level.age().is_some())
}

fn wall_ahead(now: Now) -> u64 {
    now.wall.0.saturating_sub(now.steady.0)
}
