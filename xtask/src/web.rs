//! What `cargo xtask test` does for the browser package: it builds it whole, and then runs the seam in Node and in
//! Chromium against what native Rust answers to the same calls.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;

use crate::programs::Programs;
use crate::run::{self, Failure};
use crate::steps::Verdict;
use crate::watchdog::watch;
use crate::{third_party, tools, wasm};

const SEAM_TESTS: [&str; 3] = ["parity", "hostile", "leak"];

/// Histories that are replayed: seed and steps.
const HISTORIES: [(u64, u64); 3] = [(1, 2_000), (2, 2_000), (3, 2_000)];

/// Builds the package, and fails if a page would load too much.
pub(crate) fn build() -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    wasm::build(false)?;
    wasm::check_size()?;
    Ok(Verdict::Passed)
}

/// The seam of both builds, driven from Node.
pub(crate) fn seam(programs: Programs) -> Result<Verdict, Failure> {
    seam_with(programs, &["parity"])
}

fn seam_with(programs: Programs, for_pages: &[&str]) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let transcripts = transcripts(programs)?;
    for (build, names) in [(wasm::package().join("dist/crdt.wasm"), for_pages), (wasm::for_node(), &SEAM_TESTS[..])] {
        let tests = names.iter().map(|name| format!("../tests/node/{name}.test.mjs"));
        let mut command = wasm::node(&wasm::NODE_TESTS);
        run::run(command.args(tests).env("TRANSCRIPTS", &transcripts).env("WASM", build))?;
    }
    Ok(Verdict::Passed)
}

/// The package's own tests, and what must not compile.
pub(crate) fn package() -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    third_party::check()?;
    watch(wasm::node(&["test/run.mjs", "node"]).env("SHORT", "1"))?;
    Ok(Verdict::Passed)
}

/// The step of `soak`: the tests of the package with all their repetitions.
pub(crate) fn all_tests(scaled: impl Fn(u64) -> String) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    wasm::build(false)?;
    seam_with(Programs::Build, &SEAM_TESTS)?;
    let seeds = [("EDITOR_SEEDS", scaled(200)), ("RICH_SEEDS", scaled(500))];
    run::run_tests(with_relay_and_chromium(&["test/run.mjs"])?.envs(seeds).env("TEST_SECONDS_MAX", "1800"))?;
    Ok(Verdict::Passed)
}

fn with_relay_and_chromium(arguments: &[&str]) -> Result<Command, Failure> {
    let mut command = wasm::node(arguments);
    command.env("CHROME", chromium()?).env("RELAY", Programs::Build.relay()?);
    Ok(command)
}

/// The package in other engines, which are large to install.
pub(crate) fn engines() -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    wasm::build(false)?;
    run::run_tests(&mut with_relay_and_chromium(&["test/run.mjs", "hosts"])?)?;
    Ok(Verdict::Passed)
}

/// Two megabytes over a line of 15 kB a second: the package as it was built last, the relay, and a page.
pub(crate) fn slow_line() -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let mut command = with_relay_and_chromium(&["--test", "--test-reporter=spec", "--test-name-pattern=a slow line"])?;
    run::run_tests(command.arg("test/browser/relay.test.mjs").env("SLOW_LINE", "1"))?;
    Ok(Verdict::Passed)
}

/// 1,100 values of 100 kB through the relay, to Node and to a page.
pub(crate) fn large() -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let mut command = with_relay_and_chromium(&["--test", "--test-reporter=spec", "test/browser/size.test.mjs"])?;
    run::run_tests(command.env("VALUES", "1100"))?;
    Ok(Verdict::Passed)
}

/// Random stories of tabs, stores and links under virtual time, from a new seed: the package as it was built last.
pub(crate) fn simulator(seconds: u64) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let mut command = wasm::node(&["--test", "--test-reporter=spec", "test/simulator.test.mjs"]);
    run::run(command.env("SIM_SECONDS", seconds.max(1).to_string()))?;
    Ok(Verdict::Passed)
}

/// A browser that is not there makes a step fail: what was skipped is not known to work.
pub(crate) fn chromium() -> Result<PathBuf, Failure> {
    tools::chromium().ok_or_else(|| Failure::new("no Chromium: install the package chromium, or name it in CHROME"))
}

/// The package in a real browser: pages, tabs, the relay.
pub(crate) fn package_in_browser(programs: Programs) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    watch(
        wasm::node(&["test/run.mjs", "browser"])
            .env("SHORT", "1")
            .env("CHROME", chromium()?)
            .env("RELAY", programs.relay()?),
    )?;
    Ok(Verdict::Passed)
}

/// A short set of the same in Firefox.
pub(crate) fn package_in_firefox(programs: Programs) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let Some(firefox) = tools::firefox() else {
        return Ok(Verdict::Skipped("no Firefox: install the package firefox-esr, or name it in FIREFOX".into()));
    };
    watch(wasm::node(&["test/run.mjs", "firefox"]).env("FIREFOX", firefox).env("RELAY", programs.relay()?))?;
    Ok(Verdict::Passed)
}

/// That set in WebKitGTK, with three editors.
pub(crate) fn package_in_webkit(programs: Programs) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    if !["WebKitWebDriver", "xvfb-run", "xauth"].iter().all(|program| tools::on_path(program).is_some()) {
        return Ok(Verdict::Skipped("no WebKit: install the packages webkit2gtk-driver, xvfb and xauth".into()));
    }
    watch(wasm::node(&["test/run.mjs", "webkit"]).env("SHORT", "1").env("RELAY", programs.relay()?))?;
    Ok(Verdict::Passed)
}

/// Relays on both stores: one conformance suite, and the storm. With `seconds`, they take their long form.
pub(crate) fn stores(programs: Programs, seconds: Option<u64>) -> Result<Verdict, Failure> {
    let missing = wasm::missing().or_else(|| crate::engine::missing(&["initdb", "pgbouncer", "nginx"]));
    if let Some(missing) = missing.or_else(|| cfg!(windows).then(|| "the storm needs signals".into())) {
        return Ok(Verdict::Skipped(missing));
    }
    let mut command = wasm::node(&["test/run.mjs", "stores"]);
    command.env("RELAY", programs.relay()?);
    match seconds {
        None => watch(command.env("SHORT", "1").env_remove("STORM_SECONDS"))?,
        Some(seconds) => {
            run::run(
                command.env("STORM_SECONDS", seconds.to_string()).env("TEST_SECONDS_MAX", (seconds + 900).to_string()),
            )?;
        }
    }
    Ok(Verdict::Passed)
}

/// The seam in a real browser.
pub(crate) fn browser(programs: Programs) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let chrome = chromium()?;
    let mut command = wasm::node(&["../tests/node/chromium.mjs"]);
    watch(command.env("TRANSCRIPTS", transcripts(programs)?).env("CHROME", chrome))?;
    Ok(Verdict::Passed)
}

/// What native Rust answers, one file for each history.
fn transcripts(programs: Programs) -> Result<OsString, Failure> {
    let (program, mut files) = (programs.transcript()?, Vec::new());
    for (seed, steps) in HISTORIES {
        let file = run::target_dir().join("transcripts").join(format!("{seed}.txt"));
        let transcript = run::output(Command::new(&program).args([seed.to_string(), steps.to_string()]))?;
        run::write(&file, &transcript)?;
        files.push(file);
    }
    Ok(files.iter().map(|file| file.as_os_str()).collect::<Vec<_>>().join(&OsString::from(",")))
}

/// The tests that read stored values, records and frames, compiled to WebAssembly and run by Node: what was written on
/// one platform is read on the other, and written again to the last byte.
pub(crate) fn golden() -> Result<Verdict, Failure> {
    const TARGET: &str = "wasm32-wasip1";
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    tools::ensure_target(TARGET)?;
    let runner = run::root().join("crdt-wasm").join("tests").join("node").join("wasi.mjs");
    // The drivers of crdt-sync are not for the web, and none of its features changes a byte.
    for (package, features, tests) in [
        ("crdt-core", "--all-features", ["--test", "behaviour", "golden::"].as_slice()),
        ("crdt-sync", "--no-default-features", &["--test", "wire", "golden::"]),
    ] {
        let mut command = run::cargo(["test", "--locked", "--package", package, features, "--target", TARGET]);
        command.args(tests);
        command.env("CARGO_TARGET_WASM32_WASIP1_RUNNER", format!("node --no-warnings {}", runner.display()));
        run::run_tests(command.env("CARGO_PROFILE_TEST_OPT_LEVEL", "0"))?;
    }
    Ok(Verdict::Passed)
}
