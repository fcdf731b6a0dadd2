//! The team workspace of the demo: how it is built, and how Chromium and Firefox try it together.

use std::path::PathBuf;

use crate::programs::Programs;
use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;
use crate::{page, tools, wasm, web};

/// Where the built workspace is.
pub(crate) fn folder() -> PathBuf {
    sources().join("dist")
}

fn sources() -> PathBuf {
    run::root().join("examples").join("web").join("workspace")
}

/// Checks its types and bundles it, with the package as that was built last.
pub(crate) fn build() -> Outcome {
    wasm::install(&sources())?;
    // npm has installed a copy, which may be of an earlier build.
    let installed = sources().join("node_modules").join("crdt-wasm");
    run::copy(&wasm::package().join("package.json"), &installed.join("package.json"))?;
    run::copy_sources(&wasm::package().join("dist"), &installed.join("dist"))?;
    run::run(wasm::npm(&sources()).args(["run", "build", "--", "--logLevel=error"]))
}

/// The step of `cargo xtask test`. In a whole run, earlier steps have built the package and the scenes.
pub(crate) fn browsers(programs: Programs) -> Result<Verdict, Failure> {
    run_tests(programs, &["together", "offline", "terminal"])
}

/// The same, two tabs, the looks, and a large workspace. Leaves pictures in `target/screenshots`.
pub(crate) fn check() -> Outcome {
    match run_tests(Programs::Build, &["together", "offline", "terminal", "tabs", "looks", "large"])? {
        Verdict::Skipped(missing) => Err(Failure::new(missing)),
        _ => Ok(()),
    }
}

fn run_tests(programs: Programs, names: &[&str]) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Err(Failure::new(missing));
    }
    if programs == Programs::Build {
        page::build(false)?;
    }
    build()?;
    let Some(firefox) = tools::firefox() else {
        return Ok(Verdict::Skipped("no Firefox: install the package firefox-esr, or name it in FIREFOX".into()));
    };
    let mut tests = wasm::node(&wasm::NODE_TESTS);
    tests.arg("--test-concurrency=1").args(names.iter().map(|name| sources().join(format!("test/{name}.test.mjs"))));
    tests.env("MARKET", programs.market()?).env("RELAY", programs.relay()?);
    tests.env("CHROME", web::chromium()?).env("FIREFOX", firefox);
    tests.env("PAGE", page::folder()).env("SCREENSHOTS", run::target_dir().join("screenshots"));
    run::run_tests(&mut tests)?;
    Ok(Verdict::Passed)
}
