//! A buffer that JavaScript reads and writes in place, so that a call allocates nothing to pass its data.
//!
//! It carries a value on its way in, and the *parts* of a delta in both directions. These are the delta's fields, each
//! of a fixed width, and then its value. JavaScript keeps them without looking inside. Were deltas kept in the wasm, a
//! loop of edits would fill its memory, because finalizers run only between tasks. Parts never leave the process, so
//! unlike encoded bytes they need no validation, and their layout may change.

use std::cell::RefCell;

use crdt_core::codec::Canonical;
use crdt_core::internal::short_value;
use crdt_core::{DecodeError, ReplicaId, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::error::CrdtError;

const WORD_BYTES: usize = 4;

/// The first byte of an encoded [`Value::Text`].
const TEXT_TAG: u8 = 6;

thread_local! {
    static TRAY: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Gives the tray this length, and returns its address. The bytes up to that length stay.
#[wasm_bindgen]
pub fn tray(len: usize) -> *mut u8 {
    TRAY.with_borrow_mut(|tray| {
        tray.resize(len, 0);
        tray.as_mut_ptr()
    })
}

/// Replaces the content of the tray, and returns its new length.
pub(crate) fn put(write: impl FnOnce(&mut TrayWriter<'_>)) -> usize {
    TRAY.with_borrow_mut(|tray| {
        tray.clear();
        write(&mut TrayWriter(tray));
        tray.len()
    })
}

/// Reads what JavaScript has put on the tray.
pub(crate) fn take<T>(read: impl FnOnce(&mut TrayReader<'_>) -> T) -> T {
    TRAY.with_borrow(|tray| read(&mut TrayReader(tray)))
}

/// Reads the value that JavaScript has put on the tray.
pub(crate) fn take_value() -> Result<Value, CrdtError> {
    Ok(take(|from| decode_value(from.0))?)
}

fn decode_value(bytes: &[u8]) -> Result<Value, DecodeError> {
    match short_value(bytes) {
        Some((value, _)) => Ok(value),
        None => Value::decode(bytes),
    }
}

pub(crate) struct TrayWriter<'t>(&'t mut Vec<u8>);

impl TrayWriter<'_> {
    pub(crate) fn id(&mut self, id: ReplicaId) {
        self.0.extend_from_slice(&id.to_bytes());
    }

    pub(crate) fn number(&mut self, number: u64) {
        self.0.extend_from_slice(&number.to_le_bytes());
    }

    pub(crate) fn value(&mut self, value: &Value) {
        match value {
            // Most values are short texts, for which the encoder's own buffer would cost more than the copy.
            Value::Text(text) if let Ok(len @ 0..0x80) = u8::try_from(text.len()) => {
                self.0.extend_from_slice(&[TEXT_TAG, len]);
                self.0.extend_from_slice(text.as_bytes());
            }
            _ => self.0.extend_from_slice(&value.encode()),
        }
    }

    /// Writes the value that ends the parts of a delta. JavaScript copies whole words, so one to four bytes follow, each
    /// of which holds their number.
    pub(crate) fn last_value(&mut self, value: &Value) {
        self.value(value);
        let padding = WORD_BYTES - self.0.len() % WORD_BYTES;
        self.0.resize(self.0.len() + padding, padding as u8);
    }
}

pub(crate) struct TrayReader<'t>(&'t [u8]);

impl TrayReader<'_> {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn id(&mut self) -> ReplicaId {
        ReplicaId::from_bytes(self.array())
    }

    pub(crate) fn number(&mut self) -> u64 {
        u64::from_le_bytes(self.array())
    }

    pub(crate) fn last_value(&mut self) -> Value {
        let padded = std::mem::take(&mut self.0);
        let padding = usize::from(padded[padded.len() - 1]);
        decode_value(&padded[..padded.len() - padding]).expect("the parts end with a value")
    }

    fn array<const N: usize>(&mut self) -> [u8; N] {
        let (first, rest) = self.0.split_first_chunk().expect("the parts are whole");
        self.0 = rest;
        *first
    }
}
