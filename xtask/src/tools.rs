//! What the checks need beyond stable cargo, and how to get it. Tools of ours
//! are installed under the target folder and never into the user's home;
//! toolchains and targets come through rustup.

use crate::run::{self, Failure, Outcome};
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;

/// A program from crates.io that is not part of a toolchain.
pub(crate) struct Tool {
    /// The name of the package and of the program.
    pub(crate) package: &'static str,
    pub(crate) version: &'static str,
}

pub(crate) const CARGO_FUZZ: Tool = Tool { package: "cargo-fuzz", version: "0.13.2" };

/// This version still compiles with the oldest Rust that the workspace supports.
pub(crate) const NEXTEST: Tool = Tool { package: "cargo-nextest", version: "0.9.114" };

pub(crate) const MDBOOK: Tool = Tool { package: "mdbook", version: "0.5.2" };

impl Tool {
    /// What to say where it is missing and could not be installed.
    pub(crate) fn missing(&self) -> String {
        let Self { package, version } = self;
        format!("no {package}, and it could not be installed: `cargo install {package} --locked --version {version}`")
    }

    /// A search path on which cargo finds the tool. Installs it when it is
    /// nowhere yet.
    pub(crate) fn path(&self) -> Result<OsString, Failure> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        if run::succeeds(Command::new(self.package).arg("--version")) {
            return Ok(path);
        }
        let tools = run::target_dir().join("tools");
        let program = tools.join("bin").join(format!("{}{}", self.package, std::env::consts::EXE_SUFFIX));
        if !program.exists() {
            // These tools only start other programs, so optimising them gains nothing.
            let mut install = run::cargo(["install", self.package, "--debug", "--locked", "--version"]);
            install.arg(self.version).arg("--root").arg(&tools);
            run::run(install.env("CARGO_PROFILE_DEV_DEBUG", "false"))?;
        }
        let folders = std::iter::once(tools.join("bin")).chain(std::env::split_paths(&path));
        std::env::join_paths(folders).map_err(|error| Failure::new(error.to_string()))
    }
}

/// Whether a toolchain of that name runs here.
fn toolchain_runs(name: &str) -> bool {
    run::succeeds(Command::new("rustup").args(["run", name, "rustc", "--version"]))
}

/// Installs a toolchain if it is missing, and says whether it runs then.
pub(crate) fn ensure_toolchain(name: &str) -> bool {
    let install = ["toolchain", "install", name, "--profile=minimal", "--no-self-update"];
    toolchain_runs(name) || run::run(Command::new("rustup").args(install)).is_ok()
}

/// Makes sure that code can be built for `target`, through rustup where it is
/// missing.
pub(crate) fn ensure_target(target: &str) -> Outcome {
    let present = run::output(Command::new("rustc").args(["--print", "target-libdir", "--target", target]))
        .is_ok_and(|folder| std::path::Path::new(folder.trim()).is_dir());
    if present {
        return Ok(());
    }
    run::run(Command::new("rustup").args(["target", "add", target])).map_err(|_| {
        Failure::new(format!("the standard library for {target} is missing: `rustup target add {target}`"))
    })
}

pub(crate) fn chromium() -> Option<PathBuf> {
    browser("CHROME", &["chromium", "chromium-browser", "google-chrome"])
}

pub(crate) fn firefox() -> Option<PathBuf> {
    browser("FIREFOX", &["firefox-esr", "firefox"])
}

/// The browser that the variable names, or the first of the usual names on the path.
fn browser(variable: &str, usual: &[&str]) -> Option<PathBuf> {
    let named = std::env::var_os(variable).map(PathBuf::from).filter(|program| program.is_file());
    named.or_else(|| usual.iter().find_map(|name| on_path(name)))
}

pub(crate) fn on_path(program: &str) -> Option<PathBuf> {
    let file = format!("{program}{}", std::env::consts::EXE_SUFFIX);
    std::env::split_paths(&std::env::var_os("PATH")?).map(|folder| folder.join(&file)).find(|path| path.is_file())
}
