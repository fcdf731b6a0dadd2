//! The exported functions that load, open and free a document, and that exchange rows with its store.
//!
//! A load collects the [rows](crate::rows) that were read from a store. JavaScript names it by a number, as it does a
//! document.

use std::cell::RefCell;

use crdt_sync::sans_io::Ticket;
use wasm_bindgen::prelude::wasm_bindgen;

use super::access::{DOCS, at, with};
use super::answer::{bytes, done, number};
use super::count;
use crate::code::Code;
use crate::convert;
use crate::replica::Doc;
use crate::rows::Stored;
use crate::table::Table;

thread_local! {
    /// The rows that were read so far for documents that are being opened.
    static LOADS: RefCell<Table<Box<Stored>>> = const { RefCell::new(Table::new()) };
}

/// Begins to read the rows of a document, and answers the number of the load. `seed` keys its hash tables.
#[wasm_bindgen]
pub fn load_begin(seed: f64) -> f64 {
    let stored = Box::new(Stored::new(seed.to_bits()));
    number(LOADS.with_borrow_mut(|loads| loads.insert(stored)).map(f64::from).ok_or(Code::TooLarge))
}

/// Adds a slice of the stored rows to a load.
#[wasm_bindgen]
pub fn load(load: u32, rows: &[u8]) -> f64 {
    done(LOADS.with_borrow_mut(|loads| loads.get_mut(load).ok_or(Code::Disposed)?.take(rows)))
}

/// Flushes a document, and takes in its state if that has at most 4,096 entries.
#[wasm_bindgen]
pub fn load_copy(load: u32, doc: u32, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        doc.flush();
        LOADS.with_borrow_mut(|loads| {
            loads.get_mut(load).map(|stored| stored.copy(&doc.replica, doc.run)).ok_or(Code::Disposed)
        })
    }))
}

/// Merges the rows of a load into an open document.
#[wasm_bindgen]
pub fn load_merge(load: u32, doc: u32, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        LOADS.with_borrow(|loads| doc.merge_stored(loads.get(load).ok_or(Code::Disposed)?))
    }))
}

/// Removes the dots of a withdrawal from a load. Their edits have moved to another id.
#[wasm_bindgen]
pub fn load_withdraw(load: u32, withdrawal: &[u8]) -> f64 {
    done(LOADS.with_borrow_mut(|loads| loads.get_mut(load).ok_or(Code::Disposed)?.withdraw(withdrawal)))
}

/// Answers a document that asks whether others have taken its unsent edits from the store.
#[wasm_bindgen]
pub fn load_readers(load: u32, doc: u32, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        LOADS.with_borrow(|loads| Ok(doc.tell_readers(loads.get(load).map(Box::as_ref))))
    }))
}

/// Answers the next compacted rows of a load, which replace the loaded ones. It answers no rows when it has finished.
#[wasm_bindgen]
pub fn fold(load: u32) -> Vec<u8> {
    bytes(|out| LOADS.with_borrow_mut(|loads| loads.get_mut(load).ok_or(Code::Disposed)?.fold(out)))
}

/// Frees a load without opening it.
#[wasm_bindgen]
pub fn load_drop(load: u32) -> f64 {
    done(LOADS.with_borrow_mut(|loads| loads.remove(load)).map(drop).ok_or(Code::Disposed))
}

/// Opens a document from a load, which it uses up, and answers the document's number.
///
/// `about` has the scope and the voters, `fresh` an unused replica id, and `seed` 32 random bytes.
#[wasm_bindgen]
pub fn open(about: &[u8], fresh: &[u8], seed: &[u8], flags: u32, load: u32, steady: f64, wall: f64) -> f64 {
    let opened = || {
        let stored = LOADS.with_borrow_mut(|loads| loads.remove(load)).ok_or(Code::Disposed)?;
        let fresh = convert::id(fresh)?;
        let seed = convert::array(seed)?;
        let doc = Doc::open(about, fresh, seed, flags, *stored, convert::now(steady, wall))?;
        DOCS.with_borrow_mut(|docs| docs.insert(Box::new(doc))).map(f64::from).ok_or(Code::TooLarge)
    };
    number(opened())
}

/// Frees a document.
#[wasm_bindgen]
pub fn dispose(doc: u32) -> f64 {
    done(DOCS.with_borrow_mut(|docs| docs.remove(doc)).map(drop).ok_or(Code::Disposed))
}

/// Begins to track unsent edits, so that they can move to a fresh id if a peer has other edits under their dots.
#[wasm_bindgen]
pub fn guard(doc: u32, ids: &[u8]) -> f64 {
    done(with(doc, |doc| doc.guard(ids)))
}

/// Says that the edits so far are about to be exported.
#[wasm_bindgen]
pub fn show(doc: u32, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| Ok(doc.show())))
}

/// Reports that the rows up to this ticket are stored.
#[wasm_bindgen]
pub fn durable(doc: u32, ticket: f64, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        let ticket = Ticket(count(ticket)?);
        doc.replica.durable(ticket, doc.now);
        doc.settle();
        Ok(())
    }))
}

/// Reports that the store has failed for good.
#[wasm_bindgen]
pub fn store_failed(doc: u32) -> f64 {
    done(with(doc, |doc| Ok(doc.replica.persist_failed(Ticket(0)))))
}

/// Closes the open record, and gives back the timestamps that the store has reserved. A later edit reserves them again.
#[wasm_bindgen]
pub fn release_timestamps(doc: u32, steady: f64, wall: f64) -> f64 {
    done(at(doc, (steady, wall), |doc| {
        doc.replica.release_timestamps(doc.now);
        doc.settle();
        Ok(())
    }))
}
