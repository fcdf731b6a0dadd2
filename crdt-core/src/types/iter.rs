//! Iteration, which is the same for all sets and maps.
//!
//! Each of them keeps its keys in a [`Keyed`](crate::collections::keyed::Keyed), and has a method `shown_at`. That
//! returns what a reader sees in a slot, or `None` if the slot holds only what was removed.

use core::fmt;

use crate::collections::order::SortedSlots;

/// Iterates over a set or a map in ascending order.
#[must_use = "an iterator does nothing by itself"]
pub struct Iter<'a, S> {
    pub(super) store: &'a S,
    pub(super) slots: SortedSlots<'a>,
    /// How many items are still to come. Some slots may show none.
    pub(super) left: usize,
}

impl<S> Clone for Iter<'_, S> {
    fn clone(&self) -> Self {
        Self { slots: self.slots.clone(), ..*self }
    }
}

impl<S> fmt::Debug for Iter<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Iter").field("left", &self.left).finish_non_exhaustive()
    }
}

/// Lets a set or a map be iterated, also through its state and its cursor. The last argument leads to its `Keyed`.
macro_rules! iterable {
    (<$a:lifetime, $($name:ident: $bound:ident),+> $store:ty => $item:ty, $($keyed:ident).+) => {
        impl<$($name: $bound),+> $store {
            /// Iterates in ascending order. The first call after a key or an element has come or gone sorts them. Later
            /// calls begin at once.
            #[inline]
            pub fn iter<$a>(&$a self) -> impl ExactSizeIterator<Item = $item> + DoubleEndedIterator + Clone {
                self.into_iter()
            }

            /// Iterates without sorting. Equal replicas may differ in the order, so nothing may depend on it.
            #[inline]
            pub fn iter_unordered<$a>(&$a self) -> impl Iterator<Item = $item> + Clone {
                self.$($keyed).+.slots().filter_map(|(slot, _)| self.shown_at(slot))
            }
        }

        impl<$($name: $bound),+> $crate::Edit<'_, $store> {
            /// Iterates in ascending order over what is there now.
            pub fn iter<$a>(&$a self) -> impl DoubleEndedIterator<Item = $item> + Clone {
                self.view().into_iter().flatten()
            }

            /// Returns how many keys or elements there are now.
            #[must_use]
            pub fn len(&self) -> usize {
                self.view().map_or(0, <$store>::len)
            }

            /// Returns whether it is empty now.
            #[must_use]
            pub fn is_empty(&self) -> bool {
                self.len() == 0
            }
        }

        impl<$a, $($name: $bound),+> IntoIterator for &$a $store {
            type Item = $item;
            type IntoIter = $crate::types::iter::Iter<$a, $store>;

            #[inline]
            fn into_iter(self) -> Self::IntoIter {
                $crate::types::iter::Iter { store: self, slots: self.$($keyed).+.sorted_slots(), left: self.len() }
            }
        }

        impl<$a, $($name: $bound),+> IntoIterator for &$a $crate::Causal<$store> {
            type Item = $item;
            type IntoIter = $crate::types::iter::Iter<$a, $store>;

            #[inline]
            fn into_iter(self) -> Self::IntoIter {
                (&self.held.store).into_iter()
            }
        }

        impl<$a, $($name: $bound),+> Iterator for $crate::types::iter::Iter<$a, $store> {
            type Item = $item;

            #[inline]
            fn next(&mut self) -> Option<$item> {
                loop {
                    if let Some(item) = self.store.shown_at(self.slots.next()?) {
                        self.left -= 1;
                        return Some(item);
                    }
                }
            }

            #[inline]
            fn size_hint(&self) -> (usize, Option<usize>) {
                (self.left, Some(self.left))
            }
        }

        impl<$($name: $bound),+> DoubleEndedIterator for $crate::types::iter::Iter<'_, $store> {
            fn next_back(&mut self) -> Option<Self::Item> {
                loop {
                    if let Some(item) = self.store.shown_at(self.slots.next_back()?) {
                        self.left -= 1;
                        return Some(item);
                    }
                }
            }
        }

        impl<$($name: $bound),+> ExactSizeIterator for $crate::types::iter::Iter<'_, $store> {}
    };
}

/// Like [`iterable`], for a map. It also gets `keys` and `values`.
macro_rules! iterable_map {
    (<$a:lifetime, $($name:ident: $bound:ident),+> $store:ty => ($key:ty, $value:ty), $($keyed:ident).+) => {
        $crate::types::iter::iterable!(<$a, $($name: $bound),+> $store => (&$a $key, $value), $($keyed).+);

        impl<$($name: $bound),+> $store {
            /// Iterates over the keys in ascending order.
            pub fn keys(&self) -> impl ExactSizeIterator<Item = &$key> + DoubleEndedIterator + Clone {
                self.iter().map(|(key, _)| key)
            }

            /// Iterates over the values in the order of their keys.
            pub fn values<$a>(&$a self) -> impl ExactSizeIterator<Item = $value> + DoubleEndedIterator + Clone {
                self.iter().map(|(_, value)| value)
            }
        }

        impl<$($name: $bound),+> $crate::Edit<'_, $store> {
            /// Iterates in ascending order over the keys that are there now.
            pub fn keys(&self) -> impl DoubleEndedIterator<Item = &$key> + Clone {
                self.iter().map(|(key, _)| key)
            }

            /// Iterates over the current values in the order of their keys.
            pub fn values<$a>(&$a self) -> impl DoubleEndedIterator<Item = $value> + Clone {
                self.iter().map(|(_, value)| value)
            }

            /// Returns whether the key is there now.
            #[must_use]
            pub fn contains_key<Q>(&self, key: &Q) -> bool
            where
                $key: core::borrow::Borrow<Q>,
                Q: Eq + core::hash::Hash + ?Sized,
            {
                self.view().is_some_and(|map| map.contains_key(key))
            }
        }
    };
}

pub(crate) use {iterable, iterable_map};
