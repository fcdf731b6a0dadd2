//! Finds the styles that reach into a range: an AVL tree by first place, in which each node knows the last place below it.
//!
//! Interval trees of libraries need keys that are `Ord`. Places can only be compared through their sequence.

use core::cmp::Ordering;

use alloc::boxed::Box;

use crate::types::sequence::{Point, Sequence};

/// None stands before all places.
type End = Option<Point>;

pub(super) fn compare(order: &Sequence, one: End, other: End) -> Ordering {
    one.zip(other).map_or(one.is_some().cmp(&other.is_some()), |(one, other)| order.compare(one, other))
}

#[derive(Clone, Copy)]
pub(super) struct Interval {
    pub(super) first: End,
    pub(super) last: End,
    pub(super) slot: u32,
}

#[derive(Clone, Default)]
pub(super) struct Intervals(Option<Box<Node>>);

#[derive(Clone)]
struct Node {
    interval: Interval,
    children: [Intervals; 2],
    reach: End,
    height: u8,
}

impl Node {
    fn side_of(&self, order: &Sequence, other: &Interval) -> usize {
        usize::from(compare(order, other.first, self.interval.first).then(other.slot.cmp(&self.interval.slot)).is_gt())
    }

    fn update(&mut self, order: &Sequence) {
        (self.height, self.reach) = (1, self.interval.last);
        for child in self.children.iter().filter_map(|child| child.0.as_ref()) {
            self.height = self.height.max(child.height + 1);
            if compare(order, child.reach, self.reach).is_gt() {
                self.reach = child.reach;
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

    pub(super) fn insert(&mut self, order: &Sequence, interval: Interval) {
        match &mut self.0 {
            Some(node) => node.children[node.side_of(order, &interval)].insert(order, interval),
            None => self.0 = Some(Box::new(Node { interval, children: Default::default(), reach: None, height: 0 })),
        }
        self.balance(order);
    }

    pub(super) fn remove(&mut self, order: &Sequence, interval: Interval) {
        let Some(node) = &mut self.0 else { return };
        if node.interval.slot != interval.slot {
            node.children[node.side_of(order, &interval)].remove(order, interval);
        } else if let Some(next) = node.children[1].first() {
            node.interval = next;
            node.children[1].remove(order, next);
        } else {
            self.0 = node.children[0].0.take();
        }
        self.balance(order);
    }

    /// Visits the slots of all that do not end before `from`, and begin before `until`, if there is such a place.
    pub(super) fn visit(&self, order: &Sequence, from: End, until: Option<Point>, visit: &mut dyn FnMut(u32)) {
        let Some(node) = self.0.as_ref().filter(|node| compare(order, node.reach, from).is_ge()) else { return };
        node.children[0].visit(order, from, until, visit);
        if until.is_none() || compare(order, node.interval.first, until).is_lt() {
            if compare(order, node.interval.last, from).is_ge() {
                visit(node.interval.slot);
            }
            node.children[1].visit(order, from, until, visit);
        }
    }

    fn first(&self) -> Option<Interval> {
        self.0.as_ref().map(|node| node.children[0].first().unwrap_or(node.interval))
    }

    fn balance(&mut self, order: &Sequence) {
        let Some(node) = &mut self.0 else { return };
        let Some(side) = (0..2).find(|side| node.lean(*side) > 1) else { return node.update(order) };
        if node.children[side].0.as_ref().is_some_and(|child| child.lean(1 - side) > 0) {
            node.children[side].lift(order, 1 - side);
        }
        self.lift(order, side);
    }

    /// Rotates the child on one side to the top.
    fn lift(&mut self, order: &Sequence, side: usize) {
        let mut top = self.0.take().expect("what leans has a top");
        let mut child = top.children[side].0.take().expect("the higher side has a child");
        top.children[side].0 = child.children[1 - side].0.take();
        top.update(order);
        child.children[1 - side].0 = Some(top);
        child.update(order);
        self.0 = Some(child);
    }
}
