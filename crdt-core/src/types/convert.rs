//! What the Rust type of some values makes of the stored ones.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use crate::data::elements::Elements;
use crate::data::snapshot::Snapshot;
use crate::{Node, OrSet, Value};

impl Elements {
    /// Takes the values that a [`Merged`](crate::Merged) can read, as they are spelled.
    #[cfg(feature = "serde")]
    pub(crate) fn merged<T: serde::de::DeserializeOwned>() -> Self {
        Self::by(|value| crate::types::register::merged::decode::<T>(value).map(|_| value.clone()))
    }

    /// What the type shows of a register or a set that has this data.
    pub(crate) fn read(self, node: &Node, all: Snapshot) -> Snapshot {
        let fitting = |value: &Value| self.convert(value).map(Cow::into_owned);
        match (node, all) {
            (Node::LwwRegister(register), _) => register
                .siblings()
                .into_iter()
                .rev()
                .find_map(|(_, value)| fitting(value))
                .map(Snapshot::from)
                .unwrap_or_default(),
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
