//! `cargo xtask test [filter]`: everything that must pass before a change is
//! good, from formatting to ten seconds of fuzzing each target.

use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps};
use crate::{ahead, engine, figures, fuzz, new_user, page, tools, web};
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

/// The cheap ones first: a slip in formatting should show within seconds.
fn steps(all_will_run: bool) -> Vec<Step> {
    vec![
        Step::new("format", format),
        Step::new("lints", lints),
        Step::new("documentation", documentation),
        Step::new("tests", tests),
        Step::new("storm", storm),
        Step::new("engine: nats", engine::nats),
        Step::new("engine: sequencers", engine::sequencers),
        Step::new("features", move || {
            if all_will_run {
                build_ahead();
            }
            features()
        }),
        Step::new("web target", web_target),
        Step::new("target without a system", bare_target),
        Step::new("oldest compiler", oldest_compiler),
        Step::new("readme: figures", figures::compare),
        Step::new("new user: readme", new_user::readme),
        Step::new("new user: two processes", new_user::sync_readme),
        Step::new("new user: product surface", new_user::product_surface),
        Step::new("new user: misuse", new_user::misuse),
        Step::new("wasm: build", web::build),
        Step::new("wasm: seam in Node", web::seam),
        Step::new("wasm: seam in Chromium", web::browser),
        Step::new("wasm: package", web::package),
        Step::new("wasm: package in Chromium", web::package_in_browser),
        Step::new("browser", page::browser),
        Step::new("benches compile", benches),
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

/// Features only add, and no code asks for two at once: so each crate must stand with none and with each alone. The lints
/// see it with all.
fn features() -> Result<Verdict, Failure> {
    for package in ["crdt-core", "crdt-sync"] {
        check_features(package, "")?;
        for feature in features_of(package)? {
            check_features(package, &feature)?;
        }
    }
    Ok(Verdict::Passed)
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

fn check_features(package: &str, set: &str) -> Outcome {
    let mut command = run::cargo(["clippy", "--quiet", "--locked", "--package", package, "--no-default-features"]);
    run::run(command.args(["--features", set, "--", "-Dwarnings"]))
}

fn web_target() -> Result<Verdict, Failure> {
    tools::ensure_target(WEB_TARGET)?;
    build_for(WEB_TARGET, "crdt-core")?;
    build_for(WEB_TARGET, "crdt-sync")?;
    build_for(WEB_TARGET, "crdt-wasm")
}

fn bare_target() -> Result<Verdict, Failure> {
    tools::ensure_target(BARE_TARGET)?;
    build_for(BARE_TARGET, "crdt-core")
}

/// Without the default features, as those draw randomness from a system.
fn build_for(target: &str, package: &str) -> Result<Verdict, Failure> {
    let mut arguments = vec!["build", "--locked", "--no-default-features"];
    arguments.extend(["--package", package, "--target", target]);
    if package == "crdt-core" {
        arguments.extend(["--features", "serde"]);
    }
    done(&arguments)
}

/// The minimum version in the manifest is a promise to users of the library.
fn oldest_compiler() -> Result<Verdict, Failure> {
    let manifest = run::root().join("Cargo.toml");
    let text = run::read(&manifest)?;
    let oldest = text
        .lines()
        .find_map(|line| line.strip_prefix("rust-version = "))
        .map(|version| version.trim().trim_matches('"'))
        .ok_or_else(|| Failure::new("Cargo.toml states no rust-version"))?;
    if !tools::toolchain_runs(oldest) {
        return Ok(Verdict::Skipped(format!(
            "no such toolchain: `rustup toolchain install {oldest} --profile minimal`"
        )));
    }
    // A folder of its own: two compilers in one would rebuild everything each time.
    let folder = run::target_dir().join(oldest);
    let mut command = run::cargo_of(oldest, ["check", "--locked"]);
    command.args(["-p", "crdt-core", "-p", "crdt-sync", "--all-features"]);
    run::run(command.env("CARGO_TARGET_DIR", folder))?;
    Ok(Verdict::Passed)
}

/// The benches live outside the workspace, so nothing else would notice that a
/// change to the library broke them.
fn benches() -> Result<Verdict, Failure> {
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

/// From `features` on, one core is often idle. The last three steps can be built meanwhile: they have target folders of
/// their own, unless the user names one for all.
fn build_ahead() {
    if std::env::var_os("CARGO_TARGET_DIR").is_none() {
        let seeds = run::cargo(SEEDS.into_iter().chain(["--no-run"]));
        let builds = [lint_outside("benches", "--all-targets"), lint_outside("fuzz", "--tests"), seeds];
        ahead::build(builds.into_iter().chain(fuzz::cargo_fuzz("build", fuzz::QUICK).ok()).collect());
    }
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
