//! The Rust programs that the tests of the browser package talk to.

use std::path::PathBuf;

use crate::run::{self, Failure};

/// Both in one build, so that they share their dependencies.
const SERVERS: [&str; 5] = [
    "--package=crdt-examples",
    "--bin=market",
    "--package=crdt-sync",
    "--bin=crdt-relay",
    "--features=crdt-sync/relay",
];

/// Where these programs come from.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Programs {
    /// The step `tests` has built them in this run. To build them again with other features would take minutes.
    Tested,
    Build,
}

impl Programs {
    pub(crate) fn relay(self) -> Result<PathBuf, Failure> {
        self.get("crdt-relay", &SERVERS)
    }

    pub(crate) fn market(self) -> Result<PathBuf, Failure> {
        self.get("market", &SERVERS)
    }

    pub(crate) fn transcript(self) -> Result<PathBuf, Failure> {
        self.get("examples/transcript", &["--package", "crdt-wasm", "--example", "transcript"])
    }

    fn get(self, name: &str, target: &[&str]) -> Result<PathBuf, Failure> {
        if self == Self::Build {
            run::run(run::cargo(["build", "--locked"]).args(target))?;
        }
        Ok(run::target_dir().join("debug").join(format!("{name}{}", std::env::consts::EXE_SUFFIX)))
    }
}
