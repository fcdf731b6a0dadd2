//! Anything that serde can read, from the bytes of a value. A visitor gets what [`Read`] would give it.

use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, Visitor};
use serde::forward_to_deserialize_any;

use super::Declined;
use crate::codec::token::{Token, read_bytes};
use crate::data::custom::OFFERED_ID;
use crate::data::custom::read::{Read, visit_int};

/// Reads the value at the front of some bytes. Declines if it nests more than `levels` deep.
#[inline]
pub(super) fn read<T: DeserializeOwned>(mut bytes: &[u8], levels: usize) -> Option<T> {
    let token = Token::read(&mut bytes)?;
    T::deserialize(Item { token, rest: &mut bytes, levels }).ok()
}

/// Reads one value, whose first token was taken already.
struct Item<'r, 'b> {
    token: Token<'b>,
    rest: &'r mut &'b [u8],
    levels: usize,
}

impl<'r, 'b> Item<'r, 'b> {
    #[inline]
    fn content(self, count: usize) -> Result<Content<'r, 'b>, Declined> {
        Ok(Content { rest: self.rest, left: count, levels: self.levels.checked_sub(1).ok_or(Declined)? })
    }
}

/// The methods that decline a token which the general path converts first.
macro_rules! unconverted {
    ($($converted:pat => $($method:ident)+;)+) => {$($(
        #[inline]
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
            if let $converted = self.token { Err(Declined) } else { self.deserialize_any(visitor) }
        }
    )+)+};
}

macro_rules! integers {
    ($($method:ident)+) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
            if let Token::Int(int) = self.token { visit_int(int, visitor) } else { Err(Declined) }
        }
    )+};
}

/// The methods for numbers that have several forms, which the general path knows.
macro_rules! by_value {
    ($($method:ident)+) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
            Read(self.token.to_value().ok_or(Declined)?).$method(visitor).map_err(|_| Declined)
        }
    )+};
}

impl<'de> Deserializer<'de> for Item<'_, '_> {
    type Error = Declined;

    #[inline]
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        match self.token {
            Token::Null => visitor.visit_unit(),
            Token::Bool(bool) => visitor.visit_bool(bool),
            Token::Int(int) => visit_int(int, visitor),
            Token::Float(float) => visitor.visit_f64(float.get()),
            Token::Text(text) => visitor.visit_str(text),
            Token::Bytes(bytes) => visitor.visit_bytes(bytes),
            Token::List(count) => self.content(count)?.read_all(|items| visitor.visit_seq(items)),
            Token::Record(count) => self.content(count)?.read_all(|fields| visitor.visit_map(fields)),
        }
    }

    integers! {
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
    }

    by_value!(deserialize_i128 deserialize_u128 deserialize_f32 deserialize_f64);

    unconverted! {
        Token::List(_) => deserialize_map;
        Token::Bytes(_) => deserialize_seq;
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Declined> {
        self.deserialize_seq(visitor)
    }

    /// A list that was put around the content of `Some` stays on it. No such value is written back alike.
    #[inline]
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        if let Token::Null = self.token { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Declined> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Declined> {
        match self.token {
            Token::Text(name) => visitor.visit_enum(de::value::StrDeserializer::new(name)),
            Token::Record(1) => visitor.visit_enum(self.content(1)?),
            _ => Err(Declined),
        }
    }

    forward_to_deserialize_any! {
        bool char str string bytes byte_buf unit unit_struct tuple_struct struct identifier ignored_any
    }
}

/// The rest of a list or record.
struct Content<'r, 'b> {
    rest: &'r mut &'b [u8],
    left: usize,
    levels: usize,
}

impl<'b> Content<'_, 'b> {
    #[inline]
    fn read_all<R>(mut self, visit: impl FnOnce(&mut Self) -> Result<R, Declined>) -> Result<R, Declined> {
        let answer = visit(&mut self)?;
        if self.left == 0 { Ok(answer) } else { Err(Declined) }
    }

    #[inline]
    fn item(&mut self) -> Result<Item<'_, 'b>, Declined> {
        let token = Token::read(self.rest).ok_or(Declined)?;
        Ok(Item { token, rest: self.rest, levels: self.levels })
    }

    #[inline]
    fn name(&mut self) -> Result<Item<'_, 'b>, Declined> {
        match str::from_utf8(read_bytes(self.rest).ok_or(Declined)?) {
            Ok(OFFERED_ID) | Err(_) => Err(Declined),
            Ok(name) => Ok(Item { token: Token::Text(name), rest: self.rest, levels: self.levels }),
        }
    }
}

impl<'de> de::SeqAccess<'de> for Content<'_, '_> {
    type Error = Declined;

    #[inline]
    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Declined> {
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        seed.deserialize(self.item()?).map(Some)
    }
}

impl<'de> de::MapAccess<'de> for Content<'_, '_> {
    type Error = Declined;

    #[inline]
    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Declined> {
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        seed.deserialize(self.name()?).map(Some)
    }

    #[inline]
    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Declined> {
        seed.deserialize(self.item()?)
    }
}

impl<'de> de::EnumAccess<'de> for Content<'_, '_> {
    type Error = Declined;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(mut self, seed: S) -> Result<(S::Value, Self), Declined> {
        Ok((seed.deserialize(self.name()?)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Content<'_, '_> {
    type Error = Declined;

    fn unit_variant(self) -> Result<(), Declined> {
        Err(Declined)
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(mut self, seed: S) -> Result<S::Value, Declined> {
        seed.deserialize(self.item()?)
    }

    fn tuple_variant<V: Visitor<'de>>(mut self, _: usize, visitor: V) -> Result<V::Value, Declined> {
        self.item()?.deserialize_any(visitor)
    }

    fn struct_variant<V: Visitor<'de>>(mut self, _: &'static [&'static str], visitor: V) -> Result<V::Value, Declined> {
        self.item()?.deserialize_any(visitor)
    }
}
