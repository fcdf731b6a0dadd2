//! The times of single tests, in Rust and in JavaScript. Each test adds one line `SECONDS<TAB>PROGRAM: NAME` to the file that
//! `TEST_TIMES` names.

use std::io::Write as _;
use std::path::PathBuf;
use std::sync::OnceLock;

use crate::run::{self, Failure, Outcome};

const SHOWN: usize = 20;

/// Set if this run records times.
static FILE: OnceLock<PathBuf> = OnceLock::new();

fn folder() -> PathBuf {
    run::target_dir().join("times")
}

/// Starts an empty record for a command. Call it before any thread is started.
pub(crate) fn start(command: &str) -> Outcome {
    let file = FILE.get_or_init(|| folder().join(format!("{command}.tsv")));
    crate::setup::set("TEST_TIMES", file.into());
    run::write(file, "")
}

pub(crate) fn add(test: &str, seconds: f64) -> Outcome {
    let Some(path) = FILE.get() else { return Ok(()) };
    let file = std::fs::File::options().append(true).open(path);
    let line = format!("{seconds:.3}\t{test}\n");
    file.and_then(|mut file| file.write_all(line.as_bytes())).map_err(|error| Failure::file(path, &error))
}

pub(crate) fn print_slowest() {
    let Some(path) = FILE.get() else { return };
    let record = run::read(path).unwrap_or_default();
    let slowest = slowest(&record);
    if !slowest.is_empty() {
        println!("\nthe slowest tests (all are in {}):", path.display());
        slowest.iter().for_each(|(seconds, test)| println!("{seconds:>8.1} s  {test}"));
    }
}

fn slowest(record: &str) -> Vec<(f64, &str)> {
    let lines = record.lines().filter_map(|line| line.split_once('\t'));
    let mut all = Vec::from_iter(lines.filter_map(|(seconds, test)| Some((seconds.parse::<f64>().ok()?, test))));
    all.sort_by(|a, b| b.0.total_cmp(&a.0));
    all.truncate(SHOWN);
    all
}

/// The commit that is checked out, unless a file differs from it.
pub(crate) fn clean_commit() -> Option<String> {
    let is_clean = run::output(&mut run::git(["status", "--porcelain"])).ok()?.is_empty();
    Some(run::output(&mut run::git(["rev-parse", "HEAD"])).ok().filter(|_| is_clean)?.trim().to_owned())
}

/// Keeps the record of a run in which all tests passed at this commit.
pub(crate) fn keep_as_passed(command: &str, commit: &str) -> Outcome {
    let Some(path) = FILE.get() else { return Ok(()) };
    run::write(&folder().join(format!("{command}.passed")), &format!("{commit}\n{}", run::read(path)?))
}

/// The tests that have passed in `test` or `ship` with today's sources, as `PROGRAM: NAME`.
pub(crate) fn passed() -> Vec<String> {
    let Some(commit) = clean_commit() else { return Vec::new() };
    let records = ["test.passed", "ship.passed"].map(|name| run::read(&folder().join(name)).unwrap_or_default());
    let lines = records.iter().filter_map(|record| record.strip_prefix(&commit)).flat_map(str::lines);
    lines.filter_map(|line| Some(line.split_once('\t')?.1.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_twenty_slowest_are_sorted_by_number() {
        let record = String::from_iter((1..=100).map(|seconds| format!("{seconds}.5\ta: b {seconds}\n")));
        let slowest = slowest(&record);
        assert_eq!((slowest.len(), slowest[0], slowest[19]), (20, (100.5, "a: b 100"), (81.5, "a: b 81")));
    }
}
