//! Tuples: short arrays of numbers, such as points and colours, which are written as one value.
//!
//! A tuple is stored as any other array, so its items can still be set, inserted and removed one by one. Two rules keep
//! concurrent writes of whole tuples from blending:
//!
//! - A write sets all numbers, with one timestamp. So the same writer wins in each item.
//! - In `Json`, where concurrently created arrays merge, the items of a new tuple have *fixed ids*, which follow from
//!   its length and their indexes. So two tuples of one length have the same items, and the first rule decides. Of
//!   tuples with different lengths, a reader sees the longest.
//!
//! ```text
//! Ann creates [1, 2]  ∥  Bob creates [3, 4] later  ∥  Cy creates [5]
//!
//! item (2, 0):  1, 3     shows 3
//! item (2, 1):  2, 4     shows 4
//! item (1, 0):  5        hidden
//! ```
//!
//! The ids are part of the format. An array whose items have other ids shows all of them. A release that knows no tuples
//! shows the same numbers, but also those of the shorter tuples.

use alloc::vec::Vec;

use super::shown::{Container, parts};
use crate::clock::dot::Dot;
use crate::data::matching::TUPLE_MAX;
use crate::data::snapshot::Snapshot;
use crate::types::list::Rule;
use crate::types::record::{DocumentList, Slot};
use crate::types::sequence::Name;
use crate::{LwwRegister, ReplicaId, Value};

/// Stands for the writer in the fixed ids.
const TUPLER: ReplicaId = ReplicaId::from_u128(u128::MAX - 2);

/// The counters that each length has to itself.
const STRIDE: usize = 16;
const _: () = assert!(TUPLE_MAX <= STRIDE);

/// Returns the numbers of some data, if it is a tuple.
pub(crate) fn numbers_of(data: &Snapshot) -> Option<Vec<Value>> {
    let Snapshot::List(items, _) = data else { return None };
    if !(1..=TUPLE_MAX).contains(&items.len()) {
        return None;
    }

    let number = |item: &Snapshot| match item {
        Snapshot::Scalar(number @ (Value::Int(_) | Value::Float(_))) => Some(number.clone()),
        _ => None,
    };
    items.iter().map(number).collect()
}

fn fixed_id(len: usize, index: usize) -> Dot {
    Dot::known(TUPLER, (len * STRIDE + index) as u64)
}

/// Returns the name that an item of a new tuple has in the list of its array.
pub(crate) fn fixed_name(len: usize, index: usize) -> Name {
    Name::new(&Rule::Whole.branch(fixed_id(len, 0)), fixed_id(len, index))
}

/// Returns the length of the tuple that an item was created with, or `None` if its id is not fixed.
pub(crate) fn tuple_len(id: Dot) -> Option<usize> {
    (id.replica() == TUPLER).then(|| id.counter() as usize / STRIDE)
}

/// Returns the items of a list that tuples of these lengths were created with.
pub(super) fn items_of_tuples(list: &DocumentList, lengths: core::ops::Range<usize>) -> Vec<Dot> {
    let mut ids = Vec::new();
    for len in lengths {
        ids.extend((0..len).map(|index| fixed_id(len, index)).filter(|id| list.data_of(*id).is_some()));
    }
    ids
}

/// Returns the length of the longest tuple at a place, which hides the shorter ones. It is 0 unless the place has
/// concurrent writes, as only those can have created two tuples.
pub(super) fn longest_tuple(slot: Slot<'_, '_>) -> usize {
    let Some(list) = slot.list() else { return 0 };
    if slot.register().is_none_or(|register| register.only_write().is_some()) {
        return 0;
    }
    items_of_tuples(list, 1..TUPLE_MAX + 1).pop().and_then(tuple_len).unwrap_or(0)
}

impl Container<'_> {
    /// Returns whether an item is hidden by a longer tuple.
    pub(super) fn is_outdone(self, id: Dot) -> bool {
        tuple_len(id).is_some_and(|len| len < self.longest_tuple)
    }

    /// Returns all items that a longer tuple hides.
    pub(super) fn outdone_items(self) -> Vec<Dot> {
        self.list.map_or_default(|list| items_of_tuples(list, 1..self.longest_tuple))
    }
}

/// If the write `dot` is one number of a tuple that has lost in all its items, returns the writes that have won there.
/// `slot` is the place of the array, and `tag` the winning write of its register, which an array inside a packed one lacks.
pub(super) fn winners_over_tuple(slot: Slot<'_, '_>, tag: Option<&Value>, dot: Dot) -> Option<Vec<Dot>> {
    let registers = registers_of_items(slot, tag)?;
    let (_, (stamp, _)) = registers.iter().find_map(|register| register.writes().find(|(write, _)| *write == dot))?;

    let is_of_tuple = |(write, (time, value)): (Dot, (_, &Value))| {
        (write.replica(), time) == (dot.replica(), stamp) && matches!(value, Value::Int(_) | Value::Float(_))
    };
    let mut winners = Vec::new();
    for register in registers {
        let winner = register.winner()?;
        if is_of_tuple(winner) || !register.writes().any(is_of_tuple) {
            return None;
        }
        winners.push(winner.0);
    }
    Some(winners)
}

/// Returns the register of each item of a short array, if all have concurrent writes.
fn registers_of_items<'j>(slot: Slot<'j, '_>, tag: Option<&Value>) -> Option<Vec<&'j LwwRegister<Value>>> {
    let contested = |item: Slot<'j, '_>| item.register().filter(|register| register.only_write().is_none());
    let (id, tag) = tag.map(parts).unzip();
    let home = id.flatten().map_or(slot, |id| Slot::under(slot.map(), id));

    let packed_len = match tag {
        Some(Value::List(packed)) => packed.len(),
        Some(_) => return None,
        None => home.map()?.len(),
    };
    if packed_len > TUPLE_MAX {
        return None;
    }
    if packed_len > 0 {
        return (0..packed_len).map(|index| contested(Slot::under(home.map(), &index.into()))).collect();
    }

    let list = home.list().filter(|list| list.len() <= TUPLE_MAX)?;
    list.data().map(|item| contested(Slot::Item(item))).collect()
}
