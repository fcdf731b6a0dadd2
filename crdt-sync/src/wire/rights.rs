//! The question for rights to spend from a bounded counter.
//!
//! ```text
//! 34 AskRights := of: index · to: index · hops u8 · granted varint · amount varint · root, with one entry
//! ```

use crdt_core::ReplicaId;
use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder};

use crate::model::{DataType, DeltaOps, Model, PartOf};
use crate::primitives::FrameError;

/// The kind of its frame.
pub(crate) const ASK_RIGHTS: u8 = 34;

/// Asks a replica to grant some of its rights to spend from a [`BoundedCounter`](crdt_core::types::counter::BoundedCounter). The grant is an
/// edit like any other, and arrives like one.
#[derive(Clone, PartialEq, Debug)]
pub struct AskRights<S: Model, D: PartOf<Model = S> = <S as Model>::Delta> {
    /// The replica that has the rights. Others pass the question on to it.
    pub of: ReplicaId,
    /// The replica that wants them.
    pub to: ReplicaId,
    /// How often the question was passed on.
    pub hops: u8,
    /// The number of rights that `of` has granted to `to` so far, as far as `to` knows.
    pub granted: u64,
    /// How many more are wanted.
    pub amount: u64,
    /// Where the counter lies; see [`Causal::rights_entry`](crdt_core::Causal::rights_entry).
    pub entry: D,
}

impl<S: Model> AskRights<S> {
    pub(crate) fn each_id(&self, take: &mut dyn FnMut(ReplicaId)) {
        take(self.of);
        take(self.to);
        super::each_writer(self.entry.own(), take);
    }

    pub(crate) fn write(&self, to: &mut Encoder<'_>) {
        to.id(self.of);
        to.id(self.to);
        to.byte(self.hops);
        to.varint(self.granted);
        to.varint(self.amount);
        self.entry.write_entries_to(to);
    }

    /// Decodes the question. Fails unless it has exactly one entry, which shows where the counter lies.
    pub(crate) fn read(data: DataType<S>, from: &mut Decoder<'_>) -> Result<Self, FrameError> {
        let of = from.replica()?;
        let to = from.replica()?;
        let hops = from.byte()?;
        let granted = from.varint()?;
        let amount = from.varint()?;
        let entry = data.read_entries_from(from)?;
        if entry.entry_count() != 1 {
            return Err(from.error(DecodeErrorKind::NotCanonical).into());
        }
        Ok(Self { of, to, hops, granted, amount, entry })
    }
}
