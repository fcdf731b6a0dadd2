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

/// Bundles it with the package as that was built last. It checks no types.
pub(crate) fn bundle() -> Outcome {
    install()?;
    run::run(wasm::node(&["node_modules/vite/bin/vite.js", "build", "--logLevel=error"]).current_dir(sources()))
}

fn install() -> Outcome {
    wasm::install(&sources())?;
    // npm has installed a copy, which may be of an earlier build.
    let installed = sources().join("node_modules").join("crdt-wasm");
    run::copy(&wasm::package().join("package.json"), &installed.join("package.json"))?;
    run::copy_sources(&wasm::package().join("dist"), &installed.join("dist"))
}

/// Two browsers, and the terminal. An earlier step has built the package.
pub(crate) fn browsers(programs: Programs) -> Result<Verdict, Failure> {
    run_tests(programs, &["together", "terminal"])
}

/// A device without a network, two tabs, the looks, and a large workspace.
pub(crate) fn long(programs: Programs) -> Result<Verdict, Failure> {
    run_tests(programs, &["large", "offline", "looks", "tabs"])
}

fn run_tests(programs: Programs, names: &[&str]) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Err(Failure::new(missing));
    }
    page::build()?;
    install()?;
    run::run(wasm::npm(&sources()).args(["run", "build", "--", "--logLevel=error"]))?;
    let Some(firefox) = tools::firefox() else {
        return Ok(Verdict::Skipped("no Firefox: install the package firefox-esr, or name it in FIREFOX".into()));
    };
    run::run(page::tests(programs, &sources(), names)?.env("CHROME", web::chromium()?).env("FIREFOX", firefox))?;
    Ok(Verdict::Passed)
}
