//! The idempotency keys of the patches that a document has taken. They let an HTTP client repeat a patch safely.
//!
//! A key is stored in the batch that has its edit, so a crash keeps both or neither. The replicas of a relay have no change
//! feed, so idempotency keys use its rows:
//!
//! ```text
//! row := hash of the key (16 bytes) · hash of the patch (16) · seconds since 1970 (8, the lowest first)
//! ```

use std::collections::{BTreeMap, HashMap, HashSet};

use crdt_core::clocks::Dot;

use crate::persistence::{Batch, Loaded};

/// A new key displaces those beyond these limits.
const KEPT_SECONDS: u64 = 24 * 3_600;
const KEPT_MAX: usize = 10_000;

pub(crate) type Hash = [u8; 16];

/// In place of the hash of a patch, this frees the key again.
pub(crate) const UNUSED: Hash = [0xff; 16];

#[derive(Clone, Copy, PartialEq)]
pub(crate) struct IdempotencyKey {
    pub(crate) key: Hash,
    pub(crate) patch: Hash,
    pub(crate) seconds: u64,
}

#[derive(Default)]
pub(crate) struct IdempotencyKeys {
    /// The last use of each key.
    latest: HashMap<Hash, IdempotencyKey>,
    /// The keys in the store, by row number, the oldest first.
    rows: BTreeMap<u64, IdempotencyKey>,
    /// The keys that are not in a batch yet. Each waits for the batch with its dot, or without a dot for the next
    /// batch.
    unwritten: Vec<(Option<Dot>, IdempotencyKey)>,
    /// The keys of the commits that are under way.
    pub(crate) committing: HashSet<Hash>,
}

impl IdempotencyKeys {
    /// Returns the hash of the patch that has used this key, if any has.
    pub(crate) fn patch_of(&self, key: &Hash) -> Option<Hash> {
        self.latest.get(key).map(|latest| latest.patch).filter(|patch| *patch != UNUSED)
    }

    /// Records a key, and queues it for the batch that stores the dot `edit`. Without a dot, it goes into the next
    /// batch.
    ///
    /// Call this under the same lock of the node as the edit, so that the batch can't leave without the key.
    pub(crate) fn add(&mut self, edit: Option<Dot>, key: IdempotencyKey) {
        self.latest.insert(key.key, key);
        self.unwritten.push((edit, key));
    }

    /// Takes the stored keys out of a loaded document, so that the replica does not read them as a change feed.
    pub(crate) fn load(&mut self, loaded: &mut Loaded) {
        let rows = std::mem::take(&mut loaded.feed).into_iter();
        self.rows = rows.filter_map(|(number, row)| Some((number, IdempotencyKey::decode(&row)?))).collect();
        self.latest.extend(self.rows.values().map(|key| (key.key, *key)));
    }

    /// Adds to `batch` the queued keys that belong to it, and deletes the rows of keys that are too old or too many.
    pub(crate) fn write(&mut self, batch: &mut Batch) {
        for (_, new) in self.unwritten.extract_if(.., |(dot, _)| dot.is_none_or(|dot| batch.received.contains(dot))) {
            let number = self.rows.last_key_value().map_or(0, |(last, _)| last + 1);
            self.rows.insert(number, new);
            batch.feed.insert(number, Some(new.encode()));

            // Evict the oldest keys in the same batch.
            while let Some((&number, &old)) = self.rows.first_key_value()
                && (self.rows.len() > KEPT_MAX || old.seconds + KEPT_SECONDS < new.seconds)
            {
                self.rows.remove(&number);
                // One key may have several rows, as when a failed commit frees it again, and the last row counts. So
                // the key goes only with that row.
                if self.latest.get(&old.key) == Some(&old) {
                    self.latest.remove(&old.key);
                }
                batch.feed.insert(number, None);
            }
        }
    }
}

impl IdempotencyKey {
    fn encode(&self) -> Vec<u8> {
        [&self.key[..], &self.patch, &self.seconds.to_le_bytes()].concat()
    }

    fn decode(row: &[u8]) -> Option<Self> {
        let (&key, rest) = row.split_first_chunk()?;
        let (&patch, rest) = rest.split_first_chunk()?;
        Some(Self { key, patch, seconds: u64::from_le_bytes(*rest.first_chunk()?) })
    }
}

#[cfg(test)]
mod tests {
    use crdt_core::ReplicaId;

    use super::*;

    #[test]
    fn a_key_waits_for_its_edit_and_displaces_the_oldest() {
        let mut keys = IdempotencyKeys::default();
        let dot = Dot::new(ReplicaId::from_u128(1), 1).unwrap();
        let mut dropped_by = |number: usize, seconds| {
            let mut batch = Batch::default();
            keys.add(Some(dot), IdempotencyKey { key: (number as u128).to_le_bytes(), patch: [0; 16], seconds });
            keys.write(&mut batch);
            assert!(batch.feed.is_empty());
            batch.received.insert(dot);
            keys.write(&mut batch);
            batch.feed.len() - 1
        };

        assert!((0..KEPT_MAX).all(|number| dropped_by(number, 0) == 0));
        assert_eq!(dropped_by(KEPT_MAX, KEPT_SECONDS), 1);
        assert_eq!(dropped_by(KEPT_MAX + 1, KEPT_SECONDS + 1), KEPT_MAX - 1);
        assert_eq!(keys.latest.len(), 2);
    }

    /// A commit is refused, and repeated 23 hours later. Its key then has two rows with the same patch.
    #[test]
    fn a_key_that_was_used_again_outlives_its_first_row() {
        let mut keys = IdempotencyKeys::default();
        let repeated = [1; 16];
        let other = [2; 16];
        let patch = [3; 16];
        for (hour, key, patch) in
            [(0, repeated, patch), (0, repeated, UNUSED), (23, repeated, patch), (25, other, patch)]
        {
            keys.add(None, IdempotencyKey { key, patch, seconds: hour * 3_600 });
            keys.write(&mut Batch::default());
        }

        assert_eq!(keys.rows.len(), 2, "the rows of the first hour are gone");
        assert_eq!(keys.patch_of(&repeated), Some(patch));
    }
}
