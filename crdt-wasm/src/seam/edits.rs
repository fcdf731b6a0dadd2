//! The exported functions that edit one place of a document, which a [handle](crate::handle) names.
//!
//! Unless a function says otherwise, it answers 1 if the document has changed, and 0 if not.

use wasm_bindgen::prelude::wasm_bindgen;

use super::access::with_draft;
use super::answer::{changed, number};
use super::count;
use crate::convert;
use crate::edit::Op;

/// Adds to a counter; spends rights of a bounded one.
#[wasm_bindgen]
pub fn add(doc: u32, handle: u32, by: f64) -> f64 {
    changed(with_draft(doc, |doc| doc.edit(handle, &Op::Add(convert::integer(by)?))))
}

/// Hands rights to another replica.
#[wasm_bindgen]
pub fn grant(doc: u32, handle: u32, to: &[u8], amount: f64) -> f64 {
    changed(with_draft(doc, |doc| doc.edit(handle, &Op::Grant(convert::id(to)?, count(amount)?))))
}

/// Takes over the rights of former ids.
#[wasm_bindgen]
pub fn inherit(doc: u32, handle: u32) -> f64 {
    changed(with_draft(doc, |doc| doc.edit(handle, &Op::Inherit)))
}

/// Sets a flag or takes it back.
#[wasm_bindgen]
pub fn set_flag(doc: u32, handle: u32, on: u32) -> f64 {
    changed(with_draft(doc, |doc| doc.edit(handle, &Op::Flag(on != 0))))
}

/// Writes a register that has a handle. Only tests call it, to compare this with [`write_at`](crate::write_at).
#[wasm_bindgen]
pub fn write(doc: u32, handle: u32, value: &[u8]) -> f64 {
    changed(with_draft(doc, |doc| doc.write(handle, &convert::value(value)?)))
}

/// Writes an entry of a last-writer map.
#[wasm_bindgen]
pub fn write_entry(doc: u32, handle: u32, key: &[u8], value: &[u8]) -> f64 {
    changed(with_draft(doc, |doc| {
        let key = convert::value(key)?;
        let value = convert::value(value)?;
        let stamp = doc.stamp(handle)?;
        doc.edit(handle, &Op::WriteEntry(&key, &value, stamp))
    }))
}

/// Adds an element, or a key with an empty value.
#[wasm_bindgen]
pub fn insert(doc: u32, handle: u32, value: &[u8]) -> f64 {
    changed(with_draft(doc, |doc| doc.insert(handle, &doc.stored_as(handle, value)?)))
}

/// Removes an element, or a key with all that is below it.
#[wasm_bindgen]
pub fn remove(doc: u32, handle: u32, value: &[u8]) -> f64 {
    changed(with_draft(doc, |doc| {
        let stored = doc.stored_as(handle, value)?;
        let given = convert::value(value)?;
        let stamp = doc.stamp(handle)?;

        // A number may be stored both as a float and as an integer, so remove both spellings.
        Ok((stored != given && doc.edit(handle, &Op::Remove(&stored, stamp))?)
            | doc.edit(handle, &Op::Remove(&given, stamp))?)
    }))
}

/// Replaces pieces of a text.
#[wasm_bindgen]
pub fn splice(doc: u32, handle: u32, splices: &[u8]) -> f64 {
    changed(with_draft(doc, |doc| doc.edit(handle, &Op::Splice(&convert::splices(splices)?))))
}

/// Inserts an item into a list if `from` is negative, removes one if `to` is, and otherwise moves one. An insertion
/// answers the counter of the new id.
#[wasm_bindgen]
pub fn arrange(doc: u32, handle: u32, from: f64, to: f64) -> f64 {
    let index = |at: f64| if at < 0.0 { Ok(None) } else { count(at).map(|at| Some(at as usize)) };
    number(with_draft(doc, |doc| doc.arrange(handle, index(from)?, index(to)?)).map(|answer| answer as f64))
}

/// Removes all removable content of a place.
#[wasm_bindgen]
pub fn clear(doc: u32, handle: u32) -> f64 {
    changed(with_draft(doc, |doc| {
        let stamp = doc.stamp(handle)?;
        doc.edit(handle, &Op::Clear(stamp))
    }))
}
