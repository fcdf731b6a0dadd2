//! Rules at work: which one a call gets, and what each remembers.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::adapt::Step;
use super::pattern::Operation;
use super::sla::{Counts, Verdict};
use super::{Pattern, Policy, Report, Rules};
use crate::primitives::Level;

/// Rules that were checked. Share them between all sessions, for example in an `Arc`.
#[derive(Debug)]
pub struct Policies {
    rules: Rules,
    states: Vec<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    step: Step,
    counts: Counts,
}

impl Policies {
    /// Starts an empty list of rules.
    pub fn builder() -> Rules {
        Rules(Vec::new())
    }

    pub(super) fn new(rules: Rules) -> Self {
        Self { states: rules.0.iter().map(|_| Mutex::default()).collect(), rules }
    }

    /// The rules for the data of this name. Pass them to [`Session::with`](crate::drive::Session::with).
    pub fn of<'a>(&'a self, data: &'a str) -> Choice<'a> {
        Choice { policies: self, data, user: None }
    }

    /// Tells the policies that [adapt](Policy::adapt) how high the load is, in a measure of your own. They change only in
    /// this call, so make it regularly, such as once a second.
    pub fn note_load(&self, load: f64, now: Instant) {
        for rule in self.all() {
            if let Some(adapt) = &rule.policy.adapt {
                rule.state().step.follow(adapt, rule.policy.levels.len(), load, now);
            }
        }
    }

    /// What became of the calls of each rule, in the order of the rules.
    #[must_use]
    pub fn report(&self) -> Vec<Report> {
        let report = |rule: Rule<'_>| {
            let level = rule.levels()[0];
            rule.state().counts.report(rule.pattern.clone(), level, rule.policy.sla)
        };
        self.all().map(report).collect()
    }

    fn all(&self) -> impl Iterator<Item = Rule<'_>> {
        (0..self.states.len()).map(|at| self.at(at))
    }

    fn at(&self, at: usize) -> Rule<'_> {
        let (pattern, policy) = &self.rules.0[at];
        Rule { pattern, policy, state: &self.states[at] }
    }
}

/// The labels that select the rule for a call: the name of the data and, optionally, the kind of user.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Choice<'a> {
    policies: &'a Policies,
    data: &'a str,
    user: Option<&'a str>,
}

impl<'a> Choice<'a> {
    /// Names the kind of user for whom the call is made.
    pub fn by(self, user: &'a str) -> Self {
        Self { user: Some(user), ..self }
    }

    pub(super) fn rule(&self, operation: Operation) -> Rule<'a> {
        let first = self.policies.rules.first(self.data, operation, self.user);
        self.policies.at(first.expect("rules that leave a call out are refused"))
    }
}

pub(super) struct Rule<'a> {
    pattern: &'a Pattern,
    pub(super) policy: &'a Policy,
    state: &'a Mutex<State>,
}

impl<'a> Rule<'a> {
    fn state(&self) -> MutexGuard<'a, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The levels that a read tries under the present load; at least one.
    pub(super) fn levels(&self) -> &'a [Level] {
        &self.policy.levels[self.state().step.at..]
    }

    /// Counts a finished call for the rule's report and the metrics, and logs a warning if it breaks the SLA. `is_full`
    /// says whether it got all that the policy wants, and is `None` if it failed.
    pub(super) fn count(&self, is_full: Option<bool>, took: Duration) {
        let verdict = Verdict::of(is_full, took, self.policy.sla);
        let _has_broken = self.state().counts.add(verdict, self.policy.sla);
        #[cfg(feature = "tracing")]
        if _has_broken {
            tracing::warn!(rule = %self.pattern, "a policy misses its SLA");
        }
        #[cfg(feature = "metrics")]
        {
            let rule = self.pattern.to_string();
            let outcome = ["met", "late", "weaker", "failed"][verdict as usize];
            metrics::counter!("crdt_sync_policy_calls", "rule" => rule.clone(), "outcome" => outcome).increment(1);
            metrics::histogram!("crdt_sync_policy_seconds", "rule" => rule).record(took);
        }
    }
}
