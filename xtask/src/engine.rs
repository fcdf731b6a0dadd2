//! `cargo xtask engine [nats|sequencers]`: the tests that need real servers. Each test starts its own, on free ports and in a
//! temporary folder.

use crate::checks::{Scope, steps};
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
    tests("engine::", &["nats-server"])
}

pub(crate) fn sequencers() -> Checked {
    tests("sequencers::", &["etcd", "initdb"])
}

pub(crate) fn systemd() -> Checked {
    tests("systemd_takes", &["systemd-analyze"])
}

/// Runs the ignored tests with this word in their names. `test` has run those that need no other program.
fn tests(word: &'static str, programs: &[&str]) -> Checked {
    if let Some(missing) = missing(programs) {
        return Ok(Verdict::Skipped(missing));
    }
    let among = "(binary(drive) | binary(storm) | binary(market)) and not test(side_by_side)";
    passed(Tests::named(Profile::Ship, among, &[word]).ignored().run())
}

pub(crate) fn missing(programs: &[&str]) -> Option<String> {
    programs.iter().find(|program| !setup::has(program)).map(|program| format!("no {program} on the path"))
}
