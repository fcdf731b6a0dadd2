//! `cargo xtask soak [filter] [--minutes N] [--seed N]`: the checks that take too long for every change.
//!
//! Fixed steps have a set amount of work. Random steps try new cases from the seed, until their share of the time is used.
//! Two lanes of steps run side by side, and `schedule.rs` divides the minutes of each, which start after the builds. The Rust
//! tests come from the build of `test`, and the package from that of `ship`.

mod rounds;
mod schedule;

use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use crate::fuzz::{self, number};
use crate::ignored::Runner;
use crate::nextest::{Profile, Tests};
use crate::programs::{self, PROGRAMS, Programs, TESTS};
use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Step, Verdict, is_selected, no_such_step, passed, retain};
use crate::wasm::Build;
use crate::web::{self, BUILDS, WASM};
use crate::{builds, cargo_test, engine, new_user, page, passes, release, setup, site, test, tools, wasm, workspace};
use rounds::{CORE, Suite};
use schedule::Task;

const FUZZER: &str = "build: fuzzer";
const RELEASE: &str = "build: last release";
const SITE: &str = "documentation";

/// Tests multiply their seeds, and JavaScript takes them as 32 bits.
const SEED_LIMIT: u64 = 1 << 30;

pub(crate) fn soak(arguments: &[String]) -> Outcome {
    let Options { filter, minutes, seed } = Options::parse(arguments)?;
    let seed = seed.unwrap_or_else(|| 1 + RandomState::new().hash_one(0) % (SEED_LIMIT - 1));
    let mut lanes = [other_tasks(seed), rust_tasks(seed)];
    let names = Vec::from_iter(lanes.iter().flatten().map(|task| task.name));
    lanes.iter_mut().for_each(|tasks| tasks.retain(|task| is_selected(task.name, &names, &filter)));
    let selected = Vec::from_iter(lanes.iter().flatten().map(|task| task.name));
    if selected.is_empty() {
        return Err(no_such_step(&names, &filter));
    }
    if selected.contains(&SITE) {
        setup::tool(&tools::MDBOOK)?;
    }
    // With a bound, the clock must not start before the builds end. Without one, a step waits only for those that it needs.
    let build = |step: Step| if minutes.is_some() { step } else { step.beside() };
    let mut steps = vec![
        programs::tests_step(),
        programs::programs_step(),
        build(Step::new(WASM, 600, || web::build(Build::Shipped))),
        build(Step::new(RELEASE, 600, release::build_last)),
        build(Step::new(FUZZER, 900, fuzz::build)),
    ];
    let [other, rust] = lanes.map(|tasks| schedule::steps(tasks, minutes));
    steps.extend(other.into_iter().map(Step::in_second_lane).chain(rust));
    let again = format!("the seed is {seed}; again: cargo xtask soak {filter:?} --seed {seed}");
    println!("{again}");
    let outcome = test::run_part("soak", &retain(steps, |name| selected.contains(&name)));
    println!("{again}");
    outcome
}

/// The lane that runs cargo in the folder of the one build, which takes one command at a time. With few minutes, only the first
/// fixed steps of a lane run.
fn rust_tasks(seed: u64) -> Vec<Task> {
    let rust =
        |name, seconds, tests: fn() -> Tests| Task::fixed(name, seconds, &[TESTS], move || passed(tests().run()));
    let mut tasks = vec![
        Task::fixed("storm: seeded faults", 60, &[TESTS], || storm(Runner::StormControls, |tests| tests)),
        Task::fixed("storm: upgrade", 420, &[TESTS], release::upgrade),
        // The floors of coverage hold from these counts on, and only for the fixed seed.
        rust("laws: coverage", 450, || named(CORE, &["random_histories"]).env("LAWS_HISTORIES", 1_000)),
        rust("schedules: coverage", 180, || {
            named("binary(simulated)", &["schedules::no_schedule_breaks"]).env("SIM_RUNS", 5_000)
        }),
        rust("schedules: coverage of roaming", 60, || {
            named("binary(simulated)", &["while_clients_roam"]).env("SIM_RUNS", 1_000)
        }),
        Task::fixed("laws: small", 600, &[], move || small_laws(seed)),
        rust("laws: each history of two", 320, || each_short_history(2, 8)),
        rust("laws: each history of three", 450, || each_short_history(3, 5)),
        rust("many entries of one place", 80, || {
            named("binary(cost)", &["every_kind_takes_in"]).env("COST_ENTRIES", 10_000)
        }),
        rust("codec: short strings", 60, || named(CORE, &["codec::short_strings::"]).env("CODEC_STRING_LENGTH", 6)),
        Task::fixed("model", 480, &[TESTS], || passed(ignored(Runner::Models)?.args(["--test-threads=1"]).run())),
        Task::fixed("large documents", 60, &[TESTS], || passed(ignored(Runner::LargeDocuments)?.run())),
        rust("a thousand replacements", 80, || {
            named("binary(situations)", &["many_replacements"]).env("REPLACEMENTS", 1_000).verbose()
        }),
        rust("many documents", 20, || named("binary(drive)", &["many_documents_share"]).env("DOCUMENTS_COUNT", 1_000)),
        Task::fixed("engine: a long log", 45, &[TESTS], long_log),
        Task::fixed("each feature alone", 600, &[], builds::each_feature),
        Task::fixed("no features", 60, &[], builds::without_features),
        Task::fixed("other targets", 90, &[], builds::other_targets),
        Task::fixed("new user: dependencies", 120, &[], new_user::dependencies),
        Task::fixed(SITE, 240, &[WASM], site::build),
        Task::fixed("long tests", 700, &[TESTS], || passed(ignored(Runner::LongTests)?.verbose().run())),
        Task::random("storm: nodes", 120, &[TESTS], move |share| storm_of_nodes(seed, share)),
    ];
    let in_rounds =
        |suite: Suite| Task::random(suite.name, suite.seconds, &[TESTS], move |share| suite.run(seed, share));
    tasks.extend(rounds::SUITES.map(in_rounds));
    tasks
}

/// The lane whose steps wait much, or use one core. Fuzzing is last, as it can use any time that is left.
fn other_tasks(seed: u64) -> Vec<Task> {
    vec![
        Task::fixed("mixed versions", 240, &[PROGRAMS, WASM, RELEASE], release::mixed),
        Task::fixed("wasm: seam of both builds", 90, BUILDS, web::seam_of_both),
        // CI runs these on the wasm for pages.
        Task::fixed("wasm: package for Node", 600, BUILDS, || web::suites(&["quick", "shipped"])),
        Task::fixed("large documents: Node and a page", 120, BUILDS, large_in_javascript),
        Task::fixed("the whole demo page", 90, BUILDS, || page::long(Programs::Tested)),
        Task::fixed("the whole team workspace", 150, BUILDS, || workspace::long(Programs::Tested)),
        Task::fixed("wasm: long forms", 900, BUILDS, move || long_forms(seed)),
        Task::fixed("new user: own type under cargo-fuzz", 500, &[], new_user::own_type::fuzz),
        Task::fixed("cargo test in a source archive", 900, &[TESTS], cargo_test::from_archive),
        Task::fixed("wasm: a slow line", 290, BUILDS, slow_line),
        Task::random("storm: relays", 180, BUILDS, move |share| storm_of_relays(seed, share)),
        Task::random("wasm: simulated pages", 90, BUILDS, move |share| simulated_pages(seed, share)),
        Task::random("fuzz", 360, &[FUZZER], move |share| fuzz::within(share, seed)),
    ]
}

fn named(among: &str, words: &[&'static str]) -> Tests {
    Tests::named(Profile::Soak, among, words)
}

fn ignored(runner: Runner) -> Result<Tests, Failure> {
    Tests::ignored(Profile::Soak, runner)
}

fn each_short_history(replicas: u64, depth: u64) -> Tests {
    let tests = named(CORE, &["every_short_history"]).env("LAWS_CONFIGURATIONS", 1_500);
    tests.env("LAWS_REPLICAS", replicas).env("LAWS_DEPTH", depth)
}

/// Runs the laws on the variant of crdt-core that the npm package has.
fn small_laws(seed: u64) -> Checked {
    let arguments =
        ["test", "--locked", "--package=crdt-core", "--features=all-tests", "--test=small", programs::OPTIMISED];
    let mut command = passes::few(run::cargo(arguments));
    // In the folder of the one build, other flags would rebuild everything each time.
    command.env("CARGO_ENCODED_RUSTFLAGS", wasm::SMALL).env("CARGO_TARGET_DIR", run::target_dir().join("small"));
    command.envs(programs::ALL_CASES).env("LAWS_SEED", seed.to_string());

    // Without the flag, that program has no tests, and passes.
    let output = run::printed(&mut command)?;
    if !output.contains("random_histories ... ok") {
        return Err(Failure::new("no test ran"));
    }
    Ok(Verdict::Covered(format!("seed {seed}")))
}

fn long_log() -> Checked {
    match engine::missing(&["nats-server"]) {
        Some(missing) => Ok(Verdict::Skipped(missing)),
        None => passed(named("binary(drive)", &["a_long_log"]).env("RECORDS", 100_000).run()),
    }
}

fn storm(runner: Runner, adjust: impl FnOnce(Tests) -> Tests) -> Checked {
    if !cfg!(target_os = "linux") {
        return Ok(Verdict::Skipped("the storm needs Linux".into()));
    }
    passed(adjust(ignored(runner)?.verbose()).run())
}

/// A storm ends only when it has met its floors, so it does at least as much as the one in `test`.
fn storm_of_nodes(seed: u64, share: Duration) -> Checked {
    // The last round starts just before the time is over.
    let seconds = share.as_secs().saturating_sub(30);
    let verdict = storm(Runner::Storm, |tests| {
        let tests = tests.env("STORM_SEED", seed);
        if seconds < 60 { tests } else { tests.env("STORM_SECONDS", seconds) }
    })?;
    Ok(if verdict == Verdict::Passed { Verdict::Covered(format!("seed {seed}")) } else { verdict })
}

/// Runs three storms in turn: on a folder, and on two kinds of PostgreSQL. Each deals every blow at least once, as in `ship`.
fn storm_of_relays(seed: u64, share: Duration) -> Checked {
    if let Some(missing) = web::missing_for_stores() {
        return Ok(Verdict::Skipped(missing));
    }
    let seconds = share.as_secs().saturating_sub(45) / 3;
    let mut command = seeded("test/stores/storm.test.mjs", seed)?;
    run::run(command.env("STORM_SEED", seed.to_string()).env("STORM_SECONDS", seconds.to_string()))?;
    Ok(Verdict::Covered(format!("seed {seed}")))
}

/// Plays stories of tabs, stores and links under virtual time. The last batch of 200 starts just before the time is over.
fn simulated_pages(seed: u64, share: Duration) -> Checked {
    let seconds = share.as_secs().saturating_sub(20).max(1);
    run::run(seeded("test/simulator.test.mjs", seed)?.env("SIM_SECONDS", seconds.to_string()))?;
    Ok(Verdict::Covered(format!("seed {seed}")))
}

fn long_forms(seed: u64) -> Checked {
    run::run(&mut seeded("long", seed)?)?;
    Ok(Verdict::Covered(format!("seed {seed}")))
}

/// The runner of a JavaScript suite. The step's deadline replaces the runner's limit for one test.
fn seeded(suite: &str, seed: u64) -> Result<std::process::Command, Failure> {
    let mut command = web::runner(&[suite])?;
    command.env("SEED", seed.to_string()).env("TEST_SECONDS_MAX", "86400");
    Ok(command)
}

/// Sends 1,100 values of 100 kB through the relay, to Node and to a page.
fn large_in_javascript() -> Checked {
    passed(run::run(web::runner(&["test/browser/size.test.mjs"])?.env("VALUES", "1100").env("TEST_SECONDS_MAX", "900")))
}

/// Sends two megabytes over a line of 15 kB a second, twice.
fn slow_line() -> Checked {
    let mut command = wasm::node(&["--test", "--test-reporter=tap", "--test-name-pattern=a slow line"]);
    command.arg("test/browser/relay.test.mjs").env("SLOW_LINE", "1");
    let said = run::printed(command.env("CHROME", web::chromium()?).env("RELAY", Programs::Tested.relay()?))?;
    let is_its_verdict =
        |line: &str| line.trim_start().starts_with("ok ") && line.contains("a slow line") && !line.contains("# SKIP");
    if said.lines().any(is_its_verdict) { Ok(Verdict::Passed) } else { Err(Failure::new("no test ran")) }
}

#[derive(Debug, Default, PartialEq)]
struct Options {
    filter: String,
    minutes: Option<u64>,
    seed: Option<u64>,
}

impl Options {
    fn parse(arguments: &[String]) -> Result<Self, Failure> {
        let (mut options, mut rest) = (Self::default(), arguments.iter());
        while let Some(argument) = rest.next() {
            match argument.as_str() {
                "--minutes" => options.minutes = Some(number(argument, rest.next())?),
                "--seed" => options.seed = Some(number(argument, rest.next())?),
                filter if options.filter.is_empty() && !filter.starts_with('-') => options.filter = filter.into(),
                _ => return Err(Failure::new("usage: cargo xtask soak [filter] [--minutes N] [--seed N]")),
            }
        }
        if options.seed.is_some_and(|seed| seed >= SEED_LIMIT) {
            return Err(Failure::new(format!("--seed must be below {SEED_LIMIT}")));
        }
        Ok(options)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_come_in_any_order_and_bad_ones_are_refused() {
        let parse = |line: &str| Options::parse(&Vec::from_iter(line.split(' ').map(String::from))).ok();
        let expected = Options { filter: "laws".into(), minutes: Some(5), seed: Some(7) };
        assert_eq!(parse("--seed 7 laws --minutes 5"), Some(expected));
        assert_eq!(["a b", "--minutes 0", "--seed", "--seed 1073741824", "--fast"].map(parse), [const { None }; 5]);
    }
}
