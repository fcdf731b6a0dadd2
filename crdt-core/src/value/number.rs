//! Numbers, exact in every format.

use core::fmt;

use serde::de::{Deserializer, Error, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};

use crate::codec::DecodeErrorKind;
use crate::value::Float;

pub(crate) fn serialize<S: Serializer>(int: &i128, to: S) -> Result<S::Ok, S::Error> {
    Int(*int).serialize(to)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<i128, D::Error> {
    Int::deserialize(from).map(|Int(int)| int)
}

/// An integer of up to 128 bits. In formats for people it is a number while every reader keeps it exactly, and else its
/// digits as text.
pub(crate) struct Int(pub(crate) i128);

/// The largest integer up to which every smaller one is a 64-bit float.
const SAFE_MAX: u64 = (1 << 53) - 1;

impl Serialize for Int {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match i64::try_from(self.0) {
            _ if !to.is_human_readable() => to.serialize_i128(self.0),
            Ok(int) if int.unsigned_abs() <= SAFE_MAX => to.serialize_i64(int),
            _ => to.collect_str(&self.0),
        }
    }
}

impl<'de> Deserialize<'de> for Int {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if from.is_human_readable() { from.deserialize_any(IntVisitor) } else { from.deserialize_i128(IntVisitor) }
    }
}

struct IntVisitor;

impl Visitor<'_> for IntVisitor {
    type Value = Int;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an integer, or its digits as text")
    }

    fn visit_i64<E: Error>(self, int: i64) -> Result<Int, E> {
        Ok(Int(int.into()))
    }

    fn visit_u64<E: Error>(self, int: u64) -> Result<Int, E> {
        Ok(Int(int.into()))
    }

    fn visit_i128<E: Error>(self, int: i128) -> Result<Int, E> {
        Ok(Int(int))
    }

    fn visit_u128<E: Error>(self, int: u128) -> Result<Int, E> {
        i128::try_from(int).map(Int).map_err(|_| E::custom(DecodeErrorKind::TooLarge))
    }

    /// MessagePack has no integers of 128 bits, and writes their bytes. These arrive here if serde has set them aside, as
    /// it does in a tagged enum or a flattened struct.
    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Int, E> {
        let bytes = bytes.try_into().map_err(|_| E::invalid_length(bytes.len(), &self))?;
        Ok(Int(i128::from_be_bytes(bytes)))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Int, E> {
        text.parse().map(Int).map_err(E::custom)
    }
}

/// The text of a float. By this type, the serializer that makes values knows that it is a number.
pub(crate) struct Digits(f64);

impl fmt::Display for Digits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Serialize for Float {
    /// As text in formats for people: not every reader of JSON numbers takes the nearest float.
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if to.is_human_readable() { to.collect_str(&Digits(self.get())) } else { to.serialize_f64(self.get()) }
    }
}

impl<'de> Deserialize<'de> for Float {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if from.is_human_readable() { from.deserialize_any(FloatVisitor) } else { from.deserialize_f64(FloatVisitor) }
    }
}

struct FloatVisitor;

impl Visitor<'_> for FloatVisitor {
    type Value = Float;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a finite number, or its digits as text")
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Float, E> {
        Float::new(number).ok_or_else(|| E::custom(DecodeErrorKind::NotFinite))
    }

    fn visit_i64<E: Error>(self, int: i64) -> Result<Float, E> {
        self.visit_f64(int as f64)
    }

    fn visit_u64<E: Error>(self, int: u64) -> Result<Float, E> {
        self.visit_f64(int as f64)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Float, E> {
        text.parse().map_err(E::custom).and_then(|number| self.visit_f64(number))
    }
}
