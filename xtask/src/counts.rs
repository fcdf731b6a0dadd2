//! `cargo xtask counts`: counts the instructions of the basic operations in an optimised build, and holds them against
//! `xtask/counts/stored.txt`. `--write` stores them.
//!
//! The build of the tests would not do: it has assertions, and leaves out most of the optimiser.

use std::path::PathBuf;
use std::process::Command;

use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, Verdict, run_steps};
use crate::tools;

const STORED: &str = "xtask/counts/stored.txt";
const WRITE: &str = "`cargo xtask counts --write`";

/// How far a count may be from the stored one. Gains fail too, so that from any count that passes, a quarter more fails.
const TOLERANCE: f64 = 0.1;

/// glibc chooses its `memcpy` and the like by the processor. This leaves it those that every x86-64 has.
const PLAIN_PROCESSOR: &str =
    "glibc.cpu.hwcaps=-AVX512F,-AVX2,-AVX,-AVX_Fast_Unaligned_Load,-ERMS,-FSRM,-SSSE3,-SSE4_1,-SSE4_2";

/// Instructions for each piece of work, by the name of the operation.
struct Counts {
    /// The version of rustc, and its target.
    compiler: String,
    rows: Vec<(String, f64)>,
}

pub(crate) fn counts(arguments: &[String]) -> Outcome {
    match arguments {
        [] => run_steps("counts", &[Step::new("instruction counts", 240, check)]),
        [flag] if flag == "--write" => run::write(&run::root().join(STORED), &measure()?.to_text()),
        _ => Err(Failure::new("counts takes no argument but --write")),
    }
}

pub(crate) fn check() -> Result<Verdict, Failure> {
    if !run::succeeds(Command::new("valgrind").arg("--version")) {
        return Ok(Verdict::Skipped("no valgrind: install the package valgrind".into()));
    }
    let stored = Counts::parse(&run::read(&run::root().join(STORED))?);
    let stored = stored.ok_or_else(|| Failure::new(format!("{STORED} is damaged: {WRITE}")))?;
    if let Some(why) = stored.other_compiler(&compiler()?) {
        return Ok(Verdict::Skipped(why));
    }
    measure()?.judge(&stored)
}

/// Has a file for each operation, which `callgrind_annotate` reads.
fn profiles() -> PathBuf {
    run::target_dir().join("counts/profiles")
}

fn measure() -> Result<Counts, Failure> {
    // Compiles only what is used, which saves minutes. It also replaces flags of the user, such as `target-cpu=native`.
    let flags =
        [("CARGO_ENCODED_RUSTFLAGS", "-Zhint-mostly-unused"), ("RUSTC_BOOTSTRAP", "1"), ("CARGO_INCREMENTAL", "0")];
    let mut build = run::cargo_of_tool("counts", "build");
    run::run(build.arg("--release").envs(flags))?;
    let folder = profiles();
    std::fs::create_dir_all(&folder).map_err(|error| Failure::file(&folder, &error))?;
    let mut callgrind = Command::new("valgrind");
    callgrind.args(["--quiet", "--tool=callgrind", "--collect-atstart=no"]);
    callgrind.args(["--toggle-collect=*counted_call", "--dump-after=*counted_call"]);
    callgrind.arg(format!("--callgrind-out-file={}", folder.join("part").display()));
    callgrind.arg(run::target_dir().join("counts/release/counts")).env("GLIBC_TUNABLES", PLAIN_PROCESSOR);
    let mut rows = Vec::new();
    for (number, (name, pieces)) in (1..).zip(run::output(&mut callgrind)?.lines().filter_map(row)) {
        let part = folder.join(format!("part.{number}"));
        let total = run::read(&part)?.lines().rev().find_map(row).filter(|(_, total)| *total > 0.0);
        let (_, total) = total.ok_or_else(|| Failure::new(format!("callgrind counted nothing for {name}")))?;
        std::fs::rename(&part, folder.join(name.replace('/', "."))).map_err(|error| Failure::file(&part, &error))?;
        rows.push((name, total / pieces));
    }
    Ok(Counts { compiler: compiler()?, rows })
}

/// A patch release of the compiler keeps the counts.
fn compiler() -> Result<String, Failure> {
    let release = tools::about_rustc("release")?;
    let minor = release.rsplit_once('.').map_or(&*release, |(minor, _patch)| minor);
    Ok(format!("rustc {minor} for {}", tools::about_rustc("host")?))
}

/// A word and a number.
fn row(line: &str) -> Option<(String, f64)> {
    let (name, number) = line.split_once(' ')?;
    Some((name.to_owned(), number.trim().parse().ok()?))
}

impl Counts {
    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().filter(|line| !line.starts_with('#'));
        Some(Self { compiler: lines.next()?.to_owned(), rows: lines.map(row).collect::<Option<_>>()? })
    }

    fn to_text(&self) -> String {
        let rows = String::from_iter(self.rows.iter().map(|(name, count)| format!("{name:<36}{count:>9.1}\n")));
        format!("# Instructions for each operation or entry. Written by {WRITE}.\n{}\n{rows}", self.compiler)
    }

    fn get(&self, name: &str) -> Option<f64> {
        self.rows.iter().find(|row| row.0 == name).map(|row| row.1)
    }

    fn other_compiler(&self, here: &str) -> Option<String> {
        (self.compiler != here)
            .then(|| format!("the stored counts hold for {}, and this is {here}: {WRITE}", self.compiler))
    }

    fn differences(&self, stored: &Self) -> Vec<String> {
        let changed = self.rows.iter().filter_map(|(name, now)| {
            let Some(before) = stored.get(name) else { return Some(format!("{name} has no stored count")) };
            let change = now / before - 1.0;
            let told = format!("{name} takes {now:.1} instead of {before:.1} ({:+.0} %)", 100.0 * change);
            (!(-TOLERANCE..=TOLERANCE).contains(&change)).then_some(told)
        });
        let gone = stored.rows.iter().filter(|(name, _)| self.get(name).is_none());
        changed.chain(gone.map(|(name, _)| format!("{name} is no longer counted"))).collect()
    }

    fn judge(&self, stored: &Self) -> Result<Verdict, Failure> {
        let differences = self.differences(stored);
        differences.iter().for_each(|difference| println!("{difference}"));
        println!(
            "{} operations; `callgrind_annotate --threshold=100` reads their profiles in {}",
            self.rows.len(),
            profiles().display()
        );
        let Some(first) = differences.first() else { return Ok(Verdict::Passed) };
        Err(Failure::new(format!("{first}; {} in all differ. If that is meant: {WRITE}", differences.len())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(now: &str) -> Result<Verdict, String> {
        let [now, stored] = [now, "# note\nrustc 1\nedit  100.0"].map(|text| Counts::parse(text).unwrap());
        now.judge(&Counts::parse(&stored.to_text()).unwrap()).map_err(|failure| failure.to_string())
    }

    #[test]
    fn a_quarter_more_than_any_count_that_passes_fails() {
        let passes = |count: f64| judged(&format!("rustc 1\nedit {count}")) == Ok(Verdict::Passed);
        assert!(passes(95.0) && passes(105.0));
        assert!((1..200).map(f64::from).all(|count| !(passes(count) && passes(1.25 * count))));
    }

    #[test]
    fn a_new_or_missing_operation_fails() {
        assert!(judged("rustc 1\nedit 100\nmerge 5").unwrap_err().contains("merge has no stored count"));
        assert!(judged("rustc 1").unwrap_err().contains("edit is no longer counted"));
    }

    #[test]
    fn another_compiler_is_named() {
        let stored = Counts::parse("rustc 1\nedit 100").unwrap();
        assert_eq!(stored.other_compiler("rustc 1"), None);
        assert!(stored.other_compiler("rustc 2").unwrap().contains("for rustc 1, and this is rustc 2"));
    }
}
