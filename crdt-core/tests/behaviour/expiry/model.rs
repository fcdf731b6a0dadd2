//! Random histories of replicas with wrong clocks, against a list of all writes that is scanned for each question.

use std::collections::{BTreeMap, BTreeSet};

use crdt_core::dot_store::Removable;
use crdt_core::types::record::DocumentMap;
use crdt_core::{Causal, Counter, Delta, Edit, EditError, ExpiringMap, LwwRegister, Merge};
use crdt_test_cases::few_or_full;

use super::{at, ms};
use crate::replica::Replica;

const KEYS: u64 = 3;

/// What the histories need to know of a type of value. Each first write has its own number.
trait Subject: Removable {
    const WRITES_REPLACE: bool;
    fn write(cursor: &mut Self::Cursor<'_>, number: u64);
    fn read(&self) -> u64;
    fn expected(writes: &[Write]) -> u64;
}

impl Subject for Counter {
    const WRITES_REPLACE: bool = false;

    fn write(counter: &mut Edit<'_, Self>, number: u64) {
        counter.add(number as i64);
    }

    fn read(&self) -> u64 {
        self.value() as u64
    }

    fn expected(writes: &[Write]) -> u64 {
        writes.iter().map(|write| write.number).sum()
    }
}

impl Subject for LwwRegister<u64> {
    const WRITES_REPLACE: bool = true;

    fn write(register: &mut Edit<'_, Self>, number: u64) {
        register.write(at(number), number);
    }

    fn read(&self) -> u64 {
        *self.get().unwrap()
    }

    fn expected(writes: &[Write]) -> u64 {
        writes.iter().map(|write| write.number).max().unwrap()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Write {
    /// The step that made it.
    step: u64,
    key: u64,
    deadline: u64,
    number: u64,
    is_touch: bool,
}

/// What a replica knows, or an edit says.
#[derive(Clone, Default)]
struct Known {
    written: BTreeSet<Write>,
    removed: BTreeSet<Write>,
}

impl Known {
    fn learn(&mut self, other: &Self) {
        self.written.extend(&other.written);
        self.removed.extend(&other.removed);
    }

    fn under(&self, key: u64) -> Vec<Write> {
        self.written.difference(&self.removed).filter(|write| write.key == key).copied().collect()
    }

    /// The writes under a key that make up its value.
    fn value(&self, key: u64) -> Vec<Write> {
        self.under(key).into_iter().filter(|write| !write.is_touch).collect()
    }

    fn deadline(&self, key: u64, now: u64) -> Option<u64> {
        let latest = self.under(key).iter().map(|write| write.deadline).max();
        latest.filter(|deadline| now < *deadline && !self.value(key).is_empty())
    }
}

#[derive(Clone, Copy)]
enum Op {
    Entry,
    Insert,
    Touch,
    Remove,
    RemoveExpired,
}

#[derive(Clone, Copy)]
struct Call {
    op: Op,
    step: u64,
    key: u64,
    now: u64,
    ttl: u64,
}

impl Call {
    /// Returns the call's answer as a number.
    fn perform<V: Subject>(self, map: &mut Edit<'_, ExpiringMap<u64, V>>) -> usize {
        let (key, now, ttl) = (self.key, at(self.now), ms(self.ttl));
        match self.op {
            Op::Entry => V::write(&mut map.entry(key, now, ttl), self.step),
            Op::Insert => V::write(&mut map.insert(key, now, ttl), self.step),
            Op::Touch => return map.touch(&key, now, ttl).into(),
            Op::Remove => return map.remove(&key).min(1),
            Op::RemoveExpired => return map.remove_expired(now),
        }
        0
    }

    fn specified<V: Subject>(self, known: &Known) -> (Known, usize) {
        let Self { op, step, key, now, ttl } = self;
        let (there, deadline) = (known.value(key), known.deadline(key, now));
        let new = |deadline| vec![Write { step, key, deadline, number: step, is_touch: false }];
        let (written, removed, answer) = match (op, deadline) {
            (Op::Entry, Some(deadline)) => (new(deadline), if V::WRITES_REPLACE { there } else { vec![] }, 0),
            (Op::Entry | Op::Insert, _) => (new(now + ttl), known.under(key), 0),
            (Op::Touch, Some(deadline)) if deadline < now + ttl => {
                let earlier = known.under(key).into_iter().filter(|write| write.is_touch);
                (vec![Write { is_touch: true, ..new(now + ttl)[0] }], earlier.collect(), 1)
            }
            (Op::Touch, _) => (vec![], vec![], deadline.is_some().into()),
            (Op::Remove, _) => (vec![], known.under(key), there.len().min(1)),
            (Op::RemoveExpired, _) => {
                let expired = (0..KEYS).filter(|key| known.deadline(*key, now).is_none()).map(|key| known.under(key));
                let expired = Vec::from_iter(expired.filter(|writes| !writes.is_empty()));
                (vec![], expired.concat(), expired.len())
            }
        };
        (Known { written: BTreeSet::from_iter(written), removed: BTreeSet::from_iter(removed) }, answer)
    }
}

fn check_reads<V: Subject>(map: &ExpiringMap<u64, V>, known: &Known, seed: u64) {
    assert_eq!(map.stored_len(), (0..KEYS).filter(|key| !known.under(*key).is_empty()).count(), "seed {seed}");
    let deadlines = (0..KEYS).flat_map(|key| known.under(key)).map(|write| write.deadline);
    for now in BTreeSet::from_iter(deadlines.flat_map(|deadline| [0, deadline - 1, deadline])) {
        let keys = (0..KEYS).filter(|key| known.deadline(*key, now).is_some());
        let expected = BTreeMap::from_iter(keys.map(|key| (key, V::expected(&known.value(key)))));
        let read = BTreeMap::from_iter(map.iter(at(now)).map(|(key, value)| (*key, value.read())));
        assert_eq!(read, expected, "seed {seed} at {now}");
        assert_eq!((map.len(at(now)), map.is_empty(at(now))), (expected.len(), expected.is_empty()), "seed {seed}");
        for key in 0..KEYS {
            assert_eq!(map.get(&key, at(now)).map(V::read), expected.get(&key).copied(), "seed {seed}");
            assert_eq!(map.deadline(&key, at(now)), known.deadline(key, now).map(at), "seed {seed}");
        }
    }
}

/// Returns how many steps ended with a key that has several deadlines.
fn run<V: Subject>(seed: u64) -> usize {
    let mut random = seed;
    let mut below = |bound: u64| {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (random >> 33) % bound
    };
    let mut replicas = [1, 2, 3].map(Replica::<ExpiringMap<u64, V>>::new);
    let (mut known, skews) = (<[Known; 3]>::default(), [below(3), below(3), below(30)]);
    let (mut sent, mut mixed) = (Vec::<(Vec<u8>, Known)>::new(), 0);
    for step in 1..=60 {
        let (me, other) = (below(3) as usize, below(3) as usize);
        let ops = [
            Op::Entry,
            Op::Entry,
            Op::Entry,
            Op::Insert,
            Op::Touch,
            Op::Touch,
            Op::Touch,
            Op::Touch,
            Op::Remove,
            Op::RemoveExpired,
        ];
        let call = Call { op: ops[below(10) as usize], step, key: below(KEYS), now: step + skews[me], ttl: below(25) };
        match below(12) {
            0..=5 => {
                let (said, answer) = call.specified::<V>(&known[me]);
                let delta = replicas[me].edit(|map| assert_eq!(call.perform(map), answer, "seed {seed}"));
                known[me].learn(&said);
                // A relay passes it on without the types.
                sent.push((Delta::<DocumentMap>::decode(&delta.encode()).unwrap().encode(), said));
            }
            6 | 7 if !sent.is_empty() => {
                let (bytes, said) = &sent[sent.len() - 1 - below(sent.len().min(6) as u64) as usize];
                replicas[me].merge(&Delta::decode(bytes).unwrap());
                known[me].learn(said);
            }
            8 | 9 => {
                let (state, theirs) = (replicas[other].state.clone(), known[other].clone());
                replicas[me].state.merge(&state);
                known[me].learn(&theirs);
            }
            10 => {
                let bytes = replicas[me].state.encode();
                assert_eq!(Causal::<DocumentMap>::decode(&bytes).unwrap().encode(), bytes, "seed {seed}");
                replicas[me].state = Causal::decode(&bytes).unwrap();
            }
            _ => {
                let Replica { state, writer } = &mut replicas[me];
                let fail = |map: &mut Edit<'_, _>| {
                    call.perform::<V>(map);
                    Err::<(), _>(EditError::TooLarge)
                };
                assert!(state.try_edit(writer, fail).is_err());
            }
        }
        replicas[me].state.validate().unwrap();
        check_reads(&replicas[me].state, &known[me], seed);
        let differ = |key| known[me].under(key).array_windows().any(|[one, next]| one.deadline != next.deadline);
        mixed += usize::from((0..KEYS).any(differ));
    }
    for replica in &mut replicas {
        sent.iter().for_each(|(bytes, _)| _ = replica.merge(&Delta::decode(bytes).unwrap()));
    }
    assert!(replicas.iter().all(|replica| replica.state.encode() == replicas[0].state.encode()), "seed {seed}");
    mixed
}

#[test]
fn counters_that_expire_follow_the_specification() {
    let mixed: usize = (0..few_or_full(40, 200)).map(run::<Counter>).sum();
    assert!(mixed > few_or_full(100, 1_000), "{mixed}");
}

#[test]
fn registers_that_expire_follow_the_specification() {
    let mixed: usize = (0..few_or_full(40, 200)).map(run::<LwwRegister<u64>>).sum();
    assert!(mixed > few_or_full(100, 1_000), "{mixed}");
}
