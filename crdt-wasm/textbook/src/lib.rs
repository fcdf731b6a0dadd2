//! The wasm of the npm entry `crdt-wasm/textbook`: one class for each of six types of [`crdt_core::textbook`].
//!
//! The classes of `npm/src/textbook` wrap these. They check the arguments, draw the ids, and read the clock. Values cross as the
//! bytes of a [`Value`](crdt_core::Value), and each edit returns the bytes of its delta.
#![forbid(unsafe_code)]
#![cfg_attr(not(test), warn(clippy::needless_for_each))]

mod clock;
mod counter;
mod error;
mod register;
mod set;
mod state;

pub use clock::VectorClock;
pub use counter::{GCounter, PnCounter};
pub use register::{LwwRegister, MvRegister};
pub use set::OrSet;

#[cfg(target_arch = "wasm32")]
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();
