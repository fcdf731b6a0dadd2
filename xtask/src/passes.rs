//! Compiles the workspace for its tests with only the first few of LLVM's passes.
//!
//! A test program is mostly generic code that runs for a moment. Inlining and keeping values in registers give nearly all
//! of the speed. With all passes, the unit tests of crdt-core alone compile for over five minutes. Cargo has no flags for
//! members alone, so xtask stands in as the wrapper of rustc. Test programs also get the quick instruction selection of
//! level 0, and the libraries that of the profile, which is `.config/optimised-tests.toml`. Plain `cargo test` uses neither.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::OnceLock;

const AS_WRAPPER: &str = "XTASK_WRAPS_RUSTC";
const FEW: [&str; 2] =
    ["-Cno-prepopulate-passes", "-Cpasses=cgscc(inline,function(sroa,early-cse,simplifycfg)),globaldce"];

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
        command.args(FEW).args(OWN_ASSERTIONS).args(has("--test").then_some("-Copt-level=0"));
    }
    // In one unit, a test program compiles in a quarter less processor time, and runs faster.
    if has("--crate-name") && !arguments.iter().any(|argument| argument.starts_with("incremental=")) {
        command.arg("-Ccodegen-units=1");
    }
    let status = command.status().inspect_err(|error| eprintln!("xtask: {rustc}: {error}"));
    Some(if status.is_ok_and(|status| status.success()) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
