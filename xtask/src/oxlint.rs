//! Lints JavaScript and TypeScript, tests included. Files that are older than this check are exempt, also after a move.

use std::collections::BTreeSet;

use crate::run::{self, Failure};
use crate::steps::Verdict;
use crate::wasm;

/// The last commit without this check.
const EXEMPT: &str = "acf4c4a";
const SCRIPTS: [&str; 8] = ["*.js", "*.mjs", "*.cjs", "*.jsx", "*.ts", "*.mts", "*.cts", "*.tsx"];
const CHANGES: [&str; 3] = ["--find-renames", "--name-status", "--diff-filter=RD"];

pub(crate) fn oxlint() -> Result<Verdict, Failure> {
    if let Some(missing) = wasm::missing() {
        return Ok(Verdict::Skipped(missing));
    }
    let Ok(old) = run::output(&mut run::git(["ls-tree", "-r", "--name-only", EXEMPT])) else {
        return Err(Failure::new(format!("git lacks the commit {EXEMPT}: `git fetch --unshallow`")));
    };
    // Commit by commit, as git finds no move in one step once a file has changed much.
    let mut log = run::git(["log", "--reverse", "--topo-order", "--format=", &format!("{EXEMPT}..")]);
    let changes = run::output(log.args(CHANGES))? + &run::output(run::git(["diff", "HEAD"]).args(CHANGES))?;
    let exempt = follow(&old, &changes);
    let all = run::output(run::git(["ls-files", "--cached", "--others", "--exclude-standard"]).args(SCRIPTS))?;
    wasm::install(&wasm::package())?;
    let mut lint = wasm::node(&["crdt-wasm/npm/node_modules/oxlint/bin/oxlint", "--deny-warnings"]);
    run::run(lint.args(all.lines().filter(|file| !exempt.contains(file))).current_dir(run::root()))?;
    Ok(Verdict::Passed)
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
