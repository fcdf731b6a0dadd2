//! The map of counters.

use crdt_core::types::map::GMap;
use crdt_core::{Causal, Counter, Value};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::causal::{CausalType, edit};
use crate::error::CrdtError;
use crate::state::class;
use crate::tray::{self, TrayReader, TrayWriter};

/// A key of a [`GMap`] is gone when its counter is cleared, so this merges as an `OrMap` of counters does. That one can
/// hold a document beside each value, and so would double the download.
pub(crate) type Counts = GMap<String, Counter>;

class! {
    /// A replica of a [`GMap`] with a [`Counter`] under each text.
    CounterMap(Causal<Counts>)
}

impl CausalType for Counts {
    const NAME: &str = "CounterMap";

    fn write_entry((key, amount): Self::Entry, to: &mut TrayWriter<'_>) {
        to.number(amount.cast_unsigned());
        to.last_value(&Value::Text(key));
    }

    fn read_entry(from: &mut TrayReader<'_>) -> Self::Entry {
        let amount = from.number().cast_signed();
        (key_of(from.last_value()), amount)
    }
}

#[wasm_bindgen]
impl CounterMap {
    /// Returns the number of keys.
    pub fn size(&self) -> usize {
        self.state.len()
    }

    /// Lists the keys in ascending order, each followed by its count.
    pub fn entries(&self) -> usize {
        tray::put(|to| {
            for (key, counter) in self.state.iter() {
                to.value(&Value::Text(key.clone()));
                to.value(&Value::Int(counter.value()));
            }
        })
    }

    /// Lists the count under the key on the tray, if the map has that key.
    pub fn get(&self) -> Result<usize, CrdtError> {
        let key = key_of(tray::take_value()?);
        Ok(self.state.get(&key).map_or(0, |counter| tray::put(|to| to.value(&Value::Int(counter.value())))))
    }

    /// Counts up under the key on the tray, or down if the amount is negative.
    pub fn add(&mut self, amount: f64) -> Result<usize, CrdtError> {
        let key = key_of(tray::take_value()?);
        edit(&mut self.state, &mut self.writer, |map| map.at(key).add(amount as i64))
    }

    /// Removes the key on the tray.
    pub fn remove(&mut self) -> Result<usize, CrdtError> {
        let key = key_of(tray::take_value()?);
        edit(&mut self.state, &mut self.writer, |map| _ = map.at(key).clear())
    }

    /// Removes all keys.
    pub fn clear(&mut self) -> Result<usize, CrdtError> {
        let keys = Vec::from_iter(self.state.keys().cloned());
        edit(&mut self.state, &mut self.writer, |map| {
            for key in keys {
                map.at(key).clear();
            }
        })
    }
}

fn key_of(value: Value) -> String {
    let Value::Text(key) = value else { unreachable!("JavaScript has checked the key") };
    key
}
