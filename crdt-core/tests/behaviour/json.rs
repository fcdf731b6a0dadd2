//! JSON of any shape.

use std::assert_matches;

use crdt_core::changes::{Observed, Step};
use crdt_core::laws::op::below;
use crdt_core::undo::History;
use crdt_core::values::Fields;
use crdt_core::{Causal, Edit, EditError, Json, Timestamp, Value};
use crdt_test_cases::few_or_full;
use quickcheck::Gen;

use crate::replica::{Replica, concurrently};
use crate::sample::Sample;

fn now() -> Timestamp {
    Timestamp::new(0, 0)
}

fn object<const N: usize>(fields: [(&str, Value); N]) -> Value {
    Value::Record(Fields::new(fields.map(|(key, value)| (key.to_owned(), value)).to_vec()).unwrap())
}

fn any(g: &mut Gen, depth: usize) -> Value {
    match below(g, if depth == 0 { 2 } else { 6 }) {
        0 => Value::Null,
        1 => Value::from(below(g, 2) as u64),
        2 | 3 => Value::List((0..below(g, 4)).map(|_| any(g, depth - 1)).collect()),
        _ => object([("", any(g, depth - 1)), (["a", "b"][below(g, 2)], any(g, depth - 1))]),
    }
}

#[test]
fn what_is_set_is_read_and_setting_it_again_writes_nothing() {
    let (g, mut replica) = (&mut Gen::from_size_and_seed(8, 1), Replica::<Json>::new(1));
    for _ in 0..300 {
        let value = any(g, 3);
        let [_, again] = [(); 2].map(|()| replica.edit(|json| json.set(now(), "/a~1~0", value.clone()).unwrap()));
        assert!(again.is_empty());
        assert_eq!(replica.state.get(""), Some(object([("a/~", value)])));
    }
    let _ = replica.edit(|json| json.set(now(), "", object([])).unwrap());
    assert_eq!(replica.state.live_len(), 0);
}

fn start(json: &mut Edit<'_, Json>) {
    json.set(now(), "/list", Value::List(vec![object([("n", 1.into())]), "two".into()])).unwrap();
}

#[test]
fn removal_wins_and_new_objects_are_shared() {
    let end = concurrently::<Json>(
        start,
        |json| _ = (json.remove("/list/0"), json.set(now(), "/new", object([("a", 1.into())]))),
        |json| _ = ["/list/0/n", "/new"].map(|at| json.set(now(), at, object([("b", 2.into())])).unwrap()),
    );
    let new = object([("a", 1.into()), ("b", 2.into())]);
    assert_eq!(end.get(""), Some(object([("list", Value::List(vec!["two".into()])), ("new", new)])));
}

#[test]
fn of_two_objects_that_replace_a_value_of_whole_json_one_stays() {
    let end = concurrently::<crdt_core::WholeJson>(
        |json| json.set(now(), "/key", 0).unwrap(),
        |json| json.set(now(), "/key", object([("a", 1.into())])).unwrap(),
        |json| json.set(Timestamp::new(1, 0), "/key", object([("b", 2.into())])).unwrap(),
    );
    assert_eq!(end.get("/key"), Some(object([("b", 2.into())])));
}

#[test]
fn a_change_names_the_value_that_differs() {
    let mut replica = Replica::<Json>::new(1);
    let _ = replica.edit(start);
    let list = Value::List(vec![object([("n", 2.into())]), "two".into()]);
    let delta = replica.fork(2).edit(|json| json.set(now(), "/list", list).unwrap());
    let [change] = &replica.state.merge_changes(&delta)[..] else { panic!("one value differs") };
    assert_matches!(&change.path[..], [_, Step::Item { index: Some(0), .. }, last] if *last == Step::Key("n".into()));
    assert_eq!(change.after, Observed::Values(vec![2.into()]));
}

#[test]
fn undo_and_redo_pass_through_every_earlier_value() {
    for seed in 0..few_or_full(5, 30) {
        let (g, mut me, mut history) =
            (&mut Gen::from_size_and_seed(8, seed), Replica::<Json>::new(1), History::new(99));
        // So there are values that lost, and edits of removed ones.
        for number in 2..12 {
            let other = me.fork(number).edit(|json| Json::edit(json, below(g, 256) as u8));
            let _ = me.edit(|json| Json::edit(json, below(g, 256) as u8));
            me.merge(&other);
        }
        let mut values = vec![me.state.get("")];
        for step in 0..20 {
            let edit = |json: &mut Edit<'_, Json>| {
                Json::edit(json, below(g, 256) as u8);
                json.set(now(), "/step", step).unwrap();
            };
            let _ = me.edit(|json| history.record(json, edit).keep());
            values.push(me.state.get(""));
        }
        for is_undo in [true, false, true] {
            values.reverse();
            for expected in &values[1..] {
                let _ = me.edit(|json| _ = if is_undo { history.undo(json) } else { history.redo(json) }.keep());
                assert_eq!(me.state.get(""), *expected, "seed {seed}");
            }
        }
    }
}

#[test]
fn a_refused_edit_writes_nothing() {
    let mut replica = Replica::<Json>::new(1);
    let _ = replica.edit(start);
    let delta = replica.edit(|json| {
        for pointer in ["list", "/none/a", "/list/3", "/list/x", "/list/01", "/list/+1", "/list/-/a", "/list/1/a"] {
            assert_eq!((json.set(now(), pointer, 1), json.remove(pointer)), (Err(EditError::NoSuchNode), false));
        }
        let bytes = Value::List(vec![1.into(), Value::Bytes(vec![])]);
        assert_eq!([json.set(now(), "", 1), json.insert(now(), "/a", bytes)], [Err(EditError::NotJson); 2]);
    });
    assert!(delta.is_empty());
}

/// The bytes are a seed of `{ json: { list: [{ n: 1 }, "two"] } }` from the npm package.
#[test]
fn it_reads_what_the_npm_package_writes() {
    // Behind the seen dots, `14 · 1 · "json"` says that the root is a record with this one field.
    let bytes = include_bytes!("../golden/json-of-npm.bin");
    let at = bytes.windows(7).position(|record| record == b"\x0e\x01\x04json").unwrap();
    let state = Causal::<Json>::decode(&[&bytes[..at], &bytes[at + 7..]].concat()).unwrap();
    assert_eq!(state.get("/list/0/n"), Some(1.into()));
    assert!(Replica { state, ..Replica::new(1) }.edit(start).is_empty());
}

#[test]
fn equal_states_sweep_the_same_remains_whatever_the_order_of_their_keys() {
    let (mut here, keys) = (Replica::<crdt_core::WholeJson>::new(1), (0..60).rev().map(|key| format!("/{key}")));
    let _ = here.edit(|json| keys.clone().for_each(|key| json.set(now(), &key, object([])).unwrap()));
    let late = here.fork(2).edit(|json| keys.clone().for_each(|key| json.set(now(), &format!("{key}/a"), 1).unwrap()));
    let _ = here.edit(|json| keys.clone().for_each(|key| assert!(json.remove(&key))));
    here.merge(&late);
    assert_eq!(here.state.live_len(), 60);
    let mut twins = [here.fork(3), here.fork(3)];
    twins[1].state = Causal::decode(&here.state.encode()).unwrap();
    for turn in 0..50 {
        let [one, other] = twins.each_mut().map(|twin| twin.edit(|json| json.set(now(), "/n", turn).unwrap()).encode());
        assert_eq!(one, other, "turn {turn}");
    }
    assert_eq!(twins[0].state.live_len(), 1);
}

fn tuple(numbers: &[u8]) -> Value {
    Value::List(numbers.iter().copied().map(Value::from).collect())
}

#[test]
fn of_two_tuples_one_shows_and_the_other_is_reported_whole() {
    let later = Timestamp::new(1, 0);
    let stories: [[&[u8]; 3]; 5] = [
        [&[], &[8, 6], &[8, 7]],
        [&[], &[1], &[2]],
        [&[], &[1, 2], &[3, 4, 5]],
        [&[10, 20], &[11, 20], &[10, 25]],
        [&[1, 2, 3], &[3, 1, 2], &[1, 5, 3]],
    ];
    for [start, loser, winner] in stories {
        let mut here = Replica::<Json>::new(1);
        if !start.is_empty() {
            let _ = here.edit(|json| json.set(now(), "/at", tuple(start)).unwrap());
        }
        let other = here.fork(2).edit(|json| json.set(later, "/at", tuple(winner)).unwrap());
        let _ = here.edit(|json| json.set(now(), "/at", tuple(loser)).unwrap());
        here.merge(&other);
        assert_eq!(here.state.get("/at"), Some(tuple(winner)));

        let [conflict] = &here.state.conflicts()[..] else { panic!("{:?}", here.state.conflicts()) };
        assert_eq!(conflict.path, [Step::Key("at".into())]);
        assert_eq!((conflict.written.to_value(), conflict.shown.to_value()), (tuple(loser), tuple(winner)));

        let _ = here.edit(|json| conflict.write_again(json, later).unwrap());
        assert_eq!(here.state.get("/at"), Some(tuple(loser)));
        assert_eq!(here.state.conflicts(), []);
    }
}
