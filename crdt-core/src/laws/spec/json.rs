//! JSON. An item has the writer and the number of the event that inserted it.
//!
//! As for whole lists, this does not cover JSON inside an `OrMap` or a `List`.

use super::Specification;
use crate::laws::execution::{EventId, Occurrence, View};
use crate::laws::op::{JsonOp, JsonValue};
use std::collections::{BTreeMap, BTreeSet};
use std::prelude::rust_2024::*;

/// An edit replaces the writes that it saw at its place and below. Of the others at a place, the greatest by timestamp and writer
/// wins. Keys show only below an object, and items only below an array. An item that was removed stays away.
///
/// To set what is there already only empties it. The value has all that shows, by the ways there.
#[derive(Debug)]
#[non_exhaustive]
pub struct MergedJson;

/// Like [`MergedJson`], but keys and items belong to the very object or array in which they were written.
#[derive(Debug)]
#[non_exhaustive]
pub struct WholeJsonValues;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Key(u8),
    Item(usize, EventId),
}

/// A value, and the event that made it if that tells containers apart.
type Made = (JsonValue, Option<EventId>);

/// Each step comes with the maker of its container.
type Place = Vec<(Option<EventId>, Step)>;

const ROOT: Made = (JsonValue::Object, None);

struct Effect<'a> {
    event: Occurrence<'a, JsonOp>,
    maker: Option<EventId>,
    place: Place,
    /// What the writer saw there, and in that.
    before: Option<Made>,
    content: Place,
}

impl<'a> Effect<'a> {
    fn of(event: Occurrence<'a, JsonOp>, seen: &[&Self], is_whole: bool) -> Self {
        let (mut place, mut before) = (Vec::new(), Some(ROOT));
        for &nth in &event.op.way {
            match before {
                Some((JsonValue::Object, maker)) => place.push((maker, Step::Key(nth))),
                Some(array @ (JsonValue::Array, maker)) => {
                    let item = steps_below(&place, array, seen).into_iter().nth(nth.into());
                    place.push(item.unwrap_or((maker, Step::Item(event.writer, event.id))));
                }
                _ => break,
            }
            before = value_at(&place, seen);
        }
        let content = before.map(|before| steps_below(&place, before, seen)).unwrap_or_default();
        Self { maker: is_whole.then_some(event.id), event, place, before, content }
    }

    fn is_change(&self) -> bool {
        self.before.map(|(value, _)| value) != self.event.op.write.map(|(_, value)| value)
    }

    fn replaces(&self, other: &Self) -> bool {
        let Some(below) = other.place.strip_prefix(&self.place[..]) else { return false };
        self.event.saw(&other.event)
            && (self.is_change() || below.first().is_some_and(|step| self.content.contains(step)))
    }
}

fn value_at(place: &Place, effects: &[&Effect<'_>]) -> Option<Made> {
    let mut writes = effects.iter().filter(|effect| effect.place == *place && effect.is_change()).peekable();
    if let Some((_, Step::Item(..))) = place.last() {
        let insertion = writes.peek()?;
        let mut removals = effects.iter().filter(|effect| effect.place != *place || effect.event.op.write.is_none());
        if removals.any(|removal| removal.replaces(insertion)) {
            return None;
        }
    }
    let left = writes.filter(|write| !effects.iter().any(|other| other.replaces(write)));
    let ranked = left.filter_map(|Effect { event, maker, .. }| {
        event.op.write.map(|(stamp, value)| (stamp, event.writer, (value, *maker)))
    });
    ranked.max_by_key(|(stamp, writer, _)| (*stamp, *writer)).map(|(.., value)| value)
}

/// The keys or items that show in the container at a place.
fn steps_below(place: &Place, container: Made, effects: &[&Effect<'_>]) -> Place {
    let step = |effect: &&Effect<'_>| {
        let &[(maker, step)] = effect.place.strip_prefix(&place[..])? else { return None };
        let kind = if let Step::Key(_) = step { JsonValue::Object } else { JsonValue::Array };
        ((kind, maker) == container && value_at(&effect.place, effects).is_some()).then_some((maker, step))
    };
    Vec::from_iter(effects.iter().filter_map(step).collect::<BTreeSet<_>>())
}

fn value(view: &View<'_, JsonOp>, is_whole: bool) -> BTreeMap<Vec<u8>, JsonValue> {
    let mut effects = Vec::<Effect<'_>>::new();
    for event in view.iter() {
        let seen: Vec<_> = effects.iter().filter(|effect| event.saw(&effect.event)).collect();
        effects.push(Effect::of(event, &seen, is_whole));
    }
    let effects: Vec<_> = effects.iter().collect();
    let (mut shown, mut open) = (BTreeMap::new(), Vec::from([(Vec::new(), Vec::new())]));
    while let Some((way, place)) = open.pop() {
        let value = value_at(&place, &effects).unwrap_or(ROOT);
        for (nth, step) in (0..).zip(steps_below(&place, value, &effects)) {
            let nth = if let (_, Step::Key(key)) = step { key } else { nth };
            open.push(([&way[..], &[nth]].concat(), [&place[..], &[step]].concat()));
        }
        shown.insert(way, value.0);
    }
    shown
}

impl Specification for MergedJson {
    type Op = JsonOp;
    type Value = BTreeMap<Vec<u8>, JsonValue>;

    fn value(view: &View<'_, JsonOp>) -> Self::Value {
        value(view, false)
    }

    fn is_bottom(view: &View<'_, JsonOp>) -> bool {
        Self::value(view).len() == 1
    }
}

impl Specification for WholeJsonValues {
    type Op = JsonOp;
    type Value = BTreeMap<Vec<u8>, JsonValue>;

    fn value(view: &View<'_, JsonOp>) -> Self::Value {
        value(view, true)
    }

    fn is_bottom(view: &View<'_, JsonOp>) -> bool {
        Self::value(view).len() == 1
    }
}
