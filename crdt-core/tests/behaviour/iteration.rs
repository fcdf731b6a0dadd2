//! Sets and maps are iterated as those of `std` are, and keep their order between reads.

use std::cell::Cell;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::time::Duration;

use crate::replica::{Replica, done, id};
use crdt_core::dot_store::DotStore;
use crdt_core::types::map::{GMap, LwwMap};
use crdt_core::types::set::RwSet;
use crdt_core::values::Element;
use crdt_core::{
    Causal, Counter, Delta, Edit, EditError, ExpiringMap, GSet, LwwRegister, Merge, MvRegister, OrMap, OrSet, Text,
    Timestamp, Value, WholeMap, Writer,
};

const NOW: Timestamp = Timestamp::new(1, 0);

#[test]
fn a_set_is_read_and_thinned_out_as_in_std() {
    let mut a = Replica::<OrSet<u64>>::new(1);
    let _ = a.edit(|set| {
        assert!(set.is_empty() && set.iter().next().is_none());
        set.insert(5_000_000_000);
        (1..=6).for_each(|number| done(set.insert(number)));
        set.retain(|number| number % 2 == 0);
        assert_eq!((set.len(), set.iter().next()), (4, Some(&2)));
    });
    let _ = a.state.retain(&mut a.writer, |number| *number != 4);

    let mut read = Vec::new();
    for number in &a.state {
        read.push(*number);
    }
    assert_eq!(read, [2, 6, 5_000_000_000]);
    assert!(a.state.iter().rev().eq(read.iter().rev()));
    assert_eq!(BTreeSet::from_iter(a.state.iter_unordered()), BTreeSet::from_iter(&*a.state));
}

#[test]
fn an_integer_literal_takes_the_type_of_the_key_or_value() {
    let _ = Replica::<MvRegister<u64>>::new(1).edit(|register| register.write(9));
    let _ = Replica::<LwwRegister<Option<u8>>>::new(1).edit(|register| register.write(NOW, 9));
    let _ = Replica::<LwwMap<u8, u8>>::new(1).edit(|map| map.insert(NOW, 1, 9));
    let _ = Replica::<OrMap<u64, Counter>>::new(1).edit(|map| map.entry(9).add(1));
    assert!(GSet::<u32>::new().insert(5).contains(&5));
}

#[test]
fn what_was_removed_and_is_still_stored_is_stepped_over() {
    let mut set = Replica::<RwSet<u64>>::new(1);
    let _ = set.edit(|set| {
        (0..6).for_each(|number| set.insert(number));
        set.retain(|number| (1..3).contains(number));
    });
    assert_eq!((set.state.iter().len(), Vec::from_iter(&set.state)), (2, vec![&1, &2]));
    assert_eq!(set.state.iter_unordered().count(), 2);

    let mut map = Replica::<LwwMap<u8, u8>>::new(1);
    let _ = map.edit(|map| {
        (0..6).for_each(|key| map.insert(NOW, key, 10 * key));
        map.retain(NOW, |key, value| *key == 1 || *value == 30);
        assert!(map.keys().eq(&[1, 3]) && map.values().eq(&[10, 30]) && !map.contains_key(&0));
    });
    assert_eq!(map.state.iter().next_back(), Some((&3, &30)));

    // The key "a" holds only an edit that its removal had not seen.
    let mut notes = Replica::<OrMap<String, Text>>::new(1);
    let _ = notes.edit(|notes| ["a", "b"].into_iter().for_each(|key| notes.entry(key).push(key)));
    let hidden = notes.fork(2).edit(|notes| notes.entry("a").push("!"));
    let _ = notes.edit(|notes| notes.retain(|key, _| key == "b"));
    notes.merge(&hidden);
    assert!(notes.state.keys().eq(["b"]) && notes.state.values().len() == 1);
    assert_eq!(notes.state.iter_unordered().count(), 1);
}

#[test]
fn the_other_maps_are_read_inside_an_edit() {
    let _ = Replica::<GMap<u64, Counter>>::new(1).edit(|map| {
        (1..=2).for_each(|key| map.at(key).add(7));
        assert!(map.keys().eq(&[1, 2]) && map.values().map(Counter::value).eq([7, 7]));
    });
    let _ = Replica::<WholeMap<u64, Counter>>::new(1).edit(|map| {
        (1..=2).for_each(|key| done(map.insert(key)));
        map.retain(|key, _| *key == 2);
        assert!(map.iter().eq([(&2, None)]));
    });
    let _ = Replica::<ExpiringMap<u64, Counter>>::new(1).edit(|map| {
        (1..=3).for_each(|key| map.entry(key, NOW, Duration::from_secs(key)).add(7));
        let later = Timestamp::new(1_500, 0);
        map.retain(later, |key, _| *key != 3);
        assert!(map.keys(later).eq(&[2]) && map.len(later) == 1 && map.values(NOW).count() == 2);
    });
}

#[test]
fn the_order_follows_edits_merges_and_rollbacks() {
    fn holds(steps: Vec<(u8, u8)>) -> bool {
        let mut mine = Replica::<OrSet<u64>>::new(1);
        let mut follower = Causal::<OrSet<u64>>::new();
        let mut model = BTreeSet::new();
        steps.into_iter().all(|(dice, number)| {
            let number = u64::from(number % 12);
            match dice % 4 {
                0 | 1 => done((model.insert(number), mine.state.insert(&mut mine.writer, number))),
                2 => done((model.remove(&number), mine.state.remove(&mut mine.writer, &number))),
                _ => done(mine.state.try_edit(&mut mine.writer, |set| {
                    set.insert(number);
                    set.retain(|other| *other >= number);
                    assert_eq!(set.iter().next(), Some(&number));
                    Err::<(), _>(EditError::TooLarge)
                })),
            }
            follower = follower.clone();
            follower.merge(&mine.state);
            mine.state.iter().eq(&model) && follower.iter().eq(&model)
        })
    }
    quickcheck::quickcheck(holds as fn(_) -> bool);
}

thread_local! {
    static COMPARISONS: Cell<u32> = const { Cell::new(0) };
    static HASHES: Cell<u32> = const { Cell::new(0) };
}

/// An element that counts how often it is compared and hashed.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Counted(u32);

impl PartialOrd for Counted {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Counted {
    fn cmp(&self, other: &Self) -> Ordering {
        COMPARISONS.set(COMPARISONS.get() + 1);
        self.0.cmp(&other.0)
    }
}

impl std::hash::Hash for Counted {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        HASHES.set(HASHES.get() + 1);
        self.0.hash(state);
    }
}

impl Element for Counted {
    fn to_value(&self) -> Value {
        self.0.into()
    }

    fn from_value(value: Value) -> Option<Self> {
        u32::from_value(value).map(Self)
    }
}

fn filled<S: DotStore>(len: u32, insert: fn(&mut S::Cursor<'_>, Counted)) -> (Causal<S>, Delta<S>) {
    let mut state = Causal::<S>::new();
    let (delta, ()) = state.edit(&mut Writer::new(id(1)), |at| (0..len).for_each(|number| insert(at, Counted(number))));
    (state, delta)
}

fn comparisons<R>(read: impl FnOnce() -> R) -> u32 {
    COMPARISONS.set(0);
    read();
    COMPARISONS.get()
}

#[test]
fn only_the_first_ordered_read_sorts() {
    let (set, _) = filled::<OrSet<Counted>>(50, |set, element| done(set.insert(element)));
    assert_eq!(comparisons(|| set.iter_unordered().count()), 0);
    assert!(comparisons(|| set.iter().next()) > 0);
    assert_eq!(comparisons(|| set.iter().count() + set.clone().iter().count()), 0);

    // A new value under an old key leaves the order as it is.
    let (mut map, _) = filled::<LwwMap<Counted, u8>>(50, |map, key| map.insert(NOW, key, 0));
    assert_eq!(comparisons(|| map == map.clone()), 0);
    assert!(comparisons(|| map.keys().next()) > 0);
    let _ = map.edit(&mut Writer::new(id(2)), |map| map.insert(NOW, Counted(7), 1));
    assert_eq!(comparisons(|| map.values().count()), 0);
}

#[test]
fn filling_a_set_in_one_edit_hashes_nothing_for_its_delta() {
    const LEN: u32 = 500;
    HASHES.set(0);
    let (state, delta) = filled::<OrSet<Counted>>(LEN, |set, element| done(set.insert(element)));
    // One hash looks for earlier inserts, and one files the element.
    assert!(HASHES.get() <= 2 * LEN, "{}", HASHES.get());
    assert_eq!(delta, state.to_delta());
}

#[test]
fn the_delta_of_a_long_edit_is_like_any_other() {
    let fill = |set: &mut Edit<'_, OrSet<u64>>| (0..300).for_each(|number| done(set.insert(number)));
    let mut a = Replica::<OrSet<u64>>::new(1);
    let mut delta = a.edit(fill);
    assert_eq!(delta.encode(), a.state.to_delta().encode());

    let rest = delta.split_off(200);
    assert_eq!((delta.entry_count(), rest.entry_count()), (200, 100));
    let again = a.edit(|set| {
        fill(set);
        set.retain(|number| number % 3 == 0);
    });
    let mut b = Causal::<OrSet<u64>>::new();
    for delta in [rest, again, delta] {
        b.merge(delta);
    }
    assert_eq!((b.len(), &b), (100, &a.state));
}
