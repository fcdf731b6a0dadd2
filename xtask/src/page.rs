//! The page of the market stall: how it is built, and how it is tried in a real browser.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::programs::Programs;
use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;
use crate::{tools, wasm};

/// Parts that are as they are in the sources.
const PLAIN: [&str; 3] = ["index.html", "style.css", "icon.svg"];

/// What the page may weigh without the package, in bytes of brotli: a page that shows a library should not hide it.
const BYTES_MAX: u64 = 25_000;

/// The test files that `cargo xtask test` runs. `demo --check` and `soak` run all of them.
const QUICK_TESTS: [&str; 3] = ["page", "listen", "levels"];

/// Prints how many bytes of brotli files are together.
const WEIGH: &str = "const { readFileSync } = require('fs'), { brotliCompressSync } = require('zlib');
console.log(process.argv.slice(1).reduce((sum, file) => sum + brotliCompressSync(readFileSync(file)).length, 0));";

/// Where the built page is.
pub(crate) fn folder() -> PathBuf {
    run::target_dir().join("page")
}

fn sources() -> PathBuf {
    run::root().join("examples").join("page")
}

/// The package, and the page on it: checked by the compiler, bundled into one script.
pub(crate) fn build(fast: bool) -> Outcome {
    wasm::build(fast)?;
    build_page()
}

fn build_page() -> Outcome {
    run::run(&mut wasm::node(&["node_modules/typescript/bin/tsc", "-p", "../../examples/page"]))?;
    for file in PLAIN {
        run::write(&folder().join(file), &run::read(&sources().join(file))?)?;
    }
    weigh()?;
    run::run(&mut bundle(&folder().join("page.js")))
}

fn bundle(to: &Path) -> Command {
    let mut bundle = wasm::node(&["node_modules/esbuild/bin/esbuild", "--bundle", "--minify", "--format=esm"]);
    bundle.args(["--target=es2022", "--log-level=error"]);
    bundle.arg(format!("--tsconfig={}", sources().join("tsconfig.json").display()));
    bundle.arg(format!("--outfile={}", to.display())).arg(sources().join("page.ts"));
    bundle
}

/// Script, style and markup of the page, each as it is sent.
fn weigh() -> Outcome {
    let alone = run::target_dir().join("page-alone.js");
    run::run(bundle(&alone).args(["--external:crdt-wasm", "--external:crdt-wasm/*"]))?;
    let mut weigh = wasm::node(&["-e", WEIGH, "--"]);
    let bytes = run::output(weigh.arg(&alone).args(PLAIN.map(|file| folder().join(file))))?;
    let bytes = bytes.trim().parse::<u64>().map_err(|error| Failure::new(format!("weighed {bytes:?}: {error}")))?;
    println!("the page without the package: {bytes} bytes of brotli, of {BYTES_MAX} that it may have");
    if bytes <= BYTES_MAX { Ok(()) } else { Err(Failure::new("the page has grown too large")) }
}

/// The step of `cargo xtask test`. A browser that is not there makes it fail: what was skipped is not known to work.
pub(crate) fn browser(programs: Programs) -> Result<Verdict, Failure> {
    run_tests(programs, |name| QUICK_TESTS.contains(&name))?;
    Ok(Verdict::Passed)
}

/// Tabs of one browser and of two, a relay that dies, replicas in Rust, and what helps or hinders people, in Chromium;
/// leaves pictures of the page in `target/screenshots`.
pub(crate) fn check() -> Outcome {
    run_tests(Programs::Build, |_| true)
}

fn run_tests(programs: Programs, is_wanted: fn(&str) -> bool) -> Outcome {
    if let Some(missing) = wasm::missing() {
        return Err(Failure::new(missing));
    }
    let Some(chromium) = tools::chromium() else {
        return Err(Failure::new("no Chromium: install the package chromium, or name the program in CHROME"));
    };
    if programs == Programs::Build {
        wasm::build(false)?;
    }
    build_page()?;
    wasm::install(&sources())?;
    // One after the other: a tab that waits for its turn is as slow as one that is broken.
    let mut tests = wasm::node(&wasm::NODE_TESTS);
    tests.arg("--test-concurrency=1").args(tests_in(&sources().join("test"), is_wanted)?);
    tests.env("MARKET", programs.market()?).env("RELAY", programs.relay()?).env("CHROME", chromium);
    tests.env("PAGE", folder()).env("SCREENSHOTS", run::target_dir().join("screenshots"));
    run::run_tests(&mut tests)
}

fn tests_in(folder: &Path, is_wanted: fn(&str) -> bool) -> Result<Vec<PathBuf>, Failure> {
    let listed = std::fs::read_dir(folder).map_err(|error| Failure::file(folder, &error))?;
    let mut tests: Vec<PathBuf> = listed.filter_map(|entry| Some(entry.ok()?.path())).collect();
    tests.retain(|path| {
        path.file_name().and_then(|name| name.to_str()?.strip_suffix(".test.mjs")).is_some_and(is_wanted)
    });
    tests.sort();
    Ok(tests)
}
