//! Finds the styles that reach into a range: an AVL tree by the place up to which each can reach, in which each node knows the first
//! and the last place below it.
//!
//! Interval trees of libraries need keys that are `Ord`. Places can only be compared through their sequence.
//!
//! A mark may expand beyond its last place, up to its `bound`, or to the end of the block if its shape is `Open`. Open
//! marks come last in the tree.

use core::cmp::Ordering;

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::style::{Held, Shape};
use crate::collections::slab::{Slab, SlotId};
use crate::types::sequence::{Point, Sequence};

/// None stands before all places.
type End = Option<Point>;

pub(super) fn compare(order: &Sequence, one: End, other: End) -> Ordering {
    one.zip(other).map_or(one.is_some().cmp(&other.is_some()), |(one, other)| order.compare(one, other))
}

/// What gives the slots in a tree their meaning.
pub(super) struct Styles<'a> {
    pub(super) order: &'a Sequence,
    pub(super) all: &'a Slab<Held>,
}

impl Styles<'_> {
    fn is_before(&self, one: End, other: End) -> bool {
        compare(self.order, one, other).is_lt()
    }

    /// Marks with one key that expand up to one place form a *pile*. To switch bold on and off while typing makes a high one.
    fn compare_piles(&self, one: &Held, other: &Held) -> Ordering {
        match (one.style.shape == Shape::Open, other.style.shape == Shape::Open) {
            (false, false) => compare(self.order, one.bound, other.bound),
            (one, other) => one.cmp(&other),
        }
        .then_with(|| one.style.key.cmp(&other.style.key))
    }

    fn side_of(&self, slot: SlotId, node: &Node) -> usize {
        let (one, other) = (self.all.get(slot), self.all.get(node.slot));
        let by_place = self.compare_piles(one, other).then_with(|| compare(self.order, one.first(), other.first()));
        usize::from(by_place.then(slot.cmp(&node.slot)).is_gt())
    }
}

/// Asks for the styles that reach up to `from` at least, and begin before `until`, if there is such a place.
pub(super) struct Search<'a, 'f> {
    pub(super) styles: Styles<'a>,
    /// The start of the block of `from`. What ends before it does not expand that far.
    pub(super) floor: End,
    pub(super) from: End,
    pub(super) until: Option<Point>,
    /// The latest mark found that is there only by expanding. It hides all such marks of its pile with a lower rank.
    pub(super) top: Option<&'a Held>,
    pub(super) found: &'f mut Vec<&'a Held>,
}

impl Search<'_, '_> {
    /// Whether styles within some limits may matter. With `after`, they all stand between that one and those that were found.
    fn wants(&self, after: Option<&Held>, Limits { first, last, rank }: &Limits) -> bool {
        let Self { styles, .. } = self;
        let hides = |(top, held): (&Held, &Held)| *rank < top.style.rank && styles.compare_piles(top, held).is_eq();
        !styles.is_before(*last, self.floor)
            && (self.until.is_none() || styles.is_before(*first, self.until))
            && !(self.top.zip(after).is_some_and(hides) && styles.is_before(*last, self.from))
    }
}

#[derive(Clone, Default)]
pub(super) struct Intervals(Option<Box<Node>>);

/// The first place, the last one and the highest rank of some styles.
#[derive(Clone, Copy, Default)]
struct Limits {
    first: End,
    last: End,
    rank: u64,
}

impl Limits {
    fn of(held: &Held) -> Self {
        Self { first: held.first(), last: held.last(), rank: held.style.rank }
    }
}

#[derive(Clone, Default)]
struct Node {
    slot: SlotId,
    children: [Intervals; 2],
    limits: Limits,
    height: u8,
}

impl Node {
    /// Recomputes the height and the limits of this subtree from its own style and its children. Call it whenever one
    /// of those has changed.
    fn update(&mut self, styles: &Styles<'_>) {
        self.height = 1;
        self.limits = Limits::of(styles.all.get(self.slot));
        for child in self.children.iter().filter_map(|child| child.0.as_ref()) {
            self.height = self.height.max(child.height + 1);
            self.limits.rank = self.limits.rank.max(child.limits.rank);
            if styles.is_before(child.limits.first, self.limits.first) {
                self.limits.first = child.limits.first;
            }
            if styles.is_before(self.limits.last, child.limits.last) {
                self.limits.last = child.limits.last;
            }
        }
    }

    /// By how much one side is higher than the other.
    fn lean(&self, side: usize) -> u8 {
        let height = |side: usize| self.children[side].0.as_ref().map_or(0, |child| child.height);
        height(side).saturating_sub(height(1 - side))
    }
}

impl Intervals {
    pub(super) const NODE_BYTES: usize = size_of::<Node>();

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    pub(super) fn insert(&mut self, styles: &Styles<'_>, slot: SlotId) {
        match &mut self.0 {
            Some(node) => node.children[styles.side_of(slot, node)].insert(styles, slot),
            None => self.0 = Some(Box::new(Node { slot, ..Node::default() })),
        }
        self.balance(styles);
    }

    pub(super) fn remove(&mut self, styles: &Styles<'_>, slot: SlotId) {
        let Some(node) = &mut self.0 else { return };
        if node.slot != slot {
            node.children[styles.side_of(slot, node)].remove(styles, slot);
        } else if let Some(next) = node.children[1].first() {
            node.slot = next;
            node.children[1].remove(styles, next);
        } else {
            self.0 = node.children[0].0.take();
        }
        self.balance(styles);
    }

    /// Adds the styles of this subtree that match `search` to its results, and skips subtrees by their limits. `after`
    /// is the style that comes right before the subtree in the tree's order, if any.
    ///
    /// It goes from the back, so it meets the top of a pile first, and can skip the marks that this one hides.
    pub(super) fn search(&self, search: &mut Search<'_, '_>, after: Option<&Held>) {
        let Some(node) = self.0.as_ref().filter(|node| search.wants(after, &node.limits)) else { return };
        let held = search.styles.all.get(node.slot);
        node.children[1].search(search, Some(held));

        // The tree is ordered by bound, so if this style ends before the range, all earlier ones do.
        if held.style.shape != Shape::Open && search.styles.is_before(held.bound, search.from) {
            return;
        }

        if search.wants(Some(held), &Limits::of(held)) {
            search.found.push(held);

            // A mark that reaches the range only by expanding is the new top, unless its ends are reversed.
            if search.styles.is_before(held.last(), search.from) && !search.styles.is_before(held.last(), held.first())
            {
                search.top = Some(held);
            }
        }
        node.children[0].search(search, after);
    }

    fn first(&self) -> Option<SlotId> {
        self.0.as_ref().map(|node| node.children[0].first().unwrap_or(node.slot))
    }

    fn balance(&mut self, styles: &Styles<'_>) {
        let Some(node) = &mut self.0 else { return };
        let Some(side) = (0..2).find(|side| node.lean(*side) > 1) else { return node.update(styles) };
        if node.children[side].0.as_ref().is_some_and(|child| child.lean(1 - side) > 0) {
            node.children[side].lift(styles, 1 - side);
        }
        self.lift(styles, side);
    }

    /// Rotates the child on one side to the top.
    fn lift(&mut self, styles: &Styles<'_>, side: usize) {
        let mut top = self.0.take().expect("what leans has a top");
        let mut child = top.children[side].0.take().expect("the higher side has a child");
        top.children[side].0 = child.children[1 - side].0.take();
        top.update(styles);
        child.children[1 - side].0 = Some(top);
        child.update(styles);
        self.0 = Some(child);
    }
}
