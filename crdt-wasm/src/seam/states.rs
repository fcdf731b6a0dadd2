//! The exported functions that encode and merge states and deltas, for the application's own transports.

use crdt_sync::crdt_core::internal::Checked;
use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{at, with};
use super::answer::{bytes, done};
use crate::rows;

/// Encodes the bare state.
#[wasm_bindgen]
pub fn state(doc: u32) -> Vec<u8> {
    bytes(|out| with(doc, |doc| Ok(out.raw(&doc.replica.state().encode()))))
}

/// Encodes the state with the id of its scope, and a checksum.
#[wasm_bindgen]
pub fn encode(doc: u32) -> Vec<u8> {
    bytes(|out| with(doc, |doc| Ok(doc.encode(out))))
}

/// Answers the bare state in the bytes of `encode`, of a copy or of a version.
#[wasm_bindgen]
pub fn bare_state(encoded: &[u8]) -> Vec<u8> {
    bytes(|out| Ok(out.raw(Checked::decode_of_page(encoded)?.1)))
}

/// Answers the digests of the dots and of the content, by which replicas compare their states.
#[wasm_bindgen]
pub fn digest(doc: u32) -> Vec<u8> {
    bytes(|out| {
        with(doc, |doc| {
            out.raw(&doc.replica.state().dots_digest().to_le_bytes());
            Ok(out.raw(&doc.replica.state().content_digest().to_le_bytes()))
        })
    })
}

/// Answers the dots that the document has seen.
#[wasm_bindgen]
pub fn version(doc: u32) -> Vec<u8> {
    bytes(|out| with(doc, |doc| Ok(out.raw(&rows::dots_to_bytes(doc.replica.state().seen())))))
}

/// Encodes the edits that a replica at this version lacks.
#[wasm_bindgen]
pub fn delta_since(doc: u32, version: &[u8]) -> Vec<u8> {
    bytes(|out| with(doc, |doc| doc.delta_since(version, out)))
}

/// Merges an encoded state, delta or frame.
#[wasm_bindgen]
pub fn merge(doc: u32, encoded: &[u8], steady: f64, wall: f64) -> Vec<u8> {
    bytes(|out| at(doc, (steady, wall), |doc| doc.merge(encoded, out)))
}

/// Switches deltas for the application's own transports.
#[wasm_bindgen]
pub fn set_deltas(doc: u32, on: u32) -> f64 {
    done(with(doc, |doc| Ok(doc.set_deltas(on != 0))))
}
