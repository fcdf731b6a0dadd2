//! `cargo xtask soak [filter] [--minutes N]`: the checks that take too long for every change.
//!
//! The law suite, the fuzzer and the simulated pages get a quarter of the minutes each, and the storm gets half.
//! Texts and lists, and each of the two
//! simulations, run a million histories, or a quarter of the minutes if these are given. All other checks run to their end.

use crate::fuzz::{fuzz_each, number};
use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps, seconds, select};
use crate::{bench, builds, costs, dist, mutants, page, release, test, tools, web};
use std::process::Command;
use std::time::Instant;

const MINUTES: u64 = 60;

/// Histories per type, and schedules: what the suites are held to, and the trial
/// that tells how many fit into the time.
const HISTORIES: u64 = 1_000_000;
const HISTORIES_TRIAL: u64 = 10_000;

pub(crate) fn soak(arguments: &[String]) -> Outcome {
    let (filter, arguments) = match arguments {
        [filter, rest @ ..] if !filter.starts_with('-') => (filter.as_str(), rest),
        all => ("", all),
    };
    let minutes = match arguments {
        [] => MINUTES,
        [option, value] if option == "--minutes" => number(option, Some(value))?,
        _ => return Err(Failure::new("soak takes a filter and one option, --minutes N")),
    };
    let share = minutes * 60 / 4;
    let of_a_million = if arguments.is_empty() { u64::MAX } else { share };
    let steps = vec![
        Step::new("all tests", test::all_tests),
        Step::new("wasm: all tests", web::all_tests),
        Step::new("laws", move || laws(share)),
        Step::new("laws: every short history", short_histories),
        Step::new("laws: long histories", long_histories),
        Step::new("texts and lists", move || sequences(of_a_million)),
        Step::new("recorded editing", traces),
        Step::new("codec", codec),
        Step::new("counted costs", costs::count),
        Step::new("schedules", move || schedules("no_schedule", of_a_million)),
        Step::new("schedules: impostors", move || schedules("impostors::", of_a_million / 4)),
        Step::new("schedules: roaming sessions", move || schedules("sessions", of_a_million)),
        Step::new("schedules: stores that are put back", put_back),
        Step::new("schedules: rare faults", rare_faults),
        Step::new("schedules: the judge of histories", linear),
        Step::new("changing voters", voters),
        Step::new("large documents", large),
        Step::new("large documents: Node and a page", web::large),
        Step::new("relay: greedy and roaming clients", relay),
        Step::new("relay: container image", container),
        Step::new("rides on a failing engine", rides),
        Step::new("storm", move || storm_with(sync_tests().env("STORM_SECONDS", (2 * share).to_string()), "promises")),
        Step::new("storm: seeded faults", || storm_with(&mut sync_tests(), "controls::")),
        Step::new("storm: relays", move || web::stores(crate::programs::Programs::Build, Some(share / 4))),
        Step::new("model", model),
        Step::new("miri", miri),
        Step::new("each feature alone", builds::each_feature),
        Step::new("oldest compiler", || builds::oldest_compiler("--all-features")),
        Step::new("other systems", builds::other_systems),
        Step::new("mixed versions", release::mixed),
        Step::new("installation", dist::install),
        Step::new("benches compile", test::benches),
        Step::new("the whole demo page", || page::check().map(|()| Verdict::Passed)),
        Step::new("the whole team workspace", || crate::workspace::check().map(|()| Verdict::Passed)),
        Step::new("wasm: golden bytes", web::golden),
        Step::new("wasm: other engines", web::engines),
        Step::new("wasm: a slow line", web::slow_line),
        Step::new("wasm: simulated pages", move || web::simulator(share)),
        Step::new("fuzz", move || fuzz_each(None, (share / 2).max(1))),
        Step::new("faults", || mutants::mutants(&[]).map(|()| Verdict::Passed)),
        Step::new("mutation", mutation),
    ];
    run_steps("soak", &select(steps, filter)?)
}

/// A million histories for each type, or as many as fit into the time.
fn laws(seconds_max: u64) -> Result<Verdict, Failure> {
    let suite = |histories: u64| {
        let mut command = core_tests("random_histories");
        command.arg("what_an_edit_accepts_reads_back").env("LAWS_HISTORIES", histories.to_string());
        command
    };
    as_many_as_fit(suite, seconds_max, "histories per type")
}

/// Two replicas with up to eight steps, and three with up to five: as many as there are not too many of.
fn short_histories() -> Result<Verdict, Failure> {
    for (replicas, depth) in [("2", "8"), ("3", "5")] {
        let mut command = core_tests("every_short_history");
        command.envs([("LAWS_REPLICAS", replicas), ("LAWS_DEPTH", depth), ("LAWS_CONFIGURATIONS", "20000")]);
        run::run(&mut command)?;
    }
    Ok(Verdict::Passed)
}

/// Histories ten times as long as the usual ones, as few as such take.
fn long_histories() -> Result<Verdict, Failure> {
    let mut command = core_tests("random_histories");
    run::run(command.envs([("LAWS_HISTORIES", "10000"), ("LAWS_FRESH", "0"), ("LAWS_STEPS", "400")]))?;
    Ok(Verdict::Passed)
}

/// A million histories of texts and of lists without causal order, or as many as fit into the time.
fn sequences(seconds_max: u64) -> Result<Verdict, Failure> {
    let suite = |histories: u64| {
        let mut command = run::cargo(["test", "--locked", "--release", "-p", "crdt-core", "--lib"]);
        command
            .args(["--", "replicas_agree_whatever_arrives_when", "at_every_depth", "rich_text::tests::random"])
            .env("SEQUENCE_HISTORIES", histories.to_string());
        command
    };
    as_many_as_fit(suite, seconds_max, "histories")
}

/// Replays the recorded editing in the folder that `CRDT_TRACES` names, and checks the texts.
fn traces() -> Result<Verdict, Failure> {
    let Ok(folder) = std::env::var("CRDT_TRACES") else {
        return Ok(Verdict::Skipped("no traces: set CRDT_TRACES, as benches/README.md describes".into()));
    };
    bench::bench(&["traces".into(), folder]).map(|()| Verdict::Passed)
}

/// A hundred thousand edge states of each type, and short strings one byte longer.
fn codec() -> Result<Verdict, Failure> {
    let mut command = core_tests("codec::");
    run::run(command.envs([("CODEC_STATES", "100000"), ("CODEC_STRING_LENGTH", "7")]))?;
    Ok(Verdict::Passed)
}

/// The tests of crdt-core whose names contain `filter`, as fast as they get.
fn core_tests(filter: &str) -> Command {
    let mut command = run::cargo(["test", "--locked", "--release", "-p", "crdt-core", "--all-features"]);
    command.args(["--test", "behaviour", "--", filter]);
    command
}

/// A million simulated schedules with every fault of disks, links and clocks, or
/// as many as fit into the time.
fn schedules(test: &str, seconds_max: u64) -> Result<Verdict, Failure> {
    let suite = |runs: u64| {
        let mut command = sync_tests();
        command.args(["--test", "simulated", "--", test]).env("SIM_RUNS", runs.to_string());
        command
    };
    as_many_as_fit(suite, seconds_max, "schedules")
}

/// Has this `cargo test` run the tests of the storm whose names contain `filter`.
fn storm_with(command: &mut Command, filter: &str) -> Result<Verdict, Failure> {
    if !cfg!(target_os = "linux") {
        return Ok(Verdict::Skipped("the storm needs Linux".into()));
    }
    run::run_tests(command.args(["--test", "storm", "--", "--ignored", "--show-output", filter]))?;
    Ok(Verdict::Passed)
}

/// Builds the image of `examples/deploy`, and lets the relay in it check the default configuration.
fn container() -> Result<Verdict, Failure> {
    const IMAGE: &str = "crdt-relay-soak";
    let Some(engine) = ["docker", "podman"].into_iter().find(|name| run::succeeds(Command::new(name).arg("info")))
    else {
        return Ok(Verdict::Skipped("no container engine runs: install Docker or Podman".into()));
    };
    let build = ["build", "--file", "examples/deploy/Containerfile", "--tag", IMAGE, "."];
    run::run(Command::new(engine).args(build).current_dir(run::root()))?;
    let check = ["run", "--rm", IMAGE, "--check"];
    run::run(Command::new(engine).args(check))?;
    Ok(Verdict::Passed)
}

/// Ordinary schedules seldom put a store back unnoticed. Each of these does.
fn put_back() -> Result<Verdict, Failure> {
    let mut command = sync_tests();
    command.args(["--test", "simulated", "--", "rolled_back::"]).env("SIM_RUNS", "24000");
    run::run(&mut command)?;
    Ok(Verdict::Passed)
}

/// The faults of the simulator that few schedules bring to light.
fn rare_faults() -> Result<Verdict, Failure> {
    let mut command = sync_tests();
    command.args(["--test", "simulated", "--", "faults::", "--ignored", "--nocapture"]);
    run::run(&mut command)?;
    Ok(Verdict::Passed)
}

/// A hundred thousand histories of calls, judged as by another checker.
fn linear() -> Result<Verdict, Failure> {
    let mut command = sync_tests();
    command.args(["--lib", "--", "sim::linear::"]).env("LINEAR_HISTORIES", "100000");
    run::run(&mut command)?;
    Ok(Verdict::Passed)
}

/// Random histories in which the voters change.
fn voters() -> Result<Verdict, Failure> {
    let mut command = sync_tests();
    run::run(command.args(["--test", "situations", "--", "--ignored", "--nocapture", "voters::"]))?;
    Ok(Verdict::Passed)
}

/// 110 MB up and down, and 2,000 histories each of cut transfers and of a quota.
fn large() -> Result<Verdict, Failure> {
    let mut command = sync_tests();
    command.args(["--test", "situations", "--", "--include-ignored", "transfers::", "quota::"]);
    run::run(command.env("HISTORIES", "2000"))?;
    Ok(Verdict::Passed)
}

/// 4,200 silent sockets, 300 documents of one client, and 8,000 documents entered and left, beside an honest client. 200
/// clients that come to the other one of two relays with each of 20,000 requests. 30,000 documents that are read after a kill.
fn relay() -> Result<Verdict, Failure> {
    let mut command = sync_tests();
    command.args([
        "--test",
        "drive",
        "--",
        "--ignored",
        "--nocapture",
        "--test-threads",
        "1",
        "greedy",
        "roam",
        "kills",
    ]);
    run::run(&mut command)?;
    Ok(Verdict::Passed)
}

/// 800 histories in which the engine loses, damages, repeats and reorders messages.
fn rides() -> Result<Verdict, Failure> {
    let mut command = sync_tests();
    run::run(
        command.args(["--test", "drive", "--", "--nocapture", "rides::nodes_converge"]).env("RIDES_ROUNDS", "100"),
    )?;
    Ok(Verdict::Passed)
}

/// The tests of crdt-sync, optimised. All long checks and measurements take the same features, so they share one build.
pub(crate) fn sync_tests() -> Command {
    run::cargo(["test", "--locked", "--release", "-p", "crdt-sync", "--all-features"])
}

/// Every order of edits, repairs, deliveries and cuts, and of votes, crashes and reads,
/// in worlds as large as a model checker goes through in about ten minutes.
fn model() -> Result<Verdict, Failure> {
    let mut command = sync_tests();
    command.args(["--lib", "--", "--ignored", "--nocapture", "--test-threads", "1", "::model::"]);
    run::run(&mut command)?;
    Ok(Verdict::Passed)
}

/// Runs a suite of random cases with the full count, or with what a trial says
/// is possible.
fn as_many_as_fit(suite: impl Fn(u64) -> Command, seconds_max: u64, what: &str) -> Result<Verdict, Failure> {
    run::run(&mut suite(1))?;
    let start = Instant::now();
    run::run(&mut suite(HISTORIES_TRIAL))?;
    let trial = start.elapsed();
    let fitting = histories_within(seconds_max, trial.as_secs_f64());
    println!("{HISTORIES_TRIAL} {what} took {}; running {fitting}", seconds(trial));
    run::run(&mut suite(fitting))?;
    Ok(Verdict::Passed)
}

/// How many histories fit into `seconds_max` if the trial took `trial_seconds`:
/// never fewer than the trial itself, never more than the full count.
fn histories_within(seconds_max: u64, trial_seconds: f64) -> u64 {
    let rate = HISTORIES_TRIAL as f64 / trial_seconds.max(0.001);
    ((seconds_max as f64 * rate) as u64).clamp(HISTORIES_TRIAL, HISTORIES)
}

/// What Miri runs, on which machines: it is far slower than this one, so the tests are few and their counts are
/// its own. The bytes must be the same where integers are 32 bits wide, and where they lie the other way round.
const MIRI: [(&str, &[&str]); 4] = [
    ("", &["a_fixed_history", "edge_states_of_sets"]),
    ("", &["or_set::random", "map_of_counters::random", "laws::document::random"]),
    ("i686-unknown-linux-gnu", &["a_fixed_history", "codec::numbers", "edge_states_of_sets"]),
    ("s390x-unknown-linux-gnu", &["a_fixed_history", "codec::numbers", "edge_states_of_sets"]),
];

/// The codec and a few short histories under Miri.
fn miri() -> Result<Verdict, Failure> {
    if !tools::toolchain_runs("nightly") {
        return Ok(Verdict::Skipped(
            "no nightly toolchain: `rustup toolchain install nightly --profile minimal`".into(),
        ));
    }
    let present = || run::succeeds(&mut run::cargo_of("nightly", ["miri", "--version"]));
    if !present() {
        let add = ["component", "add", "--toolchain", "nightly", "miri", "rust-src"];
        let _ = run::run(Command::new("rustup").args(add));
    }
    if !present() {
        return Ok(Verdict::Skipped("no Miri: `rustup component add --toolchain nightly miri rust-src`".into()));
    }
    for (target, tests) in MIRI {
        let mut command = run::cargo_of("nightly", ["miri", "test", "--locked", "-p", "crdt-core", "--all-features"]);
        if !target.is_empty() {
            command.args(["--target", target]);
        }
        command
            .args(["--test", "behaviour", "--"])
            .args(tests)
            .env("MIRIFLAGS", "-Zmiri-disable-isolation")
            .envs([("CODEC_STATES", "6"), ("CODEC_CUTS", "40")])
            .envs([("LAWS_HISTORIES", "5"), ("LAWS_FRESH", "0"), ("LAWS_STEPS", "8")])
            .env("CARGO_TARGET_DIR", run::target_dir().join("miri"));
        run::run(&mut command)?;
    }
    Ok(Verdict::Passed)
}

/// Every mutation of the codec and the merge path; what may be missed is listed,
/// with its reason, in `.cargo/mutants.toml`.
fn mutation() -> Result<Verdict, Failure> {
    let path = match tools::CARGO_MUTANTS.path() {
        Ok(path) => path,
        Err(_) => return Ok(Verdict::Skipped(tools::CARGO_MUTANTS.missing())),
    };
    let mut command = run::cargo(["mutants", "-p", "crdt-core", "--timeout", "60", "--output"]);
    command.arg(run::target_dir()).env("PATH", path);
    run::run(&mut command)?;
    Ok(Verdict::Passed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_count_of_histories_follows_the_time() {
        assert_eq!(histories_within(100, 1.0), HISTORIES);
        assert_eq!(histories_within(u64::MAX, 60.0), HISTORIES);
        assert_eq!(histories_within(50, 1.0), 500_000);
        assert_eq!(histories_within(1, 20.0), HISTORIES_TRIAL);
    }
}
