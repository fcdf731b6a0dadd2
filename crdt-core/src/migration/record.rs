//! What a result has seen of the old fields. Each record is an element of a `GSet`, under a writer of its own.
//!
//! ```text
//! record := 1 (format) · id of the result · time · bytes (keys of the filled fields, 8 bytes each) · bytes (summary)
//!           · bytes (sizes of those fields, 8 bytes each)?
//! ```
//! The record of a dismissal has only the dots that were missed, and no time or fields.

use alloc::vec::Vec;

use super::{HASH_BITS, LENGTH_MAX, Migration, Part, lower_half};
use crate::codec::{Decoder, Encoder, Ids};
use crate::collections::hash::xxh3_64;
use crate::collections::nested::Nested as _;
use crate::collections::sort::Sort as _;
use crate::state::indexed::Indexed;
use crate::{Canonical as _, Causal, Document, Dot, DotSet, DotStore, Path, ReplicaId, Step, Summary, Value, Writer};

const FORMAT: u8 = 1;

pub(super) struct Record {
    pub(super) result: ReplicaId,
    pub(super) time_ms: u64,
    pub(super) fields: Vec<u64>,
    /// How many dots the result has written into each of the fields. It is empty if that is unknown.
    pub(super) sizes: Vec<u64>,
    /// All dots that its replica had seen, and those that were live in the old fields.
    pub(super) history: Summary,
}

impl Record {
    /// Reads the records of all migrations, with their writers. It skips those of an unknown format.
    pub(super) fn all<S: DotStore>(held: &Indexed<S>, dots: &DotSet) -> Vec<(ReplicaId, Self)> {
        let read = |writer| {
            Migration::of(writer).filter(|(_, part)| matches!(part, Part::Record | Part::Dismissal))?;
            let mut path = Path::new();
            S::default().observe(&held.entry(Dot::known(writer, 1))?, &mut path);
            let Some(Step::Element(Value::Bytes(bytes))) = path.last() else { return None };
            Some((writer, Self::decode(bytes)?))
        };
        dots.rows().filter_map(|(writer, _)| read(writer)).collect()
    }

    /// Returns a state that holds this record. If the data type is no struct, or the record is too large, it has only the dot.
    pub(super) fn to_state<S: DotStore>(&self, migration: Migration, part: Part) -> Causal<S> {
        let bytes = self.encode();
        let edits = self.history.seen.difference(&Migration::dots_among(&self.history.seen)).len();
        let tag = u64::from(lower_half(self.result) as u16);
        let hash = xxh3_64(&bytes);
        let rest =
            if part == Part::Record { edits.min(LENGTH_MAX) << HASH_BITS | tag << 24 | hash >> 40 } else { hash };
        let writer = migration.id(part, rest);
        let mut document = Causal::<Document>::new();
        document.edit_root(&mut Writer::new(writer), &mut |root| {
            root.g_set(Migration::FIELD).insert(Value::Bytes(bytes.clone()));
        });
        let mut state = Causal::<S>::decode(&document.encode()).unwrap_or_default();
        state.seen.insert(Dot::known(writer, 1));
        state
    }

    /// Returns how many edits a result had seen, if this writer is that of one of its records.
    pub(super) fn edits_seen(writer: ReplicaId, result: ReplicaId) -> Option<u64> {
        ((lower_half(writer) >> 24) as u16 == lower_half(result) as u16).then_some(lower_half(writer) >> HASH_BITS)
    }

    /// Counts the states in which a migration has run. Replicas that had seen equally many edits count once.
    pub(super) fn count_states(migration: Migration, seen: &DotSet) -> usize {
        let mut edits_seen: Vec<_> =
            migration.writers(Part::Record, seen).iter().map(|it| lower_half(*it) >> HASH_BITS).collect();
        edits_seen.order();
        edits_seen.dedup();
        edits_seen.len()
    }

    pub(super) fn size_of(&self, field: u64) -> u64 {
        self.fields.iter().zip(&self.sizes).find(|(key, _)| **key == field).map_or(0, |(_, size)| *size)
    }

    fn encode(&self) -> Vec<u8> {
        let no_ids = Ids::default();
        let mut to = Encoder::new(&no_ids);
        to.byte(FORMAT);
        to.raw(&self.result.to_bytes());
        to.varint(self.time_ms);
        to.bytes(&bytes_of(&self.fields));
        to.bytes(&self.history.encode());
        to.bytes(&bytes_of(&self.sizes));
        to.into_bytes()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let no_ids = Ids::default();
        let mut from = Decoder::new(bytes.strip_prefix(&[FORMAT])?, &no_ids);
        Some(Self {
            result: ReplicaId::from_bytes(*from.raw(16).ok()?.first_chunk()?),
            time_ms: from.varint().ok()?,
            fields: numbers_of(from.bytes().ok()?),
            history: Summary::decode(from.bytes().ok()?).ok()?,
            sizes: numbers_of(from.bytes().unwrap_or_default()),
        })
    }
}

fn bytes_of(numbers: &[u64]) -> Vec<u8> {
    numbers.iter().through(|number| number.to_le_bytes()).collect()
}

fn numbers_of(bytes: &[u8]) -> Vec<u64> {
    bytes.as_chunks().0.iter().map(|number| u64::from_le_bytes(*number)).collect()
}
