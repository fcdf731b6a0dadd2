//! The exported functions for the scope of a document and the replica id under which it writes.

use crdt_sync::ScopeId;
use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{at, with, with_draft};
use super::answer::{bytes, done};
use super::{count, peer};
use crate::code::Code;
use crate::convert;

/// Answers the id of the scope with this name.
#[wasm_bindgen]
pub fn scope_of(name: &[u8]) -> Vec<u8> {
    bytes(|out| {
        let name = str::from_utf8(name).map_err(|_| Code::BadValue)?;
        out.raw(&ScopeId::named(name).to_bytes());
        Ok(())
    })
}

/// Answers the replica id under which the document writes.
#[wasm_bindgen]
pub fn replica(doc: u32) -> Vec<u8> {
    bytes(|out| with_draft(doc, |doc| Ok(out.id(doc.replica.id()))))
}

/// Answers a new id that encodes which edits this document has now, or nothing if a random one will
/// do.
#[wasm_bindgen]
pub fn id_after(doc: u32) -> Vec<u8> {
    bytes(|out| {
        let id = with(doc, |doc| Ok(crate::visits::id_after(doc.replica.received(), doc.replica.id())))?;
        if let Some(id) = id {
            out.id(id);
        }
        Ok(())
    })
}

/// Continues under another id, with `next` as the lowest counter of its next edit.
#[wasm_bindgen]
pub fn adopt(doc: u32, id: &[u8], next: f64, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        let next = count(next)?;
        doc.adopt(convert::id(id)?, next);
        Ok(())
    }))
}

/// Asks the home server at the other end of a link to lend an id.
#[wasm_bindgen]
pub fn borrow(doc: u32, link: u32) -> f64 {
    done(with(doc, |doc| Ok(doc.replica.borrow_id(peer(link)))))
}

/// Gives a lent id back.
#[wasm_bindgen]
pub fn give_back(doc: u32, link: u32, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        doc.replica.give_back(peer(link), doc.now);
        doc.settle();
        Ok(())
    }))
}
