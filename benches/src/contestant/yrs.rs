//! `yrs`: a document; one map in it. Merging goes through bytes (format v2).

use crate::Who;
use crate::replica::{Replica, Stored, Write, lent};
use yrs::any::Number;
use yrs::updates::decoder::Decode;
use yrs::{Any, Doc, Map, MapRef, ReadTxn, StateVector, Transact, Update};

/// A document with its only map.
pub struct Document {
    pub doc: Doc,
    pub map: MapRef,
}

impl Document {
    pub fn new(id: u64) -> Self {
        let doc = Doc::with_client_id(id);
        let map = doc.get_or_insert_map("map");
        Self { doc, map }
    }

    /// One transaction per write, as when each is an edit of its own.
    pub fn write(&self, key: &str, value: u64) {
        self.map.insert(&mut self.doc.transact_mut(), key, Any::Number(Number::Int(value as i64)));
    }

    pub fn remove(&self, key: &str) {
        self.map.remove(&mut self.doc.transact_mut(), key);
    }

    pub fn bytes(&self) -> Vec<u8> {
        self.doc.transact().encode_state_as_update_v2(&StateVector::default())
    }

    pub fn merge(&self, bytes: &[u8]) {
        let update = Update::decode_v2(bytes).expect("its own bytes");
        self.doc.transact_mut().apply_update(update).expect("its own update");
    }

    pub fn from_bytes(id: u64, bytes: &[u8]) -> Self {
        let document = Self::new(id);
        document.merge(bytes);
        document
    }
}

impl Replica for Document {
    const WHO: Who = Who::Yrs;
    const MAKES_DELTAS: bool = false;
    type Edit = Write;
    type State = Vec<u8>;

    fn new(id: u64) -> Self {
        Self::new(id)
    }

    fn fork(&self, id: u64) -> Self {
        Self::from_bytes(id, &self.state())
    }

    fn edit(&mut self, Write { key, value, .. }: &Write) {
        match value {
            Some(value) => self.write(key, *value),
            None => self.remove(key),
        }
    }

    fn state(&self) -> Vec<u8> {
        self.bytes()
    }

    fn merge(&mut self, other: &mut Option<Vec<u8>>) {
        Self::merge(self, lent(other).as_slice());
    }
}

impl Stored for Document {
    fn encode(&self) -> Vec<u8> {
        self.bytes()
    }

    fn decode(bytes: &[u8]) -> Self {
        Self::from_bytes(9, bytes)
    }
}
