//! Connects `Json` and `WholeJson` to the law tests: how to make an edit, and how to read the result.
//!
//! A *way* is a path as the specification has it, with a number for each step: a key, or an item counted in the order
//! of ids. A `pointer` is the JSON Pointer to the same place.

use super::register::stamp;
use crate::data::change::{Observed, Path};
use crate::laws::op::{JsonOp, JsonValue};
use crate::laws::spec;
use crate::laws::store::Enrolled;
use crate::laws::subject::Refused;
use crate::plain::Snapshot;
use crate::state::patch::Sweep;
use crate::state::store::DotStore;
use crate::types::json::Act;
use crate::value::{Element, Fields};
use crate::{Edit, Json, Value, WholeJson};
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

/// Reads all values that show, each under its way, for comparison with the specification.
fn read(json: Reader<'_>) -> BTreeMap<Vec<u8>, JsonValue> {
    let mut shown = BTreeMap::new();
    let mut open = Vec::from([(Vec::new(), String::new())]);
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

/// Makes the edit `$op` through the cursor `$json`.
macro_rules! perform {
    ($json:expr, $op:expr, $sweep:expr) => {{
        let (json, op): (_, &JsonOp) = ($json, $op);
        let empty = Default::default();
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
    }};
}

macro_rules! enrol {
    ($json:ident, $spec:ident, $sweep:expr) => {
        impl Enrolled for $json {
            type Spec = spec::$spec;

            /// That an item came is told beside its value.
            const SHARES_PATHS: bool = true;

            fn perform(json: &mut Edit<'_, Self>, op: &JsonOp) -> Result<(), Refused> {
                perform!(json, op, $sweep)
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

// Without sweeps, as in a seed, the edits determine one value, which the specifications of structs need. `swept` has the other modes.
enrol!(Json, MergedJson, Sweep::Never);
enrol!(WholeJson, WholeJsonValues, Sweep::Witnessed);

/// `Json` as users edit it: `Witnessed` in Rust, `Nested` in the npm package and over HTTP.
#[cfg(test)]
mod swept {
    #![allow(dead_code, unreachable_pub, reason = "a struct for tests does not use all that the macro makes")]

    use super::*;
    use crate::laws::spec::AnyOf;
    use crate::laws::{History, Step, Store, replay_subject};
    use crate::{Causal, Merge as _, ReplicaId, Writer};
    use std::vec;

    macro_rules! enrol_sweeping {
        ($($sweep:ident)+) => { $(
            crate::fields! { struct $sweep { json: Json } }

            impl Enrolled for $sweep {
                type Spec = spec::SweptJson;

                const SHARES_PATHS: bool = true;

                fn perform(root: &mut Self::Cursor<'_>, op: &JsonOp) -> Result<(), Refused> {
                    let mut json = root.json();
                    perform!(&mut json, op, Sweep::$sweep)
                }

                fn read(&self) -> AnyOf {
                    AnyOf(vec![self.json().read()])
                }

                fn looks_alike(one: &Self, other: &Self) -> bool {
                    Json::looks_alike(one.json(), other.json())
                }
            }
        )+ };
    }

    enrol_sweeping!(Witnessed Nested);

    crdt_test_cases::law_suite! {
        crate;
        witnessed: Store<Witnessed>;
        nested: Store<Nested>;
    }

    /// Returns the operation that writes a value at this path, with the timestamp 0.
    fn set(way: &[u8], value: JsonValue) -> JsonOp {
        JsonOp { way: way.to_vec(), write: Some((0, value)) }
    }

    /// Replica 0 removes the object at `/0/0` while replica 1 writes in it. Then it hears of that, and writes beside
    /// it, which may sweep the late write. Meanwhile replica 2 creates the object again. Returns whether the late write
    /// shows there in the end.
    ///
    /// With `is_restarted`, replica 0 reloads its state before it writes, and so forgets that it saw the object go.
    fn shows_remains<S: Enrolled<Spec = spec::SweptJson>>(is_restarted: bool) -> bool {
        let meet = |from, to| Step::Meet { from, to };
        let mut steps = vec![
            Step::Edit(0, set(&[0], JsonValue::Object)),
            Step::Edit(0, set(&[0, 1], JsonValue::Number(1))),
            Step::Edit(0, set(&[0, 0], JsonValue::Object)),
            meet(0, 1),
            Step::Edit(1, set(&[0, 0, 0], JsonValue::Number(1))),
            Step::Edit(0, JsonOp { way: vec![0, 0], write: None }),
            meet(0, 2),
            meet(1, 0),
        ];
        steps.extend(is_restarted.then_some(Step::Reencode(0)));
        steps.push(Step::Edit(0, set(&[0, 1], JsonValue::Number(2))));
        steps.extend([Step::Edit(2, set(&[0, 0], JsonValue::Object)), meet(2, 0)]);
        replay_subject::<Store<S>>(&History { replicas: 3, causes_first: true, steps: steps.clone() });

        // The history has passed the laws. It is run again on plain states, to read the result.
        let mut replicas = [1, 2, 3].map(|id| (Causal::<S>::new(), Writer::new(ReplicaId::from_u128(id))));
        for step in steps {
            match step {
                Step::Edit(at, op) => {
                    let (state, writer) = &mut replicas[usize::from(at)];
                    state.edit(writer, |root| S::perform(root, &op)).1.unwrap();
                }
                Step::Meet { from, to } => {
                    let other = replicas[usize::from(from)].0.clone();
                    replicas[usize::from(to)].0.merge(&other);
                }
                _ => replicas[0].0 = Causal::decode(&replicas[0].0.encode()).unwrap(),
            }
        }
        // A state reads as a list of one value, which maps each way that shows to what is there.
        replicas[0].0.read().0[0].contains_key(&[0, 0, 0][..])
    }

    /// The object at `/0/0` loses against a number, and shows again with its content once that is removed.
    #[test]
    fn no_write_sweeps_the_content_of_an_object_that_has_only_lost() {
        let steps = vec![
            Step::Edit(0, set(&[0], JsonValue::Object)),
            Step::Meet { from: 0, to: 1 },
            Step::Edit(0, set(&[0, 0], JsonValue::Object)),
            Step::Edit(0, set(&[0, 0, 0], JsonValue::Number(1))),
            Step::Edit(1, JsonOp { way: vec![0, 0], write: Some((2, JsonValue::Number(2))) }),
            Step::Meet { from: 1, to: 0 },
            Step::Edit(0, set(&[0, 1], JsonValue::Number(1))),
            Step::Edit(1, JsonOp { way: vec![0, 0], write: None }),
        ];
        let history = History { replicas: 2, causes_first: true, steps };
        replay_subject::<Store<Witnessed>>(&history);
        replay_subject::<Store<Nested>>(&history);
    }

    /// The last write sweeps the only entry of the object at `/0`. If it fails, that object no longer knows which tag it saw go.
    #[test]
    fn a_failed_write_forgets_no_more_than_a_restart() {
        let steps = vec![
            Step::Edit(0, set(&[0], JsonValue::Object)),
            Step::Edit(0, set(&[0, 0], JsonValue::Object)),
            Step::Meet { from: 0, to: 1 },
            Step::Edit(1, set(&[0, 0, 0], JsonValue::Number(1))),
            Step::Edit(0, set(&[0, 1], JsonValue::Number(1))),
            Step::Edit(0, JsonOp { way: vec![0, 0], write: None }),
            Step::Meet { from: 1, to: 0 },
            // Only every third edit is also tried with a failure.
            Step::Edit(1, set(&[1], JsonValue::Number(1))),
            Step::Edit(0, JsonOp { way: vec![0, 1], write: None }),
        ];

        let history = History { replicas: 2, causes_first: true, steps };
        replay_subject::<Store<Witnessed>>(&history);
        replay_subject::<Store<Nested>>(&history);
    }

    /// The specification only allows sweeps. This shows that they happen, and that it allows both outcomes.
    #[test]
    fn a_write_sweeps_what_its_mode_says() {
        assert_eq!([false, true].map(shows_remains::<Witnessed>), [false, true]);
        assert_eq!([false, true].map(shows_remains::<Nested>), [false, false]);
    }
}

/// The tuple under one key, in both types.
#[cfg(test)]
mod tuples {
    #![allow(dead_code, unreachable_pub, reason = "a struct for tests does not use all that the macro makes")]

    use super::*;
    use crate::laws::Store;
    use crate::laws::op::TupleOp;

    macro_rules! enrol_tuple {
        ($name:ident, $json:ident) => {
            crate::fields! { struct $name { json: $json } }

            impl Enrolled for $name {
                type Spec = spec::$name;

                const SHARES_PATHS: bool = true;

                fn perform(root: &mut Self::Cursor<'_>, op: &TupleOp) -> Result<(), Refused> {
                    let mut json = root.json();
                    let before = json.view().and_then(|json| json.get("/at")).map(numbers_in);
                    let (time, pointer, value) = match op {
                        TupleOp::Set(time, numbers) => {
                            if before.is_some_and(|before| before.len() != numbers.len()) {
                                json.remove("/at");
                            }
                            (time, "/at", Value::List(numbers.iter().copied().map(Value::from).collect()))
                        }
                        TupleOp::SetFirst(time, number) if before.is_some() => (time, "/at/0", Value::from(*number)),
                        TupleOp::SetFirst(..) => return Ok(()),
                        TupleOp::Remove => {
                            json.remove("/at");
                            return Ok(());
                        }
                    };
                    json.set(stamp(*time), pointer, value).expect("its container is there");
                    Ok(())
                }

                fn read(&self) -> Option<Vec<u8>> {
                    self.json().get("/at").map(numbers_in)
                }

                fn looks_alike(one: &Self, other: &Self) -> bool {
                    $json::looks_alike(one.json(), other.json())
                }
            }
        };
    }

    /// An item whose value has not arrived reads as a number that no edit sets.
    fn numbers_in(tuple: Value) -> Vec<u8> {
        let Value::List(items) = tuple else { std::panic!("only arrays were set") };
        items.into_iter().map(|item| u8::from_value(item).unwrap_or(u8::MAX)).collect()
    }

    enrol_tuple!(MergedTuple, Json);
    enrol_tuple!(WholeTuple, WholeJson);

    crdt_test_cases::law_suite! {
        crate;
        merged: Store<MergedTuple>;
        whole: Store<WholeTuple>;
    }
}
