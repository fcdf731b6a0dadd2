//! The page of the market stall: how it is built, and how it is tried in a real browser.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::programs::Programs;
use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;
use crate::{wasm, web};

/// Parts that are as they are in the sources.
const PLAIN: [&str; 3] = ["index.html", "style.css", "icon.svg"];

/// What the page may weigh without the package, in bytes of brotli: a page that shows a library should not hide it.
const BYTES_MAX: u64 = 25_000;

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

/// Checks its types, and bundles it with the package as that was built last.
pub(crate) fn build() -> Outcome {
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

/// The step of `cargo xtask test`, in Chromium. An earlier step has built the package.
pub(crate) fn browser(programs: Programs) -> Result<Verdict, Failure> {
    run_tests(programs, &["levels", "page", "seats", "texts"])
}

/// The scenes that wait for timeouts, an address on the network, and the looks.
pub(crate) fn long(programs: Programs) -> Result<Verdict, Failure> {
    run_tests(programs, &["order", "reads", "looks", "network"])
}

fn run_tests(programs: Programs, names: &[&str]) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Err(Failure::new(missing));
    }
    build()?;
    wasm::install(&sources())?;
    run::run(&mut tests(programs, &sources(), names)?)?;
    Ok(Verdict::Passed)
}

/// The command that runs these test files of one of the demo's pages. They leave pictures in `target/screenshots`.
pub(crate) fn tests(programs: Programs, sources: &Path, names: &[&str]) -> Result<Command, Failure> {
    let mut tests = wasm::node(&["test/run.mjs"]);
    tests.args(names.iter().map(|name| sources.join(format!("test/{name}.test.mjs"))));
    tests.env("EXAMPLE", programs.example()?).env("RELAY", programs.relay()?).env("CHROME", web::light_chromium()?);
    tests.env("PAGE", folder()).env("SCREENSHOTS", run::target_dir().join("screenshots"));
    Ok(tests)
}
