//! Anything that serde can read, from a [`Value`].

use alloc::string::String;
use alloc::vec::Vec;

use serde::de::{self, DeserializeSeed, Deserializer, Error, Visitor};
use serde::forward_to_deserialize_any;

use crate::Value;
use crate::data::convert_error::ConvertError;
use crate::data::custom::{ITEM_ID, OFFERED_ID};
use crate::value::convert::integer;
use crate::value::{Fields, unwrap_some};

/// Reads one value.
pub(crate) struct Read(pub(crate) Value);

/// Visits an integer as the narrowest type that fits: what serde sets aside to look at later has no room for more than
/// 64 bits.
#[inline]
pub(super) fn visit_int<'de, V: Visitor<'de>, E: Error>(int: i128, visitor: V) -> Result<V::Value, E> {
    match (i64::try_from(int), u64::try_from(int)) {
        (Ok(int), _) => visitor.visit_i64(int),
        (_, Ok(int)) => visitor.visit_u64(int),
        _ => visitor.visit_i128(int),
    }
}

/// The methods for integers, which also take what a function makes one of.
macro_rules! integers {
    (|$value:ident| $int:expr) => {
        integers!(|$value| $int; deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64);
    };
    (|$value:ident| $int:expr; $($method:ident)+) => { $(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
            let $value = &self.0;
            Read($int.map_or(self.0, Value::Int)).deserialize_any(visitor)
        }
    )+ };
}

impl<'de> Deserializer<'de> for Read {
    type Error = ConvertError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        match self.0 {
            Value::Null => visitor.visit_unit(),
            Value::Bool(bool) => visitor.visit_bool(bool),
            Value::Int(int) => visit_int(int, visitor),
            Value::Float(float) => visitor.visit_f64(float.get()),
            Value::Text(text) => visitor.visit_string(text),
            Value::Bytes(bytes) => visitor.visit_byte_buf(bytes),
            Value::List(items) => {
                let mut items = Items(items.into_iter().enumerate());
                let answer = visitor.visit_seq(&mut items)?;
                if items.0.len() == 0 { Ok(answer) } else { Err(ConvertError::custom("the list is too long")) }
            }
            Value::Record(fields) => pairs(own_fields(fields).map(|(name, item)| (Value::Text(name), item)), visitor),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        match self.0 {
            Value::Record(fields) if names.contains(&ITEM_ID) && fields.get(OFFERED_ID).is_some() => {
                let key = |name: String| if name == OFFERED_ID { ITEM_ID.into() } else { Value::Text(name) };
                pairs(
                    fields.into_iter().filter(|(name, _)| name != ITEM_ID).map(|(name, item)| (key(name), item)),
                    visitor,
                )
            }
            other => Read(other).deserialize_any(visitor),
        }
    }

    fn deserialize_i128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        match self.0 {
            Value::Int(int) => visitor.visit_i128(int),
            other => Read(other).deserialize_any(visitor),
        }
    }

    fn deserialize_u128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        match self.0 {
            Value::Int(int) => match u128::try_from(int) {
                Ok(int) => visitor.visit_u128(int),
                Err(_) => visitor.visit_i128(int),
            },
            Value::Bytes(bytes) => match <[u8; 16]>::try_from(bytes) {
                Ok(bytes) => visitor.visit_u128(u128::from_be_bytes(bytes)),
                Err(bytes) => visitor.visit_byte_buf(bytes),
            },
            other => Read(other).deserialize_any(visitor),
        }
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        self.deserialize_f64(visitor)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        match &self.0 {
            Value::Text(text) => match text.as_str() {
                "NaN" => visitor.visit_f64(f64::NAN),
                "inf" => visitor.visit_f64(f64::INFINITY),
                "-inf" => visitor.visit_f64(f64::NEG_INFINITY),
                _ => self.deserialize_any(visitor),
            },
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        match self.0 {
            Value::Null => visitor.visit_none(),
            value => visitor.visit_some(Read(unwrap_some(value))),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        let Value::List(items) = self.0 else { return self.deserialize_any(visitor) };
        let pair = |item| match item {
            Value::List(pair) => <[Value; 2]>::try_from(pair).ok().map(|[key, item]| (key, item)),
            _ => None,
        };
        let read: Option<Vec<_>> = items.into_iter().map(pair).collect();
        pairs(read.ok_or_else(|| ConvertError::custom("expected [key, value] pairs for a map"))?.into_iter(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        match self.0 {
            Value::Text(name) => visitor.visit_enum(Variant { name, content: None }),
            Value::Record(fields) if fields.len() == 1 + usize::from(fields.get(OFFERED_ID).is_some()) => {
                let only = own_fields(fields).next().map(|(name, content)| Variant { name, content: Some(content) });
                visitor.visit_enum(only.expect("there is one"))
            }
            _ => Err(ConvertError::custom("expected a variant: a name, or a record of one field")),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        visitor.visit_unit()
    }

    forward_to_deserialize_any! {
        bool char str string bytes byte_buf unit unit_struct tuple_struct identifier
    }

    integers!(|value| integer(value));

    /// serde takes a `Vec<u8>` for a list.
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        let Value::Bytes(bytes) = self.0 else { return self.deserialize_any(visitor) };
        Read(Value::List(bytes.into_iter().map(Value::from).collect())).deserialize_any(visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, ConvertError> {
        self.deserialize_seq(visitor)
    }
}

/// Iterates over the fields of a record without `OFFERED_ID`. That field is no data: it is added to each item of a list
/// before reading, so that a user's struct with the field `$itemId` can learn the id of its item.
fn own_fields(fields: Fields) -> impl Iterator<Item = (String, Value)> {
    fields.into_iter().filter(|(name, _)| name != OFFERED_ID)
}

struct Items(core::iter::Enumerate<alloc::vec::IntoIter<Value>>);

impl<'de> de::SeqAccess<'de> for Items {
    type Error = ConvertError;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, ConvertError> {
        self.0
            .next()
            .map(|(index, item)| seed.deserialize(Read(item)).map_err(|error| error.under(index.into())))
            .transpose()
    }
}

/// The pairs to come, and the one whose key was read.
struct Pairs<I>(I, (Value, Value));

fn pairs<'de, V: Visitor<'de>>(
    pairs: impl Iterator<Item = (Value, Value)>,
    visitor: V,
) -> Result<V::Value, ConvertError> {
    visitor.visit_map(Pairs(pairs, (Value::Null, Value::Null)))
}

impl<'de, I: Iterator<Item = (Value, Value)>> de::MapAccess<'de> for Pairs<I> {
    type Error = ConvertError;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, ConvertError> {
        let Some(pair) = self.0.next() else { return Ok(None) };
        self.1 = pair;
        let key = self.1.0.clone();
        if let Value::Text(_) = key { seed.deserialize(Name(key)) } else { seed.deserialize(Read(key)) }.map(Some)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, ConvertError> {
        let (key, item) = core::mem::replace(&mut self.1, (Value::Null, Value::Null));
        seed.deserialize(Read(item)).map_err(|error| error.under(key))
    }
}

/// The name of a field. As in JSON, it may stand for an integer key.
struct Name(Value);

impl<'de> Deserializer<'de> for Name {
    type Error = ConvertError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        Read(self.0).deserialize_any(visitor)
    }

    integers!(|value| (if let Value::Text(name) = value { name.parse().ok() } else { None }));

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        self.deserialize_f64(visitor)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        Read(self.0).deserialize_f64(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ConvertError> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        all: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ConvertError> {
        Read(self.0).deserialize_enum(name, all, visitor)
    }

    forward_to_deserialize_any! {
        bool i128 u128 char str string bytes byte_buf unit unit_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}

/// One variant of an enum.
struct Variant {
    name: String,
    content: Option<Value>,
}

impl<'de> de::EnumAccess<'de> for Variant {
    type Error = ConvertError;
    type Variant = Content;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Content), ConvertError> {
        let name = seed.deserialize(Read(Value::Text(self.name)))?;
        Ok((name, Content(self.content)))
    }
}

/// What a variant holds; a bare name holds nothing.
struct Content(Option<Value>);

impl Content {
    /// Returns a deserializer for the content. Fails if the data had only the name of the variant.
    fn read(self) -> Result<Read, ConvertError> {
        self.0.map(Read).ok_or_else(|| ConvertError::custom("expected a variant with content, not only its name"))
    }
}

impl<'de> de::VariantAccess<'de> for Content {
    type Error = ConvertError;

    fn unit_variant(self) -> Result<(), ConvertError> {
        match self.0 {
            None => Ok(()),
            Some(_) => Err(ConvertError::custom("expected a unit variant, not one with content")),
        }
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, ConvertError> {
        seed.deserialize(self.read()?)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, ConvertError> {
        self.read()?.deserialize_any(visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &'static [&'static str], visitor: V) -> Result<V::Value, ConvertError> {
        self.read()?.deserialize_any(visitor)
    }
}
