//! `cargo xtask engine [nats|sequencers]`: the tests that need real servers. Each test starts its own, on free ports and in a
//! temporary folder. If a program is missing, one line says how to install it.

use crate::run::{Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps};
use crate::test;
use crate::watchdog::watch;
use std::ffi::OsString;
use std::path::PathBuf;

pub(crate) fn engine(arguments: &[String]) -> Outcome {
    let mut steps = vec![Step::new("nats", nats), Step::new("sequencers", sequencers)];
    steps.retain(|step| arguments.iter().all(|name| name == step.name));
    if steps.is_empty() {
        return Err(Failure::new("engine takes at most one argument: nats or sequencers"));
    }
    run_steps("engine", &steps)
}

pub(crate) fn nats() -> Result<Verdict, Failure> {
    tests("engine::", &[NATS])
}

pub(crate) fn sequencers() -> Result<Verdict, Failure> {
    tests("sequencers::", &[("etcd", "etcd-server"), ("initdb", "postgresql")])
}

/// A program, and the Debian package that has it.
type Server = (&'static str, &'static str);

pub(crate) const NATS: Server = ("nats-server", "nats-server");

/// Some tests measure time, so they run one at a time.
fn tests(module: &str, servers: &[Server]) -> Result<Verdict, Failure> {
    let path = match path_with(servers) {
        Ok(path) => path,
        Err(missing) => return Ok(Verdict::Skipped(missing)),
    };
    let mut command = test::built(&["--test", "drive", "--test", "storm", "--test", "market"])?;
    watch(
        command
            .args(["--", "--include-ignored", "--show-output", "--test-threads=1", "--skip=side_by_side", module])
            .env("PATH", path),
    )?;
    Ok(Verdict::Passed)
}

/// A search path that has these servers, or a line that names the missing ones. Debian keeps servers off a user's path.
pub(crate) fn path_with(servers: &[Server]) -> Result<OsString, String> {
    let mut folders: Vec<PathBuf> = std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
    folders.push("/usr/sbin".into());
    let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    folders.extend(versions.map(|version| version.path().join("bin")));
    let is_there = |program: &str| {
        folders.iter().any(|folder| folder.join(program).with_extension(std::env::consts::EXE_EXTENSION).is_file())
    };
    let (programs, packages): (Vec<_>, Vec<_>) = servers.iter().copied().filter(|server| !is_there(server.0)).unzip();
    if !programs.is_empty() {
        return Err(format!("no {} on the path: `apt-get install {}`", programs.join(" and no "), packages.join(" ")));
    }
    std::env::join_paths(folders).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_line_names_the_missing_servers_and_their_packages() {
        let missing = path_with(&[("lost-a", "a"), ("git", "git"), ("lost-b", "b")]).unwrap_err();
        assert_eq!(missing, "no lost-a and no lost-b on the path: `apt-get install a b`");
    }
}
