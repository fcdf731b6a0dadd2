//! Whatever bytes claim, what is allocated for them stays below a fixed multiple of their length. Alone in its process,
//! as it counts what the whole process allocates.

mod allocator;

use crdt_core::clocks::{DotSet, Summary};
use crdt_core::codec::Canonical;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::map::LwwMap;
use crdt_core::types::record::DocumentMap;
use crdt_core::types::set::RwSet;
use crdt_core::{
    Causal, Counter, Delta, Document, Edit, EwFlag, GCounter, GSet, LwwRegister, Merge, MvRegister, OrMap, OrSet,
    ReplicaId, Value, VersionVector, Writer,
};

/// What one byte may cost at most: a small container takes a byte or two, and what a Rust type makes of it in memory.
const PER_BYTE_MAX: usize = 1_024;

/// The same for increments, of which a byte stands for sixteen: equal ones are one thing in memory, too.
const PER_BYTE_MAX_OF_INCREMENTS: usize = 64;

/// How many bytes were allocated at once while `bytes` were decoded.
fn peak_of<T: Canonical>(bytes: &[u8]) -> usize {
    allocator::peak_of(|| drop(T::decode(bytes))).1
}

#[track_caller]
fn assert_bounded<T: Canonical>(bytes: &[u8], per_byte_max: usize) {
    let peak = peak_of::<T>(bytes);
    assert!(peak <= per_byte_max * bytes.len() + 4_096, "{peak} bytes for {}", bytes.len());
}

fn frame(form: u8, body: &[&[u8]]) -> Vec<u8> {
    let mut bytes = vec![0xC1, form << 5 | 1];
    bytes.extend(1u128.to_be_bytes());
    bytes.extend(body.concat());
    bytes
}

/// The delta of 16 increments for each byte of `dots` under one key.
fn crowd_under_a_key(key: usize, dots: usize) -> Vec<u8> {
    let mut bytes = frame(2, &[]);
    let mut state = Causal::<OrMap<String, Counter>>::new();
    let (delta, ()) = state.edit(&mut Writer::new(ReplicaId::from_u128(1)), |map| {
        (0..16 * dots).for_each(|_| map.entry("KEY").add(1));
    });
    let short = delta.encode();
    let at = short.windows(4).position(|four| four == b"\x03KEY").expect("its length and the key");
    bytes.extend(&short[bytes.len()..at]);
    bytes.extend([key as u8 | 0x80, (key >> 7) as u8 | if key >> 14 > 0 { 0x80 } else { 0 }]);
    if key >> 14 > 0 {
        bytes.push((key >> 14) as u8);
    }
    bytes.resize(bytes.len() + key, b'k');
    bytes.extend(&short[at + 4..]);
    bytes
}

/// Many dots were seen.
const SEEN: [u8; 6] = [1, 0, 0xff, 0xff, 0x7f, 0];

#[test]
#[ignore = "slow"]
fn memory_is_bounded_by_the_length_of_the_input() {
    const LONG: usize = 20_000;
    let crowd = [0x0f; LONG];

    // Dots for which there is no value; sixteen to a byte, and one to a byte.
    for dots in [[0x0f; LONG], [0x00; LONG]] {
        for kind in [1u8, 2, 3, 5, 6, 8, 9, 10, 11] {
            let bytes = frame(0, &[&SEEN, &[kind], &dots]);
            assert_bounded::<Causal<OrSet<u64>>>(&bytes, 256);
            assert_bounded::<Causal<GSet<u64>>>(&bytes, 256);
            assert_bounded::<Causal<RwSet<u64>>>(&bytes, 256);
            assert_bounded::<Causal<GCounter>>(&bytes, 256);
            assert_bounded::<Causal<BoundedCounter>>(&bytes, 256);
            assert_bounded::<Causal<LwwRegister<Value>>>(&bytes, 256);
            assert_bounded::<Causal<MvRegister<Value>>>(&bytes, 256);
        }
    }

    // A counter of 320 000 equal increments, as a state and as a delta.
    let counter = [&[4][..], &crowd, &[0x8f, 2], &[0x8f, 0xc4, 0x13]].concat();
    let state = frame(0, &[&SEEN, &counter]);
    assert_eq!(Causal::<Counter>::decode(&state).map(|counter| counter.value()), Ok(16 * (LONG as i128 + 1)));
    assert_bounded::<Causal<Counter>>(&state, PER_BYTE_MAX_OF_INCREMENTS);
    assert_bounded::<Delta<Counter>>(&frame(2, &[&counter]), PER_BYTE_MAX_OF_INCREMENTS);
    let field = [&[14, 1, 1, b'a'][..], &counter].concat();
    assert_bounded::<Causal<Document>>(&frame(0, &[&SEEN, &field]), PER_BYTE_MAX_OF_INCREMENTS);
    assert_bounded::<Delta<Document>>(&frame(2, &[&field]), PER_BYTE_MAX_OF_INCREMENTS);

    // A long key over a crowd of increments is there once.
    for (key, dots) in [(200, 4_000), (1_000, 1_000), (4_096, 4_096), (20_000, 20_000)] {
        let bytes = crowd_under_a_key(key, dots);
        assert!(Delta::<OrMap<String, Counter>>::decode(&bytes).is_ok());
        assert_bounded::<Delta<OrMap<String, Counter>>>(&bytes, PER_BYTE_MAX_OF_INCREMENTS);
    }

    // Small values, keys and nested containers, one after the other.
    let rest = [0x00; LONG];
    for body in [
        &[6, 0x80, 0, 8, 0xff, 0xff, 0][..],
        &[6, 0x80, 0, 9, 0xff, 0xff, 0],
        &[12, 0xff, 0x7f, 0],
        &[13, 0xff, 0x7f, 0],
        &[14, 0xff, 0x7f, 0],
        &[14, 1, 0, 12, 0xff, 0x7f, 0],
        &[10, 0x8f, 0x80, 0xff, 0x7f],
    ] {
        let bytes = frame(0, &[&SEEN, body, &rest]);
        assert_bounded::<Causal<MvRegister<Value>>>(&bytes, PER_BYTE_MAX);
        assert_bounded::<Causal<OrMap<u8, OrMap<u8, EwFlag>>>>(&bytes, PER_BYTE_MAX);
        assert_bounded::<Causal<LwwMap<u8, u8>>>(&bytes, PER_BYTE_MAX);
        assert_bounded::<Causal<Document>>(&bytes, PER_BYTE_MAX);
        assert_bounded::<Causal<OrSet<String>>>(&bytes, PER_BYTE_MAX);
    }

    // Texts and lists that claim many branches, and those that have one for each element.
    for kind in [16, 17] {
        for claim in [&[0xff, 0xff, 0x7f][..], &[0xe8, 0x07]] {
            assert_bounded::<Causal<Document>>(
                &frame(0, &[&SEEN, &[14, 1, 0, kind, 1, 1], claim, &rest]),
                PER_BYTE_MAX,
            );
        }
    }
    let mut branching = Causal::<Document>::new();
    let _ = branching.edit(&mut Writer::new(ReplicaId::from_u128(1)), |document| {
        (0..2_000).for_each(|_| document.text("text").insert(0, "x"));
        (0..2_000).for_each(|_| drop(document.list("list").insert(0)));
    });
    assert_bounded::<Causal<Document>>(&branching.encode(), 256);
    assert_bounded::<Delta<Document>>(&branching.to_delta().encode(), 256);

    // Sets of dots: rows, and holes.
    for body in [&[0xff, 0xff, 0][..], &[1, 0, 1, 0xff, 0x7f]] {
        for form in [3, 4, 5] {
            let bytes = frame(form, &[body, &rest]);
            assert_bounded::<DotSet>(&bytes, 256);
            assert_bounded::<VersionVector>(&bytes, 256);
            assert_bounded::<Summary>(&bytes, 256);
        }
    }
    let holes = frame(3, &[&[1, 0, 1, 0x90, 0x4e], &[0; LONG]]);
    assert_eq!(DotSet::decode(&holes).map(|set| set.len()), Ok(10_001));
    assert_bounded::<DotSet>(&holes, 256);

    // A delta that is made takes what its bytes do, however much its entries share. 7 kB came to 110 MB.
    group_under(Value::from("k".repeat(1_000)), 100_000, |map, key, _| map.counter(key).add(1));
    group_under(Value::from("k".repeat(10_000)), 10_000, |map, key, _| map.counter(key).add(1));
    group_under(Value::List(vec![Value::Int(1); 300]), 60_000, |map, key, n| {
        map.set(key).insert(n);
    });
}

/// Makes many edits under one key, joins them, sends them to a peer who comes later, and counts the memory of it all.
fn group_under(key: Value, count: u64, edit: impl Fn(&mut Edit<'_, DocumentMap>, Value, u64)) {
    let mut writer = Writer::new(ReplicaId::from_u128(1));
    let mut state = Causal::<Document>::new();
    let mut group = Delta::new();
    let (bytes, peak) = allocator::peak_of(|| {
        for n in 0..count {
            let (delta, ()) = state.edit(&mut writer, |doc| edit(&mut doc.map("m"), key.clone(), n));
            group.merge(delta);
        }
        let bytes = group.encode();
        let mut late = Causal::<Document>::new();
        late.merge(Delta::decode(&bytes).unwrap());
        assert_eq!((late.encode(), state.to_delta().encode()), (state.encode(), bytes.clone()));
        bytes
    });
    assert!(peak < 200 * bytes.len() + (1 << 20), "{peak} bytes for {}", bytes.len());
}
