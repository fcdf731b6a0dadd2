//! Tests that rows hold what the state holds, and that they stay small and cheap to write.

use super::stored::CHECK_BYTES_MIN;
use super::*;
use crate::persistence::{Batch, Loaded, MemoryStorage, Storage};
use crate::primitives::{Config, Now, ScopeId};
use crate::replica::Replica;
use crdt_core::dot_store::DotStore;
use crdt_core::{Causal, Counter, List, MvRegister, OrMap, OrSet, ReplicaId, Text, Value};

const NOW: Now = Now { steady: crate::primitives::Steady(0), wall: crate::primitives::Wall(1_780_000_000_000) };

/// A replica with its store.
struct Kept<S: DotStore> {
    replica: Replica<S>,
    store: MemoryStorage,
    /// Bytes and rows that were written.
    written: (usize, usize),
}

fn open<S: DotStore>(loaded: Loaded) -> Replica<S> {
    let config = Config::new(ScopeId::from_bytes([7; 16]));
    Replica::open(loaded, config, ReplicaId::from_u128(1), [1; 32], NOW).unwrap()
}

impl<S: DotStore> Kept<S> {
    fn new() -> Self {
        Self { replica: open(Loaded::default()), store: MemoryStorage::new(), written: (0, 0) }
    }

    /// An edit in a batch of its own.
    fn edit(&mut self, edit: impl FnOnce(&mut S::Cursor<'_>)) {
        self.replica.edit(NOW, edit).unwrap();
        self.flush();
    }

    fn flush(&mut self) {
        self.replica.flush(NOW);
        while let Some(persist) = self.replica.poll_persist() {
            self.written.0 += persist.batch.put.iter().map(|(_, row)| row.len()).sum::<usize>();
            self.written.1 += persist.batch.put.len();
            self.store.commit(&[persist.batch]).unwrap();
            self.replica.durable(persist.ticket, NOW);
        }
        while self.replica.poll_event().is_some() {}
    }

    fn loaded(&mut self) -> Loaded {
        self.store.load().unwrap()
    }

    /// Asserts that the stored rows hold the replica's state, and returns their number and their bytes.
    fn rows(&mut self) -> (usize, usize) {
        let loaded = self.loaded();
        assert_eq!(loaded.live(), self.replica.state().live());
        assert_eq!(loaded.state::<S>(0).unwrap().encode(), self.replica.state().encode());
        (loaded.rows.len(), loaded.rows.iter().map(|(_, row)| row.len()).sum())
    }
}

type Votes = OrMap<String, Counter>;
type Tags<K> = OrMap<K, OrSet<u64>>;

/// Makes `count` edits, a thousand to a batch and one by one, and compares the rows with the state.
fn follow_the_state<S: DotStore>(count: u64, edit: impl Fn(&mut S::Cursor<'_>, u64)) {
    for to_a_batch in [1_000, 1] {
        let mut kept = Kept::<S>::new();
        for first in (0..count).step_by(to_a_batch) {
            kept.edit(|at| (first..count.min(first + to_a_batch as u64)).for_each(|n| edit(at, n)));
        }
        let state = kept.replica.state().encode().len();
        let (rows, bytes) = kept.rows();
        eprintln!("{count} edits, {to_a_batch} to a batch: {state} B of state, {rows} rows of {bytes} B");
        assert!(bytes <= 4 * state + 2 * CHECK_BYTES_MIN, "{rows} rows of {bytes} B for {state} B");
    }
}

#[test]
#[ignore = "slow"]
fn what_entries_share_is_not_written_for_each_of_them() {
    for (len, count) in [(1_000, 10_000), (10_000, 2_000)] {
        let key = "k".repeat(len);
        follow_the_state::<Votes>(count, |votes, _| votes.entry(key.as_str()).add(1));
    }
    let numbers = Value::List((0..300u64).map(Value::from).collect());
    follow_the_state::<Tags<Value>>(6_000, |tags, n| assert!(tags.entry(numbers.clone()).insert(n)));
    let key = "k".repeat(100);
    follow_the_state::<Tags<String>>(20_000, |tags, n| assert!(tags.entry(key.as_str()).insert(n)));
    // In turn, so that none has the same key as the one before it.
    let keys = ["a", "b", "c"].map(|key| key.repeat(1_000));
    follow_the_state::<Votes>(6_000, |votes, n| votes.entry(keys[n as usize % 3].as_str()).add(1));
}

/// They were cut in halves again and again, and each level copied and encoded all of them.
#[test]
fn equal_increments_are_copied_twice_on_their_way_into_rows() {
    let mut state = Causal::<Counter>::new();
    let mut writer = crdt_core::Writer::new(ReplicaId::from_u128(1));
    for _ in 0..3 {
        let (delta, ()) = state.edit(&mut writer, |counter| (0..64_000).for_each(|_| counter.add(1)));
        let copied = core::cell::Cell::new(0);
        let copy = |dots: &DotSet| {
            copied.set(copied.get() + dots.len());
            state.restrict(dots)
        };
        let rows = Rows::of::<Counter>(&copy, delta.own());
        assert_eq!(dots_of(&rows.put), *delta.own());
        assert!(copied.get() <= 2 * 64_000 + 100, "{} entries were copied", copied.get());
        assert!(rows.put.len() >= 16, "{} rows", rows.put.len());
    }
}

/// Cutting in halves would take eleven levels, and copy all items twice at each.
#[test]
fn a_long_list_of_numbers_is_cut_into_rows_in_few_passes() {
    type Numbers = List<MvRegister<u64>>;
    let mut state = Causal::<Numbers>::new();
    let mut writer = crdt_core::Writer::new(ReplicaId::from_u128(1));
    let (delta, ()) = state.edit(&mut writer, |list| {
        for number in 0..22_000_u64 {
            list.push().write(number);
        }
    });
    let copied = core::cell::Cell::new(0);
    let copy = |dots: &DotSet| {
        copied.set(copied.get() + dots.len());
        state.restrict(dots)
    };
    let rows = Rows::of::<Numbers>(&copy, delta.own());
    assert_eq!(dots_of(&rows.put), *delta.own());
    let passes = copied.get() / delta.own().len();
    assert!(passes < 16, "{passes} passes");
}

/// Each level of the cutting tried a row for each letter.
#[test]
fn pasted_text_is_copied_by_runs() {
    for letter in ["a", "語"] {
        let mut state = Causal::<Text>::new();
        let mut writer = crdt_core::Writer::new(ReplicaId::from_u128(1));
        let (delta, ()) = state.edit(&mut writer, |text| text.push(&letter.repeat(20_000)));
        let copies = core::cell::Cell::new(0);
        let copy = |dots: &DotSet| {
            copies.set(copies.get() + 1);
            state.restrict(dots)
        };
        let rows = Rows::of::<Text>(&copy, delta.own());
        assert_eq!(dots_of(&rows.put), *delta.own());
        assert_eq!(copies.get(), 1 + rows.put.len());
        assert!(rows.put.iter().all(|(_, row)| (1_500..2_300).contains(&row.len())));
    }
}

#[test]
fn the_first_deletion_in_a_text_writes_one_row_and_the_next_ones_less() {
    let mut kept = Kept::<Text>::new();
    kept.edit(|text| text.push(&"0123456789".repeat(2_000)));
    kept.replica = open(kept.loaded());
    for (at, bytes_max) in [(9_000, 2_600), (8_999, 700), (8_998, 700)] {
        kept.written = (0, 0);
        kept.edit(|text| text.remove(at..=at));
        assert!(kept.written.0 <= bytes_max, "{:?}", kept.written);
        kept.rows();
    }
}

/// It stored the peer's whole version.
#[test]
fn a_merged_state_stores_only_its_new_dots() {
    let mut kept = Kept::<OrSet<u64>>::new();
    let mut state = Causal::<OrSet<u64>>::new();
    let mut stored_runs = |sessions: core::ops::Range<u64>| {
        for n in sessions {
            let mut writer = crdt_core::Writer::new(ReplicaId::from_u128(n.into()));
            let _ = state.edit(&mut writer, |set| set.insert(n));
        }

        assert!(kept.replica.merge_outside(&state.to_delta(), &DotSet::new(), NOW).unwrap());
        let mut runs = 0;
        while let Some(persist) = kept.replica.poll_persist() {
            runs += persist.batch.seen.run_count() + persist.batch.received.run_count();
            kept.store.commit(&[persist.batch]).unwrap();
            kept.replica.durable(persist.ticket, NOW);
        }

        kept.rows();
        assert_eq!(kept.loaded().received, *state.seen());
        runs
    };
    assert_eq!([stored_runs(2..302), stored_runs(302..303)], [600, 2]);
}

#[cfg(any(feature = "documents", feature = "relay"))]
#[test]
fn repacked_rows_say_the_same_in_about_the_bytes_of_the_state() {
    /// Twice makes 1,500 edits, repacks the rows, checks their size, and reopens the replica from them.
    fn repack_and_go_on<S: DotStore>(edit: impl Fn(&mut S::Cursor<'_>, u64)) {
        let mut kept = Kept::<S>::new();
        for round in 0..2 {
            (0..1_500).for_each(|n| kept.edit(|at| edit(at, 1_500 * round + n)));
            let old = kept.loaded().rows;
            let (_, before) = kept.rows();
            let put = repack::repack::<S>(crate::model::data_type::<S, S>(), &old, 0).unwrap();
            let remove = old.iter().map(|(dot, _)| *dot).collect();
            kept.store.commit(&[Batch { put, remove, ..Batch::default() }]).unwrap();
            let state = kept.replica.state().encode().len();
            let (_, after) = kept.rows();
            assert!(after <= state * 3 / 2 && after < before, "{before} B became {after} B, for {state} B");
            kept.replica = open(kept.loaded());
        }
    }
    repack_and_go_on::<Text>(|text, n| match n % 50 {
        49 => text.remove(n as usize / 3..=n as usize / 3),
        0 => text.insert(n as usize / 2, "ä"),
        _ => text.push("a"),
    });
    repack_and_go_on::<Tags<String>>(|tags, n| {
        let mut tags = tags.entry(format!("page {}", n % 7));
        assert!(if n % 10 == 9 { tags.remove(&(n - 7)) == 1 } else { tags.insert(n) });
    });
}

#[test]
fn an_ordinary_edit_writes_a_row_of_its_own_and_nothing_else() {
    let mut kept = Kept::<Tags<String>>::new();
    kept.edit(|tags| (0..1_000u64).for_each(|n| assert!(tags.entry(format!("page {}", n % 50)).insert(n))));
    assert_eq!(kept.rows().0, 1_000);
    kept.written = (0, 0);
    for n in 0..500 {
        kept.edit(|tags| assert_eq!(tags.entry(format!("page {}", n % 50)).remove(&n), 1));
        kept.edit(|tags| assert!(tags.entry("page 7").insert(1_000 + n)));
    }
    let alone = |dot| kept.replica.state().restrict(&core::iter::once(dot).collect()).encode().len();
    let new: usize = kept.replica.state().live().iter().filter(|dot| dot.counter() > 1_000).map(alone).sum();
    assert_eq!(kept.written, (new, 500));
}

#[test]
fn a_change_of_one_entry_writes_little_of_what_shares_its_row() {
    let mut kept = Kept::<Tags<String>>::new();
    let key = "k".repeat(1_000);
    kept.edit(|tags| (0..20_000u64).for_each(|n| assert!(tags.entry(key.as_str()).insert(n))));
    let (rows, _) = kept.rows();
    assert!(rows >= 10, "{rows} rows");
    kept.written = (0, 0);
    for n in 0..100 {
        kept.edit(|tags| assert_eq!(tags.entry(key.as_str()).remove(&(n * 151)), 1));
    }
    assert!(kept.written.0 < 100 * 8 * key.len(), "{:?}", kept.written);
    kept.rows();
}

#[test]
#[ignore = "slow"]
fn rows_say_what_the_state_says_whatever_comes_and_goes() {
    fn come_and_go<S: DotStore>(edit: impl Fn(&mut S::Cursor<'_>, u64)) {
        let mut kept = Kept::<S>::new();
        let mut draw = 1u64;
        for step in 0..400 {
            draw = draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let many = 1 + (draw >> 40) % if step % 20 == 0 { 300 } else { 4 };
            kept.edit(|at| (0..many).for_each(|n| edit(at, (draw >> 20) + n * 7)));
            kept.rows();
            if step % 50 == 49 {
                kept.replica = open(kept.loaded());
                kept.flush();
            }
        }
        assert!(kept.loaded().rows.iter().any(|(_, row)| split_shared(row).is_some()));
    }

    let key = |n: u64| ["short".to_owned(), "x".repeat(300), "y".repeat(2_000)][n as usize % 3].clone();
    come_and_go::<Tags<String>>(|tags, n| {
        let mut tags = tags.entry(key(n));
        match n / 3 % 4 {
            0 => assert!(tags.remove(&(n / 12 % 400)) < 2),
            _ => assert!(tags.insert(n / 12 % 400) || tags.contains(&(n / 12 % 400))),
        }
    });

    come_and_go::<Votes>(|votes, n| match n / 3 % 64 {
        0 => assert!(votes.remove(key(n).as_str()) < 1 << 20),
        _ => votes.entry(key(n)).add(1 + (n as i64 / 192) % 2),
    });
}
