//! [`Merge`] for the sets and maps of the standard library.

use alloc::collections::{BTreeMap, BTreeSet, btree_map};
#[cfg(feature = "std")]
use core::hash::{BuildHasher, Hash};
#[cfg(feature = "std")]
use std::collections::{HashMap, HashSet, hash_map};

use super::Merge;

/// Implements `Merge` for a set, whose elements need the bounds in brackets, and which may have a hasher.
macro_rules! set {
    ($set:ident [$($bounds:tt)+] $(, $hasher:ident)?) => {
        /// The union of both sets. An element that you remove comes back with the next merge; an [`OrSet`](crate::OrSet) can remove.
        impl<T: $($bounds)+ $(, $hasher: BuildHasher)?> Merge for $set<T $(, $hasher)?> {
            fn merge(&mut self, rhs: Self) -> bool {
                let len_before = self.len();
                self.extend(rhs);
                self.len() > len_before
            }
        }

        impl<T: Clone + $($bounds)+ $(, $hasher: BuildHasher)?> Merge<&Self> for $set<T $(, $hasher)?> {
            fn merge(&mut self, rhs: &Self) -> bool {
                let mut grew = false;
                for element in rhs {
                    grew |= !self.contains(element) && self.insert(element.clone());
                }
                grew
            }
        }
    };
}

/// Does the same for a map. `$module` has the type of its entries.
macro_rules! map {
    ($(#[$more_docs:meta])* $module:ident, $map:ident [$($bounds:tt)+] $(, $hasher:ident)?) => {
        /// Keeps the keys of both maps, and merges the values under each. A key that you remove comes back with the next merge; a
        /// [`WholeMap`](crate::WholeMap) can remove.
        ///
        $(#[$more_docs])*
        impl<K: $($bounds)+, V: Merge $(, $hasher: BuildHasher)?> Merge for $map<K, V $(, $hasher)?> {
            fn merge(&mut self, rhs: Self) -> bool {
                let mut grew = false;
                for (key, theirs) in rhs {
                    match self.entry(key) {
                        $module::Entry::Occupied(mine) => grew |= mine.into_mut().merge(theirs),
                        $module::Entry::Vacant(missing) => {
                            missing.insert(theirs);
                            grew = true;
                        }
                    }
                }
                grew
            }
        }

        impl<K, V $(, $hasher: BuildHasher)?> Merge<&Self> for $map<K, V $(, $hasher)?>
        where
            K: Clone + $($bounds)+,
            V: Clone + for<'a> Merge<&'a V>,
        {
            fn merge(&mut self, rhs: &Self) -> bool {
                let mut grew = false;
                for (key, theirs) in rhs {
                    if let Some(mine) = self.get_mut(key) {
                        grew |= mine.merge(theirs);
                    } else {
                        self.insert(key.clone(), theirs.clone());
                        grew = true;
                    }
                }
                grew
            }
        }
    };
}

set!(BTreeSet[Ord]);
#[cfg(feature = "std")]
set!(HashSet[Eq + Hash], S);

map! {
    /// Write `Merge::merge(&mut map, other)`. The compiler warns about `map.merge(other)`, because the standard library has an
    /// unstable method with that name.
    ///
    /// ```
    /// use std::collections::BTreeMap;
    /// use crdt_core::textbook::*;
    ///
    /// let mut offsets = BTreeMap::from([("orders", Max(7)), ("users", Max(2))]);
    /// Merge::merge(&mut offsets, BTreeMap::from([("orders", Max(5)), ("mails", Max(1))]));
    /// assert_eq!(offsets, BTreeMap::from([("mails", Max(1)), ("orders", Max(7)), ("users", Max(2))]));
    /// ```
    btree_map, BTreeMap[Ord]
}
#[cfg(feature = "std")]
map!(hash_map, HashMap[Eq + Hash], S);
