//! Containers and algorithms that know nothing of replication.

pub(crate) mod align;
pub(crate) mod hash;
pub(crate) mod keyed;
pub(crate) mod nested;
pub(crate) mod order;
pub(crate) mod ordered;
pub(crate) mod runs;
pub(crate) mod slab;
#[doc(hidden)]
pub mod small;
pub(crate) mod sort;
#[cfg(test)]
pub(crate) mod steps;
pub(crate) mod utf8;
