//! Where in the tree a writer puts what it inserts.
//!
//! Any place between the two neighbours makes all replicas agree. The rules here see to it that passages that several writers
//! type at one place at the same time stay whole, and that names stay short. They can change in any release.
//!
//! A passage stays whole because only its first element goes where others can go, too. Each further one goes on in the
//! branch of its neighbour, hangs on it, or takes a rank beside it that is reserved for the writer.
//!
//! Near the root that is plain Fugue. The deeper a place is, the more is done to keep names from growing: see the depths below.
//!
//! A *passage* is what one writer types in one go. The name of an element lists all branches up to the root, so it
//! grows with the depth.

use core::cmp::Ordering;
use core::ops::Range;

use super::branch::{Branch, END, Hook, STEP, Side};
use super::middle::Middle;
use super::order::{Order, Point, ROOT};
use super::reserved::Edge;
use super::rope::{Gap, Span};
use super::{DEPTH_MAX, Sequence};
use crate::clock::dot::Dot;

/// From this depth on, a writer goes on in its branch behind what it has [taken back](TAKEN_BACK), or each typo would cost a
/// level. Others who type behind such a branch hang their text at its [`END`], so that it follows the correction.
///
/// Further up, a correction begins a branch before what it replaces. That needs nothing of the others, whatever their release.
const FORGIVING: u32 = 3;

/// From this depth on, a passage grows at reserved ranks.
const NESTED: u32 = 16;

/// From this depth on, a new passage looks for a place further up.
pub(super) const DEEP: u32 = 32;

/// From this depth on, a reserved branch has one element. Between two that share a branch, there is only room one level deeper.
///
/// At half of this depth, names grow less, but a text that one person edited for long takes twice the bytes.
const VERY_DEEP: u32 = 4 * DEEP;

/// From this depth on, all writers use the reserved ranks, so passages can mix. To keep them apart takes a level whenever one
/// writer types inside the passage of another, and there would soon be none left.
const CROWDED: u32 = DEPTH_MAX / 2;

/// What a writer typed within so many of its last dots, and removed again, does not count as a neighbour. So typing, going
/// back and typing on makes one branch.
const TAKEN_BACK: u32 = 64;

/// A branch goes on up to this element, so that the longest run that is put in at once ends before the last number.
const INDEX_MAX: u32 = 1 << 31;

impl Sequence {
    /// The branch for `len` elements that a writer inserts after so many others, with the dot `next` as their first one.
    ///
    /// Also answers which elements are on the wrong side of it. Mostly there are none. But where branches are as deep as is
    /// allowed, there is only room further up. Then the writer has to insert these elements anew, together with the others.
    #[inline]
    pub(crate) fn branch_at(&self, elements: usize, next: Dot, len: u32) -> (Branch, Range<usize>) {
        match self.rope.open_branch(elements).and_then(|handle| self.order.branch(handle)) {
            Some(open) if may_go_on(open, next) => (open.clone(), elements..elements),
            _ => self.search_branch(elements, next, len),
        }
    }

    /// Answers `branch_at` if the insert does not continue the previous one. It goes on in the branch of the left
    /// neighbour if it can, and otherwise chooses a place for a new branch.
    fn search_branch(&self, elements: usize, next: Dot, len: u32) -> (Branch, Range<usize>) {
        let Self { order, rope, .. } = self;
        let gap = rope.gap(elements);
        // The insert that follows searches by name, and can begin here.
        rope.point_at(gap);
        let before = if elements > 0 { rope.before(gap) } else { Point { branch: ROOT, index: 0 } };
        if self.goes_on(gap, before, next) {
            return (order.known(before.branch).clone(), elements..elements);
        }

        let after = rope.after(gap).map(|(_, span)| span.first());
        // Whoever clears a line and types it anew, again and again, should not get longer names each time. So if all
        // elements are removed, and the first remembered one lies deep, start again at the root.
        let cleared = after.filter(|after| self.len().len == 0 && order.depth(after.branch) >= NESTED / 2);
        let middle = Middle::of(elements, len, self.len().len);
        let mut place = cleared
            .and_then(|first| before_all(order, first))
            .unwrap_or_else(|| place_between(order, before, after, next, len, middle));
        let mut misplaced = elements..elements;
        // At the depth limit, take a place further up. That is not between the neighbours, so report the elements
        // between it and the wanted index.
        if order.depth(place.0) + 1 >= DEPTH_MAX {
            place = half_way_up(order, place.0);
            let is_before = |span: &Span| is_after(order, &place, next, span.first());
            let before = self.live().take_while(is_before).map(|span| span.len as usize).sum::<usize>();
            misplaced = before.min(elements)..before.max(elements);
        }
        (Branch::new(order.branch(place.0), place.1, next), misplaced)
    }

    /// Whether the dot `next` can go into the branch of the element before a gap.
    fn goes_on(&self, gap: Gap, before: Point, next: Dot) -> bool {
        let Self { order, rope, .. } = self;
        let branch = order.branch(before.branch).filter(|branch| may_go_on(branch, next));
        // A peer can claim to restore text that was not typed yet.
        let index = branch.and_then(|branch| branch.index_of(next)).filter(|index| *index > before.index);
        let Some(index) = index else { return false };
        let new = Point { index, ..before };
        let follows = rope.spans_after(gap).map(|(_, span)| span).find(|span| !self.is_taken_back(span, new));
        follows.is_none_or(|span| {
            let child = order.towards(new.branch, span.branch);
            span.branch != new.branch && child.is_none_or(|child| order.hook(child).1.index == END)
        })
    }

    /// Whether these are removed elements that a new one of their branch goes past.
    pub(super) fn is_taken_back(&self, span: &Span, new: Point) -> bool {
        span.is_dead()
            && span.branch == new.branch
            && new.index.saturating_sub(span.index) < TAKEN_BACK
            && self.order.depth(new.branch) >= FORGIVING
    }

    /// Whether elements that are inserted together have to be put in one by one, so that each gets a branch of its own.
    pub(crate) fn keeps_apart(branch: &Branch, elements: u32) -> bool {
        is_single(branch) && branches_for(elements, branch.depth()) > 1
    }

    /// Returns true if a writer can append elements to a new one of this branch, up to the dot `last`, without starting
    /// another branch.
    pub(crate) fn has_room(branch: &Branch, last: Dot) -> bool {
        may_go_on(branch, last)
    }
}

/// How many reserved branches so many elements get that are inserted at once. Too many would take too much memory.
fn branches_for(elements: u32, depth: u32) -> u32 {
    let most = match depth {
        ..VERY_DEEP => 1,
        VERY_DEEP..CROWDED => 1 << 8,
        // They may need one more level.
        _ if depth + 1 < DEPTH_MAX => 1 << 16,
        _ => 1,
    };
    if elements <= most { elements } else { 1 }
}

/// Whether a branch is meant for one element.
#[inline]
fn is_single(branch: &Branch) -> bool {
    branch.depth() >= VERY_DEEP && branch.hook().is_reserved()
}

/// Whether a branch has room for the element of this dot.
#[inline]
fn may_go_on(branch: &Branch, next: Dot) -> bool {
    !is_single(branch) && branch.index_of(next).is_some_and(|index| index < INDEX_MAX)
}

/// At the root, before the first element.
fn before_all(order: &Order, first: Point) -> Option<Place> {
    let hook = order.hook(order.ancestor(first.branch, 1)).1;
    Some((ROOT, Hook { rank: hook.rank.checked_sub(STEP)?, ..*hook })).filter(|(_, hook)| !hook.is_reserved())
}

/// Right behind the passage that holds a very deep branch, half way up to the root. So names have room to grow again.
fn half_way_up(order: &Order, handle: u32) -> Place {
    let (above, hook) = order.hook(order.ancestor(handle, DEPTH_MAX / 2));
    (above, Hook { rank: hook.rank.saturating_add(STEP), ..*hook })
}

/// A place for a new branch: what it hangs on, and how.
pub(super) type Place = (u32, Hook);

/// Chooses a place between the neighbours `before` and `after` for `len` elements, of which the first has the dot
/// `head`. `middle` is set if they go into the middle of the sequence, where the next insert is then expected, too.
///
/// Near the root, this is the place that Fugue gives. Deeper down, a writer who extends its own passage takes a
/// reserved rank, and a new passage looks for a place further up.
pub(super) fn place_between(
    order: &Order,
    before: Point,
    after: Option<Point>,
    head: Dot,
    len: u32,
    middle: Option<Middle>,
) -> Place {
    let plain = plain_place(order, before, after, head);
    let depth = order.depth(plain.0);
    if depth < NESTED {
        return plain;
    }

    // The `edge` is the neighbour at which the writer extends its own passage. Without one, a new passage begins.
    let Some(edge) = edge_to_grow(order, before, after, head, depth >= CROWDED) else {
        if depth < DEEP {
            return plain;
        }
        let middle = if len == 1 { middle } else { None };
        return climb(order, plain, before, after, head, middle);
    };

    let fits = |place: &Place| is_between(order, place, head, before, after);
    let Point { branch, index } = edge.element;
    // A reserved rank takes four more bytes, and is of little use in the middle of a branch. So keep Fugue's place if
    // it hangs on the neighbour's branch, and the neighbour is not the first element of that.
    let is_plain_enough = plain.0 == branch && index > 0 && depth < VERY_DEEP;
    if is_plain_enough {
        return plain;
    }

    // Prefer a rank beside the neighbour's branch, which adds no level, to one on the neighbour itself.
    let branches = branches_for(len, order.depth(branch));
    let middle = if branches == len { middle } else { None };
    let beside = edge.beside(order, branches, head, middle);
    beside.filter(fits).or_else(|| edge.below(order).filter(fits)).unwrap_or(plain)
}

/// The neighbour that the writer of `head` wrote last. At a crowded place any will do, and the deeper one has more room.
fn edge_to_grow(order: &Order, before: Point, after: Option<Point>, head: Dot, is_crowded: bool) -> Option<Edge> {
    let claim = |point: Point| {
        let branch = order.branch(point.branch)?;
        let own = (branch.head().replica() == head.replica()).then(|| branch.head().counter() + u64::from(point.index));
        if is_crowded { Some((branch.depth(), own)) } else { own.map(|_| (0, own)) }
    };
    match after {
        Some(after) if claim(after) > claim(before) => {
            Some(Edge { element: after, side: Side::Left, limit: Some(before) })
        }
        _ => claim(before).map(|_| Edge { element: before, side: Side::Right, limit: after }),
    }
}

/// The place that Fugue gives.
fn plain_place(order: &Order, before: Point, after: Option<Point>, head: Dot) -> Place {
    let at = |point: Point, side| (point.branch, Hook { index: point.index, side, rank: 0 });
    let is_forgiving = |branch: &Branch| branch.depth() >= FORGIVING && !is_single(branch);
    match after {
        Some(after) if order.is_within(after.branch, before.branch) => at(topmost(order, before, after), Side::Left),
        // Whoever types backwards goes on before what it typed last, wherever that hangs.
        Some(after)
            if order.writer(after.branch) == Some(head.replica())
                && order.writer(before.branch) != Some(head.replica())
                && is_after(order, &at(after, Side::Left), head, before) =>
        {
            at(after, Side::Left)
        }
        _ if order.writer(before.branch) != Some(head.replica())
            && order.branch(before.branch).is_some_and(is_forgiving) =>
        {
            at(Point { index: END, ..before }, Side::Right)
        }
        _ => at(before, Side::Right),
    }
}

/// Returns the element on whose left a new branch should hang, where `after` lies in or below the branch of `before`.
///
/// The path up from `after` may hang on the right of removed elements that stand between the two neighbours. The one
/// nearest to the root gives the shortest name. If there is none, this returns `after`.
fn topmost(order: &Order, before: Point, after: Point) -> Point {
    let mut found = after;
    let mut branch = after.branch;
    while branch != before.branch {
        let (above, hook) = order.hook(branch);
        // `END` names no element. In the branch of `before`, only an element behind `before` is between the neighbours.
        if hook.side == Side::Right && hook.index != END && (above != before.branch || hook.index > before.index) {
            found = Point { branch: above, index: hook.index };
        }
        branch = above;
    }
    found
}

fn is_after(order: &Order, (above, hook): &Place, head: Dot, before: Point) -> bool {
    order.compare_new(*above, hook, head, before) == Ordering::Greater
}

fn is_between(order: &Order, place: &Place, head: Dot, before: Point, after: Option<Point>) -> bool {
    is_after(order, place, head, before)
        && after.is_none_or(|after| order.compare_new(place.0, &place.1, head, after) == Ordering::Less)
}

/// Returns a place nearer to the root than `place` that also lies between the neighbours `before` and `after`, or
/// `place` itself if there is none. It tries the places beside each branch on the path to the root, and the topmost one
/// wins.
///
/// This keeps names short. Others can go there, too, so it is only for the first element of a passage, whose dot is
/// `head`.
fn climb(order: &Order, place: Place, before: Point, after: Option<Point>, head: Dot, middle: Option<Middle>) -> Place {
    let is_too_deep = order.depth(place.0) >= 2 * DEEP;
    let mut found = None;
    let mut branch = place.0;
    // Nothing beside a branch that holds both neighbours lies between them.
    let holds_both = |branch| {
        order.is_within(before.branch, branch) && after.is_some_and(|after| order.is_within(after.branch, branch))
    };
    while branch != ROOT && !holds_both(branch) {
        let (above, hook) = order.hook(branch);

        // Only a place less than `DEEP / 2` deep is worth taking. If `place` is too deep, any higher one is.
        if order.depth(above) < DEEP / 2 || (is_too_deep && found.is_none()) {
            let child = |point: Point| order.towards(above, point.branch).map(|child| *order.hook(child).1);
            let (left, right) = (child(before), after.and_then(child));
            let fits = |place: &Place| {
                // Between two branches with equal hooks there would be no room any more.
                let is_free = left != Some(place.1) && right != Some(place.1);
                is_free && !place.1.is_reserved() && is_between(order, place, head, before, after)
            };

            // The candidates are one step of rank to either side of this branch, and halfway between the branches that
            // hold the two neighbours.
            let between = left.zip(right).and_then(|(left, right)| halfway(&left, &right, middle));
            let beside = [-STEP, STEP].map(|step| Some(Hook { rank: hook.rank.checked_add(step)?, ..*hook }));
            let mut places = beside.into_iter().chain([between]).flatten().map(|hook| (above, hook));
            found = places.find(fits).or(found);
        }
        branch = above;
    }
    found.unwrap_or(place)
}

/// Between two branches at one place.
fn halfway(left: &Hook, right: &Hook, middle: Option<Middle>) -> Option<Hook> {
    let rank = (left.rank & right.rank) + ((left.rank ^ right.rank) >> 1);
    // One insert into the middle is no pattern yet.
    let rank = match middle {
        Some(middle) if left.rank.abs_diff(right.rank) < STEP.unsigned_abs() => {
            middle.rank([left.rank, right.rank], 1).unwrap_or(rank)
        }
        _ => rank,
    };
    ((left.index, left.side) == (right.index, right.side)).then_some(Hook { rank, ..*left })
}
