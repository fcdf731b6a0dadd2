//! Branches: what the tree behind a sequence is made of.

use core::cmp::Ordering;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::iter::successors;

use alloc::sync::Arc;

use crate::clock::dot::Dot;

/// The side of an element on which a branch hangs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Side {
    Left,
    Right,
    /// The branch holds text that an undo has put back. Its elements stand at the very places of that element and the ones
    /// that follow; see `restored.rs`. Nothing hangs on such a branch.
    Same,
}

/// Where a branch hangs on the one above it. Branches at one place stand in the order of their hooks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Hook {
    /// The element that it hangs at, by its number in the branch above. It need not be there any more.
    pub(crate) index: u32,
    pub(crate) side: Side,
    /// Orders branches on the same side of the same element, before their heads do. It is 0 unless the writer had to
    /// avoid a deeper place; see [`STEP`].
    pub(crate) rank: i64,
}

/// Ranks of neighbours that were made one after the other are a whole step apart. So between any two of them there is
/// room to halve the distance 40 times.
pub(crate) const STEP: i64 = 1 << 40;

/// A branch that hangs at this number stands behind all that the branch above will ever hold. No writer gets so far.
pub(crate) const END: u32 = u32::MAX - 1;

impl Hook {
    /// How the whole branch stands to an element of the branch above.
    pub(crate) fn compare_to(&self, index: u32) -> Ordering {
        let beside = if self.side == Side::Left { Ordering::Less } else { Ordering::Greater };
        self.index.cmp(&index).then(beside)
    }

    /// How many elements of the branch above stand before this one, if they are numbered without a gap.
    pub(crate) fn after(&self) -> u32 {
        self.index + u32::from(self.side == Side::Right)
    }
}

/// Elements that one replica wrote one after the other, named with everything above them (a *bunch* in Weidner,
/// Kleppmann, *The Art of the Fugue*, 2023).
///
/// An element is named by its branch and its number there, which is the distance of its dot from the first one. So it
/// can be placed in a sequence without knowing any other element, and it stands there for ever.
///
/// Branches share what is above them, so that a copy costs nothing.
#[derive(Clone)]
pub(crate) struct Branch(Arc<Node>);

struct Node {
    above: Option<Branch>,
    hook: Hook,
    head: Dot,
    depth: u32,
    /// The index at which the topmost branch of this path hangs at the root.
    root: u32,
}

impl Branch {
    /// Makes a branch whose first element has the dot `head`, and which hangs on `above` at `hook`. Without a branch
    /// above, it hangs at the root.
    pub(crate) fn new(above: Option<&Self>, hook: Hook, head: Dot) -> Self {
        Self::below(above.cloned(), hook, head)
    }

    /// Like [`new`](Self::new), but takes the branch above by value, which saves a change of its reference count.
    pub(crate) fn below(above: Option<Self>, hook: Hook, head: Dot) -> Self {
        let (depth, root) = above.as_ref().map_or((1, hook.index), |above| (above.depth() + 1, above.root()));
        Self(Arc::new(Node { above, hook, head, depth, root }))
    }

    /// A branch that hangs at the root, at this number.
    pub(crate) fn at_root(index: u32, head: Dot) -> Self {
        Self::new(None, Hook { index, side: Side::Right, rank: 0 }, head)
    }

    /// The number at which the topmost branch above this one hangs at the root. Lists keep the rule of an item there.
    pub(crate) fn root(&self) -> u32 {
        self.0.root
    }

    pub(crate) fn above(&self) -> Option<&Self> {
        self.0.above.as_ref()
    }

    pub(crate) fn hook(&self) -> &Hook {
        &self.0.hook
    }

    pub(crate) fn head(&self) -> Dot {
        self.0.head
    }

    /// How many branches there are from the root to this one.
    pub(crate) fn depth(&self) -> u32 {
        self.0.depth
    }

    /// The number of the element that has this dot. None if the dot cannot be in this branch.
    pub(crate) fn index_of(&self, dot: Dot) -> Option<u32> {
        let distance = dot.counter().checked_sub(self.head().counter())?;
        let index = u32::try_from(distance).ok()?;
        (dot.replica() == self.head().replica() && index < u32::MAX - self.shift()).then_some(index)
    }

    /// Whether it holds text that an undo has put back.
    pub(crate) fn is_restored(&self) -> bool {
        self.hook().side == Side::Same
    }

    /// The number of the place at which element 0 stands.
    fn shift(&self) -> u32 {
        if self.is_restored() { self.hook().index } else { 0 }
    }

    /// The place at which an element stands: its own name, or that of its original.
    pub(crate) fn place(&self, index: u32) -> (&Self, u32) {
        let original = if self.is_restored() { self.above() } else { None };
        (original.unwrap_or(self), self.shift() + index)
    }

    /// The branch in which the element of a dot stands. It is this one, unless somebody has put a copied entry in under a
    /// new dot. Then it hangs on the first element of this one, or restores the same text.
    #[inline]
    pub(crate) fn fit_for(self, dot: Dot) -> Self {
        match self.index_of(dot) {
            Some(_) => self,
            None if self.is_restored() => Self::new(self.above(), *self.hook(), dot),
            None => self.beside(0, dot),
        }
    }

    /// A branch of a single dot that hangs right behind an element of this one.
    pub(crate) fn beside(&self, index: u32, dot: Dot) -> Self {
        Self::new(Some(self), Hook { index, side: Side::Right, rank: 0 }, dot)
    }

    /// The dot of an element.
    pub(crate) fn dot(&self, index: u32) -> Dot {
        Dot::known(self.head().replica(), self.head().counter() + u64::from(index))
    }

    /// Whether they hang alike on what is above them, and have one head.
    pub(crate) fn hangs_like(&self, other: &Self) -> bool {
        self.head() == other.head() && self.hook() == other.hook()
    }

    /// Whether they are the same in memory.
    pub(crate) fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// Returns a hash of the branch's address in memory, as a key for caches that must not compare whole paths. Clones
    /// share it, while an equal branch that was built apart does not.
    pub(crate) fn address_hash(&self) -> u64 {
        crate::collections::hash::of(0, &Arc::as_ptr(&self.0).addr())
    }

    /// This one, and all above it.
    pub(crate) fn way_up(&self) -> impl Iterator<Item = &Self> {
        successors(Some(self), |branch| branch.above())
    }
}

/// What names an element: its branch, and its number there.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Name {
    pub(crate) branch: Branch,
    pub(crate) index: u32,
}

impl Name {
    /// The element that a dot makes in a branch.
    pub(crate) fn new(branch: &Branch, dot: Dot) -> Self {
        let branch = branch.clone().fit_for(dot);
        let index = branch.index_of(dot).unwrap_or(0);
        Self { branch, index }
    }

    /// The dot of the element.
    pub(crate) fn id(&self) -> Dot {
        self.branch.dot(self.index)
    }
}

/// What is above can be long: it is let go of one by one, not each inside the one before.
impl Drop for Node {
    fn drop(&mut self) {
        let mut above = self.above.take();
        while let Some(Branch(node)) = above {
            above = Arc::into_inner(node).and_then(|mut node| node.above.take());
        }
    }
}

impl PartialEq for Branch {
    fn eq(&self, other: &Self) -> bool {
        if self.depth() != other.depth() {
            return false;
        }
        let mut pairs = self.way_up().zip(other.way_up());
        loop {
            match pairs.next() {
                Some((one, other)) if one.is(other) => return true,
                Some((one, other)) if !one.hangs_like(other) => return false,
                Some(_) => {}
                None => return true,
            }
        }
    }
}

impl Eq for Branch {}

/// The head of the branch above stands for the whole way there.
impl Hash for Branch {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.head(), self.hook(), self.above().map(Self::head)).hash(state);
    }
}

/// The heads from here to the root, each with where it hangs.
impl fmt::Debug for Branch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.way_up().map(|branch| (branch.head(), branch.hook()))).finish()
    }
}
