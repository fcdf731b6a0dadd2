//! The elements of a sequence in their order, with their text.
//!
//! A grave has no text, and is kept only for a while. Indexes and lengths count only the elements that a reader sees.
//! An `Extent` is a length both in elements (`len`) and in UTF-16 units (`utf16`), and `sums` has the extent before
//! each block.
//!
//! Two caches make edits near the last one cheap: the `Finger` for searches by name, and `Recent` for those by index.
//!
//! The copies of a large leaf share its text, until one of them is edited.

mod leaf;
mod lines;
mod span;
mod sums;

use core::cmp::Ordering;
use core::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use alloc::vec::Vec;

use super::order::{Order, Point, ROOT};
use crate::collections::nested::Nested as _;
use crate::collections::utf8::byte_at;
use crate::data::change::Extent;
use leaf::{ELEMENTS_MAX, Letters, breaks_of_large, has_break};
pub(crate) use leaf::{LARGE, Leaf, extent};
pub(crate) use span::Span;
use sums::Sums;

/// A block is split when it has more leaves than this.
const LEAVES_MAX: usize = 64;

/// Spans in order, with their text. The elements of a list have none here.
///
/// They lie in leaves, and the leaves in blocks. Each leaf and block knows how many elements it has, so that an index leads
/// to its element by a few dozen additions. Nothing outside points in here: an element is found by its name, which is
/// compared with others.
#[derive(Clone, Default)]
pub(crate) struct Rope {
    blocks: Vec<Block>,
    sums: Sums,
    len: Extent,
    recent: Recent,
    finger: Finger,
}

/// The span at which the next search by name begins. Searches check what they find there, so any value is safe.
///
/// A writer finds its place by index, and then changes the sequence by name, as a merge does. It can only read while it looks
/// for its place. So this is an atomic number.
#[derive(Default)]
struct Finger(AtomicUsize);

impl Finger {
    fn get(&self) -> Gap {
        let packed = self.0.load(Relaxed);
        Gap { block: packed >> 16, leaf: packed >> 8 & 0xff, span: packed & 0xff, offset: 0 }
    }

    fn set(&self, gap: Gap) {
        self.0.store(gap.block << 16 | gap.leaf << 8 | gap.span, Relaxed);
    }
}

impl Clone for Finger {
    fn clone(&self) -> Self {
        Self::default()
    }
}

/// The start of a span shortly before the last change. The next change is mostly there, too.
#[derive(Clone, Copy, Default)]
struct Recent {
    block: usize,
    leaf: usize,
    span: usize,
    /// How many elements a reader sees before the leaf, and in the leaf before the span.
    before_leaf: usize,
    before_span: usize,
    tail: Option<Tail>,
}

/// The end of the last insert, if nothing of its branch stands behind it. Whoever types on needs no search then.
#[derive(Clone, Copy)]
struct Tail {
    /// The span that ends there, in the recent leaf.
    span: usize,
    /// Where it ends in the text of the leaf.
    byte: usize,
    /// How many elements a reader sees up to there.
    elements: usize,
    branch: u32,
}

/// It has at least one leaf.
#[derive(Clone, Default)]
struct Block {
    leaves: Vec<Leaf>,
    len: Extent,
    /// Whether one of the leaves may have a `\n`.
    has_break: bool,
}

/// A place between two elements: that many elements of a span stand before it.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Gap {
    block: usize,
    leaf: usize,
    span: usize,
    offset: u32,
}

impl Rope {
    /// How much a reader sees.
    pub(crate) fn len(&self) -> Extent {
        self.len
    }

    fn leaf(&self, gap: Gap) -> Option<&Leaf> {
        self.blocks.get(gap.block)?.leaves.get(gap.leaf)
    }

    /// The gap before an element, if it is known, or else where it belongs.
    pub(crate) fn seek(&self, order: &Order, to: Point) -> Gap {
        self.seek_near(order, to).unwrap_or_else(|| self.seek_far(order, to))
    }

    /// If an element is in the span at the finger: the gap before it, and the span from there on.
    #[inline]
    pub(crate) fn at_finger(&self, element: Point) -> Option<(Gap, Span)> {
        let near = self.finger.get();
        let span = self.leaf(near)?.spans.get(near.span).filter(|span| span.branch == element.branch)?;
        let offset = element.index.checked_sub(span.index).filter(|offset| *offset < span.len)?;
        Some((Gap { offset, ..near }, span.skip(offset)))
    }

    /// Tells the next search by name where to begin.
    pub(crate) fn point_at(&self, gap: Gap) {
        self.finger.set(gap);
    }

    /// Looks at the finger, and at the spans of the same branch in its leaf. Numbers are much cheaper to compare than names.
    #[inline]
    fn seek_near(&self, order: &Order, to: Point) -> Option<Gap> {
        let near = self.finger.get();
        let spans = &self.leaf(near)?.spans;
        let is_before = |span: &Span| span.branch == to.branch && span.index <= to.index;
        let reaches = |span: &Span| is_before(span) && to.index - span.index <= span.len;
        let span = if reaches(spans.get(near.span)?) { Some(near.span) } else { spans.iter().rposition(is_before) };
        let gap = match span {
            Some(span) => Gap { span, offset: (to.index - spans[span].index).min(spans[span].len), ..near },
            None => Some(Gap { offset: order.before(to, &spans[near.span]), ..near }).filter(|gap| gap.offset > 0)?,
        };
        match self.after(gap) {
            Some((gap, next)) if next.first() == to => Some(gap),
            // What follows a branch and does not hang on it stands behind all of it.
            Some((_, next)) if span.is_some() && !order.is_within(next.branch, to.branch) => Some(gap),
            Some((_, next)) if gap.offset == spans[gap.span].len && order.compare(next.first(), to).is_lt() => None,
            _ => Some(gap),
        }
    }

    #[inline(never)]
    fn seek_far(&self, order: &Order, to: Point) -> Gap {
        let begins = |span: &Span| order.compare(span.first(), to) != Ordering::Greater;
        let (block, leaf) = match self.near_leaf(begins) {
            Some(recent) => recent,
            None => {
                let block = self.blocks.partition_point(|block| begins(&block.leaves[0].spans[0])).saturating_sub(1);
                let Some(leaves) = self.blocks.get(block).map(|block| &block.leaves) else { return Gap::default() };
                (block, leaves.partition_point(|leaf| begins(&leaf.spans[0])).saturating_sub(1))
            }
        };
        let spans = &self.blocks[block].leaves[leaf].spans;
        let span = spans.partition_point(begins).saturating_sub(1);
        Gap { block, leaf, span, offset: order.before(to, &spans[span]) }
    }

    /// Counts the visible elements for which `is_before` returns true. It must be true up to some element and false
    /// from there on, as this is a binary search through blocks, leaves, spans and one span. It finds the index of a
    /// name whose branch may be unknown here.
    pub(crate) fn count(&self, is_before: impl Fn(Point) -> bool) -> usize {
        let begins = |span: &Span| is_before(span.first());
        let block = self.blocks.partition_point(|block| begins(&block.leaves[0].spans[0])).saturating_sub(1);
        let Some(leaves) = self.blocks.get(block).map(|block| &block.leaves) else { return 0 };
        let leaf = leaves.partition_point(|leaf| begins(&leaf.spans[0])).saturating_sub(1);
        let spans = &leaves[leaf].spans;
        let span = spans.partition_point(begins).saturating_sub(1);
        let mut offset = 0;
        let mut end = spans[span].len;
        while offset < end {
            let middle = offset + (end - offset) / 2;
            if is_before(spans[span].skip(middle).first()) {
                offset = middle + 1;
            } else {
                end = middle;
            }
        }
        self.extent_before(Gap { block, leaf, span, offset }).len
    }

    /// The leaf of the finger, if what is sought is there.
    fn near_leaf(&self, begins: impl Fn(&Span) -> bool) -> Option<(usize, usize)> {
        let Gap { block, leaf, .. } = self.finger.get();
        let leaves = &self.blocks.get(block)?.leaves;
        let next = leaves.get(leaf + 1).or_else(|| self.blocks.get(block + 1).map(|block| &block.leaves[0]));
        let is_here = begins(&leaves.get(leaf)?.spans[0]) && next.is_none_or(|next| !begins(&next.spans[0]));
        is_here.then_some((block, leaf))
    }

    /// Returns the gap right after the first `elements` visible elements, before any grave that follows them. There
    /// must be that many.
    #[cfg_attr(not(crdt_small), inline)]
    pub(crate) fn gap(&self, mut elements: usize) -> Gap {
        let mut gap = Gap::default();
        if elements == 0 {
            return gap;
        }

        // Start at the last change if the gap is in its leaf. Otherwise find the block by its sum, and scan its leaves.
        let Recent { block, leaf, span, before_leaf, before_span, .. } = self.recent;
        if elements > before_leaf && elements - before_leaf <= self.blocks[block].leaves[leaf].len.len {
            gap.block = block;
            gap.leaf = leaf;
            elements -= before_leaf;
            if elements > before_span {
                gap.span = span;
                elements -= before_span;
            }
        } else {
            let (block, start) = self.sums.find(|start| start.len < elements);
            gap.block = block;
            elements -= start.len;
            let leaves = &self.blocks[gap.block].leaves;
            while elements > leaves[gap.leaf].len.len {
                elements -= leaves[gap.leaf].len.len;
                gap.leaf += 1;
            }
        }

        let spans = &self.blocks[gap.block].leaves[gap.leaf].spans;
        while elements > spans[gap.span].shown() {
            elements -= spans[gap.span].shown();
            gap.span += 1;
        }
        Gap { offset: elements as u32, ..gap }
    }

    /// The element right before a gap. There must be one in its span.
    pub(crate) fn before(&self, gap: Gap) -> Point {
        let span = self.blocks[gap.block].leaves[gap.leaf].spans[gap.span];
        debug_assert!(gap.offset > 0, "an element stands before the gap in its span");
        span.skip(gap.offset - 1).first()
    }

    /// The part of its span that stands before a gap, with the gap before that.
    pub(crate) fn span_before(&self, gap: Gap) -> Option<(Gap, Span)> {
        let span = self.leaf(gap)?.spans[gap.span];
        (gap.offset > 0).then(|| (Gap { offset: 0, ..gap }, span.take(gap.offset)))
    }

    /// Returns the elements that follow a gap, up to the end of their span, with the gap right before them. At the end
    /// of a span, that is the whole next span. Returns `None` at the end of the rope.
    #[cfg_attr(not(crdt_small), inline(always))]
    pub(crate) fn after(&self, gap: Gap) -> Option<(Gap, Span)> {
        #[cfg(test)]
        crate::collections::steps::count();
        let leaves = &self.blocks.get(gap.block)?.leaves;
        let span = leaves[gap.leaf].spans[gap.span];
        if gap.offset < span.len {
            return Some((gap, span.skip(gap.offset)));
        }

        let gap = if gap.span + 1 < leaves[gap.leaf].spans.len() {
            Gap { span: gap.span + 1, offset: 0, ..gap }
        } else if gap.leaf + 1 < leaves.len() {
            Gap { leaf: gap.leaf + 1, span: 0, offset: 0, ..gap }
        } else {
            Gap { block: gap.block + 1, ..Gap::default() }
        };
        Some((gap, *self.leaf(gap)?.spans.get(gap.span)?))
    }

    /// All that follows a gap, from left to right.
    pub(crate) fn spans_after(&self, mut gap: Gap) -> impl Iterator<Item = (Gap, Span)> {
        core::iter::from_fn(move || self.after(gap).inspect(|(before, span)| gap = before.past(span.len)))
    }

    /// The gap right before an element that a reader sees, behind any removed ones. There must be that many.
    pub(crate) fn gap_before(&self, index: usize) -> Gap {
        let after = self.gap(index + 1);
        Gap { offset: after.offset - 1, ..after }
    }

    /// How much a reader sees before a gap.
    pub(crate) fn extent_before(&self, gap: Gap) -> Extent {
        let leaves = self.blocks[gap.block].leaves[..gap.leaf].iter().map(|leaf| leaf.len);
        let leaf = &self.blocks[gap.block].leaves[gap.leaf];
        let shown = leaf.shown_before(gap);
        leaves
            .fold(self.sums.before(gap.block) + extent(shown, &leaf.text[..leaf.byte_at(shown)]), |sum, len| sum + len)
    }

    /// Converts an offset in UTF-16 code units to the index of the element in which that unit lies. There must be that
    /// many.
    pub(crate) fn index_at_utf16(&self, mut utf16: usize) -> usize {
        let (block, start) = self.sums.find(|start| start.utf16 <= utf16);
        let mut index = start.len;
        utf16 -= start.utf16;
        let mut ends_before = |len: Extent| {
            let ends_before = len.utf16 <= utf16;
            if ends_before {
                utf16 -= len.utf16;
                index += len.len;
            }
            ends_before
        };

        // Skip whole leaves. Only a leaf with characters of two units has to be scanned.
        let leaf = self.blocks[block].leaves.iter().find(|leaf| !ends_before(leaf.len));
        let Some(leaf) = leaf.filter(|leaf| leaf.len.len < leaf.len.utf16) else { return index + utf16 };
        let before = |unit: &char| {
            let inside = unit.len_utf16() <= utf16;
            utf16 = utf16.saturating_sub(unit.len_utf16());
            inside
        };
        index + leaf.text.chars().take_while(before).count()
    }

    /// The text of elements that follow a gap in its span.
    pub(crate) fn text_of(&self, gap: Gap, elements: u32) -> &str {
        let leaf = &self.blocks[gap.block].leaves[gap.leaf];
        let first = leaf.shown_before(gap);
        let start = leaf.byte_at(first);
        let rest = &leaf.text[start..];
        &rest[..byte_at(rest, leaf.len.len - first, elements as usize)]
    }

    /// All spans, in order.
    pub(crate) fn spans(&self) -> impl Iterator<Item = Span> {
        self.blocks.iter().through(|block| &block.leaves).through(|leaf| &leaf.spans).copied()
    }

    /// Iterates over the text of each leaf, in order.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> + Clone {
        self.blocks.iter().through(|block| block.leaves.iter().map(|leaf| &*leaf.text))
    }

    /// Moves both caches to a gap at which a change is about to be made. Returns how many visible elements stand before
    /// the gap in its leaf, from which the caller finds the offset in the text.
    #[cfg_attr(not(crdt_small), inline(always))]
    fn approach(&mut self, gap: Gap) -> usize {
        self.finger.set(gap);
        let recent = &mut self.recent;
        let leaves = &self.blocks[gap.block].leaves;
        if (recent.block, recent.leaf) != (gap.block, gap.leaf) {
            let blocks = self.sums.before(gap.block).len;
            let before_leaf = leaves[..gap.leaf].iter().fold(blocks, |sum, leaf| sum + leaf.len.len);
            *recent = Recent { block: gap.block, leaf: gap.leaf, before_leaf, ..Recent::default() };
        }

        recent.tail = None;
        // `recent` moves to the span before the gap's own. The change may join the two, and then only the earlier one
        // still starts where it did.
        let spans = &leaves[gap.leaf].spans;
        let to = gap.span.saturating_sub(1);
        while recent.span > to {
            recent.span -= 1;
            recent.before_span -= spans[recent.span].shown();
        }

        while recent.span < to {
            recent.before_span += spans[recent.span].shown();
            recent.span += 1;
        }

        let between = if to < gap.span { spans[to].shown() } else { 0 };
        recent.before_span + between + spans[gap.span].take(gap.offset).shown()
    }

    /// Makes a rope of these spans, without text.
    pub(crate) fn of(mut spans: &mut [Span]) -> Self {
        let mut rope = Self::default();
        while !spans.is_empty() {
            let mut block = Block::default();
            while !spans.is_empty() && block.leaves.len() < LEAVES_MAX / 2 {
                let leaf = Leaf::take_from(&mut spans);
                block.len += leaf.len;
                block.leaves.push(leaf);
            }
            rope.len += block.len;
            rope.blocks.push(block);
        }
        rope.sums = Sums::of(&rope.blocks);
        rope
    }

    /// Makes a rope of one leaf. The spans and their text must fit that.
    pub(super) fn of_leaf(spans: Vec<Span>, text: &str) -> Self {
        let len = extent(spans.iter().map(Span::shown).sum(), text);
        let has_break = has_break(text);
        let leaves = Vec::from([Leaf { spans, text: Letters::Own(text.into()), len, has_break }]);
        Self { blocks: Vec::from([Block { leaves, len, has_break }]), len, ..Self::default() }
    }

    /// The branch that the last insert went into, if that ended after so many elements and nothing of the branch follows.
    #[inline]
    pub(crate) fn open_branch(&self, elements: usize) -> Option<u32> {
        self.recent.tail.filter(|tail| tail.elements == elements).map(|tail| tail.branch)
    }

    /// Appends a span to the last insert without a search, which is the short path for typing. Returns false, and
    /// changes nothing, if the span does not continue that insert, or if the leaf has no room.
    #[cfg_attr(not(crdt_small), inline(always))]
    pub(crate) fn type_on(&mut self, span: Span, text: &str) -> bool {
        let Recent { block, leaf, tail: Some(tail), .. } = &mut self.recent else {
            return false;
        };

        let block = &mut self.blocks[*block];
        let leaf = &mut block.leaves[*leaf];
        let last = &mut leaf.spans[tail.span];
        if !last.goes_on_in(&span) || leaf.len.len + span.shown() > ELEMENTS_MAX {
            return false;
        }

        let len = extent(span.shown(), text);
        last.len += span.len;
        leaf.text.to_mut().insert_str(tail.byte, text);
        if has_break(text) {
            leaf.has_break = true;
            block.has_break = true;
        }

        tail.byte += text.len();
        tail.elements += len.len;
        leaf.len += len;
        block.len += len;
        self.len += len;
        self.sums.change(self.recent.block, |sum| *sum += len);
        true
    }

    /// Inserts a span with its text at a gap. `is_last` says that nothing of its branch, and nothing that hangs on
    /// that, stands behind the gap. Then [`type_on`](Self::type_on) may continue it.
    pub(crate) fn insert(&mut self, gap: Gap, span: Span, text: &str, is_last: bool) {
        let len = extent(span.shown(), text);
        let has_break = has_break(text);

        // An empty rope needs a first leaf. Behind a shared leaf, a new one saves copying the shared text.
        if self.leaf(gap).is_none_or(Leaf::is_shared) && self.is_end_of_leaf(gap) {
            let gap =
                self.add_leaf(gap, Leaf { spans: Vec::from([span]), text: Letters::Own(text.into()), len, has_break });
            return self.settle(gap);
        }

        self.len += len;
        let before = self.approach(gap);
        self.sums.change(gap.block, |sum| *sum += len);
        let block = &mut self.blocks[gap.block];
        block.len += len;

        let leaf = &mut block.leaves[gap.leaf];
        let byte = leaf.byte_at(before);
        leaf.text.to_mut().insert_str(byte, text);
        leaf.has_break |= has_break;
        block.has_break |= has_break;
        leaf.len += len;

        // The span extends the one before it, or else becomes a new one. In the middle of a span, it splits that.
        let whole = leaf.spans[gap.span];
        let mut at = gap.span;
        if gap.offset == whole.len && whole.goes_on_in(&span) {
            leaf.spans[at].len += span.len;
        } else {
            if gap.offset > 0 {
                at += 1;
                if gap.offset < whole.len {
                    leaf.spans[gap.span] = whole.take(gap.offset);
                    leaf.spans.insert(at, whole.skip(gap.offset));
                }
            }
            leaf.spans.insert(at, span);
        }

        leaf.join(at);
        self.finger.set(Gap { span: at, ..gap });

        // Remember the end of this insert for the next keystroke. Nobody types on in text that an undo has restored,
        // for which `restored` is not `ROOT`.
        let elements = self.recent.before_leaf + before + len.len;
        self.recent.tail = (is_last && span.restored == ROOT).then_some(Tail {
            span: at,
            byte: byte + text.len(),
            elements,
            branch: span.branch,
        });
        self.settle(gap);
    }

    /// Returns true if nothing of its leaf follows a gap, or if the rope is empty.
    pub(crate) fn is_end_of_leaf(&self, gap: Gap) -> bool {
        self.leaf(gap).is_none_or(|leaf| gap.span + 1 == leaf.spans.len() && gap.offset == leaf.spans[gap.span].len)
    }

    /// Returns the leaf of a gap if its text is shared and has exactly `elements` elements. A run of that length behind
    /// the gap is then the whole leaf.
    pub(crate) fn shared_leaf(&self, gap: Gap, elements: u32) -> Option<&Leaf> {
        self.leaf(gap).filter(|leaf| leaf.is_shared() && leaf.len.len == elements as usize)
    }

    /// Puts a leaf into a gap at the [end of one](Self::is_end_of_leaf). Returns the gap at its start.
    pub(crate) fn add_leaf(&mut self, gap: Gap, leaf: Leaf) -> Gap {
        let len = leaf.len;
        let has_break = leaf.has_break;
        self.len += len;
        self.recent = Recent::default();

        // Only an empty rope has no block at the gap.
        let Some(block) = self.blocks.get_mut(gap.block) else {
            self.blocks = Vec::from([Block { leaves: Vec::from([leaf]), len, has_break }]);
            return Gap::default();
        };

        block.leaves.insert(gap.leaf + 1, leaf);
        block.len += len;
        block.has_break |= has_break;
        self.sums.change(gap.block, |sum| *sum += len);

        // If the block has to be split, the new leaf may end up in its second part.
        let mut start = Gap { block: gap.block, leaf: gap.leaf + 1, span: 0, offset: 0 };
        if block.leaves.len() > LEAVES_MAX {
            self.split_block(gap.block);
            if let Some(leaf) = start.leaf.checked_sub(self.blocks[gap.block].leaves.len()) {
                start = Gap { block: gap.block + 1, leaf, ..start };
            }
        }

        self.finger.set(start);
        start
    }

    /// Removes elements that follow a gap in its span. With `remember`, a grave takes their place. Returns true if that
    /// is a new grave, and not joined with a neighbour: deleting letter by letter leaves only one. The caller counts
    /// new graves, to know when to forget old ones.
    pub(crate) fn remove(&mut self, gap: Gap, elements: u32, remember: bool) -> bool {
        let first = self.approach(gap);
        let block = &mut self.blocks[gap.block];
        let leaf = &mut block.leaves[gap.leaf];
        let whole = leaf.spans[gap.span];

        // A grave has no text, and counts in no length.
        if !whole.is_dead() {
            let start = leaf.byte_at(first);
            let end = leaf.byte_at(first + elements as usize);
            let len = extent(elements as usize, &leaf.text[start..end]);
            let had_break = has_break(&leaf.text[start..end]);
            leaf.text.to_mut().drain(start..end);
            if had_break {
                leaf.has_break = has_break(&leaf.text);
            }
            leaf.len -= len;
            block.len -= len;
            self.len -= len;
            self.sums.change(gap.block, |sum| *sum -= len);
        }

        // The span falls into up to three parts. The age 1 makes the middle one a grave of the youngest generation. A
        // grave keeps only the place, so it drops the link to the branch of an undo that had restored it (`ROOT` means
        // none).
        let gone = Span { age: 1, restored: ROOT, ..whole.skip(gap.offset).take(elements) };
        let before = whole.take(gap.offset);
        let after = whole.skip(gap.offset + elements);
        let spans = &mut leaf.spans;
        let at = gap.span;
        let mut is_new = false;
        if remember && before.len > 0 && after.len == 0 && spans.get(at + 1).is_some_and(|next| gone.goes_on_in(next)) {
            // The end of a span joins the grave behind it, as with the backspace key. No span has to be shifted.
            spans[at] = before;
            spans[at + 1] = gone.take(elements + spans[at + 1].len);
        } else {
            // The parts are listed backwards, because each is inserted before the previous one.
            let parts = [(after, after.len > 0), (gone, remember), (before, before.len > 0)];
            let mut parts = parts.iter().filter(|(_, stays)| *stays).map(|(part, _)| *part);
            match parts.next() {
                Some(last) => spans[at] = last,
                None => _ = spans.remove(at),
            }
            for part in parts {
                spans.insert(at, part);
            }
            // Neighbours that were kept apart may belong together now. If any are joined, the number of spans falls,
            // and the grave does not count as new.
            let apart = spans.len();
            for at in (at.saturating_sub(1)..apart.min(at + 2)).rev() {
                leaf.join(at);
            }
            is_new = remember && leaf.spans.len() == apart;
        }

        self.settle(gap);
        is_new
    }

    /// Distributes a text over a rope whose spans were inserted without one, as after decoding, and recomputes all
    /// lengths. The text must have one character for each element that a reader sees.
    pub(crate) fn fill(&mut self, mut text: &str) {
        let mut left = self.len.len;
        // What is remembered of the last change counts bytes, too.
        (self.len, self.recent) = Default::default();
        for block in &mut self.blocks {
            block.len = Extent::default();
            let mut at = 0;
            while let Some(leaf) = block.leaves.get_mut(at) {
                let (here, rest) = text.split_at(byte_at(text, left, leaf.len.len));

                // A large leaf whose text would be slow to search is replaced by ordinary ones, which are filled next.
                let breaks = if leaf.len.len == LARGE { breaks_of_large(here) } else { Some(has_break(here)) };
                let Some(has_break) = breaks else {
                    let mut short = Self::of(&mut leaf.spans);
                    let mut after = block.leaves.split_off(at + 1);
                    block.leaves.pop();
                    for short in &mut short.blocks {
                        block.leaves.append(&mut short.leaves);
                    }
                    block.leaves.append(&mut after);
                    continue;
                };

                #[cfg(test)]
                if leaf.len.len == LARGE {
                    crate::short_paths::ShortPath::LargeLeaf.count();
                }

                at += 1;
                left -= leaf.len.len;
                text = rest;
                leaf.text =
                    if leaf.len.len == LARGE { Letters::Shared(here.into()) } else { Letters::Own(here.into()) };
                leaf.len = extent(leaf.len.len, here);
                leaf.has_break = has_break;
                block.len += leaf.len;
                block.has_break |= leaf.has_break;
            }
            self.len += block.len;
        }

        self.sums = Sums::of(&self.blocks);

        // Cutting up large leaves may have overfilled their blocks.
        for at in (0..self.blocks.len()).rev() {
            if self.blocks[at].leaves.len() > LEAVES_MAX {
                self.split_block(at);
            }
        }
    }

    /// Splits and joins leaves after a change in one of them.
    fn settle(&mut self, gap: Gap) {
        let leaves = &mut self.blocks[gap.block].leaves;
        let leaf = &mut leaves[gap.leaf];
        if leaf.is_full() {
            self.recent = Recent::default();
            if leaf.len.len > ELEMENTS_MAX + ELEMENTS_MAX / 2 {
                // A long text was put in.
                let mut long = Self::of(&mut leaf.spans);
                long.fill(&leaf.text);
                let mut after = leaves.split_off(gap.leaf + 1);
                leaves.pop();
                for block in &mut long.blocks {
                    leaves.append(&mut block.leaves);
                }
                leaves.append(&mut after);
            } else {
                let half = leaf.halve();
                if let Some(span) = self.finger.get().span.checked_sub(leaf.spans.len()) {
                    self.finger.set(Gap { leaf: gap.leaf + 1, span, ..gap });
                }
                leaves.insert(gap.leaf + 1, half);
            }
            if leaves.len() > LEAVES_MAX {
                self.split_block(gap.block);
            }
        } else if leaf.spans.is_empty() {
            self.recent = Recent::default();
            leaves.remove(gap.leaf);
            if leaves.is_empty() {
                self.blocks.remove(gap.block);
                self.sums = Sums::of(&self.blocks);
            }
        } else if let Some(next) = leaves.get(gap.leaf + 1)
            && leaves[gap.leaf].has_few(next)
        {
            let next = leaves.remove(gap.leaf + 1);
            leaves[gap.leaf].absorb(&next);
        }
    }

    /// Splits a block that has too many leaves.
    fn split_block(&mut self, at: usize) {
        while let Some(block) = self.blocks.get_mut(at).filter(|block| block.leaves.len() > LEAVES_MAX) {
            let leaves = block.leaves.split_off(block.leaves.len() - LEAVES_MAX / 2);
            let len = leaves.iter().fold(Extent::default(), |sum, leaf| sum + leaf.len);
            block.len -= len;
            let has_break = leaves.iter().any(|leaf| leaf.has_break);
            self.blocks.insert(at + 1, Block { leaves, len, has_break });
        }
        self.blocks[at].leaves.shrink_to(LEAVES_MAX);
        self.sums = Sums::of(&self.blocks);
    }

    /// Makes all graves one generation older. Removes those whose generation was above `oldest`, and passes them to
    /// `forget`. A visible span has the age 0, and keeps it. Spans and small leaves that become neighbours are joined.
    pub(crate) fn age(&mut self, oldest: u8, mut forget: impl FnMut(&Span)) {
        self.recent = Recent::default();
        self.blocks.retain_mut(|Block { leaves, .. }| {
            for leaf in leaves.iter_mut() {
                for at in (0..leaf.spans.len()).rev() {
                    let span = &mut leaf.spans[at];
                    if span.age <= oldest {
                        span.age += u8::from(span.is_dead());
                        continue;
                    }
                    forget(&leaf.spans.remove(at));
                    if at > 0 && !leaf.spans[at - 1].is_dead() {
                        leaf.join(at - 1);
                    }
                }
            }

            leaves.retain(|leaf| !leaf.spans.is_empty());
            leaves.dedup_by(|next, leaf| leaf.has_few(next).then(|| leaf.absorb(next)).is_some());
            !leaves.is_empty()
        });
        self.sums = Sums::of(&self.blocks);
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        let leaves = |block: &Block| {
            let leaf = |leaf: &Leaf| leaf.spans.capacity() * size_of::<Span>() + leaf.text.capacity();
            block.leaves.capacity() * size_of::<Leaf>() + block.leaves.iter().map(leaf).sum::<usize>()
        };
        self.blocks.capacity() * size_of::<Block>()
            + self.sums.heap_bytes()
            + self.blocks.iter().map(leaves).sum::<usize>()
    }
}

impl Gap {
    /// The gap that many elements further in the same span.
    pub(crate) fn past(self, elements: u32) -> Self {
        Self { offset: self.offset + elements, ..self }
    }
}
