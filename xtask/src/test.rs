//! `cargo xtask test [filter]`: everything that must pass before a change is good. Each kind of check has a short,
//! seeded form here, and a long one in `soak`.

use crate::programs::Programs;
use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps, select};
use crate::watchdog::watch;
use crate::{
    ahead, builds, dist, engine, figures, manual, new_user, page, passes, release, scripts, setup, web, workspace,
};
use std::process::Command;

/// How many cases the suites try here.
pub(crate) const COUNTS: [(&str, &str); 5] = [
    ("CODEC_STATES", "1500"),
    ("CODEC_STRING_LENGTH", "5"),
    ("LAWS_HISTORIES", "300"),
    ("LAWS_FRESH", "0"),
    ("LAWS_CONFIGURATIONS", "300"),
];

/// Tests that repeat others at length. `soak` runs them.
const LONG: [&str; 13] = [
    "the_history_of_this_repository",
    "made_up_histories_converge",
    "what_merges_come_to_follows",
    "the_same_history_gives_the_same_figures",
    "a_struct::every_short_history",
    "reclaim::model::each_rule_is_needed",
    "history::sets_follow_what_was_received",
    "two_replicas_with_a_set_of_live_dots",
    "each_fault_of_a_voter_has",
    "control_is_a_small_part",
    "no_edit_of_a_text_is_lost_or_comes_back",
    "each_fault_turns_its_check_red",
    "causes_take_few_bytes",
];

pub(crate) fn test(arguments: &[String]) -> Outcome {
    match arguments {
        [] => {
            set_up()?;
            let mut steps = steps(Programs::Tested);
            ahead::start(&mut steps);
            run_steps("test", &steps)
        }
        [filter] => {
            let steps = select(steps(Programs::Build), filter)?;
            set_up().and_then(|()| run_steps("test", &steps))
        }
        [flag, name] if flag == ahead::FLAG => {
            select(steps(Programs::Build), name)?.iter().try_for_each(ahead::perform)
        }
        _ => Err(Failure::new("test takes at most one argument, a filter")),
    }
}

pub(crate) fn set_up() -> Outcome {
    setup::build_once();
    setup::rust();
    setup::ensure(&setup::ALL)
}

/// A slip in formatting shows within seconds. Steps that run ahead come as late as they can, so that few wait for them.
fn steps(programs: Programs) -> Vec<Step> {
    vec![
        Step::new("format", format),
        Step::new("manual", manual::check),
        Step::new("packages", dist::packages),
        Step::new("readme: figures", figures::compare),
        Step::new("tests: build", || built(&[]).map(|_| Verdict::Passed)),
        Step::new("tests", tests),
        Step::new("recorded histories", || recorded_histories("many_merges")).optional(),
        Step::new("systemd unit", engine::systemd),
        Step::new("storm", storm),
        Step::new("engine: nats", engine::nats),
        Step::new("engine: sequencers", engine::sequencers),
        Step::new("wasm: build", web::build).ahead(),
        Step::new("wasm: oxlint", scripts::oxlint),
        Step::new("wasm: oxfmt", scripts::oxfmt),
        Step::new("wasm: seam in Node", move || web::seam(programs)),
        Step::new("wasm: seam in Chromium", move || web::browser(programs)),
        Step::new("wasm: package", web::package),
        Step::new("wasm: package in Chromium", move || web::package_in_browser(programs)),
        Step::new("wasm: package in Firefox", move || web::package_in_firefox(programs)),
        Step::new("wasm: package in WebKit", move || web::package_in_webkit(programs)),
        Step::new("relay: both stores", move || web::stores(programs, None)),
        Step::new("browser", move || page::browser(programs)),
        Step::new("team workspace", move || workspace::browsers(programs)),
        Step::new("new user: readme", new_user::readme).ahead(),
        Step::new("new user: two processes", new_user::sync_readme).ahead(),
        Step::new("new user: product surface", new_user::product_surface).ahead(),
        Step::new("new user: misuse", new_user::misuse).ahead(),
        Step::new("fuzz: seeds", seeds).ahead(),
        Step::new("instruction counts", crate::counts::check).ahead().optional(),
        Step::new("features", builds::without_features).ahead(),
        Step::new("other targets", builds::other_targets).ahead(),
        Step::new("oldest compiler", || builds::oldest_compiler("--features=drive,redb")).ahead().optional(),
        Step::new("documentation", documentation).ahead(),
        Step::new("released API", release::api::check).ahead(),
        Step::new("lints", lints).ahead(),
    ]
}

fn format() -> Result<Verdict, Failure> {
    run::run(&mut run::cargo(["fmt", "--all", "--check"]))?;
    for outside in ["benches", "fuzz", "xtask/api", "xtask/counts"] {
        let manifest = format!("{outside}/Cargo.toml");
        run::run(&mut run::cargo(["fmt", "--check", "--manifest-path", &manifest]))?;
    }
    // Programs of their own, so no crate's formatting reaches them.
    let mut programs = Command::new("rustfmt");
    programs.args(["--edition", "2024", "--check"]).args(new_user::programs()?).current_dir(run::root());
    programs.arg("crdt-wasm/unpacker.rs");
    run::run(&mut programs)?;
    Ok(Verdict::Passed)
}

fn lints() -> Result<Verdict, Failure> {
    let mut all = run::cargo(["clippy", "--locked", "--workspace", "--all-targets", "--all-features"]);
    run::run(builds::apart(&mut all).args(["--", "-Dwarnings"]))?;
    for tool in ["api", "counts"] {
        run::run(run::cargo_of_tool(tool, "clippy").args(["--", "-Dwarnings"]))?;
    }
    Ok(Verdict::Passed)
}

fn documentation() -> Result<Verdict, Failure> {
    let mut command = run::cargo(["doc", "--locked", "--workspace", "--all-features", "--no-deps", "--lib"]);
    run::run(builds::apart(&mut command).env("RUSTDOCFLAGS", "-Dwarnings"))?;
    Ok(Verdict::Passed)
}

/// Builds these test programs, or all, and returns the command that runs them. All steps take the same packages and
/// features, so they share one build.
pub(crate) fn built(targets: &[&str]) -> Result<Command, Failure> {
    let command =
        || passes::few(run::cargo(["test", "--locked", "--workspace", "--all-features"].iter().chain(targets)));
    run::run(command().arg("--no-run"))?;
    Ok(command())
}

/// All of them, though one has failed: one run shows everything that is wrong.
fn tests() -> Result<Verdict, Failure> {
    LONG.iter().for_each(|name| println!("skipped, as `soak` runs it: {name}"));
    watch(built(&[])?.args(["--no-fail-fast", "--"]).args(LONG.map(|name| format!("--skip={name}"))).envs(COUNTS))?;
    Ok(Verdict::Passed)
}

/// The git histories of two public projects. They are not in this repository.
pub(crate) fn recorded_histories(filter: &str) -> Result<Verdict, Failure> {
    if !run::root().join("../shared/data/history-a.fi.xz").is_file() {
        return Ok(Verdict::Skipped("no recorded histories beside the workspace".into()));
    }
    watch(built(&["--test", "git_history"])?.args(["--", "--ignored", filter]))?;
    Ok(Verdict::Passed)
}

/// The step of `soak`: the tests that `test` leaves out. Other steps raise the counts.
pub(crate) fn long_tests() -> Result<Verdict, Failure> {
    run::run_tests(built(&["--tests"])?.args(["--no-fail-fast", "--"]).args(LONG).envs(COUNTS))?;
    run::run_tests(&mut seed_tests())?;
    Ok(Verdict::Passed)
}

/// A short storm over real processes.
fn storm() -> Result<Verdict, Failure> {
    if !cfg!(target_os = "linux") {
        return Ok(Verdict::Skipped("the storm needs Linux".into()));
    }
    let mut command = built(&["--test", "storm"])?;
    watch(command.args(["--", "--ignored", "--show-output", "promises"]).env_remove("STORM_SECONDS"))?;
    Ok(Verdict::Passed)
}

/// The benches live outside the workspace, so nothing else would notice that a
/// change to the library broke them.
pub(crate) fn benches() -> Result<Verdict, Failure> {
    run::run(&mut lint_outside("benches", "--all-targets"))?;
    Ok(Verdict::Passed)
}

/// The inputs that the fuzzer starts from, and those it found once, whether it can be run here or not.
fn seeds() -> Result<Verdict, Failure> {
    run::run(&mut lint_outside("fuzz", "--tests"))?;
    run::run(seed_tests().arg("--no-run"))?;
    watch(seed_tests().env("SHORT", "1"))?;
    Ok(Verdict::Passed)
}

fn seed_tests() -> Command {
    run::cargo(["test", "--locked", "--manifest-path", "fuzz/Cargo.toml", "--test", "seeds"])
}

fn lint_outside(folder: &str, targets: &str) -> Command {
    run::cargo(["clippy", "--locked", targets, "--manifest-path", &format!("{folder}/Cargo.toml"), "--", "-Dwarnings"])
}
