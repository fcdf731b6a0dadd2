//! Reads and writes the provenances that say which edits of the old fields the result of a migration has seen.
//!
//! Each provenance is one element of the `GSet` in [`Migration::FIELD`], under a writer of its own. That writer's id
//! repeats the count of the edits seen, so that a replica can rank results even if it has nothing but its seen dots.
//!
//! For example, a result is computed from a set in which the dots 1 and 3 are live, and 2 was removed. Its provenance
//! has `seen = {1, 2, 3}` and `live = {1, 3}`. If 4 is live later and 1 is gone, it has missed an insertion and a
//! removal.
//!
//! ```text
//! provenance := 1 (format) · id of the result · time · bytes (keys of the filled fields, 8 bytes each)
//!               · bytes (summary) · bytes (sizes of those fields, 8 bytes each)?
//! ```
//! A dismissal has the same format, with only the dots that were missed, and no time or fields.

use alloc::vec::Vec;

use super::{HASH_BITS, LENGTH_MAX, Migration, Part, payload_of};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::{Decoder, Encoder, Ids};
use crate::collections::hash::xxh3_64;
use crate::collections::nested::Nested as _;
use crate::collections::sort::Sort as _;
use crate::data::change::{Path, Step};
use crate::state::bytes::Canonical as _;
use crate::state::causal::Summary;
use crate::state::indexed::Indexed;
use crate::state::store::DotStore;
use crate::{Causal, Document, ReplicaId, Value, Writer};

const FORMAT: u8 = 1;
/// The width of the hash at the end of a provenance's id. The last 16 bits of the result's id stand above it.
const PROVENANCE_HASH_BITS: u32 = 24;

/// Says which edits of the old fields a result had seen, and which fields it has filled.
///
/// A dismissal is stored as one, too. The id of its writer tells the two apart.
pub(super) struct Provenance {
    /// The writer of the result that it is about.
    pub(super) result: ReplicaId,
    /// The time at which the result was computed, in milliseconds since 1970.
    pub(super) time_ms: u64,
    /// The [keys](super::fields::Field::key) of the fields that the result has filled.
    pub(super) fields: Vec<u64>,
    /// The number of dots that the result has written into each of the fields. It is empty if that is unknown.
    pub(super) sizes: Vec<u64>,
    /// All dots that its replica had seen, and those that were live in the old fields.
    pub(super) history: Summary,
}

impl Provenance {
    /// Reads the provenances and dismissals of all migrations among `dots`, with their writers. Skips those of an
    /// unknown format.
    pub(super) fn all<S: DotStore>(held: &Indexed<S>, dots: &DotSet) -> Vec<(ReplicaId, Self)> {
        let read = |writer| {
            Migration::of_writer(writer).filter(|(_, part)| matches!(part, Part::Provenance | Part::Dismissal))?;
            Some((writer, Self::decode(&element_of(held, Dot::known(writer, 1))?)?))
        };
        dots.rows().filter_map(|(writer, _)| read(writer)).collect()
    }

    /// Returns a state that holds this provenance. If the data type is no struct, or the provenance is too large, it
    /// has only the dot. The [`note`](super::replaced) of the dropped fields follows the provenance, and has no part in
    /// its id.
    pub(super) fn to_state<S: DotStore>(&self, migration: Migration, part: Part, note: Option<&[u8]>) -> Causal<S> {
        let bytes = self.encode();
        // Equal provenances get equal ids, so they merge into one. The id of a provenance also has the number of edits
        // seen, and the end of the id of its result; `edits_seen` reads both.
        let user_edits = self.history.seen.difference(&Migration::dots_among(&self.history.seen)).len();
        let result_tag = u64::from(payload_of(self.result) as u16);
        let hash = xxh3_64(&bytes);
        let payload = if part == Part::Provenance {
            user_edits.min(LENGTH_MAX) << HASH_BITS
                | result_tag << PROVENANCE_HASH_BITS
                | hash >> (64 - PROVENANCE_HASH_BITS)
        } else {
            hash
        };
        let writer = migration.id(part, payload);

        // `S` has no cursor for the field. But a struct decodes the bytes of a document, and keeps unknown fields.
        let mut document = Causal::<Document>::new();
        document.edit_root(&mut Writer::new(writer), &mut |root| {
            root.g_set(Migration::FIELD).insert(Value::Bytes(bytes.clone()));
            if let Some(note) = note {
                root.g_set(Migration::FIELD).insert(Value::Bytes(note.to_vec()));
            }
        });
        let mut state = Causal::<S>::decode(&document.encode()).unwrap_or_default();
        state.seen.insert(Dot::known(writer, 1));
        state
    }

    /// Reads from the id of a provenance's writer how many edits its result had seen. Returns `None` if the provenance
    /// is about another result than this one.
    pub(super) fn edits_seen(writer: ReplicaId, result: ReplicaId) -> Option<u64> {
        let is_about_result = (payload_of(writer) >> PROVENANCE_HASH_BITS) as u16 == payload_of(result) as u16;
        is_about_result.then_some(payload_of(writer) >> HASH_BITS)
    }

    /// Counts the states in which a migration has run. Replicas that had seen equally many edits count once. The
    /// migrator computes a result again less readily as this number grows.
    pub(super) fn count_states(migration: Migration, seen: &DotSet) -> usize {
        let mut edits_seen: Vec<_> =
            migration.writers(Part::Provenance, seen).iter().map(|it| payload_of(*it) >> HASH_BITS).collect();
        edits_seen.order();
        edits_seen.dedup();
        edits_seen.len()
    }

    /// Returns how many dots the result has written into the field with this key, or 0 if that is not recorded.
    pub(super) fn size_of(&self, field: u64) -> u64 {
        self.fields.iter().zip(&self.sizes).find(|(key, _)| **key == field).map_or(0, |(_, size)| *size)
    }

    /// Encodes the provenance in the format at the top of this file.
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

    /// Decodes a provenance. Returns `None` if it is damaged, or has another format.
    fn decode(bytes: &[u8]) -> Option<Self> {
        let no_ids = Ids::default();
        let mut from = Decoder::new(bytes.strip_prefix(&[FORMAT])?, &no_ids);
        Some(Self {
            result: ReplicaId::from_bytes(*from.raw(16).ok()?.first_chunk()?),
            time_ms: from.varint().ok()?,
            fields: numbers_of(from.bytes().ok()?),
            history: Summary::decode(from.bytes().ok()?).ok()?,
            // The sizes are optional.
            sizes: numbers_of(from.bytes().unwrap_or_default()),
        })
    }
}

/// Returns the bytes that a dot has added to a set.
pub(super) fn element_of<S: DotStore>(held: &Indexed<S>, dot: Dot) -> Option<Vec<u8>> {
    // The path of a set's entry ends with its element. That finds the bytes whatever type `S` is.
    let mut path = Path::new();
    S::default().observe(&held.entry(dot)?, &mut path);
    let Some(Step::Element(Value::Bytes(bytes))) = path.pop() else { return None };
    Some(bytes)
}

/// Writes numbers in 8 bytes each, little-endian.
pub(super) fn bytes_of(numbers: &[u64]) -> Vec<u8> {
    numbers.iter().through(|number| number.to_le_bytes()).collect()
}

/// Reads numbers of 8 bytes each, little-endian. Ignores a shorter rest.
pub(super) fn numbers_of(bytes: &[u8]) -> Vec<u64> {
    bytes.as_chunks().0.iter().map(|number| u64::from_le_bytes(*number)).collect()
}
