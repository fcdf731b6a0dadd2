//! The exported functions that report the health of a document, and which of its edits are [confirmed](mod@crate::acks).

use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{at, with, with_draft};
use super::answer::{bytes, done, number};
use crate::convert;
use crate::rows;

/// Answers which edits the document and its active peers have, and figures of its traffic and size.
#[wasm_bindgen]
pub fn inspect(doc: u32) -> Vec<u8> {
    bytes(|out| with(doc, |doc| Ok(doc.inspect(out))))
}

/// Reports whether the document accepts edits, and which peers and voters it reaches.
#[wasm_bindgen]
pub fn health(doc: u32, steady: f64, wall: f64) -> Vec<u8> {
    bytes(|out| at(doc, (steady, wall), |doc| Ok(doc.health(out))))
}

/// Counts the edits of local writers that no permanent replica is known to have.
#[wasm_bindgen]
pub fn unacked(doc: u32) -> f64 {
    number(with_draft(doc, |doc| Ok(doc.present_acks().unacked() as f64)))
}

/// Answers how many bytes the entries of those edits take.
#[wasm_bindgen]
pub fn unacked_bytes(doc: u32) -> f64 {
    number(with(doc, |doc| {
        let seen = doc.replica.state().seen().clone();
        let unacked = doc.present_acks().unacked_among(&seen);
        Ok(doc.replica.state().restrict(&unacked).encode().len() as f64)
    }))
}

/// Answers the confirmations for other tabs: those that it has not answered before, or all.
#[wasm_bindgen]
pub fn acks(doc: u32, all: u32) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            let me = doc.replica.id();
            Ok(doc.present_acks().announce(me, all != 0, out))
        })
    })
}

/// Takes in the confirmations that another tab knows of.
#[wasm_bindgen]
pub fn acks_join(doc: u32, acks: &[u8]) -> f64 {
    done(with_draft(doc, |doc| doc.acks.join(acks)))
}

/// Counts the edits of a writer of imported data as unconfirmed.
#[wasm_bindgen]
pub fn acks_import(doc: u32, id: &[u8]) -> f64 {
    done(with_draft(doc, |doc| convert::id(id).map(|id| doc.acks.import(id))))
}

/// Answers the confirmations that the store lacks, as rows.
#[wasm_bindgen]
pub fn acks_rows(doc: u32) -> Vec<u8> {
    bytes(|out| with_draft(doc, |doc| Ok(rows::write_acks(doc.present_acks(), out))))
}
