//! `cargo xtask quick`: what to run after each edit. It formats, lints, and runs the fastest tests of the crates
//! that differ from the last commit, or that the last commit touched. Those of the relay and of the disk are not among them.

use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps};

/// The packages by their folders, and which of their tests say much in a short time.
const PACKAGES: [(&str, &str, &[&str]); 5] = [
    ("crdt-core", "crdt-core", &["--lib"]),
    ("crdt-sync", "crdt-sync", &["--test", "situations"]),
    ("crdt-wasm", "crdt-wasm", &["--lib"]),
    ("examples", "crdt-examples", &["--lib"]),
    ("xtask", "xtask", &[]),
];

pub(crate) fn quick(arguments: &[String]) -> Outcome {
    if !arguments.is_empty() {
        return Err(Failure::new("quick takes no arguments"));
    }
    let mut files = run::output(&mut run::git(["status", "--porcelain", "--no-renames"]))?;
    if files.is_empty() {
        files = run::output(&mut run::git(["show", "--name-status", "--no-renames", "--format="]))?;
    }
    let mut steps = vec![Step::new("format", || {
        run::run(&mut run::cargo(["fmt", "--all"]))?;
        Ok(Verdict::Passed)
    })];
    for (folder, package, tests) in PACKAGES {
        if touches(&files, folder) {
            steps.push(Step::new(folder, move || check(package, tests)));
        }
    }
    run_steps("quick", &steps)
}

fn check(package: &str, tests: &[&str]) -> Result<Verdict, Failure> {
    let mut lints = run::cargo(["clippy", "--package", package, "--all-features", "--all-targets"]);
    run::run(lints.args(["--", "-Dwarnings"]))?;
    run::run_tests(run::cargo(["test", "--package", package, "--all-features"]).args(tests))?;
    Ok(Verdict::Passed)
}

/// Whether a line of git, a few letters and a path, names something in the folder.
fn touches(files: &str, folder: &str) -> bool {
    files
        .lines()
        .filter_map(|line| line.split_whitespace().last())
        .any(|path| path.trim_matches('"').strip_prefix(folder).is_some_and(|rest| rest.starts_with('/')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_file_names_its_crate() {
        let files = " M crdt-core/src/lib.rs\n?? examples/src/new.rs\nA\txtask.md\n";
        let touched: Vec<_> =
            PACKAGES.map(|(folder, ..)| folder).into_iter().filter(|folder| touches(files, folder)).collect();
        assert_eq!(touched, ["crdt-core", "examples"]);
    }
}
