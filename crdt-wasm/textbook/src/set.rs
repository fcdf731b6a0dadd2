//! The observed-remove set.

use crdt_core::codec::Canonical;
use crdt_core::{Causal, Edit, EditError, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::error::CrdtError;
use crate::state::class;

type Set = crdt_core::OrSet<Value>;

class! {
    /// A replica of a [`crdt_core::OrSet`].
    ///
    /// JavaScript reads the float `2.0` of a Rust program as `2`, and passes it back as an integer. So each method also looks for
    /// the other spelling of its element.
    OrSet(Causal<Set>)
}

#[wasm_bindgen]
impl OrSet {
    /// Returns the number of elements.
    pub fn size(&self) -> usize {
        self.state.len()
    }

    /// Lists the elements in ascending order.
    pub fn elements(&self) -> Vec<u8> {
        self.state.iter().flat_map(Value::encode).collect()
    }

    /// Returns whether the set has an element.
    pub fn has(&self, element: &[u8]) -> Result<bool, CrdtError> {
        let element = Value::decode(element)?;
        Ok(self.state.contains(&element) || self.state.other_spelling(&element).is_some())
    }

    /// Adds an element.
    pub fn add(&mut self, element: &[u8]) -> Result<Vec<u8>, CrdtError> {
        let given = Value::decode(element)?;
        let stored = self.state.other_spelling(&given).unwrap_or(&given).clone();
        self.edit(|set| _ = set.insert(stored))
    }

    /// Removes an element.
    pub fn remove(&mut self, element: &[u8]) -> Result<Vec<u8>, CrdtError> {
        let given = Value::decode(element)?;
        let other = self.state.other_spelling(&given).cloned();
        self.edit(|set| {
            set.remove(&given);
            if let Some(other) = other {
                set.remove(&other);
            }
        })
    }

    /// Removes all elements.
    pub fn clear(&mut self) -> Result<Vec<u8>, CrdtError> {
        self.edit(|set| _ = set.clear())
    }

    /// Runs an edit under this replica's id, and returns its encoded delta.
    fn edit(&mut self, edit: impl FnOnce(&mut Edit<'_, Set>)) -> Result<Vec<u8>, CrdtError> {
        let (delta, ()) = self.state.try_edit(&mut self.writer, |set| {
            edit(set);
            Ok::<(), EditError>(())
        })?;
        Ok(delta.encode())
    }
}
