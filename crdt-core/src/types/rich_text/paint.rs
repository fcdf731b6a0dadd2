//! Which styles a reader sees.

use core::ops::Range;

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::parts::joined;
use super::style::{Held, Style};
use super::window::Window;
use super::{EMBED, Mark, Passage};
use crate::collections::small::BTreeSet;
use crate::collections::sort::Sort as _;
use crate::{Dot, Fields, Text, Value};

/// Characters on which a mark wins. Lists of strokes go by key, then by position.
pub(super) type Stroke = (Range<usize>, Arc<Style>);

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

/// The winners among the attributes of one thing.
pub(super) fn fields(mut styles: Vec<&Style>) -> Fields {
    styles.order();
    let winners: Vec<_> =
        styles.chunk_by(|one, other| one.key == other.key).map(|rivals| rivals[rivals.len() - 1]).collect();
    let shown = winners.chunk_by(|one, other| one.name() == other.name()).map(|all| (all[0].key.clone(), joined(all)));
    let shown = shown.filter(|(_, value)| *value != Value::Null);
    Fields::ascending(shown.collect()).expect("styles go by key")
}

impl<'a> Window<'a> {
    /// Where each of the chosen marks wins among them, with its index.
    pub(super) fn winners(&self, is_chosen: &dyn Fn(usize) -> bool) -> Vec<(Range<usize>, usize)> {
        let mut ends = Vec::new();
        for (index, mark) in
            self.marks.iter().enumerate().filter(|(index, mark)| is_chosen(*index) && !mark.range.is_empty())
        {
            ends.extend([mark.range.start, mark.range.end].map(|at| (mark.held.style.key.as_str(), at, index)));
        }

        ends.order();
        // Inverted, so that the winner comes first.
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

    /// The marks to write so that a reader sees these strokes. Each has a style that is wanted there, or one that is not.
    pub(super) fn corrections(&self, wanted: &[Stroke]) -> Vec<(Stroke, bool)> {
        let shown = self.strokes();
        let mut cuts = Vec::new();
        for (range, style) in shown.iter().chain(wanted) {
            cuts.extend([range.start, range.end].map(|at| (style.key.as_str(), at)));
        }

        cuts.order();
        let mut corrections = Vec::<(Stroke, bool)>::new();
        for (&(key, from), &(_, to)) in cuts.iter().zip(cuts.iter().skip(1)) {
            let has = style_at(&shown, key, from);
            let wants = style_at(wanted, key, from);
            let range = self.trimmed(from..to);
            let differs = !range.is_empty() && has.map(|style| &style.value) != wants.map(|style| &style.value);
            let Some(style) = wants.or(has).filter(|_| differs) else { continue };
            match corrections.last_mut() {
                Some(((last, other), is_wanted))
                    if (&*other, *is_wanted) == (style, wants.is_some()) && self.touch(last, &range) =>
                {
                    last.end = range.end;
                }
                _ => corrections.push(((range, style.clone()), wants.is_some())),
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

    /// The styles without which a reader sees the same. Those that `wait` stay, as their characters may still arrive.
    pub(super) fn unseen(&self, waits: &dyn Fn(&Held) -> bool) -> Vec<Dot> {
        let winners = self.winners(&|_| true);
        let mut stays: Vec<_> = self.marks.iter().map(|mark| !mark.is_inside || waits(mark.held)).collect();
        winners.iter().for_each(|(_, index)| stays[*index] |= !self.is_null(*index));
        let below = self.strokes_among(&|index| stays[index] && !self.is_null(index));
        for (range, index) in winners {
            let next = stroke_from(&below, &self.marks[index].held.style.key, range.start);
            stays[index] |= next.is_some_and(|(hidden, _)| hidden.start < range.end);
        }
        let marks = self.marks.iter().zip(stays).filter(|(_, stays)| !stays).map(|(mark, _)| mark.held);
        marks.chain(self.loose.iter().copied().filter(|held| !waits(held))).map(|held| held.dot).collect()
    }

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

    pub(super) fn into_passage(self, text: &Text) -> Passage<'a> {
        let at = |behind: usize| fields(self.shown_at(behind));
        let starts = core::iter::once(self.blocks.start).chain(self.breaks.iter().map(|at| at + 1));
        let blocks: Vec<_> = starts.map(|start| (start, at(start))).collect();
        let mut embeds = Vec::new();
        let mut done = self.range.start;
        for &(behind, _) in &self.attributes {
            if done < behind && behind <= self.range.end && text.slice(behind - 1..behind).starts_with(EMBED) {
                let fields = at(behind);
                if !fields.is_empty() {
                    embeds.push((behind - 1, fields));
                }
            }
            done = done.max(behind);
        }
        Passage { marks: self.shown_marks(), range: self.blocks, text: self.text, blocks, embeds }
    }
}
