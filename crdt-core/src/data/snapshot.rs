//! Plain data, with the ids of its items.

use core::fmt::Write as _;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use crate::clock::dot::Dot;
use crate::collections::sort::Sort as _;
use crate::value::Fields;
use crate::value::convert::integer;
use crate::{ReplicaId, Value};

/// Plain data. One that was [read](crate::plain::read) knows the ids of its items, which makes it an exact base.
///
/// It converts from and to a [`Value`]. Ids do not count for equality, and `2` equals `2.0`.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub enum Snapshot {
    /// An empty register. As data, it empties a field.
    #[default]
    Absent,
    /// A value that is no list and no record.
    Scalar(Value),
    /// Items, and either all of their ids or none.
    List(Vec<Snapshot>, Vec<Dot>),
    /// Keys or fields, ascending.
    Map(Vec<(Value, Snapshot)>),
    /// An item that the caller has left out of both base and data, as it is the same. It has this index in the base.
    #[doc(hidden)]
    Same(usize),
    /// A rich text that the caller writes by itself, and knows by this number.
    #[doc(hidden)]
    Foreign(usize, Box<Snapshot>),
}

pub(crate) static ABSENT: Snapshot = Snapshot::Absent;

impl Snapshot {
    /// Makes a map of entries in any order.
    #[must_use]
    pub fn map(mut entries: Vec<(Value, Self)>) -> Self {
        if !entries.is_sorted_by(|one, other| one.0 <= other.0) {
            entries.order_by(|one, other| one.0.cmp(&other.0));
        }
        Self::Map(entries)
    }

    /// Returns a field of a struct, or what is under a key that is a string.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Self> {
        self.under(&name.into())
    }

    /// Returns the data without its ids. An empty register is left out of a record, and is null elsewhere. Keys that are integers
    /// become strings. A map with other keys becomes a list of `[key, value]`.
    #[must_use]
    pub fn to_value(&self) -> Value {
        match self {
            Self::Absent | Self::Same(_) => Value::Null,
            Self::Scalar(value) => value.clone(),
            Self::Foreign(_, blocks) => blocks.to_value(),
            Self::List(items, _) => Value::List(items.iter().map(Self::to_value).collect()),
            Self::Map(entries) => {
                let there = entries.iter().filter(|(_, data)| !data.is_absent());
                let mut names: Vec<_> = there.clone().filter_map(|(key, data)| Some((name_of(key)?, data))).collect();
                names.order_by(|one, other| one.0.cmp(&other.0));
                names.dedup_by(|one, other| one.0 == other.0);
                if names.len() < there.clone().count() {
                    let pair = |(key, data): &(Value, Self)| Value::List([key.clone(), data.to_value()].into());
                    return Value::List(there.map(pair).collect());
                }
                let fields = names.into_iter().map(|(name, data)| (name, data.to_value()));
                Fields::ascending(fields.collect()).expect("the names are sorted and differ").into()
            }
        }
    }

    /// Whether the items of equal data also have equal ids.
    pub(crate) fn has_ids_of(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::List(items, ids), Self::List(others, theirs)) => {
                ids == theirs && items.iter().zip(others).all(|(item, other)| item.has_ids_of(other))
            }
            _ => self.entries().iter().zip(other.entries()).all(|(one, other)| one.1.has_ids_of(&other.1)),
        }
    }

    /// Whether any map in it has this key.
    pub(crate) fn has_key(&self, name: &str) -> bool {
        match self {
            Self::List(items, _) => items.iter().any(|item| item.has_key(name)),
            Self::Map(entries) => self.get(name).is_some() || entries.iter().any(|(_, data)| data.has_key(name)),
            _ => false,
        }
    }

    pub(crate) fn is_absent(&self) -> bool {
        matches!(self, Self::Absent)
    }

    /// Returns the ids of the items, or none if this is not a list with ids.
    pub(crate) fn ids(&self) -> &[Dot] {
        if let Self::List(_, ids) = self { ids } else { &[] }
    }

    /// Returns the keys or fields of a map with their data. Any other data has none.
    pub(crate) fn entries(&self) -> &[(Value, Self)] {
        if let Self::Map(entries) = self { entries } else { &[] }
    }

    /// Returns the data under a key, if this is a map that has it.
    pub(crate) fn under(&self, key: &Value) -> Option<&Self> {
        let entries = self.entries();
        entries.binary_search_by(|entry| entry.0.cmp(key)).ok().map(|at| &entries[at].1)
    }
}

impl From<&Value> for Snapshot {
    fn from(value: &Value) -> Self {
        match value {
            Value::List(items) => Self::List(items.iter().map(Self::from).collect(), Vec::new()),
            Value::Record(fields) => {
                Self::Map(fields.iter().map(|(name, value)| (name.as_str().into(), value.into())).collect())
            }
            scalar => Self::Scalar(scalar.clone()),
        }
    }
}

impl From<Value> for Snapshot {
    fn from(value: Value) -> Self {
        if let Value::List(_) | Value::Record(_) = value { Self::from(&value) } else { Self::Scalar(value) }
    }
}

impl PartialEq for Snapshot {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Absent, Self::Absent) => true,
            (Self::Scalar(one), Self::Scalar(other)) => {
                one == other || integer(one).is_some_and(|one| Some(one) == integer(other))
            }
            (Self::List(one, _), Self::List(other, _)) => one == other,
            (Self::Map(one), Self::Map(other)) => one == other,
            (Self::Same(one), Self::Same(other)) => one == other,
            (Self::Foreign(_, one), other) | (other, Self::Foreign(_, one)) => **one == *other,
            _ => false,
        }
    }
}

impl Eq for Snapshot {}

/// Converts the key of a map to the name of a field. Only strings, and integers whose magnitude fits 64 bits, have one.
pub(crate) fn name_of(key: &Value) -> Option<String> {
    match key {
        Value::Text(name) => Some(name.clone()),
        Value::Int(int) => {
            let mut name = String::from(if *int < 0 { "-" } else { "" });
            write!(name, "{}", u64::try_from(int.unsigned_abs()).ok()?).ok()?;
            Some(name)
        }
        _ => None,
    }
}

/// The id of a node or an item, as JavaScript and HTTP write it.
#[must_use]
pub fn spell_id(id: Dot) -> String {
    let mut text = String::new();
    let writer = u128::from_be_bytes(id.replica().to_bytes());
    for digit in (0..32).rev() {
        text.extend(char::from_digit((writer >> (4 * digit)) as u32 & 15, 16));
    }
    _ = write!(text, ":{}", id.counter());
    text
}

/// The opposite of [`spell_id`].
#[must_use]
pub fn parse_id(text: &str) -> Option<Dot> {
    let (writer, counter) = text.split_at_checked(32)?;
    let writer = writer.chars().try_fold(0, |all, digit| Some(all << 4 | u128::from(digit.to_digit(16)?)))?;
    Dot::new(ReplicaId::from_u128(writer), counter.strip_prefix(':')?.parse().ok()?)
}
