//! What the checks need beyond stable cargo, and how to get it. Tools of ours
//! are installed under the target folder and never into the user's home;
//! targets come through rustup.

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

pub(crate) const NEXTEST: Tool = Tool { package: "cargo-nextest", version: "0.9.155" };

pub(crate) const MDBOOK: Tool = Tool { package: "mdbook", version: "0.5.4" };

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

/// A field of the compiler's long version, such as `release` or `host`.
pub(crate) fn about_rustc(field: &str) -> Result<String, Failure> {
    let about = run::output(run::rustc().arg("-vV"))?;
    let value = about.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(": "));
    Ok(value.unwrap_or("unknown").to_owned())
}

/// Where the component `rust-src` puts the sources of the standard library.
pub(crate) fn standard_library() -> Result<PathBuf, Failure> {
    let sysroot = run::output(run::rustc().args(["--print", "sysroot"]))?;
    Ok(PathBuf::from(sysroot.trim()).join("lib/rustlib/src/rust"))
}

/// Makes sure that code can be built for `target`, through rustup where it is
/// missing.
pub(crate) fn ensure_target(target: &str) -> Outcome {
    let present = run::output(run::rustc().args(["--print", "target-libdir", "--target", target]))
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

/// Chromium's headless shell, if it is there. It has no toolbar to draw, and takes about half the processor time.
pub(crate) fn light_chromium() -> Option<PathBuf> {
    browser("CHROME", &["chromium-headless-shell"]).or_else(chromium)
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
