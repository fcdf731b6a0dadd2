//! Joins the short rows of a store that no replica writes to.
//!
//! It decodes a bounded window of them at a time, so it needs no second copy of the state.
//!
//! Each row repeats the path to its entries, so few long rows take less than many short ones. `seed` keys the hash
//! tables of decoded data.

use crdt_core::clocks::{Dot, DotSet};

use super::packing::{EncodedEntries, PACKED_BYTES, Packing, with_overhead};
use super::{Rows, dots_of, read};
use crate::model::{DataType, DeltaOps as _, Model, StateOps as _};

/// A row of this size repeats little, and stays as it is.
const FULL_BYTES: usize = PACKED_BYTES / 2;

/// So many bytes of short rows are decoded together.
const WINDOW_BYTES: usize = 256 << 10;

type Row = (Dot, Vec<u8>);

/// Returns rows with the same entries, ordered by their keys, in which short rows are joined. Returns `None` if a short
/// row can't be read.
pub(crate) fn repack<S: Model>(data: DataType<S>, rows: &[Row], seed: u64) -> Option<Vec<Row>> {
    let mut packed = Vec::new();
    let mut window = Vec::new();
    let mut bytes = 0;
    for row in rows {
        if row.1.len() >= FULL_BYTES {
            packed.push(row.clone());
            continue;
        }
        window.push(row);
        bytes += row.1.len();
        if bytes >= WINDOW_BYTES {
            packed.extend(join::<S>(data, &core::mem::take(&mut window), seed)?);
            bytes = 0;
        }
    }

    packed.extend(join::<S>(data, &window, seed)?);
    packed.sort_unstable_by_key(|(dot, _)| *dot);
    Some(packed)
}

/// Packs the entries of these short rows into shared rows. Returns the old rows if the new ones are no smaller or do
/// not read back equal, and `None` if an old one can't be read.
fn join<S: Model>(data: DataType<S>, rows: &[&Row], seed: u64) -> Option<Vec<Row>> {
    let mut state = data.state_with_seed(seed);
    for (dot, row) in rows {
        state.merge_owned(read(data, *dot, row, seed).ok()?);
    }

    let dots = dots_of(rows.iter().copied());
    let mut joined = Rows::default();
    if rows.len() > 1 {
        let copy = |dots: &DotSet| state.restrict(dots);
        let all = EncodedEntries::of::<S>(&copy, &dots);
        let bytes_max = with_overhead(all.bytes.len());
        joined.put_packed::<S>(&copy, all, bytes_max, Packing { only_text: false, row_bytes: PACKED_BYTES });
    }

    // The old rows may be the only copy of these entries, so the new ones are read back first.
    let reads_back = |(dot, row): &Row| {
        read(data, *dot, row, seed).is_ok_and(|entries| entries.equals(&state.restrict(entries.own())))
    };
    let is_shorter = joined.bytes() < rows.iter().map(|(_, row)| row.len()).sum::<usize>();
    let is_better = is_shorter && dots_of(&joined.put) == dots && joined.put.iter().all(reads_back);
    Some(if is_better { joined.put } else { rows.iter().copied().cloned().collect() })
}
