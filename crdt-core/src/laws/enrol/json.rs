//! JSON.

use super::register::stamp;
use crate::laws::op::{JsonOp, JsonValue};
use crate::laws::spec;
use crate::laws::store::Enrolled;
use crate::laws::subject::Refused;
use crate::{DotStore, Edit, Element, Fields, Json, Observed, Path, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::format;
use std::prelude::rust_2024::*;

/// The pointer that one more step of a [`JsonOp`] leads to.
fn below(json: &Json, pointer: &str, nth: u8) -> Option<String> {
    let step = match json.get(pointer)? {
        Value::Record(_) => nth.into(),
        Value::List(items) => {
            let by_age: BTreeMap<_, _> = json.items(pointer).into_iter().flat_map(|list| list.ids()).zip(0..).collect();
            by_age.into_values().nth(nth.into()).unwrap_or(items.len())
        }
        _ => return None,
    };
    Some(format!("{pointer}/{step}"))
}

/// All registers and items, also those under removed keys.
fn observed(json: &Json) -> BTreeSet<(Path, Observed)> {
    let mut all = BTreeSet::new();
    json.visit(&mut |dots, place| {
        let mut path = Path::new();
        let observed = json.observe(&json.entry(dots.first(), &place), &mut path);
        all.extend((observed != Observed::Absent).then_some((path, observed)));
    });
    all
}

impl Enrolled for Json {
    type Spec = spec::MergedJson;

    /// That an item came is told beside its value.
    const SHARES_PATHS: bool = true;

    fn perform(json: &mut Edit<'_, Self>, op: &JsonOp) -> Result<(), Refused> {
        let empty = Self::default();
        let now = json.view().unwrap_or(&empty);
        let pointer = op.way.iter().fold(String::new(), |pointer, nth| below(now, &pointer, *nth).unwrap_or(pointer));
        match op.write {
            None => assert_eq!(now.get(&pointer).is_some(), json.remove(&pointer)),
            Some((time, JsonValue::Number(number))) => json.set(stamp(time), &pointer, number)?,
            Some((time, JsonValue::Object)) => json.set(stamp(time), &pointer, Fields::default())?,
            Some((time, JsonValue::Array)) => json.set(stamp(time), &pointer, Value::List(Vec::new()))?,
        }
        Ok(())
    }

    fn read(&self) -> BTreeMap<Vec<u8>, JsonValue> {
        let (mut shown, mut open) = (BTreeMap::new(), Vec::from([(Vec::new(), String::new())]));
        while let Some((way, pointer)) = open.pop() {
            let (value, steps) = match self.get(&pointer).expect("its container lists it") {
                Value::Record(fields) => (JsonValue::Object, fields.iter().flat_map(|(key, _)| key.parse()).collect()),
                Value::List(items) => (JsonValue::Array, (0..items.len() as u8).collect()),
                // An item without a value. No edit sets this number, so the specification rules it out where causes come first.
                Value::Null => (JsonValue::Number(u8::MAX), Vec::new()),
                number => (JsonValue::Number(u8::from_value(number).expect("a number was set")), Vec::new()),
            };
            for nth in steps {
                open.extend(below(self, &pointer, nth).map(|pointer| ([&way[..], &[nth]].concat(), pointer)));
            }
            shown.insert(way, value);
        }
        shown
    }

    fn looks_alike(one: &Self, other: &Self) -> bool {
        observed(one) == observed(other)
    }
}
