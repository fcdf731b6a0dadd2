//! A list of named checks, run one after the other. A failure does not stop
//! the list: one run shows everything that is wrong.

use crate::run::{Failure, Outcome};
use std::time::{Duration, Instant};

/// One named check.
pub(crate) struct Step {
    pub(crate) name: &'static str,
    pub(crate) check: Box<dyn Fn() -> Result<Verdict, Failure>>,
    pub(crate) may_run_ahead: bool,
    is_optional: bool,
}

impl Step {
    pub(crate) fn new(name: &'static str, check: impl Fn() -> Result<Verdict, Failure> + 'static) -> Self {
        Self { name, check: Box::new(check), may_run_ahead: false, is_optional: false }
    }

    /// Marks a step that needs what no registry of packages has. In CI, any other step fails if it cannot be done.
    pub(crate) fn optional(self) -> Self {
        Self { is_optional: true, ..self }
    }

    /// Marks a step that measures no time and builds in folders of its own, so that it can run beside the others.
    pub(crate) fn ahead(self) -> Self {
        Self { may_run_ahead: true, ..self }
    }
}

/// What a check that did not fail has to say.
#[derive(Debug, PartialEq)]
pub(crate) enum Verdict {
    /// It was done.
    Passed,
    /// It was done beside other steps, and took so long there.
    PassedAhead(Duration),
    /// It could not be done here; the text says what is missing.
    Skipped(String),
}

/// The step of this name, or else those whose names contain it: at least one.
pub(crate) fn select(mut steps: Vec<Step>, filter: &str) -> Result<Vec<Step>, Failure> {
    let names: Vec<_> = steps.iter().map(|step| step.name).collect();
    steps.retain(|step| if names.contains(&filter) { step.name == filter } else { step.name.contains(filter) });
    if steps.is_empty() {
        return Err(Failure::new(format!("no step's name contains {filter:?}; there are: {}", names.join(", "))));
    }
    Ok(steps)
}

/// Runs every step and sums up; fails if any failed, or if none was done.
pub(crate) fn run_steps(title: &str, steps: &[Step]) -> Outcome {
    run_all(title, steps, crate::setup::is_ci())
}

fn run_all(title: &str, steps: &[Step], is_ci: bool) -> Outcome {
    let start = Instant::now();
    let mut lines = Vec::new();
    let (mut passed, mut skipped, mut failed) = (0, 0, Vec::new());
    for (index, step) in steps.iter().enumerate() {
        println!("\n=== {title} {}/{}: {}", index + 1, steps.len(), step.name);
        let begun = Instant::now();
        let verdict = match (step.check)() {
            Ok(Verdict::Skipped(missing)) if is_ci && !step.is_optional => Err(Failure::new(missing)),
            verdict => verdict,
        };
        let took = seconds(begun.elapsed());
        let line = match verdict {
            Ok(Verdict::Passed) => {
                passed += 1;
                format!("passed   {:<32} {took:>8}", step.name)
            }
            Ok(Verdict::PassedAhead(beside)) => {
                passed += 1;
                format!("passed   {:<32} {took:>8}  {} at low priority", step.name, seconds(beside))
            }
            Ok(Verdict::Skipped(missing)) => {
                skipped += 1;
                format!("skipped  {:<32} {took:>8}  {missing}", step.name)
            }
            Err(failure) => {
                failed.push(step.name);
                format!("FAILED   {:<32} {took:>8}  {failure}", step.name)
            }
        };
        println!("--- {line}");
        lines.push(line);
    }
    println!();
    for line in lines {
        println!("{line}");
    }
    println!("\n{title}: {passed} passed, {skipped} skipped, {} failed, in {}", failed.len(), seconds(start.elapsed()));
    if !failed.is_empty() {
        return Err(Failure::new(format!("{title} failed: {}", failed.join(", "))));
    }
    if passed == 0 {
        return Err(Failure::new(format!("{title}: nothing was checked")));
    }
    Ok(())
}

pub(crate) fn seconds(duration: Duration) -> String {
    format!("{:.1} s", duration.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_step_is_named_and_the_rest_still_runs() {
        let failure = run_steps(
            "trial",
            &[
                Step::new("first", || Err(Failure::new("broken"))),
                Step::new("second", || Ok(Verdict::Passed)),
                Step::new("third", || Err(Failure::new("broken"))),
            ],
        )
        .unwrap_err();
        assert_eq!(failure.to_string(), "trial failed: first, third");
    }

    #[test]
    fn a_skipped_step_fails_the_list_only_in_ci_and_if_it_is_not_optional() {
        let steps = [
            Step::new("first", || Ok(Verdict::Passed)),
            Step::new("second", || Ok(Verdict::Skipped("no tool".into()))),
        ];
        assert!(run_all("trial", &steps, false).is_ok() && run_all("trial", &steps, true).is_err());
        assert!(run_all("trial", &steps.map(Step::optional), true).is_ok());
    }

    #[test]
    fn a_list_in_which_nothing_was_done_fails() {
        let skipped = [Step::new("only", || Ok(Verdict::Skipped("no tool".into())))];
        assert!(run_steps("trial", &skipped).is_err());
        assert!(run_steps("trial", &[]).is_err());
    }
}
