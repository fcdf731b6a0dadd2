//! Finds stored fields that the caller's type or schema does not know, such as those of a newer version of the
//! application.
//!
//! The rule: a field is *unknown* if it is stored, is not empty, and is missing from the base, which is what the caller
//! has read. The caller cannot write such a field back, so it survives only if its item stays the same item.
//!
//! ```text
//! stored   { label: "Tea", owner: "Ada", note: "" }
//! base     { label: "Tea" }                           `owner` is unknown; `note` is empty, and does not count
//! ```

use alloc::vec::Vec;

use super::items_of;
use super::list::indexes_of;
use crate::Value;
use crate::collections::hash;
use crate::data::matching::print;
use crate::data::shape::ANY;
use crate::data::snapshot::name_of;
use crate::plain::Snapshot;
use crate::types::view::View;

/// Reads all that is stored at a place, including the fields that its shape lacks. Empty fields are left out.
pub(super) fn read_all(place: View<'_>) -> Snapshot {
    View { shape: &ANY, ..place }.read_fields(false)
}

/// Returns true if `stored` has an unknown field at any depth.
///
/// For each list item within that has one, it adds the hashes of the item's id and of its content in the base to
/// `row_hashes`. By those, the caller recognises the item if it turns up in another list.
pub(super) fn has_unknown_fields(stored: &Snapshot, base: &Snapshot, row_hashes: &mut Vec<u64>) -> bool {
    let mut has_any = false;
    match (stored, base) {
        (Snapshot::List(items, ids), Snapshot::List(known, known_ids)) => {
            let stored_indexes = indexes_of(known_ids, ids);
            for (base_index, row) in known.iter().enumerate() {
                // A base without ids is compared by position.
                let stored_index = stored_indexes.get(base_index).copied().unwrap_or(Some(base_index));
                let item = stored_index.and_then(|index| items.get(index));
                if item.is_some_and(|item| has_unknown_fields(item, row, row_hashes)) {
                    row_hashes
                        .extend(known_ids.get(base_index).map(|id| hash::of(0, id)).into_iter().chain([print(row)]));
                    has_any = true;
                }
            }
        }
        // The base has a map whose keys are not strings as a list of pairs.
        (Snapshot::Map(_), Snapshot::List(pairs, _)) => {
            for pair in pairs {
                let Ok([key, known]) = items_of(pair) else { continue };
                has_any |=
                    stored.under(&key.to_value()).is_some_and(|data| has_unknown_fields(data, known, row_hashes));
            }
        }
        (Snapshot::Map(entries), Snapshot::Map(_)) => {
            for (key, data) in entries {
                // The base may have an integer key as a string. The hash of empty data, its `print`, is 0.
                has_any |= match base.under(key).or_else(|| base.get(&name_of(key)?)) {
                    Some(known) => has_unknown_fields(data, known, row_hashes),
                    None => print(data) != 0 && !matches!(data, Snapshot::Scalar(Value::Null)),
                };
            }
        }
        _ => {}
    }
    has_any
}
