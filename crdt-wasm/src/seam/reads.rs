//! The exported functions that make [handles](crate::handle) for the places of a document, and read those places.

use crdt_sync::crdt_core::codec::Kind;
use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{with_draft, with_overwrites};
use super::answer::{bytes, changed, number};
use crate::convert::{self, SAFE_MAX};

/// Answers the handle of a child, which is valid for as long as the document lives.
#[wasm_bindgen]
pub fn field(doc: u32, parent: u32, key: &[u8], kind: u32) -> f64 {
    number(with_draft(doc, |doc| doc.field(parent, key, kind)).map(f64::from))
}

/// Answers a temporary handle of a child. It is valid until one is asked for that is not below it.
#[wasm_bindgen]
pub fn pass(doc: u32, parent: u32, key: &[u8], kind: u32) -> f64 {
    number(with_overwrites(doc, |doc| doc.pass(parent, key, kind)).map(f64::from))
}

/// Answers the content of a place, in the layout of its kind.
#[wasm_bindgen]
pub fn read(doc: u32, handle: u32) -> Vec<u8> {
    bytes(|out| {
        with_overwrites(doc, |doc| {
            // A drag often reads each register before it writes that.
            if doc.awaits_overwrite(handle)? {
                doc.make_overwrites();
            }
            doc.read(handle, out)
        })
    })
}

/// Answers the content of a text, which JavaScript decodes where it lies. Its first character is the code.
#[wasm_bindgen]
pub fn text(doc: u32, handle: u32) -> String {
    let answer = with_draft(doc, |doc| {
        let mut all = String::from("\0");
        if let Some(text) = doc.text(handle)? {
            all.reserve(text.len());
            all.extend(text.chunks());
        }
        Ok(all)
    });
    answer.unwrap_or_else(|code| char::from(code as u8).into())
}

/// Answers the value of a counter. It is NaN if the call is refused, or if JavaScript cannot hold the value exactly.
#[wasm_bindgen]
pub fn counter(doc: u32, handle: u32) -> f64 {
    let kinds = |kind| matches!(kind, Kind::GCounter | Kind::PnCounter | Kind::BoundedCounter | Kind::Counter);
    let number = with_draft(doc, |doc| Ok(doc.place_of(handle, kinds)?.map_or(Some(0), |place| place.number())));
    let number = number.ok().flatten().map(|number| number as f64);
    number.filter(|number| number.abs() <= SAFE_MAX).unwrap_or(f64::NAN)
}

/// Answers whether a flag is set.
#[wasm_bindgen]
pub fn flag(doc: u32, handle: u32) -> f64 {
    let kinds = |kind| matches!(kind, Kind::EwFlag | Kind::DwFlag);
    changed(with_draft(doc, |doc| Ok(doc.place_of(handle, kinds)?.is_some_and(|place| place.flag()))))
}

/// Counts the elements, keys, fields, or UTF-16 code units of a place.
#[wasm_bindgen]
pub fn size(doc: u32, handle: u32) -> f64 {
    let kinds = |kind| kind >= Kind::GSet;
    number(with_overwrites(doc, |doc| Ok(doc.place_of(handle, kinds)?.map_or(0, |place| place.len()) as f64)))
}

/// Answers whether a place has an element or a key.
#[wasm_bindgen]
pub fn has(doc: u32, handle: u32, value: &[u8]) -> f64 {
    changed(with_draft(doc, |doc| doc.has(handle, &doc.stored_as(handle, value)?)))
}

/// Answers whether any data is stored at a place.
#[wasm_bindgen]
pub fn there(doc: u32, handle: u32) -> f64 {
    changed(with_draft(doc, |doc| doc.is_there(handle)))
}

/// Answers the id of the item at an index of a list, or nothing if there is none.
#[wasm_bindgen]
pub fn item(doc: u32, handle: u32, index: u32) -> Vec<u8> {
    bytes(|out| {
        with_overwrites(doc, |doc| {
            if let Some(id) = doc.item_at(handle, index as usize)? {
                out.dot(id);
            }
            Ok(())
        })
    })
}

/// Answers whether the item at an index of a list has this id.
#[wasm_bindgen]
pub fn is_item_at(doc: u32, handle: u32, index: u32, id: &[u8]) -> f64 {
    changed(with_overwrites(doc, |doc| Ok(doc.item_at(handle, index as usize)? == Some(convert::dot(id)?))))
}

/// Answers the index of an item of a list, or the length of the list if it is not there.
#[wasm_bindgen]
pub fn position(doc: u32, handle: u32, id: &[u8]) -> f64 {
    number(with_overwrites(doc, |doc| Ok(doc.position(handle, convert::dot(id)?)? as f64)))
}

/// Answers an anchor at a position of a text.
#[wasm_bindgen]
pub fn anchor(doc: u32, handle: u32, at: f64, after: u32) -> Vec<u8> {
    bytes(|out| with_draft(doc, |doc| Ok(out.raw(&doc.anchor(handle, at, after != 0)?))))
}

/// Answers the current position of an anchor.
#[wasm_bindgen]
pub fn resolve(doc: u32, handle: u32, anchor: &[u8]) -> f64 {
    number(with_draft(doc, |doc| Ok(doc.resolve(handle, anchor)? as f64)))
}
