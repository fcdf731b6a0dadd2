//! Vectors, ordered sets and ordered maps as elements. Each is one value, which a write replaces as a whole.
//!
//! They have the values that serde gives them within a `Custom` type, apart from `Vec<u8>`.

use core::any::{Any, TypeId};

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::{Element, Fields, LENGTH_WEIGHT, Unreadable, Value, convert, weigh_bytes};

/// Returns the value of a map: a record where the keys are texts, each once, and else a list of pairs. Both ascend.
pub(crate) fn map_value(mut pairs: Vec<(Value, Value)>) -> Value {
    pairs.sort();
    let are_names = pairs.iter().all(|(key, _)| matches!(key, Value::Text(_))) && keys_ascend(&pairs);
    if !are_names {
        return Value::List(pairs.into_iter().map(|(key, item)| Value::List([key, item].into())).collect());
    }

    let fields = pairs.into_iter().filter_map(|(key, item)| Some((Element::from_value(key)?, item)));
    Value::Record(Fields::ascending(fields.collect()).expect("the keys ascend"))
}

fn keys_ascend(pairs: &[(Value, Value)]) -> bool {
    pairs.is_sorted_by(|left, right| left.0 < right.0)
}

/// Returns the keys and values of a record, or of a list of pairs.
fn pairs_of(value: Value) -> Option<Vec<(Value, Value)>> {
    match value {
        Value::Record(fields) => Some(fields.into_iter().map(|(name, item)| (Value::Text(name), item)).collect()),
        Value::List(items) => items.into_iter().map(Element::from_value).collect(),
        _ => None,
    }
}

fn items_of(value: &Value) -> Option<&[Value]> {
    if let Value::List(items) = value { Some(items) } else { None }
}

fn weigh_list<'i, T: Element>(mut items: impl Iterator<Item = &'i T>, levels: usize) -> Option<usize> {
    let below = levels.checked_sub(1)?;
    items.try_fold(LENGTH_WEIGHT, |sum, item| Some(sum + item.weigh(below)?))
}

/// Rust allows no implementation for `Vec<u8>` beside the one for all vectors, so that one asks for the type.
fn as_bytes(items: &dyn Any) -> Option<&Vec<u8>> {
    items.downcast_ref()
}

fn is_byte<T: Element>() -> bool {
    TypeId::of::<T>() == TypeId::of::<u8>()
}

/// Returns `None` unless `T` is `u8`.
fn from_bytes<T: Element>(mut bytes: Vec<u8>) -> Option<Vec<T>> {
    (&mut bytes as &mut dyn Any).downcast_mut().map(core::mem::take)
}

/// Encoded as a list. A `Vec<u8>` is encoded as bytes.
impl<T: Element> Element for Vec<T> {
    const ORDERED_AS_VALUES: bool = T::ORDERED_AS_VALUES;
    const HAS_ONE_SPELLING: bool = T::HAS_ONE_SPELLING;

    fn to_value(&self) -> Value {
        match as_bytes(self) {
            Some(bytes) => Value::Bytes(bytes.clone()),
            None => Value::List(self.iter().map(T::to_value).collect()),
        }
    }

    fn to_value_with_floats_as_text(&self) -> Value {
        if is_byte::<T>() {
            return self.to_value();
        }
        Value::List(self.iter().map(T::to_value_with_floats_as_text).collect())
    }

    fn from_value(value: Value) -> Option<Self> {
        match value {
            Value::Bytes(bytes) => from_bytes(bytes),
            Value::List(items) if !is_byte::<T>() => items.into_iter().map(T::from_value).collect(),
            _ => None,
        }
    }

    fn from_any_spelling(value: &Value) -> Option<Self> {
        if is_byte::<T>() {
            return convert::plain_or_respelled(value);
        }
        items_of(value)?.iter().map(T::from_any_spelling).collect()
    }

    fn weigh(&self, levels: usize) -> Option<usize> {
        if is_byte::<T>() { weigh_bytes(self.len()) } else { weigh_list(self.iter(), levels) }
    }

    fn check_readable(&self, is_in_struct: bool) -> Result<(), Unreadable> {
        self.iter().try_for_each(|item| item.check_readable(is_in_struct))
    }
}

/// Encoded as a list, in the order of the set.
impl<T: Element> Element for BTreeSet<T> {
    const ORDERED_AS_VALUES: bool = T::ORDERED_AS_VALUES;
    const HAS_ONE_SPELLING: bool = T::HAS_ONE_SPELLING;

    fn to_value(&self) -> Value {
        Value::List(self.iter().map(T::to_value).collect())
    }

    fn to_value_with_floats_as_text(&self) -> Value {
        Value::List(self.iter().map(T::to_value_with_floats_as_text).collect())
    }

    fn from_value(value: Value) -> Option<Self> {
        let Value::List(items) = value else { return None };
        let items: Vec<T> = items.into_iter().map(T::from_value).collect::<Option<_>>()?;
        items.is_sorted_by(|left, right| left < right).then(|| Self::from_iter(items))
    }

    fn from_any_spelling(value: &Value) -> Option<Self> {
        items_of(value)?.iter().map(T::from_any_spelling).collect()
    }

    fn weigh(&self, levels: usize) -> Option<usize> {
        weigh_list(self.iter(), levels)
    }

    fn check_readable(&self, is_in_struct: bool) -> Result<(), Unreadable> {
        self.iter().try_for_each(|item| item.check_readable(is_in_struct))
    }
}

/// Encoded as a record if all keys are texts, and else as a list of pairs.
impl<K: Element, V: Element> Element for BTreeMap<K, V> {
    const HAS_ONE_SPELLING: bool = K::HAS_ONE_SPELLING && V::HAS_ONE_SPELLING;

    fn to_value(&self) -> Value {
        map_value(self.iter().map(|(key, item)| (key.to_value(), item.to_value())).collect())
    }

    fn to_value_with_floats_as_text(&self) -> Value {
        let pair = |(key, item): (&K, &V)| (key.to_value_with_floats_as_text(), item.to_value_with_floats_as_text());
        map_value(self.iter().map(pair).collect())
    }

    fn from_value(value: Value) -> Option<Self> {
        let is_list = matches!(value, Value::List(_));
        let pairs = pairs_of(value)?;
        if is_list && (!keys_ascend(&pairs) || pairs.iter().all(|(key, _)| matches!(key, Value::Text(_)))) {
            return None;
        }
        pairs.into_iter().map(|(key, item)| Some((K::from_value(key)?, V::from_value(item)?))).collect()
    }

    fn from_any_spelling(value: &Value) -> Option<Self> {
        // As in JSON, the name of a field may stand for an integer.
        let numbered = |key: &Value| match key {
            Value::Text(name) => K::from_value(Value::Int(name.parse().ok()?)),
            _ => None,
        };
        let pair = |(key, item): &(Value, Value)| {
            Some((K::from_any_spelling(key).or_else(|| numbered(key))?, V::from_any_spelling(item)?))
        };
        pairs_of(value.clone())?.iter().map(pair).collect()
    }

    fn check_readable(&self, is_in_struct: bool) -> Result<(), Unreadable> {
        for (key, item) in self {
            key.check_readable(is_in_struct)?;
            item.check_readable(is_in_struct)?;
        }
        Ok(())
    }
}
