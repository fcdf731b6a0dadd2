//! Decides which entries of JSON no reader sees.
//!
//! The content of a container shows only while a tag that owns it wins in the register beside it. See `shown.rs` and
//! `array.rs` for the layout.
//!
//! ```text
//! Ann sets /size/width to 3  ∥  Bob sets /size to "large"
//!
//! the register at /size holds "large", and the tag `{}` is gone
//! so Ann's entry, which lies in the map beside that register, is hidden
//! ```
//!
//! Each map and item on the path of an entry calls [`answer`] before it passes a query further down.

use alloc::vec::Vec;

use super::array::PACKED_MAX;
use super::shown::{Shown, marker, parts};
use super::sweep::{dot_of, owns};
use super::tuple::{items_of_tuples, longest_tuple, tuple_len, winners_over_tuple};
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::nested::Nested as _;
use crate::state::query::{Detail, Hidden, Query, Tag, Undoing, Visibility};
use crate::types::record::{DocumentMap, NodeEntry, Slot};
use crate::value::Fields;
use crate::{LwwRegister, Node, Timestamp, Value};

/// The position of an entry relative to one place on its path.
#[derive(Clone, Copy)]
enum Location<'e> {
    /// The entry lies at the place itself, as a write of its register does.
    AtPlace,
    /// The entry lies in the content beside the register: under this key of the map, or with `None` in the list.
    InContent(Option<&'e Value>),
}

impl<'e> Location<'e> {
    /// Tells from the kind of an entry whether it lies at a place or in the content there.
    fn of(entry: &'e NodeEntry) -> Self {
        match entry {
            NodeEntry::OrMap(inner) => Self::InContent(Some(&inner.0)),
            NodeEntry::List(_) => Self::InContent(None),
            _ => Self::AtPlace,
        }
    }
}

/// The reason for which a place hides an entry, and the write to its register that stands for the hidden value.
struct Loss {
    reason: Hidden,
    stamp: Timestamp,
    value: Value,
}

/// Adds the dots of all entries in a store, if there is one.
fn add_dots_of(node: Option<&Node>, dots: &mut DotSet) {
    if let Some(node) = node {
        node.visit(&mut |run, _| _ = dots.insert_dots(run));
    }
}

/// Counts the stores from this place down to the entry. The count identifies a place on the entry's path.
pub(crate) fn depth_of(entry: &NodeEntry) -> usize {
    let mut kinds = Vec::new();
    entry.kinds(&mut kinds);
    kinds.len()
}

/// Adds what the rules of JSON say about an entry under `name` to a query. `slot` is what the state holds under that
/// name.
///
/// Returns true if the entry is hidden here, so that the query need not go further down.
pub(crate) fn answer(slot: Slot<'_, '_>, name: &Value, entry: &mut NodeEntry, undoing: &mut Undoing) -> bool {
    match (&mut undoing.query, Location::of(entry)) {
        // An undo compares the tags on the path, to learn whether the entry would still lie in the same containers.
        (Query::Context(context), Location::InContent(key)) => {
            for (_, (stamp, tag)) in slot.register().into_iter().through(LwwRegister::writes) {
                context.tags.push(Tag { depth: depth_of(entry), stamp, is_owner: owns(tag, key) });
            }
        }
        // A write to the register, or the flag that removes a packed item, can hide everything else at its place.
        (Query::Near(near), Location::AtPlace) if matches!(entry.kind(), Kind::LwwRegister | Kind::EwFlag) => {
            for kind in [Kind::OrMap, Kind::List, Kind::LwwRegister] {
                add_dots_of(slot.get(kind), &mut near.found);
            }
        }
        (Query::Removal(removal), _) => super::undo::answer(slot, entry, removal),
        (Query::Visibility(visibility), _) => {
            visibility.is_in_json = visibility.is_in_json || begins_json(slot, name, entry, visibility);

            // Without a shape, nothing tells which kind readers use if a name outside JSON has stores of several kinds.
            visibility.is_unclear |=
                visibility.json_depth.is_none() && !visibility.is_in_json && slot.nodes().count() > 1;

            // A name of bytes is the marker or the id of a container, and no place. A flag only removes a packed item.
            if visibility.is_in_json && !matches!(name, Value::Bytes(_)) && entry.kind() != Kind::EwFlag {
                judge(slot, name, entry, visibility);
            }
            return visibility.hidden.is_some();
        }
        _ => {}
    }
    false
}

/// Returns whether the rules of JSON apply from this place on. The marker of `WholeJson` or a shape says so. Without a
/// shape, it guesses from a tag with content beside it, or from a tag that this replica has lately seen go.
fn begins_json(slot: Slot<'_, '_>, name: &Value, entry: &NodeEntry, visibility: &Visibility) -> bool {
    if *name == marker() {
        return true;
    }
    match visibility.json_depth {
        // A shape has told how many stores lie between the start of the JSON and the entry.
        Some(depth) => depth > 0 && depth == depth_of(entry),
        None => {
            // JSON lies under keys and in items, so a field of a struct is never taken for a place of it.
            let has_container = !matches!(slot, Slot::Field(..)) && Shown::guess(slot).is_some();
            has_container || (visibility.recalls_tags && matches!(slot, Slot::Key(map, key) if map.has_lost_tag(key)))
        }
    }
}

/// Answers a [`Visibility`] query at one place of JSON. If the place hides the entry, it notes why, and turns the entry
/// into one at the place itself: the write that would bring it into view, or the flag that has removed its packed item.
fn judge(slot: Slot<'_, '_>, name: &Value, entry: &mut NodeEntry, visibility: &mut Visibility) {
    // The items of a packed array lie under their indexes, and a flag there removes one.
    let is_packed_item = matches!(name, Value::Int(_));
    if is_packed_item && let Some(removal) = slot.get(Kind::EwFlag) {
        add_dots_of(Some(removal), &mut visibility.blockers);
        visibility.hidden = Some(Hidden::Removed);
        visibility.winner = visibility.blockers.iter().next();
        *entry = NodeEntry::EwFlag(());
        return;
    }

    let detail = visibility.detail;
    let winner = slot.register().and_then(LwwRegister::winner);
    let shown = winner.map(|(_, (_, value))| value);
    let loss = match (Location::of(entry), shown, &*entry) {
        // A write to the register may have lost. `Detail::Around` asks only about the containers around the entry.
        (Location::AtPlace, Some(shown), NodeEntry::LwwRegister((stamp, value))) if detail > Detail::Around => {
            loss_of_write(slot, *stamp, value, shown, detail)
        }
        (Location::AtPlace, ..) => None,
        // An array inside a packed array has its tag in the outer one, so its content shows while its register is
        // empty.
        (Location::InContent(None | Some(Value::Int(_))), None, _) if is_packed_item => {
            return judge_tuple(slot, None, entry, visibility);
        }
        (Location::InContent(key), Some(tag), _) if owns(tag, key) => {
            return judge_tuple(slot, Some(tag), entry, visibility);
        }
        (Location::InContent(key), ..) => {
            // A key that is an id holds the dot of its tag. If that dot is unseen, the tag is not gone but still to
            // come.
            visibility.origin = key.and_then(dot_of);
            Some(loss_of_content(slot, key, detail))
        }
    };
    let Some(Loss { reason, stamp, value }) = loss else { return };

    visibility.hidden = Some(reason);
    visibility.winner = winner.map(|(dot, _)| dot);

    // List as blockers what shows in place of the entry: the winning write and the content that it owns. A packed array
    // that is hidden only in part is itself that write, and has no blockers.
    if detail == Detail::All
        && reason != Hidden::InPart
        && let Some((dot, (_, tag))) = winner
    {
        visibility.blockers.insert(dot);
        if owns(tag, None) {
            add_dots_of(slot.get(Kind::List), &mut visibility.blockers);
        }
        for (key, node) in slot.map().into_iter().through(DocumentMap::iter) {
            if owns(tag, Some(key)) {
                add_dots_of(Some(node), &mut visibility.blockers);
            }
        }
    }
    *entry = NodeEntry::LwwRegister((stamp, value));
}

/// Judges an entry in the container that shows at a place, whose winning write is `tag`. If it belongs to a tuple that
/// has lost as a whole, the entry is turned into one at the place itself, so that all numbers share one report.
fn judge_tuple(slot: Slot<'_, '_>, tag: Option<&Value>, entry: &mut NodeEntry, visibility: &mut Visibility) {
    if let (NodeEntry::List(item), Some(list)) = (&*entry, slot.list())
        && let Some(len) = tuple_len(item.item_id())
        && let longest = longest_tuple(slot)
        && len < longest
    {
        for id in items_of_tuples(list, len + 1..longest + 1) {
            list.visit_dots_of(id, &mut |dots| {
                visibility.overrule(dots.first());
                visibility.blockers.insert_dots(dots);
            });
        }
    } else if visibility.detail > Detail::Around
        && let Some(winners) = winners_over_tuple(slot, tag, visibility.dot)
    {
        for winner in winners {
            visibility.overrule(winner);
        }
        visibility.is_of_lost_tuple = true;
    } else {
        return;
    }
    *entry = NodeEntry::LwwRegister((Timestamp::default(), Value::List(Vec::new())));
}

/// Returns whether `entry` keeps an item of a tuple, at a place where somebody else has created a tuple, too. Their
/// entries are equal to it, but are no copies of it. `written` is the place in the store that has the entry.
pub(crate) fn is_kept_by_other_tuple(now: Slot<'_, '_>, written: Slot<'_, '_>, entry: &NodeEntry) -> bool {
    if !matches!(entry, NodeEntry::List(item) if item.is_kept() && tuple_len(item.item_id()).is_some()) {
        return false;
    }

    // The copy of a tag has the timestamp of its original.
    let (Some(now), Some(written)) = (now.register(), written.register()) else { return false };
    now.writes().any(|(_, tag)| written.writes().all(|(_, own)| own != tag))
}

/// Judges a write of `value` to a register in which `shown` wins. Returns `None` if a reader sees all of that value.
///
/// A packed array that wins is still hidden in part if some of its numbers were replaced. Only [`Detail::All`] checks
/// for that.
fn loss_of_write(slot: Slot<'_, '_>, stamp: Timestamp, value: &Value, shown: &Value, detail: Detail) -> Option<Loss> {
    if shown != value {
        return Some(Loss { reason: Hidden::Overruled, stamp, value: value.clone() });
    }
    if detail < Detail::All {
        return None;
    }
    let cleaned = without_replaced(shown, slot);
    (cleaned != *value).then_some(Loss { reason: Hidden::InPart, stamp, value: cleaned })
}

/// Judges content under `key` that the winning tag does not own. It is overruled if its own tag is still in the
/// register, and removed if not.
fn loss_of_content(slot: Slot<'_, '_>, key: Option<&Value>, detail: Detail) -> Loss {
    if let Some((_, (stamp, tag))) = slot.register().and_then(|it| it.writes().find(|(_, (_, tag))| owns(tag, key))) {
        return Loss { reason: Hidden::Overruled, stamp, value: tag.clone() };
    }

    // To make up a tag takes time in the size of the content, so that is done only on request.
    let value = if detail < Detail::All { Value::Null } else { substitute_tag(slot, key) };
    Loss { reason: Hidden::Removed, stamp: Timestamp::default(), value }
}

/// Returns a copy of a tag with zeros in place of the packed numbers that were overwritten or removed. An erasure uses
/// it, as the tag would otherwise keep those numbers. `slot` is the place of the tag.
fn without_replaced(tag: &Value, slot: Slot<'_, '_>) -> Value {
    match parts(tag) {
        (Some(id), inner) => Value::List([id.clone(), without_replaced(inner, Slot::under(slot.map(), id))].into()),
        (None, Value::List(packed)) => {
            let clean_item = |(index, item): (usize, &Value)| {
                let index = index.into();
                let slot = Slot::under(slot.map(), &index);
                let is_replaced = slot.register().is_some() || slot.get(Kind::EwFlag).is_some();
                if is_replaced { Value::Int(0) } else { without_replaced(item, slot) }
            };
            Value::List(packed.iter().enumerate().map(clean_item).collect())
        }
        _ => tag.clone(),
    }
}

/// Makes up a tag that owns the content under `key`, whose own tag is gone. The key tells what the container was: an id
/// leads to the content below it, a string to an object, and an index or the list to an array.
///
/// Packed numbers went with the old tag, and become null.
fn substitute_tag(slot: Slot<'_, '_>, key: Option<&Value>) -> Value {
    match key {
        Some(id @ Value::Bytes(_)) => {
            let content = Slot::under(slot.map(), id);
            let first_key = content.map().and_then(|map| Some(map.iter().next()?.0));
            Value::List([id.clone(), substitute_tag(content, first_key)].into())
        }
        Some(Value::Text(_)) => Fields::default().into(),
        _ => {
            // The array needs a packed item for each index under which something was written.
            let mut packed = Vec::new();
            for (key, node) in slot.map().into_iter().through(DocumentMap::iter) {
                // The keys ascend, so padding with nulls up to the index and then pushing puts each item in its place.
                let Value::Int(index @ 0..) = key else { continue };
                packed.resize((*index).min(PACKED_MAX as i128) as usize, Value::Null);
                let is_array = matches!(node.kind(), Kind::OrMap | Kind::List);
                packed.push(if is_array { substitute_tag(Slot::under(slot.map(), key), None) } else { Value::Null });
            }
            Value::List(packed)
        }
    }
}
