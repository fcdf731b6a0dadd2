//! Where a rich text puts the start of a new block: behind all that others type there at the same time.
//!
//! Otherwise, what somebody types at the end of a paragraph could land in the paragraph that another one appends.
//!
//! On the left of an element, a hook of a higher rank stands nearer to it. Typed text mostly has the rank 0.

use super::Sequence;
use super::branch::{Branch, Hook, STEP, Side};
use super::order::{Point, ROOT};
use super::place::DEEP;
use crate::clock::dot::Dot;

/// Stands behind all that is typed. No element is there.
const BEHIND_ALL: Point = Point { branch: ROOT, index: 1 };

impl Sequence {
    /// Returns a branch for the dot `head` at the index `elements`, which stands behind all text that is typed there
    /// concurrently. It hangs on the left of the next element, at a raised rank.
    ///
    /// Returns `None` if that element lies so deep that short names matter more, or if no free rank puts the branch
    /// behind the previous element.
    pub(crate) fn late_branch(&self, elements: usize, head: Dot) -> Option<Branch> {
        let order = &self.order;
        let before = elements.checked_sub(1).and_then(|index| self.point_at(index));
        let after = self.point_at(elements).unwrap_or(BEHIND_ALL);
        let mut hook = Hook { index: after.index, side: Side::Left, rank: STEP };
        // A hook fits if a branch there would stand behind the previous element.
        let fits =
            |hook: &Hook| before.is_none_or(|before| order.compare_new(after.branch, hook, head, before).is_gt());
        // The previous element may lie in or below a `child` of the next element's branch that has a raised rank
        // itself. Then go behind that child.
        if let Some(child) = before.and_then(|before| order.towards(after.branch, before.branch))
            && !fits(&hook)
        {
            // Equal hooks go by writer and counter, so the blocks of one writer stay together.
            let is_own = order.writer(child) == Some(head.replica());
            hook.rank = order.hook(child).1.rank.checked_add(if is_own { 0 } else { STEP })?;
        }

        // A reserved rank belongs to the writer of a passage that grows there; see `reserved.rs`.
        let is_free = order.depth(after.branch) < 2 * DEEP && !hook.is_reserved() && fits(&hook);
        is_free.then(|| Branch::new(order.branch(after.branch), hook, head))
    }

    /// The place of the element at an index, if there are so many.
    pub(crate) fn point_at(&self, index: usize) -> Option<Point> {
        if index < self.len().len { self.points_from(index).next() } else { None }
    }
}
