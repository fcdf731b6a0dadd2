//! The wasm of the npm entry `crdt-wasm/textbook`: one class for each of seven types of [`crdt_core::textbook`].
//!
//! The classes of `npm/src/textbook` wrap these. They check the arguments, draw the ids, and read the clock. Values
//! and deltas cross on the tray, a buffer that both sides share. An edit puts the parts of its delta there, and a method
//! that lists something puts the list there. Both return the length, which is 0 for an edit that has changed nothing.
#![forbid(unsafe_code)]
#![cfg_attr(not(test), warn(clippy::needless_for_each))]

mod causal;
mod clock;
mod counter;
mod error;
mod map;
mod register;
mod set;
mod state;
mod tray;

pub use clock::VectorClock;
pub use counter::{GCounter, PnCounter};
pub use map::CounterMap;
pub use register::{LwwRegister, MvRegister};
pub use set::OrSet;
pub use tray::tray;

#[cfg(target_arch = "wasm32")]
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();
