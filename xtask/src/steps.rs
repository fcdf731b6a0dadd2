//! Runs a list of named checks, and sums up. A failure stops only the steps that need the failed one, so one run shows
//! everything that is wrong.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use crate::run::{Failure, Outcome};
use crate::{deadline, times};

pub(crate) type Checked = Result<Verdict, Failure>;

/// One named check.
pub(crate) struct Step {
    pub(crate) name: &'static str,
    /// The time that it should take on two slow cores.
    budget: Duration,
    check: Box<dyn Fn() -> Checked + Sync>,
    needs: &'static [&'static str],
    lane: Lane,
    is_optional: bool,
}

/// How a step shares the machine. No step starts before those above it in the main lane have ended.
#[derive(Clone, Copy, PartialEq)]
enum Lane {
    Main,
    Beside,
    Second,
    Idle,
}

impl Step {
    pub(crate) fn new(name: &'static str, budget_seconds: u64, check: impl Fn() -> Checked + Sync + 'static) -> Self {
        let (budget, check) = (Duration::from_secs(budget_seconds), Box::new(check));
        Self { name, budget, check, needs: &[], lane: Lane::Main, is_optional: false }
    }

    /// Names earlier steps that must pass first. A filter selects them with this one.
    pub(crate) fn needs(self, needs: &'static [&'static str]) -> Self {
        Self { needs, ..self }
    }

    /// Marks a step that needs what no registry of packages has. In CI, any other step fails if it cannot be done.
    pub(crate) fn optional(self) -> Self {
        Self { is_optional: true, ..self }
    }

    /// Lets the following steps start while this one runs. It suits a step that waits, or that uses one core.
    pub(crate) fn beside(self) -> Self {
        Self { lane: Lane::Beside, ..self }
    }

    /// Runs the step after the previous such step, while the following steps go on.
    pub(crate) fn in_second_lane(self) -> Self {
        Self { lane: Lane::Second, ..self }
    }

    /// Runs the step at the lowest priority, after the previous such step, while the following steps wait for browsers.
    pub(crate) fn when_idle(self) -> Self {
        Self { lane: Lane::Idle, ..self }
    }

    /// The time after which the step is taken to hang.
    fn limit(&self) -> Duration {
        Duration::from_secs(if self.lane == Lane::Idle { 3_000 } else { 600 }) + 5 * self.budget
    }
}

/// The result of a check that did not fail.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Verdict {
    Passed,
    /// The check passed, and the text says how much it covered.
    Covered(String),
    /// The check cannot be done here, and the text says what is missing.
    Skipped(String),
    /// The check had too little time, so it shows nothing.
    Unfinished(String),
}

/// Turns the outcome of a check that is never skipped into its verdict.
pub(crate) fn passed(outcome: Outcome) -> Checked {
    outcome.map(|()| Verdict::Passed)
}

/// Whether a filter selects `name` among `names`: an exact name selects only itself, and any other word the names that contain it.
pub(crate) fn is_selected(name: &str, names: &[&str], filter: &str) -> bool {
    if names.contains(&filter) { name == filter } else { name.contains(filter) }
}

/// Keeps the steps that the filter selects, and those that they need. Fails if there is none.
pub(crate) fn select(steps: Vec<Step>, filter: &str) -> Result<Vec<Step>, Failure> {
    let names = Vec::from_iter(steps.iter().map(|step| step.name));
    let selected = retain(steps, |name| is_selected(name, &names, filter));
    if selected.is_empty() { Err(no_such_step(&names, filter)) } else { Ok(selected) }
}

pub(crate) fn no_such_step(names: &[&str], filter: &str) -> Failure {
    Failure::new(format!("no step's name contains {filter:?}; there are: {}", names.join(", ")))
}

/// Keeps the wanted steps, and those that they need.
pub(crate) fn retain(steps: Vec<Step>, is_wanted: impl Fn(&str) -> bool) -> Vec<Step> {
    let mut kept: Vec<Step> = Vec::new();
    for step in steps.into_iter().rev() {
        if is_wanted(step.name) || kept.iter().any(|later| later.needs.contains(&step.name)) {
            kept.insert(0, step);
        }
    }
    kept
}

/// Runs every step and sums up. Fails if any failed, or if none passed.
pub(crate) fn run_steps(title: &str, steps: &[Step]) -> Outcome {
    run_all(title, steps, crate::setup::is_ci())
}

fn run_all(title: &str, steps: &[Step], is_ci: bool) -> Outcome {
    let start = Instant::now();
    let run = &Run { title, steps, reports: steps.iter().map(|_| OnceLock::new()).collect(), is_ci };
    std::thread::scope(|scope| {
        for (index, step) in steps.iter().enumerate() {
            if step.lane == Lane::Main {
                run.perform(index);
            } else {
                scope.spawn(move || run.perform(index));
            }
        }
    });
    run.sum_up(start.elapsed())
}

struct Run<'a> {
    title: &'a str,
    steps: &'a [Step],
    /// One for each step, set when it ends.
    reports: Vec<OnceLock<Report>>,
    is_ci: bool,
}

struct Report {
    checked: Checked,
    took: Duration,
}

impl Run<'_> {
    fn perform(&self, index: usize) {
        let step = &self.steps[index];
        if step.lane == Lane::Idle {
            lower_priority();
        }
        if matches!(step.lane, Lane::Second | Lane::Idle)
            && let Some(previous) = self.steps[..index].iter().rposition(|earlier| earlier.lane == step.lane)
        {
            self.reports[previous].wait();
        }
        let unmet = self.wait_for_needs(index);
        println!("\n=== {} {}/{}: {}", self.title, index + 1, self.steps.len(), step.name);
        let start = Instant::now();
        // Other steps wait for the report, so a panic must leave one.
        let check = std::panic::AssertUnwindSafe(|| deadline::within(step.limit(), &step.check));
        let checked = unmet.unwrap_or_else(|| std::panic::catch_unwind(check).unwrap_or(Err(Failure::new("a panic"))));
        let checked = match checked {
            Ok(Verdict::Skipped(missing)) if self.is_ci && !step.is_optional => Err(Failure::new(missing)),
            checked => checked,
        };
        let report = self.reports[index].get_or_init(|| Report { checked, took: start.elapsed() });
        println!("--- {}", report.line(step));
    }

    /// Returns the step's own result if one of its needs did not pass.
    fn wait_for_needs(&self, index: usize) -> Option<Checked> {
        let needs = self.steps[index].needs;
        let mut needed = self.steps[..index].iter().zip(&self.reports).filter(|(step, _)| needs.contains(&step.name));
        needed.find_map(|(step, report)| match &report.wait().checked {
            Ok(Verdict::Passed | Verdict::Covered(_)) => None,
            Ok(verdict) => Some(Ok(verdict.clone())),
            Err(_) => Some(Err(Failure::new(format!("not run, as {:?} failed", step.name)))),
        })
    }

    fn sum_up(&self, took: Duration) -> Outcome {
        times::print_slowest();
        let all = Vec::from_iter(self.steps.iter().zip(self.reports.iter().map(OnceLock::wait)));
        println!("\n{:<44} {:>9} {:>7}", "", "time", "budget");
        all.iter().for_each(|(step, report)| println!("{}", report.line(step)));
        let named =
            |word| Vec::from_iter(all.iter().filter(|(_, report)| report.word() == word).map(|(step, _)| step.name));
        let (title, [passed, skipped, unfinished, failed]) =
            (self.title, ["passed", "skipped", "UNFINISHED", "FAILED"].map(named));
        let late = if unfinished.is_empty() { String::new() } else { format!(" {} unfinished,", unfinished.len()) };
        let counts = format!("{} passed, {} skipped,{late} {} failed", passed.len(), skipped.len(), failed.len());
        println!("\n{title}: {counts}, in {}", seconds(took));
        if !failed.is_empty() {
            return Err(Failure::new(format!("{title} failed: {}", failed.join(", "))));
        }
        // A build that others need checks nothing by itself.
        if passed.iter().all(|name| self.steps.iter().any(|step| step.needs.contains(name))) {
            return Err(Failure::new(format!("{title}: nothing was checked")));
        }
        Ok(())
    }
}

impl Report {
    fn word(&self) -> &'static str {
        match self.checked {
            Ok(Verdict::Passed | Verdict::Covered(_)) => "passed",
            Ok(Verdict::Skipped(_)) => "skipped",
            Ok(Verdict::Unfinished(_)) => "UNFINISHED",
            Err(_) => "FAILED",
        }
    }

    fn line(&self, step: &Step) -> String {
        let note = match (&self.checked, step.lane) {
            (Err(failure), _) => &failure.to_string(),
            (Ok(Verdict::Covered(text) | Verdict::Skipped(text) | Verdict::Unfinished(text)), _) => text,
            (Ok(Verdict::Passed), Lane::Main) => "",
            (Ok(Verdict::Passed), Lane::Beside | Lane::Second) => "beside other steps",
            (Ok(Verdict::Passed), Lane::Idle) => "beside other steps, at low priority",
        };
        let (took, budget) = (seconds(self.took), step.budget.as_secs());
        format!("{:<10} {:<33} {took:>9} {budget:>5} s  {note}", self.word(), step.name).trim_end().to_owned()
    }
}

/// Lowers the priority of this thread, and of the processes that it starts. Only Linux has a priority for each thread.
fn lower_priority() {
    #[cfg(target_os = "linux")]
    {
        unsafe extern "C" {
            safe fn nice(increment: std::ffi::c_int) -> std::ffi::c_int;
        }
        nice(19);
    }
}

pub(crate) fn seconds(duration: Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passing(name: &'static str) -> Step {
        Step::new(name, 1, || Ok(Verdict::Passed))
    }

    fn failing(name: &'static str) -> Step {
        Step::new(name, 1, || Err(Failure::new("broken")))
    }

    #[test]
    fn a_failure_in_any_lane_is_named_and_stops_only_the_steps_that_need_it() {
        let steps = [
            failing("first").beside(),
            passing("second"),
            passing("third").needs(&["first"]),
            failing("fourth").when_idle(),
            Step::new("fifth", 1, || panic!("broken")).when_idle(),
            passing("sixth").needs(&["second"]),
        ];
        assert_eq!(run_steps("trial", &steps).unwrap_err().to_string(), "trial failed: first, third, fourth, fifth");
    }

    #[test]
    fn the_second_lane_keeps_its_order_while_the_main_lane_goes_on() {
        static ORDER: std::sync::Mutex<Vec<&str>> = std::sync::Mutex::new(Vec::new());
        let noting = |name, after: usize| {
            Step::new(name, 1, move || {
                let start = Instant::now();
                while ORDER.lock().unwrap().len() < after && start.elapsed() < Duration::from_secs(30) {
                    std::thread::sleep(Duration::from_millis(50));
                }
                ORDER.lock().unwrap().push(name);
                Ok(Verdict::Passed)
            })
        };
        let steps = [noting("waits", 1).in_second_lane(), noting("next", 0).in_second_lane(), noting("main", 0)];
        run_steps("trial", &steps).unwrap();
        assert_eq!(*ORDER.lock().unwrap(), ["main", "waits", "next"]);
    }

    #[test]
    fn a_filter_keeps_what_its_steps_need() {
        let names = |filter| {
            let steps = vec![passing("a"), passing("b").needs(&["a"]), passing("cd"), passing("c").needs(&["b"])];
            select(steps, filter).ok().map(|steps| Vec::from_iter(steps.iter().map(|step| step.name)))
        };
        assert_eq!(["c", "d", "e"].map(names), [Some(vec!["a", "b", "c"]), Some(vec!["cd"]), None]);
    }

    #[test]
    fn a_skipped_step_fails_the_list_only_in_ci_and_if_it_is_not_optional() {
        let steps = [passing("first"), Step::new("second", 1, || Ok(Verdict::Skipped("no tool".into())))];
        assert!(run_all("trial", &steps, false).is_ok() && run_all("trial", &steps, true).is_err());
        assert!(run_all("trial", &steps.map(Step::optional), true).is_ok());
    }

    #[test]
    fn a_list_in_which_nothing_was_done_fails() {
        for verdict in [Verdict::Skipped, Verdict::Unfinished] {
            let only = Step::new("only", 1, move || Ok(verdict("why".into()))).needs(&["build"]);
            assert!(run_steps("trial", &[passing("build"), only]).is_err());
        }
        assert!(run_steps("trial", &[]).is_err());
    }
}
