//! Where an undo puts an item of a list that had been moved there before.
//!
//! The name of a move follows from its dot, so a copy cannot have the name of its original. It hangs right behind that. So
//! it stands to all other elements as the original did.

use core::cmp::Ordering;

use super::branch::{Branch, Hook, Name, STEP, Side};
use super::order::{Order, Point};
use super::place::{DEEP, place_between};
use super::{Anchor, Sequence};
use crate::clock::dot::Dot;

/// The rank of a copy. It stands before all that writers hang behind the original.
const RANK: i64 = -(1 << 22) * STEP;

impl Sequence {
    /// The first element behind a place.
    pub(crate) fn next_after(&self, place: &Name) -> Option<Point> {
        self.points_from(Some(self.resolve(&Anchor::behind(place))).filter(|index| *index < self.len().len)?).next()
    }
}

impl Name {
    /// Returns the id of the element that this is a copy of, through any number of copies, or else its own id. A copy
    /// is recognised as the first element of a branch that hangs at `RANK`.
    pub(crate) fn original(&self) -> Dot {
        let mut branch = &self.branch;
        let mut index = self.index;
        while let (Some(above), 0, &Hook { index: behind, side: Side::Right, rank: RANK }) =
            (branch.above(), index, branch.hook())
        {
            branch = above;
            index = behind;
        }
        branch.dot(index)
    }

    /// Returns the branch for a copy of this element under the dot `head`.
    ///
    /// A copy of a copy hangs deeper each time. So from a certain depth on, the copy takes any place between this
    /// element and the next one, and no longer knows its original. `next` returns two candidates for that next element,
    /// one from the state and one from the undo history. The nearer one counts.
    pub(crate) fn branch_of_copy(&self, head: Dot, next: &dyn Fn() -> [Option<Name>; 2]) -> Branch {
        if self.branch.depth() < 2 * DEEP {
            return Branch::new(Some(&self.branch), Hook { index: self.index, side: Side::Right, rank: RANK }, head);
        }

        // Names can only be compared within one `Order`, so enter them into a temporary one.
        let mut order = Order::with_seed(0);
        let before = enter(&mut order, self);
        let mut after = None;
        for next in next().iter().flatten() {
            let next = enter(&mut order, next);
            if after.is_none_or(|after| order.compare(next, after) == Ordering::Less) {
                after = Some(next);
            }
        }

        let (above, hook) = place_between(&order, before, after, head, 1, None);
        Branch::new(order.branch(above), hook, head)
    }
}

fn enter(order: &mut Order, name: &Name) -> Point {
    Point { branch: order.enter(&name.branch), index: name.index }
}
