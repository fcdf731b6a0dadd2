//! An encoded value piece by piece, for code that builds no [`Value`].
//!
//! The bytes are those of [`Encoder::value`](super::Encoder::value). Reading checks neither spellings nor limits, so
//! write what was read, and compare.

use alloc::vec::Vec;

use crate::Value;
use crate::value::Float;

/// A value that holds no others, or the start of one that does.
#[derive(Clone, Copy)]
pub(crate) enum Token<'b> {
    Null,
    Bool(bool),
    Int(i128),
    Float(Float),
    Text(&'b str),
    Bytes(&'b [u8]),
    /// So many values follow.
    List(usize),
    /// So many names follow, each before its value.
    Record(usize),
}

impl<'b> Token<'b> {
    /// Returns `None` for a list or a record.
    #[inline]
    pub(crate) fn of(value: &'b Value) -> Option<Self> {
        Some(match value {
            Value::Null => Self::Null,
            Value::Bool(bool) => Self::Bool(*bool),
            Value::Int(int) => Self::Int(*int),
            Value::Float(float) => Self::Float(*float),
            Value::Text(text) => Self::Text(text),
            Value::Bytes(bytes) => Self::Bytes(bytes),
            Value::List(_) | Value::Record(_) => return None,
        })
    }

    /// Returns `None` for a list or a record.
    #[inline]
    pub(crate) fn to_value(self) -> Option<Value> {
        Some(match self {
            Self::Null => Value::Null,
            Self::Bool(bool) => Value::Bool(bool),
            Self::Int(int) => Value::Int(int),
            Self::Float(float) => Value::Float(float),
            Self::Text(text) => Value::Text(text.into()),
            Self::Bytes(bytes) => Value::Bytes(bytes.into()),
            Self::List(_) | Self::Record(_) => return None,
        })
    }

    /// Each caller knows the variant, so only one arm is left of the match.
    #[inline(always)]
    pub(crate) fn write(self, out: &mut Vec<u8>) {
        match self {
            Self::Null => out.push(0),
            Self::Bool(bool) => out.push(1 + u8::from(bool)),
            Self::Int(int) => {
                out.push(if int < 0 { 4 } else { 3 });
                write_magnitude((int ^ (int >> 127)).cast_unsigned(), out);
            }
            Self::Float(float) => {
                out.push(5);
                out.extend_from_slice(&float.get().to_le_bytes());
            }
            Self::Text(text) => {
                out.push(6);
                write_bytes(text.as_bytes(), out);
            }
            Self::Bytes(bytes) => {
                out.push(7);
                write_bytes(bytes, out);
            }
            Self::List(count) => {
                out.push(8);
                write_varint(count as u64, out);
            }
            Self::Record(count) => {
                out.push(9);
                write_varint(count as u64, out);
            }
        }
    }

    /// Takes a token from the front of `rest`.
    #[inline]
    pub(crate) fn read(rest: &mut &'b [u8]) -> Option<Self> {
        Some(match rest.split_off_first()? {
            0 => Self::Null,
            1 => Self::Bool(false),
            2 => Self::Bool(true),
            3 => Self::Int(read_magnitude(rest)?),
            4 => Self::Int(!read_magnitude(rest)?),
            5 => Self::Float(Float::new(f64::from_le_bytes(*rest.split_off(..8)?.first_chunk()?))?),
            6 => Self::Text(str::from_utf8(read_bytes(rest)?).ok()?),
            7 => Self::Bytes(read_bytes(rest)?),
            8 => Self::List(read_count(rest)?),
            9 => Self::Record(read_count(rest)?),
            _ => return None,
        })
    }
}

#[inline]
pub(crate) fn write_varint(mut int: u64, out: &mut Vec<u8>) {
    while int >= 0x80 {
        out.push(int as u8 | 0x80);
        int >>= 7;
    }
    out.push(int as u8);
}

#[inline]
fn write_magnitude(mut int: u128, out: &mut Vec<u8>) {
    while int > u64::MAX.into() {
        out.push(int as u8 | 0x80);
        int >>= 7;
    }
    write_varint(int as u64, out);
}

/// Writes a length and that many bytes, as of the name of a field.
#[inline]
pub(crate) fn write_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    write_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

/// Reads up to nine bytes of a varint, which hold 63 bits. Also returns whether more follow.
#[inline]
fn read_word(rest: &mut &[u8]) -> Option<(u64, bool)> {
    let mut word = 0;
    for at in 0..9 {
        let byte = *rest.split_off_first()?;
        word |= u64::from(byte & 0x7f) << (7 * at);
        if byte < 0x80 {
            return Some((word, false));
        }
    }
    Some((word, true))
}

#[inline]
fn read_magnitude(rest: &mut &[u8]) -> Option<i128> {
    let mut int = 0;
    for shift in [0, 63, 126] {
        let (word, has_more) = read_word(rest)?;
        int |= i128::from(word) << shift;
        if !has_more {
            return Some(int);
        }
    }
    None
}

#[inline]
fn read_count(rest: &mut &[u8]) -> Option<usize> {
    read_word(rest)?.0.try_into().ok()
}

/// Reads what [`write_bytes`] wrote.
#[inline]
pub(crate) fn read_bytes<'b>(rest: &mut &'b [u8]) -> Option<&'b [u8]> {
    let len = read_count(rest)?;
    rest.split_off(..len)
}
