//! Reduces a snapshot to what a serde type of the user's shows of it (feature `serde`).
//!
//! An assignment writes only the differences between its base and its data. With the reduced snapshot as the base,
//! fields that the type does not know are in neither, so a value of the type leaves them alone.
//!
//! The user's struct for one item of a list may have a field `$itemId`, which receives the id of that item.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use serde::Serialize;
use serde::de::{DeserializeOwned, Error as _};

use super::plan::indexes_of;
use super::{ConvertError, Snapshot};
use crate::Value;
use crate::data::custom::spell::{STRUCT, Spell};
use crate::data::matching::sources;

const NO_ID: &str = "serde cannot read `$itemId` within `flatten`, or within an enum that is untagged or has a `tag`";

impl Snapshot {
    /// Returns the data of a [base](super::Base) for a value of your own type: what that type shows of this snapshot, with the ids of
    /// its items. The snapshot need not fit the type, as before the first write of a register.
    ///
    /// # Errors
    /// Those of its `Serialize`, and if its rows have an [`$itemId`](super::assign_serde) that serde cannot fill.
    pub fn base_for<T: Serialize + DeserializeOwned>(&self, data: &T) -> Result<Self, ConvertError> {
        // A round trip through the type drops all that it does not know, but also the ids of items.
        if let Ok(read) = self.deserialize::<T>() {
            let mut seen = Self::of(&read)?;
            seen.copy_ids_from(self)?;
            return Ok(seen);
        }

        // The snapshot does not fit the type, so the caller's value has to tell which fields the type has.
        let mut known = KnownFields::default();
        let mut seen = self.clone();
        known.add(&data.serialize(Spell { marks_structs: true, ..Spell::default() })?);
        known.trim(&mut seen);
        Ok(seen.with_nulls())
    }

    /// Replaces each empty register by null, which is how JSON and serde show it.
    pub(super) fn with_nulls(mut self) -> Self {
        fn fill(data: &mut Snapshot) {
            match data {
                Snapshot::Absent => *data = Value::Null.into(),
                Snapshot::List(items, _) => items.iter_mut().for_each(fill),
                Snapshot::Map(entries) => {
                    for (_, data) in entries.iter_mut() {
                        fill(data);
                    }
                }
                _ => {}
            }
        }
        fill(&mut self);
        self
    }

    /// Gives each list in this data the item ids that it has in `from`, the snapshot that the data was read from
    /// through a serde type. It also drops the containers that only the type's defaults have added.
    ///
    /// Fails if rows have an `$itemId` that is not among the stored ids, which means that serde could not fill it.
    fn copy_ids_from(&mut self, from: &Self) -> Result<(), ConvertError> {
        match (self, from) {
            // The rows have an `$itemId`, so they have their ids already. Only the lists within them may need some.
            (Self::List(items, ids), Self::List(stored, stored_ids)) if !ids.is_empty() && !stored_ids.is_empty() => {
                for (index, (item, at)) in items.iter_mut().zip(indexes_of(ids, stored_ids)).enumerate() {
                    let taken = at.and_then(|at| stored.get(at)).ok_or_else(|| ConvertError::custom(NO_ID));
                    taken.and_then(|other| item.copy_ids_from(other)).map_err(|error| error.under(index.into()))?;
                }
            }
            // The rows have no ids. Each gets that of the stored item that it was read from.
            (Self::List(items, ids), Self::List(stored, stored_ids)) if items.len() == stored.len() => {
                let order = order_of(items, stored);
                *ids = order.iter().filter_map(|at| stored_ids.get(*at).copied()).collect();
                for (index, (item, at)) in items.iter_mut().zip(order).enumerate() {
                    item.copy_ids_from(&stored[at]).map_err(|error| error.under(index.into()))?;
                }
            }
            // A map whose keys are no strings is a list of pairs.
            (Self::List(pairs, _), Self::Map(_)) => {
                for pair in pairs {
                    let Self::List(pair, _) = pair else { continue };
                    let [key, data] = &mut pair[..] else { continue };
                    let Some(other) = from.under(&key.to_value()) else { continue };
                    data.copy_ids_from(other).map_err(|error| error.under(key.to_value()))?;
                }
            }
            (Self::Map(entries), _) => {
                // An integer key has become a string on the way through serde.
                let stored = |key: &Value| {
                    let as_number =
                        || if let Value::Text(name) = key { from.under(&Value::Int(name.parse().ok()?)) } else { None };
                    from.under(key).or_else(as_number)
                };
                // A container that is only a default must not look as if somebody had removed it. A default scalar
                // stays in the base, so that data which still has it writes nothing.
                entries.retain(|(key, data)| stored(key).is_some() || matches!(data, Self::Scalar(_)));
                for (key, data) in entries {
                    let Some(other) = stored(key) else { continue };
                    data.copy_ids_from(other).map_err(|error| error.under(key.clone()))?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns true if both have the same data, apart from fields that one of them lacks and registers that are empty
    /// in `other`.
    fn agrees_with(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::List(items, _), Self::List(others, _)) => {
                items.len() == others.len() && items.iter().zip(others).all(|(item, other)| item.agrees_with(other))
            }
            (Self::Map(entries), Self::Map(_)) => {
                entries.iter().all(|(key, data)| other.under(key).is_none_or(|other| data.agrees_with(other)))
            }
            _ => other.is_absent() || self == other,
        }
    }
}

/// Returns the stored index of each item that was read. A type such as `BTreeSet` has an order of its own, so if the
/// items do not agree by position, they are matched by content. If that fails too, the positions count.
fn order_of(read: &[Snapshot], stored: &[Snapshot]) -> Vec<usize> {
    let fits = |order: &Vec<usize>| read.iter().zip(order).all(|(item, at)| item.agrees_with(&stored[*at]));
    let same = Vec::from_iter(0..read.len());
    if fits(&same) {
        return same;
    }
    sources(stored, read).into_iter().collect::<Option<_>>().filter(fits).unwrap_or(same)
}

/// The fields of the structs in a value, for all items and keys at one place together.
#[derive(Default)]
struct KnownFields {
    fields: BTreeMap<Value, KnownFields>,
    items: Option<Box<KnownFields>>,
    values: Option<Box<KnownFields>>,
}

impl KnownFields {
    /// Records the fields of all structs in a value, which was serialised with a [`STRUCT`] marker in each struct.
    fn add(&mut self, marked: &Value) {
        match marked {
            Value::Record(fields) if fields.get(STRUCT).is_some() => {
                for (name, value) in fields.iter() {
                    self.fields.entry(name.as_str().into()).or_default().add(value);
                }
            }
            Value::Record(map) => {
                let values = self.values.get_or_insert_default();
                for (_, value) in map.iter() {
                    values.add(value);
                }
            }
            Value::List(items) => {
                for item in items {
                    self.items.get_or_insert_default().add(item);
                }
            }
            _ => {}
        }
    }

    /// Takes out the fields that no struct at their place has.
    fn trim(&self, data: &mut Snapshot) {
        // A map whose keys are no strings is a list of pairs.
        let values = self.values.as_ref().or_else(|| self.items.as_ref()?.items.as_ref());
        match (data, values, &self.items) {
            (Snapshot::Map(entries), Some(values), _) => {
                for (_, data) in entries.iter_mut() {
                    values.trim(data);
                }
            }
            (Snapshot::Map(entries), ..) if !self.fields.is_empty() => {
                entries.retain_mut(|(name, data)| self.fields.get(name).map(|field| field.trim(data)).is_some());
            }
            (Snapshot::List(all, _), _, Some(items)) => {
                for item in all.iter_mut() {
                    items.trim(item);
                }
            }
            _ => {}
        }
    }
}
