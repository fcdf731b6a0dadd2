//! A [`WholeMap`](crate::WholeMap) whose types are known only at run time.

use alloc::boxed::Box;

use super::{DocumentItem, DocumentList, DocumentMap, Node, NodeEntry};
use crate::codec::Kind;
use crate::state::marks::KeyMark;
use crate::state::patch::Written;
use crate::state::rows::{Rows, Times};
use crate::types::list::ItemEntry;
use crate::types::map::marked::MarkedKeys as _;
use crate::types::sequence::Name;
use crate::{Edit, Value};

impl Node {
    /// If this is what a [`WholeMap`](crate::WholeMap) stores under a key, returns the value that a reader sees:
    /// `Some(None)` if the key was removed.
    #[must_use]
    pub fn as_whole(&self) -> Option<Option<&DocumentItem>> {
        let values = self.list()?;
        let value = values.value();
        (value.is_some() || values.has_remains_of_values()).then_some(value)
    }
}

impl DocumentMap {
    /// Returns the value under a key of a [`WholeMap`](crate::WholeMap).
    #[must_use]
    pub fn whole(&self, key: impl Into<Value>) -> Option<&DocumentItem> {
        self.values_of(&key.into())?.value()
    }

    /// Returns the concurrent values under a key. A whole map heeds no marks.
    fn values_of(&self, key: &Value) -> Option<&DocumentList> {
        self.stored(key, Kind::List)?.list().map(AsRef::as_ref)
    }
}

/// The edits of a [`WholeMap`](crate::WholeMap).
impl Edit<'_, DocumentMap> {
    /// Puts a new, empty value under a key, in place of the one that is there. Returns a cursor to fill it.
    pub fn insert_whole(&mut self, key: impl Into<Value>) -> Edit<'_, DocumentItem> {
        let key = key.into();
        self.sweep(DocumentMap::add_remains);
        let name = self.values(key.clone()).replace_value();
        self.value(key, name)
    }

    /// Inserts the keys and values of some rows. The keys must hold nothing. Like any edit of the map, it first removes
    /// the hidden edits of removed values.
    pub(crate) fn insert_whole_rows(&mut self, rows: &Rows, times: Times) -> Written {
        self.sweep(DocumentMap::add_remains);
        self.add_keys(rows, times)
    }

    /// Returns a cursor to edit the value under a key, or `None` if the key is missing.
    pub fn whole(&mut self, key: impl Into<Value>) -> Option<Edit<'_, DocumentItem>> {
        let key = key.into();
        let name = self.view()?.values_of(&key)?.name_of_value()?;
        Some(self.value(key, name))
    }

    /// Removes a key. Returns whether it was there.
    pub fn remove_whole(&mut self, key: impl Into<Value>) -> bool {
        let key = key.into();
        let is_there = self.view().is_some_and(|map| map.whole(key.clone()).is_some());
        if is_there {
            self.sweep(DocumentMap::add_remains);
            self.values(key.clone()).remove(..);

            // A program that reads this as a map of lists has marked the key.
            for mark in [KeyMark::created(Kind::List), KeyMark::edited(Kind::List)] {
                let dots = mark.dots_in(self.view().and_then(|map| map.marks_of(&key)));
                for dot in dots.iter() {
                    self.retire_here(dot);
                }
            }
        }
        is_there
    }

    /// Returns a cursor for the concurrent values under a key. Unlike that of an ordinary list, it writes no mark.
    pub(crate) fn values(&mut self, key: Value) -> Edit<'_, DocumentList> {
        self.inside(key, DocumentMap::values_of, |key, entry| (key.clone(), NodeEntry::List(Box::new(entry))))
    }

    fn value(&mut self, key: Value, name: Name) -> Edit<'_, DocumentItem> {
        self.inside(
            (key, name),
            |map, (key, name)| map.values_of(key)?.named(name),
            |(key, name), entry| (key.clone(), NodeEntry::List(Box::new(ItemEntry::inside(name, entry)))),
        )
    }
}
