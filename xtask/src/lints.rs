//! Checks Rust sources with rustfmt, clippy and rustdoc. They use the folder of the tests, and so share its macros and C libraries.

use std::process::Command;

use crate::programs::WORKSPACE;
use crate::run::{self, Outcome};
use crate::steps::{Checked, passed};
use crate::{fuzz, new_user, textbook, tools, wasm};

pub(crate) fn format() -> Checked {
    run::run(&mut run::cargo(["fmt", "--all", "--check"]))?;
    for outside in ["benches", "benches/gossip", "benches/types", fuzz::PACKAGE, "xtask/counts"] {
        run::run(&mut run::cargo(["fmt", "--check", "--manifest-path", &format!("{outside}/Cargo.toml")]))?;
    }
    // Programs of their own, so no crate's formatting reaches them.
    let mut programs = Command::new("rustfmt");
    programs.args(["--edition", "2024", "--check"]).args(new_user::files()?).current_dir(run::root());
    passed(run::run(programs.arg("crdt-wasm/unpacker.rs")))
}

pub(crate) fn workspace() -> Outcome {
    run::run(run::cargo(["clippy", "--all-targets"]).args(WORKSPACE).args(["--", "-Dwarnings"]))
}

/// Lints the libraries as the npm package compiles them. Clippy passes its flags to each member of the workspace.
pub(crate) fn small() -> Checked {
    tools::ensure_target(wasm::TARGET)?;
    let mut clippy = run::cargo(["clippy", "--locked", "--package", "crdt-wasm", "--target", wasm::TARGET]);
    passed(run::run(clippy.args(["--package", textbook::PACKAGE, "--", wasm::SMALL, "-Dwarnings"])))
}

/// Lints the programs outside the workspace, except the benches.
pub(crate) fn tools() -> Checked {
    run::run(run::cargo_of_tool("counts", "clippy").args(["--", "-Dwarnings"]))?;
    // Without its default feature, libFuzzer is not compiled.
    passed(outside(fuzz::PACKAGE, "--no-default-features"))
}

/// Lints the benches, which compiles every library that they compare with.
pub(crate) fn benches() -> Checked {
    if cfg!(target_os = "linux") {
        outside("benches/gossip", "--all-targets")?;
    }
    outside("benches/types", "--all-targets")?;
    passed(outside("benches", "--all-targets"))
}

fn outside(folder: &str, option: &str) -> Outcome {
    let manifest = format!("{folder}/Cargo.toml");
    run::run(&mut run::cargo(["clippy", "--locked", option, "--manifest-path", &manifest, "--", "-Dwarnings"]))
}

pub(crate) fn documentation() -> Checked {
    passed(run::run(
        run::cargo(["doc", "--no-deps", "--lib", "--exclude=crdt-fuzz"])
            .args(WORKSPACE)
            .env("RUSTDOCFLAGS", "-Dwarnings"),
    ))
}
