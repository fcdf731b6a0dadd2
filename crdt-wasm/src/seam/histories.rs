//! The exported functions for undo and redo.

use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{with, with_draft, with_overwrites};
use super::answer::{bytes, done, number};
use crate::code::Code;

/// Makes a history for undo and redo.
#[wasm_bindgen]
pub fn history_open(doc: u32, steps: u32) -> f64 {
    number(with_draft(doc, |doc| doc.history_open(steps as usize)).map(f64::from))
}

/// Frees a history.
#[wasm_bindgen]
pub fn history_close(doc: u32, history: u32) -> f64 {
    done(with_draft(doc, |doc| doc.histories.remove(history).map(drop).ok_or(Code::Disposed)))
}

/// Says which history records the edits that follow.
#[wasm_bindgen]
pub fn history_record(doc: u32, history: u32, joins: u32) -> f64 {
    done(with_overwrites(doc, |doc| Ok(doc.history_record(history, joins != 0))))
}

/// Answers in bits 0 and 1 whether a history has steps to undo and to redo. The other bits change when a step has
/// grown.
#[wasm_bindgen]
pub fn history_can(doc: u32, history: u32) -> f64 {
    number(with_draft(doc, |doc| doc.history_can(history)).map(f64::from))
}

/// Counts the steps that edits have begun in a history.
#[wasm_bindgen]
pub fn history_steps(doc: u32, history: u32) -> f64 {
    number(with_draft(doc, |doc| Ok(doc.histories.get(history).ok_or(Code::Disposed)?.steps_begun() as f64)))
}

/// Undoes or redoes a step.
#[wasm_bindgen]
pub fn undo(doc: u32, history: u32, redo: u32) -> Vec<u8> {
    bytes(|out| with(doc, |doc| doc.undo(history, redo != 0, out)))
}
