//! Lints JavaScript and TypeScript, and formats TypeScript. Files that are older than a check are exempt from it, also
//! after a move.

use std::collections::BTreeSet;

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;
use crate::wasm;

/// The last commits without each check.
const UNLINTED: &str = "acf4c4a";
const UNFORMATTED: &str = "874a5deb";

const JAVASCRIPT: [&str; 4] = ["*.js", "*.mjs", "*.cjs", "*.jsx"];
const TYPESCRIPT: [&str; 4] = ["*.ts", "*.mts", "*.cts", "*.tsx"];
const CHANGES: [&str; 3] = ["--find-renames", "--name-status", "--diff-filter=RD"];

pub(crate) fn oxlint() -> Result<Verdict, Failure> {
    run_on_newer("oxlint", "--deny-warnings", UNLINTED, &[JAVASCRIPT, TYPESCRIPT].concat())
}

pub(crate) fn oxfmt() -> Result<Verdict, Failure> {
    run_on_newer("oxfmt", "--check", UNFORMATTED, &TYPESCRIPT)
}

/// `cargo xtask format`: writes what [`oxfmt`] checks.
pub(crate) fn format(arguments: &[String]) -> Outcome {
    if !arguments.is_empty() {
        return Err(Failure::new("format takes no arguments"));
    }
    match run_on_newer("oxfmt", "--write", UNFORMATTED, &TYPESCRIPT)? {
        Verdict::Skipped(missing) => Err(Failure::new(missing)),
        _ => Ok(()),
    }
}

fn run_on_newer(tool: &str, option: &str, commit: &str, patterns: &[&str]) -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let files = newer_than(commit, patterns)?;
    // Without names, a tool takes all files.
    if !files.is_empty() {
        wasm::install(&wasm::package())?;
        let mut command = wasm::node(&[&format!("crdt-wasm/npm/node_modules/{tool}/bin/{tool}"), option]);
        run::run(command.args(files).current_dir(run::root()))?;
    }
    Ok(Verdict::Passed)
}

fn newer_than(commit: &str, patterns: &[&str]) -> Result<Vec<String>, Failure> {
    let Ok(old) = run::output(&mut run::git(["ls-tree", "-r", "--name-only", commit])) else {
        return Err(Failure::new(format!("git lacks the commit {commit}: `git fetch --unshallow`")));
    };
    // Commit by commit, as git finds no move in one step once a file has changed much.
    let mut log = run::git(["log", "--reverse", "--topo-order", "--format=", &format!("{commit}..")]);
    let changes = run::output(log.args(CHANGES))? + &run::output(run::git(["diff", "HEAD"]).args(CHANGES))?;
    let exempt = follow(&old, &changes);
    let all = run::output(run::git(["ls-files", "--cached", "--others", "--exclude-standard"]).args(patterns))?;
    Ok(all.lines().filter(|file| !exempt.contains(file) && run::root().join(file).exists()).map(String::from).collect())
}

/// The names that these files have after the moves and deletions that git has listed.
fn follow<'a>(files: &'a str, changes: &'a str) -> BTreeSet<&'a str> {
    let mut files: BTreeSet<&str> = files.lines().collect();
    for change in changes.lines() {
        let mut names = change.split('\t').skip(1);
        if names.next().is_some_and(|from| files.remove(from)) {
            files.extend(names.next());
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_old_file_stays_exempt_after_a_move() {
        let changes = "R100\ta.ts\tx/a.ts\nR090\tx/a.ts\ty/a.ts\nR100\tnew.ts\tx/new.ts\nD\tb.ts\n";
        assert_eq!(follow("a.ts\nb.ts\nc.ts\n", changes), BTreeSet::from(["c.ts", "y/a.ts"]));
    }
}
