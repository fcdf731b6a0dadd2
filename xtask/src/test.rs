//! `cargo xtask test [filter]` runs the checks for each change, and `cargo xtask ship [filter]` checks what users get. CI runs the
//! steps of both with `cargo xtask test --ship`. `checks.rs` lists them.

use crate::checks::{Scope, steps};
use crate::run::{Failure, Outcome};
use crate::steps::{Step, run_steps, select};
use crate::{setup, times, tools};

pub(crate) fn test(arguments: &[String]) -> Outcome {
    match arguments {
        [] => run_whole("test", &steps(Scope::Test)),
        [flag] if flag == "--ship" => run_whole("test", &steps(Scope::All)),
        [filter] => match (select(steps(Scope::Test), filter), select(steps(Scope::Ship), filter)) {
            (Ok(steps), _) => run_part("test", &steps),
            (_, Ok(steps)) => run_part("ship", &steps),
            (Err(in_test), Err(in_ship)) => Err(Failure::new(format!("in test, {in_test}\nin ship, {in_ship}"))),
        },
        _ => Err(Failure::new("test takes at most one argument: a filter, or --ship")),
    }
}

pub(crate) fn ship(arguments: &[String]) -> Outcome {
    setup::tool(&tools::MDBOOK)?;
    match arguments {
        [] => run_whole("ship", &steps(Scope::Ship)),
        [filter] => run_part("ship", &select(steps(Scope::Ship), filter)?),
        _ => Err(Failure::new("ship takes at most one argument, a filter")),
    }
}

pub(crate) fn set_up() -> Outcome {
    setup::build_once();
    setup::rust();
    setup::ensure(&setup::ALL)?;
    setup::tool(&tools::NEXTEST)
}

/// Runs some steps of a command, and lists the slowest tests.
pub(crate) fn run_part(command: &str, steps: &[Step]) -> Outcome {
    set_up()?;
    times::start(command)?;
    run_steps(command, steps)
}

/// Runs all steps of a command. If they pass, `mutants` need not run their tests without a fault at this commit.
fn run_whole(command: &str, steps: &[Step]) -> Outcome {
    let commit = times::clean_commit();
    run_part(command, steps)?;
    match commit.filter(|commit| times::clean_commit().as_ref() == Some(commit)) {
        Some(commit) => times::keep_as_passed(command, &commit),
        None => Ok(()),
    }
}
