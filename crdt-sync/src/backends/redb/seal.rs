//! Entries that prove by themselves that they are as they were written: what can be kept of a damaged store.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::key::Key;

const SEAL: usize = 8;

fn hash(at: &Key, bytes: &[u8]) -> [u8; SEAL] {
    xxh3_64_with_seed(bytes, xxh3_64(at)).to_le_bytes()
}

/// An entry's bytes, and behind them a hash of them and of the dot that they lie under.
pub(super) fn seal(at: &Key, bytes: &[u8]) -> Vec<u8> {
    let mut row = Vec::with_capacity(bytes.len() + SEAL);
    row.extend_from_slice(bytes);
    row.extend(hash(at, bytes));
    row
}

/// The entry's bytes; none if they, or their dot, are not as they were written.
pub(super) fn unseal<'r>(at: &Key, row: &'r [u8]) -> Option<&'r [u8]> {
    let (bytes, seal) = row.split_last_chunk()?;
    (*seal == hash(at, bytes)).then_some(bytes)
}
