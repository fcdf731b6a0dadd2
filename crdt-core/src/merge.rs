//! The [`Merge`] trait, and the plain lattices.

mod collections;

/// Merges another value into this one.
///
/// Merging is idempotent, commutative and associative. Values may be merged in any order, in any grouping and more than
/// once, and the result is the same. So replicas that have seen the same edits agree (Shapiro et al., *Conflict-free
/// Replicated Data Types*, 2011). Merging valid values cannot fail.
///
/// A struct whose fields merge takes `#[derive(Merge)]` (feature `derive`).
///
/// The module `laws` (feature `laws`) tests these properties for any type. To store and sync a type of your own, make it a
/// field with `Merged` (feature `serde`).
///
/// ```
/// use crdt_core::lattice::Max;
/// use crdt_core::Merge;
///
/// let mut highest = (Max(3), Max("a"));
/// assert!(highest.merge((Max(5), Max("A"))));
/// assert!(!highest.merge((Max(4), Max("a"))));                   // nothing new
/// assert_eq!(highest, (Max(5), Max("a")));
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Rhs}` cannot be merged into `{Self}`",
    label = "cannot be merged",
    note = "only values of one type merge: a state with states and deltas of that type, by value or by reference",
    note = "a type of your own, as in a `Merged`, needs `impl Merge` with `fn merge(&mut self, other: Self) -> bool`, or `#[derive(Merge)]` (feature `derive`) if all its fields merge",
    note = "a plain value has no rule for conflicts: put it into a `Max`, a `Min` or an `LwwRegister`"
)]
pub trait Merge<Rhs = Self> {
    /// Merges `rhs` into `self`. Returns true if and only if `self` grew, that is, if `rhs` contained something new.
    fn merge(&mut self, rhs: Rhs) -> bool;
}

/// The largest value written so far.
///
/// | concurrent | result |
/// |---|---|
/// | 3 ∥ 5 | 5 |
///
/// ```
/// use crdt_core::lattice::{Max, Min};
/// use crdt_core::Merge;
///
/// // Two gateways record when they first and last heard from a sensor.
/// let mut north = (Min(100), Max(180));
/// let mut south = (Min(120), Max(200));
/// north.merge(&south);
/// south.merge(&north);
/// assert_eq!(north, (Min(100), Max(200)));
/// assert_eq!(north, south);
/// ```
///
/// **Cost.** A merge is one comparison. Stored and sent: the value.
///
/// **Source.** Every total order is a lattice (Shapiro et al. 2011). `Max` is a plain lattice: it has no replicas and
/// no dots. So a value cannot be taken back, and `Max` cannot be edited inside a [`Causal`](crate::Causal).
///
/// **Choose** [`LwwRegister`](crate::LwwRegister) if a later, smaller value should replace a larger one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Max<T>(pub T);

/// The smallest value written so far: after the concurrent writes 3 and 5 it is 3. In all else it is like [`Max`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Min<T>(pub T);

impl<T: Ord> Merge for Max<T> {
    fn merge(&mut self, rhs: Self) -> bool {
        let grew = rhs.0 > self.0;
        if grew {
            *self = rhs;
        }
        grew
    }
}

impl<T: Ord + Clone> Merge<&Max<T>> for Max<T> {
    fn merge(&mut self, rhs: &Self) -> bool {
        rhs.0 > self.0 && self.merge(rhs.clone())
    }
}

impl<T: Ord> Merge for Min<T> {
    fn merge(&mut self, rhs: Self) -> bool {
        let grew = rhs.0 < self.0;
        if grew {
            *self = rhs;
        }
        grew
    }
}

impl<T: Ord + Clone> Merge<&Min<T>> for Min<T> {
    fn merge(&mut self, rhs: &Self) -> bool {
        rhs.0 < self.0 && self.merge(rhs.clone())
    }
}

/// `None` is the smallest value: merging `None` changes nothing, and merging `Some(x)` into `None` gives `Some(x)`.
impl<T: Merge> Merge for Option<T> {
    fn merge(&mut self, rhs: Self) -> bool {
        match (self.as_mut(), rhs) {
            (_, None) => false,
            (Some(mine), Some(theirs)) => mine.merge(theirs),
            (None, theirs) => {
                *self = theirs;
                true
            }
        }
    }
}

impl<T: Clone + for<'a> Merge<&'a T>> Merge<&Option<T>> for Option<T> {
    fn merge(&mut self, rhs: &Self) -> bool {
        match (self.as_mut(), rhs) {
            (_, None) => false,
            (Some(mine), Some(theirs)) => mine.merge(theirs),
            (None, theirs) => {
                self.clone_from(theirs);
                true
            }
        }
    }
}

macro_rules! tuples {
    ($($name:ident $at:tt),+) => {
        /// Merges the tuples part by part.
        impl<$($name: Merge),+> Merge for ($($name,)+) {
            fn merge(&mut self, rhs: Self) -> bool {
                $(self.$at.merge(rhs.$at))|+
            }
        }

        impl<$($name: for<'a> Merge<&'a $name>),+> Merge<&($($name,)+)> for ($($name,)+) {
            fn merge(&mut self, rhs: &Self) -> bool {
                $(self.$at.merge(&rhs.$at))|+
            }
        }
    };
}

tuples!(A 0);
tuples!(A 0, B 1);
tuples!(A 0, B 1, C 2);
tuples!(A 0, B 1, C 2, D 3);
tuples!(A 0, B 1, C 2, D 3, E 4);
tuples!(A 0, B 1, C 2, D 3, E 4, F 5);
