//! The one native build of the checks: the test programs, and the programs that the tests in JavaScript talk to.

use std::path::PathBuf;
use std::process::Command;

use crate::passes;
use crate::run::{self, Failure};
use crate::steps::{Step, passed};

/// Every command takes these packages and features, so that all share one build.
pub(crate) const WORKSPACE: [&str; 3] = ["--locked", "--workspace", "--all-features"];

/// The environment in which tests try all their cases; see `crdt-core/test-cases`.
pub(crate) const ALL_CASES: [(&str, &str); 1] = [("TEST_CASES", "full")];

/// So many cases need an optimised build, which plain `cargo test` does not make.
pub(crate) const OPTIMISED: &str = "--config=.config/optimised-tests.toml";

/// The names of the two steps that build, for [`Step::needs`].
pub(crate) const TESTS: &str = "build: tests";
pub(crate) const PROGRAMS: &str = "build: programs";

/// With the examples, cargo takes the same features as for the tests.
const TARGETS: [&str; 6] = [
    "--bin=example",
    "--bin=workspace-server",
    "--bin=crdt-relay",
    "--example=transcript",
    "--example=assign",
    "--example=textbook_peer",
];

/// Cargo with these arguments, on the one build.
pub(crate) fn cargo(arguments: &[&str]) -> Command {
    passes::few(run::cargo(arguments.iter().chain(&WORKSPACE).chain(&[OPTIMISED])))
}

pub(crate) fn build_tests() -> Command {
    cargo(&["test", "--no-run"])
}

fn build_programs() -> Command {
    cargo(&[&["build", "--profile=test"][..], &TARGETS].concat())
}

pub(crate) fn tests_step() -> Step {
    Step::new(TESTS, 480, || {
        println!("This compiles all tests. In a fresh clone, it takes about 23 minutes of processor time.");
        passed(run::run(&mut build_tests()))
    })
}

/// Builds nothing after [`tests_step`]. Without it, a filter for JavaScript would build all Rust tests.
pub(crate) fn programs_step() -> Step {
    Step::new(PROGRAMS, 120, || passed(run::run(&mut build_programs())))
}

/// Where the programs come from.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Programs {
    /// [`programs_step`] has built them in this run.
    Tested,
    Build,
}

impl Programs {
    pub(crate) fn relay(self) -> Result<PathBuf, Failure> {
        self.get("crdt-relay")
    }

    pub(crate) fn example(self) -> Result<PathBuf, Failure> {
        self.get("example")
    }

    pub(crate) fn transcript(self) -> Result<PathBuf, Failure> {
        self.get("examples/transcript")
    }

    fn get(self, name: &str) -> Result<PathBuf, Failure> {
        if self == Self::Build {
            run::run(&mut build_programs())?;
        }
        Ok(run::target_dir().join("debug").join(format!("{name}{}", std::env::consts::EXE_SUFFIX)))
    }
}
