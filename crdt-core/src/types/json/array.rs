//! The order of an array.
//!
//! A packed array has its numbers in its tag, and no entry for each; see `shown.rs`. Its items have fixed names in its
//! list, whether or not an entry keeps them there. So other items can be put between them, and they can be moved. Under
//! the index of each, the array's map has its later value, or a flag once it is removed.
//!
//! An *ordinary* item has an entry in the list, and holds its own value.

use alloc::vec::Vec;

use super::shown::{Container, Shown};
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::types::Anchor;
use crate::types::list::Rule;
use crate::types::record::{DocumentItem, Slot};
use crate::types::sequence::Name;
use crate::{ReplicaId, Value};

/// Stands for the writer in the ids of packed items.
const PACKER: ReplicaId = ReplicaId::from_u128(u128::MAX);

/// The most numbers and arrays in one tag. Replaced numbers stay there, and finding an index looks at each item.
pub(crate) const PACKED_MAX: usize = 1024;

/// The id of the item that a packed array had at an index when it was written.
#[must_use]
pub fn packed_id(index: usize) -> Dot {
    Dot::known(PACKER, index as u64 + 1)
}

/// Returns the original index of a packed item, or `None` if the id is that of an ordinary item.
pub(crate) fn packed_index(id: Dot) -> Option<usize> {
    (id.replica() == PACKER).then(|| id.counter() as usize - 1)
}

/// Returns the fixed name that a packed item has in the array's list.
pub(super) fn packed_name(id: Dot) -> Name {
    Name::new(&Rule::Whole.branch(packed_id(0)), id)
}

/// A difference between an array and its list, at an index of the list. With an id, that packed item is not in the
/// list, and stands before the index. With `None`, the list has an item there that a reader skips: a removed
/// packed one, or one of a tuple that a longer one hides.
type Exception = (usize, Option<Dot>);

impl<'j> Container<'j> {
    /// Returns what shows of the packed item with this original index, or `None` if it was removed.
    pub(super) fn packed_item(self, index: usize) -> Option<Shown<'j>> {
        let key = Value::from(index);
        let packed = self.packed.get(index)?;
        let slot = Slot::under(self.map, &key);

        // A later write under the index replaces the packed number, and a flag there means that the item was removed.
        if slot.get(Kind::EwFlag).is_some() {
            return None;
        }
        self.value(slot, Some(packed))
    }

    /// Returns what shows of an ordinary item. It is null if somebody removed its value before the item itself had
    /// reached them.
    pub(super) fn listed_item(self, item: &'j DocumentItem) -> Shown<'j> {
        self.value(Slot::Item(item), None).unwrap_or(Shown::Scalar(&Value::Null))
    }

    /// Lists the differences between the array and its list, by index. At one index, packed items come before a skipped
    /// one.
    fn exceptions(self) -> Vec<Exception> {
        let mut all = Vec::<Exception>::new();
        let mut add = |new: Exception| {
            all.insert(all.partition_point(|old| (old.0, old.1.is_none()) <= (new.0, new.1.is_none())), new);
        };
        for index in 0..self.packed.len() {
            let id = packed_id(index);
            match (self.list.and_then(|list| list.position(id)), self.packed_item(index)) {
                (None, Some(_)) => {
                    add((self.list.map_or(0, |list| list.resolve(&Anchor::before(&packed_name(id)))), Some(id)))
                }
                (Some(at), None) => add((at, None)),
                _ => {}
            }
        }
        for id in self.outdone_items() {
            if let Some(at) = self.list.and_then(|list| list.position(id)) {
                add((at, None));
            }
        }
        all
    }

    /// Returns the ids and values of all items that a reader sees, in order.
    pub(crate) fn items(self) -> Vec<(Dot, Shown<'j>)> {
        let mut items = Vec::new();
        // Adds a packed item by its original index, or an ordinary one from its data in the list.
        let mut add = |id: Dot, item: Option<&'j DocumentItem>| {
            let shown = match packed_index(id) {
                Some(index) => self.packed_item(index),
                None if self.is_outdone(id) => None,
                None => item.map(|item| self.listed_item(item)),
            };
            if let Some(shown) = shown {
                items.push((id, shown));
            }
        };

        let Some(list) = self.list else {
            for index in 0..self.packed.len() {
                add(packed_id(index), None);
            }
            return items;
        };

        // Copy the listed items up to each exception, and then add its packed item. A last exception takes the rest.
        // `add` skips the items that no reader sees.
        let mut listed = list.ids().zip(list.data());
        let mut done = 0;
        for (at, packed) in self.exceptions().into_iter().chain([(list.len(), None)]) {
            for (id, item) in listed.by_ref().take(at - done) {
                add(id, Some(item));
            }
            done = at;
            if let Some(id) = packed {
                add(id, None);
            }
        }
        items
    }

    pub(crate) fn len(self) -> usize {
        let listed = self.list.map_or(0, |list| list.len());
        self.exceptions().iter().fold(listed, |len, (_, packed)| if packed.is_some() { len + 1 } else { len - 1 })
    }

    /// Returns the id of the item at an index of the array. Each exception before it shifts its index in the list by
    /// one.
    pub(crate) fn id(self, mut index: usize) -> Option<Dot> {
        for (at, packed) in self.exceptions() {
            match packed {
                _ if index < at => break,
                Some(id) if index == at => return Some(id),
                Some(_) => index -= 1,
                None => index = index.checked_add(1)?,
            }
        }
        self.list?.id(index)
    }

    /// Returns the index of an item in the array, or `None` if no reader sees it.
    pub(crate) fn position(self, id: Dot) -> Option<usize> {
        let list_index = self.list.and_then(|list| list.position(id));

        // Start from the index in the list. Each unlisted packed item before it adds one, and each removed one that is
        // still listed subtracts one. An unlisted item is itself among the exceptions.
        let mut shift = 0;
        for (at, packed) in self.exceptions().into_iter().take_while(|(at, _)| list_index.is_none_or(|own| *at <= own))
        {
            match packed {
                Some(packed) if packed == id => return at.checked_add_signed(shift),
                Some(_) => shift += 1,
                // The item itself is in the list, and skipped.
                None if list_index == Some(at) => return None,
                None => shift -= 1,
            }
        }
        list_index?.checked_add_signed(shift)
    }
}
