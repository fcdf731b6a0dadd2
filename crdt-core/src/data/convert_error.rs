//! The error of a conversion between plain data and a serde type (feature `serde`).

use core::fmt;

use alloc::boxed::Box;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::error::{PlainError, PlainErrorKind};
use crate::{EditError, Value};

/// Plain data and a type do not fit each other.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConvertError {
    /// The names, keys and indexes that lead to the part that does not fit.
    pub path: Vec<Value>,
    /// That part, if it was being read.
    pub value: Option<Value>,
    pub(crate) why: String,
    /// The name that the type needs, if its absence is the reason.
    pub(crate) expected: Option<Box<Expected>>,
}

/// A name that a type needs, and has not found in the data.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Expected {
    Field(&'static str),
    Variant { found: String, known: &'static [&'static str] },
}

impl ConvertError {
    /// Puts a step before the path, as the error passes up through the container that this step leads into.
    pub(crate) fn under(mut self, step: Value) -> Self {
        self.path.insert(0, step);
        self
    }
}

impl From<PlainError> for ConvertError {
    fn from(mut error: PlainError) -> Self {
        Self { path: core::mem::take(&mut error.path), value: None, why: error.to_string(), expected: None }
    }
}

impl From<EditError> for ConvertError {
    fn from(error: EditError) -> Self {
        PlainError::from(error).into()
    }
}

impl fmt::Display for ConvertError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", PlainError { path: self.path.clone(), ..PlainErrorKind::BadValue.because("") }, self.why)
    }
}

impl core::error::Error for ConvertError {}

impl serde::ser::Error for ConvertError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self { path: Vec::new(), value: None, why: message.to_string(), expected: None }
    }
}

impl serde::de::Error for ConvertError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        serde::ser::Error::custom(message)
    }

    fn missing_field(field: &'static str) -> Self {
        let message = serde::de::value::Error::missing_field(field);
        Self { expected: Some(Box::new(Expected::Field(field))), ..serde::de::Error::custom(message) }
    }

    fn unknown_variant(found: &str, known: &'static [&'static str]) -> Self {
        let message = serde::de::value::Error::unknown_variant(found, known);
        let expected = Expected::Variant { found: found.into(), known };
        Self { expected: Some(Box::new(expected)), ..serde::de::Error::custom(message) }
    }
}
