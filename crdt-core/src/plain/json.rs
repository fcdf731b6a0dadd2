//! Plain data as JSON (feature `json`). What JSON lacks is `{"$bytes": "base64"}` and `{"$int": "digits"}`.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value as Json, json};

use super::PlainErrorKind::BadValue;
use super::{PlainError, Shape, Snapshot, Type};
use crate::codec::Kind;
use crate::data::change::Step;
use crate::state::store::DotStore;
use crate::value::convert::integer;
use crate::value::{Fields, Float};
use crate::{Edit, Timestamp, Value};

/// The largest integer that every reader of JSON takes exactly.
const SAFE: u128 = (1 << 53) - 1;

/// [Reads](super::read) a data type as JSON, as the relay's HTTP API does.
#[must_use]
pub fn to_json(store: &impl DotStore) -> Json {
    super::read(store).to_json()
}

/// [Assigns](super::assign) JSON.
///
/// # Errors
/// If it does not fit. Then nothing was written.
pub fn assign_json<'a, S: DotStore>(
    cursor: &mut impl AsMut<Edit<'a, S>>,
    stamp: Timestamp,
    json: &Json,
) -> Result<(), PlainError> {
    let edit = cursor.as_mut();
    let shape = S::plain_shape();
    let data = Snapshot::from_json(json, &shape)?;
    let patch = shape.plan(edit, &|planner, view| planner.assign(view, Some(&view.read().with_nulls()), &data))?;
    Ok(patch.apply(edit, &shape, stamp, crate::state::patch::Sweep::Witnessed)?)
}

impl Value {
    /// Returns it as JSON. Its `Serialize` names the kind of each value instead.
    #[must_use]
    pub fn to_json(&self) -> Json {
        match self {
            Self::Null => Json::Null,
            Self::Bool(flag) => json!(flag),
            Self::Int(number) if number.unsigned_abs() <= SAFE => json!(*number as i64),
            Self::Int(number) => json!({ "$int": number.to_string() }),
            Self::Float(number) => json!(number.get()),
            Self::Text(text) => json!(text),
            Self::Bytes(bytes) => json!({ "$bytes": STANDARD.encode(bytes) }),
            Self::List(items) => items.iter().map(Self::to_json).collect(),
            Self::Record(fields) => fields.iter().map(|(name, value)| (name.clone(), value.to_json())).collect(),
        }
    }

    /// Returns the key of a map as that of an object.
    #[must_use]
    pub fn to_json_key(&self) -> String {
        match self {
            Self::Text(text) => text.clone(),
            Self::Int(number) => number.to_string(),
            other => other.to_json().to_string(),
        }
    }

    /// The opposite of [`to_json`](Self::to_json). A whole number becomes an integer, as in JavaScript.
    ///
    /// # Errors
    /// If a `$bytes` or an `$int` is malformed, or a key is too long.
    pub fn from_json(json: &Json) -> Result<Self, PlainError> {
        let bad = |why| BadValue.because(why);
        Ok(match json {
            Json::Null => Self::Null,
            Json::Bool(flag) => Self::Bool(*flag),
            Json::Number(given) => {
                let float = given.as_f64().and_then(Float::new).map(Self::Float).ok_or(bad("expected a number"))?;
                given.as_i128().or(integer(&float)).map_or(float, Self::Int)
            }
            Json::String(text) => Self::Text(text.clone()),
            Json::Array(items) => Self::List(items.iter().map(Self::from_json).collect::<Result<_, _>>()?),
            Json::Object(fields) => match (fields.len(), json["$bytes"].as_str(), json["$int"].as_str()) {
                (1, Some(text), _) => Self::Bytes(STANDARD.decode(text).map_err(|_| bad("`$bytes` must be base64"))?),
                (1, _, Some(text)) => {
                    Self::Int(text.parse().map_err(|_| bad("`$int` must be an integer of 128 bits"))?)
                }
                _ => {
                    let fields = fields.iter().map(|(name, value)| Self::from_json(value).map(|value| (name, value)));
                    Fields::new(fields.collect::<Result<Vec<_>, _>>()?).map_err(|_| bad("a key is too long"))?.into()
                }
            },
        })
    }
}

impl Snapshot {
    /// Returns it as JSON. An empty register is null.
    #[must_use]
    pub fn to_json(&self) -> Json {
        match self {
            Self::Scalar(value) => value.to_json(),
            Self::List(items, _) => items.iter().map(Self::to_json).collect(),
            Self::Map(entries) => entries.iter().map(|(key, data)| (key.to_json_key(), data.to_json())).collect(),
            _ => Json::Null,
        }
    }

    /// Makes data for a place of this shape. Only values have `$bytes` and `$int`: in containers and in JSON, these are ordinary keys.
    ///
    /// # Errors
    /// As [`Value::from_json`], and if an integer for a type of JSON has over 53 bits.
    pub fn from_json(json: &Json, shape: &Shape) -> Result<Self, PlainError> {
        let is_tree = shape.of == Type::Of(Kind::Tree);
        let has_parts = is_tree
            || matches!(shape.kind(), Some(Kind::Record | Kind::OrMap | Kind::GMap | Kind::LwwMap | Kind::List));
        let inner = |name: &str, json| {
            let step =
                if shape.kind() == Some(Kind::Record) { Step::Field(name.into()) } else { Step::Key(Value::Null) };
            let below = if is_tree && name != "data" { None } else { shape.below(&step) };
            Self::from_json(json, below.unwrap_or(shape))
        };

        // A key of a Rust type that is no string is spelled as JSON.
        let key = |name: &str| {
            let parsed =
                || shape.key_type.convert(&Value::from_json(&name.parse().ok()?).ok()?).map(|key| key.into_owned());
            Some(name.into()).filter(|name| shape.key_type.takes(name)).or_else(parsed).unwrap_or_else(|| name.into())
        };
        Ok(match json {
            Json::Array(items) if has_parts => {
                Self::List(items.iter().map(|item| inner("", item)).collect::<Result<_, _>>()?, Vec::new())
            }
            Json::Object(fields) if has_parts => Self::map(
                fields
                    .iter()
                    .map(|(name, json)| inner(name, json).map(|data| (key(name), data)))
                    .collect::<Result<_, _>>()?,
            ),
            _ => match Value::from_json(json)? {
                Value::Int(number) if shape.is_json() && number.unsigned_abs() > SAFE => {
                    return Err(BadValue.because("JSON has integers of only 53 bits: send a string"));
                }
                value => value.into(),
            },
        })
    }
}
