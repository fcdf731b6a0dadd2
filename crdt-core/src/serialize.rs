//! Support for serde, for every public value (feature `serde`).
//!
//! | value | in human-readable formats (JSON) | in compact formats (postcard) |
//! |---|---|---|
//! | states, deltas, plain lattices, anchors | their canonical bytes as base64url | their canonical bytes |
//! | [`ReplicaId`](crate::ReplicaId) | its text | its 16 bytes |
//! | [`Dot`](crate::clocks::Dot) | `[replica, counter]` | the same |
//! | [`DotSet`](crate::clocks::DotSet) | `[[replica, first, last], …]` | the same |
//! | [`VersionVector`](crate::VersionVector) | `[[replica, count], …]` | the same |
//! | [`Timestamp`](crate::Timestamp) | `[ms, counter]` | the same |
//! | [`Value`](crate::Value) | `{"Text": "milk"}`; numbers that JSON may round are texts | variant and content |
//!
//! Deserialising checks every value: a state by [`Canonical::decode`](crate::codec::Canonical::decode), the rest by the rules
//! of its type. A derived `Deserialize` would accept values that no constructor makes.
//!
//! A [`Writer`](crate::Writer) cannot be serialised: a copy of it would issue dots that are already in use.
//!
//! ```compile_fail
//! # use crdt_core::{ReplicaId, Writer};
//! fn stored<T: serde::Serialize>(_: &T) {}
//! stored(&Writer::new(ReplicaId::from_u128(1)));                 // does not compile
//! ```

mod canonical;
mod dots;
mod octets;
mod time;
mod value;
