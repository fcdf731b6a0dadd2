//! Reads stored values of a `Custom` type that its own `Deserialize` refuses, as a field was left out or written under
//! another name. Releases up to `90405b14` have accepted such writes.
//!
//! The missing fields are guessed. That is safe, as a result counts only if it is encoded as exactly the stored value.

use alloc::string::String;
use alloc::vec::Vec;

use serde::de::value::{MapDeserializer, SeqDeserializer, StrDeserializer};
use serde::de::{Deserializer, IntoDeserializer, Visitor};
use serde::forward_to_deserialize_any;

use super::Custom;
use super::read::Read;
use crate::data::convert_error::ConvertError;
use crate::{Element as _, Fields, Value};

/// The field of a record that lists the names to guess. Only a struct sees it.
pub(super) const TO_GUESS: &str = "\0guess";

/// Each name costs one more reading of the value, which may come from anyone.
const NAMES_MAX: usize = 16;

/// Returns the element that is encoded as this value outside of structs, if it finds one.
pub(super) fn element_encoded_as<T: Custom>(stored: &Value) -> Option<T> {
    let mut names = Vec::new();
    let mut attempt = stored.clone();
    loop {
        let error = match T::deserialize(Read(attempt)) {
            Ok(read) if names.is_empty() || read.to_released_value() == *stored => return Some(read),
            Ok(_) => return None,
            Err(error) => error,
        };

        let name = Value::from(error.missing_field?);
        if names.contains(&name) || names.len() == NAMES_MAX {
            return None;
        }
        names.push(name);
        attempt = with_names_to_guess(stored, &names)?;
    }
}

/// Adds the field [`TO_GUESS`] to each record in a value. Returns `None` if one has that field already.
fn with_names_to_guess(value: &Value, names: &[Value]) -> Option<Value> {
    match value {
        Value::List(items) => {
            items.iter().map(|item| with_names_to_guess(item, names)).collect::<Option<_>>().map(Value::List)
        }
        Value::Record(fields) => {
            let mut all = Vec::from([(TO_GUESS, Value::List(names.to_vec()))]);
            for (name, field) in fields.iter() {
                all.push((name.as_str(), with_names_to_guess(field, names)?));
            }
            Fields::new(all).ok().map(Value::Record)
        }
        other => Some(other.clone()),
    }
}

/// Reads a struct with the fields `known` from a record that has [`TO_GUESS`]. Each listed field that the record lacks
/// takes the value of one that the struct does not know, preferably with a similar name. Otherwise it is empty.
pub(super) fn read_struct<'de, V: Visitor<'de>>(
    fields: Fields,
    known: &'static [&'static str],
    visitor: V,
) -> Result<V::Value, ConvertError> {
    let is_listed =
        |name: &'static str| matches!(fields.get(TO_GUESS), Some(Value::List(names)) if names.contains(&name.into()));
    let missing: Vec<_> = known.iter().filter(|name| fields.get(name).is_none() && is_listed(name)).collect();
    let (present, mut unknown): (Vec<_>, Vec<_>) =
        super::read::own_fields(fields).partition(|(name, _)| known.contains(&name.as_str()));

    let mut all: Vec<_> = present.into_iter().map(|(name, value)| (name, Guess(Some(value)))).collect();
    let mut unmatched = Vec::new();
    for name in missing {
        match unknown.iter().position(|(other, _)| letters(other).eq(letters(name))) {
            Some(at) => all.push((String::from(*name), Guess(Some(unknown.remove(at).1)))),
            None => unmatched.push(*name),
        }
    }
    all.extend(unmatched.into_iter().map(|name| (name.into(), Guess(unknown.pop().map(|(_, value)| value)))));
    visitor.visit_map(MapDeserializer::new(all.into_iter()))
}

/// Returns what `snake_case` and `camelCase` of a name have in common.
fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|char| char.is_alphanumeric()).map(|char| char.to_ascii_lowercase())
}

/// A stored value, or else the empty value of whatever type is asked for.
struct Guess(Option<Value>);

impl IntoDeserializer<'_, ConvertError> for Guess {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

macro_rules! stored_or {
    ($($($method:ident)+ => $empty:expr;)+) => {$($(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
            Read(self.0.unwrap_or_else(|| $empty)).$method(visitor)
        }
    )+)+};
}

impl<'de> Deserializer<'de> for Guess {
    type Error = ConvertError;

    stored_or! {
        deserialize_any deserialize_option => Value::Null;
        deserialize_bool => Value::Bool(false);
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128 => Value::Int(0);
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128 => Value::Int(0);
        deserialize_f32 deserialize_f64 => Value::Int(0);
        deserialize_str deserialize_string => Value::Text(String::new());
        deserialize_bytes deserialize_byte_buf => Value::Bytes(Vec::new());
        deserialize_seq deserialize_map => Value::List(Vec::new());
    }

    forward_to_deserialize_any! { char unit unit_struct identifier ignored_any }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, ConvertError> {
        match self.0 {
            Some(stored) => Read(stored).deserialize_tuple(len, visitor),
            None => visitor.visit_seq(SeqDeserializer::new((0..len).map(|_| Self(None)))),
        }
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        self.deserialize_tuple(len, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        match self.0 {
            Some(stored) => Read(stored).deserialize_struct(name, fields, visitor),
            None => self.deserialize_tuple(fields.len(), visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        match self.0 {
            Some(stored) => Read(stored).deserialize_enum(name, variants, visitor),
            None => visitor.visit_enum(StrDeserializer::new(variants.first().copied().unwrap_or_default())),
        }
    }
}
