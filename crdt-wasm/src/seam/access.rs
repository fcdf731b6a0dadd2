//! Finds the document that a call names, and prepares it for that call.
//!
//! A document may have two kinds of unfinished work. [Overwrites](crate::overwrite) are writes to registers that wait
//! to be applied together. A [draft](mod@crate::draft) holds the edits of a commit, and has borrowed the state of the
//! replica. Each exported function picks the accessor that finishes no more of this work than it must.

use std::cell::RefCell;

use crate::code::Code;
use crate::convert;
use crate::replica::Doc;
use crate::table::Table;

thread_local! {
    /// The open documents, by the numbers that JavaScript has for them.
    pub(super) static DOCS: RefCell<Table<Box<Doc>>> = const { RefCell::new(Table::new()) };
}

/// Runs `f` on a document, and leaves its waiting overwrites and its draft alone. It is for calls that take such
/// overwrites into account, or do not depend on them: no overwrite changes which items and keys there are.
pub(crate) fn with_overwrites<R>(doc: u32, f: impl FnOnce(&mut Doc) -> Result<R, Code>) -> Result<R, Code> {
    DOCS.with_borrow_mut(|docs| f(enter(docs, doc).ok_or(Code::Disposed)?))
}

/// Applies the waiting overwrites and then runs `f`. It is for calls that may be part of a draft, as they do not need
/// the replica to have its state.
pub(crate) fn with_draft<R>(doc: u32, f: impl FnOnce(&mut Doc) -> Result<R, Code>) -> Result<R, Code> {
    with_overwrites(doc, |doc| {
        doc.make_overwrites();
        f(doc)
    })
}

/// Applies the waiting overwrites, discards any draft, and then runs `f`. It is for calls that need the replica to have
/// its state.
pub(crate) fn with<R>(doc: u32, f: impl FnOnce(&mut Doc) -> Result<R, Code>) -> Result<R, Code> {
    with_draft(doc, |doc| {
        doc.spoil_draft();
        f(doc)
    })
}

/// Runs `f` as [`with`] does, after it has set the document's time to the caller's steady and wall clocks.
pub(super) fn at<R>(
    doc: u32,
    (steady, wall): (f64, f64),
    f: impl FnOnce(&mut Doc) -> Result<R, Code>,
) -> Result<R, Code> {
    with(doc, |doc| {
        doc.now = convert::now(steady, wall);
        f(doc)
    })
}

/// Looks up a document at the start of a call, and lets the wasm memory grow ahead of need.
#[inline(never)]
fn enter(docs: &mut Table<Box<Doc>>, doc: u32) -> Option<&mut Doc> {
    #[cfg(target_arch = "wasm32")]
    crate::memory::grow_ahead();
    Some(docs.get_mut(doc)?)
}
