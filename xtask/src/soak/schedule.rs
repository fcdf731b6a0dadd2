//! Divides the minutes of a soak among the steps of one lane, and enforces their deadlines.
//!
//! Without `--minutes`, every step runs, and a random one aims for its budget. With it, a fixed step starts only if its budget fits
//! into the time that is not reserved for the random steps. Those then share all that is left, in proportion to their budgets.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use crate::deadline;
use crate::steps::{Checked, Step, Verdict, seconds};

/// A step of the soak. Its check gets the time to aim for.
pub(super) struct Task {
    pub(super) name: &'static str,
    budget: Duration,
    is_random: bool,
    needs: &'static [&'static str],
    check: Box<dyn Fn(Duration) -> Checked + Sync>,
}

impl Task {
    pub(super) fn fixed(
        name: &'static str,
        seconds: u64,
        needs: &'static [&'static str],
        check: impl Fn() -> Checked + Sync + 'static,
    ) -> Self {
        Self { is_random: false, ..Self::random(name, seconds, needs, move |_| check()) }
    }

    pub(super) fn random(
        name: &'static str,
        seconds: u64,
        needs: &'static [&'static str],
        check: impl Fn(Duration) -> Checked + Sync + 'static,
    ) -> Self {
        Self { name, budget: Duration::from_secs(seconds), is_random: true, needs, check: Box::new(check) }
    }
}

/// What a step needs to know of a run with `--minutes`.
#[derive(Clone, Copy)]
struct Plan {
    total: Duration,
    /// The budgets of the random steps from this one on.
    random: Duration,
}

/// The time for one step.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Slot {
    /// The time to aim for.
    share: Duration,
    /// The time after which the step is killed and unfinished.
    available: Duration,
}

impl Plan {
    /// The time for a task with `left` to go in the whole run, or none if that is too little.
    fn slot(self, task: &Task, left: Duration) -> Option<Slot> {
        let (share, available) = if task.is_random {
            (left.mul_f64(task.budget.div_duration_f64(self.random)).min(left), left)
        } else {
            (task.budget, left.saturating_sub((self.random / 2).min(self.total * 2 / 3)))
        };
        (share <= available && available >= Duration::from_secs(1)).then_some(Slot { share, available })
    }
}

/// Turns tasks into steps. The clock starts with the first of them.
pub(super) fn steps(tasks: Vec<Task>, minutes: Option<u64>) -> Vec<Step> {
    let mut random = tasks.iter().filter(|task| task.is_random).map(|task| task.budget).sum();
    let whole = minutes.map(|minutes| Plan { total: Duration::from_secs(60 * minutes), random });
    let (start, mut steps) = (Arc::new(OnceLock::new()), Vec::new());
    for task in tasks {
        let (plan, start, name, needs) =
            (whole.map(|whole| Plan { random, ..whole }), Arc::clone(&start), task.name, task.needs);
        random -= if task.is_random { task.budget } else { Duration::ZERO };
        // The summary shows the share that a random step has if no fixed step runs.
        let budget = whole.and_then(|whole| whole.slot(&task, whole.total)).map_or(task.budget, |slot| slot.share);
        let check = move || match plan {
            None => run(&task, Some(Slot { share: task.budget, available: Duration::MAX })),
            Some(plan) => {
                run(&task, plan.slot(&task, plan.total.saturating_sub(start.get_or_init(Instant::now).elapsed())))
            }
        };
        steps.push(Step::new(name, budget.as_secs(), check).needs(needs));
    }
    steps
}

/// Runs a task in its slot. One that takes far longer than its share is taken to hang, and fails.
fn run(task: &Task, slot: Option<Slot>) -> Checked {
    let unfinished = |why: &str| Ok(Verdict::Unfinished(format!("{why}; alone: cargo xtask soak {:?}", task.name)));
    let Some(Slot { share, available }) = slot else { return unfinished("not started, for lack of time") };
    let (start, hangs_after) = (Instant::now(), 4 * share + Duration::from_mins(5));
    match deadline::within(available.min(hangs_after), || (task.check)(share)) {
        Err(failure) if failure.is_timeout() && available < hangs_after => {
            unfinished(&format!("killed after {}, when its time was over", seconds(start.elapsed())))
        }
        checked => checked,
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    const MINUTE: Duration = Duration::from_mins(1);

    #[test]
    fn fixed_steps_leave_time_for_the_random_ones_which_share_the_rest() {
        let plan = Plan { total: 15 * MINUTE, random: 40 * MINUTE };
        let fixed = Task::fixed("fixed", 120, &[], || Ok(Verdict::Passed));
        assert_eq!(plan.slot(&fixed, 15 * MINUTE).unwrap().available, 5 * MINUTE);
        assert_eq!(plan.slot(&fixed, 11 * MINUTE), None);
        let random = Task::random("random", 600, &[], |_| Ok(Verdict::Passed));
        let share = |left| plan.slot(&random, left).map(|slot| slot.share);
        assert_eq!([8 * MINUTE, Duration::ZERO].map(share), [Some(2 * MINUTE), None]);
    }

    #[test]
    #[cfg(unix)]
    fn a_step_without_enough_time_never_passes() {
        let sleep = || crate::steps::passed(crate::run::run(std::process::Command::new("sleep").arg("100")));
        let (task, time) = (Task::fixed("sleep", 1, &[], sleep), Duration::from_millis(200));
        let short = Slot { share: time, available: time };
        assert_matches!(run(&task, Some(short)), Ok(Verdict::Unfinished(why)) if why.starts_with("killed"));
        assert_matches!(run(&task, None), Ok(Verdict::Unfinished(why)) if why.starts_with("not started"));
    }
}
