//! Specifies the tuple under one key of JSON. An *event* is one edit, and a *view* the events that a replica knows.
//!
//! To set a tuple writes all its numbers, if its writer saw another one of that length. If not, it *creates* the tuple.
//! Concurrent creations of one *family* share their items. In `Json`, a family is all tuples of one length, and in
//! `WholeJson` each creation is its own.

use super::Specification;
use crate::laws::execution::{EventId, Occurrence, View};
use crate::laws::op::TupleOp;
use std::prelude::rust_2024::*;

/// The longest tuple shows. Each number is that of the greatest write by timestamp and writer, among those that nobody
/// has replaced. A removal and a creation replace all that they saw.
#[derive(Debug)]
pub(crate) struct MergedTuple;

/// Like [`MergedTuple`], but the tuple of the greatest creation shows, with only the writes that were made in it.
#[derive(Debug)]
pub(crate) struct WholeTuple;

/// A length, and in `WholeJson` the creation.
type Family = (usize, Option<EventId>);

/// An event, with what it did to the tuple that its writer saw.
struct Effect<'a> {
    event: Occurrence<'a, TupleOp>,
    stamp: u8,
    /// Whether it removes or creates the tuple.
    replaces_all: bool,
    family: Family,
    /// The indexes and the numbers that it writes.
    writes: Vec<(usize, u8)>,
}

impl<'a> Effect<'a> {
    fn of(event: Occurrence<'a, TupleOp>, seen: &[&Self], is_whole: bool) -> Self {
        let (family, before) = shown(seen, is_whole).unwrap_or_default();
        let mut effect = Self { event, stamp: 0, replaces_all: false, family, writes: Vec::new() };
        match *event.op {
            TupleOp::Set(stamp, ref numbers) if *numbers != before => {
                effect.stamp = stamp;
                effect.writes = numbers.iter().copied().enumerate().collect();
                if numbers.len() != before.len() {
                    effect.replaces_all = true;
                    effect.family = (numbers.len(), is_whole.then_some(event.id));
                }
            }
            TupleOp::SetFirst(stamp, number) if before.first().is_some_and(|first| *first != number) => {
                effect.stamp = stamp;
                effect.writes.push((0, number));
            }
            TupleOp::Remove => effect.replaces_all = !before.is_empty(),
            _ => {}
        }
        effect
    }

    fn number(&self, family: Family, index: usize) -> Option<u8> {
        let (_, number) = self.writes.iter().find(|(at, _)| self.family == family && *at == index)?;
        Some(*number)
    }

    fn rank(&self) -> (u8, usize) {
        (self.stamp, self.event.writer)
    }
}

/// Returns the family that shows after these effects, and its numbers.
fn shown(effects: &[&Effect<'_>], is_whole: bool) -> Option<(Family, Vec<u8>)> {
    let is_removed = |effect: &Effect<'_>| effects.iter().any(|it| it.replaces_all && it.event.saw(&effect.event));
    let left: Vec<_> = effects.iter().filter(|effect| !is_removed(effect)).collect();

    let creations = left.iter().filter(|effect| effect.replaces_all && !effect.writes.is_empty());
    let winner = if is_whole { creations.max_by_key(|it| it.rank()) } else { creations.max_by_key(|it| it.family) };
    let family = winner?.family;

    let mut numbers = Vec::new();
    for index in 0..family.0 {
        let writes: Vec<_> = left.iter().filter(|effect| effect.number(family, index).is_some()).collect();
        let latest = writes.iter().filter(|write| !writes.iter().any(|other| other.event.saw(&write.event)));
        numbers.push(latest.max_by_key(|write| write.rank())?.number(family, index)?);
    }
    Some((family, numbers))
}

fn value(view: &View<'_, TupleOp>, is_whole: bool) -> Option<Vec<u8>> {
    let mut effects = Vec::<Effect<'_>>::new();
    for event in view.iter() {
        let seen: Vec<_> = effects.iter().filter(|effect| event.saw(&effect.event)).collect();
        effects.push(Effect::of(event, &seen, is_whole));
    }
    shown(&Vec::from_iter(&effects), is_whole).map(|(_, numbers)| numbers)
}

impl Specification for MergedTuple {
    type Op = TupleOp;
    type Value = Option<Vec<u8>>;

    fn value(view: &View<'_, TupleOp>) -> Self::Value {
        value(view, false)
    }

    fn is_bottom(view: &View<'_, TupleOp>) -> bool {
        Self::value(view).is_none()
    }
}

impl Specification for WholeTuple {
    type Op = TupleOp;
    type Value = Option<Vec<u8>>;

    fn value(view: &View<'_, TupleOp>) -> Self::Value {
        value(view, true)
    }

    fn is_bottom(view: &View<'_, TupleOp>) -> bool {
        Self::value(view).is_none()
    }
}
