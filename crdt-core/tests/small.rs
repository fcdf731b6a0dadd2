//! The laws for the variant `crdt_small`, which the npm package runs. `cargo xtask soak "laws: small"` builds it.
#![cfg(crdt_small)]

#[path = "behaviour/laws.rs"]
mod laws;
