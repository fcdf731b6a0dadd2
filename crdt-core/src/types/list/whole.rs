//! Lists whose items are there whole, or not at all.

use core::fmt;
use core::ops::{Deref, RangeBounds};

use alloc::vec::Vec;

use super::{ItemEntry, List, Rule};
use crate::codec::{DecodeError, Decoder, Kind};
use crate::state::store::store_around;
use crate::types::sequence::Name;
use crate::{DotStore, Edit, Removable};

/// A remove-wins [`List`]: removing an item wins over a concurrent edit of it, so no partial item is left behind.
///
/// | concurrent | result |
/// |---|---|
/// | edit an item ∥ remove it | it is gone |
/// | edit an item ∥ undo its insertion | it is gone |
/// | edit an item ∥ remove it and undo that | it is back, whole. It has the edit, unless a writer has dropped that meanwhile |
/// | all else | as in a [`List`] |
///
/// ```
/// use crdt_core::{Causal, EwFlag, Merge, ReplicaId, Text, WholeList, Writer};
///
/// crdt_core::fields! { pub struct Card { title: Text, done: EwFlag } }
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<WholeList<Card>>::new();
/// let _ = a.edit(&mut alice, |cards| cards.push().title().push("Call home"));
/// let mut b = a.clone();
///
/// let (removal, ()) = a.edit(&mut alice, |cards| cards.remove(0..1));
/// let (tick, ()) = b.edit(&mut bob, |cards| cards.at(0).done().enable());
/// a.merge(tick);
/// b.merge(removal);
/// assert!(a.is_empty() && b.is_empty());      // a `List` would have a card without a title
/// ```
///
/// You read it like a [`List`]. A field can change from `List` to `WholeList` once all programs that edit it have a
/// release with this type. Existing items keep the old rule, and only new ones are remove-wins.
///
/// **Cost.** That of a [`List`], with no tombstones. Edits that a removal had not seen stay stored until a replica next inserts,
/// moves or removes an item.
///
/// **Limit.** If you use [undo](crate::History), merge deltas in causal order, as crdt-sync does. A replica that
/// receives an edit of a restored item before the undo treats the item as removed, and may drop that edit.
///
/// **Source.** That of [`List`]. An insertion that was seen and is not live says that its item was removed.
///
/// **Choose** [`List`] if no edit may be lost to a removal.
#[derive(Clone, PartialEq, Eq)]
pub struct WholeList<V: Removable> {
    items: List<V>,
}

impl<V: Removable> Deref for WholeList<V> {
    type Target = List<V>;

    fn deref(&self) -> &List<V> {
        &self.items
    }
}

/// If there is no item at an index, the edit is refused, as in a [`List`].
impl<V: Removable> Edit<'_, WholeList<V>> {
    /// Inserts an item before the one at `index`, or at the end if `index` is the length. Returns a cursor to fill it.
    pub fn insert(&mut self, index: usize) -> V::Cursor<'_> {
        let name = self.items().insert_item(index, Rule::Whole);
        self.item(name)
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

    fn items(&mut self) -> Edit<'_, List<V>> {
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

impl<V: Removable> Default for WholeList<V> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<V: Removable> DotStore for WholeList<V> {
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::List;

    crate::types::apply::plain_methods!();

    store_around!(items: List<V>);

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(List::decode_many(count, from)?.into_iter().map(|items| Self { items }).collect())
    }
}

impl<V: Removable> Removable for WholeList<V> {}

impl<V: Removable + fmt::Debug> fmt::Debug for WholeList<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}
