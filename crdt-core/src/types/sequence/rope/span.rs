//! A run of elements in the rope.

use crate::types::sequence::order::{Point, ROOT};

/// Elements that stand beside each other and have consecutive numbers in one branch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Span {
    pub(crate) branch: u32,
    pub(crate) index: u32,
    pub(crate) len: u32,
    /// 0 for elements that a reader sees. For removed ones, the generation of their grave, counted from the youngest.
    pub(crate) age: u8,
    /// The branch that has their dots, if an undo has put them back. Otherwise the root.
    pub(crate) restored: u32,
}

impl Span {
    /// Elements that a reader sees, from this one on.
    pub(crate) fn new(Point { branch, index }: Point, len: u32) -> Self {
        Self { branch, index, len, age: 0, restored: ROOT }
    }

    /// The branch that has their dots.
    pub(crate) fn owner(&self) -> u32 {
        if self.restored == ROOT { self.branch } else { self.restored }
    }

    /// Whether the elements were removed. Then only their place is left.
    pub(crate) fn is_dead(&self) -> bool {
        self.age > 0
    }

    pub(crate) fn first(&self) -> Point {
        Point { branch: self.branch, index: self.index }
    }

    /// How many elements a reader sees.
    #[inline]
    pub(super) fn shown(&self) -> usize {
        if self.is_dead() { 0 } else { self.len as usize }
    }

    #[inline]
    pub(crate) fn goes_on_in(&self, after: &Self) -> bool {
        (self.branch, self.age, self.restored) == (after.branch, after.age, after.restored)
            && self.index + self.len == after.index
    }

    /// What is left of it without its first elements.
    pub(crate) fn skip(&self, elements: u32) -> Self {
        Self { index: self.index + elements, len: self.len - elements, ..*self }
    }

    pub(crate) fn take(&self, elements: u32) -> Self {
        Self { len: elements, ..*self }
    }
}
