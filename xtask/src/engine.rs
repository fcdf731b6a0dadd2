//! `cargo xtask engine [nats|sequencers]`: the tests that need real servers. Each test starts its own, on free ports and in a
//! temporary folder.

use crate::run::{Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps};
use crate::watchdog::watch;
use crate::{setup, test};

pub(crate) fn engine(arguments: &[String]) -> Outcome {
    let mut steps = vec![Step::new("nats", nats), Step::new("sequencers", sequencers)];
    steps.retain(|step| arguments.iter().all(|name| name == step.name));
    if steps.is_empty() {
        return Err(Failure::new("engine takes at most one argument: nats or sequencers"));
    }
    test::set_up()?;
    run_steps("engine", &steps)
}

pub(crate) fn nats() -> Result<Verdict, Failure> {
    tests("engine::", &["nats-server"])
}

pub(crate) fn sequencers() -> Result<Verdict, Failure> {
    tests("sequencers::", &["etcd", "initdb"])
}

pub(crate) fn systemd() -> Result<Verdict, Failure> {
    tests("systemd_takes", &["systemd-analyze"])
}

/// The step `tests` has run those that need no other program.
fn tests(filter: &str, programs: &[&str]) -> Result<Verdict, Failure> {
    if let Some(missing) = missing(programs) {
        return Ok(Verdict::Skipped(missing));
    }
    let mut command = test::built(&["--test", "drive", "--test", "storm", "--test", "market"])?;
    watch(command.args(["--", "--ignored", "--show-output", "--skip=side_by_side", filter]))?;
    Ok(Verdict::Passed)
}

pub(crate) fn missing(programs: &[&str]) -> Option<String> {
    programs.iter().find(|program| !setup::has(program)).map(|program| format!("no {program} on the path"))
}
