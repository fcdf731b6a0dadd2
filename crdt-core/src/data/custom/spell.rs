//! Anything that serde can write, as a [`Value`].

use alloc::borrow::ToOwned;
use alloc::string::ToString;
use alloc::vec::Vec;
use core::any::type_name;
use core::fmt;

use serde::ser::{self, Serialize};

use crate::Value;
use crate::data::convert_error::ConvertError;
use crate::data::custom::ITEM_ID;
use crate::value::collections::map_value;
use crate::value::number::Digits;
use crate::value::{Fields, Float, wrap_some};

/// Writes one value.
#[derive(Clone, Copy, Default)]
pub(crate) struct Spell {
    pub(crate) floats_as_text: bool,
    /// Tells structs from maps: each gets the field [`STRUCT`], and the fields that it skips.
    pub(crate) marks_structs: bool,
    /// Sorts the items of each `HashSet`, whose order differs from process to process.
    pub(crate) sorts_hash_sets: bool,
}

/// The name of a newtype within which hash sets are sorted.
pub(super) const SORTED: &str = "CrdtSorted";

pub(crate) const STRUCT: &str = "\0struct";

/// Returns whether a text of this type stands for a [`Float`].
pub(super) fn is_float<T: ?Sized>() -> bool {
    type_name::<T>() == type_name::<Digits>()
}

/// serde writes a hash set as any other sequence, so only the name of its type tells.
fn is_hash_set<T>() -> bool {
    type_name::<T>().split('<').next().is_some_and(|path| path.ends_with("::HashSet"))
}

/// The content of a variant, under its name.
fn tagged(variant: Option<&'static str>, content: Value) -> Value {
    match variant {
        Some(name) => Value::Record(Fields::new([(name, content)]).expect("one name")),
        None => content,
    }
}

macro_rules! integers {
    ($($method:ident $int:ty;)+) => {$(
        fn $method(self, int: $int) -> Result<Value, ConvertError> {
            Ok(Value::Int(int.into()))
        }
    )+};
}

impl ser::Serializer for Spell {
    type Ok = Value;
    type Error = ConvertError;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeMap = Pairs;
    type SerializeStruct = Pairs;
    type SerializeStructVariant = Pairs;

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

    fn serialize_u128(self, int: u128) -> Result<Value, ConvertError> {
        Ok(i128::try_from(int).map_or_else(|_| Value::Bytes(int.to_be_bytes().to_vec()), Value::Int))
    }

    fn serialize_bool(self, bool: bool) -> Result<Value, ConvertError> {
        Ok(Value::Bool(bool))
    }

    fn serialize_f32(self, number: f32) -> Result<Value, ConvertError> {
        self.serialize_f64(number.into())
    }

    fn serialize_f64(self, number: f64) -> Result<Value, ConvertError> {
        Ok(Float::new(number).map_or_else(|| Value::Text(number.to_string()), Value::Float))
    }

    fn serialize_char(self, char: char) -> Result<Value, ConvertError> {
        Ok(Value::Text(char.into()))
    }

    fn serialize_str(self, text: &str) -> Result<Value, ConvertError> {
        Ok(Value::Text(text.to_owned()))
    }

    /// A [`Float`] comes this way.
    fn collect_str<T: fmt::Display + ?Sized>(self, item: &T) -> Result<Value, ConvertError> {
        let text = item.to_string();
        let is_float = !self.floats_as_text && is_float::<T>();
        is_float.then(|| text.parse().ok()).flatten().map_or(Ok(Value::Text(text)), |number| self.serialize_f64(number))
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<Value, ConvertError> {
        Ok(Value::Bytes(bytes.to_owned()))
    }

    fn serialize_none(self) -> Result<Value, ConvertError> {
        Ok(Value::Null)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, item: &T) -> Result<Value, ConvertError> {
        item.serialize(self).map(wrap_some)
    }

    fn serialize_unit(self) -> Result<Value, ConvertError> {
        Ok(Value::Null)
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<Value, ConvertError> {
        Ok(Value::Null)
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<Value, ConvertError> {
        Ok(Value::Text(variant.to_owned()))
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: &'static str,
        item: &T,
    ) -> Result<Value, ConvertError> {
        item.serialize(Self { sorts_hash_sets: self.sorts_hash_sets || name == SORTED, ..self })
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        item: &T,
    ) -> Result<Value, ConvertError> {
        item.serialize(self).map(|content| tagged(Some(variant), content))
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Items, ConvertError> {
        Ok(Items { spell: self, ..Items::default() })
    }

    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, items: I) -> Result<Value, ConvertError> {
        let mut items: Vec<Value> = items.into_iter().map(|item| item.serialize(self)).collect::<Result<_, _>>()?;
        if self.sorts_hash_sets && is_hash_set::<I>() {
            items.sort();
        }
        Ok(Value::List(items))
    }

    fn serialize_tuple(self, _: usize) -> Result<Items, ConvertError> {
        Ok(Items { spell: self, ..Items::default() })
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Items, ConvertError> {
        Ok(Items { spell: self, ..Items::default() })
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Items, ConvertError> {
        Ok(Items { spell: self, variant: Some(variant), ..Items::default() })
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Pairs, ConvertError> {
        Ok(Pairs { spell: self, ..Pairs::default() })
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Pairs, ConvertError> {
        Ok(Pairs { spell: self, ..Pairs::default() })
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Pairs, ConvertError> {
        Ok(Pairs { spell: self, variant: Some(variant), ..Pairs::default() })
    }
}

/// A list under way.
#[derive(Default)]
pub(crate) struct Items {
    spell: Spell,
    variant: Option<&'static str>,
    items: Vec<Value>,
}

impl Items {
    fn push<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<(), ConvertError> {
        self.items.push(item.serialize(self.spell)?);
        Ok(())
    }

    fn finish(self) -> Value {
        tagged(self.variant, Value::List(self.items))
    }
}

/// A record or map under way.
#[derive(Default)]
pub(crate) struct Pairs {
    spell: Spell,
    variant: Option<&'static str>,
    key: Option<Value>,
    pairs: Vec<(Value, Value)>,
}

impl Pairs {
    fn push<T: Serialize + ?Sized>(&mut self, key: Value, item: &T) -> Result<(), ConvertError> {
        self.pairs.push((key, item.serialize(self.spell)?));
        Ok(())
    }

    fn finish(self) -> Value {
        tagged(self.variant, map_value(self.pairs))
    }
}

macro_rules! lists {
    ($($trait:ident $method:ident;)+) => {$(
        impl ser::$trait for Items {
            type Ok = Value;
            type Error = ConvertError;

            fn $method<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<(), ConvertError> {
                self.push(item)
            }

            fn end(self) -> Result<Value, ConvertError> {
                Ok(self.finish())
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
        impl ser::$trait for Pairs {
            type Ok = Value;
            type Error = ConvertError;

            fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, item: &T) -> Result<(), ConvertError> {
                self.push(Value::Text(name.to_owned()), item)
            }

            fn skip_field(&mut self, name: &'static str) -> Result<(), ConvertError> {
                self.pairs.extend((self.spell.marks_structs || name == ITEM_ID).then(|| (name.into(), Value::Null)));
                Ok(())
            }

            fn end(mut self) -> Result<Value, ConvertError> {
                ser::$trait::skip_field(&mut self, STRUCT).map(|()| self.finish())
            }
        }
    )+};
}

records!(SerializeStruct SerializeStructVariant);

impl ser::SerializeMap for Pairs {
    type Ok = Value;
    type Error = ConvertError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), ConvertError> {
        self.key = Some(key.serialize(self.spell)?);
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<(), ConvertError> {
        let key =
            self.key.take().ok_or_else(|| <ConvertError as ser::Error>::custom("a map's value came before its key"))?;
        self.push(key, item)
    }

    fn end(self) -> Result<Value, ConvertError> {
        Ok(self.finish())
    }
}
