//! The README's figures: the headline rows of the first table in the stored run of the journeys.
//! `cargo xtask bench journeys` writes them, `cargo xtask test` compares, so the README can't claim what was not measured.

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;

const RESULTS: &str = "benches/results/journeys.md";
const README: &str = "README.md";
const BEGIN: &str = "<!-- figures: written by `cargo xtask bench`, compared by `cargo xtask test` -->\n";
const END: &str = "<!-- end of figures -->\n";

/// How the rows for the README begin. They are named here, so that a row is shown whether it was won or lost.
const HEADLINES: [&str; 12] = [
    "a keystroke",
    "its bytes, ours",
    "its bytes, if each delta",
    "a keystroke with stores",
    "fill a list",
    "fill a board",
    "the same fill",
    "drag 200",
    "the same drag",
    "load and read the cards",
    "load and read 10 MB",
    "cold page to first edit",
];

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
    table(&run::read(&run::root().join(RESULTS))?, &HEADLINES)
}

/// The head of the first table, and the first row that begins with each headline.
fn table(results: &str, headlines: &[&str]) -> Result<String, Failure> {
    let table = results.split("\n\n").find(|block| block.starts_with('|')).unwrap_or_default();
    let rows: Vec<Vec<&str>> = table.lines().map(cells).collect();
    let [head, rule, body @ ..] = rows.as_slice() else {
        return Err(Failure::new(format!("{RESULTS} has no table")));
    };
    let line = |row: &[&str]| format!("| {} |\n", row.join(" | "));
    let mut shown = vec![line(head), line(rule)];
    for headline in headlines {
        let row = body.iter().find(|row| row.first().is_some_and(|words| words.starts_with(headline)));
        let row = row.ok_or_else(|| Failure::new(format!("{RESULTS} has no row that begins with {headline:?}")))?;
        shown.push(line(row));
    }
    let shown = shown.concat();
    Ok(format!(
        "{shown}\nIn Chromium, from one run. [The whole result]({RESULTS}) has more rows, the hardware and the method.\n"
    ))
}

fn cells(row: &str) -> Vec<&str> {
    row.trim_matches('|').split('|').map(str::trim).collect()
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

    const RUN: &str = "# Journeys\n\n| journey | ours |\n|---|--:|\n\
        | type | 1 |\n| sort | 2 |\n| load a text | 3 |\n| load it again | 4 |\n\n\
        | journey | ours |\n|---|---|\n| save | 5 |\n";

    #[test]
    fn the_headlines_are_shown_won_or_lost() {
        let shown = table(RUN, &["type", "load"]).unwrap();
        let expected = "| journey | ours |\n| --- | --: |\n| type | 1 |\n| load a text | 3 |\n\nIn Chromium";
        assert!(shown.starts_with(expected), "{shown}");
    }

    #[test]
    fn a_headline_that_the_first_table_lacks_is_an_error() {
        assert!(table(RUN, &["save"]).is_err());
        assert!(table("# Journeys\n", &[]).is_err());
    }

    #[test]
    fn only_what_lies_between_the_marks_is_replaced() {
        let readme = format!("before\n{BEGIN}old\n{END}after\n");
        assert_eq!(with_table(&readme, "new\n").unwrap(), format!("before\n{BEGIN}new\n{END}after\n"));
        assert!(with_table("no marks", "new\n").is_err());
    }
}
