//! The two counters. Amounts cross as floats, which hold safe integers, because a `bigint` is allocated.

use wasm_bindgen::prelude::wasm_bindgen;

use crate::error::CrdtError;
use crate::state::{class, lattice};
use crate::tray::{self, TrayReader};

class! {
    /// A replica of a [`crdt_core::GCounter`].
    GCounter(crdt_core::GCounter)
}

lattice!("GCounter", crdt_core::GCounter, read_total);

fn read_total(from: &mut TrayReader<'_>) -> crdt_core::GCounter {
    crdt_core::GCounter::new().increment(from.id(), from.number()).expect("a first count does not overflow")
}

#[wasm_bindgen]
impl GCounter {
    /// Returns the count.
    pub fn value(&self) -> u128 {
        self.state.value()
    }

    /// Counts up.
    pub fn add(&mut self, amount: f64) -> Result<usize, CrdtError> {
        if amount == 0.0 {
            return Ok(0);
        }

        let id = self.writer.id();
        let delta = self.state.increment(id, amount as u64)?;
        Ok(tray::put(|to| {
            to.id(id);
            to.number(delta.of(id));
        }))
    }
}

class! {
    /// A replica of a [`crdt_core::PnCounter`].
    PnCounter(crdt_core::PnCounter)
}

lattice!("PnCounter", crdt_core::PnCounter, read_totals);

fn read_totals(from: &mut TrayReader<'_>) -> crdt_core::PnCounter {
    crdt_core::PnCounter::from_totals(from.id(), from.number(), from.number())
}

#[wasm_bindgen]
impl PnCounter {
    /// Returns the count.
    pub fn value(&self) -> i128 {
        self.state.value()
    }

    /// Counts up, or down if the amount is negative.
    pub fn add(&mut self, amount: f64) -> Result<usize, CrdtError> {
        if amount == 0.0 {
            return Ok(0);
        }

        let id = self.writer.id();
        let delta = if amount < 0.0 {
            self.state.decrement(id, -amount as u64)?
        } else {
            self.state.increment(id, amount as u64)?
        };

        let (up, down) = delta.totals_of(id);
        Ok(tray::put(|to| {
            to.id(id);
            to.number(up);
            to.number(down);
        }))
    }
}
