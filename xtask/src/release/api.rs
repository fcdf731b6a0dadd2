//! Holds the Rust API against that of each release, which `xtask/api/releases` keeps as one fact a line.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;

/// Fails if a line of a release is gone, unless `RELEASE.changed.txt` of that release or a later one lists it with its reason.
/// A line with `+` there is what has replaced one, and must not go either.
pub(crate) fn check() -> Result<Verdict, Failure> {
    let today = run::output(&mut lister(&run::root())?)?;
    let (mut breaks, mut changed) = (Vec::new(), String::new());
    for release in super::releases()?.into_iter().rev() {
        let released = run::read(&file(&release, "txt"))?;
        changed += &run::read(&file(&release, "changed.txt")).unwrap_or_default();
        println!("{release}: {} lines", released.lines().count());
        breaks.extend(gone(&released, &today, &changed).iter().map(|line| format!("{release}: {line}")));
    }
    if breaks.is_empty() {
        return Ok(Verdict::Passed);
    }
    Err(Failure::new(format!("programs rely on these, which no longer hold:\n    {}", breaks.join("\n    "))))
}

pub(super) fn record(checkout: &Path, release: &str) -> Outcome {
    run::write(&file(release, "txt"), &run::output(lister(checkout)?.env_remove("CARGO_TARGET_DIR"))?)
}

fn gone<'a>(released: &'a str, today: &str, changed: &'a str) -> Vec<&'a str> {
    let kept: BTreeSet<&str> = today.lines().chain(changed.lines()).collect();
    let replacements = changed.lines().filter_map(|line| line.strip_prefix("+ "));
    released.lines().chain(replacements).filter(|line| !kept.contains(line)).collect()
}

fn file(release: &str, extension: &str) -> PathBuf {
    run::root().join(format!("xtask/api/releases/{release}.{extension}"))
}

/// The program that prints the API of a checkout.
fn lister(checkout: &Path) -> Result<Command, Failure> {
    run::run(&mut run::cargo_of_tool("api", "build"))?;
    let mut command = Command::new(run::target_dir().join("api/debug/api"));
    run::forget_xtask(command.current_dir(checkout));
    Ok(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_line_that_is_gone_without_a_reason_is_a_break() {
        assert_eq!(gone("fn a()\nfn b()\nfn c()", "fn a()\nfn b(u8)\nfn d()", "# why\nfn c()"), ["fn b()"]);
        assert_eq!(gone("fn c()", "", "fn c()\n+ fn c<T>()"), ["fn c<T>()"]);
    }
}
