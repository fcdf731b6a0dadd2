//! Anything that serde can read, from the bytes of a value. A visitor gets what [`Read`] would give it.

use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, Visitor};
use serde::forward_to_deserialize_any;

use super::Declined;
use crate::codec::token::{
    BYTES, FALSE, INT, LIST, NULL, RECORD, TEXT, TRUE, Token, read_bytes, read_count, read_word,
};
use crate::data::custom::OFFERED_ID;
use crate::data::custom::read::{Read, visit_int};

/// Reads the value at the front of some bytes. Declines if it nests more than `levels` deep.
#[inline]
pub(super) fn read<T: DeserializeOwned>(mut bytes: &[u8], levels: usize) -> Option<T> {
    T::deserialize(Item { rest: &mut bytes, levels }).ok()
}

/// Reads one value. Where serde names a type, it looks for that first.
struct Item<'r, 'b> {
    rest: &'r mut &'b [u8],
    levels: usize,
}

impl<'r, 'b> Item<'r, 'b> {
    /// Consumes the first byte of the value, if it is this one.
    #[inline]
    fn take(&mut self, tag: u8) -> bool {
        let Some(rest) = self.rest.strip_prefix(&[tag]) else { return false };
        *self.rest = rest;
        true
    }

    #[inline]
    fn token(&mut self) -> Result<Token<'b>, Declined> {
        Token::read(self.rest).ok_or(Declined)
    }

    #[inline]
    fn content(self, count: usize) -> Result<Content<'r, 'b>, Declined> {
        let levels = self.levels.checked_sub(1).ok_or(Declined)?;
        Ok(Content { rest: self.rest, left: count, levels, is_struct: false })
    }

    #[inline]
    fn integer<'de, V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Declined> {
        let mut rest = *self.rest;
        if rest.split_off_first() == Some(&INT)
            && let Some((word, false)) = read_word(&mut rest)
        {
            *self.rest = rest;
            return visitor.visit_i64(word.cast_signed());
        }
        if let Token::Int(int) = self.token()? { visit_int(int, visitor) } else { Err(Declined) }
    }
}

macro_rules! integers {
    ($($method:ident)+) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
            self.integer(visitor)
        }
    )+};
}

/// The methods for numbers that have several forms, which the general path knows.
macro_rules! by_value {
    ($($method:ident)+) => {$(
        fn $method<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Declined> {
            Read(self.token()?.to_value().ok_or(Declined)?).$method(visitor).map_err(|_| Declined)
        }
    )+};
}

impl<'de> Deserializer<'de> for Item<'_, '_> {
    type Error = Declined;

    fn deserialize_any<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Declined> {
        match self.token()? {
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

    #[inline]
    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        match self.rest.split_off_first() {
            Some(&tag @ (FALSE | TRUE)) => visitor.visit_bool(tag == TRUE),
            _ => Err(Declined),
        }
    }

    #[inline]
    fn deserialize_str<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Declined> {
        if !self.take(TEXT) {
            return Err(Declined);
        }
        Name { bytes: read_bytes(self.rest).ok_or(Declined)?, is_of_struct: false }.deserialize_any(visitor)
    }

    #[inline]
    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        self.deserialize_str(visitor)
    }

    #[inline]
    fn deserialize_struct<V: Visitor<'de>>(
        mut self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Declined> {
        if !self.take(RECORD) {
            return Err(Declined);
        }
        let count = read_count(self.rest).ok_or(Declined)?;
        Content { is_struct: true, ..self.content(count)? }.read_all(|fields| visitor.visit_map(fields))
    }

    /// The general path converts a list to a map.
    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        if self.rest.starts_with(&[LIST]) { Err(Declined) } else { self.deserialize_any(visitor) }
    }

    /// The general path converts bytes to a list.
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        if self.rest.starts_with(&[BYTES]) { Err(Declined) } else { self.deserialize_any(visitor) }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Declined> {
        self.deserialize_seq(visitor)
    }

    /// A list that was put around the content of `Some` stays on it. No such value is written back alike.
    #[inline]
    fn deserialize_option<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Declined> {
        if self.take(NULL) {
            return visitor.visit_none();
        }
        // This consumes no byte, so only the levels end a type that holds itself.
        self.levels = self.levels.checked_sub(1).ok_or(Declined)?;
        visitor.visit_some(self)
    }

    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Declined> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        mut self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Declined> {
        match self.token()? {
            Token::Text(name) => visitor.visit_enum(StrDeserializer::new(name)),
            Token::Record(1) => visitor.visit_enum(self.content(1)?),
            _ => Err(Declined),
        }
    }

    forward_to_deserialize_any! {
        char bytes byte_buf unit unit_struct tuple_struct identifier ignored_any
    }
}

/// Reads the name of a field or of a variant.
struct Name<'b> {
    bytes: &'b [u8],
    is_of_struct: bool,
}

impl<'b> Name<'b> {
    #[inline]
    fn text(&self) -> Result<&'b str, Declined> {
        str::from_utf8(self.bytes).map_err(|_| Declined)
    }
}

impl<'de> Deserializer<'de> for Name<'_> {
    type Error = Declined;

    #[inline]
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        visitor.visit_str(self.text()?)
    }

    /// A struct only compares the name with its own, so the check of UTF-8 is saved. That was a third of reading it.
    #[inline]
    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        if self.is_of_struct { visitor.visit_bytes(self.bytes) } else { self.deserialize_any(visitor) }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Declined> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Declined> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Declined> {
        visitor.visit_enum(StrDeserializer::new(self.text()?))
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf
        unit unit_struct seq tuple tuple_struct map struct ignored_any
    }
}

/// The rest of a list or record.
struct Content<'r, 'b> {
    rest: &'r mut &'b [u8],
    left: usize,
    levels: usize,
    is_struct: bool,
}

impl<'b> Content<'_, 'b> {
    #[inline]
    fn read_all<R>(mut self, visit: impl FnOnce(&mut Self) -> Result<R, Declined>) -> Result<R, Declined> {
        let answer = visit(&mut self)?;
        if self.left == 0 { Ok(answer) } else { Err(Declined) }
    }

    #[inline]
    fn item(&mut self) -> Item<'_, 'b> {
        Item { rest: self.rest, levels: self.levels }
    }

    #[inline]
    fn name(&mut self) -> Result<Name<'b>, Declined> {
        let bytes = read_bytes(self.rest).ok_or(Declined)?;
        if bytes == OFFERED_ID.as_bytes() { Err(Declined) } else { Ok(Name { bytes, is_of_struct: self.is_struct }) }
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

        // An item that swallows its errors may consume nothing. A false count would then go on for ever.
        let len = self.rest.len();
        let item = seed.deserialize(self.item())?;
        if self.rest.len() < len { Ok(Some(item)) } else { Err(Declined) }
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
        seed.deserialize(self.item())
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
        seed.deserialize(self.item())
    }

    fn tuple_variant<V: Visitor<'de>>(mut self, _: usize, visitor: V) -> Result<V::Value, Declined> {
        self.item().deserialize_any(visitor)
    }

    fn struct_variant<V: Visitor<'de>>(mut self, _: &'static [&'static str], visitor: V) -> Result<V::Value, Declined> {
        self.item().deserialize_any(visitor)
    }
}
