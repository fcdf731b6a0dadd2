//! Finds stored data that the caller's type or schema does not know.

use alloc::vec::Vec;

use super::items_of;
use super::list::indexes_of;
use crate::Value;
use crate::collections::hash;
use crate::data::matching::print;
use crate::data::shape::ANY;
use crate::data::snapshot::name_of;
use crate::plain::{Snapshot, View};

/// Reads a place with the fields that its shape does not have.
pub(super) fn read_all(place: View<'_>) -> Snapshot {
    View { shape: &ANY, ..place }.read_fields(false)
}

/// Whether stored data has a field that is not empty, and that the base lacks. Adds the hashes of all rows within that have one.
pub(super) fn has_unknown(stored: &Snapshot, base: &Snapshot, rows: &mut Vec<u64>) -> bool {
    let mut has_any = false;
    match (stored, base) {
        (Snapshot::List(items, ids), Snapshot::List(known, known_ids)) => {
            let indexes = indexes_of(known_ids, ids);
            for (was, row) in known.iter().enumerate() {
                let item = indexes.get(was).map_or(Some(was), |is| *is).and_then(|is| items.get(is));
                if item.is_some_and(|item| has_unknown(item, row, rows)) {
                    rows.extend(known_ids.get(was).map(|id| hash::of(0, id)).into_iter().chain([print(row)]));
                    has_any = true;
                }
            }
        }
        // A map whose keys are no strings is a list of pairs.
        (Snapshot::Map(_), Snapshot::List(pairs, _)) => {
            for pair in pairs {
                let Ok([key, known]) = items_of(pair) else { continue };
                has_any |= stored.under(&key.to_value()).is_some_and(|data| has_unknown(data, known, rows));
            }
        }
        (Snapshot::Map(entries), Snapshot::Map(_)) => {
            for (key, data) in entries {
                has_any |= match base.under(key).or_else(|| base.get(&name_of(key)?)) {
                    Some(known) => has_unknown(data, known, rows),
                    None => print(data) != 0 && !matches!(data, Snapshot::Scalar(Value::Null)),
                };
            }
        }
        _ => {}
    }
    has_any
}
