//! The exported functions that begin and end a [batch](crate::batch) of edits, and report its changes.

use crdt_sync::crdt_core::changes::Step;
use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{at, with, with_draft, with_overwrites};
use super::answer::{bytes, done, number};
use super::count;
use crate::convert;
use crate::replica::Doc;
use crate::tables::Report;
use crate::window::Window;

/// Sets the time of the edits that follow.
#[wasm_bindgen]
pub fn begin(doc: u32, steady: f64, wall: f64) -> f64 {
    // An event that waits shares its dots with the replica, which would copy those of all writers for each edit.
    done(at(doc, (steady, wall), |doc| Ok(doc.write_events())))
}

/// Ends a batch of edits. Bit 0 of the flags closes its record. The other bits count the overwrites that the caller has
/// noted. If there are any, the answer ends with whether it has a summary of them; see `overwrite.rs`.
#[wasm_bindgen]
pub fn commit(doc: u32, flags: u32) -> Vec<u8> {
    bytes(|out| with(doc, |doc| doc.commit(flags & 1 != 0, flags as usize >> 1, out)))
}

/// Ends a batch of edits without a report. Answers the counter of its last edit, or 0 if it made none.
#[wasm_bindgen]
pub fn end(doc: u32) -> f64 {
    number(with(doc, |doc| Ok(doc.end() as f64)))
}

/// Opens a [savepoint](crate::savepoint) in a batch or a draft. Answers its depth.
#[wasm_bindgen]
pub fn savepoint(doc: u32) -> f64 {
    number(with_draft(doc, |doc| Ok(doc.savepoint() as f64)))
}

/// Ends a savepoint, and keeps the edits since.
#[wasm_bindgen]
pub fn release(doc: u32, depth: u32) -> f64 {
    done(with_overwrites(doc, |doc| Ok(doc.release(depth as usize))))
}

/// Ends a savepoint, and takes back the edits since. Answers the writer's last counter before and after that.
#[wasm_bindgen]
pub fn roll_back(doc: u32, depth: u32) -> Vec<u8> {
    bytes(|out| {
        with_overwrites(doc, |doc| {
            for last in doc.roll_back(depth as usize)? {
                out.count(last);
            }
            Ok(())
        })
    })
}

/// Closes the open record.
#[wasm_bindgen]
pub fn flush(doc: u32, steady: f64, wall: f64) -> f64 {
    let flush = |doc: &mut Doc| {
        doc.flush();
        Ok(doc.replica.shown_with().0 as f64)
    };
    number(at(doc, (steady, wall), flush))
}

/// Reports the places that the edits of this batch have changed since the last call.
#[wasm_bindgen]
pub fn changes_so_far(doc: u32) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            doc.report_overwrites();
            Ok(doc.batch.news().write(&doc.handles, out))
        })
    })
}

/// Sets how much `commit` and `poll` say of changes.
#[wasm_bindgen]
pub fn set_changes(doc: u32, report: u32) -> f64 {
    done(with_draft(doc, |doc| Ok(doc.set_changes(Report::of(report).unwrap_or(Report::Places)))))
}

/// Lets `Outlines` report the content of the item or node with this id, or of this key. No bytes take all that back.
#[wasm_bindgen]
pub fn watch_inside(doc: u32, name: &[u8], is_key: u32) -> f64 {
    done(with_overwrites(doc, |doc| {
        let step = match name {
            [] => None,
            key if is_key != 0 => Some(Step::Key(convert::value(key)?)),
            id => Some(Step::Item { id: convert::dot(id)?, index: None }),
        };
        Ok(doc.watch_inside(step.as_ref()))
    }))
}

/// Counts the items with changes that `poll` has answered, and those that it will answer next.
#[wasm_bindgen]
pub fn changes_made(doc: u32) -> f64 {
    number(with(doc, |doc| {
        doc.write_events();
        Ok(f64::from(doc.changes_made))
    }))
}

/// Refuses new batches while others lack so many writes of this replica.
#[wasm_bindgen]
pub fn set_window(doc: u32, writes: f64) -> f64 {
    done(with(doc, |doc| {
        let earlier = doc.acks.unacked_among(doc.replica.received());
        count(writes).map(|writes| doc.window = Some(Window::new(writes, earlier)))
    }))
}
