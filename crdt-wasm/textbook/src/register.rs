//! The two registers.

use crdt_core::codec::Canonical;
use crdt_core::{Causal, Edit, EditError, HybridClock, Timestamp, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::error::CrdtError;
use crate::state::class;

class! {
    /// A replica of a [`crdt_core::LwwRegister`] that stands alone.
    LwwRegister(crdt_core::LwwRegister<Value>)
}

#[wasm_bindgen]
impl LwwRegister {
    /// Returns the value, if there is one.
    pub fn value(&self) -> Option<Vec<u8>> {
        self.state.get().map(Value::encode)
    }

    /// Writes a value, which replaces the current one.
    pub fn set(&mut self, value: &[u8], wall_ms: u64) -> Result<Vec<u8>, CrdtError> {
        let value = Value::decode(value)?;

        // Only timestamps rank the writes, so this one must follow the current one, however far that is ahead of the wall clock.
        let current = self.state.stamp().unwrap_or_default();
        if current == Timestamp::MAX {
            return Err(CrdtError::new("OUT_OF_RANGE", "the value has the greatest timestamp, so none can replace it"));
        }
        let stamp = HybridClock::resume(0, current).tick(wall_ms);

        Ok(self.state.write_alone(stamp, self.writer.id(), value).encode())
    }
}

type Siblings = crdt_core::MvRegister<Value>;

class! {
    /// A replica of a [`crdt_core::MvRegister`].
    MvRegister(Causal<Siblings>)
}

#[wasm_bindgen]
impl MvRegister {
    /// Lists the concurrent writes, each as the 16 bytes of its replica's id and its value.
    pub fn entries(&self) -> Vec<u8> {
        let siblings = self.state.siblings();
        let mut bytes = Vec::new();
        for (dot, value) in siblings.dots.iter().zip(&siblings.values) {
            bytes.extend(dot.replica().to_bytes());
            bytes.extend(value.encode());
        }
        bytes
    }

    /// Writes a value, which replaces all current ones.
    pub fn set(&mut self, value: &[u8]) -> Result<Vec<u8>, CrdtError> {
        let value = Value::decode(value)?;
        self.edit(|register| register.write(value))
    }

    /// Removes all current values.
    pub fn clear(&mut self) -> Result<Vec<u8>, CrdtError> {
        self.edit(|register| _ = register.clear())
    }

    /// Runs an edit under this replica's id, and returns its encoded delta.
    fn edit(&mut self, edit: impl FnOnce(&mut Edit<'_, Siblings>)) -> Result<Vec<u8>, CrdtError> {
        let (delta, ()) = self.state.try_edit(&mut self.writer, |register| {
            edit(register);
            Ok::<(), EditError>(())
        })?;
        Ok(delta.encode())
    }
}
