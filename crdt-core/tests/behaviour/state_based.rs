//! The law suite and the body of a fuzz target, on types that have only a `Merge`: right ones, and ones with a planted fault.

use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};
use std::panic::catch_unwind;

use crdt_core::laws::op::Few;
use crdt_core::laws::{EnrolledState, Law, Plan, StateBased, Store, Subject, fuzz_subject, search};
use crdt_core::{Causal, Merge, MvRegister, OrSet, PnCounter, ReplicaId, Writer};
use quickcheck::{Arbitrary, Gen};

#[derive(Clone, Copy, PartialEq, Debug)]
enum Fault {
    MergeOverwrites,
    MergeAddsUp,
    MergeAlwaysReportsGrowth,
    EditOverwrites,
    /// Needs more than the four values of a narrow history.
    MergeDropsTheSixthKey,
    /// Keeps every law but the specification.
    LeastWins,
}

thread_local! {
    static FAULT: Cell<Option<Fault>> = const { Cell::new(None) };
}

/// The greatest offset of each partition, with or without a specification.
#[derive(Clone, PartialEq, Default, Debug)]
struct Offsets<const IS_SPECIFIED: bool>(BTreeMap<u16, u64>);

impl<const IS_SPECIFIED: bool> Merge for Offsets<IS_SPECIFIED> {
    fn merge(&mut self, other: Self) -> bool {
        let before = self.clone();
        for (partition, offset) in other.0 {
            let own = self.0.get(&partition).copied();
            let merged = match (FAULT.get(), own) {
                (Some(Fault::MergeDropsTheSixthKey), None) if self.0.len() == 5 => continue,
                (Some(Fault::MergeOverwrites), _) | (_, None) => offset,
                (Some(Fault::MergeAddsUp), Some(own)) => own.saturating_add(offset),
                (Some(Fault::LeastWins), Some(own)) => own.min(offset),
                (_, Some(own)) => own.max(offset),
            };
            self.0.insert(partition, merged);
        }
        *self != before || FAULT.get() == Some(Fault::MergeAlwaysReportsGrowth)
    }
}

impl<const IS_SPECIFIED: bool> EnrolledState for Offsets<IS_SPECIFIED> {
    type Edit = (u16, u64);

    fn perform(&mut self, _me: ReplicaId, (partition, offset): (u16, u64)) {
        if FAULT.get() == Some(Fault::EditOverwrites) {
            self.0.insert(partition, offset);
        } else {
            self.merge(Self([(partition, offset)].into()));
        }
    }

    fn expected(edits: &[(u16, u64)]) -> Option<Self> {
        let mut edits = edits.to_vec();
        edits.sort_unstable();
        IS_SPECIFIED.then(|| Self(edits.into_iter().collect()))
    }
}

/// A counter in a hash map. Its edit depends on the replica and on the state.
#[derive(Clone, PartialEq, Default, Debug)]
struct Visits(HashMap<ReplicaId, u64>);

impl Merge for Visits {
    fn merge(&mut self, other: Self) -> bool {
        let before = self.clone();
        for (replica, count) in other.0 {
            let own = self.0.entry(replica).or_default();
            *own = count.max(*own);
        }
        *self != before
    }
}

impl EnrolledState for Visits {
    type Edit = ();

    fn perform(&mut self, me: ReplicaId, (): ()) {
        *self.0.entry(me).or_default() += 1;
    }
}

/// A bit for each of the four values, which takes any other value for an error.
#[derive(Clone, PartialEq, Default, Debug)]
struct Four(u8);

impl Merge for Four {
    fn merge(&mut self, other: Self) -> bool {
        let merged = self.0 | other.0;
        std::mem::replace(&mut self.0, merged) != merged
    }
}

impl EnrolledState for Four {
    type Edit = u64;

    fn perform(&mut self, _me: ReplicaId, value: u64) {
        self.0 |= 1 << u64::few().iter().position(|listed| *listed == value).expect("one of the four");
    }
}

/// The smallest lattice: it has two states, and no edit depends on another.
#[derive(Clone, PartialEq, Default, Debug)]
struct Flag(bool);

impl Merge for Flag {
    fn merge(&mut self, other: Self) -> bool {
        other.0 && !std::mem::replace(&mut self.0, true)
    }
}

impl EnrolledState for Flag {
    type Edit = bool;

    fn perform(&mut self, _me: ReplicaId, is_raised: bool) {
        self.0 |= is_raised;
    }
}

/// Three objects that one writer edits, in either order.
#[derive(Clone, PartialEq, Default, Debug, Merge)]
struct Post {
    tags: Causal<OrSet<String>>,
    latest: Causal<MvRegister<String>>,
    tag_count: PnCounter,
}

impl EnrolledState for Post {
    type Edit = (bool, String);

    fn perform(&mut self, me: ReplicaId, (inserts, tag): Self::Edit) {
        let me = &mut Writer::new(me);
        if inserts {
            self.tags.insert(me, tag.as_str());
            self.latest.write(me, tag);
            self.tag_count.increment(me, 1).unwrap();
        } else {
            self.tag_count.decrement(&mut *me, 1).unwrap();
            self.tags.remove(me, &tag);
        }
    }
}

#[test]
fn a_type_that_holds_causal_states_is_edited_by_a_new_writer_each_time() {
    assert_eq!(searched::<StateBased<Post>>(), None);
}

crdt_test_cases::law_suite! {
    crdt_core;
    flag: StateBased<Flag>;
    offsets: StateBased<Offsets<true>>;
    visits: StateBased<Visits>;
}

/// The law that random histories find broken.
fn searched<T: Subject>() -> Option<Law> {
    search::<T>(&Plan { histories: 100, fresh: 0, steps: 40, seed: 1 }).err().map(|found| found.broken.law)
}

/// The message of the first of 100 inputs that fails. They have every length up to 200 bytes that is even.
fn fuzzed<T: Subject>() -> Option<String> {
    (0..100).find_map(|seed| {
        let random = &mut Gen::from_size_and_seed(1, seed);
        let bytes = Vec::from_iter((0..2 * seed).map(|_| u8::arbitrary(random)));
        catch_unwind(|| fuzz_subject::<T>(&bytes)).err().map(|panic| *panic.downcast().expect("a message"))
    })
}

#[test]
fn histories_and_bytes_find_each_broken_merge_without_a_specification() {
    use Fault::*;
    for fault in [MergeOverwrites, MergeAddsUp, MergeAlwaysReportsGrowth, EditOverwrites, MergeDropsTheSixthKey] {
        FAULT.set(Some(fault));
        assert!(searched::<StateBased<Offsets<false>>>().is_some_and(|law| law != Law::Panics), "{fault:?}");
        assert!(fuzzed::<StateBased<Offsets<false>>>().is_some_and(|said| said.contains(" is broken: ")), "{fault:?}");
    }
}

#[test]
fn only_a_specification_finds_a_lawful_merge_that_keeps_the_wrong_value() {
    FAULT.set(Some(Fault::LeastWins));
    assert_eq!(searched::<StateBased<Offsets<false>>>(), None);
    assert_eq!(searched::<StateBased<Offsets<true>>>(), Some(Law::L11));
    let said = fuzzed::<StateBased<Offsets<true>>>().expect("the fault is found");
    assert!(said.contains(&Law::L11.to_string()), "{said}");
}

#[test]
fn a_failing_input_is_shrunk_to_the_steps_that_matter() {
    FAULT.set(Some(Fault::MergeAddsUp));
    let bytes = Vec::from_iter(0..=u8::MAX);
    let panic = catch_unwind(|| fuzz_subject::<StateBased<Offsets<false>>>(&bytes)).unwrap_err();
    let said: &String = panic.downcast_ref().expect("a message");
    let steps = said.lines().skip_while(|line| !line.contains("steps: vec![")).skip(1);
    assert_eq!(steps.take_while(|line| line.trim() != "],").count(), 1, "{said}");
}

#[test]
fn no_bytes_fail_a_right_type() {
    assert_eq!(fuzzed::<StateBased<Offsets<true>>>(), None);
    assert_eq!(fuzzed::<StateBased<Visits>>(), None);
    assert_eq!(fuzzed::<StateBased<Four>>(), None);
    assert_eq!(fuzzed::<Store<OrSet<String>>>(), None);
    fuzz_subject::<StateBased<Visits>>(&Vec::from_iter((0..=u8::MAX).cycle().take(1 << 20)));
}
