//! The law suite on lattices that users might write, each right and with planted faults.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

use crdt_core::laws::execution::View;
use crdt_core::laws::op::{Few, Put};
use crdt_core::laws::spec::Specification;
use crdt_core::laws::{EnrolledPlain, Law, Plain, Plan, Refused, search, search_reporting};
use crdt_core::{Merge, ReplicaId};

type Pair = (String, i64);
type Pairs = BTreeSet<Pair>;
/// Which pairs a type keeps of some.
type Keep = fn(Pairs) -> Pairs;

fn best<K: Ord>(all: Pairs, count: usize, rank: impl Fn(&Pair) -> K) -> Pairs {
    let mut all = Vec::from_iter(all);
    all.sort_by_key(rank);
    all.into_iter().rev().take(count).collect()
}

fn best_of_each<G: Ord, K: Ord>(all: Pairs, count: usize, group: fn(&Pair) -> G, rank: fn(&Pair) -> K) -> Pairs {
    let mut groups = BTreeMap::<G, Pairs>::new();
    all.into_iter().for_each(|pair| _ = groups.entry(group(&pair)).or_default().insert(pair));
    groups.into_values().flat_map(|group| best(group, count, rank)).collect()
}

fn window(all: Pairs, width: u64) -> Pairs {
    let newest = all.iter().map(|pair| pair.1).max().unwrap_or(0);
    all.into_iter().filter(|pair| newest.abs_diff(pair.1) < width).collect()
}

/// The right rule comes first.
const TYPES: [(&str, &[Keep]); 6] = [
    (
        "the five best scores",
        &[|all| best(all, 5, |it| it.1), |all| best(all, 5, |it| !it.1), |all| all, |all| best(all, 6, |it| it.1)],
    ),
    (
        "the last 25 messages",
        &[|all| best(all, 25, |it| it.1), |all| best(all, 25, |it| !it.1), |all| best(all, 24, |it| it.1), |all| all],
    ),
    (
        "the two best of each player",
        &[
            |all| best_of_each(all, 2, |it| it.0.clone(), |it| it.1),
            |all| best_of_each(all, 2, |it| it.0.to_lowercase(), |it| it.1),
            |all| best_of_each(all, 2, |it| it.0.clone(), |it| it.1 as i32),
            |all| best_of_each(all, 2, |it| it.0.clone(), |it| it.1.to_string()),
        ],
    ),
    (
        "the events of the last ten seconds",
        &[
            |all| window(all, 10),
            |all| window(all, 11),
            |all| window(all, 9),
            |all| best(window(all, 10), 10, |it| it.1),
        ],
    ),
    (
        "the registers of a HyperLogLog",
        &[
            |all| best_of_each(all, 1, |it| it.1 & 15, |it| (it.1 >> 4).trailing_zeros()),
            |all| best_of_each(all, 1, |it| it.1 & 7, |it| (it.1 >> 4).trailing_zeros()),
            |all| best_of_each(all, 1, |it| it.1 % 16, |it| (it.1 >> 4).trailing_zeros()),
            |all| best_of_each(all, 1, |it| it.1 & 15, |it| (it.1 >> 5).trailing_zeros()),
        ],
    ),
    (
        "the eight longest names",
        &[
            |all| best(all, 8, |it| it.0.chars().count()),
            |all| best(all, 8, |it| it.0.len()),
            |all| best(all, 8, |it| it.0.encode_utf16().count()),
            |all| best(all, 8, |it| it.0.clone()),
        ],
    ),
];

thread_local! {
    /// The type and the rule that are tested.
    static TESTED: Cell<(usize, usize)> = const { Cell::new((0, 0)) };
}

#[derive(Clone, PartialEq, Default, Debug)]
struct Kept(Pairs);

impl Merge for Kept {
    fn merge(&mut self, other: Self) -> bool {
        self.merge(&other)
    }
}

impl Merge<&Self> for Kept {
    fn merge(&mut self, other: &Self) -> bool {
        let (of, rule) = TESTED.get();
        let merged = TYPES[of].1[rule](&self.0 | &other.0);
        std::mem::replace(&mut self.0, merged) != self.0
    }
}

impl Specification for Kept {
    type Op = Put<Pair>;
    type Value = Pairs;

    fn value(view: &View<'_, Put<Pair>>) -> Pairs {
        TYPES[TESTED.get().0].1[0](view.iter().map(|edit| edit.op.0.clone()).collect())
    }

    fn is_bottom(view: &View<'_, Put<Pair>>) -> bool {
        view.is_empty()
    }
}

impl EnrolledPlain for Kept {
    type Spec = Self;

    fn perform(&mut self, _: ReplicaId, op: &Put<Pair>) -> Result<Self, Refused> {
        let delta = Self([op.0.clone()].into());
        self.merge(&delta);
        Ok(delta)
    }

    fn read(&self) -> Pairs {
        self.0.clone()
    }
}

#[test]
#[ignore = "very slow"]
fn the_right_rules_pass_and_each_fault_is_found() {
    let misjudged = (0..TYPES.len()).flat_map(|of| (0..4).map(move |rule| (of, rule))).filter(|(of, rule)| {
        TESTED.set((*of, *rule));
        // The search for a fault ends when it finds one. That of the right rule runs all its histories.
        let histories = if *rule == 0 { 30 } else { 300 };
        search::<Plain<Kept>>(&Plan { histories, fresh: 0, steps: 40, seed: 1 }).is_ok() != (*rule == 0)
    });
    assert_eq!(Vec::from_iter(misjudged.map(|(of, rule)| (TYPES[of].0, rule))), []);
}

/// A bit for each of the four values, as a test could have it when histories had no others.
#[derive(Clone, PartialEq, Default, Debug)]
struct Four(u8);

impl Merge for Four {
    fn merge(&mut self, other: Self) -> bool {
        self.merge(&other)
    }
}

impl Merge<&Self> for Four {
    fn merge(&mut self, other: &Self) -> bool {
        let merged = self.0 | other.0;
        std::mem::replace(&mut self.0, merged) != merged
    }
}

impl EnrolledPlain for Four {
    type Spec = crdt_core::internal::GrowOnly<u64>;

    fn perform(&mut self, _: ReplicaId, op: &Put<u64>) -> Result<Self, Refused> {
        let delta = Self(u64::few().iter().position(|it| *it == op.0).map_or(0, |bit| 1 << bit));
        self.merge(&delta);
        Ok(delta)
    }

    fn read(&self) -> BTreeSet<u64> {
        (0..4).filter(|bit| self.0 >> bit & 1 == 1).map(|bit| u64::few()[bit]).collect()
    }
}

#[test]
fn a_type_that_lists_the_four_values_is_held_to_no_others_and_that_is_reported() {
    let plan = Plan { histories: 30, fresh: 0, steps: 40, seed: 1 };
    let report = search_reporting::<Plain<Four>>(&plan).unwrap();
    assert_eq!(report.tally.histories, 30);
    // Every third history has many values.
    assert!(report.discarded.iter().all(|(seed, broken)| seed % 3 == 2 && broken.law == Law::L11));
    let warning = report.warning().expect("some of them fail");
    assert!(warning.starts_with(&format!("{} histories", report.discarded.len())) && warning.contains("L11"));
    assert_eq!(search_reporting::<Plain<crdt_core::GSet<String>>>(&plan).unwrap().warning(), None);
}

#[test]
fn a_test_that_passes_shows_the_warning() {
    if std::env::var_os("SEARCHES").is_some() {
        search::<Plain<Four>>(&Plan { histories: 30, fresh: 0, steps: 40, seed: 1 }).unwrap();
        return;
    }
    let mut test = std::process::Command::new(std::env::current_exe().unwrap());
    let run = test.arg("own_types::a_test_that_passes_shows_the_warning").env("SEARCHES", "1").output().unwrap();
    assert!(run.status.success() && String::from_utf8_lossy(&run.stderr).contains("were discarded"), "{run:?}");
}
