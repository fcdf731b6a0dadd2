//! Entries as rows of a store.
//!
//! Nearly every entry has a row of its own, so that an edit writes its own size. But a row names all that is on the way to
//! its entry, and that may be long: 65 536 increments under a key of 250 kB take 254 kB as one record, and would take 16 GB
//! as rows. Entries that take far more alone than together share rows. When one of them changes, the rest of its row is
//! written again. Text is stored by runs: letters that come together share rows of about 2 kB.
//!
//! ```text
//! row := delta with one entry                                 under the dot of the entry
//!      | 0 · u32 length (big-endian) · dots · delta           several entries, under the first of their dots
//! ```
//! The dots stand apart, so that they can be read without knowing the type of the data.
//!
//! This file reads rows. `packing` makes them, `stored` decides which ones a batch writes, and `repack` joins short
//! ones.
//!
//! Browsers have a store of another form, which asks a batch for its dots alone. With `--cfg crdt_small`, as `cargo xtask wasm`
//! has it, rows have no bytes.
#![cfg_attr(crdt_small, allow(dead_code, reason = "what makes the bytes"))]

mod packing;
#[cfg(any(feature = "documents", feature = "relay"))]
pub(crate) mod repack;
mod stored;

pub(crate) use packing::Rows;
pub(crate) use stored::Stored;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::codec::{Canonical as _, DecodeLimits};

use crate::model::{DataType, DeltaOps as _, Model};
use crate::primitives::OpenError;

/// The first byte of a row with several entries. A delta begins with another one.
const SHARED_TAG: u8 = 0;

/// Returns the lowest of these dots, which is the key of the row that holds them.
pub(crate) fn first_of(dots: &DotSet) -> Option<Dot> {
    dots.runs().next().and_then(|(replica, first, _)| Dot::new(replica, first))
}

/// Splits a row with several entries into its encoded dots and its encoded entries. Returns `None` for any other row.
fn split_shared(row: &[u8]) -> Option<(&[u8], &[u8])> {
    let (len, rest) = row.strip_prefix(&[SHARED_TAG])?.split_first_chunk()?;
    rest.split_at_checked(u32::from_be_bytes(*len) as usize)
}

/// Returns the dots of the entries in these rows, without decoding the entries. Damaged rows are left out.
pub(crate) fn dots_of<'r>(rows: impl IntoIterator<Item = &'r (Dot, Vec<u8>)>) -> DotSet {
    let mut dots = DotSet::new();
    for (dot, row) in rows {
        match split_shared(row) {
            None => dots.extend([*dot]),
            Some((shared, _)) => {
                dots.union_with(&DotSet::decode(shared).unwrap_or_default());
            }
        }
    }
    dots
}

/// Decodes the row under `key`, and checks that it holds exactly the entries that it names. Hash tables are
/// keyed by `seed`.
pub(crate) fn read<S: Model>(data: DataType<S>, key: Dot, row: &[u8], seed: u64) -> Result<S::Delta, OpenError> {
    let broken = |error| OpenError::Broken { what: "entry", error };
    let (dots, bytes) = match split_shared(row) {
        None => (core::iter::once(key).collect(), row),
        Some((dots, bytes)) => (DotSet::decode(dots).map_err(broken)?, bytes),
    };
    let limits = DecodeLimits { seed, ..DecodeLimits::of_len(bytes.len()) };
    let entries = data.decode_within(bytes, limits).map_err(broken)?;

    // The delta must name exactly these dots, have an entry for each, and remove nothing.
    let is_consistent =
        *entries.own() == dots && entries.entry_count() as u64 == dots.len() && entries.retired().is_empty();
    if is_consistent && first_of(&dots) == Some(key) {
        return Ok(entries);
    }
    Err(OpenError::Inconsistent("an entry lies under another dot than its own"))
}

/// Decodes a staged row, which is a delta with any number of entries or has the form of the other rows. Returns `None`
/// if it is damaged, removes anything, or names a dot without its entry.
pub(crate) fn read_staged<S: Model>(data: DataType<S>, row: &[u8], seed: u64) -> Option<S::Delta> {
    let bytes = split_shared(row).map_or(row, |(_, bytes)| bytes);
    let entries = data.decode_within(bytes, DecodeLimits { seed, ..DecodeLimits::of_len(bytes.len()) }).ok()?;
    (entries.entry_count() as u64 == entries.own().len() && entries.retired().is_empty()).then_some(entries)
}

#[cfg(test)]
mod tests;
