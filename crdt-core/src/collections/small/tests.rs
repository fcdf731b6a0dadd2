use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Included};

use super::map::Map;
use super::set::Set;
use super::table::{Entry, Table};
use super::vec::OneOrMore;

fn dice() -> impl FnMut(usize) -> usize {
    let mut state = 1u64;
    move |sides| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) as usize % sides
    }
}

/// The larger map takes several chunks.
#[test]
fn a_map_answers_as_a_tree_does() {
    let mut roll = dice();
    for (keys, steps, compare_every) in [(4, 500, 1), (8_000, 30_000, 2_500)] {
        let mut map = Map::new();
        let mut tree = BTreeMap::new();
        for step in 0..steps {
            let key = roll(keys);
            // It fills up, then empties.
            match roll(if step < steps / 2 { 3 } else { 30 }) {
                0 => assert_eq!(map.insert(key, step), tree.insert(key, step)),
                1 => assert_eq!(map.entry(key).or_insert(step), tree.entry(key).or_insert(step)),
                _ => assert_eq!(map.remove(&key), tree.remove(&key)),
            }

            assert_eq!((map.len(), map.get(&(key + 1))), (tree.len(), tree.get(&(key + 1))));
            let near = [(Included(key), Excluded(key + 2)), (Excluded(key), Included(key + 2))][step % 2];
            assert!(map.range(near).eq(tree.range(near)) && map.range(near).rev().eq(tree.range(near).rev()));
            if step % compare_every == 0 {
                assert!(map.iter().eq(&tree) && map.clone().into_iter().eq(tree.clone()));
                assert!(map.clone().values_mut().eq(tree.values_mut()));
                map.retain(|_, value| *value % 17 != 0);
                tree.retain(|_, value| *value % 17 != 0);
            }
        }
    }
}

#[test]
fn a_set_answers_as_a_tree_does() {
    let mut set = Set::new();
    let mut tree = BTreeSet::new();
    let mut roll = dice();
    for _ in 0..200 {
        let new = roll(9);
        let old = roll(9);
        assert_eq!((set.insert(new), set.remove(&old)), (tree.insert(new), tree.remove(&old)));
        assert!(set.range(old..).eq(tree.range(old..)) && set.contains(&4) == tree.contains(&4));
    }
}

#[test]
fn one_or_more_items_answer_as_a_vector_does() {
    let mut roll = dice();
    for _ in 0..300 {
        let mut plain: Vec<usize> = (0..roll(3)).collect();
        let mut row: OneOrMore<usize, 1> = plain.iter().copied().collect();
        assert_eq!(row.spilled(), plain.len() > 1);
        for item in 10..15 {
            let at = roll(plain.len() + 1);
            match roll(6) {
                0 if at < plain.len() => assert_eq!(row.remove(at), plain.remove(at)),
                1 => assert_eq!(row.pop(), plain.pop()),
                2 => assert!(row.drain(..at).eq(plain.drain(..at))),
                3 => row.shrink_to_fit(),
                _ => {
                    row.insert(at, item);
                    plain.insert(at, item);
                }
            }
            assert!(*row == plain && row.clone().into_iter().eq(plain.clone()));
        }

        assert_eq!(row.clone().spilled(), plain.len() > 1);
        row.shrink_to_fit();
        assert_eq!(row.spilled(), plain.len() > 1);
    }
}

/// Slots share hashes, and those lie at the end of the buckets, so that probes collide and go round.
#[test]
fn a_hash_table_answers_as_a_set_does() {
    let mut roll = dice();
    for hashes in [1, 7, 1_000] {
        let hash = |slot: &u32| u64::MAX - u64::from(slot * 31 % hashes);
        let mut table = Table::<u32>::with_capacity(roll(3));
        let mut set = BTreeSet::new();
        for step in 0..3_000 {
            let slot = roll(100) as u32;
            let is_it = |other: &u32| *other == slot;
            // It fills up and empties by turns.
            match roll(if step / 500 % 2 == 0 { 4 } else { 40 }) {
                0 if set.insert(slot) => table.insert_unique(hash(&slot), slot, hash),
                1 => match table.entry(hash(&slot), is_it, hash) {
                    Entry::Occupied(found) => assert_eq!(set.get(&slot), Some(found.get())),
                    Entry::Vacant(room) => {
                        room.insert(slot);
                        assert!(set.insert(slot));
                    }
                },
                2 => {
                    table.shrink_to(roll(3), hash);
                    table.reserve(roll(20), hash);
                }
                _ => assert_eq!(table.find_entry(hash(&slot), is_it).map(|it| it.remove()).is_ok(), set.remove(&slot)),
            }

            assert_eq!((table.len(), table.is_empty()), (set.len(), set.is_empty()));
            assert!(table.len() <= table.capacity() && table.capacity() * 8 <= table.allocation_size());
            assert!(set.iter().all(|slot| table.find(hash(slot), |other| other == slot) == Some(slot)), "step {step}");
            assert_eq!(table.find_mut(hash(&slot), is_it).is_some(), set.contains(&slot));
        }
    }
}
