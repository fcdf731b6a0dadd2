//! Values for Rust types that spell them in another way.

use crate::{Element, Float, Value};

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

/// JSON and JavaScript cannot tell a whole float from an integer.
pub(crate) fn integer(value: &Value) -> Option<i128> {
    match value {
        Value::Int(int) => Some(*int),
        Value::Float(float) => {
            let int = float.get() as i64;
            (int as f64 == float.get() && int.unsigned_abs() < 1 << 53).then_some(int.into())
        }
        _ => None,
    }
}
