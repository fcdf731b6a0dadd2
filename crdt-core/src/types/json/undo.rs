//! Lets an undo treat the numbers of a packed array like values with entries of their own.
//!
//! A packed number lies in its array's tag, and a later write only covers it; see `array.rs`. The undo of that write
//! also writes a copy of the number under its index, with the time of the tag. Such copies go with their tag.

use super::shown::parts;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::state::query::{PackedItem, Removal};
use crate::types::record::{NodeEntry, Slot};
use crate::{LwwRegister, Timestamp, Value};

/// Answers a [`Removal`] query at one place on the path of an entry. `slot` is what the state holds there.
pub(super) fn answer(slot: Slot<'_, '_>, entry: &mut NodeEntry, removal: &mut Removal) {
    if let NodeEntry::LwwRegister((stamp, tag)) = entry {
        return add_copies(slot, *stamp, tag, &mut removal.copies);
    }
    if let Some((_, (stamp, tag))) = slot.register().and_then(LwwRegister::winner) {
        removal.packed = turn_into_copy(slot, stamp, tag, entry).or(removal.packed);
    }
}

/// Turns an entry that lies at a packed item of `tag` into a copy of that item. Any other entry stays as it is.
fn turn_into_copy(slot: Slot<'_, '_>, stamp: Timestamp, tag: &Value, entry: &mut NodeEntry) -> Option<PackedItem> {
    let NodeEntry::OrMap(keyed) = entry else { return None };
    let (key, entry) = &mut **keyed;
    let item = part_under(tag, key)?;
    let slot = Slot::under(slot.map(), key);

    let is_covered = slot.register().is_some() || slot.get(Kind::EwFlag).is_some();
    match entry {
        NodeEntry::LwwRegister(_) | NodeEntry::EwFlag(()) => {
            *entry = NodeEntry::LwwRegister((stamp, item.clone()));
            Some(if is_covered { PackedItem::Covered } else { PackedItem::Shown })
        }
        // An inner array that was replaced has a tag of its own, for which the query comes by again.
        _ if is_covered => None,
        _ => turn_into_copy(slot, stamp, item, entry),
    }
}

/// Adds the dots of all copies of the packed items of `tag`.
fn add_copies(slot: Slot<'_, '_>, stamp: Timestamp, tag: &Value, copies: &mut DotSet) {
    let (Value::List(_), Some(map)) = (tag, slot.map()) else { return };
    for (key, _) in map.samples(usize::MAX) {
        let Some(item) = part_under(tag, key) else { continue };
        let slot = Slot::Key(map, key);
        if let Some(register) = slot.register() {
            copies.extend(register.writes().filter(|(_, write)| *write == (stamp, item)).map(|(dot, _)| dot));
        }
        add_copies(slot, stamp, item, copies);
    }
}

/// Returns the part of a tag that a key of its content stands for: all but the id, or the packed item at an index.
fn part_under<'t>(tag: &'t Value, key: &Value) -> Option<&'t Value> {
    match (parts(tag), key) {
        ((Some(id), inner), _) if id == key => Some(inner),
        ((None, Value::List(packed)), Value::Int(index)) => packed.get(usize::try_from(*index).ok()?),
        _ => None,
    }
}
