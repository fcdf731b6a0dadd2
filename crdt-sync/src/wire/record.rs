//! Records: the edits that one replica flushes together. Replicas push, log and acknowledge whole records.

pub(crate) mod codec;

use core::fmt;

use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore;
use crdt_core::{Delta, ReplicaId, Timestamp};

use crate::model::{Model, PartOf};
use crate::primitives::Own;

/// The content of a record.
#[derive(Clone)]
pub enum Payload<S: Model, D: PartOf<Model = S> = <S as Model>::Delta> {
    /// An edit of the data. The delta creates exactly the record's own dots.
    Edit(D),
    /// The retirement of a replica: it will make no dots above `last`. The data does not change.
    Retire {
        /// The retired replica.
        replica: ReplicaId,
        /// The counter of its last dot.
        last: u64,
    },
}

/// Data that a newer version of the protocol added to a record. This version stores and forwards it unchanged.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Extension {
    /// The kind of extension. Extensions with odd tags are mandatory, so this version refuses records that have one.
    pub tag: u64,
    /// The data.
    pub bytes: Vec<u8>,
}

/// The edits that one replica made within a few milliseconds and flushed together.
///
/// Records are never merged or split on their way. A replica can therefore skip whole records that a peer already has.
#[derive(Clone)]
pub struct Record<S: Model> {
    /// The dots that the record creates.
    pub own: Own,
    /// The direct causes of the record: the newest dots that the writer had received, except its own previous one
    /// (Prakash, Raynal, Singhal 1997).
    pub after: DotSet,
    /// When the record was closed, by the hybrid logical clock of the writer.
    pub time: Timestamp,
    /// The content.
    pub payload: Payload<S>,
    /// Data that newer versions of the protocol added.
    pub extensions: Vec<Extension>,
}

impl<S: DotStore> Record<S> {
    /// The change that the record makes to the data.
    pub fn delta(&self) -> Delta<S> {
        match &self.payload {
            Payload::Edit(delta) => delta.clone(),
            Payload::Retire { .. } => Delta::retiring(self.own.to_dot_set(), DotSet::new()),
        }
    }
}

// By hand, as a derived one would ask the same of the store itself, of which there is none in here.
impl<S: Model> PartialEq for Payload<S> {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Edit(mine), Self::Edit(theirs)) => mine == theirs,
            (Self::Retire { replica, last }, Self::Retire { replica: theirs, last: their_last }) => {
                replica == theirs && last == their_last
            }
            _ => false,
        }
    }
}

impl<S: Model> fmt::Debug for Payload<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Edit(delta) => f.debug_tuple("Edit").field(delta).finish(),
            Self::Retire { replica, last } => {
                f.debug_struct("Retire").field("replica", replica).field("last", last).finish()
            }
        }
    }
}

impl<S: Model> PartialEq for Record<S> {
    fn eq(&self, other: &Self) -> bool {
        self.own == other.own
            && self.after == other.after
            && self.time == other.time
            && self.payload == other.payload
            && self.extensions == other.extensions
    }
}

impl<S: Model> fmt::Debug for Record<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Record")
            .field("own", &self.own)
            .field("after", &self.after)
            .field("time", &self.time)
            .field("payload", &self.payload)
            .field("extensions", &self.extensions)
            .finish()
    }
}
