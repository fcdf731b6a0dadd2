//! A rich text as one plain value, in the form of its snapshot in JavaScript.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use super::first::is_gone;
use super::style::{GONE, IDS, TABLE};
use super::table::{HERE, SPAN};
use super::{Axis, Flow, RichText};
use crate::Value;
use crate::collections::hash;
use crate::collections::nested::Nested as _;
use crate::collections::sort::Sort as _;
use crate::state::store::DotStore as _;
use crate::value::{Element, Fields};

/// A table inside so many others is shown like one without an embed.
pub(super) const NESTING_MAX: usize = 8;
/// What a record takes besides its attributes and marks, about.
const RECORD_WEIGHT: usize = 32;

impl RichText {
    /// Returns all blocks as a plain value, for export or search.
    ///
    /// ```text
    /// block := { attrs, content: [ { text, marks } | { embed, marks } | { embed, marks, rows } ] }
    /// row   := { attrs, cells: [ { attrs, blocks } | null ] }
    /// ```
    ///
    /// A merged cell has the attributes `rowspan` and `colspan`, and the cells that it covers are null.
    ///
    /// Each piece of text repeats its marks, so the value can be far larger than the rich text. Returns `None` if it would take
    /// more than about `bytes_max` as JSON.
    #[must_use]
    pub fn to_value(&self, bytes_max: usize) -> Option<Value> {
        self.export(bytes_max, &[TABLE])
    }

    /// Each block repeats its marks. So without a bound, a peer could make a few bytes read as gigabytes.
    pub(crate) fn bounded_value(&self) -> Option<Value> {
        self.to_value((size_of_val(self) + self.heap_bytes()).saturating_mul(64))
    }

    /// All blocks, without these attributes of embeds.
    pub(super) fn export(&self, bytes_max: usize, left_out: &[&str]) -> Option<Value> {
        let mut export = Export { all: self, left_out, shown: BTreeSet::new(), bytes_left: bytes_max };
        let mut blocks = export.blocks(&self.main, 0)?;
        for table in self.filled_tables() {
            let embed = Fields::new([("type", TABLE.into()), (TABLE, Value::from(table))]).ok()?;
            let mut content = Vec::new();
            export.embed(&embed, record([]), 0, &mut content)?;
            if !content.is_empty() {
                blocks.push(plain_block(content));
            }
        }
        Some(list_of(blocks))
    }

    /// Returns a list of the text of all flows and a hash of their marks and attributes. The build for browsers uses it
    /// in place of the blocks, which JavaScript builds there, as it only has to compare rich texts.
    pub(crate) fn digest(&self) -> Value {
        let mut text = String::new();
        let mut sum = 0;
        for (_, flow) in self.flows() {
            let passage = flow.passage(..);
            let mut add = |at: usize, value: &Value| sum = hash::of(0, &(sum, at, value));
            add(passage.text.len(), &flow.id.as_str().into());
            add(0, &flow.attributes().into());
            for (at, attributes) in [passage.blocks, passage.embeds].into_iter().through(|all| all) {
                add(at, &attributes.into());
            }
            for mark in passage.marks {
                add(mark.range.start, &mark.key.into());
                add(mark.range.end, mark.value);
            }
            text.push_str(if text.is_empty() || passage.text.is_empty() { "" } else { "\n" });
            text.push_str(&passage.text);
        }
        Value::List([text.into(), sum.into()].into())
    }
}

/// Its methods return `None` when the bytes are used up.
struct Export<'a> {
    all: &'a RichText,
    left_out: &'a [&'a str],
    shown: BTreeSet<String>,
    bytes_left: usize,
}

pub(super) fn record<'k>(fields: impl IntoIterator<Item = (&'k str, Value)>) -> Value {
    Value::Record(Fields::new(fields).expect("names differ"))
}

fn plain_block(content: Vec<Value>) -> Value {
    record([("attrs", record([])), ("content", Value::List(content))])
}

/// A text has at least one block.
fn list_of(mut blocks: Vec<Value>) -> Value {
    if blocks.is_empty() {
        blocks.push(plain_block(Vec::new()));
    }
    Value::List(blocks)
}

fn without<'f>(fields: &'f Fields, keys: &'f [&str]) -> impl Iterator<Item = (&'f str, Value)> {
    fields.iter().filter(|(key, _)| !keys.contains(&key.as_str())).map(|(key, value)| (key.as_str(), value.clone()))
}

impl Export<'_> {
    fn charged(&mut self, value: Value) -> Option<Value> {
        let weight = if let Value::Text(text) = &value { text.len() } else { value.weigh(usize::MAX)? };
        self.bytes_left = self.bytes_left.checked_sub(RECORD_WEIGHT + weight)?;
        Some(value)
    }

    /// Exports the blocks of a flow that lies inside `depth` tables. Each line is cut into pieces wherever a mark
    /// begins or ends, and at each embed. Lines that are gone and the editors' internal attributes are left out.
    fn blocks(&mut self, flow: &Flow, depth: usize) -> Option<Vec<Value>> {
        let passage = flow.passage(..);

        // List the starts and ends of all marks by position. An end sorts before a start of the same key, and `open`
        // has the marks at the current position.
        let ends = passage
            .marks
            .iter()
            .flat_map(|mark| [(mark.range.end, mark.key, None), (mark.range.start, mark.key, Some(mark.value))]);
        let mut ends = Vec::from_iter(ends);
        ends.order();
        let mut ends = ends.into_iter().peekable();
        let mut embeds = passage.embeds.iter().peekable();
        let mut open = Vec::<(&str, &Value)>::new();
        let mut blocks = Vec::new();
        for ((mut at, attributes), line) in passage.blocks.into_iter().zip(passage.text.split('\n')) {
            if is_gone(&attributes, line) {
                continue;
            }

            let mut characters = line.chars();
            let mut content = Vec::new();
            while !characters.as_str().is_empty() {
                while let Some((_, key, value)) = ends.next_if(|(end, ..)| *end <= at) {
                    match (open.binary_search_by_key(&key, |(key, _)| key), value) {
                        (Ok(at), Some(value)) => open[at].1 = value,
                        (Ok(at), None) => _ = open.remove(at),
                        (Err(at), Some(value)) => open.insert(at, (key, value)),
                        (Err(_), None) => {}
                    }
                }

                let marks = self.charged(record(open.iter().map(|(key, value)| (*key, Value::clone(value)))))?;
                if let Some((_, embed)) = embeds.next_if(|(embed, _)| *embed == at) {
                    self.embed(embed, marks, depth, &mut content)?;
                    characters.next();
                    at += 1;
                    continue;
                }

                let end =
                    ends.peek().map_or(usize::MAX, |end| end.0).min(embeds.peek().map_or(usize::MAX, |embed| embed.0));
                let text = self.charged(Value::Text(characters.by_ref().take(end - at).collect()))?;
                content.push(record([("text", text), ("marks", marks)]));
                at = end;
            }

            blocks.push(record([
                ("attrs", self.charged(record(without(&attributes, &[IDS, GONE])))?),
                ("content", Value::List(content)),
            ]));
        }
        Some(blocks)
    }

    /// Adds an embed to the content of a block, unless it is a table that has no cells or is shown elsewhere.
    fn embed(&mut self, embed: &Fields, marks: Value, depth: usize, content: &mut Vec<Value>) -> Option<()> {
        let mut fields = Vec::from([("embed", self.charged(record(without(embed, self.left_out)))?), ("marks", marks)]);
        if let Some(Value::Text(id)) = embed.get(TABLE) {
            let rows =
                if depth < NESTING_MAX && self.shown.insert(id.clone()) { self.rows(id, depth)? } else { Vec::new() };
            if rows.is_empty() {
                return Some(());
            }
            fields.push(("rows", Value::List(rows)));
        }
        content.push(record(fields));
        Some(())
    }

    /// Exports the rows of the table `id`, which lies inside `depth` others. A table without columns has none. A cell
    /// that a merged one covers is null, and the merged one gets `rowspan` and `colspan` in place of its stored span.
    /// The attribute `HERE`, which only keeps an empty row there, is left out.
    fn rows(&mut self, id: &str, depth: usize) -> Option<Vec<Value>> {
        let all = self.all;
        let empty = Flow::default();
        let mut rows = Vec::new();
        let table = all.table(id);
        let [height, width] = [Axis::Rows, Axis::Columns].map(|axis| table.tracks(axis).len());
        if width == 0 {
            return Some(rows);
        }

        for row in 0..height {
            let mut cells = Vec::new();
            for column in 0..width {
                let Some((down, across)) = table.span(row, column) else {
                    cells.push(self.charged(Value::Null)?);
                    continue;
                };

                let flow = all.flow(&table.cell(row, column)?).unwrap_or(&empty);
                let spans = [("rowspan", down), ("colspan", across)].into_iter().filter(|(_, count)| *count > 1);
                let own = flow.attributes();
                let attributes = record(
                    without(&own, &[SPAN, "rowspan", "colspan"]).chain(spans.map(|(key, count)| (key, count.into()))),
                );
                cells.push(record([
                    ("attrs", self.charged(attributes)?),
                    ("blocks", list_of(self.blocks(flow, depth + 1)?)),
                ]));
            }

            let own = all.flow(&table.track(Axis::Rows, row)?).unwrap_or(&empty).attributes();
            rows.push(record([
                ("attrs", self.charged(record(without(&own, &[HERE])))?),
                ("cells", Value::List(cells)),
            ]));
        }
        Some(rows)
    }
}
