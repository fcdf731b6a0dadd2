//! What JSON hides. Each map and item on the way to an entry asks this before it goes further down.

use alloc::vec::Vec;

use super::array::PACKED_MAX;
use super::shown::{Shown, marker, parts};
use super::sweep::{dot_of, owns};
use crate::collections::nested::Nested as _;
use crate::state::query::{Detail, Hidden, Visibility};
use crate::state::query::{Query, Tag};
use crate::types::record::{NodeEntry, Slot};
use crate::{DocumentMap, DotSet, Fields, Kind, LwwRegister, Node, Timestamp, Undoing, Value};

fn add(node: Option<&Node>, dots: &mut DotSet) {
    node.into_iter().for_each(|node| node.visit(&mut |run, _| _ = dots.insert_dots(run)));
}

fn depth_of(entry: &NodeEntry) -> usize {
    let mut kinds = Vec::new();
    entry.kinds(&mut kinds);
    kinds.len()
}

/// If the entry lies in a container: under which key, or None in a list.
fn key_in(entry: &NodeEntry) -> Option<Option<&Value>> {
    match entry {
        NodeEntry::OrMap(inner) => Some(Some(&inner.0)),
        NodeEntry::List(_) => Some(None),
        _ => None,
    }
}

/// Answers a query for an entry under a name. Returns whether that is all.
pub(crate) fn answer(slot: Slot<'_, '_>, name: &Value, entry: &mut NodeEntry, undoing: &mut Undoing) -> bool {
    match (&mut undoing.query, key_in(entry)) {
        (Query::Context(context), Some(key)) => {
            for (_, (stamp, tag)) in slot.register().into_iter().through(LwwRegister::writes) {
                context.tags.push(Tag { depth: depth_of(entry), stamp, is_owner: owns(tag, key) });
            }
        }
        (Query::Near(near), None) if matches!(entry.kind(), Kind::LwwRegister | Kind::EwFlag) => {
            [Kind::OrMap, Kind::List, Kind::LwwRegister]
                .into_iter()
                .for_each(|kind| add(slot.get(kind), &mut near.found));
        }
        (Query::Visibility(visibility), _) => {
            visibility.is_in_json = visibility.is_in_json
                || *name == marker()
                || match visibility.json_depth {
                    None => {
                        !matches!(slot, Slot::Field(..)) && Shown::guess(slot).is_some()
                            || visibility.recalls_tags && matches!(slot, Slot::Key(map, key) if map.has_lost_tag(key))
                    }
                    Some(depth) => depth > 0 && depth == depth_of(entry),
                };

            visibility.is_unclear |=
                visibility.json_depth.is_none() && !visibility.is_in_json && slot.nodes().count() > 1;
            if visibility.is_in_json && !matches!(name, Value::Bytes(_)) && entry.kind() != Kind::EwFlag {
                judge(slot, matches!(name, Value::Int(_)), entry, visibility);
            }
            return visibility.hidden.is_some();
        }
        _ => {}
    }
    false
}

fn judge(slot: Slot<'_, '_>, is_packed: bool, entry: &mut NodeEntry, visibility: &mut Visibility) {
    let detail = visibility.detail;
    if let Some(removal) = slot.get(Kind::EwFlag).filter(|_| is_packed) {
        add(Some(removal), &mut visibility.blockers);
        visibility.hidden = Some(Hidden::Removed);
        visibility.winner = visibility.blockers.iter().next();
        *entry = NodeEntry::EwFlag(());
        return;
    }

    let register = slot.register();
    let winner = register.and_then(LwwRegister::winner);
    let (hidden, root) = match (key_in(entry), winner, &*entry) {
        (None, Some((_, (_, shown))), NodeEntry::LwwRegister(own)) if detail > Detail::Around => {
            match (*shown == own.1).then(|| (detail == Detail::All).then(|| without_replaced(shown, slot))) {
                None => (Hidden::Overruled, own.clone()),
                Some(Some(rest)) if rest != own.1 => (Hidden::InPart, (own.0, rest)),
                Some(_) => return,
            }
        }
        (None, ..) => return,
        (Some(None | Some(Value::Int(_))), None, _) if is_packed => return,
        (Some(key), ..) => {
            if winner.is_some_and(|(_, (_, tag))| owns(tag, key)) {
                return;
            }
            visibility.origin = key.and_then(dot_of);
            match register.and_then(|register| register.writes().find(|(_, (_, tag))| owns(tag, key))) {
                Some((_, (stamp, tag))) => (Hidden::Overruled, (stamp, tag.clone())),
                None if detail < Detail::All => (Hidden::Removed, (Timestamp::default(), Value::Null)),
                None => (Hidden::Removed, (Timestamp::default(), tag_for(slot, key))),
            }
        }
    };

    visibility.hidden = Some(hidden);
    visibility.winner = winner.map(|(dot, _)| dot);
    if let Some((dot, (_, tag))) = winner.filter(|_| detail == Detail::All && hidden != Hidden::InPart) {
        visibility.blockers.insert(dot);
        add(slot.get(Kind::List).filter(|_| owns(tag, None)), &mut visibility.blockers);
        for (key, node) in slot.map().into_iter().through(DocumentMap::iter) {
            add(owns(tag, Some(key)).then_some(node), &mut visibility.blockers);
        }
    }
    *entry = NodeEntry::LwwRegister(root);
}

/// A tag with zeros in place of the packed numbers that do not show.
fn without_replaced(tag: &Value, slot: Slot<'_, '_>) -> Value {
    match parts(tag) {
        (Some(id), inner) => Value::List([id.clone(), without_replaced(inner, Slot::under(slot.map(), id))].into()),
        (None, Value::List(packed)) => {
            let item = |(index, item): (usize, &Value)| {
                let index = index.into();
                let slot = Slot::under(slot.map(), &index);
                if slot.register().is_some() || slot.get(Kind::EwFlag).is_some() {
                    Value::Int(0)
                } else {
                    without_replaced(item, slot)
                }
            };
            Value::List(packed.iter().enumerate().map(item).collect())
        }
        _ => tag.clone(),
    }
}

/// A tag for content whose own is gone. Packed numbers went with that, and become null.
fn tag_for(slot: Slot<'_, '_>, key: Option<&Value>) -> Value {
    match key {
        Some(id @ Value::Bytes(_)) => {
            let home = Slot::under(slot.map(), id);
            Value::List([id.clone(), tag_for(home, home.map().and_then(|map| Some(map.iter().next()?.0)))].into())
        }
        Some(Value::Text(_)) => Fields::default().into(),
        _ => {
            let mut packed = Vec::new();
            for (key, node) in slot.map().into_iter().through(DocumentMap::iter) {
                let Value::Int(index @ 0..) = key else { continue };
                packed.resize((*index).min(PACKED_MAX as i128) as usize, Value::Null);
                let is_array = matches!(node.kind(), Kind::OrMap | Kind::List);
                packed.push(if is_array { tag_for(Slot::under(slot.map(), key), None) } else { Value::Null });
            }
            Value::List(packed)
        }
    }
}
