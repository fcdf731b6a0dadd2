//! A copy of the workspace with switches for faults, and its tests.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use super::fault::{Fault, NamedTest};
use super::outcome::{Color, color_in_node, color_of};
use super::switch;
use crate::artifacts::Artifacts;
use crate::run::{self, Failure};
use crate::{deadline, programs, wasm};

/// A test that takes longer with its fault is killed, and the fault counts as broken. Some faults make a test wait in vain, and
/// tests give up after a minute or more.
const WITH_FAULT_MAX: Duration = Duration::from_secs(150);

/// Without a fault, a test runs all of its cases.
const WITHOUT_FAULT_MAX: Duration = Duration::from_mins(5);

pub(super) struct Tree {
    artifacts: Artifacts,
}

fn folder(name: &str) -> PathBuf {
    run::target_dir().join("mutants").join(name)
}

impl Tree {
    /// Copies the sources, puts in the switches, and builds the tests of these faults with the profile of all tests.
    pub(super) fn build(faults: &[&Fault]) -> Result<Self, Failure> {
        let tree = folder("tree");
        if tree.exists() {
            std::fs::remove_dir_all(&tree).map_err(|error| Failure::file(&tree, &error))?;
        }
        run::copy_sources(&run::root(), &tree)?;
        for file in BTreeSet::from_iter(faults.iter().map(|fault| &fault.file)) {
            let own = Vec::from_iter(faults.iter().copied().filter(|fault| fault.file == *file));
            run::write(&tree.join(file), &switch::with_switches(&run::read(&tree.join(file))?, &own)?)?;
        }
        let mut command = programs::cargo(&["test", "--no-run"]);
        command.args(BTreeSet::from_iter(faults.iter().map(|fault| selection(&fault.test))));
        // Two copies of a tree must not share a build folder.
        command.env("CARGO_TARGET_DIR", folder("target")).current_dir(&tree);
        println!("This compiles all faults at once. A run of the whole list takes about 25 minutes of processor time.");
        run::run(&mut command)?;
        Ok(Self { artifacts: Artifacts::of(&mut command)? })
    }

    /// Runs one test, with the switch of a fault on or with none. Its output stays in a file.
    pub(super) fn run(&self, test: &NamedTest, fault: Option<&str>) -> Result<Color, Failure> {
        let name = fault.map_or_else(|| test.to_string(), String::from);
        let log = folder("logs").join(format!("{:.200}.log", name.replace(|c: char| !c.is_ascii_alphanumeric(), "-")));
        run::write(&log, "")?;
        let file = std::fs::File::create(&log).map_err(|error| Failure::file(&log, &error))?;
        let mut command = self.command(test)?;
        command.env(switch::VARIABLE, fault.unwrap_or_default()).stdout(file).stderr(std::process::Stdio::null());
        let limit = if fault.is_some() { WITH_FAULT_MAX } else { WITHOUT_FAULT_MAX };
        deadline::within(limit, || run::finish(&mut command))?;
        let color = if test.is_in_node() { color_in_node } else { color_of };
        color(&run::read(&log)?, &test.name)
            .ok_or_else(|| Failure::new(format!("{test} has no verdict in {}", log.display())))
    }

    fn command(&self, test: &NamedTest) -> Result<Command, Failure> {
        if test.is_in_node() {
            let mut node = wasm::node(&["--test", "--test-reporter=tap", "--test-name-pattern"]);
            node.arg(&test.name).arg(format!("test/{}", test.target));
            node.env("RELAY", folder("target/debug/crdt-relay")).env("SHORT", "1");
            return Ok(node);
        }
        let program = self.artifacts.test_program(&test.program());
        let mut command = Command::new(program.ok_or_else(|| Failure::new(format!("{test} was not built")))?.file);
        let package = folder("tree").join(&test.package);
        command.args(["--exact", &test.name, "--include-ignored"]).envs(programs::ALL_CASES);
        command.current_dir(&package).env("CARGO_MANIFEST_DIR", package);
        Ok(command)
    }
}

/// The option of cargo that builds a test's program, or for a test in Node the relay.
fn selection(test: &NamedTest) -> String {
    // Cargo builds the relay for each program in `tests/`, and this one is small.
    let target = if test.is_in_node() { "wire" } else { &*test.target };
    if target == "lib" { "--lib".into() } else { format!("--test={target}") }
}
