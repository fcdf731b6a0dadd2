//! `cargo xtask quick`: what to run after each edit. It formats, lints, and runs the fastest tests of the crates
//! that differ from the last commit, or that the last commit touched. Those of the relay and of the disk are not among them.
//! With a word, it runs the Rust tests whose names contain it, with all their cases, and also if they are ignored.

use crate::nextest::{Profile, Tests};
use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, passed, run_steps};
use crate::{lints, setup};

/// The packages by their folders, and which of their tests say much in a short time: the targets to build, and the program to run.
/// They come from the build of `test`.
const PACKAGES: [(&str, &str, &str); 5] = [
    ("crdt-core", "--lib", "crdt-core"),
    ("crdt-sync", "--test=situations", "crdt-sync::situations"),
    ("crdt-wasm", "--lib", "crdt-wasm"),
    ("examples", "--lib", "crdt-examples"),
    ("xtask", "--bin=xtask", "xtask::bin/xtask"),
];

pub(crate) fn quick(arguments: &[String]) -> Outcome {
    setup::build_once();
    setup::tool(&crate::tools::NEXTEST)?;
    match arguments {
        [] => changed_crates(),
        [word] => Tests::named(Profile::Ship, "all()", &[word]).verbose().run(),
        _ => Err(Failure::new("quick takes at most one argument, a word from the names of tests")),
    }
}

fn changed_crates() -> Outcome {
    let mut files = run::output(&mut run::git(["status", "--porcelain", "--no-renames"]))?;
    if files.is_empty() {
        files = run::output(&mut run::git(["show", "--name-status", "--no-renames", "--format="]))?;
    }
    let mut steps = vec![Step::new("format", 15, || passed(run::run(&mut run::cargo(["fmt", "--all"]))))];
    for (folder, targets, program) in PACKAGES.into_iter().filter(|(folder, ..)| touches(&files, folder)) {
        let tests = move || Tests::quick_ones(program).args([targets]).run();
        steps.push(Step::new(folder, 300, move || passed(tests())));
    }
    if steps.len() > 1 {
        steps.insert(1, Step::new("lints", 240, || passed(lints::workspace())));
    }
    run_steps("quick", &steps)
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
