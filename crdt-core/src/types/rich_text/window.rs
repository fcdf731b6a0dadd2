//! A range of a flow, with the styles that reach into it and the attributes of its blocks. It costs what is in the range.
//!
//! A mark that is not `Fixed` expands over text behind its last character, up to its third place or the end of the
//! block.
//!
//! An editor may copy the attributes of a block to another line. Readers then see the originals; see `first.rs`.

use core::ops::Range;

use alloc::string::String;
use alloc::vec::Vec;

use super::Flow;
use super::intervals::{Search, Styles, compare};
use super::style::{Class, Held, Shape};
use crate::collections::sort::Sort as _;
use crate::types::sequence::Point;

/// The margin that takes in the whole of the first and the last block.
pub(super) const WHOLE: usize = usize::MAX;

/// A range of a flow, with the styles that reach into it.
pub(super) struct Window<'a> {
    /// What was asked for, with the margins.
    pub(super) range: Range<usize>,
    /// From the start of the first block to the end of the last one.
    pub(super) blocks: Range<usize>,
    /// How far marks that end in the range or before it would expand beyond it, if no `\n` in it were in their way.
    pub(super) overhang: usize,
    /// Without the margins.
    pub(super) text: String,
    /// The positions of `\n` in the range.
    pub(super) breaks: Vec<usize>,
    /// By key. Of rivals, the winner comes last.
    pub(super) marks: Vec<Placed<'a>>,
    /// By the position behind their character. The first block has 0.
    pub(super) attributes: Vec<(usize, &'a Held)>,
    /// Attributes whose character is not there.
    pub(super) loose: Vec<&'a Held>,
    /// Attributes from elsewhere that show in place of their copies, by position; see `first.rs`.
    pub(super) originals: Vec<(usize, &'a Held)>,
}

pub(super) struct Placed<'a> {
    pub(super) held: &'a Held,
    /// What it covers of the window, and of its blocks.
    pub(super) range: Range<usize>,
    pub(super) whole: Range<usize>,
    /// Whether it covers nothing outside of the window.
    pub(super) is_inside: bool,
}

impl<'a> Window<'a> {
    /// Collects the styles of a range, which is widened on each side by up to `margin` characters of its blocks. It
    /// finds their present positions, and sorts them so that the winner among rivals can be read off.
    pub(super) fn new(flow: &'a Flow, range: Range<usize>, margin: usize) -> Self {
        let mut window = Self::with_marks(flow, range, margin, None);
        let Self { range, blocks, .. } = &window;
        let mut styles = Vec::new();
        flow.find(Class::Marker, blocks.start, blocks, &mut styles);

        // If there is a marker, the originals of a block's attributes may be anywhere in it.
        let attributed = if styles.is_empty() { range } else { blocks };

        // The attributes of the first block lie at its start, which may be before the range.
        if blocks.start < attributed.start {
            flow.find(Class::Attribute, blocks.start, &(blocks.start..blocks.start), &mut styles);
        }

        flow.find(Class::Attribute, attributed.start, attributed, &mut styles);
        for held in styles {
            window.place(flow, held);
        }
        window.attributes.order_by_key(|(behind, held)| (*behind, held.dot));
        window.find_originals(flow);
        window
    }

    /// The same without attributes, and with only the marks of a key, if one is given. Marks with different keys never
    /// hide each other, so an edit of one key need not place and sort the others.
    pub(super) fn with_marks(flow: &'a Flow, range: Range<usize>, margin: usize, key: Option<&str>) -> Self {
        let text = flow.text.slice(range.clone());
        let mut breaks = Vec::new();
        let mut end = range.start;
        for line in text.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
            end += line.chars().count();
            breaks.push(end - 1);
        }

        let blocks = flow.blocks_around(range.clone());
        let range =
            range.start.saturating_sub(margin).max(blocks.start)..range.end.saturating_add(margin).min(blocks.end);
        let mut marks = Vec::new();
        flow.find(Class::Mark, blocks.start, &range, &mut marks);
        let mut window = Self {
            range,
            blocks,
            overhang: 0,
            text,
            breaks,
            marks: Vec::new(),
            attributes: Vec::new(),
            loose: Vec::new(),
            originals: Vec::new(),
        };

        for held in marks {
            if key.is_none_or(|key| held.style.key == key) {
                window.place(flow, held);
            }
        }
        window.marks.order_by_key(|mark| (&*mark.held.style, mark.held.dot));
        window
    }

    /// The marks of a key in a range, or else all its styles.
    pub(super) fn to_sweep(flow: &'a Flow, range: Range<usize>, key: Option<&str>) -> Self {
        if key.is_some() { Self::with_marks(flow, range, 0, key) } else { Self::new(flow, range, 0) }
    }

    /// Finds the present position of a style, and adds it to `attributes`, `loose` or `marks`. A mark gets the range
    /// that it covers, with what it expands over. Attributes of the whole flow are left out.
    fn place(&mut self, flow: &Flow, held: &'a Held) {
        let order = flow.order();
        let shape = held.style.shape;
        // Only the attributes of the first block and of the whole flow name no character.
        let Some((first, last)) = held.first().zip(held.last()) else {
            return self.attributes.extend((shape == Shape::FirstBlock).then_some((0, held)));
        };

        // A character that is gone takes no room, so the positions before and behind it are equal.
        let behind = |place: Point| {
            let at = order.index_of(place);
            at + usize::from(order.point_at(at) == Some(place))
        };
        let (start, mut end) = (order.index_of(first), behind(last));
        // An attribute of a block or an embed names one character, and is loose if that is gone.
        if shape == Shape::Element {
            return if start < end { self.attributes.push((end, held)) } else { self.loose.push(held) };
        }

        // A mark that begins at the `\n` before the window's first block still counts as inside.
        let begins_inside = start + usize::from(self.range.start == self.blocks.start) >= self.range.start;
        let ends_inside = end <= self.range.end;
        if compare(order, held.first(), held.last()).is_gt() {
            // Its ends are reversed, which no writer does. It covers nothing.
            end = 0;
        } else if shape != Shape::Fixed {
            // Expand the mark up to its third place, `next`, or to the end of its block, whichever comes first.
            let block_end = self.end_of_block(end);
            let next = held.places[2].map_or(usize::MAX, |next| order.index_of(next));
            if ends_inside {
                self.overhang = self.overhang.max(next.min(self.blocks.end).saturating_sub(self.range.end));
            }
            end = end.max(next.min(block_end));
        }

        let range = self.trimmed(start.max(self.range.start)..end.min(self.range.end));
        let whole = start.max(self.blocks.start)..end.min(self.blocks.end);
        self.marks.push(Placed {
            held,
            range,
            whole,
            is_inside: begins_inside && ends_inside && end <= self.range.end,
        });
    }

    pub(super) fn end_of_block(&self, at: usize) -> usize {
        self.breaks.get(self.breaks_before(at)).copied().unwrap_or(self.blocks.end)
    }

    fn breaks_before(&self, at: usize) -> usize {
        self.breaks.partition_point(|other| *other < at)
    }

    /// Returns a range without the `\n` at its ends, as those have no marks. The result is empty if nothing else is in
    /// the range, or if it is reversed.
    pub(super) fn trimmed(&self, Range { mut start, mut end }: Range<usize>) -> Range<usize> {
        let are_breaks = |from: usize, to: usize| self.breaks_before(to) - self.breaks_before(from) == to - from;
        // Finds the greatest length that `fits`, in doubling steps. Otherwise many marks on many empty blocks would
        // cost their product.
        let count = |most: usize, fits: &dyn Fn(usize) -> bool| {
            let mut count = 0;
            let mut step = 1;
            while step > 0 {
                (count, step) = if count + step <= most && fits(count + step) {
                    (count + step, 2 * step)
                } else {
                    (count, step / 2)
                };
            }
            count
        };

        end = end.max(start);
        start += count(end - start, &|len| are_breaks(start, start + len));
        end -= count(end - start, &|len| are_breaks(end - len, end));
        start..end
    }

    pub(super) fn attributes_at(&self, behind: usize) -> impl Iterator<Item = &'a Held> {
        let from = self.attributes.partition_point(|(other, _)| *other < behind);
        self.attributes[from..].iter().take_while(move |(other, _)| *other == behind).map(|(_, held)| *held)
    }
}

impl Flow {
    /// From the start of the first block that a range touches to the end of the last one.
    pub(super) fn blocks_around(&self, range: Range<usize>) -> Range<usize> {
        self.text.places().map_or(0..0, |order| order.lines_around(range))
    }

    /// Searches the index of one class, and adds the styles that name a place from the character before a range up to
    /// the one behind it, or reach over that. It also finds marks that expand into the range, if they end at the
    /// position `floor` or later. For marks, that is the start of the block.
    fn find<'a>(&'a self, class: Class, floor: usize, range: &Range<usize>, found: &mut Vec<&'a Held>) {
        let index = &self.index[class as usize];
        if !index.is_empty() {
            let order = self.order();
            let before = |at: usize| order.point_at(at.checked_sub(1)?);
            let styles = Styles { order, all: &self.styles };
            let until = order.point_at(range.end);
            index.search(
                &mut Search { styles, floor: before(floor), from: before(range.start), until, top: None, found },
                None,
            );
        }
    }

    /// The attributes of the whole flow.
    pub(super) fn own_styles(&self) -> Vec<&Held> {
        self.styles_of(Shape::Flow)
    }

    /// Those of a shape without places.
    pub(super) fn styles_of(&self, shape: Shape) -> Vec<&Held> {
        let mut styles = Vec::new();
        self.find(Class::Attribute, 0, &(0..0), &mut styles);
        styles.retain(|held| held.style.shape == shape);
        styles
    }
}
