//! Values for Rust types that spell them in another way.

use core::any::TypeId;

use alloc::borrow::Cow;
use alloc::vec::Vec;

use super::Snapshot;
use super::snapshot::integer;
use crate::{Element, Float, Kind, Node, Value};

/// The element that a value stands for.
pub(crate) fn element<T: Element>(value: &Value) -> Option<T> {
    if cfg!(crdt_small) { T::from_value(value.clone()) } else { T::from_any_spelling(value) }
}

/// Another spelling that serde would take for a value: of a number, or of bytes.
pub(crate) fn respelled(value: &Value) -> Option<Value> {
    match value {
        Value::Int(int) => Float::new(*int as f64).map(Value::Float),
        Value::Float(_) => integer(value).map(Value::Int),
        Value::List(items) => {
            items.iter().map(|item| u8::from_value(item.clone())).collect::<Option<_>>().map(Value::Bytes)
        }
        Value::Text(text) => uuid::Uuid::try_parse(text).ok().map(|id| id.to_value()),
        _ => None,
    }
}

/// The Rust type of some values or keys, as a function that spells a value like it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Elements(Option<fn(&Value) -> Option<Value>>);

impl Elements {
    pub(super) const ANY: Self = Self(None);

    pub(super) fn of<T: Element>() -> Self {
        // Nothing decodes as a `&'static str`, but it can be read.
        let is_any = [TypeId::of::<Value>(), TypeId::of::<&str>()].contains(&TypeId::of::<T>());
        if is_any { Self::ANY } else { Self(Some(|value| Some(element::<T>(value)?.to_value()))) }
    }

    /// Takes the values that a [`Merged`](crate::Merged) can read, as they are spelled.
    #[cfg(feature = "serde")]
    pub(super) fn merged<T: serde::de::DeserializeOwned>() -> Self {
        Self(Some(|value| crate::types::register::merged::decode::<T>(value).map(|_| value.clone())))
    }

    /// A page has no Rust types.
    pub(super) fn is_any(self) -> bool {
        cfg!(crdt_small) || self.0.is_none()
    }

    pub(super) fn takes(self, value: &Value) -> bool {
        self.is_any() || self.convert(value).is_some()
    }

    pub(super) fn convert(self, value: &Value) -> Option<Cow<'_, Value>> {
        self.0.filter(|_| !self.is_any()).map_or(Some(Cow::Borrowed(value)), |convert| convert(value).map(Cow::Owned))
    }

    /// One value as the type spells it, if it fits.
    pub(super) fn spelled(self, data: &Snapshot) -> Cow<'_, Snapshot> {
        if self.is_any() || data.is_absent() {
            return Cow::Borrowed(data);
        }
        self.convert(&data.to_value()).map_or(Cow::Borrowed(data), |value| Cow::Owned((&*value).into()))
    }

    /// The same for all data of a register or a set.
    pub(super) fn spelled_in(self, kind: Kind, data: &Snapshot) -> Cow<'_, Snapshot> {
        match data {
            Snapshot::List(items, _) if kind != Kind::LwwRegister && !self.is_any() => Cow::Owned(Snapshot::List(
                items.iter().map(|item| self.spelled(item).into_owned()).collect(),
                Vec::new(),
            )),
            _ => self.spelled(data),
        }
    }

    /// What the type shows of a register or a set that has this data.
    pub(super) fn read(self, node: &Node, all: Snapshot) -> Snapshot {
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
