//! The containers of a typed struct, which are not those of a document. Each function fills one, and returns a call of
//! all its small operations, or of those that concern all of it.

use crdt_core::changes::Step;
use crdt_core::clocks::Dot;
use crdt_core::codec::Kind;
use crdt_core::dot_store::DotStore;
use crdt_core::internal::{Op, Sweep, Writing};
use crdt_core::lattice::Max;
use crdt_core::types::map::GMap;
use crdt_core::types::record::DocumentMap;
use crdt_core::types::register::Merged;
use crdt_core::types::tree::Parent;
use crdt_core::{
    Causal, Counter, Document, Json, List, OrMap, Text, Timestamp, Tree, Value, WholeJson, WholeMap, Writer,
};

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

pub(super) fn map_of_texts(size: u64) -> Call {
    let (mut map, mut writer) = filled::<OrMap<u64, Text>>(size, |map, key| map.entry(key).push("a"));
    Box::new(move |n| {
        let _ = map.edit(&mut writer, |map| map.insert(n).push("b"));
        let _ = map.edit(&mut writer, |map| map.at(n).unwrap().push("c"));
    })
}

pub(super) fn merged(size: u64) -> Call {
    let (mut highest, mut writer) = (Causal::<Merged<Max<u64>>>::new(), Writer::new(id(0)));
    (0..size).for_each(|n| _ = highest.edit(&mut writer, |highest| highest.merge(Max(n))));
    Box::new(move |_| {
        let Max(last) = highest.get().unwrap();
        let _ = highest.edit(&mut writer, |highest| (highest.merge(Max(last + 1)), highest.update(|max| max.0 += 1)));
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

/// One planned write to the map that stores JSON, as the npm package makes it.
pub(super) fn planned_json(size: u64) -> Call {
    let ((mut map, mut writer), shape) = (filled::<DocumentMap>(0, |_, _| ()), Json::plain_shape());
    let put = |key: u64| (Vec::new(), Op::Put(Step::Key(key.to_string().into()), key.into()));
    let now = Timestamp::new(1, 0);
    for key in 0..size {
        map.edit(&mut writer, |map| Writing::new(&shape, &put(key), now, Sweep::Never).write_json(map)).1.unwrap();
    }
    Box::new(move |n| {
        map.edit(&mut writer, |map| Writing::new(&shape, &put(n), now, Sweep::Never).write_json(map)).1.unwrap();
    })
}

/// The search for a scalar that the npm package overwrites in place.
pub(super) fn found_json(size: u64) -> Call {
    let (map, _) = filled::<DocumentMap>(size, |map, key| map.lww(key.to_string()).write(Timestamp::new(1, 0), key));
    let next = Dot::new(id(1), 1).unwrap();
    Box::new(move |n| assert!(map.json_scalar(false, &[n.to_string().into()], next).is_some()))
}

pub(super) fn overwritten_field(size: u64) -> Call {
    let (mut fields, mut writer) =
        filled::<Document>(size, |fields, name| fields.lww(name.to_string()).write(Timestamp::new(1, 0), name));
    Box::new(move |n| {
        let (old, _) = fields.stored(&n.to_string(), Kind::LwwRegister).unwrap().overwritable().unwrap();
        fields.edit(&mut writer, |fields| fields.overwrite(old, Timestamp::new(2, 0), Value::Null)).1.unwrap();
    })
}

fn filled<S: DotStore>(size: u64, add: fn(&mut S::Cursor<'_>, u64)) -> (Causal<S>, Writer) {
    let (mut state, mut writer) = (Causal::<S>::new(), Writer::new(id(0)));
    (0..size).for_each(|n| _ = state.edit(&mut writer, |cursor| add(cursor, n)));
    (state, writer)
}

pub(super) fn tree(size: u64) -> Call {
    let (mut tree, mut writer) =
        filled::<Tree<Counter>>(size, |tree, n| _ = tree.create(Parent::Root, n as usize).unwrap());
    Box::new(move |n| {
        let node = tree.child(Parent::Root, (size / 2 + n) as usize).unwrap();
        assert!(tree.get(node).is_some());
        let _ = tree.edit(&mut writer, |tree| tree.at(node).unwrap().add(1));
    })
}

pub(super) fn thinned_set(size: u64) -> Call {
    let (mut set, mut writer) = filled::<crdt_core::OrSet<u64>>(size, |set, element| _ = set.insert(element));
    Box::new(move |_| _ = set.retain(&mut writer, |element| element % 2 == 0))
}

pub(super) fn all_of_or_map(size: u64) -> Call {
    let (mut map, mut writer) = filled::<OrMap<u64, Counter>>(size, |map, key| map.entry(key).add(1));
    Box::new(move |_| {
        assert_eq!((map.iter().last().map(|(key, _)| key), map.keys().last()), (Some(&(size - 1)), Some(&(size - 1))));
        assert_eq!(map.values().count(), map.iter_unordered().count());
        let _ = map.edit(&mut writer, |map| map.retain(|key, _| key % 2 == 0));
        let _ = map.edit(&mut writer, |map| map.clear());
    })
}

pub(super) fn all_of_grow_map(size: u64) -> Call {
    let (map, _) = filled::<GMap<u64, Counter>>(size, |map, key| map.at(key).add(1));
    Box::new(move |_| {
        assert_eq!((map.iter().last().map(|(key, _)| key), map.keys().last()), (Some(&(size - 1)), Some(&(size - 1))));
    })
}

pub(super) fn all_of_whole_map(size: u64) -> Call {
    let (mut map, mut writer) = filled::<WholeMap<u64, Counter>>(size, |map, key| drop(map.insert(key)));
    Box::new(move |_| {
        assert_eq!((map.iter().last().map(|(key, _)| key), map.keys().last()), (Some(&(size - 1)), Some(&(size - 1))));
        let _ = map.edit(&mut writer, |map| map.retain(|key, _| key % 2 == 0));
        let _ = map.edit(&mut writer, |map| map.clear());
    })
}

pub(super) fn all_of_list(size: u64) -> Call {
    let (list, _) = filled::<List<Counter>>(size, |list, _| list.push().add(1));
    Box::new(move |_| assert_eq!(list.iter().count() as u64, size))
}
