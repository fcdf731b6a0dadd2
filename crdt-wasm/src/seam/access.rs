//! Finds the document that a call names, and prepares it for that call.
//!
//! A document may have two kinds of unfinished work. [Overwrites](crate::overwrite) are writes to registers that wait
//! to be applied together. A [draft](crate::draft) holds the edits of a commit, and has borrowed the state of the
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

/// For calls that know of the [overwrites](crate::overwrite) which the document does not hold yet. No overwrite changes which items
/// and keys there are.
pub(crate) fn with_overwrites<R>(doc: u32, f: impl FnOnce(&mut Doc) -> Result<R, Code>) -> Result<R, Code> {
    DOCS.with_borrow_mut(|docs| f(enter(docs, doc).ok_or(Code::Disposed)?))
}

/// For calls that may be part of a draft: they do not need the replica to have its state.
pub(crate) fn with_draft<R>(doc: u32, f: impl FnOnce(&mut Doc) -> Result<R, Code>) -> Result<R, Code> {
    with_overwrites(doc, |doc| {
        doc.make_overwrites();
        f(doc)
    })
}

/// For all other calls.
pub(crate) fn with<R>(doc: u32, f: impl FnOnce(&mut Doc) -> Result<R, Code>) -> Result<R, Code> {
    with_draft(doc, |doc| {
        doc.spoil_draft();
        f(doc)
    })
}

/// The same at a later time.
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

#[inline(never)]
fn enter(docs: &mut Table<Box<Doc>>, doc: u32) -> Option<&mut Doc> {
    #[cfg(target_arch = "wasm32")]
    crate::memory::grow_ahead();
    Some(docs.get_mut(doc)?)
}
