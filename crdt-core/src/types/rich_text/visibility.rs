//! What a rich text hides: styles that have lost, and those whose characters, rows or columns are gone. It hides no text.

use core::ops::Range;

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::style::{Held, IDS, Shape, Style};
use super::window::{WHOLE, Window};
use super::{Axis, Flow, FlowId, RichText};
use crate::state::query::{Detail, Hidden, Visibility};
use crate::types::sequence::Name;
use crate::{Anchor, Dot, DotSet, Fields, Value};

impl Window<'_> {
    /// For a report, the winners among the marks with this key that the replica of the entry has written.
    fn own_winners(&self, key: &str, visibility: &Visibility) -> Vec<(Range<usize>, usize)> {
        let is_own = |held: &Held| held.dot.replica() == visibility.dot.replica() && held.style.key == key;
        if visibility.is_for_report { self.winners(&|index| is_own(self.marks[index].held)) } else { Vec::new() }
    }

    /// One of those winners, if they have replaced a mark in all of this part.
    fn replacer(&self, winners: &[(Range<usize>, usize)], mark: Dot, part: &Range<usize>) -> Option<Dot> {
        let from = winners.partition_point(|(range, _)| range.end <= part.start);
        let within = winners[from..].iter().take_while(|(range, _)| range.start < part.end);
        let mut dots = within.map(|(_, index)| self.marks[*index].held.dot);
        dots.next().filter(|first| *first != mark && dots.all(|dot| dot != mark))
    }
}

impl Flow {
    fn window_at(&self, names: &[Name], margin: usize) -> Window<'_> {
        let at = |name: Option<&Name>| name.map_or(0, |name| self.text.resolve(&Anchor::behind(name)));
        let (one, other) = (at(names.first()), at(names.get(1).or(names.first())));
        Window::new(self, one.min(other)..one.max(other), margin)
    }

    /// The styles of the blocks at some places, and those of the whole flow.
    pub(super) fn styles_near(&self, names: &[Name]) -> Vec<&Held> {
        let mut styles = self.own_styles();
        let window = self.window_at(names, WHOLE);
        window.marks.iter().for_each(|mark| styles.push(mark.held));
        window.attributes.iter().for_each(|(_, held)| styles.push(held));
        window.originals.iter().for_each(|(_, held)| styles.push(held));
        styles.extend(window.loose);
        styles
    }

    /// Adds the concurrent marks with different values that meet at some places.
    pub(super) fn add_ties(&self, names: &[Name], found: &mut DotSet) {
        let window = self.window_at(names, 1);
        let is_level = |one: &Style, other: &Style| (&one.key, one.rank) == (&other.key, other.rank);
        for marks in window.marks.chunk_by(|one, other| is_level(&one.held.style, &other.held.style)) {
            if marks[0].held.style.value != marks[marks.len() - 1].held.style.value {
                marks.iter().for_each(|mark| _ = found.insert(mark.held.dot));
            }
        }
    }

    /// Whether another flow has a character that this one lacks, and that a mark with these places may cover.
    pub(super) fn lacks_marked(&self, other: &Self, shape: Shape, names: &[Name]) -> bool {
        let end = match shape {
            Shape::Fixed => other.text.resolve(&Anchor::behind(&names[1])),
            Shape::Bounded => other.text.resolve(&Anchor::before(&names[2])),
            _ => other.text.len(),
        };
        (other.text.resolve(&Anchor::before(&names[0]))..end).filter_map(|at| other.order().point_at(at)).any(|point| {
            let name = other.order().name(point);
            self.text.resolve(&Anchor::before(&name)) == self.text.resolve(&Anchor::behind(&name))
        })
    }

    /// The same style, with a rank that wins at these places.
    fn on_top(&self, style: &Style, names: &[Name]) -> Arc<Style> {
        let rank = self.styles_near(names).iter().fold(0, |rank, held| held.style.rank.saturating_add(1).max(rank));
        Arc::new(Style { key: style.key.clone(), rank, value: style.value.clone(), shape: style.shape })
    }

    /// Finds the marks with other values that show in place of a part of this one. A mark outranks those that its writer saw, so
    /// one of equal rank was concurrent.
    fn judge_parts(
        &self,
        window: &Window<'_>,
        (style, names): (&mut Arc<Style>, &mut Vec<Name>),
        visibility: &mut Visibility,
    ) {
        let Some(own) = window.marks.iter().find(|mark| mark.held.dot == visibility.dot) else { return };
        let mut chosen = None;
        let own_winners = window.own_winners(&style.key, visibility);
        for (range, index) in window.winners(&|index| window.marks[index].held.style.key == style.key) {
            let rival = window.marks[index].held;
            let lost = window.trimmed(range.start.max(own.range.start)..range.end.min(own.range.end));
            if lost.is_empty()
                || rival.style.value == style.value
                || window.replacer(&own_winners, visibility.dot, &lost).is_some()
            {
                continue;
            }

            visibility.covers.insert(rival.dot);
            if visibility.winner.is_none() {
                let is_foreign = rival.dot.replica() != visibility.dot.replica();
                visibility.winner = (is_foreign && rival.style.rank == style.rank).then_some(rival.dot);
                chosen = chosen.filter(|_| !is_foreign).or(Some((&rival.style, lost)));
            }
        }

        let Some((rival, lost)) = chosen else { return };
        visibility.values = Some([&style.value, &rival.value].map(|value| Fields::of(&[(&style.key, value)])));
        *style = self.on_top(if visibility.confirms { rival } else { style }, names);
        if visibility.confirms {
            let name = |at: &usize| Some(self.order().name(self.order().point_at(*at)?));
            *names = [lost.start, lost.end - 1, lost.end].iter().filter_map(name).collect();
            let shape = match (rival.shape, names.len()) {
                (Shape::Fixed, _) => Shape::Fixed,
                (_, 2) => Shape::Open,
                _ => Shape::Bounded,
            };
            names.truncate(shape.places());
            Arc::get_mut(style).into_iter().for_each(|style| style.shape = shape);
        }
    }
}

impl RichText {
    pub(super) fn judge(
        &self,
        flow: &Flow,
        dot: Dot,
        (style, names): (&mut Arc<Style>, &mut Vec<Name>),
        visibility: &mut Visibility,
    ) {
        let window = flow.window_at(names, WHOLE);
        if window.originals.iter().any(|(_, held)| held.dot == dot) || flow.copies_of(style) > 0 {
            return;
        }

        let attribute = window.attributes.iter().find(|(_, held)| held.dot == dot);
        let own = window.marks.iter().find(|mark| mark.held.dot == dot);
        let rivals = match attribute {
            _ if !self.has_tracks(flow) => Vec::new(),
            _ if style.shape == Shape::Flow => flow.own_styles(),
            Some((behind, _)) => window.attributes_at(*behind).collect(),
            _ if !window.unseen(&|_| false).contains(&dot) => {
                return flow.judge_parts(&window, (style, names), visibility);
            }
            _ => {
                let covers = |mark: &&super::window::Placed<'_>| {
                    own.is_some_and(|own| !own.range.is_empty() && mark.range.contains(&own.range.start))
                };
                window.marks.iter().filter(covers).map(|mark| mark.held).collect()
            }
        };

        let winner = rivals.into_iter().filter(|held| held.style.key == style.name()).max_by_key(|held| &held.style);
        let shown = winner.map_or(&Value::Null, |held| &held.style.value);
        if *shown == style.value || style.is_part_of(shown) {
            // A null mark with nothing below it.
            visibility.hidden = (*shown == Value::Null && style.shape > Shape::Element).then_some(Hidden::Tombstone);
            return flow.judge_parts(&window, (style, names), visibility);
        }

        let is_removal = (style.value == Value::Null || style.key == IDS) && style.shape <= Shape::Element;
        // If its own writer has replaced it, that is no conflict.
        let is_replaced = winner.is_some_and(|held| held.dot.replica() == dot.replica());
        visibility.hidden = Some(match winner {
            _ if is_removal || is_replaced => Hidden::Tombstone,
            Some(_) => Hidden::Overruled,
            None => Hidden::Removed,
        });
        visibility.origin = names.first().map(Name::id);
        visibility.values = Some([&style.value, shown].map(|value| Fields::of(&[(&style.key, value)])));
        if is_replaced && style.shape > Shape::Element {
            flow.judge_parts(&window, (style, names), visibility);
        } else if let Some(winner) = winner.filter(|_| !is_removal) {
            let replacer =
                own.and_then(|own| window.replacer(&window.own_winners(&style.key, visibility), dot, &own.range));
            visibility.winner = replacer.or((!is_replaced).then_some(winner.dot));
            visibility.covers.insert(winner.dot);
            *style = flow.on_top(style, names);
        }
    }

    /// Answers [`Covered`](crate::state::query::Covered). Most marks win somewhere, which the characters below them tell.
    pub(super) fn is_covered(&self, flow: &Flow, dot: Dot, mark: (&mut Arc<Style>, &mut Vec<Name>)) -> bool {
        let window = flow.window_at(mark.1, 1);
        let mut visibility = Visibility::of(dot, Detail::Entry, None);
        if !window.winners(&|_| true).iter().any(|(_, index)| window.marks[*index].held.dot == dot) {
            self.judge(flow, dot, mark, &mut visibility);
        }
        visibility.hidden.is_some_and(|hidden| hidden != Hidden::Tombstone)
    }

    /// Whether the row and the column of a flow are there.
    fn has_tracks(&self, flow: &Flow) -> bool {
        let [table, row, column] = flow.id.parts();
        let has = |axis, track: &str, own: FlowId| {
            track.is_empty()
                || self.flow(&own).is_some_and(|own| own.attributes().get(super::table::HERE).is_some())
                || self.table(table).tracks(axis).iter().any(|other| other == track)
        };
        !flow.text.is_empty()
            || has(Axis::Rows, row, FlowId::of(table, row, ""))
                && has(Axis::Columns, column, FlowId::of(table, "", column))
    }
}
