//! Lists whose items are data types.
//!
//! ```text
//! entry.rs   what is written of an item
//! items.rs   the items, each where it belongs
//! ids.rs     finds them by their ids
//! rows.rs    adds new ones from rows
//! moves.rs   where items were moved to
//! rule.rs    whether an edit brings a removed item back
//! visibility.rs   what a list hides
//! edit.rs    the cursor
//! store.rs   adds and removes entries
//! bytes.rs   the bytes
//! ```

use crate::Edit;
use crate::state::store::Removable;
use crate::types::map::BareMap;
use crate::types::sequence::Name;

mod aside;
mod bytes;
mod edit;
mod entry;
mod ids;
mod items;
mod moves;
mod rows;
mod rule;
mod store;
#[cfg(test)]
mod tests;
mod visibility;

pub(crate) use entry::ItemEntry;
pub use items::Items;
pub(crate) use rule::{Remains, Rule};

/// A list whose items are data types, such as structs, texts or other lists, and can be moved.
///
/// Items stay in the order in which they were put. What one replica inserts at a place stays together. An item is there
/// from its insertion to its removal, even if nothing is in it. A removal wins over a concurrent edit of the item, which
/// is then hidden, and reported as a [conflict](crate::conflicts::Conflict).
///
/// | concurrent | result |
/// |---|---|
/// | insert a, b ∥ insert x, y at one place | a, b, x, y or x, y, a, b, the same everywhere |
/// | edit an item ∥ edit the same item | the item's own rules |
/// | edit an item ∥ remove it, or undo its insertion | it is gone |
/// | edit an item ∥ remove it and undo that | it is back, whole. It has the edit, unless a writer has dropped that meanwhile |
/// | remove an item ∥ remove it | it is gone |
/// | move an item ∥ move it elsewhere | it is in one of the two places, the same everywhere |
/// | move an item ∥ edit it | both |
/// | move an item ∥ remove it | it is gone |
/// | move an item ∥ remove the outer item that this list is in | the outer item is gone |
/// | move an item ∥ remove the key that this list is under | the key stays, with a list without items |
/// | move several items ∥ insert between them | the new item stays where it was inserted |
///
/// ```
/// use crdt_core::{Causal, List, Merge, MvRegister, ReplicaId, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<List<MvRegister<String>>>::new();
/// let (delta, ()) = a.edit(&mut alice, |todo| {
///     todo.push().write("water the plants");
///     todo.push().write("feed the cat");
///     todo.push().write("call home");
/// });
/// let mut b = Causal::<List<MvRegister<String>>>::new();
/// b.merge(delta);
///
/// let (first, ()) = a.edit(&mut alice, |todo| todo.move_to(2, 0));        // "call home" comes first
/// let (edit, _) = b.edit(&mut bob, |todo| todo.at(2).write("call mum"));
/// a.merge(edit);
/// b.merge(first);
/// let items: Vec<_> = a.iter().flat_map(|item| item.unwrap().values()).collect();
/// assert_eq!(items, ["call mum", "water the plants", "feed the cat"]);
/// assert_eq!(a, b);
/// ```
///
/// **Cost.** Reaching an item by its index or by its id takes O(log n). Stored: the item, and 300 to 400 bytes. Encoded:
/// the item, and five bytes; if it was moved, about eight more. There are no tombstones. Edits that a removal had not seen
/// stay stored until a replica next inserts, moves or removes an item.
///
/// **Limits.** If you use [undo](crate::undo::History), merge deltas in causal order, as crdt-sync does. A replica that
/// receives an edit of a restored item before the undo treats the item as removed, and may drop that edit.
///
/// An item that a `List` of release `90405b14` or earlier has inserted keeps its rule: an edit that its removal had not
/// seen brings it back, with that edit alone.
///
/// **Source.** That of [`Text`](crate::Text) for the order. An insertion that was seen and is not live says that its item
/// was removed. The place of a moved item is a register of its own, as in Kleppmann, *Moving Elements in List CRDTs*,
/// 2020. Here a later move replaces those that its writer has seen, so no clock is needed.
///
/// **Choose** [`Text`](crate::Text) for characters, and [`OrMap`](crate::OrMap) if items have names and no order.
pub type List<V> = Items<BareMap<(), V>>;

/// A second name of [`List`].
pub type WholeList<V> = List<V>;

impl<V: Removable> List<V> {
    /// Returns the item at an index. It is None if there is no such item, and `Some(None)` if nothing is in it.
    #[must_use]
    pub fn get(&self, index: usize) -> Option<Option<&V>> {
        self.data_at(index).map(|data| data.get(&()))
    }

    /// Iterates over the items in order. An item is None if nothing is in it.
    pub fn iter(&self) -> impl Iterator<Item = Option<&V>> {
        self.data().map(|data| data.get(&()))
    }
}

/// If there is no item at an index, the edit is refused: [`try_edit`](crate::Causal::try_edit) undoes the whole edit and
/// returns [`EditError::OutOfBounds`](crate::EditError::OutOfBounds), and [`edit`](crate::Causal::edit) panics.
impl<V: Removable> Edit<'_, List<V>> {
    /// Inserts an item before the one at `index`, or at the end if `index` is the length. Returns a cursor to fill it.
    pub fn insert(&mut self, index: usize) -> V::Cursor<'_> {
        let name = self.insert_item(index);
        self.item(name)
    }

    /// Appends an item. Returns a cursor to fill it.
    pub fn push(&mut self) -> V::Cursor<'_> {
        let len = self.len();
        self.insert(len)
    }

    /// Returns a cursor to edit the item at an index.
    pub fn at(&mut self, index: usize) -> V::Cursor<'_> {
        let name = self.name_at(index);
        self.item(name)
    }

    fn item(&mut self, name: Name) -> V::Cursor<'_> {
        V::Cursor::from(self.in_item(
            name,
            |list, name| list.named(name)?.get(&()),
            |name, entry| ItemEntry::inside(name, ((), entry)),
        ))
    }
}
