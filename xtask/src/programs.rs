//! The one native build of the checks: the test programs, and the programs that the tests in JavaScript talk to.

use std::path::PathBuf;
use std::process::Command;

use crate::run::{self, Failure};
use crate::steps::{Step, passed};

/// Every command takes these packages, features and options, so that all share one build.
///
/// In one codegen unit, an optimised test program compiles in a quarter less processor time. The manifest does not say so, as
/// that would slow down an incremental `cargo test`.
pub(crate) const WORKSPACE: [&str; 5] = [
    "--locked",
    "--workspace",
    "--all-features",
    "--config=profile.test.package.crdt-core.codegen-units=1",
    "--config=profile.test.package.crdt-sync.codegen-units=1",
];

/// The names of the two steps that build, for [`Step::needs`].
pub(crate) const TESTS: &str = "build: tests";
pub(crate) const PROGRAMS: &str = "build: programs";

/// With the examples, cargo takes the same features as for the tests.
const TARGETS: [&str; 6] = [
    "--bin=market",
    "--bin=notes",
    "--bin=workspace-server",
    "--bin=crdt-relay",
    "--example=transcript",
    "--example=assign",
];

pub(crate) fn build_tests() -> Command {
    run::cargo(["test", "--no-run"].iter().chain(&WORKSPACE))
}

fn build_programs() -> Command {
    run::cargo(["build", "--profile=test"].iter().chain(&WORKSPACE).chain(&TARGETS))
}

pub(crate) fn tests_step() -> Step {
    Step::new(TESTS, 480, || {
        println!("This compiles all tests. In a fresh clone, it takes about ten minutes on two cores.");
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

    pub(crate) fn market(self) -> Result<PathBuf, Failure> {
        self.get("market")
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
