//! The exported functions for session tokens, read levels, acknowledgements, commits and rights.
//!
//! A function that has to ask other replicas answers the number of a call. `poll` reports its outcome later. `within`
//! is the call's timeout in milliseconds.

use crdt_sync::sans_io::Call;
use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{at, with, with_draft};
use super::answer::{bytes, number};
use super::count;
use crate::code::Code;
use crate::convert;

/// Combines two session tokens into one.
#[wasm_bindgen]
pub fn join(doc: u32, first: &[u8], second: &[u8]) -> Vec<u8> {
    bytes(|out| with(doc, |doc| doc.join(first, second, out)))
}

/// Answers the token of a client that has read the current state, and made the edits above the counter `before`.
#[wasm_bindgen]
pub fn seen(doc: u32, token: &[u8], before: f64, steady: f64, wall: f64) -> Vec<u8> {
    bytes(|out| at(doc, (steady, wall), |doc| doc.seen(token, count(before).ok(), out)))
}

/// Asks so many homes for their voters: 1 if there are voters, or may be.
#[wasm_bindgen]
pub fn seek_voters(doc: u32, homes: u32, steady: f64, wall: f64) -> f64 {
    number(at(doc, (steady, wall), |doc| {
        doc.replica.expect_homes(homes as usize);
        let may_have = doc.replica.seek_voters(doc.now);
        doc.settle();
        Ok(f64::from(u8::from(may_have)))
    }))
}

/// Asks for a read level, for the client with this token.
#[wasm_bindgen]
pub fn ask(doc: u32, token: &[u8], quorum: u32, age: f64, within: f64, steady: f64, wall: f64) -> f64 {
    call(at(doc, (steady, wall), |doc| doc.ask(token, quorum, age, count(within)?)))
}

/// Asks others whether they have edits.
#[wasm_bindgen]
pub fn acknowledge(doc: u32, id: &[u8], last: f64, ack: f64, within: f64, steady: f64, wall: f64) -> f64 {
    call(at(doc, (steady, wall), |doc| doc.acknowledge(id, count(last)?, convert::integer(ack)?, count(within)?)))
}

/// Begins the draft of a commit.
#[wasm_bindgen]
pub fn draft(doc: u32, steady: f64, wall: f64) -> Vec<u8> {
    bytes(|out| at(doc, (steady, wall), |doc| Ok(out.id(doc.draft()?))))
}

/// Ends the draft, and proposes it to the voters. Answers the number of the call plus 1, or 0 if nothing was proposed.
#[wasm_bindgen]
pub fn propose(doc: u32, within: f64, steady: f64, wall: f64) -> f64 {
    number(with_draft(doc, |doc| {
        doc.now = convert::now(steady, wall);
        Ok(doc.propose(count(within).ok())?.map_or(0, |call| call.number() + 1) as f64)
    }))
}

/// Asks again what became of a commit.
#[wasm_bindgen]
pub fn follow(doc: u32, commit: f64, within: f64, steady: f64, wall: f64) -> f64 {
    call(at(doc, (steady, wall), |doc| Ok(doc.follow(count(commit)?, count(within)?))))
}

/// Asks others for rights to spend from a bounded counter.
#[wasm_bindgen]
pub fn rights(doc: u32, handle: u32, amount: f64, within: f64, steady: f64, wall: f64) -> f64 {
    call(at(doc, (steady, wall), |doc| doc.rights(handle, count(amount)?, count(within)?)))
}

/// Answers the number of a call, or the negated code of the refusal.
fn call(answer: Result<Call, Code>) -> f64 {
    number(answer.map(|call| call.number() as f64))
}
