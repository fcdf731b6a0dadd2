//! An encoded value piece by piece, for code that builds no [`Value`].
//!
//! The bytes are those of [`Encoder::value`](super::Encoder::value). Reading checks neither spellings nor limits, so
//! write what was read, and compare.

use alloc::vec::Vec;

use super::short::FLOAT;
pub(crate) use super::short::{FALSE, INT, NULL, TEXT, TRUE};
use crate::Value;
use crate::value::Float;

/// The first bytes of encoded values, beside those of the short ones.
const NEGATIVE: u8 = 4;
pub(crate) const BYTES: u8 = 7;
pub(crate) const LIST: u8 = 8;
pub(crate) const RECORD: u8 = 9;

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
    #[cfg_attr(not(crdt_small), inline(always))]
    pub(crate) fn write(self, out: &mut Vec<u8>) {
        match self {
            Self::Null => out.push(NULL),
            Self::Bool(bool) => out.push(if bool { TRUE } else { FALSE }),
            Self::Int(int) => {
                out.push(if int < 0 { NEGATIVE } else { INT });
                write_magnitude((int ^ (int >> 127)).cast_unsigned(), out);
            }
            Self::Float(float) => {
                out.push(FLOAT);
                out.extend_from_slice(&float.get().to_le_bytes());
            }
            Self::Text(text) => {
                out.push(TEXT);
                write_bytes(text.as_bytes(), out);
            }
            Self::Bytes(bytes) => {
                out.push(BYTES);
                write_bytes(bytes, out);
            }
            Self::List(count) => {
                out.push(LIST);
                write_varint(count as u64, out);
            }
            Self::Record(count) => {
                out.push(RECORD);
                write_varint(count as u64, out);
            }
        }
    }

    /// Takes a token from the front of `rest`.
    #[inline]
    pub(crate) fn read(rest: &mut &'b [u8]) -> Option<Self> {
        Some(match *rest.split_off_first()? {
            NULL => Self::Null,
            FALSE => Self::Bool(false),
            TRUE => Self::Bool(true),
            INT => Self::Int(read_magnitude(rest)?),
            NEGATIVE => Self::Int(!read_magnitude(rest)?),
            FLOAT => Self::Float(Float::new(f64::from_le_bytes(*rest.split_off(..8)?.first_chunk()?))?),
            TEXT => Self::Text(str::from_utf8(read_bytes(rest)?).ok()?),
            BYTES => Self::Bytes(read_bytes(rest)?),
            LIST => Self::List(read_count(rest)?),
            RECORD => Self::Record(read_count(rest)?),
            _ => return None,
        })
    }
}

#[cfg_attr(not(crdt_small), inline)]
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
pub(crate) fn read_word(rest: &mut &[u8]) -> Option<(u64, bool)> {
    let mut word = 0;
    for at in 0..9 {
        let byte = *rest.get(at)?;
        word |= u64::from(byte & 0x7f) << (7 * at);
        if byte < 0x80 {
            *rest = &rest[at + 1..];
            return Some((word, false));
        }
    }
    *rest = &rest[9..];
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
pub(crate) fn read_count(rest: &mut &[u8]) -> Option<usize> {
    if let [count @ ..0x80, after @ ..] = *rest {
        *rest = after;
        return Some(usize::from(*count));
    }
    read_word(rest)?.0.try_into().ok()
}

/// Reads what [`write_bytes`] wrote.
#[inline]
pub(crate) fn read_bytes<'b>(rest: &mut &'b [u8]) -> Option<&'b [u8]> {
    let len = read_count(rest)?;
    rest.split_off(..len)
}
