//! Measures the edits, merges and codecs of the basic types: `cargo bench`, or `cargo bench -- or_set` for one type.
//!
//! Where a type can grow, each operation runs at two sizes. An edit and the merge of its delta should cost about the same at both.
//! The benchmarks beside other libraries are in the folder `benches` at the root of the repository.

use std::hint::black_box;

use crdt_core::Text;
use crdt_core::dot_store::DotStore;
use crdt_core::textbook::*;
use criterion::{BatchSize, BenchmarkId, Criterion};

const REPLICA_COUNTS: [u64; 2] = [3, 100];
const ELEMENT_COUNTS: [u64; 2] = [100, 100_000];

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    vector_clock(&mut criterion);
    counters(&mut criterion);
    registers(&mut criterion);
    or_set(&mut criterion);
    text(&mut criterion);
    criterion.final_summary();
}

fn id(number: u64) -> ReplicaId {
    ReplicaId::from_u128(number.into())
}

fn vector_clock(criterion: &mut Criterion) {
    for replicas in REPLICA_COUNTS {
        let mut earlier = VersionVector::new();
        for replica in 1..=replicas {
            earlier.increment(id(replica));
        }
        let mut later = earlier.clone();
        later.increment(id(replicas));

        criterion.bench_function(&format!("vector_clock/compare/{replicas}"), |bencher| {
            bencher.iter(|| black_box(&earlier).compare(black_box(&later)));
        });
        merge_state(criterion, &format!("vector_clock/merge/{replicas}"), &earlier, &later);
    }
}

fn counters(criterion: &mut Criterion) {
    for replicas in REPLICA_COUNTS {
        let mut visits = GCounter::new();
        let mut stock = PnCounter::new();
        for replica in 1..=replicas {
            visits.increment(id(replica), 2).unwrap();
            stock.increment(id(replica), 2).unwrap();
        }

        let mut more_visits = visits.clone();
        more_visits.increment(id(1), 1).unwrap();
        merge_state(criterion, &format!("g_counter/merge/{replicas}"), &visits, &more_visits);
        criterion.bench_function(&format!("g_counter/increment/{replicas}"), |bencher| {
            bencher.iter(|| visits.increment(black_box(id(1)), 1).unwrap());
        });

        let mut less_stock = stock.clone();
        less_stock.decrement(id(1), 1).unwrap();
        merge_state(criterion, &format!("pn_counter/merge/{replicas}"), &stock, &less_stock);
        criterion.bench_function(&format!("pn_counter/decrement/{replicas}"), |bencher| {
            bencher.iter(|| stock.decrement(black_box(id(1)), 1).unwrap());
        });
    }
}

fn registers(criterion: &mut Criterion) {
    edit_and_merge(criterion, "lww_register/write and merge", Causal::<LwwRegister<u64>>::new(), |register, round| {
        register.write(Timestamp::new(round, 0), round);
    });
    edit_and_merge(criterion, "mv_register/write and merge", Causal::<MvRegister<u64>>::new(), |register, round| {
        register.write(round);
    });
}

fn or_set(criterion: &mut Criterion) {
    for elements in ELEMENT_COUNTS {
        let filled_by = |writer: u64| {
            let mut set = Causal::<OrSet<u64>>::new();
            let _ = set.edit(&mut Writer::new(id(writer)), |set| {
                for element in 0..elements {
                    set.insert(writer * elements + element);
                }
            });
            set
        };
        let set = filled_by(1);

        merge_state(criterion, &format!("or_set/merge a disjoint set/{elements}"), &set, &filled_by(2));
        codec(criterion, "or_set", elements, &set);

        // Each round removes what the one before has inserted, so the size stays.
        edit_and_merge(criterion, &format!("or_set/replace an element and merge/{elements}"), set, |set, round| {
            set.remove(&(u64::MAX - round + 1));
            set.insert(u64::MAX - round);
        });
    }
}

fn text(criterion: &mut Criterion) {
    for letters in ELEMENT_COUNTS {
        let mut text = Causal::<Text>::new();
        let _ = text.edit(&mut Writer::new(id(1)), |text| text.push(&"a".repeat(letters as usize)));
        codec(criterion, "text", letters, &text);

        let middle = letters as usize / 2;
        edit_and_merge(criterion, &format!("text/replace a letter and merge/{letters}"), text, |text, _| {
            text.splice(middle..middle + 1, "b");
        });
    }
}

/// Measures the merge of a whole state into a fresh copy of another. The copy is not measured.
fn merge_state<T: Clone + for<'a> Merge<&'a T>>(criterion: &mut Criterion, name: &str, into: &T, other: &T) {
    criterion.bench_function(name, |bencher| {
        bencher.iter_batched_ref(|| into.clone(), |copy| copy.merge(black_box(other)), BatchSize::LargeInput);
    });
}

/// Measures an edit at one replica, and the merge of its delta at another. The edit gets the number of its round, from 1.
fn edit_and_merge<S: DotStore>(
    criterion: &mut Criterion,
    name: &str,
    mut here: Causal<S>,
    edit: impl Fn(&mut S::Cursor<'_>, u64),
) {
    let mut there = here.clone();
    let mut writer = Writer::new(id(9));
    let mut round = 0;
    criterion.bench_function(name, |bencher| {
        bencher.iter(|| {
            round += 1;
            let (delta, ()) = here.edit(&mut writer, |cursor| edit(cursor, round));
            there.merge(delta)
        });
    });
}

fn codec<S: DotStore>(criterion: &mut Criterion, name: &str, size: u64, state: &Causal<S>) {
    let bytes = state.encode();
    let mut group = criterion.benchmark_group(name);
    group.bench_function(BenchmarkId::new("encode", size), |bencher| bencher.iter(|| state.encode()));
    group.bench_function(BenchmarkId::new("decode", size), |bencher| {
        bencher.iter_with_large_drop(|| Causal::<S>::decode(black_box(&bytes)).unwrap());
    });
    group.finish();
}
