//! Keys that expire: named situations here, and random histories in `model`.

mod model;
mod touch;

use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::codec::DecodeErrorKind;
use crdt_core::types::map::GMap;
use crdt_core::undo::History;
use crdt_core::{
    Causal, Counter, Delta, Document, ExpiringMap, List, LwwRegister, Merge, OrMap, OrSet, Text, Timestamp, plain,
};
use serde_json::json;

use crate::replica::{Replica, concurrently, done};

fn at(ms: u64) -> Timestamp {
    Timestamp::new(ms, 0)
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

type Hits = ExpiringMap<String, Counter>;

crdt_core::fields! {
    struct Visit { user: LwwRegister<String>, pages: Counter, tags: OrSet<u8>, draft: Text, cart: List<Counter> }
}
type Visits = ExpiringMap<u8, Visit>;

fn start_visit(visits: &mut crdt_core::Edit<'_, Visits>) {
    let mut visit = visits.insert(1, at(0), ms(10));
    visit.user().write(at(0), "ada");
    visit.pages().add(2);
    visit.pages().add(2);
    visit.tags().insert(7);
    visit.draft().push("held");
    visit.draft().insert(2, "llo wor");
    visit.cart().push().add(1);
    visit.cart().push().add(5);
    visit.cart().move_to(1, 0);
}

#[track_caller]
fn assert_whole_visit(visits: &Visits, deadline: u64) {
    assert_eq!(visits.deadline(&1, at(0)), Some(at(deadline)));
    let expected = json!({ "user": "ada", "pages": 4, "tags": [7], "draft": "hello world", "cart": [5, 1] });
    assert_eq!(plain::to_json(visits.get(&1, at(0)).unwrap()), expected);
}

/// A large state travels in pieces, and a node removes expired keys between them.
#[test]
fn a_replica_with_a_part_of_the_state_removes_nothing_before_its_deadline() {
    let mut source = Replica::<Visits>::new(1);
    let _ = source.edit(start_visit);
    for dot in source.state.live() {
        let mut joiner = Replica::<Visits>::new(2);
        joiner.merge(&source.state.restrict(&DotSet::from_iter([dot])));
        let _ = joiner.edit(|visits| assert_eq!(visits.remove_expired(at(9)), 0));
        let _ = joiner.edit(|visits| assert_eq!(visits.remove_expired(at(10)), 1));
    }
}

#[test]
fn an_undo_takes_back_a_touch_and_a_removal() {
    let (mut replica, mut history) = (Replica::<Visits>::new(1), History::new(5));
    let _ = replica.edit(start_visit);
    let _ = replica.edit(|map| done(history.record(map, |map| map.touch(&1, at(9), ms(10))).keep()));
    let _ = replica.edit(|map| done(history.record(map, |map| map.remove_expired(at(19))).keep()));
    for deadline in [19, 10] {
        let _ = replica.edit(|map| done(history.undo(map).keep()));
        assert_whole_visit(&replica.state, deadline);
    }
}

#[test]
fn lifetimes_of_zero_and_without_end_work() {
    let mut replica = Replica::<Hits>::new(1);
    let _ = replica.edit(|hits| {
        hits.entry("never", at(5), Duration::ZERO).add(1);
        hits.entry("always", at(5), Duration::MAX).add(1);
    });
    assert_eq!(Vec::from_iter(replica.state.keys(at(5))), ["always"]);
    assert_eq!(replica.state.deadline("always", at(5)), Some(at(u64::MAX)));
}

crdt_core::fields! { struct Inner { hits: Hits } }
crdt_core::fields! { struct Outer { hits: Hits, inner: Inner, tenants: GMap<u8, Hits> } }
crdt_core::fields! {
    /// `Inner`, as a program without expiring maps declares it.
    struct Older { hits: OrMap<String, OrMap<u64, Counter>> }
}

#[test]
fn a_struct_removes_the_expired_keys_of_all_its_maps_in_batches() {
    let mut replica = Replica::<Outer>::new(1);
    let _ = replica.edit(|outer| {
        for (key, ttl) in [("old", 1), ("new", 9)] {
            outer.hits().entry(key, at(0), ms(ttl)).add(1);
            outer.inner().hits().entry(key, at(0), ms(ttl)).add(1);
            outer.tenants().at(7).entry(key, at(0), ms(ttl)).add(1);
        }
    });
    for expected in [2, 1, 0] {
        let _ = replica.edit(|outer| assert_eq!(outer.as_mut().retire_expired(at(5), 2), expected));
    }
    let outer = &replica.state;
    for hits in [outer.hits(), outer.inner().hits(), outer.tenants().get(&7).unwrap()] {
        assert_eq!(Vec::from_iter(hits.keys(at(0))), ["new"]);
    }
}

#[test]
fn programs_without_the_type_read_and_edit_it_as_nested_maps() {
    let mut newer = Replica::<Inner>::new(1);
    let sent = newer.edit(|inner| inner.hits().entry("ada", at(0), ms(10)).add(2)).encode();
    let (mut page, mut older) = (Replica::<Document>::new(2), Replica::<Older>::new(3));
    page.merge(&Delta::decode(&sent).unwrap());
    let _ = page.edit(|root| root.map("hits").map("ada").counter(20).add(3));
    older.state.merge(Causal::<Older>::decode(&page.state.encode()).unwrap());
    newer.state.merge(Causal::<Inner>::decode(&older.state.encode()).unwrap());
    assert_eq!(newer.state.hits().get("ada", at(19)).map(Counter::value), Some(5));
    assert_eq!(newer.state.encode(), page.state.encode());
    assert_eq!(plain::to_json(&*newer.state), json!({ "hits": { "ada": { "10": 2, "20": 3 } } }));

    for (data, keys) in [(json!({ "ada": { "10": 4 }, "ben": { "30": 1 } }), vec!["ben"]), (json!({}), vec![])] {
        let data = json!({ "hits": data });
        let _ = newer.edit(|inner| plain::assign_json(inner, at(0), &data).unwrap());
        assert_eq!(plain::to_json(&*newer.state), data);
        assert_eq!(Vec::from_iter(newer.state.hits().keys(at(10))), keys);
    }
}

#[test]
fn damaged_bytes_are_refused_or_give_a_valid_map() {
    let add = |ttl| move |hits: &mut crdt_core::Edit<'_, Hits>| hits.entry("ada", at(0), ms(ttl)).add(1);
    let bytes = concurrently::<Hits>(|_| (), add(10), add(20)).encode();
    let mut has_met_a_dot_twice = false;
    for (index, byte) in (0..bytes.len()).flat_map(|index| (0..=u8::MAX).map(move |byte| (index, byte))) {
        let mut damaged = bytes.clone();
        damaged[index] = byte;
        match Causal::<Hits>::decode(&damaged) {
            Ok(map) => map.validate().unwrap(),
            Err(error) => has_met_a_dot_twice |= error.kind == DecodeErrorKind::DotTwice,
        }
    }
    assert!(has_met_a_dot_twice);
}
