//! Specifies what a reader of JSON should see. An item is named by the writer and the number of the event that inserted
//! it.
//!
//! As for lists, this does not cover JSON inside an `OrMap`.
//!
//! The path of each event is resolved as its writer saw the data. *Remains* are the keys or items of a removed
//! container that the removal had not seen. A later edit nearby may sweep them away.
//!
//! In `WholeJson`, keys and items belong to the very container in which they were written. So there, a container is
//! identified by `maker`, the event that wrote it. Elsewhere that is `None`.

use super::Specification;
use crate::laws::execution::{EventId, Occurrence, View};
use crate::laws::op::{JsonOp, JsonValue};
use std::collections::{BTreeMap, BTreeSet};
use std::prelude::rust_2024::*;

/// An edit replaces the writes that it saw at its place and below. Of the others at a place, the greatest by timestamp and writer
/// wins. Keys show only below an object, and items only below an array. An item that was removed stays away.
///
/// To set what is there already only empties it. The value has all that shows, by the ways there.
///
/// This describes edits that never sweep.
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

/// The keys or the items under a key that has no object, or no array, left: edits that the removal of that had not seen.
type Remains = (Place, JsonValue);

/// Says whether an event has swept some remains away. It is asked only where a reader could tell.
type Sweeps<'a> = &'a dyn Fn(EventId, &Remains) -> bool;

struct Effect<'a> {
    event: Occurrence<'a, JsonOp>,
    /// The remains that it may have swept, and who knows whether it has.
    sweeps: Option<(Vec<Remains>, Sweeps<'a>)>,
    maker: Option<EventId>,
    place: Place,
    /// What the writer saw there, and in that.
    before: Option<Made>,
    content: Place,
}

impl<'a> Effect<'a> {
    /// Resolves the path of an event against the effects that it has `seen`, and records what its writer saw at that
    /// place. An index beyond the end of an array stands for a new item, and a scalar ends the path.
    ///
    /// `is_whole` is set for `WholeJson`. `sweeps` is `None` if edits never sweep.
    fn of(event: Occurrence<'a, JsonOp>, seen: &[&Self], is_whole: bool, sweeps: Option<Sweeps<'a>>) -> Self {
        let mut place = Vec::new();
        let mut before = Some(ROOT);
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

        let content = before.map_or_default(|before| steps_below(&place, before, seen));
        let sweeps = sweeps.map(|sweeps| (remains_on_way(&place, seen), sweeps));
        Self { maker: is_whole.then_some(event.id), event, sweeps, place, before, content }
    }

    /// Returns true if this effect has removed `other`, as part of some remains that it saw and swept.
    fn has_swept(&self, other: &Self) -> bool {
        let Some((remains, sweeps)) = &self.sweeps else { return false };
        let holds = |(key, kind): &&Remains| other.place.starts_with(key) && kind_below(other, key) == Some(*kind);
        self.event.saw(&other.event) && remains.iter().filter(holds).any(|remains| sweeps(self.event.id, remains))
    }

    /// Returns false if the event sets the value or the kind of container that its writer saw there already.
    fn is_change(&self) -> bool {
        self.before.map(|(value, _)| value) != self.event.op.write.map(|(_, value)| value)
    }

    fn replaces(&self, other: &Self) -> bool {
        let Some(below) = other.place.strip_prefix(&self.place[..]) else { return false };
        self.event.saw(&other.event)
            && (self.is_change() || below.first().is_some_and(|step| self.content.contains(step)))
    }
}

/// Returns the kind of container that an effect expects at a place above its own: an object if its next step is a key,
/// and else an array. Returns `None` if its place is no deeper.
fn kind_below(effect: &Effect<'_>, above: &Place) -> Option<JsonValue> {
    let (_, step) = effect.place.get(above.len())?;
    Some(if let Step::Key(_) = step { JsonValue::Object } else { JsonValue::Array })
}

/// Returns the remains under the keys of each object on the path to a place, and at that place. The content of a
/// container whose write has only lost to a concurrent one does not count.
fn remains_on_way(way: &Place, seen: &[&Effect<'_>]) -> Vec<Remains> {
    // Collects each key below which an effect has written, with the kind of container that it expected there.
    let mut remains = Vec::new();
    for len in 0..=way.len() {
        let object = way[..len].to_vec();
        // The root is always an object, and has no write of its own.
        if len > 0 && !matches!(value_at(&object, seen), Some((JsonValue::Object, _))) {
            continue;
        }
        for effect in seen.iter().filter(|effect| effect.place.starts_with(&object)) {
            // The path of the effect, cut one step below the object, is the place of a key in it.
            let Some(key @ [.., (_, Step::Key(_))]) = effect.place.get(..=len) else { continue };
            let key = key.to_vec();
            let found = kind_below(effect, &key).map(|kind| (key, kind));
            remains.extend(found.filter(|found| !remains.contains(found)));
        }
    }

    // Those are remains only if no write of such a container is left under the key.
    let is_kind = |write: &&Effect<'_>, kind| write.event.op.write.is_some_and(|(_, value)| value == kind);
    remains.retain(|(key, kind)| !writes_at(key, seen).iter().any(|write| is_kind(write, *kind)));
    remains
}

/// Returns the writes at a place that nobody has replaced or swept. An item has none once its insertion is gone, even
/// if others have written to it concurrently.
fn writes_at<'e, 'a>(place: &Place, effects: &[&'e Effect<'a>]) -> Vec<&'e Effect<'a>> {
    let is_swept = |write: &Effect<'a>| effects.iter().any(|other| other.has_swept(write));
    let mut writes = effects.iter().copied().filter(|effect| effect.place == *place && effect.is_change()).peekable();
    // An item's first write is its insertion. Only a removal of the item, or an edit above it, takes that away.
    if let (Some((_, Step::Item(..))), Some(insertion)) = (place.last(), writes.peek()) {
        let mut removals = effects.iter().filter(|effect| effect.place != *place || effect.event.op.write.is_none());
        if removals.any(|removal| removal.replaces(insertion)) || is_swept(insertion) {
            return Vec::new();
        }
    }
    writes.filter(|write| !effects.iter().any(|other| other.replaces(write)) && !is_swept(write)).collect()
}

/// Returns the value that shows at a place: that of the greatest write by timestamp and writer.
fn value_at(place: &Place, effects: &[&Effect<'_>]) -> Option<Made> {
    let ranked = writes_at(place, effects).into_iter().filter_map(|Effect { event, maker, .. }| {
        event.op.write.map(|(stamp, value)| (stamp, event.writer, (value, *maker)))
    });
    ranked.max_by_key(|(stamp, writer, _)| (*stamp, *writer)).map(|(.., value)| value)
}

/// Returns the keys or items that show in the container at a place, in ascending order. Those that were written into
/// another kind of container there, or one of another maker, do not show.
fn steps_below(place: &Place, container: Made, effects: &[&Effect<'_>]) -> Place {
    let step = |effect: &&Effect<'_>| {
        let &[(maker, step)] = effect.place.strip_prefix(&place[..])? else { return None };
        let kind = kind_below(effect, place)?;
        ((kind, maker) == container && value_at(&effect.place, effects).is_some()).then_some((maker, step))
    };
    Vec::from_iter(effects.iter().filter_map(step).collect::<BTreeSet<_>>())
}

/// Computes all values that a replica with this view should show, each under its path of keys and indexes. See
/// `Effect::of` for the other arguments.
fn value<'a>(view: &View<'a, JsonOp>, is_whole: bool, sweeps: Option<Sweeps<'a>>) -> BTreeMap<Vec<u8>, JsonValue> {
    let mut effects = Vec::<Effect<'_>>::new();
    for event in view.iter() {
        let seen: Vec<_> = effects.iter().filter(|effect| event.saw(&effect.event)).collect();
        effects.push(Effect::of(event, &seen, is_whole, sweeps));
    }

    // Walks down from the root through all that shows.
    let effects: Vec<_> = effects.iter().collect();
    let mut shown = BTreeMap::new();
    let mut open = Vec::from([(Vec::new(), Vec::new())]);
    while let Some((way, place)) = open.pop() {
        // Only the root shows without a write. Below it, a key is named by itself, and an item by its index.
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
        value(view, false, None)
    }

    fn is_bottom(view: &View<'_, JsonOp>) -> bool {
        Self::value(view).len() == 1
    }
}

impl Specification for WholeJsonValues {
    type Op = JsonOp;
    type Value = BTreeMap<Vec<u8>, JsonValue>;

    fn value(view: &View<'_, JsonOp>) -> Self::Value {
        value(view, true, None)
    }

    fn is_bottom(view: &View<'_, JsonOp>) -> bool {
        Self::value(view).len() == 1
    }
}

/// Like [`MergedJson`], but an edit may also sweep away any remains that it saw under the keys of the objects on its way. A reader
/// can tell only if somebody has created their container again at the same time. Then each choice allows one value.
#[cfg(test)]
#[derive(Debug)]
pub(crate) struct SweptJson;

/// The values that a reader may see. A state has one. Two of these are equal if they share a value.
#[cfg(test)]
#[derive(Debug)]
pub(crate) struct AnyOf(pub(crate) Vec<BTreeMap<Vec<u8>, JsonValue>>);

#[cfg(test)]
impl PartialEq for AnyOf {
    fn eq(&self, other: &Self) -> bool {
        self.0.iter().any(|value| other.0.contains(value))
    }
}

#[cfg(test)]
impl Specification for SweptJson {
    type Op = JsonOp;
    type Value = AnyOf;

    /// Goes through the choices depth first: each run repeats those of the last one, up to the last "no", which becomes a "yes".
    fn value(view: &View<'_, JsonOp>) -> AnyOf {
        let choices = std::cell::RefCell::new(Vec::<(EventId, Remains, bool)>::new());
        let mut values = Vec::new();
        let sweeps = |event, remains: &Remains| {
            let mut choices = choices.borrow_mut();
            let chosen = choices.iter().find(|choice| choice.0 == event && choice.1 == *remains).map(|choice| choice.2);
            choices.extend(chosen.is_none().then(|| (event, remains.clone(), false)));
            chosen == Some(true)
        };

        loop {
            values.push(value(view, false, Some(&sweeps)));
            let mut choices = choices.borrow_mut();
            let Some(last) = choices.iter().rposition(|choice| !choice.2) else { return AnyOf(values) };
            choices.truncate(last + 1);
            choices[last].2 = true;
        }
    }

    fn is_bottom(view: &View<'_, JsonOp>) -> bool {
        MergedJson::is_bottom(view)
    }
}
