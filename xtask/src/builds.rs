//! Checks that the libraries compile with other features, and for other targets.

use std::process::Command;

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;
use crate::{tools, wasm};

/// No operating system, so no standard library to lean on by mistake.
const BARE_TARGET: &str = "x86_64-unknown-none";
const OTHER_SYSTEMS: [&str; 2] = ["x86_64-pc-windows-msvc", "aarch64-apple-darwin"];

/// The other features bring ring, whose build needs the C compiler of the system that it is for.
const WITHOUT_C: &str = "sim,redb,websocket,foca,engine,policy,feed,sequencer-postgres,tracing,metrics";

/// The lints see the crates with all features, and the new user's programs with the usual ones.
pub(crate) fn without_features() -> Result<Verdict, Failure> {
    lint("crdt-sync", "")?;
    Ok(Verdict::Passed)
}

/// The step of `soak`. Features only add, and no code asks for two at once: so each crate must stand with each alone.
pub(crate) fn each_feature() -> Result<Verdict, Failure> {
    for package in ["crdt-core", "crdt-sync"] {
        features_of(package)?.iter().try_for_each(|feature| lint(package, feature))?;
    }
    Ok(Verdict::Passed)
}

pub(crate) fn other_targets() -> Result<Verdict, Failure> {
    check_for(wasm::TARGET, "crdt-sync", "crdt-core/serde")?;
    check_for(BARE_TARGET, "crdt-core", "serde")?;
    Ok(Verdict::Passed)
}

pub(crate) fn other_systems() -> Result<Verdict, Failure> {
    OTHER_SYSTEMS.iter().try_for_each(|target| check_for(target, "crdt-sync", WITHOUT_C))?;
    Ok(Verdict::Passed)
}

fn lint(package: &str, features: &str) -> Outcome {
    run::run(without_defaults("clippy", package, features).args(["--quiet", "--", "-Dwarnings"]))
}

/// Without the default features, as those draw randomness from a system.
fn check_for(target: &str, package: &str, features: &str) -> Outcome {
    tools::ensure_target(target)?;
    run::run(without_defaults("check", package, features).args(["--target", target]))
}

fn without_defaults(verb: &str, package: &str, features: &str) -> Command {
    let mut command = run::cargo([verb, "--locked", "--package", package, "--no-default-features"]);
    command.args(["--features", features]);
    command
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
