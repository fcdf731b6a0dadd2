//! A document as JSON, or as a type of the user's.

use std::any::type_name;
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, Mutex, PoisonError};

use crdt_core::ReplicaId;
use crdt_core::conflicts::Conflict;
use crdt_core::plain::{self, Base, Snapshot};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::doc::Step;
use super::events::INTERNAL;
use super::{Doc, Promise, Schema};
use crate::drive::core::later::Later;
use crate::drive::node::error::Error;

/// The data of a document at one moment, which reads as a [`Snapshot`]. As the base of a form, it remembers what
/// [`Doc::assign_from`] has saved. Clones share that memory, so take a snapshot of its own for each form.
#[derive(Clone, Debug)]
pub struct DocSnapshot {
    data: Snapshot,
    saves: Arc<Mutex<BTreeMap<Form, Save>>>,
}

/// Tells apart the forms that were filled from one snapshot.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Form {
    replica: ReplicaId,
    document: String,
    data_type: &'static str,
}

/// The last save of a form.
#[derive(Debug)]
struct Save {
    base: Base,
    /// The document's [count of undos](Doc::undo_count) at that time.
    undo_count: u64,
}

impl Deref for DocSnapshot {
    type Target = Snapshot;

    fn deref(&self) -> &Snapshot {
        &self.data
    }
}

impl From<Snapshot> for DocSnapshot {
    fn from(data: Snapshot) -> Self {
        Self { data, saves: Arc::default() }
    }
}

impl From<DocSnapshot> for Snapshot {
    fn from(snapshot: DocSnapshot) -> Self {
        snapshot.data
    }
}

impl PartialEq for DocSnapshot {
    fn eq(&self, other: &Self) -> bool {
        self.data == other.data
    }
}

impl Eq for DocSnapshot {}

/// Plain data. Each call takes time in the size of the document. Data that does not fit gives
/// [`InvalidData`](crate::drive::ErrorKind::InvalidData) with its path, and changes nothing.
impl<S: Schema> Doc<S> {
    /// Returns all data, with the ids of its items: the base for [`assign_from`](Self::assign_from).
    #[must_use]
    pub fn snapshot(&self) -> DocSnapshot {
        self.read(snapshot_of).into()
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
            Ok(crdt_core::internal::assign_rows(root, now, &base.base_for(&data)?, &Snapshot::of(&data)?)?)
        })
    }

    /// Saves a form that was filled from an earlier [snapshot](Self::snapshot). Each edit since then stays, or is
    /// returned as a [conflict](plain::Shape::assign_reporting), for [`write_again`](Self::write_again).
    ///
    /// A further save with the same snapshot and type writes only what has changed since the last one.
    pub fn assign_from<T: Serialize + DeserializeOwned>(&self, base: &DocSnapshot, data: &T) -> Promise<Vec<Conflict>> {
        let form = Form { replica: self.node().id(), document: self.name().to_owned(), data_type: type_name::<T>() };
        let mut saves = base.saves.lock().unwrap_or_else(PoisonError::into_inner);

        // If an undo has brought back the data of the snapshot, the form starts anew.
        let undo_count = self.undo_count();
        let is_undone = |last: &Save| last.undo_count != undo_count && self.snapshot() == *base;
        let last = saves.get(&form).filter(|last| !is_undone(last));

        let mut saved = None;
        let pending = self.begin_change(Step::New, &mut |root, now| {
            let mut next = match last {
                Some(last) => last.base.clone(),
                None => base.base_for(data)?.into(),
            };
            let conflicts = crdt_core::internal::save_rows(root, now, &mut next, &Snapshot::of(data)?)?;
            saved = Some((next, conflicts));
            Ok(())
        });

        // The replica may refuse an edit after its closure has run. The base must not move then.
        let accepted = pending.map(|pending| {
            let (base, conflicts) = saved.expect("the closure of an accepted edit has run");
            saves.insert(form, Save { base, undo_count });
            (pending, conflicts)
        });
        Later::new(async {
            let (pending, conflicts) = accepted?;
            pending.await?;
            Ok(conflicts)
        })
    }
}

fn snapshot_of<S: Schema>(data: &S) -> Snapshot {
    let Snapshot::Map(mut fields) = plain::read(data) else { return Snapshot::Map(Vec::new()) };
    fields.retain(|(name, _)| INTERNAL.iter().all(|internal| *name != (*internal).into()));
    Snapshot::Map(fields)
}
