//! Makes the list items of `90405b14` and earlier releases, which stored data still has, for tests of their rule.

use core::fmt;
use core::ops::{Deref, RangeBounds};

use alloc::vec::Vec;

use crate::codec::{DecodeError, Decoder, Kind};
use crate::data::shape::Shape;
use crate::state::patch::{Writing, Written};
use crate::state::store::{DotStore, Removable, store_around};
use crate::types::list::ItemEntry;
use crate::types::sequence::Name;
use crate::{Edit, List};

/// A [`List`] whose cursor inserts items that a concurrent edit brings back after their removal.
#[derive(Clone, PartialEq, Eq)]
pub struct EditWinsList<V: Removable> {
    items: List<V>,
}

impl<V: Removable> Deref for EditWinsList<V> {
    type Target = List<V>;

    fn deref(&self) -> &List<V> {
        &self.items
    }
}

/// If there is no item at an index, the edit is refused, as in a [`List`].
impl<V: Removable> Edit<'_, EditWinsList<V>> {
    /// Inserts an item before the one at `index`, or at the end if `index` is the length. Returns a cursor to fill it.
    pub fn insert(&mut self, index: usize) -> V::Cursor<'_> {
        self.items().insert_edit_wins(index);
        self.at(index)
    }

    /// Appends an item. Returns a cursor to fill it.
    pub fn push(&mut self) -> V::Cursor<'_> {
        self.insert(self.len())
    }

    /// Returns a cursor to edit the item at an index.
    pub fn at(&mut self, index: usize) -> V::Cursor<'_> {
        let name = self.items().name_at(index);
        self.item(name)
    }

    /// Removes a range of items.
    pub fn remove(&mut self, range: impl RangeBounds<usize>) {
        self.items().remove(range);
    }

    /// Moves an item. Afterwards it is at index `to`. The others keep their order.
    pub fn move_to(&mut self, from: usize, to: usize) {
        self.items().move_to(from, to);
    }

    /// Removes all items that this replica has seen.
    pub fn clear(&mut self) {
        self.remove(..);
    }

    /// Returns the number of items.
    #[must_use]
    pub fn len(&self) -> usize {
        self.view().map_or(0, |list| list.len())
    }

    /// Returns whether there are no items.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn items(&mut self) -> Edit<'_, List<V>> {
        self.inside((), |list, ()| Some(&list.items), |(), entry| entry)
    }

    fn item(&mut self, name: Name) -> V::Cursor<'_> {
        V::Cursor::from(self.inside_keeping(
            name,
            |list, name| list.named(name)?.get(&()),
            |name, entry| ItemEntry::inside(name, ((), entry)),
            |list, name| List::keep(list.map(Deref::deref), name),
        ))
    }
}

impl<V: Removable> Default for EditWinsList<V> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<V: Removable> DotStore for EditWinsList<V> {
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::List;

    fn plain_shape() -> Shape {
        List::<V>::plain_shape()
    }

    fn write_plain(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        List::<V>::write_plain(&mut edit.items(), at)
    }

    store_around!(items: List<V>);

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(List::decode_many(count, from)?.into_iter().map(|items| Self { items }).collect())
    }
}

impl<V: Removable> Removable for EditWinsList<V> {}

impl<V: Removable + fmt::Debug> fmt::Debug for EditWinsList<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}
