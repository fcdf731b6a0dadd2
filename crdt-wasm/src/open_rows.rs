//! Takes the rows that JavaScript has gathered while a program filled new items field by field.
//!
//! The first item is made as usual. Its content, and the items that follow it in a list, come in one call before any
//! other. JavaScript has told the program their ids by then, so it gathers only what nothing can refuse.

use crdt_sync::crdt_core::changes::{Path, Step};
use crdt_sync::crdt_core::clocks::Dot;
use crdt_sync::crdt_core::codec::Kind;
use crdt_sync::crdt_core::internal::{Op, Rows, Tag};
use crdt_sync::crdt_core::types::tree::Parent;
use crdt_sync::crdt_core::values::Element as _;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::assign::shape_at;
use crate::code::Code;
use crate::convert;
use crate::read::Place;
use crate::seam::{bytes, done, with_draft};

/// The most steps from the root to an item, and the most bytes of each key among them.
const STEPS_MAX: usize = 8;
const KEY_BYTES_MAX: usize = 1 << 10;

/// More dots than the rows of one call take.
const DOTS_MAX: u64 = 1 << 24;

/// A new item that is still empty.
pub(crate) struct OpenRows {
    path: Path,
    index: usize,
}

/// Lets the caller gather the content of the item that the last edit has made. `name` is its id or its key.
///
/// Answers nothing if later edits might be refused. Otherwise it answers the counter of the next dot, the length of the list, and
/// whether more items can follow the one at `index`.
#[wasm_bindgen]
pub fn open_rows(doc: u32, handle: u32, name: &[u8], index: u32) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            let mut path = doc.handles.path(handle)?;
            path.push(match doc.handles.get(handle)?.kind {
                Kind::OrMap => Step::Key(doc.stored_as(handle, name)?),
                _ => Step::Item { id: convert::dot(name)?, index: None },
            });

            let last = doc.own_last();
            let is_free = doc.trial.is_none() && doc.replica.ticket().is_ok() && doc.replica.last_issued() == last;
            let Some(far) = Dot::new(doc.replica.id(), last + DOTS_MAX) else { return Ok(()) };
            if !is_free || !is_short(&path) {
                return Ok(());
            }

            let index = index as usize;
            let list = if let Some(Place::List(list)) = doc.place(handle)? { Some(list) } else { None };
            out.count(last + 1);
            out.u32(list.map_or(0, |list| list.len()));
            out.u8(list.is_some_and(|list| list.has_room_after(index, far)).into());
            doc.open_rows = Some(OpenRows { path, index });
            Ok(())
        })
    })
}

/// Returns whether a path has so few steps and such short keys that no write below it can be refused for its depth or
/// size.
fn is_short(path: &[Step]) -> bool {
    // `weigh(1)` estimates the bytes of a key. It gives `None` for one that is too long or nests more than one level.
    let is_long =
        |step: &Step| matches!(step, Step::Key(key) if key.weigh(1).is_none_or(|bytes| bytes > KEY_BYTES_MAX));
    path.len() <= STEPS_MAX && !path.iter().any(is_long)
}

/// Writes what was gathered: the body of that item, and from byte `split` on the body of a list with the items behind it.
#[wasm_bindgen]
pub fn write_open_rows(doc: u32, rows: &[u8], split: u32) -> f64 {
    done(with_draft(doc, |doc| {
        let OpenRows { mut path, index } = doc.open_rows.take().ok_or(Code::Disposed)?;
        let (content, following) = rows.split_at_checked(split as usize).ok_or(Code::BadBytes)?;

        let content = Rows::new(Tag::MAP, content.to_vec()).ok_or(Code::BadBytes)?;
        if content.count() > 0 {
            doc.write_rows((path.clone(), Op::Fill(content)), &mut Vec::new())?;
        }

        path.pop();
        let tag = Tag::of(shape_at(&doc.shape, &path)?.0.of);
        let following = tag.and_then(|tag| Rows::new(tag, following.to_vec())).ok_or(Code::BadBytes)?;
        if following.count() > 0 {
            doc.write_rows((path, Op::Rows(Parent::Root, index + 1, following)), &mut Vec::new())?;
        }
        Ok(())
    }))
}
