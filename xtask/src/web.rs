//! The steps that test the npm package. Each takes the package as the step [`WASM`] has built it.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;

use crate::programs::{PROGRAMS, Programs};
use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Verdict, passed};
use crate::{engine, tools, wasm};

/// The name of the step that builds the package.
pub(crate) const WASM: &str = "wasm: build";

/// The steps that a test of the package needs.
pub(crate) const BUILDS: &[&str] = &[PROGRAMS, WASM];

const SEAM_TESTS: [&str; 3] = ["parity", "hostile", "leak"];

/// Histories that are replayed: seed and steps.
const HISTORIES: [(u64, u64); 3] = [(1, 2_000), (2, 2_000), (3, 2_000)];

pub(crate) fn build(kind: wasm::Build) -> Checked {
    match wasm::missing() {
        Some(missing) => Ok(Verdict::Skipped(missing)),
        None => passed(wasm::build(kind)),
    }
}

/// A browser that is not there makes a step fail: what was skipped is not known to work.
pub(crate) fn chromium() -> Result<PathBuf, Failure> {
    tools::chromium().ok_or_else(|| Failure::new("no Chromium: install the package chromium, or name it in CHROME"))
}

/// The Chromium of most tests. The team workspace and the benchmarks run in the whole browser.
pub(crate) fn light_chromium() -> Result<PathBuf, Failure> {
    tools::light_chromium().map_or_else(chromium, Ok)
}

/// The package's test runner for these suites or files, with the relay and Chromium.
pub(crate) fn runner(suites: &[&str]) -> Result<Command, Failure> {
    let mut command = wasm::node(&["test/run.mjs"]);
    command.args(suites).env("CHROME", light_chromium()?).env("RELAY", Programs::Tested.relay()?);
    Ok(command)
}

/// Runs the short form of suites.
pub(crate) fn suites(names: &[&str]) -> Checked {
    passed(run::run(runner(names)?.env("SHORT", "1")))
}

/// Runs a short set in Firefox and in WebKitGTK, side by side. With only one of them, the step still counts as skipped.
pub(crate) fn firefox_and_webkit() -> Checked {
    let (mut command, mut missing) = (runner(&[])?, Vec::new());
    match tools::firefox() {
        Some(firefox) => _ = command.arg("firefox").env("FIREFOX", firefox),
        None => missing.push("no Firefox: install the package firefox-esr, or name it in FIREFOX"),
    }
    match engine::missing(&["WebKitWebDriver", "xvfb-run", "xauth"]) {
        None => _ = command.arg("webkit"),
        Some(_) => missing.push("no WebKit: install the packages webkit2gtk-driver, xvfb and xauth"),
    }
    if missing.len() < 2 {
        run::run(command.env("SHORT", "1"))?;
    }
    Ok(if missing.is_empty() { Verdict::Passed } else { Verdict::Skipped(missing.join("; ")) })
}

/// Runs the conformance suite and a short storm against relays on both stores.
pub(crate) fn stores() -> Checked {
    missing_for_stores().map_or_else(|| suites(&["stores"]), |missing| Ok(Verdict::Skipped(missing)))
}

pub(crate) fn missing_for_stores() -> Option<String> {
    let missing = engine::missing(&["initdb", "pgbouncer", "nginx"]);
    missing.or_else(|| cfg!(windows).then(|| "the storm needs signals".into()))
}

/// Holds the wasm for pages against what native Rust answers to the same calls, and against hostile calls and leaks.
pub(crate) fn seam() -> Checked {
    passed(seam_tests(for_pages(), &SEAM_TESTS))
}

/// Runs the tests of the seam on the two optimised builds.
pub(crate) fn seam_of_both() -> Checked {
    seam_tests(for_pages(), &["parity"])?;
    passed(seam_tests(wasm::for_node(), &SEAM_TESTS))
}

pub(crate) fn seam_in_chromium() -> Checked {
    let mut command = wasm::node(&["../tests/node/chromium.mjs"]);
    passed(run::run(command.env("TRANSCRIPTS", transcripts()?).env("CHROME", light_chromium()?)))
}

fn for_pages() -> PathBuf {
    wasm::package().join("dist/crdt.wasm")
}

fn seam_tests(build: PathBuf, names: &[&str]) -> Outcome {
    let mut command = wasm::node(&["test/run.mjs"]);
    command.args(names.iter().map(|name| format!("../tests/node/{name}.test.mjs")));
    run::run(command.env("TRANSCRIPTS", transcripts()?).env("WASM", build))
}

/// What native Rust answers, one file for each history.
fn transcripts() -> Result<OsString, Failure> {
    let (program, mut files) = (Programs::Tested.transcript()?, Vec::new());
    for (seed, steps) in HISTORIES {
        let file = run::target_dir().join("transcripts").join(format!("{seed}.txt"));
        let transcript = run::output(Command::new(&program).args([seed.to_string(), steps.to_string()]))?;
        run::write(&file, &transcript)?;
        files.push(file);
    }
    Ok(files.iter().map(|file| file.as_os_str()).collect::<Vec<_>>().join(&OsString::from(",")))
}
