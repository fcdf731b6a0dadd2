//! Anything that serde can write, as the tokens of the value that [`Spell`] would build.

use core::fmt;

use serde::ser::{self, Serialize, Serializer};

use super::Declined;
use super::sinks::{Mark, Sink};
use crate::Value;
use crate::codec::VALUE_BYTES_MAX;
use crate::codec::token::Token;
use crate::data::convert_error::ConvertError;
use crate::data::custom::ITEM_ID;
use crate::data::custom::spell::{Spell, is_float};
use crate::value::column::Nesting;

/// Gives the tokens of an item to a sink. Declines if they nest more than `levels` deep, or a text is too long.
#[inline]
pub(super) fn write(item: &impl Serialize, sink: &mut impl Sink, levels: usize, nesting: Nesting) -> Option<()> {
    item.serialize(Walk { sink, levels, nesting, is_name: false }).ok().map(drop)
}

/// Writes one value.
struct Walk<'s, S> {
    sink: &'s mut S,
    levels: usize,
    nesting: Nesting,
    /// Whether the value is the key of a map, and so must be a text.
    is_name: bool,
}

/// What the container of a value must know of it.
struct Written {
    /// Whether it is null, or null within lists of one element. Within `Some`, it would need another list around it.
    is_mistakable: bool,
}

type Outcome = Result<Written, Declined>;

impl<'s, S: Sink> Walk<'s, S> {
    #[inline(always)]
    fn scalar(self, token: Token<'_>) -> Outcome {
        match token {
            Token::Text(text) if text.len() > VALUE_BYTES_MAX => return Err(Declined),
            Token::Bytes(bytes) if bytes.len() > VALUE_BYTES_MAX => return Err(Declined),
            Token::Text(name) if self.is_name => self.sink.name(name),
            _ if self.is_name => return Err(Declined),
            _ => self.sink.token(token),
        }
        Ok(Written { is_mistakable: matches!(token, Token::Null) })
    }

    /// Writes what the general path has made of a number or a text that has several forms.
    fn spelled(self, value: Result<Value, ConvertError>) -> Outcome {
        let value = value.map_err(|_| Declined)?;
        self.scalar(Token::of(&value).ok_or(Declined)?)
    }

    #[inline(always)]
    fn open(mut self, start: Token<'_>) -> Result<Open<'s, S>, Declined> {
        if self.is_name {
            return Err(Declined);
        }
        self.levels = self.levels.checked_sub(1).ok_or(Declined)?;
        self.sink.token(start);
        Ok(Open { mark: self.sink.mark(), walk: self, count: 0, is_mistakable: false, variant: None })
    }

    /// Opens a record with the name of a variant, and a list or record within it.
    #[inline]
    fn open_variant(self, name: &str, start: Token<'_>) -> Result<Open<'s, S>, Declined> {
        let mut outer = self.open(Token::Record(0))?;
        outer.inner(true).scalar(Token::Text(name))?;
        Ok(Open { variant: Some(outer.mark), ..outer.walk.open(start)? })
    }
}

macro_rules! integers {
    ($($method:ident $int:ty;)+) => {$(
        #[inline]
        fn $method(self, int: $int) -> Outcome {
            self.scalar(Token::Int(int.into()))
        }
    )+};
}

impl<'s, S: Sink> Serializer for Walk<'s, S> {
    type Ok = Written;
    type Error = Declined;
    type SerializeSeq = Open<'s, S>;
    type SerializeTuple = Open<'s, S>;
    type SerializeTupleStruct = Open<'s, S>;
    type SerializeTupleVariant = Open<'s, S>;
    type SerializeMap = Open<'s, S>;
    type SerializeStruct = Open<'s, S>;
    type SerializeStructVariant = Open<'s, S>;

    integers! {
        serialize_i8 i8;
        serialize_i16 i16;
        serialize_i32 i32;
        serialize_i64 i64;
        serialize_i128 i128;
        serialize_u8 u8;
        serialize_u16 u16;
        serialize_u32 u32;
        serialize_u64 u64;
    }

    fn serialize_u128(self, int: u128) -> Outcome {
        self.spelled(Spell::default().serialize_u128(int))
    }

    #[inline]
    fn serialize_bool(self, bool: bool) -> Outcome {
        self.scalar(Token::Bool(bool))
    }

    fn serialize_f32(self, number: f32) -> Outcome {
        self.spelled(Spell::default().serialize_f32(number))
    }

    fn serialize_f64(self, number: f64) -> Outcome {
        self.spelled(Spell::default().serialize_f64(number))
    }

    fn serialize_char(self, char: char) -> Outcome {
        self.serialize_str(char.encode_utf8(&mut [0; 4]))
    }

    #[inline]
    fn serialize_str(self, text: &str) -> Outcome {
        self.scalar(Token::Text(text))
    }

    fn collect_str<T: fmt::Display + ?Sized>(self, item: &T) -> Outcome {
        if self.nesting == Nesting::Unknown && is_float::<T>() {
            return Err(Declined);
        }
        let spell = Spell { floats_as_text: self.nesting == Nesting::Outside, ..Spell::default() };
        self.spelled(spell.collect_str(item))
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Outcome {
        self.scalar(Token::Bytes(bytes))
    }

    #[inline]
    fn serialize_none(self) -> Outcome {
        self.scalar(Token::Null)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, item: &T) -> Outcome {
        let written = item.serialize(self)?;
        if written.is_mistakable { Err(Declined) } else { Ok(written) }
    }

    fn serialize_unit(self) -> Outcome {
        self.scalar(Token::Null)
    }

    fn serialize_unit_struct(self, _: &'static str) -> Outcome {
        self.scalar(Token::Null)
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Outcome {
        self.serialize_str(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: &'static str, item: &T) -> Outcome {
        // Only the general path sorts hash sets.
        if name == crate::data::custom::spell::SORTED { Err(Declined) } else { item.serialize(self) }
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        item: &T,
    ) -> Outcome {
        let mut record = self.open(Token::Record(0))?;
        record.field(variant, item)?;
        record.close_record()
    }

    #[inline]
    fn serialize_seq(self, _: Option<usize>) -> Result<Open<'s, S>, Declined> {
        self.open(Token::List(0))
    }

    fn serialize_tuple(self, _: usize) -> Result<Open<'s, S>, Declined> {
        self.serialize_seq(None)
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Open<'s, S>, Declined> {
        self.serialize_seq(None)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Open<'s, S>, Declined> {
        self.open_variant(variant, Token::List(0))
    }

    #[inline]
    fn serialize_map(self, _: Option<usize>) -> Result<Open<'s, S>, Declined> {
        self.open(Token::Record(0))
    }

    #[inline]
    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Open<'s, S>, Declined> {
        self.serialize_map(None)
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Open<'s, S>, Declined> {
        self.open_variant(variant, Token::Record(0))
    }
}

/// A list or record under way.
struct Open<'s, S> {
    walk: Walk<'s, S>,
    mark: Mark,
    count: usize,
    /// Whether the last item [could be mistaken](Written::is_mistakable) for `None`.
    is_mistakable: bool,
    /// The record around it, if it is the content of a variant.
    variant: Option<Mark>,
}

impl<S: Sink> Open<'_, S> {
    #[inline(always)]
    fn inner(&mut self, is_name: bool) -> Walk<'_, S> {
        Walk { sink: self.walk.sink, levels: self.walk.levels, nesting: self.walk.nesting, is_name }
    }

    #[inline(always)]
    fn item<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<(), Declined> {
        self.is_mistakable = item.serialize(self.inner(false))?.is_mistakable;
        self.count += 1;
        Ok(())
    }

    #[inline(always)]
    fn field<T: Serialize + ?Sized>(&mut self, name: &str, item: &T) -> Result<(), Declined> {
        self.inner(true).scalar(Token::Text(name))?;
        self.item(item)
    }

    #[inline]
    fn close_list(self) -> Outcome {
        let is_mistakable = self.is_mistakable && self.count == 1 && self.variant.is_none();
        self.close_record()?;
        Ok(Written { is_mistakable })
    }

    #[inline]
    fn close_record(self) -> Outcome {
        self.walk.sink.close(self.mark, self.count)?;
        if let Some(variant) = self.variant {
            self.walk.sink.close(variant, 1)?;
        }
        Ok(Written { is_mistakable: false })
    }
}

macro_rules! lists {
    ($($trait:ident $method:ident;)+) => {$(
        impl<S: Sink> ser::$trait for Open<'_, S> {
            type Ok = Written;
            type Error = Declined;

            #[inline]
            fn $method<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<(), Declined> {
                self.item(item)
            }

            #[inline]
            fn end(self) -> Outcome {
                self.close_list()
            }
        }
    )+};
}

lists! {
    SerializeSeq serialize_element;
    SerializeTuple serialize_element;
    SerializeTupleStruct serialize_field;
    SerializeTupleVariant serialize_field;
}

macro_rules! records {
    ($($trait:ident)+) => {$(
        impl<S: Sink> ser::$trait for Open<'_, S> {
            type Ok = Written;
            type Error = Declined;

            #[inline(always)]
            fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, item: &T) -> Result<(), Declined> {
                self.field(name, item)
            }

            #[inline]
            fn skip_field(&mut self, name: &'static str) -> Result<(), Declined> {
                if name == ITEM_ID { self.field(name, &()) } else { Ok(()) }
            }

            #[inline]
            fn end(self) -> Outcome {
                self.close_record()
            }
        }
    )+};
}

records!(SerializeStruct SerializeStructVariant);

impl<S: Sink> ser::SerializeMap for Open<'_, S> {
    type Ok = Written;
    type Error = Declined;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Declined> {
        key.serialize(self.inner(true)).map(drop)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<(), Declined> {
        self.item(item)
    }

    fn end(self) -> Outcome {
        self.close_record()
    }
}
