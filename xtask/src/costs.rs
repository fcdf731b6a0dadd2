//! `cargo xtask costs`: the tests of how costs grow, with instructions counted by callgrind instead of time measured. The
//! counts do not depend on the load of the machine.

use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps};
use crate::test;
use std::process::Command;

/// A test program, and which of its tests.
const TESTS: [(&str, &[&str]); 2] =
    [("cost", &["--skip=l16_", "--skip=constant_memory", "--skip=operations::"]), ("situations", &["costs::"])];

pub(crate) fn costs(arguments: &[String]) -> Outcome {
    if !arguments.is_empty() {
        return Err(Failure::new("costs takes no arguments"));
    }
    test::set_up()?;
    run_steps("costs", &[Step::new("counted costs", count)])
}

fn count() -> Result<Verdict, Failure> {
    if !run::succeeds(Command::new("valgrind").arg("--version")) {
        return Ok(Verdict::Skipped("no valgrind: install the package valgrind".into()));
    }
    let files = run::target_dir().join("steps");
    let to = format!("--callgrind-out-file={}", files.display());
    let runner = ["valgrind", "--quiet", "--tool=callgrind", "--dump-before=*steps_since_last", &to];
    for (program, tests) in TESTS {
        let mut command = test::built(&["--test", program])?;
        command.args(["--config", &format!("target.'cfg(unix)'.runner={runner:?}")]).env("STEPS_FILES", &files);
        run::run_tests(command.args(["--", "--nocapture", "--test-threads=1"]).args(tests))?;
    }
    count_growth()
}

/// The tests that start callgrind by themselves. `test` runs them at a smaller size.
pub(crate) fn count_growth() -> Result<Verdict, Failure> {
    for (program, tests) in [("cost", "operations::"), ("situations", "writers::")] {
        let mut command = test::built(&["--test", program, tests])?;
        run::run_tests(command.envs([("GROWTH_N", "1000"), ("WRITERS", "100000")]))?;
    }
    Ok(Verdict::Passed)
}
