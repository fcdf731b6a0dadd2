//! The ids of items in the rows of a serde type (feature `serde`). A snapshot has them beside its items, and a row has a field.

use alloc::vec::Vec;

use super::{Patch, Snapshot, spell_id};
use crate::data::custom::{ITEM_ID, OFFERED_ID};
use crate::{Dot, Value};

/// The id of each row that is no item yet.
pub(super) fn new_row() -> Dot {
    Dot::known(Patch::NEW, 1)
}

impl Snapshot {
    pub(super) fn ids(&self) -> &[Dot] {
        if let Self::List(_, ids) = self { ids } else { &[] }
    }

    /// Adds [`OFFERED_ID`] to each item that is a record.
    pub(super) fn with_offered_ids(mut self) -> Self {
        fn offer(data: &mut Snapshot, id: Option<Dot>) {
            match data {
                Snapshot::List(items, ids) => {
                    items.iter_mut().enumerate().for_each(|(at, item)| offer(item, ids.get(at).copied()));
                }
                Snapshot::Map(entries) => {
                    entries.iter_mut().for_each(|(_, data)| offer(data, None));
                    let Some(id) = id.filter(|_| entries.iter().all(|(key, _)| matches!(key, Value::Text(_)))) else {
                        return;
                    };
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

    /// Moves each [`ITEM_ID`] out of its row, and into the ids of its list. Returns that of this record.
    pub(super) fn lift_ids(&mut self) -> Option<Dot> {
        match self {
            Self::List(items, ids) => {
                let lifted = Vec::from_iter(items.iter_mut().map(Self::lift_ids));
                if lifted.iter().any(Option::is_some) {
                    *ids = lifted.into_iter().map(|id| id.unwrap_or_else(new_row)).collect();
                }
                None
            }
            Self::Map(entries) => {
                entries.iter_mut().for_each(|(_, data)| _ = data.lift_ids());
                let at = entries.iter().position(|(key, _)| matches!(key, Value::Text(name) if name == ITEM_ID))?;
                let id = entries[at].1.deserialize::<Option<Dot>>().ok()?;
                entries.remove(at);
                Some(id.unwrap_or_else(new_row))
            }
            _ => None,
        }
    }
}
