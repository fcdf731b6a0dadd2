//! A document as JSON, or as a type of the user's.

use crdt_core::Conflict;
use crdt_core::plain::{self, Snapshot};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::events::INTERNAL;
use super::{Doc, Promise, Schema};
use crate::drive::node::error::Error;

/// Plain data. Each call takes time in the size of the document. Data that does not fit gives
/// [`InvalidData`](crate::drive::ErrorKind::InvalidData) with its path, and changes nothing.
impl<S: Schema> Doc<S> {
    /// Returns all data, with the ids of its items: the base for [`assign_from`](Self::assign_from).
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        self.read(snapshot_of)
    }

    /// Returns all data as JSON.
    #[must_use]
    pub fn to_json(&self) -> serde_json::Value {
        self.snapshot().to_json()
    }

    /// Returns the data as a type of your own, which may leave fields out.
    ///
    /// # Errors
    /// If it does not fit.
    pub fn read_as<T: DeserializeOwned>(&self) -> Result<T, Error> {
        Ok(self.snapshot().deserialize()?)
    }

    /// Edits the document so that it holds this JSON. It writes only what differs. Fields that are left out stay, except
    /// in the items of lists. Those are recognised as by [`plain::assign`].
    pub fn assign_json(&self, json: &serde_json::Value) -> Promise<()> {
        self.try_edit(|root, now| Ok(plain::assign_json(root, now, json)?))
    }

    /// Edits the document so that it reads as this value. Fields that its type does not know stay in each item that stays.
    ///
    /// Give the rows of a list the field `#[serde(rename = "$itemId")] id: Option<Dot>`, which says exactly which item a row is.
    /// Without it, rows are recognised by their content, and unclear data is refused; see [`plain::assign_serde`].
    pub fn assign<T: Serialize + DeserializeOwned>(&self, data: &T) -> Promise<()> {
        self.try_edit(|root, now| Ok(plain::assign_serde(root, now, data)?))
    }

    /// Reads the data, lets a closure change it, and [assigns](Self::assign) it. Nothing arrives in between.
    pub fn update<T: Serialize + DeserializeOwned>(&self, f: impl FnOnce(&mut T)) -> Promise<()> {
        self.try_edit(|root, now| {
            let base = root.as_mut().view().map_or_else(|| snapshot_of(&S::default()), snapshot_of);
            let mut data = base.deserialize()?;
            f(&mut data);
            Ok(plain::assign_rows(root, now, &base.base_for(&data)?, &Snapshot::of(&data)?).map(drop)?)
        })
    }

    /// Saves a form that was filled from an earlier [snapshot](Self::snapshot). Each edit since then stays, or is
    /// returned as a [conflict](plain::Shape::assign_reporting), for [`write_again`](Self::write_again).
    pub fn assign_from<T: Serialize + DeserializeOwned>(&self, base: &Snapshot, data: &T) -> Promise<Vec<Conflict>> {
        self.try_edit(|root, now| Ok(plain::assign_rows(root, now, &base.base_for(data)?, &Snapshot::of(data)?)?))
    }
}

fn snapshot_of<S: Schema>(data: &S) -> Snapshot {
    let Snapshot::Map(mut fields) = plain::read(data) else { return Snapshot::Map(Vec::new()) };
    fields.retain(|(name, _)| INTERNAL.iter().all(|internal| *name != (*internal).into()));
    Snapshot::Map(fields)
}
