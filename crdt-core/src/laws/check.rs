//! Runs many histories and shrinks the first one that breaks a law.

use super::exhaustive::explore;
use super::history::History;
use super::law::{Broken, Law};
use super::op::{Operation, noting_few};
use super::subject::{OpOf, Subject};
use super::tally::Tally;
use super::world::run;
use quickcheck::{Arbitrary, Gen};
use std::collections::hash_map::RandomState;
use std::fmt;
use std::hash::{BuildHasher, Hasher};
use std::io::{self, Write as _};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::prelude::rust_2024::*;
use std::{env, panic};

/// How many histories to run, how long they are, and their first seed.
///
/// These environment variables override the fields: `LAWS_HISTORIES`, `LAWS_FRESH`, `LAWS_STEPS`, `LAWS_SEED`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The number of histories from the fixed seed, which are the same in every run. The default is 10 000.
    pub histories: u64,
    /// The number of histories from a new seed in every run. The default is 2 000, or 0 if `LAWS_SEED` is set.
    pub fresh: u64,
    /// The greatest number of steps in an ordinary history. The default is 40. One in 51 has four times as many, but at most 120
    /// more. About half of the steps are edits: raise it for a type that holds over 30 values before it drops one.
    pub steps: usize,
    /// The seed of the first history. Each further history uses the next number.
    pub seed: u64,
}

/// What the environment says by this name.
fn number(name: &str) -> Option<u64> {
    let text = env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} must be a number, not {text:?}")))
}

impl Plan {
    /// Makes a plan from the environment variables.
    pub fn from_environment() -> Self {
        let seed = number("LAWS_SEED");
        Self {
            histories: number("LAWS_HISTORIES").unwrap_or(10_000),
            fresh: number("LAWS_FRESH").unwrap_or(if seed.is_some() { 0 } else { 2_000 }),
            steps: number("LAWS_STEPS").map_or(40, |steps| steps as usize),
            seed: seed.unwrap_or(0),
        }
    }
}

/// A history that breaks a law, shrunk as far as possible.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample<Op> {
    /// The seed of the history before it was shrunk.
    pub seed: u64,
    /// The law that the shrunk history breaks.
    pub broken: Broken,
    /// The shrunk history.
    pub history: History<Op>,
}

impl<Op: fmt::Debug> fmt::Display for Counterexample<Op> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seed, broken, history } = self;
        writeln!(f, "{broken}\n")?;
        writeln!(f, "{history:?}\n")?;
        write!(f, "again: LAWS_SEED={seed} LAWS_HISTORIES=1, or `laws::replay_subject` on the history above")
    }
}

/// What the histories of a plan contained, and which of them were discarded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// What the histories that passed contained.
    pub tally: Tally,
    /// The seed and the broken law of each history with many values that was replaced by one with four. That happens if the type
    /// or its specification calls [`Few::few`](super::op::Few::few), and it may hide a fault.
    pub discarded: Vec<(u64, Broken)>,
}

impl Report {
    /// Returns a warning if histories were discarded.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        let (seed, broken) = self.discarded.first()?;
        let count = self.discarded.len();
        Some(std::format!(
            "{count} histories with many values broke a law and were discarded, the first of them {} with seed {seed}. \
             The type or its specification calls `Few::few`, so it is tested with four values only. \
             Take the keys from the edits to test it with all; `laws::search_reporting` returns the failures.",
            broken.law
        ))
    }
}

/// Runs the histories of a plan. Returns what they contained, or the first one that breaks a law, shrunk.
///
/// Writes the [warning](Report::warning) about discarded histories, if any, to the standard error stream.
pub fn search<T: Subject>(plan: &Plan) -> Result<Tally, Box<Counterexample<OpOf<T>>>> {
    let report = search_reporting::<T>(plan)?;
    if let Some(warning) = report.warning() {
        // The test harness hides what `eprintln!` writes in a test that passes.
        let _ = writeln!(io::stderr(), "warning: {}: {warning}", std::any::type_name::<T>());
    }
    Ok(report.tally)
}

/// Like [`search`], but returns the discarded histories and prints nothing.
pub fn search_reporting<T: Subject>(plan: &Plan) -> Result<Report, Box<Counterexample<OpOf<T>>>> {
    let fresh = RandomState::new().build_hasher().finish();
    let fixed = (0..plan.histories).map(|index| plan.seed.wrapping_add(index));
    let seeds = fixed.chain((0..plan.fresh).map(|index| fresh.wrapping_add(index)));
    let mut report = Report::default();
    for seed in seeds {
        let mut history = history_of(seed, plan.steps);
        let (mut outcome, knows_only_few) = noting_few(|| attempt::<T>(&history));
        if knows_only_few && let Err(broken) = outcome {
            report.discarded.push((seed, broken));
            history = History::arbitrary(&mut Gen::from_size_and_seed(plan.steps, seed));
            outcome = attempt::<T>(&history);
        }

        match outcome {
            Ok(met) => report.tally.add(&met),
            Err(broken) => {
                let (history, broken) = shrink::<T>(history, broken);
                return Err(Box::new(Counterexample { seed, broken, history }));
            }
        }
    }
    Ok(report)
}

/// Generates the random history of a seed. Two of three histories are *narrow*: they draw from four values of each
/// type, so that edits often meet at one key. The others draw from one of the `WIDE_BOUNDS` in turn, and one in 17 of
/// those is long enough to fill a type that holds a bounded number of values.
fn history_of<Op: Operation>(seed: u64, steps: usize) -> History<Op> {
    let g = &mut Gen::from_size_and_seed(steps, seed);
    if seed % 3 != 2 {
        return History::arbitrary(g);
    }
    // `widely` makes all draws within it choose among that many values. `seed / 3` numbers the wide histories.
    super::op::widely(WIDE_BOUNDS[(seed / 3 % 4) as usize], || {
        let mut history = History::arbitrary(g);
        while seed / 3 % 17 == 6 && history.steps.len() < (4 * steps).min(steps + LONGER_MAX) {
            history.steps.push(Arbitrary::arbitrary(g));
        }
        history
    })
}

/// How many values a history with many values draws from.
pub(super) const WIDE_BOUNDS: [u64; 4] = [24, 100, 1_000, u64::MAX];

/// So many more steps a long history has, at most.
const LONGER_MAX: usize = 120;

/// Runs one history. A panic counts as a broken law.
pub(super) fn attempt<T: Subject>(history: &History<OpOf<T>>) -> Result<Tally, Broken> {
    catch_unwind(AssertUnwindSafe(|| run::<T>(history))).unwrap_or_else(|panic| {
        let words = panic.downcast_ref::<String>().cloned();
        let words = words.or_else(|| panic.downcast_ref::<&str>().map(|words| String::from(*words)));
        Err(Broken { law: Law::Panics, story: words.unwrap_or_else(|| "a panic without a message".into()) })
    })
}

/// Shrinks a history that breaks a law, until no smaller candidate breaks it or the attempts are used up. Returns the
/// smallest one with its failure.
pub(super) fn shrink<T: Subject>(mut history: History<OpOf<T>>, mut broken: Broken) -> (History<OpOf<T>>, Broken) {
    // A smaller history must break the same law: another law would point to another bug.
    let mut attempts = 20_000;
    'smaller: loop {
        for candidate in history.shrink() {
            attempts -= 1;
            if attempts == 0 {
                break 'smaller;
            }
            if let Err(again) = attempt::<T>(&candidate)
                && again.law == broken.law
            {
                history = candidate;
                broken = again;
                continue 'smaller;
            }
        }
        break;
    }
    (history, broken)
}

/// Runs the histories that the environment asks for; see [`Plan`]. Panics with the shrunk history if one breaks a law.
pub fn check_subject<T: Subject>() -> Tally {
    check_plan::<T>(Plan::from_environment())
}

/// Like [`check_subject`], with another plan. The tests of this crate take fewer histories than its users get.
#[doc(hidden)]
pub fn check_plan<T: Subject>(plan: Plan) -> Tally {
    let name = std::any::type_name::<T>();
    let search = |plan| search::<T>(&plan).unwrap_or_else(|counterexample| panic!("{name}: {counterexample}"));
    let mut tally = search(Plan { fresh: 0, ..plan });
    // Fresh histories would miss a floor now and then by chance. So would a few, as in the replay of a single seed.
    if tally.histories >= 1_000 {
        let floors = if T::sends_whole_states() {
            Law::Floor.holds(tally.edits > tally.idle_edits, || std::format!("no edit changed the state in {tally}"))
        } else {
            tally.check_floors(OpOf::<T>::can_remove(), OpOf::<T>::can_remove_nested())
        };
        floors.unwrap_or_else(|broken| panic!("{name}: {broken}"));
    }

    tally.add(&search(Plan { histories: 0, ..plan }));
    std::eprintln!("{name}: {tally}; seed {}", plan.seed);
    tally
}

/// How many configurations a short search may have before it is as deep as it needs to be.
const CONFIGURATIONS_MAX: u64 = 3_000;

/// Runs every short history of a subject, and panics if one breaks a law.
///
/// The histories have two replicas and five steps, or four steps if the type has so many operations that five would
/// take minutes. Environment variables ask for more: `LAWS_REPLICAS` for more replicas, `LAWS_DEPTH` for more steps. A
/// further step is added only while there are at most `LAWS_CONFIGURATIONS` configurations.
pub fn check_short_histories<T: Subject>() {
    let depth_max = number("LAWS_DEPTH").unwrap_or(5) as usize;
    let configurations_max = number("LAWS_CONFIGURATIONS").unwrap_or(CONFIGURATIONS_MAX) as usize;
    check_histories_up_to::<T>(depth_max, configurations_max);
}

/// Like [`check_short_histories`], with other bounds. The tests of this crate take shorter histories than its users get.
#[doc(hidden)]
pub fn check_histories_up_to<T: Subject>(depth_max: usize, configurations_max: usize) {
    let name = std::any::type_name::<T>();
    let replicas = number("LAWS_REPLICAS").unwrap_or(2) as usize;
    let depth = |depth| explore::<T>(replicas, depth).unwrap_or_else(|broken| panic!("{name}: {broken}"));
    // Each replica more has as many more places for a step.
    let mut steps = if replicas > 2 { 3 } else { 4 }.min(depth_max);
    let mut covered = depth(steps);
    while steps < depth_max && covered.configurations <= configurations_max {
        steps += 1;
        covered = depth(steps);
    }

    std::eprintln!("{name}: every history of {steps} steps of {replicas} replicas: {covered}");
    if steps >= 4 && !T::sends_whole_states() {
        // A plain maximum has no more states than that.
        let enough =
            covered.configurations >= 200 && covered.states >= 3 && covered.pairs >= 6 && covered.triples >= 12;
        assert!(enough, "{name}: {steps} steps met only {covered}");
    }
}

/// Runs a history that broke a law before, and panics if it breaks one again.
pub fn replay_subject<T: Subject>(history: &History<OpOf<T>>) {
    if let Err(broken) = run::<T>(history) {
        panic!("{broken}\n\n{history:?}");
    }
}
