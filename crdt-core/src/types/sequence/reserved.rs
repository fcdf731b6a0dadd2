//! Ranks that only the writer of a branch uses. They let a passage grow at one depth, and keep others out of it.
//!
//! Others hang their branches on elements that they have seen, or at ranks that are not reserved. So nothing of theirs gets
//! between two reserved branches that they have not seen.

use core::ops::Range;

use super::branch::{Hook, STEP, Side};
use super::middle::{MARGINS_MAX, Middle, STEP_MIN};
use super::order::{Order, Point};
use super::place::Place;
use crate::clock::dot::Dot;

/// The reserved ranks on the left of an element. Those on the right are their negatives, so both lie nearer to the element
/// than what others hang there.
const RESERVED: Range<i64> = FIRST / 2..FIRST + FIRST / 2;

/// The rank that is taken first. It has room for a million steps on each side.
const FIRST: i64 = (1 << 21) * STEP;

/// No step divides the room that is left by more, unless more elements come at once.
const PARTS_MAX: u64 = 256;

impl Hook {
    pub(super) fn is_reserved(&self) -> bool {
        RESERVED.contains(&self.rank.saturating_mul(-direction(self.side)))
    }
}

fn direction(side: Side) -> i64 {
    if side == Side::Left { -1 } else { 1 }
}

/// How far from the older one an element goes that is inserted between the last two. `ranks` has the bits of both.
///
/// Who always inserts into the middle goes on between it and the newer one, so most of the gap is left there. The longer that has
/// gone on, the lower the last bit of the ranks, and the smaller the margin.
fn margin(gap: u64, ranks: i64) -> u64 {
    let last_margin = 1_u64 << ranks.trailing_zeros();
    1 << (last_margin / 2).clamp(gap / MARGINS_MAX, gap / 4).max(STEP_MIN).ilog2()
}

/// The end of a passage at which it grows.
pub(super) struct Edge {
    pub(super) element: Point,
    pub(super) side: Side,
    /// The neighbour on that side.
    pub(super) limit: Option<Point>,
}

impl Edge {
    /// Returns a place for a new branch with the dot `head` beside the element's branch, so that the passage grows
    /// without another level. It leaves room for `branches` new ones, of which this is the leftmost. `middle` is set
    /// for an insert into the middle of the sequence.
    ///
    /// Returns `None` unless the element is the first of a reserved branch, and a reserved rank is free there.
    pub(super) fn beside(&self, order: &Order, branches: u32, head: Dot, middle: Option<Middle>) -> Option<Place> {
        let (above, hook) = order.hook(self.element.branch);
        // Others may know the start of a longer branch, and hang something at its end.
        if !hook.is_reserved() || self.element.index > 0 {
            return None;
        }

        // The rank moves by a whole step, unless the branch of the neighbour hangs at the same place. Then it has to
        // fit into the gap between their ranks.
        let mut step = STEP;
        if let Some(limit) = self.limit_at(order, above, hook) {
            let element_head = order.known(self.element.branch).head();
            let limit = order.known(limit);
            // Halving would use up a bit for each letter. Who has typed towards a limit for long will likely go on as
            // long. Another writer's counters tell nothing, so 3 stands in, which takes a quarter of the gap.
            let is_own = element_head.replica() == limit.head().replica();
            let dots_from_limit = if is_own { element_head.counter().abs_diff(limit.head().counter()) } else { 3 };

            // The writer keeps inserting between its last two elements if the counters of the limit, the element and
            // the new branch are evenly spaced. That predicts the next insert better than `middle` does.
            let is_between_last_two = branches == 1
                && is_own
                && element_head.replica() == head.replica()
                && element_head.counter() + dots_from_limit == head.counter();
            if let Some(middle) = middle
                && !is_between_last_two
                && limit.hook().is_reserved()
                && let Some(rank) = middle.rank([hook.rank, limit.hook().rank], branches)
            {
                return Some((above, Hook { rank, ..*hook }));
            }

            // Several branches share the gap evenly. A single one takes a smaller part the longer the writer has typed
            // towards the limit.
            let parts = if branches > 1 { u64::from(branches) + 1 } else { (dots_from_limit + 1).clamp(2, PARTS_MAX) };
            let gap = hook.rank.abs_diff(limit.hook().rank);
            let room = Some(gap / parts).filter(|room| *room >= STEP_MIN)?;
            // A power of two takes few bytes.
            step = step.min(1 << room.ilog2());
            if is_between_last_two && limit.hook().is_reserved() {
                // Go close to the limit, which leaves most of the gap for the next insert.
                step = (gap - margin(gap, hook.rank | limit.hook().rank)) as i64;
            }
        }

        // On the left, the other new branches have to fit between this one and the element.
        let steps = if self.side == Side::Left { -i64::from(branches) } else { 1 };
        Some((above, Hook { rank: hook.rank + steps * step, ..*hook })).filter(|(_, hook)| hook.is_reserved())
    }

    /// A place on the element itself, nearer than the reserved ones that hang there already.
    pub(super) fn below(&self, order: &Order) -> Option<Place> {
        let Point { branch, index } = self.element;
        let mut hook = Hook { index, side: self.side, rank: -direction(self.side) * FIRST };
        let nearest = self.limit_at(order, branch, &hook).map(|limit| order.hook(limit).1);
        if let Some(nearest) = nearest.filter(|nearest| nearest.is_reserved()) {
            hook.rank = nearest.rank - direction(self.side) * STEP;
        }
        hook.is_reserved().then_some((branch, hook))
    }

    /// The branch that leads to the limit, if it hangs on the same side of the same element as a hook.
    fn limit_at(&self, order: &Order, above: u32, hook: &Hook) -> Option<u32> {
        let child = order.towards(above, self.limit?.branch)?;
        let other = order.hook(child).1;
        ((other.index, other.side) == (hook.index, hook.side)).then_some(child)
    }
}
