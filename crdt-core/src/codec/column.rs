//! Many values under one type tag.

use alloc::borrow::ToOwned;
use alloc::string::String;
use alloc::vec::Vec;

use super::decode::unzigzag;
use super::encode::{varint_len, zigzag};
use super::{DecodeError, DecodeErrorKind, Decoder, Encoder, VALUE_BYTES_MAX};
use crate::value::{Element, Fields, Float, Value};

/// The type of a column. Which one is used follows from the values alone, never from the Rust type, so typed and
/// untyped writers agree.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum ColumnTag {
    /// Values of several types, or of a type without a column of its own: each names its type.
    Mixed = 0,
    Unsigned1 = 1,
    Unsigned2 = 2,
    Unsigned4 = 3,
    Unsigned8 = 4,
    /// Integers from 0 up as varints, where that is shorter than the narrowest fixed width.
    Unsigned = 5,
    /// Integers of which one is negative or above 2⁶⁴ − 1.
    Signed = 6,
    /// Texts of one length, which stands before them.
    TextsAlike = 7,
    Texts = 8,
    BytesAlike = 9,
    Bytes = 10,
    Bools = 11,
    Floats = 12,
}

const TAGS: [ColumnTag; 13] = [
    ColumnTag::Mixed,
    ColumnTag::Unsigned1,
    ColumnTag::Unsigned2,
    ColumnTag::Unsigned4,
    ColumnTag::Unsigned8,
    ColumnTag::Unsigned,
    ColumnTag::Signed,
    ColumnTag::TextsAlike,
    ColumnTag::Texts,
    ColumnTag::BytesAlike,
    ColumnTag::Bytes,
    ColumnTag::Bools,
    ColumnTag::Floats,
];

const WIDTHS: [(ColumnTag, usize); 4] =
    [(ColumnTag::Unsigned1, 1), (ColumnTag::Unsigned2, 2), (ColumnTag::Unsigned4, 4), (ColumnTag::Unsigned8, 8)];

/// Returns the tag and the narrowest width for `count` integers from 0 up. `bits` has each bit that is set in any of
/// them, and `varints_len` tells how many bytes they take as varints.
#[inline]
fn unsigned_layout(count: usize, bits: u64, varints_len: impl FnOnce() -> usize) -> (ColumnTag, usize) {
    let (tag, width) =
        *WIDTHS.iter().find(|(_, width)| *width == 8 || bits >> (8 * width) == 0).expect("8 bytes hold any");

    // Only where some take fewer bytes than the widest can varints win.
    if width > 1 && varints_len() < count * width { (ColumnTag::Unsigned, width) } else { (tag, width) }
}

/// Reads an integer of one of the fixed widths.
#[inline]
fn little_endian(octets: &[u8]) -> u64 {
    match *octets {
        [only] => only.into(),
        [low, high] => u16::from_le_bytes([low, high]).into(),
        [first, second, third, fourth] => u32::from_le_bytes([first, second, third, fourth]).into(),
        _ => u64::from_le_bytes(octets.try_into().expect("eight bytes")),
    }
}

/// Returns whether a column in which all values are of this one's type names that type once.
fn has_own_column(value: &Value) -> bool {
    !matches!(value, Value::Null | Value::List(_) | Value::Record(_))
}

impl Encoder<'_> {
    fn tag(&mut self, tag: ColumnTag) {
        self.byte(tag as u8);
    }

    /// Writes a column of elements after its type tag. An empty column is one byte, the same for all types.
    pub fn column<T: Element>(&mut self, items: &[&T]) {
        if items.is_empty() { self.tag(ColumnTag::Mixed) } else { T::write_column(items, self) }
    }

    /// The value that an element is written as here.
    pub(crate) fn value_of<T: Element>(&self, item: &T) -> Value {
        if self.is_in_struct { item.to_value() } else { item.to_value_with_floats_as_text() }
    }

    /// Writes a column of `count` integers from 0 up.
    pub fn unsigned(&mut self, count: usize, int: impl Fn(usize) -> u64) {
        let bits = (0..count).fold(0, |bits, at| bits | int(at));
        let (tag, width) = unsigned_layout(count, bits, || (0..count).map(|at| varint_len(int(at))).sum());
        self.tag(tag);
        if tag == ColumnTag::Unsigned {
            for at in 0..count {
                self.varint(int(at));
            }
        } else {
            // Eight bytes are stored in one step, whereas copying fewer takes a call. The next integer overwrites the rest.
            self.out.reserve(count * width + (8 - width));
            for at in 0..count {
                self.out.extend_from_slice(&int(at).to_le_bytes());
                self.out.truncate(self.out.len() - (8 - width));
            }
        }
    }

    /// Writes a column of `count` integers of either sign.
    pub fn signed(&mut self, count: usize, int: impl Fn(usize) -> i128) {
        if (0..count).all(|at| u64::try_from(int(at)).is_ok()) {
            return self.unsigned(count, |at| int(at) as u64);
        }
        self.tag(ColumnTag::Signed);
        for at in 0..count {
            self.varint_128(zigzag(int(at)));
        }
    }

    /// Writes a column of `count` texts.
    pub fn texts<'s>(&mut self, count: usize, text: impl Fn(usize) -> &'s str) {
        self.octets(count, |at| text(at).as_bytes(), ColumnTag::TextsAlike, ColumnTag::Texts);
    }

    fn octets<'s>(&mut self, count: usize, octets: impl Fn(usize) -> &'s [u8], alike: ColumnTag, each: ColumnTag) {
        let len = if count > 0 { octets(0).len() } else { 0 };
        // Empty ones are written one by one: each value takes at least a byte, or a count could promise any number.
        if len > 0 && (1..count).all(|at| octets(at).len() == len) {
            self.tag(alike);
            self.varint(len as u64);
            self.out.reserve(count * len);
            for at in 0..count {
                self.raw(octets(at));
            }
        } else {
            self.tag(each);
            for at in 0..count {
                self.bytes(octets(at));
            }
        }
    }

    /// Writes a column of values, which may be of different types.
    pub fn values(&mut self, values: &[&Value]) {
        let count = values.len();
        match values.first() {
            Some(Value::Int(_)) if values.iter().all(|value| matches!(value, Value::Int(_))) => {
                let int = |at: usize| if let Value::Int(int) = values[at] { *int } else { 0 };
                self.signed(count, int);
            }
            Some(Value::Text(_)) if values.iter().all(|value| matches!(value, Value::Text(_))) => {
                self.texts(count, |at| if let Value::Text(text) = values[at] { text } else { "" });
            }
            Some(Value::Bytes(_)) if values.iter().all(|value| matches!(value, Value::Bytes(_))) => {
                let bytes = |at: usize| if let Value::Bytes(bytes) = values[at] { bytes.as_slice() } else { &[] };
                self.octets(count, bytes, ColumnTag::BytesAlike, ColumnTag::Bytes);
            }
            Some(Value::Bool(_)) if values.iter().all(|value| matches!(value, Value::Bool(_))) => {
                self.tag(ColumnTag::Bools);
                for value in values {
                    self.byte(u8::from(**value == Value::Bool(true)));
                }
            }
            Some(Value::Float(_)) if values.iter().all(|value| matches!(value, Value::Float(_))) => {
                self.tag(ColumnTag::Floats);
                for value in values {
                    if let Value::Float(float) = value {
                        self.raw(&float.get().to_le_bytes());
                    }
                }
            }
            _ => {
                self.tag(ColumnTag::Mixed);
                for value in values {
                    self.value(value);
                }
            }
        }
    }

    /// Writes a single value after its type tag.
    pub fn value(&mut self, value: &Value) {
        match value {
            Value::Null => self.byte(0),
            Value::Bool(bool) => self.byte(1 + u8::from(*bool)),
            Value::Int(int) if *int >= 0 => {
                self.byte(3);
                self.varint_128(*int as u128);
            }
            Value::Int(int) => {
                self.byte(4);
                self.varint_128(!*int as u128);
            }
            Value::Float(float) => {
                self.byte(5);
                self.raw(&float.get().to_le_bytes());
            }
            Value::Text(text) => {
                self.byte(6);
                self.bytes(text.as_bytes());
            }
            Value::Bytes(bytes) => {
                self.byte(7);
                self.bytes(bytes);
            }
            Value::List(items) => {
                self.byte(8);
                self.varint(items.len() as u64);
                for item in items {
                    self.value(item);
                }
            }
            Value::Record(fields) => {
                self.byte(9);
                self.varint(fields.len() as u64);
                for (name, value) in fields.iter() {
                    self.bytes(name.as_bytes());
                    self.value(value);
                }
            }
        }
    }
}

impl Decoder<'_> {
    /// Reads the type tag of a column.
    ///
    /// # Errors
    /// If the tag is unknown.
    #[inline]
    pub fn tag(&mut self) -> Result<ColumnTag, DecodeError> {
        let byte = self.byte()?;
        TAGS.get(usize::from(byte)).copied().ok_or_else(|| self.error(DecodeErrorKind::Unknown(byte)))
    }

    /// Reads a column of elements with its type tag.
    ///
    /// # Errors
    /// If the column is damaged or of another type.
    pub fn column<T: Element>(&mut self, count: usize) -> Result<Vec<T>, DecodeError> {
        let tag = self.tag()?;
        if count == 0 {
            self.spelled_at(self.tag_position(), tag == ColumnTag::Mixed)?;
            return Ok(Vec::new());
        }
        if self.typing == super::Typing::Converting && !cfg!(crdt_small) {
            let elements =
                Value::read_column(count, tag, self)?.iter().map(crate::value::convert::element).collect::<Option<_>>();
            return elements.ok_or_else(|| self.error(DecodeErrorKind::OtherType));
        }
        T::read_column(count, tag, self)
    }

    /// Reads a column of one element. It does not convert values.
    #[inline]
    pub(crate) fn only_element<T: Element>(&mut self) -> Result<T, DecodeError> {
        let tag = self.tag()?;
        T::read_one(tag, self)
    }

    /// Returns whether elements are in the order of the values that they are written as here.
    pub(crate) fn is_sorted<T: Element>(&self, items: &[T]) -> bool {
        if T::ORDERED_AS_VALUES || items.len() < 2 {
            return items.is_sorted();
        }

        let is_in_struct = self.typing != super::Typing::Unchecked;
        items.is_sorted_by_key(if is_in_struct { T::to_value } else { T::to_value_with_floats_as_text })
    }

    /// Returns the position of the tag that was just read.
    fn tag_position(&self) -> usize {
        self.position().saturating_sub(1)
    }

    /// Reads a column of `count` integers from 0 up and passes each to `take`, which returns `None` if the integer does
    /// not fit its type.
    ///
    /// # Errors
    /// If the column is damaged or of another type, or an integer does not fit.
    pub fn read_unsigned(
        &mut self,
        count: usize,
        tag: ColumnTag,
        take: &mut dyn FnMut(u64) -> Option<()>,
    ) -> Result<(), DecodeError> {
        let tag_position = self.tag_position();
        let start = self.position();
        let mut bits = 0;
        if tag == ColumnTag::Unsigned {
            for _ in 0..count {
                let int = self.varint()?;
                bits |= int;
                take(int).ok_or_else(|| self.error(DecodeErrorKind::OtherType))?;
            }
            return self.spelled_at(tag_position, unsigned_layout(count, bits, || self.position() - start).0 == tag);
        }

        let Some((_, width)) = WIDTHS.iter().find(|(fixed, _)| *fixed == tag) else {
            return Err(self.error(DecodeErrorKind::OtherType));
        };

        let octets = count.checked_mul(*width).ok_or_else(|| self.error(DecodeErrorKind::TooShort))?;
        let mut varints_len = 0;
        for int in self.raw(octets)?.chunks_exact(*width).map(little_endian) {
            bits |= int;
            varints_len += varint_len(int);
            take(int).ok_or_else(|| self.error(DecodeErrorKind::OtherType))?;
        }
        self.spelled_at(tag_position, unsigned_layout(count, bits, || varints_len).0 == tag)
    }

    /// Reads a column of `count` integers of either sign, like [`read_unsigned`](Self::read_unsigned).
    ///
    /// # Errors
    /// If the column is damaged or of another type, or an integer does not fit.
    pub fn read_signed(
        &mut self,
        count: usize,
        tag: ColumnTag,
        take: &mut dyn FnMut(i128) -> Option<()>,
    ) -> Result<(), DecodeError> {
        if tag != ColumnTag::Signed {
            return self.read_unsigned(count, tag, &mut |int| take(i128::from(int)));
        }

        let tag_position = self.tag_position();
        let mut are_unsigned = true;
        for _ in 0..count {
            let int = unzigzag(self.varint_128()?);
            are_unsigned &= u64::try_from(int).is_ok();
            take(int).ok_or_else(|| self.error(DecodeErrorKind::OtherType))?;
        }
        self.spelled_at(tag_position, !are_unsigned)
    }

    /// Reads a column of `count` texts and passes each to `take`.
    ///
    /// # Errors
    /// If the column is damaged or of another type.
    pub fn texts(&mut self, count: usize, tag: ColumnTag, take: &mut dyn FnMut(&str)) -> Result<(), DecodeError> {
        let alike = match tag {
            ColumnTag::TextsAlike => true,
            ColumnTag::Texts => false,
            _ => return Err(self.error(DecodeErrorKind::OtherType)),
        };
        self.octets(count, alike, &mut |octets| core::str::from_utf8(octets).ok().map(&mut *take)).map_err(|error| {
            match error.kind {
                DecodeErrorKind::OtherType => DecodeError { kind: DecodeErrorKind::NotText, ..error },
                _ => error,
            }
        })
    }

    fn octets(
        &mut self,
        count: usize,
        alike: bool,
        take: &mut dyn FnMut(&[u8]) -> Option<()>,
    ) -> Result<(), DecodeError> {
        let tag_position = self.tag_position();
        let len = if alike { Some(self.len()?) } else { None };
        if len == Some(0) {
            return Err(self.error(DecodeErrorKind::NotCanonical));
        }

        let mut first_len = None;
        let mut are_alike = true;
        for _ in 0..count {
            let len = match len {
                Some(len) => len,
                None => self.len()?,
            };
            are_alike &= len > 0 && len == *first_len.get_or_insert(len);
            let octets = self.raw(len)?;
            take(octets).ok_or_else(|| self.error(DecodeErrorKind::OtherType))?;
        }
        self.spelled_at(tag_position, alike == are_alike)
    }

    fn len(&mut self) -> Result<usize, DecodeError> {
        let len = self.count(1)?;
        if len > VALUE_BYTES_MAX { Err(self.error(DecodeErrorKind::TooLarge)) } else { Ok(len) }
    }

    /// Reads a column of `count` values of any types and passes each to `take`, which returns `None` to refuse one.
    ///
    /// # Errors
    /// If the column is damaged, or `take` refuses a value.
    pub fn values(
        &mut self,
        count: usize,
        tag: ColumnTag,
        take: &mut dyn FnMut(Value) -> Option<()>,
    ) -> Result<(), DecodeError> {
        match tag {
            ColumnTag::Mixed => {
                let tag_position = self.tag_position();
                let mut first_type = None;
                let mut are_mixed = false;
                for _ in 0..count {
                    let value = self.value()?;
                    let its_type = core::mem::discriminant(&value);
                    are_mixed |= !has_own_column(&value) || its_type != *first_type.get_or_insert(its_type);
                    take(value).ok_or_else(|| self.error(DecodeErrorKind::OtherType))?;
                }
                self.spelled_at(tag_position, are_mixed)
            }
            ColumnTag::TextsAlike | ColumnTag::Texts => {
                let mut refused = false;
                self.texts(count, tag, &mut |text| refused |= take(Value::Text(text.to_owned())).is_none())?;
                if refused { Err(self.error(DecodeErrorKind::OtherType)) } else { Ok(()) }
            }
            ColumnTag::BytesAlike | ColumnTag::Bytes => {
                self.octets(count, tag == ColumnTag::BytesAlike, &mut |octets| take(Value::Bytes(octets.to_vec())))
            }
            ColumnTag::Bools => {
                for _ in 0..count {
                    let value = match self.byte()? {
                        0 => Value::Bool(false),
                        1 => Value::Bool(true),
                        other => return Err(self.error(DecodeErrorKind::Unknown(other))),
                    };
                    take(value).ok_or_else(|| self.error(DecodeErrorKind::OtherType))?;
                }
                Ok(())
            }
            ColumnTag::Floats => {
                for _ in 0..count {
                    let float = self.float()?;
                    take(Value::Float(float)).ok_or_else(|| self.error(DecodeErrorKind::OtherType))?;
                }
                Ok(())
            }
            _ => self.read_signed(count, tag, &mut |int| take(Value::Int(int))),
        }
    }

    fn float(&mut self) -> Result<Float, DecodeError> {
        let bits = self.raw(8)?.try_into().expect("eight bytes");
        let float = Float::new(f64::from_le_bytes(bits)).ok_or_else(|| self.error(DecodeErrorKind::NotFinite))?;
        // −0 has become 0.
        self.spelled(float.get().to_le_bytes() == bits)?;
        Ok(float)
    }

    fn text(&mut self) -> Result<String, DecodeError> {
        let len = self.len()?;
        let octets = self.raw(len)?;
        core::str::from_utf8(octets).map(str::to_owned).map_err(|_| self.error(DecodeErrorKind::NotText))
    }

    /// Reads a single value that [`Encoder::value`] wrote. The only encoding that it accepts although it is not
    /// canonical is −0 for 0. [`Canonical::decode`](super::Canonical::decode) refuses that, too.
    ///
    /// # Errors
    /// If the bytes are damaged.
    pub fn value(&mut self) -> Result<Value, DecodeError> {
        Ok(match self.byte()? {
            0 => Value::Null,
            1 => Value::Bool(false),
            2 => Value::Bool(true),
            sign @ (3 | 4) => {
                let int = self.varint_128()?;
                let int = i128::try_from(int).map_err(|_| self.error(DecodeErrorKind::TooLarge))?;
                Value::Int(if sign == 3 { int } else { !int })
            }
            5 => Value::Float(self.float()?),
            6 => Value::Text(self.text()?),
            7 => {
                let len = self.len()?;
                Value::Bytes(self.raw(len)?.to_vec())
            }
            8 => {
                let count = self.count(1)?;
                let mut items = Vec::new();
                self.deeper(|from| {
                    for _ in 0..count {
                        items.push(from.value()?);
                    }
                    Ok(())
                })?;
                Value::List(items)
            }
            9 => {
                let count = self.count(2)?;
                let mut fields: Vec<(String, Value)> = Vec::new();
                self.deeper(|from| {
                    for _ in 0..count {
                        fields.push((from.text()?, from.value()?));
                    }
                    Ok(())
                })?;
                Value::Record(Fields::ascending(fields).ok_or_else(|| self.error(DecodeErrorKind::NotCanonical))?)
            }
            other => return Err(self.error(DecodeErrorKind::Unknown(other))),
        })
    }
}
