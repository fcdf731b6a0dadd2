//! Carries the ids of list items through a serde type (feature `serde`).
//!
//! A snapshot has the ids beside the items of a list, while a *row*, which is the user's struct for one item, has its
//! id in the field `$itemId`. So each id is offered as an extra field of its row before deserialising, and lifted out
//! of it after serialising.

use alloc::vec::Vec;

use super::Snapshot;
use crate::Value;
use crate::clock::dot::Dot;
use crate::data::custom::{ITEM_ID, OFFERED_ID};
use crate::data::snapshot::spell_id;
use crate::state::patch::Patch;

/// Returns the placeholder id of a row that is not a stored item yet. Its replica, `Patch::NEW`, is reserved for that.
pub(super) fn new_row() -> Dot {
    Dot::known(Patch::NEW, 1)
}

impl Snapshot {
    /// Adds the field [`OFFERED_ID`] with its id to each item that is a record, at any depth, for the deserialiser.
    pub(super) fn with_offered_ids(mut self) -> Self {
        /// Offers the ids within `data`, and then `id`, which it has if it is an item of a list.
        fn offer(data: &mut Snapshot, id: Option<Dot>) {
            match data {
                Snapshot::List(items, ids) => {
                    for (at, item) in items.iter_mut().enumerate() {
                        offer(item, ids.get(at).copied());
                    }
                }
                Snapshot::Map(entries) => {
                    for (_, data) in entries.iter_mut() {
                        offer(data, None);
                    }

                    let Some(id) = id else { return };
                    // A map with other keys than strings cannot be a struct.
                    if !entries.iter().all(|(key, _)| matches!(key, Value::Text(_))) {
                        return;
                    }
                    let key = Value::from(OFFERED_ID);
                    let at = entries.partition_point(|entry| entry.0 < key);
                    entries.insert(at, (key, Snapshot::Scalar(spell_id(id).into())));
                }
                _ => {}
            }
        }
        offer(&mut self, None);
        self
    }

    /// Moves the field [`ITEM_ID`] out of each row, at any depth, and into the ids of its list. If this data is itself
    /// a record with that field, it returns the id, for the list around it.
    pub(super) fn lift_ids(&mut self) -> Option<Dot> {
        match self {
            Self::List(items, ids) => {
                let lifted = Vec::from_iter(items.iter_mut().map(Self::lift_ids));

                // A list has ids for all of its items or for none.
                if lifted.iter().any(Option::is_some) {
                    *ids = lifted.into_iter().map(|id| id.unwrap_or_else(new_row)).collect();
                }
                None
            }
            Self::Map(entries) => {
                for (_, data) in entries.iter_mut() {
                    data.lift_ids();
                }

                // A field that holds no valid id stays as ordinary data.
                let at = entries.iter().position(|(key, _)| matches!(key, Value::Text(name) if name == ITEM_ID))?;
                let id = entries[at].1.deserialize::<Option<Dot>>().ok()?;
                entries.remove(at);
                Some(id.unwrap_or_else(new_row))
            }
            _ => None,
        }
    }
}
