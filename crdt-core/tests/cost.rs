//! L16: a merge touches what differs, not what is held. Counted, not timed: every entry that a store puts in, takes out,
//! copies or walks over. And what is kept follows what is live, not what once was. Where work hides below that, twice as much
//! has to take about twice the time.

mod growth;
#[path = "growth/instructions.rs"]
mod instructions;
mod operations;
mod replica;

use std::cell::Cell;
use std::time::Duration;

use crdt_core::changes::{Observed, Path};
use crdt_core::clocks::{Dot, DotRun, DotSet};
use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder, Kind};
use crdt_core::dot_store::{DotStore, Removable};
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::map::LwwMap;
use crdt_core::types::set::RwSet;
use crdt_core::{
    Causal, Counter, DecodeError, Delta, Document, Edit, EditError, GCounter, List, Merge, MvRegister, OrMap, OrSet,
    PnCounter, ReplicaId, Text, Timestamp, Value, Writer,
};
use growth::timed;
use replica::{Replica, done};

thread_local! {
    static TOUCHED: Cell<u64> = const { Cell::new(0) };
}

fn touch() {
    TOUCHED.with(|touched| touched.set(touched.get() + 1));
}

/// How many entries `f` touches.
fn touched<R>(f: impl FnOnce() -> R) -> u64 {
    TOUCHED.with(|touched| touched.set(0));
    f();
    TOUCHED.with(Cell::get)
}

/// A store that counts.
#[derive(Clone, Default)]
struct Counted<S>(S);

impl<S: DotStore> DotStore for Counted<S> {
    type Entry = S::Entry;
    type Place = S::Place;
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = S::KIND;

    fn with_seed(seed: u64) -> Self {
        Self(S::with_seed(seed))
    }

    fn is_bottom(&self) -> bool {
        self.0.is_bottom()
    }

    fn graft(&mut self, dot: Dot, entry: S::Entry) -> S::Place {
        touch();
        self.0.graft(dot, entry)
    }

    fn graft_from(&mut self, dots: DotRun, from: &Self, place: &S::Place) -> S::Place {
        touch();
        self.0.graft_from(dots, &from.0, place)
    }

    fn weigh(entry: &S::Entry, levels: usize) -> Option<usize> {
        S::weigh(entry, levels)
    }

    fn prune(&mut self, dot: Dot, place: &S::Place) {
        touch();
        self.0.prune(dot, place);
    }

    fn entry(&self, dot: Dot, place: &S::Place) -> S::Entry {
        touch();
        self.0.entry(dot, place)
    }

    fn visit(&self, visit: &mut dyn FnMut(DotRun, S::Place)) {
        self.0.visit(&mut |dots, place| {
            touch();
            visit(dots, place);
        });
    }

    fn observe(&self, entry: &S::Entry, path: &mut Path) -> Observed {
        self.0.observe(entry, path)
    }

    fn encode_many(stores: &[&Self], to: &mut Encoder<'_>) {
        S::encode_many(&stores.iter().map(|store| &store.0).collect::<Vec<_>>(), to);
    }

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(S::decode_many(count, from)?.into_iter().map(Self).collect())
    }

    fn heap_bytes(&self) -> usize {
        self.0.heap_bytes()
    }
}

impl<S: Removable> Removable for Counted<S> {}

/// What each kind of merge touches where `size` entries are held, `entry` naming the entries.
fn curve<S: DotStore>(size: u64, entry: fn(u64) -> S::Entry) -> Vec<(&'static str, u64)> {
    let mut a = Replica::<Counted<S>>::new(1);
    let _ = a.edit(|store| (0..size).for_each(|n| store.put(entry(n))));
    let mut b = a.fork(2);
    let first = Dot::new(replica::id(1), size / 2).unwrap();
    let old = a.state.clone();
    let mut counts = Vec::new();

    let (mut insert, mut removal) = (Delta::new(), Delta::new());
    counts.push(("an edit that inserts", touched(|| insert = a.edit(|store| store.put(entry(size))))));
    counts.push(("an edit that removes", touched(|| removal = a.edit(|store| store.retire(first)))));
    counts.push(("merging an insertion", touched(|| b.merge(&insert))));
    counts.push(("merging a removal", touched(|| b.merge(&removal))));
    counts.push(("merging them again", touched(|| (b.merge(&insert), b.merge(&removal)))));
    let mut by_value = old.clone();
    counts
        .push(("merging both by value", touched(|| (by_value.merge(insert.clone()), by_value.merge(removal.clone())))));
    let mut told = old.clone();
    counts.push(("merging with changes", touched(|| (told.merge_changes(&insert), told.merge_changes(&removal)))));
    let mut behind = old.clone();
    counts.push(("whole states two edits apart", touched(|| behind.merge(&a.state))));
    counts.push(("whole states that are equal", touched(|| behind.merge(&a.state))));
    counts.push(("a stale whole state", touched(|| behind.merge(&old))));
    let mut delta = Delta::new();
    counts.push(("the difference of two edits", touched(|| delta = a.state.diff(&old.summary()))));
    counts.push(("what is new since then", touched(|| delta = a.state.delta_since(old.seen()))));
    let mut behind = old;
    counts.push(("merging that", touched(|| behind.merge(&delta))));
    let mut writer = Writer::new(replica::id(3));
    let failed = touched(|| {
        behind.try_edit(&mut writer, |store| -> Result<(), EditError> {
            store.put(entry(size + 1));
            Err(EditError::Overflow)
        })
    });
    counts.push(("an edit that fails", failed));
    counts
}

fn assert_flat(small: &[(&str, u64)], large: &[(&str, u64)], most: u64) {
    assert_eq!(small, large, "the same at 10^3 and at 10^6");
    for (what, count) in small {
        let least = u64::from(!what.contains("equal") && !what.contains("stale"));
        assert!((least..=most).contains(count), "{what} touches {count} entries");
    }
}

#[test]
#[ignore = "slow"]
fn l16_a_flat_set_touches_the_same_at_a_thousand_and_at_a_million() {
    let counts = [1_000, 1_000_000].map(|size| curve::<OrSet<u64>>(size, |n| n * 7));
    eprintln!("{:?}", counts[1]);
    assert_flat(&counts[0], &counts[1], 6);
}

#[test]
#[ignore = "slow"]
fn l16_a_nested_map_touches_the_same_at_a_thousand_and_at_a_million() {
    // Counted at both levels: a hundred keys, or a thousand times as many.
    type Nested = OrMap<u64, Counted<OrSet<u64>>>;
    let counts =
        [1_000, 1_000_000].map(|size| curve::<Nested>(size, |n| (n / 10, crdt_core::internal::MarkedEntry::Value(n))));
    eprintln!("{:?}", counts[1]);
    assert_flat(&counts[0], &counts[1], 12);
}

#[test]
fn l16_twice_the_difference_costs_twice_the_entries() {
    let merged = |apart: u64| {
        let mut a = Replica::<Counted<OrSet<u64>>>::new(1);
        let _ = a.edit(|set| (0..10_000).for_each(|n| set.put(n)));
        let mut b = a.fork(2);
        let _ = b.edit(|set| (0..apart).for_each(|n| set.put(1 << 20 | n)));
        touched(|| a.state.merge(&b.state))
    };
    let counts = [500, 1_000, 2_000, 4_000].map(merged);
    assert_eq!(counts, [500, 1_000, 2_000, 4_000]);
}

/// How many to insert and remove; the environment may ask for ten times as many.
fn churned() -> u64 {
    std::env::var("CHURN").map_or(1_000_000, |count| count.parse().unwrap())
}

const LIVE: u64 = 10_000;

#[test]
#[ignore = "slow"]
fn ten_thousand_live_after_many_inserted_and_removed_at_constant_memory() {
    let mut a = Replica::<OrSet<u64>>::new(1);
    let mut b = Causal::<OrSet<u64>>::new();
    let mut sizes = Vec::new();
    for n in 0..churned() {
        let insert = a.edit(|set| done(set.insert(n)));
        b.merge(insert);
        if n >= LIVE {
            // Each once, but not in order, so that it is not always the oldest page that empties.
            let due = n - LIVE;
            let victim = due / 64 * 64 + due % 64 * 29 % 64;
            let removal = a.edit(|set| assert_eq!(set.remove(&victim), 1));
            b.merge(removal);
            if n % 20_000 == 0 {
                sizes.push([a.state.heap_bytes(), b.heap_bytes(), a.state.encode().len()]);
            }
        }
    }
    assert_constant(&sizes);
    let live = a.state.live_len() as u64;
    assert_eq!((live, b.live_len() as u64), (LIVE, LIVE));
    let per_element = a.state.heap_bytes() as u64 / live;
    assert!(per_element < 200, "{per_element} bytes for each of {live}");
}

#[test]
fn a_map_of_counters_that_come_and_go_keeps_constant_memory() {
    let mut a = Replica::<OrMap<u64, Counter>>::new(1);
    let mut sizes = Vec::new();
    for n in 0..churned() / 5 {
        let _ = a.edit(|map| map.entry(n).add(1));
        if n >= LIVE {
            let _ = a.edit(|map| assert_eq!(map.remove(&(n - LIVE)), 1));
            if n % 10_000 == 0 {
                sizes.push([a.state.heap_bytes(), a.state.live_len(), a.state.encode().len()]);
            }
        }
    }
    assert_constant(&sizes);
    assert_eq!(a.state.live_len() as u64, LIVE);
}

fn assert_constant(sizes: &[[usize; 3]]) {
    eprintln!("{:?} … {:?}", sizes.first(), sizes.last());
    assert!(sizes.len() >= 5);
    for size in sizes {
        for (now, first) in size.iter().zip(sizes[0]) {
            assert!(*now <= first + first / 2, "grew from {:?} to {size:?}", sizes[0]);
        }
    }
}

/// Rows that grow with the data: what is in them came and goes in any order. Where each item moves all that follow, twice
/// as many cost four times as much.
#[track_caller]
fn is_even(what: &str, n: u64, cost: impl Fn(u64) -> Duration) {
    growth::is_even(what, n, cost).unwrap();
}

const MANY: u64 = 20_000;

#[test]
#[ignore = "needs valgrind"]
fn two_writers_who_alternate_make_one_group() {
    is_even("grouping", MANY, |count| {
        let (mut a, mut b) = (Replica::<OrSet<u64>>::new(1), Replica::<OrSet<u64>>::new(2));
        let deltas: Vec<_> =
            (0..count).map(|n| if n % 2 == 0 { &mut a } else { &mut b }.edit(|set| done(set.insert(n)))).collect();
        let mut group = Delta::new();
        let ((), took) = timed(|| deltas.into_iter().for_each(|delta| done(group.merge(delta))));
        assert_eq!(group.entry_count() as u64, count);
        a.merge(&group);
        b.merge(&group);
        assert_eq!(a.state, b.state);
        took
    });
}

#[test]
#[ignore = "needs valgrind"]
fn votes_up_and_down_are_removed_at_the_cost_of_the_votes() {
    type Votes = OrMap<u8, Counter>;
    let votes = |count: u64| {
        let mut a = Replica::<Votes>::new(1);
        let deltas: Vec<_> =
            (0..count).map(|n| a.edit(|map| map.entry(1).add(if n % 2 == 0 { 1 } else { -1 }))).collect();
        (a, deltas)
    };
    is_even("merging them in reverse", MANY, |count| {
        let (a, deltas) = votes(count);
        let mut b = Causal::<Votes>::new();
        let ((), took) = timed(|| deltas.iter().rev().for_each(|delta| done(b.merge(delta))));
        assert_eq!(a.state, b);
        took
    });
    is_even("removing the key, and merging that", MANY, |count| {
        let (mut a, _) = votes(count);
        let mut b = a.state.clone();
        let ((), took) = timed(|| {
            let removal = a.edit(|map| assert_eq!(map.remove(&1) as u64, count));
            b.merge(&removal);
        });
        assert!(b.is_empty() && a.state == b);
        took
    });
}

/// One writer for each concurrent call would cost an id each; dots that nobody else has seen are as concurrent.
fn concurrent<S: DotStore>(count: u64, edit: impl Fn(&mut S::Cursor<'_>)) -> Causal<S> {
    let mut state = Causal::<S>::new();
    for n in (0..count).rev() {
        let mut writer = Writer::resume(ReplicaId::from_u128(1), n);
        state.merge(Causal::<S>::new().edit(&mut writer, &edit).0);
    }
    assert_eq!(state.live_len() as u64, count);
    state
}

/// Concurrent calls, and then one that takes them all back.
fn taken_back<S: DotStore>(
    what: &str,
    put: impl Fn(&mut S::Cursor<'_>),
    take: impl Fn(&mut S::Cursor<'_>),
    is_empty: impl Fn(&S) -> bool,
) {
    is_even(what, MANY, |count| timed(|| concurrent::<S>(count, &put)).1);
    is_even(&format!("{what}, and taking it back"), MANY, |count| {
        let mut state = concurrent::<S>(count, &put);
        let mut writer = Writer::new(ReplicaId::from_u128(2));
        let ((removal, ()), took) = timed(|| state.edit(&mut writer, &take));
        assert!(is_empty(&state) && removal.retired().len() == count);
        took
    });
}

#[test]
#[ignore = "needs valgrind"]
fn an_element_under_many_dots_is_removed_at_their_cost() {
    taken_back::<OrSet<u8>>("an OrSet", |set| done(set.insert(7)), |set| done(set.remove(&7)), OrSet::is_empty);
    taken_back::<RwSet<u8>>("an RwSet", |set| set.insert(7), |set| set.remove(7), RwSet::is_empty);
    let at = |ms| Timestamp::new(ms, 0);
    taken_back::<LwwMap<u8, u8>>(
        "an LwwMap",
        |map| map.insert(at(1), 7, 1),
        |map| map.remove(at(2), 7),
        LwwMap::is_empty,
    );
}

/// A peer can send what no edit makes: any number of entries at one place, in any order, and a delta that retires them all.
#[test]
#[ignore = "needs valgrind"]
fn every_kind_takes_in_and_retires_many_entries_of_one_place_at_their_cost() {
    let at = Timestamp::new(1, 0);
    let entries = std::env::var("COST_ENTRIES").map_or(4_000, |entries| entries.parse().expect("a number"));
    let mut uneven = Vec::new();
    for &kind in Kind::KNOWN {
        let edit = |document: &mut Edit<'_, Document>| match kind {
            Kind::GCounter => document.g_counter("a").increment(1).unwrap(),
            Kind::PnCounter => document.pn_counter("a").increment(1).unwrap(),
            Kind::BoundedCounter => document.bounded_counter("a").mint(1).unwrap(),
            Kind::Counter => document.counter("a").add(1),
            Kind::LwwRegister => document.lww("a").write(at, 1),
            Kind::MvRegister => document.register("a").write(1),
            Kind::EwFlag => document.flag("a").enable(),
            Kind::DwFlag => document.dw_flag("a").enable(),
            Kind::GSet => done(document.g_set("a").insert(1)),
            Kind::OrSet => done(document.set("a").insert(1)),
            Kind::RwSet => document.rw_set("a").insert(1),
            Kind::OrMap => document.map("a").counter(1).add(1),
            Kind::LwwMap => document.lww_map("a").insert(at, 1, 1),
            Kind::Record => document.record("a").counter("b").add(1),
            Kind::GMap => document.grow_map("a").counter(1).add(1),
            Kind::RichText => document.rich_text("a").main().set_block(0, "b", 1),
            Kind::Text => document.text("a").insert(0, "b"),
            Kind::List => done(document.list("a").push()),
            Kind::Tree => done(document.tree("a").create(crdt_core::types::tree::Parent::Root, 0)),
            _ => panic!("{kind:?} needs an edit here"),
        };
        let one_id: fn(u64) -> Writer = |n| Writer::resume(ReplicaId::from_u128(1), 4 * n);
        let many_ids = |n| Writer::new(ReplicaId::from_u128(u128::from(n) + 1));
        for (who, writer) in [("one id", one_id), ("many ids", many_ids)] {
            let cost = |count: u64| {
                let made = |n| Causal::<Document>::new().edit(&mut writer(n), edit).0;
                let deltas: Vec<_> = (0..count).rev().map(made).collect();
                let mut state = Causal::<Document>::new();
                let ((), took) = timed(|| {
                    deltas.into_iter().for_each(|delta| done(state.merge(delta)));
                    state.merge(Delta::retiring(DotSet::new(), state.seen().clone()));
                });
                assert_eq!(state.live_len(), 0);
                took
            };
            uneven.extend(growth::is_even(&format!("{kind:?} by {who}"), entries, cost).err());
        }
    }
    assert!(uneven.is_empty(), "{uneven:#?}");
}

#[cfg(feature = "markdown")]
#[test]
#[ignore = "needs valgrind"]
fn marks_that_are_assigned_to_one_block_cost_their_number() {
    let cost = |count: u64| {
        let (mut rich, markdown) = (Replica::<crdt_core::RichText>::new(1), "**a** b ".repeat(count as usize));
        let took = timed(|| done(rich.edit(|body| body.assign_markdown(None, &markdown).unwrap()))).1;
        assert_eq!(rich.state.main().passage(..).marks.len() as u64, count);
        took
    };
    growth::is_even("marks", 2_000, cost).unwrap();
}

#[cfg(feature = "markdown")]
#[test]
#[ignore = "needs valgrind"]
fn embeds_and_splices_that_are_assigned_to_one_block_cost_their_number() {
    let cost = |count: u64| {
        let mut rich = Replica::<crdt_core::RichText>::new(1);
        let markdown = |word: &str| String::from_iter((0..count).map(|nth| format!("![a](b) **{nth}** {word} ")));
        let mut assign = |markdown: String| done(rich.edit(|body| body.assign_markdown(None, &markdown).unwrap()));
        let took = timed(|| ["one", "two"].map(|word| assign(markdown(word)))).1;
        assert_eq!(rich.state.main().passage(..).embeds.len() as u64, count);
        took
    };
    growth::is_even("embeds", 500, cost).unwrap();
}

/// The key grows with the entries, so whatever reads it once for each entry costs the square.
#[test]
fn a_long_key_is_not_read_for_each_entry_under_it() {
    long_key::<Document>(|document| document.map("a").register("KEY").write(1));
    long_key::<OrMap<String, MvRegister<u8>>>(|map| map.entry("KEY").write(1));
}

/// A state with `count` concurrent entries under one key of `64 * count` bytes.
fn under_a_long_key<S: DotStore>(count: u64, edit: fn(&mut S::Cursor<'_>)) -> Causal<S> {
    let mut short = concurrent::<S>(count, edit).encode();
    let at = short.windows(4).position(|bytes| bytes == b"\x03KEY").expect("the key behind its length");
    let len = 64 * count as usize;
    let head = [len as u8 | 0x80, (len >> 7) as u8 | 0x80, (len >> 14) as u8];
    short.splice(at..at + 4, head.into_iter().chain(vec![b'k'; len]));
    Causal::decode(&short).unwrap()
}

fn long_key<S: DotStore>(edit: fn(&mut S::Cursor<'_>)) {
    is_even("copying them, and merging them twice", 4_000, |count| {
        let (state, mut other) = (under_a_long_key::<S>(count, edit), Causal::<S>::new());
        let (grew, took) = timed(|| [other.merge(state.to_delta()), other.merge(state.to_delta())]);
        assert!(grew == [true, false] && other.encode() == state.encode());
        took
    });
}

/// A repair groups the frames that it receives, and a peer can repeat them.
#[test]
fn grouping_deltas_that_overlap_compares_a_bounded_number_of_bytes() {
    overlapping::<OrMap<String, MvRegister<u8>>>(|map| map.entry("KEY").write(1));
    overlapping::<Document>(|document| document.map("a").register("KEY").write(1));
}

fn overlapping<S: DotStore>(edit: fn(&mut S::Cursor<'_>)) {
    let all = Causal::<Counted<S>>::decode(&under_a_long_key::<S>(4_000, edit).encode()).unwrap().to_delta();
    let mut group = all.clone().split_off(2_000);
    // 64 MiB are 264 of these keys, and each comparison copies two entries.
    let compared = 2 * 264;
    for (is_news, fresh) in [(true, 2_000), (false, 0)] {
        let copies = touched(|| assert_eq!(group.merge(&all), is_news));
        assert!(copies <= fresh + compared, "{copies} entries were copied to group deltas that overlap");
    }
    assert!(group.encode() == all.encode());
}

#[test]
#[ignore = "needs valgrind"]
fn records_that_share_no_field_take_bytes_for_what_they_have() {
    let state = |count: u64| {
        let mut a = Replica::<Document>::new(1);
        for n in 0..count {
            let _ =
                a.edit(|document| document.grow_map("a").record(Value::Int(n.into())).counter(format!("f{n}")).add(1));
        }
        a.state
    };
    assert!(state(2_000).encode().len() < 2_000 * 30);
    is_even("encoding and decoding them", 2_000, |count| {
        let state = state(count);
        let (again, took) = timed(|| Causal::<Document>::decode(&state.encode()).unwrap());
        assert_eq!(again, state);
        took
    });
}

/// These ids have one hash under the seed 0, which most sets of dots have.
#[test]
#[ignore = "needs valgrind"]
fn ids_cannot_be_chosen_to_collide_in_a_set_without_a_seed() {
    is_even("collecting them", 5_000, |count| {
        let chosen = |n| Dot::new(ReplicaId::from_u128(0x9e37_79b9_7f4a_7c15 << 64 | u128::from(n)), 1);
        timed(|| (0..count).filter_map(chosen).collect::<DotSet>()).1
    });
}

#[test]
#[ignore = "needs valgrind"]
fn changes_at_one_place_are_looked_at_once() {
    is_even("merging with changes", MANY, |count| {
        let writes = concurrent::<MvRegister<u64>>(count, |title| title.write(5u64)).to_delta();
        let mut reader = Causal::<MvRegister<u64>>::new();
        let (changes, took) = timed(|| reader.merge_changes(&writes));
        assert_eq!(changes.len(), 1);
        took
    });
}

/// Each of so many writers has made this edit on an empty state. Their deltas arrive one by one at a replica that reports changes.
fn reported<S: DotStore>(what: &str, edit: impl Fn(&mut S::Cursor<'_>)) {
    // The smaller size comes first, as a cost that grows with the square takes very long to count at the larger one.
    for writers in [500, 4_000] {
        is_even(what, writers, |count| {
            let delta = |id| Causal::<S>::new().edit(&mut Writer::new(ReplicaId::from_u128(id)), &edit).0;
            let (deltas, mut state): (Vec<_>, _) = ((1..=count.into()).map(delta).collect(), Causal::<S>::new());
            timed(|| deltas.iter().for_each(|delta| drop(state.merge_changes(delta)))).1
        });
    }
}

#[test]
#[ignore = "needs valgrind"]
fn concurrent_writes_to_one_place_are_reported_at_their_cost() {
    let stamp = Timestamp::new(1, 0);
    reported::<MvRegister<u64>>("values of a register", |register| register.write(7u64));
    reported::<crdt_core::LwwRegister<u64>>("writes of a register", |register| register.write(stamp, 7u64));
    reported::<LwwMap<u64, u64>>("writes of a key", |map| map.insert(stamp, 1u64, 7u64));
    reported::<RwSet<u64>>("inserts of an element", |set| set.insert(7u64));
    reported::<crdt_core::types::flag::DwFlag>("calls of a flag", |flag| flag.enable());
}

/// To list the values would make each further write cost as much as all of them.
#[test]
fn a_change_does_not_list_hundreds_of_concurrent_writes() {
    fn observed<S: DotStore>(write: fn(&mut S::Cursor<'_>)) -> Vec<Observed> {
        let delta = |id| Causal::<S>::new().edit(&mut Writer::new(ReplicaId::from_u128(id)), write).0;
        let mut state = Causal::<S>::new();
        (1..300).for_each(|id| _ = state.merge(delta(id)));
        state.merge_changes(&delta(300)).into_iter().map(|change| change.after).collect()
    }
    assert_eq!(observed::<MvRegister<u64>>(|register| register.write(7u64)), [Observed::Crowded]);
    assert_eq!(observed::<crdt_core::LwwRegister<u64>>(|it| it.write(Timestamp::new(1, 0), 7u64)), [Observed::Crowded]);
    assert_eq!(observed::<LwwMap<u64, u64>>(|map| map.insert(Timestamp::new(1, 0), 1u64, 7u64)), [Observed::Crowded]);
}

#[test]
fn every_write_to_a_crowded_register_is_a_change() {
    let mut state = concurrent::<MvRegister<u64>>(Observed::WRITES_MAX as u64, |register| register.write(7u64));
    let mut write = |id| {
        let mut writer = Writer::new(ReplicaId::from_u128(id));
        let (delta, ()) = Causal::<MvRegister<u64>>::new().edit(&mut writer, |register| register.write(8u64));
        state.merge_changes(&delta).into_iter().map(|change| (change.before, change.after)).collect::<Vec<_>>()
    };
    assert_eq!(write(1 << 100), [(Observed::Values(vec![Value::Int(7); Observed::WRITES_MAX]), Observed::Crowded)]);
    assert_eq!(write(1 << 101), [(Observed::Crowded, Observed::Crowded)]);
}

/// Keys ascend and their dots descend, with one live dot to a page of the index; 360 kB once took a second.
#[test]
#[ignore = "needs valgrind"]
fn bytes_whose_dots_descend_are_read_in_their_length() {
    type Flags = OrMap<u64, OrSet<u8>>;
    let state = |count: u64| {
        let mut state = Causal::<Flags>::new();
        for n in 0..count {
            let mut writer = Writer::resume(ReplicaId::from_u128(1), (count - n) * 300);
            let edit = |map: &mut Edit<'_, Flags>| done(map.entry(n).insert(1));
            state.merge(Causal::<Flags>::new().edit(&mut writer, edit).0);
        }
        state
    };
    is_even("decoding a state", MANY, |count| {
        let state = state(count);
        let bytes = state.encode();
        let (again, took) = timed(|| Causal::<Flags>::decode(&bytes).unwrap());
        assert_eq!(again, state);
        took
    });
    is_even("decoding a delta, and merging it", MANY, |count| {
        let state = state(count);
        let bytes = state.to_delta().encode();
        let mut merged = Causal::<Flags>::new();
        let (_, took) = timed(|| merged.merge(Delta::<Flags>::decode(&bytes).unwrap()));
        assert_eq!(merged, state);
        took
    });
}

/// No encoder writes the dots of one store backwards. Put in one by one before that is noticed, each moves all others:
/// 344 kB once kept a relay busy for a minute.
#[test]
fn dots_that_descend_in_one_store_are_refused_at_once() {
    const COUNT: u64 = MANY;
    type Doing<S> = fn(&mut <S as DotStore>::Cursor<'_>);
    fn refused<S: DotStore>(edit: Doing<S>) {
        let honest = concurrent::<S>(COUNT, edit).encode();
        // Sixteen dots that follow each other take a byte.
        let ascending = [vec![0x0f; COUNT as usize / 16 - 1], vec![0x8f]].concat();
        let at = honest.windows(ascending.len()).position(|bytes| bytes == ascending).expect("the dots of the store");
        let mut crafted = honest[..at].to_vec();
        for counter in (0..COUNT).rev() {
            // The first id of the table, and this counter.
            crafted.extend([if counter == 0 { 0xf0 } else { 0x70 }, 1]);
            let mut left = counter;
            while left >= 0x80 {
                crafted.push(left as u8 | 0x80);
                left >>= 7;
            }
            crafted.push(left as u8);
        }
        crafted.extend(&honest[at + ascending.len()..]);
        let (read, honestly) = timed(|| Causal::<S>::decode(&honest));
        assert_eq!(read.map(|state| state.live_len() as u64).ok(), Some(COUNT));
        let (refusal, took) = timed(|| Causal::<S>::decode(&crafted).map(drop));
        eprintln!("{honestly:.1?} for {} B in order, {took:.1?} to refuse {} B backwards", honest.len(), crafted.len());
        assert_eq!(refusal.map_err(|error| error.kind), Err(DecodeErrorKind::NotCanonical));
        assert!(took < honestly, "{took:?} to refuse what takes {honestly:?} if it is in order");
    }
    refused::<GCounter>(|counter| counter.increment(1).unwrap());
    refused::<PnCounter>(|counter| counter.decrement(1).unwrap());
    refused::<BoundedCounter>(|counter| counter.mint(1).unwrap());
    refused::<Document>(|document| document.pn_counter("likes").increment(1).unwrap());
}

#[test]
#[ignore = "needs valgrind"]
fn s38_branches_at_one_place_are_read_and_merged_at_their_cost() {
    is_even("branches at one place", 4_000, |count| {
        let mut all = Causal::<Text>::new();
        for number in 1..=u128::from(count) {
            all.merge(Replica::<Text>::new(number).edit(|text| text.push("x")));
        }
        let (bytes, mut merged) = (all.to_delta().encode(), Causal::<Text>::new());
        let (_, took) = timed(|| merged.merge(Delta::<Text>::decode(&bytes).unwrap()));
        assert_eq!(merged, all);
        took
    });
}

#[test]
#[ignore = "needs valgrind"]
fn s38_concurrent_moves_of_one_item_are_read_and_merged_at_their_cost() {
    is_even("moves of one item", 2_000, |count| {
        let mut base = Replica::<List<Counter>>::new(0);
        let _ = base.edit(|list| (0..3).for_each(|_| drop(list.push())));
        let moves: Vec<_> = (1..=count).map(|n| base.fork(n.into()).edit(|list| list.move_to(0, 2)).encode()).collect();
        let ((), took) = timed(|| moves.iter().for_each(|bytes| done(base.merge(&Delta::decode(bytes).unwrap()))));
        assert_eq!(base.state.len(), 3);
        took
    });
}

#[test]
fn the_lengths_that_are_kept_are_those_that_a_reader_counts() {
    let (mut all, mut deltas) = (Causal::<Document>::new(), Vec::new());
    for n in 0..100_u64 {
        // All are concurrent, and most have one key.
        let (key, stamp) = (if n % 4 == 0 { n % 5 } else { 0 }, Timestamp::new(n, 0));
        let write = |root: &mut Edit<'_, Document>| {
            if n % 3 == 2 {
                root.lww_map("map").remove(stamp, key);
                root.rw_set("set").remove(key);
            } else {
                root.lww_map("map").insert(stamp, key, n);
                root.rw_set("set").insert(key);
            }
        };
        deltas.push(Causal::<Document>::new().edit(&mut Writer::new(ReplicaId::from_u128(n.into())), write).0);
    }
    let removals: Vec<_> =
        deltas[1..].iter().map(|delta| Delta::retiring(DotSet::new(), delta.own().clone())).collect();
    for delta in deltas.iter().chain(removals.iter().rev()) {
        all.merge(delta);
        let (map, set) = (all.lww_map("map").unwrap(), all.rw_set("set").unwrap());
        assert_eq!((map.len(), set.len()), (map.iter().count(), set.iter().count()));
    }
}
