//! Installs the programs that the demo and the checks need.
//!
//! As root on Debian or Ubuntu, it uses `apt-get`. What is still missing then goes to `target/tools`: servers from Debian's packages,
//! and other programs from conda-forge, if a client for that is there. For the rest, it prints the one line to run.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::run::{self, Failure, Outcome};
use crate::tools;

pub(crate) struct Need {
    is_there: fn() -> bool,
    debian: &'static str,
    /// Whether that package also works if it is unpacked into any folder.
    is_movable: bool,
    conda: Option<&'static str>,
}

const fn server(is_there: fn() -> bool, debian: &'static str, conda: Option<&'static str>) -> Need {
    Need { is_there, debian, is_movable: true, conda }
}

const fn program(is_there: fn() -> bool, debian: &'static str, conda: Option<&'static str>) -> Need {
    Need { is_there, debian, is_movable: false, conda }
}

pub(crate) const NODE: Need = program(has_node, "npm", Some("nodejs=26"));
pub(crate) const CHROMIUM: Need = program(|| tools::chromium().is_some(), "chromium", None);
pub(crate) const FIREFOX: Need = program(|| tools::firefox().is_some(), "firefox-esr", Some("firefox"));
pub(crate) const NATS: Need = server(|| has("nats-server"), "nats-server", None);

pub(crate) const ALL: [Need; 17] = [
    NODE,
    CHROMIUM,
    // It comes along with Chromium, and tests can do without it.
    program(|| tools::light_chromium().is_some(), "chromium-headless-shell", None),
    FIREFOX,
    NATS,
    server(|| has("etcd"), "etcd-server", Some("etcd")),
    server(|| has("initdb"), "postgresql", Some("postgresql")),
    server(|| has("pgbouncer"), "pgbouncer", None),
    server(|| has("nginx"), "nginx", None),
    // A deadline finds the descendants of a process with it.
    program(|| has("pgrep") || cfg!(windows), "procps", None),
    program(|| has("git"), "git", Some("git")),
    program(|| has("python3"), "python3", Some("python")),
    program(|| has("valgrind") || !cfg!(target_os = "linux"), "valgrind", Some("valgrind")),
    program(|| has("WebKitWebDriver") || !cfg!(target_os = "linux"), "webkit2gtk-driver", None),
    program(|| has("xvfb-run") || !cfg!(target_os = "linux"), "xvfb", None),
    program(|| has("xauth") || !cfg!(target_os = "linux"), "xauth", None),
    program(|| has("systemd-analyze") || !cfg!(target_os = "linux"), "systemd", None),
];

pub(crate) fn is_ci() -> bool {
    env::var_os("CI").is_some_and(|value| !value.is_empty() && value != "false")
}

/// Installs what is missing. Call it before any thread is started. In CI it fails if something stays missing; elsewhere the steps
/// that need it say so.
pub(crate) fn ensure(needs: &[Need]) -> Outcome {
    let missing = || Vec::from_iter(needs.iter().filter(|need| !(need.is_there)()));
    for install in [with_apt, from_debian_packages, from_conda, node_from_npm] {
        let missing = missing();
        if missing.is_empty() {
            return Ok(());
        }
        install(&missing).unwrap_or_else(|failure| println!("{failure}"));
        extend_paths();
    }
    match advice(&missing()) {
        Some(line) if is_ci() => return Err(Failure::new(line)),
        Some(line) => println!("{line}"),
        None => {}
    }
    Ok(())
}

fn advice(missing: &[&Need]) -> Option<String> {
    let packages = Vec::from_iter(missing.iter().map(|need| need.debian)).join(" ");
    (!missing.is_empty()).then(|| {
        format!("some programs are missing; on Debian, run: sudo apt-get update && sudo apt-get install {packages}")
    })
}

/// What rustup can add for `test`. The step that needs it says so if that fails.
pub(crate) fn rust() {
    let add = |component| drop(run::run(Command::new("rustup").args(["component", "add", component])));
    for (verb, component) in [("fmt", "rustfmt"), ("clippy", "clippy")] {
        if !run::succeeds(&mut run::cargo([verb, "--version"])) {
            add(component);
        }
    }

    // Each user of rust-analyzer has these sources, and they change the paths in the wasm. So the tests build with them.
    if tools::standard_library().is_ok_and(|sources| !sources.is_dir()) {
        add("rust-src");
    }
}

/// Installs the tool if it is missing. Debian has no package of it, and conda-forge's saves compiling it.
pub(crate) fn tool(tool: &tools::Tool) -> Outcome {
    let runs = || run::succeeds(Command::new(tool.package).arg("--version"));
    if !runs() {
        with_conda(&[tool.package]).unwrap_or_else(|failure| println!("{failure}"));
        extend_paths();
    }
    if !runs() {
        println!("Compiling {}, once. That takes some minutes.", tool.package);
        tool.path().map_err(|_| Failure::new(tool.missing()))?;
        extend_paths();
    }
    Ok(())
}

fn folder(name: &str) -> PathBuf {
    run::target_dir().join("tools").join(name)
}

fn with_apt(missing: &[&Need]) -> Outcome {
    if !has("apt-get") || !run::output(Command::new("id").arg("-u")).is_ok_and(|id| id.trim() == "0") {
        return Ok(());
    }
    // One broken source fails this, and need not have our packages.
    let _ = run::run(Command::new("apt-get").args(["update", "-qq"]));
    // Ubuntu lacks some, and one unknown name would fail all.
    let is_known = |name: &&str| run::succeeds(Command::new("apt-get").args(["install", "--simulate", name]));
    let mut install = Command::new("apt-get");
    install.args(["install", "-y", "-qq", "--no-install-recommends"]).env("DEBIAN_FRONTEND", "noninteractive");
    run::run(install.args(missing.iter().map(|need| need.debian).filter(is_known)))
}

/// Unpacks the packages, and those of their dependencies that the system lacks.
fn from_debian_packages(missing: &[&Need]) -> Outcome {
    let wanted = Vec::from_iter(missing.iter().filter(|need| need.is_movable).map(|need| need.debian));
    if wanted.is_empty() || !has("apt-get") {
        return Ok(());
    }
    let [lists, downloads] = ["lists", "downloads"].map(folder);
    for folder in [&lists.join("partial"), &downloads] {
        std::fs::create_dir_all(folder).map_err(|error| Failure::file(folder, &error))?;
    }
    // The system's lists may be old or empty, and only root can update them.
    let apt = |verb| {
        let mut apt = Command::new("apt-get");
        apt.args(["-o", &format!("Dir::State::Lists={}", lists.display()), "-o", "Dir::Cache=/dev/null", verb])
            .current_dir(&downloads);
        apt
    };
    let _ = run::run(apt("update").arg("-qq"));
    let plan = run::output(apt("install").args(["--simulate", "--no-install-recommends"]).args(&wanted))?;
    let packages = plan.lines().filter_map(|line| line.strip_prefix("Inst ")?.split(' ').next());
    run::run(apt("download").arg("-qq").args(packages).args(&wanted))?;
    entries(&downloads)
        .try_for_each(|package| run::run(Command::new("dpkg").arg("-x").arg(package).arg(folder("debian"))))
}

fn from_conda(missing: &[&Need]) -> Outcome {
    with_conda(&Vec::from_iter(missing.iter().filter_map(|need| need.conda)))
}

fn with_conda(packages: &[&str]) -> Outcome {
    let Some(client) = ["micromamba", "mamba", "conda"].into_iter().find(|name| has(name) && !packages.is_empty())
    else {
        return Ok(());
    };
    let verb = if folder("conda").exists() { "install" } else { "create" };
    let options = [verb, "--yes", "--quiet", "--override-channels", "--channel=conda-forge", "--prefix"];
    run::run(Command::new(client).args(options).arg(folder("conda")).args(packages))
}

/// Debian's Node is too old, but its npm can fetch a newer one.
fn node_from_npm(missing: &[&Need]) -> Outcome {
    if !has("npm") || missing.iter().all(|need| need.debian != NODE.debian) {
        return Ok(());
    }
    run::run(
        Command::new("npm").args(["install", "--no-audit", "--no-fund", "node@26", "--prefix"]).arg(folder("node")),
    )
}

/// Lets all commands find what was installed, and the servers that Debian keeps off a user's path.
pub(crate) fn extend_paths() {
    let debian = folder("debian");
    let servers = |root: &Path| {
        let versions = entries(&root.join("usr/lib/postgresql")).map(|version| version.join("bin"));
        Vec::from_iter(versions.chain([root.join("usr/sbin")]))
    };
    let own = [folder("node/node_modules/.bin"), folder("conda/bin"), folder("bin"), debian.join("usr/bin")];
    extend("PATH", [&servers(&debian)[..], &own].concat(), servers(Path::new("/")));
    extend("LD_LIBRARY_PATH", Vec::new(), vec![debian.join(format!("usr/lib/{}-linux-gnu", env::consts::ARCH))]);
}

fn extend(variable: &str, mut first: Vec<PathBuf>, mut last: Vec<PathBuf>) {
    let given = env::var_os(variable).map_or_default(|value| Vec::from_iter(env::split_paths(&value)));
    for folders in [&mut first, &mut last] {
        folders.retain(|folder| folder.is_dir() && !given.contains(folder));
    }
    if let Some(joined) = env::join_paths([first, given, last].concat()).ok().filter(|joined| !joined.is_empty()) {
        set(variable, joined);
    }
}

/// For commands that build most things once: to prepare for the next build would not earn back its time.
pub(crate) fn build_once() {
    if env::var_os("CARGO_INCREMENTAL").is_none() {
        set("CARGO_INCREMENTAL", "0".into());
    }
}

pub(crate) fn set(variable: &str, value: OsString) {
    // SAFETY: each command sets up before it starts a thread.
    unsafe { env::set_var(variable, value) }
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}

pub(crate) fn has(program: &str) -> bool {
    tools::on_path(program).is_some()
}

pub(crate) fn has_node() -> bool {
    let version = run::output(Command::new("node").arg("--version"));
    version.is_ok_and(|version| is_recent(&version)) && (has("npm") || cfg!(windows))
}

fn is_recent(node: &str) -> bool {
    node.trim().trim_start_matches('v').split('.').map_while(|number| number.parse::<u32>().ok()).ge([26])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_node_counts_as_missing() {
        assert!(!["v18.20.4\n", "v24.99.0", ""].into_iter().any(is_recent));
        assert!(["v26.0.0\n", "v27.1.0"].into_iter().all(is_recent));
    }

    #[test]
    fn one_line_installs_all_that_is_missing() {
        assert!(advice(&[&CHROMIUM, &NATS]).unwrap().ends_with("&& sudo apt-get install chromium nats-server"));
        assert_eq!(advice(&[]), None);
    }
}
