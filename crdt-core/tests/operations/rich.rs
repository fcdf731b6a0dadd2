//! A rich text grows by blocks, as an edit costs the blocks that it touches.

use crdt_core::types::rich_text::{Expand, FlowEdit};
use crdt_core::{Edit, RichText};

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
