//! Decides which styles of a rich text no reader sees: those that have lost, and those whose characters, rows or
//! columns are gone. A rich text hides no text.
//!
//! A style names its characters by their `names`, which outlast them. A writer ranks a style above all that it has seen
//! at its place, so two styles of equal rank were concurrent. A null value hides the styles below it.
//!
//! ```text
//! Ann colours "green tea" red (rank 0)  ∥  Bob colours "tea" yellow (rank 0), and wins the tie
//!
//! Ann's mark still shows on "green ", so it is not hidden. But it has lost a part, which Bob's mark *covers*.
//! ```
//!
//! A `Visibility` query asks whether a reader sees the entry of one dot, and what shows instead. The report of
//! conflicts is made from the answers.

use core::ops::Range;

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::style::{Held, IDS, Shape, Style};
use super::window::{Placed, WHOLE, Window};
use super::{Axis, Flow, FlowId, RichText};
use crate::Value;
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::state::query::{Detail, Hidden, Visibility};
use crate::types::Anchor;
use crate::types::sequence::Name;
use crate::value::Fields;

/// Returns what a style says and what shows instead, each as `{ key: value }`.
fn reported_values(style: &Style, shown: &Value) -> [Value; 2] {
    [&style.value, shown].map(|value| Fields::of(&[(&style.key, value)]))
}

impl Window<'_> {
    /// Returns the ranges in which each mark would win, with its index, if there were only the marks with this key that
    /// the queried entry's replica has written. The result is empty unless the query is for a report.
    fn winners_of_same_writer(&self, key: &str, visibility: &Visibility) -> Vec<(Range<usize>, usize)> {
        if !visibility.is_for_report {
            return Vec::new();
        }
        let is_of_writer = |held: &Held| held.dot.replica() == visibility.dot.replica() && held.style.key == key;
        self.winners(&|index| is_of_writer(self.marks[index].held))
    }

    /// Returns a mark by which the writer of `mark` has replaced it, if `mark` wins nowhere in `part` among that
    /// writer's marks. The part has then lost to nobody else. `winners` is the result of
    /// [`winners_of_same_writer`](Self::winners_of_same_writer).
    fn replacing_mark(&self, winners: &[(Range<usize>, usize)], mark: Dot, part: &Range<usize>) -> Option<Dot> {
        let from = winners.partition_point(|(range, _)| range.end <= part.start);
        let within = winners[from..].iter().take_while(|(range, _)| range.start < part.end);
        let mut dots = within.map(|(_, index)| self.marks[*index].held.dot);
        dots.next().filter(|first| *first != mark && dots.all(|dot| dot != mark))
    }
}

impl Flow {
    /// Returns the window between the first two of some named characters, widened by up to `margin` characters of their
    /// blocks. One name gives an empty range behind that character, and none gives the start of the flow.
    fn window_at(&self, names: &[Name], margin: usize) -> Window<'_> {
        let position = |name: Option<&Name>| name.map_or(0, |name| self.text.resolve(&Anchor::behind(name)));
        let first = position(names.first());
        let last = position(names.get(1).or(names.first()));
        Window::new(self, first.min(last)..first.max(last), margin)
    }

    /// Returns all styles that can compete with one at the named characters: those of their blocks, and those of the
    /// whole flow.
    pub(super) fn styles_near(&self, names: &[Name]) -> Vec<&Held> {
        let mut styles = self.own_styles();
        let window = self.window_at(names, WHOLE);
        for mark in &window.marks {
            styles.push(mark.held);
        }
        for (_, held) in &window.attributes {
            styles.push(held);
        }
        for (_, held) in &window.originals {
            styles.push(held);
        }
        styles.extend(window.loose);
        styles
    }

    /// Adds the marks at the named characters that tie: they have one key and rank but different values, so they were
    /// concurrent. New text can make two such marks overlap, and one of them then loses there.
    pub(super) fn add_ties(&self, names: &[Name], found: &mut DotSet) {
        let window = self.window_at(names, 1);
        let is_tie = |one: &Style, other: &Style| (&one.key, one.rank) == (&other.key, other.rank);
        for marks in window.marks.chunk_by(|one, other| is_tie(&one.held.style, &other.held.style)) {
            // Tied marks are sorted by value, so the first and the last differ if any do.
            if marks[0].held.style.value != marks[marks.len() - 1].held.style.value {
                for mark in marks.iter() {
                    found.insert(mark.held.dot);
                }
            }
        }
    }

    /// Returns whether the `other` flow has a character that this one lacks, and that a mark with this shape and these
    /// names may cover. An undo passes the text that it may bring back, where a mark that shows nowhere now would show
    /// again.
    pub(super) fn lacks_marked(&self, other: &Self, shape: Shape, names: &[Name]) -> bool {
        // Find the range of the mark in `other`. `names` has its first character, its last one, and for a bounded mark
        // the one before which it stops.
        let start = other.text.resolve(&Anchor::before(&names[0]));
        let end = match shape {
            Shape::Fixed => other.text.resolve(&Anchor::behind(&names[1])),
            Shape::Bounded => other.text.resolve(&Anchor::before(&names[2])),
            _ => other.text.len(),
        };

        (start..end).filter_map(|at| other.order().point_at(at)).any(|point| self.lacks(&other.order().name(point)))
    }

    /// Returns whether a character is missing: nothing lies between the positions before and behind it.
    fn lacks(&self, name: &Name) -> bool {
        self.text.resolve(&Anchor::before(name)) == self.text.resolve(&Anchor::behind(name))
    }

    /// Corrects the answer of [`RichText::judge`] for a mark that its writer had replaced only in part, and whose other
    /// text is gone. It counts as removed, like a mark that has lost all its text.
    ///
    /// An edit sweeps a mark within one block as soon as that shows nowhere. So if the mark is still there, no single
    /// writer has done both. A longer mark can outlast such edits, and tells nothing. An undo does not ask this: the
    /// mark shows again once the later one is undone.
    pub(super) fn judge_rest(&self, style: &Style, names: &[Name], visibility: &mut Visibility) {
        let is_own = |dot: Dot| dot.replica() == visibility.dot.replica();
        let is_replaced = visibility.hidden == Some(Hidden::Tombstone) && visibility.covers.iter().all(is_own);
        if !is_replaced || style.shape <= Shape::Element || style.value == Value::Null {
            return;
        }

        // The covers of a report leave out what others have written over the later mark, so look for that here.
        let window = self.window_at(names, 0);
        let winners = window.winners(&|index| window.marks[index].held.style.key == style.key);
        let is_only_own = winners.iter().all(|(_, index)| is_own(window.marks[*index].held.dot));
        if is_only_own && window.breaks.is_empty() && names[..2].iter().any(|end| self.lacks(end)) {
            visibility.hidden = Some(Hidden::Removed);
            visibility.values = Some(reported_values(style, &Value::Null));
        }
    }

    /// Returns a copy of a style that outranks all styles near the named characters, and so wins there.
    fn with_winning_rank(&self, style: &Style, names: &[Name]) -> Arc<Style> {
        let rank = self.styles_near(names).iter().fold(0, |rank, held| held.style.rank.saturating_add(1).max(rank));
        Arc::new(Style { key: style.key.clone(), rank, value: style.value.clone(), shape: style.shape })
    }

    /// Finds the marks with other values that show in place of a part of the queried mark, and notes them as its
    /// covers. A mark outranks those that its writer saw, so another writer's cover of equal rank was concurrent, and
    /// is noted as the winner.
    ///
    /// If there is a cover, it rewrites `style` so that it would win everywhere. If the query
    /// [confirms](Visibility::confirms), it instead makes `style` and `names` a new mark with the cover's value, on the
    /// part that was lost.
    fn judge_parts(
        &self,
        window: &Window<'_>,
        style: &mut Arc<Style>,
        names: &mut Vec<Name>,
        visibility: &mut Visibility,
    ) {
        let Some(queried) = window.marks.iter().find(|mark| mark.held.dot == visibility.dot) else { return };
        let same_writer = window.winners_of_same_writer(&style.key, visibility);

        let mut reported = None;
        for (range, index) in window.winners(&|index| window.marks[index].held.style.key == style.key) {
            let rival = window.marks[index].held;
            let lost = window.trimmed(range.start.max(queried.range.start)..range.end.min(queried.range.end));
            if lost.is_empty()
                || rival.style.value == style.value
                || window.replacing_mark(&same_writer, visibility.dot, &lost).is_some()
            {
                continue;
            }
            visibility.covers.insert(rival.dot);

            // A report shows one cover: the first concurrent one, else one of another writer, else the first.
            if visibility.winner.is_none() {
                let is_foreign = rival.dot.replica() != visibility.dot.replica();
                visibility.winner = (is_foreign && rival.style.rank == style.rank).then_some(rival.dot);
                if is_foreign || reported.is_none() {
                    reported = Some((&rival.style, lost));
                }
            }
        }

        let Some((rival, lost)) = reported else { return };
        visibility.values = Some(reported_values(style, &rival.value));
        *style = self.with_winning_rank(if visibility.confirms { rival } else { style }, names);
        if visibility.confirms {
            self.confine_mark(style, names, lost);
        }
    }

    /// Makes a new mark cover only `range`. A mark that expands still does, but stops before the next character if
    /// there is one. `style` must not be shared yet, or its shape stays as it is.
    fn confine_mark(&self, style: &mut Arc<Style>, names: &mut Vec<Name>, range: Range<usize>) {
        // Name the first character, the last one, and the next one.
        let name_at = |at: &usize| Some(self.order().name(self.order().point_at(*at)?));
        *names = [range.start, range.end - 1, range.end].iter().filter_map(name_at).collect();

        let is_at_end_of_flow = names.len() == 2;
        let shape = match style.shape {
            Shape::Fixed => Shape::Fixed,
            _ if is_at_end_of_flow => Shape::Open,
            _ => Shape::Bounded,
        };
        names.truncate(shape.places());
        if let Some(style) = Arc::get_mut(style) {
            style.shape = shape;
        }
    }
}

impl RichText {
    /// Answers a [`Visibility`] query about the style of `dot` in a flow. If another style shows in its place, it
    /// rewrites `style` so that it would win.
    pub(super) fn judge(
        &self,
        flow: &Flow,
        dot: Dot,
        (style, names): (&mut Arc<Style>, &mut Vec<Name>),
        visibility: &mut Visibility,
    ) {
        // An attribute that was copied to another line shows there, in place of its copy; see `first.rs`.
        let window = flow.window_at(names, WHOLE);
        if window.originals.iter().any(|(_, held)| held.dot == dot) || flow.copies_of(style) > 0 {
            return;
        }

        // Collect the styles at its place. There are none if that place is gone.
        let is_mark = style.shape > Shape::Element;
        let as_attribute = window.attributes.iter().find(|(_, held)| held.dot == dot);
        let as_mark = window.marks.iter().find(|mark| mark.held.dot == dot);
        let rivals = match as_attribute {
            _ if !self.has_row_and_column(flow) => Vec::new(),
            _ if style.shape == Shape::Flow => flow.own_styles(),
            Some((behind, _)) => window.attributes_at(*behind).collect(),
            // `unseen` lists the styles that could go without a change for any reader. A mark that is not among those
            // can only have lost in part.
            _ if !window.unseen(&|_| false).contains(&dot) => {
                return flow.judge_parts(&window, style, names, visibility);
            }
            // Any other mark is judged by its first character.
            _ => {
                let covers_start = |rival: &&Placed<'_>| {
                    as_mark.is_some_and(|mark| !mark.range.is_empty() && rival.range.contains(&mark.range.start))
                };
                window.marks.iter().filter(covers_start).map(|mark| mark.held).collect()
            }
        };

        // The style has not lost if its value shows, whoever wrote that. A long attribute is stored in parts that show
        // together.
        let winner = rivals.into_iter().filter(|held| held.style.key == style.name()).max_by_key(|held| &held.style);
        let shown = winner.map_or(&Value::Null, |held| &held.style.value);
        if *shown == style.value || style.is_part_of(shown) {
            // A null mark with nothing below it only records a removal.
            visibility.hidden = (*shown == Value::Null && is_mark).then_some(Hidden::Tombstone);
            return flow.judge_parts(&window, style, names, visibility);
        }

        // A null attribute and an editor's ids are no content. And if its own writer has replaced a style, that is no
        // conflict.
        let has_no_content = (style.value == Value::Null || style.key == IDS) && !is_mark;
        let is_replaced = winner.is_some_and(|held| held.dot.replica() == dot.replica());
        visibility.hidden = Some(match winner {
            _ if has_no_content || is_replaced => Hidden::Tombstone,
            Some(_) => Hidden::Overruled,
            None => Hidden::Removed,
        });
        // If the character at `origin` has not arrived yet, the style only looks hidden. `values` has what the style
        // says, and what shows instead.
        visibility.origin = names.first().map(Name::id);
        visibility.values = Some(reported_values(style, shown));

        if is_replaced && is_mark {
            // Only its first character is known to be replaced. Other parts may have lost to other writers.
            flow.judge_parts(&window, style, names, visibility);
        } else if !has_no_content && let Some(winner) = winner {
            // If its own writer had replaced the mark before it lost, that writer's mark is named as the winner.
            let replacing = as_mark.and_then(|mark| {
                window.replacing_mark(&window.winners_of_same_writer(&style.key, visibility), dot, &mark.range)
            });
            visibility.winner = replacing.or((!is_replaced).then_some(winner.dot));
            visibility.covers.insert(winner.dot);
            *style = flow.with_winning_rank(style, names);
        }
    }

    /// Returns whether the mark of `dot` shows nowhere, and would be reported as a conflict. This answers the query
    /// [`Covered`](crate::state::query::Covered).
    pub(super) fn is_covered(&self, flow: &Flow, dot: Dot, (style, names): (&mut Arc<Style>, &mut Vec<Name>)) -> bool {
        // Most marks win somewhere, which a window of only their own characters tells. That saves examining their whole
        // blocks.
        let window = flow.window_at(names, 1);
        if window.winners(&|_| true).iter().any(|(_, index)| window.marks[*index].held.dot == dot) {
            return false;
        }

        let mut visibility = Visibility::of(dot, Detail::Entry, None);
        self.judge(flow, dot, (style, names), &mut visibility);
        visibility.hidden.is_some_and(|hidden| hidden != Hidden::Tombstone)
    }

    /// Returns whether the row and the column of a table's cell are there. A flow with text keeps them there, and one
    /// outside a table needs neither.
    fn has_row_and_column(&self, flow: &Flow) -> bool {
        let [table, row, column] = flow.id.parts();
        // A track is a row or a column. It has a flow of its own, in which an attribute keeps it there while it has no
        // text.
        let has_track = |axis, track: &str, track_flow: FlowId| {
            track.is_empty()
                || self.flow(&track_flow).is_some_and(|flow| flow.attributes().get(super::table::HERE).is_some())
                || self.table(table).tracks(axis).iter().any(|other| other == track)
        };
        !flow.text.is_empty()
            || (has_track(Axis::Rows, row, FlowId::of(table, row, ""))
                && has_track(Axis::Columns, column, FlowId::of(table, "", column)))
    }
}
