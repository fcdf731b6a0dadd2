//! Copies the headline rows of the stored benchmarks into the README.
//! `cargo xtask bench` writes them, and `cargo xtask test` compares, so the README cannot claim what was not measured.

use crate::run::{self, Failure, Outcome};
use crate::steps::Verdict;

const README: &str = "README.md";
const END: &str = "<!-- end of figures -->\n";

/// Some rows of a stored table, which the README repeats between the marks [`Excerpt::begin`] and [`END`].
struct Excerpt {
    /// The page that has the whole table.
    source: &'static str,
    /// The first cells of the table's head. Only so many columns are shown.
    columns: &'static [&'static str],
    /// How each row begins. They are named here, so that a row is shown whether it was won or lost.
    headlines: &'static [&'static str],
}

const EXCERPTS: [Excerpt; 3] = [
    Excerpt {
        source: "benches/results/types.md",
        columns: &["work", "crdt-core", "crdts", "× crdts"],
        headlines: &[
            "version vector of 100: compare with a later one",
            "counter: merge 1000 new replicas",
            "last-writer register: write, encode",
            "set of 10 strings: edit, encode",
            "set of 10³ structs: decode |",
            "set of 10⁵ `u64`: decode and merge a state",
            "set of 10⁶ `u64`: memory",
        ],
    },
    Excerpt {
        source: "docs/reference/performance.md",
        columns: &["system", "nodes", "5 writes a second: µs", "bytes", "ms", "200 a second: µs", "bytes", "ms"],
        headlines: &["`tcp::join` | 20 |", "chitchat, 1 s | 20 |", "chitchat, 20 ms | 20 |"],
    },
    Excerpt {
        source: "benches/results/journeys.md",
        columns: &["journey", "crdt-wasm", "Yjs 13", "Yjs 14", "Loro", "Automerge", "× Yjs 13"],
        headlines: &[
            "a keystroke",
            "fill a board",
            "load and read the cards",
            "load and read 10 MB",
            "download of a page",
            "cold page to first edit",
        ],
    },
];

/// Puts the figures of the newest runs into the README.
pub(crate) fn write() -> Outcome {
    if let Some(text) = updated()? {
        run::write(&run::root().join(README), &text)?;
        println!("{README} has the new figures");
    }
    Ok(())
}

/// Fails unless the README shows the figures of the newest runs.
pub(crate) fn compare() -> Result<Verdict, Failure> {
    if updated()?.is_some() {
        return Err(Failure::new(format!(
            "{README} does not show the figures of the newest runs: `cargo xtask bench --readme` writes them"
        )));
    }
    Ok(Verdict::Passed)
}

/// Returns the README with the newest figures, or `None` if it has them already.
fn updated() -> Result<Option<String>, Failure> {
    let present = run::read(&run::root().join(README))?;

    let mut text = present.clone();
    for excerpt in EXCERPTS {
        let table = excerpt.table(&run::read(&run::root().join(excerpt.source))?)?;
        text = excerpt.placed(&text, &table)?;
    }
    Ok((text != present).then_some(text))
}

impl Excerpt {
    fn begin(&self) -> String {
        format!("<!-- figures from {}, by `cargo xtask bench --readme` -->\n", self.source)
    }

    /// The head of the first table that has the columns, and its first row that begins with each headline.
    fn table(&self, page: &str) -> Result<String, Failure> {
        let Self { source, columns, headlines } = self;
        let mut blocks = page.split("\n\n").map(|block| Vec::from_iter(block.lines().map(cells)));
        let rows = blocks.find(|rows| rows.first().is_some_and(|head| head.starts_with(columns))).unwrap_or_default();
        let [head, rule, body @ ..] = rows.as_slice() else {
            return Err(Failure::new(format!("{source} has no table with the columns {columns:?}")));
        };

        let line = |row: &[&str]| format!("| {} |\n", row[..columns.len().min(row.len())].join(" | "));
        let mut shown = vec![line(head), line(rule)];
        for headline in *headlines {
            let row = body.iter().find(|row| row.join(" | ").starts_with(headline));
            let row = row.ok_or_else(|| Failure::new(format!("{source} has no row that begins with {headline:?}")))?;
            shown.push(line(row));
        }
        Ok(shown.concat())
    }

    /// Returns the README with this table between the two marks.
    fn placed(&self, readme: &str, table: &str) -> Result<String, Failure> {
        let begin = self.begin();
        let missing = || Failure::new(format!("{README} needs {begin} and {END}"));
        let (before, rest) = readme.split_once(&begin).ok_or_else(missing)?;
        let (_, after) = rest.split_once(END).ok_or_else(missing)?;
        Ok(format!("{before}{begin}{table}{END}{after}"))
    }
}

fn cells(row: &str) -> Vec<&str> {
    row.trim_matches('|').split('|').map(str::trim).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const RUN: &str = "# Journeys\n\n| peer | version |\n|---|---|\n| type | 9 |\n\n\
        | journey | ours | note |\n|---|--:|---|\n\
        | type | 1 | a |\n| sort | 2 | b |\n| load a text | 3 | c |\n| load it again | 4 | d |\n\n\
        | journey | ours |\n|---|---|\n| save | 5 |\n";

    fn excerpt(headlines: &'static [&'static str]) -> Excerpt {
        Excerpt { source: "run.md", columns: &["journey", "ours"], headlines }
    }

    #[test]
    fn the_headlines_are_shown_won_or_lost() {
        let shown = excerpt(&["type", "load"]).table(RUN).unwrap();
        let expected = "| journey | ours |\n| --- | --: |\n| type | 1 |\n| load a text | 3 |\n";
        assert_eq!(shown, expected);
    }

    #[test]
    fn a_headline_that_the_first_table_lacks_is_an_error() {
        assert!(excerpt(&["save"]).table(RUN).is_err());
        assert!(excerpt(&[]).table("# Journeys\n").is_err());
    }

    #[test]
    fn only_what_lies_between_the_marks_is_replaced() {
        let excerpt = excerpt(&[]);
        let other = EXCERPTS[0].begin();
        let readme = |table| format!("{other}other\n{END}before\n{}{table}{END}after\n", excerpt.begin());

        assert_eq!(excerpt.placed(&readme("old\n"), "new\n").unwrap(), readme("new\n"));
        assert!(excerpt.placed("no marks", "new\n").is_err());
    }
}
