//! The observed-remove set.

use crdt_core::{Causal, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::causal::{CausalType, edit};
use crate::error::CrdtError;
use crate::state::class;
use crate::tray::{self, TrayReader, TrayWriter};

type Set = crdt_core::OrSet<Value>;

class! {
    /// A replica of a [`crdt_core::OrSet`].
    ///
    /// JavaScript reads the float `2.0` of a Rust program as `2`, and passes it back as an integer. So each method also
    /// looks for the other spelling of its element.
    OrSet(Causal<Set>)
}

impl CausalType for Set {
    const NAME: &str = "OrSet";

    fn write_entry(element: Value, to: &mut TrayWriter<'_>) {
        to.last_value(&element);
    }

    fn read_entry(from: &mut TrayReader<'_>) -> Value {
        from.last_value()
    }
}

#[wasm_bindgen]
impl OrSet {
    /// Returns the number of elements.
    pub fn size(&self) -> usize {
        self.state.len()
    }

    /// Lists the elements in ascending order.
    pub fn elements(&self) -> usize {
        tray::put(|to| {
            for element in self.state.iter() {
                to.value(element);
            }
        })
    }

    /// Returns whether the set has the element on the tray.
    pub fn has(&self) -> Result<bool, CrdtError> {
        let element = tray::take_value()?;
        Ok(self.state.contains(&element) || self.other_spelling(&element).is_some())
    }

    /// Adds the element on the tray.
    pub fn add(&mut self) -> Result<usize, CrdtError> {
        let given = tray::take_value()?;
        let stored = self.other_spelling(&given).unwrap_or(given);
        edit(&mut self.state, &mut self.writer, |set| _ = set.insert(stored))
    }

    /// Removes the element on the tray.
    pub fn remove(&mut self) -> Result<usize, CrdtError> {
        let given = tray::take_value()?;
        let other = self.other_spelling(&given);
        edit(&mut self.state, &mut self.writer, |set| {
            set.remove(&given);
            if let Some(other) = other {
                set.remove(&other);
            }
        })
    }

    /// Removes all elements.
    pub fn clear(&mut self) -> Result<usize, CrdtError> {
        edit(&mut self.state, &mut self.writer, |set| _ = set.clear())
    }

    fn other_spelling(&self, element: &Value) -> Option<Value> {
        match element {
            // A text has only one spelling, which saves a lookup.
            Value::Text(_) => None,
            _ => self.state.other_spelling(element).cloned(),
        }
    }
}
