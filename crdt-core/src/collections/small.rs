//! Collections that are fast, or take little code. Only for the crates of this workspace.
//!
//! The usual ones are compiled anew for each type of item, and a page has to load them all. With `--cfg crdt_small`,
//! as `cargo xtask wasm` has it, plainer ones stand in under the same names. They have just the methods that are used.
//! Sets of dots use the one in `vec.rs` in all builds.

#[cfg(any(crdt_small, test))]
pub mod map;
#[cfg(any(crdt_small, test))]
pub mod set;
#[cfg(any(crdt_small, test))]
mod table;
#[cfg(test)]
mod tests;
pub mod vec;

cfg_select! {
    crdt_small => {
        pub use {map::Map as BTreeMap, set::Set as BTreeSet, vec::OneOrMore as SmallVec};
        pub(crate) use table::{Entry as TableEntry, Table as HashTable};
    }
    _ => {
        pub use alloc::collections::{BTreeMap, BTreeSet};
        pub(crate) use hashbrown::{HashTable, hash_table::Entry as TableEntry};
        pub use smallvec::SmallVec;
    }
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
