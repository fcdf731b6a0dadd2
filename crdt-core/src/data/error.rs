//! Why plain data was refused.

use core::fmt;

use alloc::vec::Vec;

use crate::{EditError, Value};

/// Why plain data was refused, and where in it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PlainError {
    /// What to match on.
    pub kind: PlainErrorKind,
    /// The names, keys and indexes that lead to the refused part of the data.
    pub path: Vec<Value>,
    /// The cause, for people.
    pub why: &'static str,
}

/// The kinds of [`PlainError`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PlainErrorKind {
    /// The type cannot hold this data.
    BadValue,
    /// A counter cannot count so far, or in that direction.
    OutOfRange,
    /// A value is too long, with its keys.
    TooLarge,
    /// The data is nested too deep.
    TooDeep,
    /// The type does not change by assignment, or not in this edit.
    Schema,
    /// The edit would damage data of another type.
    OtherType,
    /// A key, an item or a node is not there.
    Missing,
    /// The edit was refused as a whole.
    Edit(EditError),
}

impl PlainErrorKind {
    /// Makes an error with an empty path.
    #[must_use]
    pub fn because(self, why: &'static str) -> PlainError {
        PlainError { kind: self, path: Vec::new(), why }
    }
}

impl PlainError {
    /// The same error, as seen from one step further up.
    #[must_use]
    pub fn under(mut self, step: Value) -> Self {
        self.path.insert(0, step);
        self
    }
}

impl From<EditError> for PlainError {
    fn from(error: EditError) -> Self {
        PlainErrorKind::Edit(error).because("the edit was refused")
    }
}

impl fmt::Display for PlainError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for step in &self.path {
            match step {
                Value::Text(name) => write!(f, "[{name:?}]")?,
                Value::Int(index) => write!(f, "[{index}]")?,
                key => write!(f, "[{key:?}]")?,
            }
        }
        f.write_str(if self.path.is_empty() { "" } else { ": " })?;
        if let PlainErrorKind::Edit(error) = self.kind { error.fmt(f) } else { f.write_str(self.why) }
    }
}

impl core::error::Error for PlainError {}
