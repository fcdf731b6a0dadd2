//! A copy of the workspace in which faults may be put, and its tests.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use super::fault::NamedTest;
use super::outcome::{Color, color_in_node, color_of, executable};
use super::switch;
use crate::run::{self, Failure};
use crate::{wasm, watchdog};

/// A fault that makes its test run for ever is stopped here, and counts as broken. A few tests take minutes, as they are not
/// optimised and share the cores.
const TEST_SECONDS_MAX: u64 = 1_800;

/// It has a build folder of its own: two copies of a tree must not share one.
pub(super) struct Tree {
    pub(super) folder: PathBuf,
    target: PathBuf,
}

impl Tree {
    pub(super) fn copy(root: &Path, scratch: &Path) -> Result<Self, Failure> {
        let tree = Self { folder: scratch.join("tree"), target: scratch.join("target") };
        if tree.folder.exists() {
            std::fs::remove_dir_all(&tree.folder).map_err(|error| Failure::file(&tree.folder, &error))?;
        }
        run::copy_sources(root, &tree.folder)?;
        Ok(tree)
    }

    /// Builds the test's program, or for a test in Node the relay. An error means that the code does not compile.
    pub(super) fn build(&self, test: &NamedTest) -> Result<PathBuf, Failure> {
        // Cargo builds the relay for each program in `tests/`, and this one is small.
        let (package, target) = if test.is_in_node() { ("crdt-sync", "wire") } else { (&*test.package, &*test.target) };
        let mut command =
            run::cargo(["test", "--locked", "--all-features", "--no-run", "--color=never", "--message-format=short"]);
        command.arg(if target == "lib" { "--lib".to_owned() } else { format!("--test={target}") });
        // Most tests run for a moment, so the optimiser would take more time than it saves.
        command.envs([("CARGO_PROFILE_TEST_OPT_LEVEL", "0"), ("CARGO_INCREMENTAL", "1")]);
        command.current_dir(self.folder.join(package)).env("CARGO_TARGET_DIR", &self.target).stdin(Stdio::null());
        let output = command.output().map_err(|error| run::could_not_start(&command, &error))?;
        let said = String::from_utf8_lossy(&output.stderr);
        if !output.status.success() {
            let errors =
                Vec::from_iter(said.lines().filter(|line| line.starts_with("error") || line.contains(": error")));
            return Err(Failure::new(format!("does not compile:\n{}", errors.join("\n"))));
        }
        if test.is_in_node() {
            return Ok(self.target.join("debug/crdt-relay"));
        }
        let program = executable(&said).ok_or_else(|| Failure::new("cargo did not name the test program"))?;
        Ok(self.folder.join(package).join(program))
    }

    /// Runs one test, with the switch of this fault on. Its output stays in a file.
    pub(super) fn run(&self, built: &Path, test: &NamedTest, fault: &str) -> Result<Color, Failure> {
        let name = if fault.is_empty() { &test.name } else { fault };
        let log =
            self.target.join(format!("{:.200}.log", name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-")));
        let file = std::fs::File::create(&log).map_err(|error| Failure::file(&log, &error))?;
        let mut command = self.command(built, test);
        command.env(switch::VARIABLE, fault).stdin(Stdio::null()).stdout(file).stderr(Stdio::null());
        let mut child = command.spawn().map_err(|error| run::could_not_start(&command, &error))?;
        let deadline = Instant::now() + Duration::from_secs(TEST_SECONDS_MAX);
        while matches!(child.try_wait(), Ok(None)) {
            if Instant::now() > deadline {
                watchdog::kill_tree(&child.id().to_string());
                let _ = child.wait();
                return Err(Failure::new(format!("{test} did not end within {TEST_SECONDS_MAX} s")));
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        let color = if test.is_in_node() { color_in_node } else { color_of };
        color(&run::read(&log)?, &test.name)
            .ok_or_else(|| Failure::new(format!("{test} has no verdict in {}", log.display())))
    }

    fn command(&self, built: &Path, test: &NamedTest) -> Command {
        if test.is_in_node() {
            let mut node =
                wasm::node(&["--experimental-websocket", "--test", "--test-reporter=tap", "--test-name-pattern"]);
            node.arg(&test.name).arg(format!("test/{}", test.target)).env("RELAY", built).env("SHORT", "1");
            return node;
        }
        let (mut program, package) = (Command::new(built), self.folder.join(&test.package));
        program
            .args(["--exact", &test.name, "--include-ignored"])
            .current_dir(&package)
            .env("CARGO_MANIFEST_DIR", package);
        program.envs(crate::test::COUNTS);
        program
    }
}
