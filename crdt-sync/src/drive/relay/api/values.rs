//! Plain values as JSON, both ways. What JSON lacks is `{"$bytes": "base64"}` and `{"$int": "digits"}`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use crdt_core::plain::{Shape, Snapshot, Type};
use crdt_core::{Fields, Float, Kind, Step, Value};
use serde_json::{Value as Json, json};

/// The largest integer that every reader of JSON takes exactly.
const SAFE: u64 = (1 << 53) - 1;

pub(super) fn integer(number: i128) -> Json {
    if number.unsigned_abs() <= SAFE.into() { json!(number as i64) } else { json!({ "$int": number.to_string() }) }
}

pub(super) fn to_json(value: &Value) -> Json {
    match value {
        Value::Bool(flag) => json!(flag),
        Value::Int(number) => integer(*number),
        Value::Float(number) => json!(number.get()),
        Value::Text(text) => json!(text),
        Value::Bytes(bytes) => json!({ "$bytes": STANDARD.encode(bytes) }),
        Value::List(items) => items.iter().map(to_json).collect(),
        Value::Record(fields) => fields.iter().map(|(name, value)| (name.clone(), to_json(value))).collect(),
        _ => Json::Null,
    }
}

/// The key of a map as that of an object.
pub(super) fn to_key(key: &Value) -> String {
    match key {
        Value::Text(text) => text.clone(),
        Value::Int(number) => number.to_string(),
        other => to_json(other).to_string(),
    }
}

/// A number as JavaScript would store it, which cannot tell 1.0 from 1.
fn number(number: f64) -> Value {
    let is_integer = number.fract() == 0.0 && number.abs() <= SAFE as f64;
    if is_integer { Value::Int(number as i128) } else { Float::new(number).map_or(Value::Null, Value::Float) }
}

pub(super) fn from_json(json: &Json) -> Result<Value, &'static str> {
    Ok(match json {
        Json::Null => Value::Null,
        Json::Bool(flag) => Value::Bool(*flag),
        Json::Number(given) => {
            given.as_i128().map(Value::Int).or(given.as_f64().map(number)).ok_or("expected a number")?
        }
        Json::String(text) => Value::Text(text.clone()),
        Json::Array(items) => Value::List(items.iter().map(from_json).collect::<Result<_, _>>()?),
        Json::Object(fields) => match (fields.len(), json["$bytes"].as_str(), json["$int"].as_str()) {
            (1, Some(text), _) => Value::Bytes(STANDARD.decode(text).map_err(|_| "`$bytes` must be base64")?),
            (1, _, Some(text)) => Value::Int(text.parse().map_err(|_| "`$int` must be an integer of 128 bits")?),
            _ => {
                let fields = fields.iter().map(|(name, value)| from_json(value).map(|value| (name, value)));
                Value::Record(Fields::new(fields.collect::<Result<Vec<_>, _>>()?).map_err(|_| "a key is too long")?)
            }
        },
    })
}

/// Data for a place of this shape. Only values have `$bytes` and `$int`: in containers and in JSON, these are ordinary keys.
pub(super) fn data_of(json: &Json, shape: &Shape) -> Result<Snapshot, &'static str> {
    let is_tree = shape.of == Type::Of(Kind::Tree);
    let has_parts =
        is_tree || matches!(shape.kind(), Some(Kind::Record | Kind::OrMap | Kind::GMap | Kind::LwwMap | Kind::List));
    let inner = |name: &str, json| {
        let step = if shape.kind() == Some(Kind::Record) { Step::Field(name.into()) } else { Step::Key(Value::Null) };
        data_of(json, shape.below(&step).filter(|_| !is_tree || name == "data").unwrap_or(shape))
    };
    Ok(match json {
        Json::Array(items) if has_parts => {
            Snapshot::List(items.iter().map(|item| inner("", item)).collect::<Result<_, _>>()?, Vec::new())
        }
        Json::Object(fields) if has_parts => Snapshot::map(
            fields
                .iter()
                .map(|(name, json)| Ok((name.as_str().into(), inner(name, json)?)))
                .collect::<Result<_, &str>>()?,
        ),
        _ => match from_json(json)? {
            Value::Int(number) if shape.is_json() && !integer(number).is_number() => {
                return Err("JSON has integers of only 53 bits: send a string");
            }
            value => value.into(),
        },
    })
}
