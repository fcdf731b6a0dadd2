//! No operation costs more because of what it does not touch.
//!
//! ```text
//! table.rs     every type, with every operation on it
//! counted.rs   counts their instructions at two sizes, under valgrind
//! coverage.rs  checks that the table calls every public method
//! ```

mod counted;
mod coverage;
mod expiring;
mod field;
mod pasts;
mod rich;
mod table;
mod typed;
