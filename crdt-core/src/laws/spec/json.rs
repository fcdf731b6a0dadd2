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

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Key(u8),
    Item(usize, EventId),
}

impl Step {
    fn container(self) -> JsonValue {
        if let Self::Key(_) = self { JsonValue::Object } else { JsonValue::Array }
    }
}

struct Effect<'a> {
    event: Occurrence<'a, JsonOp>,
    place: Vec<Step>,
    /// What the writer saw there.
    before: Option<JsonValue>,
}

impl<'a> Effect<'a> {
    fn of(event: Occurrence<'a, JsonOp>, seen: &[&Self]) -> Self {
        let (mut place, mut before) = (Vec::new(), Some(JsonValue::Object));
        for &nth in &event.op.way {
            match before {
                Some(JsonValue::Object) => place.push(Step::Key(nth)),
                Some(JsonValue::Array) => {
                    let item = steps_below(&place, JsonValue::Array, seen).into_iter().nth(nth.into());
                    place.push(item.unwrap_or(Step::Item(event.writer, event.id)));
                }
                _ => break,
            }
            before = value_at(&place, seen);
        }
        Self { event, place, before }
    }

    fn is_change(&self) -> bool {
        self.before != self.event.op.write.map(|(_, value)| value)
    }

    fn replaces(&self, other: &Self) -> bool {
        let Some(below) = other.place.strip_prefix(&self.place[..]) else { return false };
        let is_content = below.first().is_some_and(|step| Some(step.container()) == self.before);
        self.event.saw(&other.event) && (self.is_change() || is_content)
    }
}

fn value_at(place: &[Step], effects: &[&Effect<'_>]) -> Option<JsonValue> {
    let mut writes = effects.iter().filter(|effect| effect.place == place && effect.is_change()).peekable();
    if let Some(Step::Item(..)) = place.last() {
        let insertion = writes.peek()?;
        let mut removals = effects.iter().filter(|effect| effect.place != place || effect.event.op.write.is_none());
        if removals.any(|removal| removal.replaces(insertion)) {
            return None;
        }
    }
    let left = writes.filter(|write| !effects.iter().any(|other| other.replaces(write)));
    let ranked =
        left.filter_map(|Effect { event, .. }| event.op.write.map(|(stamp, value)| (stamp, event.writer, value)));
    ranked.max_by_key(|(stamp, writer, _)| (*stamp, *writer)).map(|(.., value)| value)
}

/// The keys or items that show in the container at a place.
fn steps_below(place: &[Step], container: JsonValue, effects: &[&Effect<'_>]) -> BTreeSet<Step> {
    let step = |effect: &&Effect<'_>| match effect.place.strip_prefix(place)? {
        [step] if step.container() == container => value_at(&effect.place, effects).map(|_| *step),
        _ => None,
    };
    effects.iter().filter_map(step).collect()
}

impl Specification for MergedJson {
    type Op = JsonOp;
    type Value = BTreeMap<Vec<u8>, JsonValue>;

    fn value(view: &View<'_, JsonOp>) -> Self::Value {
        let mut effects = Vec::<Effect<'_>>::new();
        for event in view.iter() {
            let seen: Vec<_> = effects.iter().filter(|effect| event.saw(&effect.event)).collect();
            effects.push(Effect::of(event, &seen));
        }
        let effects: Vec<_> = effects.iter().collect();
        let (mut shown, mut open) = (BTreeMap::new(), Vec::from([(Vec::new(), Vec::new())]));
        while let Some((way, place)) = open.pop() {
            let value = value_at(&place, &effects).unwrap_or(JsonValue::Object);
            for (nth, step) in (0..).zip(steps_below(&place, value, &effects)) {
                let nth = if let Step::Key(key) = step { key } else { nth };
                open.push(([&way[..], &[nth]].concat(), [&place[..], &[step]].concat()));
            }
            shown.insert(way, value);
        }
        shown
    }

    fn is_bottom(view: &View<'_, JsonOp>) -> bool {
        Self::value(view).len() == 1
    }
}
