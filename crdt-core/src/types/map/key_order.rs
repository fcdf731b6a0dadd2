//! The order in which the keys of a map are encoded: that of their [`Value`](crate::Value)s, so that programs with and
//! without the Rust type of the keys write the same bytes.

use alloc::vec::Vec;

use crate::codec::{DecodeError, Decoder, Encoder};
use crate::collections::keyed::Keyed;
use crate::value::Element;

/// Returns the keys and items of a map in the order in which they are encoded.
pub(super) fn sorted<'m, K: Element, V>(map: &'m Keyed<K, V>, to: &Encoder<'_>) -> Vec<(&'m K, &'m V)> {
    let mut pairs = map.sorted();
    if !K::ORDERED_AS_VALUES {
        pairs.sort_by_cached_key(|(key, _)| to.value_of(*key));
    }
    pairs
}

/// Reads the keys of maps of these sizes as one column, and refuses them if those of one map descend. Equal neighbours
/// are left to the caller, as a key stands once for each kind of data under it.
pub(super) fn read<K: Element>(sizes: &[usize], from: &mut Decoder<'_>) -> Result<Vec<K>, DecodeError> {
    let keys = from.column::<K>(sizes.iter().sum())?;
    if from.checks_spelling() {
        let mut rest = keys.as_slice();
        for size in sizes {
            let (of_map, after) = rest.split_at(*size);
            from.spelled(from.is_sorted(of_map))?;
            rest = after;
        }
    }
    Ok(keys)
}
