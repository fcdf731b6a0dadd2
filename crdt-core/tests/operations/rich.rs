//! A rich text grows by blocks, as an undo costs the blocks that it touches.

use std::ops::Range;

use crdt_core::internal::StyleRewrite as Rewrite;
use crdt_core::types::rich_text::{Expand, Flow, FlowEdit, Table};
use crdt_core::{Causal, Edit, RichText, Value, Writer};

use super::field::id;
use super::table::{Call, any};

/// Its mark expands, and no later text ends it.
pub(super) fn add_block(text: &mut Edit<'_, RichText>, n: u64) {
    let mut flow = text.main();
    let end = flow.view().text().len();
    flow.insert(end, "\na 🙂 word");
    flow.set_block(end + 1, "level", n % 3);
    flow.mark(end + 5.., "bold", true, Expand::After);
}

/// Edits at a position that is some letters away from the end.
pub(super) fn somewhere(text: &mut Edit<'_, RichText>, n: u64, edit: impl FnOnce(&mut FlowEdit<'_, '_>, usize)) {
    let mut flow = text.main();
    let at = any(n, flow.view().text().len() - 9);
    edit(&mut flow, at);
}

/// Each block is one table.
pub(super) fn add_table(text: &mut Edit<'_, RichText>) {
    let end = text.main().view().text().len();
    text.main().insert(end, "\n");
    text.main().insert_table(end + 1, 1, 1);
}

pub(super) fn in_some_table(text: &mut Edit<'_, RichText>, n: u64, edit: fn(&mut Edit<'_, RichText>, Table)) {
    let main = text.view().unwrap().main();
    let at = 1 + any(n, main.text().len());
    let Some(Value::Text(id)) = main.passage(at..at).embeds[0].1.get("table").cloned() else { panic!("no table") };
    edit(text, text.table(&id));
}

pub(super) fn some_letters(flow: &Flow, n: u64) -> Range<usize> {
    let at = any(n, flow.text().len() - 9);
    at..at + 9
}

/// A text of so many blocks after one more edit, and its revision before that.
fn edited(size: u64, edit: fn(&mut FlowEdit<'_, '_>, usize)) -> (Causal<RichText>, u64) {
    let (mut text, mut writer) = (Causal::<RichText>::new(), Writer::new(id(0)));
    (0..size).for_each(|n| _ = text.edit(&mut writer, |text| add_block(text, n)));
    let before = text.revision();
    let _ = text.edit(&mut writer, |text| somewhere(text, 1, edit));
    (text, before)
}

pub(super) fn changes_in_blocks(size: u64) -> Call {
    let (text, before) = edited(size, |flow, at| {
        flow.splice(at..=at, "word");
        flow.mark(at..at + 2, "italic", true, Expand::After);
        flow.set_block(at, "level", 9);
    });
    Box::new(move |_| assert!(text.changed_since(before).unwrap().len() >= 4))
}

/// The change also shows in a block that has a copy of the attribute.
pub(super) fn changes_at_the_start(size: u64) -> Call {
    let (text, before) = edited(size, |flow, at| {
        flow.rewrite_block(at, "kind", 1.into(), Rewrite::FromFirst);
        flow.set_block(0, "kind", 2);
    });
    Box::new(move |_| assert!(text.changed_since(before).unwrap().len() >= 3))
}
