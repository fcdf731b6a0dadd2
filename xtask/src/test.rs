//! `cargo xtask test [filter]`: everything that must pass before a change is
//! good, from formatting to ten seconds of fuzzing each target.

use crate::programs::Programs;
use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps};
use crate::{ahead, engine, figures, fuzz, new_user, page, tools, wasm, web};
use std::process::Command;

/// No operating system, so no standard library to lean on by mistake.
const BARE_TARGET: &str = "x86_64-unknown-none";
const WEB_TARGET: &str = "wasm32-unknown-unknown";
const FUZZ_SECONDS: u64 = 10;
/// Test programs that are slow to compile. The first one takes about as long as the others together.
const SLOW_TO_COMPILE: [&str; 8] =
    ["behaviour", "situations", "drive", "storm", "schedules", "simulated", "faults", "bytes"];
const SEEDS: [&str; 4] = ["test", "--locked", "--manifest-path", "fuzz/Cargo.toml"];

pub(crate) fn test(arguments: &[String]) -> Outcome {
    let filter = match arguments {
        [] => "",
        [filter] => filter,
        _ => return Err(Failure::new("test takes at most one argument, a filter")),
    };
    let mut steps = steps(filter.is_empty());
    let names: Vec<_> = steps.iter().map(|step| step.name).collect();
    steps.retain(|step| step.name.contains(filter));
    if steps.is_empty() {
        return Err(Failure::new(format!("no step's name contains {filter:?}; there are: {}", names.join(", "))));
    }
    run_steps("test", &steps)
}

/// A slip in formatting shows within seconds. Steps that only compile come last, as they are built ahead.
fn steps(all_will_run: bool) -> Vec<Step> {
    let programs = if all_will_run { Programs::Tested } else { Programs::Build };
    vec![
        Step::new("format", format),
        Step::new("lints", lints),
        Step::new("documentation", documentation),
        Step::new("tests", tests),
        Step::new("storm", move || {
            if all_will_run {
                build_ahead();
            }
            storm()
        }),
        Step::new("engine: nats", engine::nats),
        Step::new("engine: sequencers", engine::sequencers),
        Step::new("readme: figures", figures::compare),
        Step::new("new user: readme", new_user::readme),
        Step::new("new user: two processes", new_user::sync_readme),
        Step::new("new user: product surface", new_user::product_surface),
        Step::new("new user: misuse", new_user::misuse),
        Step::new("wasm: build", web::build),
        Step::new("wasm: seam in Node", move || web::seam(programs)),
        Step::new("wasm: seam in Chromium", move || web::browser(programs)),
        Step::new("wasm: package", web::package),
        Step::new("wasm: package in Chromium", move || web::package_in_browser(programs)),
        Step::new("browser", move || page::browser(programs)),
        Step::new("features", || run_each(feature_checks(is_basic)?)),
        Step::new("web target", || run_each(web_builds()?)),
        Step::new("target without a system", || run_each(bare_builds()?)),
        Step::new("oldest compiler", oldest_compiler),
        Step::new("fuzz: seeds", seeds),
        Step::new("fuzz", || fuzz::fuzz_each(None, FUZZ_SECONDS, fuzz::QUICK)),
    ]
}

fn format() -> Result<Verdict, Failure> {
    run::run(&mut run::cargo(["fmt", "--all", "--check"]))?;
    for outside in ["benches", "fuzz"] {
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
    done(&["clippy", "--locked", "--workspace", "--all-targets", "--all-features", "--", "-Dwarnings"])
}

fn documentation() -> Result<Verdict, Failure> {
    let mut command = run::cargo(["doc", "--locked", "--workspace", "--all-features", "--no-deps"]);
    run::run(command.env("RUSTDOCFLAGS", "-Dwarnings"))?;
    Ok(Verdict::Passed)
}

/// All of them, though one has failed: one run shows everything that is wrong. The laws try fewer than their usual
/// histories, for time; `soak` tries a million.
fn tests() -> Result<Verdict, Failure> {
    // Cargo picks its own order. If it starts the slowest program last, one core idles for a quarter of an hour.
    let mut slowest = run::cargo(["test", "--locked", "--workspace", "--all-features", "--no-run"]);
    run::run(slowest.args(SLOW_TO_COMPILE.iter().flat_map(|name| ["--test", name])))?;
    let mut command = run::cargo(["test", "--locked", "--workspace", "--all-features", "--no-fail-fast"]);
    run::run_tests(
        command
            .envs([("CODEC_STATES", "3000"), ("CODEC_STRING_LENGTH", "6")])
            .envs([("LAWS_HISTORIES", "1000"), ("LAWS_FRESH", "1000")]),
    )?;
    Ok(Verdict::Passed)
}

/// A short storm over real processes. With the packages and features of `tests`, cargo has nothing more to build.
fn storm() -> Result<Verdict, Failure> {
    storm_with(
        run::cargo(["test", "--locked", "--workspace", "--all-features"]).env_remove("STORM_SECONDS"),
        "promises",
    )
}

/// Has this `cargo test` run the tests of the storm whose names contain `filter`.
pub(crate) fn storm_with(command: &mut Command, filter: &str) -> Result<Verdict, Failure> {
    if !cfg!(target_os = "linux") {
        return Ok(Verdict::Skipped("the storm needs Linux".into()));
    }
    run::run_tests(command.args(["--test", "storm", "--", "--ignored", "--show-output", filter]))?;
    Ok(Verdict::Passed)
}

/// The step of `soak`: every feature alone.
pub(crate) fn each_feature() -> Result<Verdict, Failure> {
    run_each(feature_checks(|_, _| true)?)
}

/// The features that `test` checks alone. The others take minutes to build.
fn is_basic(package: &str, feature: &str) -> bool {
    package == "crdt-core" || ["", "sim", "redb", "drive", "tcp", "engine"].contains(&feature)
}

/// Features only add, and no code asks for two at once: so each crate must stand with none and with each alone. The lints
/// see it with all.
fn feature_checks(is_wanted: fn(&str, &str) -> bool) -> Result<Vec<Command>, Failure> {
    let mut checks = Vec::new();
    for package in ["crdt-core", "crdt-sync"] {
        for feature in [String::new()].into_iter().chain(features_of(package)?).filter(|one| is_wanted(package, one)) {
            let mut check = without_defaults("clippy", package, &feature);
            check.args(["--quiet", "--", "-Dwarnings"]);
            checks.push(check);
        }
    }
    Ok(checks)
}

fn features_of(package: &str) -> Result<Vec<String>, Failure> {
    let manifest = run::root().join(package).join("Cargo.toml");
    let text = run::read(&manifest)?;
    let features: Vec<String> = declared_features(&text).into_iter().map(str::to_owned).collect();
    if features.is_empty() {
        return Err(Failure::new(format!("found no features in {package}/Cargo.toml")));
    }
    Ok(features)
}

fn web_builds() -> Result<Vec<Command>, Failure> {
    builds_for(WEB_TARGET, &["crdt-core", "crdt-sync", "crdt-wasm"])
}

fn bare_builds() -> Result<Vec<Command>, Failure> {
    builds_for(BARE_TARGET, &["crdt-core"])
}

/// Without the default features, as those draw randomness from a system.
fn builds_for(target: &str, packages: &[&str]) -> Result<Vec<Command>, Failure> {
    tools::ensure_target(target)?;
    let build = |package: &&str| {
        let mut build = without_defaults("build", package, if *package == "crdt-core" { "serde" } else { "" });
        build.args(["--target", target]);
        build
    };
    Ok(packages.iter().map(build).collect())
}

/// In a folder of its own, so that it can run beside other builds.
fn without_defaults(verb: &str, package: &str, features: &str) -> Command {
    let mut command = run::cargo([verb, "--locked", "--package", package, "--no-default-features"]);
    command.args(["--features", features]).env("CARGO_TARGET_DIR", run::target_dir().join("features"));
    command
}

/// The minimum version in the manifest is a promise to users of the library.
fn oldest_compiler() -> Result<Verdict, Failure> {
    let oldest = oldest_version()?;
    if !tools::toolchain_runs(&oldest) {
        return Ok(Verdict::Skipped(format!(
            "no such toolchain: `rustup toolchain install {oldest} --profile minimal`"
        )));
    }
    run_each(vec![check_with(&oldest)])
}

fn oldest_version() -> Result<String, Failure> {
    let text = run::read(&run::root().join("Cargo.toml"))?;
    let version = text.lines().find_map(|line| line.strip_prefix("rust-version = "));
    let version = version.ok_or_else(|| Failure::new("Cargo.toml states no rust-version"))?;
    Ok(version.trim().trim_matches('"').to_owned())
}

/// In a folder of its own: two compilers in one would rebuild everything each time.
fn check_with(toolchain: &str) -> Command {
    let mut command = run::cargo_of(toolchain, ["check", "--locked"]);
    command.args(["-p", "crdt-core", "-p", "crdt-sync", "--all-features"]);
    command.env("CARGO_TARGET_DIR", run::target_dir().join(toolchain));
    command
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
    run::run_tests(&mut run::cargo(SEEDS))?;
    Ok(Verdict::Passed)
}

fn lint_outside(folder: &str, targets: &str) -> Command {
    run::cargo(["clippy", "--locked", targets, "--manifest-path", &format!("{folder}/Cargo.toml"), "--", "-Dwarnings"])
}

/// The storm and the browser steps mostly wait. Later steps that build in folders of their own can be built meanwhile.
fn build_ahead() {
    let mut builds = vec![wasm::wasm_tools_cargo("build")];
    builds.extend([feature_checks(is_basic), web_builds(), bare_builds()].into_iter().flatten().flatten());
    builds
        .extend(oldest_version().ok().filter(|oldest| tools::toolchain_runs(oldest)).map(|oldest| check_with(&oldest)));
    // The fuzzer has its own folder only if the user names none for all.
    if std::env::var_os("CARGO_TARGET_DIR").is_none() {
        let seeds = run::cargo(SEEDS.into_iter().chain(["--no-run"]));
        builds.extend([lint_outside("fuzz", "--tests"), seeds]);
        builds.extend(fuzz::cargo_fuzz("build", fuzz::QUICK).ok());
    }
    ahead::build(builds);
}

fn run_each(commands: Vec<Command>) -> Result<Verdict, Failure> {
    commands.into_iter().try_for_each(|mut command| run::run(&mut command))?;
    Ok(Verdict::Passed)
}

fn done(arguments: &[&str]) -> Result<Verdict, Failure> {
    run::run(&mut run::cargo(arguments))?;
    Ok(Verdict::Passed)
}

/// The names in the `[features]` table of a manifest, without `default`.
fn declared_features(manifest: &str) -> Vec<&str> {
    manifest
        .lines()
        .skip_while(|line| line.trim() != "[features]")
        .skip(1)
        .take_while(|line| !line.starts_with('['))
        .filter(|line| !line.trim_start().starts_with('#'))
        .filter_map(|line| Some(line.split_once('=')?.0.trim()))
        .filter(|name| *name != "default")
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn features_are_read_from_the_manifest() {
        let manifest = "[package]\nname = \"x\"\n\n[features]\ndefault = [\"a\"]\n# why\na = []\nb = [\"a\"]\n\n[dependencies]\nc = \"1\"\n";
        assert_eq!(declared_features(manifest), ["a", "b"]);
    }
}
