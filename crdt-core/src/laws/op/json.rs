//! The edits of JSON.

use super::{Operation, Removal, below, one_of};
use quickcheck::{Arbitrary, Gen};
use std::prelude::rust_2024::*;
use std::vec;

/// A value without what is in it. It is written as an empty one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JsonValue {
    /// A number.
    Number(u8),
    /// An object.
    Object,
    /// An array.
    Array,
}

/// An edit of JSON at the end of a way.
///
/// A step of the way is a key, or an item as a [`ListOp`](super::ListOp) counts them. The step after the last item names a new one.
/// The way ends early where there is no object or array.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct JsonOp {
    /// At least one step.
    pub way: Vec<u8>,
    /// The timestamp and the value to set. None removes what is there.
    pub write: Option<(u8, JsonValue)>,
}

impl Arbitrary for JsonOp {
    fn arbitrary(g: &mut Gen) -> Self {
        use JsonValue::{Array, Number, Object};
        let way = (0..one_of(g, &[1, 2, 2, 3, 3, 3])).map(|_| one_of(g, &[0, 0, 0, 1])).collect();
        let write = (below(g, 3) as u8, one_of(g, &[Number(1), Number(2), Object, Object, Array, Array]));
        Self { way, write: (below(g, 4) > 0).then_some(write) }
    }
}

impl Operation for JsonOp {
    fn alphabet() -> Vec<Self> {
        let set = |value| Self { way: vec![0, 0], write: Some((0, value)) };
        vec![set(JsonValue::Object), set(JsonValue::Array), Self { way: vec![0], write: None }]
    }

    fn removal(&self) -> Removal {
        if self.write.is_none() { Removal::Nested } else { Removal::None }
    }
}

/// An edit of the tuple under one key of JSON. The first number of a write is its timestamp.
#[cfg(test)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TupleOp {
    /// Sets the whole tuple. One of another length is removed first.
    Set(u8, Vec<u8>),
    /// Sets the first number by its index, if there is a tuple.
    SetFirst(u8, u8),
    /// Removes the key.
    Remove,
}

#[cfg(test)]
impl Arbitrary for TupleOp {
    fn arbitrary(g: &mut Gen) -> Self {
        let stamp = below(g, 3) as u8;
        let len = one_of(g, &[1, 2, 3, 3, 3]);
        match below(g, 6) {
            0 => Self::Remove,
            1 => Self::SetFirst(stamp, below(g, 4) as u8),
            _ => Self::Set(stamp, (0..len).map(|_| below(g, 4) as u8).collect()),
        }
    }
}

#[cfg(test)]
impl Operation for TupleOp {
    fn alphabet() -> Vec<Self> {
        vec![Self::Set(0, vec![1, 2]), Self::Set(0, vec![1, 3]), Self::Set(1, vec![4]), Self::Remove]
    }

    fn removal(&self) -> Removal {
        if *self == Self::Remove { Removal::Nested } else { Removal::None }
    }
}
