//! `cargo xtask engine [nats|sequencers]`: the tests that need real servers. Each test starts its own, on free ports and in a
//! temporary folder.

use crate::checks::{Scope, steps};
use crate::ignored::Runner;
use crate::nextest::{Profile, Tests};
use crate::run::{Failure, Outcome};
use crate::steps::{Checked, Verdict, passed, select};
use crate::{setup, test};

pub(crate) fn engine(arguments: &[String]) -> Outcome {
    let filter = match arguments {
        [] => "engine: ".to_owned(),
        [name] if name == "nats" || name == "sequencers" => format!("engine: {name}"),
        _ => return Err(Failure::new("engine takes at most one argument: nats or sequencers")),
    };
    test::run_part("engine", &select(steps(Scope::Ship), &filter)?)
}

pub(crate) fn nats() -> Checked {
    tests(Runner::Nats, &["nats-server"])
}

pub(crate) fn sequencers() -> Checked {
    tests(Runner::Sequencers, &["etcd", "initdb"])
}

pub(crate) fn systemd() -> Checked {
    tests(Runner::Systemd, &["systemd-analyze"])
}

/// Runs the ignored tests that need these programs.
fn tests(runner: Runner, programs: &[&str]) -> Checked {
    if let Some(missing) = missing(programs) {
        return Ok(Verdict::Skipped(missing));
    }
    passed(Tests::ignored(Profile::Ship, runner)?.run())
}

pub(crate) fn missing(programs: &[&str]) -> Option<String> {
    programs.iter().find(|program| !setup::has(program)).map(|program| format!("no {program} on the path"))
}
