//! Reads the most common values straight from their bytes, without the checks that long and nested ones need.

use super::Decoder;
use crate::Value;
use crate::value::Float;

/// The first bytes of encoded values.
pub(crate) const NULL: u8 = 0;
pub(crate) const FALSE: u8 = 1;
pub(crate) const TRUE: u8 = 2;
pub(crate) const INT: u8 = 3;
pub(super) const FLOAT: u8 = 5;
pub(crate) const TEXT: u8 = 6;

/// Reads null, a boolean, a float, a small integer from 0 up, or a short string. Also returns its length in bytes.
///
/// Returns `None` for all other bytes. [`Decoder::value`] reads those, or says what is wrong.
#[inline]
#[must_use]
pub fn short_value(bytes: &[u8]) -> Option<(Value, usize)> {
    Some(match *bytes {
        [TEXT, ..] => {
            let text = short_text(bytes)?;
            (Value::Text(str::from_utf8(text).ok()?.into()), 2 + text.len())
        }
        [NULL, ..] => (Value::Null, 1),
        [bool @ (FALSE | TRUE), ..] => (Value::Bool(bool == TRUE), 1),
        [INT, ref rest @ ..] => {
            let (int, len) = small_int(rest)?;
            (Value::Int(int.into()), 1 + len)
        }
        [FLOAT, ref rest @ ..] => (Value::Float(Float::new(f64::from_le_bytes(*rest.first_chunk()?))?), 9),
        _ => return None,
    })
}

/// Returns the length of the encoded value at the start of `bytes`, if that is null, a boolean or a small integer from
/// 0 up.
#[inline]
fn small_scalar_len(bytes: &[u8]) -> Option<usize> {
    match bytes {
        [NULL | FALSE | TRUE, ..] => Some(1),
        [INT, rest @ ..] => Some(1 + small_int(rest)?.1),
        _ => None,
    }
}

/// Returns the bytes of an encoded string whose length takes one byte.
#[inline]
fn short_text(bytes: &[u8]) -> Option<&[u8]> {
    let [TEXT, len @ 0..0x80, rest @ ..] = bytes else { return None };
    rest.get(..usize::from(*len))
}

/// Reads a varint of up to three bytes, and returns its value and its length. Returns `None` if it is longer, or not in
/// its shortest form.
#[inline]
fn small_int(bytes: &[u8]) -> Option<(u32, usize)> {
    let bits = |byte: u8| u32::from(byte & 0x7f);
    match *bytes {
        [low @ 0..0x80, ..] => Some((bits(low), 1)),
        [low, high @ 1..0x80, ..] => Some((bits(low) | bits(high) << 7, 2)),
        [low, middle @ 0x80..=0xff, high @ 1..0x80, ..] => Some((bits(low) | bits(middle) << 7 | bits(high) << 14, 3)),
        _ => None,
    }
}

impl<'b> Decoder<'b> {
    /// Reads a value of any type, and tries the fast path for short ones first. Returns `None` if the bytes are
    /// damaged.
    #[inline]
    pub(crate) fn likely_short_value(&mut self) -> Option<Value> {
        let Some((value, len)) = short_value(self.left()) else { return self.value().ok() };
        self.skip(len);
        Some(value)
    }

    /// Skips null, a boolean or a small integer from 0 up, and returns its length in bytes. For any other value, it
    /// returns `None` and consumes nothing.
    #[inline]
    pub(crate) fn skip_small_scalar(&mut self) -> Option<usize> {
        let len = small_scalar_len(self.left())?;
        self.skip(len);
        Some(len)
    }

    /// Reads the bytes of a value that is a string, without a copy. It validates neither UTF-8 nor the limit on the
    /// size of values: the whole content of a text is read this way too, and may be longer.
    #[inline]
    pub(crate) fn text_bytes(&mut self) -> Option<&'b [u8]> {
        if let Some(text) = short_text(self.left()) {
            self.skip(2 + text.len());
            return Some(text);
        }
        self.byte().ok().filter(|first| *first == TEXT)?;
        self.bytes().ok()
    }
}
