//! The steps that run `cargo test`: on the one build with all cases, and as a newcomer runs it.

use std::path::Path;
use std::process::Command;

use crate::artifacts::Artifacts;
use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Verdict};
use crate::{programs, sources, times, tools};

/// The step of `test`: all tests that are not ignored and all doctests, with all their cases.
pub(crate) fn with_all_cases() -> Checked {
    let mut command = programs::cargo(&["test", "--no-fail-fast", "--quiet"]);
    // Many tests wait for sockets and timers.
    if std::env::var_os("RUST_TEST_THREADS").is_none() {
        command.env("RUST_TEST_THREADS", (run::cores() + 2).to_string());
    }
    run::run(command.envs(programs::ALL_CASES))?;

    // `mutants` reads which tests have passed. The test harness does not tell their times.
    let mut passed = 0;
    for program in Artifacts::of(&mut programs::build_tests())?.test_programs() {
        let ignored = program.list(&["--ignored"])?;
        for name in program.list(&[])?.iter().filter(|name| !ignored.contains(name)) {
            times::add(&format!("{}: {name}", program.name), 0.0)?;
            passed += 1;
        }
    }
    Ok(Verdict::Covered(format!("{passed} tests, and the doctests")))
}

/// The step of `soak`: plain `cargo test` in a source archive, without git, Node or any other tool of the checks.
pub(crate) fn from_archive() -> Checked {
    if !cfg!(unix) {
        return Ok(Verdict::Skipped("hiding the other tools needs Unix".into()));
    }
    // Below the workspace, cargo and git would find its settings and its history.
    let folder = std::env::temp_dir().join(format!("crdt-archive-{}", std::process::id()));
    let outcome = test_in(&folder);
    std::fs::remove_dir_all(&folder).map_err(|error| Failure::file(&folder, &error))?;
    outcome.map(|()| Verdict::Passed)
}

/// The programs that a machine with Rust has: the toolchain, its C compiler and linker, and the shell with its basic commands.
const BASIC_PROGRAMS: [&str; 14] =
    ["cargo", "rustc", "rustdoc", "rustup", "cc", "as", "ld", "ar", "sh", "bash", "grep", "head", "sleep", "sha256sum"];

fn test_in(folder: &Path) -> Outcome {
    let archive = folder.join("crdt");
    for file in sources::all()? {
        let copy = archive.join(&file);
        create_folder(copy.parent().expect("it lies in the archive"))?;
        run::copy(&run::root().join(&file), &copy)?;
    }

    let programs = folder.join("bin");
    create_folder(&programs)?;
    #[cfg(unix)]
    for name in BASIC_PROGRAMS {
        if let Some(program) = tools::on_path(name) {
            std::os::unix::fs::symlink(program, programs.join(name))
                .map_err(|error| Failure::file(&programs, &error))?;
        }
    }

    // The one build has fetched all dependencies.
    let mut command = Command::new(programs.join("cargo"));
    command.args(["test", "--locked", "--offline", "--no-fail-fast", "--quiet"]).current_dir(&archive);
    for setting in ["CARGO_INCREMENTAL", "CARGO_TARGET_DIR", "TEST_CASES"] {
        command.env_remove(setting);
    }
    run::run(run::forget_xtask(&mut command).env("PATH", &programs))
}

fn create_folder(folder: &Path) -> Outcome {
    std::fs::create_dir_all(folder).map_err(|error| Failure::file(folder, &error))
}
