//! The blocks of a rich text as checked data. [`RichText::to_value`](super::RichText::to_value) has their plain form.
//!
//! The [`Parser`] validates plain data, and its errors have the path to the fault.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::plain::{NESTING_MAX, record};
use super::style::TABLE;
use super::table::{HERE, SPAN};
use super::{EMBED, Table};
use crate::Value;
use crate::codec::VALUE_BYTES_MAX;
use crate::data::error::PlainError;
use crate::data::error::PlainErrorKind::{BadValue, TooDeep, TooLarge};
use crate::value::Element as _;

/// Attributes or marks. None is null.
pub(crate) type Attrs = BTreeMap<String, Value>;
type Checked<T> = Result<T, PlainError>;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Block {
    pub(crate) attrs: Attrs,
    pub(crate) content: Vec<Inline>,
}

/// Text, or one [`EMBED`] with its attributes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Inline {
    pub(crate) text: String,
    pub(crate) marks: Attrs,
    pub(crate) embed: Attrs,
    pub(crate) rows: Vec<Row>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Row {
    pub(crate) attrs: Attrs,
    /// None where a merged cell covers it.
    pub(crate) cells: Vec<Option<Cell>>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Cell {
    pub(crate) attrs: Attrs,
    /// Rows and columns.
    pub(crate) span: [usize; 2],
    pub(crate) blocks: Vec<Block>,
}

impl Default for Cell {
    fn default() -> Self {
        Self { attrs: Attrs::new(), span: [1, 1], blocks: vec![Block::default()] }
    }
}

/// Returns whether these are the blocks of an empty flow: one block without content and attributes.
pub(super) fn is_blank(blocks: &[Block]) -> bool {
    blocks == [Block::default()]
}

pub(super) const SPANS: [&str; 2] = ["rowspan", "colspan"];

/// Reads plain blocks. There is at least one.
#[derive(Clone, Copy, Default)]
pub(crate) struct Parser {
    depth: usize,
    /// The data was read from a store. It may name tables, and is not measured.
    is_stored: bool,
    is_marks: bool,
}

impl Parser {
    pub(crate) const STORED: Self = Self { depth: 0, is_stored: true, is_marks: false };

    pub(crate) fn blocks(self, data: &Value) -> Checked<Vec<Block>> {
        let line = |line: &str| self.block(&record([("content", line.trim_suffix('\r').into())]));
        let blocks = match data {
            Value::Text(text) => text.split('\n').map(line).collect(),
            _ => each(data, |block| self.block(block)),
        }?;
        Ok(if blocks.is_empty() { vec![Block::default()] } else { blocks })
    }

    fn block(self, data: &Value) -> Checked<Block> {
        let [attrs, content] = parts(data, ["attrs", "content"], "expected { attrs, content }")?;
        let content = match content {
            Value::Text(_) => self.inline(&record([("text", content.clone())])).map(|only| vec![only]),
            _ => each(content, |inline| self.inline(inline)),
        };
        let mut content = under("content", content)?;
        content.retain(|inline| !inline.text.is_empty());
        Ok(Block { attrs: under("attrs", self.attrs(attrs, None))?, content })
    }

    /// Validates one inline: text with its marks, or an embed with its attributes and, for a table, its rows. Fails if
    /// it is both or neither, or if the text contains a `\n`.
    fn inline(self, data: &Value) -> Checked<Inline> {
        const EXPECTED: &str = "expected { text, marks } or { embed, marks, rows }";
        let [text, marks, embed, rows] = parts(data, ["text", "marks", "embed", "rows"], EXPECTED)?;
        let marks = under("marks", Self { is_marks: true, ..self }.attrs(marks, None))?;

        // The attribute `TABLE` holds the id of a stored table, so the caller's data must not set it.
        let mut embed = under("embed", self.attrs(embed, Some(TABLE)))?;
        let rows = if *rows == Value::Null { Vec::new() } else { under("rows", self.rows(rows))? };
        if !rows.is_empty() {
            embed.entry("type".into()).or_insert(TABLE.into());
        }

        let text = match text {
            Value::Text(text) if text.contains('\n') => {
                return Err(BadValue.because("a \\n starts a new block: use U+2028 for a line break inside of one"));
            }
            Value::Text(text) if embed.is_empty() => text.clone(),
            // An embed takes one placeholder character. Only a stored one may have no attributes.
            Value::Null if self.is_stored || !embed.is_empty() => EMBED.into(),
            _ => return Err(BadValue.because(EXPECTED)),
        };
        Ok(Inline { text, marks, embed, rows })
    }

    pub(super) fn rows(self, data: &Value) -> Checked<Vec<Row>> {
        if self.depth >= NESTING_MAX {
            return Err(TooDeep.because("tables nest at most 8 deep"));
        }
        let rows = each(data, |row| {
            let [attrs, cells] = parts(row, ["attrs", "cells"], "expected { attrs, cells }")?;
            let cells = each(cells, |cell| (*cell != Value::Null).then(|| self.cell(cell)).transpose());
            Ok(Row { attrs: under("attrs", self.attrs(attrs, Some(HERE)))?, cells: under("cells", cells)? })
        })?;
        check_grid(&rows).map(|()| rows)
    }

    fn cell(self, data: &Value) -> Checked<Cell> {
        let [attrs, blocks] = parts(data, ["attrs", "blocks"], "expected { attrs, blocks }")?;
        let mut attrs = under("attrs", self.attrs(attrs, Some(SPAN)))?;
        let span = SPANS.map(|key| attrs.remove(key).map_or(1, |count| u16::from_value(count).unwrap_or(0).into()));
        Ok(Cell { attrs, span, blocks: under("blocks", Self { depth: self.depth + 1, ..self }.blocks(blocks))? })
    }

    fn attrs(self, data: &Value, reserved: Option<&str>) -> Checked<Attrs> {
        let fields = match data {
            Value::Null => return Ok(Attrs::new()),
            Value::Record(fields) => fields,
            _ => return Err(BadValue.because("expected an object")),
        };
        if !self.is_stored {
            for (key, value) in fields.iter() {
                if reserved == Some(key) {
                    return under(key, Err(BadValue.because("this attribute is reserved")));
                }
                let has_parts =
                    !self.is_marks && matches!(value, Value::Text(text) if text.len() <= super::ATTRIBUTE_BYTES_MAX);
                if !has_parts && value.weigh(usize::MAX).is_none_or(|weight| weight > VALUE_BYTES_MAX) {
                    return under(
                        key,
                        Err(TooLarge
                            .because("too large: a value has at most 512 KiB, and a string in an attribute 16 MiB")),
                    );
                }
            }
        }
        Ok(fields.iter().filter(|(_, value)| *value != Value::Null).cloned().collect())
    }
}

/// Validates the layout of a table: it is a rectangle within the size limits, merged cells stay inside it and do not
/// overlap, and exactly the cells that they cover are `None`.
fn check_grid(rows: &[Row]) -> Checked<()> {
    let width = rows.first().map_or(0, |row| row.cells.len());
    if width == 0 || rows.iter().any(|row| row.cells.len() != width) {
        return Err(BadValue.because("a table needs at least one cell, and equally many in each row"));
    }
    if width > Table::COLUMNS_MAX || width * rows.len() > Table::CELLS_MAX {
        return Err(TooLarge.because("a table has at most 256 columns and 65536 cells"));
    }

    // For each column, the first row that no cell covers yet.
    let mut first_free_rows = vec![0; width];
    for (row, Row { cells, .. }) in rows.iter().enumerate() {
        for (column, cell) in cells.iter().enumerate() {
            // A cell that is `None` has no height, and checks only its own column.
            let [down, across] = cell.as_ref().map_or([0, 1], |cell| cell.span);
            match first_free_rows.get_mut(column..column + across) {
                // A missing cell must be covered by an earlier one.
                Some([first]) if cell.is_none() && *first > row => {}
                // Any other cell must find its whole span free, and then covers it.
                Some(spanned)
                    if down * across > 0 && row + down <= rows.len() && spanned.iter().all(|first| *first <= row) =>
                {
                    spanned.fill(row + down);
                }
                _ => {
                    return Err(BadValue
                        .because("cells overlap or leave the table: a covered cell is null")
                        .under(row.into()));
                }
            }
        }
    }
    Ok(())
}

/// The fields of a record that has no others. Null stands for one that is left out.
fn parts<'d, const N: usize>(data: &'d Value, names: [&str; N], expected: &'static str) -> Checked<[&'d Value; N]> {
    match data {
        Value::Record(fields) if fields.iter().all(|(name, _)| names.contains(&name.as_str())) => {
            Ok(names.map(|name| fields.get(name).unwrap_or(&Value::Null)))
        }
        _ => Err(BadValue.because(expected)),
    }
}

fn each<T>(data: &Value, check: impl Fn(&Value) -> Checked<T>) -> Checked<Vec<T>> {
    match data {
        Value::Null => Ok(Vec::new()),
        Value::List(items) => {
            items.iter().enumerate().map(|(at, item)| check(item).map_err(|error| error.under(at.into()))).collect()
        }
        _ => Err(BadValue.because("expected an array")),
    }
}

fn under<T>(name: &str, checked: Checked<T>) -> Checked<T> {
    checked.map_err(|error| error.under(name.into()))
}

fn plain_attrs(attrs: &Attrs) -> impl Iterator<Item = (&str, Value)> {
    attrs.iter().map(|(key, value)| (key.as_str(), value.clone()))
}

/// The opposite of [`Parser::blocks`].
pub(crate) fn plain_blocks(blocks: &[Block]) -> Value {
    let row = |Row { attrs, cells }: &Row| {
        record([("attrs", record(plain_attrs(attrs))), ("cells", Value::List(cells.iter().map(plain_cell).collect()))])
    };
    let inline = |Inline { text, marks, embed, rows }: &Inline| {
        let shown = record(plain_attrs(embed).filter(|(key, _)| *key != TABLE));
        let own = if embed.is_empty() { ("text", text.as_str().into()) } else { ("embed", shown) };
        let rows = (!rows.is_empty()).then(|| ("rows", Value::List(rows.iter().map(row).collect())));
        record([own, ("marks", record(plain_attrs(marks)))].into_iter().chain(rows))
    };
    let block = |Block { attrs, content }: &Block| {
        record([("attrs", record(plain_attrs(attrs))), ("content", Value::List(content.iter().map(inline).collect()))])
    };
    Value::List(blocks.iter().map(block).collect())
}

pub(super) fn plain_cell(cell: &Option<Cell>) -> Value {
    let Some(Cell { attrs, span, blocks }) = cell else { return Value::Null };
    let spans = SPANS.into_iter().zip(*span).filter(|(_, count)| *count > 1).map(|(key, count)| (key, count.into()));
    record([("attrs", record(plain_attrs(attrs).chain(spans))), ("blocks", plain_blocks(blocks))])
}

/// Editors show so many wrappers around a block.
pub(super) const WRAPPERS_MAX: usize = 100;

/// The wrappers of a block, from the outside: the type of each, and `new`, `first` or `more`.
pub(super) fn path_of(attrs: &Attrs) -> Vec<[&str; 2]> {
    let Some(Value::List(path)) = attrs.get("path") else { return Vec::new() };
    let steps = path.iter().filter_map(|step| match if let Value::List(step) = step { &step[..] } else { &[] } {
        [Value::Text(name), Value::Text(how), ..] => Some([name.as_str(), how.as_str()]),
        _ => None,
    });
    steps.take(WRAPPERS_MAX).collect()
}

pub(super) fn plain_path(path: &[[&str; 2]]) -> Value {
    Value::List(path.iter().map(|step| Value::List(step.map(Value::from).into())).collect())
}
