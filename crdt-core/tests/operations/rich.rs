//! A rich text grows by blocks, as an undo costs the blocks that it touches.

use crdt_core::types::rich_text::{Expand, FlowEdit, Table};
use crdt_core::{Edit, RichText, Value};

use super::table::any;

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
