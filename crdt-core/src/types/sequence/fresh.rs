//! Makes the sequence of a new text or list at once. All its elements lie in one branch at the root, so nothing is searched.

use alloc::vec::Vec;

use super::order::{Order, Point};
use super::restored::Covered;
use super::rope::{Rope, Span};
use super::{Branch, Sequence};

/// The elements of a new list, in order.
#[derive(Default)]
pub(crate) struct NewElements {
    spans: Vec<Span>,
    count: u32,
}

impl NewElements {
    /// Appends the element with this number in the branch, and returns its place. Consecutive numbers share one span.
    pub(crate) fn push(&mut self, index: u32) -> Point {
        let span = Span::new(Point { branch: Sequence::ONLY_BRANCH, index }, 1);
        match self.spans.last_mut() {
            Some(last) if last.goes_on_in(&span) => last.len += 1,
            _ => self.spans.push(span),
        }
        self.count += 1;
        span.first()
    }
}

impl Sequence {
    /// The handle of the branch of such a sequence.
    pub(crate) const ONLY_BRANCH: u32 = 1;

    /// So many characters fit one leaf of the rope.
    pub(crate) const SHORT_TEXT_MAX: usize = 256;

    /// Makes the sequence of a text of `len` characters, at most [`SHORT_TEXT_MAX`](Self::SHORT_TEXT_MAX), which are
    /// the first elements of `branch`.
    pub(crate) fn of_short_text(branch: Branch, len: u32, text: &str, seed: u64) -> Self {
        let spans = Vec::from([Span::new(Point { branch: Self::ONLY_BRANCH, index: 0 }, len)]);
        Self::of_parts(Order::of_one(branch, len, seed), Rope::of_leaf(spans, text))
    }

    /// Makes the sequence of a list whose items all lie in `branch`. Each item uses the branch twice: as an element,
    /// and by a [`hold`](Self::hold) for the item's name.
    pub(crate) fn of_items(branch: Branch, NewElements { mut spans, count }: NewElements, seed: u64) -> Self {
        /// So many items fit one leaf of the rope, even if each is a span of its own.
        const FEW: u32 = 16;
        let rope = if count <= FEW { Rope::of_leaf(spans, "") } else { Rope::of(&mut spans) };
        Self::of_parts(Order::of_one(branch, 2 * count, seed), rope)
    }

    /// Makes a sequence in which nothing was removed or restored yet.
    fn of_parts(order: Order, rope: Rope) -> Self {
        Self { order, rope, graves: 0, covered: Covered::new(), has_restored: false }
    }
}
