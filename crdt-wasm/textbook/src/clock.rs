//! The vector clock.

use crdt_core::codec::Canonical;
use crdt_core::internal::COUNTER_MAX;
use crdt_core::{Causality, EditError, Value, VersionVector};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::error::CrdtError;
use crate::state::{class, merge_bytes};

class! {
    /// A replica of a [`VersionVector`].
    VectorClock(VersionVector)
}

#[wasm_bindgen]
impl VectorClock {
    /// Counts an event of this replica. The delta is the whole clock, as the event follows all events that the clock has seen.
    pub fn increment(&mut self) -> Result<Vec<u8>, CrdtError> {
        let id = self.writer.id();
        if self.state.get(id) == COUNTER_MAX {
            return Err(EditError::Exhausted.into());
        }

        self.state.increment(id);
        Ok(self.state.encode())
    }

    /// Tells how this clock relates to an encoded one.
    pub fn compare(&self, bytes: &[u8]) -> Result<String, CrdtError> {
        let mut other = VersionVector::new();
        merge_bytes(&mut other, bytes, self.seed)?;

        let word = match self.state.compare(&other) {
            Causality::Before => "before",
            Causality::After => "after",
            Causality::Equal => "equal",
            Causality::Concurrent => "concurrent",
        };
        Ok(word.to_owned())
    }

    /// Lists the entries, each as the 16 bytes of an id and its count as a value.
    pub fn entries(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (id, count) in self.state.iter() {
            bytes.extend(id.to_bytes());
            bytes.extend(Value::Int(count.into()).encode());
        }
        bytes
    }
}
