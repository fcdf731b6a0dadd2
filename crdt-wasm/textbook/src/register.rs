//! The two registers.

use crdt_core::{Causal, HybridClock, Timestamp, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::causal::{CausalType, edit};
use crate::error::CrdtError;
use crate::state::{class, lattice};
use crate::tray::{self, TrayReader, TrayWriter};

type Latest = crdt_core::LwwRegister<Value>;

class! {
    /// A replica of a [`crdt_core::LwwRegister`] that stands alone.
    LwwRegister(Latest)
}

lattice!("LwwRegister", Latest, read_write);

fn read_write(from: &mut TrayReader<'_>) -> Latest {
    let stamp = Timestamp::new(from.number(), from.number() as u16);
    Latest::new().write_alone(stamp, from.id(), from.last_value())
}

#[wasm_bindgen]
impl LwwRegister {
    /// Lists the value, if there is one.
    pub fn value(&self) -> usize {
        self.state.get().map_or(0, |value| tray::put(|to| to.value(value)))
    }

    /// Writes the value on the tray, which replaces the current one.
    pub fn set(&mut self, wall_ms: f64) -> Result<usize, CrdtError> {
        let value = tray::take_value()?;

        // Only timestamps rank the writes, so this one must follow the current one, however far that is ahead of the
        // wall clock.
        let current = self.state.stamp().unwrap_or_default();
        if current == Timestamp::MAX {
            return Err(CrdtError::new("OUT_OF_RANGE", "the value has the greatest timestamp, so none can replace it"));
        }
        let stamp = HybridClock::resume(0, current).tick(wall_ms as u64);

        let id = self.writer.id();
        let delta = self.state.write_alone(stamp, id, value);
        Ok(tray::put(|to| {
            to.number(stamp.ms());
            to.number(stamp.counter().into());
            to.id(id);
            to.last_value(delta.get().expect("the delta holds the write"));
        }))
    }
}

type Siblings = crdt_core::MvRegister<Value>;

class! {
    /// A replica of a [`crdt_core::MvRegister`].
    MvRegister(Causal<Siblings>)
}

impl CausalType for Siblings {
    const NAME: &str = "MvRegister";

    fn write_entry(value: Value, to: &mut TrayWriter<'_>) {
        to.last_value(&value);
    }

    fn read_entry(from: &mut TrayReader<'_>) -> Value {
        from.last_value()
    }
}

#[wasm_bindgen]
impl MvRegister {
    /// Lists the concurrent writes, each as the 16 bytes of its replica's id and its value.
    pub fn entries(&self) -> usize {
        let siblings = self.state.siblings();
        tray::put(|to| {
            for (dot, value) in siblings.dots.iter().zip(&siblings.values) {
                to.id(dot.replica());
                to.value(value);
            }
        })
    }

    /// Writes the value on the tray, which replaces all current ones.
    pub fn set(&mut self) -> Result<usize, CrdtError> {
        let value = tray::take_value()?;
        edit(&mut self.state, &mut self.writer, |register| register.write(value))
    }

    /// Removes all current values.
    pub fn clear(&mut self) -> Result<usize, CrdtError> {
        edit(&mut self.state, &mut self.writer, |register| _ = register.clear())
    }
}
