//! Compiles the workspace for its tests with only the first few of LLVM's passes.
//!
//! A test program is mostly generic code that runs for a moment. Inlining and keeping values in registers give nearly all
//! of the speed. With all passes, the unit tests of crdt-core alone compile for over five minutes. Cargo has no flags for
//! members alone, so xtask stands in as the wrapper of rustc. The profile is `.config/optimised-tests.toml`. Plain
//! `cargo test` uses neither.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::OnceLock;

const AS_WRAPPER: &str = "XTASK_WRAPS_RUSTC";

const FOR_LIBRARIES: &[&str] =
    &["-Cno-prepopulate-passes", "-Cpasses=cgscc(inline,function(sroa,early-cse,simplifycfg)),globaldce"];

/// Level 0 selects instructions quickly, but would inline as much as level 2. Inlining only what makes no code longer saves
/// a third of the build, which is more than the slower runs cost.
const FOR_TESTS: &[&str] = &[
    "-Copt-level=0",
    "-Cno-prepopulate-passes",
    "-Cpasses=cgscc(inline,function(sroa,simplifycfg)),globaldce",
    "-Cllvm-args=-inline-threshold=0 -inlinehint-threshold=0",
];

/// Keeps our own debug assertions, and leaves out those that the standard library makes of unsafe code. The libraries forbid such
/// code, and these checks take an eighth of the time, both to compile and to run.
const OWN_ASSERTIONS: [&str; 4] =
    ["-Cdebug-assertions=off", "-Coverflow-checks=on", "--cfg=debug_assertions", "-Aexplicit_builtin_cfgs_in_flags"];

/// The path of this program, as of the first call. Once another command has rebuilt it, Linux answers with a path that does not exist.
pub(crate) fn xtask() -> Option<&'static Path> {
    static PATH: OnceLock<Option<PathBuf>> = OnceLock::new();
    PATH.get_or_init(|| std::env::current_exe().ok()).as_deref()
}

/// Has this cargo compile through [`wrap`].
pub(crate) fn few(mut cargo: Command) -> Command {
    if let Some(xtask) = xtask() {
        cargo.env("RUSTC_WORKSPACE_WRAPPER", xtask).env(AS_WRAPPER, "1");
    }
    cargo
}

/// Runs rustc, if cargo has started this process for that.
pub(crate) fn wrap(arguments: &[String]) -> Option<ExitCode> {
    let (rustc, arguments) = std::env::var_os(AS_WRAPPER).and(arguments.split_first())?;
    let has = |wanted: &str| arguments.iter().any(|argument| argument == wanted);
    let mut command = Command::new(rustc);
    command.args(arguments);
    if has("opt-level=z") {
        command.args(if has("--test") { FOR_TESTS } else { FOR_LIBRARIES }).args(OWN_ASSERTIONS);
    }
    // In one unit, a test program compiles in a quarter less processor time, and runs faster.
    if has("--crate-name") && !arguments.iter().any(|argument| argument.starts_with("incremental=")) {
        command.arg("-Ccodegen-units=1");
    }
    let status = command.status().inspect_err(|error| eprintln!("xtask: {rustc}: {error}"));
    Some(if status.is_ok_and(|status| status.success()) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
