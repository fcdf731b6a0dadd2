//! `cargo xtask release check [filter]`: the checks that only a release needs. They build the optimised relay, and install
//! other targets and runtimes, which takes hours on two cores.

use std::process::Command;

use crate::ignored::Runner;
use crate::nextest::{Profile, Tests};
use crate::programs::{self, TESTS};
use crate::run::{self, Outcome};
use crate::steps::{Checked, Step, Verdict, passed, select};
use crate::wasm::Build;
use crate::web::{self, BUILDS, WASM};
use crate::{builds, costs, dist, lints, test, tools};

pub(super) fn check(filter: &str) -> Outcome {
    let kills = || Tests::ignored(Profile::Soak, Runner::ReleaseCheck)?.verbose().run();
    let steps = vec![
        programs::tests_step(),
        programs::programs_step(),
        Step::new(WASM, 480, || web::build(Build::Shipped)),
        Step::new("wasm: other engines", 600, || passed(run::run(&mut web::runner(&["hosts"])?))).needs(BUILDS),
        Step::new("wasm: golden bytes", 600, golden_bytes).needs(&[WASM]),
        Step::new("counted costs", 1_800, costs::count_growth).needs(&[TESTS]),
        Step::new("relay: a hundred kills", 1_200, move || passed(kills())).needs(&[TESTS]),
        Step::new("other systems", 300, builds::other_systems),
        Step::new("benches compile", 600, lints::benches),
        Step::new("relay: container image", 1_200, container).optional(),
        Step::new("publishing: dry runs", 300, dist::dry_runs).needs(&[WASM]),
        Step::new("installation", 3_600, dist::install),
    ];
    test::run_part("release", &select(steps, filter)?)
}

/// The tests that read stored values, records and frames, compiled to WebAssembly and run by Node: what was written on
/// one platform is read on the other, and written again to the last byte.
fn golden_bytes() -> Checked {
    const TARGET: &str = "wasm32-wasip1";
    tools::ensure_target(TARGET)?;
    let runner = run::root().join("crdt-wasm").join("tests").join("node").join("wasi.mjs");
    // The drivers of crdt-sync are not for the web, and none of its features changes a byte.
    for (package, features, program) in
        [("crdt-core", "--all-features", "behaviour"), ("crdt-sync", "--no-default-features", "wire")]
    {
        let mut command = run::cargo(["test", "--locked", "--package", package, features, "--target", TARGET]);
        command.args(["--test", program, "golden::"]);
        command.env("CARGO_TARGET_WASM32_WASIP1_RUNNER", format!("node --no-warnings {}", runner.display()));
        run::run(command.env("CARGO_PROFILE_TEST_OPT_LEVEL", "0"))?;
    }
    Ok(Verdict::Passed)
}

/// Builds the image of `examples/deploy`, and lets the relay in it check the file that it ships with.
fn container() -> Checked {
    const IMAGE: &str = "crdt-relay-check";
    let Some(engine) = ["docker", "podman"].into_iter().find(|name| run::succeeds(Command::new(name).arg("info")))
    else {
        return Ok(Verdict::Skipped("no container engine runs: install Docker or Podman".into()));
    };
    let build = ["build", "--file", "examples/deploy/Containerfile", "--tag", IMAGE, "."];
    run::run(Command::new(engine).args(build).current_dir(run::root()))?;
    passed(run::run(Command::new(engine).args(["run", "--rm", IMAGE, "--check", "/etc/crdt-relay/relay.toml"])))
}
