//! A touch extends a deadline, and undoes nothing.

use crdt_core::undo::History;
use crdt_core::{Causal, Counter, Delta, Document, Edit, ExpiringMap, List, Text, plain};
use serde_json::json;

use super::{Inner, Older, Visits, assert_whole_visit, at, ms, start_visit};
use crate::replica::{Replica, concurrently, done};

fn touch(visits: &mut Edit<'_, Visits>) {
    assert!(visits.touch(&1, at(9), ms(10)));
}

#[test]
fn a_touch_loses_to_every_concurrent_removal() {
    let untagged = concurrently::<Visits>(start_visit, touch, |visits| {
        let mut visit = visits.entry(1, at(9), ms(10));
        visit.tags().remove(&7);
        visit.user().clear();
    });
    let expected = json!({ "user": null, "pages": 4, "tags": [], "draft": "hello world", "cart": [5, 1] });
    assert_eq!(plain::to_json(untagged.get(&1, at(18)).unwrap()), expected);

    let logged_out = concurrently::<Visits>(start_visit, touch, |visits| done(visits.remove(&1)));
    let expired = concurrently::<Visits>(start_visit, touch, |visits| done(visits.remove_expired(at(10))));
    for visits in [logged_out, expired] {
        assert!(visits.is_empty(at(0)) && visits.len(at(0)) == 0 && !visits.contains_key(&1, at(0)));
    }
}

#[test]
fn concurrent_touches_keep_the_value_as_it_is_and_take_one_entry_each() {
    let mut all = [1, 2, 3].map(Replica::<Visits>::new);
    let mut deltas = vec![all[0].edit(start_visit)];
    let entries = all[0].state.live_len();
    for round in 0..6 {
        for replica in &mut all {
            deltas.iter().for_each(|delta| done(replica.merge(&Delta::decode(&delta.encode()).unwrap())));
            assert_whole_visit(&replica.state, 10 + round);
            assert!(replica.state.live_len() <= entries + 3);
        }
        deltas = all.iter_mut().map(|it| it.edit(|visits| assert!(visits.touch(&1, at(round + 1), ms(10))))).collect();
    }
}

#[test]
fn a_touch_of_a_sequence_can_be_stored_whichever_entry_comes_first() {
    for removed in 0..4 {
        let mut texts = Replica::<ExpiringMap<u8, Text>>::new(1);
        let _ = texts.edit(|map| map.insert(1, at(0), ms(10)).push("hello"));
        let _ = texts.edit(|map| {
            map.entry(1, at(0), ms(10)).remove(0..removed);
            done(())
        });
        let _ = texts.edit(|map| assert!(map.touch(&1, at(9), ms(10))));
        let loaded = Causal::<ExpiringMap<u8, Text>>::decode(&texts.state.encode()).unwrap();
        assert_eq!(loaded.get(&1, at(18)).unwrap().to_string(), "hello"[removed..]);

        let mut lists = Replica::<ExpiringMap<u8, List<Counter>>>::new(1);
        let _ = lists.edit(|map| (0..5).for_each(|_| map.entry(1, at(0), ms(10)).push().add(1)));
        let _ = lists.edit(|map| map.entry(1, at(0), ms(10)).remove(0..removed));
        let _ = lists.edit(|map| assert!(map.touch(&1, at(9), ms(10))));
        let loaded = Causal::<ExpiringMap<u8, List<Counter>>>::decode(&lists.state.encode()).unwrap();
        assert_eq!(loaded.get(&1, at(18)).unwrap().len(), 5 - removed);
    }
}

#[test]
fn an_undo_takes_back_a_touch() {
    let mut replica = Replica::<Visits>::new(1);
    let mut history = History::new(5);
    let _ = replica.edit(start_visit);
    let _ = replica.edit(|map| {
        history.record(map, touch).keep();
        done(())
    });
    let _ = replica.edit(|map| done(history.undo(map).keep()));
    assert_whole_visit(&replica.state, 10);
}

#[test]
fn programs_without_touches_pass_them_on_and_do_not_count_them() {
    let mut newer = Replica::<Inner>::new(1);
    let _ = newer.edit(|inner| inner.hits().entry("ada", at(0), ms(10)).add(2));
    let _ = newer.edit(|inner| assert!(inner.hits().touch("ada", at(9), ms(10))));
    let bytes = newer.state.encode();

    let older = Causal::<Older>::decode(&bytes).unwrap();
    assert_eq!(Vec::from_iter(older.hits().get("ada").unwrap().keys()), [&10]);
    assert_eq!(older.encode(), bytes);
    assert_eq!(Causal::<Document>::decode(&bytes).unwrap().encode(), bytes);

    let data = plain::to_json(&*newer.state);
    let _ = newer.edit(|inner| plain::assign_json(inner, at(0), &data).unwrap());
    assert_eq!(newer.state.hits().get("ada", at(18)).map(Counter::value), Some(2));
}
