//! JSON.

use super::register::stamp;
use crate::laws::op::{JsonOp, JsonValue};
use crate::laws::spec;
use crate::laws::store::Enrolled;
use crate::laws::subject::Refused;
use crate::plain::{Snapshot, Sweep};
use crate::types::json::Act;
use crate::{DotStore, Edit, Element, Fields, Json, Observed, Path, Value, WholeJson};
use std::collections::{BTreeMap, BTreeSet};
use std::format;
use std::prelude::rust_2024::*;

type Reader<'j> = &'j dyn Fn(&str) -> Option<Snapshot>;

/// The pointer that one more step of a [`JsonOp`] leads to.
fn below(json: Reader<'_>, pointer: &str, nth: u8) -> Option<String> {
    let step = match json(pointer)? {
        Snapshot::Map(_) => nth.into(),
        Snapshot::List(items, ids) => {
            let by_age: BTreeMap<_, _> = ids.into_iter().zip(0..).collect();
            by_age.into_values().nth(nth.into()).unwrap_or(items.len())
        }
        _ => return None,
    };
    Some(format!("{pointer}/{step}"))
}

/// All registers and items, also those under removed keys.
fn observed(json: &impl DotStore) -> BTreeSet<(Path, Observed)> {
    let mut all = BTreeSet::new();
    json.visit(&mut |dots, place| {
        let mut path = Path::new();
        let observed = json.observe(&json.entry(dots.first(), &place), &mut path);
        all.extend((observed != Observed::Absent).then_some((path, observed)));
    });
    all
}

fn read(json: Reader<'_>) -> BTreeMap<Vec<u8>, JsonValue> {
    let (mut shown, mut open) = (BTreeMap::new(), Vec::from([(Vec::new(), String::new())]));
    while let Some((way, pointer)) = open.pop() {
        let (value, steps) = match json(&pointer).expect("its container lists it").to_value() {
            Value::Record(fields) => (JsonValue::Object, fields.iter().flat_map(|(key, _)| key.parse()).collect()),
            Value::List(items) => (JsonValue::Array, (0..items.len() as u8).collect()),
            // An item without a value. No edit sets this number, so the specification rules it out where causes come first.
            Value::Null => (JsonValue::Number(u8::MAX), Vec::new()),
            number => (JsonValue::Number(u8::from_value(number).expect("a number was set")), Vec::new()),
        };
        for nth in steps {
            open.extend(below(json, &pointer, nth).map(|pointer| ([&way[..], &[nth]].concat(), pointer)));
        }
        shown.insert(way, value);
    }
    shown
}

macro_rules! enrol {
    ($json:ident, $spec:ident, $sweep:expr) => {
        impl Enrolled for $json {
            type Spec = spec::$spec;

            /// That an item came is told beside its value.
            const SHARES_PATHS: bool = true;

            fn perform(json: &mut Edit<'_, Self>, op: &JsonOp) -> Result<(), Refused> {
                let empty = Self::default();
                let now = |pointer: &str| json.view().unwrap_or(&empty).snapshot(pointer);
                let pointer = op.way.iter().fold(String::new(), |at, nth| below(&now, &at, *nth).unwrap_or(at));
                let is_possible = op.write.is_some() || now(&pointer).is_some();
                let (time, act) = match op.write {
                    None => (0, Act::Remove),
                    Some((time, JsonValue::Number(number))) => (time, Act::Set(number.into())),
                    Some((time, JsonValue::Object)) => (time, Act::Set(Fields::default().into())),
                    Some((time, JsonValue::Array)) => (time, Act::Set(Value::List(Vec::new()))),
                };
                assert_eq!(json.apply(stamp(time), &pointer, act, $sweep).is_ok(), is_possible);
                Ok(())
            }

            fn read(&self) -> BTreeMap<Vec<u8>, JsonValue> {
                read(&|pointer| self.snapshot(pointer))
            }

            fn looks_alike(one: &Self, other: &Self) -> bool {
                observed(one) == observed(other)
            }
        }
    };
}

// Whether remains show in a container that is made at the same time depends on when they are swept, which is not specified.
enrol!(Json, MergedJson, Sweep::Never);
enrol!(WholeJson, WholeJsonValues, Sweep::Witnessed);
