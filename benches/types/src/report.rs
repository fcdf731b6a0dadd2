//! The figures of a run: all of them as JSON, and a summary as Markdown.

use crate::machine::Machine;
use crate::row::{Unit, size_text};
use crate::{Row, Who};
use serde_json::{Value, json};

/// One figure of one contestant.
pub struct Figure {
    pub row: &'static Row,
    pub who: Who,
    /// Nanoseconds or bytes.
    pub value: f64,
    /// The size of the state where it was smaller than the row's.
    pub reduced_to: Option<usize>,
    /// Whether the contestant left out a part of the work.
    pub does_less: bool,
}

/// All figures of a run, in the order in which they were taken.
pub struct Report {
    pub machine: Machine,
    /// The peer that is shown in every row, also where another one is better.
    pub rival: Option<Who>,
    pub figures: Vec<Figure>,
}

impl Report {
    /// The rows, each once.
    fn rows(&self) -> Vec<&'static Row> {
        let mut rows: Vec<&'static Row> = Vec::new();
        for figure in &self.figures {
            if rows.iter().all(|row| row.name != figure.row.name) {
                rows.push(figure.row);
            }
        }
        rows
    }

    fn figure(&self, row: &str, who: Who) -> Option<&Figure> {
        self.figures.iter().find(|figure| figure.row.name == row && figure.who == who)
    }

    /// The lowest figure among the other libraries that do all of the work, or among those that do less. The bare table is neither.
    fn best_peer(&self, row: &Row, does_less: bool) -> Option<&Figure> {
        let peers = Who::ALL.into_iter().filter(|who| !matches!(who, Who::Ours | Who::Hashbrown));
        let figures = peers.filter_map(|peer| self.figure(row.name, peer)).filter(|peer| peer.does_less == does_less);
        figures.min_by(|one, other| one.value.total_cmp(&other.value))
    }

    /// The line of a row that has a peer. Those that show growth have none.
    fn beside_peers(&self, row: &Row) -> Option<String> {
        let ours = self.figure(row.name, Who::Ours).filter(|_| !row.name.starts_with("curve/"))?;
        let peer = self.best_peer(row, false)?;
        let named = |peer: &Figure| format!("{} {}", peer.who.name(), cell(peer));
        let less = self.best_peer(row, true).filter(|less| less.value < peer.value.min(ours.value));
        let less = less.map_or_default(|less| format!(" ({})", named(less)));
        let rival = self.rival.map_or_default(|rival| match self.figure(row.name, rival) {
            Some(rival) => format!(" {} | {} |", cell(rival), ratio(ours, rival)),
            None => " – | – |".to_owned(),
        });
        Some(format!("| {} | {} |{rival} {}{less} | {} |\n", row.work, cell(ours), named(peer), ratio(ours, peer)))
    }

    fn beside_smaller(&self, row: &Row) -> Option<String> {
        let (small, large) = (self.figure(row.smaller?, Who::Ours)?, self.figure(row.name, Who::Ours)?);
        Some(format!("| {} | {} | {} | {} |\n", row.work, cell(small), cell(large), ratio(large, small)))
    }

    /// A summary as Markdown: the rows that have a peer, and those that show how a cost grows.
    pub fn markdown(&self) -> String {
        const LEGEND: &str = "A ratio below 1 is in favour of crdt-core. In brackets is a faster library that makes no delta or keeps no text.\n\
            `@ 10⁴` marks a smaller size.";
        const GROWTH: &str = "| work, at two sizes | small | large | ratio |\n|---|--:|--:|--:|";
        let rival = self.rival.map_or_default(|rival| format!(" {0} | × {0} |", rival.name()));
        let rule = if self.rival.is_some() { "--:|--:|" } else { "" };
        let peers =
            format!("{LEGEND}\n\n| work | crdt-core |{rival} the best other | ratio |\n|---|--:|{rule}---|--:|");

        let table = |head: &str, line: fn(&Self, &Row) -> Option<String>| {
            let lines = String::from_iter(self.rows().into_iter().filter_map(|row| line(self, row)));
            if lines.is_empty() { lines } else { format!("\n{head}\n{lines}") }
        };
        let Machine { date, processor, load, rustc, .. } = &self.machine;
        format!(
            "# Measured on {date}\n\n{processor}, load {load}, {rustc}, medians.\n\
            The JSON file beside this page has all figures and versions.\n{}{}",
            table(&peers, Self::beside_peers),
            table(GROWTH, Self::beside_smaller),
        )
    }

    /// All figures as JSON.
    pub fn json(&self) -> Value {
        let rows: Vec<Value> = self
            .rows()
            .into_iter()
            .map(|row| {
                let figures: serde_json::Map<String, Value> = Who::ALL
                    .into_iter()
                    .filter_map(|who| {
                        let figure = self.figure(row.name, who)?;
                        let mut entry = json!({ "value": figure.value });
                        if let Some(size) = figure.reduced_to {
                            entry["size"] = json!(size);
                        }
                        if figure.does_less {
                            entry["does_less"] = json!(true);
                        }
                        Some((who.name().to_owned(), entry))
                    })
                    .collect();
                json!({
                    "name": row.name,
                    "work": row.work,
                    "unit": match row.unit { Unit::Time => "ns", Unit::Bytes => "B", Unit::Ratio => "×", Unit::Count => "" },
                    "figures": figures,
                })
            })
            .collect();
        json!({ "machine": self.machine, "rows": rows })
    }
}

fn cell(figure: &Figure) -> String {
    let shown = amount(figure.row.unit, figure.value);
    match figure.reduced_to {
        Some(size) => format!("{shown} @ {}", size_text(size)),
        None => shown,
    }
}

fn ratio(figure: &Figure, other: &Figure) -> String {
    match figure.value / other.value {
        ratio if ratio < 0.01 => "< 0.01".to_owned(),
        ratio => digits(ratio),
    }
}

/// A figure with its unit, in three significant digits.
pub fn amount(unit: Unit, value: f64) -> String {
    match unit {
        Unit::Time if value >= 1e9 => format!("{} s", digits(value / 1e9)),
        Unit::Time if value >= 1e6 => format!("{} ms", digits(value / 1e6)),
        Unit::Time if value >= 1e3 => format!("{} µs", digits(value / 1e3)),
        Unit::Time => format!("{} ns", digits(value)),
        Unit::Bytes => format!("{} B", digits(value)),
        Unit::Ratio => format!("{}×", digits(value)),
        Unit::Count => digits(value),
    }
}

fn digits(value: f64) -> String {
    match value {
        _ if value >= 100.0 => format!("{value:.0}"),
        _ if value >= 10.0 => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}
