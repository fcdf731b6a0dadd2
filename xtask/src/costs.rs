//! `cargo xtask costs`: the tests of how costs grow, with instructions counted by callgrind instead of time measured. The
//! counts do not depend on the load of the machine.

use crate::nextest::{Profile, Tests};
use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Step, Verdict, passed};
use crate::{programs, test};
use std::process::Command;

/// A test program, and which of its tests.
const TESTS: [(&str, &[&str]); 2] =
    [("cost", &["--skip=l16_", "--skip=constant_memory", "--skip=operations::"]), ("situations", &["costs::"])];

pub(crate) fn costs(arguments: &[String]) -> Outcome {
    if !arguments.is_empty() {
        return Err(Failure::new("costs takes no arguments"));
    }
    test::run_part(
        "costs",
        &[programs::tests_step(), Step::new("counted costs", 1_800, count).needs(&[programs::TESTS])],
    )
}

fn count() -> Checked {
    if !run::succeeds(Command::new("valgrind").arg("--version")) {
        return Ok(Verdict::Skipped("no valgrind: install the package valgrind".into()));
    }
    let files = run::target_dir().join("steps");
    let to = format!("--callgrind-out-file={}", files.display());
    let runner = ["valgrind", "--quiet", "--tool=callgrind", "--dump-before=*steps_since_last", &to];
    for (program, tests) in TESTS {
        let mut command = programs::cargo(&["test", "--test", program]);
        command.args(["--config", &format!("target.'cfg(unix)'.runner={runner:?}")]).env("STEPS_FILES", &files);
        run::run(command.args(["--", "--include-ignored", "--nocapture", "--test-threads=1"]).args(tests))?;
    }
    count_growth()
}

/// The tests that start callgrind by themselves. `ship` runs them at a smaller size.
pub(crate) fn count_growth() -> Checked {
    let tests =
        Tests::named(Profile::Soak, "binary(cost) | binary(situations)", &["operations::counted::", "writers::"]);
    passed(tests.env("GROWTH_N", 1_000).env("WRITERS", 100_000).run())
}
