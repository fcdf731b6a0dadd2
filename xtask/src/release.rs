//! `cargo xtask release add COMMIT [PART]`: records samples of all that a release stores, written by the release itself, so
//! that CI opens them after each later change.

mod check;
mod native;
mod web;

use std::path::{Path, PathBuf};

use crate::ignored::Runner;
use crate::nextest::{Profile, Tests};
use crate::programs::Programs;
use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Verdict, passed};

const LIST: &str = "xtask/releases.txt";

const WITHOUT_DEBUG: [(&str, &str); 2] = [("CARGO_PROFILE_DEV_DEBUG", "0"), ("CARGO_PROFILE_RELEASE_DEBUG", "0")];

type Record = fn(&Path, &str) -> Outcome;

const PARTS: [(&str, Record); 2] = [
    ("native", native::record),
    ("web", |checkout, release| build(checkout).and_then(|()| web::record(checkout, release))),
];

pub(crate) fn release(arguments: &[String]) -> Outcome {
    let (commit, only) = match arguments {
        [check] if check == "check" => return check::check(""),
        [check, filter] if check == "check" => return check::check(filter),
        [add, commit] if add == "add" => (commit, None),
        [add, commit, part] if add == "add" && PARTS.iter().any(|(name, _)| name == part) => (commit, Some(part)),
        _ => {
            return Err(Failure::new("usage: cargo xtask release add COMMIT [native|web], or release check [filter]"));
        }
    };
    crate::test::set_up()?;
    let hash = run::output(&mut run::git(["rev-parse", "--verify", "--short=7", &format!("{commit}^{{commit}}")]))?;
    let release = hash.trim();
    let checkout = checkout(release)?;
    for (_, record) in PARTS.iter().filter(|(name, _)| only.is_none_or(|only| only == name)) {
        record(&checkout, release)?;
    }
    if !releases()?.iter().any(|known| known == release) {
        let list = run::root().join(LIST);
        run::write(&list, &format!("{}{release}\n", run::read(&list)?))?;
    }
    println!("{release} is recorded: commit the new files");
    Ok(())
}

/// Links the clients and relays of the last release, built from git, with today's.
pub(crate) fn mixed() -> Checked {
    let last = last()?;
    if let Some(skipped) = skipped_without_history(&last) {
        return Ok(skipped);
    }
    let checkout = checkout(&last)?;
    build(&checkout)?;

    let mut tests = crate::web::runner(&["mixed"])?;
    tests.env("RELEASE", &last).env("RELEASE_CHECKOUT", checkout).env("CRDT_RELAY", Programs::Tested.relay()?);
    run::run(&mut tests)?;
    Ok(Verdict::Covered(last))
}

/// Replaces servers of the last release with today's, one by one: under the storm, and in the example of a service.
pub(crate) fn upgrade() -> Checked {
    let last = last()?;
    if let Some(skipped) = skipped_without_history(&last) {
        return Ok(skipped);
    }
    let checkout = checkout(&last)?;
    let built = |arguments: &[&str]| {
        let mut cargo = run::cargo(arguments.iter().chain(&["--locked", "--message-format=json"]));
        let messages = run::output(cargo.current_dir(&checkout).env_remove("CARGO_TARGET_DIR").envs(WITHOUT_DEBUG))?;
        last_executable(&messages).ok_or_else(|| Failure::new("cargo has built no program"))
    };
    let storm = built(&["test", "--no-run", "--package=crdt-sync", "--all-features", "--test=storm"])?;
    let service = built(&["build", "--package=service", "--bin=service"])?;

    let tests = Tests::ignored(Profile::Soak, Runner::Upgrade)?.verbose();
    tests.env("STORM_RELEASE", storm).env("SERVICE_RELEASE", service).run()?;
    Ok(Verdict::Covered(last))
}

/// Cargo builds what it was asked for last.
fn last_executable(messages: &str) -> Option<String> {
    let executable =
        |line| Some(serde_json::from_str::<serde_json::Value>(line).ok()?["executable"].as_str()?.to_owned());
    messages.lines().rev().find_map(executable)
}

fn last() -> Result<String, Failure> {
    releases()?.pop().ok_or_else(|| Failure::new(format!("{LIST} names no release")))
}

pub(crate) fn build_last() -> Checked {
    let last = last()?;
    match skipped_without_history(&last) {
        Some(skipped) => Ok(skipped),
        None => passed(build(&checkout(&last)?)),
    }
}

/// A shallow clone and a source archive lack the commit from which the release is built.
fn skipped_without_history(release: &str) -> Option<Verdict> {
    if run::succeeds(&mut run::git(["cat-file", "-e", &format!("{release}^{{commit}}")])) {
        return None;
    }
    Some(Verdict::Skipped(format!("git lacks the commit {release}: use a full clone, or run `git fetch --unshallow`")))
}

fn releases() -> Result<Vec<String>, Failure> {
    let list = run::read(&run::root().join(LIST))?;
    Ok(list.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned).collect())
}

/// The sources of a release, under the target folder.
fn checkout(release: &str) -> Result<PathBuf, Failure> {
    let folder = run::target_dir().join("releases").join(release);
    if !folder.join(".git").exists() {
        run::run(run::git(["clone", "--quiet", "."]).arg(&folder))?;
    }
    run::run(run::git(["checkout", "--quiet", "--detach", release]).current_dir(&folder))?;
    Ok(folder)
}

/// Builds the relay and the npm package of a checkout, unless they are there: a release never changes.
fn build(checkout: &Path) -> Outcome {
    let builds: [(&str, &[&str]); 2] = [
        ("target/debug/crdt-relay", &["build", "--locked", "-p", "crdt-sync", "--features=relay", "--bin=crdt-relay"]),
        ("crdt-wasm/npm/dist/index.js", &["xtask", "wasm", "--fast"]),
    ];
    for (_, arguments) in builds.into_iter().filter(|(made, _)| !checkout.join(made).exists()) {
        run::run(run::cargo(arguments).current_dir(checkout).env_remove("CARGO_TARGET_DIR").envs(WITHOUT_DEBUG))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn a_release_that_git_lacks_is_skipped_with_its_name() {
        let skipped = skipped_without_history("0000000").unwrap();
        assert_matches!(skipped, Verdict::Skipped(why) if why.contains("0000000"));
    }
}
