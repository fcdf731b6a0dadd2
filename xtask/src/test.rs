//! `cargo xtask test [filter]`: the checks for each change, on one native build and one quick build of the wasm. CI runs `ship`
//! after it.

use crate::nextest::{Profile, Tests};
use crate::programs::{self, PROGRAMS, Programs, TESTS};
use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Step, Verdict, passed, run_steps, select};
use crate::web::{self, WASM};
use crate::{dist, figures, lints, manual, mutants, new_user, page, scripts, setup, ship, times};

pub(crate) fn test(arguments: &[String]) -> Outcome {
    match arguments {
        [] => run_whole("test", &steps()),
        [filter] => match (select(steps(), filter), select(ship::steps(), filter)) {
            (Ok(steps), _) => run_part("test", &steps),
            (_, Ok(steps)) => run_part("ship", &steps),
            (Err(in_test), Err(in_ship)) => Err(Failure::new(format!("in test, {in_test}\nin ship, {in_ship}"))),
        },
        _ => Err(Failure::new("test takes at most one argument, a filter")),
    }
}

/// A slip in formatting shows within seconds. Clippy locks the build folder, so it starts after the last step that runs cargo there.
fn steps() -> Vec<Step> {
    vec![
        Step::new("format", 15, lints::format),
        Step::new("manual", 1, manual::check),
        Step::new("packages", 5, dist::packages),
        Step::new("readme: figures", 1, figures::compare),
        Step::new(WASM, 300, || web::build(true)).beside(),
        programs::tests_step(),
        programs::programs_step(),
        Step::new("faults apply", 5, mutants::check_list).needs(&[TESTS]),
        Step::new("storm", 90, storm).needs(&[TESTS]).beside(),
        Step::new("doctests", 45, doctests).needs(&[TESTS]),
        Step::new("new user: programs", 45, new_user::run_programs).needs(&[TESTS]),
        Step::new("new user: own type", 30, new_user::own_type::run_samples).needs(&[TESTS]),
        Step::new("new user: compiled once", 20, new_user::compiled_once).needs(&[TESTS]),
        Step::new("new user: misuse", 10, new_user::misuse).needs(&[TESTS]),
        Step::new("tests", 180, || passed(Tests::of(Profile::Test)?.oversubscribed().run())).needs(&[TESTS]),
        Step::new("lints", 240, || passed(lints::workspace())).when_idle(),
        Step::new("wasm: oxlint", 5, scripts::oxlint).needs(&[WASM]),
        Step::new("wasm: oxfmt", 5, scripts::oxfmt).needs(&[WASM]),
        Step::new("wasm: seam in Node", 20, web::seam).needs(web::BUILDS),
        Step::new("wasm: package", 210, || web::suites(&["quick"])).needs(web::BUILDS),
        Step::new("browser", 40, || page::browser(Programs::Tested)).needs(&[PROGRAMS, WASM]),
    ]
}

pub(crate) fn set_up() -> Outcome {
    setup::build_once();
    setup::rust();
    setup::ensure(&setup::ALL)?;
    setup::tool(&crate::tools::NEXTEST)
}

/// Runs some steps of a command, and lists the slowest tests.
pub(crate) fn run_part(command: &str, steps: &[Step]) -> Outcome {
    set_up()?;
    times::start(command)?;
    run_steps(command, steps)
}

/// Runs all steps of a command. If they pass, `mutants` need not run their tests without a fault at this commit.
pub(crate) fn run_whole(command: &str, steps: &[Step]) -> Outcome {
    let commit = times::clean_commit();
    run_part(command, steps)?;
    match commit.filter(|commit| times::clean_commit().as_ref() == Some(commit)) {
        Some(commit) => times::keep_as_passed(command, &commit),
        None => Ok(()),
    }
}

/// nextest does not run them.
fn doctests() -> Checked {
    let mut command = programs::cargo(&["test", "--doc", "--no-fail-fast", "--quiet"]);
    passed(run::run(command.envs(crate::nextest::COUNTS)))
}

/// A short storm over real processes. A busy machine makes it longer, and does not make it fail.
fn storm() -> Checked {
    if !cfg!(target_os = "linux") {
        return Ok(Verdict::Skipped("the storm needs Linux".into()));
    }
    passed(Tests::named(Profile::Ship, "binary(storm)", &["servers_keep_their_promises"]).ignored().verbose().run())
}
