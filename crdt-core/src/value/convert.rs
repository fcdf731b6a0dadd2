//! Values for Rust types that spell them in another way.

use crate::Value;
use crate::value::{Element, Float};

/// Converts a value to a Rust type, from any of its spellings, such as `2.0` for `2`. The small build saves the code
/// for other spellings.
pub(crate) fn element<T: Element>(value: &Value) -> Option<T> {
    if cfg!(crdt_small) { T::from_value(value.clone()) } else { T::from_any_spelling(value) }
}

/// Converts a value as it is, or else in its [other form](respelled).
pub(super) fn plain_or_respelled<T: Element>(value: &Value) -> Option<T> {
    T::from_value(value.clone()).or_else(|| T::from_value(respelled(value)?))
}

/// Returns the other form of a value that serde would accept for it: an integer as a float, a whole float as an
/// integer, a list of bytes as bytes, or the text of a UUID as a UUID.
fn respelled(value: &Value) -> Option<Value> {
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

/// Returns a value as an integer, if it is one or a whole float below 2⁵³. JSON and JavaScript cannot tell the two
/// apart.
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
