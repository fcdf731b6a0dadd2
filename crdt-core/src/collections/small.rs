//! Collections that take little code in a page, which has to load each of them once for each type of item.
//!
//! With `--cfg crdt_small`, as `cargo xtask wasm` has it, the vector in `vec.rs` stands in for `SmallVec`. Sets of dots
//! use it in all builds.

#[cfg(test)]
mod tests;
pub mod vec;

cfg_select! {
    crdt_small => { pub use vec::OneOrMore as SmallVec; }
    _ => { pub use smallvec::SmallVec; }
}

pub use crate::collections::hash::{of as hash_of, xxh3_64, xxh3_64_with_seed, xxh3_128};
pub use crate::collections::nested::Nested;
pub use crate::collections::sort::Sort;

/// A part of a data type that is larger than a register. The small build, which is for web pages, keeps it on the heap:
/// there, each field of each item takes the room of the largest data type.
#[cfg(crdt_small)]
pub(crate) type Large<T> = alloc::boxed::Box<T>;
#[cfg(not(crdt_small))]
pub(crate) type Large<T> = T;

/// Wraps a value as a [`Large`]: the small build moves it to the heap, and other builds keep it inline.
#[inline]
pub(crate) fn large<T>(part: T) -> Large<T> {
    cfg_select! {
        crdt_small => Large::new(part),
        _ => part,
    }
}
