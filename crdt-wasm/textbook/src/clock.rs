//! The vector clock.

use crdt_core::internal::COUNTER_MAX;
use crdt_core::{Causality, EditError, Value, VersionVector};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::error::CrdtError;
use crate::state::{class, lattice, merge_bytes};
use crate::tray::{self, TrayReader};

class! {
    /// A replica of a [`VersionVector`].
    VectorClock(VersionVector)
}

lattice!("VectorClock", VersionVector, read_entries);

fn read_entries(from: &mut TrayReader<'_>) -> VersionVector {
    let mut clock = VersionVector::new();
    while !from.is_empty() {
        clock.raise(from.id(), from.number());
    }
    clock
}

#[wasm_bindgen]
impl VectorClock {
    /// Counts an event of this replica. The delta is the whole clock, as the event follows all events that the clock
    /// has seen.
    pub fn increment(&mut self) -> Result<usize, CrdtError> {
        let id = self.writer.id();
        let count = self.state.get(id);
        if count == COUNTER_MAX {
            return Err(EditError::Exhausted.into());
        }

        self.state.raise(id, count + 1);
        Ok(tray::put(|to| {
            for (id, count) in self.state.iter() {
                to.id(id);
                to.number(count);
            }
        }))
    }

    /// Tells how this clock relates to another one: 0 is equal, 1 before, 2 after, and 3 concurrent.
    pub fn compare(&self, other: &VectorClock) -> u8 {
        self.relation_to(&other.state)
    }

    /// Compares this clock to the delta whose parts are on the tray.
    pub fn compare_delta(&self) -> u8 {
        self.relation_to(&Self::take_delta())
    }

    /// Compares this clock to an encoded one.
    pub fn compare_bytes(&self, bytes: &[u8]) -> Result<u8, CrdtError> {
        let mut other = VersionVector::new();
        merge_bytes(&mut other, bytes, self.seed)?;
        Ok(self.relation_to(&other))
    }

    /// Lists the entries, each as the 16 bytes of an id and its count as a value.
    pub fn entries(&self) -> usize {
        tray::put(|to| {
            for (id, count) in self.state.iter() {
                to.id(id);
                to.value(&Value::Int(count.into()));
            }
        })
    }

    fn relation_to(&self, other: &VersionVector) -> u8 {
        match self.state.compare(other) {
            Causality::Equal => 0,
            Causality::Before => 1,
            Causality::After => 2,
            Causality::Concurrent => 3,
        }
    }
}
