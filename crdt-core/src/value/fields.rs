//! Records: values with names.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Deref;

use crate::collections::sort::Sort as _;
use crate::{EditError, Value};

/// The fields of a [`Value::Record`]: named values, sorted by name, each name once.
///
/// ```
/// use crdt_core::values::Fields;
/// use crdt_core::{EditError, Value};
///
/// let book = Fields::new([("title", Value::from("Emma")), ("author", Value::from("Jane Austen"))])?;
/// assert_eq!(book[0].0, "author");                                   // sorted by name
/// let twice = Fields::new([("title", Value::Null), ("title", Value::Null)]);
/// assert_eq!(twice, Err(EditError::NameTwice));
/// # Ok::<(), EditError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Fields(Vec<(String, Value)>);

impl Fields {
    /// Makes a record from its fields, which may be in any order.
    ///
    /// # Errors
    /// [`EditError::NameTwice`] if two fields have the same name.
    pub fn new<N: Into<String>>(fields: impl IntoIterator<Item = (N, Value)>) -> Result<Self, EditError> {
        let mut fields: Vec<(String, Value)> = fields.into_iter().map(|(name, value)| (name.into(), value)).collect();
        fields.order_by(|left, right| left.0.cmp(&right.0));
        Self::ascending(fields).ok_or(EditError::NameTwice)
    }

    /// A record of fields that ascend already; `None` if they do not.
    pub(crate) fn ascending(fields: Vec<(String, Value)>) -> Option<Self> {
        fields.is_sorted_by(|left, right| left.0 < right.0).then_some(Self(fields))
    }

    /// The same, for names that are known to ascend.
    pub(crate) fn of(fields: &[(&str, &Value)]) -> Value {
        Value::Record(Self(fields.iter().map(|(name, value)| (String::from(*name), Value::clone(value))).collect()))
    }

    /// Returns the value under a name. Costs a binary search.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Value> {
        let at = self.0.binary_search_by(|(other, _)| other.as_str().cmp(name)).ok()?;
        Some(&self.0[at].1)
    }
}

impl Deref for Fields {
    type Target = [(String, Value)];

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl IntoIterator for Fields {
    type Item = (String, Value);
    type IntoIter = alloc::vec::IntoIter<(String, Value)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl From<Fields> for Value {
    fn from(record: Fields) -> Self {
        Value::Record(record)
    }
}
