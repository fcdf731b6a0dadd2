//! Specifies the list items that earlier releases have stored, which an edit brings back. `whole.rs` has the rule of
//! new items.

use super::Specification;
use crate::laws::execution::{EventId, EventSet, View};
use crate::laws::op::ListOp;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::prelude::rust_2024::*;

/// The items that no visible removal took out, and those that were edited while they were removed. Each follows the
/// specification of its type, applied to the edits that no removal of the item saw.
///
/// Items are named by writer and age. Where they stand is not specified here: it may depend on what a writer still
/// remembers of removed ones.
///
/// It does not cover a list inside an `OrMap`. There the move of a removed item keeps the key, with an empty list.
#[derive(Debug)]
pub struct ItemsByAge<V>(PhantomData<V>);

struct Subjects {
    /// Which item each event is about. An item has the number of the event that inserted it.
    items: BTreeMap<EventId, EventId>,
    /// The events that keep their item there: insertions, and edits that left nothing else of it.
    keepers: EventSet,
}

/// Works out which item each event is about, and which events keep their item in the list. An event names its item by a
/// number among those that its writer saw, so the events are resolved in causal order.
fn subjects<V: Specification>(view: &View<'_, ListOp<V::Op>>) -> Subjects {
    let mut subjects = Subjects { items: BTreeMap::new(), keepers: EventSet::new() };
    for event in view.iter_all() {
        let item = match event.op {
            ListOp::Insert(..) => Some(event.id),
            ListOp::At(item, _) | ListOp::Remove(item) | ListOp::Move(item, _) => {
                let there = items::<V>(&view.as_seen_by(&event), &subjects);
                there.get(usize::from(*item) % there.len().max(1)).copied()
            }
        };

        let Some(item) = item else { continue };
        subjects.items.insert(event.id, item);
        // An edit that would leave an item with nothing to keep it there, as by emptying it, must not remove the item.
        // So it counts like an insertion. `as_left_by` is the view of its writer right after the edit.
        let keeps = match event.op {
            ListOp::Insert(..) => true,
            ListOp::At(..) => !is_there::<V>(&view.as_left_by(&event), &subjects, item),
            ListOp::Remove(_) | ListOp::Move(..) => false,
        };
        if keeps {
            subjects.keepers.insert(event.id);
        }
    }
    subjects
}

/// The items that are there, by writer and age.
fn items<V: Specification>(view: &View<'_, ListOp<V::Op>>, subjects: &Subjects) -> Vec<EventId> {
    let inserted = view.iter_all().filter(|event| matches!(event.op, ListOp::Insert(..)));
    let mut items: Vec<(usize, EventId)> = inserted
        .filter(|event| is_there::<V>(view, subjects, event.id))
        .map(|event| (event.writer, event.id))
        .collect();
    items.sort_unstable();
    items.into_iter().map(|(_, item)| item).collect()
}

fn is_there<V: Specification>(view: &View<'_, ListOp<V::Op>>, subjects: &Subjects, item: EventId) -> bool {
    let about = view.filter(|event| subjects.items.get(&event.id) == Some(&item));
    let removals = about.filter(|event| matches!(event.op, ListOp::Remove(_)));
    let keepers = about.filter(|event| subjects.keepers.contains(event.id));
    !keepers.unseen_by(&removals).is_empty() || !V::is_bottom(&inside::<V>(view, subjects, item))
}

/// The edits of an item that no removal of it saw.
fn inside<'a, V: Specification>(view: &View<'a, ListOp<V::Op>>, subjects: &Subjects, item: EventId) -> View<'a, V::Op> {
    let about = view.filter(|event| subjects.items.get(&event.id) == Some(&item));
    let removals = about.filter(|event| matches!(event.op, ListOp::Remove(_)));
    let edits = about.project(|op| match op {
        ListOp::Insert(_, inner) | ListOp::At(_, inner) => Some(inner),
        ListOp::Remove(_) | ListOp::Move(..) => None,
    });
    edits.unseen_by(&removals)
}

impl<V: Specification> Specification for ItemsByAge<V> {
    type Op = ListOp<V::Op>;
    type Value = Vec<V::Value>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let subjects = subjects::<V>(view);
        items::<V>(view, &subjects).into_iter().map(|item| V::value(&inside::<V>(view, &subjects, item))).collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        items::<V>(view, &subjects::<V>(view)).is_empty()
    }
}
