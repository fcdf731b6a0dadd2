//! The ids of nodes and items as text.

use core::str::FromStr;

use alloc::string::String;

use super::error::{PlainError, PlainErrorKind};
use super::parent::TOPS;
use super::snapshot::spell_id;
use crate::clock::dot::Dot;
use crate::data::parent::Parent;

impl Dot {
    /// Returns it as the id of a node or an item in JavaScript, JSON and HTTP.
    #[must_use]
    pub fn to_id(self) -> String {
        spell_id(self)
    }
}

/// Reads what [`to_id`](Dot::to_id) or `Display` wrote.
impl FromStr for Dot {
    type Err = PlainError;

    fn from_str(text: &str) -> Result<Self, PlainError> {
        let dot = text
            .rsplit_once([':', '.'])
            .and_then(|(writer, counter)| Self::new(writer.parse().ok()?, counter.parse().ok()?));
        dot.ok_or(PlainErrorKind::BadValue.because("expected the id of a node or an item"))
    }
}

/// Reads `root`, `bin`, `strays`, or the id of a node.
impl FromStr for Parent {
    type Err = PlainError;

    fn from_str(text: &str) -> Result<Self, PlainError> {
        TOPS.into_iter()
            .find(|(name, _)| *name == text)
            .map_or_else(|| text.parse().map(Self::Node), |(_, top)| Ok(top))
    }
}
