//! `Merged`: types that have nothing but `Merge` and serde's traits.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use crdt_core::laws::op::Put;
use crdt_core::laws::{Enrolled, Plan, Refused, Store, search};
use crdt_core::textbook::*;
use crdt_core::undo::History;
use crdt_core::{Document, Value, plain};
use crdt_test_cases::few_or_full;
use serde::{Deserialize, Serialize};

use crate::replica::{Replica, done};

/// It has neither `Clone`, `Debug` nor `Eq`, and no fixed order in its encoding.
#[derive(Default, Serialize, Deserialize)]
struct Readings {
    peaks: HashMap<u8, f64>,
    seen: HashSet<u8>,
}

impl Readings {
    fn of(sensor: u8, peak: u8) -> Self {
        Self { peaks: [(sensor, f64::from(peak) / 4.0)].into(), seen: [peak].into() }
    }
}

impl Merge for Readings {
    /// The flag is wrong on purpose: it overlooks the peaks.
    fn merge(&mut self, other: Self) -> bool {
        for (sensor, peak) in other.peaks {
            self.peaks.entry(sensor).and_modify(|own| *own = own.max(peak)).or_insert(peak);
        }
        let before = self.seen.len();
        self.seen.extend(other.seen);
        self.seen.len() > before
    }
}

fields! { struct Plant { readings: Merged<Readings> } }

#[derive(Default, Serialize, Deserialize)]
struct Sorted(BTreeSet<u8>);

impl Merge for Sorted {
    fn merge(&mut self, other: Self) -> bool {
        other.0.into_iter().fold(false, |grew, element| self.0.insert(element) | grew)
    }
}

fields! { struct Bag { elements: Merged<Sorted> } }

impl Enrolled for Bag {
    type Spec = crdt_core::internal::GrowOnly<u8>;

    fn perform(bag: &mut Self::Cursor<'_>, op: &Put<u8>) -> Result<(), Refused> {
        bag.elements().update(|elements| elements.0 = [op.0].into());
        Ok(())
    }

    fn read(&self) -> BTreeSet<u8> {
        self.elements().get().unwrap_or_default().0
    }

    // Changes list the concurrent values.
    fn looks_alike(one: &Self, other: &Self) -> bool {
        one == other
    }
}

/// The register under it has the whole suite.
#[test]
fn it_keeps_the_laws() {
    if let Err(counterexample) =
        search::<Store<Bag>>(&Plan { histories: few_or_full(30, 200), fresh: 0, steps: 30, seed: 1 })
    {
        panic!("{counterexample}");
    }
}

#[test]
fn a_replica_reads_the_merge_of_all_writes_that_reached_it_through_a_document() {
    for seed in 1..=60_u64 {
        let mut state = seed;
        let mut draw = |below: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            ((state >> 33) % below) as u8
        };
        let mut replicas = [1, 2, 3].map(Replica::<Plant>::new);
        let mut known = [(); 3].map(|()| BTreeSet::<(u8, u8)>::new());
        for _ in 0..40 {
            let (at, from, sensor, peak) = (usize::from(draw(3)), usize::from(draw(3)), draw(4), draw(12));
            match draw(3) {
                0 => {
                    let relay = Causal::<Document>::decode(&replicas[from].state.encode()).unwrap();
                    replicas[at].merge(&Delta::decode(&relay.to_delta().encode()).unwrap());
                    known[at] = &known[at] | &known[from];
                }
                how => {
                    let new = Readings::of(sensor, peak);
                    let delta = replicas[at].edit(|plant| match how {
                        1 => done(plant.readings().merge(new)),
                        _ => plant.readings().update(|readings| *readings = new),
                    });
                    known[at].insert((sensor, peak));
                    let stored = Causal::<Document>::decode(&replicas[at].state.encode()).unwrap();
                    let is_settled = !stored.register("readings").unwrap().is_conflict();
                    assert!(delta.is_empty() || is_settled, "seed {seed}: a write replaces what it has seen");
                }
            }
            let read = replicas[at].state.readings().get().unwrap_or_default();
            let peaks = BTreeMap::from_iter(known[at].iter().map(|(sensor, peak)| (*sensor, f64::from(*peak) / 4.0)));
            assert_eq!(BTreeMap::from_iter(read.peaks), peaks, "seed {seed}");
            assert_eq!(read.seen, known[at].iter().map(|(_, peak)| *peak).collect(), "seed {seed}");
        }
    }
}

#[test]
fn a_value_with_nothing_new_is_not_written() {
    let mut a = Replica::<Merged<Max<u8>>>::new(1);
    assert_eq!(a.state.get(), None);
    assert!(!a.edit(|highest| assert!(highest.merge(Max(5)))).is_empty());
    assert!(a.edit(|highest| assert!(!highest.merge(Max(5)))).is_empty());
    assert!(a.edit(|highest| highest.update(|max| max.0 = 3)).is_empty());
    assert_eq!(a.state.get(), Some(Max(5)));
}

#[test]
fn a_write_keeps_its_whole_value_against_a_concurrent_removal() {
    let mut a = Replica::<OrMap<u8, Merged<Sorted>>>::new(1);
    let _ = a.edit(|map| (0..2).for_each(|key| done(map.entry(key).merge(Sorted([1].into())))));
    let mut b = a.fork(2);
    let _ = a.edit(|map| done((map.remove(&0), map.entry(1).clear())));
    assert!(a.state.is_empty());
    a.merge(&b.edit(|map| done(map.entry(0).merge(Sorted([2].into())))));
    assert_eq!((a.state.len(), a.state.get(&0).unwrap().get().unwrap().0), (1, [1, 2].into()));
}

#[test]
fn an_older_program_keeps_the_fields_and_values_that_it_does_not_know() {
    #[derive(Default, Serialize, Deserialize)]
    struct Old {
        high: u8,
    }
    #[derive(Default, Serialize, Deserialize, PartialEq, Debug)]
    struct New {
        high: u16,
        #[serde(default)]
        tag: Option<u8>,
    }
    impl Merge for Old {
        fn merge(&mut self, other: Self) -> bool {
            self.high = self.high.max(other.high);
            true
        }
    }
    impl Merge for New {
        fn merge(&mut self, other: Self) -> bool {
            *self = Self { high: self.high.max(other.high), tag: self.tag.max(other.tag) };
            true
        }
    }
    let cases = [(New { high: 1, tag: Some(7) }, 9, 0), (New { high: 300, tag: None }, 300, 1)];
    for (written, high, unreadable) in cases {
        let (mut old, mut new, tag) = (Replica::<Merged<Old>>::new(1), Replica::<Merged<New>>::new(2), written.tag);
        old.merge(&Delta::decode(&new.edit(|it| done(it.merge(written))).encode()).unwrap());
        for high in 2..=9 {
            new.merge(&Delta::decode(&old.edit(|it| it.update(|it| it.high = high)).encode()).unwrap());
        }
        assert_eq!((old.state.get().unwrap().high, old.state.live_len()), (9, 2));
        assert_eq!(old.state.mismatches().len(), unreadable);
        assert_eq!(new.state.get(), Some(New { high, tag }));
        let _ = new.edit(|it| it.update(|_| ()));
        assert_eq!(new.state.live_len(), 1);
    }
}

#[test]
fn assigning_merges_and_undo_takes_a_write_back() {
    let (mut a, mut history) = (Replica::<Merged<Max<u8>>>::new(1), History::new(9));
    let mut assign = |value: Value| {
        let assigned =
            a.state.try_edit(&mut a.writer, |it| plain::assign(it, Timestamp::new(1, 0), Value::List(vec![value])));
        assigned.ok().and_then(|_| a.state.get())
    };
    assert_eq!([5.into(), 3.into(), "high".into()].map(&mut assign), [Some(Max(5)), Some(Max(5)), None]);
    let _ = a.edit(|it| done(history.record(it, |it| it.merge(Max(8))).keep()));
    assert_eq!(a.state.get(), Some(Max(8)));
    let _ = a.edit(|it| done(history.undo(it).keep()));
    assert_eq!(a.state.get(), Some(Max(5)));
}

#[test]
fn a_value_that_is_too_large_is_refused_and_the_old_one_stays() {
    let mut a = Replica::<Merged<Max<String>>>::new(1);
    let _ = a.edit(|it| done(it.merge(Max("a".into()))));
    let refused = a.state.try_edit(&mut a.writer, |it| Ok::<_, EditError>(it.merge(Max("b".repeat(1 << 20)))));
    assert_eq!((refused.err(), a.state.get()), (Some(EditError::TooLarge), Some(Max("a".into()))));
}
