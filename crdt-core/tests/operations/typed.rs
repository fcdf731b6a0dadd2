//! The containers of a typed struct, which are not those of a document. Each function fills one, and returns a call of
//! all its small operations.

use crdt_core::{Causal, Counter, GMap, Json, List, OrMap, Timestamp, Value, WholeJson, WholeMap, Writer};

use super::field::id;
use super::table::Call;

pub(super) fn or_map(size: u64) -> Call {
    let (mut map, mut writer) = (Causal::<OrMap<u64, Counter>>::new(), Writer::new(id(0)));
    let _ = map.edit(&mut writer, |map| (0..size).for_each(|key| map.entry(key).add(1)));
    Box::new(move |n| {
        assert!(map.get(&n).is_some() && map.contains_key(&n) && map.len() as u64 == size && !map.is_empty());
        let _ = map.edit(&mut writer, |map| (map.remove(&n), map.entry(n).add(1)));
    })
}

pub(super) fn grow_map(size: u64) -> Call {
    let (mut map, mut writer) = (Causal::<GMap<u64, Counter>>::new(), Writer::new(id(0)));
    let _ = map.edit(&mut writer, |map| (0..size).for_each(|key| map.at(key).add(1)));
    Box::new(move |n| {
        assert!(map.get(&n).is_some() && map.contains_key(&n) && map.len() as u64 == size && !map.is_empty());
        let _ = map.edit(&mut writer, |map| map.at(n).add(1));
    })
}

pub(super) fn whole_map(size: u64) -> Call {
    let (mut map, mut writer) = (Causal::<WholeMap<u64, Counter>>::new(), Writer::new(id(0)));
    // After one large delta is freed, glibc sorts its blocks in the next calls, which would be counted.
    (0..size).for_each(|key| _ = map.edit(&mut writer, |map| drop(map.insert(key))));
    Box::new(move |n| {
        assert!(map.get(&n).is_some() && map.contains_key(&n) && map.len() as u64 == size && !map.is_empty());
        let _ = map.edit(&mut writer, |map| {
            map.remove(n);
            map.insert(n).add(1);
            map.at(n).unwrap().add(1);
        });
    })
}

pub(super) fn list(size: u64) -> Call {
    let (mut list, mut writer) = (Causal::<List<Counter>>::new(), Writer::new(id(0)));
    let _ = list.edit(&mut writer, |list| (0..size).for_each(|_| drop(list.push())));
    Box::new(move |n| {
        let index = (size / 2 + n) as usize;
        assert!(list.get(index).is_some());
        let _ = list.edit(&mut writer, |list| {
            list.insert(index).add(1);
            list.at(index).add(1);
            list.push().add(1);
        });
    })
}

pub(super) fn json(size: u64) -> Call {
    let (mut json, mut writer, now) = (Causal::<Json>::new(), Writer::new(id(0)), Timestamp::new(1, 0));
    let _ = json.edit(&mut writer, |json| json.set(now, "/all", Value::List((0..size).map(Value::from).collect())));
    Box::new(move |n| {
        let at = format!("/all/{}", size / 2 + n);
        assert!(json.get(&at).is_some());
        let _ = json.edit(&mut writer, |json| (json.set(now, &at, n), json.insert(now, &at, n), json.remove(&at)));
    })
}

pub(super) fn whole_json(size: u64) -> Call {
    let (mut json, mut writer, now) = (Causal::<WholeJson>::new(), Writer::new(id(0)), Timestamp::new(1, 0));
    let pair = |n: u64| Value::List(vec![n.into(), n.into()]);
    (0..size).for_each(|n| _ = json.edit(&mut writer, |json| json.set(now, &format!("/{n}"), pair(n))));
    Box::new(move |n| {
        let at = format!("/{n}/1");
        assert!(json.get(&at).is_some());
        let _ = json.edit(&mut writer, |json| (json.set(now, &at, "a"), json.insert(now, &at, n), json.remove(&at)));
    })
}
