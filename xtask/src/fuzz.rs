//! `cargo xtask fuzz [target] [--seconds N]`: libFuzzer on the targets in
//! `fuzz/fuzz_targets`, starting from the committed seeds. What it learns stays in
//! `fuzz/corpus`, outside version control.

use crate::run::{self, Failure, Outcome};
use crate::steps::{Checked, Verdict, passed};
use crate::tools;
use std::process::Command;
use std::time::{Duration, Instant};

/// The folder of the package that links libFuzzer, outside the workspace. cargo-fuzz looks for it under this name.
pub(crate) const PACKAGE: &str = "fuzz";

const SECONDS: u64 = 60;

pub(crate) fn fuzz(arguments: &[String]) -> Outcome {
    let (wanted, mut targets) = (Wanted::parse(arguments)?, targets()?);
    if let Some(name) = wanted.target {
        if !targets.contains(&name) {
            return Err(Failure::new(format!("there is no fuzz target {name:?}; there are: {}", targets.join(", "))));
        }
        targets = vec![name];
    }
    // With the seed 0, libFuzzer draws one.
    targets.iter().try_for_each(|name| run_target(name, wanted.seconds, 0))
}

pub(crate) fn build() -> Checked {
    match cargo_fuzz("build") {
        Ok(mut command) => passed(run::run(&mut command)),
        Err(missing) => Ok(Verdict::Skipped(missing.to_string())),
    }
}

/// Fuzzes each target for an equal part of the time.
pub(crate) fn within(time: Duration, seed: u64) -> Checked {
    let (targets, start, mut fuzzed) = (targets()?, Instant::now(), 0);
    for (name, left) in targets.iter().zip((1..=targets.len() as u64).rev()) {
        // Loading the corpus and the last input take time of their own.
        let seconds =
            (time.saturating_sub(start.elapsed()).as_secs().saturating_sub(10) / left).saturating_sub(1).max(1);
        run_target(name, seconds, seed)?;
        fuzzed += seconds;
    }
    Ok(Verdict::Covered(format!("{} targets for {fuzzed} s in all, seed {seed}", targets.len())))
}

fn run_target(name: &str, seconds: u64, seed: u64) -> Outcome {
    let corpus = run::root().join("fuzz/corpus").join(name);
    std::fs::create_dir_all(&corpus).map_err(|error| Failure::file(&corpus, &error))?;
    let mut command = cargo_fuzz("run")?;
    // The first folder receives what is found, the second is only read.
    command.arg(name).arg(corpus).arg(format!("fuzz/seeds/{name}")).arg("--");
    command.args([format!("-max_total_time={seconds}"), format!("-seed={seed}")]);
    run::run(command.args([
        "-max_len=4096",
        "-rss_limit_mb=1024",
        "-timeout=120",
        "-print_final_stats=1",
        "-verbosity=0",
    ]))
}

fn cargo_fuzz(verb: &str) -> Result<Command, Failure> {
    let path = tools::CARGO_FUZZ.path().map_err(|_| Failure::new(tools::CARGO_FUZZ.missing()))?;
    // The libraries forbid unsafe code. Without a sanitizer, it tries more inputs, and needs no nightly toolchain.
    let mut command = run::cargo(["fuzz", verb, "--sanitizer=none"]);
    command.env("PATH", path);
    Ok(command)
}

/// The targets by name, in order: one per file, each with its seeds.
fn targets() -> Result<Vec<String>, Failure> {
    let sources = run::root().join(PACKAGE).join("fuzz_targets");
    let entries = std::fs::read_dir(&sources).map_err(|error| Failure::file(&sources, &error))?;
    let mut names: Vec<String> = entries
        .filter_map(|entry| {
            let path = entry.ok()?.path();
            let is_source = path.extension()? == "rs";
            is_source.then(|| path.file_stem().map(|name| name.to_string_lossy().into()))?
        })
        .collect();
    names.sort();
    if names.is_empty() {
        return Err(Failure::new("there is no fuzz target yet"));
    }
    Ok(names)
}

#[derive(Debug, PartialEq)]
struct Wanted {
    target: Option<String>,
    seconds: u64,
}

impl Wanted {
    fn parse(arguments: &[String]) -> Result<Self, Failure> {
        let mut wanted = Self { target: None, seconds: SECONDS };
        let mut rest = arguments.iter();
        while let Some(argument) = rest.next() {
            match argument.as_str() {
                "--seconds" => wanted.seconds = number(argument, rest.next())?,
                name if wanted.target.is_none() && !name.starts_with('-') => {
                    wanted.target = Some(name.to_owned());
                }
                unknown => {
                    return Err(Failure::new(format!("fuzz does not know {unknown:?}")));
                }
            }
        }
        Ok(wanted)
    }
}

/// The whole number, at least one, that must follow `option`.
pub(crate) fn number(option: &str, value: Option<&String>) -> Result<u64, Failure> {
    value
        .and_then(|value| value.parse().ok())
        .filter(|&number| number > 0)
        .ok_or_else(|| Failure::new(format!("{option} needs a whole number, at least 1")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Wanted, Failure> {
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        Wanted::parse(&words)
    }

    #[test]
    fn target_and_seconds_come_in_any_order() {
        let expected = Wanted { target: Some("decode".into()), seconds: 5 };
        assert_eq!(parse("decode --seconds 5").unwrap(), expected);
        assert_eq!(parse("--seconds 5 decode").unwrap(), expected);
        assert_eq!(parse("").unwrap(), Wanted { target: None, seconds: SECONDS });
    }

    #[test]
    fn what_is_not_understood_is_refused() {
        for line in ["--seconds", "--seconds x", "--seconds 0", "a b", "--fast"] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
