//! The parts of the examples in `src/bin/example` that they share, or that tests run without starting a process.

pub mod history;
pub mod inspect;
pub mod market;
pub mod memory;
pub mod partition;
pub mod progress;
pub mod random;
pub mod scratch;
pub mod trio;
