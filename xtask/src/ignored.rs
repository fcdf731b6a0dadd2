//! Decides where each test that is marked `#[ignore = "REASON"]` runs.
//!
//! The reason alone decides, so no list of names has to follow the tests. A reason that [`REASONS`] lacks fails the check, as
//! nothing would run its test.

use std::collections::BTreeMap;
use std::process::Command;

use crate::artifacts::{Artifacts, TestProgram};
use crate::programs;
use crate::run::{self, Failure};
use crate::steps::{Checked, Verdict};

/// The step or command that runs an ignored test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Runner {
    SlowTests,
    Storm,
    Systemd,
    Nats,
    Sequencers,
    LongTests,
    StormControls,
    Upgrade,
    Models,
    LargeDocuments,
    ReleaseCheck,
    Bench,
    AnotherTest,
    Contributor,
}

const REASONS: [(&str, Runner); 21] = [
    ("slow", Runner::SlowTests),
    ("needs valgrind", Runner::SlowTests),
    ("needs git", Runner::SlowTests),
    ("needs pgrep", Runner::SlowTests),
    ("needs python3", Runner::SlowTests),
    ("slow fault injection", Runner::Storm),
    ("needs systemd-analyze", Runner::Systemd),
    ("needs nats-server", Runner::Nats),
    ("needs etcd", Runner::Sequencers),
    ("needs PostgreSQL", Runner::Sequencers),
    ("very slow", Runner::LongTests),
    ("very slow, and needs valgrind", Runner::LongTests),
    ("needs git's history", Runner::LongTests),
    ("very slow fault injection", Runner::StormControls),
    ("needs the last release", Runner::Upgrade),
    ("very slow model check", Runner::Models),
    ("needs gigabytes of memory", Runner::LargeDocuments),
    ("too slow for the soak", Runner::ReleaseCheck),
    ("a benchmark", Runner::Bench),
    ("another test runs it in a child process", Runner::AnotherTest),
    ("a report for debugging", Runner::Contributor),
];

impl Runner {
    fn command(self) -> &'static str {
        match self {
            Self::SlowTests => "cargo xtask test slow",
            Self::Storm => "cargo xtask test storm",
            Self::Systemd => "cargo xtask ship systemd",
            Self::Nats => "cargo xtask engine nats",
            Self::Sequencers => "cargo xtask engine sequencers",
            Self::LongTests => "cargo xtask soak 'long tests'",
            Self::StormControls => "cargo xtask soak 'seeded faults'",
            Self::Upgrade => "cargo xtask soak upgrade",
            Self::Models => "cargo xtask soak model",
            Self::LargeDocuments => "cargo xtask soak 'large documents'",
            Self::ReleaseCheck => "cargo xtask release check kills",
            Self::Bench => "the commands in docs/reference/performance.md",
            Self::AnotherTest => "the test that starts it",
            Self::Contributor => "cargo xtask quick NAME",
        }
    }
}

pub(crate) struct IgnoredTest {
    /// The test program, as nextest names it.
    pub(crate) program: String,
    pub(crate) name: String,
    runner: Runner,
}

/// The step of `test`: each ignored test has a runner. Prints how many each runner has.
pub(crate) fn check() -> Checked {
    let tests = all()?;
    let mut counts = BTreeMap::<Runner, usize>::new();
    for test in &tests {
        *counts.entry(test.runner).or_default() += 1;
    }
    for (runner, count) in counts {
        println!("{count:>5}  {}", runner.command());
    }
    Ok(Verdict::Covered(format!("{} tests", tests.len())))
}

/// Returns the tests of one runner. Fails if it has none.
pub(crate) fn of(runner: Runner) -> Result<Vec<IgnoredTest>, Failure> {
    let mut tests = all()?;
    tests.retain(|test| test.runner == runner);
    if tests.is_empty() {
        return Err(Failure::new(format!("no ignored test has a reason for `{}`", runner.command())));
    }
    Ok(tests)
}

fn all() -> Result<Vec<IgnoredTest>, Failure> {
    let mut tests = Vec::new();
    for program in Artifacts::of(&mut programs::build_tests())?.test_programs() {
        tests.extend(of_program(&program)?);
    }
    Ok(tests)
}

fn of_program(program: &TestProgram) -> Result<Vec<IgnoredTest>, Failure> {
    let names = program.list(&["--ignored"])?;
    // Without a name, the program would run all of its tests.
    if names.is_empty() {
        return Ok(Vec::new());
    }

    // A list has no reasons. But if a test program is asked to run an ignored test, it skips that and prints why.
    let printed = run::output(Command::new(&program.file).args(["--color=never", "--exact"]).args(&names))?;
    let with_runner = |name: String| {
        let runner = runner_of(&printed, &name).map_err(|why| Failure::new(format!("{}: {why}", program.name)))?;
        Ok(IgnoredTest { program: program.name.clone(), name, runner })
    };
    names.into_iter().map(with_runner).collect()
}

/// Finds the reason of a test in the lines `test NAME ... ignored, REASON` of its program.
fn runner_of(printed: &str, name: &str) -> Result<Runner, String> {
    let start = format!("test {name} ... ignored, ");
    let reason = printed.lines().find_map(|line| line.strip_prefix(&start));
    match REASONS.iter().find(|(known, _)| Some(*known) == reason) {
        Some((_, runner)) => Ok(*runner),
        None => {
            let known = REASONS.map(|(known, _)| known);
            Err(format!("nothing runs the ignored test {name}; give it one of these reasons: {known:?}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PRINTED: &str = "\
test a::slow ... ignored, slow
test a::slower ... ignored, very slow
test a::flaky ... ignored, fails now and then
test a::bare ... ignored
";

    #[test]
    fn the_whole_reason_decides_where_a_test_runs() {
        assert_eq!(runner_of(PRINTED, "a::slow"), Ok(Runner::SlowTests));
        assert_eq!(runner_of(PRINTED, "a::slower"), Ok(Runner::LongTests));
    }

    #[test]
    fn a_test_with_an_unknown_reason_or_with_none_is_refused() {
        for name in ["a::flaky", "a::bare"] {
            assert!(runner_of(PRINTED, name).unwrap_err().contains(name));
        }
    }
}
