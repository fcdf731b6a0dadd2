//! What sets, registers and map keys can hold.

mod address;
pub(crate) mod collections;
pub(crate) mod column;
pub(crate) mod convert;
mod duration;
mod into;
#[cfg(feature = "serde")]
pub(crate) mod number;
mod unreadable;

use core::cmp::Ordering;
use core::convert::identity;
use core::fmt;
use core::hash::{Hash, Hasher};

use alloc::borrow::ToOwned;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::ReplicaId;
use crate::codec::{
    Canonical, ColumnTag, DecodeError, DecodeErrorKind, DecodeLimits, Decoder, Encoder, Ids, VALUE_BYTES_MAX,
};

mod fields;
pub use fields::Fields;
pub use into::IntoElement;
pub use unreadable::Unreadable;

/// A plain value whose type is known only at run time. [`Document`](crate::Document), browsers and relays work with
/// these.
///
/// Every [`Element`] is converted to a `Value` and encoded as one. All Rust integers become the same kind of value,
/// whatever their width. Values are ordered by kind first. Within a kind, numbers are ordered by size, and texts and
/// bytes as in Rust.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Value {
    /// No value: `()` and `None`.
    Null,
    /// A boolean.
    Bool(bool),
    /// An integer.
    Int(i128),
    /// A floating-point number.
    Float(Float),
    /// Text. Two texts are equal only if their bytes are: differently composed accents make different texts.
    Text(String),
    /// Bytes.
    Bytes(Vec<u8>),
    /// Several values in order: a sequence or a tuple.
    List(Vec<Value>),
    /// Named values, such as the fields of a struct.
    Record(Fields),
}

impl Clone for Value {
    // A page would load a derived method in some hundred places.
    #[cfg_attr(crdt_small, inline(never))]
    #[cfg_attr(not(crdt_small), inline)]
    fn clone(&self) -> Self {
        match self {
            Self::Null => Self::Null,
            Self::Bool(bool) => Self::Bool(*bool),
            Self::Int(int) => Self::Int(*int),
            Self::Float(float) => Self::Float(*float),
            Self::Text(text) => Self::Text(text.clone()),
            Self::Bytes(bytes) => Self::Bytes(bytes.clone()),
            Self::List(items) => Self::List(items.clone()),
            Self::Record(fields) => Self::Record(fields.clone()),
        }
    }
}

/// `2` and `2.0` hash alike, so a browser client, which cannot tell them apart, finds either in one lookup.
impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        if let Some(int) = convert::integer(self) {
            return (core::mem::discriminant(&Self::Int(0)), int).hash(state);
        }
        core::mem::discriminant(self).hash(state);
        match self {
            Self::Null | Self::Int(_) => {}
            Self::Bool(bool) => bool.hash(state),
            Self::Float(float) => float.hash(state),
            Self::Text(text) => text.hash(state),
            Self::Bytes(bytes) => bytes.hash(state),
            Self::List(items) => items.hash(state),
            Self::Record(fields) => fields.hash(state),
        }
    }
}

/// A value that is encoded alone consists of a tag and the content. The tags are: 0 null, 1 false, 2 true, 3 an integer
/// from 0 up, 4 a negative integer (as its complement), 5 a float, 6 text, 7 bytes, 8 a list, 9 a record.
///
/// ```
/// use crdt_core::codec::Canonical;
/// use crdt_core::Value;
///
/// assert_eq!(Value::from("milk").encode(), b"\x06\x04milk");
/// assert_eq!(Value::from(-1).encode(), [4, 0]);
/// assert!(Value::decode(&[3, 0x80, 0]).is_err());                    // 0 in a longer form
/// ```
impl Canonical for Value {
    fn encode(&self) -> Vec<u8> {
        let no_ids = Ids::default();
        let mut to = Encoder::new(&no_ids);
        to.value(self);
        to.into_bytes()
    }

    fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
        let no_ids = Ids::default();
        let mut from = Decoder::within(bytes, 0, &no_ids, limits);
        let value = from.checking(checks_spelling, Decoder::value)?;
        if from.remaining() > 0 { Err(from.error(DecodeErrorKind::TooLong)) } else { Ok(value) }
    }
}

/// A finite floating-point number, with a total order. Infinities and NaN are refused, and −0 becomes 0, so that equal
/// numbers have equal bytes.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Float(f64);

impl Float {
    /// Wraps a number. Returns `None` if it is infinite or NaN.
    #[must_use]
    pub fn new(number: f64) -> Option<Self> {
        // Adding 0 turns −0 into 0 and leaves everything else.
        number.is_finite().then_some(Self(number + 0.0))
    }

    /// Returns the number.
    #[must_use]
    pub const fn get(self) -> f64 {
        self.0
    }
}

impl Eq for Float {}

impl PartialOrd for Float {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Float {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.total_cmp(&other.0)
    }
}

impl Hash for Float {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.to_bits().hash(state);
    }
}

/// A type that sets, registers and map keys can hold, such as an integer, a `String`, a `Uuid` or a `SocketAddr`.
/// An option, a tuple, a `Vec`, a `BTreeSet` or a `BTreeMap` of elements is one, too.
///
/// For a type of your own, implement `Custom` (feature `serde`), which takes one line. Write `Serde<T>` for a type that has no
/// `Ord` or `Hash`, or that belongs to another crate.
///
/// Replicas compare elements independently of each other. So `Eq`, `Ord` and `Hash` must agree with each other and
/// depend on nothing outside the value. Converting an element to a [`Value`] and back must give an equal element.
///
/// `Eq` and `Hash` must not panic. A merge calls them, and what it has merged before the panic would stay in the state
/// without being marked as seen. If `Ord` panics, only the call that needed the order fails, such as a read or an
/// encoding.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a type that sets, registers and keys may hold",
    label = "not an `Element`",
    note = "for a type of your own, enable the feature `serde` and implement `crdt_core::Custom`, which takes one line",
    note = "for any serde type with `PartialEq`, also with a float or a `HashMap`, write `crdt_core::values::Serde<{Self}>` in its place (feature `serde`)",
    note = "for a type of another crate, wrap it in a struct of your own, and implement `Custom` for that",
    note = "for a float, use `crdt_core::values::Float`, which has an order",
    note = "for a type with its own `Merge`, use `crdt_core::types::register::Merged<{Self}>` instead of a register"
)]
pub trait Element: Clone + Eq + Ord + Hash + fmt::Debug + 'static {
    /// Whether `Ord` of this type agrees with the order of the [`Value`]s that it is converted to. Keys then need no
    /// sorting when they are encoded.
    const ORDERED_AS_VALUES: bool = false;

    /// Whether [`from_value`](Self::from_value) takes only the value that an element is encoded as, within structs and
    /// outside of them. Otherwise a decoder converts each element back, and compares.
    #[doc(hidden)]
    const HAS_ONE_SPELLING: bool = false;

    /// Converts the element to the value that it is encoded as.
    fn to_value(&self) -> Value;

    /// Converts a value back to an element. Returns `None` if it is not one of this type.
    fn from_value(value: Value) -> Option<Self>;

    /// Estimates how many bytes the element takes when encoded.
    ///
    /// Returns `None` if no replica could decode it: a text or bytes in it are longer than
    /// [`VALUE_BYTES_MAX`](crate::codec::VALUE_BYTES_MAX), or its lists and records are nested more than `levels` deep.
    ///
    /// An edit calls this for each key and value. The default converts the element to a [`Value`] first, so override it
    /// if the type knows its size.
    fn weigh(&self, levels: usize) -> Option<usize> {
        weigh_value(&self.to_value(), levels)
    }

    /// Checks that the element reads back from its encoding as an equal one, which is encoded alike. `is_in_struct` says
    /// whether it lies within a [struct](crate::fields), as a `Custom` type is encoded differently there.
    ///
    /// An edit calls this for each new key and value. The default accepts all, so override it if your type holds other
    /// elements.
    ///
    /// # Errors
    /// If no replica could read the element as it is.
    #[inline]
    fn check_readable(&self, _is_in_struct: bool) -> Result<(), Unreadable> {
        Ok(())
    }

    /// Finds the element that is encoded as this value outside of structs, even if it does not read back. Releases up to
    /// `90405b14` have stored such elements. After `None`, the caller tries [`from_value`](Self::from_value).
    #[doc(hidden)]
    fn recover(_value: &Value) -> Option<Self> {
        None
    }

    /// Like [`from_value`](Self::from_value), but it takes other spellings, such as `2` for a float.
    #[doc(hidden)]
    fn from_any_spelling(value: &Value) -> Option<Self> {
        convert::plain_or_respelled(value)
    }

    /// The value with the floats of a `Custom` type as texts. Outside of structs, where no page reads it and no original can be
    /// kept, an element is encoded like this.
    #[doc(hidden)]
    fn to_value_with_floats_as_text(&self) -> Value {
        self.to_value()
    }

    /// Writes many at once.
    #[doc(hidden)]
    fn write_column(items: &[&Self], to: &mut Encoder<'_>) {
        column::write(items, to);
    }

    /// Reads many at once.
    #[doc(hidden)]
    fn read_column(count: usize, tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        column::read(count, tag, from)
    }

    /// Reads a column of one.
    #[doc(hidden)]
    fn read_one(tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        column::read_one(tag, from)
    }
}

impl Element for Value {
    const ORDERED_AS_VALUES: bool = true;
    const HAS_ONE_SPELLING: bool = true;

    fn to_value(&self) -> Value {
        self.clone()
    }

    fn from_value(value: Value) -> Option<Self> {
        Some(value)
    }

    fn weigh(&self, levels: usize) -> Option<usize> {
        weigh_value(self, levels)
    }

    fn write_column(items: &[&Self], to: &mut Encoder<'_>) {
        to.values(items);
    }
}

macro_rules! integers {
    ($write:ident, $read:ident: $($int:ty)+) => {$(
        impl Element for $int {
            const ORDERED_AS_VALUES: bool = true;
            const HAS_ONE_SPELLING: bool = true;

            fn to_value(&self) -> Value {
                Value::Int(*self as i128)
            }

            fn from_value(value: Value) -> Option<Self> {
                match value {
                    Value::Int(int) => Self::try_from(int).ok(),
                    _ => None,
                }
            }

            #[inline]
            fn weigh(&self, _: usize) -> Option<usize> {
                Some(NUMBER_WEIGHT)
            }

            fn write_column(items: &[&Self], to: &mut Encoder<'_>) {
                to.$write(items.len(), |at| (*items[at]).into());
            }

            fn read_column(count: usize, tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
                let mut items = Vec::with_capacity(count.min(from.remaining()));
                from.$read(count, tag, &mut |int| {
                    items.push(Self::try_from(int).ok()?);
                    Some(())
                })?;
                Ok(items)
            }

            fn read_one(tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
                let mut item = 0;
                from.$read(1, tag, &mut |int| {
                    item = Self::try_from(int).ok()?;
                    Some(())
                })?;
                Ok(item)
            }
        }
    )+};
}

integers!(unsigned, read_unsigned: u8 u16 u32 u64);
integers!(signed, read_signed: i8 i16 i32 i64 i128);

macro_rules! elements {
    ($($(#[$doc:meta])* $type:ty: $to:expr, $pattern:pat => $from:expr, $ordered:literal;)+) => {$(
        $(#[$doc])*
        impl Element for $type {
            const ORDERED_AS_VALUES: bool = $ordered;
            const HAS_ONE_SPELLING: bool = true;

            fn to_value(&self) -> Value {
                let to: fn(&Self) -> Value = $to;
                to(self)
            }

            fn from_value(value: Value) -> Option<Self> {
                match value {
                    $pattern => $from,
                    _ => None,
                }
            }

            #[inline]
            fn weigh(&self, _: usize) -> Option<usize> {
                Some(NUMBER_WEIGHT)
            }
        }
    )+};
}

elements! {
    (): |()| Value::Null, Value::Null => Some(()), true;
    bool: |bool| Value::Bool(*bool), Value::Bool(bool) => Some(bool), true;
    Float: |float| Value::Float(*float), Value::Float(float) => Some(float), true;
    usize: |int| Value::Int(*int as i128), Value::Int(int) => Self::try_from(int).ok(), true;
    char: |char| Value::Text(String::from(*char)), Value::Text(text) => {
        let mut chars = text.chars();
        let first = chars.next();
        if chars.next().is_none() { first } else { None }
    }, true;
}

impl Element for String {
    const ORDERED_AS_VALUES: bool = true;
    const HAS_ONE_SPELLING: bool = true;

    fn to_value(&self) -> Value {
        Value::Text(self.clone())
    }

    fn from_value(value: Value) -> Option<Self> {
        match value {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    fn weigh(&self, _: usize) -> Option<usize> {
        weigh_bytes(self.len())
    }

    fn write_column(items: &[&Self], to: &mut Encoder<'_>) {
        to.texts(items.len(), |at| items[at].as_str());
    }

    fn read_column(count: usize, tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        let mut items = Vec::with_capacity(count.min(from.remaining()));
        from.texts(count, tag, &mut |text| items.push(text.to_owned()))?;
        Ok(items)
    }

    fn read_one(tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        let mut item = Self::new();
        from.texts(1, tag, &mut |text| item = text.to_owned())?;
        Ok(item)
    }
}

impl Element for &'static str {
    const ORDERED_AS_VALUES: bool = true;
    const HAS_ONE_SPELLING: bool = true;

    fn to_value(&self) -> Value {
        Value::Text((*self).to_owned())
    }

    /// Always returns `None`: decoded text cannot be `'static`. A `&'static str` can be written, but where values are
    /// decoded use `String`.
    fn from_value(_: Value) -> Option<Self> {
        None
    }

    fn weigh(&self, _: usize) -> Option<usize> {
        weigh_bytes(self.len())
    }
}

macro_rules! shared_texts {
    ($($type:ty)+) => {$(
        impl Element for $type {
            const ORDERED_AS_VALUES: bool = true;
            const HAS_ONE_SPELLING: bool = true;

            fn to_value(&self) -> Value {
                Value::from(&**self)
            }

            fn from_value(value: Value) -> Option<Self> {
                String::from_value(value).map(Self::from)
            }

            fn weigh(&self, _: usize) -> Option<usize> {
                weigh_bytes(self.len())
            }

            fn write_column(items: &[&Self], to: &mut Encoder<'_>) {
                to.texts(items.len(), |at| &**items[at]);
            }
        }
    )+};
}

shared_texts!(Arc<str> Box<str>);

/// The types that are encoded as a fixed number of bytes.
macro_rules! byte_arrays {
    ($($(#[$doc:meta])* [$($generics:tt)*] $type:ty: $to:expr, $from:expr, $weight:expr;)+) => {$(
        $(#[$doc])*
        impl<$($generics)*> Element for $type {
            const ORDERED_AS_VALUES: bool = true;
            const HAS_ONE_SPELLING: bool = true;

            fn to_value(&self) -> Value {
                Value::Bytes($to(self).to_vec())
            }

            fn from_value(value: Value) -> Option<Self> {
                let Value::Bytes(bytes) = value else { return None };
                bytes.try_into().ok().map($from)
            }

            #[inline]
            fn weigh(&self, _: usize) -> Option<usize> {
                $weight
            }

            fn write_column(items: &[&Self], to: &mut Encoder<'_>) {
                to.byte_arrays(items.iter().map(|item| $to(*item)));
            }

            fn read_column(count: usize, tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
                column::read_byte_arrays(count, tag, from, $from)
            }

            #[inline]
            fn read_one(tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
                match from.byte_arrays(1, tag) {
                    Some(&[array]) => Ok($from(array)),
                    _ => column::read_one(tag, from),
                }
            }
        }
    )+};
}

byte_arrays! {
    /// Encoded as bytes, not as a list of numbers.
    [const N: usize] [u8; N]: Self::clone, identity::<Self>, weigh_bytes(N);
    /// Encoded as 16 bytes.
    [] uuid::Uuid: |id: &Self| id.into_bytes(), Self::from_bytes, Some(NUMBER_WEIGHT);
    /// Encoded as 16 bytes.
    [] ReplicaId: |id: &Self| id.to_bytes(), Self::from_bytes, Some(NUMBER_WEIGHT);
}

/// `None` becomes [`Value::Null`], and `Some(x)` becomes x. If x could be mistaken for `None`, it is wrapped in a list
/// of one element. This is so if x is null, or null within lists of one element.
impl<T: Element> Element for Option<T> {
    const HAS_ONE_SPELLING: bool = T::HAS_ONE_SPELLING;

    #[inline]
    fn check_readable(&self, is_in_struct: bool) -> Result<(), Unreadable> {
        self.as_ref().map_or(Ok(()), |item| item.check_readable(is_in_struct))
    }

    fn recover(value: &Value) -> Option<Self> {
        if *value == Value::Null { None } else { T::recover(&unwrap_some(value.clone())).map(Some) }
    }

    fn to_value(&self) -> Value {
        self.as_ref().map_or(Value::Null, |item| wrap_some(item.to_value()))
    }

    fn from_value(value: Value) -> Option<Self> {
        match value {
            Value::Null => Some(None),
            value => T::from_value(unwrap_some(value)).map(Some),
        }
    }

    fn from_any_spelling(value: &Value) -> Option<Self> {
        if *value == Value::Null { Some(None) } else { T::from_any_spelling(&unwrap_some(value.clone())).map(Some) }
    }

    fn to_value_with_floats_as_text(&self) -> Value {
        self.as_ref().map_or(Value::Null, |item| wrap_some(item.to_value_with_floats_as_text()))
    }
}

/// What numbers and ids take at most.
const NUMBER_WEIGHT: usize = 20;
/// A tag and a length.
pub(crate) const LENGTH_WEIGHT: usize = 4;
pub(crate) const FLOAT_WEIGHT: usize = 9;

#[inline]
pub(crate) fn weigh_int(int: i128) -> usize {
    2 + (int ^ (int >> 127)).cast_unsigned().bit_width() as usize / 7
}

fn weigh_bytes(len: usize) -> Option<usize> {
    (len <= VALUE_BYTES_MAX).then_some(len + LENGTH_WEIGHT)
}

/// Goes no deeper than `levels`: a value may be as deep as memory is large.
fn weigh_value(value: &Value, levels: usize) -> Option<usize> {
    match value {
        Value::Text(text) => weigh_bytes(text.len()),
        Value::Bytes(bytes) => weigh_bytes(bytes.len()),
        Value::List(items) => {
            let below = levels.checked_sub(1)?;
            items.iter().try_fold(LENGTH_WEIGHT, |sum, item| Some(sum + weigh_value(item, below)?))
        }
        Value::Record(fields) => {
            let below = levels.checked_sub(1)?;
            fields.iter().try_fold(LENGTH_WEIGHT, |sum, (name, value)| {
                Some(sum + weigh_bytes(name.len())? + weigh_value(value, below)?)
            })
        }
        Value::Int(int) => Some(weigh_int(*int)),
        Value::Float(_) => Some(FLOAT_WEIGHT),
        Value::Null | Value::Bool(_) => Some(1),
    }
}

fn mistakable(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::List(items) if items.len() == 1 => mistakable(&items[0]),
        _ => false,
    }
}

pub(crate) fn wrap_some(value: Value) -> Value {
    if mistakable(&value) { Value::List([value].into()) } else { value }
}

pub(crate) fn unwrap_some(value: Value) -> Value {
    match value {
        Value::List(mut items) if items.len() == 1 && mistakable(&items[0]) => items.remove(0),
        value => value,
    }
}

macro_rules! tuples {
    ($($name:ident $at:tt),+; $count:literal) => {
        /// Encoded as a list.
        impl<$($name: Element),+> Element for ($($name,)+) {
            const ORDERED_AS_VALUES: bool = $($name::ORDERED_AS_VALUES)&&+;
            const HAS_ONE_SPELLING: bool = $($name::HAS_ONE_SPELLING)&&+;

            #[inline]
            fn check_readable(&self, is_in_struct: bool) -> Result<(), Unreadable> {
                $(self.$at.check_readable(is_in_struct)?;)+
                Ok(())
            }

            fn recover(value: &Value) -> Option<Self> {
                let Value::List(items) = value else { return None };
                let items: &[Value; $count] = items[..].try_into().ok()?;
                Some(($($name::recover(&items[$at]).or_else(|| $name::from_value(items[$at].clone()))?,)+))
            }

            fn to_value(&self) -> Value {
                Value::List([$(self.$at.to_value()),+].into())
            }

            fn from_value(value: Value) -> Option<Self> {
                let Value::List(items) = value else { return None };
                let mut items = items.into_iter();
                let tuple = ($($name::from_value(items.next()?)?,)+);
                items.next().is_none().then_some(tuple)
            }

            fn from_any_spelling(value: &Value) -> Option<Self> {
                let Value::List(items) = value else { return None };
                let items: &[Value; $count] = items[..].try_into().ok()?;
                Some(($($name::from_any_spelling(&items[$at])?,)+))
            }

            fn to_value_with_floats_as_text(&self) -> Value {
                Value::List([$(self.$at.to_value_with_floats_as_text()),+].into())
            }

            fn weigh(&self, levels: usize) -> Option<usize> {
                let below = levels.checked_sub(1)?;
                Some(LENGTH_WEIGHT $(+ self.$at.weigh(below)?)+)
            }
        }
    };
}

tuples!(A 0, B 1; 2);
tuples!(A 0, B 1, C 2; 3);
tuples!(A 0, B 1, C 2, D 3; 4);

macro_rules! from {
    ($($type:ty)+) => {$(
        impl From<$type> for Value {
            fn from(item: $type) -> Self {
                item.to_value()
            }
        }
    )+};
}

from!(() bool u8 u16 u32 u64 i8 i16 i32 i64 i128 usize Float char String Vec<u8>);

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Value::Text(text.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    #[test]
    fn options_of_options_stay_apart() {
        fn there_and_back<T: Element>(item: T) {
            assert_eq!(T::from_value(item.to_value()), Some(item));
        }
        there_and_back(None::<Option<()>>);
        there_and_back(Some(None::<()>));
        there_and_back(Some(Some(())));
        there_and_back(Some(Some(None::<u8>)));
        there_and_back(Some(vec![0u8]));
        there_and_back(Some((1u8, 2i64)));
        there_and_back(Some(Value::List([Value::Null].into())));
        assert_eq!(Some(Value::List([Value::Int(1)].into())).to_value(), Value::List([Value::Int(1)].into()));
    }

    #[test]
    fn zero_has_one_spelling_and_only_finite_numbers_exist() {
        assert_eq!(Float::new(-0.0).unwrap().get().to_bits(), 0);
        assert_eq!(Float::new(f64::NAN), None);
        assert_eq!(Float::new(f64::INFINITY), None);
    }
}
