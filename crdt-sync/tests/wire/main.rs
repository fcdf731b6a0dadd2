//! Frames and records as bytes: their sizes, their golden files, and what a decoder refuses.

mod frames;
mod golden;
mod hostile;
mod inference;
#[path = "../../../crdt-core/tests/growth/instructions.rs"]
mod instructions;
mod samples;
