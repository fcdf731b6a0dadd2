#![doc = include_str!("../SEAM.md")]
#![forbid(unsafe_code)]

mod ask;
mod change;
mod code;
mod convert;
mod draft;
mod edit;
mod events;
mod handle;
mod health;
mod merge;
mod read;
mod replica;
mod rows;
mod seam;
mod table;
mod window;

pub use seam::*;

/// Four kilobytes smaller than the standard one.
#[cfg(target_arch = "wasm32")]
#[global_allocator]
static ALLOCATOR: talc::wasm::WasmDynamicTalc = talc::wasm::new_wasm_dynamic_allocator();
