//! The README's figures: the first table of the stored run of the journeys, with all its rows.
//! `cargo xtask bench journeys` writes them, `cargo xtask test` compares, so the README can't claim what was not measured.

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;

const RESULTS: &str = "benches/results/journeys.md";
const README: &str = "README.md";
const BEGIN: &str = "<!-- figures: written by `cargo xtask bench`, compared by `cargo xtask test` -->\n";
const END: &str = "<!-- end of figures -->\n";

/// Puts the figures of the newest run into the README.
pub(crate) fn write() -> Outcome {
    let path = run::root().join(README);
    let text = run::read(&path)?;
    let current = with_table(&text, &newest_table()?)?;
    if current == text {
        return Ok(());
    }
    run::write(&path, &current)?;
    println!("{README} has the new figures");
    Ok(())
}

/// Whether the README shows the figures of the newest run.
pub(crate) fn compare() -> Result<Verdict, Failure> {
    let text = run::read(&run::root().join(README))?;
    if with_table(&text, &newest_table()?)? == text {
        return Ok(Verdict::Passed);
    }
    Err(Failure::new(format!(
        "{README} does not show the figures of the newest run in {RESULTS}: `cargo xtask bench --readme` writes them"
    )))
}

fn newest_table() -> Result<String, Failure> {
    table(&run::read(&run::root().join(RESULTS))?)
}

fn table(results: &str) -> Result<String, Failure> {
    let table = results.split("\n\n").find(|block| block.starts_with('|'));
    let table = table.ok_or_else(|| Failure::new(format!("{RESULTS} has no table")))?;
    Ok(format!(
        "{table}\n\nIn Chromium, from one run. [The whole result]({RESULTS}) has Node, the hardware and the method.\n"
    ))
}

/// The README with this table between its two marks.
fn with_table(readme: &str, table: &str) -> Result<String, Failure> {
    let (before, rest) = readme.split_once(BEGIN).ok_or_else(|| Failure::new(format!("{README} has no {BEGIN}")))?;
    let (_, after) = rest.split_once(END).ok_or_else(|| Failure::new(format!("{README} has no {END}")))?;
    Ok(format!("{before}{BEGIN}{table}{END}{after}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_table_is_shown_with_its_lost_rows() {
        let shown = table("# Journeys\n\n| a | met |\n| b | missed |\n\n| c |\n").unwrap();
        assert!(shown.starts_with("| a | met |\n| b | missed |\n\nIn Chromium"), "{shown}");
        assert!(table("# Journeys\n").is_err());
    }

    #[test]
    fn only_what_lies_between_the_marks_is_replaced() {
        let readme = format!("before\n{BEGIN}old\n{END}after\n");
        assert_eq!(with_table(&readme, "new\n").unwrap(), format!("before\n{BEGIN}new\n{END}after\n"));
        assert!(with_table("no marks", "new\n").is_err());
    }
}
