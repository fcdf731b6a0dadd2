//! Lists and maps whose items are there whole, or not at all. An item has the number of the event that inserted it.
//!
//! These do not cover such a type inside an `OrMap`. There an edit of a removed item keeps the outer key.

use super::Specification;
use crate::laws::execution::{EventId, View};
use crate::laws::op::{Few, ListOp, MapOp};
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::prelude::rust_2024::*;

/// The items that no visible removal took out, by writer and age. Each follows the specification of its type, applied to all
/// of its edits.
#[derive(Debug)]
pub struct WholeItems<V>(PhantomData<V>);

/// For each key, the value of the greatest writer among those whose insertion no visible removal saw. It follows the
/// specification of its type, applied to all of its edits. An edit of a missing key inserts a value.
#[derive(Debug)]
pub struct WholeValues<K, V>(PhantomData<(K, V)>);

/// Which item each event is about.
type Subjects = BTreeMap<EventId, EventId>;

fn items<Op>(view: &View<'_, ListOp<Op>>, subjects: &Subjects) -> Vec<EventId> {
    let removals = view.filter(|event| matches!(event.op, ListOp::Remove(_)));
    let is_removed = |item| removals.iter().any(|removal| subjects.get(&removal.id) == Some(&item));
    let mut left: Vec<_> =
        view.iter().filter(|event| matches!(event.op, ListOp::Insert(..)) && !is_removed(event.id)).collect();
    left.sort_by_key(|event| (event.writer, event.id));
    left.iter().map(|event| event.id).collect()
}

impl<V: Specification> Specification for WholeItems<V> {
    type Op = ListOp<V::Op>;
    type Value = Vec<V::Value>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let mut subjects = Subjects::new();
        for event in view.iter() {
            let item = match event.op {
                ListOp::Insert(..) => Some(event.id),
                ListOp::At(item, _) | ListOp::Remove(item) | ListOp::Move(item, _) => {
                    let there = items(&view.as_seen_by(&event), &subjects);
                    there.get(usize::from(*item) % there.len().max(1)).copied()
                }
            };
            subjects.extend(item.map(|item| (event.id, item)));
        }

        let edits = view.project(|op| match op {
            ListOp::Insert(_, inner) | ListOp::At(_, inner) => Some(inner),
            ListOp::Remove(_) | ListOp::Move(..) => None,
        });
        items(view, &subjects)
            .iter()
            .map(|item| V::value(&edits.filter(|edit| subjects.get(&edit.id) == Some(item))))
            .collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        Self::value(view).is_empty()
    }
}

/// The value that is shown, if all of these events concern one key.
fn winner<K, Op>(view: &View<'_, MapOp<K, Op>>, subjects: &Subjects) -> Option<EventId> {
    let removals = view.filter(|event| !matches!(event.op, MapOp::At(..)));
    let insertions = view.filter(|event| subjects.get(&event.id) == Some(&event.id));
    insertions.unseen_by(&removals).iter().max_by_key(|event| event.writer).map(|event| event.id)
}

impl<K: Few, V: Specification> Specification for WholeValues<K, V> {
    type Op = MapOp<K, V::Op>;
    type Value = BTreeMap<K, V::Value>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let under = |key: K| {
            let view = view.filter(|event| match event.op {
                MapOp::At(it, _) | MapOp::Remove(it) => *it == key,
                MapOp::Clear => true,
            });
            let mut subjects = Subjects::new();
            for event in view.iter().filter(|event| matches!(event.op, MapOp::At(..))) {
                subjects.insert(event.id, winner(&view.as_seen_by(&event), &subjects).unwrap_or(event.id));
            }
            let shown = winner(&view, &subjects)?;
            let edits = view.project(|op| if let MapOp::At(_, inner) = op { Some(inner) } else { None });
            Some((key, V::value(&edits.filter(|edit| subjects[&edit.id] == shown))))
        };
        super::map::edited_keys(view).filter_map(under).collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        Self::value(view).is_empty()
    }
}
