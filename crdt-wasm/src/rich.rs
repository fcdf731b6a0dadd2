//! The exported functions that edit and read rich text. Positions count UTF-16 code units.
//!
//! A rich text consists of flows of text, with marks, blocks and embeds, and of tables.

use core::ops::Range;

use std::collections::BTreeMap;

use crdt_sync::crdt_core::codec::{Canonical as _, Kind};
use crdt_sync::crdt_core::internal::StyleRewrite as Rewrite;
use crdt_sync::crdt_core::internal::small::hash_of;
use crdt_sync::crdt_core::types::rich_text::{Axis, Expand, Flow, FlowId, Table};
use crdt_sync::crdt_core::types::{Anchor, Side};
use crdt_sync::crdt_core::{Edit, Node, RichText};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::code::Code;
use crate::convert::{self, Out};
use crate::edit::{Op, index_at};
use crate::read::Place;
use crate::seam::{bytes, changed, with_draft};
use crate::tables::{RichAction, RichQuestion};

/// An edit of the flow or table with this id.
pub(crate) struct RichOp<'v> {
    action: RichAction,
    id: &'v str,
    at: usize,
    count: usize,
    payload: &'v [u8],
}

/// Edits a rich text.
#[wasm_bindgen]
pub fn rich_edit(doc: u32, handle: u32, action: u32, id: &[u8], at: u32, count: u32, payload: &[u8]) -> f64 {
    changed(with_draft(doc, |doc| {
        let action = RichAction::of(action).ok_or(Code::Schema)?;
        doc.edit(handle, &Op::Rich(&RichOp { action, id: text(id)?, at: at as usize, count: count as usize, payload }))
    }))
}

/// Answers a question about a rich text.
#[wasm_bindgen]
pub fn rich_read(doc: u32, handle: u32, question: u32, id: &[u8], from: u32, to: u32, payload: &[u8]) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            let empty = RichText::default();
            let all = match doc.place_of(handle, |kind| kind == Kind::RichText)? {
                Some(Place::Leaf(Node::RichText(all))) => all,
                _ => &empty,
            };
            let flow = || Ok::<_, Code>(all.flow(&flow_id(text(id)?)?).unwrap_or(empty.main()));
            match RichQuestion::of(question).ok_or(Code::Schema)? {
                RichQuestion::Length => out.u32(flow()?.text().len_utf16()),
                RichQuestion::Passage => write_passage(flow()?, from as usize, to as usize, doc.seed, out),
                RichQuestion::Changes => write_changes(all, u64::from_le_bytes(convert::array(payload)?), out),
                RichQuestion::Table => write_table(&all.table(text(id)?), out),
                RichQuestion::FilledTables => write_filled_tables(all, out),
                RichQuestion::Attrs => out.value(&flow()?.attributes().into()),
                RichQuestion::Anchor => {
                    let text = flow()?.text();
                    let side = if to == 0 { Side::Before } else { Side::After };
                    out.raw(&text.anchor(index_at(Some(text), from as usize)?, side).encode());
                }
                RichQuestion::Resolve => {
                    out.u32(flow()?.text().utf16_at(flow()?.text().resolve(&Anchor::decode(payload)?)))
                }
                RichQuestion::IsWriterDerived => out.u8(doc.replica.id().is_derived().into()),
                RichQuestion::Text => flow()?.text().chunks().for_each(|piece| out.raw(piece.as_bytes())),
            }
            Ok(())
        })
    })
}

/// Returns all answers of [`rich_read`] from which JavaScript builds the blocks of a rich text. Returns `None` if its
/// tables have more cells than JavaScript shows, as empty cells are not stored and could be millions.
///
/// ```text
/// answers := (question u8 · id bytes · answer bytes)*
/// ```
///
/// The id `/` stands for all flows and tables in which nothing is stored.
pub(crate) fn answers_for_blocks(all: &RichText, seed: u64) -> Option<Vec<u8>> {
    let mut out = Out::default();
    let mut answer = |question: RichQuestion, id: &str, write: &dyn Fn(&mut Out)| {
        out.u8(question as u8);
        out.bytes(id.as_bytes());
        let len_at = out.later();
        write(&mut out);
        out.set_len(len_at);
    };

    answer(RichQuestion::Changes, "", &|out| write_changes(all, all.revision(), out));
    answer(RichQuestion::FilledTables, "", &|out| write_filled_tables(all, out));
    answer(RichQuestion::Table, "/", &|out| write_table(&Table::default(), out));

    let empty = RichText::default();
    let mut flows = vec![("", all.main())];
    let mut cells_left = Table::CELLS_MAX;
    let mut last_table = None;
    for id in all.flows_in_tables() {
        flows.push((id.as_str(), all.flow(id)?));
        let (name, _) = id.as_str().split_once('/')?;
        if last_table.replace(name) != Some(name) {
            let table = all.table(name);
            cells_left = cells_left.checked_sub(table.tracks(Axis::Rows).len() * table.tracks(Axis::Columns).len())?;
            answer(RichQuestion::Table, name, &|out| write_table(&table, out));
        }
    }
    flows.extend(last_table.map(|_| ("/", empty.main())));

    for (id, flow) in flows {
        answer(RichQuestion::Attrs, id, &|out| out.value(&flow.attributes().into()));
        answer(RichQuestion::Passage, id, &|out| write_passage(flow, 0, u32::MAX as usize, seed, out));
    }
    Some(out.into_bytes())
}

fn text(bytes: &[u8]) -> Result<&str, Code> {
    str::from_utf8(bytes).map_err(|_| Code::BadValue)
}

fn flow_id(id: &str) -> Result<FlowId, Code> {
    FlowId::new(id).ok_or(Code::BadValue)
}

/// Clears a rich text, inserts or removes tracks of one of its tables, or edits one of its flows.
pub(crate) fn edit(all: &mut Edit<'_, RichText>, op: &Op<'_>) -> Result<(), Code> {
    match *op {
        Op::Clear(_) => all.clear(),
        Op::Rich(op @ &RichOp { action, id, at, count, .. }) => match action {
            RichAction::InsertRows => all.insert_tracks(id, Axis::Rows, at, count),
            RichAction::InsertColumns => all.insert_tracks(id, Axis::Columns, at, count),
            RichAction::RemoveRows => all.remove_tracks(id, Axis::Rows, at..at.saturating_add(count)),
            RichAction::RemoveColumns => all.remove_tracks(id, Axis::Columns, at..at.saturating_add(count)),
            _ => return edit_flow(all, op),
        },
        _ => return Err(Code::Schema),
    }
    Ok(())
}

/// Applies an action to a flow, at the `count` code units from `at`. The payload is the new text, the size of a new
/// table, or an attribute.
fn edit_flow(all: &mut Edit<'_, RichText>, op: &RichOp<'_>) -> Result<(), Code> {
    let mut flow = all.flow(flow_id(op.id)?);
    let current_text = Some(flow.view().text());
    let start = index_at(current_text, op.at)?;
    let end = index_at(current_text, op.at.saturating_add(op.count))?;
    match op.action {
        RichAction::Splice => flow.splice(start..end, text(op.payload)?),
        RichAction::Table => {
            let mut size = convert::In::new(op.payload);
            flow.insert_table(start, size.u32()?, size.u32()?);
        }
        action => {
            // An attribute is `is text u32 · key length u32 · key · value`. A text value is bare UTF-8.
            let mut from = convert::In::new(op.payload);
            let is_text = from.u32()? != 0;
            let key_bytes = from.u32()?;
            let (key, value) = op.payload[8..].split_at_checked(key_bytes).ok_or(Code::BadValue)?;
            let key = text(key)?;
            let value = if is_text { text(value)?.into() } else { convert::value(value)? };
            match action {
                RichAction::Mark | RichAction::ExpandingMark => {
                    flow.mark(
                        start..end,
                        key,
                        value,
                        if action == RichAction::Mark { Expand::None } else { Expand::After },
                    );
                }
                RichAction::Block => flow.set_block(start, key, value),
                RichAction::Embed => flow.set_embed(start, key, value),
                RichAction::Flow => flow.set_attribute(key, value),
                _ => flow.rewrite_block(start, key, value, rewrite_of(action)?),
            }
        }
    }
    Ok(())
}

/// Converts an action to the reason for which an editor rewrites a block's attribute. That decides how the write merges
/// with concurrent ones. Refuses all other actions.
fn rewrite_of(action: RichAction) -> Result<Rewrite, Code> {
    Ok(match action {
        RichAction::Rewrite => Rewrite::Changed,
        RichAction::Renewed => Rewrite::Renewed,
        RichAction::FromNext => Rewrite::FromNext,
        RichAction::Original => Rewrite::Original,
        RichAction::FromFirst => Rewrite::FromFirst,
        _ => return Err(Code::Schema),
    })
}

/// Encodes the range `from..to` of a flow, so that JavaScript can update its cache of that range.
///
/// It writes where the first block starts, where the range starts and where the last block ends, and whether a line
/// break in the range can change marks behind it. Then come the text of the range, its blocks, embeds and marks, and
/// the ids of its characters. `seed` keys the hash that shortens those ids.
fn write_passage(flow: &Flow, from: usize, to: usize, seed: u64, out: &mut Out) {
    let text = flow.text();
    // From here on, positions count characters. They are converted back to code units when they are written.
    let (from, to) = (text.index_at_utf16(from), text.index_at_utf16(to.max(from)));
    let (passage, expands_beyond) = flow.excerpt(from..to);
    let Range { start, end } = passage.range;
    out.u32(text.utf16_at(start));
    out.u32(text.utf16_at(from));
    out.u32(text.utf16_at(end));
    out.u8(expands_beyond.into());
    out.bytes(passage.text.as_bytes());

    for things in [passage.blocks, passage.embeds] {
        out.u32(things.len());
        for (at, attributes) in things {
            out.u32(text.utf16_at(at));
            out.value(&attributes.into());
        }
    }

    out.u32(passage.marks.len());
    // One long value may show in many marks. Only the first has the key and the value, and the others refer to its
    // number.
    let mut first_mark_by_address = BTreeMap::<usize, usize>::new();
    for (number, mark) in passage.marks.iter().enumerate() {
        let first = *first_mark_by_address.entry(core::ptr::from_ref(mark.value).addr()).or_insert(number);
        for int in [text.utf16_at(mark.range.start), text.utf16_at(mark.range.end), first] {
            out.u32(int);
        }
        if first == number {
            out.bytes(mark.key.as_bytes());
            out.value(mark.value);
        }
    }

    // The line breaks before the first block and after the last one identify their lines.
    write_ids(flow, start.saturating_sub(1)..start, seed, out);
    write_ids(flow, from..to, seed, out);
    write_ids(flow, end..end + 1, seed, out);
}

fn write_ids(flow: &Flow, range: Range<usize>, seed: u64, out: &mut Out) {
    let origins = flow.origin_runs(range);
    for runs in origins.chunk_by(|one, next| {
        one.last().replica() == next.first().replica() && one.last().counter() + 1 == next.first().counter()
    }) {
        // The seed keeps a peer from choosing an id whose numbers are those of another one. The last 24 bits are the same everywhere.
        let first = runs[0].first();
        let writer = (hash_of(seed, &first.replica()) >> 13) & !0xff_ffff | hash_of(0, &first.replica()) & 0xff_ffff;
        out.count(writer + first.counter());
        out.u32(runs.iter().map(|run| run.len() as usize).sum());
    }
}

fn write_changes(all: &RichText, since: u64, out: &mut Out) {
    let changes = all.changed_since(since);
    out.raw(&all.revision().to_le_bytes());
    out.u8(changes.is_some().into());
    for (id, range) in changes.unwrap_or_default() {
        out.bytes(id.as_str().as_bytes());
        for end in [range.start, range.end] {
            out.u32(all.flow(id).map_or(0, |flow| flow.text().utf16_at(end)));
        }
    }
}

fn write_filled_tables(all: &RichText, out: &mut Out) {
    for table in all.filled_tables() {
        out.bytes(table.as_bytes());
    }
}

/// Encodes the ids of a table's rows and of its columns. Then it encodes, row by row, how many rows and columns each
/// cell spans.
fn write_table(table: &Table, out: &mut Out) {
    let [height, width] = [Axis::Rows, Axis::Columns].map(|axis| {
        out.u32(table.tracks(axis).len());
        for track in table.tracks(axis) {
            out.bytes(track.as_bytes());
        }
        table.tracks(axis).len()
    });
    for cell in 0..height * width {
        let (down, across) = table.span(cell / width, cell % width).unwrap_or_default();
        out.u32(down);
        out.u32(across);
    }
}
