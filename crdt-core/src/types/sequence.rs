//! What texts and lists are made of: elements in an order that all replicas agree on.
//!
//! Each element is named by a place in a tree. The name never changes, and any two names can be compared. So an element can
//! be put in without any other one being there, and a removal leaves nothing behind. This follows *Fugue* (Weidner,
//! Kleppmann, *The Art of the Fugue*, 2023) and position strings (Weidner, 2022).
//!
//! ```text
//! branch.rs   the names
//! order.rs    compares them
//! rope.rs     holds the elements, and finds the one at an index
//! place.rs    chooses a name for what a writer inserts
//! copy.rs     chooses a name for what an undo puts back
//! anchor.rs   positions that stay
//! columns.rs  the bytes
//! load.rs     puts what was read in order
//! ```

use alloc::string::String;

use crate::change::Extent;
use crate::small::SmallVec;
use crate::{Dot, DotRun};

mod anchor;
mod branch;
pub(crate) mod columns;
mod copy;
mod load;
mod order;
mod place;
mod rope;
#[cfg(test)]
pub(crate) mod tests;

pub use anchor::{Anchor, Side};
pub(crate) use branch::{Branch, Name};
use order::Order;
pub(crate) use order::Point;
use rope::{Gap, Rope, Span, byte_at};

/// How deep branches may hang on each other. A writer stays above that; see [`Sequence::branch_at`].
pub(crate) const DEPTH_MAX: u32 = 1_024;

/// A span is put in by pieces of this many elements, so that no leaf grows much beyond its limit.
const PIECE: u32 = 256;

/// The places of at least so many removed stretches are remembered.
///
/// Only what is typed at such a place before the replicas have heard of each other needs it, so a short memory is enough.
/// It is not worth asking what all replicas have: with 4 graves, recorded sessions sent at most 2 % less and held 0.7 MB less.
const GRAVES: usize = 1_024;

/// Graves are forgotten a generation at a time, by one pass over all spans. That is cheaper than a search for each grave.
const GENERATIONS: u8 = 4;

/// In a long sequence, a generation has one grave for so many elements. This limits what the pass costs for each grave.
const ELEMENTS_PER_GRAVE: usize = 512;

/// The elements of one text or list.
///
/// It also remembers for a while where elements were that are gone. Somebody who has not heard of the removal may be typing
/// there, and what is typed here must not get mixed with that. This memory is no part of the value or of its bytes. It
/// only helps a writer to choose a place, and losing it breaks nothing. It is lost when most of a long text was removed,
/// as what is left is then put into a fresh store. An edit that is rolled back may add to it, or push old places out.
#[derive(Clone)]
pub(crate) struct Sequence {
    order: Order,
    rope: Rope,
    /// How many graves the youngest generation has.
    graves: usize,
}

impl Sequence {
    pub(crate) fn with_seed(seed: u64) -> Self {
        Self { order: Order::with_seed(seed), rope: Rope::default(), graves: 0 }
    }

    pub(crate) fn len(&self) -> Extent {
        self.rope.len()
    }

    /// The slot of a branch, which is made if it is new. An element must be put in there at once.
    pub(crate) fn enter(&mut self, branch: &Branch) -> u32 {
        self.order.enter(branch)
    }

    /// The slot of a branch, if it is known.
    pub(crate) fn find(&self, branch: &Branch) -> Option<u32> {
        self.order.find(branch)
    }

    pub(crate) fn branch(&self, slot: u32) -> &Branch {
        self.order.known(slot)
    }

    fn span(&self, dots: DotRun, slot: u32) -> Span {
        let index = self.branch(slot).index_of(dots.first()).expect("a place names the branch of its dots");
        Span { branch: slot, index, len: dots.len() as u32, age: 0 }
    }

    fn dots(&self, span: &Span) -> DotRun {
        DotRun::known(self.branch(span.branch).dot(span.index), u64::from(span.len))
    }

    /// Puts elements into a branch, with their text if they have one.
    #[inline]
    pub(crate) fn insert(&mut self, dots: DotRun, slot: u32, text: &str) {
        self.put(self.span(dots, slot), text);
    }

    #[inline]
    fn put(&mut self, span: Span, text: &str) {
        self.order.hold(span.branch, span.len);
        if !self.rope.type_on(span, text) {
            self.put_by_name(span, text);
        }
    }

    fn put_by_name(&mut self, mut span: Span, mut text: &str) {
        while span.len > 0 {
            let gap = self.rope.seek(&self.order, span.first());
            let next = self.rope.after(gap);
            let is_last = next.is_none_or(|(_, next)| !self.order.is_within(next.branch, span.branch));
            let room = match next {
                Some((gap, known)) if known.first() == span.first() => {
                    // It was taken out, and comes back.
                    let len = known.len.min(span.len);
                    self.rope.remove(gap, len, false);
                    self.order.release(known.branch, len);
                    continue;
                }
                Some((_, known)) if !is_last => self.order.before(known.first(), &span),
                _ => span.len,
            };
            let len = room.min(PIECE);
            let (piece, rest) = text.split_at(byte_at(text, span.len as usize, len as usize));
            self.rope.insert(gap, span.take(len), piece, is_last);
            (span, text) = (span.skip(len), rest);
        }
    }

    /// Takes elements out. If `remember` is set, their place is remembered for a while.
    pub(crate) fn remove(&mut self, dots: DotRun, slot: u32, remember: bool) {
        let span = self.span(dots, slot);
        let mut left = span;
        while left.len > 0 {
            let gap = self.rope.seek(&self.order, left.first());
            let len = self.rope.after(gap).map_or(left.len, |(_, known)| known.len.min(left.len));
            self.graves += usize::from(self.rope.remove(gap, len, remember));
            left = left.skip(len);
        }
        if !remember {
            self.order.release(slot, span.len);
        } else if self.graves > (GRAVES / usize::from(GENERATIONS)).max(self.len().len / ELEMENTS_PER_GRAVE) {
            self.age();
        }
    }

    /// Begins a new generation of graves, and forgets the oldest one.
    pub(crate) fn age(&mut self) {
        self.graves = 0;
        self.rope.age(GENERATIONS, |grave| self.order.release(grave.branch, grave.len));
    }

    /// Visits elements where they stand now, piece by piece: what is before them, and their text.
    pub(crate) fn locate(&self, dots: DotRun, slot: u32, visit: &mut dyn FnMut(Extent, Extent, &str)) {
        let mut left = self.span(dots, slot);
        while left.len > 0 {
            let gap = self.rope.seek(&self.order, left.first());
            let len = self.rope.after(gap).map_or(left.len, |(_, known)| known.len.min(left.len));
            let text = self.rope.text_of(gap, len);
            visit(self.rope.extent_before(gap), rope::extent(len as usize, text), text);
            left = left.skip(len);
        }
    }

    /// The text of elements in one branch.
    pub(crate) fn text_of(&self, dots: DotRun, slot: u32) -> String {
        let mut text = String::new();
        let mut left = self.span(dots, slot);
        while left.len > 0 {
            let gap = self.rope.seek(&self.order, left.first());
            let len = self.rope.after(gap).map_or(left.len, |(_, known)| known.len.min(left.len));
            text.push_str(self.rope.text_of(gap, len));
            left = left.skip(len);
        }
        text
    }

    /// The character of an element.
    pub(crate) fn character(&self, dot: Dot, slot: u32) -> char {
        let gap = self.rope.seek(&self.order, self.span(dot.into(), slot).first());
        self.rope.text_of(gap, 1).chars().next().expect("each element of a text has a character")
    }

    /// The dots of elements by their index, in the order of the elements. There must be that many.
    pub(crate) fn dots_at(&self, index: usize, elements: usize) -> SmallVec<[DotRun; 1]> {
        let mut dots = SmallVec::new();
        self.visit_range(index, elements, |gap, span| {
            if dots.is_empty() {
                self.rope.point_at(gap);
            }
            dots.push(self.dots(&span));
        });
        dots
    }

    /// Visits so many elements from an index on, each span with the gap before it. There must be that many.
    fn visit_range(&self, index: usize, elements: usize, mut visit: impl FnMut(Gap, Span)) {
        if elements == 0 {
            return;
        }
        let mut left = elements as u32;
        for (gap, span) in self.rope.spans_after(self.rope.gap_before(index)).filter(|(_, span)| !span.is_dead()) {
            let part = span.take(span.len.min(left));
            visit(gap, part);
            left -= part.len;
            // Stop here: looking for the next live span could skip a thousand removed ones.
            if left == 0 {
                return;
            }
        }
    }

    /// The elements from an index on. There must be that many.
    pub(crate) fn points_from(&self, index: usize) -> impl Iterator<Item = Point> {
        let spans = self.rope.spans_after(self.rope.gap(index)).map(|(_, span)| span).filter(|span| !span.is_dead());
        spans.flat_map(|Span { branch, index, len, .. }| (index..index + len).map(move |index| Point { branch, index }))
    }

    /// How many elements stand before a place, whether or not one is there.
    pub(crate) fn index_of(&self, place: Point) -> usize {
        if self.len().len == 0 { 0 } else { self.rope.extent_before(self.rope.seek(&self.order, place)).len }
    }

    pub(crate) fn name(&self, place: Point) -> Name {
        Name { branch: self.branch(place.branch).clone(), index: place.index }
    }

    /// The dot of an element.
    pub(crate) fn dot(&self, place: Point) -> Dot {
        self.branch(place.branch).dot(place.index)
    }

    /// Puts in an element without text.
    pub(crate) fn show(&mut self, Point { branch, index }: Point) {
        self.put(Span { branch, index, len: 1, age: 0 }, "");
    }

    /// Takes out an element. If `remember` is set, its place is remembered for a while.
    pub(crate) fn hide(&mut self, place: Point, remember: bool) {
        self.remove(self.dot(place).into(), place.branch, remember);
    }

    /// Keeps a branch until it is [released](Self::release), even if no element is in it.
    pub(crate) fn hold(&mut self, branch: u32) {
        self.order.hold(branch, 1);
    }

    pub(crate) fn release(&mut self, branch: u32) {
        self.order.release(branch, 1);
    }

    /// The text between two indexes.
    pub(crate) fn slice(&self, index: usize, elements: usize) -> String {
        let mut text = String::new();
        self.visit_range(index, elements, |gap, span| text.push_str(self.rope.text_of(gap, span.len)));
        text
    }

    /// Gives the elements their characters, where they were put in without. False if there are more or fewer.
    pub(crate) fn fill(&mut self, text: &str) -> bool {
        let fits = text.chars().count() == self.len().len;
        if fits {
            self.rope.fill(text);
        }
        fits
    }

    /// How many UTF-16 code units stand before an index.
    pub(crate) fn utf16_at(&self, index: usize) -> usize {
        if index >= self.len().len { self.len().utf16 } else { self.rope.extent_before(self.rope.gap(index)).utf16 }
    }

    /// The index before which so many UTF-16 code units stand, or the last one before which there are fewer.
    pub(crate) fn index_at_utf16(&self, utf16: usize) -> usize {
        if utf16 >= self.len().utf16 { self.len().len } else { self.rope.index_at_utf16(utf16) }
    }

    /// All texts, in order.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> + Clone {
        self.rope.texts()
    }

    /// Visits all elements that a reader sees, in order.
    pub(crate) fn visit(&self, visit: &mut dyn FnMut(DotRun, u32)) {
        self.live().for_each(|span| visit(self.dots(&span), span.branch));
    }

    /// How many runs the elements form.
    pub(crate) fn runs(&self) -> usize {
        self.live().count()
    }

    fn live(&self) -> impl Iterator<Item = Span> {
        self.rope.spans_after(Gap::default()).map(|(_, span)| span).filter(|span| !span.is_dead())
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        self.order.heap_bytes() + self.rope.heap_bytes()
    }
}
