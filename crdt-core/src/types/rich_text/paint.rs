//! Decides which styles a reader sees.
//!
//! Where several styles have the same key, the greatest wins. A null value can win too, and then nothing shows, which
//! is how a mark is removed. The methods here work on a `Window`, whose `marks` are sorted so that the greatest of a
//! key comes last. A `\n` starts a block and has no marks, so `trimmed` cuts those off the ends of a range.

use core::ops::Range;

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::parts::joined;
use super::style::{Held, Style};
use super::window::Window;
use super::{EMBED, Mark, Passage};
use crate::clock::dot::Dot;
use crate::collections::sort::Sort as _;
use crate::value::Fields;
use crate::{Text, Value};

/// Characters on which a mark wins. Lists of strokes go by key, then by position.
pub(super) type Stroke = (Range<usize>, Arc<Style>);

/// A range on which a mark has to be written or removed.
pub(super) struct Correction {
    pub(super) range: Range<usize>,
    pub(super) style: Arc<Style>,
    /// True if the style should show there and does not, and false if it shows and should not.
    pub(super) is_wanted: bool,
}

/// The stroke with this key that covers a position, or else the next one with it.
fn stroke_from<'s>(strokes: &'s [Stroke], key: &str, at: usize) -> Option<&'s Stroke> {
    let found = strokes.partition_point(|(range, style)| (style.key.as_str(), range.end) <= (key, at));
    strokes.get(found).filter(|(_, style)| style.key == key)
}

pub(super) fn style_at<'s>(strokes: &'s [Stroke], key: &str, at: usize) -> Option<&'s Arc<Style>> {
    stroke_from(strokes, key, at).filter(|(range, _)| range.start <= at).map(|(_, style)| style)
}

/// Whether a range has this value under a key already. `next` is the first mark with that key which ends behind its start.
pub(super) fn is_shown(next: Option<&Mark<'_>>, range: &Range<usize>, key: &str, value: &Value) -> bool {
    match next.filter(|mark| mark.key == key && mark.range.start < range.end) {
        Some(mark) => mark.value == value && mark.range.start <= range.start && range.end <= mark.range.end,
        None => *value == Value::Null,
    }
}

/// Returns the attributes that show for one block, embed or flow, given all its styles: the greatest for each key,
/// without nulls. A long value that was stored in parts is joined again.
pub(super) fn winning_attributes(mut styles: Vec<&Style>) -> Fields {
    styles.order();
    let winners: Vec<_> =
        styles.chunk_by(|one, other| one.key == other.key).map(|rivals| rivals[rivals.len() - 1]).collect();
    // The parts of a long value have keys of their own, but share the `name` of their attribute.
    let shown = winners.chunk_by(|one, other| one.name() == other.name()).map(|all| (all[0].key.clone(), joined(all)));
    let shown = shown.filter(|(_, value)| *value != Value::Null);
    Fields::ascending(shown.collect()).expect("styles go by key")
}

impl<'a> Window<'a> {
    /// Returns the ranges on which each mark wins, by key and then by position, each with the index of its mark. Only
    /// the marks whose index `is_chosen` take part. Null marks are included.
    pub(super) fn winners(&self, is_chosen: &dyn Fn(usize) -> bool) -> Vec<(Range<usize>, usize)> {
        // A sweep line passes the starts and ends of the marks, one key after the other.
        let mut ends = Vec::new();
        for (index, mark) in
            self.marks.iter().enumerate().filter(|(index, mark)| is_chosen(*index) && !mark.range.is_empty())
        {
            ends.extend([mark.range.start, mark.range.end].map(|at| (mark.held.style.key.as_str(), at, index)));
        }
        ends.order();

        // `open` has the marks that cover the current position. The one with the greatest index wins, so the indexes
        // are inverted to make it come first. The first end of a mark opens it, and the second closes it.
        let mut open = BTreeSet::<u32>::new();
        let mut winners = Vec::new();
        let mut from = 0;
        for (_, at, index) in ends {
            let top = open.iter().next().map(|top| (self.trimmed(from..at), !*top as usize));
            winners.extend(top.filter(|(range, _)| !range.is_empty()));
            if !open.remove(&!(index as u32)) {
                open.insert(!(index as u32));
            }
            from = at;
        }
        winners
    }

    /// Returns the strokes that a reader would see if there were only the marks whose index `is_chosen`.
    fn strokes_among(&self, is_chosen: &dyn Fn(usize) -> bool) -> Vec<Stroke> {
        let shown = self.winners(is_chosen).into_iter().filter(|(_, index)| !self.is_null(*index));
        shown.map(|(range, index)| (range, self.marks[index].held.style.clone())).collect()
    }

    pub(super) fn strokes(&self) -> Vec<Stroke> {
        self.strokes_among(&|_| true)
    }

    fn is_null(&self, mark: usize) -> bool {
        self.marks[mark].held.style.value == Value::Null
    }

    /// Returns the marks to write or to remove, so that a reader sees exactly the `wanted` strokes.
    pub(super) fn corrections(&self, wanted: &[Stroke]) -> Vec<Correction> {
        let shown = self.strokes();
        let mut cuts = Vec::new();
        for (range, style) in shown.iter().chain(wanted) {
            cuts.extend([range.start, range.end].map(|at| (style.key.as_str(), at)));
        }
        cuts.order();

        // Between two cuts, neither side changes. Neighbours that need the same correction share one.
        let mut corrections = Vec::<Correction>::new();
        for (&(key, from), &(_, to)) in cuts.iter().zip(cuts.iter().skip(1)) {
            let has = style_at(&shown, key, from);
            let wants = style_at(wanted, key, from);
            let range = self.trimmed(from..to);
            if range.is_empty() || has.map(|style| &style.value) == wants.map(|style| &style.value) {
                continue;
            }

            let Some(style) = wants.or(has) else { continue };
            match corrections.last_mut() {
                Some(last)
                    if last.style == *style && last.is_wanted == wants.is_some() && self.touch(&last.range, &range) =>
                {
                    last.range.end = range.end;
                }
                _ => corrections.push(Correction { range, style: style.clone(), is_wanted: wants.is_some() }),
            }
        }
        corrections
    }

    /// Whether only starts of blocks lie between two ranges.
    fn touch(&self, one: &Range<usize>, next: &Range<usize>) -> bool {
        self.trimmed(one.end..next.start).is_empty()
    }

    /// Where styles may show nowhere any more once a range is removed or painted over: the window, and the marks that win only
    /// there for a stretch.
    pub(super) fn affected_by(&self, range: &Range<usize>) -> Range<usize> {
        let mut all = self.range.clone();
        for (stretch, index) in self.winners(&|_| true) {
            if range.start <= stretch.start && stretch.end <= range.end {
                let whole = &self.marks[index].whole;
                all = all.start.min(whole.start)..all.end.max(whole.end);
            }
        }
        all
    }

    /// Returns the dots of the styles that can be removed without a change for any reader: hidden marks, and attributes
    /// whose character is gone. A style stays if it `waits` for characters that may still arrive.
    pub(super) fn unseen(&self, waits: &dyn Fn(&Held) -> bool) -> Vec<Dot> {
        // A mark stays if it reaches beyond the window, waits, or shows a value somewhere.
        let winners = self.winners(&|_| true);
        let mut stays: Vec<_> = self.marks.iter().map(|mark| !mark.is_inside || waits(mark.held)).collect();
        for (_, index) in winners.iter() {
            stays[*index] |= !self.is_null(*index);
        }

        // A null mark stays only where it hides a mark that stays.
        let below = self.strokes_among(&|index| stays[index] && !self.is_null(index));
        for (range, index) in winners {
            let next = stroke_from(&below, &self.marks[index].held.style.key, range.start);
            stays[index] |= next.is_some_and(|(hidden, _)| hidden.start < range.end);
        }
        // `loose` has the attributes whose character is gone.
        let marks = self.marks.iter().zip(stays).filter(|(_, stays)| !stays).map(|(mark, _)| mark.held);
        marks.chain(self.loose.iter().copied().filter(|held| !waits(held))).map(|held| held.dot).collect()
    }

    /// Returns the marks that a reader sees. Neighbouring strokes with equal keys and values are joined, also across
    /// blocks.
    pub(super) fn shown_marks(&self) -> Vec<Mark<'a>> {
        let mut marks = Vec::<Mark<'a>>::new();
        for (range, index) in self.winners(&|_| true).into_iter().filter(|(_, index)| !self.is_null(*index)) {
            let Style { key, value, .. } = &*self.marks[index].held.style;
            match marks.last_mut() {
                Some(last) if last.key == key && self.touch(&last.range, &range) && last.value == value => {
                    last.range.end = range.end
                }
                _ => marks.push(Mark { range, key, value }),
            }
        }
        marks
    }

    /// Converts the window to what a reader sees of it: its text, its marks, and the attributes of its blocks and
    /// embeds. `text` is the text of the whole flow.
    pub(super) fn into_passage(self, text: &Text) -> Passage<'a> {
        // Attributes are found by the position `behind` their character, which is an embed or the `\n` before a block.
        let attributes_for = |behind: usize| winning_attributes(self.shown_at(behind));
        let starts = core::iter::once(self.blocks.start).chain(self.breaks.iter().map(|at| at + 1));
        let blocks: Vec<_> = starts.map(|start| (start, attributes_for(start))).collect();

        // The attributes are sorted by position, and one embed may have several, so each position is visited once.
        let mut embeds = Vec::new();
        let mut visited_end = self.range.start;
        for &(behind, _) in &self.attributes {
            if visited_end < behind && behind <= self.range.end && text.slice(behind - 1..behind).starts_with(EMBED) {
                let fields = attributes_for(behind);
                if !fields.is_empty() {
                    embeds.push((behind - 1, fields));
                }
            }
            visited_end = visited_end.max(behind);
        }
        Passage { marks: self.shown_marks(), range: self.blocks, text: self.text, blocks, embeds }
    }
}
