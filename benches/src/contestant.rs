//! The large libraries, beside the small ones. [`crdt_types_bench::contestant`] says what each can be compared in.

pub mod automerge;
pub mod loro;
pub mod sync;
pub mod text;
pub mod tree;
pub mod yrs;

pub(crate) use crdt_types_bench::contestant::{crdt_kit, crdts, dson, ours, table};
