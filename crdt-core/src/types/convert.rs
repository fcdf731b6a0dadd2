//! Converts stored values to the form that a Rust type gives them, and hides those that do not fit it.
//!
//! One value can have several *spellings*, such as `2` and `2.0`, because JavaScript and Rust write it differently.
//!
//! An `Elements` holds the conversion for the Rust type of a register's values or a set's elements. A `Snapshot` is
//! stored data as plain data, in which all spellings of a value are equal.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use crate::data::elements::Elements;
use crate::data::snapshot::Snapshot;
use crate::{Node, OrSet, Value};

impl Elements {
    /// Returns the conversion for a [`Merged`](crate::types::register::Merged): it accepts the values that `T` can read, and leaves them
    /// as they are.
    #[cfg(feature = "serde")]
    pub(crate) fn merged<T: serde::de::DeserializeOwned>() -> Self {
        Self::by(|value| crate::types::register::merged::decode::<T>(value).map(|_| value.clone()))
    }

    /// Returns what the Rust type shows of a register or a set, whose unconverted content is `all`. A register shows
    /// its greatest write that fits. A set shows the elements that fit, converted, sorted and without duplicates.
    pub(crate) fn read(self, node: &Node, all: Snapshot) -> Snapshot {
        let fitting = |value: &Value| self.convert(value).map(Cow::into_owned);
        match (node, all) {
            // The siblings are the concurrent writes, with the winner last.
            (Node::LwwRegister(register), _) => register
                .siblings()
                .into_iter()
                .rev()
                .find_map(|(_, value)| fitting(value))
                .map_or_default(Snapshot::from),
            (_, Snapshot::List(items, _)) => {
                let mut values = Vec::from_iter(items.iter().filter_map(|item| fitting(&item.to_value())));
                values.sort();
                values.dedup();
                Value::List(values).into()
            }
            (_, all) => all,
        }
    }
}

/// Returns true if two values differ, but are equal as plain data, as `2` and `2.0` are.
fn is_respelling(stored: &Value, value: &Value) -> bool {
    stored != value && Snapshot::from(stored) == Snapshot::from(value)
}

/// JavaScript and JSON cannot tell `2` from `2.0`. These find what is stored in the other way.
#[doc(hidden)]
impl Node {
    #[must_use]
    pub fn other_spelling(&self, element: &Value) -> Option<&Value> {
        let is_it = |stored: &Value| is_respelling(stored, element);
        match self {
            Self::GSet(set) => set.elements.find(element, &is_it),
            Self::OrSet(set) => set.elements.find(element, &is_it),
            Self::RwSet(set) => set.calls.find(element, &|stored| is_it(stored) && set.contains(stored)),
            _ => None,
        }
    }
}

impl OrSet<Value> {
    /// Returns the stored element that spells this one in another way, such as `2.0` for `2`.
    #[doc(hidden)]
    #[must_use]
    pub fn other_spelling(&self, element: &Value) -> Option<&Value> {
        self.elements.find(element, &|stored| is_respelling(stored, element))
    }
}
