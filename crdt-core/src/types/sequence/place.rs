//! Where in the tree a writer puts what it inserts.
//!
//! Any place between the two neighbours makes all replicas agree. The rules here see to it that passages that several writers
//! type at one place at the same time stay whole, and that names stay short. They can change in any release.

use core::cmp::Ordering;
use core::ops::Range;

use super::branch::{Branch, Hook, STEP, Side};
use super::order::{Order, Point, ROOT};
use super::rope::Span;
use super::{DEPTH_MAX, Sequence};
use crate::Dot;

/// Below this depth a writer looks for a place further up.
pub(super) const DEEP: u32 = 32;

/// Below this depth elements do not share a branch. Between two that do, there is only room one level deeper.
///
/// At half of this depth, names grow less, but a text that one person edited for long takes twice the bytes.
const VERY_DEEP: u32 = 4 * DEEP;

/// More elements than this, inserted at once, share a branch at any depth: one each would take too much memory.
const APART_MAX: u32 = 100;

/// What a writer typed within so many of its last dots, and removed again, does not count as a neighbour. So typing, going
/// back and typing on makes one branch.
const TAKEN_BACK: u64 = 32;

/// A branch goes on up to this element, so that the longest run that is put in at once ends before the last number.
const INDEX_MAX: u32 = 1 << 31;

impl Sequence {
    /// The branch for what a writer inserts after so many elements, with the dot `next` as its first one.
    ///
    /// Also answers which elements are on the wrong side of it. Mostly there are none. But where branches are as deep as is
    /// allowed, there is only room further up. Then the writer has to insert these elements anew, together with the others.
    #[inline]
    pub(crate) fn branch_at(&self, elements: usize, next: Dot) -> (Branch, Range<usize>) {
        match self.rope.open_branch(elements).and_then(|slot| self.order.branch(slot)) {
            Some(open) if may_go_on(open, next) => (open.clone(), elements..elements),
            _ => self.search_branch(elements, next),
        }
    }

    fn search_branch(&self, elements: usize, next: Dot) -> (Branch, Range<usize>) {
        let Self { order, rope, .. } = self;
        let gap = rope.gap(elements);
        rope.point_at(gap);
        let before = if elements > 0 { rope.before(gap) } else { Point { branch: ROOT, index: 0 } };
        // A peer can claim to restore text that was not typed yet.
        let is_behind = |branch: &&Branch| branch.index_of(next) > Some(before.index);
        if let Some(branch) = order.branch(before.branch).filter(|branch| may_go_on(branch, next)).filter(is_behind) {
            let taken_back = |dot: Dot| dot.counter() + TAKEN_BACK > next.counter();
            let own = |branch: u32, index| branch == before.branch && taken_back(order.known(branch).dot(index));
            let follows = rope
                .spans_after(gap)
                .map(|(_, span)| span)
                .find(|span| !(span.is_dead() && own(span.branch, span.index)));
            if follows.is_none_or(|span| !order.is_within(span.branch, before.branch)) {
                return (branch.clone(), elements..elements);
            }
        }
        let after = rope.after(gap).map(|(_, span)| span.first());
        // Whoever clears a line and types it anew, again and again, does not need longer names each time.
        let after = after.filter(|after| self.len().len > 0 || order.depth(after.branch) < DEEP / 4);
        let mut place = place_between(order, before, after, next);
        let mut misplaced = elements..elements;
        if order.depth(place.0) + 1 >= DEPTH_MAX {
            place = half_way_up(order, place.0);
            let is_before = |span: &Span| is_after(order, &place, next, span.first());
            let before = self.live().take_while(is_before).map(|span| span.len as usize).sum::<usize>();
            misplaced = before.min(elements)..before.max(elements);
        }
        (Branch::new(order.branch(place.0), place.1, next), misplaced)
    }

    /// Whether elements that are inserted together have to be put in one by one, so that each gets a branch of its own.
    pub(crate) fn keeps_apart(branch: &Branch, elements: u32) -> bool {
        // Each of them may hang on the one before.
        let is_room_below = branch.depth() + elements < DEPTH_MAX;
        elements > 1 && elements <= APART_MAX && branch.depth() >= VERY_DEEP && is_room_below
    }
}

/// Whether a branch has room for the element of this dot.
#[inline]
fn may_go_on(branch: &Branch, next: Dot) -> bool {
    branch.depth() < VERY_DEEP && branch.index_of(next).is_some_and(|index| index < INDEX_MAX)
}

/// Right behind the passage that holds a very deep branch, half way up to the root. So names have room to grow again.
fn half_way_up(order: &Order, slot: u32) -> Place {
    let (above, hook) = order.hook(order.ancestor(slot, DEPTH_MAX / 2));
    (above, Hook { rank: hook.rank.saturating_add(STEP), ..*hook })
}

/// A place for a new branch: what it hangs on, and how.
type Place = (u32, Hook);

/// A place between two neighbours for a branch that begins with `head`.
pub(super) fn place_between(order: &Order, before: Point, after: Option<Point>, head: Dot) -> Place {
    let at = |point: Point, side| (point.branch, Hook { index: point.index, side, rank: 0 });
    let place = match after {
        Some(after) if order.is_within(after.branch, before.branch) => at(topmost(order, before, after), Side::Left),
        // Whoever types backwards goes on before what it typed last, wherever that hangs.
        Some(after)
            if order.writer(after.branch) == Some(head.replica())
                && order.writer(before.branch) != Some(head.replica())
                && is_after(order, &at(after, Side::Left), head, before) =>
        {
            at(after, Side::Left)
        }
        _ => at(before, Side::Right),
    };
    if order.depth(place.0) < DEEP { place } else { climb(order, place, before, after, head) }
}

/// The element nearest to the root that stands between two neighbours, or else the second one. It is gone, or it would be a
/// neighbour itself.
fn topmost(order: &Order, before: Point, after: Point) -> Point {
    let (mut found, mut branch) = (after, after.branch);
    while branch != before.branch {
        let (above, hook) = order.hook(branch);
        if hook.side == Side::Right && (above != before.branch || hook.index > before.index) {
            found = Point { branch: above, index: hook.index };
        }
        branch = above;
    }
    found
}

fn is_after(order: &Order, (above, hook): &Place, head: Dot, before: Point) -> bool {
    order.compare_new(*above, hook, head, before) == Ordering::Greater
}

/// A place further up: beside a branch on the way to the root. Of those that lie between the neighbours, the topmost is best.
///
/// This keeps names short. The price is that passages which others type at exactly this place at the same time may end up on
/// either side of what hangs there already. A choice at any level instead would mix far more of them.
fn climb(order: &Order, place: Place, before: Point, after: Option<Point>, head: Dot) -> Place {
    let is_too_deep = order.depth(place.0) >= 2 * DEEP;
    let (mut found, mut branch) = (None, place.0);
    // Nothing beside a branch that holds both neighbours lies between them.
    let holds_both = |branch| {
        order.is_within(before.branch, branch) && after.is_some_and(|after| order.is_within(after.branch, branch))
    };
    while branch != ROOT && !holds_both(branch) {
        let (above, hook) = order.hook(branch);
        if order.depth(above) < DEEP / 2 || (is_too_deep && found.is_none()) {
            let child = |point: Point| order.towards(above, point.branch).map(|child| *order.hook(child).1);
            let (left, right) = (child(before), after.and_then(child));
            let fits = |place: &Place| {
                // Between two branches with equal hooks there would be no room any more.
                let is_free = left != Some(place.1) && right != Some(place.1);
                is_free
                    && is_after(order, place, head, before)
                    && after.is_none_or(|after| order.compare_new(place.0, &place.1, head, after) == Ordering::Less)
            };
            let between = left.zip(right).and_then(|(left, right)| halfway(&left, &right));
            let beside = [-STEP, STEP].map(|step| Some(Hook { rank: hook.rank.checked_add(step)?, ..*hook }));
            let mut places = beside.into_iter().chain([between]).flatten().map(|hook| (above, hook));
            found = places.find(fits).or(found);
        }
        branch = above;
    }
    found.unwrap_or(place)
}

/// Between two branches at one place.
fn halfway(left: &Hook, right: &Hook) -> Option<Hook> {
    let rank = (left.rank & right.rank) + ((left.rank ^ right.rank) >> 1);
    ((left.index, left.side) == (right.index, right.side)).then_some(Hook { rank, ..*left })
}
