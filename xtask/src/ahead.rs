//! Runs steps before their turn, on the processor time that the others leave while they wait for servers and browsers.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use crate::run::{self, Failure, Outcome};
use crate::steps::{Step, Verdict};

/// `cargo xtask test --ahead NAME` is how such a step gets a process of its own.
pub(crate) const FLAG: &str = "--ahead";

/// In the output of that process, what follows these is the reason.
const SKIPPED: &str = "\nxtask skipped: ";
const FAILED: &str = "\nxtask: ";

/// How that process ended.
struct Report {
    succeeded: bool,
    output: String,
    took: Duration,
}

/// Starts the steps that may run ahead, one after the other and at the lowest priority. At its turn, each of them only waits
/// for its result and prints it. Does nothing on a system without `nice`.
pub(crate) fn start(steps: &mut [Step]) {
    let can_yield = run::succeeds(Command::new("nice").args(["-n", "19", "true"]));
    let Some(xtask) = run::xtask().filter(|_| can_yield) else { return };
    let mut queue = Vec::new();
    for step in steps.iter_mut().filter(|step| step.may_run_ahead) {
        let (sender, report) = mpsc::channel();
        queue.push((step.name, sender));
        step.check = Box::new(move || verdict(&report));
    }
    std::thread::spawn(move || {
        for (name, sender) in queue {
            let _ = sender.send(run_apart(xtask, name).map_err(|error| Failure::file(&log(), &error)));
        }
    });
}

/// What the process of a step does.
pub(crate) fn perform(step: &Step) -> Outcome {
    if let Verdict::Skipped(missing) = (step.check)()? {
        print!("{SKIPPED}{missing}");
    }
    Ok(())
}

fn log() -> PathBuf {
    run::target_dir().join("ahead.log")
}

fn run_apart(xtask: &Path, name: &str) -> std::io::Result<Report> {
    let (start, file) = (Instant::now(), File::create(log())?);
    let mut command = Command::new("nice");
    command.args(["-n", "19"]).arg(xtask).args(["test", FLAG, name]);
    let status = command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file).status()?;
    let output = String::from_utf8_lossy(&std::fs::read(log())?).into_owned();
    Ok(Report { succeeded: status.success(), output, took: start.elapsed() })
}

fn verdict(report: &Receiver<Result<Report, Failure>>) -> Result<Verdict, Failure> {
    let Report { succeeded, output, took } = report.recv().expect("each step reports once")?;
    println!("{output}");
    let reason = |mark| output.rsplit_once(mark).map(|(_, reason)| reason.trim_end().to_owned());
    if !succeeded {
        return Err(Failure::new(reason(FAILED).unwrap_or_else(|| "see its output above".to_owned())));
    }
    Ok(reason(SKIPPED).map_or_else(|| Verdict::PassedAhead(took), Verdict::Skipped))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_that_ran_ahead_keeps_its_verdict() {
        let of = |succeeded, output: &str| {
            let (sender, report) = mpsc::channel();
            sender.send(Ok(Report { succeeded, output: output.to_owned(), took: Duration::ZERO })).unwrap();
            verdict(&report).map_err(|failure| failure.to_string())
        };
        assert_eq!(of(true, "$ cargo\n"), Ok(Verdict::PassedAhead(Duration::ZERO)));
        assert_eq!(of(true, "\nxtask skipped: no Node"), Ok(Verdict::Skipped("no Node".into())));
        assert_eq!(of(false, "$ cargo\nxtask: cargo failed\n"), Err("cargo failed".into()));
        assert!(of(false, "").is_err());
    }
}
