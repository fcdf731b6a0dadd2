//! Clocks and counters are sorted lists of replicas. Their merges and their bytes are held to plainer ways to the same result.

use std::collections::BTreeMap;

use crdt_core::clocks::DotSet;
use crdt_core::codec::{DecodeErrorKind, DecodeLimits};
use crdt_core::textbook::*;
use crdt_core::types::counter::BoundedCounter;
use crdt_test_cases::few_or_full;
use quickcheck::{Arbitrary, Gen};

type Counts = BTreeMap<ReplicaId, u64>;

/// Draws counts for a range of ids: none, a few or several chunks of them, dense or sparse. Both words of an id vary.
fn counts(random: &mut Gen) -> Counts {
    let len = *random.choose(&[0, 1, 2, 3, 12, 40, 700, 1_500]).unwrap();
    let first = *random.choose(&[0, 0, 1, 30, 1_400]).unwrap();
    let step = *random.choose(&[1, 1, 2, 11, 300]).unwrap();
    let id = |number: u128| ReplicaId::from_u128((number / 3) << 64 | (number % 3));
    (0..len).map(|nth| (id(first + nth * step), u64::from(u8::arbitrary(random) % 2 + 1))).collect()
}

fn counter_of(counts: &Counts) -> PnCounter {
    let mut counter = PnCounter::new();
    for (id, count) in counts {
        counter.increment(*id, 3 * count).unwrap();
        counter.decrement(*id, *count).unwrap();
    }
    counter
}

#[test]
fn lists_of_any_length_and_overlap_merge_as_maps_do() {
    for seed in 0..few_or_full(100, 600) {
        let random = &mut Gen::from_size_and_seed(256, seed);
        let mine = counts(random);
        let theirs = counts(random);
        let mut most = mine.clone();
        for (id, count) in &theirs {
            most.insert(*id, mine.get(id).map_or(*count, |own| *own.max(count)));
        }

        let mut clock = VersionVector::from_iter(mine.clone());
        let other = VersionVector::from_iter(theirs.clone().into_iter().rev());
        assert_eq!((clock >= other, clock <= other), (mine == most, theirs == most), "seed {seed}");
        assert_eq!(clock.merge(&other), mine != most, "seed {seed}");
        assert!(clock.iter().eq(most.clone()), "seed {seed}");
        assert!(clock >= other && most.iter().all(|(id, count)| clock.get(*id) == *count), "seed {seed}");
        assert_eq!(VersionVector::from_iter(mine.clone().into_iter().chain(theirs.clone())), clock, "seed {seed}");
        assert_eq!(VersionVector::decode(&clock.encode()).as_ref(), Ok(&clock), "seed {seed}");
        assert_eq!(clock.encode()[2..], DotSet::from(&clock).encode()[2..], "seed {seed}");

        let mut counter = counter_of(&mine);
        assert_eq!(counter.merge(counter_of(&theirs)), mine != most, "seed {seed}");
        let decoded = PnCounter::decode(&counter.encode()).unwrap();
        let value = i128::from(2 * most.values().sum::<u64>());
        assert_eq!((counter.value(), decoded.value()), (value, value), "seed {seed}");
        assert!(counter == counter_of(&most) && decoded == counter, "seed {seed}");
    }
}

#[test]
fn a_counter_with_several_dots_of_one_replica_merges_and_encodes_as_one_without() {
    let [east, west, north] = [1, 2, 3].map(ReplicaId::from_u128);
    let mut source = Causal::<GCounter>::new();
    let mut writer = Writer::new(east);
    let deltas = [1, 2, 4].map(|amount| source.try_edit(&mut writer, |at| at.increment(amount)).unwrap().0);

    // Without the second delta, nothing retires the first.
    let mut state = Causal::<GCounter>::new();
    state.merge(&deltas[0]);
    state.merge(&deltas[2]);
    let _ = state.try_edit(&mut Writer::new(west), |at| at.increment(10)).unwrap();
    let dotted = GCounter::clone(&state);

    let alone = |totals: &[(ReplicaId, u64)]| {
        let mut counter = GCounter::new();
        for (id, total) in totals {
            counter.increment(*id, *total).unwrap();
        }
        counter
    };
    assert_eq!(dotted.encode(), alone(&[(east, 7), (west, 10)]).encode());
    for (other, value) in
        [(alone(&[]), 17), (alone(&[(east, 3), (north, 5)]), 22), (alone(&[(east, 9), (west, 1)]), 19)]
    {
        for (mut mine, theirs) in [(dotted.clone(), &other), (other.clone(), &dotted)] {
            mine.merge(theirs);
            assert_eq!(mine.value(), value);
        }
    }
}

/// Each buffer that has one byte changed, added or left out, and these bytes cut off at each place.
fn variants(bytes: &[u8]) -> Vec<Vec<u8>> {
    let mut variants = Vec::new();
    for at in 2..=bytes.len() {
        let (head, tail) = bytes.split_at(at);
        let rest = tail.get(1..).unwrap_or_default();
        variants.extend([head.to_vec(), [head, rest].concat()]);
        for byte in [0, 1, 2, 3, 5, 0x80, 0xff] {
            variants.extend([[head, &[byte], tail].concat(), [head, &[byte], rest].concat()]);
        }
    }
    variants
}

#[test]
fn a_version_has_just_the_bytes_of_a_set_of_dots_without_holes() {
    for len in 0..4 {
        let version = VersionVector::from_iter((1..=len).map(|nth| (ReplicaId::from_u128(nth), 100 * nth as u64)));
        let form = version.encode()[1];
        for mut bytes in variants(&DotSet::from(&version).encode()) {
            let set = DotSet::decode(&bytes).ok().filter(|set| DotSet::from(set.version()) == *set);
            bytes[1] = form;
            assert_eq!(VersionVector::decode(&bytes).ok(), set.map(|set| set.version()), "{bytes:02x?}");
        }
    }
}

#[test]
fn a_version_keeps_the_limits_of_a_set_of_dots() {
    let bytes = VersionVector::from_iter([1, 2].map(|id| (ReplicaId::from_u128(id), 1))).encode();
    let refusal = |set_replicas_max, set_runs_max| {
        let limits = DecodeLimits { set_replicas_max, set_runs_max, ..DecodeLimits::default() };
        VersionVector::decode_within(&bytes, limits).err().map(|error| error.kind)
    };
    assert_eq!(refusal(2, 2), None);
    assert_eq!(refusal(1, 2), Some(DecodeErrorKind::TooManyReplicas));
    assert_eq!(refusal(2, 1), Some(DecodeErrorKind::TooManyRuns));
}

#[track_caller]
fn assert_one_spelling<T: Canonical>(value: &T) {
    for bytes in variants(&value.encode()) {
        if let Ok(read) = T::decode(&bytes) {
            assert_eq!(read.encode(), bytes);
        }
    }
}

#[test]
fn a_counter_that_stands_alone_has_one_spelling() {
    let (mut grown, mut signed, mut bounded) = (GCounter::new(), PnCounter::new(), BoundedCounter::new());
    for (id, amount) in [(1, 0), (1, 1), (2, 300), (3, 70_000)] {
        let id = ReplicaId::from_u128(id);
        grown.increment(id, amount).unwrap();
        signed.decrement(id, amount).unwrap();
        bounded.mint(id, amount).unwrap();
        bounded.grant(id, ReplicaId::from_u128(9), amount / 2).unwrap();
        assert_one_spelling(&grown);
        assert_one_spelling(&signed);
        assert_one_spelling(&bounded);
    }

    // An empty counter is a 0 behind no ids. It names no kind, and no id that has counted nothing.
    let empty = GCounter::new().encode();
    let mut one = GCounter::new();
    let one = one.increment(ReplicaId::from_u128(1), 1).unwrap().encode();
    let (header, body) = one.split_at(2 + 16);
    let kind_and_tag = &body[..2];
    for bytes in [[header, &[0]].concat(), [&empty[..2], kind_and_tag].concat()] {
        assert_eq!(GCounter::decode(&bytes).unwrap_err().kind, DecodeErrorKind::NotCanonical);
    }
}
