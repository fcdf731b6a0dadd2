//! Copies the headline rows of the stored run of the journeys into the README and the page on performance.
//! `cargo xtask bench journeys` writes them, and `cargo xtask test` compares, so no page can claim what was not measured.

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;

const RESULTS: &str = "benches/results/journeys.md";
const BEGIN: &str = "<!-- figures: written by `cargo xtask bench`, compared by `cargo xtask test` -->\n";
const END: &str = "<!-- end of figures -->\n";

/// A page that repeats rows of the result, between the marks [`BEGIN`] and [`END`].
struct Page {
    path: &'static str,
    /// The first words of each row. They are named here, so that a row is shown whether it was won or lost.
    headlines: &'static [&'static str],
}

const PAGES: [Page; 2] = [
    Page {
        path: "README.md",
        headlines: &[
            "a keystroke",
            "fill a board",
            "load and read 10 MB",
            "download of a page",
            "cold page to first edit",
        ],
    },
    Page {
        path: "docs/reference/performance.md",
        headlines: &[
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
            "download of a page",
            "cold page to first edit",
        ],
    },
];

/// Puts the figures of the newest run into the pages.
pub(crate) fn write() -> Outcome {
    for page in PAGES {
        if let Some(text) = page.updated()? {
            run::write(&run::root().join(page.path), &text)?;
            println!("{} has the new figures", page.path);
        }
    }
    Ok(())
}

/// Fails unless the pages show the figures of the newest run.
pub(crate) fn compare() -> Result<Verdict, Failure> {
    for page in PAGES {
        if page.updated()?.is_some() {
            return Err(Failure::new(format!(
                "{} does not show the figures of the newest run in {RESULTS}: `cargo xtask bench --readme` writes them",
                page.path
            )));
        }
    }
    Ok(Verdict::Passed)
}

impl Page {
    /// Returns the text of the page with the newest figures, or `None` if it has them already.
    fn updated(&self) -> Result<Option<String>, Failure> {
        let text = run::read(&run::root().join(self.path))?;
        let newest = table(&run::read(&run::root().join(RESULTS))?, self.headlines)?;
        let updated =
            with_table(&text, &newest).ok_or_else(|| Failure::new(format!("{} needs {BEGIN} and {END}", self.path)))?;
        Ok((updated != text).then_some(updated))
    }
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
    Ok(shown.concat())
}

fn cells(row: &str) -> Vec<&str> {
    row.trim_matches('|').split('|').map(str::trim).collect()
}

/// Returns the page with this table between its two marks, or `None` if it lacks one of them.
fn with_table(page: &str, table: &str) -> Option<String> {
    let (before, rest) = page.split_once(BEGIN)?;
    let (_, after) = rest.split_once(END)?;
    Some(format!("{before}{BEGIN}{table}{END}{after}"))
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
        let expected = "| journey | ours |\n| --- | --: |\n| type | 1 |\n| load a text | 3 |\n";
        assert_eq!(shown, expected);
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
        assert!(with_table("no marks", "new\n").is_none());
    }
}
