//! The two counters.

use crdt_core::codec::Canonical;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::error::CrdtError;
use crate::state::class;

class! {
    /// A replica of a [`crdt_core::GCounter`].
    GCounter(crdt_core::GCounter)
}

#[wasm_bindgen]
impl GCounter {
    /// Returns the count.
    pub fn value(&self) -> u128 {
        self.state.value()
    }

    /// Counts up.
    pub fn add(&mut self, amount: u64) -> Result<Vec<u8>, CrdtError> {
        Ok(self.state.increment(self.writer.id(), amount)?.encode())
    }
}

class! {
    /// A replica of a [`crdt_core::PnCounter`].
    PnCounter(crdt_core::PnCounter)
}

#[wasm_bindgen]
impl PnCounter {
    /// Returns the count.
    pub fn value(&self) -> i128 {
        self.state.value()
    }

    /// Counts up, or down if the amount is negative.
    pub fn add(&mut self, amount: i64) -> Result<Vec<u8>, CrdtError> {
        let id = self.writer.id();
        let delta = if amount < 0 {
            self.state.decrement(id, amount.unsigned_abs())?
        } else {
            self.state.increment(id, amount.unsigned_abs())?
        };
        Ok(delta.encode())
    }
}
