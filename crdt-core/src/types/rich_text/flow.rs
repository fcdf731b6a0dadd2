//! One text with its styles.
//!
//! A style is tied to up to three *places*, which are positions of characters that stay valid after the character is
//! deleted. In memory a place is a `Point` in this flow's sequence, and in an entry it is a `Name`, which any replica
//! can resolve.
//!
//! The first block has no `\n` to hold its attributes; see `first.rs`.

use core::fmt;
use core::ops::{Range, RangeBounds};

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::FlowId;
use super::intervals::{Intervals, Styles, compare};
use super::style::{GONE, Held, Shape, Style};
use super::window::Window;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::nested::Nested as _;
use crate::collections::slab::{Slab, SlotId};
use crate::state::store::DotStore;
use crate::types::sequence::{Name, Point, Sequence};
use crate::types::text::bounds;
use crate::value::{Element, Fields};
use crate::{Text, Value};

/// The main text of a [`RichText`](super::RichText), or one cell. Rows and columns are flows with attributes alone.
#[derive(Clone, Default)]
pub struct Flow {
    pub(super) id: FlowId,
    pub(super) text: Text,
    pub(super) styles: Slab<Held>,
    /// By [`Class`](super::style::Class).
    pub(super) index: [Intervals; 3],
    /// The slots of the styles that are copies from the first block.
    pub(super) copies_of_first: BTreeSet<SlotId>,
}

/// Whole blocks of a [`Flow`]. Positions count characters from the start of the flow.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Passage<'a> {
    /// From the start of the first block to the end of the last one.
    pub range: Range<usize>,
    /// The text in that range.
    pub text: String,
    /// Where the text of each block begins, and its attributes. An empty one with `^gone` was deleted in an editor: skip it.
    pub blocks: Vec<(usize, Fields)>,
    /// The position and the attributes of each embed.
    pub embeds: Vec<(usize, Fields)>,
    /// By key, then by position. Those with one key do not overlap.
    pub marks: Vec<Mark<'a>>,
}

/// Characters that have one value under a key.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Mark<'a> {
    /// The characters. They may lie in several blocks.
    pub range: Range<usize>,
    /// The key, such as `bold`.
    pub key: &'a str,
    /// The value. It is never null.
    pub value: &'a Value,
}

impl Flow {
    /// Returns the characters, with a `\n` between two blocks. Use it for lengths and anchors, too.
    #[must_use]
    pub fn text(&self) -> &Text {
        &self.text
    }

    /// Returns the attributes of the whole flow, such as the colour of a cell.
    #[must_use]
    pub fn attributes(&self) -> Fields {
        super::paint::winning_attributes(self.own_styles().iter().map(|held| &*held.style).collect())
    }

    /// Returns the blocks that a range touches: at least one. A position beyond the end counts as the end.
    #[must_use]
    pub fn passage(&self, range: impl RangeBounds<usize>) -> Passage<'_> {
        self.excerpt(self.blocks_around(self.clamped(&range))).0
    }

    /// Like [`passage`](Self::passage), but its text, embeds and marks are only those of the range. For views that have the rest of
    /// these blocks. It also says whether a `\n` that comes or goes in the range can change marks behind it.
    #[doc(hidden)]
    #[must_use]
    pub fn excerpt(&self, range: Range<usize>) -> (Passage<'_>, bool) {
        let window = Window::new(self, self.clamped(&range), 0);
        let expands_beyond = window.overhang > 0;
        (window.into_passage(&self.text), expands_beyond)
    }

    /// Iterates over the dots under which characters were first written. An undo does not change them.
    pub fn origins(&self, range: impl RangeBounds<usize>) -> impl Iterator<Item = Dot> {
        let range = self.clamped(&range);
        let order = if range.is_empty() { None } else { self.text.places() };
        order
            .into_iter()
            .through(move |order| order.points_from(range.start).take(range.len()).map(|place| order.dot(place)))
    }

    /// The same as [`origins`](Self::origins), in runs.
    #[doc(hidden)]
    #[must_use]
    pub fn origin_runs(&self, range: Range<usize>) -> Vec<DotRun> {
        let range = self.clamped(&range);
        self.text.places().map_or_default(|order| order.origins_at(range.start, range.len()))
    }

    /// Tells an undo which entries have to stay when it removes the characters `dots`, the first of which has the name
    /// `first`. It adds to `used` each `\n` among them whose block others have written in, with the block's attributes.
    /// To remove it would move their text into the block before.
    ///
    /// A block that was split off has older text, and is joined again.
    pub(super) fn add_used_blocks(&self, dots: DotRun, first: &Name, used: &mut DotSet) {
        let order = self.order();

        // The name of a restored character has the dot of its original. Nothing is kept for such copies.
        if first.id() != dots.first() {
            return;
        }

        let Some(branch) = order.find(&first.branch) else { return };
        for (index, _) in (first.index..).zip(order.text_of(dots, branch).chars()).filter(|(_, it)| *it == '\n') {
            let place = Point { branch, index };
            let start = order.index_of(place) + 1;
            let end = self.blocks_around(start..start).end;
            let is_foreign = |run: &DotRun| run.first().replica() != dots.first().replica();

            // The `\n` is relied on if its writer has moved the first block to this line, and others have written above
            // it since. A block is new, and not split off, if its last character descends from the `\n`.
            let is_relied_on = self.is_relied_on(start - 1, dots.first().replica());
            let is_new_and_used = self.origin_runs(start..end).iter().any(is_foreign)
                && order.point_at(end - 1).is_some_and(|last| order.hangs_on(last, place));
            if !is_relied_on && !is_new_and_used {
                continue;
            }

            used.insert(order.dot(place));
            for held in Window::new(self, start..start, 0).attributes_at(start) {
                used.insert(held.dot);
            }

            // If the first block stays on this line, the first line keeps its present attributes. And a first line that
            // is gone must not return as an empty block above this one.
            for held in self.styles_of(Shape::FirstBlock) {
                if is_relied_on || (held.style.key == GONE && held.style.value != Value::Null) {
                    used.insert(held.dot);
                }
            }
        }
    }

    fn clamped(&self, range: &impl RangeBounds<usize>) -> Range<usize> {
        let len = self.text.len();
        let (start, end) = bounds(range, len);
        start.min(len)..end.max(start).min(len)
    }

    pub(super) fn empty(id: FlowId, seed: u64) -> Self {
        Self { id, text: Text::with_seed(seed), ..Self::default() }
    }

    pub(super) fn is_bottom(&self) -> bool {
        self.text.is_empty() && self.styles.is_empty()
    }

    pub(super) fn order(&self) -> &Sequence {
        self.text.places().expect("a flow with entries has a sequence")
    }

    /// Returns the names of a style's places, as its entry has them.
    pub(super) fn names(&self, held: &Held) -> Vec<Name> {
        held.places.iter().flatten().map(|place| self.order().name(*place)).collect()
    }

    /// Stores a style at the places with these names, indexes it, and returns its slot.
    ///
    /// A mark names its first character, its last one and, if it expands, maybe the next character, before which it
    /// stops. An attribute names the `\n` or the embed that it belongs to, or no place if it is of the first block or
    /// of the whole flow.
    pub(super) fn put_style(&mut self, dot: Dot, style: Arc<Style>, names: &[Name]) -> SlotId {
        // Each place holds its branch in the sequence, so that it can be compared even without a character there.
        let order = self.text.places_mut();
        let mut places = [None; 3];
        for (place, name) in places.iter_mut().zip(names) {
            let branch = order.enter(&name.branch);
            order.hold(branch);
            *place = Some(Point { branch, index: name.index });
        }

        // The index finds a style by the furthest place that it names: the third if there is one and it is later, and
        // else its last character. Marks and attributes have separate indexes, by class.
        let last = places[1].or(places[0]);
        let bound = if compare(order, last, places[2]).is_lt() { places[2] } else { last };
        let class = style.class();
        let slot = self.styles.insert(Held { dot, style, places, bound });
        self.index[class as usize].insert(&Styles { order, all: &self.styles }, slot);

        // If the first block has moved to another line, its attributes are copied there, and readers see the originals
        // on the first line. So a change of those has to find the copies, to report their blocks as changed.
        if self.styles.get(slot).style.is_from_first() {
            self.copies_of_first.insert(slot);
        }
        slot
    }

    /// Removes the style in a slot from the flow and its indexes, releases its places, and returns it.
    pub(super) fn remove_style(&mut self, slot: SlotId) -> Arc<Style> {
        let order = self.text.places_mut();
        let class = self.styles.get(slot).style.class();
        self.index[class as usize].remove(&Styles { order, all: &self.styles }, slot);
        self.copies_of_first.remove(&slot);
        let held = self.styles.remove(slot);
        for place in held.places.iter().flatten() {
            order.release(place.branch);
        }
        held.style
    }

    pub(super) fn heap_bytes(&self) -> usize {
        let each = |style: &Style| {
            size_of::<Style>() + Intervals::NODE_BYTES + style.key.len() + style.value.weigh(usize::MAX).unwrap_or(0)
        };
        self.text.heap_bytes()
            + self.styles.heap_bytes()
            + self.styles.iter().map(|(_, held)| each(&held.style)).sum::<usize>()
    }
}

/// Flows are equal if they read the same.
impl PartialEq for Flow {
    fn eq(&self, other: &Self) -> bool {
        self.passage(..) == other.passage(..) && self.attributes() == other.attributes()
    }
}

impl Eq for Flow {}

impl fmt::Debug for Flow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Flow").field(&self.attributes()).field(&self.passage(..)).finish()
    }
}
